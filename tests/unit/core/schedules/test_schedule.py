"""Periods in named zones, above all on the two days of a clock change."""

from datetime import UTC, datetime, timedelta
from itertools import islice
from math import inf
from zoneinfo import ZoneInfo

import pytest
from dateutil.rrule import rrulestr
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core import budget
from canopsis.core.maintenance.maintenance_window import MaintenanceWindow
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.durations import seconds_of, text_of
from canopsis.core.schedules.schedule import Schedule
from canopsis.errors import InputError, InvalidRule

PARIS = "Europe/Paris"
CHANGES = {
    PARIS: ("2026-03-29", "2026-10-25"),
    "America/New_York": ("2026-03-08", "2026-11-01"),
    "Australia/Lord_Howe": ("2026-04-05", "2026-10-04"),
    "America/Santiago": ("2026-04-05", "2026-09-06"),
    "Africa/Cairo": ("2026-04-24", "2026-10-30"),
}


def schedule(start, stop, rrule="", timezone=PARIS, **more):
    window = {"id": "w", "hosts": ["h"], "start": start, "stop": stop, "rrule": rrule, "timezone": timezone}
    return parse(MaintenanceWindow, window | more).schedule()


def at(text, zone=PARIS):
    return datetime.fromisoformat(text).replace(tzinfo=ZoneInfo(zone)).timestamp()


def shown(period):
    return " to ".join(
        datetime.fromtimestamp(timestamp, ZoneInfo(PARIS)).strftime("%H:%M%z")[:8] for timestamp in period
    )


def days(found, count=4):
    return [datetime.fromtimestamp(period.start, ZoneInfo(PARIS)).day for period in islice(found.periods(0), count)]


@pytest.mark.parametrize(
    ("start", "stop", "spring", "autumn"),
    [
        ("00:30", "06:00", "00:30+01 to 06:00+02", "00:30+02 to 06:00+01"),
        ("02:30", "06:00", "03:00+02 to 06:00+02", "02:30+02 to 06:00+01"),
        ("01:00", "02:30", "01:00+01 to 03:30+02", "01:00+02 to 02:30+01"),
        ("02:00", "03:00", "03:00+02 to 04:00+02", "02:00+02 to 03:00+01"),
        ("02:15", "02:45", "03:00+02 to 03:30+02", "02:15+02 to 02:45+01"),
    ],
)
def test_weekly_period_handles_both_dst_changes(start, stop, spring, autumn):
    weekly_schedule = schedule(f"2025-01-05T{start}", f"2025-01-05T{stop}", "FREQ=WEEKLY")
    assert [shown(weekly_schedule.next(at(day))) for day in CHANGES[PARIS]] == [spring, autumn]


