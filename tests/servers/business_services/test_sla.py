"""SLA figures come from the recorded intervals. Unless a test says otherwise: June 2026 in Paris, around the clock."""

from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.graph import Graph
from canopsis.core.business_services.health import Health, Status
from canopsis.core.business_services.history import Transition, Version
from canopsis.core.business_services.members import SILENT
from canopsis.core.business_services.replay import replay
from canopsis.core.business_services.sla import Sla
from canopsis.core.rules.rule import parse
from canopsis.store import alarms, entities, rules
from canopsis.store.business_services import history, sums
from canopsis.store.mongo import write
from tests.servers.business_services.shop import iso
from tests.support.web import stored_alarm

PARIS = ZoneInfo("Europe/Paris")
HOUR = 3600
OK, WARNING, DOWN, UNKNOWN = map(Status, range(4))
EXCUSED = Status(maintenance=True, excused=True)
OFFICE = {"hours": ["Mon-Fri 08:00-18:00"]}


def at(text):
    return int(datetime.fromisoformat(f"2026-{text}").replace(tzinfo=PARIS).timestamp())


def define(web, since="01-01", *, deleted=False, **terms):
    version = Version(since=at(since), author="ann", sla=Sla(timezone="Europe/Paris", **terms), deleted=deleted)
    write.apply(web.db, {history.VERSIONS: [history.version_write("shop", version)]})
    web.now = at("12-01")


def timeline(*stretches, since="01-01"):
    """Return the transitions of something that is OK, except in each (start, stop, status)."""
    starts = {at(since): OK} | {at(stop): OK for _, stop, _ in stretches}
    return sorted(
        Transition(*change) for change in (starts | {at(start): status for start, _, status in stretches}).items()
    )


def record(web, transitions):
    writes = [history.interval_write("shop", start, Health(**status._asdict())) for start, status in transitions]
    write.apply(web.db, {history.INTERVALS: writes})


def report(web, period="2026-06", **query):
    """Return the detailed report, after checking that the list has the same figures."""
    more = "".join(f"&{name}={value}" for name, value in query.items())
    [sla] = web.data("GET", f"/business-services/shop/sla?period={period}{more}")
    if not query:
        [listed] = web.data("GET", f"/sla?period={period}")
        assert listed == {name: sla[name] for name in listed}
    assert sum(sla["seconds"].values()) == sla["stop"] - sla["start"]
    assert sum(outage["seconds"] for outage in sla["outages"]) == sla["seconds"]["down"]
    return sla


def measured(web, *stretches, period="2026-06", **terms):
    define(web, **terms)
    record(web, timeline(*stretches))
    return report(web, period)


def correct(web, start, stop, **fields):
    body = {"start": iso(at(start)), "stop": iso(at(stop)), "reason": "planned, CHG-412"} | fields
    return web.call("POST", "/business-services/shop/corrections", body, "admin")


@pytest.mark.parametrize(("needs", "hours", "percent"), [("all", 3, 99.583), ("any", 1, 99.861)])
def test_overlapping_failures_of_two_members_are_one_outage(web, needs, hours, percent):
    shop = parse(BusinessService, {"id": "shop", "members": [{"entity": "a"}, {"entity": "b"}], "needs": needs})
    members = {
        "component:a": timeline(("06-10 10:00", "06-10 12:00", DOWN)),
        "component:b": timeline(("06-10 11:00", "06-10 13:00", DOWN)),
    }
    define(web)
    record(web, [transition for _, transition in replay(Graph([shop]), members)])
    sla = report(web)
    assert ([outage["seconds"] for outage in sla["outages"]], sla["availability"]) == ([hours * HOUR], percent)


def test_excluded_maintenance_time_counts_as_neither_uptime_nor_downtime(web):
    sla = measured(
        web,
        ("06-10 00:00", "06-10 03:30", EXCUSED),
        ("06-10 03:30", "06-10 04:00", EXCUSED._replace(state=2)),
        ("06-10 04:00", "06-10 05:00", DOWN),
    )
    assert (sla["seconds"]["excused"], sla["seconds"]["down"], sla["availability"]) == (4 * HOUR, HOUR, 99.860)


