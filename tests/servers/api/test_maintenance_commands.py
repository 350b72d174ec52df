"""``canopsis maintenance`` and ``canopsis availability``, with the API and a real database behind them."""

import json
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from canopsis.api.maintenance import availability_routes as route
from canopsis.api.maintenance import preview
from canopsis.cli import availability
from canopsis.cli.main import main
from canopsis.cli.maintenance import verbs
from canopsis.client.apiclient import Api, ApiResponse
from canopsis.client.settings import ClientSettings
from tests.support.clocked import Clocked, at
from tests.support.web import key_of, stored_alarm

NOW = at("2026-03-25T12:00:00Z")
HOUR = 3600
SERIES = """BEGIN:VCALENDAR
BEGIN:VEVENT
UID:patches
SUMMARY:Patches
DTSTART;TZID=Romance Standard Time:20260322T220000
DURATION:PT1H
RRULE:FREQ=WEEKLY
RDATE:20260401T100000Z
END:VEVENT
BEGIN:VEVENT
UID:past
DTSTART;VALUE=DATE:20200101
END:VEVENT
END:VCALENDAR
"""


@pytest.fixture
def site(database, db, monkeypatch):
    for module in (preview, route):
        monkeypatch.setattr(module, "TIME_LIMIT", 600.0)
    made = Clocked(database, db, NOW)
    made.add_role("db", ["*:*"], ["db*"])
    host = {"_id": "component:web1", "type": "component", "name": "web1", "component": "web1", "team": "shop"}
    disk = {"_id": "resource:web1/disk", "type": "resource", "name": "disk", "component": "web1"}
    db.entities.insert_many([entity | {"created": NOW - 100 * HOUR} for entity in (host, disk)])
    return made


@pytest.fixture
def run(site, monkeypatch, capsys):
    """Run a command as an operator in Paris; return its exit code, its output and its errors."""

    def ask(_self, method, target, body, headers, **_options):
        got = site.client.open(target, method=method, data=body, headers=headers)
        return ApiResponse(got.status_code, got.status[4:], got.data, got.content_type)

    def command(*argv):
        return main(argv), *capsys.readouterr()

    monkeypatch.setattr(Api, "_ask", ask)
    monkeypatch.setenv("TZ", "Europe/Paris")
    monkeypatch.delenv("SUDO_USER", raising=False)
    for module in (verbs, availability):
        monkeypatch.setattr(module, "site_api", lambda: Api(ClientSettings(("http://site",), key_of("operator"))))
        monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: site.now))
    return command


def test_an_operator_schedules_a_window_and_is_warned_about_unknown_hosts(run, db):
    db.alarms.insert_one(stored_alarm(1))
    plan = ("web1", "wbe2", "--from", "saturday 22:00", "--until", "06:00", "--repeat", "FREQ=WEEKLY;COUNT=2")
    code, shown, warned = run("maintenance", "preview", *plan)
    assert (code, warned) == (0, "warning: not known to Canopsis, check the spelling: wbe2\n")
    assert shown.splitlines() == [
        "When      Sat 2026-03-28 22:00 CET to Sun 06:00 CEST (7h)",
        "          Sat 2026-04-04 22:00 to Sun 06:00 CEST (8h)",
        "Hosts     1: web1",
        "Entities  2",
        "Alarms    1 open now, 1 critical",
        "          CRITICAL web1/disk  disk 1 is full (95 %)",
        "Behind    The window also mutes every alarm that is grouped under an alarm that it covers.",
        "nothing is saved",
    ]
    assert (
        "it covers.\n          1 service: web1/disk\n"
        in run("maintenance", "preview", "--where=-service:*", "--for", "1h")[1]
    )
    assert run("maintenance", "list")[1] == "no current maintenance windows\n"
    assert run("maintenance", "add", *plan, "--id", "night", "--reason", "patches")[1].endswith("saved as night\n")
    assert " ".join(run("maintenance", "list")[1].splitlines()[1].split()) == (
        "night upcoming maintenance Sat 2026-03-28 22:00 CET to Sun 06:00 CEST (7h), repeats web1, wbe2 patches"
    )


def test_a_window_is_commented_ended_and_deleted(run, site):
    name = json.loads(run("maintenance", "add", "--where", "team:shop", "--for", "2h", "--json")[1])["window"]["id"]
    site.now += 600
    assert run("maintenance", "comment", name, "half", "done")[0] == 0
    assert "2026-03-25 13:10 some-operator: half done\nWhen" in run("maintenance", "show", name)[1]
    code, shown, errors = run("maintenance", "end", "typo", name)
    assert (code, shown, "no maintenance window typo" in errors) == (1, f"{name}: ended\n", True)
    assert "13:00 to 13:10 CET (10m)" in run("maintenance", "show", name)[1]
    assert run("maintenance", "delete", name)[:2] == (0, f"{name}: deleted\n")


def test_a_window_in_the_past_is_not_saved(run):
    code, _, errors = run("maintenance", "add", "web1", "--from", "2025-03-25 22:00", "--for", "1h")
    assert (code, "is in the past" in errors) == (2, True)


