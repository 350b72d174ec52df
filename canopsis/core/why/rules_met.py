"""Which rules an alarm has met, and which conditions of the others it fails."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alert import standing_alert
from canopsis.core.alarms.change import MOVES
from canopsis.core.alarms.circumstances import TimingRules
from canopsis.core.alarms.muting import ENTER
from canopsis.core.alarms.status import ONGOING
from canopsis.core.events.envelope import Decision
from canopsis.core.matching import pattern
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.timing import delay, flapping, maintenance_window, silence
from canopsis.core.why.explanation import EventTrail, RuleMet, RuleMissed

MOST_EVENTS = 20


def alerts_of(alarm: Alarm) -> list[dict[str, Any]]:
    """Return an alarm as it is now and, if it is over, as it was in each state of its problem, the latest last."""
    alert = standing_alert(alarm)
    if alarm.open and alarm.state:
        return [alert]
    states = [step.value for step in alarm.steps if step.type in (MOVES["state", True], MOVES["state", False])]
    burning = reversed(dict.fromkeys(filter(None, reversed(states))))
    return [alert, *(alert | {"state": state, "status": ONGOING, "open": True} for state in burning)]


def missed(rule: Rule, alert: Mapping[str, Any]) -> RuleMissed:
    """Return which conditions of a rule an alert fails."""
    failed = [name for name, wanted in rule.selector().items() if not pattern.compile({name: wanted})(alert)]
    return RuleMissed(rule.id, failed)


def events_of(alarm: Alarm) -> list[EventTrail]:
    """Return the first and the newest events behind the steps of an alarm, without their trails."""
    found: dict[str, EventTrail] = {}
    for step in alarm.steps:
        if step.e:
            found.setdefault(step.e, EventTrail(step.e, step.t, [], None)).steps.append(step.type)
    events = [*found.values()]
    return [*events[:1], *events[1:][1 - MOST_EVENTS :]]


def with_trails(events: Sequence[EventTrail], trails: Mapping[str, list[Decision]]) -> list[EventTrail]:
    """Return events with the trails that the event log has."""
    return [EventTrail(each.event_id, each.t, each.steps, trails.get(each.event_id)) for each in events]


def timing_of(alarm: Alarm, rules: TimingRules, now: float) -> list[RuleMet]:
    """Return the windows and timing rules that mark an alarm, have marked it or match it."""
    found: dict[tuple[str, str], RuleMet] = {}
    for each in (*_marks(alarm), *_others(alarm, rules, now)):
        found.setdefault((each.kind, each.rule), each)
    return [*found.values()]


def _marks(alarm: Alarm) -> Iterator[RuleMet]:
    if alarm.maintenance is not None:
        yield RuleMet(maintenance_window.KIND.name, alarm.maintenance.window, "marks", alarm.maintenance.until)
    if alarm.unstable is not None:
        yield RuleMet(flapping.KIND.name, alarm.unstable.rule, "marks", alarm.unstable.until)
    if alarm.silence is not None:
        yield RuleMet(silence.KIND.name, alarm.silence.rule, "marks")


def _others(alarm: Alarm, rules: TimingRules, now: float) -> Iterator[RuleMet]:
    for step in alarm.steps:
        if step.type == ENTER:
            yield RuleMet(maintenance_window.KIND.name, step.message.partition(": ")[0], "ended")
    # An alarm does not name the rule that delays it: that is the first one with a delay for problems.
    until = alarm.pending_until
    for each in rules.delays.matching(alarm, now):
        own, until = (None, until) if each.act.problem is None else (until, None)
        yield RuleMet(delay.KIND.name, each.rule.id, "matches" if own is None else "marks", own)
    if (first := next(rules.flapping.matching(alarm, now), None)) is not None:
        yield RuleMet(flapping.KIND.name, first.rule.id, "matches")