@pytest.mark.parametrize(
    ("holidays", "hours", "percent"),
    [([], 2, 99.091), (["2026-06-08"], 1, 99.524), (["06-08"], 1, 99.524), (["2026-06-06/2026-06-08"], 1, 99.524)],
)
def test_only_service_hours_count(web, holidays, hours, percent):
    sla = measured(web, ("06-05 17:00", "06-08 09:00", DOWN), holidays=holidays, **OFFICE)
    assert ([outage["seconds"] for outage in sla["outages"]], sla["availability"]) == ([hours * HOUR], percent)


@pytest.mark.parametrize(("day", "down", "month", "percent"), [("03-29", 2, 743, 99.731), ("10-25", 4, 745, 99.463)])
def test_downtime_across_a_daylight_saving_change_counts_elapsed_hours(web, day, down, month, percent):
    sla = measured(web, (f"{day} 01:00", f"{day} 04:00", DOWN), period=f"2026-{day[:2]}")
    assert (sla["seconds"]["down"], sla["stop"] - sla["start"]) == (down * HOUR, month * HOUR)
    assert sla["availability"] == percent


def test_service_hours_follow_the_clock_change(web):
    assert measured(web, ("03-30 08:00", "03-30 09:00", DOWN), period="2026-03", **OFFICE)["availability"] == 99.545


@pytest.mark.parametrize(
    ("terms", "percent", "coverage"),
    [
        ({"unknown": "down"}, 99.028, 100),
        ({"unknown": "up"}, 99.861, 100),
        ({}, 99.860, 99.167),
        ({"down": "warning", "unknown": "up"}, 98.472, 100),
    ],
)
def test_sla_settings_decide_how_unknown_and_warning_states_count(web, terms, percent, coverage):
    sla = measured(
        web,
        ("06-02 00:00", "06-02 01:00", DOWN),
        ("06-03 00:00", "06-03 06:00", UNKNOWN),
        ("06-04 00:00", "06-04 10:00", WARNING),
        **terms,
    )
    assert (sla["availability"], sla["coverage"]) == (percent, coverage)


def test_adding_a_member_changes_past_availability_only_in_a_what_if_report(web):
    failures = [("06-10 10:00", "06-10 13:00"), ("06-20 10:00", "06-20 12:00")]
    for host in "ab":
        names = {"_id": f"component:{host}", "type": "component", "name": host, "component": host}
        web.db[entities.COLLECTION].insert_one(names | {"created": at("01-01"), "connectors": ["connector:a/b"]})
    for number, (start, stop) in enumerate(failures):
        steps = [{"type": kind, "t": at(t), "author": "", "message": "", "value": value, "e": kind}
                 for kind, t, value in (("stateinc", start, 2), ("statedec", stop, 0))]  # fmt: skip
        times = {"created": at(start), "resolved": at(stop) + 60, "open": False, "steps": steps}
        web.db[alarms.COLLECTION].insert_one(stored_alarm(number) | {"entity_id": "component:b"} | times)
    today = {"members": [{"entity": "a"}, {"entity": "b"}], "sla": {"timezone": "Europe/Paris"}}
    web.data("PUT", "/business-services/shop", today, "admin")
    define(web, "06-16")

    sla = measured(web, (*failures[1], DOWN))

    assert (sla["availability"], sla["changes"]) == (99.722, [{"at": at("06-16"), "author": "ann"}])
    assert report(web, definition="current")["availability"] == 99.306


def test_new_service_hours_apply_only_from_when_they_were_saved(web):
    define(web, "06-16", **OFFICE)
    sla = measured(web, ("06-06 10:00", "06-06 11:00", DOWN), ("06-20 10:00", "06-20 11:00", DOWN))
    assert (sla["seconds"]["down"], sla["seconds"]["up"]) == (HOUR, (15 * 24 - 1 + 11 * 10) * HOUR)


