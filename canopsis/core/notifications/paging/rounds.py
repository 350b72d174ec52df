"""Runs ``decide`` for the alarms that need it: loads their facts, and returns what to write.

Everything in memory is a copy of stored facts. The delivery log is read again for each decision, so a write that
failed is simply owed again.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from math import inf
from typing import Any, NamedTuple, Protocol

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, UnnotifiedMark
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.notifications.paging.decision import Decision, decide
from canopsis.core.notifications.paging.escalation import MIN_DELIVERY_WAIT
from canopsis.core.notifications.paging.group import Holds, TrackedAlarm
from canopsis.core.notifications.paging.log import LogEntry
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.problems import HISTORY_AFTER
from canopsis.core.notifications.paging.recording import Recorder
from canopsis.core.notifications.paging.tracker import Tracker
from canopsis.core.notifications.paging.waits import has_ended_in_repair
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.runbooks.hold import RepairHold

SWEEP_INTERVAL = 55.0

SETTLING_TIME = 1200.0
"""Seconds after its last change within which an alarm that has ended gets its last messages, if the sender runs."""

MAX_GROUPS = 1000
"""One round evaluates at most this many groups, so that a long sweep holds up no page."""

RETRY_AFTER = 5.0
"""Seconds until a group is evaluated again if that raised an error."""

Attempt = Callable[[str, Callable[[], Any]], Any]
"""Calls a function for a named item. If the item makes it raise, logs that and returns None."""


class StoredState(NamedTuple):
    """What the sweep compares its memory with.

    Attributes:
        revisions: The revision of the history of each alarm that is open, or was resolved lately.
        logged: The id of the newest alarm of each history that has a delivery log.
        marks: The marks "nobody notified", by alarm id.
    """

    revisions: Mapping[str, int]
    logged: Mapping[str, str]
    marks: Mapping[str, UnnotifiedMark]


class Records(Protocol):
    """Read access to the stored facts. What is damaged or deleted is left out."""

    def read_state(self, resolved_since: float) -> StoredState: ...

    def read_alarms(self, alarm_ids: Collection[str]) -> Iterable[Alarm]: ...

    def read_histories(self, alarm_ids: Collection[str]) -> Iterable[TrackedAlarm]: ...

    def read_log(self, history_ids: Collection[str]) -> Iterable[LogEntry]: ...

    def find_repairs(self, alarm_ids: Collection[str], now: float) -> Mapping[str, RepairHold]: ...


@dataclass(slots=True)
class Round:
    """What a round has to write.

    Attributes:
        alarms: The alarms that the messages are about, by id.
        marks: The marks "nobody notified" that have changed, by alarm id. None removes one.
        released: The ids of the log entries that no decision needs any more.
        orphaned: The ids of the histories whose alarm has been deleted, and whose log is therefore not needed.
        saved_by_repair: The alarms that an automatic repair ended before anybody was paged.
        settled_until: Set when a sweep has been completed. See ``Holds``.
        decisions: What all of this follows from. A dry run explains them.
    """

    messages: list[OutgoingMessage] = field(default_factory=list)
    alarms: dict[str, Alarm] = field(default_factory=dict)
    withdrawn: set[str] = field(default_factory=set)
    marks: dict[str, UnnotifiedMark | None] = field(default_factory=dict)
    released: list[str] = field(default_factory=list)
    orphaned: list[str] = field(default_factory=list)
    saved_by_repair: set[str] = field(default_factory=set)
    settled_until: float | None = None
    decisions: list[Decision] = field(default_factory=list)


class Pager:
    """The sender's memory of the alarms. ``attempt`` keeps one bad group from stopping the others."""

    def __init__(self, attempt: Attempt, *, sweep_interval: float = SWEEP_INTERVAL) -> None:
        self._sweep_interval = sweep_interval
        self.tracker = Tracker()
        self.attempt = attempt
        self._swept_at = -inf
        self._is_sweeping = False
        self._to_load: set[str] = set()
        self._unreadable: set[str] = set()
        self._logged: set[str] = set()
        """The ids of the histories that may have a delivery log. In a storm, most have none."""
        self._marks: dict[str, UnnotifiedMark] = {}

    @property
    def next_sweep_at(self) -> float:
        return self._swept_at + self._sweep_interval

    @property
    def has_work(self) -> bool:
        return bool(self._to_load) or self.tracker.has_work

    def is_due(self, now: float) -> bool:
        return self.has_work or self.tracker.next_timer <= now or not self._swept_at <= now < self.next_sweep_at

    def note_changes(self, alarms: Iterable[TrackedAlarm]) -> None:
        self.tracker.wake([alarm.id for alarm in alarms if self.tracker.put(alarm)])

    def note_messages(self, alarm_ids: Collection[str]) -> None:
        """Evaluate these alarms, because a message about each was delivered, has failed or was queued elsewhere."""
        self._to_load.update(alarm_ids)

    def request_sweep(self) -> None:
        self._swept_at = -inf

    def run_round(self, records: Records, recorder: Recorder, directory: Directory, holds: Holds, now: float) -> Round:
        result = Round()
        if not self._swept_at <= now < self.next_sweep_at:
            result.orphaned = self._begin_sweep(records, holds, now)
        if self._to_load:
            self._load(self._to_load, records.read_histories(self._to_load))
            known = self.tracker.alarms
            self._logged.update(known[alarm_id].history.id for alarm_id in self._to_load if alarm_id in known)
            self.tracker.wake(self._to_load)
            self._to_load = set()

        decider = _Decider(self, records, recorder, directory, holds, now)
        if parts := self.tracker.take_followers(now):
            result.decisions += self._screen(parts, decider, recorder)
        groups = self._complete(self.tracker.take_groups(MAX_GROUPS), records, recorder)
        for alarm_ids, decision in decider.decide_all(groups, result.alarms):
            self._collect(alarm_ids, decision, result)
        if self._is_sweeping and not self.tracker.is_sweeping:
            self._is_sweeping = False
            # An alarm that could not be evaluated may still be owed a report, for as long as any is sent.
            lag = HISTORY_AFTER if decider.has_failed else SETTLING_TIME
            result.settled_until = max(holds.settled_until, self._swept_at - lag)
        return result

    def _screen(self, parts: list[set[str]], decider: _Decider, recorder: Recorder) -> Iterator[Decision]:
        """Evaluate followers with their causes. Yield each decision that needs nothing, and wake the other groups."""
        entries, holds = decider.read_facts(parts)
        for alarm_ids in parts:
            is_complete = not self._find_missing([alarm_ids], recorder)
            decision = decider.decide(alarm_ids, entries, holds) if is_complete else None
            if decision is None or decision.messages or decision.withdrawn or self._has_marks(alarm_ids, decision):
                self.tracker.wake(alarm_ids)
            else:
                # The timer of the cause is that of the complete group, and stays.
                self.tracker.replace_timers(self.tracker.list_screenable(alarm_ids), decision.group)
                yield decision

    def _has_marks(self, alarm_ids: set[str], decision: Decision) -> bool:
        return bool(decision.marks) or not self._marks.keys().isdisjoint(alarm_ids)

    def _begin_sweep(self, records: Records, holds: Holds, now: float) -> list[str]:
        """Queue all alarms. Return the ids of the histories that have a log, but no alarm."""
        state, known = records.read_state(holds.settled_until), self.tracker.alarms
        changed = {name for name, rev in state.revisions.items() if name not in known or known[name].history.rev < rev}
        changed.update(
            name for name, alarm in known.items() if not alarm.history.closed_at and name not in state.revisions
        )
        changed.update(alarm_id for alarm_id in state.logged.values() if alarm_id not in known)
        self._unreadable = set()
        self._load(changed, records.read_histories(changed) if changed else ())
        # A page links the alarms that it names. That must be known before any of them is evaluated.
        for entry in records.read_log(state.logged.keys() - self._logged):
            self.tracker.link(entry)
        self._logged, self._marks = set(state.logged), dict(state.marks)
        self._swept_at, self._is_sweeping = now, True
        self.tracker.begin_sweep()
        gone = self._unreadable - state.revisions.keys()
        return [history_id for history_id, alarm_id in state.logged.items() if alarm_id in gone]

    def _load(self, alarm_ids: Collection[str], loaded: Iterable[TrackedAlarm]) -> bool:
        """Remember the alarms that were read, and forget those that could not be. Return whether anything changed."""
        missing, has_changed = set(alarm_ids), False
        for alarm in loaded:
            missing.discard(alarm.id)
            has_changed |= self.tracker.put(alarm)
        for alarm_id in missing:
            self.tracker.remove(alarm_id)
        self._unreadable |= missing
        return has_changed or bool(missing)

    def load_alarms(self, alarm_ids: Collection[str], records: Records, recorder: Recorder) -> dict[str, Alarm]:
        """Read complete alarms, and bring their histories up to date with the rules."""
        alarms = {alarm.id: alarm for alarm in records.read_alarms(alarm_ids)}
        tracked = (self.attempt(f"alarm {name}", partial(track, alarm, recorder)) for name, alarm in alarms.items())
        self._load(alarm_ids, filter(None, tracked))
        return alarms

    def _complete(self, groups: list[set[str]], records: Records, recorder: Recorder) -> list[set[str]]:
        """Load the causes that the groups lack, and match their alarms against the rules that were edited."""
        if not (missing := self._find_missing(groups, recorder)):
            return groups
        self.load_alarms(missing, records, recorder)
        return self.tracker.find_groups(chain.from_iterable(groups))

    def _find_missing(self, groups: list[set[str]], recorder: Recorder) -> set[str]:
        known = self.tracker.alarms
        alarms = [known[alarm_id] for group in groups for alarm_id in group]
        histories = (alarm.history for alarm in alarms)
        needed = {phase.cause for history in histories for phase in history.phases if phase.cause not in known}
        needed.update(a.id for a in alarms if a.history.rules_hash != recorder.rules_hash and not a.history.closed_at)
        return needed - {""} - self._unreadable

    def list_logged(self, alarms: Iterable[TrackedAlarm], recorder: Recorder) -> set[str]:
        """Return the ids of those histories that may have a delivery log."""
        if recorder.has_notifiers:
            # The worker queues the messages of a rule with a notifier.
            return {name for alarm in alarms for name in (alarm.id, alarm.history.id)}
        return {alarm.history.id for alarm in alarms if alarm.history.id in self._logged}

    def _collect(self, alarm_ids: set[str], decision: Decision, result: Round) -> None:
        group = decision.group
        marks = self._find_marks_to_keep(alarm_ids, decision) | decision.marks
        self.tracker.replace_timers(alarm_ids, group)
        for message in decision.messages:
            self._logged.add(message.entry.history)
            self.tracker.link(message.entry)
        result.decisions.append(decision)
        result.messages += decision.messages
        result.withdrawn |= decision.withdrawn
        for alarm_id in (self._marks.keys() & alarm_ids) | marks.keys():
            old, new = self._marks.pop(alarm_id, None), marks.get(alarm_id)
            if old is not None and old.since and new is not None:
                # Keep the time at which the alarm was first marked, even if the rule or the reason has changed.
                # A stored mark that could not be decoded has the time 0, and is replaced completely.
                new = structs.replace(new, since=old.since)
            if new != old:
                result.marks[alarm_id] = new
            if new is not None:
                self._marks[alarm_id] = new
        for problem in decision.problems if group.holds.repairs else ():
            member = problem.member
            if (
                not member.is_open
                and has_ended_in_repair(problem, decision.escalations[problem].pages, group)
                and not group.log.entries_about(member.history.id)
            ):
                result.saved_by_repair.add(member.alarm.id)
        if not decision.messages:
            result.released += self._forget_finished(alarm_ids, decision)

    def _find_marks_to_keep(self, alarm_ids: set[str], decision: Decision) -> dict[str, UnnotifiedMark]:
        """Return the marks "nobody notified" that a restart of the sender must not remove, by alarm id.

        For ``MIN_DELIVERY_WAIT`` after a restart, a decision treats overdue pages as on their way and returns no mark.
        Nobody has been reached yet, so an alarm that was already marked stays marked.
        """
        group = decision.group
        if self._marks.keys().isdisjoint(alarm_ids) or group.has_passed(group.holds.sending_since + MIN_DELIVERY_WAIT):
            return {}
        waiting = (problem.member for problem, outcome in decision.outcomes.items() if outcome.state == "waiting")
        alarms = (alarm for member in waiting if member.phase.is_failing for alarm in member.alarms)
        return {alarm.id: self._marks[alarm.id] for alarm in alarms if alarm.id in self._marks}

    def _forget_finished(self, alarm_ids: set[str], decision: Decision) -> list[str]:
        """Drop the resolved alarms that have got all their messages. Return the log entries that are not needed now."""
        log, settled_until = decision.group.log, decision.group.holds.settled_until
        released = log.find_superseded(settled_until - SETTLING_TIME)
        newest = {alarm.id for member in decision.group.members for alarm in member.alarms}
        for alarm in [self.tracker.alarms[alarm_id] for alarm_id in alarm_ids]:
            history = alarm.history
            if not history.closed_at or settled_until <= history.closed_at + RECOVERY_TIME:
                continue
            keys = {alarm.id, history.id} if alarm.id in newest else {alarm.id} - {history.id}
            entries = [entry for key in keys for entry in log.entries_about(key)]
            is_busy = any(entry.result == "pending" or entry.at > settled_until for entry in entries)
            if alarm.id not in newest or not (is_busy or history.id in decision.unfinished):
                self.tracker.remove(alarm.id)
                released += [entry.id for entry in entries]
        if not alarm_ids <= self.tracker.alarms.keys():
            # The dropped alarms may have been the only link between others, which then need a timer each.
            for remaining in self.tracker.find_groups(sorted(alarm_ids)):
                self.tracker.wake_group_at(remaining, decision.group.wake_at)
        return released


