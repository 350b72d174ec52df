"""Malformed messages never stop the chain, and each one is accounted for."""

import json
import struct
import time
from pathlib import Path

import pytest

from canopsis.runtime.messages.poison_messages import MAX_CRASHES, SUSPECT_REDELIVERIES
from canopsis.transport.connection import connect
from canopsis.transport.consumer import Consumer
from canopsis.transport.topology import DEAD, EVENTS
from tests.servers.chain.feeding import check
from tests.support.hostile import EXPIRATION, HEADERS, MODE, Raw, long, nested, pair, send, short, with_headers
from tests.support.logged import logged
from tests.support.servers import eventually

pytestmark = pytest.mark.long

CRASHING_PROGRAM = Path(__file__).with_name("crashing_process.py")
GOOD = json.dumps(check("good", 2, event_id="good")).encode()
BAD = json.dumps(check("bad", 7)).encode()

KINDS = {
    "a time long before time": pair(b"timestamp_in_ms", b"l" + struct.pack(">q", -(2**62))),
    "a time beyond the calendar": pair(b"when", b"T" + struct.pack(">Q", 2**63)),
    "a name that is not UTF-8": pair(b"\xff\xfe", b"t\x01"),
    "tables 3,000 deep": pair(b"deep", nested(3000)),
    "a number beyond 64 bits": pair(b"scale", b"D" + struct.pack(">Bi", 255, 1)),
    "a name with a dollar and a dot": pair(b"$where.a", b"F" + long(pair(b"$set", b"t\x01"))),
    "a text that is not UTF-8": pair(b"text", b"S" + long(b"\xff" * 300)),
    "headers as large as a frame": pair(b"large", b"S" + long(b"x" * 120_000)),
}


def count_dead_letters(site) -> int:
    return sum(dead_letter["count"] for dead_letter in site.db["dead_letters"].find({}, {"count": 1}))


def pids(site) -> dict[str, int]:
    assert all(process.is_running() for process in site.chain.processes.values())
    return {name: process.pid for name, process in site.chain.processes.items()}


def redeliver_to_cleaner(site, times):
    for _ in range(times):
        link = connect(site.broker.settings(), "victim")
        consumer = Consumer(link)
        consumer.add("Engine_cleaner_events")
        assert consumer.gather(60, 10)
        link.drop()


def test_malformed_headers_crash_no_engine(site, feed):
    site.start()
    before = pids(site)
    for number, headers in enumerate(KINDS.values()):
        bad = json.dumps(check(f"bad-{number:x}-x", 7)).encode()
        good = json.dumps(check("good", 2, event_id=f"good-{number}")).encode()
        send(site.broker.settings(), EVENTS, [with_headers(bad, headers), with_headers(good, headers)])
    feed.events([check("after", 0, event_id="after")])
    site.await_count(len(KINDS) + 1, connector="test")
    eventually(lambda: count_dead_letters(site) == len(KINDS))
    assert pids(site) == before
    for dead_letter in site.db["dead_letters"].find():
        assert dead_letter["field"] == "state"
        assert dead_letter["headers"]
        assert abs(dead_letter["received"].timestamp() - time.time()) < 600


def test_malformed_headers_in_the_dead_letter_queue_crash_no_engine(site):
    site.start()
    before = pids(site)
    for headers in KINDS.values():
        send(site.broker.settings(), DEAD, [with_headers(GOOD, headers)])
    send(site.broker.settings(), DEAD, [with_headers(GOOD, pair(b"x-death", b"A" + long(b"F" + long(b""))))])
    eventually(lambda: count_dead_letters(site) == len(KINDS) + 1)
    assert pids(site) == before


def test_a_message_that_keeps_crashing_its_process_becomes_a_dead_letter(site, feed):
    events = [check(f"c{number}", 1, event_id=f"e{number}") for number in range(40)]
    feed.events(events[:20])
    feed.send([b"KILLER"])
    feed.events(events[20:])
    site.chain.add("worker")
    mortal = site.chain.add("cleaner", program=CRASHING_PROGRAM)
    deaths = 0

    def put_aside() -> bool:
        nonlocal deaths
        if not mortal.is_running():
            deaths += 1
            mortal.start()
        return site.db["dead_letters"].count_documents({"body": b"KILLER"}) == 1

    eventually(put_aside, 120)
    # One crash shows that the suspects cannot be handled together.
    assert deaths == SUSPECT_REDELIVERIES + 1 + MAX_CRASHES
    letter = site.db["dead_letters"].find_one({"body": b"KILLER"})
    assert letter is not None
    assert "poison message" in letter["reason"]
    assert (letter["engine"], letter["exchange"]) == ("cleaner_events", EVENTS)
    site.await_count(40, connector="test")
    eventually(lambda: site.db["trials"].count_documents({}) == 0)
    assert mortal.is_running()


