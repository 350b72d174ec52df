"""Merges what the escalations owe into one page for each subject and destination."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile

from msgspec import structs

from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.happenings import ESCALATED, REPEATED, RESOLVED
from canopsis.core.notifications.messages.context import CAME_BACK_AFTER, MessageContext, Occasion, PastProblem
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.escalation import Escalation, Goal, OwedPage, Reach
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import NO_DESTINATION, Claim, LogEntry, Mention, Page
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, RelatedAlarm
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import Destination, is_ladder
from canopsis.core.notifications.verdicts import NAMES_NOBODY
from canopsis.core.status import WEIGHTS

_OCCASIONS: tuple[Occasion, ...] = (
    *("fallback", "escalation", "handover", "problem", "worse"),
    *("new_followers", "new_alerts", "stayed_down", "reminder"),
)
"""If a page is owed for several reasons, it gives the first of these."""

_NOBODY = Destination(NO_DESTINATION, "")

Debts = list[tuple[Escalation, OwedPage]]


def merge_pages(escalations: Sequence[Escalation], group: Group) -> Iterator[OutgoingMessage]:
    """Yield the pages that are owed, and a log entry for each step that was taken without one."""
    debts: dict[tuple[str, str], Debts] = {}
    for escalation in escalations:
        for name, owed in escalation.owed.items():
            debts.setdefault((escalation.subject, name), []).append((escalation, owed))
        has_no_new_page = all(owed.continues for owed in escalation.owed.values())
        if has_no_new_page and escalation.rule.rule.to and escalation.has_unlogged_step:
            yield _PageBuilder([(escalation, OwedPage(_NOBODY, "escalation"))], (), group).build()

    continued: dict[Page, tuple[Escalation, OwedPage, list[Escalation]]] = {}
    for (subject, name), its_debts in debts.items():
        if all(_is_counted_with_cause(debt, debts) for debt in its_debts):
            continue
        # A page names all that its destination is responsible for, so that the other escalations need none soon after.
        others = [other for other in escalations if other.subject == subject and name in other.responsible]
        new = [(escalation, owed) for escalation, owed in its_debts if owed.continues is None]
        for same_page, named in _split_reports(new, others, group):
            yield from _build_new_page(same_page, named, group)
        for escalation, owed in its_debts if not new else ():
            page = owed.continues
            if page is not None and (page not in continued or page.entry.rule == escalation.rule.rule.id):
                continued[page] = escalation, owed, [other for other in others if not _is_separate_report(other)]

    for page, (escalation, owed, others) in continued.items():
        builder, first = _PageBuilder([(escalation, owed)], others, group), page.entry
        # A page stays about its alarm, also if that has got a cause since.
        members = (problem.member for problem in escalation.problems)
        builder.about = next((member for member in members if member.history.id == first.history), builder.about)
        message = builder.build()
        message.entry = structs.replace(
            message.entry, page_id=first.page_id, ladder_at=first.ladder_at, happened=first.happened
        )
        yield from message.copy_to(owed.channels)


def _is_counted_with_cause(debt: tuple[Escalation, OwedPage], debts: Mapping[tuple[str, str], Debts]) -> bool:
    """Whether a first page about followers is needless, because their cause pages the same destination now.

    This applies to followers that keep their own escalation. The page about the cause counts them.
    """
    escalation, owed = debt
    if escalation.goal is not Goal.RESPONSE or owed.occasion not in ("problem", "handover"):
        return False

    def is_paging(cause: Member | None) -> bool:
        of_cause = debts.get((cause.history.id, owed.destination.name), ()) if cause else ()
        return any(other.goal is not Goal.REPORT and page.continues is None for other, page in of_cause)

    return bool(owed.new) and all(is_paging(problem.listed_under) for problem in owed.new)


def _build_new_page(debts: Debts, others: Sequence[Escalation], group: Group) -> Iterable[OutgoingMessage]:
    message = _PageBuilder(debts, others, group).build()
    name = message.entry.destination
    if not is_ladder(name):
        return [message]
    # A page by hand starts the ladder again.
    by_hand = [debt for debt in debts if debt[0].request is not None]
    message.entry.ladder_at = min(escalation.find_ladder_start(name) for escalation, _ in by_hand or debts)
    return message.copy_to(ladders.choose_first_channels(message.entry, group))


def _split_reports(debts: Debts, others: list[Escalation], group: Group) -> list[tuple[Debts, list[Escalation]]]:
    """Return the debts of each message, and the escalations that it names. A report joins a page about its alarm."""
    reports = [debt for debt in debts if _is_separate_report(debt[0])]
    pages = [debt for debt in debts if not _is_separate_report(debt[0])]
    paging = [other for other in others if not _is_separate_report(other)]
    if reports and pages:
        about = _PageBuilder(pages, paging, group).about
        joining = {each for each, _ in reports if all(about is (p.cause or p.member) for p in each.problems)}
        pages += [debt for debt in reports if debt[0] in joining]
        reports = [debt for debt in reports if debt[0] not in joining]
        others = [each for each, _ in reports]  # The page names what still fails.
    return [(same_page, named) for same_page, named in ((pages, paging), (reports, others)) if same_page]


def _is_separate_report(escalation: Escalation) -> bool:
    """Whether it reports alarms that share their subject with others, whose pages cannot say that these ended."""
    history_ids = {(problem.cause or problem.member).history.id for problem in escalation.problems}
    return escalation.goal is Goal.REPORT and history_ids != {escalation.subject}


class _PageBuilder:
    def __init__(self, debts: Debts, others: Sequence[Escalation], group: Group) -> None:
        self._group = group
        # A request must be shown, and a report only names the problems that no page does. The order of the debts
        # follows the ids of the alarms, so that of the rules decides among equals.
        self._escalation, self._owed = min(
            debts,
            key=lambda debt: (
                debt[0].request is None,
                debt[0].goal is Goal.REPORT,
                _OCCASIONS.index(debt[1].occasion),
                debt[0].rule.rule.priority,
                debt[0].rule.rule.id,
            ),
        )
        self._claiming = [escalation for escalation, _ in debts]
        self._destination = self._owed.destination
        self._new = [problem for _, owed in debts for problem in owed.new]
        everything = dict.fromkeys([*self._claiming, *others])
        self._active = [problem for each in everything if each.goal is not Goal.REPORT for problem in each.problems]
        self._ended = [problem for each in everything if each.goal is Goal.REPORT for problem in each.problems]
        if all(escalation.goal is Goal.REPORT for escalation in self._claiming):
            # A report must not read as if its alarm were over, so it becomes a page if the alarm has other problems.
            heads = {problem.cause or problem.member for problem in self._ended}
            paging = [each for each in others if each.goal is Goal.RESPONSE and each.rule.rule.to]
            problems = (problem for each in paging for problem in each.problems)
            self._active = [problem for problem in problems if (problem.cause or problem.member) in heads]
            # It is then a page of their escalations, and counts for the steps that those have reached.
            of_rules = (each for each in paging if each.request is None)
            if running := [each for each in of_rules if not set(each.problems).isdisjoint(self._active)]:
                same_rule = (each for each in running if each.rule_id == self._escalation.rule_id)
                # A step exists only in the rule that has taken it.
                other = self._escalation if self._owed.occasion == "escalation" else running[0]
                self._escalation, self._claiming = next(same_rule, other), [*running, *self._claiming]
        else:
            # The page also counts for the other escalations that it names, and for the steps that those have reached.
            named = (each for each in others if each.goal is Goal.RESPONSE and each.request is None)
            self._claiming = list(dict.fromkeys([*self._claiming, *named]))
        self._is_past = not self._active
        own = (each for each in everything if self._destination.name not in each.fallback)
        self._own_alarms = {problem.cause or problem.member for each in own for problem in each.problems}
        """The alarms that the destination is paged for by their rules, and not only as the fallback."""
        self.about = self._choose_alarm()

    def build(self) -> OutgoingMessage:
        about, destination, escalation = self.about, self._destination, self._escalation
        problems = self._active or self._ended
        states = [problem.timeline.worst_state if self._is_past else problem.alert_state for problem in problems]
        # A page about a group of similar alerts lists that group, and not the followers of its alarm.
        shows_followers = not self._is_past and escalation.subject == about.history.id
        states += self._list_follower_states() if shows_followers else ()
        thread = self._group.log.find_thread(about.history.id, destination.name)
        context = self._build_context(thread)
        entry = LogEntry(
            at=self._group.now,
            kind="past" if self._is_past else "page",
            rule=escalation.rule.rule.id,
            history=about.history.id,
            rev=about.history.rev,
            alarm_id=about.alarm.id,
            entity_id=about.alarm.entity_id,
            subject=escalation.subject,
            destination=destination.name,
            contact=destination.contact,
            via_rota=escalation.responsible.get(destination.name, destination).via_rota,
            occasion="problem" if context.occasion == "resumed" else self._owed.occasion,
            happened=self._choose_words(context, thread),
            state=about.state,
            group_state=max([about.state, *states], key=WEIGHTS.__getitem__),
            claims=tuple(self._build_claim(claiming) for claiming in self._claiming),
            mentions=self._list_mentions(),
        )
        return OutgoingMessage(entry, context, people=tuple(self._owed.people), related=self._list_related())

    def _choose_alarm(self) -> Member:
        """Return the alarm that the page is about: the cause, or else the destination's own worst alert."""
        problems = self._active or self._ended
        new = set(self._new)
        if not (problems[0].cause or problems[0].member).similar:
            # Of the alarms that have outlasted a cause, it is about those that the destination does not know of.
            heads = {problem.cause or problem.member for problem in new}
            problems = [problem for problem in problems if (problem.cause or problem.member) in heads] or problems
        if self._owed.occasion != "fallback":
            problems = [p for p in problems if p in new or (p.cause or p.member) in self._own_alarms] or problems
        cause = next((problem.cause for problem in problems if problem.cause), None)
        # A cause that still fails must not be reported as past.
        if cause is not None and not (self._is_past and cause.phase.is_failing and not self._reports(cause)):
            return cause

        def rank(problem: Problem) -> tuple[int, int, bool, bool, float]:
            timeline = problem.timeline
            is_cause = problem.stay is None
            return WEIGHTS[problem.alert_state], timeline.latest.urgency, problem in new, is_cause, -timeline.began_at

        return max(problems, key=rank).member

    def _list_follower_states(self) -> Iterator[int]:
        """Yield the states that the page shows for the followers of its alarm, whoever is paged for those."""
        for member in self._group.members:
            is_in_window = any(mute.reason == "maintenance" for mute in member.phase.mutes)
            if member.phase.cause == self.about.alarm.id and not is_in_window:
                yield member.state

    def _reports(self, member: Member) -> bool:
        return any(problem.member is member for problem in self._ended)

    def _build_claim(self, escalation: Escalation) -> Claim:
        return Claim(
            escalation.rule_id,
            "" if escalation.request else escalation.rule.signature,
            escalation.owners,
            escalation.step if escalation.goal is Goal.RESPONSE else 0,
            escalation.step_at,
            counts=self._destination.name in escalation.counting,
        )

    def _list_mentions(self) -> dict[str, dict[str, Mention]]:
        about = self.about
        mentions: dict[str, dict[str, Mention]] = {about.alarm.entity_id: {}}
        for alert in about.history.alerts if not self._is_past else ():
            if (span := alert.spans[-1]).state:
                mentions[about.alarm.entity_id][alert.id] = Mention(span.state, span.urgency)
        positions = {problem: index for index, each in enumerate(self._claiming) for problem in each.problems}
        for problem in (*self._active, *self._ended):
            is_counted_follower = problem.cause is about and problem.member is not about
            if is_counted_follower or problem.request is not None:
                continue
            claims = (positions[problem],) if problem in positions else ()
            for alarm in problem.member.alarms:
                alerts = mentions.setdefault(alarm.entity_id, {})
                alert_id = alarm.history.alerts[problem.timeline.alert].id
                state = problem.alert_state if problem.timeline.is_failing else 0
                known = alerts.get(alert_id) or Mention(state, problem.timeline.latest.urgency)
                alerts[alert_id] = structs.replace(known, claims=(*known.claims, *claims))
        return mentions

    def _list_related(self) -> list[RelatedAlarm]:
        """Return the other alarms that the page is about, the new ones first."""
        states: dict[Member, int] = {}
        for problem in (*self._new, *self._active, *self._ended):
            state = problem.alert_state if problem.timeline.is_failing and not self._is_past else 0
            states[problem.member] = max(states.get(problem.member, 0), state, key=WEIGHTS.__getitem__)
        # The page is about the first alarm of a member, which can have more.
        related = (RelatedAlarm(member.alarms[member is self.about :], state) for member, state in states.items())
        return [each for each in related if each.alarms]

    # Wording

    def _build_context(self, thread: Sequence[LogEntry]) -> MessageContext:
        escalation, occasion = self._escalation, self._owed.occasion
        if self._own_alarms and self.about not in self._own_alarms and occasion != "escalation":
            occasion = "fallback"  # Somebody else's alarm comes before their own, so the page must say why.
        context = MessageContext(
            occasion=occasion,
            contact=self._destination.contact,
            previous_state=thread[-1].state if thread else None,
            incident=thread[0].alarm_id if thread and thread[0].alarm_id != self.about.alarm.id else "",
            request=escalation.request.request if escalation.request else None,
        )
        if self._is_past:
            state, seconds = max(
                (problem.past for problem in self._ended if problem.past), key=lambda past: (WEIGHTS[past[0]], past[1])
            )
            context = structs.replace(context, occasion="problem", past=PastProblem(state, seconds))
        elif occasion == "problem" and self._new and escalation.request is None:
            context = self._explain_first_page(context)
        elif occasion == "new_alerts" and thread and (reason := self._find_ended_mark(thread)):
            context = structs.replace(context, occasion="resumed", resumed_after=reason)
        elif occasion == "new_followers":
            count = sum(len(member.alarms) for member in {problem.member for problem in self._new})
            context = structs.replace(context, new_followers=count)
        if occasion in ("escalation", "fallback"):
            context = self._name_earlier_recipients(context)
        if (next_at := escalation.next_step_at) is not None:
            following = escalation.directory.audience(
                escalation.rule.steps[escalation.step + 1].to, escalation.owners, next_at
            )
            labels = tuple(dict.fromkeys(destination.label for destination in following.destinations.values()))
            context = structs.replace(context, next_at=next_at if labels else None, next_to=labels)
        return self._name_alerts(context)

    def _find_ended_mark(self, thread: Sequence[LogEntry]) -> str:
        """Return the acknowledgement or cancellation of the alarm that new evidence has ended, or an empty string.

        If the alarm was resolved meanwhile, return ``ok``: the news is that the problem is back.
        """
        since = thread[-1].at
        if since < self.about.history.reopened_at:
            return "ok"
        # The destination's own alerts can have been acknowledged without the whole alarm.
        since_last_page = takewhile(lambda entry: entry.kind == "update", reversed(thread))
        if any("ack" in entry.happened for entry in since_last_page):
            return "acknowledged"
        ended = (period.mute.reason for period in self.about.mute_periods if since <= period.end <= self._group.now)
        return next((reason for reason in ended if reason in ("acknowledged", "cancelled")), "")

    def _explain_first_page(self, context: MessageContext) -> MessageContext:
        """Say why a problem is paged again from the start, if it has been paged before."""
        problem = next((new for new in self._new if self.about in (new.member, new.cause)), self._new[0])
        if problem.former_cause is not None:
            return structs.replace(context, occasion="left_group", former_cause=problem.former_cause.alarm.entity_id)
        # In a group of similar alerts, the earlier page may have been about another member.
        log, name = self._group.log, self._destination.name
        about_alarm = log.pages_about(self.about.history.id)
        # A new cause gets a first page, even if its followers have been paged.
        is_follower = problem.cause is self.about and problem.member is not self.about
        earlier = [*about_alarm, *(() if is_follower else log.pages_mentioning(problem.member.alarm.entity_id))]
        received = [page for page in earlier if page.is_delivered and page.entry.destination == name]
        if not received or self._is_new_alert(problem, received):
            return context
        if self.about not in (problem.member, problem.cause):
            return structs.replace(context, occasion="new_alerts")
        last = max(problem.mutes, key=lambda period: period.end, default=None)
        reason = "ok"
        if problem.hours is not None and problem.timeline.began_at < problem.hours.start == problem.restarted_at:
            reason = "off_hours"
        elif last is not None and last.mute.reason != "pending":
            has_come_back = any(failure.start >= last.end for failure in problem.timeline.failures[-1:])
            reason = "ok" if has_come_back else last.mute.reason
        elif not any(page.is_outdated or page.entry.at < problem.timeline.began_at for page in earlier):
            return context
        else:
            spans = problem.member.history.alerts[problem.timeline.alert].spans
            before = next((span for span in reversed(spans) if span.at < problem.timeline.began_at), None)
            reason = "unmatched" if before is not None and before.state else "ok"
        return structs.replace(context, occasion="resumed", resumed_after=reason)

    def _is_new_alert(self, problem: Problem, received: Sequence[Page]) -> bool:
        """Whether the alerts that a destination knew of have ended, and a new one fires on the same alarm."""
        entity_id, (_, failing_since) = problem.member.alarm.entity_id, problem.member.find_change(NEVER)
        was_named = any(problem.alert_id in page.entry.mentions.get(entity_id, ()) for page in received)
        have_ended = all(page.is_outdated and failing_since <= page.entry.at for page in received)
        return have_ended and not was_named and problem.member is self.about

    def _name_earlier_recipients(self, context: MessageContext) -> MessageContext:
        escalation = self._escalation
        unanswered: dict[str, None] = {}
        unreachable = dict.fromkeys(
            verdict.detail for verdict in escalation.obstacles if verdict.reason in NAMES_NOBODY
        )
        for name, destination in escalation.responsible.items():
            reach = escalation.find_reach(escalation.problems[0], [name])
            if name != self._destination.name and reach is not Reach.IN_FLIGHT:
                (unanswered if reach else unreachable)[destination.label] = None
        labels = tuple(label for label in unreachable if label not in unanswered)
        return structs.replace(context, unanswered=tuple(unanswered), unreachable=labels)

    def _name_alerts(self, context: MessageContext) -> MessageContext:
        """Add the alerts of the page's own alarm that it is about."""
        about, new = self.about, {(problem.member, problem.timeline.alert) for problem in self._new}
        if not any(alert.text or alert.id for alert in about.history.alerts) and not self._ended:
            return structs.replace(context, new_alerts=len(new) if context.occasion == "new_alerts" else 0)
        own = [problem for problem in self._active if problem.member is about and problem.request is None]
        own.sort(key=lambda p: ((about, p.timeline.alert) in new, WEIGHTS[p.alert_state], p.timeline.renewed_at))
        ended = {
            problem.timeline.alert: about.history.alerts[problem.timeline.alert]
            for problem in self._ended
            if problem.member is about and (len(about.history.alerts) > 1 or problem.alert_id)
        }
        texts = ((alert.text or about.alarm.entity_id.partition(":")[2], alert.count) for alert in ended.values())
        return structs.replace(
            context,
            alerts=tuple(dict.fromkeys(problem.alert_id for problem in reversed(own))),
            new_alerts=sum(
                member.history.alerts[index].count * len(member.alarms) for member, index in new if index >= 0
            ),
            ended_alerts=tuple(text if count == 1 else f"{text} (+{count - 1})" for text, count in texts),
        )

    def _was_covered(self) -> bool:
        """Whether the destination knows of the page's alarm from a page about its cause, or about a similar one."""
        pages = (cover.page for problem in self._active if problem.member is self.about for cover in problem.covers)
        return any(page.entry.destination == self._destination.name and page.is_delivered for page in pages)

    def _choose_words(self, context: MessageContext, thread: Sequence[LogEntry]) -> tuple[str, ...]:
        """Return the change types that the page reports, such as ``opened``."""
        if self._is_past:
            return (OPENED,) if self.about.is_open else (OPENED, RESOLVED)
        if context.occasion == "escalation" and context.request is None:
            return (ESCALATED,)
        knows_alarm = any(entry.kind == "page" and entry.result != "failed" for entry in thread)
        if context.occasion == "reminder" and not knows_alarm and self._was_covered():
            return (REPEATED,)
        if not knows_alarm or context.request is not None or context.resumed_after in CAME_BACK_AFTER:
            return (OPENED, FLAPS) if self.about.phase.is_flapping else (OPENED,)
        if context.occasion == "fallback":
            return (ESCALATED,)
        last_state, state = thread[-1].state, self.about.state
        is_worse = any(WEIGHTS[problem.alert_state] > WEIGHTS[thread[-1].group_state] for problem in self._active)
        if is_worse or (context.occasion == "worse" and state != last_state):
            return (TRANSITION_STEP_TYPES["state", state >= last_state],)
        return (REPEATED,)
