"""Takes a problem through the steps of its rule, and then to the fallback.

An escalation does not react to events. It compares who should know of the problem now with who is covered, and owes a
page to those who are missing. Handovers, overrides, edits and restarts thus need no special handling.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

import msgspec

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.coverage import ProblemPage, list_reached
from canopsis.core.notifications.paging.group import Group
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Page
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import Audience, Destination, is_ladder
from canopsis.core.notifications.recipients.receiver import PAGER_NOTIFIERS
from canopsis.core.notifications.rule import DEFAULT_REPEAT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import STATES

DELIVERY_TIMEOUT = 180.0
"""Seconds after which an undelivered page counts as reaching nobody. The outbox goes on retrying it."""

MIN_DELIVERY_WAIT = 15.0
"""Seconds that a page may always take, even after the sender was down."""

RETRY_FAILED_AFTER = 900.0
"""Seconds between new pages to a destination whose delivery failed, while nobody else has been reached."""

_CRITICAL = STATES.index("critical")


class Reach(IntEnum):
    NOBODY = 0
    IN_FLIGHT = 1
    REACHED = 2


class DueStep(NamedTuple):
    """A step that is due, and whom it names now.

    Attributes:
        number: The rule's ``to`` is step 0. So is the fallback, which is not one of the rule's own.
        is_timed: Whether it follows because its delay has passed, and not only because nobody was reached.
    """

    number: int
    audience: Audience
    due_at: float
    is_timed: bool = False
    is_fallback: bool = False


class Recipient(NamedTuple):
    """A destination that a due step names.

    Attributes:
        step: The last of those steps.
        counts: Whether a delivery to it means that somebody was reached. A chat room beside a person does not count.
    """

    destination: Destination
    step: DueStep
    counts: bool
    reach: Reach


class OwedPage(NamedTuple):
    """A page that a recipient lacks, or the further ``channels`` of the page that a person's ladder ``continues``.

    Attributes:
        step: The step that it takes for this recipient, or 0 if they have had a page for that step.
    """

    recipient: Recipient
    occasion: Occasion
    due_at: float
    step: int = 0
    continues: Page | None = None
    channels: Sequence[str] = ()


class Escalation(msgspec.Struct, frozen=True, eq=False):
    """How far a problem has come. One that needs nothing has only its pages.

    Attributes:
        recipients: Those of all due steps, by the name of their destination.
        reach: The best among the recipients that count.
        obstacles: Why recipients have not been reached.
        next_step: The number of the step that follows if nobody acknowledges, or 0.
    """

    problem: Problem
    pages: Sequence[ProblemPage]
    need: Need | None = None
    recipients: Mapping[str, Recipient] = {}
    owed: Sequence[OwedPage] = ()
    reach: Reach = Reach.NOBODY
    obstacles: Sequence[Verdict] = ()
    next_step: int = 0
    next_step_at: float | None = None

    @property
    def has_begun(self) -> bool:
        """Whether the problem's rule has sent a page about it. Pages of other rules do not count."""
        return any(sent.claim for sent in self.pages)


def escalate(problem: Problem, pages: Sequence[ProblemPage], need: Need | None, group: Group) -> Escalation:
    return Escalation(problem, pages) if need is None else _Escalator(problem, pages, need, group).build()


