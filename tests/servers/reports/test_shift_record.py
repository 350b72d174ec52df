"""No edit changes a past shift, wherever it is shown. No engine runs in these tests unless they say so."""

import csv
import io
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from msgspec import structs
from pymongo.errors import OperationFailure

from canopsis.store import migrations, rules
from canopsis.store.access import users
from canopsis.store.access.users import User
from tests.support.clocked import at

HOUR, DAY = 3600, 86_400
CREATED = at("2037-11-02T00:00:00Z")
"""A Monday."""

PAST = "from=2037-11-02T00:00:00Z&to=2037-11-16T00:00:00Z"
TWO_WEEKS = "period=2037-11-02/2037-11-15"
OPS = {"id": "ops", "name": "Operations", "members": ["ann", "bob"], "start": "2037-11-02T00:00:00Z"}


@pytest.fixture
def site(site, monkeypatch):
    """Ann and Bob have each been on call for a week, and Ann's second week has begun."""
    # The condition lets these tests run on 1.2.0, which has no record.
    if record := sys.modules.get("canopsis.store.shift_record"):
        monkeypatch.setattr(record, "time", lambda: site.now)
    site.now = CREATED
    rules.put(site.db, rules.RuleUpdate("role", {"id": "lead", "rights": ["*:read"], "facts": ["team:web"]}))
    site.web._add_user("lead")
    users.save(site.db, User(name="ann", roles=["operator"]))
    for name in ("ann", "bob", "cy"):
        send(site, "POST", "/contacts", {"id": name, "name": name.title(), "to": ["alarm:owner"]})
    send(site, "POST", "/rotas", OPS)
    site.now += 15 * DAY
    return site


def send(site, method, path, body=None):
    site.web.now = site.now
    return site.web.data(method, path, body, "admin")


def past_shifts(site, query=PAST):
    return [
        (shift["start"], shift["stop"], shift["names"]) for shift in send(site, "GET", f"/rotas/ops/shifts?{query}")
    ]


def totals(site, query=TWO_WEEKS, role="admin"):
    [hours] = site.get(f"/report/hours?{query}", role).json["data"]
    return {f"{row['name']} {row['position']}": row["total"] for row in hours["people"]}


def disable_ann(site):
    users.change(site.db, "ann", lambda user: structs.replace(user, enabled=False))


def delete_all(site):
    for path in ("/rotas/ops", "/contacts/ann"):
        send(site, "DELETE", path)


LAST_WEEKS = {"start": "2037-11-03T00:00:00Z", "stop": "2037-11-20T00:00:00Z"}
EDITS = {
    "new member": lambda site: send(site, "PUT", "/rotas/ops", OPS | {"members": ["cy", "ann", "bob"]}),
    "new start": lambda site: send(site, "PUT", "/rotas/ops", OPS | {"start": "2037-10-29T00:00:00Z"}),
    "holidays and zone": lambda site: send(
        site, "PATCH", "/rotas/ops", {"holidays": ["11-11"], "timezone": "Asia/Tokyo"}
    ),
    "override": lambda site: send(site, "POST", "/rotas/ops/overrides", {"contact": "cy"} | LAST_WEEKS),
    "absence": lambda site: send(site, "POST", "/absences", {"contact": "ann"} | LAST_WEEKS),
    "new name and zone": lambda site: send(site, "PATCH", "/contacts/ann", {"name": "Anne", "timezone": "Asia/Tokyo"}),
    "disabled login": disable_ann,
    "deletion": delete_all,
}


@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_does_not_change_past_shifts(site, edit):
    def read_other_views():
        [duty] = send(site, "GET", "/on-call?at=2037-11-04T00:00:00Z")
        calendar = site.get("/on-call-calendar?contact=bob").data.decode()
        past_events = [event for event in calendar.split("BEGIN:VEVENT") if "DTEND:20371116T000000Z" in event]
        return duty["first"], duty["name"], past_events, site.get(f"/report/hours?{TWO_WEEKS}").json.get("data")

    before = read_other_views()
    EDITS[edit](site)
    site.now += HOUR
    assert past_shifts(site) == [
        (CREATED, CREATED + 7 * DAY, ["Ann", "Bob"]),
        (CREATED + 7 * DAY, CREATED + 14 * DAY, ["Bob", "Ann"]),
    ]
    assert read_other_views() == before
    assert (before[0]["name"], len(before[2]), len(before[3][0]["people"])) == ("Ann", 1, 4)


def test_an_edit_applies_from_its_own_time_and_one_that_changes_nobody_splits_no_shift(site):
    send(site, "PATCH", "/rotas/ops", {"description": "Round the clock"})
    site.now += DAY
    disable_ann(site)
    site.now += DAY
    assert past_shifts(site, "from=2037-11-16T00:00:00Z&to=2037-11-23T00:00:00Z") == [
        (CREATED + 14 * DAY, CREATED + 16 * DAY, ["Ann", "Bob"]),
        (CREATED + 16 * DAY, CREATED + 21 * DAY, ["Bob"]),
    ]


