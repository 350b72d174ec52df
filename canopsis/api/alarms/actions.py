"""Actions on alarms, such as acknowledge and snooze. Each action publishes an event."""

from collections.abc import Collection, Mapping, Sequence
from typing import Annotated, Any, Literal

import msgspec
from flask import Response
from msgspec import Meta, convert

from canopsis.api.events import intake as event_intake
from canopsis.api.grouping import members
from canopsis.api.http.body import body_of, text
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import many
from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.event_types import ACTIONS
from canopsis.core.event_types.alerts import WITHOUT_KEY
from canopsis.core.event_types.declaration import EventType, Objection
from canopsis.core.events.fields import EVENT_ID, EVENT_IDS
from canopsis.core.references.fields import PersonId
from canopsis.core.structs import prepare
from canopsis.errors import InputError, RequestError

CONNECTOR, CONNECTOR_NAME = "canopsis", "api"
"""The connector fields of the events that alarm actions publish."""


_AUTHOR = Meta(
    description="The author, if different from the caller; shown after the message.",
    max_length=255,
    extra={"allowed": "a text of at most 255 characters"},
    extra_json_schema={"deprecated": True},
)
"""Clients of the first release send an ``author`` field. The web console's forms do not offer it."""


class ActionBody(msgspec.Struct, forbid_unknown_fields=True):
    """The body of an alarm action, with an optional message."""

    message: Annotated[str, text("The reason, shown with the alarm.")] = ""
    author: Annotated[str, _AUTHOR] = ""


class CommentBody(ActionBody, forbid_unknown_fields=True, kw_only=True):
    """The body of an alarm action that requires a message."""

    message: Annotated[str, text("The comment.")]

    def __post_init__(self) -> None:
        if not self.message.strip():
            raise InputError.missing("message", self.message, "the text of the comment")


class AcceptedAction(msgspec.Struct):
    """Confirms that the event for an alarm action was queued."""

    alarm_id: str
    event_id: str
    status: Literal["accepted"] = "accepted"


_RESPONSES = {
    202: "The event is queued; `data` has its `event_id`. The `outcome` of that event gives the result.",
    404: "There is no such alarm.",
    409: "The action does not apply to the alarm in its current state.",
    503: "The database or the broker is unavailable: retry with the `event_id` in the response.",
}


def parameters_of(action: EventType) -> type[ActionBody]:
    """Build the Struct for an action's parameters: the message, plus the fields specific to its event type."""
    base = CommentBody if "output" in action.required else ActionBody
    known = {field.name: field for field in msgspec.structs.fields(action.struct)}
    fields: list[Any] = []
    for name, own in action.fields.items():
        kind: Any = Annotated[known[name].type, _meta(known[name].type, own.help, dict(own.schema))]
        fields.append((name, kind) if name in action.required else (name, kind, known[name].default))
    parameters = msgspec.defstruct(
        action.struct.__name__, fields, bases=(base,), forbid_unknown_fields=True, kw_only=True, module=__name__
    )
    parameters.__doc__ = action.summary
    return parameters  # type: ignore[return-value]


def _meta(kind: object, description: str, schema: dict[str, Any]) -> Meta:
    if kind in (str, PersonId):
        return text(description.capitalize() + ".", 1024)
    if kind is float and "minimum" in schema:
        return Meta(ge=schema["minimum"], le=schema.get("maximum"), extra_json_schema=schema)
    return Meta(extra_json_schema=schema, extra={"allowed": description})


PARAMETERS = {name: parameters_of(action) for name, action in ACTIONS.items()}

prepare(*PARAMETERS.values())


def declare(resource: Resource, thing: ItemLookup) -> None:
    """Declare ``POST /alarms/<alarm_id>/<action>`` for each action."""
    for action in ACTIONS.values():
        _declare(resource, thing, action)
    _declare_lead(resource, thing)


def _declare(resource: Resource, thing: ItemLookup, action: EventType) -> None:
    kind = msgspec.defstruct(
        f"{action.struct.__name__}Request",
        [("event_id", Annotated[str, _EVENT_ID], ""), ("with_followers", members.WithFollowers, False)],
        bases=(PARAMETERS[action.name],),
        forbid_unknown_fields=True,
        kw_only=True,
        module=__name__,
    )

    def act(call: Call) -> Response:
        given = msgspec.structs.asdict(call.body)
        call.changes["after"] = given
        alarm = convert(thing.find(call), Alarm)
        cause = members.named_cause(call, given)
        if cause is not None and cause.id == alarm.id:
            allowed = "another alarm: an alarm cannot be its own cause"
            problem = "an alarm cannot be its own cause"
            raise InputError("cause", given["cause"], allowed, problem=problem, advice="Choose another alarm")
        rejection_reason = group_rejection_check(action, given, named=[alarm.id], cause=cause)
        chosen = members.expand_with_followers(call, [alarm], rejection_reason) if call.body.with_followers else [alarm]
        if why := rejection_reason(chosen[0]):
            raise RequestError(409, f"{action.name} does not apply to alarm {alarm.id}: {why}")
        event_fields = {name: value for name, value in given.items() if name not in ("event_id", "with_followers")}
        event_fields |= {"cause": cause.id} if cause else {}
        events = [
            event_of(action, target, event_fields | members.indirect_action_fields(target, [alarm.id]), call, "")
            for target in chosen
        ]
        return _publish_events(call, alarm, events)

    is_optional = all(field.default is not msgspec.NODEFAULT for field in msgspec.structs.fields(kind))
    resource.post(
        f"/alarms/<alarm_id>/{action.name}",
        action.summary,
        role="operator",
        verb="act",
        bounded=True,
        segments=thing.segments,
        body=body_of(kind, optional=is_optional),
        answer=AcceptedAction,
        answers=_RESPONSES,
    )(act)


