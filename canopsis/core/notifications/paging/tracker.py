"""Keeps the histories of the alarms in memory, and knows which to evaluate when.

Hints and timers only make pages punctual. The sweep evaluates every alarm about once a minute, whatever they did.

In a storm, followers join their cause for minutes, and nearly all are covered by its page. Evaluating the complete
group for each would take quadratic time. So a new follower is first *screened*: evaluated with its cause, but
without the other followers. The complete group is evaluated only if that finds something to do.
"""

import heapq
from collections.abc import Collection, Iterable
from itertools import chain, islice
from math import inf

from canopsis.core.notifications.paging.clock_changes import MAX_SKEW, move_to_present
from canopsis.core.notifications.paging.group import Group, TrackedAlarm
from canopsis.core.notifications.paging.log import LogEntry

FOLLOWERS_PER_GROUP = 10
"""Evaluating this many followers takes about as long as evaluating one alarm by itself."""

STORM_SIZE = 100
SCREENING_INTERVAL = 2.0
"""The new followers of a cause that has ``STORM_SIZE`` of them are screened together, once in this many seconds."""


class Tracker:
    """The open alarms, the resolved ones that may still need a message, and the queue of those to evaluate."""

    def __init__(self) -> None:
        self.alarms: dict[str, TrackedAlarm] = {}
        self._by_own_key: dict[str, tuple[str, ...]] = {}
        self._by_group_key: dict[str, set[str]] = {}
        self._named: dict[str, set[str]] = {}
        """For each history or entity, those that a page has named together with it."""
        self._urgent: dict[str, None] = {}
        self._to_sweep: dict[str, None] = {}
        self._to_screen: dict[str, set[str]] = {}
        """The ids of the new followers, by that of their cause."""
        self._screened_at = -inf
        self._timers: list[tuple[float, str]] = []
        self._wake_times: dict[str, float] = {}
        self._moved: dict[str, TrackedAlarm] = {}

    def put(self, alarm: TrackedAlarm) -> bool:
        """Remember an alarm, and return whether it is newer than what was known."""
        known = self.alarms.get(alarm.id)
        if known is not None:
            if alarm.history.rev < known.history.rev or alarm.history == known.history:
                return False
            self._unlink(known)
            # Its history no longer shows these groups, and it may have had their timer.
            for key in set(known.group_keys).difference(alarm.group_keys):
                self.wake(islice(chain(self._by_own_key.get(key, ()), self._by_group_key.get(key, ())), 1))
        self.alarms[alarm.id] = alarm
        for key in alarm.own_keys:
            self._by_own_key[key] = (*self._by_own_key.get(key, ()), alarm.id)
        for key in alarm.group_keys:
            self._by_group_key.setdefault(key, set()).add(alarm.id)
        return True

    def get_in_present(self, alarm_id: str, now: float) -> TrackedAlarm:
        """Return an alarm to evaluate. If the clock was set back since it changed, its times count from now."""
        alarm, moved = self.alarms[alarm_id], self._moved.get(alarm_id)
        if moved is not None and (moved.history.rev, moved.history.rules_hash) == (
            alarm.history.rev,
            alarm.history.rules_hash,
        ):
            return moved
        if alarm.changed_at <= now + MAX_SKEW:
            return alarm
        moved = self._moved[alarm_id] = TrackedAlarm(alarm.id, alarm.entity_id, move_to_present(alarm.history, now))
        return moved

    def remove(self, alarm_id: str) -> None:
        if (known := self.alarms.pop(alarm_id, None)) is not None:
            self._unlink(known)
            for key in (key for key in known.own_keys if key not in self._by_own_key):
                for other in self._named.pop(key, ()):
                    self._named[other].discard(key)
        for queue in (self._urgent, self._to_sweep, self._wake_times, self._moved):
            queue.pop(alarm_id, None)

    def link(self, entry: LogEntry) -> None:
        """Evaluate the alarms that a page names together from now on."""
        for entity_id in entry.mentions.keys() - {entry.entity_id}:
            self._named.setdefault(entity_id, set()).add(entry.history)
            self._named.setdefault(entry.history, set()).add(entity_id)

    def wake(self, alarm_ids: Iterable[str]) -> None:
        self._urgent.update(dict.fromkeys(alarm_ids))

    def wake_at(self, alarm_id: str, at: float) -> None:
        if at < self._wake_times.get(alarm_id, inf):
            self._wake_times[alarm_id] = at
            heapq.heappush(self._timers, (at, alarm_id))

    def begin_sweep(self) -> None:
        self._to_sweep.update(dict.fromkeys(self.alarms))

    @property
    def is_sweeping(self) -> bool:
        return bool(self._to_sweep)

    @property
    def has_work(self) -> bool:
        return bool(self._urgent or self._to_sweep)

    @property
    def next_timer(self) -> float:
        return min(self._next_alarm_timer, self._screened_at + SCREENING_INTERVAL if self._to_screen else inf)

    @property
    def _next_alarm_timer(self) -> float:
        while self._timers and self._wake_times.get(self._timers[0][1]) != self._timers[0][0]:
            heapq.heappop(self._timers)
        return self._timers[0][0] if self._timers else inf

    def take_followers(self, now: float) -> list[set[str]]:
        """Return the ids of the followers to screen now, together with their causes. Call it before ``take_groups``."""
        while self._next_alarm_timer <= now:
            _, alarm_id = heapq.heappop(self._timers)
            del self._wake_times[alarm_id]
            self._urgent[alarm_id] = None
        woken, self._urgent = self._urgent, {}
        for alarm in filter(None, map(self.alarms.get, woken)):
            if self._can_screen(alarm):
                self._to_screen.setdefault(alarm.group_keys[0], set()).add(alarm.id)
            else:
                self._urgent[alarm.id] = None

        is_time = not self._screened_at <= now < self._screened_at + SCREENING_INTERVAL
        self._screened_at = now if is_time else self._screened_at
        ready = [name for name in self._to_screen if is_time or len(self._by_group_key.get(name, ())) < STORM_SIZE]
        waiting = ((cause_id, self._to_screen.pop(cause_id)) for cause_id in ready)
        # The complete group of a cause that was woken is evaluated anyway.
        followers = [self.list_screenable(alarm_ids) for cause_id, alarm_ids in waiting if cause_id not in self._urgent]
        return [self._find_linked(alarm_ids, with_groups=False) for alarm_ids in followers if alarm_ids]

    def take_groups(self, limit: int) -> list[set[str]]:
        """Return the ids of about ``limit`` alarms to evaluate now, in groups. Those of the sweep come last."""
        groups = self.find_groups(chain(self._urgent, self._to_sweep), limit)
        for alarm_id in chain.from_iterable(groups):
            self._urgent.pop(alarm_id, None)
            self._to_sweep.pop(alarm_id, None)
        return groups

    def find_groups(self, alarm_ids: Iterable[str], limit: float = inf) -> list[set[str]]:
        """Return the ids of these alarms and of all that are linked to them, in groups without links between them."""
        groups: list[set[str]] = []
        grouped: set[str] = set()
        for alarm_id in alarm_ids:
            # Followers are cheap, because those that are alike are evaluated once.
            if len(groups) + len(grouped) / FOLLOWERS_PER_GROUP >= limit:
                break
            if alarm_id not in grouped and alarm_id in self.alarms:
                groups.append(self._find_linked({alarm_id}, with_groups=True))
                grouped |= groups[-1]
        return groups

    def replace_timers(self, alarm_ids: Collection[str], group: Group) -> None:
        """Replace the timers of some alarms with those that a decision about them has found."""
        for alarm_id in self._wake_times.keys() & alarm_ids:
            del self._wake_times[alarm_id]
        for member, at in group.due_times.items():
            for alarm in member.alarms:
                self.wake_at(alarm.id, at)
        self.wake_group_at([member.alarm.id for member in group.members], group.wake_at)

    def wake_group_at(self, alarm_ids: Iterable[str], at: float) -> None:
        """Set one timer for linked alarms, on one that stays at least as long as the others."""
        if at < inf:
            alarms = (self.alarms[alarm_id] for alarm_id in alarm_ids)
            last = max(alarms, key=lambda alarm: (alarm.history.closed_at or inf, not self._can_screen(alarm)))
            self.wake_at(last.id, at)

    def list_screenable(self, alarm_ids: Iterable[str]) -> set[str]:
        return {alarm.id for alarm in filter(None, map(self.alarms.get, alarm_ids)) if self._can_screen(alarm)}

    def _can_screen(self, alarm: TrackedAlarm) -> bool:
        """Whether an alarm has done nothing but fail and join a cause that is still open.

        Any other change can take a problem out of an escalation, which matters to the followers that remain.
        """
        cause = self.alarms.get(alarm.only_cause)
        return cause is not None and not cause.history.closed_at and alarm.id not in self._by_group_key

    def _find_linked(self, alarm_ids: set[str], *, with_groups: bool) -> set[str]:
        """Return these alarms, and all that they refer to. ``with_groups`` adds the other members of their groups."""
        linked, new_ids, seen_keys = set(alarm_ids), alarm_ids, set[str]()
        while new_ids:
            alarms = [self.alarms[alarm_id] for alarm_id in new_ids]
            keys = set[str]().union(*(a.own_keys for a in alarms), *(a.group_keys for a in alarms)) - seen_keys
            named = keys
            while named := set[str]().union(*(self._named[key] for key in self._named.keys() & named)) - keys:
                keys |= named
            seen_keys |= keys
            new_ids = set(chain.from_iterable(filter(None, map(self._by_own_key.get, keys))))
            if with_groups:
                new_ids.update(*filter(None, map(self._by_group_key.get, keys)))
            new_ids -= linked
            linked |= new_ids
        return linked

    def _unlink(self, alarm: TrackedAlarm) -> None:
        for key in alarm.own_keys:
            if others := tuple(other for other in self._by_own_key.pop(key) if other != alarm.id):
                self._by_own_key[key] = others
        for key in alarm.group_keys:
            self._by_group_key[key].discard(alarm.id)
            if not self._by_group_key[key]:
                del self._by_group_key[key]
