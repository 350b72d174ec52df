"""The page of the console and its files."""

import gzip
import json
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import urljoin

import msgspec
import pytest

from canopsis.api.console import manual
from canopsis.api.console import routes as console
from canopsis.executors.registry import EXECUTORS
from canopsis.notifiers.notifier import notifiers
from canopsis.store import alarms
from canopsis.store.mongo.query import Page
from tests.unit.api.api_fakes import DOCUMENT, alarm

BROWSER = {"Accept": "text/html"}


def test_browser_is_redirected_to_the_console(api):
    assert api.get("/", None, headers=BROWSER).headers["Location"] == console.PAGE
    wall = api.get("/?board=1&search=%C3%A9", None, headers=BROWSER)
    assert (wall.status_code, wall.headers["Location"]) == (303, f"{console.PAGE}?board=1&search=%C3%A9")


def test_console_page_loads_only_its_own_existing_files(api):
    answer = api.get(f"{console.PAGE}?screen=events&any=thing", None)
    assert answer.status_code == 200
    assert "unsafe" not in answer.headers["Content-Security-Policy"]
    assert "default-src 'none'; script-src 'self'" in answer.headers["Content-Security-Policy"]
    named = re.findall(r'(?:href|src)="(console/[^"]+)"', answer.text)
    assert len(named) > 20
    assert {api.get(f"/{path}", None).status_code for path in named} == {200}
    assert f'src="../{named[-1]}"' in api.get(f"{console.PAGE}/", None).text


def test_alarm_list_preloads_no_more_than_release_1_2_0():
    files = [*console.modules_to_preload("alarms"), *(name for name in console.names() if name.endswith(".css"))]
    assert len(files) <= 132
    assert sum(len(console.read(name).packed) for name in files) < 189_500


def test_alarm_details_are_preloaded_only_for_a_link_to_an_alarm(api):
    assert "alarms/detail.js" not in api.get(console.PAGE, None).text
    assert "alarms/detail.js" in api.get(f"{console.PAGE}?item=a1", None).text


def test_static_file_supports_gzip_and_etag(api):
    path = f"{console.PAGE}/1/app.js"
    packed = api.get(path, None, headers={"Accept-Encoding": "gzip"})
    assert gzip.decompress(packed.data) == api.get(path, None).data
    again = {"Accept-Encoding": "gzip", "If-None-Match": packed.headers["ETag"]}
    assert api.get(path, None, headers=again).status_code == 304


def test_openapi_document_supports_gzip_and_etag(api):
    path = "/api/v1/openapi.json"
    packed = api.get(path, headers={"Accept-Encoding": "gzip"})
    assert gzip.decompress(packed.data) == api.get(path).data
    again = api.get(path, headers={"Accept-Encoding": "gzip", "If-None-Match": packed.headers["ETag"]})
    assert (again.status_code, again.data) == (304, b"")


def test_large_response_is_gzipped_if_the_client_accepts_it(api):
    api.database.answers[alarms.listing] = lambda _query: Page(99, [alarm(_id=f"a{number}") for number in range(99)])
    plain, packed = (api.get("/api/v1/alarms", headers=given) for given in ({}, {"Accept-Encoding": "gzip"}))
    assert gzip.decompress(packed.data) == plain.data
    assert (packed.content_length, packed.vary.as_set()) == (len(packed.data), {"accept-encoding"})
    assert len(packed.data) * 10 < len(plain.data)
    short = api.get("/api/v1/me", headers={"Accept-Encoding": "gzip"})
    assert short.content_encoding is None


@pytest.mark.parametrize("name", ["nothing.js", "../api/app.py", "tsconfig.json", "vendor/LICENSES.md"])
def test_files_other_than_console_assets_return_404(api, name):
    assert api.get(f"{console.PAGE}/1/{name}", None).status_code == 404


@pytest.mark.parametrize(("spoken", "language"), [("fr-CH, fr;q=0.9", "fr"), ("de", "en"), ("en-GB", "en")])
def test_page_language_follows_accept_language(api, spoken, language):
    assert f'<html lang="{language}"' in api.get(console.PAGE, None, headers={"Accept-Language": spoken}).text


def test_only_assets_of_the_current_release_are_cached_as_immutable(api):
    kept = api.get(f"{console.PAGE}/{console.release()}/app.js", None).headers["Cache-Control"]
    assert "immutable" in kept
    assert api.get(f"{console.PAGE}/older/app.js", None).headers["Cache-Control"] == "no-cache"


FORMS = re.compile(
    r"/api/v1/(event-filters|(notification|silence|flapping|delay|grouping)-rules|heartbeats|mappers|tables"
    r"|business-services(/{rule_id}(/corrections)?)?|status-pages(/.*)?|computed-metrics"
    r"|jobs|runbooks|contacts|teams|rotas(/.*)?|on-call-calendar"
    r"|maintenance-windows(/.*)?|entities|roles|users|keys|me/.*|alarms/{alarm_id}/.*)"
)
"""The calls that the console has forms for."""


def help_texts(schema: Mapping[str, Any], schemas: Mapping[str, Any]) -> Iterator[str]:
    """Yield the help texts of a form's fields, including nested fields."""
    schema = schemas[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else schema
    for field in schema.get("properties", {}).values():
        if not field.get("deprecated"):
            yield from (field[name] for name in ("title", "description") if name in field)
            items = field.get("items", {})
            for inner in items.get("anyOf", [items]):
                yield from help_texts(inner, schemas)


@pytest.mark.parametrize("language", console.languages())
def test_every_help_text_of_a_form_is_translated(language):
    schemas = DOCUMENT["components"]["schemas"]
    calls = [call for path, verbs in DOCUMENT["paths"].items() if FORMS.fullmatch(path) for call in verbs.values()]
    bodies = [
        media_type["schema"] for call in calls for media_type in call.get("requestBody", {}).get("content", {}).values()
    ]
    settings = [msgspec.json.schema(plugin.settings) for plugin in (*notifiers().things.values(), *EXECUTORS.values())]
    texts = {text for body in bodies for text in help_texts(body, schemas)}
    texts |= {text for schema in settings for text in help_texts(schema, schema["$defs"])}
    assert len(texts) > 50
    assert sorted(texts - json.loads(console.read(f"languages/{language}.json").data).keys()) == []


@pytest.mark.parametrize("page", ["alarms.md", "api/compatibility.md"])
def test_a_page_of_the_manual_links_to_the_contents(api, page):
    path = f"{console.PAGE}/manual/{page}"
    (link,) = re.findall(r'<a href="([^"]+)">Contents</a>', api.get(path, None).text)
    assert f'<a href="{page}">' in api.get(urljoin(path, link), None).text


def test_the_listed_headings_of_a_page_are_its_rendered_headings_and_not_the_comments_in_its_examples(api):
    page = "users-and-logins.md"
    listed = [heading["path"] for heading in api.get(f"{console.PAGE}/manual-headings", None).json["data"]]
    _title, *anchors = re.findall(r'<h\d id="([^"]+)"', manual.render(page)[1])
    assert [path for path in listed if path.startswith(page)] == [page, *(f"{page}#{anchor}" for anchor in anchors)]


def test_repeated_headings_of_the_manual_get_numbered_anchors():
    used: Counter[str] = Counter()
    anchors = [manual.next_anchor(heading, used) for heading in ("[engines]", "Wait, remind", "`engines`")]
    assert anchors == ["engines", "wait-remind", "engines-1"]
