"""A reference model of the alarm life cycle, as docs/alarms.md describes it.

It shares no code with the engines. Events apply in the order sent, and are deduplicated by id.
"""

from dataclasses import dataclass, replace

from canopsis.prove.alarm import SYSTEM, Alarm, Count, Fields, Step
from canopsis.prove.operator_actions import ACTION_HANDLERS, author_of, message_of, value_of

OFF, ONGOING, CANCELLED = 0, 1, 4

_STATE_NAMES = {0: "ok", 1: "warning", 3: "unknown", 2: "critical"}
_CAME_BACK = "The problem came back after a recovery."
_BEST_TO_WORST = list(_STATE_NAMES)


@dataclass(frozen=True, slots=True)
class Entity:
    """The reference model's state for one monitored entity.

    Attributes:
        alarms: Its alarms, oldest first.
        newest: The timestamp of its latest check event.
        counted: The ids of all events received.
        applied: The ids of the operator actions that changed an alarm.
        ids: The ids that the site assigned to the alarms, in the same order.
    """

    alarms: tuple[Alarm, ...] = ()
    newest: float = 0.0
    counted: frozenset[str] = frozenset()
    applied: frozenset[str] = frozenset()
    ids: tuple[str, ...] = ()

    def take(self, event: Fields) -> Entity:
        """Return a copy of the entity with ``event`` applied."""
        is_check = event["event_type"] == "check"
        if event["event_id"] in self.counted:
            return _apply_ignored_check(self) if is_check else self
        after = _apply_check(self, event) if is_check else _apply_action(self, event)
        return replace(after, counted=self.counted | {event["event_id"]})

    @property
    def steps(self) -> list[tuple[int, Step]]:
        """The history steps of all alarms, each paired with the index of its alarm."""
        return [(number, step) for number, alarm in enumerate(self.alarms) for step in alarm.steps]

    def open_alarm(self) -> Alarm | None:
        return self.alarms[-1] if self.alarms and self.alarms[-1].open else None

    def with_last(self, alarm: Alarm) -> Entity:
        return replace(self, alarms=(*self.alarms[:-1], alarm))

    def is_latest_alarm(self, alarm_id: str) -> bool:
        """Return whether ``alarm_id`` refers to the latest alarm. An empty id always does."""
        return not alarm_id or self.ids[len(self.alarms) - 1 : len(self.alarms)] == (alarm_id,)


def _apply_ignored_check(entity: Entity) -> Entity:
    """Apply a duplicate or late check, which changes nothing except that the site may count it."""
    alarm = entity.open_alarm()
    if alarm is None:
        return entity
    return entity.with_last(replace(alarm, count=Count(alarm.count.least, alarm.count.most + 1)))


def _apply_check(entity: Entity, event: Fields) -> Entity:
    if event["timestamp"] < entity.newest:
        return _apply_ignored_check(entity)
    entity = replace(entity, newest=event["timestamp"])
    alarm = entity.open_alarm()
    if alarm is not None:
        return entity.with_last(_update_alarm(alarm, event))
    if event["state"] == 0:
        return entity
    t, output = event["timestamp"], event["output"]
    fresh = Alarm(True, 0, OFF, output, t, t, output, count=Count(1, 1))
    return replace(entity, alarms=(*entity.alarms, _set_state(fresh, event, state=event["state"])))


