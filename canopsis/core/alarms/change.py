"""Builds the change that an event makes to an alarm. Alarms are never changed in place.

A clock that ran ahead may have left future timestamps in an alarm. They are not trusted, and no new timestamp is later
than ``now``.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

import msgspec
from msgspec import structs

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import MUTING_MARKS, SYSTEM, Alarm, Alert, Mark, MutingMark, Step, status_of
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.marks import keeps_manual_state, marks_ended_by
from canopsis.core.events.event import Event

MAX_MESSAGE = 1024
"""Maximum UTF-8 bytes of a source's message in an alarm's history. The event itself keeps the full text."""

DISPLAY_NAME = re.compile("[A-Z2-7]{4}-[A-Z2-7]{4}")

_BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
_BASE32_PAIRS = [first + second for first in _BASE32 for second in _BASE32]
"""The two digits for each 10-bit number. ``base64.b32encode`` is written in Python, and much slower."""

WITH_CAUSE = "with_cause"
"""The extra field that marks an action as applied to an alarm's whole group, not to that alarm specifically."""

PAGED_FOR_ALL = "paged_for_all"
"""The extra field that marks an action from a page which was sent for every alert of the alarm.

Such an action mutes each alert completely. Without it, the recipients of other rules still get one page.
"""

ChangeType = Literal["opened", "changed", "seen", "repeat", "resolved"]

MarkName = Literal["ack", "assignee", "cancel", "snooze"]

_REMOVAL_STEP_TYPES = {"ack": "ackremove", "assignee": "unassign", "cancel": "uncancel", "snooze": "unsnooze"}


DEFAULT_RESOLVE_DELAY = 60.0
DEFAULT_CANCEL_RESOLVE_DELAY = 3600.0


@dataclass(frozen=True, slots=True)
class LifecycleRules:
    """The settings that decide when alarms open and resolve.

    Attributes:
        resolve_delay: The seconds until an alarm that is OK again is resolved.
        cancel_resolve_delay: The seconds until a cancelled alarm is resolved.
        soft_states: Whether to apply check results that their source has not confirmed yet (Nagios soft states).
    """

    resolve_delay: float
    cancel_resolve_delay: float
    soft_states: bool = False


class Change(msgspec.Struct, frozen=True, gc=False):
    """The effect of an event on an alarm: the updated alarm, its new history steps and the names of changed fields.

    Two values of ``kind`` cause no database write:
        seen: A check changed nothing. The alarm is only cached, so that out-of-order checks can be detected.
        repeat: The event was already applied. The history steps that it added then are published again.

    ``alerts`` has the alerts that rules must look at again, and with state 0 those that ended. It is None if the
    change concerns neither alerts nor tags. ``repeats_alert`` is set if it only records that an alert still fires.
    """

    kind: ChangeType
    alarm: Alarm
    steps: tuple[Step, ...]
    fields: frozenset[str]
    alerts: tuple[Alert, ...] | None = None
    repeats_alert: bool = False


def alarm_id(entity_id: str, event_id: str) -> str:
    """Return the id of the alarm that an event opens. It is deterministic, so a redelivery gives the same id."""
    return blake2b(f"{entity_id}\0{event_id}".encode(), digest_size=16).hexdigest()


def display_name(alarm_id: str) -> str:
    """Derive from an alarm's id a short name that people can read aloud, such as ``K7QX-27AB``."""
    bits, pairs = int.from_bytes(blake2b(alarm_id.encode(), digest_size=5).digest()), _BASE32_PAIRS
    return f"{pairs[bits >> 30]}{pairs[bits >> 20 & 1023]}-{pairs[bits >> 10 & 1023]}{pairs[bits & 1023]}"


def add_fields(changed: frozenset[str], more: Iterable[str]) -> frozenset[str]:
    """Return the union of two sets of changed fields, without copying the large one of a new alarm."""
    return changed if changed is _ALL_FIELDS else changed.union(more)


def has_future_timestamps(alarm: Alarm, now: float) -> bool:
    """Return whether the alarm has a timestamp in the future, which would postpone its timers."""
    cancelled_in_future = alarm.cancel is not None and alarm.cancel.t > now
    snoozed_in_future = alarm.snooze is not None and alarm.snooze.t > now
    return alarm.updated > now or cancelled_in_future or snoozed_in_future


