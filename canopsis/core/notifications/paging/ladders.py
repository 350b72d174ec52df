"""Personal ladders: sends each page to a person over their channels, one after the other.

The rest of the pipeline sees a contact with channels as one destination, ``contact:ID``. This last stage replaces each
message to it with messages to channels. A page is delivered once any channel has accepted it, and has failed once all
have, so a ladder needs no special handling in an escalation and never delays its next step.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from math import inf

from msgspec import structs

from canopsis.core.notifications.messages.message_status import worst_state
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.notice import DeliveryResult, Ladder, Notice, Recipient, Rung
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, notification_id
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.recipients.directory import is_ladder
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.on_call.contact import Contact
from canopsis.core.status import WEIGHTS

CHANNEL_TIMEOUT = 60.0
"""Seconds after which an undelivered message brings the next channel forward. The outbox goes on retrying it."""


def apply_results(
    notice: Notice, recipient: Recipient, *, ladder: Ladder, results: Mapping[str, DeliveryResult]
) -> DeliveryResult:
    """Record the delivery result of each channel, and return the result of the page as a whole."""
    sent = tuple(structs.replace(rung, result=results.get(rung.notification_id, rung.result)) for rung in ladder.sent)
    recipient.ladder = ladder = structs.replace(ladder, sent=sent)
    if ladder.is_delivered:
        return DeliveryResult.DELIVERED
    may_try_more = bool(ladder.waiting or ladder.reserve) and (recipient.is_current or notice.updates.past is not None)
    if may_try_more or any(rung.result is DeliveryResult.PENDING for rung in sent):
        return DeliveryResult.PENDING
    return DeliveryResult.FAILED


def send_over_channels(
    messages: Sequence[OutgoingMessage], escalators: Sequence[Escalator], situation: Situation
) -> Sequence[OutgoingMessage]:
    """Return what to put in the outbox for an alarm's new messages, and for the channels that have come due."""
    if not any(is_ladder(recipient.name) for notice in situation.notices for recipient in notice.recipients):
        return messages
    return _LadderSender(escalators, situation).run(messages)


