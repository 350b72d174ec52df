"""Keeps the followers of large groups between rounds. In a storm, every round would otherwise read all of them."""

from __future__ import annotations

from collections.abc import Collection
from math import inf

from canopsis.core.notifications.paging.covered_followers import CoveredFollowers
from canopsis.core.notifications.paging.notice import FollowersByCause, Notice, index_followers, notice_id
from canopsis.core.notifications.paging.rounds import RoundResult
from canopsis.store.live_rules import StoreAccess
from canopsis.store.notifications import notices

MIN_GROUP_SIZE = 10

MAX_IDLE = 60.0
"""Seconds after the last change of a follower at which the memory is freed."""


class FollowerCache:
    """Holds only what was read from the database, so a write that fails cannot make it wrong."""

    def __init__(self) -> None:
        self._groups: FollowersByCause = {}
        self._written: list[Notice] = []
        self._covered: list[CoveredFollowers] = []
        self._unread: dict[str, set[str]] = {}
        """For each cached group, the notice ids of its new covered followers. Most rounds need none of them."""
        self._used_at = -inf

    def begin_beat(self, now: float, database: StoreAccess) -> None:
        """Read the notices again that the last round has changed. Raises StoreError."""
        if not self._groups or self._covered or any(notice.group.under for notice in self._written):
            self._used_at = now
        if not 0 <= now - self._used_at < MAX_IDLE:
            self._groups, self._unread = {}, {}
        if self._groups and self._written:
            self._refresh(database)
        for record in (record for record in self._covered if record.under in self._groups):
            notice_ids = (notice_id(record.rule, follower.alarm_id) for follower in record.followers)
            self._unread.setdefault(record.under, set()).update(notice_ids)
        self._written, self._covered = [], []

    def invalidate(self, result: RoundResult) -> None:
        self._written += result.notices.values()
        self._covered += result.covered

    def find(self, notice_ids: Collection[str], database: StoreAccess) -> FollowersByCause:
        """Return the followers of these notices. The caller may edit the result. Raises StoreError."""
        if incomplete := self._unread.keys() & notice_ids:
            self._add_followers([name for under in incomplete for name in self._unread[under]], database)
            self._unread = {under: names for under, names in self._unread.items() if under not in incomplete}
        groups = {name: self._groups[name] for name in notice_ids if name in self._groups}
        if uncached := [name for name in notice_ids if name not in groups]:
            groups |= index_followers(database.ask(notices.followers, uncached))
        self._groups |= {name: group for name, group in groups.items() if len(group) >= MIN_GROUP_SIZE}
        return {name: group.copy() for name, group in groups.items()}

    def _refresh(self, database: StoreAccess) -> None:
        alarm_ids_by_rule: dict[str, set[str]] = {}
        for notice in self._written:
            alarm_ids_by_rule.setdefault(notice.rule, set()).add(notice.alarm_id)
        for name, group in self._groups.items():
            for alarm_id in group.keys() & alarm_ids_by_rule.get(name.rpartition("/")[2], set()):
                del group[alarm_id]
        self._add_followers([notice.id for notice in self._written], database)

    def _add_followers(self, notice_ids: Collection[str], database: StoreAccess) -> None:
        for under, problem in database.ask(notices.followers_among, notice_ids):
            if under in self._groups:
                self._groups[under][problem.alarm_id] = problem
