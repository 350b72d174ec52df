"""Summarises a decision about an alarm and its outbox: who was notified, who was not and why, and who is next."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.decoding import envelope
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.paging.coverage import find_own_claim, list_pages
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.holds import explain_silence
from canopsis.core.notifications.paging.ladders import match_channels
from canopsis.core.notifications.paging.outcomes import explain_mute
from canopsis.core.notifications.paging.problems import Problem, find_problems
from canopsis.core.notifications.rule import BY_HAND, ActiveRule
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why.explanation import Delivery, EventTrail
from canopsis.core.notifications.why.findings import Finding, verdict_at
from canopsis.core.notifications.why.forecast import Scope, concerns, forecast, list_obstacles
from canopsis.core.notifications.why.problem_state import (
    AlarmProblems,
    filter_own_pages,
    name_cause,
    select_alarm,
)
from canopsis.core.subject import entity_label

ENGINE = "notification"
"""The engine name under which decisions about notification rules appear in an event's trail."""

MAX_LOG_ENTRIES = 30
"""The report keeps this many of each rule's decisions: the first and the last ones."""


def select_first_and_last(messages: Sequence[Delivery]) -> list[Delivery]:
    """Return the first and the latest message to each receiver, in order."""
    by_receiver: dict[tuple[str, str], list[str]] = {}
    for message in messages:
        by_receiver.setdefault((message.receiver, "" if message.receiver else message.rule), []).append(
            message.notification_id
        )
    chosen = {name for names in by_receiver.values() for name in (names[0], names[-1])}
    return [message for message in messages if message.notification_id in chosen]


def list_holds(part: AlarmProblems) -> Iterator[Finding]:
    """Yield what keeps each rule with recipients from paging for an alarm now."""
    now = part.group.now
    for problem in part.problems:
        if not problem.rule.rule.to or not problem.timeline.is_failing:
            continue
        rule, outcome = problem.rule.id, part.decision.outcomes[problem]
        if problem.cause is not None and outcome.verdict.reason != "left_to_cause":
            yield verdict_at(rule, now, Verdict("folded", name_cause(problem)))
        if problem.mute is not None:
            yield verdict_at(rule, now, explain_mute(problem.mute), name_cause(problem, problem.mute))
        elif outcome.state in ("waiting", "muted") and outcome.verdict.reason != "delivering":
            yield verdict_at(rule, now, outcome.verdict)


def list_past_problems(part: AlarmProblems) -> list[Problem]:
    """Return all problems in an alarm's history under the rules with recipients, even those that ended long ago."""
    unsettled = replace(part.group, holds=replace(part.group.holds, settled_until=0.0))
    return [problem for problem in find_problems(part.member, unsettled) if problem.rule.rule.to]


def find_covering_ids(part: AlarmProblems) -> set[str]:
    pages = (page for problem in part.problems for page in part.list_own_pages(problem))
    return {copy.id for page in pages for copy in page.copies}


def label_message(message: Delivery, entity_id: str, alarm: Alarm, part: AlarmProblems) -> Delivery:
    """Add to a message about another alarm how that one is related to this. ``entity_id`` is that of the other."""
    if entity_id == alarm.entity_id:
        return message  # An earlier alarm of the same problem.
    if all(link.cause.alarm.entity_id != entity_id for link in part.member.links):
        return structs.replace(message, similar=entity_label(entity_id))
    is_earlier = message.created < alarm.created and message.notification_id not in find_covering_ids(part)
    return structs.replace(message, through=entity_label(entity_id), earlier=is_earlier)


