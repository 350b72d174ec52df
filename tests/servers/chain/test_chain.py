"""The engine chain on real servers, with each way of grouping engines into processes."""

import json
import time
from collections.abc import Callable
from itertools import pairwise
from typing import Any

import pytest

from canopsis.core.alarms.alarm import Alarm
from canopsis.engines.chain import default_chain
from canopsis.runtime.monitoring.own_metrics import METRICS
from canopsis.runtime.settings import ChainSettings
from canopsis.store import alarms, metrics, rules
from canopsis.store.rules import RuleUpdate
from canopsis.transport.connection import connect
from canopsis.transport.topology import COLLECTD
from tests.servers.chain.feeding import check
from tests.support.alarm_history import steps_of
from tests.support.chain_processes import one_process_each, one_process_for_all, with_options
from tests.support.logged import logged
from tests.support.servers import eventually

FILTER = "event-filter"

Grouping = Callable[[ChainSettings], ChainSettings]

GROUPINGS = pytest.mark.parametrize(
    "grouping",
    [
        pytest.param(lambda chain: chain, id="two hops"),
        pytest.param(one_process_each, id="one process an engine", marks=pytest.mark.long),
        pytest.param(one_process_for_all, id="one process", marks=pytest.mark.long),
    ],
)


def open_alarm(site, component: str) -> Alarm | None:
    return alarms.open_alarms(site.db, [f"component:{component}"]).get(f"component:{component}")


@pytest.mark.main_path
@GROUPINGS
def test_events_become_alarms_entities_metrics_and_alerts(site, feed, alerts, grouping):
    site.configure(grouping(site.chain.settings))
    site.start()
    feed.events([check(f"quiet{number}", 0) for number in range(60)], size=20)
    feed.events([check("web", 0), check("web", 2, output="down", perf_data="time=3s;1;5 size=10B")])
    feed.events([check("web", 1, resource="disk", source_type="resource")])
    site.await_count(63, connector="test")
    opened = open_alarm(site, "web")
    assert opened is not None
    assert (opened.state, opened.status, opened.output) == (2, 1, "down")
    assert [step.type for step in opened.steps] == ["stateinc", "statusinc"]
    # The third alert announces that the disk's alarm has been grouped under the host's.
    eventually(lambda: alerts.kinds("web") == ["opened", "opened", "changed"])
    entity = site.db["entities"].find_one({"_id": "resource:web/disk"})
    assert entity is not None
    assert (entity["parents"], entity["connectors"]) == (["component:web"], ["connector:test/chain"])
    measured = metrics.names(site.db, metrics.MetricQuery(entity_id="component:web")).data
    assert {(metric["_id"]["m"], metric["u"]) for metric in measured} == {("time", "s"), ("size", "B")}
    series = metrics.window(site.db, "component:web", "time", 0, 4e9)
    assert series is not None
    assert series.points[-1][1] == 3.0


@pytest.mark.long
@GROUPINGS
def test_event_counters_balance_from_one_engine_to_the_next(site, feed, grouping):
    # Suppress periodic tasks, because their events would keep changing the counters.
    site.configure(grouping(default_chain(partitions=4, beat_interval=3600)))
    rules.put(site.db, RuleUpdate(FILTER, {"id": "no-noise", "type": "drop", "pattern": {"component": "noise"}}))
    site.start()
    feed.events([check("noise", 2), check("a", 0), check("b", 7), check("c", 1)], size=4)
    feed.send([b"not json"])
    site.await_count(2, connector="test")
    eventually(lambda: site.db["dead_letters"].count_documents({}) == 2)
    order = ["cleaner_events", "event_filter", "context", "alarm", "perfdata", "eventstore"]

    def balanced() -> bool:
        counters = site.counters()
        is_balanced = all(
            tally["in"] == tally["forwarded"] + tally["dropped"] + tally["dead"] for tally in counters.values()
        )
        hops = all(counters[a]["forwarded"] == counters[b]["in"] for a, b in pairwise(order))
        told = counters["cleaner_events"]["dead"] == 2 and counters["event_filter"]["dropped"] == 1
        return is_balanced and hops and told

    eventually(balanced)


