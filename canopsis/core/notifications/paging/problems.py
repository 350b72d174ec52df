"""Finds a group's problems: what each is about, when it is due, and what mutes it."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import msgspec

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.marks import is_ack_removal
from canopsis.core.alarms.paging_history import NEVER, Happening, Mute
from canopsis.core.notifications.paging.group import CauseLink, Group, Member
from canopsis.core.notifications.paging.hours import find_last_hours
from canopsis.core.notifications.paging.timelines import MutePeriod, Timeline
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import ActiveRule, CompiledRule, Mode
from canopsis.core.schedules.schedule import Period

HISTORY_AFTER = 86_400.0
"""A problem that ended this many seconds before its checks arrived is not reported."""


class PastFailure(NamedTuple):
    state: int
    seconds: float


class Problem(msgspec.Struct, frozen=True, eq=False, kw_only=True):
    """The failure of one alert under one rule, for one team.

    Attributes:
        rule_id: The name of the rule in the log. Each page by hand has its own.
        owners: Those of its team, owner and assignee that decide the rule's recipients.
        subject: The problems with the same subject share their messages.
        links: The times in which a cause has explained it, the oldest first.
        link: The last of them, if it still lasts or did when the problem ended.
        cause: The alarm that its pages are about, if that is not its own.
        due_at: When its failures add up to the rule's ``after``.
        ready_at: The same, or when its last mute ends or the rule's hours begin, if that is later.
        restarted_at: When its last mute ends or the rule's hours begin. Earlier pages no longer count.
        hours: The rule's present or last hours, if the problem fell due before their end.
        mutes: Its own mutes, and those of its causes that cover it.
        mute: The strongest of them that lasts now.
        past: Set if it was due and has ended.
        request: For a page by hand, what the operator asked for.
    """

    member: Member
    timeline: Timeline
    rule: ActiveRule
    rule_id: str
    owners: tuple[str, ...]
    subject: str
    links: Sequence[CauseLink] = ()
    link: CauseLink | None = None
    cause: Member | None = None
    due_at: float
    ready_at: float
    restarted_at: float = 0.0
    hours: Period | None = None
    mutes: Sequence[MutePeriod] = ()
    mute: Mute | None = None
    past: PastFailure | None = None
    request: Happening | None = None

    @property
    def alert_id(self) -> str:
        return self.member.history.alerts[self.timeline.alert].id

    @property
    def alert_state(self) -> int:
        return self.timeline.latest.state

    @property
    def head(self) -> Member:
        """The alarm that a page for this problem alone would be about."""
        return self.cause or self.member

    @property
    def former_cause(self) -> Member | None:
        """The cause that it has outlasted without a break."""
        if self.link is not None or not self.links:
            return None
        failures, link = self.timeline.failures, self.links[-1]
        return link.cause if not failures or failures[-1].start < link.end else None

    def is_after_hours(self, now: float) -> bool:
        return self.hours is not None and self.hours.stop <= now

    @property
    def renewed_at(self) -> float:
        """When its alert last began. A new start after the rule's hours is ignored until those begin again."""
        renewed_at = self.timeline.renewed_at
        return self.timeline.began_at if self.is_after_hours(renewed_at) else renewed_at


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
        of_each_team = by_problem.get((timeline.alert, timeline.rule, timeline.ends_at))
        if of_each_team and not _is_responsible(timeline, of_each_team, rule, group.directory):
            continue
        if timeline.ends_at >= group.holds.settled_until or _is_being_reported(member, group):
            yield _build_problem(member, timeline, rule, group)


def _is_responsible(timeline: Timeline, of_each_team: list[Timeline], rule: ActiveRule, directory: Directory) -> bool:
    """Whether a rule pages for this team, if it also matches the alert with another: its own, or that of its entity."""
    other = next((other for other in of_each_team if bool(other.team) != bool(timeline.team)), None)
    if other is None:
        return True
    of_alert, of_entity = (timeline, other) if timeline.team else (other, timeline)
    if not filter_owners((f"team:{of_alert.team}",), rule.act, directory):
        return timeline is of_entity
    if not any(owner.startswith("team:") for owner in of_entity.owners[-1]):
        # Even an undeclared team is responsible, or a chat room in the same step would stand in for it.
        return timeline is of_alert
    return timeline is of_entity or of_alert.team in directory.teams or of_alert.team in directory.contacts


def _is_being_reported(member: Member, group: Group) -> bool:
    entries = (page.entry for page in group.log.pages_mentioning(member.alarm.entity_id))
    return any(entry.kind == "past" and entry.at >= group.holds.settled_until for entry in entries)


