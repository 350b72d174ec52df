"""The messages that a decision produces, before they are written to the outbox."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any, NamedTuple

from msgspec import structs, to_builtins

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import SYSTEM, Alarm, Followers, Step
from canopsis.core.alarms.alerts import firing_alerts, subjects_of_alert
from canopsis.core.alarms.marks import CAME_BACK
from canopsis.core.alarms.muting import OPENED
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.happenings import RESOLVED, word_of_step
from canopsis.core.notifications.messages.context import NO_CONTEXT, MessageContext, with_context
from canopsis.core.notifications.messages.wording import MAX_LISTED, MAX_NAMED
from canopsis.core.notifications.paging.group import Member, TrackedAlarm
from canopsis.core.notifications.paging.log import Kind, Log, LogEntry
from canopsis.core.notifications.recipients.directory import Destination
from canopsis.core.status import WEIGHTS
from canopsis.core.subject import entity_label, names_in

_ENDING_STEPS = {"acknowledged": "ackremove", "snoozed": "unsnooze", "cancelled": "uncancel"}
_PLAIN_FIELDS = (
    "entity_id",
    "connector",
    "connector_name",
    "component",
    "resource",
    "open",
    "state",
    "created",
    "output",
)


class RelatedAlarm(NamedTuple):
    """Other alarms that a message is about, and their state. That is 0 if they have ended."""

    alarms: Sequence[TrackedAlarm]
    state: int


@dataclass(slots=True)
class OutgoingMessage:
    """A notification for one destination.

    Attributes:
        entry: What the delivery log keeps of it.
        context: Why it is sent, and who is notified next.
        people: The display names of the contacts who are addressed together with this destination.
        related: The followers or the similar alarms that it is also about.
        steps: The entries of the alarm's timeline that it reports.
        marks: The ``ack`` or ``snooze`` to show, if that covers the destination's alerts but not the whole alarm.
    """

    entry: LogEntry
    context: MessageContext = NO_CONTEXT
    people: tuple[str, ...] = ()
    related: Sequence[RelatedAlarm] = ()
    steps: Sequence[Mapping[str, Any]] = ()
    marks: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)

    def copy_to(self, channels: Iterable[str]) -> Iterator[OutgoingMessage]:
        """Yield a copy of a message to a person for each of these channels."""
        return (replace(self, entry=structs.replace(self.entry, channel=channel)) for channel in channels)

    @property
    def names_related(self) -> bool:
        """Whether the related alarms are the destination's own choice of a group, and not the followers of a cause."""
        return len(self.entry.mentions) > 1 or self.entry.subject not in ("", self.entry.history)

    def build_snapshot(self, alarm: Alarm) -> dict[str, Any]:
        """Return the snapshot of the alarm to store in the outbox, with one timeline entry for each reported change."""
        entry, context = self.entry, self._complete_context(alarm)
        real_steps = {word_of_step(step.type): to_builtins(step) for step in alarm.steps if not step.muted}
        real_steps |= {word_of_step(step["type"]): step for step in self.steps}
        steps = [
            real_steps.get(word) or to_builtins(Step(word, entry.at, SYSTEM, "", alarm.state, entry.event_id))
            for word in entry.happened
            if word != OPENED
        ]
        kind = OPENED if OPENED in entry.happened else "resolved" if RESOLVED in entry.happened else "changed"
        snapshot = snapshot_alert(self._with_group(alarm))
        for name, mark in self.marks.items():
            snapshot[name] = {key: mark[key] for key in ("author", "message", "t", "until") if key in mark}
        for alert in firing_alerts(alarm) if context.alerts and len(alarm.alerts) > 1 else ():
            if alert.id == context.alerts[0]:
                # The alarm may show another team's alert, or one that the recipient already knows.
                subject = subjects_of_alert(snapshot, alert)[0]
                snapshot |= {name: subject[name] for name in ("output", "long_output")}
        if context.occasion == "alerts_ended":
            # The alarm's state comes from other recipients' alerts. For this recipient, it has recovered.
            recovered = {"state": 0, "alerts": [], "output": context.ended_alerts[0], "long_output": ""}
            snapshot |= recovered | {"followers": None, "tags": alarm.entity_tags, "alert_labels": alarm.alert_labels}
        if snapshot["followers"] and (self.names_related or alarm.similar_key):
            snapshot["behind"] = list(islice(self._list_related(), MAX_LISTED))
        change = {"kind": kind, "event_id": entry.event_id, "timestamp": entry.at, "steps": steps}
        return with_context(snapshot | change | {"people": list(self.people)}, context)

    def build_plain_snapshot(self, alarm: Alarm) -> dict[str, Any]:
        """Return what a message needs at least. It stands in if ``build_snapshot`` fails, so that no page is lost."""
        entry = self.entry
        shown = {name: getattr(alarm, name) for name in _PLAIN_FIELDS}
        kind = OPENED if OPENED in entry.happened else "resolved" if RESOLVED in entry.happened else "changed"
        change = {"kind": kind, "event_id": entry.event_id, "timestamp": entry.at, "steps": []}
        return with_context(shown | change | {"alarm_id": alarm.id, "followers": None}, self.context)

    def _with_group(self, alarm: Alarm) -> Alarm:
        """Return the alarm with the group that the message is about, which grouping may not have counted yet."""
        stored, counts = alarm.followers, [(len(related.alarms), related.state) for related in self.related]
        total, active = sum(count for count, _ in counts), sum(count for count, state in counts if state)
        state = max((state for _, state in counts), key=WEIGHTS.__getitem__, default=0)
        if self.names_related or alarm.similar_key:
            hosts = {related["component"] for related in self._list_related()} - {alarm.component}
            group = Followers(total, len(hosts), active, state, by="field", detail="") if total else None
            if self.entry.kind == "resolution" and active:
                group = None
            return structs.replace(alarm, followers=group, cause=alarm.cause if alarm.cause_id else None)
        has_cleared = self.entry.kind == "update" and not self.entry.state and not active
        if has_cleared or (not alarm.open and self.entry.kind != "page"):
            # The followers that fail on without it get a page of their own.
            cleared = stored and structs.replace(stored, burning=0, state=0, affected=(), affected_count=0)
            return structs.replace(alarm, followers=None if active else cleared)
        if stored is None:
            group = Followers(total, 0, active, state, by="cause", detail="") if total else None
            return structs.replace(alarm, followers=group)
        if WEIGHTS[state] > WEIGHTS[stored.state]:
            return structs.replace(alarm, followers=structs.replace(stored, state=state, burning=stored.burning or 1))
        return alarm

    def _list_related(self) -> Iterator[dict[str, Any]]:
        for alarms, state in self.related:
            for alarm in alarms:
                _, component, resource = names_in(alarm.entity_id)
                yield {"component": component, "resource": resource, "state": state}

    def _complete_context(self, alarm: Alarm) -> MessageContext:
        context = self.context
        if context.former_cause:
            context = structs.replace(context, former_cause=entity_label(context.former_cause))
        if context.new_followers and not (alarm.ack or alarm.snooze or alarm.cancel):
            new = islice((each for related in self.related for each in related.alarms), context.new_followers)
            names = tuple(entity_label(follower.entity_id) for follower in islice(new, MAX_NAMED))
            context = structs.replace(context, late_followers=names)
        step_type = _ENDING_STEPS.get(context.resumed_after)
        if ending := next((step for step in reversed(alarm.steps) if step.type == step_type), None):
            if ending.message == CAME_BACK:
                return structs.replace(context, resumed_after="ok")
            because = ending.message if ending.author == SYSTEM else f"{ending.author} ended it."
            context = structs.replace(context, resumed_because=because)
        return context


