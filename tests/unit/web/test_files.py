"""The console's texts are translated, and its vendored libraries match the documentation."""

import hashlib
import json
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

import canopsis
from canopsis.api.http.arguments import parameters_of
from canopsis.core.notifications.verdicts import REASONS
from canopsis.core.notifications.why.findings import REPORT_REASONS
from canopsis.core.replay import caveats
from canopsis.store.alarms import AlarmQuery
from canopsis.store.entities import EntityQuery
from canopsis.store.history.events import EventQuery

WEB = Path(canopsis.__file__).parent / "web"
CATALOGUES = sorted((WEB / "languages").glob("*.json"))

CALL = re.compile(r"\bt\(((?:[^()]|\([^()]*\))*)\)")
TEXT = re.compile(r'"((?:[^"\\]|\\.)+)"')
DECLARED = re.compile(r'(?:title|label|group|create|empty): "([^"]+)"')
UNNAMED = {"q", "search", "not", "sort", "limit", "start", "after"}
"""Parameters that nobody names in a search."""
PLACE = re.compile(r"\{\w+\}")


def texts() -> Iterator[str]:
    """Yield the texts that are translated where they are shown."""
    for path in WEB.rglob("*.js"):
        if "vendor" not in path.parts:
            code = path.read_text()
            yield from DECLARED.findall(code)
            for call in CALL.findall(code):
                yield from TEXT.findall(call)


@pytest.mark.parametrize("catalogue", CATALOGUES, ids=lambda path: path.stem)
def test_catalogue_has_no_duplicate_keys(catalogue):
    names = Counter(name for name, _ in json.loads(catalogue.read_text(), object_pairs_hook=list))
    assert [name for name, count in names.items() if count > 1] == []


@pytest.mark.parametrize("catalogue", CATALOGUES, ids=lambda path: path.stem)
def test_every_text_is_translated(catalogue):
    translated = json.loads(catalogue.read_text())
    assert sorted({*texts()} - translated.keys()) == []
    wrong = {text for text, other in translated.items() if {*PLACE.findall(text)} != {*PLACE.findall(other)}}
    assert wrong == set()


@pytest.mark.parametrize("catalogue", CATALOGUES, ids=lambda path: path.stem)
@pytest.mark.parametrize("kind", [AlarmQuery, EventQuery, EntityQuery])
def test_search_suggestions_are_translated(catalogue, kind):
    suggested = [parameter for parameter in parameters_of(kind).values() if parameter.name not in UNNAMED]
    assert {parameter.description for parameter in suggested} - json.loads(catalogue.read_text()).keys() == set()


def test_the_console_has_words_for_every_reason_of_a_notification():
    labels = re.findall(r'name: "(\w+)", label: "(.+)"', (WEB / "why" / "findings.js").read_text())
    reasons = {name: text for name, (_, text) in REASONS.items()} | REPORT_REASONS
    assert dict(labels) == reasons


@pytest.mark.parametrize("catalogue", CATALOGUES, ids=lambda path: path.stem)
def test_the_caveats_of_a_replay_are_translated(catalogue):
    assert {*caveats.TEXTS.values()} - json.loads(catalogue.read_text()).keys() == set()


def test_every_list_says_what_to_do_when_it_is_empty():
    lists = [line for line in (WEB / "screens.js").read_text().splitlines() if 'columns: "' in line]
    assert lists
    assert [line for line in lists if 'empty: "' not in line] == []


def test_french_does_not_use_the_word_for_a_page_for_the_warning_state():
    french = json.loads((WEB / "languages" / "fr.json").read_text())
    about_warnings = [text for text in french if "warn" in text.lower() and not re.search("pag(e|ing)", text.lower())]
    assert "warning" in about_warnings
    assert [text for text in about_warnings if "alerte" in french[text].lower()] == []


def test_vendored_libraries_match_their_documented_checksums():
    documented = (WEB.parents[1] / "ARCHITECTURE.md").read_text()
    files = [path for path in sorted((WEB / "vendor").iterdir()) if path.suffix in (".js", ".css")]
    assert files
    for path in files:
        assert f"`{hashlib.sha256(path.read_bytes()).hexdigest()}`" in documented, path.name


def test_only_the_api_module_and_the_push_worker_call_fetch():
    calls = [path.name for path in WEB.rglob("*.js") for _ in re.findall(r"\bfetch\(", path.read_text())]
    assert sorted(calls) == ["api.js", "service_worker.js"]
