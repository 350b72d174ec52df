"""Everything that the notices of one alarm depend on in one round, and the messages that they have produced in it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.status import FLAPPING
from canopsis.core.notifications.changes import AlarmChange
from canopsis.core.notifications.context import MessageContext
from canopsis.core.notifications.directory import Destination, Directory
from canopsis.core.notifications.notice import Notice
from canopsis.core.notifications.outgoing import OutgoingMessage, notification_id
from canopsis.core.notifications.verdicts import Verdict


@dataclass(slots=True, kw_only=True)
class Situation:
    """One alarm at one time.

    Attributes:
        alarm: The alarm as it is now.
        alert: The same alarm in the form that patterns match.
        cause: The alarm that it is grouped under, if that is known.
        changes: What has happened to it since the last round, oldest first.
        notices: Its notices, one for each rule.
        directory: Who is responsible.
        now: The time of the round.
        grouped_until: The time of the oldest change that grouping has not caught up with, if any.
        messages: The messages about this alarm so far in this round.
        taken_over: The ids of the acknowledged followers whose people know of the group, under any rule.
    """

    alarm: Alarm
    alert: Mapping[str, Any]
    cause: Alarm | None
    changes: Sequence[AlarmChange]
    notices: Sequence[Notice]
    directory: Directory
    now: float
    grouped_until: float | None
    messages: list[OutgoingMessage] = field(default_factory=list)
    taken_over: set[str] = field(default_factory=set)

    @property
    def is_flapping(self) -> bool:
        return self.alarm.unstable is not None and self.alarm.unstable.status == FLAPPING

    def queue(
        self,
        notice: Notice,
        destination: Destination,
        happened: tuple[str, ...],
        *,
        context: MessageContext,
        is_page: bool = False,
        event_id: str = "",
        people: Sequence[str] = (),
    ) -> OutgoingMessage:
        """Add a message, and remember its destination as a recipient of the notice."""
        notice.count += 1
        message = OutgoingMessage(
            id=notification_id(notice.id, str(notice.count), destination.name),
            notice_id=notice.id,
            destination=destination.name,
            happened=happened,
            is_page=is_page,
            event_id=event_id,
            people=tuple(people),
            context=structs.replace(context, contact=destination.contact, previous_state=notice.last_state),
        )
        self.messages.append(message)
        self._log_message(notice, message)

        recipient = notice.ensure_recipient(destination.name)
        recipient.contact, recipient.via_rota = destination.contact, destination.via_rota
        return message

    def _log_message(self, notice: Notice, message: OutgoingMessage) -> None:
        """Log a message. The same words to several destinations share one entry."""
        names = message.destination
        last = notice.log[-1] if notice.log else None
        has_same_words = last is not None and (last.t, last.happened) == (self.now, message.happened)
        if has_same_words and names not in notice.log[-1].verdict.detail.split(", "):
            names = f"{notice.log.pop().verdict.detail}, {names}"
        notice.record(self.now, Verdict("told", names), happened=message.happened)
