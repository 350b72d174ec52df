"""Finds a group's problems: when each is due, what mutes it, and which pages cover it."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.paging_history import NEVER, Happening, Mute
from canopsis.core.notifications.happenings import is_ack_removal
from canopsis.core.notifications.paging.group import Group, Member, Stay
from canopsis.core.notifications.paging.hours import find_last_hours
from canopsis.core.notifications.paging.log import Claim, Page
from canopsis.core.notifications.paging.timelines import MutePeriod, Timeline
from canopsis.core.notifications.recipients.directory import Destination, Directory
from canopsis.core.notifications.rule import ActiveRule, CompiledRule, Mode
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why.state_names import StateName
from canopsis.core.schedules.schedule import Period
from canopsis.core.status import WEIGHTS

COVERS_JOINERS_FOR = 600.0
"""A page about a cause also covers the alarms that join its group within this many seconds."""

DUPLICATE_WINDOW = 60.0
"""A page that was sent for something else covers a problem that falls due within this many seconds."""

INDEPENDENT_LEAD = 60.0
"""An alarm that was paged keeps its own escalation if it began this many seconds before its cause."""

HISTORY_AFTER = 86_400.0
"""A problem that ended this many seconds before its checks arrived is not reported."""

_OK = Verdict("ok")

EscalationKey = tuple[str, str, tuple[str, ...]]
"""What the problems of one escalation share: their subject, rule and owners."""


class Cover(NamedTuple):
    """A page that names a problem or its cause.

    Attributes:
        claim: Set if it was sent for the problem's own escalation, since that last started from the first step.
        is_current: Whether its recipient still knows of the problem. A mute or a resolution since then ends that.
        is_severe: Whether it shows the problem as bad as it is now.
        is_counting: Whether its delivery means that somebody was reached for the problem's rule and team.
    """

    page: Page
    claim: Claim | None
    is_current: bool
    is_severe: bool
    is_counting: bool


@dataclass(slots=True, eq=False)
class Problem:
    """The failure of one alert under one rule, for one team.

    Attributes:
        rule_id: The name of the rule in claims. Each page by hand has its own.
        owners: Those of its team, owner and assignee that decide the rule's recipients.
        subject: The problems with the same subject share their messages.
        stays: Its stays under the causes that explain it, the oldest first.
        stay: Its stay under the cause that it has now, or had when it ended.
        cause: The alarm that its pages are about, if that is not its own.
        former_cause: The cause that it has outlasted.
        listed_under: The cause that the alarm list shows for it, if it keeps its own escalation.
        due_at: When its failures add up to the rule's ``after``.
        ready_at: The same, or when its last mute ends or the rule's hours begin, if that is later.
        needed_at: Whoever has had a page about it since then needs no other. That is ``ready_at``, unless an edit has
            given it its rule: adding a rule does not page those again who already know.
        restarted_at: Earlier pages belong to an escalation that a mute or the end of the rule's hours has ended.
        hours: The rule's present or last hours, if the problem fell due before their end.
        mutes: Its own mutes, and those of its causes that cover it.
        past: If it should have paged and has ended, the state that it had and the seconds for which it failed.
        request: For a page by hand, what the operator asked for.
        state, verdict, mute, reached: The outcome, for ``canopsis why``.
    """

    member: Member
    timeline: Timeline
    rule: ActiveRule
    rule_id: str
    owners: tuple[str, ...]
    subject: str = ""
    stays: Sequence[Stay] = ()
    stay: Stay | None = None
    cause: Member | None = None
    former_cause: Member | None = None
    listed_under: Member | None = None
    due_at: float = NEVER
    ready_at: float = NEVER
    needed_at: float = NEVER
    restarted_at: float = 0.0
    hours: Period | None = None
    mutes: list[MutePeriod] = field(default_factory=list)
    covers: list[Cover] = field(default_factory=list)
    past: tuple[int, float] | None = None
    request: Happening | None = None
    state: StateName = "waiting"
    verdict: Verdict = _OK
    mute: Mute | None = None
    reached: tuple[Destination, ...] = ()

    @property
    def escalation_key(self) -> EscalationKey:
        return self.subject, self.rule_id, self.owners

    @property
    def alert_id(self) -> str:
        return self.member.history.alerts[self.timeline.alert].id

    @property
    def alert_state(self) -> int:
        return self.timeline.latest.state

    @property
    def matched_at(self) -> float:
        """The time of the edit that made its rule match its alarm, or 0."""
        return (self.member.history.matched_late or {}).get(self.rule_id, 0.0)

    @property
    def renewed_at(self) -> float:
        """When its alert last began. A new start after the rule's hours is ignored until those begin again."""
        is_after_hours = self.hours is not None and self.hours.stop <= self.timeline.renewed_at
        return self.timeline.began_at if is_after_hours else self.timeline.renewed_at

    @property
    def has_begun(self) -> bool:
        """Whether its escalation has taken a step."""
        return any(cover.claim for cover in self.covers)

    @property
    def was_paged_by_name(self) -> bool:
        """Whether its escalation has sent a page for this very alert."""
        for cover in self.covers:
            entry = cover.page.entry
            mention = entry.mentions.get(self.member.alarm.entity_id, {}).get(self.alert_id)
            if mention is not None and any(entry.claims[index] is cover.claim for index in mention.claims):
                return True
        return False

    def was_delivered_by(self, cover: Cover) -> bool:
        """A page about an earlier start of the alert does not count. One about its cause can."""
        return cover.page.is_delivered and (bool(self.stays) or cover.page.entry.at >= self.renewed_at)


