"""Searches the event log by entity, time and content.

Only entity and hour are indexed. Other searches scan the segments (compressed batches of events) under a time limit,
and a page that is cut short by the limit includes a cursor to continue from.
"""

import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from math import inf, nextafter
from typing import Annotated, Any, NamedTuple

import bson
import msgspec
from pymongo import ASCENDING, DESCENDING

from canopsis.core import subject
from canopsis.core.decoding.envelope import Decision
from canopsis.core.entities.entity import id_of
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.events.event import Event
from canopsis.core.events.perfdata import PerfData
from canopsis.core.matching import pattern
from canopsis.core.matching.pattern import Matcher
from canopsis.core.matching.search import name_pattern
from canopsis.core.parameters import moment, several, terms, words
from canopsis.errors import InputError
from canopsis.store.entities import members
from canopsis.store.filters import SubjectQuery
from canopsis.store.history import event_log, segments
from canopsis.store.history.event_log import COLLECTION, show_event
from canopsis.store.history.segments import RawGroup
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import MAX_LIMIT, PAGE_BYTES, Listing, Page, build_filter, check_paging, window

_LIST = Listing(
    COLLECTION,
    {"received": "received", "timestamp": "timestamp"},
    "-received",
    note="Default: last received first, or latest timestamp first for one entity. Sorting by timestamp works for "
    "one entity; other lists keep the order of receipt.",
    by_key=True,
    entity="entity_id",
)
_TYPES = tuple(name for name, declared in EVENT_TYPES.items() if declared.kept)
_WITH_STATE = tuple(name for name, declared in EVENT_TYPES.items() if "state" in declared.struct.__struct_fields__)
_SEARCHED = (*subject.ENTITY_NAMES, "output")
_MAX_CLOCK_SKEW = 300.0
_ID_PRECISION = 0.005
"""Seconds by which the order of segment ids can differ from the order of arrival.

An id has only milliseconds, followed by a hash. The parts of a large batch can also reach into the next millisecond.
"""

_SEGMENTS_PER_QUERY = 8
_HOURS_PER_QUERY = 200
UNRESUMABLE_SEARCH_SECONDS = 20.0
"""The time limit of a search for a client that cannot ask for the next page."""

SEARCH_SECONDS = 1.0
"""The time limit for one page of a search. The page then returns the results so far, with a cursor."""

FIRST_MATCH_FACTOR = 10
"""A search that has no match yet runs this many times longer, because an empty page looks like the end."""


class StoredEvent(msgspec.Struct, kw_only=True):
    """A stored event, normalised and without its empty fields. Each type has additional fields."""

    id: str = msgspec.field(name="_id")
    event_type: str
    entity_id: str
    connector: str
    connector_name: str = ""
    component: str
    resource: str | None = None
    source_type: str = "component"
    timestamp: float
    received: datetime
    state: int | None = None
    state_type: int | None = None
    output: str = ""
    long_output: str = ""
    author: str = ""
    tags: list[str] = msgspec.field(default_factory=list)
    perf_data_array: list[PerfData] = msgspec.field(default_factory=list)
    extra: dict[str, Any] = msgspec.field(default_factory=dict)
    warnings: list[str] = msgspec.field(default_factory=list)
    sent_timestamp: float | None = None
    outcome: str | None = None
    trail: list[Decision] = msgspec.field(default_factory=list)


class EventQuery(SubjectQuery, frozen=True):
    """Filters for the list of events. ``since`` and ``until`` are Unix times that limit the event's timestamp."""

    LIST = _LIST

    event_type: Annotated[Sequence[str] | None, several("Only these types.", _TYPES)] = None
    search: Annotated[str, words("Words to find in the component, the resource or the output.")] = ""
    excluded: Annotated[
        Sequence[EventQuery],
        terms("Exclude events that match this word, or this name and value (`state:ok`)."),
    ] = msgspec.field(name="not", default=())
    since: Annotated[float | None, moment("Only events of this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only events before this time.")] = msgspec.field(name="to", default=None)


def listing(db: Store, query: EventQuery) -> Page:
    """Return a page of events, most recently received first by default. Raises InputError, StoreError.

    The page's ``total`` counts only the matches seen so far. It is ``exact`` if there are no more.
    """
    paging = query.paging
    check_paging(paging)
    if paging.skip:
        return _page_at_offset(db, query)
    entity = query.entity_id
    names = query.component or "*", query.resource or "*"
    if entity is None and "*" not in "".join(names):
        entity = id_of(*names)
    order = paging.sort or ("-timestamp" if query.entity_id else "-received")
    scan = _Scan(query, entity, order.startswith("-"), _parse_cursor(paging.after))
    matches = _matcher(db, query)
    with store_errors("reading events"):
        if order.endswith("received") or entity is None:
            return _page(_as_received(db, scan), scan, matches)
        return _page(_of_entity(db, scan), scan, matches)


