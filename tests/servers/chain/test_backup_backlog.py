"""A backup waits until the events that are in the queues are stored, or says why they are not."""

from concurrent.futures import ThreadPoolExecutor

from canopsis.engines.chain import default_chain
from canopsis.engines.registry import registry
from canopsis.ops.backup import backlog
from canopsis.store.coordination import leases
from tests.servers.chain.feeding import check
from tests.support.chain_processes import one_process_each
from tests.support.servers import eventually


def test_the_backlog_wait_checks_engine_queues_in_order_and_the_event_filter_twice():
    stages = backlog.stages(one_process_each(default_chain(partitions=1)), registry())
    names = [queue.removeprefix("Engine_") for (queue,) in stages]
    assert names.index("cleaner_events") < names.index("event_filter.00") < names.index("eventstore.00")
    assert names.count("event_filter.00") == 2 and "dead_letters" not in names


def test_the_backlog_wait_ends_only_when_all_confirmed_events_are_stored(site, feed):
    stages, amqp = backlog.stages(site.chain.settings, registry()), site.broker.settings()
    assert backlog.marker_obstacle(site.db) == "no engine runs"
    feed.events((check(f"host{n}", 2) for n in range(600)), size=10)
    assert backlog.await_stored(site.db, amqp, stages, 0.1).startswith("after 0.1 s, ")
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(backlog.await_stored, site.db, amqp, stages, 300)
        site.chain.add("cleaner")
        eventually(lambda: site.db.leases.find_one({"queues": "Engine_event_filter.00"}), 200)
        assert not waiting.done()
        site.chain.add("worker")
        assert waiting.result() == ""
    assert site.count(connector="test") == 600
    assert site.db.dead_letters.count_documents({}) == 0
    leases.begin(site.db, "worker", "starting", 1)
    assert backlog.marker_obstacle(site.db) == ""
    leases.announce(site.db, "worker", "old", 1, {"pid": 1})
    assert "older release" in backlog.marker_obstacle(site.db)
