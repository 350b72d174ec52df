"""Lets an operator send an alarm to a receiver, usually to open a ticket. The resolution is sent there too."""

from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.alarms.actions import AcceptedAction
from canopsis.api.http.body import body_of, text
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import many, one
from canopsis.api.rules.crud import stored_rules
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.muting import OPENED
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.paging.group import TrackedAlarm
from canopsis.core.notifications.paging.log import Claim, Log, LogEntry, Mention
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, number_messages
from canopsis.core.notifications.recipients.receiver import KIND
from canopsis.core.notifications.rule import BY_HAND
from canopsis.core.references.fields import RECEIVER, refers_to
from canopsis.errors import RequestError
from canopsis.notifiers.notifier import notifiers
from canopsis.store import notifications
from canopsis.store.mongo.operations import Insert
from canopsis.store.paging import delivery_log, histories


class SendRequest(msgspec.Struct, forbid_unknown_fields=True):
    """The receiver to send an alarm to."""

    receiver: Annotated[str, text("The id of a receiver.", 64), refers_to(RECEIVER)]


class TrackingReceiver(msgspec.Struct):
    """A ticket system or pager: a receiver that opens a ticket or incident per alarm and closes it on resolution."""

    id: str
    notifier: str


_ALREADY_SENT = "it was sent before; its notification shows the result, and can be retried if it failed"

_RESPONSES = {
    202: "The message is queued; the notification with this `event_id` shows the result.",
    404: "There is no such alarm.",
    409: "The alarm is resolved, or the receiver has it already.",
}


def declare(resource: Resource, thing: ItemLookup) -> None:

    @resource.post(
        "/alarms/<alarm_id>/send",
        "Send an alarm to a receiver: a ticket system makes a ticket, and closes it with the alarm.",
        role="operator",
        verb="act",
        bounded=True,
        segments=thing.segments,
        body=body_of(SendRequest),
        answer=AcceptedAction,
        answers=_RESPONSES,
    )
    def send(call: Call) -> Response:
        return _send(call, msgspec.convert(thing.find(call), Alarm), call.body.receiver)

    @resource.get(
        "/tracking-receivers",
        "List the ticket systems and pagers among the receivers, without their settings.",
        role="operator",
        verb="act",
        bounded=True,
        answer=TrackingReceiver,
        paged=True,
    )
    def tracking_receivers(call: Call) -> Response:
        return many(_list_trackers(call))


def _send(call: Call, alarm: Alarm, receiver: str) -> Response:
    call.changes["after"] = call.body
    [tracked] = call.ask(histories.read_tracked, [alarm.id])
    log = Log(call.ask(delivery_log.read_entries, [tracked.history.id]))
    thread = log.find_thread(tracked.history.id, receiver)
    # A message about an assignment is also logged under BY_HAND, so only pages count as an earlier send.
    was_sent = any(entry.rule == BY_HAND and entry.kind == "page" for entry in thread)
    if why := _rejection_reason(alarm, receiver, was_sent=was_sent):
        raise RequestError(409, f"alarm {alarm.id} is not sent to {receiver}: {why}")

    entry = _build_entry(call, alarm, tracked, receiver)
    [message] = number_messages([OutgoingMessage(entry, MessageContext(occasion="problem"))], log)
    snapshot = message.build_snapshot(alarm)
    row = notifications.build_insert(BY_HAND, snapshot, entry.happened, call.now, receiver, watched=True)
    # Two requests at the same time give the message the same id, so only one of them opens a ticket.
    if not call.ask(notifications.add_once, delivery_log.with_entry(Insert(row.document | {"_id": entry.id}), entry)):
        raise RequestError(409, f"alarm {alarm.id} is not sent to {receiver}: {_ALREADY_SENT}")
    return one(AcceptedAction(alarm.id, entry.event_id), status=202)


def _build_entry(call: Call, alarm: Alarm, tracked: TrackedAlarm, receiver: str) -> LogEntry:
    """Log the message as a page, so that updates follow, and a rule with the same receiver does not repeat it."""
    return LogEntry(
        at=call.now,
        kind="page",
        rule=BY_HAND,
        history=tracked.history.id,
        rev=tracked.history.rev,
        alarm_id=alarm.id,
        entity_id=alarm.entity_id,
        destination=receiver,
        occasion="problem",
        happened=(OPENED,),
        event_id=call.backend.new_id(),
        state=alarm.state,
        group_state=alarm.state,
        claims=(Claim(BY_HAND),),
        mentions={alarm.entity_id: {alert.id: Mention(alert.state) for alert in firing_alerts(alarm)}},
    )


def _rejection_reason(alarm: Alarm, receiver: str, *, was_sent: bool) -> str:
    if not alarm.open:
        return "it is resolved"
    if numbers := [ticket.number for ticket in alarm.tickets if ticket.system == receiver and ticket.number]:
        return f"it has the ticket {numbers[-1]} there"
    return _ALREADY_SENT if was_sent else ""


def _list_trackers(call: Call) -> list[TrackingReceiver]:
    kinds = {kind for kind, notifier in notifiers().things.items() if notifier.tracks}
    stored = sorted((receiver["id"], receiver["notifier"]) for receiver in stored_rules(call, KIND.name)[KIND.name])
    return [TrackingReceiver(name, kind) for name, kind in stored if kind in kinds]