def test_a_correction_of_a_closed_period_makes_a_revision(web):
    window = {"id": "old", "business_services": ["shop"], "start": iso(at("06-10")), "stop": iso(at("06-11"))}
    rules.put(web.db, rules.RuleUpdate("maintenance-window", window))
    closed = measured(web, ("06-10 10:00", "06-10 13:00", DOWN))
    web.now = at("07-03")

    assert correct(web, "06-10 10:00", "06-10 12:00").status == 201
    assert rules.delete(web.db, "maintenance-window", "old")
    define(web, "07-04", target=50, **OFFICE)

    assert report(web, revision=1) == closed | {"revisions": 2}
    revised = report(web)
    assert (closed["availability"], revised["availability"], revised["revision"]) == (99.583, 99.861, 2)
    [correction] = revised["corrections"]
    assert [correction[name] for name in ("author", "created", "reason")] == [
        "some-admin",
        at("07-03"),
        "planned, CHG-412",
    ]
    assert web.data("GET", "/audit?right=sla_corrections:create", role="admin")

    correct(web, "06-10 00:00", "06-11 00:00", counts_as="measured")
    assert (report(web)["availability"], report(web)["revision"]) == (99.583, 3)


def test_a_correction_before_the_period_ends_adds_no_report_revision(web):
    measured(web, ("06-10 10:00", "06-10 13:00", DOWN))
    web.now = at("06-11")
    correct(web, "06-10 10:00", "06-10 12:00")
    web.now = at("07-03")
    assert (report(web)["availability"], report(web)["revisions"]) == (99.861, 1)


def test_a_wrong_correction_or_period_is_rejected(web):
    measured(web)
    assert correct(web, "06-10", "06-09").json["field"] == "stop"
    assert "plan maintenance" in correct(web, "06-10", "12-24").json["detail"]
    assert correct(web, "06-10", "06-11", reason=" ").json["field"] == "reason"
    assert web.call("POST", "/business-services/shop/corrections", {}, "operator").status == 403
    for period in ("June", "2026-13", "2026-00", "2026-W54", "2026-02-30", "0001"):
        assert "a month (2026-06)" in web.call("GET", f"/sla?period={period}").json["detail"]
    assert web.call("GET", "/business-services/shop/sla?period=2026-06&revision=2").json["field"] == "revision"


def test_time_without_data_is_shown_and_never_counted(web):
    sla = measured(
        web, ("06-02", "06-04", SILENT), ("06-10 10:00", "06-10 11:00", DOWN), ("07-01", "08-01", SILENT), target=99
    )
    assert (sla["availability"], sla["coverage"]) == (99.851, 93.333)
    assert [report(web, "2026-07")[name] for name in ("availability", "met", "coverage")] == [None, None, 0]


def test_sla_reports_cover_only_the_time_between_creation_and_deletion(web):
    define(web, "06-16")
    define(web, "07-10", deleted=True)
    record(web, timeline(("06-20 10:00", "06-20 11:00", DOWN), since="06-16"))
    assert (report(web)["availability"], report(web)["start"]) == (99.722, at("06-16"))
    assert report(web, "2026-07")["stop"] == at("07-10")
    for period in ("2026-05", "2026-08"):
        assert web.data("GET", f"/sla?period={period}") == []
        assert web.call("GET", f"/business-services/shop/sla?period={period}").status == 404


def test_an_outage_spanning_two_months_counts_in_both_and_longer_periods_sum_the_seconds(web):
    june, july = measured(web, ("06-30 23:00", "07-01 02:00", DOWN)), report(web, "2026-07")
    assert (june["availability"], july["availability"], june["outage_count"], july["outage_count"]) == (
        99.861,
        99.731,
        1,
        1,
    )
    assert report(web, "2026-Q3")["seconds"]["up"] == (92 * 24 - 2) * HOUR
    assert [report(web, period)["seconds"]["down"] for period in ("2026", "2026-W27", "2026-06-30")] == [
        3 * HOUR,
        3 * HOUR,
        HOUR,
    ]


