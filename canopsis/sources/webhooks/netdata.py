"""Converts the alert of a Netdata agent into an event. The format is that of ``send_opsgenie`` in alarm-notify.sh."""

from __future__ import annotations

from canopsis.sources.payloads import CRITICAL, OK, UNKNOWN, WARNING, build_tags, get_text, get_value, require_text
from canopsis.sources.webhook import Raw, Source

_EXPECTED = "the Opsgenie notification of a Netdata agent"
_STATES = {"CLEAR": OK, "WARNING": WARNING, "CRITICAL": CRITICAL}


def convert_alert(payload: object) -> Raw:
    """Return the check event for a payload. Raises InputError."""
    host, name, status = (require_text(payload, field, expected=_EXPECTED) for field in ("host", "name", "status"))
    chart, value = get_text(payload, "chart"), get_text(payload, "value")
    resource = f"{name}/{chart}" if chart else name
    output = f"{name} {get_text(payload, 'info') or status}"
    if value:
        output += f": {value} {get_text(payload, 'units')}".rstrip()
    was_firing = get_text(payload, "old_status") in ("WARNING", "CRITICAL")
    return {
        "component": host,
        "resource": resource,
        "state": _STATES.get(status.upper(), UNKNOWN),
        "output": output,
        "timestamp": get_value(payload, "when"),
        "tags": build_tags(payload, ["chart", "family"]),
        "alert_fingerprint": resource,
        "alert_starts": None if was_firing else get_value(payload, "when"),
        "alert_priority": get_text(payload, "priority"),
    }


SOURCE = Source("netdata", "Netdata agent (Opsgenie notification)", lambda payload, _: iter([convert_alert(payload)]))
