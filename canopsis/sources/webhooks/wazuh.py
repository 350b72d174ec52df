"""Converts a Wazuh alert into an event.

In Wazuh 4, the integration ``shuffle`` posts to any URL, with the alert in ``all_fields``. Custom scripts post the bare
alert. Wazuh 5 has no integrations. Its monitors post ``findings``, with the message template that the manual prints.
"""

from collections.abc import Iterator

from canopsis.core.event_types.check import ASSUMED_END
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.sources.payloads import CRITICAL, EXPIRY, WARNING, get_list, get_text, get_value, require_text
from canopsis.sources.webhook import Raw, Source, WebhookRequest

MIN_CRITICAL_LEVEL = 12

_SUBJECT_PATHS = (
    *(("data", "srcip"), ("data", "dstuser"), ("syscheck", "path"), ("data", "vulnerability", "cve")),
    *(("data", "win", "eventdata", name) for name in ("ipAddress", "targetUserName", "memberName", "image")),
)
"""The fields that distinguish the alerts of one rule on one agent."""

_LOW_FINDING_LEVELS = ("informational", "low", "medium")
_FINDING_SUBJECTS = ("address", "user", "file")


def _map(payload: object, request: WebhookRequest) -> Iterator[Raw]:
    if get_value(payload, "findings") is None:
        yield _convert_alert(get_value(payload, "all_fields") or payload, request)
    # A Mustache template cannot leave out the last comma, so the list ends with null.
    for finding in filter(None, get_list(payload, "findings")):
        yield _convert_finding(finding, request)


def _convert_finding(finding: object, request: WebhookRequest) -> Raw:
    title, level = get_text(finding, "title") or "Finding", get_text(finding, "level").lower()
    is_critical = level not in _LOW_FINDING_LEVELS
    subjects = [text for name in _FINDING_SUBJECTS if (text := get_text(finding, name))]
    output = f"{title} ({', '.join(subjects)})" if subjects else title
    return {
        "component": get_text(finding, "agent"),
        # The id of a rule is a UUID in Wazuh 5.
        "resource": title,
        "state": CRITICAL if is_critical else WARNING,
        "output": output,
        "tags": [f"level:{level}"],
        "alert_fingerprint": output,
        "alert_starts": request.now if is_critical else None,
        "alert_ends": request.now + EXPIRY,
        "extra": {ASSUMED_END: True},
    }


def _convert_alert(alert: object, request: WebhookRequest) -> Raw:
    rule_id = require_text(alert, "rule", "id", expected="an alert of Wazuh, with alert_format set to json")
    level = get_text(alert, "rule", "level")
    is_critical = not level.isdecimal() or float(level) >= MIN_CRITICAL_LEVEL
    description = get_text(alert, "rule", "description") or f"Rule {rule_id}"
    # Windows writes a hyphen for a value that it does not have.
    subjects = [text for path in _SUBJECT_PATHS if (text := get_text(alert, *path)) not in ("", "-")]
    output = f"{description} ({', '.join(subjects)})" if subjects else description
    timestamp = parse_iso_timestamp(get_text(alert, "timestamp"))
    return {
        "component": get_text(alert, "agent", "name") or get_text(alert, "manager", "name"),
        "resource": f"rule {rule_id}",
        "state": CRITICAL if is_critical else WARNING,
        "output": output,
        "long_output": get_text(alert, "full_log") or get_text(alert, "data", "win", "system", "message"),
        "timestamp": timestamp,
        "tags": [f"level:{level}", *(f"group:{group}" for group in get_list(alert, "rule", "groups"))],
        "alert_fingerprint": output,
        # Low levels repeat all day, and a new start would end their acknowledgement each time.
        "alert_starts": timestamp if is_critical else None,
        "alert_ends": request.now + EXPIRY,
        "extra": {ASSUMED_END: True},
        "alert_team": get_text(alert, "agent", "labels", "team"),
    }


SOURCE = Source("wazuh", "Wazuh (integration)", _map)