class Draft:
    """Collects the new field values and history entries that one event gives an alarm."""

    def __init__(self, event: Event, alarm: Alarm, now: float) -> None:
        self.event = event
        self.alarm = alarm
        self.now = now
        # Keep the history in order despite clock skew, but ignore timestamps in the future.
        self.t = min(event.timestamp, now)
        if self.t < alarm.updated <= now:
            self.t = alarm.updated
        if alarm.steps and self.t < alarm.steps[-1].t <= now:
            self.t = alarm.steps[-1].t
        self.fields: dict[str, Any] = {}
        self.steps: list[Step] = []
        self._earlier: tuple[frozenset[str], list[Step]] = _NO_FIELDS, alarm.steps

    @classmethod
    def going_on(cls, event: Event, change: Change, now: float) -> Draft:
        """Return a draft that starts from ``change``, so that the caller can add to it or edit its history entries."""
        alarm = change.alarm
        draft = cls(event, alarm, now)
        draft.steps = list(change.steps)
        draft._earlier = change.fields, alarm.steps[: len(alarm.steps) - len(change.steps)]
        return draft

    def now_has(self, name: str) -> Any:  # noqa: ANN401 - the type depends on the field
        """Return the value of an alarm field, including the draft's pending changes."""
        return self.fields[name] if name in self.fields else getattr(self.alarm, name)

    def current(self) -> Alarm:
        """Return the alarm with the draft's pending field changes applied."""
        return structs.replace(self.alarm, **self.fields) if self.fields else self.alarm

    def set(self, **fields: object) -> None:
        """Record new values for alarm fields, skipping those that equal the alarm's values."""
        alarm = self.alarm
        for name, value in fields.items():
            if getattr(alarm, name) != value:
                self.fields[name] = value
            elif name in self.fields:
                del self.fields[name]

    def mark(self, name: MutingMark, mark: Mark) -> None:
        """Acknowledge, snooze or cancel the alarm.

        Also record the current state, so that a worse state can undo the action, and whether the operator acted on a
        whole group of alarms.
        """
        others = [mark for mark in self.alarm.with_cause if mark != name]
        # Similar alarms have no cause, so each keeps its mark whatever becomes of the others.
        is_with_cause = self.event.extra.get(WITH_CAUSE) and (self.alarm.cause is None or self.alarm.cause_id)
        self.set(**{name: mark}, with_cause=[*others, name] if is_with_cause else others)
        self.set(mark_states=self.alarm.mark_states | {name: self.alarm.state})
        if self.event.extra.get(PAGED_FOR_ALL) and len(self.alarm.alerts) > 1:
            self.set(alerts=[_with_own_mark(alert, name) for alert in firing_alerts(self.current())])

    def unmark(self, name: MarkName, author: str, message: str | None = None) -> None:
        """Remove an acknowledgement, assignee, cancellation or snooze, and add a history step for that."""
        self.set(**{name: None})
        self.set(
            mark_states={mark: state for mark, state in self.now_has("mark_states").items() if mark != name},
            with_cause=[mark for mark in self.now_has("with_cause") if mark != name],
        )
        if name == "ack":
            self.set(ack_until_ok=False, ack_expires=None)
        if name == "snooze" and (author != SYSTEM or name in self.alarm.with_cause):
            self.set(recovered_snoozes=None)
        self.set(alerts=[alert.without_mark(name) for alert in self.now_has("alerts")])
        self.step(_REMOVAL_STEP_TYPES[name], author, self.now_has("state"), message)

    def put_right(self) -> None:
        """Reset the alarm's future timestamps to the present, because its timers count from them."""
        alarm, t = self.alarm, self.t
        if has_future_timestamps(alarm, self.now):
            cancel = alarm.cancel and Mark(alarm.cancel.author, alarm.cancel.message, min(alarm.cancel.t, t))
            snooze = alarm.snooze
            if snooze is not None and snooze.t > t:
                snooze = structs.replace(snooze, t=t, until=t + snooze.until - snooze.t)
            self.set(created=min(alarm.created, t), updated=min(alarm.updated, t), cancel=cancel, snooze=snooze)

    def step(self, kind: str, author: str, value: int, message: str | None = None) -> None:
        """Add a step to the alarm's history. The message defaults to the output of the event."""
        text = self.event.output if message is None else message
        self.steps.append(Step(kind, self.t, author, text, value, self.event.event_id))

    def move(self, name: Literal["state", "status"], value: int) -> None:
        """Set the alarm's state or status, and add a history step if it changed."""
        old: int = getattr(self.alarm, name)
        if value == old:
            return
        self.fields[name] = value
        if name == "state" and value and old in (0, 1):
            self.set(failed_at=self.t)
        if self.t != self.alarm.updated:
            self.fields["updated"] = self.t
        kind, event = TRANSITION_STEP_TYPES[name, value > old], self.event
        self.steps.append(Step(kind, self.t, speaker(event), truncate_message(event.output), value, event.event_id))

    def follow_status(self) -> None:
        """Recompute the alarm's status, such as ongoing or cancelled, from the draft's pending changes."""
        alarm, get = self.alarm, self.fields.get
        is_cancelled, is_silent = get("cancel", alarm.cancel) is not None, get("silence", alarm.silence) is not None
        self.move("status", status_of(get("state", alarm.state), is_cancelled, is_silent, alarm.unstable))

    def settle(self, said: int, *, new_alert: str | None = None, ended: Mapping[MutingMark, str] | None = None) -> None:
        """Apply the state that the source reported, unless a state that an operator set still holds.

        ``ended`` has the marks that end whatever the state, each with its history message. ``new_alert`` is the
        output of an alert that has just begun, and ends all marks.
        """
        alarm, state = self.alarm, said
        # When a state set by hand ends, the alarm gets worse although none of its alerts did.
        alerts_decide = ended is not None and alarm.state_lock is not None and bool(alarm.alerts)
        if new_alert is not None:
            ended = {name: f"A new alert fired: {new_alert}" for name in MUTING_MARKS if getattr(alarm, name)}
        if alarm.state_lock is not None:
            if self.now_has("state_lock") is not None and keeps_manual_state(alarm, state):
                state = alarm.state
            else:
                self.set(state_lock=None)
        self.move("state", state)
        if alarm.ack is None and alarm.snooze is None and alarm.cancel is None:
            self.follow_status()
        else:
            self.end_marks({**(ended or {}), **({} if alerts_decide else marks_ended_by(state, alarm))})

    def end_marks(self, reasons: Mapping[MutingMark, str]) -> None:
        """Remove acknowledgements, snoozes or cancellations. ``reasons`` maps each one to its history message."""
        # The status depends on the cancellation, and its step comes before those of the marks.
        if "cancel" in reasons:
            self.set(cancel=None)
        self.follow_status()
        for name, reason in reasons.items():
            self.unmark(name, SYSTEM, reason)

    def change(self, kind: ChangeType = "changed") -> Change:
        fields, (changed, steps) = self.fields, self._earlier
        alarm = structs.replace(self.alarm, steps=steps + self.steps if self.steps else steps, **fields)
        return Change(kind, alarm, tuple(self.steps), add_fields(changed, fields))