class _LadderSender:
    def __init__(self, escalators: Sequence[Escalator], situation: Situation) -> None:
        self._escalators = escalators
        self._situation = situation
        self._directory, self._now = situation.directory, situation.now
        self._people = [
            (notice, recipient)
            for notice in situation.notices
            for recipient in notice.recipients
            if is_ladder(recipient.name)
        ]
        self._ladders = {
            recipient.ladder.page_id: recipient.ladder for _, recipient in self._people if recipient.ladder is not None
        }
        """The ladders by the id of their page. Rules that share a page also share its ladder."""
        self._outgoing: list[OutgoingMessage] = []

    def run(self, messages: Sequence[OutgoingMessage]) -> list[OutgoingMessage]:
        notices = {notice.id: notice for notice in self._situation.notices}
        for message in messages:
            if not is_ladder(message.destination):
                self._outgoing.append(message)
            elif message.is_page:
                self._start(notices[message.notice_id], message)
            else:
                self._send_update(notices[message.notice_id], message)

        for notice, recipient in self._people:
            if (ladder := self._ladder_of(recipient)) is not None:
                self._climb(notice, recipient, ladder)
        for _, recipient in self._people:
            recipient.ladder = self._ladder_of(recipient)
            if recipient.ladder is not None:
                recipient.note_channels(rung.channel for rung in recipient.ladder.sent)
                self._withdraw_if_needless(recipient.name, recipient.ladder)
        return self._outgoing

    def _ladder_of(self, recipient: Recipient) -> Ladder | None:
        return None if recipient.page is None else self._ladders.get(recipient.page.notification_id)

    # Choosing channels

    def _person_of(self, recipient: Recipient) -> Contact:
        # A contact that was deleted can still be owed a message on the channels that were used.
        return self._directory.contacts.get(recipient.contact) or Contact(id=recipient.contact, to=[])

    def _matching_channels(self, person: Contact, state: int, *, without: Collection[str]) -> dict[str, float]:
        """Return the delay of each channel that matches now, by destination, the earliest first."""
        delays: dict[str, float] = {}
        for channel in sorted(person.channels, key=lambda channel: channel.delay):
            name = self._directory.destination_name(channel.to, person)
            if name is not None and channel.to not in without and channel.matches(state, self._now, person.timezone):
                delays.setdefault(name, channel.delay)
        return delays

    def _default_channels(self, person: Contact) -> list[str]:
        names = (self._directory.destination_name(text, person) for text in person.to)
        return list(dict.fromkeys(filter(None, names)))

    # Pages

    def _start(self, notice: Notice, page: OutgoingMessage) -> None:
        recipient = notice.ensure_recipient(page.destination)
        person, past = self._person_of(recipient), page.context.past
        if past is None:
            state = max(worst_state(self._situation.alert), page.follower_state, key=WEIGHTS.__getitem__)
            delays = self._matching_channels(person, state, without=())
        else:
            delays = self._matching_channels(person, past.state, without=self._directory.voice_receivers)
        defaults = self._default_channels(person) or list(recipient.channels)
        if not delays:
            notice.record(self._now, Verdict("no_channel", person.name or person.id))
            delays = dict.fromkeys(defaults, 0.0)
            if not defaults:
                # Nothing is sent, so no delivery result will move the escalation on.
                notice.wake_by(self._now + 1)

        started_at = self._now if page.is_first or recipient.ladder is None else recipient.ladder.started_at
        ladder = Ladder(
            page_id=page.id,
            started_at=started_at,
            happened=page.happened,
            event_id=page.event_id,
            people=page.people,
            context=page.context,
            follower_state=page.follower_state,
            waiting=tuple(Rung(name, started_at + delay) for name, delay in delays.items()),
            reserve=tuple(name for name in defaults if name not in delays),
        )
        self._send_next(notice, recipient, ladder)

    def _escalators_of(self, notice: Notice, recipient: Recipient) -> list[Escalator]:
        return [
            escalator
            for escalator in self._escalators
            if escalator.notice is notice and recipient.name in escalator.run.audience
        ]

    def _climb(self, notice: Notice, recipient: Recipient, ladder: Ladder) -> None:
        runs = [escalator.run for escalator in self._escalators_of(notice, recipient)]
        is_past = ladder.context.past is not None
        awaits_response = not is_past and recipient.is_current and any(run.escalates for run in runs)
        # For an acknowledged or a past problem, one delivered message is enough.
        awaits_delivery = not ladder.is_delivered and (bool(runs) or (is_past and notice.updates.past is not None))
        if not awaits_response and not awaits_delivery:
            return
        if not is_past:
            ladder = self._ladders[ladder.page_id] = self._apply_corrections(recipient, ladder)
        if _next_time(ladder) <= self._now:
            ladder = self._send_next(notice, recipient, ladder)
        notice.wake_by(_next_time(ladder))

    def _apply_corrections(self, recipient: Recipient, ladder: Ladder) -> Ladder:
        """Plan the rest of a ladder again if it has an address that the person has since replaced."""
        person = self._person_of(recipient)
        defaults, sent = self._default_channels(person), {rung.channel for rung in ladder.sent}
        known = {*defaults, *(self._directory.destination_name(channel.to, person) for channel in person.channels)}
        if known.issuperset([*sent, *(rung.channel for rung in ladder.waiting), *ladder.reserve]):
            return ladder
        state = max(worst_state(self._situation.alert), ladder.follower_state, key=WEIGHTS.__getitem__)
        delays = self._matching_channels(person, state, without=()) or dict.fromkeys(defaults, 0.0)
        return structs.replace(
            ladder,
            waiting=tuple(Rung(name, ladder.started_at + delay) for name, delay in delays.items() if name not in sent),
            reserve=tuple(name for name in defaults if name not in delays and name not in sent),
        )

    def _send_next(self, notice: Notice, recipient: Recipient, ladder: Ladder) -> Ladder:
        """Page the next channels, and any others that are due. After the last channel, page the reserve."""
        if ladder.waiting:
            until = max(self._now, ladder.waiting[0].at)
            channels = [rung.channel for rung in ladder.waiting if rung.at <= until]
            ladder = structs.replace(ladder, waiting=ladder.waiting[len(channels) :])
        else:
            channels, ladder = list(ladder.reserve), structs.replace(ladder, reserve=())

        context = structs.replace(ladder.context, incident=ladder.context.incident or recipient.incident)
        if context.next_at is not None and context.next_at <= self._now:
            context = structs.replace(context, next_at=None, next_to=())
        page = OutgoingMessage(
            id=ladder.page_id,
            notice_id=notice.id,
            destination=recipient.name,
            happened=ladder.happened,
            is_page=True,
            event_id=ladder.event_id,
            people=ladder.people,
            context=context,
            follower_state=ladder.follower_state,
            follower_count=sum(escalator.follower_count for escalator in self._escalators_of(notice, recipient)),
        )
        sent = list(ladder.sent)
        for channel in channels:
            # The ladders of two rules can reach a channel together. One call is enough for a page that has arrived.
            simultaneous = self._find_page_to(channel, recipient) if ladder.is_delivered else None
            sent.append(Rung(channel, self._now, (simultaneous or self._send(notice, page, channel)).id))
        ladder = self._ladders[ladder.page_id] = structs.replace(ladder, sent=tuple(sent))
        return ladder

    def _find_page_to(self, channel: str, recipient: Recipient) -> OutgoingMessage | None:
        pages = (
            message for message in self._outgoing if message.is_page and message.context.contact == recipient.contact
        )
        return next((page for page in pages if page.destination == channel), None)

    def _withdraw_if_needless(self, name: str, ladder: Ladder) -> None:
        """Stop retrying a channel once the page has arrived on another, and the person is no longer being paged."""
        runs = (run for notice in self._situation.notices if not notice.updates.has_ended for run in notice.runs)
        if ladder.is_delivered and not any(name in run.audience for run in runs):
            pending = (rung for rung in ladder.sent if rung.result is DeliveryResult.PENDING)
            own = (rung for rung in pending if rung.notification_id == notification_id(ladder.page_id, rung.channel))
            self._situation.withdrawn.update(rung.notification_id for rung in own)

    # Updates

    def _send_update(self, notice: Notice, update: OutgoingMessage) -> None:
        used = (
            name for recipient in self._situation.recipients_named(update.destination) for name in recipient.channels
        )
        for channel in dict.fromkeys(used) or self._first_contact_channels(notice, update):
            self._send(notice, update, channel)

    def _first_contact_channels(self, notice: Notice, update: OutgoingMessage) -> Iterable[str]:
        """Choose where to inform somebody who was never paged, such as an assignee."""
        person = self._person_of(notice.ensure_recipient(update.destination))
        state = worst_state(self._situation.alert) or notice.clock.worst_state
        # A voice receiver ignores an update, and a pager would open an incident for it.
        unsuitable = {*self._directory.voice_receivers, *self._directory.tracking}
        matching = list(self._matching_channels(person, state, without=unsuitable))
        return matching[:1] or [name for name in self._default_channels(person) if name not in unsuitable]

    def _send(self, notice: Notice, message: OutgoingMessage, channel: str) -> OutgoingMessage:
        copy = replace(message, id=notification_id(message.id, channel), destination=channel, copy_of=message.id)
        notice.ensure_recipient(message.destination).note_channels([channel])
        self._situation.log_message(notice, copy)
        self._outgoing.append(copy)
        return copy


def _next_time(ladder: Ladder) -> float:
    """Return when a ladder goes on: when its next channel is due, or sooner if one of the last has failed."""
    if not ladder.sent:
        return inf
    if ladder.waiting:
        last = (rung for rung in ladder.sent if rung.at == ladder.sent[-1].at)
        return min(ladder.waiting[0].at, *map(_failure_time, last))
    return max(map(_failure_time, ladder.sent)) if ladder.reserve else inf


def _failure_time(rung: Rung) -> float:
    if rung.result is DeliveryResult.DELIVERED:
        return inf
    return rung.at if rung.result is DeliveryResult.FAILED else rung.at + CHANNEL_TIMEOUT