def test_valid_messages_are_neither_dead_lettered_nor_isolated_after_repeated_process_kills(site, feed):
    feed.events([check(f"c{number}", 1, event_id=f"e{number}") for number in range(60)])
    site.chain.add("worker")
    redeliver_to_cleaner(site, SUSPECT_REDELIVERIES + MAX_CRASHES + 1)
    with site.db["trials"].watch([{"$match": {"operationType": "insert"}}]) as markers:
        site.chain.add("cleaner")
        site.await_count(60, connector="test")
        assert 0 < len(list(iter(markers.try_next, None))) < 30
    assert count_dead_letters(site) == 0
    eventually(lambda: site.db["trials"].count_documents({}) == 0)


def test_a_process_that_was_only_killed_stops_looking_for_a_poison_message(site, feed):
    feed.events([check(name, 1) for name in ("SLOW", *"abcdefghi")])
    redeliver_to_cleaner(site, SUSPECT_REDELIVERIES)
    site.chain.add("worker")
    cleaner = site.chain.add("cleaner", program=CRASHING_PROGRAM)
    eventually(site.db["trials"].find_one)
    cleaner.kill()
    cleaner.start()
    site.await_count(10, connector="test")
    eventually(lambda: site.db["trials"].count_documents({}) == 0)


def test_a_forged_receive_time_header_does_not_affect_event_timestamps(site):
    site.start()
    hours = (24 * 3652, -24 * 3652, 5, -5)
    for number, off in enumerate(hours):
        stamp = pair(b"timestamp_in_ms", b"l" + struct.pack(">q", int((time.time() + off * 3600) * 1000)))
        event = check("forged", 2, event_id=f"forged-{number}")
        del event["timestamp"]
        send(site.broker.settings(), EVENTS, [with_headers(json.dumps(event).encode(), stamp)])
    site.await_count(len(hours), connector="test")
    for logged_event in logged(site.db, connector="test"):
        assert abs(logged_event["timestamp"] - time.time()) < 600


def expiring(body: bytes, key: str, *headers: bytes) -> Raw:
    return Raw(body, {HEADERS: long(b"".join(headers)), MODE: b"\x02", EXPIRATION: short(b"1")}, key)


def test_a_forged_x_death_header_on_an_expiring_message_crashes_no_engine(site, feed):
    forged = [b"F" + long(b""), b"l" + struct.pack(">q", 1), b"S" + long(b"x")] * 3
    for door in ("Engine_cleaner_events", "Engine_collectdgw"):
        for item in forged:
            send(site.broker.settings(), "", [expiring(b"forged", door, pair(b"x-death", b"A" + long(item)))])
    # All queues of a node share one dead-lettering supervisor. Check that it still works for the partition queues.
    send(site.broker.settings(), "", [expiring(b"partition", "Engine_event_filter.00")])
    feed.events([check("after", 0, event_id="after")])
    site.start()
    eventually(lambda: site.db["dead_letters"].count_documents({"body": b"partition"}) == 1)
    site.await_count(1, connector="test")


def test_repeats_of_the_same_bad_value_are_counted_in_one_dead_letter(site, feed):
    lines = [f"PUTVAL h1/cpu-0/cpu-user interval=10 {1_700_000_000 + 10 * n}:bad".encode() for n in range(50)]
    events = [json.dumps(check("loud", 7, timestamp=time.time() - n, output=f"{n}")).encode() for n in range(50)]
    feed.send(lines, "amq.topic", "collectd")
    feed.send(events)
    site.start()
    eventually(lambda: count_dead_letters(site) == 100)
    dead_letters = list(site.db["dead_letters"].find())
    assert sorted((letter["engine"], letter["count"]) for letter in dead_letters) == [
        ("cleaner_events", 50),
        ("collectdgw", 50),
    ]
    assert all(letter["first"] <= letter["last"] == letter["received"] for letter in dead_letters)