def _build_problem(member: Member, timeline: Timeline, rule: ActiveRule, group: Group) -> Problem:
    now = group.now
    links = _list_links(member, timeline) if member.links else []
    link = links[-1] if links and min(now, timeline.break_at) < links[-1].end else None
    if link is not None and timeline.is_failing:
        group.wake_by(link.end)
    subject, cause = _choose_subject(member, timeline, rule, link=link, links=links, group=group)

    mutes = [*_list_own_mutes(member, timeline)]
    mutes += (period for each_link in links for period in _inherit_mutes(member, timeline, each_link))
    mute, delayed_until, restarted_at = _apply_mutes(mutes, timeline, group)
    due_at = _find_due_time(member, timeline, rule)
    ready_at = max(due_at, delayed_until, restarted_at)

    hours = find_last_hours(rule.schedule, min(now, timeline.break_at))
    if hours is not None and min(ready_at, now) < hours.stop:
        ready_at, restarted_at = max(ready_at, hours.start), max(restarted_at, hours.start)
    else:
        hours, ready_at = None, NEVER
    if timeline.is_failing and (hours is None or hours.stop <= now) and (upcoming := rule.schedule.next(now)):
        group.wake_by(upcoming.start)

    return Problem(
        member=member,
        timeline=timeline,
        rule=rule,
        rule_id=rule.id,
        owners=filter_owners(timeline.owners[-1], rule.act, group.directory),
        subject=subject,
        links=links,
        link=link,
        cause=cause,
        due_at=due_at,
        ready_at=ready_at,
        restarted_at=restarted_at,
        hours=hours,
        mutes=mutes,
        mute=mute,
        past=_find_past(timeline, rule, mutes, ready_at),
    )


# Causes


def _list_links(member: Member, timeline: Timeline) -> list[CauseLink]:
    links = (_end_at_recovery(link, member, timeline) for link in member.links if link.start < timeline.ends_at)
    during = (link for link in links if max(timeline.began_at, link.start) < link.end)
    return [link for link in during if timeline.began_at <= link.recovered_at]


def _end_at_recovery(link: CauseLink, member: Member, timeline: Timeline) -> CauseLink:
    """A cause does not explain an alert that has been OK since the cause began, or that came back after it ended."""
    alerts = member.history.alerts
    ends = [timeline.returned_at] if timeline.began_at <= link.recovered_at < timeline.returned_at else []
    # Grouping has judged an alarm's only alert when it began, but it cannot tell several apart.
    spans = alerts[timeline.alert].spans if len(alerts) > 1 else timeline.spans
    if len(spans) > 1 and timeline.failures:
        cause_began_at = link.cause.find_last_failure(link.end)
        recoveries = {span.at for span in spans if not (span.state or span.is_expired or span.is_final)}
        # A cancelled alarm is closed without an OK.
        recoveries -= {phase.at for phase in member.history.phases if phase.is_dismissed}
        ends += [at for at in recoveries if cause_began_at < at <= timeline.failures[-1].start]
    end = min(ends, default=NEVER)
    return link._replace(end=end, recovered_at=NEVER) if end < link.end else link


def _choose_subject(
    member: Member,
    timeline: Timeline,
    rule: ActiveRule,
    *,
    link: CauseLink | None,
    links: list[CauseLink],
    group: Group,
) -> tuple[str, Member | None]:
    """Return a problem's subject, and the cause that its pages are about, if any."""
    if rule.act.mode is Mode.EVERY_CHANGE:
        return member.history.id, None  # Its notifier was sent a message about this alarm.
    head = member
    if link is not None and (not timeline.is_failing or (member.phase.cause and link.cause.is_open)):
        head = link.cause
    # The followers that outlast their cause share their messages, and so do their own followers.
    outlasted = _find_outlasted(head, links if head is member else head.links, _list_paging_rules(member, group))
    subject = f"after {outlasted.history.id}" if outlasted else head.similar or head.history.id
    return subject, head if head is not member and _can_lead(head, group) else None


def _can_lead(cause: Member, group: Group) -> bool:
    """Whether a page may be named after a cause. An alert such as "the office is closed" would hide the problem."""
    return cause.alarm.entity_id.startswith("component:") or any(_list_paging_rules(cause, group))


def _list_paging_rules(member: Member, group: Group) -> Iterator[ActiveRule]:
    rules = (group.rules.get(timeline.rule) for timeline in member.alarm.timelines)
    return (rule for rule in rules if rule and rule.act.pages)


def _find_outlasted(member: Member, links: Sequence[CauseLink], rules: Iterable[ActiveRule]) -> Member | None:
    """Return the cause that an alarm has left during its present failure, if it was due for some rule by then."""
    if not links:
        return None
    after = min((rule.act.after for rule in rules), default=0.0)
    link, began_at = links[-1], member.find_last_failure(NEVER)
    has_left = member.phase.cause != link.cause.alarm.id or link.recovered_at != NEVER or not link.cause.is_open
    return link.cause if has_left and began_at <= link.recovered_at and began_at + after <= link.end else None


# Mutes and times


