"""Urgent events pass other entities' events, and never those of their own entity."""

import msgspec

from canopsis.core.decoding.envelope import decode_batch
from canopsis.runtime.messages.read_ahead import ReadAhead, build_urgent_batches
from tests.support.logged import made
from tests.unit.runtime.runtime_fakes import delivery


def message(*event_ids):
    """Return a message of checks. The first letter of an id is the host."""
    return delivery(
        "queue", msgspec.json.encode([made(event_id, 1e9, component=event_id[0]) for event_id in event_ids])
    )


def find_urgent(events):
    return [event.event_id.endswith("-urgent") for event in events]


def ids(messages):
    return [event.event_id for message in messages for event in decode_batch(message.body)]


def pass_storm(read_ahead, waiting):
    splits = read_ahead.split(waiting, find_urgent)
    for emptied in read_ahead.remove(splits):
        waiting.remove(emptied)
    return ids(message for batch in build_urgent_batches(splits) for message in batch)


def test_urgent_events_leave_their_messages_and_the_others_keep_their_order():
    waiting = [message("a1", "x1-urgent", "b1"), message("y1-urgent"), message("c1")]
    assert pass_storm(ReadAhead(), waiting) == ["x1-urgent", "y1-urgent"]
    assert ids(waiting) == ["a1", "b1", "c1"]


def test_the_urgent_events_of_hosts_are_processed_before_those_of_services():
    events = [made("s1-urgent", 1e9, component="a", resource="disk"), made("h1-urgent", 1e9, component="a")]
    splits = ReadAhead().split([delivery("queue", msgspec.json.encode([event])) for event in events], find_urgent)
    assert [ids(batch) for batch in build_urgent_batches(splits)] == [["h1-urgent"], ["s1-urgent"]]


def test_an_urgent_event_waits_until_the_earlier_events_of_its_entity_are_processed():
    read_ahead, waiting = ReadAhead(), [message("a1", "a2-urgent")]
    assert pass_storm(read_ahead, waiting) == []
    waiting.append(message("a3-urgent"))
    assert pass_storm(read_ahead, waiting) == []
    assert pass_storm(read_ahead, [message("a4-urgent")]) == ["a4-urgent"]


def test_an_urgent_event_whose_processing_failed_keeps_its_place():
    read_ahead, waiting = ReadAhead(), [message("x1-urgent")]
    read_ahead.split(waiting, find_urgent)
    waiting.append(message("x2-urgent"))
    assert pass_storm(read_ahead, waiting) == []
    assert ids(waiting) == ["x1-urgent", "x2-urgent"]


def test_nothing_passes_an_unreadable_message():
    waiting = [delivery("queue", b"[{"), message("x2-urgent")]
    assert pass_storm(ReadAhead(), waiting) == []


def test_a_message_is_not_acknowledged_before_an_earlier_one_about_its_entity():
    read_ahead, waiting = ReadAhead(), [message("a1", "x1-urgent"), message("x2-urgent", "y1-urgent")]
    assert pass_storm(read_ahead, waiting) == ["x1-urgent", "x2-urgent", "y1-urgent"]
    waiting.append(message("y2-urgent"))
    assert pass_storm(read_ahead, waiting) == ["y2-urgent"]
    assert (len(waiting), ids(waiting)) == (3, ["a1"])

    later = [message("x3-urgent")]
    assert (pass_storm(read_ahead, later), later) == (["x3-urgent"], [])


def test_the_regroups_of_a_growing_group_do_not_use_up_the_prefetch_count():
    def regroup(event_id):
        return made(event_id, 1e9, component="x", event_type="regroup")

    first = delivery("queue", msgspec.json.encode([made("a1", 1e9, component="a"), regroup("x1-urgent")]))
    waiting = [first, delivery("queue", msgspec.json.encode([regroup("x2-urgent")]))]
    assert pass_storm(ReadAhead(), waiting) == ["x1-urgent", "x2-urgent"]
    assert waiting == [first]