def number_messages(messages: list[OutgoingMessage], log: Log) -> list[OutgoingMessage]:
    """Give each message its id. Deciding again on the same facts gives the same ids, so nothing is queued twice."""
    last_numbers: dict[str, int] = {}
    page_ids: dict[tuple[str, str, str], str] = {}
    for message in messages:
        entry = message.entry
        if entry.history not in last_numbers:
            last_numbers[entry.history] = max((known.number for known in log.entries_about(entry.history)), default=0)
        entry.number = last_numbers[entry.history] = last_numbers[entry.history] + 1
        entry.id = notification_id(entry.history, str(entry.rev), str(entry.number), entry.receiver)
        if entry.channel and entry.kind in ("page", "past") and not entry.page_id:
            entry.page_id = page_ids.setdefault((entry.history, entry.subject, entry.destination), entry.id)
    return messages


def notification_id(*parts: str) -> str:
    """Return the id of an outgoing message. The same ``parts`` give the same id, so a retry queues no duplicate."""
    return blake2b("\0".join(parts).encode(), digest_size=16).hexdigest()


def change_id(alert: Mapping[str, Any]) -> str:
    """Identify one change of an alarm. A source can use an event id again hours later, so the time counts too."""
    event_id: str = alert["event_id"]
    steps = alert.get("steps")
    return f"{event_id} {steps[0].get('t')}" if steps and alert.get("event_type") == "check" else event_id


def start_entry(member: Member, destination: Destination, *, rule_id: str, kind: Kind, now: float) -> LogEntry:
    """Return the log entry of a message about an alarm, with the fields that pages and updates share."""
    return LogEntry(
        at=now,
        kind=kind,
        rule=rule_id,
        history=member.history.id,
        rev=member.history.rev,
        alarm_id=member.alarm.id,
        entity_id=member.alarm.entity_id,
        destination=destination.name,
        contact=destination.contact,
        via_rota=destination.via_rota,
        state=member.state,
        group_state=member.state,
    )