@dataclass(frozen=True)
class NotificationSummary:
    """What is known about the notifications of one alarm.

    Attributes:
        rules: The notification rules that match the alarm, by id.
        messages: Its rows in the outbox, and those about other alarms that cover it.
        skipped: The ids of the rules from which another takes the alarm.
    """

    alarm: Alarm
    decision: Decision
    rules: Mapping[str, ActiveRule]
    events: Sequence[EventTrail]
    messages: Sequence[Delivery]
    is_visible: Scope = bool
    skipped: Collection[str] = ()

    def matching(self) -> list[str]:
        """Return the ids of the notification rules that match the alarm now, or acted on it earlier."""
        decided = (decision.rule for _, decision in self._decisions() if decision.rule not in self.skipped)
        of_problems = (problem.rule_id for problem in self._past_problems)
        senders = (message.rule for message in self.messages if not message.through and not message.similar)
        # A write-back rule notifies nobody, and must not hide that no other rule matches.
        writing_back = {name for name, loaded in self.rules.items() if loaded.rule.writes_back}
        return sorted({*self.rules, *of_problems, *decided, *senders} - writing_back)

    def next(self) -> list[Finding]:
        """Return the predicted notifications, including those that will find no recipient."""
        predicted = forecast(self.decision, self.alarm, self.is_visible)
        upcoming = (finding for finding in predicted if finding.t > self._now or finding.reason == "told")
        return [finding for finding in upcoming if finding.stage in ("who", "outbox")]

    def held(self) -> list[Finding]:
        """Return, for each rule, why it skipped a recipient, notified nobody or stopped notifying."""
        obstacles = list_obstacles(self.decision, self._part, self.is_visible)
        present = [
            *(finding for finding in self._history if finding.stage == "who"),
            # The list of messages already shows the results of their deliveries.
            *(finding for finding in obstacles if finding.reason not in ("failed", "delayed")),
            *list_holds(self._part),
        ]
        findings = []
        for rule in self.matching():
            of_rule = [finding for finding in present if finding.rule == rule]
            findings += of_rule or self._explain_silence(rule)
        return self._without_hidden([*{(f.rule, f.reason, f.detail, f.through): f for f in findings}.values()])

    def log(self) -> list[Finding]:
        """Return what was sent, and the waits and mutes that the alarm's history gives under the present rules."""
        by_rule: dict[str, list[Finding]] = {}
        for finding in sorted([*self._without_hidden(self._history), *self._list_sent()], key=lambda entry: entry.t):
            by_rule.setdefault(finding.rule, []).append(finding)
        for findings in by_rule.values():
            del findings[MAX_LOG_ENTRIES // 2 : -MAX_LOG_ENTRIES // 2]
        return sorted((finding for findings in by_rule.values() for finding in findings), key=lambda entry: entry.t)

    @property
    def _now(self) -> float:
        return self.decision.group.now

    @cached_property
    def _part(self) -> AlarmProblems:
        return select_alarm(self.decision, self.alarm)

    @cached_property
    def _past_problems(self) -> list[Problem]:
        return list_past_problems(self._part)

    @cached_property
    def _history(self) -> list[Finding]:
        return list(dict.fromkeys(finding for problem in self._past_problems for finding in self._replay(problem)))

    def _without_hidden(self, findings: Sequence[Finding]) -> list[Finding]:
        causes = (link.cause.alarm.entity_id for link in self._part.member.links)
        hidden = {entity_label(entity_id) for entity_id in causes if not self.is_visible(entity_id)}
        return [finding for finding in findings if finding.through not in hidden]

    def _replay(self, problem: Problem) -> Iterator[Finding]:
        """Yield the waits, the mutes, the missing recipients and the end of a problem."""
        rule, timeline, group = problem.rule, problem.timeline, self.decision.group
        began_at = timeline.began_at
        if problem.due_at > began_at:
            due_at = began_at + rule.act.after if problem.due_at == NEVER else problem.due_at
            yield verdict_at(rule.id, began_at, Verdict("young", until=due_at))
        if problem.hours is None or began_at < problem.hours.start:
            hours = rule.schedule.next(began_at)
            if hours is None or began_at < hours.start:
                yield verdict_at(rule.id, began_at, Verdict("off_hours", until=hours.start if hours else None))
        if problem.link is not None:
            yield verdict_at(rule.id, max(began_at, problem.link.start), Verdict("folded", name_cause(problem)))
        for start, _, mute in problem.mutes:
            yield verdict_at(rule.id, max(began_at, start), explain_mute(mute), name_cause(problem, mute))

        pages = list_pages(problem, group)
        claims = (find_own_claim(problem, sent.page.entry.claims, group) for sent in pages)
        step_times = sorted((claim.step_at, claim.step) for claim in claims if claim)
        for number, step in enumerate(rule.act.steps):
            if (at := next((at for at, reached in step_times if reached >= number), None)) is not None:
                missing = group.directory.audience(step.to, problem.owners, at).missing
                yield from (verdict_at(rule.id, at, verdict, name_cause(problem)) for verdict in missing)
        for entry in (page.entry for page in filter_own_pages(problem, pages, group) if page.entry.channel):
            person = group.directory.contacts.get(entry.contact)
            if person is not None and not match_channels(person, entry.group_state, group, at=entry.at):
                yield verdict_at(
                    rule.id, entry.at, Verdict("no_channel", person.name or person.id), name_cause(problem)
                )
        if not timeline.is_failing:
            ending = next((span for span in timeline.spans if span.at >= timeline.break_at), timeline.spans[-1])
            yield verdict_at(rule.id, timeline.break_at, Verdict("unmatched" if ending.state else "ok"))

    def _list_sent(self) -> Iterator[Finding]:
        together: dict[tuple[str, int, tuple[str, ...], str], list[Delivery]] = {}
        for message in self.messages:
            if message.receiver:
                key = message.rule, round(message.created), tuple(message.happened), message.through
                together.setdefault(key, []).append(message)
        for (rule_id, _, happened, through), messages in together.items():
            receivers = ", ".join(message.receiver for message in messages)
            told = verdict_at(rule_id, messages[0].created, Verdict("told", receivers), through)
            yield structs.replace(told, happened=happened)
        for message in self.messages:
            if message.state == "failed":
                rule = self.decision.group.rules.get(message.rule)
                label = message.receiver or f"the notifier {rule.rule.notifier if rule else message.rule}"
                yield verdict_at(message.rule, message.t, Verdict("failed", label), message.through)

    def _explain_silence(self, rule: str) -> list[Finding]:
        """Return why a rule that nothing holds back now has sent nothing, or no longer sends."""
        loaded = self.decision.group.rules.get(rule)
        if rule == BY_HAND:
            return []
        if loaded is not None and loaded.rule.nobody:
            return [verdict_at(rule, self._now, Verdict("nobody"))]
        problems = [problem for problem in self._past_problems if problem.rule_id == rule]
        sent_at = max((message.created for message in self.messages if message.rule == rule), default=None)
        owed = (message.entry for message in self.decision.messages if message.entry.rule == rule)
        if sent_at is None and any(concerns(entry, self.alarm, self._part) for entry in owed):
            return [verdict_at(rule, self._now, Verdict("unseen"))]
        if problems:
            return self._explain_end(problems[-1], was_sent=sent_at is not None)
        findings = self._explain_from_events(rule, sent_at)
        if loaded is None and not findings and self._part.member.phase.is_failing:
            return [verdict_at(rule, self._now, Verdict("no_rule"))]
        return findings

    def _explain_end(self, problem: Problem, *, was_sent: bool) -> list[Finding]:
        if problem.timeline.is_failing:
            group = self.decision.group
            pages = [] if was_sent else filter_own_pages(problem, list_pages(problem, group), group)
            receivers = dict.fromkeys(page.entry.receiver for page in pages if page.entry.destination)
            return [verdict_at(problem.rule_id, self._now, Verdict("twice", name)) for name in receivers]
        *earlier, end = self._replay(problem)
        if was_sent:
            # If people were notified, a recovery needs no explanation.
            return [end] if end.reason == "unmatched" and self.alarm.open else []
        lasting = [finding for finding in earlier if finding.reason != "young" and end.t <= (finding.until or NEVER)]
        return lasting[-1:] or [end]

    def _explain_from_events(self, rule: str, sent_at: float | None) -> list[Finding]:
        """Return why a rule that sends at once sent nothing, from the decisions that were logged with the events."""
        t, last = next(((t, decision) for t, decision in self._decisions()[::-1] if decision.rule == rule), (0.0, None))
        is_active = rule in self.rules and self.alarm.open
        present = explain_silence(self.rules[rule], snapshot_alert(self.alarm), self._now) if is_active else None
        if last is None:
            return [] if sent_at is not None else [verdict_at(rule, self._now, present or Verdict("idle"))]
        has_sent_since_hold = sent_at is not None and present is None and sent_at >= t
        if last.what != "held" or has_sent_since_hold:
            return []
        if present is not None and present.reason == last.code:
            return [verdict_at(rule, t, present)]
        return [Finding(rule, t, last.code, last.reason, last.detail)]

    def _decisions(self) -> list[tuple[float, envelope.Decision]]:
        return [
            (event.t, decision) for event in self.events for decision in event.trail or () if decision.engine == ENGINE
        ]