def filter_owners(owners: tuple[str, ...], rule: CompiledRule, directory: Directory) -> tuple[str, ...]:
    """Filter a team, an owner and an assignee down to those that affect who is paged."""
    if not owners or not (rule.alarm_roles or directory.contact_roles):
        return ()
    roles = rule.alarm_roles | directory.contact_roles
    return tuple(owner for owner in owners if owner.partition(":")[0] in roles)


def find_problems(member: Member, group: Group) -> Iterator[Problem]:
    """Yield an alarm's problems, including those that have ended lately."""
    timelines = member.alarm.timelines
    by_problem: dict[tuple[int, str, float], list[Timeline]] = {}
    for timeline in timelines if any(timeline.team for timeline in timelines) else ():
        by_problem.setdefault((timeline.alert, timeline.rule, timeline.ends_at), []).append(timeline)
    for timeline in timelines:
        rule = group.rules.get(timeline.rule)
        if rule is None or rule.act.mode is Mode.FORWARDING:
            continue
        twins = by_problem.get((timeline.alert, timeline.rule, timeline.ends_at))
        if twins and not _is_responsible(timeline, twins, rule, group.directory):
            continue
        problem = Problem(
            member, timeline, rule, rule.id, filter_owners(timeline.owners[-1], rule.act, group.directory)
        )
        if timeline.ends_at < group.holds.settled_until and not _is_being_reported(problem, group):
            continue
        stays = problem.stays = _list_stays(problem, group)
        _choose_subject(problem, group)
        problem.mutes = [
            *(period for period in _list_own_mutes(problem) if not _is_of_other_escalation(period, problem, group)),
            *(period for stay in stays for period in _inherit_mutes(problem, stay)),
        ]
        _find_ready_time(problem, group)
        problem.covers = [
            *_find_mentions(problem, group),
            *(c for stay in stays for c in _find_about(problem, stay, group)),
        ]
        for stay in member.stays[-1:]:
            # A problem that ended while it was listed under the cause stays covered, or it would be reported as past.
            is_listed = bool(member.phase.cause)
            if (is_listed or timeline.break_at <= stay.left_at) and _keeps_own_escalation(problem, stay, group):
                problem.listed_under = stay.cause if is_listed else None
                problem.covers += _find_counting_pages(problem, stay, group)
        yield problem


def _is_responsible(timeline: Timeline, twins: list[Timeline], rule: ActiveRule, directory: Directory) -> bool:
    """Whether a rule pages for this team, if it also matches the alert with another: its own, or that of its entity."""
    other = next((twin for twin in twins if bool(twin.team) != bool(timeline.team)), None)
    if other is None:
        return True
    of_alert, of_entity = (timeline, other) if timeline.team else (other, timeline)
    if not filter_owners((f"team:{of_alert.team}",), rule.act, directory):
        return timeline is of_entity
    if not any(owner.startswith("team:") for owner in of_entity.owners[-1]):
        # Even an undeclared team is responsible, or a chat room in the same step would stand in for it.
        return timeline is of_alert
    return timeline is of_entity or of_alert.team in directory.teams or of_alert.team in directory.contacts


