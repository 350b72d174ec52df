"""What repeats in the history of alarms leads to a suggestion, and what only coincides does not."""

from random import Random

import pytest

from canopsis.core.suggestions.proposals import propose, replay_proposals
from tests.unit.core.suggestions.past import DAY, HOUR, MINUTE, alarm, at, replayer

DAYS = 60


def suggested(alarms, recipients=(), **parents):
    known = {alarm.host: [] for alarm in alarms} | parents
    proposals = propose(alarms, parents=known, timezone="Europe/Paris", now=at(DAYS))
    return replay_proposals(proposals, replayer(*recipients))


def random_times(chance, count):
    return [at(0) + chance.uniform(0, DAYS * DAY) for _ in range(count)]


def simulated_site(seed):
    """Two switches behind a router, three hosts behind each, cron jobs that share a minute, and unrelated noise."""
    chance = Random(seed)
    children = {"router": ["sw1", "sw2"], "sw1": ["a1", "a2", "a3"], "sw2": ["b1", "b2", "b3"]}

    def fails(host, start):
        yield alarm(host, start)
        for child in children.get(host, ()):
            yield from fails(child, start + chance.uniform(5, 25))

    for host, outages in (("router", 9), ("sw1", 20), ("sw2", 20), ("a1", 5)):
        for start in random_times(chance, outages):
            yield from fails(host, start)
    for number in range(10):
        for day in range(DAYS):
            for name in (f"cron{number}", f"batch/job{number}"):
                if chance.random() < (0.3 if number % 2 else 0.95):
                    yield alarm(name, at(day, 2) + 4 * number)
    for number in range(100):
        yield from (alarm(f"host{number % 20}/check{number % 7}", start) for start in random_times(chance, 30))


@pytest.mark.long
@pytest.mark.parametrize("seed", range(5))
def test_parents_are_suggested_but_coinciding_cron_jobs_are_ignored(seed):
    suggestions = suggested(list(simulated_site(seed)))
    assert {(x.kind, x.evidence.subject, *x.evidence.followers) for x in suggestions if x.kind != "window"} == {
        ("parent", "router", "sw1", "sw2"),
        ("parent", "sw1", "a1", "a2", "a3"),
        ("parent", "sw2", "b1", "b2", "b3"),
    }


def sequence(cause, follower, times, out_of):
    starts = [at(number, number * 7 % 24) for number in range(out_of)]
    return [*(alarm(cause, start) for start in starts), *(alarm(follower, start + 12) for start in starts[:times])]


def test_suggestion_is_a_parent_link_or_a_grouping_rule_if_the_host_has_parents():
    alarms = sequence("sw1", "web1", 41, 44)
    [as_parent], [by_rule] = suggested(alarms), suggested(alarms, web1=["sw2"])
    assert suggested(alarms, web1=["sw2"], sw2=["sw1"]) == []
    assert as_parent.summary == by_rule.summary == "sw1 was followed by web1, 41 times out of 44, 12s later."
    assert [(x.method, x.path, x.body) for x in as_parent.requests] == [
        ("PATCH", "/entities/component%3Aweb1", {"parents": ["sw1"]})
    ]
    assert (by_rule.kind, as_parent.replay.pages_saved, by_rule.replay.pages_saved) == ("grouping", 41, 41)


def test_services_that_fail_together_on_each_host_give_one_grouping_rule_suggestion():
    [suggestion] = suggested([*sequence("db1/disk", "db1/postgres", 5, 5), *sequence("db2/disk", "db2/postgres", 9, 9)])
    assert suggestion.requests[0].body | {"id": "", "description": ""} == {
        "id": "",
        "description": "",
        "by": "cause",
        "cause": {"resource": "disk"},
        "pattern": {"resource": "postgres"},
        "same": ["component"],
    }


@pytest.mark.parametrize(
    "alarms",
    [
        pytest.param(sequence("sw1", "web1", 6, 6), id="too few days"),
        pytest.param(sequence("sw1", "web1", 10, 44), id="too rare across hosts"),
        pytest.param(sequence("db1/disk", "business-services/shop", 20, 20), id="a business service"),
        pytest.param([alarm("a/b", at(0, n * 7), 30, acked=True) for n in range(40)], id="somebody acts on it"),
        pytest.param([alarm("a/b", at(0, n * 7), 30, muted={"state": None}) for n in range(40)], id="muted already"),
        pytest.param([alarm("a/b", at(day, 2)) for day in range(20)], id="it has stopped"),
    ],
)
def test_weak_evidence_gives_no_suggestion(alarms):
    assert suggested(alarms) == []


def test_the_shortest_delay_that_silences_most_alarms_is_suggested():
    lengths = [170] * 106 + [HOUR] * 2
    alarms = [alarm("web1/load", at(0, n * 7), seconds) for n, seconds in enumerate(lengths)]
    [suggestion] = suggested(alarms, ["ann@example.org", "bob@example.org"])
    assert (suggestion.requests[0].body["problem_delay"], suggestion.replay.pages_saved, suggestion.replay.delayed) == (
        "3m",
        212,
        2,
    )


@pytest.mark.parametrize(
    ("days", "hour", "start", "stop", "rrule"),
    [
        (range(DAYS), 4, "03-02T03:55", "03-02T04:30", "FREQ=DAILY"),
        (range(6, DAYS, 7), 4, "03-08T03:55", "03-08T04:30", "FREQ=WEEKLY;BYDAY=SU"),
        (range(1, DAYS, 7), 0, "03-02T23:55", "03-03T00:30", "FREQ=WEEKLY;BYDAY=MO"),
        ([n for n in range(DAYS) if n % 7 < 5], 4, "03-02T03:55", "03-02T04:30", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR"),
    ],
)
def test_recurring_failure_suggests_a_window_that_does_not_excuse_downtime(days, hour, start, stop, rrule):
    regular = [alarm("db1/load", at(day, hour) + day % 3 * MINUTE, 20 * MINUTE) for day in days]
    [suggestion] = suggested([*regular, alarm("db1/load", at(10, 15))])
    window = suggestion.requests[0].body
    assert (window["start"], window["stop"], window["rrule"]) == (f"2026-{start}:00", f"2026-{stop}:00", rrule)
    assert (window["excuses_downtime"], suggestion.replay.silenced, suggestion.replay.delayed) == (
        False,
        len(regular),
        0,
    )
