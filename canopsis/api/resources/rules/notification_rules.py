"""Routes to manage notification rules, try them on alarms and send a test message."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Annotated, Any

import msgspec
from flask import Response
from msgspec import structs

from canopsis.api.handlers.rule_trials import MOST_TRIED, TrialBody, TrialRoute
from canopsis.api.handlers.rules import Masked, crud_of, parsed, stored_rule
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, one
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alert import standing_alert
from canopsis.core.config.items import without_defaults
from canopsis.core.rules.notification import KIND, NotificationRule, Telling
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import RuleSet
from canopsis.errors import InputError, InvalidRule, RuleFailure
from canopsis.notifiers.notifier import MASK, notifier_of, notifiers
from canopsis.store import alarms, notifications
from canopsis.store.mongo.operations import Document

_LOG = logging.getLogger(__name__)

resource = Resource("notification_rules", service="notification_rules")

TEST = "test"


class NotifierInfo(msgspec.Struct):
    """A kind of notifier, with the JSON schema of its settings."""

    kind: str
    summary: str
    settings: dict[str, Any]


def _restored(rule: NotificationRule, before: Document) -> NotificationRule:
    if not rule.notifier:
        return rule
    kept = before.get("settings", {}) if before.get("notifier") == rule.notifier else {}
    return structs.replace(rule, settings=notifier_of(rule.notifier).restored(rule.settings, kept))


def _shown(rule: Document) -> Document:
    if "notifier" not in rule:
        return rule
    settings = rule.get("settings", {})
    known = notifiers().things.get(rule["notifier"])
    return rule | {"settings": known.shown(settings) if known else dict.fromkeys(settings, MASK)}


for _name, _why in notifiers().broken.items():
    _LOG.error("the notifier %s cannot be loaded and sends nothing: %s", _name, _why)


def _parsed(sent: Mapping[str, Any]) -> NotificationRule:
    """Return a rule that could be used. Raises InvalidRule, InputError."""
    # The notifier first: what it refuses shows no secret.
    _demand_settings(parse(NotificationRule, sent))
    return parsed(KIND, sent)


def _demand_settings(rule: NotificationRule) -> None:
    """Raise InvalidRule unless the notifier of ``rule`` takes its settings."""
    try:
        if rule.notifier:
            notifier_of(rule.notifier).read(rule.settings)
    except InputError as error:
        raise InvalidRule.of(rule.id, error) from None


def _demand_complete(call: Call, rule: NotificationRule | None, _found: Document | None) -> None:
    """Raise InputError when the site lacks what ``rule`` leaves to it; a rule can always be turned off."""
    if rule is not None and rule.enabled and rule.notifier:
        notifier_of(rule.notifier).read(rule.settings).completed(partial(stored_rule, call))


def _normal(rule: NotificationRule) -> NotificationRule:
    if not rule.notifier:
        return rule
    return structs.replace(rule, settings=without_defaults(rule.settings, notifier_of(rule.notifier).settings))


RULES = replace(
    crud_of(KIND, Masked(KIND.name, _shown, _restored)), parse=_parsed, allow=_demand_complete, normal=_normal
)
RULES.declare(resource)


@resource.get("/notifiers", "List the kinds of notifiers, and their settings.", answer=NotifierInfo, bounded=True)
def kinds(_call: Call) -> Response:
    """Return the kinds of notifiers."""
    found = notifiers().things.values()
    return many([NotifierInfo(each.kind, each.summary, msgspec.json.schema(each.settings)) for each in found])


class RuleTrial(TrialBody, kw_only=True):
    """Rules, and the alarms to try them on."""

    alarm_ids: Annotated[
        list[str],
        msgspec.Meta(
            max_length=MOST_TRIED, description="Ids of open or resolved alarms; empty: only validate the rules."
        ),
    ] = msgspec.field(default_factory=list)


class Told(msgspec.Struct, omit_defaults=True):
    """The message that a rule would send when one of ``on`` happens, or the ``failure`` that prevents it."""

    alarm_id: str
    rule: str
    on: list[str]
    subject: str = ""
    body: str = ""
    failure: str = ""


def _try(call: Call, found: RuleSet[NotificationRule, Telling]) -> list[Told]:
    trial: RuleTrial = call.body
    for rule in trial.rules:
        _demand_settings(parse(NotificationRule, rule))
    alerts = [standing_alert(alarm) for alarm in _alarms(call, trial.alarm_ids)]
    return [_told(each.act, alert) for alert in alerts for each in found.matching(alert, call.now)]


TrialRoute(KIND, RuleTrial, Told, _try).declare(
    resource, "Show which rules match alarms now, and the messages they would send; nothing is sent."
)


def _alarms(call: Call, alarm_ids: Sequence[str]) -> list[Alarm]:
    found = {alarm.id: alarm for alarm in call.ask(alarms.by_ids, alarm_ids)}
    for name in alarm_ids:
        if name not in found:
            raise InputError("alarm_ids", name, "ids of alarms; GET /api/v1/alarms lists them")
    return [found[name] for name in alarm_ids]


def _told(telling: Telling, alert: Mapping[str, Any]) -> Told:
    on, rule = telling.rule.on, telling.rule.id
    steps = [{"type": word} for word in on]
    try:
        message = telling.message("", {**alert, "steps": steps})
    except RuleFailure as error:
        return Told(alert["alarm_id"], rule, on, failure=str(error))
    return Told(alert["alarm_id"], rule, on, message.subject, message.text)


class Queued(msgspec.Struct):
    """The test message: ``GET /api/v1/notifications/ID`` shows its result."""

    notification_id: str


_SAMPLE = Alarm(
    id=TEST,
    display_name="TEST-TEST",
    entity_id="component:test",
    source_type="component",
    connector="canopsis",
    connector_name="test",
    component="test",
    state=2,
    status=1,
    output="This is a test of a notification rule: nothing is wrong.",
    created=0.0,
    updated=0.0,
    last_event=0.0,
)


@resource.post(
    "/notification-rules/<rule_id>/test",
    "Send a test message with a stored rule.",
    role="admin",
    verb="update",
    segments=RULES.thing.segments,
    answer=Queued,
    answers={202: "The message is queued; its notification shows the result.", 404: RULES.thing.none},
)
def test(call: Call) -> Response:
    """Put a message into the outbox, of an alarm that is none."""
    rule = RULES.thing.find(call)
    now = call.now
    event_id = call.backend.new_id()
    facts = {"alarm_id": f"{TEST}-{event_id}", "event_id": event_id, "timestamp": now, "steps": [{"type": TEST}]}
    times = {"created": now, "updated": now}
    write = notifications.waiting(rule["id"], standing_alert(_SAMPLE) | facts | times, [TEST], now)
    call.ask(notifications.add, write)
    return one(Queued(write.document["_id"]), status=202)
