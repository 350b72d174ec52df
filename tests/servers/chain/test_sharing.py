"""How engine instances share partitions, periodic tasks and stored state, on real servers."""

import json
import threading
import time

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.engines.alarm.engine import AlarmEngine, AlarmOptions
from canopsis.runtime.beat import BeatPublisher, BeatScheduler, BeatTask
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch, Context, Effects
from canopsis.runtime.monitoring.counters import Counters
from canopsis.runtime.partitions.assignment import Instance, Lease
from canopsis.store import alarms
from canopsis.store.coordination import leases
from canopsis.store.mongo import write
from canopsis.transport.consumer import Consumer
from tests.servers.chain.feeding import check
from tests.support.alarm_history import steps_of
from tests.support.servers import eventually

NOW = time.time()


def lease(site, number: int, host: str = "host1") -> Lease:
    return Lease(site.db, Instance("worker", host, number), 8, lambda: {"pid": number, "partitions": []})


class TestLeases:
    def test_two_instances_split_the_partitions_without_overlap(self, site):
        both = lease(site, 1), lease(site, 2)
        for _ in range(2):
            for one in both:
                one.announce()
        assert both[0].wanted | both[1].wanted == frozenset(range(8))
        assert both[0].wanted & both[1].wanted == frozenset()

    def test_instances_of_other_processes_do_not_affect_partition_assignment(self, site):
        other = Lease(site.db, Instance("cleaner", "host1", 1), 8, dict)
        other.announce()
        mine = lease(site, 1)
        mine.announce()
        assert mine.wanted == frozenset(range(8))

    def test_instances_with_the_same_number_on_different_hosts_are_distinct(self, site):
        both = lease(site, 1, "host1"), lease(site, 1, "host2")
        for _ in range(2):
            for one in both:
                one.announce()
        assert len(both[0].wanted) == len(both[1].wanted) == 4

    def test_partitions_of_a_dead_instance_are_taken_over_when_its_lease_expires(self, site):
        lease(site, 2).announce()
        mine = lease(site, 1)
        mine.announce()
        assert len(mine.wanted) == 4
        mine = Lease(site.db, Instance("worker", "host1", 1, lease_time=1.0), 8, dict)
        eventually(lambda: mine.announce() is None and len(mine.wanted) == 8)

    def test_partitions_of_a_cleanly_stopped_instance_are_taken_over_immediately(self, site):
        going, staying = lease(site, 2), lease(site, 1)
        for one in (going, staying):
            one.announce()
        going.end()
        staying.announce()
        assert staying.wanted == frozenset(range(8))
        assert [instance["pid"] for instance in leases.all_instances(site.db)] == [1]

    def test_a_restarted_instance_gets_the_same_partitions(self, site):
        for number in (1, 2):
            lease(site, number).announce()
        before, again = lease(site, 1), lease(site, 1)
        before.announce()
        again.announce()
        assert again.wanted == before.wanted

    def test_a_lease_records_the_process_host_number_and_pid(self, site):
        lease(site, 1).announce()
        (instance,) = leases.instances(site.db, 5.0, "worker")
        assert (instance["process"], instance["host"], instance["n"], instance["pid"]) == ("worker", "host1", 1, 1)
        assert 0 <= instance["age"] < 5


class Counting(AlarmEngine):
    """An engine that counts its periodic runs, and publishes an event in each."""

    name = "alarm"

    def __init__(self, options: AlarmOptions, partitions: int):
        super().__init__(options, partitions)
        self.beaten = 0

    def beat(self, now: float, ctx: Context) -> Effects:
        self.beaten += 1
        return super().beat(now, ctx)


@pytest.fixture
def two(site):
    """Two instances with the same engine."""
    made = []
    for number in (1, 2):
        engine = Counting(AlarmOptions(resolve_delay=0.0), 4)
        who = Instance("worker", "host1", number)
        publishing = BeatPublisher(site.broker.settings(), f"beat {number}")
        made.append((engine, BeatScheduler(site.db, publishing, who, Counters(("alarm",)), [BeatTask(engine, 0.2)])))
    yield made
    for _, beats in made:
        beats.end()


