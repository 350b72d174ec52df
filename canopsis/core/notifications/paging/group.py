"""The input of a decision: alarms that can affect each other's pages, and the site's configuration."""

from collections.abc import Collection, Iterable, Mapping, Set
from dataclasses import dataclass, field
from functools import cached_property
from itertools import dropwhile
from math import inf
from operator import attrgetter
from typing import NamedTuple

import msgspec

from canopsis.core.alarms.paging_history import NEVER, Happening, Mute, PageRequest, PagingHistory, Phase
from canopsis.core.notifications.paging.clock_changes import find_last_change
from canopsis.core.notifications.paging.log import Log
from canopsis.core.notifications.paging.timelines import MutePeriod, Timeline, find_timelines
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import MAX_WAIT, ActiveRule
from canopsis.core.runbooks.hold import RepairHold
from canopsis.core.status import WEIGHTS

REJOINING_TIME = 5.0
"""A follower that rejoins its cause within this many seconds, as after failing again, counts as never having left."""

MUTE_MARGIN = 60.0
"""Seconds after its planned end at which a mute is over even if the worker has not said so. Another may follow it."""


@dataclass(eq=False)
class TrackedAlarm:
    """What paging knows of an alarm.

    Attributes:
        group_keys: The ids of the causes that it has had, and the keys of its groups of similar alerts.
    """

    id: str
    entity_id: str
    history: PagingHistory

    def __post_init__(self) -> None:
        keys = {key for phase in self.history.phases for key in (phase.cause, phase.similar) if key}
        self.group_keys = tuple(keys)

    @cached_property
    def timelines(self) -> list[Timeline]:
        return find_timelines(self.history.alerts)

    @property
    def own_keys(self) -> set[str]:
        """The ids by which other alarms and the delivery log refer to it."""
        return {self.id, self.history.id, self.entity_id}

    @cached_property
    def shape(self) -> bytes | None:
        """Equal for followers with the same history. None if the alarm has to be evaluated by itself."""
        history = self.history
        has_requests = any(happening.request or happening.rules for happening in history.happenings)
        if has_requests or history.is_manual or not any(phase.cause for phase in history.phases):
            return None
        spans = [(alert.spans, alert.folded) for alert in history.alerts]
        return msgspec.msgpack.encode(
            (spans, history.phases, history.matched_late, history.reopened_at, history.closed_at)
        )

    @cached_property
    def only_cause(self) -> str:
        """The id of its cause, if it has done nothing but fail and join that. Otherwise an empty string."""
        has_changed = any(len(alert.spans) > 1 for alert in self.history.alerts)
        return "" if has_changed or len(self.group_keys) != 1 or self.shape is None else self.history.phases[-1].cause

    @cached_property
    def changed_at(self) -> float:
        return find_last_change(self.history)


@dataclass(frozen=True)
class Holds:
    """What the rest of the site is doing, as far as a page may have to wait for it.

    Attributes:
        repairs: The automatic repairs, by alarm id.
        grouped_until: The time of the oldest change that grouping has yet to apply, if any.
        regroups_since: The same for the single alarms that grouping is further behind with.
        joining: The alarms whose cause is known, while the event that stores it waits in a worker's backlog.
        has_backlog: Whether a running worker reports a backlog of events.
        sending_since: When the sender started. No message can have been tried while it was down.
        settled_until: Whatever ended before this time was dealt with then, and needs no message now.
    """

    repairs: Mapping[str, RepairHold] = field(default_factory=dict)
    grouped_until: float | None = None
    regroups_since: Mapping[str, float] = field(default_factory=dict)
    joining: Set[str] = frozenset()
    has_backlog: bool = False
    sending_since: float = 0.0
    settled_until: float = 0.0
    mute_margin: float = MUTE_MARGIN