def test_the_layers_show_no_turns_from_before_they_were_edited(site):
    send(site, "PUT", "/rotas/ops", OPS | {"members": ["cy"]})
    [layer] = send(site, "GET", "/rotas/ops/layers?from=2037-11-16T00:00:00Z")
    assert [(turn["start"], turn["name"]) for turn in layer["turns"]] == [(site.now, "Cy")]


def test_a_new_rota_adds_no_hours_before_its_creation_nor_while_it_was_deleted(site):
    early = {"id": "early", "members": ["cy"], "start": "2037-10-01T00:00:00Z"}
    for method, path, body in (("POST", "/rotas", early), ("DELETE", "/rotas/early", None), ("POST", "/rotas", early)):
        send(site, method, path, body)
        site.now += DAY
    assert totals(site, "period=2037")["Cy first"] == 48


def test_the_report_counts_the_hours_of_the_record_after_the_engines_were_stopped(site):
    site.now -= 15 * DAY
    site.sum_up()
    site.now += 15 * DAY
    delete_all(site)
    site.catch_up()
    people = send(site, "GET", f"/report/people?{TWO_WEEKS}")
    assert {person["name"]: person["current"]["on_call"] / HOUR for person in people} == {"Ann": 168, "Bob": 168}


def test_an_edit_is_not_saved_if_its_record_cannot_be(site, request):
    request.addfinalizer(lambda: site.db.command("collMod", "shift_record", validator={}))
    site.db.command("collMod", "shift_record", validator={"never": {"$exists": True}})
    with pytest.raises(OperationFailure):
        rules.delete(site.db, "rota", "ops")
    assert rules.get(site.db, "rota", "ops") is not None


def test_concurrent_edits_leave_a_record_without_gaps_or_overlaps(site, monkeypatch):
    def rename(contact_id):
        for number in range(5):
            contact = {"id": contact_id, "name": f"{contact_id} {number}", "to": ["alarm:owner"]}
            rules.put(site.db, rules.RuleUpdate("contact", contact))

    offset = site.now - time.time()
    monkeypatch.setattr("canopsis.store.shift_record.time", lambda: time.time() + offset)
    with ThreadPoolExecutor() as pool:
        list(pool.map(rename, ("ann", "bob")))
    versions = list(site.db.shift_record.find({"version": {"$exists": True}}).sort("until"))
    assert [version["since"] for version in versions] == [0, *(version["until"] for version in versions[:-1])]
    assert len(versions) == 10


def test_the_upgrade_freezes_the_past_with_the_turns_of_a_disabled_login(site):
    disable_ann(site)
    site.db.shift_record.delete_many({})
    [freeze] = [step for _, what, step in migrations.STEPS if "shifts" in what]
    for _ in range(2):
        freeze(site.db)
        site.now += DAY
    assert totals(site, "period=2037-11")["Ann first"] == 8 * 24


def test_a_manager_with_a_scope_gets_the_hours_of_their_team_also_after_its_rota_was_deleted(site):
    send(site, "POST", "/rotas", {"id": "web", "members": ["cy"], "start": "2037-11-01T00:00:00Z"})
    send(site, "POST", "/teams", {"id": "web", "members": ["cy"], "rota": "web"})
    send(site, "POST", "/teams", {"id": "dba", "rota": "ops"})
    site.now += DAY
    send(site, "PUT", "/teams/web", {"id": "web", "members": ["cy"]})
    send(site, "DELETE", "/rotas/web")
    assert totals(site, "period=2037-11", "lead") == totals(site, "period=2037-11&team=web") == {"Cy first": 24}
    assert totals(site, "period=2037-11&rota=ops")["Ann first"] == 9 * 24

    paths = (
        "/report/hours?team=dba",
        "/report/hours/export?rota=ops",
        "/rotas/ops/shifts",
        f"/rotas/web/shifts?{PAST}",
    )
    assert [site.get(path, "lead").status for path in paths] == [403, 403, 404, 404]
    assert site.get("/rotas/web/shifts?from=2037-11-17T00:00:00Z", "lead").json["data"][0]["names"] == ["Cy"]
    assert site.get("/report/hours", "operator").status == 403


def test_the_csv_file_has_last_months_hours_and_keeps_names_as_text(site):
    send(site, "PATCH", "/contacts/bob", {"name": "=Bob"})
    site.now = at("2037-12-02T00:00:00Z")
    response = site.get("/report/hours/export")
    assert response.status == 200
    assert response.headers["Content-Disposition"] == 'attachment; filename="on-call-hours-2037-11.csv"'
    header, first, *_ = csv.reader(io.StringIO(response.data.decode("utf-8-sig")))
    assert dict(zip(header, first, strict=True)) == {
        **{"first_day": "2037-11-01", "last_day": "2037-11-30", "contact": "bob", "name": "'=Bob", "position": "first"},
        **{"day": "140.00", "night": "100.00", "weekend": "96.00", "holiday": "0.00", "total": "336.00"},
        **{"rotas": "Operations", "timezones": "UTC"},
    }