_EVENT_ID = text(
    "Id of the event. After a 503, retry with the returned id so that the action counts once.",
    64,
    EVENT_ID.pattern,
    EVENT_IDS,
)


class LeadBody(ActionBody, forbid_unknown_fields=True):
    """The body of a request that makes this alarm the root cause of its group."""

    event_id: Annotated[str, _EVENT_ID] = ""


def _declare_lead(resource: Resource, thing: ItemLookup) -> None:
    @resource.post(
        "/alarms/<alarm_id>/lead",
        "Make a follower the cause of its group.",
        role="operator",
        verb="act",
        bounded=True,
        segments=thing.segments,
        body=body_of(LeadBody, optional=True),
        answer=AcceptedAction,
        answers=_RESPONSES,
    )
    def lead(call: Call) -> Response:
        """Make an alarm the root cause of its group, by ungrouping it and grouping the former root cause under it.

        The other alarms stay grouped under the former root cause, so they move along with it.
        """
        given = call.changes["after"] = msgspec.structs.asdict(call.body)
        alarm = convert(thing.find(call), Alarm)
        former_cause = members.cause_of(call, alarm)
        ungroup_event = event_of(ACTIONS["ungroup"], alarm, given, call, "")
        group_event = event_of(ACTIONS["group"], former_cause, given | {"cause": alarm.id}, call, "")
        return _publish_events(call, alarm, [ungroup_event, group_event])


def _publish_events(call: Call, named: Alarm, events: Sequence[dict[str, Any]]) -> Response:
    """Publish the events of an alarm action and return the 202 response.

    The event for the alarm ``named`` gets the request's ``event_id``. The other event ids are derived from that id, so
    a retry sends the same ids.
    """
    own = call.body.event_id or call.backend.new_id()
    ids = {
        event["alarm_id"]: blake2b(f"{own} {event['alarm_id']}".encode(), digest_size=16).hexdigest()
        for event in events
    }
    ids[named.id] = own
    try:
        event_intake.publish([event | {"event_id": ids[event["alarm_id"]]} for event in events], call.backend)
    except RequestError as error:
        error.members["event_id"] = own
        raise
    return many([AcceptedAction(event["alarm_id"], ids[event["alarm_id"]]) for event in events], status=202)


def reason_to_reject(
    action: EventType, alarm: Alarm, cause: Alarm | None = None, *, fields: Mapping[str, Any] | None = None
) -> str:
    """Return why an action cannot be applied to an alarm in its current state, or "" if it can.

    ``cause`` is the root cause alarm that the action names, if any. ``fields`` are the fields of the action's event.
    """
    if not alarm.open:
        return "it is resolved"
    if cause is not None and cause.id == alarm.id:
        return "no alarm is its own cause"
    if cause is not None and cause.cause is not None and cause.cause.alarm_id == alarm.id:
        return f"{cause.display_name} follows it; use lead on {cause.display_name} to swap them"
    if key := (fields or {}).get("alert_fingerprint"):
        alert_ids = [alert.id for alert in firing_alerts(alarm) if key in (alert.id or WITHOUT_KEY, alert.fingerprint)]
        if not alert_ids:
            return f"it has no firing alert {key!r}; canopsis alarms --alerts lists the keys"
        if len(alert_ids) > 1 and key not in alert_ids:
            return f"several sources use the key {key!r}; give one of {', '.join(alert_ids)}"
    if action.overrides is not None and action.overrides(alarm, fields or {}):
        return ""
    return action.objection(alarm) if action.objection is not None else ""


def group_rejection_check(
    action: EventType, parameters: Mapping[str, Any], *, named: Collection[str], cause: Alarm | None
) -> Objection:
    """Return a function that takes an alarm and returns why ``action`` cannot apply to it, or "" if it can.

    ``named`` has the ids of the alarms that the user selected directly, rather than through their group.
    """

    def find_objection(alarm: Alarm) -> str:
        return reason_to_reject(
            action, alarm, cause, fields={**parameters, **members.indirect_action_fields(alarm, named)}
        )

    return find_objection


def append_author(message: str, author: str, call: Call) -> str:
    """Return the message with the author appended in parentheses, unless the author is the current user."""
    return message if author in ("", call.user) else f"{message} ({author})".strip()


def event_of(action: EventType, alarm: Alarm, given: dict[str, Any], call: Call, event_id: str) -> dict[str, Any]:
    """Build the raw event for an action on an alarm, with the current user as its author."""
    event = {
        "connector": CONNECTOR,
        "connector_name": CONNECTOR_NAME,
        "event_type": action.name,
        "source_type": alarm.source_type,
        "component": alarm.component,
        "timestamp": call.now,
        "author": call.user,
        "output": append_author(given["message"], given.get("author", ""), call),
        "event_id": event_id,
        "alarm_id": alarm.id,
        **{name: value for name, value in given.items() if name not in ("message", "author")},
    }
    return event | ({"resource": alarm.resource} if alarm.resource is not None else {})