class CauseLink(NamedTuple):
    """A time in which an alarm had a cause.

    Attributes:
        end: When it left. If the cause had recovered by then, the end of the time that followers get to report.
        recovered_at: When the cause recovered, or NEVER.
        left_at: When the alarm list stopped showing it under the cause.
    """

    cause: Member
    start: float
    end: float
    recovered_at: float
    left_at: float


@dataclass(eq=False)
class Member:
    """One alarm of a group, or many followers that have the same history and that no message has named.

    A storm has thousands of those, and what holds for the first holds for all.
    """

    alarms: list[TrackedAlarm]
    links: list[CauseLink] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.alarm = self.alarms[0]
        self.history = self.alarm.history
        self.phase = self.history.phases[-1] if self.history.phases else Phase(0.0, is_failing=False)

    @property
    def is_open(self) -> bool:
        return not self.history.closed_at

    @cached_property
    def similar(self) -> str:
        """The key of its group of similar alerts.

        For paging, the last member that still fails remains in its group.
        """
        for phase in dropwhile(attrgetter("cause"), reversed(self.history.phases)):
            if phase.similar or phase.cause or phase.mutes or not phase.is_failing:
                return phase.similar
        return ""

    @cached_property
    def state(self) -> int:
        return max((alert.spans[-1].state for alert in self.history.alerts), key=WEIGHTS.__getitem__, default=0)

    @property
    def owners(self) -> tuple[str, ...]:
        """The team, owner and assignee of the alarm's entity."""
        spans = (span for alert in self.history.alerts for span in alert.spans if span.routes)
        newest = max(spans, key=lambda span: span.at, default=None)
        return () if newest is None else newest.routes[0].owners

    @property
    def is_left_to_cause(self) -> bool:
        """Whether a cause rule leaves it to the team of its latest cause."""
        return next((phase.is_left_to_cause for phase in reversed(self.history.phases) if phase.cause), False)

    def list_requests(self) -> list[tuple[Happening, PageRequest]]:
        """Return the pages by hand."""
        requests = ((happening, happening.request) for happening in self.history.happenings)
        return [(happening, request) for happening, request in requests if request and request.kind != "assign"]

    @cached_property
    def mute_periods(self) -> list[MutePeriod]:
        """The times in which the alarm was muted as a whole."""
        periods: list[MutePeriod] = []
        running: dict[Mute, float] = {}
        for phase in self.history.phases:
            periods += [MutePeriod(start, phase.at, mute) for mute, start in running.items() if mute not in phase.mutes]
            running = {mute: running.get(mute, phase.at) for mute in phase.mutes}
        return periods + [MutePeriod(start, NEVER, mute) for mute, start in running.items()]

    def find_last_failure(self, at: float) -> float:
        """Return when the alarm last began to fail, up to a time."""
        is_failing, since = self.find_change(at)
        return since if is_failing else self.find_change(since - 0.001)[1]

    def find_change(self, at: float) -> tuple[bool, float]:
        """Return whether the alarm was failing at a time, and since when it had or had not been."""
        is_failing, since = True, 0.0
        for index, phase in enumerate(self.history.phases):
            if phase.at <= at and (not index or phase.is_failing != is_failing):
                is_failing, since = phase.is_failing, phase.at
        return is_failing, since


