"""What a client reads, it can write. A new kind of editable item is included by itself, and fails until it has one."""

from dataclasses import replace
from datetime import UTC, datetime
from urllib.parse import quote

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from canopsis.api.backend.database import MongoDatabase
from tests.servers.store.clockwork import START, Clockwork
from tests.support.clocked import Clocked
from tests.support.config_site import EVERY_KIND, SECRETS
from tests.support.web import DOCUMENT

EDITABLE = [
    (method.upper(), path)
    for path, operations in DOCUMENT["paths"].items()
    for method in ("put", "patch")
    if path.startswith("/api/v1/") and {"get", method} <= operations.keys()
    # This PUT is an action, which replaces one contact with another.
    if not path.endswith("/references")
]
SAVE_STAMPS = ("rev", "updated")

TEXTS = st.text(st.characters(categories=("L", "N", "P", "S")), min_size=1, max_size=20)
SECONDS = st.floats(1, 1e7)


@pytest.fixture(scope="module")
def web(mongodb):
    with mongodb.migrated_database("round_trip") as db:
        database = MongoDatabase(replace(mongodb.settings(), database=db.name))
        Clockwork(db).check(2, team="network", infos={"os": "linux"}, parents=["switch"])
        web = Clocked(database, db, START + 0.1234567)
        [plan] = web.data("POST", "/config/apply", {"items": EVERY_KIND}, "admin")
        assert plan["applied"], plan
        web.data("POST", "/maintenance-windows/paused/comments", {"message": "Begun"}, "admin")
        web.data("POST", "/incidents", {"title": "Outage"})
        web.data("PATCH", "/users/some-admin", {"mail": "ann@example.org"}, "admin")
        web.data("PATCH", "/me/contact", {"channels": [{"to": "admin@example.org"}]}, "admin")
        yield web
        database.close()


def read(web, url):
    return web.data("GET", url, role="admin")


def without_stamps(items):
    return [{name: value for name, value in item.items() if name not in SAVE_STAMPS} for item in items]


def vary(web, url, text, seconds):
    """Give an item generated texts and times, in the fields that its kind has."""
    [item] = read(web, url)
    fields = {name: text for name in ("title", "full_name") if name in item}
    if "counts" in item:
        fields["description"] = text
    if "infos" in item:
        fields["infos"] = {"note": text}
    if "pattern" in item:
        fields |= {"start": START - seconds, "stop": START + seconds}
    if "began" in item:
        fields["began"] = START - seconds
    web.data("PATCH", url, fields, "admin")


@pytest.mark.long
@pytest.mark.parametrize(("method", "path"), EDITABLE)
@settings(max_examples=2, deadline=None, phases=[Phase.generate])
@given(text=TEXTS, seconds=SECONDS)
def test_an_item_that_is_written_back_stays_the_same(web, method, path, text, seconds):
    collection, has_id, _ = path.partition("/{")
    is_bulk = "post" in DOCUMENT["paths"][path] and not has_id
    items = read(web, collection)
    assert items
    for url in [f"{collection}/{quote(item['id'], safe='')}" for item in items] if has_id else [path]:
        if has_id:
            vary(web, url, text, seconds)
        before = read(web, url)
        response = web.call(method, url, {"data": before} if is_bulk else before[0], "admin")
        assert response.status == 200, response.data
        assert without_stamps(read(web, url)) == without_stamps(before)
    stored = str(list(web.db["rules"].find()))
    assert all(secret in stored for secret in SECRETS)


def test_an_edit_of_a_read_entity_pins_only_what_was_changed(web):
    url = f"/entities/{quote('resource:web/disk', safe='')}"
    [entity] = read(web, url)
    [edited] = web.data("PATCH", url, entity | {"owner": "zoe"})
    assert (edited["owner"], set(edited["pinned"]) - set(entity.get("pinned", ()))) == ("zoe", {"owner"})


def test_a_new_incident_keeps_its_start_to_the_last_digit(web):
    [incident] = web.data("POST", "/incidents", {"title": "New"})
    assert web.data("PATCH", f"/incidents/{incident['id']}", incident) == [incident]


@pytest.mark.parametrize(
    ("fields", "rejected"),
    [({"active": False}, "active"), ({"rev": 1, "resaon": "Typo"}, "resaon"), ({"start": 20370304}, "start")],
)
def test_mistakes_are_still_rejected(web, fields, rejected):
    assert web.call("PATCH", "/maintenance-windows/paused", fields).json["field"] == rejected


@pytest.mark.parametrize("spell", [float, int, lambda seconds: datetime.fromtimestamp(seconds, UTC).isoformat()])
def test_a_time_is_accepted_as_a_number_and_as_text(web, spell):
    start, stop = START + 3600, START + 7200
    period = {"start": spell(start), "stop": spell(stop)}
    [override] = web.data("POST", "/rotas/ops/overrides", period | {"contact": "zoe"}, "admin")
    assert datetime.fromisoformat(override["start"]).timestamp() == start

    comments = [{"author": "ann", "message": "Planned", "t": spell(start)}]
    fields = period | {"hosts": ["db"], "timezone": "Europe/Paris", "comments": comments}
    [window] = web.data("PUT", "/maintenance-windows/spelled", fields, "admin")
    assert (window["next"], window["comments"][0]["t"]) == ({"start": start, "stop": stop}, start)
