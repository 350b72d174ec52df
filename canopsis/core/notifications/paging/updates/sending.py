"""Builds an update and its log entry, with a copy for each of a person's channels."""

from collections.abc import Iterator, Sequence

from msgspec import structs

from canopsis.core.alarms.muting import FLAPS
from canopsis.core.alarms.paging_history import Happening
from canopsis.core.notifications.messages.context import NO_CONTEXT, MessageContext
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.log import Claim, Kind, LogEntry, Mention
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, start_entry
from canopsis.core.notifications.paging.updates.related import list_related
from canopsis.core.notifications.paging.updates.subscribers import (
    Subscriber,
    should_not_ring,
)
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Destination, is_ladder
from canopsis.core.notifications.rule import BY_HAND


def subscribe(updater: Updater, destination: Destination, claim: Claim, *, people: Sequence[str] = ()) -> Subscriber:
    thread = updater.group.log.find_thread(updater.history.id, destination.name)
    last = thread[-1] if thread else build_entry(updater, destination, BY_HAND, "update")
    return Subscriber(destination, thread, last, (claim,), people)


def build_entry(updater: Updater, destination: Destination, rule_id: str, kind: Kind) -> LogEntry:
    return start_entry(updater.member, destination, rule_id=rule_id, kind=kind, now=updater.group.now)


def send_update(
    updater: Updater,
    subscriber: Subscriber,
    words: tuple[str, ...],
    *,
    happening: Happening | None = None,
    context: MessageContext = NO_CONTEXT,
    rule_id: str | None = None,
    kind: Kind = "update",
) -> Iterator[OutgoingMessage]:
    destination, thread = subscriber.destination, subscriber.thread
    entry = build_entry(updater, destination, rule_id or subscriber.last.rule, kind)
    entry.happened, entry.claims, entry.occasion = words, subscriber.claims, context.occasion
    if happening is not None:
        if (destination.name, happening.event_id) in updater.sent:
            return
        updater.sent.add((destination.name, happening.event_id))
        # Log the revision and the state as of this action, so that later actions and states are still reported.
        entry.event_id, entry.rev = happening.event_id, happening.rev
        if FLAPS not in words:
            entry.state, entry.group_state = subscriber.last.state, subscriber.last.group_state
    context = structs.replace(
        context,
        contact=destination.contact,
        previous_state=subscriber.last.state if thread else None,
        incident=thread[0].alarm_id if thread and thread[0].alarm_id != entry.alarm_id else "",
    )
    message = OutgoingMessage(
        entry, context, people=tuple(subscriber.people), steps=happening.steps if happening else ()
    )
    if kind == "past":
        entry.mentions = {entry.entity_id: {alert.id: Mention(0) for alert in updater.history.alerts}}
    if kind == "resolution":
        # Its group of similar alerts may have dissolved since, but the destination must learn of all of them.
        subjects = [earlier.subject for earlier in thread if earlier.subject in updater.similar_keys]
        entry.subject = subjects[-1] if subjects else ""
    if kind != "update" or not entry.state:
        message.related = list_related(updater, subscriber)
    channels = ladders.choose_update_channels(entry, thread, updater.group) if is_ladder(destination.name) else [""]
    if should_not_ring(updater, subscriber):
        channels = _without_ringing(channels, entry, updater)
    yield from message.copy_to(channels)


def _without_ringing(channels: list[str], entry: LogEntry, updater: Updater) -> list[str]:
    """Replace a person's phone with their mail or chat. Without either, only the resolution still goes to the phone.

    The empty channel stands for a destination without a ladder. The person's other addresses then get their own copy.
    """
    directory = updater.directory
    # Paging services such as PagerDuty keep ringing until they get the update.
    must_get_all = {*directory.tracking, *directory.repeating}
    receivers = {channel: channel or entry.destination for channel in channels}
    kept = [channel for channel, name in receivers.items() if name in must_get_all or directory.is_quiet(name)]
    quiet = ladders.list_quiet_channels(entry.contact, updater.group)
    if kept or not quiet:
        return kept or (channels if entry.kind != "update" else [])
    return quiet[:1] if is_ladder(entry.destination) else []