@dataclass(eq=False)
class Group:
    """Everything that one decision reads, and the next times at which its result can be different.

    Attributes:
        due_times: For each member that is not due yet, when it will be.
        wake_at: The earliest of all other such times.
    """

    alarms: Collection[TrackedAlarm]
    members: list[Member]
    log: Log
    rules: Mapping[str, ActiveRule]
    directory: Directory
    holds: Holds
    now: float
    due_times: dict[Member, float] = field(default_factory=dict)
    wake_at: float = inf

    @cached_property
    def open_alarms(self) -> dict[str, Member]:
        """The member with the open alarm of each entity."""
        return {alarm.entity_id: member for member in self.members if member.is_open for alarm in member.alarms}

    @cached_property
    def failing_entities(self) -> set[str]:
        """The entities with a problem that has not ended."""
        running = (m for m in self.members if any(self.now < timeline.ends_at for timeline in m.alarm.timelines))
        return {alarm.entity_id for member in running if member.is_open for alarm in member.alarms}

    def wake_by(self, at: float) -> None:
        if self.now < at < min(self.wake_at, NEVER):
            self.wake_at = at

    def has_passed(self, at: float) -> bool:
        """Return whether a time has come, and look again at that time if it has not."""
        self.wake_by(at)
        return at <= self.now

    def is_due(self, member: Member, at: float) -> bool:
        """Like ``has_passed``, for a time that matters to one member only."""
        if self.now < at < self.due_times.get(member, NEVER):
            self.due_times[member] = at
        return at <= self.now


def build_members(alarms: Collection[TrackedAlarm], log: Log, holds: Holds, *, merge_alike: bool) -> list[Member]:
    """Return the members of a group. An alarm whose history a newer alarm continues is represented by that one."""
    newest: dict[str, TrackedAlarm] = {}
    for alarm in alarms:
        if (other := newest.setdefault(alarm.history.id, alarm)).history.rev < alarm.history.rev:
            newest[other.history.id] = alarm

    alike: dict[bytes, list[TrackedAlarm]] = {}
    members = []
    for history_id, alarm in newest.items():
        shape = alarm.shape if merge_alike else None
        if shape is None or alarm.id in holds.repairs or log.has_any(history_id, alarm.entity_id):
            members.append(Member([alarm]))
        else:
            alike.setdefault(shape, []).append(alarm)

    firsts = [*(member.alarm for member in members), *(same[0] for same in alike.values())]
    cause_ids = {phase.cause for alarm in firsts for phase in alarm.history.phases}
    causes = {alarm.id: newest[alarm.history.id] for alarm in alarms if alarm.id in cause_ids}
    # A follower that was a cause before has followers of its own.
    for cause in dict.fromkeys(causes.values()):
        if cause.shape is not None and cause in alike.get(cause.shape, ()):
            alike[cause.shape].remove(cause)
            members.append(Member([cause]))
    by_alarm = {member.alarm: member for member in members}
    members += [Member(same) for same in alike.values() if same]
    members_by_cause_id = {cause_id: by_alarm[cause] for cause_id, cause in causes.items()}
    for member in members:
        member.links = _find_links(member, members_by_cause_id)
    return members


def _find_links(member: Member, causes: Mapping[str, Member]) -> list[CauseLink]:
    links: list[CauseLink] = []
    for cause_id, joined_at, left_at in _list_causes(member.history.phases):
        # If the cause was deleted or cannot be read, the alarm pages for itself.
        if (cause := causes.get(cause_id)) is None or cause is member:
            continue
        is_failing, since = cause.find_change(left_at)
        recovered_at, end = (NEVER, left_at) if is_failing else (since, since + MAX_WAIT)
        if not is_failing and any(phase.is_dismissed and phase.at == since for phase in cause.history.phases):
            recovered_at, end = NEVER, since
        start = joined_at
        if links and links[-1].cause is cause and joined_at <= links[-1].end + REJOINING_TIME:
            start = links.pop().start
        elif links and joined_at < links[-1].end:
            links[-1] = links[-1]._replace(end=joined_at)
        links.append(CauseLink(cause, start, end, recovered_at, left_at))
    return links


def _list_causes(phases: Iterable[Phase]) -> list[tuple[str, float, float]]:
    """Return each cause that an alarm has had, with the times at which it joined and left."""
    causes: list[tuple[str, float, float]] = []
    present = ""
    for phase in phases:
        if phase.cause != present:
            if present:
                causes[-1] = (present, causes[-1][1], phase.at)
            if phase.cause:
                causes.append((phase.cause, phase.joined_at, NEVER))
            present = phase.cause
    return causes
