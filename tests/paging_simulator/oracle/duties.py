"""What one version of a paging rule owes to one alarm.

The guarantee leaves a little room: a few seconds around each change, and cases that can be read in two ways. So most
properties come in pairs. `must_...` is the narrow reading, for which a missing page is a violation. `may_...` is the
wide one, outside which a page is a violation.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from itertools import takewhile
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.guarantee import BEAT, SEVERITY, SHORT_BREAK, YOUNG_CAUSE_WAIT
from tests.paging_simulator.oracle.model import AlarmModel, DayModel, Membership, RuleVersion
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.staff import Roster, merge_rosters
from tests.paging_simulator.oracle.topology import down_or_recovering, host_down, hosts_above
from tests.paging_simulator.scenario import STATE_NAMES, Rule

SURELY_SHORT = SHORT_BREAK - 2 * BEAT
SURELY_LONG = SHORT_BREAK + 2 * BEAT


def matching_periods(rule: Rule, alarm: AlarmModel) -> Periods:
    if rule.team and rule.team != alarm.host.team:
        return NEVER
    return alarm.in_states(rule.states) if rule.states else alarm.active


def shown_state(message: Message) -> int:
    """Return the worst state that a message shows. The subject about a cause may show that of a follower."""
    label = message.subject.partition(" ")[0].lower()
    labelled = STATE_NAMES.index(label) if label in STATE_NAMES else message.state
    return max(message.state, labelled, key=SEVERITY.get)


def find_duties(model: DayModel) -> dict[str, list[Duty]]:
    """Return the duties of each alarm, by its id."""
    paging = [version for version in model.versions if not version.rule.direct]
    duties = {}
    for alarm in model.alarms.values():
        candidates = (Duty(model, alarm, version) for version in paging)
        duties[alarm.id] = [duty for duty in candidates if duty.applies]
    return duties


class Duty:
    def __init__(self, model: DayModel, alarm: AlarmModel, version: RuleVersion) -> None:
        self.model, self.alarm, self.version, self.rule = model, alarm, version, version.rule
        self.matching = matching_periods(self.rule, alarm)
        self.applies = self.matching & version.in_force

    @cached_property
    def steps(self) -> list[Roster]:
        addresses = (self.rule.to, *(step.to for step in self.rule.escalate))
        return [self.model.staff.roster(each, self.alarm.host.team) for each in addresses]

    @cached_property
    def responsible(self) -> Roster:
        return merge_rosters(self.steps)

    @cached_property
    def short_breaks(self) -> Periods:
        return self.applies.breaks(SURELY_SHORT)

    @cached_property
    def must_be_due(self) -> Periods:
        return self.alarm.lasted(self.applies - self._before_edit, self.rule.after, short_break=SURELY_SHORT)

    @cached_property
    def _before_edit(self) -> Periods:
        return between(0, self.model.seen_at(self.version.start)) if self.version.start else NEVER

    @cached_property
    def may_have_lasted(self) -> Periods:
        # An edit may keep the time that the problem had lasted under the rule's earlier pattern.
        lasting = self.matching | (self.alarm.active & self._before_edit)
        return self.alarm.lasted(lasting, self.rule.after, short_break=SURELY_LONG)

    @cached_property
    def may_be_due(self) -> Periods:
        return self.may_have_lasted & self.version.in_force

    @cached_property
    def held(self) -> Periods:
        """When an acknowledgement or snooze of the cause stops the alarm's escalation."""
        return union(self._held_in(each) for each in self.alarm.memberships if not each.is_independent(self.rule.id))

    def _held_in(self, membership: Membership) -> Periods:
        return membership.held_by_cause | (self.alarm.handled_with_cause & membership.periods)

    def _informed_since(self, membership: Membership, *, surely: bool) -> float:
        """Return from when on the people responsible for the alarm know of its group."""
        cause = membership.cause
        has_same_people = "alarm:team" not in self.rule.to or cause.host.team == self.alarm.host.team
        cause_matches = matching_periods(self.rule, cause)
        if surely:
            cause_matches = cause_matches if cause_matches.covers(cause.opened, membership.end) else NEVER
        if has_same_people and cause_matches:
            return -inf
        if surely:
            messages = [
                each for each in cause.pages if each.rule == self.rule.id and each.created >= self.version.start
            ]
            messages = [each for each in messages if each.created >= self._last_restart_of(cause, membership.end)]
            roster = self.steps[0]
        else:
            messages = [*cause.messages, *self.alarm.messages]
            roster = merge_rosters([self.responsible, self.model.fallback])
            # Editing a rule does not undo an acknowledgement.
            roster |= {each.destination: ALWAYS for each in messages if self._predates_edit(each)}
        times = (each.delivered for each in messages if each.created in roster.get(each.destination, NEVER))
        return min(times, default=inf)

    def _predates_edit(self, message: Message) -> bool:
        return message.rule == self.rule.id and message.created in self._before_edit

    def _last_restart_of(self, cause: AlarmModel, before: float) -> float:
        return max(moment for moment in (cause.opened, *cause.mute_ends, *cause.active.starts) if moment < before)

    def _taken_over(self, membership: Membership, *, surely: bool) -> Periods:
        held = self._held_in(membership)
        if not held or membership.is_independent(self.rule.id):
            return NEVER
        # A new rule cannot know whether a change of state since the acknowledgement was for the worse.
        if surely and any(start > held.starts[0] and start in self._before_edit for start, _, _ in self.alarm.states):
            return NEVER
        return held & between(self._informed_since(membership, surely=surely), inf)

    @cached_property
    def taken_over(self) -> Periods:
        """When the alarm is held by its cause, and its people know of the group. Then no rule owes it a page."""
        return union(self._taken_over(each, surely=False) for each in self.alarm.memberships)

    @cached_property
    def surely_taken_over(self) -> Periods:
        dependent = (each for each in self.alarm.memberships if not each.may_be_independent)
        return union(self._taken_over(each, surely=True) for each in dependent)

    @cached_property
    def must_notify(self) -> Periods:
        """When the lower bound applies."""
        by_cause = union(each.cause_muted for each in self.alarm.memberships)
        return self.must_be_due - self.alarm.muted - by_cause - self.taken_over

    @cached_property
    def surely_muted(self) -> Periods:
        by_cause = union(each.cause_muted for each in self.alarm.memberships if not each.may_be_independent)
        return self.alarm.muted | by_cause | self.surely_taken_over

    @cached_property
    def may_notify(self) -> Periods:
        return self.may_be_due - self.surely_muted

    @cached_property
    def may_wait(self) -> Periods:
        """When a page may be put off: the sender is down, or the cause is still young or has just recovered."""
        waits = [self.model.downtime]
        for membership in self.alarm.memberships:
            if membership.is_independent(self.rule.id):
                continue
            cause = membership.cause
            cause_periods = (matching_periods(self.rule, cause) or cause.active) & self.version.in_force
            young = cause.active - cause.lasted(cause_periods, self.rule.after, short_break=SURELY_SHORT)
            if young:
                longest_wait = self.rule.after + YOUNG_CAUSE_WAIT
                starts = self.must_notify.bridged(SURELY_SHORT).starts + self.must_notify.starts
                waits.append(young & membership.periods & Periods((start, start + longest_wait) for start in starts))
            waits.append(membership.periods - cause.active)
            waits.append(membership.periods & cause.cancelled & self._host_in_between_recovering(cause))
        return union(waits)

    def _host_in_between_recovering(self, cause: AlarmModel) -> Periods:
        """A cancelled cause releases its followers, except those behind a host that has just recovered."""
        hosts = takewhile(lambda host: host != cause.entity, hosts_above(self.model, self.alarm))
        return union(down_or_recovering(self.model, host) - host_down(self.model, host) for host in hosts)

    @cached_property
    def new_runs(self) -> list[float]:
        """The times after which earlier messages about the alarm itself no longer count."""
        alarm = self.alarm
        # A problem that matched the rule until an edit goes on, although the new pattern would have seen a break.
        earlier = [each for each in self.model.versions if each.rule.id == self.rule.id and each.end < self.version.end]
        matched = union(matching_periods(each.rule, alarm) & each.in_force for each in earlier)
        returns = self.model.unbroken(self.matching | matched, shorter_than=SURELY_LONG).starts
        departures = [
            membership.end
            for membership in alarm.memberships
            if membership.end in alarm.departures
            and not membership.may_be_independent
            and self.model.sender_saw(membership.periods & self.must_be_due)
        ]
        return [*returns, *alarm.mute_ends, *departures]

    def relevant_messages(self) -> Iterator[tuple[Message, AlarmModel, Periods, list[float]]]:
        """Yield each message that can count for the alarm, with its subject, when it can, and when it expires."""
        for message in self.alarm.messages:
            yield message, self.alarm, ALWAYS, self.new_runs
        for membership in self.alarm.memberships:
            cause = membership.cause
            # A former cause still stands for the alarm while both follow the same new one.
            periods = membership.periods | (between(membership.end, inf) & cause.grouped & self.alarm.grouped)
            held = self._held_in(membership)
            late_after = [mark.start for mark in cause.marks if mark.start not in held and mark.action != "cancel"]
            for message in cause.messages:
                # An acknowledgement uses up the messages before it, except for the followers that it applies to.
                counts = periods - (between(next_after(late_after, message.delivered), inf) & cause.handled)
                yield message, cause, counts, cause.mute_ends

    @cached_property
    def reached(self) -> Periods:
        """When a delivered message fulfils the lower bound, by the wide reading."""
        roster = merge_rosters([self.responsible, self.model.fallback])
        found = []
        for message, subject, counts, expiries in self.relevant_messages():
            if message.delivered < inf and message.destination in roster:
                valid = between(message.delivered, next_after(expiries, message.delivered))
                severity_matters = subject is self.alarm and not self.rule.terse
                severe_enough = self.alarm.no_worse_than(shown_state(message)) if severity_matters else ALWAYS
                found.append(valid & counts & severe_enough & roster[message.destination])
        return union(found)

    def surely_reached(self, *, by_fallback: bool) -> Periods:
        """Return when a page of this rule fulfils the lower bound, and its recipient still has the same role."""
        rosters = [*self.steps, self.model.fallback] if by_fallback else self.steps
        if "alarm:team" in self.rule.to and (self.alarm.memberships or self.alarm.followers):
            # Later steps and the fallback are shared by all teams, so a page to them may be for another team.
            rosters = self.steps[:1]
        return union(self._surely_reached_in(roster) for roster in rosters)

    def _surely_reached_in(self, roster: Roster) -> Periods:
        found = []
        for subject, periods in self.subjects():
            changes = [*subject.muted.ends, *subject.maintenance.ends, *subject.active.starts]
            changes += [*subject.rises, *subject.departures]
            changes += [mark.start for mark in subject.marks]
            if subject is not self.alarm:
                # Behind an acknowledged cause, a late follower needs a page of its own.
                arrivals = [*self.may_be_due.starts, *self.alarm.rises, *self.alarm.muted.ends, *periods.starts]
                changes += [moment for moment in arrivals if moment in subject.handled]
            for page in subject.pages:
                shift = roster.get(page.destination, NEVER).span_at(page.created)
                # A page that somebody got while on call no longer counts once they are only the fallback.
                was_for_step = page.created in self.responsible.get(page.destination, NEVER)
                if roster is self.model.fallback and was_for_step:
                    continue
                if page.rule == self.rule.id and page.created >= self.version.start and shift is not None:
                    end = min(next_after(changes, page.created), shift[1])
                    reported = max(page.state, self.alarm.state_at(page.created), key=SEVERITY.get)
                    found.append(between(page.delivered, end) & periods & self.alarm.no_worse_than(reported))
        return union(found) & self.must_be_due

    def subjects(self) -> Iterator[tuple[AlarmModel, Periods]]:
        """Yield the alarms that pages for this one are about, each with the periods in which that is certain."""
        dependent = [each for each in self.alarm.memberships if not each.is_independent(self.rule.id)]
        yield self.alarm, ALWAYS - union(each.periods for each in dependent)
        for membership in dependent:
            if not membership.may_be_independent:
                yield membership.cause, membership.periods

    @cached_property
    def paged(self) -> Roster:
        """When each destination has been sent a page that still counts, whether it arrived or not."""
        spans: dict[str, list[Periods]] = {}
        for message, _, counts, expiries in self.relevant_messages():
            valid = between(message.created, next_after(expiries, min(message.delivered, message.failed)))
            spans.setdefault(message.destination, []).append(valid & counts)
        return {destination: union(each) for destination, each in spans.items()}
