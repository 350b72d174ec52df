"""Sums up the problems that ``decide`` finds for an alarm in one state: waiting, paged, muted or not notified."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.paging_history import AlertHistory, Mute, PagingHistory
from canopsis.core.notifications.paging.coverage import ProblemPage
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.group import Group, Member, TrackedAlarm
from canopsis.core.notifications.paging.log import NO_DESTINATION, OWN_NOTIFIER, LogEntry, Page
from canopsis.core.notifications.paging.outcomes import Outcome, explain_mute
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import Audience
from canopsis.core.notifications.recipients.receiver import PAGER_NOTIFIERS
from canopsis.core.notifications.rule import MAX_WAIT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why.findings import describe
from canopsis.core.notifications.why.state_names import StateName
from canopsis.core.status import WEIGHTS
from canopsis.core.subject import entity_label

_BEST_FIRST: tuple[StateName, ...] = ("muted", "paged", "waiting", "not_notified")


class ProblemState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Whether a problem is waiting, paged, muted or not notified.

    Attributes:
        reason: A stable code for why it is in this state. ``text`` describes it in English.
        detail: The person, window or address that the reason refers to.
        by: Who muted it.
        reached: The people and receivers that were paged. Empty if only the notifier of ``rule`` was.
        until: When the wait or the mute ends, in seconds since the epoch, if that is known.
        rule: The id of the notification rule that decides the state, if one does.
        through: The name of the alarm's cause, if the state comes from the cause.
        alert: The text of the alert that decides the state, if the alarm's other alerts are better off.
    """

    state: StateName
    reason: str
    text: str
    detail: str = ""
    by: str = ""
    reached: tuple[str, ...] = ()
    until: float | None = None
    rule: str = ""
    through: str = ""
    alert: str = ""


class AlertState(msgspec.Struct, kw_only=True):
    """One firing alert, the state of its problem, and the people and receivers that have been paged for it."""

    id: str
    alert: Alert
    problem_state: ProblemState
    paged: tuple[str, ...]


class EndedAlertState(msgspec.Struct, kw_only=True):
    """An alert that has ended recently, and the people and receivers that were paged for it."""

    id: str
    text: str
    ended: float
    paged: tuple[str, ...]