def _is_being_reported(problem: Problem, group: Group) -> bool:
    entries = (page.entry for page in group.log.pages_mentioning(problem.member.alarm.entity_id))
    return any(entry.kind == "past" and entry.at >= group.holds.settled_until for entry in entries)


# Causes


def _list_stays(problem: Problem, group: Group) -> list[Stay]:
    timeline = problem.timeline
    stays = (_end_at_recovery(stay, problem) for stay in problem.member.stays if stay.start < timeline.ends_at)
    during = (stay for stay in stays if max(timeline.began_at, stay.start) < stay.end)
    explaining = (stay for stay in during if timeline.began_at <= stay.recovered_at)
    return [stay for stay in explaining if not _keeps_own_escalation(problem, stay, group)]


def _end_at_recovery(stay: Stay, problem: Problem) -> Stay:
    """A cause does not explain an alert that has been OK since the cause began, or that came back after it ended."""
    timeline, alerts = problem.timeline, problem.member.history.alerts
    ends = [timeline.returned_at] if timeline.began_at <= stay.recovered_at < timeline.returned_at else []
    # Grouping has judged an alarm's only alert when it began, but it cannot tell several apart.
    spans = alerts[timeline.alert].spans if len(alerts) > 1 else timeline.spans
    if len(spans) > 1:
        cause_began_at = stay.cause.find_last_failure(stay.end)
        recoveries = {span.at for span in spans if not (span.state or span.is_expired or span.is_final)}
        # A cancelled alarm is closed without an OK.
        recoveries -= {phase.at for phase in problem.member.history.phases if phase.is_dismissed}
        ends += [at for at in recoveries if cause_began_at < at <= timeline.failures[-1].start]
    end = min(ends, default=NEVER)
    return stay._replace(end=end, recovered_at=NEVER) if end < stay.end else stay


def _keeps_own_escalation(problem: Problem, stay: Stay, group: Group) -> bool:
    """Whether an alarm was paged, and had begun well before its cause. People then see it as a separate one.

    The answer is the same for all its alerts that share an escalation.
    """
    member, timeline = problem.member, problem.timeline
    pages = (page.entry for page in group.log.pages_mentioning(member.alarm.entity_id) if page.entry.at < stay.start)
    paged_at = max((entry.at for entry in pages if find_own_claim(problem, entry.claims, group)), default=None)
    if paged_at is None:
        return False
    same_rule = (other for other in member.alarm.timelines if other.rule == timeline.rule)
    began_at = min(other.began_at for other in same_rule if timeline.began_at <= other.ends_at)
    # Only the present failure counts, so an alarm that recovered and returned with its cause is not older than it.
    failing_since = max(began_at, member.find_last_failure(stay.start))
    lead = stay.cause.find_last_failure(stay.start) - failing_since
    return began_at <= paged_at and lead > max(INDEPENDENT_LEAD, problem.rule.act.after)


def _choose_subject(problem: Problem, group: Group) -> None:
    member, timeline, stays = problem.member, problem.timeline, problem.stays
    if problem.rule.act.mode is Mode.EVERY_CHANGE:
        problem.subject = member.history.id  # Its notifier was sent a message about this alarm.
        return
    if stays:
        stay = stays[-1]
        if min(group.now, timeline.break_at) < stay.end:
            problem.stay = stay
            if timeline.is_failing:
                group.wake_by(stay.end)
        if problem.stay and (not timeline.is_failing or (member.phase.cause and stay.cause.is_open)):
            problem.cause = stay.cause
        elif not timeline.failures or timeline.failures[-1].start < stay.end:
            problem.former_cause = stay.cause

    # The followers that outlast their cause share their messages, and so do their own followers.
    head = problem.cause or member
    shared = [stay for stay in head.stays if head is not member or not _keeps_own_escalation(problem, stay, group)]
    outlasted = _find_outlasted(head, shared, problem.rule.act.after)
    problem.subject = f"after {outlasted.history.id}" if outlasted else head.similar or head.history.id