def outcomes(run, file, *more):
    return [entry["outcome"] for entry in json.loads(run("maintenance", "import", str(file), *more, "--json")[1])]


def test_a_calendar_is_imported_changed_exported_and_imported_again(run, site, tmp_path):
    file = tmp_path / "changes.ics"
    file.write_text(SERIES, "utf-16")
    code, shown, _ = run("maintenance", "import", str(file))
    assert (code, "would cover nothing" in shown) == (1, True)
    assert outcomes(run, file, "web1", "--dry-run") == outcomes(run, file, "web1") == ["made", "made", "unchanged"]
    assert outcomes(run, file, "web1") == ["unchanged"] * 3
    file.write_text(SERIES.replace("RDATE:20260401T100000Z\n", ""))
    assert outcomes(run, file, "web1") == ["unchanged", "unchanged", "replaced"]
    assert [period["start"] for period in site.data("GET", f"/maintenance-periods?to={NOW + 240 * HOUR}")] == [
        at("2026-03-29T20:00:00Z")
    ]
    run("maintenance", "add", "web1/disk", "--for", "1h", "--repeat", "weekdays", "--except", "2026-04-01/2026-04-09")
    file.write_text(run("maintenance", "export")[1])
    assert outcomes(run, file) == ["unchanged"] * 3


def calendar_of(*events):
    """Blanks separate the lines."""
    lines = " ".join(f"BEGIN:VEVENT {event} END:VEVENT" for event in events)
    return f"BEGIN:VCALENDAR {lines} END:VCALENDAR".replace(" ", "\r\n")


def import_event(site, event, hosts=("web1",)):
    [result] = site.data("POST", "/maintenance-calendar", {"content": calendar_of(f"UID:1 {event}"), "hosts": hosts})
    return result


@pytest.mark.parametrize("rule", ["", "RRULE:FREQ=WEEKLY"])
def test_an_ended_window_stays_ended_until_its_event_changes(site, rule):
    event = f"DTSTART:20260325T000000Z DURATION:P1D {rule}"
    path = f"/maintenance-windows/{import_event(site, event)['id']}"
    site.data("POST", f"{path}/end")
    again = import_event(site, event)
    assert (again["outcome"], "ended or changed" in again.get("reason", "")) == ("unchanged", True)
    import_event(site, event, hosts=["web2"])
    assert [(window["active"], window["hosts"]) for window in site.data("GET", path)] == [(False, ["web2"])]
    import_event(site, event.replace("P1D", "P2D"))
    assert site.data("GET", path)[0]["active"]


@pytest.mark.parametrize(
    ("newer", "starts"),
    [("DTSTART:20260328T220000Z DURATION:PT1H", [at("2026-03-28T22:00:00Z")]), ("STATUS:CANCELLED", [])],
)
def test_an_older_version_of_an_event_is_ignored(site, newer, starts):
    import_event(site, f"SEQUENCE:3 {newer}")
    older = import_event(site, "SEQUENCE:1 DTSTART:20260326T220000Z DURATION:PT1H")
    assert [period["start"] for period in site.data("GET", "/maintenance-periods")] == starts
    assert "newer version" in older["reason"]


def test_a_deleted_window_can_be_reimported_from_an_older_calendar_event_version(site):
    event = "DTSTART:20260326T220000Z DURATION:PT1H"
    site.data("DELETE", f"/maintenance-windows/{import_event(site, f'SEQUENCE:3 {event}')['id']}")
    assert import_event(site, event)["outcome"] == "made"


def test_a_request_that_expands_too_many_dates_is_rejected_and_changes_nothing(site, db):
    never = "DTSTART:20260326T220000Z DURATION:PT1H RRULE:FREQ=HOURLY;BYMONTH=2;BYMONTHDAY=30"
    good = "UID:good DTSTART:20260326T220000Z DURATION:PT1H"
    content = calendar_of(good, *(f"UID:{number} {never}" for number in range(5000)))
    response = site.call("POST", "/maintenance-calendar", {"content": content, "hosts": ["db1"]}, "db")
    assert (response.status, b"too much work" in response.data) == (400, True)
    assert db.rules.count_documents({"kind": "maintenance-window"}) == 0


def test_a_scope_limits_calendars_and_availability(site):
    site.data("PUT", "/maintenance-windows/w", {"hosts": ["web1"], "type": "pause"})
    whole = site.call("GET", "/maintenance-calendar?id=w").data.decode()
    assert b"VEVENT" not in site.call("GET", "/maintenance-calendar", role="db").data
    for path in ("/maintenance-calendar?id=w", "/availability?entity_id=component:web1"):
        assert site.call("GET", path, role="db").status == 404
    for content in (whole, SERIES):
        entries = site.data("POST", "/maintenance-calendar", {"content": content, "hosts": ["web1"]}, "db")
        assert {entry["outcome"] for entry in entries} == {"refused"}


def step(hours_ago, kind, value):
    return {"type": kind, "t": NOW - hours_ago * HOUR, "author": "", "message": "", "value": value, "e": ""}