@dataclass(slots=True)
class AlarmProblems:
    """The part of a decision that concerns one alarm.

    Attributes:
        problems: Its own problems, with its pages by hand.
        of_followers: The problems whose pages are about this alarm, because it is their cause.
    """

    decision: Decision
    member: Member
    problems: list[Problem] = field(default_factory=list)
    of_followers: list[Problem] = field(default_factory=list)

    @property
    def group(self) -> Group:
        return self.decision.group

    def list_own_pages(self, problem: Problem) -> list[Page]:
        return filter_own_pages(problem, self.decision.escalations[problem].pages, self.group)

    def find_state(self) -> ProblemState | None:
        """Return the state of the alert that is worst off, or None if the alarm is OK or resolved."""
        if not self.member.phase.is_failing:
            return None
        alerts = self.member.history.alerts
        states = [(alert, self._find_alert_state(at)) for at, alert in enumerate(alerts) if alert.spans[-1].state]
        # Many sites page nobody for warnings. Such an alert must not hide that the critical one beside it was paged.
        states = [
            (alert, state)
            for alert, state in states
            if state.reason != "no_paging_rule" or WEIGHTS[alert.spans[-1].state] == WEIGHTS[self.member.state]
        ]
        if not states:
            return _build_state("not_notified", Verdict("no_paging_rule"))
        alert, worst = max(states, key=lambda pair: _rank(pair[1]))
        if worst.state == "paged":
            return _with_all_reached(worst, (state for _, state in states))
        is_alike = all(state.state == worst.state for _, state in states)
        return worst if is_alike else structs.replace(worst, alert=alert.text)

    def list_alerts(self, alarm: Alarm) -> Iterator[AlertState]:
        [history] = [tracked.history for tracked in self.member.alarms if tracked.id == alarm.id]
        positions = {alert.id: at for at, alert in enumerate(history.alerts)}
        for alert in firing_alerts(alarm) if alarm.open and alarm.alerts else ():
            if (at := positions.get(alert.id)) is not None:
                state = self._find_alert_state(at)
                paged = tuple(dict.fromkeys((*self._list_paged(at), *state.reached)))
                yield AlertState(id=alert.id, alert=alert, problem_state=state, paged=paged)

    def list_ended_alerts(self, alarm: Alarm) -> list[EndedAlertState]:
        """Return the ended alerts that the alarm's paging history still has, the latest first."""
        [history] = [tracked.history for tracked in self.member.alarms if tracked.id == alarm.id]
        ended = []
        for alert in history.alerts:
            if alert.id and not alert.spans[-1].state:
                paged = tuple(dict.fromkeys(self._list_paged_earlier(alarm.entity_id, alert)))
                ended.append(EndedAlertState(id=alert.id, text=alert.text, ended=alert.spans[-1].at, paged=paged))
        return sorted(ended, key=lambda alert: -alert.ended)

    def _list_failing(self, alert: int) -> list[Problem]:
        failing = (problem for problem in self.problems if problem.timeline.is_failing)
        return [problem for problem in failing if problem.timeline.alert == alert or problem.request]

    def _list_paged(self, alert: int) -> Iterator[str]:
        for problem in self._list_failing(alert):
            for sent in self.decision.escalations[problem].pages:
                if sent.counts and sent.page.is_delivered and sent.destination != OWN_NOTIFIER:
                    yield self._name_recipient(sent.page.entry)

    def _list_paged_earlier(self, entity_id: str, alert: AlertHistory) -> Iterator[str]:
        """Read the log itself, because a decision has no problem for an alert that ended some time ago."""
        for page in self.group.log.pages_mentioning(entity_id):
            entry = page.entry
            mention = entry.mentions.get(entity_id, {}).get(alert.id)
            is_for_alert = mention is not None and bool(mention.claims) and entry.at >= alert.spans[0].at
            if is_for_alert and page.is_delivered and entry.destination not in (NO_DESTINATION, OWN_NOTIFIER):
                yield self._name_recipient(entry)

    def _name_recipient(self, entry: LogEntry) -> str:
        contact = self.group.directory.contacts.get(entry.contact)
        return (contact and contact.name) or entry.contact or entry.destination

    def _find_alert_state(self, alert: int) -> ProblemState:
        problems = self._list_failing(alert)
        states = [(problem, state) for problem in problems if (state := self._convert(problem))]
        if paging := [(problem, state) for problem, state in states if state.reason != "feed"]:
            return self._choose_rule(paging)
        if mutes := self.member.history.alerts[alert].spans[-1].mutes:
            return _build_muted(mutes[0])
        # A cause that no rule matches is still named by the pages for its followers.
        outcomes = self.decision.outcomes
        paged = [problem for problem in self.of_followers if outcomes[problem].state == "paged"]
        if paged and not any(problem.rule.rule.to for problem in self.problems):
            return self._choose_rule([(problem, _build_paged(problem, outcomes[problem])) for problem in paged])
        return states[0][1] if states else _build_state("not_notified", Verdict("no_paging_rule"))

    def _choose_rule(self, states: Sequence[tuple[Problem, ProblemState]]) -> ProblemState:
        """Return the state that stands for an alert's rules: a missing page, or else that of the furthest rule."""
        if len(states) == 1:
            return states[0][1]
        if marked := [state for _, state in states if state.state == "not_notified"]:
            return marked[0]
        # A chat room does not stand in for people, nor one team for another.
        personal = [(problem, state) for problem, state in states if self._names_people(problem)]
        by_rule: dict[str, ProblemState] = {}
        for problem, state in personal or states:
            by_rule[problem.rule_id] = max(by_rule.get(problem.rule_id, state), state, key=_rank)
        delivering = [state for state in by_rule.values() if state.reason in ("delivering", "unseen")]
        best = min(delivering or by_rule.values(), key=lambda state: (_rank(state), state.until or 0.0))
        return _with_all_reached(best, (state for _, state in states)) if best.state == "paged" else best

    def _names_people(self, problem: Problem) -> bool:
        return _resolve_all_steps(problem, self.group).names_people or problem.rule.rule.notifier in PAGER_NOTIFIERS

    def _convert(self, problem: Problem) -> ProblemState | None:
        """Return a problem's state in the form that the API shows. None if its rule has nothing to do with it."""
        escalations, outcome = self.decision.escalations, self.decision.outcomes[problem]
        rule, name, verdict = problem.rule.rule, outcome.state, outcome.verdict
        if rule.is_feed and not outcome.reached and name != "not_notified":
            state = _build_state("not_notified", Verdict("feed"))
        elif problem.mute is not None and name in ("muted", "paged"):
            state = _build_muted(problem.mute)
        elif rule.notifier and not escalations[problem].has_begun:
            return None  # It sends at once or never.
        elif name == "paged":
            state = _build_paged(problem, outcome)
        elif verdict.reason == "delivering" and not self.list_own_pages(problem):
            # The page is owed, and is not in the outbox. If that lasts, the sender is not running.
            is_overdue = self.group.now > problem.ready_at + MAX_WAIT
            state = _build_state("not_notified" if is_overdue else name, Verdict("unseen"))
        elif verdict.reason == "young" and any(escalations[other].has_begun for other in self._list_siblings(problem)):
            state = _build_state(name, Verdict("joined", until=verdict.until))
        else:
            state = _build_state(name, verdict)
        is_muted = state.state == "muted" and problem.mute is not None
        rule_id = "" if is_muted else rule.id
        return structs.replace(state, rule=rule_id, through=name_cause(problem, problem.mute if is_muted else None))

    def _list_siblings(self, problem: Problem) -> Iterator[Problem]:
        same_rule = (other for other in self.problems if other.rule_id == problem.rule_id)
        return (other for other in same_rule if other.timeline.is_failing)


