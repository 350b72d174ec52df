"""When engines or servers crash, the chain recovers by itself and processes every event once and in order."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from uuid import uuid4

import pytest

from canopsis.store.coordination import leases
from canopsis.store.mongo.client import opened
from canopsis.transport.connection import connect
from canopsis.transport.topology import EVENTS
from tests.servers.chain.feeding import Feed, check
from tests.support.alarm_history import steps_of
from tests.support.chain_processes import one_process_each
from tests.support.servers import drop, eventually

ENTITIES = 40
PACE_SECONDS = 0.05
LOST = "waiting for the broker"


class Load:
    """A background thread that flips alarm states at about 200 events a second.

    Each event's output has a sequence number per entity. Entity names start with ``prefix``.
    """

    def __init__(self, site, prefix: str = ""):
        self._prefix = prefix
        self._feed = Feed(site.broker.settings())
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._send, daemon=True)
        self.turns = 0

    def _send(self):
        while not self._stop.wait(PACE_SECONDS):
            self.turn()

    def turn(self):
        """Flip a quarter of the entities."""
        events = []
        for number in range(self.turns % 4, ENTITIES, 4):
            count = self.turns // 4
            fields = {"output": str(count), "event_id": f"load-{number}-{count}"}
            events.append(check(f"{self._prefix}entity{number}", 2 * (1 - count % 2), **fields))
        self._feed.events(events)
        self.turns += 1

    def start(self):
        self._thread.start()

    def await_turns(self, more: int):
        """Wait until the given number of further rounds has been sent."""
        goal = self.turns + more
        eventually(lambda: self.turns >= goal, 200)

    def finish(self) -> int:
        """Stop; return how many events were sent."""
        self._stop.set()
        self._thread.join(200)
        self._feed.close()
        return self.turns * ENTITIES // 4


@contextmanager
def load_on(site, prefix: str = "") -> Iterator[Load]:
    load = Load(site, prefix)
    load.start()
    try:
        yield load
    finally:
        load.finish()


def check_everything(site, load: Load):
    """Every event is stored once, and each alarm has every change once and in order."""
    sent = load.finish()
    site.await_count(sent, 90, connector="test")
    eventually(lambda: [last_output(site, number) for number in range(ENTITIES)] == last_of(load), 30)
    for alarm in site.db["alarms"].find():
        steps = [step for step in steps_of(site.db, alarm) if step["type"].startswith("state")]
        counts = [int(step["message"]) for step in steps]
        assert counts == list(range(len(counts))), f"{alarm['entity_id']}: {counts}"
        assert len({step["e"] for step in steps}) == len(steps)


def last_output(site, number: int) -> str:
    alarm = site.db["alarms"].find_one({"entity_id": f"component:entity{number}", "open": True})
    return alarm["output"] if alarm else ""


def last_of(load: Load) -> list[str]:
    return [str((load.turns - 1 - number % 4) // 4) for number in range(ENTITIES)]


@pytest.mark.main_path
@pytest.mark.parametrize("process", ["worker", "cleaner"])
def test_killing_an_engine_process_loses_and_duplicates_no_event(site, process):
    site.start()
    with load_on(site) as load:
        for _ in range(3):
            load.await_turns(10)
            site.chain.processes[process].kill()
            load.await_turns(4)
            site.chain.add(process)
        load.await_turns(10)
        check_everything(site, load)


@pytest.mark.long
def test_killing_a_cleaner_with_buffered_ok_events_loses_none(site, feed):
    site.start()
    for turn in range(60):
        feed.events(check(f"quiet{number}", 0, event_id=f"{turn}-{number}") for number in range(20))
    site.chain.processes["cleaner"].kill()
    site.chain.add("cleaner")
    site.await_count(1200, connector="test")


@pytest.mark.long
def test_killing_an_engine_that_runs_in_its_own_process_loses_no_event(site):
    site.configure(one_process_each(site.chain.settings))
    site.start()
    with load_on(site) as load:
        for process in ("alarm", "eventstore", "event_filter"):
            load.await_turns(8)
            site.chain.processes[process].kill()
            load.await_turns(4)
            site.chain.add(process)
        load.await_turns(8)
        check_everything(site, load)


@pytest.mark.long
def test_partitions_move_between_workers_in_order(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        second = site.chain.add("worker", 2)
        eventually(lambda: sorted(map(len, held(site))) == [2, 2])
        load.await_turns(15)
        assert site.chain.processes["worker"].stop() == 0
        eventually(lambda: sorted(map(len, held(site))) == [4])
        load.await_turns(15)
        assert second.is_running()
        check_everything(site, load)
        fenced = site.chain.logs().count("fenced")
    assert fenced == 0, "an orderly hand-over needs no fence"


def held(site) -> list[list[int]]:
    return [instance["partitions"] for instance in leases.instances(site.db, 9.0, "worker")]


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_engines_survive_a_database_crash_and_restart(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        site.database.kill()
        eventually(lambda: "waiting for the database" in site.chain.logs())
        site.database.start()
        load.await_turns(10)
        check_everything(site, load)
    assert all(process.is_running() for process in site.chain.processes.values())


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_a_long_database_freeze_does_not_drop_broker_connections(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        before = site.chain.logs().count(LOST)
        with site.database.frozen():
            began = time.monotonic()
            eventually(lambda: time.monotonic() - began > 14)
        load.await_turns(10)
        check_everything(site, load)
    assert site.chain.logs().count(LOST) == before, "the connection was lost"


@pytest.mark.long
@pytest.mark.own_server("rabbitmq")
def test_engines_survive_a_broker_crash_and_restart(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        site.broker.kill()
        eventually(lambda: LOST in site.chain.logs())
        site.broker.start()
        load.await_turns(20)
        check_everything(site, load)
    assert all(process.is_running() for process in site.chain.processes.values())


@pytest.mark.long
def test_a_fenced_worker_discards_its_cache_and_rereads_the_alarm(site, feed):
    site.start()
    feed.events([check("fenced", 2, event_id="first")])
    eventually(lambda: site.db["alarms"].find_one({"component": "fenced"}))
    # Another holder acknowledged meanwhile: the worker's memory is stale and its next write must be refused.
    site.db["fences"].update_many({}, {"$set": {"holder": uuid4().hex}})
    mark: dict[str, Any] = {"author": "other", "message": "mine", "t": time.time()}
    site.db["alarms"].update_one({"component": "fenced"}, {"$set": {"ack": mark}, "$inc": {"rev": 1}})
    feed.events([check("fenced", 1, event_id="second")])
    eventually(lambda: site.db["alarms"].count_documents({"component": "fenced", "state": 1}) == 1)
    alarm = site.db["alarms"].find_one({"component": "fenced"})
    assert alarm is not None
    assert alarm["ack"]["author"] == "other"
    assert [step["e"] for step in steps_of(site.db, alarm)] == ["first", "first", "second"]
    assert alarm["rev"] == 3
    assert "fenced" in site.chain.logs()


@pytest.mark.long
def test_a_binding_that_somebody_deleted_is_made_again(site, feed):
    site.start()
    connection = connect(site.broker.settings(), "by hand")
    connection.channel().queue_unbind("Engine_cleaner_events", EVENTS, "#")
    connection.close()
    # The feed retries until a queue accepts the message.
    feed.events([check("back", 2)])
    site.await_count(1, component="back")


@pytest.mark.long
def test_stop_drains_and_exits_in_time(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        assert site.chain.stop() == {"cleaner": 0, "sender": 0, "worker": 0}
        assert "not finished within" not in site.chain.logs()
        assert leases.all_instances(site.db) == []
        assert site.db["leases"].count_documents({"_id": {"$ne": leases.CHAIN}}) == 0
        site.start()
        check_everything(site, load)


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_stop_without_a_database_exits_in_time(site):
    site.start()
    with load_on(site) as load:
        load.await_turns(10)
        with site.database.frozen():
            load.await_turns(10)
            assert site.chain.stop() == {"cleaner": 0, "sender": 0, "worker": 0}
        site.start()
        check_everything(site, load)


@pytest.mark.long
@pytest.mark.own_server("rabbitmq", "mongodb")
def test_processes_wait_for_servers_that_are_not_there_yet(site, feed):
    site.database.stop()
    site.broker.stop()
    try:
        site.chain.start()
        eventually(lambda: site.chain.logs().count("waiting for the database") == 3)
        site.database.start()
        eventually(lambda: site.chain.logs().count(LOST) == 3)
    finally:
        if site.database.process is None:
            site.database.start()
        site.broker.start()
    site.await_running()
    feed.events([check("late", 0)])
    site.await_count(1, component="late")


@pytest.mark.long
@pytest.mark.own_server("rabbitmq")
def test_processes_stop_cleanly_while_waiting_for_the_broker(site):
    site.broker.stop()
    try:
        site.chain.start()
        eventually(lambda: site.chain.logs().count(LOST) == 3)
        assert site.chain.stop() == {"cleaner": 0, "sender": 0, "worker": 0}
    finally:
        site.broker.start()


@pytest.mark.long
def test_processes_wait_for_the_database_to_be_migrated(site):
    with opened(site.chain.store) as db:
        drop(db)
    site.chain.start()
    eventually(lambda: site.chain.logs().count("canopsis migrate") == 3)
    assert site.chain.stop() == {"cleaner": 0, "sender": 0, "worker": 0}