class TestBeats:
    def test_periodic_tasks_run_on_only_one_instance_at_a_time(self, two):
        for turn in range(5):
            for _, beats in two:
                beats.turn(time.monotonic() + turn)
        assert [engine.beaten for engine, _ in two] == [5, 0]

    def test_another_instance_takes_over_periodic_tasks_when_the_first_stops(self, two):
        (first, first_beats), (second, second_beats) = two
        first_beats.turn(time.monotonic() + 1)
        first_beats.end()
        second_beats.turn(time.monotonic() + 1)
        assert (first.beaten, second.beaten) == (1, 1)

    @pytest.mark.long
    def test_each_instance_publishes_its_own_metrics(self, site, two):
        for _, beats in two:
            beats.turn(time.monotonic() + 1)
        site.start()
        for resource in ("Engine_alarm", "Engine_alarm-2"):
            eventually(lambda name=resource: site.count(resource=name, component="host1") == 1)

    @pytest.mark.long
    @pytest.mark.own_server("rabbitmq")
    def test_periodic_tasks_continue_during_a_broker_outage(self, site, two):
        engine, beats = two[0]
        beats.start()
        eventually(lambda: engine.beaten >= 1)
        site.broker.stop()
        before = engine.beaten
        site.broker.start()
        eventually(lambda: engine.beaten > before + 1)


class TestReads:
    def test_the_store_context_reads_back_the_alarms_an_engine_wrote(self, site):
        engine, ctx = AlarmEngine(AlarmOptions(), 4), StoreContext(site.db)
        events = [normalise(check(name, 2, event_id=f"id-{name}"), NOW) for name in ("a", "b")]
        write.apply(site.db, engine.process(Batch(events), ctx).write)
        open_alarms = ctx.ask(alarms.open_alarms, ["component:a", "component:b", "component:c"])
        assert {entity: (alarm.state, alarm.rev) for entity, alarm in open_alarms.items()} == {
            "component:a": (2, 1),
            "component:b": (2, 1),
        }
        assert "id-a" in open_alarms["component:a"].written_by
        assert [alarm.entity_id for alarm in ctx.ask(alarms.latest, ["component:a", "component:c"])] == ["component:a"]

    def test_a_new_engine_continues_from_the_stored_alarm_state(self, site):
        for turn, state in enumerate((2, 1, 3, 0)):
            event = normalise(check("web", state, event_id=f"e{turn}", timestamp=NOW - 60 + turn), NOW)
            effects = AlarmEngine(AlarmOptions(), 4).process(Batch([event]), StoreContext(site.db))
            write.apply(site.db, effects.write)
        document = site.db["alarms"].find_one({"entity_id": "component:web"})
        assert document is not None
        assert (document["state"], document["rev"]) == (0, 4)
        assert [step["e"] for step in steps_of(site.db, document)] == ["e0", "e0", "e1", "e2", "e3", "e3"]

    def test_only_alarms_whose_timer_is_due_are_woken(self, site):
        events = [
            normalise(check(name, state, event_id=f"{name}{state}", timestamp=NOW - 100 + state), NOW)
            for name, state in (("still", 2), ("over", 2), ("over", 0))
        ]
        events[2].timestamp = NOW - 90
        write.apply(site.db, AlarmEngine(AlarmOptions(), 4).process(Batch(events), StoreContext(site.db)).write)
        due = alarms.find_due(site.db, NOW)
        assert [alarm.component for alarm in due] == ["over"]
        effects = AlarmEngine(AlarmOptions(resolve_delay=60), 4).beat(NOW, StoreContext(site.db))
        assert [json.loads(message.body)["component"] for message in effects.publish] == ["over"]


@pytest.mark.long
def test_an_unpartitioned_process_has_one_active_instance_and_fails_over_to_the_other(site, feed):
    site.chain.add("worker")
    first = site.chain.add("cleaner")
    second = site.chain.add("cleaner", 2)
    site.await_running(3)

    def taken() -> list[int]:
        counts_by_pid = {
            one["pid"]: one["counters"]["cleaner_events"]["in"] for one in leases.instances(site.db, 5.0, "cleaner")
        }
        return [counts_by_pid.get(cleaner.pid, 0) for cleaner in (first, second)]

    feed.events([check(f"c{number % 50}", 0, event_id=f"n{number}") for number in range(1000)])
    site.await_count(1000, connector="test")
    eventually(lambda: sorted(taken())[1] >= 1000)
    assert sorted(taken())[0] == 0
    one, other = (first, second) if taken()[0] else (second, first)
    one.kill()
    feed.events([check(f"c{number % 50}", 0, event_id=f"m{number}") for number in range(1000)])
    site.await_count(2000, connector="test")
    assert other.is_running()


@pytest.mark.long
def test_a_worker_reports_how_long_it_has_not_read_its_queues(site, monkeypatch):
    def poll_age():
        return max((worker.get("poll_age", 0) for worker in leases.instances(site.db, 30, "worker")), default=0)

    released, gather = threading.Event(), Consumer.gather
    monkeypatch.setattr(Consumer, "gather", lambda *args, **kwargs: released.wait() and gather(*args, **kwargs))
    site.run_in_thread("worker")
    try:
        eventually(lambda: poll_age() > 3, 60)
    finally:
        released.set()
    eventually(lambda: poll_age() < 3, 60)