@pytest.mark.quick
def test_dead_letters_keep_bytes_reason_and_origin(site, feed):
    site.start()
    feed.send([b"\xff\xfe", b"[]", b'{"event_type": "check", "connector": "c"}'], key="some.key")
    feed.events([check("good", 0), check("bad", "abc"), check("good", 0)], size=3)
    site.await_count(2, connector="test")
    eventually(lambda: site.db["dead_letters"].count_documents({}) == 4)
    letters = {dead_letter["body"]: dead_letter for dead_letter in site.db["dead_letters"].find()}
    assert letters[b"\xff\xfe"]["field"] == "body"
    assert letters[b"\xff\xfe"]["routing_key"] == "some.key"
    assert letters[b"\xff\xfe"]["exchange"] == "canopsis.events"
    assert letters[b"\xff\xfe"]["engine"] == "cleaner_events"
    broken = next(body for body in letters if b'"abc"' in body)
    assert letters[broken]["field"] == "state"
    assert json.loads(broken)["component"] == "bad"
    assert "0" in letters[broken]["reason"]


@pytest.mark.long
def test_alarm_ends_resolved_after_its_delay(site, feed, alerts):
    site.configure(with_options(site.chain.settings, "alarm", resolve_delay=0.5, cancel_resolve_delay=0.5))
    site.start()
    feed.events([check("disk", 2), check("disk", 0)])
    eventually(lambda: site.db["alarms"].count_documents({"component": "disk", "open": False}) == 1)
    alarm = site.db["alarms"].find_one({"component": "disk"})
    assert alarm is not None
    steps = [step["type"] for step in steps_of(site.db, alarm)]
    assert steps == ["stateinc", "statusinc", "statedec", "statusdec", "resolve"]
    eventually(lambda: alerts.kinds("disk") == ["opened", "changed", "resolved"])
    feed.events([check("disk", 1)])
    eventually(lambda: open_alarm(site, "disk") is not None)


@pytest.mark.long
def test_idle_engines_still_publish_their_own_metrics(site):
    site.start()
    for engine in ("cleaner_events", "collectdgw", "alarm", "eventstore"):
        eventually(lambda engine=engine: logged(site.db, resource=f"Engine_{engine}"))
    [*_, last_event] = logged(site.db, resource="Engine_alarm")
    assert {item["metric"] for item in last_event["perf_data_array"]} == set(METRICS)


@pytest.mark.long
def test_collectd_messages_become_metrics(site, feed):
    site.start()
    now = int(time.time())
    lines = [f"PUTVAL h1/cpu-0/cpu-user interval=2.000 {now + at}.000:{1000 + 50 * at}" for at in (-4, -2)]
    feed.send(
        [line.encode() for line in (*lines, f"PUTVAL h1/load/load interval=2.000 {now}.000:0.06:0.05:0.01")],
        COLLECTD,
        "collectd",
    )
    eventually(lambda: logged(site.db, entity_id="resource:h1/load"))
    eventually(lambda: logged(site.db, entity_id="resource:h1/cpu-0"))
    rates = [event["perf_data_array"] for event in logged(site.db, entity_id="resource:h1/cpu-0")]
    assert [item["value"] for items in rates for item in items] == [50.0]
    feed.send([b"PUTVAL broken"], COLLECTD, "collectd")
    eventually(lambda: site.db["dead_letters"].count_documents({"engine": "collectdgw"}) == 1)


@pytest.mark.long
def test_a_message_that_the_broker_dead_letters_is_stored_with_its_reason(site, feed):
    feed.send([b'[{"poison": 1}]'], "", "Engine_event_filter.00")
    link = connect(site.broker.settings(), "refuser")
    channel = link.channel()
    refused: list[int] = []

    def refuse(message: Any):
        channel.basic_reject(message.delivery_info["delivery_tag"], False)
        refused.append(message.delivery_info["delivery_tag"])

    channel.basic_consume("Engine_event_filter.00", callback=refuse)
    eventually(lambda: link.serve(1.0) and refused)
    link.close()
    site.start()
    eventually(lambda: site.db["dead_letters"].count_documents({"engine": "dead_letters"}) == 1)
    dead_letter = site.db["dead_letters"].find_one()
    assert dead_letter is not None
    assert dead_letter["body"] == b'[{"poison": 1}]'
    assert "Engine_event_filter.00" in dead_letter["reason"]
    assert "x-death" in dead_letter["headers"]


@pytest.mark.long
def test_every_event_of_a_multi_megabyte_array_is_stored(site, feed):
    site.start()
    text = "x" * 4000
    feed.events(
        [check(f"big{number % 3}", 0, long_output=text, event_id=f"big-{number}") for number in range(900)], size=900
    )
    site.await_count(900, connector="test")
