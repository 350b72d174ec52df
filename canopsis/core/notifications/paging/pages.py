"""Builds a page, or a report of past problems: which alarm it is about, what it names, and what the log keeps of it."""

from collections.abc import Iterable, Iterator, Sequence

from msgspec import structs

from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.escalation import Escalation
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import Claim, Kind, Mention
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, RelatedAlarm, start_entry
from canopsis.core.notifications.paging.pace import Debt, PlannedMessage
from canopsis.core.notifications.paging.page_wording import PageWording
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import is_ladder
from canopsis.core.status import WEIGHTS

_OCCASIONS: tuple[Occasion, ...] = (
    *("fallback", "escalation", "handover", "problem", "worse"),
    *("new_followers", "new_alerts", "stayed_down", "reminder"),
)
"""If a page is owed for several reasons, it gives the first of these."""

_RuleAndOwners = tuple[str, tuple[str, ...]]


def build_page(planned: PlannedMessage, group: Group) -> Iterable[OutgoingMessage]:
    """Return the message, with a copy for each channel if it goes to a person with a ladder."""
    builder = _PageBuilder(planned, group)
    message, (_, owed) = builder.build(), planned.debts[0]
    if owed.continues is not None:
        first = owed.continues.entry
        message.entry = structs.replace(
            message.entry, page_id=first.page_id, ladder_at=first.ladder_at, happened=first.happened
        )
        return message.copy_to(owed.channels)
    if not is_ladder(message.entry.destination):
        return [message]
    message.entry.ladder_at = builder.find_ladder_start()
    return message.copy_to(ladders.choose_first_channels(message.entry, group))


