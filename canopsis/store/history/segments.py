"""Encodes segments: documents of the event log that hold a compressed batch of events with its search keys.

Fields:
    n, t0, t1, at: The number of events, their first and last timestamp, and when the last one was received.
    ids, entities: The index keys of the event ids (``id_key``) and of the entities (``entity_keys``). An event with a
        derived id also has the key of the id that it reused.
    types, states: The event types and states that occur.
    z, v: The compressed events and metric values. After small segments are merged, ``z`` has several batches.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from compression import zstd
from datetime import UTC, datetime
from functools import lru_cache
from math import inf
from typing import Any

import msgspec

from canopsis.base.hashing import blake2b
from canopsis.core.decoding.envelope import Decision
from canopsis.core.event_types import AnyEvent
from canopsis.core.events.duplicates import ids_of
from canopsis.core.events.event import Event, event_type
from canopsis.core.events.slow_clocks import source_time
from canopsis.core.events.timestamps import time_in
from canopsis.store.mongo.operations import Document

MAX_SEGMENT_EVENTS = 1000
MAX_SEGMENT_BYTES = 1 << 20
"""The limits of a segment, in events and uncompressed bytes. A single large event may exceed the size."""

HOUR = 3600
RANDOM_BITS = 21
"""The low bits of a segment id. The high bits are milliseconds since the epoch, so ids sort by arrival time."""

_HASH_BITS = 43
"""The bits of an index key that follow its hour."""

_TAIL_BITS = 21
"""The hash bits in the key of a time-based event id. The 22 bits above them are milliseconds into the hour."""

_SLOT_BITS = 4
_ENTITY_BITS = _HASH_BITS - _SLOT_BITS
"""The hash bits in an entity key. The bits above them are the five-minute slot (from 1), or 0 for the full hour."""

_SLOT_SECONDS = 300
_SLOTS_PER_HOUR = HOUR // _SLOT_SECONDS

_LAST_HOUR = (1 << 20) - 1
_ZSTD_LEVEL = 1
_RESEND_WINDOW = 600.0

_CACHED_IDS = 8192
"""The keys of an event are needed twice in one batch: to search for a duplicate, and to store it."""

Value = tuple[int, float]
"""A metric point: milliseconds since the epoch, and the value."""


class Group(msgspec.Struct, omit_defaults=True):
    """A batch of events that were received together.

    Attributes:
        received: The Unix time of their arrival.
        trail: What each engine did with an event, such as which rules matched, by event id.
    """

    received: float
    events: list[AnyEvent]
    trail: dict[str, list[Decision]] = {}


def entity_keys(hour: int, entity_id: str) -> list[int]:
    """Return an entity's index keys for an hour since the epoch: one for the hour, and one per five-minute slot.

    New segments use the slot keys, so that inserts touch only the end of the index. Merged segments use the hour's key,
    which needs fewer entries. Keys are hashes and can collide, so readers must also compare the entity id.
    """
    own = hour << _HASH_BITS | _hash(entity_id, _ENTITY_BITS)
    return [own | part << _ENTITY_BITS for part in range(_SLOTS_PER_HOUR + 1)]


def _slot_key(moment: float) -> int:
    """Return the high bits of an entity's index key: the hour and the five-minute slot of a Unix time."""
    return hour_of(moment) << _HASH_BITS | int(moment % HOUR // _SLOT_SECONDS + 1) << _ENTITY_BITS


def _key_of_hour(key: int) -> int:
    """Convert an entity's index key for a five-minute slot into its key for the full hour."""
    return key & ~(((1 << _SLOT_BITS) - 1) << _ENTITY_BITS)


def _hash(text: str, bits: int) -> int:
    digest = blake2b(text.encode(errors="surrogatepass"), digest_size=8).digest()
    return int.from_bytes(digest, "big") >> 64 - bits


def id_key(hour: int, event_id: str) -> int:
    """Return the integer under which an event id is indexed. ``hour``, counted from the epoch, is in its high bits.

    Keys of UUIDv7 ids sort by time, so that a batch of inserts touches only the last pages of the index.
    """
    return hour << _HASH_BITS | _id_bits(event_id, time_in(event_id))


def _id_bits(event_id: str, time_in_id: float | None) -> int:
    """Return the low bits of an event id's index key: the id's time within the hour, if it has one, and a hash."""
    hashed = _hash(event_id, _HASH_BITS)
    if time_in_id is None:
        return hashed
    within = round(time_in_id * 1000) % (HOUR * 1000)
    return within << _TAIL_BITS | hashed & (1 << _TAIL_BITS) - 1


def hour_of(moment: float) -> int:
    """Return the number of the hour since the epoch that contains a Unix time."""
    if moment <= 0:
        return 0
    return int(moment // HOUR) if moment < _LAST_HOUR * HOUR else _LAST_HOUR


def first_key(hour: int) -> int:
    """Return the lowest event log index key of an hour since the epoch. Keys have the hour in their high bits."""
    return hour << _HASH_BITS


def hour_in(key: int) -> int:
    """Extract the hour since the epoch from the high bits of an event log index key."""
    return key >> _HASH_BITS


@lru_cache(_CACHED_IDS)
def id_keys(event_id: str, timestamp: float) -> tuple[int, ...]:
    """Return the index keys under which an event may be logged. A new event is stored under the first.

    A key begins with an hour. If the id contains a time, that decides the hour. Otherwise ``timestamp`` does, and early
    in an hour the previous hour is included too, because a source may have resent the event with a newer timestamp.
    """
    time_in_id = time_in(event_id)
    hour = hour_of(timestamp if time_in_id is None else time_in_id)
    key = hour << _HASH_BITS | _id_bits(event_id, time_in_id)
    is_early_in_hour = time_in_id is None and hour > 0 and timestamp % HOUR < _RESEND_WINDOW
    return (key, key - first_key(1)) if is_early_in_hour else (key,)


def position(received: float, low: int = 0) -> int:
    """Return the event log document id for an arrival time. ``low`` distinguishes ids of the same millisecond."""
    return int(received * 1000) << RANDOM_BITS | low


def received_at(segment_id: int) -> float:
    """Return the Unix time at which the last event in an event log document was received."""
    return (segment_id >> RANDOM_BITS) / 1000


def pack(events: Sequence[Event], trail: Mapping[str, Sequence[Decision]], received: float) -> list[Document]:
    """Encode a batch of events as one or more compressed event log documents (segments), in order."""
    if not events:
        return []
    # Two instances that write in the same millisecond have different events, so their hashes differ.
    first = position(received, _hash(events[0].event_id, _HASH_BITS) & (1 << RANDOM_BITS) - 1)
    parts = _split_to_fit(events)
    # Each part gets a distinct arrival time, which pagination uses as its cursor.
    times = [received + place / 1e6 for place in range(len(parts))]
    return [
        _document(first + place, part, _payload(part, trail, moment), moment)
        for place, (part, moment) in enumerate(zip(parts, times, strict=True))
    ]


def _split_to_fit(events: Sequence[Event]) -> list[Sequence[Event]]:
    if len(events) > 1 and (len(events) > MAX_SEGMENT_EVENTS or sum(map(_estimated_size, events)) > MAX_SEGMENT_BYTES):
        middle = len(events) // 2
        return _split_to_fit(events[:middle]) + _split_to_fit(events[middle:])
    return [events]


def _estimated_size(event: Event) -> int:
    """Estimate the size of an event in bytes, from the fields that can be large."""
    large = len(event.output) + len(event.long_output) + 50 * len(event.perf_data_array)
    return large + (len(_JSON.encode(event.extra)) if event.extra else 0)


def _payload(events: Sequence[Event], trail: Mapping[str, Sequence[Decision]], received: float) -> bytes:
    known = {event.event_id: [*trail[event.event_id]] for event in events if event.event_id in trail} if trail else {}
    return _JSON.encode([Group(received, [*events], known)])


def _document(segment_id: int, events: Sequence[Event], payload: bytes, received: float) -> Document:
    times = [event.timestamp for event in events]
    entities = {(event.timestamp // _SLOT_SECONDS, event.entity_id) for event in events}
    slot_keys = {slot: _slot_key(slot * _SLOT_SECONDS) for slot in dict(entities)}
    id_index = [id_keys(event.event_id, event.timestamp)[0] for event in events]
    # A duplicate is looked up as its source sent it. Canopsis changes no event without a warning.
    as_sent = {id_keys(name, source_time(event))[0] for event in events if event.warnings for name in ids_of(event)}
    return {
        "_id": segment_id,
        "n": len(events),
        "t0": min(times),
        "t1": max(times),
        "at": datetime.fromtimestamp(received, UTC),
        "ids": id_index + sorted(as_sent.difference(id_index)),
        "entities": [slot_keys[slot] | _hash(entity, _ENTITY_BITS) for slot, entity in entities],
        "types": sorted(map(event_type, {type(event): event for event in events}.values())),
        "states": sorted({getattr(event, "state", None) for event in events} - {None}),
        "z": compress(payload),
        "v": _packed_values(events),
    }


def _packed_values(events: Sequence[Event]) -> bytes:
    values: dict[str, dict[str, list[Value]]] = {}
    for event in events:
        if event.perf_data_array:
            moment = int(event.timestamp * 1000)
            own = values.setdefault(event.entity_id, {})
            for item in event.perf_data_array:
                own.setdefault(item.metric, []).append((moment, item.value))
    return compress(_MSGPACK.encode(values)) if values else b""


def groups(segment: Mapping[str, Any]) -> list[Group]:
    """Decode an event log document into its batches of events, oldest first."""
    return _GROUPS.decode(decompress(segment["z"]))


def raw_groups(segment: Mapping[str, Any]) -> list[RawGroup]:
    """Decode an event log document into its batches of events, oldest first, leaving each event as raw JSON."""
    return _RAW_GROUPS.decode(decompress(segment["z"]))


def events(group: RawGroup, needle: bytes = b"") -> Iterator[Event]:
    """Decode and yield only the events of a batch whose JSON contains ``needle``, oldest first."""
    if not needle:
        yield from map(_EVENT.decode, group.events)
        return
    # msgspec's JSON contains no newlines, so one search over the joined events is enough.
    lines = b"\n".join([*group.events, b""])
    offset = lines.find(needle)
    while offset >= 0:
        end = lines.index(b"\n", offset)
        yield _EVENT.decode(lines[lines.rfind(b"\n", 0, offset) + 1 : end])
        offset = lines.find(needle, end)


def events_after(segment: Mapping[str, Any], since: Mapping[str, float]) -> Iterator[Event]:
    """Decode and yield only the events that are later than their entity's time in ``since``."""
    for raw in (raw for group in raw_groups(segment) for raw in group.events):
        head = _HEAD.decode(raw)
        if head.timestamp > since.get(head.entity_id, inf):
            yield _EVENT.decode(raw)


def needle(name: str, value: str) -> bytes:
    """Return the bytes that appear in the JSON of every event whose field ``name`` equals ``value``."""
    return b'"%s":%s' % (name.encode(), _JSON.encode(value))


def heads(segment: Mapping[str, Any]) -> Iterator[Head]:
    """Yield the type, ids and time of each event in an event log document, oldest first, without fully decoding it."""
    for group in head_groups(segment):
        yield from group.events


def head_groups(segment: Mapping[str, Any]) -> list[HeadGroup]:
    return _HEADS.decode(decompress(segment["z"]))


def values(segment: Mapping[str, Any], entity_id: str, metric: str) -> list[Value]:
    """Return the points of one entity's metric in an event log document, in order of arrival."""
    if not segment["v"]:
        return []
    packed = _BY_ENTITY.decode(decompress(segment["v"])).get(entity_id)
    return [] if packed is None else _BY_METRIC.decode(packed).get(metric, [])


def packed_values(segment: Mapping[str, Any]) -> dict[str, bytes]:
    """Return an event log document's encoded metric values, keyed by entity id. ``series_of`` decodes them."""
    by_entity = _BY_ENTITY.decode(decompress(segment["v"])) if segment["v"] else {}
    return {entity: bytes(packed) for entity, packed in by_entity.items()}


def series_of(packed: Iterable[bytes]) -> dict[str, list[Value]]:
    """Decode and concatenate one entity's metric values from several event log documents, keyed by metric name."""
    series: dict[str, list[Value]] = {}
    for part in packed:
        for metric, points in _BY_METRIC.decode(part).items():
            series.setdefault(metric, []).extend(points)
    return series


def merge_documents(parts: Sequence[Mapping[str, Any]], *, values: bool = True) -> Document:
    """Merge consecutive event log documents into one.

    Pass ``values=False`` to drop their metric values, if these have already been copied to the metrics collection.
    """
    payload = b"[" + b",".join(decompress(part["z"])[1:-1] for part in parts) + b"]"
    packed: dict[str, list[bytes]] = {}
    for part in parts:
        for entity, own in packed_values(part).items():
            packed.setdefault(entity, []).append(own)
    together = {entity: series_of(own) for entity, own in packed.items()} if values else {}
    return {
        "_id": parts[-1]["_id"],
        "n": sum(part["n"] for part in parts),
        "t0": min(part["t0"] for part in parts),
        "t1": max(part["t1"] for part in parts),
        "at": max(part["at"] for part in parts),
        "ids": [event_id for part in parts for event_id in part["ids"]],
        "entities": _union(map(_key_of_hour, part["entities"]) for part in parts),
        "types": _union(part["types"] for part in parts),
        "states": _union(part["states"] for part in parts),
        "z": compress(payload),
        "v": compress(_MSGPACK.encode(together)) if together else b"",
    }


def without_entities(segment: Mapping[str, Any], entity_ids: Collection[str]) -> Document | None:
    """Return an event log document without the events of these entities, or None if no event is left."""
    kept: list[Group] = []
    for group in groups(segment):
        if events := [event for event in group.events if event.entity_id not in entity_ids]:
            trail = {event.event_id: group.trail[event.event_id] for event in events if event.event_id in group.trail}
            kept.append(Group(group.received, events, trail))
    if not kept:
        return None
    left = [event for group in kept for event in group.events]
    document = _document(segment["_id"], left, _JSON.encode(kept), kept[-1].received)
    # An empty ``v`` means that the metric values were moved to the hourly collection. Do not rebuild them here.
    return document if segment["v"] else document | {"v": b""}


def _union(lists: Iterable[Iterable[Any]]) -> list[Any]:
    return sorted({value for values in lists for value in values})


def compress(data: bytes) -> bytes:
    return zstd.compress(data, _ZSTD_LEVEL)


def decompress(data: bytes) -> bytes:
    return zstd.decompress(data)


class RawGroup(msgspec.Struct):
    """A batch of events that were received together, with each event left as raw JSON."""

    received: float
    events: list[msgspec.Raw]
    trail: dict[str, list[Decision]] = {}


class Head(msgspec.Struct):
    """The key fields of a logged event: its type, ids and time, and a check's state or an action's outcome."""

    event_type: str
    entity_id: str
    event_id: str
    timestamp: float
    outcome: str = ""
    state: Any = 0
    """Not ``int``: an event type of an extension may have a ``state`` of another type."""
    late: Any = False
    """Whether a check arrived after a newer one. Not ``bool``, for the same reason."""
    connector: str = ""
    alert_fingerprint: Any = ""
    alert_starts: Any = None
    alert_team: Any = ""
    sent_timestamp: float | None = None


class HeadGroup(msgspec.Struct):
    """A batch of logged events, of which only a few fields, such as the type, ids and time, are decoded."""

    received: float
    events: list[Head]


_JSON = msgspec.json.Encoder()
_MSGPACK = msgspec.msgpack.Encoder()
_GROUPS = msgspec.json.Decoder(list[Group])
_RAW_GROUPS = msgspec.json.Decoder(list[RawGroup])
_EVENT = msgspec.json.Decoder(AnyEvent)
_HEAD = msgspec.json.Decoder(Head)
_HEADS = msgspec.json.Decoder(list[HeadGroup])
_BY_ENTITY = msgspec.msgpack.Decoder(dict[str, msgspec.Raw])
_BY_METRIC = msgspec.msgpack.Decoder(dict[str, list[Value]])