@pytest.fixture
def history(db):
    """Critical from 50 hours ago, in maintenance from 45 to 30, a warning from 40, resolved 20 hours ago."""
    older = [[step(50, "stateinc", 2)], [step(45, "pbhenter", 2)], [step(40, "statedec", 1)]]
    segments = [
        {"alarm_id": "a1", "older": f"s.{place - 1}" if place else "", "steps": steps}
        for place, steps in enumerate(older)
    ]
    db.alarm_steps.insert_one({"_id": "s", "segments": segments})
    counter = step(40, "statecounter", 3) | {"counts": {"stateinc": 1, "statedec": 1, "pbhenter": 1}}
    facts = {"open": False, "created": NOW - 50 * HOUR, "resolved": NOW - 20 * HOUR, "older": "s.2"}
    db.alarms.insert_one(stored_alarm(1, steps=[counter, step(30, "pbhleave", 1)], **facts))


def plan_in_advance(db):
    """Make the stored windows older than the history, because a window counts only from when it was saved."""
    db.rules.update_many({}, {"$set": {"created": datetime(2026, 1, 1, tzinfo=UTC)}})


@pytest.mark.usefixtures("history")
def test_availability_excludes_maintenance_time_with_or_without_an_open_alarm(run, site, db):
    for name, covers, day in (("a", {"pattern": {"team": "shop"}}, 25), ("b", {"hosts": ["web1"]}, 22)):
        times = {"start": f"2026-03-{day}T01:00:00Z", "stop": f"2026-03-{day}T03:30:00Z"}
        site.data("PUT", f"/maintenance-windows/{name}", covers | times)
    of_other_teams = {"pattern": {"team": {"$ne": "shop"}}, "type": "pause", "start": times["start"]}
    site.data("PUT", "/maintenance-windows/c", of_other_teams)
    plan_in_advance(db)
    assert " ".join(run("availability", "web1/disk")[1].splitlines()[1].split()) == (
        "web1/disk 81.250 % 2d17h 10h 5h 0s 20h 0s Sat 2026-03-21 09:00 to Wed 2026-03-25 13:00 CET (4d4h)"
    )
    [report] = json.loads(run("availability", "web1/disk", "--from", "35h", "--down", "critical", "--json")[1])
    assert [report["seconds"][name] / HOUR for name in ("warning", "maintenance")] == [10, 7.5]
    assert (report["availability"], report["exact"]) == (1, True)


def test_adding_editing_or_deleting_a_window_leaves_past_availability_as_it_was(site, db):
    def excused_hours():
        return site.data("GET", "/availability?entity_id=component:web1")[0]["seconds"]["maintenance"] / HOUR

    window = {"hosts": ["web1"], "start": "2026-03-24T01:00:00Z", "stop": "2026-03-24T03:00:00Z"}
    site.data("PUT", "/maintenance-windows/w", window)
    assert excused_hours() == 0
    plan_in_advance(db)
    assert excused_hours() == 2
    site.data("PUT", "/maintenance-windows/w", window)
    assert (excused_hours(), db.past_rules.count_documents({})) == (2, 0)
    site.data("PUT", "/maintenance-windows/w", window | {"stop": "2026-03-24T09:00:00Z"})
    assert excused_hours() == 2
    site.data("DELETE", "/maintenance-windows/w")
    assert excused_hours() == 2


def test_an_entity_without_history_is_measured_from_now(site, db):
    db.entities.update_many({}, {"$set": {"created": NOW}})
    [report] = site.data("GET", "/availability?entity_id=component:web1")
    assert (report["from"], set(report["shares"].values()), report["availability"]) == (NOW, {0}, None)


@pytest.mark.usefixtures("history")
def test_an_availability_query_that_times_out_returns_a_shorter_range_marked_inexact(site, monkeypatch):
    monkeypatch.setattr(route, "TIME_LIMIT", 0.0)
    [report] = site.data("GET", "/availability?entity_id=resource:web1/disk")
    assert (report["from"], report["exact"]) == (NOW - 20 * HOUR, False)


@pytest.mark.parametrize(
    ("query", "status", "field"),
    [
        ("", 400, "entity_id"),
        ("entity_id=web1", 404, "entity_id"),
        ("entity_id=component:web1&from=9&to=1", 400, "from"),
    ],
)
def test_an_invalid_availability_query_is_rejected_with_the_field_name(site, query, status, field):
    response = site.call("GET", f"/availability?{query}")
    assert (response.status, response.json["field"]) == (status, field)


def test_an_operator_skips_one_period_and_then_ends_the_series(run, site):
    run("maintenance", "add", "web1", "--from", "sunday 22:00", "--for", "1h", "--repeat", "weekly", "--id", "w")
    assert run("maintenance", "skip", "w", "sunday 22:00") == (0, "w: skips Sun 2026-03-29 22:00\n", "")
    assert "no period of the window begins at" in run("maintenance", "skip", "w", "monday 22:00")[2]
    assert run("maintenance", "skip", "w", "2026-04-12 22:00", "--and-later")[0] == 0
    periods = site.data("GET", "/maintenance-periods?to=2026-06-01T00:00:00Z")
    assert [period["start"] for period in periods] == [at("2026-04-05T20:00:00Z")]
