"""Finds the pages that name or count a problem, and decides whether each still covers it."""

from collections.abc import Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Literal, NamedTuple

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.notifications.paging.group import CauseLink, Group
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Claim, LogEntry, Mention, Page
from canopsis.core.notifications.paging.problems import Problem, filter_owners
from canopsis.core.status import WEIGHTS

COVERS_JOINERS_FOR = 600.0
"""A page about a cause also covers the followers that join within this many seconds."""

Gap = Literal["problem", "worse", "stayed_down"]
"""Why a page does not cover a problem: its reader does not know of the problem, or not that it is this bad."""


class ProblemPage(NamedTuple):
    """A page, or a report of a past problem, that names or counts a problem.

    Attributes:
        claim: Set if it is a page of the problem's own rule and team, since the escalation last began.
        gap: None if it covers the problem.
        counts: Whether its delivery means that somebody was reached for the problem's rule and team.
    """

    page: Page
    claim: Claim | None
    gap: Gap | None
    counts: bool

    @property
    def at(self) -> float:
        return self.page.entry.at

    @property
    def destination(self) -> str:
        return self.page.entry.destination

    @property
    def step(self) -> int:
        return 0 if self.claim is None else self.claim.step

    @property
    def is_current(self) -> bool:
        """Whether its reader still knows of the problem."""
        return self.gap != "problem"


def list_pages(problem: Problem, group: Group) -> list[ProblemPage]:
    """Return the pages about a problem, the oldest first, whichever rule sent them."""
    if problem.request is not None:
        # No other page stands in for one by hand, because that carries the operator's note.
        about_alarm = group.log.pages_about(problem.member.history.id)
        own = ((page, find_own_claim(problem, page.entry.claims, group)) for page in about_alarm)
        return [ProblemPage(page, claim, None, claim.counts) for page, claim in own if claim]

    pages = []
    for page, shown in (*_list_naming(problem, group), *_list_counting(problem, group)):
        entry = page.entry
        if claim := find_own_claim(problem, entry.claims, group):
            counts = claim.counts
        elif entry.destination == OWN_NOTIFIER:
            continue
        else:
            first_step = group.directory.audience(problem.rule.rule.to, problem.owners, entry.at)
            counts = entry.destination in first_step.counting
        is_of_this_escalation = entry.kind == "page" and entry.at >= problem.restarted_at
        gap = find_gap(page, shown, problem, group)
        pages.append(ProblemPage(page, claim if is_of_this_escalation else None, gap, counts))
    return sorted(pages, key=attrgetter("at")) if problem.links else pages


def find_gap(page: Page, shown: Mention | None, problem: Problem, group: Group) -> Gap | None:
    """Return why a page does not cover a problem, or None if it does.

    ``shown`` has the state and the priority that the page gave. It is None if the page is about a former cause.
    """
    entry, rule = page.entry, problem.rule.act
    if shown is None or not shown.state or entry.kind != "page":
        return "problem"
    is_about_cause = problem.link is not None and entry.history == problem.link.cause.history.id
    covers_joiners = is_about_cause and not any(period.mute.reason == "pending" for period in problem.mutes)
    is_about_earlier_start = entry.at < problem.renewed_at - (COVERS_JOINERS_FOR if covers_joiners else 0.0)
    was_resolved = page.is_outdated or problem.member.alarm.entity_id in page.ended
    if is_about_earlier_start or was_resolved or entry.at < problem.restarted_at:
        return "problem"
    if rule.rule.notifier:
        return None  # It sends each change by itself.
    if rule.reports_worse and _is_worse(problem, than=shown):
        return "worse"
    return "stayed_down" if _has_stayed_down(problem, entry.at, group) else None


def _is_worse(problem: Problem, *, than: Mention) -> bool:
    is_more_urgent = 0 < than.urgency < problem.timeline.latest.urgency
    return is_more_urgent or WEIGHTS[problem.alert_state] > WEIGHTS[than.state]


def _has_stayed_down(problem: Problem, paged_at: float, group: Group) -> bool:
    """Whether an alert that kept recovering since a page has now failed for five minutes without a break."""
    timeline, member = problem.timeline, problem.member
    if not timeline.is_failing or not timeline.failures or timeline.failures[-1].start <= paged_at:
        return False
    has_new_alarm = max(paged_at, timeline.began_at) < member.history.reopened_at
    # An alert with a key is a new one after each recovery, also if its alarm has stayed open meanwhile.
    is_new_alert = bool(problem.alert_id) and timeline.is_back_from_ok
    is_unstable = has_new_alarm or is_new_alert or (member.phase.is_flapping and problem.cause is None)
    if not is_unstable or problem.is_after_hours(group.now):
        return False
    return group.has_passed(timeline.failures[-1].start + RECOVERY_TIME)


def _list_naming(problem: Problem, group: Group) -> Iterator[tuple[Page, Mention]]:
    entity_id, timeline = problem.member.alarm.entity_id, problem.timeline
    for page in group.log.pages_mentioning(entity_id):
        entry = page.entry
        is_in_time = timeline.began_at <= entry.at and (entry.at < timeline.ends_at or entry.kind == "past")
        if is_in_time and (mention := entry.mentions.get(entity_id, {}).get(problem.alert_id)):
            yield page, mention


def _list_counting(problem: Problem, group: Group) -> Iterator[tuple[Page, Mention | None]]:
    """Yield the pages about each cause that were sent while the problem followed it, or shortly before it joined."""
    for link in problem.links:
        since, is_present = _find_covered_since(problem, link), link is problem.link
        # A problem that left a cause before it was due begins its own escalation.
        for page in group.log.pages_about(link.cause.history.id) if is_present or problem.due_at <= link.end else ():
            entry = page.entry
            is_after_end = is_present and entry.at >= problem.timeline.break_at
            if since <= entry.at <= link.end or is_after_end:
                yield page, Mention(entry.group_state, entry.urgency) if is_present else None


def _find_covered_since(problem: Problem, link: CauseLink) -> float:
    joined_at = max(link.start, problem.timeline.began_at)
    # The recipients of a cause that somebody has muted believe that they have seen everything.
    marks = (mute for _, _, mute in link.cause.mute_periods if mute.reason not in ("maintenance", "pending"))
    return max([joined_at - COVERS_JOINERS_FOR, *(mark.at for mark in marks if mark.at < joined_at)])


def find_own_claim(problem: Problem, claims: Sequence[Claim], group: Group) -> Claim | None:
    """Return the claim of a message that is for the problem's rule and team, even if the rule has been renamed."""
    rule = problem.rule.act
    for claim in claims:
        if claim.rule != problem.rule_id and (problem.request is not None or claim.signature != rule.signature):
            continue
        # An escalation keeps its step when the alarm gets another team, owner or assignee.
        earlier_owners = (filter_owners(owners, rule, group.directory) for owners in problem.timeline.owners)
        if claim.owners == problem.owners or claim.owners in earlier_owners or problem.request is not None:
            return claim
    return None


def list_reached(problem: Problem, pages: Iterable[ProblemPage]) -> list[LogEntry]:
    """Return the messages that have reached somebody about a problem, even if they no longer cover it."""
    since = problem.renewed_at - (COVERS_JOINERS_FOR if problem.links else 0.0)
    return [sent.page.entry for sent in pages if sent.counts and sent.at >= since and sent.page.is_delivered]
