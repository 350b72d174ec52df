"""Recognises the faults that users found in release 1.1.0, among the violations of a day.

The oracle knows nothing of them. Each is recognised by the circumstances of a problem that went silent.
"""

from __future__ import annotations

from tests.paging_simulator.observations import Action, Observations
from tests.paging_simulator.oracle import Violation
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.problems import Problem, find_problems
from tests.paging_simulator.scenario import CLUSTER, SENDER, Day, host_of


def alarm_kept_its_first_tags(facts: Facts, problem: Problem, at: float) -> bool:
    first_report = facts.alerts[problem.check.entity][0].reports[0]
    turned_critical = first_report.labels.get("severity") == "warning" and problem.rule.label == "severity:critical"
    has_paged = any(message.rule == problem.rule.id for message in facts.checks[problem.check.entity].messages)
    return turned_critical and not has_paged and not actions_before(facts, problem, at)


def alert_without_host_was_rejected(facts: Facts, problem: Problem, at: float) -> bool:
    return host_of(problem.check.entity) in (CLUSTER, SENDER) and not has_alarm(facts, problem, at)


def second_alert_paged_nobody(facts: Facts, problem: Problem, at: float) -> bool:
    earlier = [message for message in facts.checks[problem.check.entity].messages if message.created < at]
    paged_for_another = earlier and earlier[-1].is_page and problem.check.key not in earlier[-1].alerts
    return bool(paged_for_another) and is_plain(facts, problem) and not actions_before(facts, problem, at)


def source_acknowledged_another_alert(facts: Facts, problem: Problem, at: float) -> bool:
    actions = actions_before(facts, problem, at)
    is_for_another = all(action.key not in ("", problem.check.key) and action.at > problem.start for action in actions)
    return bool(actions) and is_for_another and is_plain(facts, problem)


def new_failure_stayed_acknowledged(facts: Facts, problem: Problem, at: float) -> bool:
    earlier = (alert for alert in facts.alerts[problem.check.entity] if alert.key == problem.check.key)
    ended_a_mute = any(problem.start in alert.failing.ends and problem.start - 1 in alert.muted for alert in earlier)
    actions = {action.action for action in actions_before(facts, problem, at)}
    return ended_a_mute and actions == {"ack"} and is_plain(facts, problem)


def slow_clock_opened_no_alarm(facts: Facts, problem: Problem, at: float) -> bool:
    return bool(problem.check.clock_in_doubt) and not has_alarm(facts, problem, at)


def reused_id_hid_the_next_outage(facts: Facts, problem: Problem, at: float) -> bool:
    return bool(problem.check.reports[0].event_id) and not has_alarm(facts, problem, at)


def actions_before(facts: Facts, problem: Problem, at: float) -> list[Action]:
    return [action for action in facts.observations.actions if action.entity == problem.check.entity and action.at < at]


def has_alarm(facts: Facts, problem: Problem, at: float) -> bool:
    alarms = facts.observations.alarms.values()
    return any(alarm.entity == problem.check.entity and alarm.opened <= at < alarm.closed for alarm in alarms)


def is_plain(facts: Facts, problem: Problem) -> bool:
    """Whether no group, label or team of the alert's own could be the reason instead."""
    alert = problem.check
    return not alert.listed_under and not problem.rule.label and alert.team == facts.checks[alert.entity].team


KNOWN_FAULTS = (
    alarm_kept_its_first_tags,
    alert_without_host_was_rejected,
    second_alert_paged_nobody,
    source_acknowledged_another_alert,
    new_failure_stayed_acknowledged,
    slow_clock_opened_no_alarm,
    reused_id_hid_the_next_outage,
)


def classify(day: Day, observations: Observations, violations: list[Violation]) -> set[str]:
    """Return the names of the known faults that the violations show."""
    facts = Facts(day, observations)
    silences = [violation for violation in violations if violation.kind in ("silence", "page_late", "waited_too_long")]
    return {
        fault.__name__
        for problem in find_problems(facts)
        for violation in silences
        if (violation.entity, violation.detail) == (problem.check.entity, problem.check.key)
        and violation.rule == problem.rule.id
        and violation.at in problem.failing
        for fault in KNOWN_FAULTS
        if fault(facts, problem, violation.at)
    }
