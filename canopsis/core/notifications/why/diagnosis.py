"""Finds out why nobody was notified of a critical alarm that ``core/safety_check.py`` has detected.

The rules decide whether a page was due. What ``decide`` says of the alert only refines the reason and the deadline,
because that may be wrong.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.muting import ACTIVATE, LEAVE, OPENED, RESUME
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.entities.silence import source_of_alarm
from canopsis.core.event_types import regroup
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.escalation import Escalation
from canopsis.core.notifications.rule import ActiveRule, Mode, Rules
from canopsis.core.notifications.rule_matching import match_alarm
from canopsis.core.safety_check import (
    DELIVERY_PATIENCE,
    LOOK_BACK,
    Diagnosis,
    MissedAlarm,
    Reason,
    is_own_alarm,
    last_state_step,
)

WAITING_PATIENCE = 660.0
"""Seconds for a page that may wait for a cause or for grouping. That includes the time for its delivery."""

_STEPS_THAT_MAKE_DUE = frozenset(
    {"ackremove", "unsnooze", "uncancel", "assign", "unassign", LEAVE, ACTIVATE, RESUME, regroup.JOIN, regroup.LEAVE}
    | {"statecounter"}
)
"""The history steps after which a page can be due that was not due before. The counter may hide one of them."""


def index_failing_problems(decisions: Iterable[Decision]) -> dict[tuple[str, str | None], list[Escalation]]:
    """Return the escalations of the failing problems, by alarm id and alert id. None stands for any alert."""
    by_alert: dict[tuple[str, str | None], list[Escalation]] = {}
    for escalation in (decision.escalations[problem] for decision in decisions for problem in decision.problems):
        problem = escalation.problem
        for alarm in problem.member.alarms if problem.timeline.is_failing else ():
            for alert_id in (None, alarm.history.alerts[problem.timeline.alert].id):
                by_alert.setdefault((alarm.id, alert_id), []).append(escalation)
    return by_alert


def diagnose(
    missed: MissedAlarm,
    *,
    rules: Rules,
    escalations: Sequence[Escalation],
    now: float,
    rules_saved_at: Mapping[str, float] | None = None,
    messages_kept_since: float = -inf,
) -> Diagnosis:
    """Return why nobody was notified of a critical alarm, and by when a page should have been delivered.

    Args:
        missed: The alarm and its cause.
        rules: All enabled notification rules.
        escalations: Those of the alert's problems that fail now, as ``decide`` sees them.
        now: The time of the check.
        rules_saved_at: When each rule was last saved, by id. A rule without an entry is older than the alarm.
        messages_kept_since: Older messages have expired from the outbox.
    """
    alarm, cause = missed.alarm, missed.cause
    mark = alarm.unnotified or (None if cause is None else cause.unnotified)
    if mark is not None:
        return Diagnosis("unnotified", mark.rule)

    snapshot = snapshot_alert(alarm if missed.alert is None else structs.replace(alarm, alerts=[missed.alert]))
    matching = match_alarm(rules, snapshot).rules
    diagnoses = [
        _diagnose_rule(
            missed,
            rule,
            escalations=[escalation for escalation in escalations if escalation.problem.rule_id == rule.id],
            saved_at=(rules_saved_at or {}).get(rule.id, -inf),
            now=now,
        )
        for rule in matching
        if rule.act.pages
    ]
    page_may_have_expired = missed.critical_since - LOOK_BACK < messages_kept_since
    if expecting := [diagnosis for diagnosis in diagnoses if diagnosis.reason != "idle"]:
        most_urgent = min(
            expecting, key=lambda diagnosis: (diagnosis.deadline or inf, diagnosis.until or inf, diagnosis.rule)
        )
        has_expired = page_may_have_expired and not most_urgent.only_listed
        return Diagnosis("expired", most_urgent.rule) if has_expired else most_urgent

    if silencing := next((rule for rule in matching if rule.rule.nobody and rule.is_active(now)), None):
        return Diagnosis("nobody", silencing.id)
    feeds = (Diagnosis("feed", rule.id) for rule in matching if rule.rule.is_feed)
    unmatched = next(chain(diagnoses, feeds), Diagnosis("no_rule"))
    may_have_paged = bool(diagnoses) and page_may_have_expired
    if may_have_paged or not _is_worth_reporting(alarm, rules.rules):
        return unmatched
    return structs.replace(unmatched, deadline=missed.critical_since)


def _is_worth_reporting(unmatched: Alarm, rules: Iterable[ActiveRule]) -> bool:
    """Whether the fallback must learn of an alarm that no rule pages for."""
    if is_own_alarm(unmatched):
        return True
    # The fallback gets the alarm for a source's lost failures at once, and apart from the safety check.
    is_loss_alarm = source_of_alarm(unmatched.entity_id) is not None
    return not is_loss_alarm and any(rule.act.pages for rule in rules)


def _diagnose_rule(
    missed: MissedAlarm, rule: ActiveRule, *, escalations: Sequence[Escalation], saved_at: float, now: float
) -> Diagnosis:
    alarm, cause, rule_id = missed.alarm, missed.cause, rule.id
    problems = [escalation.problem for escalation in escalations]

    period = rule.schedule.next(now)
    if period is None or period.start > now:
        return Diagnosis("off_hours", rule_id, until=None if period is None else period.start)

    # A rule with a notifier reports the changes of the alarm, and not each alert that it matches.
    is_triggered = bool(problems) and rule.act.mode is Mode.PAGING
    if not (rule.act.pages_any_match or is_triggered or _reports_last_state_change(missed, rule, saved_at)):
        return Diagnosis("idle", rule_id)

    # A problem is younger than its alert's state if it came to match the rule later, or its checks were held up.
    ready_at = min((problem.ready_at for problem in problems if problem.ready_at < NEVER), default=-inf)
    lasted_at = missed.critical_since + rule.act.after
    if rule.act.after > WAITING_PATIENCE:
        lasted_at = max(lasted_at, ready_at)
    if now < lasted_at:
        return Diagnosis("young", rule_id, until=lasted_at)

    reason: Reason = "stuck"
    if not problems:
        reason = "unseen"
    elif any(sent.is_current for escalation in escalations for sent in escalation.pages):
        reason = "lost"

    steps = [*alarm.steps, *(() if cause is None else cause.steps)]
    step_times = (step.t for step in steps if step.type in _STEPS_THAT_MAKE_DUE)
    due_at = max(lasted_at, ready_at, period.start, saved_at, *step_times, *_list_due_times(escalations))
    may_be_waiting = reason == "stuck" or alarm.cause is not None or len(alarm.alerts) > 1
    return Diagnosis(reason, rule_id, deadline=due_at + (WAITING_PATIENCE if may_be_waiting else DELIVERY_PATIENCE))


def _list_due_times(escalations: Iterable[Escalation]) -> Iterator[float]:
    """Yield the times before which no page for these problems can have been delivered, although they were due."""
    for escalation in escalations:
        problem = escalation.problem
        yield problem.timeline.renewed_at
        # The followers of a cause that has recovered get time to report.
        yield from (link.end for link in problem.member.links[-1:] if link.end < NEVER)
        # The first page may have waited for an automatic repair.
        yield min((sent.at for sent in escalation.pages if sent.is_current), default=-inf)


def _reports_last_state_change(missed: MissedAlarm, rule: ActiveRule, saved_at: float) -> bool:
    """Whether the alarm's last state change should have triggered a rule, given the change types in its ``on``."""
    alarm, step = missed.alarm, last_state_step(missed.alarm)
    if step is None or step.muted or step.t <= saved_at or step.t < missed.critical_since:
        return False

    words = {other.type for other in alarm.steps if other.e == step.e}
    if step == alarm.steps[0]:
        words.add(OPENED)
    if rule.act.on.isdisjoint(words):
        return False

    # A rule with a notifier does not catch up on a change that happened outside its hours or during a snooze.
    may_have_been_snoozed = any(other.type == "unsnooze" and other.t > step.t for other in alarm.steps)
    return rule.act.mode is Mode.PAGING or (rule.is_active(step.t) and not may_have_been_snoozed)
