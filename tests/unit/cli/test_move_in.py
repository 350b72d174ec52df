"""``canopsis move-in`` against mock servers. The shifts that they report are written out independently of the rotas."""

import json
import os
import re
import threading
from datetime import datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from random import Random
from typing import Any
from urllib.parse import parse_qs, urlsplit
from zoneinfo import ZoneInfo

import pytest

from canopsis.cli import common, config, move_in
from canopsis.client.move_in.client import MAX_ATTEMPTS
from canopsis.core.notifications.rule import KIND as RULE_KIND
from canopsis.core.on_call.shifts import on_call
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import parse
from canopsis.formats.config_as_code import documents_of, items_of
from canopsis.outbound import proxy
from tests.support.opsgenie.company import generate_account
from tests.support.opsgenie.server import API_KEY, serve

PARIS = ZoneInfo("Europe/Paris")
MONDAY = datetime(2027, 3, 1, 9, tzinfo=PARIS)
NOW = MONDAY + timedelta(days=2)
"""The checked period includes the clock change of 28 March."""
USERS = ("ann", "bob", "cy")


class MockService(BaseHTTPRequestHandler):
    """Serves ``routes``, after sending the statuses in ``failures``.

    A list holds the pages of a path, a number is a status, and a function computes the response from the query.
    """

    routes: dict[str, Any]
    failures: list[int]
    tokens: set[str]

    def do_GET(self):
        url = urlsplit(self.path)
        query = parse_qs(url.query)
        self.tokens.add(self.headers["Authorization"])
        body = self.routes.get(url.path, 404)
        if callable(body):
            body = body(query)
        if isinstance(body, list):
            # Each page has one item, so an offset is also the index of a page.
            body = body[int(query["page"][0]) - 1 if "page" in query else int(query.get("offset", ["0"])[0])]
        status = body if isinstance(body, int) else 200
        self.send_response(self.failures.pop() if self.failures else status)
        self.send_header("Retry-After", "0")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_arguments: Any):
        pass


class Imported:
    """The printed file, parsed and validated as Canopsis does it."""

    def __init__(self, text: str) -> None:
        self.notes = "\n".join(line for line in text.splitlines() if line.startswith("#"))
        self.items: dict[str, dict[str, Any]] = {kind: {} for kind in kinds()}
        for located in items_of("on-call.yml", documents_of("on-call.yml", [text])):
            item = located.item
            assert item.id not in self.items[item.kind]
            self.items[item.kind][item.id] = parse(kinds()[item.kind].struct, item.fields)
        for rule in self.items["notification-rule"].values():
            RULE_KIND.demand_good(rule)

    def first_on_call(self, local_time: str) -> list[str]:
        moment = datetime.fromisoformat(local_time).replace(tzinfo=PARIS).timestamp()
        return sorted(contact for rota in self.items["rota"].values() for contact in on_call(rota, moment)[:1])

    def second_on_call(self, local_time: str) -> list[str]:
        moment = datetime.fromisoformat(local_time).replace(tzinfo=PARIS).timestamp()
        return sorted(contact for rota in self.items["rota"].values() for contact in on_call(rota, moment)[1:2])

    def steps(self, rule_id: str) -> list[tuple[str, list[str]]]:
        rule = self.items["notification-rule"][rule_id]
        return [(step.after, step.to) for step in (rule, *rule.escalate)]


@pytest.fixture(autouse=True)
def _fixed_clock(monkeypatch):
    class FixedClock(datetime):
        @classmethod
        def now(cls, tz=None) -> datetime:
            return NOW.astimezone(tz)

    monkeypatch.setattr(move_in, "datetime", FixedClock)


@pytest.fixture
def service(monkeypatch):
    monkeypatch.setenv(move_in.TOKEN_VARIABLE, "s3cret")
    handler = type("Handler", (MockService,), {"routes": {}, "failures": [], "tokens": set()})
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        handler.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield handler
        server.shutdown()


@pytest.fixture
def run(service, capsys):
    def run_command(name: str, routes: dict[str, Any]) -> Imported:
        service.routes = routes
        assert move_in.main([name, "--url", service.url]) == 0
        out, err = capsys.readouterr()
        assert "s3cret" not in out + err
        return Imported(out)

    return run_command


def day(number: float) -> str:
    """Return the time that is this many days after MONDAY on the clocks of Paris."""
    return (MONDAY + timedelta(days=number)).isoformat()


def weekly_shifts(users=USERS, start=0.0, stop=7.0) -> list[tuple[str, str, str]]:
    return [(users[week % len(users)], day(7 * week + start), day(7 * week + stop)) for week in range(15)]


