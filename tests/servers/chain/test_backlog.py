"""A backlog is processed exactly once while its worker and its database are killed, on a replica set and on shards."""

from collections import Counter
from contextlib import closing
from dataclasses import replace

import pytest

from canopsis.engines.chain import default_chain
from canopsis.runtime.messages.intake import PARTITION_PREFETCH
from canopsis.runtime.messages.poison_messages import SUSPECT_REDELIVERIES
from canopsis.store import alarms, migrations
from canopsis.store.backup import dump, load
from canopsis.store.history import event_log
from canopsis.store.mongo import client, statistics
from canopsis.transport.connection import connect
from canopsis.transport.consumer import Consumer
from canopsis.transport.topology import queue_name
from tests.servers.backup.test_database import content
from tests.servers.chain.conftest import Site, empty_queues
from tests.servers.chain.feeding import Feed, check
from tests.support.alarm_history import steps_of
from tests.support.chain_processes import Chain, with_options
from tests.support.logged import logged
from tests.support.servers import eventually, with_long_timeout
from tests.support.sharded import SHARD_KEYS, shard, sharded_cluster

pytestmark = pytest.mark.long

HOSTS = 2000


def stored(site):
    return event_log.count(site.db, 0, 1 << 62)


def send_flips(site, rounds):
    """Queue events that each change an alarm, and return their ids."""
    events = [
        check(f"host{host}", 2 - turn % 2, event_id=f"flip-{turn}-{host}")
        for turn in range(rounds)
        for host in range(HOSTS)
    ]
    with closing(Feed(site.broker.settings())) as feed:
        feed.events(events, size=200)
    return [event["event_id"] for event in events]


def await_progress(site):
    before = stored(site)
    # On shards, a worker that reloads its state needs a round trip per entity. That takes minutes on a busy host.
    eventually(lambda: stored(site) > before + 500, 300)


def kill_worker(site):
    await_progress(site)
    site.chain.processes["worker"].kill()
    site.chain.add("worker")


def assert_applied_once(site, event_ids, rounds):
    eventually(lambda: stored(site) >= len(event_ids), 300)
    site.await_count(len(event_ids), connector="test")
    assert Counter(event["_id"] for event in logged(site.db, connector="test")) == Counter(event_ids)
    assert site.db.dead_letters.count_documents({}) == 0
    open_alarms = alarms.open_alarms(site.db, [f"component:host{host}" for host in range(HOSTS)])
    assert Counter(alarm.state for alarm in open_alarms.values()) == {2 - (rounds - 1) % 2: HOSTS}
    for alarm in list(open_alarms.values())[::50]:
        steps = steps_of(site.db, site.db.alarms.find_one({"_id": alarm.id}))
        causes = [step["e"] for step in steps if step["type"] in ("stateinc", "statedec")]
        assert causes == [f"flip-{turn}-{alarm.component.removeprefix('host')}" for turn in range(rounds)]


def test_a_worker_that_is_killed_in_a_backlog_applies_each_event_once(site):
    event_ids = send_flips(site, 6)
    site.chain.start()
    kill_worker(site)
    assert_applied_once(site, event_ids, 6)


def read_without_acknowledging(site, event_id):
    """Receive the worker's messages up to an event, and return them to the broker as a failing worker does."""
    with closing(connect(site.broker.settings(), "failing worker")) as connection:
        consumer = Consumer(connection, PARTITION_PREFETCH)
        for partition in range(site.chain.settings.partitions):
            consumer.add(queue_name("event_filter", partition))
        eventually(lambda: any(event_id.encode() in message.body for message in consumer.gather()), 120)


@pytest.mark.parametrize("redeliveries", [0, SUSPECT_REDELIVERIES])
def test_another_problem_passes_a_storm_and_is_applied_once_if_the_worker_dies(site, redeliveries):
    hosts = [check(f"host{host}", 0, parents=["switch"]) for host in range(HOSTS)]
    site.start()
    with closing(Feed(site.broker.settings())) as feed:
        feed.events([*hosts, check("switch", 2)], size=200)
        site.await_count(HOSTS + 1, connector="test")
        site.chain.processes["worker"].stop()
        # The worker recognises the storm only after its first read. Long outputs make that a small part of it.
        storm = [
            check(f"host{host}", 2, resource=f"check{number}", output="no route " * 100)
            for number in range(6)
            for host in range(HOSTS)
        ]
        problem = [check("far", state, resource="disk", event_id=f"far-{state}") for state in (1, 2)]
        feed.events([*storm, *problem], size=500)
    eventually(lambda: site.counters()["cleaner_events"]["in"] > HOSTS + len(storm), 120)
    for _ in range(redeliveries):
        read_without_acknowledging(site, "far-2")
    site.chain.add("worker")
    eventually(lambda: site.db.alarms.find_one({"component": "far", "state": 2}), 120)
    site.chain.processes["worker"].kill()
    assert site.db.alarms.count_documents({}) < len(storm) * 0.75

    site.chain.add("worker")
    eventually(lambda: site.db.alarms.count_documents({"connector": "test"}) == len(storm) + 2, 300)
    site.await_count(HOSTS + len(storm) + 3, connector="test")
    steps = steps_of(site.db, site.db.alarms.find_one({"component": "far"}))
    assert [step["value"] for step in steps if step["type"] in ("stateinc", "statedec")] == [1, 2]


@pytest.fixture
def sharded_site(rabbitmq, tmp_path):
    with sharded_cluster(tmp_path) as router, client.opened(with_long_timeout(router.settings())) as db:
        empty_queues(replace(rabbitmq.settings(), write_timeout=30.0))
        migrations.ensure(db)
        shard(db)
        site = Site(rabbitmq, router, db, tmp_path, Chain(rabbitmq.settings(), router.settings(), tmp_path))
        site.configure(with_options(default_chain(partitions=4, beat_interval=1.0), "alarm", resolve_delay=3600.0))
        try:
            yield site
        finally:
            site.end()


def test_two_shards_lose_nothing_when_killed_and_their_backup_restores(sharded_site):
    site, db = sharded_site, sharded_site.db
    event_ids = send_flips(site, 20)
    site.chain.start()
    for server in site.database.shards:
        kill_worker(site)
        await_progress(site)
        server.kill()
        server.start()
    during_load = []
    dump.dump(db, during_load.append)
    assert_applied_once(site, event_ids, 20)
    site.chain.stop()

    for name in SHARD_KEYS.keys() - {"metrics_hourly"}:
        # The counts in MongoDB's statistics can be wrong after a kill. Validation corrects them.
        assert db.command("validate", name)["valid"]
        assert [stats["count"] > 0 for stats in db[name].aggregate([{"$collStats": {"count": {}}}])] == [True, True]
    assert statistics.sizes(db)["collections"]["alarms"]["count"] == HOSTS

    restored = db.client["restored"]
    load.load(restored, "during load", during_load)
    # Each event adds one step, in the same transaction. So a consistent copy has as many of each.
    steps = sum(alarm["events_count"] for alarm in restored.alarms.find())
    assert steps == len(logged(restored, connector="test")) > 0

    parts = []
    dump.dump(db, parts.append)
    expected = content(db)
    load.load(db, "at rest", parts)
    assert {name: loaded[0] for name, loaded in content(db).items()} == {name: had[0] for name, had in expected.items()}
    shard(db)