def _page_at_offset(db: Store, query: EventQuery) -> Page:
    """Return a page at a numeric offset, by reading and discarding all the events before it."""
    paging = query.paging
    left, after = paging.skip, paging.after
    while left > 0:
        before = replace(paging, skip=0, limit=min(left, MAX_LIMIT), after=after)
        page = listing(db, msgspec.structs.replace(query, paging=before))
        left -= len(page.data)
        if page.next is None:
            return replace(page, data=[])
        after = str(page.next)
    return listing(db, msgspec.structs.replace(query, paging=replace(paging, skip=0, after=after)))


class _Cursor(NamedTuple):
    """A pagination cursor just after one event. Without ``event_id``, it is after all events at ``time``."""

    time: float
    event_id: str = ""

    def text(self) -> str:
        """Serialise the cursor for the ``after`` query parameter."""
        return f"{self.time!r}/{self.event_id}"


class _Candidate(NamedTuple):
    """A logged event to test against the query, with its pagination cursor and the batch that it arrived in."""

    event: Event
    cursor: _Cursor
    group: RawGroup


@dataclass(slots=True)
class _Scan:
    """The parameters of one scan of the event log: the query, the direction and the cursor to start after."""

    query: EventQuery
    entity: str | None
    newest_first: bool
    after: _Cursor | None

    def needle(self) -> bytes:
        """Return bytes that the JSON of every matching event contains, to skip the others without decoding."""
        names = subject.names_of(self.query) | {"entity_id": self.entity}
        exact = (segments.needle(name, value) for name, value in names.items() if value and "*" not in value)
        return max(exact, key=len, default=b"")

    def condition(self) -> Document:
        """Return the MongoDB filter for the event log documents that may contain matching events."""
        query, condition = self.query, Document()
        if query.since is not None:
            condition["t1"] = {"$gte": query.since}
        if query.until is not None:
            condition["t0"] = {"$lt": query.until}
        if query.event_type is not None:
            condition["types"] = {"$in": list(query.event_type)}
        if query.state is not None:
            condition["states"] = {"$in": list(query.state)}
        return condition

    def is_before(self, moment: float) -> bool:
        """Return whether earlier pages have already covered all events with this time."""
        after = self.after
        if after is None or (moment == after.time and after.event_id):
            return False
        return moment >= after.time if self.newest_first else moment <= after.time

    def rest(self, candidates: Iterable[_Candidate]) -> Iterator[_Candidate]:
        """Yield the candidates that follow the pagination cursor. They must be sorted in scan order."""
        skipping = self.after is not None
        for candidate in candidates:
            if skipping and self.after is not None and candidate.cursor.time == self.after.time:
                skipping = candidate.cursor.event_id != self.after.event_id
                continue
            skipping = False
            yield candidate


def _matcher(db: Store, query: EventQuery) -> Matcher:
    """Return a predicate that applies the query's filters and scope to an event. Raises InputError, StoreError."""
    matches, scope = pattern.compile(_pattern(query)), members.narrow_scope(db, query).within
    excluded = [_matcher(db, exclusion) for exclusion in query.excluded]
    if scope is None and not excluded:
        return matches
    return lambda event: (
        matches(event)
        and (scope is None or scope.holds(event.entity_id))
        and not any(exclusion(event) for exclusion in excluded)
    )


def _pattern(query: EventQuery) -> Document:
    types = query.event_type
    if query.state is not None:
        # For other event types, the pattern would match a ``state`` among their extra fields.
        types = [name for name in _WITH_STATE if types is None or name in types]
    conditions = query.pattern(query.search, _SEARCHED) | name_pattern(
        {"entity_id": query.entity_id}, literal=query.literal
    )
    conditions |= build_filter(event_type=types, timestamp=window(query.since, query.until or None))
    if query.resource and not query.resource.strip("*") and not query.literal:
        # Saved views rely on it: here ``resource:*`` also finds the events without a resource.
        del conditions["resource"]
    return conditions