def remove_mark(name: MarkName, event: Event, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    """Return the change that removes a mark, such as an acknowledgement, or None if the alarm does not have it."""
    if not alarm.has_mark(name):
        return None
    draft = Draft(event, alarm, now)
    draft.unmark(name, speaker(event))
    if name == "cancel":
        draft.follow_status()
    return draft.change()


def open_new_alarm(event: Event, state: int, now: float, **more: Any) -> Change:  # noqa: ANN401 - fields of Alarm
    """Return the change that opens a new alarm. Keyword arguments set further alarm fields."""
    author, output, t = speaker(event), event.output, min(event.timestamp, now)
    status = status_of(state, cancelled=False, silent="silence" in more)
    message = truncate_message(output)
    steps = [
        Step("stateinc", t, author, message, state, event.event_id),
        Step("statusinc", t, author, message, status, event.event_id),
    ]
    own_id = alarm_id(event.entity_id, event.event_id)
    alarm = Alarm(
        id=own_id,
        display_name=display_name(own_id),
        entity_id=event.entity_id,
        source_type=event.source_type,
        connector=event.connector,
        connector_name=event.connector_name,
        component=event.component,
        resource=event.resource,
        state=state,
        status=status,
        output=output,
        long_output=event.long_output,
        initial_output=output,
        created=t,
        updated=t,
        failed_at=t,
        tags=event.tags,
        steps=steps,
        **{"last_event": t, "events_count": 1, **more},
    )
    return Change("opened", alarm, tuple(steps), _ALL_FIELDS)


_ALL_FIELDS = frozenset(Alarm.__struct_fields__) - {"steps"}
_NO_FIELDS: frozenset[str] = frozenset()


TRANSITION_STEP_TYPES: dict[tuple[str, bool], str] = {
    ("state", True): "stateinc",
    ("state", False): "statedec",
    ("status", True): "statusinc",
    ("status", False): "statusdec",
}


def speaker(event: Event) -> str:
    """Return the author to record for an event: its ``author`` field, or else the name of its connector."""
    return event.author or f"{event.connector}.{event.connector_name}"


def truncate_message(text: str) -> str:
    if 4 * len(text) <= MAX_MESSAGE:
        return text
    encoded = text.encode()
    return text if len(encoded) <= MAX_MESSAGE else encoded[: MAX_MESSAGE - 3].decode(errors="ignore") + "…"


def _with_own_mark(alert: Alert, name: MutingMark) -> Alert:
    mark = alert.find_mark(name)
    return alert if mark is None else alert.with_mark(structs.replace(mark, is_shared=False))