def _list_own_mutes(member: Member, timeline: Timeline) -> Iterator[MutePeriod]:
    """Yield an alert's mutes, and those of its alarm that began or ended during a short recovery.

    The history records no mutes for an alert while it is OK, so the latter would otherwise be missed.
    """
    yield from timeline.mutes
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


def _inherit_mutes(follower: Member, timeline: Timeline, link: CauseLink) -> Iterator[MutePeriod]:
    """Yield the windows on a cause, and the actions on it that were taken while the follower was listed under it."""
    for start, recorded_end, mute in link.cause.mute_periods:
        if mute.reason == "pending" or mute.scope == "silence":
            continue
        # The worker does not record when the mute of a closed alarm expires.
        end = recorded_end if link.cause.is_open else min(recorded_end, mute.until)
        if mute.reason == "maintenance":
            period = MutePeriod(max(start, link.start), min(end, link.end), mute)
        elif _was_listed(follower, timeline, link, mute.at):
            inherited = Mute(mute.reason, mute.author, mute.at, mute.until, "with_cause")
            ends = (end, link.end, timeline.find_mute_end(mute), _find_removal(follower, mute))
            period = MutePeriod(start, min(ends), inherited)
        else:
            continue
        if max(period.start, timeline.began_at) < period.end and period.start < timeline.ends_at:
            yield period


def _was_listed(follower: Member, timeline: Timeline, link: CauseLink, at: float) -> bool:
    was_resolved = at < follower.history.reopened_at and not timeline.was_failing(at)
    return max(link.start, timeline.began_at) <= at <= min(link.left_at, timeline.break_at) and not was_resolved


def _find_removal(follower: Member, mute: Mute) -> float:
    """Return when a person removed the acknowledgement that a follower inherited from its cause, or NEVER."""
    if mute.reason != "acknowledged":
        return NEVER
    removals = (happening.at for happening in follower.history.happenings if is_ack_removal(happening))
    return next((at for at in removals if mute.at < at), NEVER)


def _apply_mutes(periods: Sequence[MutePeriod], timeline: Timeline, group: Group) -> tuple[Mute | None, float, float]:
    """Return the mute that lasts now, the end of the last delay, and that of the last other mute.

    A delay only postpones a problem. Any other mute begins its escalation again.
    """
    present, delayed_until, restarted_at = None, 0.0, timeline.unmuted_at
    for start, recorded_end, mute in periods:
        if timeline.break_at <= start:
            continue  # A mute does not hold back the report of a problem that was over when it began.
        end = min(recorded_end, mute.until + group.holds.mute_margin)
        if mute.reason == "pending":
            delayed_until = max(delayed_until, end)
        else:
            restarted_at = max(restarted_at, end)
        if group.now < end and (present is None or _rank_mute(mute) > _rank_mute(present)):
            present = mute
            group.wake_by(end)
    return present, delayed_until, restarted_at


def _rank_mute(mute: Mute) -> int:
    """Rank the mutes of a problem. One that was chosen for others too still leaves it a single page."""
    if mute.scope in ("shared", "with_cause"):
        return 0
    return {"maintenance": 3, "pending": 1}.get(mute.reason, 2)


def _find_due_time(member: Member, timeline: Timeline, rule: ActiveRule) -> float:
    due_at = timeline.find_due_time(rule.act.after)
    if member.phase.is_flapping:
        flapping_at = next(phase.at for phase in member.history.phases if phase.is_flapping)
        starts = (max(failure.start, flapping_at) for failure in timeline.failures if flapping_at < failure.end)
        due_at = min(due_at, next(starts, NEVER))
    edited_at = (member.history.matched_late or {}).get(rule.id, 0.0)
    return max(due_at, edited_at + rule.act.after) if timeline.began_at < edited_at else due_at


def _find_past(
    timeline: Timeline, rule: ActiveRule, periods: Sequence[MutePeriod], ready_at: float
) -> PastFailure | None:
    """Return the state and the duration of a problem that was due and has ended, also by its checks' own times."""
    if rule.act.mode is not Mode.PAGING:
        return None
    durations = []
    if not timeline.is_failing and ready_at < timeline.break_at:
        durations.append(timeline.count_seconds(timeline.break_at))
    for start, end, seconds in timeline.list_delayed_problems():
        hours = rule.schedule.next(start + rule.act.after)
        was_due = seconds >= rule.act.after and hours is not None and hours.start < end
        # A window does not mute a problem that was over when it began, whenever the checks arrived.
        mutes = (mute for _, _, mute in periods if mute.reason != "maintenance" or mute.at < end + RECOVERY_TIME)
        was_muted = any(end <= mute.until for mute in mutes)
        if was_due and not was_muted and timeline.began_at < end + HISTORY_AFTER:
            durations.append(seconds)
    return PastFailure(timeline.worst_state, max(durations)) if durations else None
