"""Applies an alarm's context whenever the alarm changes: entity attributes, maintenance, delays and flap detection.

Everything is recomputed from current data, so a ``wake`` event updates any alarm and is safe to repeat.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms import flapping
from canopsis.core.alarms.alarm import (
    SYSTEM,
    Alarm,
    Alert,
    EndedAlert,
    FailureClock,
    FlapHistory,
    Maintenance,
    status_of,
)
from canopsis.core.alarms.alerts import combined_tags, firing_alerts, rank_priority, source_tags, subjects_by_team
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES, Change, Draft, truncate_message
from canopsis.core.alarms.delay_rule import DelayRule, Delays, delays_of
from canopsis.core.alarms.failure_clocks import pause_clocks, start_clock
from canopsis.core.alarms.flapping import FlapThresholds
from canopsis.core.alarms.flapping_rule import FlappingRule
from canopsis.core.alarms.kept_acks import AcknowledgedPods, end_acks, find_new_acks, give_acks, has_been_acknowledged
from canopsis.core.alarms.marks import PROBLEM_ENDED
from canopsis.core.alarms.muting import ENTER, LEAVE, UNEXCUSED, mute
from canopsis.core.alarms.paging_history import AlertHistory, PagingHistory
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.changestate import ChangeState
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Action, Event
from canopsis.core.facts import UNKNOWN, KnownEntity, fields_of
from canopsis.core.maintenance.maintenance_window import Windows, find_alert_window, find_covering_window, shared_window
from canopsis.core.rules.rule_set import RuleSet

_STATUS_STEPS = (TRANSITION_STEP_TYPES["status", True], TRANSITION_STEP_TYPES["status", False])

_FIELDS_OF_ONE_ALERT = frozenset({"state", "tags", "alert_labels"})
"""Windows are matched against each alert's own value of these fields, so the alarm's combined value is ignored."""

_FIELDS_FOR_ALL_ALERTS = frozenset({"state_lock", "silence", "entity_tags", "team"})
"""When one of these alarm fields changes, all its alerts are matched against the windows again."""


@dataclass(frozen=True, slots=True)
class TimingRules:
    """The maintenance windows, flapping rules and delay rules that are evaluated when an alarm changes.

    ``ack_timeout`` returns the seconds to which the notification rules limit an acknowledgement, if they do.
    ``outlived_problem`` returns whether the problem that an alert had when it was acknowledged has ended.
    """

    windows: Windows = field(default_factory=RuleSet)
    flapping: RuleSet[FlappingRule, FlapThresholds] = field(default_factory=RuleSet)
    delays: RuleSet[DelayRule, Delays] = field(default_factory=RuleSet)
    ack_timeout: Callable[[Ack, Alarm], float | None] | None = None
    outlived_problem: Callable[[AlertHistory, float, int, float], bool] | None = None
    acknowledged_pods: AcknowledgedPods = field(default_factory=dict)


class AlarmContext(NamedTuple):
    """The inputs for updating an alarm, apart from the event itself.

    Attributes:
        rules: The maintenance windows, flapping rules and delay rules.
        known: The attributes of the alarm's entity, such as its team.
        swings: The recent state changes of the entity's previous alarm, because flap detection spans alarms.
        last_ok: The time of the entity's newest OK check, if it is known.
        unrecovered: The entity's previous alarm, if it was closed while its check still failed.
        failure_clocks: Those of the entity's previous alarm, because a delay adds up failures across alarms.
        ended_alerts: The last recoveries of the entity's previous alarm.
        history: The paging history of the entity's previous alarm, if that was resolved a moment ago.
    """

    rules: TimingRules = TimingRules()
    known: KnownEntity = UNKNOWN
    swings: FlapHistory | None = None
    last_ok: float = 0.0
    unrecovered: Alarm | None = None
    failure_clocks: Sequence[FailureClock] = ()
    ended_alerts: Sequence[EndedAlert] = ()
    history: PagingHistory | None = None


EMPTY_CONTEXT = AlarmContext()


def apply_context(change: Change, before: Alarm | None, event: Event, around: AlarmContext, now: float) -> Change:
    """Return an alarm change with the fields and history entries added that depend on rules and on the entity.

    They say which team has the alarm, whether it is in maintenance or flapping, and whether its notifications are
    postponed or muted.

    ``before`` is the alarm before the change, or None for a new alarm.
    """
    alarm = change.alarm
    sets_state = type(event) is Check or type(event) is ChangeState
    outlived = _find_outlived_acks(event, alarm, around.rules, now) if alarm.paging and sets_state else ()
    history, pods = around.history if before is None else before.paging, around.rules.acknowledged_pods
    may_be_acknowledged = (
        type(event) is Check and bool(event.state) and bool(pods or (history and has_been_acknowledged(history)))
    )
    if _has_no_context(alarm, around) and type(event) is not Ack and not outlived and not may_be_acknowledged:
        return change
    draft = Draft.going_on(event, change, now)
    if outlived:
        end_acks(draft, outlived, PROBLEM_ENDED)
    if alarm.open:
        _copy_entity_facts(draft, around.known)
        _end_ack_of_former_team(draft)
        if may_be_acknowledged and (
            acks := find_new_acks(draft.current(), before, history=history, pods=pods, now=draft.t)
        ):
            give_acks(draft, acks)
        _pause_failure_clocks(draft, around)
        subject = draft.current()
        _apply_timing_rules(draft, subject, 0 if before is None else before.state, around)
        _update_unstable_status(draft, 0 if before is None else before.status)
        if alarm.alerts:
            _apply_rules_to_alerts(
                draft, before, around.rules, already_matched=_find_already_matched(draft, change, before, around.rules)
            )
        else:
            _apply_maintenance(draft, find_covering_window(around.rules.windows, subject, now))
        if type(event) is Ack and change.steps and around.rules.ack_timeout is not None:
            _limit_ack(draft, around.rules.ack_timeout(event, subject))
    mute(draft, draft.current(), before)
    return draft.change(change.kind)


def _has_no_context(alarm: Alarm, around: AlarmContext) -> bool:
    """Return whether there are no maintenance windows, timing rules or entity attributes to apply or to undo."""
    rules = around.rules
    if around.known is not UNKNOWN or rules.windows.rules or rules.flapping.rules or rules.delays.rules:
        return False
    if alarm.alerts and any(alert.maintenance or alert.pending_until or alert.reporters for alert in alarm.alerts):
        return False
    has_facts = alarm.infos or alarm.team or alarm.owner or alarm.parents or alarm.entity_tags or alarm.impact
    return not (has_facts or alarm.muted or alarm.unstable or alarm.swings or alarm.resolve_delay is not None)


def _find_outlived_acks(event: Event, alarm: Alarm, rules: TimingRules, now: float) -> set[str]:
    """Return the ids of the acknowledged alerts that are worse again, after their problem ended in a milder state."""
    if alarm.paging is None or rules.outlived_problem is None or not alarm.has_mark("ack"):
        return set()
    histories, outlived = {alert.id: alert for alert in alarm.paging.alerts}, set()
    for alert in firing_alerts(alarm):
        mark, history = alert.find_mark("ack"), histories.get(alert.id)
        if mark is None or mark.keep_if_worse or history is None:
            continue
        # If an operator has fixed the state, only a higher priority shows that the alert is worse again.
        last, state = history.spans[-1], alarm.state if type(event) is ChangeState else alert.state
        is_more_urgent = alert.priority and rank_priority(alert.priority) > last.urgency
        if (last.state != state or is_more_urgent) and rules.outlived_problem(history, mark.t, state, now):
            outlived.add(alert.id)
    return outlived


def _limit_ack(draft: Draft, timeout: float | None) -> None:
    if timeout is None:
        return
    limit = draft.t + timeout
    if draft.alarm.ack is not None:
        draft.set(ack_expires=min(limit, draft.alarm.ack_expires or inf))
    alerts = []
    for alert in draft.now_has("alerts"):
        mark = alert.find_mark("ack")
        needs_limit = mark is not None and mark.t == draft.t and limit < (mark.until or inf)
        alerts.append(alert.with_mark(structs.replace(mark, until=limit)) if needs_limit else alert)
    draft.set(alerts=alerts)


def _pause_failure_clocks(draft: Draft, around: AlarmContext) -> None:
    alarm = draft.alarm
    if clocks := alarm.failure_clocks or [clock for clock in around.failure_clocks if clock.break_at]:
        firing = {None, *(alert.id for alert in firing_alerts(alarm))} if alarm.state else set()
        draft.set(failure_clocks=pause_clocks(clocks, firing=firing, at=draft.t) or None)


def _start_failure_clock(draft: Draft, alert_id: str | None, at: float) -> float:
    """Return the time from which the delay of a new failure counts, given those just before it."""
    clocks = start_clock(draft.now_has("failure_clocks") or (), alert_id, at)
    draft.set(failure_clocks=clocks)
    return clocks[-1].since


def _find_already_matched(draft: Draft, change: Change, before: Alarm | None, rules: TimingRules) -> dict[str, Alert]:
    """Return the alerts from before a check, by id. Any that the check left unchanged keep their window.

    The result is empty if all alerts must be matched again. A change of a window arrives as a ``wake`` event.
    """
    if type(draft.event) is not Check or before is None or before.state_lock or before.silence:
        return {}
    read_from_alarm = (rules.windows.fields - _FIELDS_OF_ONE_ALERT) | _FIELDS_FOR_ALL_ALERTS
    if not read_from_alarm.isdisjoint(change.fields) or not read_from_alarm.isdisjoint(draft.fields):
        return {}
    return {alert.id: alert for alert in before.alerts}


def _apply_rules_to_alerts(
    draft: Draft, before: Alarm | None, rules: TimingRules, *, already_matched: Mapping[str, Alert]
) -> None:
    """Give each alert its own window and delay. The alarm is held back only while all its alerts are."""
    alarm = structs.asdict(draft.current())
    earlier_ids = set() if before is None else {alert.id for alert in firing_alerts(before)}
    alerts = []
    for alert in firing_alerts(draft.current()):
        pending = alert.pending_until
        has_no_expired_window = alert.maintenance is None or draft.now < (alert.maintenance.until or inf)
        if pending is None and has_no_expired_window and already_matched.get(alert.id) is alert:
            alerts.append(alert)
            continue
        if alert.id not in earlier_ids and rules.delays.rules:
            delays = (delays_of(rules.delays, subject, draft.now) for _, subject in subjects_by_team(alarm, alert))
            if seconds := min((delay.problem for delay in delays if delay.problem is not None), default=0.0):
                began = _start_failure_clock(draft, alert.id, draft.t if earlier_ids else draft.alarm.failed_at)
                if not earlier_ids:
                    # Some sources give each failure of a crash loop a new key.
                    began = min(began, _start_failure_clock(draft, None, draft.alarm.failed_at))
                pending = began + seconds
        if pending is not None and pending <= draft.t:
            pending = None
        window = find_alert_window(rules.windows, alarm, alert, draft.now)
        alerts.append(structs.replace(alert, maintenance=window, pending_until=pending))

    has_counted = before is not None and before.state and before.pending_until is None
    first_end = min(alert.pending_until or 0.0 for alert in alerts)
    draft.set(alerts=alerts, pending_until=None if has_counted or not draft.alarm.state else first_end or None)
    _apply_maintenance(draft, shared_window([alert.maintenance for alert in alerts]))


def _copy_entity_facts(draft: Draft, known: KnownEntity) -> None:
    alarm = draft.alarm
    if alarm.alerts:
        alerts = firing_alerts(alarm)
        added = [tag for tag in known.tags if not all(tag in alert.tags for alert in alerts)]
        tags = list(dict.fromkeys((*combined_tags(alerts), *added)))
    else:
        own = source_tags(alarm)
        added = [tag for tag in known.tags if tag not in own]
        tags = own + added
    draft.set(**fields_of(known) | {"tags": tags, "entity_tags": added, "needs": [*known.needs]})
    if known.business_impact or alarm.impact:
        draft.set(business_services=[*known.business_services] or None, impact=known.business_impact)


def _end_ack_of_former_team(draft: Draft) -> None:
    """End an acknowledgement when the entity passes to another team, which would otherwise never be paged."""
    alarm, team = draft.alarm, draft.now_has("team")
    has_moved = bool(alarm.team and team) and team != alarm.team
    if has_moved and alarm.ack is not None and not alarm.ack_until_ok and type(draft.event) is not Ack:
        draft.unmark("ack", SYSTEM, f"The alarm has passed from the team {alarm.team} to {team}.")


def _apply_timing_rules(draft: Draft, alarm: Alarm, state_before: int, around: AlarmContext) -> None:
    """Apply the delay and flapping rules. They use event time, so a backlog gives the same alarms as a live stream."""
    t = draft.t
    mark = alarm.unstable if alarm.unstable is not None and t < alarm.unstable.until else None
    pending = alarm.pending_until if alarm.state and t < (alarm.pending_until or 0.0) else None
    if alarm.state != state_before:
        delays = delays_of(around.rules.delays, alarm, draft.now)
        draft.set(resolve_delay=delays.resolve)
        if delays.problem and not state_before and not alarm.alerts:
            until = _start_failure_clock(draft, None, alarm.failed_at) + delays.problem
            pending = until if t < until else None
    if alarm.state != state_before and not isinstance(draft.event, Action):
        rule, swings = next(around.rules.flapping.matching(alarm, draft.now), None), None
        if rule is not None:
            swings = flapping.record_transition(alarm.swings or around.swings, state_before, alarm.state, t, rule.act)
            mark = flapping.unstable_mark(mark, swings, alarm.state, t, rule.act)
        draft.set(swings=swings)
    draft.set(unstable=mark, pending_until=pending)


def _update_unstable_status(draft: Draft, status_before: int) -> None:
    """Update an alarm's status when it enters or leaves "flapping" or "stealthy" (the problem ended almost at once).

    This replaces any status change that the same event has already added to the alarm's history.
    """
    alarm = draft.alarm
    if draft.now_has("unstable") == alarm.unstable:
        return
    status = status_of(alarm.state, alarm.cancel is not None, alarm.silence is not None, draft.now_has("unstable"))
    if status != alarm.status:
        draft.steps = [step for step in draft.steps if step.type not in _STATUS_STEPS]
        draft.set(status=status, updated=draft.t)
        if status != status_before:
            draft.step(
                TRANSITION_STEP_TYPES["status", status > status_before],
                SYSTEM,
                status,
                truncate_message(draft.event.output),
            )


def _apply_maintenance(draft: Draft, mark: Maintenance | None) -> None:
    old = draft.alarm.maintenance
    draft.set(maintenance=mark)
    if old is None and mark is not None:
        draft.set(maintenance_since=draft.t)
    if (old and (old.window, old.excuses_downtime)) == (mark and (mark.window, mark.excuses_downtime)):
        return
    for kind, window_mark in ((LEAVE, old), (ENTER, mark)):
        if window_mark is not None:
            message = ": ".join(filter(None, (window_mark.window, window_mark.reason)))
            draft.step(kind, window_mark.author or SYSTEM, draft.alarm.state, truncate_message(message))
    if mark is not None and not mark.excuses_downtime:
        draft.steps[-1] = structs.replace(draft.steps[-1], counts={UNEXCUSED: 1})