class _Escalator:
    def __init__(self, problem: Problem, pages: Sequence[ProblemPage], need: Need, group: Group) -> None:
        self._problem, self._pages, self._need, self._group = problem, pages, need, group
        self._rule, timeline = problem.rule.act, problem.timeline
        self._directory = group.directory.for_problem(max(timeline.renewed_at, timeline.worsened_at))
        self._start = problem.ready_at if need is Need.RESPONSE else problem.due_at
        self._covering: dict[str, list[ProblemPage]] = {}
        for sent in filter(self._is_enough, pages):
            self._covering.setdefault(sent.destination, []).append(sent)

    def build(self) -> Escalation:
        steps, next_step_at = self._list_due_steps()
        next_step = 0 if next_step_at is None else len(steps)
        reach = self._find_overall_reach(steps)
        has_reached_nobody = Reach.NOBODY in (reach, self._find_step_reach(steps[-1]))
        if has_reached_nobody and not self._is_served():
            steps += self._list_fallback_steps(steps[-1])
            reach = self._find_overall_reach(steps)
        recipients = self._list_recipients(steps)
        owed = [page for recipient in recipients.values() if (page := self._find_owed_page(recipient, reach))]
        obstacles = list(dict.fromkeys(self._list_obstacles(steps)))
        return Escalation(
            self._problem, self._pages, self._need, recipients, owed, reach, obstacles, next_step, next_step_at
        )

    def _is_enough(self, sent: ProblemPage) -> bool:
        """Whether a page gives its destination what the problem needs, provided that it is delivered."""
        if self._need is Need.RESPONSE:
            return sent.gap is None
        if self._need is Need.SINGLE_PAGE:
            return sent.page.entry.kind == "page"
        was_delivered = sent.page.is_delivered and sent.at >= self._problem.renewed_at
        return was_delivered or is_report_of(self._problem, sent)

    def _is_served(self) -> bool:
        """Whether a problem that needs only one message has brought that to the fallback."""
        return self._need is not Need.RESPONSE and bool(list_reached(self._problem, self._pages))

    # Steps

    def _list_due_steps(self) -> tuple[list[DueStep], float | None]:
        """Return the rule's steps that are due, and when the next one follows if nobody acknowledges."""
        if self._rule.rule.notifier:
            return [DueStep(0, self._build_notifier_audience(), self._start)], None
        due = [DueStep(0, self._resolve(self._rule.rule.to), self._start)]
        for number, step in enumerate(self._rule.steps[1:], 1):
            previous = due[-1]
            if not self._find_step_reach(previous) and not self._is_served():
                due.append(previous._replace(number=number, audience=self._resolve(step.to)))
                continue
            if self._need is not Need.RESPONSE:
                break
            paged_at = self._find_paged_at(previous)
            if paged_at is None:
                return due, self._group.now + step.delay
            due_at = max(paged_at, self._find_first_due_time()) + step.delay
            # A page for a similar problem may have taken this one along before its time.
            has_been_taken = any(sent.step >= number for sent in self._pages)
            if not (has_been_taken or self._is_requested(step.to, paged_at) or self._group.has_passed(due_at)):
                return due, due_at
            due.append(DueStep(number, self._resolve(step.to), due_at, is_timed=True))
        return due, None

    def _list_fallback_steps(self, last: DueStep) -> Iterator[DueStep]:
        """Yield the tiers of the fallback, up to the first that can be reached."""
        problem, directory = self._problem, self._directory
        entity_ids = [alarm.entity_id for alarm in problem.member.alarms] if directory.defaults.scopes else []
        for addresses in directory.fallback_tiers(self._group.now, entity_ids, problem.owners):
            step = last._replace(number=0, audience=self._resolve(addresses), is_fallback=True)
            yield step
            if self._find_step_reach(step):
                return

    def _find_paged_at(self, step: DueStep) -> float | None:
        """Return when a step sent its first page about the problem, or another rule did that to one of its people."""
        for sent in self._pages:
            is_named = sent.destination in step.audience.destinations
            if sent.claim is None:
                # Another rule's page stands in only for the first step.
                is_since_restart = sent.page.entry.kind == "page" and sent.at >= self._problem.restarted_at
                is_of_step = (is_named or sent.counts) and is_since_restart and not step.number
            elif is_named:
                is_of_step = sent.step >= step.number
            else:
                # The step no longer names this recipient, as after a handover, so go by the logged step number.
                # Pages to the fallback are also logged as step 0, and must not count as the first step.
                is_of_step = sent.step == step.number and (sent.step > 0 or sent.page.entry.occasion != "fallback")
            if is_of_step:
                return sent.at
        return None

    def _find_first_due_time(self) -> float:
        """Return since when pages count for the steps. An edit of its own rule does not begin an escalation again."""
        has_begun = any(sent.claim for sent in self._pages)
        return min(self._start, self._problem.timeline.find_due_time(self._rule.after)) if has_begun else self._start

    def _is_requested(self, addresses: Sequence[str], since: float) -> bool:
        """Whether an operator has asked for the step with these addresses."""
        happenings = self._problem.head.history.happenings if self._problem.request is None else ()
        requests = (happening.request for happening in happenings if happening.request and since < happening.at)
        return any(request.kind == "escalate" and set(addresses) <= set(request.to) for request in requests)

    def _resolve(self, addresses: Sequence[str]) -> Audience:
        audience = self._directory.audience(addresses, self._problem.owners, self._group.now)
        self._group.wake_by(audience.valid_until)
        return audience

    def _build_notifier_audience(self) -> Audience:
        rule, receiver = self._rule.rule, self._rule.private_receiver
        is_pager = rule.notifier in PAGER_NOTIFIERS
        may_be_pager = receiver is not None and receiver.is_of_unknown_kind and not rule.is_feed
        return Audience(
            destinations={OWN_NOTIFIER: Destination(OWN_NOTIFIER, f"the notifier {rule.notifier}")},
            personal={OWN_NOTIFIER} if is_pager else set(),
            unknown_kind={OWN_NOTIFIER} if may_be_pager and self._directory.applies_defaults else set(),
            names_people=is_pager,
        )

    # Who has been reached

    def _find_overall_reach(self, steps: Sequence[DueStep]) -> Reach:
        return Reach.REACHED if self._is_served() else max(map(self._find_step_reach, _list_counting_steps(steps)))

    def _list_recipients(self, steps: Sequence[DueStep]) -> dict[str, Recipient]:
        recipients: dict[str, Recipient] = {}
        counting_steps = _list_counting_steps(steps)
        for step in steps:
            counting = step.audience.counting if step in counting_steps else ()
            for name, destination in step.audience.destinations.items():
                known = recipients.get(name)
                has_counted = known is not None and known.counts
                if self._can_be_paged(destination) and not (step.is_fallback and has_counted):
                    counts = has_counted or name in counting
                    recipients[name] = Recipient(destination, step, counts, self._find_reach(name, step))
        return recipients

    def _can_be_paged(self, destination: Destination) -> bool:
        state = self._problem.alert_state
        return not is_ladder(destination.name) or ladders.has_channels(destination.contact, state, self._group)

    def _find_step_reach(self, step: DueStep) -> Reach:
        audience = step.audience
        if not audience.counting and self._problem.is_after_hours(self._group.now):
            # A rota for office hours has nobody at night, which is no reason to wake the next step.
            own = (sent for sent in self._pages if sent.claim and sent.page.entry.occasion != "fallback")
            pages = (sent for sent in own if sent.is_current and sent.step == step.number)
            return Reach.REACHED if list_reached(self._problem, pages) and not step.is_fallback else Reach.NOBODY
        names = (name for name in audience.counting if self._can_be_paged(audience.destinations[name]))
        return max((self._find_reach(name, step) for name in names), default=Reach.NOBODY)

    def _find_reach(self, name: str, step: DueStep) -> Reach:
        covering = [sent.page for sent in self._covering.get(name, ())]
        if self._has_had_step(name, step):
            if any(page.is_delivered for page in covering):
                return Reach.REACHED
            if covering and all(page.has_failed for page in covering):
                has_other_channels = is_ladder(name) and ladders.choose_next_channels(covering[-1], self._group)
                return Reach.IN_FLIGHT if has_other_channels else Reach.NOBODY
        return Reach.NOBODY if self._has_timed_out(name) else Reach.IN_FLIGHT

    def _has_had_step(self, name: str, step: DueStep) -> bool:
        """A later step pages even somebody who knows of the problem, because nobody has responded."""
        if not step.number or self._need is not Need.RESPONSE:
            return True
        return any(sent.step >= step.number and sent.destination == name for sent in self._pages)

    def _has_timed_out(self, name: str) -> bool:
        """Whether the oldest undelivered page has waited too long. A newer one only queues up behind it."""
        pages = self._covering.get(name, ()) if self._need is Need.REPORT else self._pages
        pending = next((sent for sent in pages if sent.destination == name and sent.page.is_pending), None)
        if pending is None:
            return False
        group = self._group
        return group.has_passed(max(pending.at + DELIVERY_TIMEOUT, group.holds.sending_since + MIN_DELIVERY_WAIT))

    def _list_obstacles(self, steps: Iterable[DueStep]) -> Iterator[Verdict]:
        for step in steps:
            # A gap in some other team's rota is not why this alarm reached nobody.
            is_default_fallback = step.is_fallback and step.audience != self._resolve(self._directory.fallback)
            yield from () if is_default_fallback else step.audience.missing
            for name, destination in step.audience.destinations.items():
                label = destination.label if name == OWN_NOTIFIER else name
                if not self._can_be_paged(destination):
                    yield Verdict("unknown", destination.label)
                elif name in self._covering and self._covering[name][-1].page.has_failed:
                    yield Verdict("failed", label)
                elif self._has_timed_out(name):
                    yield Verdict("delayed", label)

    # What is owed

    def _find_owed_page(self, recipient: Recipient, overall: Reach) -> OwedPage | None:
        name, step = recipient.destination.name, recipient.step
        if name == OWN_NOTIFIER:
            return None
        covering = self._covering.get(name)
        if not covering or not self._has_had_step(name, step):
            return self._build_missing_page(recipient)
        if step.is_fallback and self._is_unaware_of_failure(name):
            return OwedPage(recipient, "fallback", step.due_at)

        last = covering[-1]
        reminder_at = self._find_reminder_time(last) if self._need is Need.RESPONSE else None
        if reminder_at is not None and self._group.has_passed(reminder_at):
            return OwedPage(recipient, "reminder", reminder_at)
        climbs_ladder = is_ladder(name) and (self._need is Need.RESPONSE or not last.page.is_delivered)
        if climbs_ladder and (channels := ladders.choose_next_channels(last.page, self._group)):
            return OwedPage(recipient, last.page.entry.occasion, last.at, continues=last.page, channels=channels)
        # Whatever made the delivery fail may have been fixed since.
        should_retry = last.page.has_failed and overall is not Reach.REACHED and self._need is not Need.REPORT
        if should_retry and self._group.has_passed(last.at + RETRY_FAILED_AFTER):
            return OwedPage(recipient, "fallback" if step.is_fallback else "problem", step.due_at)
        return None

    def _build_missing_page(self, recipient: Recipient) -> OwedPage:
        name, step, timeline = recipient.destination.name, recipient.step, self._problem.timeline
        takes_step = not self._has_had_step(name, step) or self._need is not Need.RESPONSE
        number = step.number if takes_step else 0
        known = [sent for sent in self._pages if sent.destination == name and sent.is_current]
        if known and not number and not known[-1].page.has_failed and (gap := known[-1].gap):
            due_at = timeline.worsened_at if gap == "worse" else timeline.returned_at + RECOVERY_TIME
            return OwedPage(recipient, gap, due_at)
        if step.is_fallback:
            return OwedPage(recipient, "fallback", step.due_at)
        if self._is_new_on_call(recipient):
            return OwedPage(recipient, "handover", step.due_at, number)
        return OwedPage(recipient, "escalation" if number else "problem", step.due_at, number)

    def _is_unaware_of_failure(self, name: str) -> bool:
        """A chat room that got the page beside a person must still learn, as the fallback, that the person did not."""
        addresses = [address for step in self._rule.steps for address in step.to]
        audience = self._directory.audience(addresses, self._problem.owners, self._group.now)
        if self._need is Need.REPORT or name not in audience.destinations or name in audience.counting:
            return False
        pages = (
            sent for sent in self._pages if sent.destination == name and (sent.is_current or self._is_enough(sent))
        )
        return not any(sent.page.entry.occasion == "fallback" for sent in pages)

    def _is_new_on_call(self, recipient: Recipient) -> bool:
        destination, step = recipient.destination, recipient.step
        paged_at = self._find_paged_at(step) if destination.via_rota else None
        own = [sent for sent in self._pages if sent.claim and sent.step == step.number]
        if paged_at is None or any(sent.page.entry.contact == destination.contact for sent in self._pages):
            return False
        addresses, owners = self._rule.steps[step.number].to, self._problem.owners
        # An edit of a rota also changes who it says was on call earlier.
        has_relieved = any(
            sent.page.entry.via_rota and sent.destination not in step.audience.destinations for sent in own[:1]
        )
        return (
            has_relieved or destination.name not in self._directory.audience(addresses, owners, paged_at).destinations
        )

    def _find_reminder_time(self, last: ProblemPage) -> float | None:
        rule, directory, name = self._rule, self._directory, last.destination
        repeat = rule.repeat
        if self._problem.alert_state == _CRITICAL and rule.reminds_by_default and directory.applies_defaults:
            # A ticket is still open, and should not get a comment every hour unless the rule asks for that.
            is_ticket = name in directory.tracking and name not in directory.pagers
            repeat = None if is_ticket else DEFAULT_REPEAT
        # A reminder would only queue up behind a page that is still being retried.
        if repeat is None or last.page.is_pending or self._problem.is_after_hours(self._group.now):
            return None
        # Reminders count from the last step, so that everybody gets them together.
        steps = (sent.at for sent in self._pages if sent.claim and sent.page.entry.occasion == "escalation")
        return max([last.at, self._start, *steps]) + repeat


def _list_counting_steps(steps: Sequence[DueStep]) -> list[DueStep]:
    """Once a step has named people, one with only a chat room reaches nobody."""
    standing = max(step.audience.standing for step in steps if not step.is_fallback)
    return [step for step in steps if step.audience.standing >= standing]


def is_report_of(problem: Problem, sent: ProblemPage) -> bool:
    """Whether a message was sent after a problem had ended."""
    return sent.page.entry.kind == "past" or sent.at >= problem.timeline.break_at