@pytest.mark.parametrize(
    ("stop", "met", "left", "percent"), [("06-10 00:43:12", True, 0, 99.9), ("06-10 00:43:13", False, -1, 99.899)]
)
def test_availability_is_never_rounded_across_the_sla_target(web, stop, met, left, percent):
    sla = measured(web, ("06-10 00:00", stop, DOWN), target=99.9)
    assert [sla[name] for name in ("budget", "met", "budget_left", "availability")] == [2592, met, left, percent]


def test_an_unfinished_period_has_the_error_budget_of_the_entire_period(web):
    measured(web, ("06-02 00:00", "06-02 00:10", DOWN), target=99.9)
    web.now = at("06-03")
    assert [report(web)[name] for name in ("closed", "budget", "budget_left", "met")] == [False, 2592, 1992, True]


WEEK = at("03-23"), at("03-30")
MINUTES = st.integers(WEEK[0] // 60 - 2000, WEEK[1] // 60).map(lambda minute: 60 * minute)
TERMS = st.fixed_dictionaries(
    {
        "hours": st.sampled_from([[], ["Mon-Fri 08:00-18:00"], ["22:00-06:00", "Sun"]]),
        "holidays": st.sampled_from([[], ["03-25"]]),
        "unknown": st.sampled_from(["no_data", "down", "up"]),
    }
)


def category_by_hand(moment, terms, statuses, corrections):
    wall = datetime.fromtimestamp(moment, PARIS)
    office, nights = wall.weekday() < 5 and 8 <= wall.hour < 18, wall.hour >= 22 or wall.hour < 6 or wall.weekday() == 6
    if not [True, office, nights][len(terms["hours"])] or (terms["holidays"] and wall.day == 25):
        return "outside_hours"
    for start, length, counts_as in reversed(corrections):
        if start <= moment < start + 60 * length:
            if counts_as != "measured":
                return counts_as
            break
    status = statuses[max(changed_at for changed_at in statuses if changed_at <= moment)]
    return {OK: "up", WARNING: "up", DOWN: "down", EXCUSED: "excused", SILENT: "no_data", UNKNOWN: terms["unknown"]}[
        status
    ]


@pytest.mark.long
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow])
@given(
    statuses=st.dictionaries(MINUTES, st.sampled_from([OK, WARNING, DOWN, UNKNOWN, EXCUSED, SILENT]), max_size=12),
    terms=st.tuples(TERMS, TERMS),
    corrections=st.lists(
        st.tuples(MINUTES, st.integers(1, 3000), st.sampled_from(["excused", "down", "measured"])), max_size=3
    ),
    summed_days=st.sets(st.integers(0, 7)),
)
def test_the_seconds_per_state_add_up_to_the_period_and_match_a_recount_by_minute(
    web, statuses, terms, corrections, summed_days
):
    for collection in (history.VERSIONS, history.INTERVALS, history.CORRECTIONS, sums.COLLECTION):
        web.db[collection].delete_many({})
    statuses = {at("01-01"): OK} | statuses
    define(web, **terms[0])
    define(web, "03-26 12:00", **terms[1])
    record(web, statuses.items())
    for start, length, counts_as in corrections:
        web.now += 1
        body = {"start": iso(start), "stop": iso(start + 60 * length), "counts_as": counts_as, "reason": "because"}
        web.data("POST", "/business-services/shop/corrections", body, "admin")
    versions = history.versions(web.db, None)
    for day in sorted(summed_days):
        moment = "shop", int((datetime.fromtimestamp(WEEK[0], PARIS) + timedelta(days=day)).timestamp())
        total = sums.running_totals(web.db, [moment], versions, web.now)[moment]
        write.apply(web.db, {sums.COLLECTION: [sums.insert("shop", total)]})

    expected = dict.fromkeys(("up", "down", "excused", "no_data", "outside_hours"), 0)
    for minute in range(*WEEK, 60):
        expected[category_by_hand(minute, terms[minute >= at("03-26 12:00")], statuses, corrections)] += 60
    assert report(web, "2026-W13")["seconds"] == expected
