"""Late checks, duplicates, event id collisions and long-lived alarms, on real servers."""

import threading
import time
from typing import Any

import pytest

from canopsis.core.alarms.steps import MAX_INLINE_STEPS
from canopsis.core.decoding.normalise import normalise
from canopsis.engines.alarm.engine import AlarmEngine, AlarmOptions
from canopsis.engines.eventstore import EventStore
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.write_retry import RetryingStore
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.coordination import leases
from canopsis.store.mongo import write
from canopsis.store.mongo.client import Store
from tests.servers.chain.feeding import Event, check
from tests.support.alarm_history import steps_of
from tests.support.chain_processes import with_options
from tests.support.logged import log, logged, made
from tests.support.servers import eventually


@pytest.fixture
def now():
    """The start of the test. The time of the import can be hours ago, and alarms of that age resolve by themselves."""
    return time.time()


def restart_worker(site):
    """Kill the worker, start another one, wait until it holds the partitions."""
    site.chain.processes["worker"].kill()
    site.chain.processes["worker"].start()
    worker = site.chain.processes["worker"]

    def holds() -> bool:
        mine = [instance for instance in leases.instances(site.db, 5.0, "worker") if instance["pid"] == worker.pid]
        return [len(instance["partitions"]) for instance in mine] == [site.chain.settings.partitions]

    eventually(holds, 60)


def alarms_of(site, component: str) -> list[dict[str, Any]]:
    return list(site.db["alarms"].find({"component": component}).sort("created"))


@pytest.mark.long
def test_repeats_that_were_only_counted_extend_their_alerts_after_the_worker_is_killed(site, feed, now):
    site.start()
    hosts = [f"db{number}" for number in range(20)]
    for number, (age, ends) in enumerate([(30, 500), (20, 510), (10, 900)], 1):
        times = {"timestamp": now - age, "alert_starts": now - 60, "alert_ends": now + ends}
        feed.events([check(host, 2, alert_fingerprint="disk", **times) for host in hosts], size=10)
        site.await_count(number * len(hosts), connector="test")

    def read_alerts() -> set[tuple[float, int]]:
        return {(alarm["alerts"][0]["ends"], alarm["state"]) for alarm in site.db["alarms"].find()}

    assert read_alerts() == {(now + 510, 2)}
    restart_worker(site)
    # The timer of the stored end would send this event.
    feed.events([check(host, 0, event_type="alertsend", author="canopsis") for host in hosts])
    eventually(lambda: read_alerts() == {(now + 900, 2)})


@pytest.mark.long
def test_out_of_order_checks_are_ignored_even_after_a_restart(site, feed, now):
    site.start()
    # Three entities: a healthy one, one whose alarm was stored long before its latest check, and one that has
    # recovered.
    feed.events([check("well", 0, timestamp=now), check("ill", 2, timestamp=now - 900)])
    feed.events([check("ill", 2, timestamp=now), check("over", 2, timestamp=now - 900)])
    feed.events([check("over", 0, timestamp=now - 800)])
    site.await_count(5, connector="test")
    site.db["alarms"].update_one({"component": "over"}, {"$set": {"open": False, "resolved": now - 700}})
    restart_worker(site)
    late = [check("well", 2, timestamp=now - 600), check("ill", 0, timestamp=now - 600)]
    feed.events([*late, check("over", 2, timestamp=now - 850)], size=3)
    site.await_count(8, connector="test")
    assert alarms_of(site, "well") == []
    assert [(alarm["open"], alarm["state"]) for alarm in alarms_of(site, "ill")] == [(True, 2)]
    assert [alarm["open"] for alarm in alarms_of(site, "over")] == [False]
    assert site.count(late=True) == 3
    feed.events([check("well", 2, timestamp=now + 0.001), check("ill", 0, timestamp=now + 0.001)])
    eventually(lambda: [alarm["state"] for alarm in alarms_of(site, "ill")] == [0])
    eventually(lambda: [alarm["state"] for alarm in alarms_of(site, "well")] == [2])


@pytest.mark.long
def test_an_alarm_with_a_future_timestamp_still_accepts_the_next_check(site, feed):
    site.start()
    feed.events([check("ahead", 2)])
    site.await_count(1, connector="test")
    ahead = time.time() + 3 * 3600
    times = dict.fromkeys(("created", "updated", "last_event"), ahead)
    site.db["alarms"].update_one({"component": "ahead"}, {"$set": times | {"steps.0.t": ahead, "steps.1.t": ahead}})
    log(site.db, [made("ahead", ahead, component="ahead", state=2)], time.time())
    restart_worker(site)
    feed.events([check("ahead", 0)])
    eventually(lambda: [alarm["state"] for alarm in alarms_of(site, "ahead")] == [0])
    (alarm,) = alarms_of(site, "ahead")
    assert max(alarm["updated"], alarm["last_event"], alarm["steps"][-1]["t"]) <= time.time()