def _parse_cursor(text: str) -> _Cursor | None:
    if not text:
        return None
    moment, _, event_id = text.partition("/")
    try:
        return _Cursor(float(moment), event_id)
    except ValueError:
        allowed = "the value of next from a page of this list"
        problem = "{value} is not a cursor of this list"
        advice = "Pass the value of 'next' from the previous page"
        raise InputError("after", text, allowed, problem=problem, advice=advice) from None


def _page(candidates: Iterator[_Candidate | _Cursor], scan: _Scan, matches: Matcher) -> Page:
    """Collect the matching events into a page, until the size or time limit. A limit of 0 only counts them.

    Between events, ``candidates`` yields pagination cursors: points at which the search can stop and later resume.
    """
    limit = scan.query.paging.limit
    data: list[Document] = []
    seconds = SEARCH_SECONDS if scan.query.paging.can_resume else UNRESUMABLE_SEARCH_SECONDS
    seconds_without_match = max(seconds, FIRST_MATCH_FACTOR * SEARCH_SECONDS)
    started, size, count, last = time.monotonic(), 0, 0, scan.after
    for candidate in candidates:
        if isinstance(candidate, _Cursor):
            is_full = 0 < limit <= count
            is_out_of_time = time.monotonic() - started > (seconds if count else seconds_without_match)
            if is_out_of_time or is_full:
                # Finding out whether more events match could take long.
                return Page(count, data, exact=False, next=candidate.text())
            last = candidate
        elif matches(candidate.event):
            count += 1
            if not limit:
                continue
            document = show_event(candidate.event, candidate.group)
            size += len(bson.encode(document))
            if count > limit or (data and size > PAGE_BYTES):
                return Page(count, data, exact=False, next=None if last is None else last.text())
            data.append(document)
            last = candidate.cursor
    return Page(count, data, exact=scan.after is None)


def _as_received(db: Store, scan: _Scan) -> Iterator[_Candidate | _Cursor]:
    """Yield logged events by arrival time, in the scan's direction, and a pagination cursor after each such time."""
    scan.query.paging.weigh(segments.MAX_SEGMENT_BYTES)
    needle = scan.needle()
    for received, groups in _batches_by_time(db, scan):
        if not scan.is_before(received):
            yield from scan.rest(candidate for group in groups for candidate in _of_group(group, scan, needle))
            yield _Cursor(received)


def _batches_by_time(db: Store, scan: _Scan) -> Iterator[tuple[float, list[RawGroup]]]:
    """Yield each arrival time once, in the scan's direction, with the batches that were received at that time."""
    condition = scan.condition() | _segment_bounds(db, scan)
    direction = DESCENDING if scan.newest_first else ASCENDING
    pending: dict[float, list[RawGroup]] = {}
    for segment in db[COLLECTION].find(condition, {"z": 1}, batch_size=8).sort("_id", direction):
        for group in segments.raw_groups(segment)[::direction]:
            pending.setdefault(group.received, []).append(group)
        reached = segments.received_at(segment["_id"])
        # A time is complete once no later segment can have a batch that belongs before it.
        complete = [received for received in pending if direction * (reached - received) > _ID_PRECISION]
        for received in sorted(complete, reverse=scan.newest_first):
            yield received, pending.pop(received)
    for received in sorted(pending, reverse=scan.newest_first):
        yield received, pending[received]


def _of_group(group: RawGroup, scan: _Scan, needle: bytes) -> Iterator[_Candidate]:
    is_begun = scan.after is not None and scan.after.time == group.received
    events = [*segments.events(group, b"" if is_begun else needle)]
    for event in reversed(events) if scan.newest_first else events:
        yield _Candidate(event, _Cursor(group.received, event.event_id), group)


def _segment_bounds(db: Store, scan: _Scan) -> Document:
    """Return the ``_id`` range of the event log that a search must read, given its pagination cursor and ``since``."""
    bounds: Document = {}
    after, since = scan.after, scan.query.since
    if after is not None and not scan.newest_first:
        bounds["$gte"] = segments.position(after.time - _ID_PRECISION)
    elif after is not None:
        # A merged segment takes the id of its last part, so the first segment beyond the cursor may still contain it.
        beyond = {"_id": {"$gte": segments.position(after.time + _ID_PRECISION)}}
        segment = db[COLLECTION].find_one(beyond, ["_id"], sort=[("_id", 1)])
        bounds |= {} if segment is None else {"$lte": segment["_id"]}
    if since is not None:
        # Events with a future timestamp are rejected, so none is received before its own time.
        bounds["$gte"] = max(bounds.get("$gte", 0), segments.position(max(0.0, since - _MAX_CLOCK_SKEW)))
    return {"_id": bounds} if bounds else {}


