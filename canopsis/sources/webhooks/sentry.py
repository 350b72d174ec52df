"""Converts the webhooks of Sentry into events.

Sentry's documentation describes those of an internal integration under "Integration Platform". The older WebHooks
plugin has its own format.
"""

import re
from collections.abc import Iterator

from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.errors import InputError
from canopsis.sources.payloads import (
    CRITICAL,
    EXPIRY,
    OK,
    WARNING,
    build_tags,
    find_tag,
    get_list,
    get_text,
    get_value,
    require_text,
)
from canopsis.sources.webhook import Raw, RuleOutput, Source, WebhookRequest

_EXPECTED = "a webhook of Sentry about an issue, an error or a metric alert"
_PROJECT_IN_URL = re.compile(r"/projects/[^/]+/([^/]+)/")
_ENDING_ACTIONS = ("resolved", "archived", "ignored")
_LOW_LEVELS = ("warning", "info", "debug")
_KEPT_TAGS = ("environment", "level", "release", "server_name", "team")
"""Other tags of an error can hold personal data, such as the user's address."""


def _map(payload: object, request: WebhookRequest) -> Iterator[RuleOutput]:
    action, data = get_text(payload, "action"), get_value(payload, "data")
    if action == "assigned" or get_value(data, "installation") or get_value(data, "comment_id"):
        return
    # The end of an issue is reported only if the integration subscribes to issues.
    expiry = {"alert_ends": request.now + EXPIRY}
    if get_value(data, "metric_alert"):
        event = _convert_metric_alert(data, action)
    elif issue := get_value(data, "issue"):
        event = _convert_issue(issue, action) | expiry
    elif error := get_value(data, "event") or get_value(data, "error"):
        event = _convert_error(error) | expiry
    elif get_value(payload, "project_slug") or get_value(payload, "project"):
        event = _convert_plugin_alert(payload) | expiry
    else:
        raise InputError("data", data, _EXPECTED)
    rule_names = [get_text(data, "triggered_rule"), *get_list(payload, "triggering_rules")]
    event["tags"] = [*(f"rule:{name}" for name in rule_names if name and isinstance(name, str)), *event["tags"]]
    yield RuleOutput("", event, unique_key=True)


def _convert_metric_alert(data: object, action: str) -> Raw:
    incident = get_value(data, "metric_alert")
    rule = get_value(incident, "alert_rule")
    rule_id = get_text(rule, "id") or require_text(incident, "id", expected=_EXPECTED)
    return {
        "component": next(iter(get_list(incident, "projects") or get_list(rule, "projects")), None),
        "resource": get_text(rule, "name") or get_text(incident, "title"),
        "state": OK if action == "resolved" else WARNING if action == "warning" else CRITICAL,
        "output": get_text(data, "description_text") or get_text(data, "description_title"),
        "tags": build_tags(rule, ["environment"]),
        "alert_fingerprint": f"rule {rule_id}",
        "alert_starts": parse_iso_timestamp(get_text(incident, "date_started")),
        "alert_url": get_text(data, "web_url"),
    }


def _convert_issue(issue: object, action: str) -> Raw:
    has_team = get_text(issue, "assignedTo", "type") == "team"
    event = _describe_issue(issue, id_field="id", title=get_text(issue, "title")) | {
        "component": get_text(issue, "project", "slug"),
        "tags": [f"issue:{action}", *build_tags(issue, ["level"])],
        "alert_new": action == "unresolved",
        "alert_priority": get_text(issue, "priority"),
        "alert_team": get_text(issue, "assignedTo", "name") if has_team else None,
        "alert_url": get_text(issue, "web_url") or get_text(issue, "permalink"),
    }
    return event | {"state": OK} if action in _ENDING_ACTIONS else event


def _convert_error(error: object) -> Raw:
    # The field `project` has only the project's number.
    project = _PROJECT_IN_URL.search(get_text(error, "url"))
    event = _describe_issue(error, id_field="issue_id", title=get_text(error, "title")) | _read_tags(error)
    return event | {"component": project[1] if project else None, "alert_url": get_text(error, "web_url")}


def _convert_plugin_alert(payload: object) -> Raw:
    error = get_value(payload, "event")
    title = get_text(error, "title") or get_text(payload, "message")
    event = _describe_issue(payload, id_field="id", title=title) | _read_tags(error)
    project = get_text(payload, "project_slug") or get_text(payload, "project")
    return event | {"component": project, "alert_url": get_text(payload, "url")}


def _describe_issue(document: object, *, id_field: str, title: str) -> Raw:
    key = f"issue {require_text(document, id_field, expected=_EXPECTED)}"
    # An issue that is no error, such as that of an uptime check, gives its reason as evidence.
    evidence = get_list(document, "occurrence", "evidenceDisplay")
    reasons = [get_text(document, "occurrence", "subtitle")]
    reasons += [f"{get_text(item, 'name')}: {value}" for item in evidence if (value := get_text(item, "value"))]
    return {
        "resource": key,
        "state": WARNING if get_text(document, "level") in _LOW_LEVELS else CRITICAL,
        "output": ". ".join(filter(None, [title, *reasons])),
        "long_output": get_text(document, "culprit"),
        "alert_fingerprint": key,
    }


def _read_tags(error: object) -> Raw:
    pairs = [pair for pair in get_list(error, "tags") if isinstance(pair, list) and len(pair) == 2]
    tags = [f"{name}:{value}" for name, value in pairs if name in _KEPT_TAGS and value is not None]
    return {"tags": tags, "alert_team": find_tag(tags, "team")}


SOURCE = Source("sentry", "Sentry (internal integration, or WebHooks plugin)", _map, has_short_timeout=True)