def _find_outlasted(member: Member, stays: Sequence[Stay], after: float) -> Member | None:
    """Return the cause that an alarm has left during its present failure, if it had failed for ``after`` by then."""
    if not stays:
        return None
    stay, began_at = stays[-1], member.find_last_failure(NEVER)
    has_left = member.phase.cause != stay.cause.alarm.id or stay.recovered_at != NEVER or not stay.cause.is_open
    return stay.cause if has_left and began_at <= stay.recovered_at and began_at + after <= stay.end else None


# Mutes and times


def _list_own_mutes(problem: Problem) -> Iterator[MutePeriod]:
    timeline, member = problem.timeline, problem.member
    yield from timeline.mutes
    # An alert has no mutes while it is OK, but its alarm can.
    for period in member.mute_periods:
        mute = period.mute
        if not (timeline.began_at < period.end and period.start < timeline.ends_at):
            continue
        times = [period.start] if period.end == NEVER else [period.start, period.end - 0.001]
        if mute.selects_alerts or mute.reason == "pending":
            is_in_break = False
        elif mute.reason == "maintenance":
            is_in_break = not all(map(timeline.was_failing, times))
        else:
            is_in_break = timeline.began_at <= mute.at and not timeline.was_failing(mute.at)
        if is_in_break or not all(member.find_change(at)[0] for at in times):
            yield period


def _is_of_other_escalation(period: MutePeriod, problem: Problem, group: Group) -> bool:
    """Whether a mute came with a cause from which the problem has kept its own escalation."""
    stays = (stay for stay in problem.member.stays if stay.start <= period.start < stay.end)
    return period.mute.scope == "with_cause" and any(_keeps_own_escalation(problem, stay, group) for stay in stays)


def _inherit_mutes(problem: Problem, stay: Stay) -> Iterator[MutePeriod]:
    """Yield the mutes of a cause, for as long as they cover a follower."""
    timeline = problem.timeline
    for start, recorded_end, mute in stay.cause.mute_periods:
        if mute.reason == "pending" or mute.scope == "silence":
            continue
        # The worker does not record when the mute of a closed alarm expires.
        end = recorded_end if stay.cause.is_open else min(recorded_end, mute.until)
        if mute.reason == "maintenance":
            period = MutePeriod(max(start, stay.start), min(end, stay.end), mute)
        elif max(stay.start, timeline.began_at) <= mute.at <= min(stay.left_at, timeline.break_at):
            inherited = Mute(mute.reason, mute.author, mute.at, mute.until, "with_cause")
            ends = (end, stay.end, timeline.find_mute_end(mute), _find_removal(problem.member, mute))
            period = MutePeriod(start, min(ends), inherited)
        else:
            continue
        if max(period.start, timeline.began_at) < period.end and period.start < timeline.ends_at:
            yield period


def _find_removal(follower: Member, mute: Mute) -> float:
    """Return when a person removed the acknowledgement that a follower inherited from its cause, or NEVER."""
    if mute.reason != "acknowledged":
        return NEVER
    removals = (happening.at for happening in follower.history.happenings if is_ack_removal(happening))
    return next((at for at in removals if mute.at < at), NEVER)