def _update_alarm(alarm: Alarm, event: Fields) -> Alarm:
    """Apply a check event to an alarm. A state that an operator has set stays until a check is OK or worse."""
    rank = _BEST_TO_WORST.index
    is_news = not event["state"] or rank(event["state"]) > max(rank(alarm.state), rank(alarm.marked_at.get("lock", 0)))
    lock = None if is_news else alarm.lock
    state = alarm.state if lock else event["state"]
    after = replace(alarm, output=event["output"], lock=lock)
    endings: list[tuple[str, str]] = []
    fails_again = state != 0 and alarm.state == 0
    if alarm.ack and fails_again:
        after = replace(after, ack=None)
        endings.append(("ackremove", _CAME_BACK))
    elif alarm.ack and not alarm.until_ok and (why := _worsening_message(alarm, state, "ack", "acknowledged")):
        after = replace(after, ack=None)
        endings.append(("ackremove", why))
    if alarm.snooze and (why := _worsening_message(alarm, state, "snooze", "snoozed")):
        after = replace(after, snooze=None)
        endings.append(("unsnooze", why))
    if alarm.cancel and fails_again:
        after = replace(after, cancel=None)
        endings.append(("uncancel", _CAME_BACK))
    elif alarm.cancel and (why := _worsening_message(alarm, state, "cancel", "cancelled")):
        after = replace(after, cancel=None)
        endings.append(("uncancel", why))

    after = _set_state(after, event, state)
    steps = [Step(kind, state, SYSTEM, text, _time_of(after, event), event["event_id"]) for kind, text in endings]
    after = replace(after, steps=(*after.steps, *steps))
    is_change = replace(after, count=alarm.count) != alarm
    return replace(after, count=Count(alarm.count.least + is_change, alarm.count.most + 1))


def _worsening_message(alarm: Alarm, state: int, mark: str, participle: str) -> str:
    """Return the history message for ending an acknowledgement, snooze or cancellation because the state got worse.

    ``mark`` says which of the three, and ``participle`` is its word in the message, such as "snoozed". Return an empty
    string if ``state`` is unchanged, or no worse than when the operator acted.
    """
    marked_at = alarm.marked_at[mark]
    if state == alarm.state or _BEST_TO_WORST.index(state) <= _BEST_TO_WORST.index(marked_at):
        return ""
    return f"The alarm was {participle} at {_STATE_NAMES[marked_at]} and is now {_STATE_NAMES[state]}."


def _set_state(alarm: Alarm, event: Fields, state: int) -> Alarm:
    """Set the alarm's state and the resulting status, adding a history step for each one that changes."""
    status = CANCELLED if alarm.cancel else ONGOING if state else OFF
    t = _time_of(alarm, event)
    if state != alarm.state:
        kind = "stateinc" if state > alarm.state else "statedec"
        alarm = replace(_add_step(alarm, kind, state, event), state=state, updated=t)
    if status != alarm.status:
        kind = "statusinc" if status > alarm.status else "statusdec"
        alarm = replace(_add_step(alarm, kind, status, event), status=status, updated=t)
    return alarm


def _time_of(alarm: Alarm, event: Fields) -> float:
    """Return the time for a new history step: the event's timestamp, but never earlier than the last change."""
    last = alarm.steps[-1].t if alarm.steps else alarm.updated
    return max(float(event["timestamp"]), alarm.updated, last)


def _add_step(alarm: Alarm, kind: str, value: int, event: Fields, message: str | None = None) -> Alarm:
    text = event.get("output", "") if message is None else message
    step = Step(kind, value, author_of(event), text, _time_of(alarm, event), event["event_id"])
    return replace(alarm, steps=(*alarm.steps, step))


def _apply_action(entity: Entity, event: Fields) -> Entity:
    """Apply an operator action. It has no effect if no alarm is open or if it targets a different alarm."""
    alarm = entity.open_alarm()
    if alarm is None or not entity.is_latest_alarm(event.get("alarm_id", "")):
        return entity
    acted = ACTION_HANDLERS[event["event_type"]](alarm, event, _time_of(alarm, event))
    if acted is None:
        return entity
    noted = _add_step(
        replace(acted, updated=alarm.updated), event["event_type"], value_of(event, acted), event, message_of(event)
    )
    after = entity.with_last(_set_state(replace(noted, updated=acted.updated), event, acted.state))
    return replace(after, applied=entity.applied | {event["event_id"]})