def _of_entity(db: Store, scan: _Scan) -> Iterator[_Candidate | _Cursor]:
    """Yield the events of an entity by their timestamp, hour by hour."""
    scan.query.paging.weigh(_SEGMENTS_PER_QUERY * segments.MAX_SEGMENT_BYTES)
    for part in _hour_ranges(db, scan):
        there = _hours_with_events(db, scan.entity or "", part)
        for hour in (listed_hour for listed_hour in part if listed_hour in there):
            yield from scan.rest(
                candidate for candidate in _of_hour(db, scan, hour) if not scan.is_before(candidate.cursor.time)
            )
            yield _end_of(hour, scan)
        yield _end_of(part[-1], scan)


def _end_of(hour: int, scan: _Scan) -> _Cursor:
    """Return the pagination cursor that resumes a search after all events of ``hour`` (hours since the epoch)."""
    first, end = float(hour * segments.HOUR), float((hour + 1) * segments.HOUR)
    return _Cursor(first if scan.newest_first else nextafter(end, first))


def _hour_ranges(db: Store, scan: _Scan) -> Iterator[range]:
    """Yield the ranges of hours since the epoch that a search still has to read, skipping gaps in the event log."""
    query, after = scan.query, scan.after
    low, high = query.since or 0.0, query.until or inf
    if after is not None:
        # A cursor without an event id has finished its timestamp, and possibly its hour.
        towards = (-inf if scan.newest_first else inf) if not after.event_id else after.time
        moment = nextafter(after.time, towards)
        low, high = (low, moment) if scan.newest_first else (moment, high)
    hours = event_log.hours(db, low, high)
    left = hours[::-1] if scan.newest_first else hours
    while left := event_log.without_gap(db, left):
        yield left[:_HOURS_PER_QUERY]
        left = left[_HOURS_PER_QUERY:]


def _hours_with_events(db: Store, entity: str, hours: Sequence[int]) -> set[int]:
    keys = [{"h": hour, "k": segments.entity_keys(hour, entity)} for hour in hours]
    one: list[Document] = [{"$limit": 1}, {"$project": {"_id": 1}}]
    joined = {"from": COLLECTION, "localField": "k", "foreignField": "entities", "pipeline": one, "as": "any"}
    stages: list[Document] = [{"$documents": keys}, {"$lookup": joined}, {"$match": {"any": {"$ne": []}}}]
    return {row["h"] for row in db.aggregate(stages)}


def _of_hour(db: Store, scan: _Scan, hour: int) -> Iterator[_Candidate]:
    """Yield an entity's events of one hour in timestamp order, reading log documents only as they are needed."""
    entity = scan.entity or ""
    condition = scan.condition() | {"entities": {"$in": segments.entity_keys(hour, entity)}}
    spans = [*db[COLLECTION].find(condition, {"t0": 1, "t1": 1})]
    spans.sort(key=lambda span: span["t1"] if scan.newest_first else -span["t0"], reverse=True)
    ready: list[tuple[float, int, int, _Candidate]] = []
    for begin in range(0, len(spans), _SEGMENTS_PER_QUERY):
        ids = [span["_id"] for span in spans[begin : begin + _SEGMENTS_PER_QUERY]]
        for segment in db[COLLECTION].find({"_id": {"$in": ids}}, {"z": 1}):
            ready += _of_segment(segment, entity, hour)
        ready.sort(key=lambda entry: entry[:3], reverse=not scan.newest_first)
        following = spans[begin + _SEGMENTS_PER_QUERY :]
        while ready and (not following or _is_next(ready[-1][0], following[0], scan)):
            yield ready.pop()[3]


def _is_next(moment: float, following: Document, scan: _Scan) -> bool:
    return bool(moment > following["t1"] if scan.newest_first else moment < following["t0"])


def _of_segment(segment: Document, entity: str, hour: int) -> Iterator[tuple[float, int, int, _Candidate]]:
    needle = segments.needle("entity_id", entity)
    logged = ((event, group) for group in segments.raw_groups(segment) for event in segments.events(group, needle))
    # ``place`` runs on across batches, so that events with equal timestamps keep their order when segments are merged.
    for place, (event, group) in enumerate(logged):
        if event.entity_id == entity and segments.hour_of(event.timestamp) == hour:
            cursor = _Cursor(event.timestamp, event.event_id)
            yield event.timestamp, segment["_id"], place, _Candidate(event, cursor, group)
