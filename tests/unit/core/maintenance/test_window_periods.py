"""The periods of stored windows, ending one, which scope a window lies in, and which window covers an alarm."""

from datetime import UTC, datetime

import pytest

from canopsis.core.entities.scope import Scope
from canopsis.core.maintenance.maintenance_window import KIND, find_covering_window
from canopsis.core.maintenance.periods import Span, between, end_current_period, schedule_of, span_of
from canopsis.core.maintenance.scope_check import is_within_scope, parts_outside_scope
from canopsis.core.rules.rule import document_of, parse
from canopsis.core.rules.rule_set import build_rule_set


def at(text):
    return datetime.fromisoformat(text).timestamp()


def window(name, start, stop, **more):
    sent = {"id": name, "hosts": ["web1"], "timezone": "Europe/Paris", "start": start, "stop": stop} | more
    return document_of(parse(KIND.struct, sent))


def test_periods_of_many_windows_come_in_order():
    windows = [
        window("a", "2026-03-01T22:00", "2026-03-01T23:00", rrule="FREQ=DAILY"),
        window("b", "2026-03-01T22:00", "2026-03-01T23:00", rrule="FREQ=DAILY"),
        window("pause", "2026-03-03T12:00", None, type="pause"),
        window("off", "2026-03-03T12:00", "2026-03-03T13:00", enabled=False),
    ]
    periods = list(between(windows, at("2026-03-02T21:30Z"), at("2026-03-04T21:00Z")))
    assert [window["id"] for _, window in periods] == ["a", "b", "pause", "a", "b"]
    assert span_of(periods[2][0]) == Span(at("2026-03-03T11:00Z"), None)


def test_a_window_can_end_in_the_second_that_it_began_but_not_before():
    once = window("w", "2026-03-01T22:00", "2026-03-01T23:00")
    assert end_current_period(once, at("2026-03-01T20:59Z")) == []
    [after] = end_current_period(once, at("2026-03-01T21:00:00.5Z"))
    assert parse(KIND.struct, after).stop == datetime(2026, 3, 1, 21, 0, 0, 1000, UTC)


def test_period_starting_in_a_dst_gap_can_be_ended():
    nightly = window("w" * 64, "2026-03-01T02:30", "2026-03-01T05:00", rrule="FREQ=DAILY", exceptions=["2026-12-25"])
    now = at("2026-03-29T02:00Z")
    after, past = (document_of(parse(KIND.struct, document)) for document in end_current_period(nightly, now))
    assert after["exceptions"] == ["2026-12-25", "2026-03-29T02:30:00"]
    assert schedule_of(after).next(now).start == at("2026-03-30T00:30Z")
    assert list(schedule_of(past).periods(0)) == [(at("2026-03-29T01:00Z"), now)]


def test_ending_a_recurring_window_stops_all_its_currently_running_periods():
    long = window("w", "2026-03-01T22:00", "2026-03-04T22:00", rrule="FREQ=DAILY")
    now = at("2026-03-10T12:00Z")
    assert schedule_of(end_current_period(long, now)[0]).next(now).start == at("2026-03-10T21:00Z")


def test_a_scope_of_a_hosts_services_allows_no_window_on_the_host_itself():
    scope = Scope((frozenset({"web1/*"}),))
    assert is_within_scope(scope, {"entities": ["resource:web1/disk"]})
    covers = {"pattern": {"a": 1}, "hosts": ["web1"], "entities": ["component:web1"]}
    assert [field for field, _ in parts_outside_scope(scope, covers)] == ["pattern", "hosts", "entities"]


FUTURE = at("2026-03-01T23:00Z")
FIVE = [window(f"w{i}", "2026-03-01T12:00", datetime.fromtimestamp(FUTURE - i, UTC)) for i in (3, 1, 0, 4, 2)]


def test_overlapping_windows_use_the_latest_end():
    mark = find_covering_window(build_rule_set(KIND, FIVE, {}), {"component": "web1"}, FUTURE - 60)
    assert (mark.window, mark.until) == ("w0", FUTURE)


@pytest.mark.parametrize(("host", "now"), [("unknown", FUTURE - 60), ("web1", FUTURE)])
def test_no_window_covers_an_unknown_host_or_a_time_after_the_end(host, now):
    assert find_covering_window(build_rule_set(KIND, FIVE, {}), {"component": host}, now) is None
