"""Predicts who will be notified and when if an alarm stays as it is, by calling ``decide`` with later times."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.paging.coverage import find_own_claim
from canopsis.core.notifications.paging.decision import Decision, decide
from canopsis.core.notifications.paging.group import Holds
from canopsis.core.notifications.paging.log import NO_DESTINATION, LogEntry
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.rule import DEFAULT_REPEAT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why.findings import Finding, verdict_at
from canopsis.core.notifications.why.problem_state import AlarmProblems, name_cause, select_alarm
from canopsis.core.subject import entity_label

MAX_ROUNDS = 200

Scope = Callable[[str], bool]
"""Returns whether the user may see the entity with this id."""


def forecast(decision: Decision, alarm: Alarm, is_visible: Scope = bool) -> list[Finding]:
    """Predict the messages about an alarm, and the recipients that will be missing, from the time of a decision on.

    It assumes that every delivery succeeds and that mutes end on time. Only the next reminder of each rule is included,
    and no handover after the last other message.
    """
    group = decision.group
    log = [_deliver(entry) if entry.result == "pending" else entry for entry in group.log.entries]
    holds = Holds(repairs=group.holds.repairs, settled_until=group.holds.settled_until, mute_margin=0.0)
    rules, now = dict(group.rules), group.now
    findings: list[Finding] = []
    known_obstacles: set[tuple[str, str, str]] = set()
    shown, last_sent_at, was_paged = 0, now, True

    for _ in range(MAX_ROUNDS):
        decision = decide(group.alarms, log, rules=rules, directory=group.directory, holds=holds, now=now)
        part, earlier_obstacles = select_alarm(decision, alarm), len(known_obstacles)
        for finding in list_obstacles(decision, part, is_visible):
            if (key := (finding.rule, finding.reason, finding.detail)) not in known_obstacles:
                known_obstacles.add(key)
                findings.append(finding)
        messages = [message for message in decision.messages if concerns(message.entry, alarm, part)]
        visible = [message for message in messages if is_visible(message.entry.entity_id)]
        findings += _describe_messages(visible, part)
        # The next shift also gets the pages of the fallback.
        only_hands_over = was_paged and all(message.entry.occasion in ("handover", "fallback") for message in messages)
        if now == group.now or not only_hands_over or len(known_obstacles) > earlier_obstacles:
            shown = len(findings)

        last_sent_at = now if messages else last_sent_at
        reminders = (message.entry for message in messages if message.entry.occasion == "reminder")
        for rule_id in {claim.rule for entry in reminders for claim in entry.claims} & rules.keys():
            without_reminders = replace(rules[rule_id].act, repeat=None, reminds_by_default=False)
            rules[rule_id] = replace(rules[rule_id], act=without_reminders)
        if decision.messages:
            # Their delivery changes what is due next, so decide again for the same time.
            log += [_deliver(message.entry) for message in decision.messages]
        elif decision.wake_at < inf and decision.wake_at <= _find_horizon(decision, part, last_sent_at):
            now = decision.wake_at
            was_paged = all(decision.outcomes[problem].state == "paged" for problem in part.problems)
        else:
            break
    return findings[:shown]


def concerns(entry: LogEntry, alarm: Alarm, part: AlarmProblems) -> bool:
    """Whether a message is about an alarm, names it, or goes to the alarm's own recipients about its cause."""
    if entry.destination == NO_DESTINATION:
        return False
    if entry.alarm_id == alarm.id or (alarm.entity_id in entry.mentions and part.problems):
        return True
    grouped = (problem for problem in part.problems if problem.cause and problem.cause.history.id == entry.history)
    return any(find_own_claim(problem, entry.claims, part.group) for problem in grouped)


def list_obstacles(decision: Decision, part: AlarmProblems, is_visible: Scope = bool) -> Iterator[Finding]:
    """Yield why the escalations of an alarm, and of the followers that it pages for, have not reached somebody."""
    for problem in (*part.problems, *part.of_followers):
        if problem.cause is None or is_visible(problem.cause.alarm.entity_id):
            through = name_cause(problem) if problem.member is part.member else ""
            for verdict in decision.escalations[problem].obstacles:
                yield verdict_at(problem.rule.rule.id, part.group.now, verdict, through)


def _deliver(entry: LogEntry) -> LogEntry:
    return structs.replace(entry, result="failed" if entry.destination == NO_DESTINATION else "delivered")


def _find_horizon(decision: Decision, part: AlarmProblems, last_sent_at: float) -> float:
    """Return the time after which only handovers can follow."""
    problems = {*part.problems, *part.of_followers}
    if any(decision.outcomes[problem].state == "not_notified" for problem in problems):
        return inf
    # The default interval also leaves time for summaries, reports and a person's further channels.
    times = [last_sent_at + max([DEFAULT_REPEAT, *(problem.rule.act.repeat or 0.0 for problem in problems)])]
    times += [decision.outcomes[problem].verdict.until or 0.0 for problem in problems]
    times += [problem.mute.until for problem in problems if problem.mute and problem.mute.until < NEVER]
    return max([*times, *(decision.escalations[problem].next_step_at or 0.0 for problem in problems)])


def _describe_messages(messages: Iterable[OutgoingMessage], part: AlarmProblems) -> Iterator[Finding]:
    """Yield one finding for the messages that differ only in their receiver, and one for each rule that shares one."""
    now, own_rules = part.group.now, {problem.rule_id: problem.rule.id for problem in part.problems}
    causes = {link.cause.history.id for link in part.member.links}
    alike: dict[tuple[str, tuple[str, ...], str], list[OutgoingMessage]] = {}
    for message in messages:
        entry = message.entry
        claiming = [own_rules[claim.rule] for claim in entry.claims if claim.rule in own_rules]
        rule = entry.rule if entry.rule in claiming or not claiming else claiming[0]
        through = entity_label(entry.entity_id) if entry.history in causes else ""
        alike.setdefault((rule, entry.happened, through), []).append(message)
        for other in dict.fromkeys(claiming):
            if other != rule:
                yield verdict_at(other, now, Verdict("twice", entry.receiver))
    for (rule, happened, through), same in alike.items():
        receivers = ", ".join(dict.fromkeys(message.entry.receiver for message in same))
        people = tuple(name for name in same[0].people if all(name in message.people for message in same))
        told = verdict_at(rule, now, Verdict("told", receivers), through)
        yield structs.replace(told, happened=happened, people=people)
