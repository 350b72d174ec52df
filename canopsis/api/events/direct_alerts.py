"""Converts the alerts that Prometheus posts directly, and reuses the result for their repeats.

A repeat differs from the last report only in its end. Its event is the cached JSON with a new id and new times, so
nothing else depends on this cache, and the sender's permissions and the event filters apply to it as to any other.
"""

from math import inf
from typing import Any, NamedTuple, TypeGuard

from msgspec import structs

from canopsis.api.backend.interfaces import Backend
from canopsis.api.events.intake import MAX_EVENTS, ValidEvent
from canopsis.core.decoding.normalise import normalise
from canopsis.core.event_types.check import ENDED_AT, Check
from canopsis.core.events import json_body
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.rules.rule_set import RuleSet
from canopsis.errors import InvalidEvent
from canopsis.sources.conversion import SourceQuery, convert_payload
from canopsis.sources.webhook import Raw
from canopsis.sources.webhooks import alertmanager

MAX_CACHED_BYTES = 384 << 20
"""Enough for 100,000 alerts from two replicas. A smaller site uses only what its alerts need."""

CACHE_SECONDS = 900.0
"""The cache is cleared this often, to drop the alerts that have ended."""

_MAX_CACHED_ALERT = 16 << 10
_ENTRY_OVERHEAD = 900
"""The approximate bytes of a cache entry, besides the JSON of its event."""

_TAIL = b',"%b":%%b},"alert_ends":%%b,"timestamp":%%b,"event_id":"%%b"}' % ENDED_AT.encode()
_NO_RULES = RuleSet[Any, Any]()


class _Conversion(NamedTuple):
    """The last conversion of a firing alert.

    Attributes:
        content: A hash of the alert without its end.
        names: The validated event, without its texts.
        head: The event's JSON up to its times and its id, which ``_TAIL`` adds.
    """

    content: int
    names: Check
    head: bytes

    @property
    def size(self) -> int:
        return len(self.head) + _ENTRY_OVERHEAD

    def build_event(self, event_id: str, *, now: float, ends: float) -> ValidEvent:
        end = b"%r" % ends
        return ValidEvent(self.names, event_id, self.head + _TAIL % (end, end, b"%r" % now, event_id.encode()))


class _ConversionCache:
    """Conversions by a hash of their sender and labels. Threads need no lock: a race only makes the size inexact."""

    def __init__(self) -> None:
        self.by_key: dict[int, _Conversion] = {}
        self._size = 0
        self._cleared_at = -inf

    def clear_if_old(self, now: float) -> None:
        if abs(now - self._cleared_at) > CACHE_SECONDS:
            self.by_key, self._size, self._cleared_at = {}, 0, now

    def put(self, key: int, conversion: _Conversion) -> None:
        earlier = self.by_key.get(key)
        size = self._size + conversion.size - (0 if earlier is None else earlier.size)
        # A full cache keeps its entries. Prometheus repeats its alerts in the same order, so evicting the oldest entry
        # would always remove the one that is needed next.
        if size <= MAX_CACHED_BYTES and conversion.size <= _MAX_CACHED_ALERT:
            self.by_key[key], self._size = conversion, size


_cache = _ConversionCache()


def is_direct_post(payload: object, query: SourceQuery) -> TypeGuard[list[dict[str, Any]]]:
    """Whether a payload is a list of alerts that each give one event, which is dated by its receipt."""
    if not isinstance(payload, list) or len(payload) > MAX_EVENTS or query.timestamp:
        return False
    return all(isinstance(alert, dict) and "status" not in alert for alert in payload)


def convert_direct_alerts(
    alerts: list[dict[str, Any]], query: SourceQuery, backend: Backend, *, name: str, mapping: int
) -> list[ValidEvent | Raw | InvalidEvent]:
    """Return the event of each alert. Those that are not valid yet still need ``validate_events``."""
    now, options = backend.now(), (name, mapping, *structs.astuple(query))
    _cache.clear_if_old(now)
    events: dict[int, ValidEvent | Raw | InvalidEvent] = {}
    unknown: list[tuple[int, int, int]] = []
    for index, alert in enumerate(alerts):
        key = hash((options, json_body.encode({"url": alert.get("generatorURL"), "labels": alert.get("labels")})))
        content = hash((options, json_body.encode(alert | {"endsAt": None})))
        known, ends = _cache.by_key.get(key), parse_iso_timestamp(alert.get("endsAt"))
        if known is not None and known.content == content and ends is not None and ends > now:
            events[index] = known.build_event(backend.new_id(), now=now, ends=ends)
        else:
            unknown.append((index, key, content))

    if unknown:
        payload = [alerts[index] for index, _, _ in unknown]
        items = convert_payload(
            alertmanager.SOURCE, payload, query, now=now, name=name, rules=_NO_RULES, mapping=mapping
        )
        for (index, key, content), item in zip(unknown, items, strict=True):
            raw = events[index] = item.found
            if isinstance(raw, dict) and (conversion := _build_conversion(raw, content, now)):
                _cache.put(key, conversion)
                events[index] = conversion.build_event(backend.new_id(), now=now, ends=raw["alert_ends"])
    return [events[index] for index in range(len(alerts))]


def _build_conversion(raw: Raw, content: int, now: float) -> _Conversion | None:
    """Return None unless the event is valid, and has an end that repeats can extend."""
    if "alert_ends" not in raw:
        return None
    try:
        event = normalise(raw, now)
    except InvalidEvent:
        return None
    names = Check(
        connector=event.connector,
        connector_name=event.connector_name,
        component=event.component,
        resource=event.resource,
        source_type=event.source_type,
        entity_id=event.entity_id,
        warnings=event.warnings,
        alert_fingerprint=event.alert_fingerprint if isinstance(event, Check) else "",
    )
    constant = dict(raw)
    del constant["alert_ends"]
    # ``extra`` must come last, because the tail adds to it.
    extra = constant["extra"] = dict(constant.pop("extra"))
    del extra[ENDED_AT]
    return _Conversion(content, names, json_body.encode(constant).removesuffix(b"}}"))