def track(alarm: Alarm, recorder: Recorder) -> TrackedAlarm:
    return TrackedAlarm(alarm.id, alarm.entity_id, recorder.catch_up(alarm))


class _Decider:
    """Decides for the groups of one round, with one query of each kind for all of them."""

    def __init__(
        self, pager: Pager, records: Records, recorder: Recorder, directory: Directory, holds: Holds, now: float
    ) -> None:
        self._pager, self._tracker, self._records, self._recorder = pager, pager.tracker, records, recorder
        self._rules = {rule.id: rule for rule in recorder.rules.rules}
        self._directory, self._holds, self._now = directory, holds, now
        self.has_failed = False

    def decide_all(self, groups: list[set[str]], alarms: dict[str, Alarm]) -> list[tuple[set[str], Decision]]:
        """Return each group with its decision, and add the alarms that their messages are about to ``alarms``."""
        final: list[tuple[set[str], Decision]] = []
        while groups:
            decided = self._decide_each(groups)
            about = {message.entry.alarm_id for _, decision in decided for message in decision.messages}
            before = {alarm_id: self._tracker.alarms[alarm_id] for alarm_id in about - alarms.keys()}
            if before:
                alarms |= self._pager.load_alarms(before.keys(), self._records, self._recorder)
            # A message shows its alarm as it is now. If that is newer than what was decided on, decide again.
            changed = {name for name, alarm in before.items() if self._tracker.alarms.get(name) is not alarm}
            groups = self._tracker.find_groups(name for ids, _ in decided if changed & ids for name in ids)
            again = set[str]().union(changed, *groups)
            final = [(ids, decision) for ids, decision in (*final, *decided) if again.isdisjoint(ids)]
        return final

    def read_facts(self, groups: list[set[str]]) -> tuple[dict[str, list[LogEntry]], Holds]:
        """Return the delivery log of some groups by history, and the holds with their repairs."""
        alarms = [self._tracker.alarms[alarm_id] for group in groups for alarm_id in group]
        entries: dict[str, list[LogEntry]] = {}
        for entry in self._records.read_log(self._pager.list_logged(alarms, self._recorder)):
            entries.setdefault(entry.history, []).append(entry)
        repairable = (alarm for alarm in alarms if alarm.history.phases and not alarm.history.phases[-1].cause)
        recent = [alarm.id for alarm in repairable if alarm.history.id not in entries or self._is_recent(alarm)]
        return entries, replace(self._holds, repairs=self._records.find_repairs(recent, self._now))

    def _decide_each(self, groups: list[set[str]]) -> list[tuple[set[str], Decision]]:
        entries, holds = self.read_facts(groups)
        decided = []
        for group in groups:
            if (decision := self.decide(group, entries, holds)) is not None:
                decided.append((group, decision))
            elif len(group) > 1:
                decided += self._decide_without_damaged(group, entries, holds)
        return decided

    def _decide_without_damaged(
        self, group: set[str], entries: Mapping[str, Sequence[LogEntry]], holds: Holds
    ) -> list[tuple[set[str], Decision]]:
        """Whatever is wrong with one alarm must not keep the others of its group from being paged."""
        singles = {name: decision for name in sorted(group) if (decision := self.decide({name}, entries, holds))}
        healthy = set(singles)
        if 1 < len(healthy) < len(group) and (decision := self.decide(healthy, entries, holds)):
            return [(healthy, decision)]
        return [({name}, decision) for name, decision in singles.items()]

    def _is_recent(self, alarm: TrackedAlarm) -> bool:
        return alarm.changed_at + RECOVERY_TIME > self._holds.settled_until

    def decide(self, group: set[str], entries: Mapping[str, Sequence[LogEntry]], holds: Holds) -> Decision | None:
        alarms = [self._tracker.get_in_present(alarm_id, self._now) for alarm_id in sorted(group)]
        history_ids = entries.keys() & {name for alarm in alarms for name in (alarm.id, alarm.history.id)}
        log = [entry for history_id in history_ids for entry in entries[history_id]]
        run = partial(decide, alarms, log, rules=self._rules, directory=self._directory, holds=holds, now=self._now)
        # An item that has failed is set aside by its name, so a group must not share that with its first alarm.
        related = f" and {len(alarms) - 1} related" if len(alarms) > 1 else ""
        decision: Decision | None = self._pager.attempt(f"notifications of alarm {alarms[0].id}{related}", run)
        if decision is None:
            self.has_failed = True
            self._tracker.wake_at(alarms[0].id, self._now + RETRY_AFTER)
        return decision
