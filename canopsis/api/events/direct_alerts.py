"""Converts the alerts that Prometheus posts directly, and reuses the result for their repeats.

A repeat differs from the last report only in its end. It is still published as a complete event, so nothing else
depends on this cache, and the sender's permissions and the event filters apply to it as to any other.
"""

import threading
from typing import Any, NamedTuple, TypeGuard

from cachetools import RRCache
from msgspec import structs

from canopsis.api.backend.interfaces import Backend
from canopsis.api.events.intake import MAX_EVENTS, ValidEvent, validate_event
from canopsis.core.events import json_body
from canopsis.core.events.event import Event
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.rules.rule_set import RuleSet
from canopsis.errors import InvalidEvent
from canopsis.sources.conversion import SourceQuery, convert_payload
from canopsis.sources.webhook import Raw
from canopsis.sources.webhooks import alertmanager

MAX_CACHED_BYTES = 48 << 20
_MAX_CACHED_ALERT = 16 << 10
_ENTRY_OVERHEAD = 1200
"""The approximate bytes of a cache entry, besides the JSON of its event."""


class _Conversion(NamedTuple):
    """The last conversion of a firing alert.

    Attributes:
        content: A hash of the alert without its end.
        names: The validated event, without its texts.
        encoded: The JSON that was published.
    """

    content: int
    names: Event
    encoded: bytes


# Prometheus repeats its alerts in turn. With too many for the cache, dropping the oldest would leave no hit at all.
_conversions: RRCache[bytes, _Conversion] = RRCache(
    MAX_CACHED_BYTES, getsizeof=lambda conversion: len(conversion.encoded) + _ENTRY_OVERHEAD
)
_NO_RULES = RuleSet[Any, Any]()
_lock = threading.Lock()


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
    events: dict[int, ValidEvent | Raw | InvalidEvent] = {}
    unknown: list[tuple[int, bytes, int]] = []
    for index, alert in enumerate(alerts):
        key = json_body.encode({"sender": (options, alert.get("generatorURL")), "labels": alert.get("labels")})
        content, ends = hash(json_body.encode(alert | {"endsAt": None})), parse_iso_timestamp(alert.get("endsAt"))
        with _lock:
            known = _conversions.get(key)
        if known is not None and known.content == content and ends is not None and ends > now:
            events[index] = _repeat(known, event_id=backend.new_id(), now=now, ends=ends)
        else:
            unknown.append((index, key, content))

    if unknown:
        payload = [alerts[index] for index, _, _ in unknown]
        items = convert_payload(
            alertmanager.SOURCE, payload, query, now=now, name=name, rules=_NO_RULES, mapping=mapping
        )
        for (index, key, content), item in zip(unknown, items, strict=True):
            raw = events[index] = item.found
            if isinstance(raw, dict) and "alert_ends" in raw:
                events[index] = _remember(raw, backend, key=key, content=content, now=now)
    return [events[index] for index in range(len(alerts))]


def _repeat(known: _Conversion, *, event_id: str, now: float, ends: float) -> ValidEvent:
    raw: Any = json_body.loads(known.encoded)
    raw["event_id"], raw["timestamp"] = event_id, now
    raw["alert_ends"] = raw["extra"]["ends_at"] = ends
    return ValidEvent(known.names, event_id, raw)


def _remember(raw: Raw, backend: Backend, *, key: bytes, content: int, now: float) -> ValidEvent | Raw:
    try:
        valid = validate_event(raw, now, backend)
    except InvalidEvent:
        return raw
    names = structs.replace(valid.event, output="", long_output="", tags=[], extra={})
    conversion = _Conversion(content, names, json_body.encode(valid.raw))
    if len(key) + len(conversion.encoded) < _MAX_CACHED_ALERT:
        with _lock:
            _conversions[key] = conversion
    return valid
