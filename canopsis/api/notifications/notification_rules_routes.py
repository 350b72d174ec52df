"""Routes to manage notification rules, try them, and send a test message."""

import logging
from dataclasses import replace
from typing import Any

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.api.notifications.directory import directory
from canopsis.api.notifications.dry_runs import NotificationDryRun, run_dry_runs
from canopsis.api.notifications.notifier_settings import crud_with_settings, demand_complete
from canopsis.api.notifications.sample_message import QueuedTestMessage, queue_test
from canopsis.api.rules.dry_runs import DryRunRoute
from canopsis.core.dry_run.timeline import DryRun
from canopsis.core.notifications.rule import KIND, NotificationRule
from canopsis.core.notifications.write_back import NOTIFIER_PREFIX
from canopsis.errors import InputError, RequestError, bounded
from canopsis.notifiers.notifier import notifiers
from canopsis.store import write_back
from canopsis.store.mongo.operations import Document

_LOG = logging.getLogger(__name__)

resource = Resource("notification_rules", service="notification_rules")


class NotifierInfo(msgspec.Struct):
    """A kind of notifier, with the JSON schema of its settings."""

    kind: str
    summary: str
    settings: dict[str, Any]


for _name, _why in notifiers().broken.items():
    _LOG.error("the notifier %s cannot be loaded and sends nothing: %s", _name, _why)


def _allow(call: Call, rule: NotificationRule | None, stored: Document | None) -> None:
    if rule is not None and rule.enabled:
        demand_complete(call, rule)
    if stored is not None and stored.get("notifier", "").startswith(NOTIFIER_PREFIX):
        _check_no_downtime_is_left(call, rule, stored)


def _check_no_downtime_is_left(call: Call, rule: NotificationRule | None, stored: Document) -> None:
    """Raise InputError if a change takes away the rule that must remove the downtimes which it has created."""
    keeps_tool = rule is not None and rule.enabled and rule.notifier == stored["notifier"]
    if not keeps_tool and (window_ids := call.ask(write_back.list_windows, stored["id"])):
        problem = f"the downtimes of these windows would stay in the tool: {bounded(', '.join(window_ids))}"
        advice = "First set the rule's setting windows to false, which removes them within seconds"
        raise InputError("id", stored["id"], "a rule without downtimes", problem=problem, advice=advice)


RULES = replace(crud_with_settings(KIND), allow=_allow)
RULES.declare(resource)


@resource.get(
    "/notifiers", "List the kinds of notifiers, and their settings.", answer=NotifierInfo, paged=True, bounded=True
)
def list_notifier_kinds(_call: Call) -> Response:
    kinds = notifiers().things.values()
    return many(
        [NotifierInfo(notifier.kind, notifier.summary, msgspec.json.schema(notifier.settings)) for notifier in kinds]
    )


DryRunRoute(KIND, NotificationDryRun, DryRun, run_dry_runs).declare(
    resource, "Show who would be paged for alarms or invented alerts, when, and why; nothing is sent."
)


@resource.post(
    "/notification-rules/<rule_id>/test",
    "Send a test message with a stored rule, to all of its current recipients.",
    role="admin",
    verb="update",
    segments=RULES.thing.segments,
    answer=QueuedTestMessage,
    answers={
        202: "A message is queued for each receiver; its notification shows the result.",
        404: RULES.thing.none,
        409: "The rule's `to` currently resolves to no recipient.",
    },
)
def test(call: Call) -> Response:
    """Queue a test message about a dummy alarm for each current recipient of the rule."""
    rule = RULES.thing.find(call)
    if rule.get("nobody"):
        detail = f"the rule {rule['id']} pages nobody on purpose, so it has no message to test"
        raise RequestError(409, detail, {"field": "nobody", "value": "true"})
    if not rule.get("to"):
        return many(queue_test(call, rule["id"]), status=202)
    audience = directory(call).audience(rule["to"], (), call.now)
    if not audience.destinations:
        why = "; ".join(obstacle.text for obstacle in audience.missing) or "its contacts only name each other"
        detail = f"the rule {rule['id']} reaches nobody now: {why}. Change its to, or test a receiver by itself"
        raise RequestError(409, detail, {"field": "to", "value": ", ".join(rule["to"])})
    return many(queue_test(call, rule["id"], [*audience.destinations]), status=202)
