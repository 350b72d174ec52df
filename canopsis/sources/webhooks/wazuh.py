"""Converts a Wazuh alert into an event.

Wazuh's integration ``shuffle`` posts to any URL, with the alert in ``all_fields``. Custom scripts post the bare alert.
"""

from __future__ import annotations

from collections.abc import Iterator

from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.sources.payloads import CRITICAL, EXPIRY, WARNING, get_list, get_text, get_value, require_text
from canopsis.sources.webhook import Raw, Source, WebhookRequest

MIN_CRITICAL_LEVEL = 12

_SUBJECT_PATHS = (("data", "srcip"), ("data", "dstuser"), ("syscheck", "path"), ("data", "vulnerability", "cve"))
"""The fields that distinguish the alerts of one rule on one agent."""


def _map(payload: object, request: WebhookRequest) -> Iterator[Raw]:
    alert = get_value(payload, "all_fields") or payload
    rule_id = require_text(alert, "rule", "id", expected="an alert of Wazuh, with alert_format set to json")
    level = get_text(alert, "rule", "level")
    is_critical = not level.isdecimal() or float(level) >= MIN_CRITICAL_LEVEL
    description = get_text(alert, "rule", "description") or f"Rule {rule_id}"
    subjects = [text for path in _SUBJECT_PATHS if (text := get_text(alert, *path))]
    output = f"{description} ({', '.join(subjects)})" if subjects else description
    timestamp = parse_iso_timestamp(get_text(alert, "timestamp"))
    yield {
        "component": get_text(alert, "agent", "name") or get_text(alert, "manager", "name"),
        "resource": f"rule {rule_id}",
        "state": CRITICAL if is_critical else WARNING,
        "output": output,
        "long_output": get_text(alert, "full_log"),
        "timestamp": timestamp,
        "tags": [f"level:{level}", *(f"group:{group}" for group in get_list(alert, "rule", "groups"))],
        "alert_fingerprint": output,
        # Low levels repeat all day, and a new start would end their acknowledgement each time.
        "alert_starts": timestamp if is_critical else None,
        "alert_ends": request.now + EXPIRY,
        "alert_team": get_text(alert, "agent", "labels", "team"),
    }


SOURCE = Source("wazuh", "Wazuh (integration)", _map)
