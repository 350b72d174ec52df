"""What keeps paging cheap: old spans are folded, old log entries released, and alike followers evaluated once."""

from random import Random

import msgspec
import pytest

from canopsis.core.notifications.paging import rounds, timelines
from canopsis.core.notifications.paging.decision import Decision, decide
from canopsis.core.notifications.paging.tracker import Tracker
from tests.unit.core.notifications.paging.site import (
    ANY_STATE,
    DAY,
    ESCALATING,
    HOUR,
    MINUTE,
    MONDAY,
    TO_BOSS,
    WEB,
    Site,
    rule,
)

FLAPPING = [{"id": "f", "pattern": {"component": "a"}}]


def measure(site: Site) -> dict[str, int]:
    """Count what a decision has to read."""
    history = site.alarm.paging
    return {
        "spans": sum(len(alert.spans) + len(alert.folded) for alert in history.alerts),
        "phases and happenings": len(history.phases) + len(history.happenings),
        "log entries": len(site.records.log),
        "alarms": len(site.pager.tracker.alarms),
    }


@pytest.mark.long
@pytest.mark.parametrize(
    ("days", "fails_for", "ok_for", "flapping"),
    [
        pytest.param(0.5, 10 * MINUTE, 30, [], id="one alarm"),
        pytest.param(0.5, 10 * MINUTE, 4 * MINUTE, [], id="a new alarm each time"),
        pytest.param(1, 10 * MINUTE, 20 * MINUTE, FLAPPING, id="a new problem each time"),
        pytest.param(30, 50 * MINUTE, 4 * MINUTE, FLAPPING, id="a month", marks=pytest.mark.full),
    ],
)
def test_an_alert_that_flaps_does_not_grow_its_history_its_log_or_its_cost(days, fails_for, ok_for, flapping):
    site, sizes = Site(rule(repeat="1h", **ESCALATING), flapping=flapping), []
    while site.now < MONDAY + days * DAY:
        site.check()
        site.wait(fails_for)
        site.check(state=0)
        site.wait(ok_for)
        sizes.append(measure(site))
    for name in sizes[0]:
        # A handover adds the entries of one more person.
        assert max(size[name] for size in sizes) <= max(size[name] for size in sizes[:24]) + 4, name
    assert site.messages[-1][0].at > site.now - 2 * HOUR


def flap_at_random(seed: int) -> list[tuple]:
    random = Random(seed)
    rules = rule(after="10m", repeat="30m", **TO_BOSS), rule("all", pattern=ANY_STATE, after="25m", to=["room"])
    site = Site(*rules)
    for _ in range(50):
        site.check(state=random.choice((0, 0, 1, 2, 2, 3)))
        if site.alarms and site.alarm.open and random.random() < 0.08:
            site.act("snooze", duration=5 * MINUTE)
        site.wait(random.choice((10, 40, 40, 2 * MINUTE, 4 * MINUTE, 7 * MINUTE)))
    return [(entry.at, entry.receiver, entry.kind, entry.happened, entry.occasion) for entry, _ in site.messages]


@pytest.mark.parametrize("seed", range(8))
def test_folding_old_spans_changes_no_message(seed, monkeypatch):
    with_folding = flap_at_random(seed)
    monkeypatch.setattr(timelines, "MAX_SPANS", 1000)
    assert with_folding == flap_at_random(seed) != []


def summarise(decision: Decision) -> dict:
    messages = [
        (
            msgspec.to_builtins(msgspec.structs.replace(message.entry, id="", number=0)),
            message.context,
            sorted((alarm.id, related.state) for related in message.related for alarm in related.alarms),
        )
        for message in decision.messages
    ]
    return {
        "messages": sorted(messages, key=lambda message: (message[0]["entity_id"], message[0]["destination"])),
        "withdrawn": decision.withdrawn,
        "marks": decision.marks,
        "states": {
            (alarm.id, problem.rule_id, problem.timeline.began_at): decision.outcomes[problem][:2]
            for problem in decision.problems
            for alarm in problem.member.alarms
        },
        "wake_at": decision.wake_at,
    }


@pytest.mark.parametrize("seed", range(12))
def test_evaluating_alike_followers_once_changes_no_decision(seed, monkeypatch):
    monkeypatch.setattr("tests.unit.core.notifications.paging.site.TICK", 0)  # Only those of one batch are alike.
    random, has_merged = Random(seed), False
    site = Site(rule(pattern=ANY_STATE, to=["alarm:team"], repeat="20m", **TO_BOSS), rule("all"), fallback=["room"])
    teams = {f"host{number}": random.choice(("ann", "web", "undeclared")) for number in range(9)}
    site.fail(*random.sample([WEB, "pager", "boss", "room"], random.randrange(4)))
    site.check("sw")
    for number in range(10):
        with site.sender_down():
            action, state = random.choice("ffffca") if number else "f", random.choice((0, 1, 2, 2)) if number else 2
            if action == "f":
                for name in random.sample(sorted(teams), 7):
                    site.check(name, state, team=teams[name], parent="sw")
            elif action == "c" or not site.alarms["sw"].open:
                site.check("sw", state)
            else:
                site.act("ack", "sw")
            site.wait(random.choice((1, 10, 2 * MINUTE, 7 * MINUTE, 16 * MINUTE)))
        merged = site.decide()
        has_merged |= any(len(member.alarms) > 1 for member in merged.group.members)
        assert summarise(merged) == summarise(site.decide(merge_alike=False))
        site.wait(1)
    assert has_merged


def storm_at_random(seed: int) -> list[tuple]:
    random = Random(seed)
    by_team = rule(pattern=ANY_STATE, to=["alarm:team"], after="30s", repeat="20m", **TO_BOSS)
    site = Site(by_team, rule("all", after="2m"), fallback=["room"])
    teams = {f"host{number}": random.choice(("ann", "web", "undeclared")) for number in range(12)}
    site.fail(*random.sample([WEB, "pager", "boss", "room"], random.randrange(2)))
    site.check("sw")
    for _ in range(40):
        name, choice = random.choice(sorted(teams)), random.random()
        if choice < 0.9:
            site.check(name, random.choice((0, 1, 2, 2, 2)), team=teams[name], parent="sw")
        elif name in site.alarms and site.alarms[name].open:
            site.act("ack", name)
        site.wait(random.choice((1, 10, 10, 40, 2 * MINUTE, 7 * MINUTE)))
    return [(entry.at, entry.receiver, entry.entity_id, entry.happened, entry.occasion) for entry, _ in site.messages]


@pytest.mark.parametrize("seed", range(100, 106))
def test_screening_followers_changes_no_message(seed, monkeypatch):
    with_screening = storm_at_random(seed)
    monkeypatch.setattr(Tracker, "_can_screen", lambda _tracker, _alarm: False)
    assert sorted(with_screening) == sorted(storm_at_random(seed)) != []


def test_a_follower_that_joins_a_paged_storm_is_evaluated_without_the_other_followers(monkeypatch):
    site = Site(rule(after="5s"))
    site.check("sw")
    for number in range(20):
        site.check(f"host{number}", parent="sw")
    site.wait(10)
    sizes = []

    def count_and_decide(alarms, *arguments, **options):
        sizes.append(len(alarms))
        return decide(alarms, *arguments, **options)

    monkeypatch.setattr(rounds, "decide", count_and_decide)
    assert site.check("late", parent="sw") + site.wait(10) == []
    assert max(sizes) == 2