class _PageBuilder:
    def __init__(self, planned: PlannedMessage, group: Group) -> None:
        self._planned, self._group = planned, group
        self._destination = planned.debts[0][1].recipient.destination
        self._is_report = planned.debts[0][0].need is Need.REPORT
        self._steps: dict[_RuleAndOwners, int] = {}
        """The step that the page takes for each rule and team that it is sent for."""
        for escalation, owed in planned.debts:
            key = _key_of(escalation.problem)
            self._steps[key] = max(owed.step, self._steps.get(key, 0))
        self._named = self._list_named()
        self._new = [
            escalation.problem
            for escalation, owed in planned.debts
            if owed.continues is None and not self._knows_of(escalation)
        ]
        self._about = self._choose_alarm()

    def build(self) -> OutgoingMessage:
        about, destination, planned = self._about, self._destination, self._planned
        problems = [escalation.problem for escalation in self._named]
        escalation, owed = min(planned.debts, key=self._rank_debt)
        occasion = self._choose_occasion((escalation, owed))
        wording = PageWording(escalation, destination, about, problems=problems, new=self._new, group=self._group)
        context = wording.build_context(occasion, is_somebody_elses=self._is_somebody_elses())

        states = [problem.timeline.worst_state if self._is_report else problem.alert_state for problem in problems]
        # A page about a group of similar alerts lists that group, and not the followers of its alarm.
        if not self._is_report and escalation.problem.subject == about.history.id:
            states += self._list_follower_states()
        claims = self._build_claims()
        kind: Kind = "past" if self._is_report else "page"
        entry = structs.replace(
            start_entry(about, destination, rule_id=escalation.problem.rule.rule.id, kind=kind, now=self._group.now),
            subject=escalation.problem.subject,
            occasion="problem" if context.occasion == "resumed" else occasion,
            happened=wording.choose_words(context),
            group_state=max([about.state, *states], key=WEIGHTS.__getitem__),
            urgency=max(problem.timeline.latest.urgency for problem in problems),
            claims=tuple(claims.values()),
            mentions=self._list_mentions(list(claims)),
        )
        people = tuple(owed.recipient.step.audience.people)
        return OutgoingMessage(entry, context, people=people, related=self._list_related())

    def find_ladder_start(self) -> float:
        """Return when the person was first paged about these problems. A page by hand starts the ladder again."""
        now, escalations = self._group.now, [escalation for escalation, _ in self._planned.debts]
        by_hand = [escalation for escalation in escalations if escalation.problem.request is not None]
        pages = (sent for escalation in by_hand or self._named for sent in escalation.pages if sent.is_current)
        own = (sent.page.entry for sent in pages if sent.destination == self._destination.name)
        return min((entry.ladder_at or now for entry in own), default=now)

    def _list_named(self) -> list[Escalation]:
        """A page names all that its destination is responsible for, so that no other is needed soon after."""
        named = dict.fromkeys(escalation for escalation, _ in self._planned.debts)
        for escalation in () if self._is_report else self._planned.subject:
            is_recipient = self._destination.name in escalation.recipients and escalation.need is not Need.REPORT
            # A step also takes along the problems that have had their page at the step before.
            is_one_step_behind = 0 < escalation.next_step == self._steps.get(_key_of(escalation.problem))
            if (is_recipient or (is_one_step_behind and escalation.has_begun)) and escalation.problem.request is None:
                named[escalation] = None
        return list(named)

    def _knows_of(self, escalation: Escalation) -> bool:
        return any(sent.is_current and sent.destination == self._destination.name for sent in escalation.pages)

    def _rank_debt(self, debt: Debt) -> tuple[bool, int, int, str]:
        """The first gives the page its rule and its reason. An operator's request must be shown."""
        problem = debt[0].problem
        rule = problem.rule.rule
        return problem.request is None, _OCCASIONS.index(self._choose_occasion(debt)), rule.priority, rule.id

    def _choose_occasion(self, debt: Debt) -> Occasion:
        """Call a first page a summary if its problem has joined a subject that the destination knows of."""
        (escalation, owed), last = debt, self._planned.last
        problem, name = escalation.problem, self._destination.name
        if owed.occasion != "problem" or owed.continues or last is None or problem.request is not None:
            return owed.occasion
        was_named = any(
            sent.destination == name and sent.at >= problem.timeline.renewed_at for sent in escalation.pages
        )
        # An alarm's only alert that fails again has not joined anything.
        is_alone = problem.subject == problem.member.history.id and len(problem.member.history.alerts) == 1
        if was_named or (is_alone and problem.timeline.began_at > last.entry.at):
            return "problem"
        return "new_alerts" if problem.cause is None else "new_followers"

    def _choose_alarm(self) -> Member:
        """Return the alarm that the page is about: the destination's own worst alert, or the cause of that."""
        problems = [escalation.problem for escalation in self._named]
        if continued := self._planned.debts[0][1].continues:
            # A page stays about its alarm, also if that has got a cause since.
            members = (member for problem in problems for member in (problem.member, problem.head))
            if member := next((member for member in members if member.history.id == continued.entry.history), None):
                return member
        new = set(self._new)

        def rank(problem: Problem) -> tuple[int, int, bool, bool, float]:
            timeline = problem.timeline
            is_root = problem.link is None
            return WEIGHTS[problem.alert_state], timeline.latest.urgency, problem in new, is_root, -timeline.began_at

        worst = max(problems, key=rank)
        # A cause that still fails must not be reported as past.
        hides_failure = self._is_report and worst.head.phase.is_failing
        if hides_failure and not any(problem.member is worst.head for problem in problems):
            return worst.member
        return worst.head

    def _is_somebody_elses(self) -> bool:
        """Whether the destination gets the page's alarm only as the fallback, although it names their own too."""
        recipients = ((each.problem.head, each.recipients.get(self._destination.name)) for each in self._named)
        own = {head for head, recipient in recipients if recipient is None or not recipient.step.is_fallback}
        return bool(own) and self._about not in own and any(each.problem.head is self._about for each in self._named)

    def _list_follower_states(self) -> Iterator[int]:
        """Yield the states that the page shows for the followers of its alarm, whoever is paged for those."""
        for member in self._group.members:
            is_in_window = any(mute.reason == "maintenance" for mute in member.phase.mutes)
            if member.phase.cause == self._about.alarm.id and not is_in_window:
                yield member.state

    def _build_claims(self) -> dict[_RuleAndOwners, Claim]:
        claims: dict[_RuleAndOwners, Claim] = {}
        for escalation in self._named:
            problem, recipient = escalation.problem, escalation.recipients.get(self._destination.name)
            key = _key_of(problem)
            if recipient is not None and key not in claims:
                signature = "" if problem.request else problem.rule.act.signature
                step = self._steps.get(key, 0)
                claims[key] = Claim(problem.rule_id, signature, problem.owners, step, self._group.now, recipient.counts)
        return claims

    def _list_mentions(self, claims: Sequence[_RuleAndOwners]) -> dict[str, dict[str, Mention]]:
        about = self._about
        mentions: dict[str, dict[str, Mention]] = {about.alarm.entity_id: {}}
        for alert in about.history.alerts if not self._is_report else ():
            if (span := alert.spans[-1]).state:
                mentions[about.alarm.entity_id][alert.id] = Mention(span.state, span.urgency)
        for problem in (escalation.problem for escalation in self._named):
            is_counted_follower = problem.cause is about and problem.member is not about
            if is_counted_follower or problem.request is not None:
                continue
            shown = Mention(0 if self._is_report else problem.alert_state, problem.timeline.latest.urgency)
            for alarm in problem.member.alarms:
                alerts = mentions.setdefault(alarm.entity_id, {})
                alert_id = alarm.history.alerts[problem.timeline.alert].id
                known = alerts.get(alert_id, shown)
                alerts[alert_id] = structs.replace(known, claims=(*known.claims, claims.index(_key_of(problem))))
        return mentions

    def _list_related(self) -> list[RelatedAlarm]:
        """Return the other alarms that the page is about, the new ones first."""
        states: dict[Member, int] = {}
        for problem in (*self._new, *(escalation.problem for escalation in self._named)):
            state = 0 if self._is_report else problem.alert_state
            states[problem.member] = max(states.get(problem.member, 0), state, key=WEIGHTS.__getitem__)
        # The page is about the first alarm of a member, which can have more.
        related = (RelatedAlarm(member.alarms[member is self._about :], state) for member, state in states.items())
        return [alarms for alarms in related if alarms.alarms]


def _key_of(problem: Problem) -> _RuleAndOwners:
    return problem.rule_id, problem.owners