def _find_ready_time(problem: Problem, group: Group) -> None:
    """Set when a problem is due. If it is not due now, also set its state and the reason."""
    timeline, rule, history, now = problem.timeline, problem.rule, problem.member.history, group.now
    problem.due_at = timeline.find_due_time(rule.act.after)
    if problem.member.phase.is_flapping:
        flapping_at = next(phase.at for phase in history.phases if phase.is_flapping)
        starts = (max(failure.start, flapping_at) for failure in timeline.failures if flapping_at < failure.end)
        problem.due_at = min(problem.due_at, next(starts, NEVER))
    began_before_edit = timeline.began_at < problem.matched_at
    due_at = max(problem.due_at, problem.matched_at + rule.act.after) if began_before_edit else problem.due_at

    problem.restarted_at, delayed_until = timeline.unmuted_at, 0.0
    for period in problem.mutes:
        if timeline.break_at <= period.start:
            continue  # A mute does not hold back the report of a problem that was over when it began.
        end = min(period.end, period.mute.until + group.holds.mute_margin)
        # A delay only postpones a problem. Any other mute begins its escalation again.
        if period.mute.reason == "pending":
            delayed_until = max(delayed_until, end)
        else:
            problem.restarted_at = max(problem.restarted_at, end)
        if now < end and (problem.mute is None or _rank_mute(period.mute) > _rank_mute(problem.mute)):
            problem.mute = period.mute
            group.wake_by(end)
    problem.ready_at = max(due_at, delayed_until, problem.restarted_at)

    hours = find_last_hours(rule.schedule, min(now, timeline.break_at))
    if hours is not None and min(problem.ready_at, now) < hours.stop:
        problem.hours = hours
        problem.ready_at = max(problem.ready_at, hours.start)
        problem.restarted_at = max(problem.restarted_at, hours.start)
    if problem.hours is None or problem.hours.stop <= now:
        upcoming = rule.schedule.next(now)
        if timeline.is_failing and upcoming is not None:
            group.wake_by(upcoming.start)
        if problem.hours is None:
            problem.ready_at = NEVER
            problem.verdict = Verdict("off_hours", until=upcoming.start if upcoming else None)
    if problem.hours is not None:
        problem.needed_at = max(delayed_until, problem.restarted_at) if began_before_edit else problem.ready_at

    problem.past = _find_past(problem)
    if not timeline.is_failing:
        problem.verdict = Verdict("unmatched" if problem.member.state else "ok")
    elif (mute := problem.mute) is not None:
        until = None if mute.until == NEVER else mute.until
        problem.state, problem.verdict = "muted", Verdict(mute.reason, mute.window or mute.author, until)
    elif now < due_at:
        problem.verdict = Verdict("young", until=due_at)


def _rank_mute(mute: Mute) -> int:
    """Rank the mutes of a problem. One that was chosen for others too still leaves it a single page."""
    if mute.scope in ("shared", "with_cause"):
        return 0
    return {"maintenance": 3, "pending": 1}.get(mute.reason, 2)


def _find_past(problem: Problem) -> tuple[int, float] | None:
    """Return the state and the duration of a problem that was due and has ended, also by its checks' own times."""
    timeline, rule = problem.timeline, problem.rule
    if rule.act.mode is not Mode.PAGING:
        return None
    durations = []
    if not timeline.is_failing and problem.ready_at < timeline.break_at:
        durations.append(timeline.count_seconds(timeline.break_at))
    for start, end, seconds in timeline.list_delayed_problems():
        hours = rule.schedule.next(start + rule.act.after)
        was_due = seconds >= rule.act.after and hours is not None and hours.start < end
        # A window does not mute a problem that was over when it began, whenever the checks arrived.
        mutes = (mute for _, _, mute in problem.mutes if mute.reason != "maintenance" or mute.at < end + RECOVERY_TIME)
        was_muted = any(end <= mute.until for mute in mutes)
        if was_due and not was_muted and timeline.began_at < end + HISTORY_AFTER:
            durations.append(seconds)
    return (timeline.worst_state, max(durations)) if durations else None


# Pages


def _find_mentions(problem: Problem, group: Group) -> Iterator[Cover]:
    """Yield the pages that name the problem's alert."""
    entity_id, timeline = problem.member.alarm.entity_id, problem.timeline
    for page in group.log.pages_mentioning(entity_id):
        entry = page.entry
        mention = entry.mentions.get(entity_id, {}).get(problem.alert_id)
        if mention is None or entry.at < timeline.began_at:
            continue
        # A page of its own escalation also covers an alert that it names before that is due.
        claim = find_own_claim(problem, entry.claims, group)
        if claim is None and entry.kind == "page" and entry.at >= timeline.ends_at:
            continue  # It is about a later problem of the same alert.
        is_of_same_rule = claim is not None or any(other.rule == problem.rule_id for other in entry.claims)
        is_timely = is_of_same_rule or entry.at >= problem.needed_at - DUPLICATE_WINDOW
        is_milder = WEIGHTS[mention.state] < WEIGHTS[problem.alert_state]
        is_less_urgent = 0 < mention.urgency < timeline.latest.urgency
        yield _build_cover(
            problem,
            page,
            claim,
            group,
            is_timely=is_timely and entry.at >= problem.renewed_at and bool(mention.state),
            is_severe=not (is_milder or is_less_urgent),
        )


