"""Opsgenie's Alert API v2."""

import re
from datetime import datetime
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.core.alarms.alert_annotations import SENT_ANNOTATIONS
from canopsis.core.alarms.labels import SENT_LABELS
from canopsis.core.notifications.messages.message_content import is_web_url
from canopsis.sources.alert_labels import target_names
from canopsis.sources.keyed_alerts import name_from, tags_from
from canopsis.sources.keyed_alerts.teams import FURTHER_TEAMS
from canopsis.sources.webhook import Raw, with_valid_names

Priority = Literal["P1", "P2", "P3", "P4", "P5"]
Message = Annotated[str, Meta(pattern=r"\S")]

_ZABBIX_HOST_LINE = re.compile(r"^Host:(.*)$", re.MULTILINE)

_ALERTMANAGER_MESSAGE = re.compile(r"\[FIRING:(\d+)\] ")
_ALERTMANAGER_ANNOTATIONS = re.compile(r"^Annotations:\n(.*?)^Source:", re.MULTILINE | re.DOTALL)
_ALERTMANAGER_PAIR = re.compile(r"^ - (\w+) = (.*)$", re.MULTILINE)
"""The default templates of Alertmanager. The description lists the labels and annotations of each alert."""

_MAX_TEAMS = 50
"""Opsgenie's own limit on responders."""

_MAX_KEPT_TEXT = 512

_MAX_PARSED_DESCRIPTION = 15_000
"""Opsgenie's own limit. It bounds the time that the expressions above take."""


class OpsgenieAlert(msgspec.Struct, kw_only=True):
    """Opens an alert. While it is open, another with the same `alias` updates it."""

    message: Message
    alias: str | None = None
    description: str | None = None
    entity: str | None = None
    source: str | None = None
    priority: Priority | Literal[""] | None = None
    tags: list[str] | None = None
    details: dict[str, Any] | None = None
    responders: list[dict[str, Any]] | None = None


class OpsgenieAction(msgspec.Struct, kw_only=True):
    """The body of an Opsgenie request that acts on an alert, such as closing it: who acts, and why."""

    user: str | None = None
    source: str | None = None
    note: str | None = None
    end_time: Annotated[datetime, Meta(tz=True, description="The end of a snooze.")] | None = msgspec.field(
        name="endTime", default=None
    )


class OpsgenieUpdate(msgspec.Struct, kw_only=True):
    """The new value of one field of an alert."""

    message: Message | None = None
    description: str | None = None
    priority: Priority | None = None


def _state_of(priority: str | None) -> int:
    # P3 is the default, and Opsgenie pages for it.
    return 1 if priority in ("P4", "P5") else 2


def _zabbix_host(alert: OpsgenieAlert) -> str | None:
    """Return the host of an alert from Zabbix's Opsgenie media type, which names it only in the description."""
    match = _ZABBIX_HOST_LINE.search(alert.description or "") if alert.source == "Zabbix" else None
    return match[1] if match else None


def _teams_of(alert: OpsgenieAlert) -> list[object]:
    """Return the teams among the responders, or else the team that the details or a tag name."""
    responders = (responder for responder in alert.responders or () if responder.get("type", "team") == "team")
    teams = [name for responder in responders if (name := responder.get("name") or responder.get("id"))]
    others = [(alert.details or {}).get("team")]
    others += [tag.removeprefix("team:") for tag in alert.tags or () if tag.startswith("team:")]
    return list({str(team): team for team in teams}.values())[:_MAX_TEAMS] or [next(filter(None, others), None)]


def check_of(alert: OpsgenieAlert, mapping: int) -> Raw:
    """Convert an alert to a check event. In mapping 1, a ``source`` that is a URL also becomes the host."""
    responders = [
        responder.get("name") or responder.get("username") or responder.get("id")
        for responder in alert.responders or ()
    ]
    source = None if mapping > 1 and is_web_url(alert.source) else alert.source
    team, *further_teams = _teams_of(alert)
    check: Raw = {
        "component": name_from(alert.entity, _zabbix_host(alert), source, "opsgenie"),
        "resource": name_from(alert.message),
        "state": _state_of(alert.priority),
        "alert_priority": alert.priority or "P3",
        "alert_team": team,
        "alert_url": alert.source if is_web_url(alert.source) else None,
        "output": alert.message,
        "long_output": alert.description,
        "tags": tags_from(*(f"responder:{responder}" for responder in responders if responder), *alert.tags or ()),
        "extra": {"alias": alert.alias, "priority": alert.priority or "P3", "details": alert.details or {}},
    }
    if further_teams:
        check[FURTHER_TEAMS] = further_teams
    # Keep these fields as they were sent, because imported routing rules test them.
    sent_texts = {"message": alert.message, "entity": alert.entity, "source": alert.source}
    check["extra"] |= {name: text[:_MAX_KEPT_TEXT] for name, text in sent_texts.items() if text}
    # Alertmanager sends the labels that all alerts of a group have as the details.
    labels = {name: value for name, value in (alert.details or {}).items() if isinstance(value, str)}
    if not labels.get("alertname"):
        return check
    shared_annotations = _parse_shared_annotations(alert.description or "")
    check["extra"] |= {SENT_LABELS: labels, SENT_ANNOTATIONS: shared_annotations}
    return check if mapping == 1 else _describe_by_labels(check, alert, labels, shared_annotations.get("summary"))


def _parse_shared_annotations(description: str) -> dict[str, str]:
    """Return the annotations that are equal for all the alerts in a description from Alertmanager."""
    blocks = _ALERTMANAGER_ANNOTATIONS.findall(description[:_MAX_PARSED_DESCRIPTION])
    of_alerts = [set(_ALERTMANAGER_PAIR.findall(block)) for block in blocks]
    return dict(sorted(set.intersection(*of_alerts))) if of_alerts else {}


def _describe_by_labels(check: Raw, alert: OpsgenieAlert, labels: dict[str, str], summary: str | None) -> Raw:
    """Give an alert the names that Alertmanager's webhook would, and its summary in place of a list of label values."""
    component, resource = target_names(labels)
    check = check | {"component": name_from(alert.entity, component) or check["component"], "resource": resource}
    if summary and (default_message := _ALERTMANAGER_MESSAGE.match(alert.message)):
        count = default_message[1]
        check["output"] = summary if count == "1" else f"{summary} ({count} alerts)"
    return with_valid_names(check, "opsgenie")


def update_check(check: Raw, update: OpsgenieUpdate) -> Raw:
    """Return a copy of an alert's check event with the updated message, description or priority."""
    fields: Raw = {"output": update.message, "long_output": update.description, "alert_priority": update.priority}
    if update.priority:
        fields |= {"state": _state_of(update.priority), "extra": check["extra"] | {"priority": update.priority}}
    return check | {name: value for name, value in fields.items() if value is not None}