@given(st.sampled_from(sorted(CHANGES)), st.integers(0, 1), st.integers(0, 95), st.integers(1, 60))
def test_daily_period_follows_the_local_wall_clock(zone, change, begin, length):
    first, quarter = datetime(2020, 1, 15), timedelta(minutes=15)
    times = first + begin * quarter, first + (begin + length) * quarter
    daily_schedule = schedule(*(moment.isoformat() for moment in times), "FREQ=DAILY", zone)
    since = at(CHANGES[zone][change], zone) - 86_400
    for now in (since + 900 * step for step in range(3 * 96)):
        wall = datetime.fromtimestamp(now, ZoneInfo(zone))
        quarters = (wall.hour * 4 + wall.minute // 15 - begin) % 96
        if quarters < length:
            assert daily_schedule.at(now)
        elif length + 4 <= quarters < 92:
            assert not daily_schedule.at(now)


@pytest.mark.parametrize(
    "rule",
    [
        *("FREQ=HOURLY;INTERVAL=7", "FREQ=DAILY;INTERVAL=3", "FREQ=WEEKLY;INTERVAL=2;BYDAY=SU,TU;WKST=SU"),
        *("FREQ=MONTHLY;INTERVAL=5;BYDAY=2TU", "FREQ=MONTHLY;BYDAY=MO,FR;BYSETPOS=-1", "FREQ=YEARLY;INTERVAL=2"),
        *("FREQ=MONTHLY;COUNT=200", "FREQ=WEEKLY;BYDAY=MO,TH;BYHOUR=1,13;BYSETPOS=2,-1", "FREQ=DAILY;BYSETPOS=1"),
        *("FREQ=YEARLY;BYWEEKNO=1,53;BYDAY=FR", "FREQ=YEARLY;BYDAY=MO;BYSETPOS=20", "FREQ=HOURLY;INTERVAL=5;BYDAY=SA"),
    ],
)
@pytest.mark.parametrize("first", [datetime(2019, 3, 31, 22), datetime(2020, 2, 29, 22)])
def test_periods_computed_from_a_later_date_match_a_full_rrule_expansion(rule, first):
    start = first.replace(tzinfo=UTC)
    since = datetime(2027, 5, 5, 0, 30, tzinfo=UTC)
    expected = [occurrence.timestamp() for occurrence in rrulestr(rule, dtstart=start).xafter(since, 5)]
    periods = Schedule(start, start + timedelta(minutes=10), rule).periods(since.timestamp())
    assert [period.start for period in islice(periods, 5)] == expected


@pytest.mark.parametrize(
    ("rule", "exceptions", "next_year"),
    [
        ("FREQ=DAILY;BYMONTH=2;BYMONTHDAY=29;COUNT=2000", [], 2028),
        ("FREQ=HOURLY", ["2026-01-01/2100-01-01", "2050-01-01/2899-12-31"], 2900),
    ],
)
def test_rare_recurrence_is_found_within_the_work_budget(rule, exceptions, next_year):
    with budget.limited(100_000):
        recurring_schedule = schedule("2026-12-20T22:00", "2026-12-20T23:00", rule, "UTC", exceptions=exceptions)
        assert datetime.fromtimestamp(recurring_schedule.next(at("2027-01-01")).start, UTC).year == next_year
        assert recurring_schedule.end() > at("2900-01-01")


def test_a_rule_that_an_earlier_release_accepted_loads_though_its_first_match_is_far_away():
    sparse_schedule = schedule(
        "2026-06-07T03:30", "2026-06-07T04:30", "FREQ=DAILY;INTERVAL=121;BYMONTHDAY=13;BYMONTH=1"
    )
    assert sparse_schedule.next(0).start > at("2087-01-01")


def test_recurrences_in_the_very_distant_future_are_not_expanded():
    sparse_schedule = schedule("2026-12-20T22:00", "2026-12-20T23:00", "FREQ=YEARLY;INTERVAL=999;BYSETPOS=1")
    assert len(list(sparse_schedule.periods(0))) == 1


def test_recurrence_expansion_is_limited_only_inside_a_budget_context():
    hourly_schedule = schedule("2026-12-20T22:00", "2026-12-20T23:00", "FREQ=HOURLY")
    with pytest.raises(InputError, match="too much work"), budget.limited(1000):
        list(hourly_schedule.periods(0))
    with budget.limited(1000), budget.unlimited():
        assert len(list(islice(hourly_schedule.periods(0), 1000))) == 1000


def test_schedule_exceptions_can_skip_a_day_a_date_range_or_one_occurrence():
    skipped = ["2026-12-21", "2026-12-23/2026-12-25", "2026-12-27T22:00", "2026-12-28T21:00:00Z", "2026-12-29T09:00"]
    daily_schedule = schedule("2026-12-20T22:00", "2026-12-21T02:00", "FREQ=DAILY", exceptions=skipped)
    assert days(daily_schedule) == [20, 22, 26, 29]


@pytest.mark.parametrize("end", ["COUNT=3", "UNTIL=20261222", "UNTIL=20261222T210000Z", "UNTIL=20261222T220000"])
def test_finite_recurrence_has_no_periods_after_its_end(end):
    daily_schedule = schedule("2026-12-20T22:00", "2026-12-20T23:00", f"rrule:freq=daily;{end}")
    assert days(daily_schedule) == [20, 21, 22]
    assert at("2026-12-22T23:00") <= daily_schedule.end() <= at("2026-12-23T01:00")
    assert daily_schedule.next(daily_schedule.end()) is daily_schedule.next(at("2028-01-01")) is None
    assert list(daily_schedule.periods(at("2028-01-01"))) == []


def test_schedule_supports_single_and_open_ended_periods():
    once = schedule("2026-10-25T02:30", "2026-10-25T02:30")
    assert [shown(period) for period in once.periods(0)] == ["02:30+02 to 02:30+01"]
    assert (list(once.periods(once.end())), once.next(once.end())) == ([], None)
    endless = schedule("2026-10-25T02:30:00+02:00", "2026-10-25T02:10:00+01:00", "FREQ=DAILY")
    assert (endless.end(), endless.next(1e12)) == (inf, None)
    assert shown(endless.next(at("2026-11-01"))) == "02:30+01 to 03:10+01", "and an earlier time after a later one"


@pytest.mark.parametrize(
    ("changes", "field", "cure"),
    [
        ({"timezone": "Paris"}, "timezone", "Europe/Paris"),
        ({"timezone": "../x"}, "timezone", "Europe/Paris"),
        ({"rrule": "weekly"}, "rrule", "FREQ=WEEKLY"),
        ({"rrule": "BYDAY=SU"}, "rrule", "with FREQ"),
        ({"rrule": "FREQ=SECONDLY"}, "rrule", "HOURLY"),
        ({"rrule": "FREQ=HOURLY;BYSETPOS=2"}, "rrule", "only with DAILY"),
        ({"rrule": "FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30"}, "rrule", "at least one day"),
        ({"rrule": "FREQ=DAILY;UNTIL=20200101"}, "rrule", "at least one day"),
        ({"rrule": "FREQ=DAILY;UNTIL=20271341"}, "rrule", "a recurrence rule"),
        ({"rrule": "FREQ=DAILY", "start": None}, "start", "first period"),
        ({"rrule": "FREQ=DAILY", "start": "2026-03-29T02:30"}, "start", "another day"),
        ({"start": "tonight"}, "start", "3339"),
        ({"exceptions": ["2026-12-25"]}, "exceptions", "without an rrule"),
        ({"rrule": "FREQ=DAILY", "exceptions": ["25.12."]}, "exceptions[0]", "2026-12-25"),
        ({"rrule": "FREQ=DAILY", "exceptions": ["2026-12-25/2026-12-24"]}, "exceptions[0]", "earlier day first"),
        ({"stop": None}, "stop", "pause"),
        ({"pattern": {"$not": {"maintenance.type": "pause"}}}, "pattern", "does not change itself"),
        ({"hosts": []}, "hosts", "cover nothing"),
        ({"hosts": [" "]}, "hosts[0]", "visible"),
        ({"hosts": ["web*"]}, "hosts[0]", "$like"),
        ({"entities": ["component:a", "web1"]}, "entities[1]", "component:web1"),
    ],
)
def test_invalid_schedule_is_rejected_with_a_hint(changes, field, cure):
    with pytest.raises(InvalidRule) as refused:
        schedule(**{"start": "2026-12-20T22:00", "stop": "2026-12-20T23:00"} | changes)
    assert (refused.value.field, cure in refused.value.allowed) == (field, True)


@pytest.mark.parametrize(
    ("typed", "seconds", "text"),
    [(90, 90, "1m30s"), ("90", 90, "1m30s"), ("1H 30 min", 5400, "1h30m"), ("1w1s", 604_801, "7d"), ("0s", 0, "0s")],
)
def test_durations_are_parsed_and_formatted(typed, seconds, text):
    assert (seconds_of(typed, "after"), text_of(seconds)) == (seconds, text)


@pytest.mark.parametrize("typed", ["soon", "", -1, "400d", "5 months", float("nan")])
def test_invalid_duration_is_rejected(typed):
    with pytest.raises(InputError, match=r"after: .* such as 90s"):
        seconds_of(typed, "after")