def _find_about(problem: Problem, stay: Stay, group: Group) -> Iterator[Cover]:
    """Yield the pages about a cause that count the problem, or that were sent shortly before it joined."""
    joined_at = max(stay.start, problem.timeline.began_at)
    # The recipients of a cause that somebody has muted believe that they have seen everything.
    marks = (mute for _, _, mute in stay.cause.mute_periods if mute.reason not in ("maintenance", "pending"))
    since = max([joined_at - COVERS_JOINERS_FOR, *(mark.at for mark in marks if mark.at < joined_at)])
    was_due = problem.ready_at <= stay.end
    for page in group.log.pages_about(stay.cause.history.id):
        entry = page.entry
        is_report = stay is problem.stay and entry.at >= problem.timeline.break_at
        if not (since <= entry.at <= stay.end or is_report):
            continue
        # A problem that left the group before it was due begins its own escalation.
        claim = find_own_claim(problem, entry.claims, group) if stay is problem.stay or was_due else None
        lead = DUPLICATE_WINDOW + (COVERS_JOINERS_FOR if entry.at < joined_at else 0.0)
        is_timely = claim is not None or entry.at >= problem.needed_at - lead
        # An alarm that outlasts its cause is paged again, but not after the rule's hours.
        is_after_hours = problem.hours is not None and problem.hours.stop <= stay.end
        is_timely &= stay is problem.stay or is_after_hours
        is_timely &= entry.at >= problem.renewed_at - COVERS_JOINERS_FOR
        is_severe = WEIGHTS[entry.group_state] >= WEIGHTS[problem.alert_state]
        yield _build_cover(problem, page, claim, group, is_timely=is_timely, is_severe=is_severe)


def _find_counting_pages(problem: Problem, stay: Stay, group: Group) -> list[Cover]:
    """Return the pages about a cause that also serve as the first page about an older follower.

    They count it among the related alarms, so it needs no first page of its own.
    """
    informed = {cover.page.entry.destination for cover in problem.covers if cover.is_current}
    since = max(stay.start, problem.renewed_at, problem.needed_at - DUPLICATE_WINDOW)
    pages = (page for page in group.log.pages_about(stay.cause.history.id) if since <= page.entry.at)
    weight = WEIGHTS[problem.alert_state]
    return [
        _build_cover(problem, page, None, group, is_timely=True, is_severe=WEIGHTS[page.entry.group_state] >= weight)
        for page in pages
        if page.entry.destination not in informed
    ]


def _build_cover(
    problem: Problem, page: Page, claim: Claim | None, group: Group, *, is_timely: bool, is_severe: bool
) -> Cover:
    entry = page.entry
    is_recent = entry.kind == "page" and entry.at >= problem.restarted_at
    # After the rule's hours, the resolution of a cause is no reason to page for its followers.
    is_after_hours = problem.hours is not None and problem.hours.stop <= group.now
    entity_id = problem.member.alarm.entity_id
    is_outdated = entity_id in page.ended or (
        page.is_outdated and not is_after_hours and not group.log.is_mentioned_after(entity_id, page)
    )
    is_current = is_recent and is_timely and not is_outdated
    is_counting = claim is not None and claim.counts
    is_for_other_rule = claim is None or entry.at < problem.matched_at
    if is_for_other_rule and (not problem.timeline.is_failing or problem.mute):
        first_step = group.directory.audience(problem.rule.rule.to, problem.owners, group.now)
        reached_fallback = entry.occasion == "fallback" and any(other.counts for other in entry.claims)
        is_counting = entry.destination in first_step.counting or reached_fallback
    return Cover(page, claim if is_recent else None, is_current, is_severe, is_counting)


def find_own_claim(problem: Problem, claims: Sequence[Claim], group: Group) -> Claim | None:
    rule = problem.rule.act
    for claim in claims:
        if claim.rule != problem.rule_id and claim.signature != rule.signature:
            continue
        # An escalation keeps its step when the alarm gets another team, owner or assignee.
        earlier_owners = (filter_owners(owners, rule, group.directory) for owners in problem.timeline.owners)
        if claim.owners == problem.owners or claim.owners in earlier_owners:
            return claim
    return None