def split_by_member(decision: Decision) -> dict[Member, AlarmProblems]:
    parts = {member: AlarmProblems(decision, member) for member in decision.group.members}
    for problem in decision.escalations:
        parts[problem.member].problems.append(problem)
        if problem.cause is not None:
            parts[problem.cause].of_followers.append(problem)
    return parts


def select_alarm(decision: Decision, alarm: Alarm) -> AlarmProblems:
    """Return the part of a decision about an alarm. It has no problems if a newer alarm continues its history."""
    for member, part in split_by_member(decision).items():
        if any(tracked.id == alarm.id for tracked in member.alarms):
            return part
    history = alarm.paging or PagingHistory(id=alarm.id)
    return AlarmProblems(decision, Member([TrackedAlarm(alarm.id, alarm.entity_id, history)]))


def filter_own_pages(problem: Problem, pages: Iterable[ProblemPage], group: Group) -> list[Page]:
    """Return the pages that a problem's escalation sent, and those that spared one of its recipients another."""
    recipients = _resolve_all_steps(problem, group).destinations
    return [
        sent.page for sent in pages if sent.claim or sent.counts or (sent.is_current and sent.destination in recipients)
    ]


def name_cause(problem: Problem, mute: Mute | None = None) -> str:
    """Return the name of the cause that a problem's pages are about, or that ``mute`` comes from. Otherwise ""."""
    is_own_mute = (
        mute is not None and mute.scope != "with_cause" and any(mute in span.mutes for span in problem.timeline.spans)
    )
    if problem.link is None or problem.rule.rule.notifier or is_own_mute:
        return ""
    return entity_label(problem.link.cause.alarm.entity_id)


def withhold(state: ProblemState, through: str) -> ProblemState:
    """Remove the details of a state that comes from an alarm which the user may not see."""
    return structs.replace(_build_state(state.state, Verdict("withheld")), through=through)


def _resolve_all_steps(problem: Problem, group: Group) -> Audience:
    addresses = [address for step in problem.rule.act.steps for address in step.to]
    return group.directory.audience(addresses, problem.owners, group.now)


def _rank(state: ProblemState) -> int:
    return _BEST_FIRST.index(state.state)


def _build_state(name: StateName, verdict: Verdict, *, by: str = "") -> ProblemState:
    text = describe(verdict)
    return ProblemState(state=name, reason=verdict.reason, text=text, detail=verdict.detail, until=verdict.until, by=by)


def _build_muted(mute: Mute) -> ProblemState:
    return _build_state("muted", explain_mute(mute), by=mute.author)


def _build_paged(problem: Problem, outcome: Outcome) -> ProblemState:
    reached = tuple(dict.fromkeys(destination.label for destination in outcome.reached))
    return structs.replace(_build_state("paged", outcome.verdict), reached=reached, rule=problem.rule.rule.id)


def _with_all_reached(paged: ProblemState, states: Iterable[ProblemState]) -> ProblemState:
    return structs.replace(paged, reached=tuple(dict.fromkeys(name for state in states for name in state.reached)))