@pytest.mark.long
@pytest.mark.parametrize("restarts", [False, True])
def test_a_resent_check_is_ignored_but_a_different_check_with_the_same_id_is_applied(site, feed, alerts, now, restarts):
    site.start()
    request = [check("web", 2, event_id="a", timestamp=now), check("web", 0, event_id="b", timestamp=now)]
    feed.events([check("web", 2, event_id="x", timestamp=now)])
    # A kill repeats the alerts of the last batch: the opening must be in an earlier one.
    eventually(lambda: alerts.kinds("web"))
    feed.events(request, size=2)
    comment = {"event_type": "comment", "output": "hm", "author": "ann", "event_id": "c"}
    feed.events([check("web", 0) | comment])
    eventually(lambda: [len(steps_of(site.db, alarm)) for alarm in alarms_of(site, "web")] == [5])
    if restarts:
        restart_worker(site)
    feed.events(request, size=2)
    feed.events([check("web", 1, event_id="b", timestamp=now + 1)])
    eventually(lambda: [alarm["state"] for alarm in alarms_of(site, "web")] == [1])
    (alarm,) = alarms_of(site, "web")
    steps = [(step["type"], step["value"]) for step in steps_of(site.db, alarm) if step["type"].startswith("state")]
    assert steps == [("stateinc", 2), ("statedec", 0), ("stateinc", 1)]
    site.await_count(5, component="web")
    [own] = logged(site.db, component="web", state=1)
    assert own["_id"].startswith("b.")
    assert "event_id" in own["warnings"][0]
    assert alarm["steps"][-1]["e"] == own["_id"]
    assert alerts.kinds("web").count("opened") == 1


@pytest.mark.long
def test_soft_states_are_stored_and_open_nothing_unless_configured(site, feed):
    site.start()
    feed.events([check("soft", 2, state_type=0), check("soft", 0)])
    site.await_count(2, connector="test")
    assert alarms_of(site, "soft") == []
    assert site.count(state_type=0) == 1
    site.chain.stop()
    site.configure(with_options(site.chain.settings, "alarm", soft_states=True))
    site.start()
    feed.events([check("soft", 2, state_type=0)])
    eventually(lambda: len(alarms_of(site, "soft")) == 1)


class TestLongLived:
    """One alarm that changes ten thousand times."""

    CHANGES = 10_000

    @pytest.fixture
    def old(self, site, now):
        """The alarm, after changes in batches of various sizes by several successive workers."""
        store, engine, begin, turn = (
            RetryingStore(site.db, threading.Event(), Health()),
            AlarmEngine(AlarmOptions(), 4),
            0,
            0,
        )
        while begin < self.CHANGES:
            size = (1, 7, 160, 1000)[turn % 4]
            self.change(site.db, store, engine, range(begin, min(begin + size, self.CHANGES)), now)
            begin, turn = begin + size, turn + 1
            engine = engine if turn % 3 else AlarmEngine(AlarmOptions(), 4)
        store.close()
        (alarm,) = alarms_of(site, "old")
        yield alarm

    @staticmethod
    def change(db: Store, store: RetryingStore, engine: AlarmEngine, numbers: range, now: float):
        raws: list[Event] = [
            check("old", at % 2 + 1, event_id=f"n{at}", timestamp=now - 90_000 + at, output="三" * 4096)
            for at in numbers
        ]
        ctx = StoreContext(db)
        effects = engine.process(Batch([normalise(raw, now) for raw in raws]), ctx)
        writes = effects.write | EventStore().process(Batch(effects.forward), ctx).write
        assert store.write(writes, lambda: None) == []

    def test_a_long_lived_alarm_keeps_a_small_document_and_stores_each_step_once(self, site, old):
        assert len(old["steps"]) <= MAX_INLINE_STEPS + 1
        (size,) = site.db["alarms"].aggregate([{"$project": {"size": {"$bsonSize": "$$ROOT"}}}])
        assert size["size"] < 400_000
        steps = steps_of(site.db, old)
        assert old["steps"][0]["value"] + len(old["steps"]) - 1 == len(steps) == self.CHANGES + 1
        assert [step["e"] for step in steps[1:]] == [f"n{at}" for at in range(self.CHANGES)]
        assert sum(old["steps"][0]["counts"][name] for name in ("stateinc", "statedec", "statusinc")) == len(
            steps
        ) - len(old["steps"][1:])

    def test_an_oversized_alarm_has_its_steps_archived_at_its_next_change(self, site, now):
        step = {"type": "stateinc", "t": now - 90_000, "author": "a", "message": "三" * 4096, "value": 2}
        engine = AlarmEngine(AlarmOptions(), 4)
        first = engine.process(
            Batch([normalise(check("old", 2, event_id="e", timestamp=now - 90_000), now)]), StoreContext(site.db)
        )
        write.apply(site.db, first.write)
        site.db["alarms"].update_one({}, {"$set": {"steps": [step | {"e": f"o{at}"} for at in range(1200)]}})
        feed_one = normalise(check("old", 1, event_id="next", timestamp=now), now)
        write.apply(site.db, AlarmEngine(AlarmOptions(), 4).process(Batch([feed_one]), StoreContext(site.db)).write)
        (alarm,) = alarms_of(site, "old")
        assert (alarm["state"], alarm["steps"][0]["type"], alarm["steps"][0]["value"]) == (1, "statecounter", 1200)
        parts = site.db[alarm_steps.COLLECTION].find()
        assert [len(part["segments"]) for part in parts] == [10, 2]
        archived = alarm_steps.steps_of_events(site.db, {alarm["older"]: {"o1199", "o1099"}})
        assert [step.e for step in archived[alarm["_id"]]] == ["o1099", "o1199"]