# Cy stands in for Bob from Tuesday to Wednesday of the second week.
OVERRIDE = ("cy", day(8), day(9))
WITH_OVERRIDE = [weekly_shifts()[0], ("bob", day(7), day(8)), OVERRIDE, ("bob", day(9), day(14)), *weekly_shifts()[2:]]


def layer(users=USERS, **fields: Any) -> dict[str, Any]:
    return {
        "id": "-".join(users),
        "start": day(1),
        "end": None,
        "rotation_virtual_start": day(0),
        "rotation_turn_length_seconds": 604_800,
        "users": [{"user": {"id": user}} for user in users],
    } | fields


def weekly_restriction(weekday: int, days: int) -> list[dict[str, Any]]:
    period = {"start_day_of_week": weekday, "start_time_of_day": "09:00:00", "duration_seconds": days * 86_400}
    return [{"type": "weekly_restriction"} | period]


def pagerduty(layers, shifts, overrides=()) -> dict[str, Any]:
    def entries(periods):
        return [{"user": {"id": user}, "start": start, "end": end} for user, start, end in periods]

    users = [
        {"id": user, "name": user.title(), "email": f"{user}@example.org", "teams": [{"id": "T", "summary": "Network"}]}
        for user in USERS
    ]
    users[0]["contact_methods"] = [
        {"type": "email_contact_method", "address": "ann@home.example"},
        {"type": "sms_contact_method", "country_code": 33, "address": "612345678"},
        {"type": "push_notification_contact_method", "address": "device-token"},
    ]
    schedule = {
        "id": "S",
        "name": "Ops",
        "time_zone": "Europe/Paris",
        "teams": [{"id": "T"}],
        "schedule_layers": layers,
        "final_schedule": {"rendered_schedule_entries": entries(shifts)},
    }
    rules = [
        {"escalation_delay_in_minutes": 10, "targets": [{"type": "schedule_reference", "id": "S"}]},
        {
            "escalation_delay_in_minutes": 30,
            "targets": [{"type": "user_reference", "id": user_id} for user_id in ("cy", "X")],
        },
    ]
    policy = {"name": "Main", "teams": [{"id": "T"}], "num_loops": 2, "escalation_rules": rules}
    return {
        "/users": [{"users": [user], "more": user is not users[-1]} for user in users],
        "/schedules": {"schedules": [{"id": "S", "time_zone": "Europe/Paris"}]},
        "/schedules/S": lambda query: {"schedule": schedule} if query.get("time_zone") == ["Europe/Paris"] else 400,
        "/schedules/S/overrides": {"overrides": entries(overrides)},
        "/v3/schedules": {"schedules": []},
        "/escalation_policies": {"escalation_policies": [policy]},
    }


def test_pagerduty_account_is_imported_across_pages_and_rate_limits(service, run):
    service.failures = [503, 429]
    result = run("pagerduty", pagerduty([layer()], WITH_OVERRIDE, [OVERRIDE]))
    assert service.tokens == {"Token token=s3cret"}
    assert [contact.to for contact in result.items["contact"].values()] == [
        ["ann@home.example"],
        ["bob@example.org"],
        ["cy@example.org"],
    ]
    team = result.items["team"]["network"]
    assert (team.members, team.rota) == (list(USERS), "ops")
    assert result.steps("main") == [("5s", ["rota:ops"]), ("10m", ["contact:cy"])]
    assert result.items["notification-rule"]["main"].pattern == {"team": "network", "state": 2}
    assert not result.items["notification-rule"]["main"].enabled
    expected = {
        "03-08T08:59": "ann",
        "03-08T09:00": "bob",
        "03-09T12:00": "cy",
        "03-29T09:00": "bob",
        "09-27T09:00": "ann",
    }
    assert {time: result.first_on_call(f"2027-{time}")[0] for time in expected} == expected
    assert result.items["contact"]["ann"].phone == "+33612345678"
    for text in ("add an SMS or voice receiver", "recipient user X", "The policy repeated"):
        assert text in result.notes
    assert "device-token" not in result.notes


def test_pagerduty_plan_without_round_robin_or_shift_based_schedules_is_imported(run):
    routes = pagerduty([layer()], weekly_shifts()) | {"/v3/schedules": 403}
    policies = routes["/escalation_policies"]
    routes["/escalation_policies"] = lambda query: 403 if "include[]" in query else policies
    assert run("pagerduty", routes).steps("main")[0] == ("5s", ["rota:ops"])


