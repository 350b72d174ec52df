"""Event filter rules in a running chain: propagation time, counters, and ordering across partitions."""

import time
from typing import Any

import pytest

from canopsis.core.entities.entity import partition_of
from canopsis.engines.chain import default_chain
from canopsis.store import rules
from canopsis.store.rules import RuleUpdate
from tests.servers.chain.feeding import check
from tests.servers.chain.test_chain import FILTER, GROUPINGS
from tests.servers.chain.test_failures import check_everything, load_on
from tests.support.alarm_history import steps_of
from tests.support.logged import logged
from tests.support.servers import eventually

pytestmark = pytest.mark.long

PARTITIONS = 4
IN_FORCE_SECONDS = 2.0


def save(site, name: str, kind: str, pattern: Any, **fields: Any):
    assert rules.put(site.db, RuleUpdate(FILTER, {"id": name, "type": kind, "pattern": pattern} | fields)) is not None


def counts(site, name: str) -> dict[str, Any]:
    rule = rules.get(site.db, FILTER, name)
    assert rule is not None
    told: dict[str, Any] = rule["counts"]
    return told


def test_a_rule_change_reaches_all_workers_within_two_seconds(site, feed):
    site.configure(default_chain(partitions=PARTITIONS))
    site.start()
    site.chain.add("worker", 2)
    site.await_running(4)
    names = [f"host{number}" for number in range(12)]
    feed.events([check(name, 0, event_id=f"early-{name}") for name in names])
    site.await_count(len(names), connector="test")
    save(site, "all", "drop", {"connector": "test"})
    saved, sent = time.monotonic(), 0
    while time.monotonic() - saved < IN_FORCE_SECONDS:
        sent += 1
        feed.events([check(f"during{sent}", 0)])
    feed.events([check(name, 0, event_id=f"late-{name}") for name in names])
    eventually(lambda: site.counters()["event_filter"]["dropped"] >= len(names))
    assert not [event for event in logged(site.db) if event["_id"].startswith("late")]
    rules.delete(site.db, FILTER, "all")

    def passes() -> bool:
        feed.events([check("again", 0)])
        return site.count(component="again") > 0

    eventually(passes)


def test_rule_matches_and_failures_are_counted_with_the_latest_error(site, feed):
    save(site, "drop", "drop", {"component": "noise"}, description="too loud")
    action = {"type": "template", "field": "output", "template": "{{ owner }}"}
    save(site, "fill", "enrich", {"component": "web"}, actions=[action])
    save(site, "bad", "nope", {"component": "web"})
    site.start()
    feed.events([check("noise", 0), check("noise", 2), check("web", 0, owner="ann"), check("web", 2, event_id="w")])
    site.await_count(2, connector="test")
    eventually(lambda: counts(site, "fill")["matched"] == 2 and counts(site, "drop")["dropped"] == 2)
    assert (counts(site, "drop")["matched"], counts(site, "drop")["failed"]) == (2, 0)
    assert counts(site, "fill")["failed"] == 1
    failure = counts(site, "fill")["failure"]
    assert "undefined value" in failure["reason"]
    assert failure["event_id"] == "w"
    assert site.count(component="web", output="ann") == 1


@GROUPINGS
def test_an_event_rewritten_to_another_entity_moves_to_that_entitys_partition(site, feed, alerts, grouping):
    site.configure(grouping(default_chain(partitions=PARTITIONS, beat_interval=3600)))
    save(site, "host", "change_entity", {"alias": {"$exists": True}}, component="{{ alias }}")
    site.start()
    targets = [f"to{number}" for number in range(8)]
    assert len({partition_of(f"component:{name}", PARTITIONS) for name in targets}) > 1
    for state in (2, 1, 0):
        feed.events([check("here", state, alias=name, event_id=f"{name}-{state}") for name in targets])
        site.await_count(len(targets), connector="test", state=state)
    assert site.count(component="here") == 0
    for name in targets:
        eventually(lambda name=name: len(alerts.kinds(name)) == 3)
        alarm = site.db["alarms"].find_one({"entity_id": f"component:{name}"})
        assert alarm is not None
        assert [step["e"] for step in steps_of(site.db, alarm) if step["type"].startswith("state")] == [
            f"{name}-{state}" for state in (2, 1, 0)
        ]
    assert site.db["entities"].find_one({"_id": "component:here"}) is None

    def balanced() -> bool:
        counters = site.counters()
        is_balanced = all(
            tally["in"] == tally["forwarded"] + tally["dropped"] + tally["dead"] for tally in counters.values()
        )
        return (
            is_balanced
            and counters["event_filter"]["in"] == counters["cleaner_events"]["forwarded"] == counters["context"]["in"]
        )

    eventually(balanced)


def test_repartitioned_events_are_processed_once_and_in_order_despite_worker_crashes(site):
    site.configure(default_chain(partitions=PARTITIONS, beat_interval=3600))
    short = "{{ component|replace('old-', '') }}"
    save(site, "short", "change_entity", {"component": {"$regex": "^old-"}}, component=short)
    site.start()
    with load_on(site, "old-") as load:
        for _ in range(3):
            load.await_turns(10)
            site.chain.processes["worker"].kill()
            load.await_turns(4)
            site.chain.add("worker")
        load.await_turns(10)
        check_everything(site, load)
    assert not [event for event in logged(site.db) if event["component"].startswith("old-")]