def test_different_events_with_the_same_id_are_stored_under_distinct_ids(site, now):
    raws = [check(name, 0, event_id="id", timestamp=now) for name in ("web", "db", "web")]
    for _ in range(2):
        effects = EventStore().process(Batch([normalise(raw, now) for raw in raws]), StoreContext(site.db))
        write.apply(site.db, effects.write)
    events_by_component = {event["component"]: event for event in logged(site.db)}
    assert site.count() == 2
    assert events_by_component["web"]["_id"] == "id"
    assert events_by_component["db"]["_id"].startswith("id.")
    assert "event_id" in events_by_component["db"]["warnings"][0]


class TestIdReusedInALaterHour:
    """The event log indexes ids by hour, but an alarm remembers them for as long as it exists."""

    @pytest.fixture
    def deliver(self, site, now):
        def process(*raws: Event):
            ctx = StoreContext(site.db)
            effects = AlarmEngine(AlarmOptions(), 4).process(Batch([normalise(raw, now) for raw in raws]), ctx)
            stored = EventStore().process(Batch(effects.forward, envelope=effects.envelope), ctx)
            write.apply(site.db, effects.write | stored.write)

        return process

    @pytest.mark.parametrize("batches", ["p r", "p r r p", "p r pr", "p pr", "pr pr", "pr r"])
    def test_a_recovery_with_the_id_of_its_problem_counts_once(self, site, deliver, now, batches):
        problem = check("web", 2, event_id="id", timestamp=now - 7200)
        recovery = check("web", 0, event_id="id", timestamp=now)
        for batch in batches.split():
            deliver(*({"p": problem, "r": recovery}[letter] for letter in batch))
        assert [alarm["state"] for alarm in alarms_of(site, "web")] == [0]
        assert [event["state"] for event in logged(site.db)] == [2, 0]

    @pytest.mark.parametrize("event_id", ["id", "f" * 64], ids=["short", "longest"])
    def test_state_changes_that_share_an_id_are_each_applied_once(self, site, deliver, now, event_id):
        states = [1, 2, 0, 2, 1, 0]
        for age, state in zip([30_000, 20_000, 19_990, 10_000, 10, 0], states, strict=True):
            change = check("web", state, event_id=event_id, timestamp=now - age, output=f"{age} s ago")
            deliver(change)
            deliver(change)
            assert [alarm["state"] for alarm in alarms_of(site, "web")] == [state]
        assert [event["state"] for event in logged(site.db)] == states

    def test_a_critical_check_that_reuses_the_id_of_an_earlier_ok_is_applied(self, site, deliver, now):
        backlog = [check("web", 0, event_id="id", timestamp=now - 14_400), check("web", 1, event_id="x", timestamp=now)]
        deliver(*backlog)
        deliver(check("web", 2, event_id="id", timestamp=now))
        assert [alarm["state"] for alarm in alarms_of(site, "web")] == [2]