def test_policies_of_one_team_do_not_match_the_same_alarms(run):
    routes = pagerduty([layer()], weekly_shifts())
    policies = routes["/escalation_policies"]["escalation_policies"]
    policies.append(policies[0] | {"name": "Can wait"})
    result = run("pagerduty", routes)
    tags = [rule.pattern.get("tags") for rule in result.items["notification-rule"].values()]
    assert tags == ["policy:main", "policy:can-wait"]
    assert "escalation policy Main, escalation policy Can wait: Its team has several policies" in result.notes


def test_shift_based_schedule_is_copied_and_stays_in_its_policy(run):
    members = {"ann": {"type": "user_member", "user_id": "ann"}, "nobody": {"type": "empty_member"}}
    shifts = [
        {"member": members[user], "start_time": start, "end_time": end}
        for user, start, end in weekly_shifts(("ann", "nobody"))
    ]
    schedule = {"id": "V", "name": "Nights", "time_zone": "Europe/Paris"}
    included = {"final_schedule": {"computed_shift_assignments": shifts}}
    routes = pagerduty([], []) | {
        "/schedules": {"schedules": []},
        "/v3/schedules": {"schedules": [{"id": "V", "type": "schedule_v3_reference"}]},
        "/v3/schedules/V": lambda query: {"schedule": schedule | {x: included[x] for x in query.get("include[]", ())}},
    }
    [policy] = routes["/escalation_policies"]["escalation_policies"]
    policy["escalation_rules"][0]["targets"] = [{"type": "schedule_v3_reference", "id": "V"}]
    result = run("pagerduty", routes)
    assert result.steps("main")[0] == ("5s", ["rota:nights"])
    assert (result.first_on_call("2027-03-15T12:00"), result.first_on_call("2027-03-22T12:00")) == (["ann"], [])
    assert result.first_on_call("2027-09-27T12:00") == ["ann"]
    assert "because it is shift-based" in result.notes


def test_pagerduty_layers_with_different_hours_are_imported_as_separate_rotas(run):
    layers = [
        layer(("ann", "bob"), restrictions=weekly_restriction(1, 4)),
        layer(("cy",), restrictions=weekly_restriction(5, 3)),
    ]
    shifts = [("ann", day(0), day(3)), ("bob", day(3), day(5)), ("cy", day(5), day(7))]
    shifts += weekly_shifts(("ann", "bob"), stop=4)[1:] + weekly_shifts(("cy",), start=4)[1:]
    result = run("pagerduty", pagerduty(layers, shifts, [("bob", day(3), day(5))]))
    assert result.steps("main")[0] == ("5s", ["rota:ops", "rota:ops-2"])
    expected = {"03-04T12:00": ["bob"], "03-05T12:00": ["bob"], "10-01T08:59": ["ann"], "10-04T08:59": ["cy"]}
    assert {time: result.first_on_call(f"2027-{time}") for time in expected} == expected
    assert "Whoever is on call in any of ops, ops-2 is on call for it" in result.notes


def test_a_weekend_layer_above_a_weekly_one_repeats(run):
    layers = [layer(("cy",), restrictions=weekly_restriction(6, 2)), layer(("ann", "bob")), layer(("bob",))]
    result = run(
        "pagerduty", pagerduty(layers, weekly_shifts(("ann", "bob"), stop=5) + weekly_shifts(("cy",), start=5))
    )
    expected = {"10-02T08:59": ["ann"], "10-02T09:00": ["cy"], "10-04T08:59": ["cy"], "10-04T09:00": ["bob"]}
    assert {time: result.first_on_call(f"2027-{time}") for time in expected} == expected
    assert [rota.overrides for rota in result.items["rota"].values()] == [[], []]


