"""Reads the event log of earlier releases, which has one document per event, to move it to ``event_log``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby

import msgspec
from pymongo import DESCENDING

from canopsis.core.event_types import AnyEvent
from canopsis.core.events.event import Event
from canopsis.store.history import segments
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.field_names import unescape_keys
from canopsis.store.mongo.operations import Document, Insert

EVENTS, METRICS = "events", "metrics"

_FIRST_MS, _LAST_MS = -62_135_596_800_000, 253_402_300_800_000
"""The range of ``datetime`` (the years 1 to 9999), in milliseconds since the epoch."""

_NOT_SENT = frozenset({"_id", "received", "trail"})


def newest_events(db: Store, most: int) -> list[Document]:
    """Return the newest events that are still in the legacy collection. Raises StoreError."""
    with store_errors("reading events"):
        return list(db[EVENTS].find().sort("received", DESCENDING).limit(most))


def raw_metrics(db: Store, most: int) -> list[Document]:
    """Return legacy metric documents that have not been moved to hourly documents yet. Raises StoreError."""
    with store_errors("reading metrics"):
        return list(db[METRICS].find().limit(most))


def is_readable(document: Document) -> bool:
    """Return whether a legacy metric document has an entity id, a valid time and values."""
    key, values = document["_id"], document.get("v")
    if not isinstance(key, dict) or not isinstance(values, dict) or not isinstance(key.get("e"), str):
        return False
    moment = key.get("t")
    return isinstance(moment, int) and _FIRST_MS <= moment < _LAST_MS


def read(documents: Sequence[Document]) -> tuple[list[tuple[float, Event]], list[tuple[Document, str]]]:
    """Decode legacy events. Return (arrival time, event) pairs, and the unreadable documents with their errors."""
    readable, unreadable = [], []
    for document in documents:
        fields = {name: value for name, value in document.items() if name not in _NOT_SENT}
        fields |= {"event_id": document["_id"], "extra": unescape_keys(document.get("extra", {}))}
        try:
            event: Event = msgspec.convert(fields, AnyEvent)
            readable.append((document["received"].timestamp(), event))
        except (msgspec.ValidationError, LookupError, AttributeError) as error:
            unreadable.append((document, str(error)))
    return readable, unreadable


def inserts(read: Sequence[tuple[float, Event]]) -> Iterator[Insert]:
    """Yield the inserts that copy legacy events to the event log. They keep their arrival times and get fixed ids."""
    for received, group in groupby(sorted(read, key=lambda pair: pair[0]), key=lambda pair: pair[0]):
        for document in segments.pack([event for _, event in group], {}, received):
            # Their metric values are moved to hourly documents separately.
            yield Insert(document | {"v": b""})
