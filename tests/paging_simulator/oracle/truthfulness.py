"""Checks beyond the guarantee: resolutions and `canopsis why` are true, and the safety check has no reason to fire."""

from __future__ import annotations

from collections.abc import Iterator
from math import inf

from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.guarantee import MAX_WAIT, ON_TIME
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import DAY, HOUR, AskWhy, clock


def check_messages(facts: Facts) -> Iterator[Violation]:
    alarms = facts.observations.alarms
    for message in facts.observations.messages:
        if message.subject.startswith("Resolved") and message.created < alarms[message.alarm_id].closed:
            yield Violation("resolved_while_open", message.created, message.entity, message.rule)

    for check in facts.checks.values():
        ended = max((each.closed for each in alarms.values() if each.entity == check.entity), default=inf)
        for pager in facts.site.pagers if ended < DAY - HOUR else ():
            sent = [each for each in check.messages if each.destination == pager]
            pages = [each for each in sent if each.is_page and each.delivered < inf]
            if pages and not any(each.is_resolution and each.created >= pages[-1].created for each in sent):
                yield Violation("resolution_missed", ended, check.entity, detail=pager)

    for at, alarm_id in facts.observations.safety_reports:
        yield Violation("safety_check_fired", at, alarms[alarm_id].entity)


def check_explanations(facts: Facts) -> Iterator[Violation]:
    messages = {copy.id: copy for each in facts.observations.messages for copy in each.copies or [each]}
    for explanation in facts.observations.explanations:
        now, check = explanation.at, facts.checks[facts.observations.alarms[explanation.alarm_id].entity]
        for cited in explanation.messages:
            delivered_at = messages[cited.id].delivered
            if delivered_at != now and cited.delivered != (delivered_at < now):
                yield Violation("why_untrue", now, check.entity, detail=cited.id)

        sent = [each for name in (check.entity, *check.listed_under) for each in facts.checks[name].messages]
        sent = [copy for each in sent for copy in each.copies or [each]]
        for at, rule, destination in explanation.next:
            came = any(each.destination == destination and abs(each.created - at) <= ON_TIME for each in sent)
            if not came and at + ON_TIME < first_surprise(facts, now):
                yield Violation("why_untrue", now, check.entity, rule, f"{destination} at {clock(at)}")


def first_surprise(facts: Facts, now: float) -> float:
    """Return when something next happens that `why` cannot know of, or that has yet to take its effect."""
    operations = (each for each in facts.day.operations if not isinstance(each, AskWhy))
    moments = [each.at for each in operations if getattr(each, "until", each.at) + MAX_WAIT > now]
    moments += [each.closed for each in facts.observations.alarms.values() if each.closed > now - ON_TIME]
    return min([DAY, *moments])
