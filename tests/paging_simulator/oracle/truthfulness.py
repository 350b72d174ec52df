"""Checks beyond the guarantee: resolutions and `canopsis why` are true, and the safety check has no reason to fire."""

from collections.abc import Iterator
from math import inf

from tests.paging_simulator.observations import BY_HAND
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.floor import ON_TIME, REPORTED_WITHIN
from tests.paging_simulator.oracle.problems import Problem
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import CRITICAL, DAY, HOUR, SEVERITY, UNKNOWN, AskWhy, clock


def check_messages(facts: Facts) -> Iterator[Violation]:
    alarms = facts.observations.alarms
    for message in facts.observations.messages:
        if message.subject.startswith("Resolved") and message.created < alarms[message.alarm_id].closed:
            yield Violation("resolved_while_open", message.created, message.entity, message.rule)

    for check in facts.checks.values():
        closures = (alarm.closed for alarm in alarms.values() if alarm.entity in facts.peers[check.entity])
        ended = max(closures, default=inf)
        for pager in facts.site.pagers if ended < DAY - HOUR else ():
            sent = [message for message in check.messages if message.destination == pager]
            pages = [message for message in sent if message.is_page and message.delivered < inf]
            # Alarms that have shared a page can share its resolution.
            of_peers = (message for name in facts.peers[check.entity] for message in facts.checks[name].mentions)
            resolutions = (message for message in of_peers if message.is_resolution and message.destination == pager)
            if pages and not any(message.created >= pages[-1].created for message in resolutions):
                yield Violation("resolution_missed", ended, check.entity, detail=pager)


def check_first_lines(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    """A page "names its reader's own worst alert in its first line", or the cause of that."""
    for page in (message for message in facts.observations.messages if message.is_page and message.others):
        now, leading, others = page.created, [0], [0]
        for problem in (problem for problem in problems if problem.check in facts.alerts_in(page)):
            check = problem.check
            on_call = facts.staff.roster(problem.rule.to, check.team).get(page.destination, ())
            if check.entity == page.entity or now in check.listed_under.get(page.entity, ()):
                leading.append(SEVERITY[check.state_at(now)])
            elif (check.entity, check.key) in page.others and now in on_call and now in problem.lasted - problem.muted:
                others.append(SEVERITY[check.state_at(now)])
        if max(others) > max(leading) and page.rule != BY_HAND:
            yield Violation("wrong_alert_first", now, page.entity, page.rule, f"to {page.destination}")


def check_safety_reports(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    """The safety check may notify the fallback only of a critical or unknown alert "that no rule matches"."""
    for at, alarm_id in facts.observations.safety_reports:
        entity = facts.observations.alarms[alarm_id].entity
        critical = {alert.key for alert in facts.alerts[entity] if alert.state_at(at) in (CRITICAL, UNKNOWN)}
        matched = {
            problem.check.key for problem in problems if problem.check.entity == entity and at in problem.failing
        }
        if critical <= matched:
            yield Violation("safety_check_fired", at, entity)


def check_explanations(facts: Facts) -> Iterator[Violation]:
    messages = {copy.id: copy for message in facts.observations.messages for copy in message.copies or [message]}
    for explanation in facts.observations.explanations:
        now, check = explanation.at, facts.checks[facts.observations.alarms[explanation.alarm_id].entity]
        for cited in explanation.messages:
            delivered_at = messages[cited.id].delivered
            if delivered_at != now and cited.delivered != (delivered_at < now):
                yield Violation("why_untrue", now, check.entity, detail=cited.id)

        related = facts.peers[check.entity].union(check.listed_under)
        sent = [message for name in related for message in facts.checks[name].mentions]
        sent = [copy for message in sent for copy in message.copies or [message]]
        for at, rule, destination in explanation.next:
            came = any(message.destination == destination and abs(message.created - at) <= ON_TIME for message in sent)
            if not came and at + ON_TIME < first_surprise(facts, now):
                yield Violation("why_untrue", now, check.entity, rule, f"{destination} at {clock(at)}")


def first_surprise(facts: Facts, now: float) -> float:
    """Return when something next happens that `why` cannot know of, or that has yet to take its effect."""
    operations = (operation for operation in facts.day.operations if not isinstance(operation, AskWhy))
    moments = [
        operation.at for operation in operations if getattr(operation, "until", operation.at) + REPORTED_WITHIN > now
    ]
    moments += [alarm.closed for alarm in facts.observations.alarms.values() if alarm.closed > now - ON_TIME]
    return min([DAY, *moments])
