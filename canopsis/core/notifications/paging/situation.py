"""The input and the output of one pass (round) of the notification pipeline for one alarm."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifications.happenings import RESOLVED, STATE_WORDS
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.notice import Notice, Recipient, TrackedAlert
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, notification_id
from canopsis.core.notifications.recipients.directory import Destination, Directory, is_ladder, owners_of
from canopsis.core.notifications.rule import CompiledRule
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import FLAPPING

MAX_UNCONFIRMED = 50


def filter_owners(owners: tuple[str, ...], rule: CompiledRule, directory: Directory) -> tuple[str, ...]:
    """Filter a team, an owner and an assignee down to those that affect who is paged.

    Grouped alarms and alerts for which this returns the same tuple share one escalation.
    """
    roles = rule.alarm_roles | directory.contact_roles
    return tuple(owner for owner in owners if owner.partition(":")[0] in roles) if roles else ()


@dataclass(slots=True, kw_only=True)
class Situation:
    """The inputs for deciding which notifications one alarm needs now, and the messages that result.

    Attributes:
        alert: The alarm as a dict, for matching against the patterns of rules.
        cause: The root-cause alarm that this alarm is grouped under, if known.
        former_causes: The alarms through which it was paged until this round.
        cause_notices: The notification state of that cause, or of the one that the alarm has just left.
        last_cause_notices: That of a cause that it has just left before it was due.
        is_independent: Whether the alarm is paged by itself although it has a cause.
        next_alarm_at: When the entity's next alarm opened, if this alarm is resolved and that one is not processed yet.
        changes: The alarm's changes since it was last processed, oldest first.
        notices: For each rule, who was notified of the alarm and what is due next.
        directory: The receivers, contacts and rotas.
        grouped_until: The time of the oldest change that grouping has not processed yet, if any.
        is_joining: Whether the alarm's cause is known, and the event that stores it waits in a worker's backlog.
        has_backlog: Returns whether a running worker reports a backlog of events.
        messages: The messages queued so far while processing this alarm.
        withdrawn: The ids of the queued messages that are out of date, and should not be sent any more.
        taken_over: The ids of the acknowledged alarms grouped under this one that need no further page. Their
            owners were notified of the group already, or also own this alarm, which somebody is handling.
    """

    alarm: Alarm
    alert: Mapping[str, Any]
    cause: Alarm | None
    former_causes: Sequence[Alarm]
    cause_notices: Sequence[Notice]
    last_cause_notices: Sequence[Notice] = ()
    is_independent: bool
    next_alarm_at: float | None
    changes: Sequence[AlarmChange]
    notices: Sequence[Notice]
    directory: Directory
    now: float
    grouped_until: float | None
    is_joining: bool = False
    has_backlog: Callable[[], bool] = lambda: False
    messages: list[OutgoingMessage] = field(default_factory=list)
    withdrawn: set[str] = field(default_factory=set)
    taken_over: set[str] = field(default_factory=set)

    @property
    def is_flapping(self) -> bool:
        return self.alarm.unstable is not None and self.alarm.unstable.status == FLAPPING

    @property
    def is_paged_through_cause(self) -> bool:
        return self.alarm.cause is not None and not self.is_independent

    def joined_at(self, notice: Notice) -> float:
        """Return when the alarm was grouped under its root cause or, if later, began to fail. 0 if ungrouped."""
        cause = self.alarm.cause
        return 0.0 if cause is None else max(cause.since, notice.group.regrouped, notice.clock.began_at)

    def owners_of_alert(self, tracked: TrackedAlert) -> tuple[str, ...]:
        return owners_of({**self.alert, "team": tracked.team} if tracked.team else self.alert)

    def find_owners(self, alerts: Sequence[TrackedAlert]) -> tuple[str, ...]:
        """Return the owners of all these alerts together, or those of the alarm if there are none."""
        if not alerts:
            return owners_of(self.alert)
        return tuple(dict.fromkeys(owner for tracked in alerts for owner in self.owners_of_alert(tracked)))

    def filter_owners(self, owners: tuple[str, ...], rule: CompiledRule) -> tuple[str, ...]:
        return filter_owners(owners, rule, self.directory)

    def recipients_named(self, name: str) -> list[Recipient]:
        """Return the records of what the destination ``name`` was sent about this alarm, one for each rule."""
        return [recipient for notice in self.notices for recipient in notice.recipients if recipient.name == name]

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
        """Queue a message, and record its destination as a recipient of this rule for this alarm."""
        notice.outbox.count += 1
        incident = max((other.incident for other in self.recipients_named(destination.name)), default="")
        message = OutgoingMessage(
            id=notification_id(notice.id, str(notice.outbox.count), destination.name),
            notice_id=notice.id,
            destination=destination.name,
            happened=happened,
            is_page=is_page,
            event_id=event_id,
            people=tuple(people),
            context=structs.replace(
                context, contact=destination.contact, previous_state=notice.updates.last_state, incident=incident
            ),
        )
        self.messages.append(message)
        if not is_ladder(destination.name):
            self.log_message(notice, message)

        recipient = notice.ensure_recipient(destination.name)
        message.is_first = not recipient.is_current
        recipient.contact, recipient.via_rota = destination.contact, destination.via_rota
        if is_page or not STATE_WORDS.isdisjoint(happened):
            recipient.updated_state = 0 if is_page else self.alarm.state
        if not recipient.has_received and (is_page or recipient.page is not None):
            recipient.unconfirmed = (*recipient.unconfirmed, message.id)[-MAX_UNCONFIRMED:]
        if RESOLVED in happened:
            # Another rule may still wait for the problem to return. It must then page again.
            for other in self.recipients_named(destination.name):
                other.is_current = False
        return message

    def log_message(self, notice: Notice, message: OutgoingMessage) -> None:
        """Add a message to the decision log. Simultaneous messages about the same change share one entry."""
        names = message.destination
        last = notice.log[-1] if notice.log else None
        has_same_words = last is not None and (last.t, last.happened) == (self.now, message.happened)
        if has_same_words and names not in notice.log[-1].verdict.detail.split(", "):
            names = f"{notice.log.pop().verdict.detail}, {names}"
        notice.record(self.now, Verdict("told", names), happened=message.happened)
