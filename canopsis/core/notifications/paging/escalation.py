"""Takes some problems through the steps of their rule.

An escalation does not react to events. It compares who should know of the problems now with who has a page about
them, and owes one to those who are missing. Handovers, overrides, edits and restarts thus need no special handling.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, IntEnum, auto
from functools import cached_property

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.group import Group
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Claim, LogEntry, Page
from canopsis.core.notifications.paging.problems import COVERS_JOINERS_FOR, DUPLICATE_WINDOW, Cover, Problem
from canopsis.core.notifications.recipients.directory import Audience, Destination, Standing, is_ladder
from canopsis.core.notifications.recipients.receiver import PAGER_NOTIFIERS
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_REPEAT, Mode
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import STATES, WEIGHTS

DELIVERY_TIMEOUT = 180.0
"""Seconds after which an undelivered page counts as reaching nobody. The outbox goes on retrying it."""

MIN_DELIVERY_WAIT = 15.0
"""Seconds that a page may always take, even after the sender was down or the problem has used up its waits."""

RETRY_FAILED_AFTER = 900.0
"""Seconds between new pages to a destination whose delivery failed, while nobody else has been reached."""

SUMMARY_INTERVAL = 300.0
"""Seconds between two pages to one destination about alerts that have joined the same subject."""

MAX_SUMMARY_WAIT = 540.0
"""A summary comes early once an alert has been due for this long. That leaves a minute of the guaranteed ten."""

_CRITICAL = STATES.index("critical")


class Goal(Enum):
    RESPONSE = auto()
    """The problems are active. Steps and reminders follow until somebody acknowledges."""

    SINGLE_PAGE = auto()
    """Somebody else has muted the problems, so one delivered page is enough."""

    REPORT = auto()
    """The problems ended before anybody was reached, so one delivered report is enough."""


class Reach(IntEnum):
    NOBODY = 0
    IN_FLIGHT = 1
    REACHED = 2


@dataclass(slots=True)
class OwedPage:
    """A page that a destination lacks, or the further ``channels`` of a page that a person has on their ladder."""

    destination: Destination
    occasion: Occasion
    people: Sequence[str] = ()
    new: list[Problem] = field(default_factory=list)
    continues: Page | None = None
    channels: Sequence[str] = ()


class Escalation:
    """The problems with the same subject, rule and owners.

    ``paused`` are those that are in a short break. They are not paged, but the others go on from their step.

    Attributes:
        owed: What is owed now, by destination.
        responsible: The destinations of the steps so far, and of the fallback if it is needed.
        fallback: Those of them that only the fallback names.
        counting: Those of ``responsible`` whose deliveries count. A chat room beside a person does not.
        obstacles: Why responsible people have not been reached.
        names_people: Whether one of the steps so far names people or pagers.
    """

    def __init__(self, problems: Sequence[Problem], goal: Goal, group: Group, paused: Iterable[Problem] = ()) -> None:
        first = problems[0]
        self.problems, self.goal, self.subject, self.owners = problems, goal, first.subject, first.owners
        self.rule, self.rule_id, self.request = first.rule.act, first.rule_id, first.request
        self.owed: dict[str, OwedPage] = {}
        self.responsible: dict[str, Destination] = {}
        self.fallback: set[str] = set()
        self.counting: set[str] = set()
        self.obstacles: list[Verdict] = []
        self.names_people = False
        self._group, self._now = group, group.now
        self._standing = Standing.CHAT_OR_TICKET
        self._postponed: set[str] = set()
        """The destinations that will learn of a problem from their next summary."""
        self._off_call: set[str] = set()
        """After the rule's hours, those whose shift has ended. Their pages still count, but they get no more."""

        newest_at = max(max(problem.timeline.renewed_at, problem.timeline.worsened_at) for problem in problems)
        self.directory = group.directory.for_problem(newest_at)
        self._state = max((problem.alert_state for problem in problems), key=WEIGHTS.__getitem__)
        hours = first.hours if goal is not Goal.REPORT else None
        self._hours_end = hours.stop if hours is not None and hours.stop <= self._now else None
        """Set once the rule's hours have ended. Only the remaining steps and the fallback follow then."""

        self._covers = {problem: self._index_covers(problem) for problem in problems}
        self._step_times: dict[int, float] = {}
        for problem in (*problems, *paused):
            for claim in self._list_claims(problem):
                self._step_times[claim.step] = min(claim.step_at, self._step_times.get(claim.step, claim.step_at))
        self.logged_step = max(self._step_times, default=-1)
        self.step = min(max(self.logged_step, 0), len(self.rule.steps) - 1)
        self.step_at = self._step_times.get(self.logged_step, self._now)

    @property
    def covered_problems(self) -> Collection[Problem]:
        return self._covers.keys()

    @property
    def owes_new_page(self) -> bool:
        return any(page.new for page in self.owed.values())

    @property
    def has_unlogged_step(self) -> bool:
        """Whether the log lacks the present step, or has it only in the pages about a former cause.

        An alarm that keeps changing soon drops its former causes from its history, and would lose the step with them.
        """
        if self.goal is not Goal.RESPONSE:
            return False
        have_left = (problem for problem in self.problems if problem.stays and problem.stay is None)
        return self.step > self.logged_step or any(not problem.was_paged_by_name for problem in have_left)

    @property
    def must_reach_person(self) -> bool:
        return self.names_people or self.rule.rule.notifier in PAGER_NOTIFIERS

    @property
    def next_step_at(self) -> float | None:
        if self.goal is not Goal.RESPONSE or self.step + 1 >= len(self.rule.steps):
            return None
        return self.step_at + self.rule.steps[self.step + 1].delay

    def advance(self) -> None:
        """Find the pages that the rule's own steps owe now."""
        if self.rule.mode is Mode.EVERY_CHANGE:
            self._watch_own_notifier()
            return
        audiences = [self._page_step(step) for step in range(self.step + 1)]
        if self.logged_step < 0 and not self.owed and not self._postponed:
            # Another rule has just paged the same people, so the next step counts from that page.
            times = (cover.page.entry.at for cover in self._list_covers(audiences[0].destinations))
            self.step_at = min(self._now, max([self._ready_at, *times]))
        elif self.logged_step < 0 and self._had_nobody_to_page():
            self.step_at = self._ready_at
        while self.step + 1 < len(self.rule.steps) and self._should_escalate(audiences[-1]):
            self.step, self.step_at = self.step + 1, self._now
            audiences.append(self._page_step(self.step))

        self._standing = max(audience.standing for audience in audiences)
        self.names_people = self.request is not None or any(
            audience.names_people and not audience.lacks_team for audience in audiences
        )
        for audience in audiences:
            if audience.standing >= self._standing:
                self.counting.update(audience.counting)

    def page_fallback(self, problems: Sequence[Problem]) -> None:
        """Page the site's fallback for the problems that have reached nobody, and retry the failed destinations."""
        own = dict(self.responsible)
        pages = (cover.page.entry for covers in self._covers.values() for each in covers.values() for cover in each)
        at = self._find_shift_time(min((page.at for page in pages if page.occasion == "fallback"), default=self._now))
        for addresses in self.directory.fallback_tiers(at, self._list_entities(problems), self.owners):
            audience = self._resolve(addresses, at)
            if addresses == self.directory.fallback:
                # A gap in some other team's rota is not why this alarm reached nobody.
                self._note_obstacles(audience.missing)
            for name, destination in audience.destinations.items():
                # A chat room that got the page beside a person must still learn that the person did not.
                was_bystander = name in own and name not in self.counting and self.goal is not Goal.REPORT
                if was_bystander and not self._has_paged_as_fallback(name, problems):
                    self._owe(OwedPage(destination, "fallback", audience.people))
                self._page(destination, audience, problems, step=0, first_occasion="fallback")
            if audience.standing >= (Standing.PERSON if self.must_reach_person else self._standing):
                self.counting.update(audience.counting)
            if all(self.find_reach(problem, audience.counting) for problem in problems):
                break
        if self.goal is not Goal.REPORT and self._hours_end is None:
            self._retry_failed([problem for problem in problems if self.find_reach(problem) is not Reach.REACHED])

    def _list_entities(self, problems: Sequence[Problem]) -> set[str]:
        """Return the entities of some problems, if a person's scope can depend on them."""
        if not self.directory.defaults.scopes:
            return set()
        return {alarm.entity_id for problem in problems for alarm in problem.member.alarms}

    def _has_paged_as_fallback(self, name: str, problems: Sequence[Problem]) -> bool:
        pages = [cover.page for cover in self._list_covers([name])]
        pages += self._list_pages_about_subject(name, problems)
        return any(page.entry.occasion == "fallback" for page in pages)

    def remind_fallback(self, problems: Sequence[Problem]) -> None:
        """Follow up with those of the fallback who know of problems that only another rule has brought to anybody."""
        if self.goal is Goal.RESPONSE:
            addresses = self.directory.fallback_addresses(self._now, self._list_entities(problems), self.owners)
            audience = self._resolve(addresses, self._now)
            for name, destination in audience.destinations.items():
                if known := [problem for problem in problems if name in self._covers[problem]]:
                    self._page(destination, audience, known, step=0, first_occasion="fallback")

    def find_reach(self, problem: Problem, names: Collection[str] | None = None, step: int = 0) -> Reach:
        """Return whether a page about a problem, for ``step`` or a later one, has reached one of some destinations."""
        reach = Reach.NOBODY
        for name in self.counting if names is None else names:
            covers = self._covers[problem].get(name, ())
            sufficient = [cover for cover in covers if self._is_sufficient(cover, problem, step)]
            if any(cover.page.is_delivered for cover in sufficient):
                return Reach.REACHED
            is_on_its_way = name in self.owed or name in self._postponed or any(c.page.is_pending for c in sufficient)
            if is_on_its_way and not self._has_timed_out(covers):
                reach = Reach.IN_FLIGHT
        return reach

    def find_reach_for(self, problem: Problem, other: Problem) -> Reach:
        """Return the reach of a problem, by the pages that would also do for the same alert under another rule."""
        reach = self.find_reach(problem)
        if reach is not Reach.REACHED:
            return reach
        # A rule sends no handover after its hours, so its page to a shift that has ended cannot serve the other rule.
        covers = (cover for name in self.counting - self._off_call for cover in self._covers[problem].get(name, ()))
        since = (cover for cover in covers if cover.page.entry.at >= other.timeline.began_at - DUPLICATE_WINDOW)
        needs_state = self.goal is Goal.RESPONSE and other.rule.act.reports_worse
        suitable = [cover for cover in since if cover.is_severe or not needs_state]
        if any(cover.page.is_delivered for cover in suitable):
            return Reach.REACHED
        is_on_its_way = any(cover.page.is_pending for cover in suitable) or not self.counting.isdisjoint(self.owed)
        return Reach.IN_FLIGHT if is_on_its_way and not self._has_timed_out(suitable) else Reach.NOBODY

    def list_attempts(self, problem: Problem) -> list[Page]:
        """Return the pages about a problem to the destinations that count."""
        covers = (cover for name in self.counting for cover in self._covers[problem].get(name, ()))
        return [cover.page for cover in covers if self._is_sufficient(cover, problem, 0)]

    def awaits_summary(self, problem: Problem) -> bool:
        return any(name not in self._covers[problem] for name in self._postponed & self.counting)

    def find_ladder_start(self, name: str) -> float:
        """Return when a person was first paged about the subject, or about a cause that its problems have outlasted."""
        starts = [self._now]
        for problem in self.problems if self.request is None else ():
            cause = problem.former_cause and problem.former_cause.history.id
            for cover in problem.covers:
                entry = cover.page.entry
                is_same = (cover.is_current and entry.subject == self.subject) or (
                    cover.claim and entry.history == cause
                )
                if entry.destination == name and is_same:
                    starts.append(entry.ladder_at or self._now)
        return min(starts)

    # Steps

    def _page_step(self, step: int) -> Audience:
        taken_at = min((at for later, at in self._step_times.items() if later >= step), default=self._now)
        audience = self._resolve(self.rule.steps[step].to, self._find_shift_time(taken_at))
        self._note_obstacles(audience.missing)
        for destination in audience.destinations.values():
            first_occasion: Occasion = "escalation" if step else "problem"
            if step <= self.logged_step:
                first_occasion = "handover" if self._is_new_on_call(destination, step, taken_at) else "problem"
            self._page(destination, audience, self.problems, step=step, first_occasion=first_occasion)
        return audience

    @cached_property
    def _ready_at(self) -> float:
        return min(problem.ready_at for problem in self.problems)

    def _had_nobody_to_page(self) -> bool:
        """Whether nobody lacked the first step's page when it fell due. A wait must then not delay the next step."""
        if self.goal is not Goal.RESPONSE or self._ready_at >= self._now:
            return False
        covers = (
            cover
            for problem in self.problems
            for cover in problem.covers
            if problem.member.stays or cover.page.entry.at >= problem.restarted_at
        )
        paged = {cover.page.entry.destination for cover in covers if cover.page.entry.at <= self._ready_at}
        paged.update(entry.destination for entry in self._list_updates() if entry.at <= self._ready_at)
        return paged.issuperset(self.directory.audience(self.rule.rule.to, self.owners, self._ready_at).destinations)

    def _list_updates(self) -> Iterator[LogEntry]:
        """Yield the messages that tell of the problems without a page: handovers, and any news of their causes."""
        log = self._group.log
        for problem in self.problems:
            yield from (entry for entry in log.entries_about(problem.member.history.id) if entry.occasion == "handover")
            for stay in problem.stays:
                since = stay.start - COVERS_JOINERS_FOR
                yield from (entry for entry in log.entries_about(stay.cause.history.id) if since <= entry.at)

    def _should_escalate(self, current: Audience) -> bool:
        if not all(self.find_reach(problem, current.counting, self.step) for problem in self.problems):
            return True
        next_step_at = self.next_step_at
        return next_step_at is not None and (self._is_requested() or self._group.has_passed(next_step_at))

    def _is_requested(self) -> bool:
        """Whether an operator has asked for the next step."""
        members = {problem.cause or problem.member for problem in self.problems if self.request is None}
        requests = (happening for member in members for happening in member.history.happenings if happening.request)
        return any(
            happening.request is not None
            and happening.request.kind == "escalate"
            and self.step_at < happening.at
            and set(self.rule.steps[self.step + 1].to).issubset(happening.request.to)
            for happening in requests
        )

    def _find_shift_time(self, taken_at: float) -> float:
        """Return the time whose shift gets a step's pages. After the rule's hours, there are no more handovers."""
        return self._now if self._hours_end is None else max(self._hours_end - 0.001, taken_at)

    def _resolve(self, addresses: Sequence[str], at: float) -> Audience:
        audience = self.directory.audience(addresses, self.owners, at)
        self._group.wake_by(audience.valid_until)
        if self._hours_end is not None:
            # Somebody whose shift in one step has ended can be on call for the next.
            present = self.directory.audience(addresses, self.owners, self._now).destinations
            self._off_call = (self._off_call | audience.destinations.keys()) - present.keys()
        return audience

    def _is_new_on_call(self, destination: Destination, step: int, taken_at: float) -> bool:
        """Whether a destination has taken over since a step was taken. It may also just have waited for a summary."""
        if not destination.via_rota:
            return False
        earlier = [cover.page.entry for problem in self.problems for cover in problem.covers if cover.claim]
        if any(entry.contact == destination.contact for entry in earlier):
            return False
        was_on_call = self.directory.audience(self.rule.steps[step].to, self.owners, taken_at).destinations
        has_other_recipient = any(entry.via_rota for entry in earlier)
        return has_other_recipient or destination.name not in was_on_call

    def _watch_own_notifier(self) -> None:
        """A rule with a notifier has queued its message with the alarm's change. Only its result is left to watch."""
        self.counting.add(OWN_NOTIFIER)
        self._note_delivery(OWN_NOTIFIER, label=f"the notifier {self.rule.rule.notifier}")
        target = self.rule.private_receiver
        if target is not None and target.is_of_unknown_kind and not self.rule.rule.is_feed:
            self._standing = Standing.UNKNOWN_KIND if self.directory.applies_defaults else self._standing

    # One destination

    def _page(
        self,
        destination: Destination,
        audience: Audience,
        problems: Sequence[Problem],
        *,
        step: int,
        first_occasion: Occasion,
    ) -> None:
        name = destination.name
        if is_ladder(name) and not ladders.has_channels(destination.contact, self._state, self._group):
            self._note_obstacles([Verdict("unknown", destination.label)])
            return
        # A destination that any step names directly stays subscribed after its shift.
        if name not in self.responsible and first_occasion == "fallback":
            self.fallback.add(name)
        if name not in self.responsible or not destination.via_rota:
            self.responsible[name] = destination
        self._note_delivery(name, label=name)

        new = [problem for problem in problems if name not in self._covers[problem]]
        known = [problem for problem in problems if name in self._covers[problem]]
        occasion = self._find_first_occasion(name, new, first_occasion, knows_others=bool(known)) if new else None
        if known and self.goal is Goal.RESPONSE:
            repeat = self._find_repeat_occasion(name, known, step)
            # Naming what is new comes before a reminder, but after any other reason.
            if occasion is None or repeat not in (None, "reminder"):
                occasion = repeat
        if occasion is not None:
            self._owe(OwedPage(destination, occasion, audience.people, new))
        elif known and is_ladder(name) and name not in self.owed:
            self._climb_ladder(destination, audience)

    def _owe(self, page: OwedPage) -> None:
        if page.destination.name in self._off_call:
            return
        earlier = self.owed.get(page.destination.name)
        if earlier is None or earlier.continues or page.occasion == "fallback":
            self.owed[page.destination.name] = page

    def _find_first_occasion(
        self, name: str, new: Sequence[Problem], occasion: Occasion, *, knows_others: bool
    ) -> Occasion | None:
        """Return why to page a destination about problems that it does not know of, or None if they can wait."""
        earlier = self._list_pages_about_subject(name, new)
        fallbacks = (claim for page in earlier if page.entry.occasion == "fallback" for claim in page.entry.claims)
        is_first_fallback = occasion == "fallback" and all(claim.rule != self.rule_id for claim in fallbacks)
        is_handover = occasion == "handover" and any(problem.was_paged_by_name for problem in new)
        if occasion == "escalation" or is_handover or is_first_fallback or not earlier or self.request is not None:
            return occasion
        last = earlier[-1].entry
        have_joined = all(self._has_joined_since(problem, name, last.at) for problem in new)
        if not have_joined:
            return occasion
        cause = new[0].cause
        is_worse = WEIGHTS[self._state] > WEIGHTS[self._find_last_state(earlier[-1])] and self.goal is Goal.RESPONSE
        if not is_worse and not self._group.has_passed(self._find_summary_time(earlier, new)):
            self._postponed.add(name)
            return None
        if occasion == "fallback" and not knows_others:
            return occasion
        return "new_alerts" if cause is None else "new_followers"

    def _list_pages_about_subject(self, name: str, new: Sequence[Problem]) -> list[Page]:
        """Return the pages that a summary of some problems would follow."""
        heads = [problem.cause or problem.member for problem in new]
        # The first of a group of similar alerts may have been paged while it was still alone.
        history_ids = {head.history.id for head in heads}.union(self._group.similar_histories.get(self.subject, ()))
        # Alarms that only have a former cause in common are no summary of each other.
        subject = self.subject if self.goal is Goal.REPORT or heads[0].similar else None
        return [
            page
            for page in self._group.log.pages_to(name)
            if page.entry.subject == subject or page.entry.history in history_ids
            if (page.is_delivered or page.is_pending) and not page.is_outdated
            if page.entry.kind == "page" or self.goal is Goal.REPORT
            if page.entry.rule != BY_HAND
        ]

    def _has_joined_since(self, problem: Problem, name: str, paged_at: float) -> bool:
        """Whether a problem is new to a destination, as opposed to one whose mute has ended or that has come back."""
        timeline = problem.timeline
        is_alone = self.subject == problem.member.history.id and len(problem.member.history.alerts) == 1
        # A page about other alerts can have listed it before it was due.
        since = timeline.renewed_at if is_alone else max(timeline.renewed_at, problem.due_at - DUPLICATE_WINDOW)
        if timeline.failures and self.subject in self._group.similar_histories:
            since = max(since, timeline.failures[-1].start)  # A similar alert that comes back joins its group again.
        entries = (cover.page.entry for cover in problem.covers if cover.page.entry.destination == name)
        if any(entry.at >= since and entry.kind == "page" for entry in entries):
            return False
        # An alarm's only alert that fails again has not joined anything.
        return not is_alone or timeline.began_at <= paged_at

    def _find_last_state(self, page: Page) -> int:
        """Return the state that a page's destination believes its subject to have."""
        entry = page.entry
        if self.subject in self._group.similar_histories:
            return entry.group_state  # An update about one similar alert says nothing about the others.
        last = [entry, *self._group.log.find_thread(entry.history, entry.destination)][-1]
        return last.group_state

    def _find_summary_time(self, earlier: Sequence[Page], new: Sequence[Problem]) -> float:
        """Return when to name some problems that have joined: five minutes after the last summary, or now if none.

        For similar alerts, the first page counts as a summary too.
        """
        head = new[0].cause or new[0].member
        ready_at = min(max(problem.ready_at, problem.timeline.returned_at) for problem in new)
        if self.goal is not Goal.REPORT:
            # Other pages, such as reminders, would have named a similar alert that had joined before them.
            waits_after_any = self.subject == head.similar
            earlier = [page for page in earlier if self._delays_summary(page.entry, ready_at, waits_after_any)]
        if not earlier:
            return self._now
        last_at = earlier[-1].entry.at
        # Many alerts can have used up their time, and must not get a page each.
        return min(last_at + SUMMARY_INTERVAL, max(ready_at + MAX_SUMMARY_WAIT, last_at + DUPLICATE_WINDOW))

    def _delays_summary(self, entry: LogEntry, ready_at: float, waits_after_any: bool) -> bool:
        is_summary = entry.occasion in ("new_alerts", "new_followers")
        if entry.at <= ready_at:
            return is_summary or waits_after_any
        # This message was sent after the problems fell due, but did not name them. If another rule sent it, the
        # problems need not wait for the next summary.
        return is_summary and entry.rule == self.rule_id

    def _find_repeat_occasion(self, name: str, known: Sequence[Problem], step: int) -> Occasion | None:
        """Return why to page a destination again about problems that it knows of, or None."""
        covers = {problem: self._covers[problem][name] for problem in known}
        if step and any(all(_find_step(cover) < step for cover in its) for its in covers.values()):
            return "escalation"
        for problem, its in covers.items():
            # One page must both belong to this step and show the present state. Otherwise ``find_reach`` reports
            # that nobody was reached, and the next step is paged too early.
            if not any(self._shows_state(cover, problem) for cover in its if _find_step(cover) >= step):
                return "worse"
        last_pages = {problem: its[-1].page for problem, its in covers.items()}
        if any(self._has_stayed_down(problem, page) for problem, page in last_pages.items()):
            return "stayed_down"
        return "reminder" if self._hours_end is None and self._is_reminder_due(name, last_pages) else None

    def _has_stayed_down(self, problem: Problem, last_page: Page) -> bool:
        """Whether an alert that kept recovering since its last page has now failed for five minutes without a break."""
        timeline, member = problem.timeline, problem.member
        if self.request is not None or self._hours_end is not None or not timeline.failures:
            return False
        since = timeline.failures[-1].start
        has_new_alarm = (
            last_page.entry.at < member.history.reopened_at and timeline.began_at < member.history.reopened_at
        )
        # An alert with a key is a new one after each recovery, also if its alarm has stayed open meanwhile.
        is_new_alert = bool(problem.alert_id) and timeline.is_back_from_ok
        if not (has_new_alarm or is_new_alert or (member.phase.is_flapping and problem.cause is None)):
            return False
        return last_page.entry.at < since and self._group.has_passed(since + RECOVERY_TIME)

    def _is_reminder_due(self, name: str, last_pages: Mapping[Problem, Page]) -> bool:
        repeat = self.rule.repeat
        if self._state == _CRITICAL and self.rule.reminds_by_default and self.directory.applies_defaults:
            # A ticket is still open, and should not get a comment every hour unless the rule asks for that.
            is_ticket = name in self.directory.tracking and name not in self.directory.pagers
            repeat = None if is_ticket else DEFAULT_REPEAT
        if repeat is None:
            return False
        # A reminder would only queue up behind a page that is still being retried.
        if max(last_pages.values(), key=lambda page: page.entry.at).is_pending:
            return False
        # A page that names only some of the problems does not postpone the reminder of the others.
        oldest_at = min(max(page.entry.at, _find_last_step_time(problem)) for problem, page in last_pages.items())
        # The reminder about the followers of a cause that was briefly OK is also that of the cause.
        reminders = (page.entry for page in self._group.log.pages_to(name) if page.entry.occasion == "reminder")
        in_break = (entry.at for entry in reminders if entry.history == self.subject and not entry.state)
        return self._group.has_passed(max([oldest_at, *in_break]) + repeat)

    def _climb_ladder(self, destination: Destination, audience: Audience) -> None:
        covers = self._list_covers([destination.name])
        own = [cover for cover in covers if cover.page.entry.subject == self.subject]
        page = max((cover.page for cover in own or covers), key=lambda page: page.entry.at)
        needs_more = not page.is_delivered or (self.goal is Goal.RESPONSE and self._group.has_passed(self._ready_at))
        if needs_more and (channels := ladders.choose_next_channels(page, self._group)):
            self._owe(OwedPage(destination, page.entry.occasion, audience.people, continues=page, channels=channels))

    def _retry_failed(self, problems: Sequence[Problem]) -> None:
        """Page again the destinations whose delivery failed a while ago. The fault may have been fixed since."""
        for name, destination in self.responsible.items():
            last_pages = (covers[-1].page for problem in problems if (covers := self._covers[problem].get(name)))
            failed = [page for page in last_pages if page.has_failed]
            if failed and self._group.has_passed(max(page.entry.at for page in failed) + RETRY_FAILED_AFTER):
                self._owe(OwedPage(destination, "fallback" if failed[-1].entry.occasion == "fallback" else "problem"))

    # What was sent

    def _index_covers(self, problem: Problem) -> dict[str, list[Cover]]:
        """Return the pages that count for this escalation's goal by destination, the oldest first."""
        by_destination: dict[str, list[Cover]] = {}
        for cover in sorted(problem.covers, key=lambda cover: cover.page.entry.at):
            entry = cover.page.entry
            if self.goal is Goal.RESPONSE:
                counts = cover.is_current
            elif self.goal is Goal.SINGLE_PAGE:
                counts = entry.kind == "page"
            else:
                # A page that is still queued for the alarm's other problems will name this one too.
                has_others = problem.member.phase.is_failing or (problem.cause or problem.member).phase.is_failing
                is_on_its_way = cover.page.is_pending and has_others
                counts = problem.was_delivered_by(cover) or is_on_its_way or is_report_of(problem, cover)
            is_of_other_notifier = entry.destination == OWN_NOTIFIER and entry.rule != self.rule_id
            if counts and not is_of_other_notifier:
                by_destination.setdefault(entry.destination, []).append(cover)
        return by_destination

    def _list_claims(self, problem: Problem) -> Iterable[Claim]:
        """Return how far the problem has escalated. One page or one report always starts with the first step."""
        return (cover.claim for cover in problem.covers if cover.claim) if self.goal is Goal.RESPONSE else ()

    def _list_covers(self, names: Iterable[str]) -> list[Cover]:
        return [cover for name in names for covers in self._covers.values() for cover in covers.get(name, ())]

    def _is_sufficient(self, cover: Cover, problem: Problem, step: int) -> bool:
        if self.goal is not Goal.RESPONSE or self.rule.mode is Mode.EVERY_CHANGE:
            return True
        is_recent = not self._has_stayed_down(problem, cover.page)
        return is_recent and self._shows_state(cover, problem) and _find_step(cover) >= step

    def _shows_state(self, cover: Cover, problem: Problem) -> bool:
        got_worse_after_hours = self._hours_end is not None and self._hours_end <= problem.timeline.worsened_at
        return cover.is_severe or not self.rule.reports_worse or got_worse_after_hours

    def _has_timed_out(self, covers: Sequence[Cover]) -> bool:
        """Whether the oldest undelivered page has waited too long. A newer one only queues up behind it."""
        pending = next((cover.page for cover in covers if cover.page.is_pending), None)
        if pending is None:
            return False
        deadline = max(pending.entry.at + DELIVERY_TIMEOUT, self._group.holds.sending_since + MIN_DELIVERY_WAIT)
        return self._group.has_passed(deadline)

    def _note_delivery(self, name: str, *, label: str) -> None:
        covers = max(self._covers.values(), key=lambda by_name: name in by_name).get(name)
        if covers and not (page := covers[-1].page).is_delivered:
            if not page.is_pending:
                self._note_obstacles([Verdict("failed", label)])
            elif self._has_timed_out(covers):
                self._note_obstacles([Verdict("delayed", label)])

    def _note_obstacles(self, verdicts: Iterable[Verdict]) -> None:
        self.obstacles += [verdict for verdict in verdicts if verdict not in self.obstacles]


def is_report_of(problem: Problem, cover: Cover) -> bool:
    """Whether a page was sent to say that a problem had ended."""
    entry = cover.page.entry
    return entry.kind == "past" or entry.at >= problem.timeline.break_at


def _find_step(cover: Cover) -> int:
    return 0 if cover.claim is None else cover.claim.step


def _find_last_step_time(problem: Problem) -> float:
    """Reminders count from the last step that paged somebody, so that everybody gets them together."""
    entries = (cover.page.entry for cover in problem.covers if cover.claim)
    return max((entry.at for entry in entries if entry.occasion == "escalation" and entry.destination), default=0.0)
