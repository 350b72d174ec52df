"""Decodes the common case, a check event that needs no correction, at a third of the cost of full validation."""

from typing import Any

import msgspec

from canopsis.core import subject
from canopsis.core.event_types.check import Check
from canopsis.core.events import perfdata
from canopsis.core.events.extra_fields import MAX_FLOAT, is_plain
from canopsis.core.events.fields import EARLIEST, EVENT_ID, MAX_LONG_OUTPUT, MAX_OUTPUT, MAX_TAGS, is_alert_url
from canopsis.core.events.warnings import Warnings
from canopsis.core.structs import prepare
from canopsis.core.text import is_name

_BASIC_FIELDS = frozenset(
    {"event_type", *subject.NAMES, "source_type", "timestamp", "event_id", "dated_on_receipt"}
    | {"state", "state_type", "output", "long_output", "author", "perf_data", "perf_data_array"}
)
_KNOWN_FIELDS = (
    _BASIC_FIELDS
    | {"tags", "extra", "alert_fingerprint", "alert_starts", "alert_ends"}
    | {"alert_priority", "alert_team", "alert_group", "alert_url"}
)

prepare(Check)


def plain_check(raw: dict[str, Any], now: float) -> Check | None:
    """Convert a JSON object directly to a check, without its entity id, if no field needs correction.

    Otherwise return None. The event may still be valid, so the caller must validate it field by field.
    """
    is_basic = _BASIC_FIELDS.issuperset(raw)
    if not (is_basic or _KNOWN_FIELDS.issuperset(raw)) or "state" not in raw:
        return None
    try:
        event = msgspec.convert(raw, Check)
    except msgspec.ValidationError, UnicodeEncodeError:  # half of a surrogate pair
        return None
    if "timestamp" not in raw:
        event.timestamp = now
    if "source_type" not in raw and event.resource is not None:
        event.source_type = "resource"
    is_valid = _needs_no_correction(event, now) and (is_basic or _has_valid_alert_fields(event))
    return event if is_valid and _accept_perf_data(event, raw) else None


def _needs_no_correction(event: Check, now: float) -> bool:
    return (
        0 <= event.state <= 3
        and 0 <= event.state_type <= 1
        and EARLIEST <= event.timestamp <= now
        and is_name(event.connector)
        and is_name(event.connector_name)
        and is_name(event.component)
        and (event.source_type == "component" if event.resource is None else _is_resource(event))
        and (not event.event_id or EVENT_ID.fullmatch(event.event_id) is not None)
        and (not event.author or is_name(event.author))
        and _is_text(event.output, MAX_OUTPUT)
        and _is_text(event.long_output, MAX_LONG_OUTPUT)
    )


def _has_valid_alert_fields(event: Check) -> bool:
    labels = event.alert_fingerprint, event.alert_priority, event.alert_team, event.alert_group
    return (
        all(map(is_name, filter(None, labels)))
        and len(set(event.tags)) == len(event.tags) <= MAX_TAGS
        and all(map(is_name, event.tags))
        and (event.alert_starts is None or EARLIEST <= event.alert_starts <= MAX_FLOAT)
        and (event.alert_ends is None or EARLIEST <= event.alert_ends <= MAX_FLOAT)
        and is_alert_url(event.alert_url)
        and is_plain(event.extra)
    )


def _accept_perf_data(event: Check, raw: dict[str, Any]) -> bool:
    """Parse any ``perf_data`` string into ``event``, and return whether its performance data needs no correction."""
    text = raw.get("perf_data")
    if text is None or text == "":
        return len(event.perf_data_array) <= perfdata.MAX_ITEMS and all(
            map(perfdata.is_normalised, event.perf_data_array)
        )
    warnings = Warnings()
    listed, event.perf_data_array = event.perf_data_array, perfdata.parse(text, warnings)
    return not listed and not warnings.texts()


def _is_resource(event: Check) -> bool:
    return event.source_type == "resource" and is_name(event.resource)


def _is_text(text: str, limit: int) -> bool:
    return len(text) <= limit and (text.isprintable() or (text.isascii() and "\0" not in text))