def test_a_day_layer_leaves_the_nights_to_the_layer_below(run):
    days = [{"type": "daily_restriction", "start_time_of_day": "09:00:00", "duration_seconds": 43_200}]
    shifts = [("cy", day(number), day(number + 0.5)) for number in range(100)]
    shifts += [(USERS[number // 7 % 2], day(number + 0.5), day(number + 1)) for number in range(100)]
    result = run("pagerduty", pagerduty([layer(("cy",), restrictions=days), layer(("ann", "bob"))], shifts))
    expected = {"10-04T08:59": ["ann"], "10-04T09:00": ["cy"], "10-04T21:00": ["bob"]}
    assert {time: result.first_on_call(f"2027-{time}") for time in expected} == expected


@pytest.mark.parametrize(
    ("layers", "reason", "afterwards"),
    [
        ([layer(("bob", "cy", "ann"))], "would differ from it at 2027-03-03 08:00 UTC", "cy"),
        ([layer(end=day(200))], "a rotation ends at 2027-09-17", "bob"),
        ([layer(("ann",), end=day(7)), layer()], "a rotation ends at 2027-03-08", "bob"),
        ([layer(("cy",), start=day(200)), layer()], "a layer begins at", "bob"),
        ([layer((*USERS, "deleted"))], "not contacts (deleted)", "bob"),
    ],
)
def test_an_irregular_schedule_is_copied_and_then_follows_its_rotations(run, layers, reason, afterwards):
    result = run("pagerduty", pagerduty(layers, weekly_shifts()))
    assert reason in result.notes
    expected = {"03-06T12:00": ["ann"], "03-29T09:00": ["bob"], "06-02T09:00": [afterwards]}
    assert {time: result.first_on_call(f"2027-{time}") for time in expected} == expected


def test_a_schedule_that_no_rota_can_express_continues_the_pattern_of_its_shifts(run):
    result = run("pagerduty", pagerduty([layer(rotation_turn_length_seconds=1800)], WITH_OVERRIDE))
    assert "a rota cannot express it" in result.notes
    assert "CHECK WHO IS ON CALL" in result.notes
    assert result.items["team"]["network"].rota == "ops"
    expected = {"03-09T12:00": ["cy"], "06-02T09:00": ["bob"], "11-01T08:59": ["bob"], "11-01T09:00": ["cy"]}
    assert {time: result.first_on_call(f"2027-{time}") for time in expected} == expected


@pytest.mark.full
@pytest.mark.parametrize(
    "user_of",
    [
        pytest.param(lambda number, _night: USERS[number % 3], id="daily"),
        pytest.param(lambda number, _night: USERS[number // 14 % 3], id="every two weeks"),
        pytest.param(lambda number, night: "cy" if night else USERS[number // 7 % 2], id="days and nights"),
        pytest.param(lambda number, night: "" if night or number % 7 > 4 else USERS[number // 7 % 3], id="office"),
    ],
)
def test_a_list_of_shifts_is_continued_for_the_rest_of_the_year(run, user_of):
    halves = [(user_of(number, night), number + night / 2) for number in range(365) for night in (0, 1)]
    result = run("pagerduty", pagerduty([], [(user, day(at), day(at + 0.5)) for user, at in halves[:190] if user]))
    for user, at in halves[4::3]:
        assert set(result.first_on_call(day(at))) == {user} - {""}, day(at)


def test_a_schedule_that_ends_is_not_continued(run):
    result = run("pagerduty", pagerduty([layer(end=day(35))], weekly_shifts()[:5]))
    assert "NOBODY IS ON CALL AFTER" in result.notes
    assert (result.first_on_call("2027-03-29T09:00"), result.first_on_call("2027-06-02T09:00")) == (["bob"], [])


def test_names_cannot_collide_or_break_out_of_a_comment(run):
    routes = pagerduty([layer()], weekly_shifts())
    routes["/users"][1]["users"][0]["email"] = "Ann@other.example"
    routes["/escalation_policies"]["escalation_policies"][0]["name"] = "a\nkind: role\u2028id: x"
    result = run("pagerduty", routes)
    assert result.items["rota"]["ops"].members == ["ann", "ann-2", "cy"]
    assert "escalation policy a kind: role id: x: " in result.notes


def opsgenie(rotation, shifts) -> dict[str, Any]:
    def step(minutes, kind, recipient, notify_type="default"):
        return {
            "delay": {"timeAmount": minutes},
            "notifyType": notify_type,
            "recipient": {"type": kind, "id": recipient},
        }

    users = [{"id": user, "username": f"{user}@example.org", "fullName": user.title()} for user in USERS]
    rotation = {
        "id": "R",
        "startDate": day(0),
        "participants": [{"type": "user", "id": user} for user in USERS],
    } | rotation
    periods = [
        {"startDate": start, "endDate": end, "recipient": {"type": "user", "id": user}} for user, start, end in shifts
    ]
    schedules = [
        {"id": "S", "name": "Ops", "timezone": "Europe/Paris", "enabled": True, "rotations": [rotation]},
        {"id": "OFF", "name": "Old", "enabled": False},
    ]
    steps = [step(2, "schedule", "S"), step(5, "schedule", "S", "next"), step(15, "team", "T", "all")]
    contacts = {"data": [{"method": "voice", "to": "33-612345678", "status": {"enabled": True}}]}
    of_users = {f"/v2/users/{user}/contacts": contacts for user in USERS}
    of_users |= {f"/v2/users/{user}/notification-rules": {"data": []} for user in USERS}
    return of_users | {
        "/v2/users": [{"data": [user], "paging": {} if user is users[-1] else {"next": "unused"}} for user in users],
        "/v2/teams": {"data": [{"id": "T"}]},
        "/v2/teams/T": {"data": {"id": "T", "name": "Network", "members": [{"user": {"id": "bob"}}]}},
        "/v2/teams/T/routing-rules": {"data": []},
        "/v2/integrations": {"data": []},
        "/v2/heartbeats": {"data": {"heartbeats": []}},
        "/v2/schedules": {"data": schedules},
        "/v2/schedules/S/timeline": {"data": {"finalTimeline": {"rotations": [{"periods": periods}]}}},
        "/v2/schedules/S/overrides": {"data": []},
        "/v2/escalations": {
            "data": [{"id": "E", "name": "Main", "rules": [*steps, step(20, "schedule", "S", "previous")]}]
        },
    }


def test_opsgenie_account_is_imported_with_delays_between_steps(service, run):
    routes = opsgenie({"type": "weekly", "length": 1}, WITH_OVERRIDE)
    override = {
        "user": {"type": "user", "id": "cy"},
        "startDate": day(8),
        "endDate": day(9),
        "rotations": [{"id": "R"}],
    }
    result = run("opsgenie", routes | {"/v2/schedules/S/overrides": {"data": [override]}})
    assert service.tokens == {"GenieKey s3cret"}
    assert result.steps("main") == [("2m", ["rota:ops"]), ("3m", ["rota:ops/2"]), ("10m", ["team:network/members"])]
    assert (result.first_on_call("2027-03-09T12:00"), result.first_on_call("2027-10-04T09:00")) == (["cy"], ["bob"])
    assert result.items["contact"]["ann"].phone == "+33612345678"
    for text in ("schedule Old: The schedule is disabled", "Step 4 is left out"):
        assert text in result.notes


def test_notes_that_can_cost_a_page_come_first_and_equal_notes_share_a_line(run):
    routes = opsgenie({"type": "weekly"}, weekly_shifts())
    routes["/v2/escalations"]["data"][0]["rules"][0]["recipient"]["id"] = "deleted"
    warnings, _, remarks = run("opsgenie", routes).notes.partition("# Other differences:")
    assert "The recipient schedule deleted has no equivalent" in warnings
    assert "user ann@example.org, user bob@example.org, user cy@example.org: Gets only mail" in remarks


@pytest.mark.parametrize("has_second_round", [True, False])
def test_copied_shifts_have_the_next_person_as_second_on_call(run, has_second_round):
    routes = opsgenie({"type": "weekly", "endDate": day(21)}, weekly_shifts()[: 15 if has_second_round else 3])
    rotations = routes["/v2/schedules"]["data"][0]["rotations"]
    if has_second_round:
        rotations.append(rotations[0] | {"id": "R2", "startDate": day(21), "endDate": None})
    result = run("opsgenie", routes)
    assert result.steps("main")[1] == ("3m", ["rota:ops/2"])
    expected = {"03-04T12:00": ["bob"], "03-09T12:00": ["cy"], "03-16T12:00": ["ann" if has_second_round else "bob"]}
    assert {time: result.second_on_call(f"2027-{time}") for time in expected} == expected


def test_the_turn_of_a_team_in_a_rotation_pages_its_members(run):
    team = {"type": "team", "id": "T", "name": "Network"}
    participants = [{"type": "user", "id": "ann"}, team]
    routes = opsgenie({"type": "weekly", "participants": participants}, weekly_shifts(("ann", "T")))
    for period in routes["/v2/schedules/S/timeline"]["data"]["finalTimeline"]["rotations"][0]["periods"][1::2]:
        period["recipient"] = team
    result = run("opsgenie", routes)
    assert result.first_on_call("2027-03-09T12:00") == result.first_on_call("2027-10-05T12:00") == ["network-members"]
    assert result.items["contact"]["network-members"].to == ["contact:bob"]


@pytest.mark.parametrize(("weekend_counts", "on_second_monday"), [(True, "bob"), (False, "cy")])
def test_an_imported_weekday_rotation_keeps_the_on_call_order_of_opsgenie(run, weekend_counts, on_second_monday):
    weekdays = [number for number in range(100) if number % 7 < 5]
    shifts = [
        (USERS[(day_number if weekend_counts else turn) % 3], day(day_number), day(day_number + 1))
        for turn, day_number in enumerate(weekdays)
    ]
    hours = {"startDay": "monday", "startHour": 9, "startMin": 0, "endDay": "saturday", "endHour": 9, "endMin": 0}
    restriction = {"type": "weekday-and-time-of-day", "restrictions": [hours]}
    result = run("opsgenie", opsgenie({"type": "daily", "timeRestriction": restriction}, shifts))
    assert result.items["rota"]["ops"].members == list(USERS)
    assert (result.first_on_call("2027-03-07T12:00"), result.first_on_call("2027-03-08T12:00")) == (
        [],
        [on_second_monday],
    )


def test_daily_hours_may_cross_midnight(run):
    shifts = [(USERS[day_number // 7 % 3], day(day_number + 0.5), day(day_number + 1)) for day_number in range(100)]
    restriction = {"type": "time-of-day", "restriction": {"startHour": 21, "startMin": 0, "endHour": 9, "endMin": 0}}
    result = run("opsgenie", opsgenie({"type": "weekly", "timeRestriction": restriction}, shifts))
    assert (result.first_on_call("2027-10-04T08:00"), result.first_on_call("2027-10-04T12:00")) == (["ann"], [])


@pytest.mark.full
@pytest.mark.usefixtures("service")
def test_the_command_imports_the_heartbeats_and_the_routes_of_an_opsgenie_account(monkeypatch, capsys):
    monkeypatch.setenv(move_in.TOKEN_VARIABLE, API_KEY)
    account = generate_account(Random(1), NOW)
    with serve(account) as url:
        assert move_in.main(["opsgenie", "--url", url]) == 0
    items = Imported(capsys.readouterr().out).items
    assert len(items["heartbeat"]) == len(account.heartbeats) > 0
    assert any(rule.enabled and rule.hours for rule in items["notification-rule"].values())


@pytest.mark.long
def test_the_written_tests_pass_until_an_edit_changes_who_is_paged(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv(move_in.TOKEN_VARIABLE, API_KEY)
    with serve(generate_account(Random(1), NOW)) as url:
        assert move_in.main(["opsgenie", "--url", url, "--tests", str(tmp_path / "tests/routes.yml")]) == 0
    imported = capsys.readouterr().out
    (tmp_path / "mail.yml").write_text("mail-server: {default: {host: smtp.example.org, sender: site@example.org}}")

    def run_tests(text: str) -> tuple[int, str]:
        (tmp_path / "on-call.yml").write_text(text)
        return config.main(["test", str(tmp_path), "--gaps-from", NOW.isoformat()]), "".join(capsys.readouterr())

    code, output = run_tests(imported)
    assert code == 0, output
    code, output = run_tests(re.sub(r"(rota:\S+)-primary", r"\1-secondary", imported))
    assert (code, ": default\n  Expected a page to" in output) == (1, True), output


def grafana(rolling_users, shifts) -> dict[str, Any]:
    users = [{"id": user, "username": user, "email": f"{user}@example.org", "teams": ["T"]} for user in USERS]
    users.append({"id": "admin", "username": "admin", "email": ""})
    rotation = {"id": "R", "type": "rolling_users", "start": "2027-03-01T09:00:00", "duration": 604_800}
    rotation |= {"frequency": "weekly", "rolling_users": rolling_users, "start_rotation_from_user_index": 1}
    override = {"id": "O", "type": "override", "start": "2027-03-09T09:00:00", "duration": 86_400, "users": ["cy"]}
    steps = [
        {"position": 2, "type": "notify_persons", "persons_to_notify": ["ann", "bob"]},
        {"position": 0, "type": "notify_on_call_from_schedule", "notify_on_call_from_schedule": "S"},
        {"position": 1, "type": "wait", "duration": 900},
        {"position": 3, "type": "trigger_webhook"},
    ]
    lists = {
        "users/": users,
        "teams/": [{"id": "T", "name": "Network"}],
        "schedules/": [
            {"id": "S", "name": "Ops", "type": "calendar", "time_zone": "Europe/Paris", "shifts": ["R", "O"]}
        ],
        "schedules/S/final_shifts": [
            {"user_pk": user, "shift_start": start, "shift_end": end} for user, start, end in shifts
        ],
        "on_call_shifts/": [rotation, override],
        "escalation_chains/": [{"id": "C", "name": "Main", "team_id": "T"}],
        "escalation_policies/": [step | {"escalation_chain_id": "C"} for step in steps],
    }
    return {f"/api/v1/{path}/": {"results": []} for path in ("integrations", "routes")} | {
        f"/api/v1/{path}": [
            {"results": [record], "next": None if record is items[-1] else "unused"} for record in items
        ]
        for path, items in lists.items()
    }


def test_grafana_oncall_account_is_imported(service, run):
    result = run("grafana-oncall", grafana([["cy"], ["ann"], ["bob"]], WITH_OVERRIDE))
    assert service.tokens == {"s3cret"}
    assert result.items["team"]["network"].members == list(USERS)
    assert result.steps("main") == [("5s", ["rota:ops"]), ("15m", ["contact:ann", "contact:bob"])]
    assert (result.first_on_call("2027-03-09T12:00"), result.first_on_call("2027-10-04T09:00")) == (["cy"], ["bob"])
    for text in ("user admin: The user has no usable mail address", "Step 4 (trigger_webhook) is left out"):
        assert text in result.notes


def with_grafana_steps(*steps: dict[str, Any]) -> dict[str, Any]:
    results = [step | {"position": number, "escalation_chain_id": "C"} for number, step in enumerate(steps)]
    return grafana([["cy"], ["ann"], ["bob"]], WITH_OVERRIDE) | {"/api/v1/escalation_policies/": {"results": results}}


def test_grafana_steps_for_the_next_on_call_and_for_people_in_turn_are_kept(run):
    routes = with_grafana_steps(
        {"type": "notify_next_on_call_from_schedule", "notify_on_call_from_schedule": "S"},
        {"type": "wait", "duration": 60},
        {"type": "notify_person_next_each_time", "persons_to_notify_next_each_time": ["ann", "cy"]},
    )
    assert run("grafana-oncall", routes).steps("main") == [
        ("5s", ["rota:ops/2"]),
        ("1m", ["contact:ann", "contact:cy"]),
    ]


def test_only_the_grafana_steps_after_a_time_condition_wait_for_its_hours(run):
    routes = with_grafana_steps(
        {"type": "notify_persons", "persons_to_notify": ["ann"]},
        {"type": "wait", "duration": 900},
        {"type": "notify_if_time_from_to", "notify_if_time_from": "08:30:00Z", "notify_if_time_to": "18:00:00Z"},
        {"type": "notify_persons", "persons_to_notify": ["bob"]},
    )
    first, second = run("grafana-oncall", routes).items["notification-rule"].values()
    assert (first.to, first.escalate, first.hours) == (["contact:ann"], [], [])
    assert (second.to, second.after, second.timezone) == (["contact:bob"], "15m", "UTC")
    assert second.hours == ["Mon,Tue,Wed,Thu,Fri,Sat,Sun 08:30-18:00"]


@pytest.mark.parametrize("duration", [None, 0])
def test_a_grafana_wait_without_a_duration_takes_five_minutes(run, duration):
    routes = grafana([["cy"], ["ann"], ["bob"]], WITH_OVERRIDE)
    routes["/api/v1/escalation_policies/"][2]["results"][0]["duration"] = duration
    assert run("grafana-oncall", routes).steps("main")[1] == ("5m", ["contact:ann", "contact:bob"])


@pytest.mark.parametrize("damage", [{"start": "soon"}, {"time_zone": "Mars/Olympus"}, {"by_day": ["XX"]}])
def test_unreadable_schedule_is_reported_and_the_rest_is_imported(run, damage):
    routes = grafana([["cy"], ["ann"], ["bob"]], WITH_OVERRIDE)
    routes["/api/v1/on_call_shifts/"][0]["results"][0] |= damage
    result = run("grafana-oncall", routes)
    assert (list(result.items["contact"]), result.items["rota"]) == (list(USERS), {})
    assert "schedule Ops: It is left out, because it cannot be read" in result.notes
    assert "escalation policy Main: The recipient schedule S has no equivalent" in result.notes


def test_people_who_share_a_turn_are_all_notified(run):
    routes = grafana([["ann", "bob"]], weekly_shifts(("ann",)) + weekly_shifts(("bob",)))
    routes["/api/v1/schedules/"][0]["results"][0]["shifts"] = ["R"]
    result = run("grafana-oncall", routes)
    assert result.first_on_call("2027-04-01T12:00") == ["ann", "bob"]
    assert result.steps("main")[0] == ("5s", ["rota:ops", "rota:ops-2"])
    assert result.first_on_call("2028-04-01T12:00") == ["ann", "bob"]


def test_a_monthly_grafana_rotation_repeats(run):
    firsts = [MONDAY.replace(month=month).isoformat() for month in range(3, 8)]
    routes = grafana([["cy"], ["ann"], ["bob"]], [(USERS[turn % 3], *firsts[turn : turn + 2]) for turn in range(4)])
    routes["/api/v1/schedules/"][0]["results"][0]["shifts"] = ["R"]
    routes["/api/v1/on_call_shifts/"][0]["results"][0] |= {"frequency": "monthly", "duration": 31 * 86_400}
    result = run("grafana-oncall", routes)
    assert (result.first_on_call("2027-11-01T08:59"), result.first_on_call("2027-11-01T09:00")) == (["bob"], ["cy"])


def test_a_higher_grafana_layer_hides_a_lower_one(run):
    routes = grafana([["ann"]], weekly_shifts(("ann",), stop=5) + weekly_shifts(("cy",), start=5))
    weekend = {"type": "recurrent_event", "start": "2027-03-06T09:00:00", "duration": 172_800, "frequency": "weekly"}
    routes["/api/v1/on_call_shifts/"][1]["results"][0] |= weekend | {"level": 2}
    result = run("grafana-oncall", routes)
    assert (result.first_on_call("2027-10-01T12:00"), result.first_on_call("2027-10-02T12:00")) == (["ann"], ["cy"])


@pytest.mark.parametrize(
    ("failures", "body", "message"),
    [
        ([401], {}, "/users denied access (HTTP 401)"),
        ([429] * MAX_ATTEMPTS, {}, "/users responded with HTTP 429"),
        ([], "a login page", "did not return a JSON object"),
        ([], {"data": []}, "the field 'users' is missing"),
    ],
)
def test_failed_request_prints_an_error_and_no_file(service, capsys, failures, body, message):
    service.routes, service.failures = {"/users": body}, [*failures]
    assert move_in.main(["pagerduty", "--url", service.url]) == 1
    out, err = capsys.readouterr()
    assert (out, message in err) == ("", True)


@pytest.mark.parametrize("token", ["", "s3cret\nX: y"])
def test_missing_or_malformed_token_is_not_sent(service, capsys, monkeypatch, token):
    monkeypatch.setenv(move_in.TOKEN_VARIABLE, token)
    assert move_in.main(["pagerduty", "--url", service.url]) == 2
    assert (move_in.TOKEN_VARIABLE in capsys.readouterr().err, service.tokens) == (True, set())


@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["pagerduty", "--sms", "sms"], "works only with opsgenie"), (["opsgenie", "--voice", "a b"], "id of a receiver")],
)
def test_an_unusable_receiver_option_is_rejected(service, capsys, arguments, message):
    with pytest.raises(SystemExit):
        move_in.main([*arguments, "--url", service.url])
    assert message in capsys.readouterr().err


def test_grafana_oncall_requires_a_url(capsys):
    with pytest.raises(SystemExit):
        move_in.main(["grafana-oncall"])
    assert "--url must be the address of the API" in capsys.readouterr().err


def test_the_requests_go_through_the_proxy_of_the_site(service, tmp_path, monkeypatch, capsys):
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/proxy.conf").write_text(f"[proxy]\nurl={service.url}\n")
    monkeypatch.setattr(os, "environ", os.environ | {"CANOPSIS_PREFIX": str(tmp_path)})
    monkeypatch.setattr(common, "become_owner", lambda _prefix: pytest.fail("it must write files as its caller"))
    monkeypatch.setattr(proxy, "_site_proxy", proxy.NO_PROXY)
    service.failures = [407]
    assert move_in.main(["pagerduty", "--url", "http://pagerduty.invalid"]) != 0
    assert "407 Proxy Authentication Required (through the proxy 127.0.0.1:" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("tool", "content", "message"),
    [
        ("nagios", "define host {\n use generic\n host_name a\n}\n", "Import objects.cache"),
        ("nagios", "define service {\n hostgroup_name a\n service_description b\n}\n", "line 1, host_name"),
        ("nagios", "", "has no contacts or no hosts"),
        ("nagios", None, "--file"),
        ("icinga2", "Object 'a' of type 'Host':", "line 1: it is not valid JSON"),
        ("icinga2", '{"error": 401}', "it has an error message"),
        ("icinga2", '{"results": []}', "no objects of the type Host, Notification, User"),
    ],
)
def test_a_file_that_would_give_incomplete_teams_is_rejected(tmp_path, capsys, tool, content, message):
    if content is not None:
        (tmp_path / "objects").write_text(content)
    assert move_in.main([tool, "--file", str(tmp_path / "objects"), "--hosts", str(tmp_path / "hosts.json")]) == 2
    out, err = capsys.readouterr()
    assert message in err
    assert (out, (tmp_path / "hosts.json").exists()) == ("", False)
