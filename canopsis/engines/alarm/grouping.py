"""Periodic task of the alarm engine: groups open alarms by root cause, and emits ``regroup`` events.

It loads all open alarms at startup and when a grouping rule changes, and otherwise follows the change feed.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from math import inf

from canopsis.core.event_types.regroup import GroupMembership
from canopsis.core.events.event import Event
from canopsis.core.grouping import rule as grouping
from canopsis.core.grouping.causes import UNGROUPED, CauseGraph
from canopsis.core.grouping.node import AlarmNode, Rules, node_of
from canopsis.core.grouping.regroups import build_regroups, fields_needed, read_membership
from canopsis.core.rules.rule_set import RuleSet
from canopsis.engines.alarm.host_checks import HostChecks
from canopsis.engines.alarm.timers import FIRST_PAUSE, MAX_PAUSE
from canopsis.engines.alarm_feed import AlarmFeed, current_alarms
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import alarms, change_feed
from canopsis.store.coordination import leases
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.operations import Document, Writes

MAX_BACKLOG_WAIT = 20.0
"""Extra seconds before a ``regroup`` event is repeated during a backlog. A first page waits longer for grouping."""


@dataclass(frozen=True, slots=True)
class _RegroupRetry:
    """Retry state of a ``regroup`` event that has not been applied to its alarm yet.

    Attributes:
        since: The time of the oldest change that the alarm lacks.
        at: When the event was last sent.
        pause: The seconds until it is sent again.
        sent: The membership that it carried.
        outdated_at: When the group first changed again after that.
    """

    since: float
    at: float = -inf
    pause: float = FIRST_PAUSE / 2
    sent: GroupMembership | None = None
    outdated_at: float = inf

    def is_overdue(self, now: float) -> bool:
        """Return whether the ``regroup`` event was sent at least ``pause`` seconds ago."""
        return -inf < self.at <= now - self.pause


class AlarmGrouper:
    """Computes the groups of open alarms. Runs in the periodic thread; its state is a cache of the database."""

    def __init__(self, failed: FailedItems) -> None:
        self._failed = failed
        self._live = LiveRules(grouping.KIND)
        self._rules: Rules = RuleSet()
        self._causes = CauseGraph(self._rules)
        self._host_checks = HostChecks()
        self._stored: dict[str, GroupMembership] = {}
        self._retries: dict[str, _RegroupRetry] = {}
        self._feed = AlarmFeed(change_feed.GROUPING, failed)
        self._last_run = -inf
        self._stored_pending: change_feed.PendingRegroups | None = None

    def beat(self, now: float, ctx: Context) -> tuple[list[Event], Writes]:
        """Regroup the open alarms by root cause. Raises StoreError.

        Returns the ``regroup`` events that apply the result to the alarms, and the writes that record this task's
        progress.
        """
        rules = self._live.current(ctx)
        is_loaded = -inf < self._last_run <= now
        reload_all = not is_loaded or rules is not self._rules
        fields = fields_needed(rules)
        changed = self._feed.read(fields, ctx)
        overdue = self._find_overdue(now, ctx)
        if reload_all or changed.has_gap:
            ids, documents = set[str](), ctx.ask(alarms.open_with_fields, None, fields)
            self._rules, self._causes, self._stored, self._retries = rules, CauseGraph(rules), {}, {}
            self._host_checks = HostChecks()
        else:
            # An overdue ``regroup`` can mean that the alarm is in the feed, but the database rejected its write.
            ids, documents = current_alarms(changed, fields, ctx, doubtful=overdue)
        # If anything below fails, the next run reloads all alarms.
        self._last_run = -inf
        suspects = [x["_id"] for x in documents if x.get("followers")] if reload_all else self._without_cause(overdue)
        damaged = self._find_damaged(suspects, ctx)
        read = self._update_graph((alarm for alarm in documents if alarm["_id"] not in damaged), ids)
        hosts = self._causes.hosts_behind_failed_parents()
        self._causes.set_ok_hosts(self._host_checks.find_ok_hosts(hosts, now, ctx))
        self._schedule_regroups(self._causes.settle(now), read, now)
        self._last_run = now
        done = changed.done
        pending = self._list_pending()
        if pending != self._stored_pending or done or reload_all:
            update = change_feed.pending_since_update(*pending) if pending else change_feed.pending_since_update(None)
            done = [update, *done]
            self._stored_pending = pending
        return self._events(overdue, now), {change_feed.COLLECTION: done} if done else {}

    def _list_pending(self) -> change_feed.PendingRegroups | None:
        if not self._retries:
            return None
        since = min(retry.since for retry in self._retries.values())
        others = sorted(self._without_cause(self._retries))
        return change_feed.PendingRegroups(since, joining=sorted(self._retries.keys() - others), others=others)

    def _find_overdue(self, now: float, ctx: Context) -> set[str]:
        """Return the ids of the alarms whose ``regroup`` event may have been lost. Raises StoreError."""
        overdue = {name for name, retry in self._retries.items() if retry.is_overdue(now)}
        has_backlog = bool(overdue) and ctx.ask(leases.is_behind)
        if has_backlog:
            # The events are probably still queued, and repeating them would add to the backlog.
            return {name for name in overdue if self._retries[name].is_overdue(now - MAX_BACKLOG_WAIT)}
        return overdue

    def _without_cause(self, alarm_ids: Iterable[str]) -> list[str]:
        return [name for name in alarm_ids if self._causes.standing.get(name, UNGROUPED).cause is None]

    def _find_damaged(self, alarm_ids: list[str], ctx: Context) -> set[str]:
        """Return the alarms that cannot be decoded. No event can change them, so they must not lead a group."""
        readable = ctx.ask(alarms.by_ids, alarm_ids, self._failed.attempt) if alarm_ids else []
        return set(alarm_ids) - {alarm.id for alarm in readable}

    def _update_graph(self, documents: Iterable[Document], changed_ids: set[str]) -> set[str]:
        attempts = (self._failed.attempt(f"grouping of alarm {alarm['_id']}", self._read, alarm) for alarm in documents)
        read = set()
        for node, stored in [result for result in attempts if result is not None]:
            self._stored[node.id] = stored
            self._causes.put(node, stored)
            read.add(node.id)
        for name in changed_ids - read:
            self._causes.remove(name)
            self._stored.pop(name, None)
            self._retries.pop(name, None)
        return read

    def _read(self, alarm: Document) -> tuple[AlarmNode, GroupMembership]:
        return node_of(alarm, self._rules), read_membership(alarm)

    def _schedule_regroups(self, changed: set[str], read: set[str], now: float) -> None:
        for name in changed | read:
            retry = self._retries.pop(name, None)
            wanted, stored = self._causes.standing.get(name, UNGROUPED), self._stored[name]
            if wanted == stored:
                continue
            if retry is None:
                retry = _RegroupRetry(now)
            elif retry.sent == stored:
                retry = _RegroupRetry(min(retry.outdated_at, now))
            elif name in changed and wanted.followers and retry.sent and retry.sent.followers:
                # Send a group's new size only after the last one is stored, or a slower worker would get more work.
                retry = replace(retry, outdated_at=min(retry.outdated_at, now))
            elif name in changed:
                retry = _RegroupRetry(now if name in read else retry.since)
            self._retries[name] = retry

    def _events(self, overdue: set[str], now: float) -> list[Event]:
        """Return the due ``regroup`` events, each of which updates the group of one alarm."""
        due = [name for name, retry in self._retries.items() if retry.at == -inf or name in overdue]
        for name in due:
            retry = self._retries[name]
            pause, membership = min(2 * retry.pause, MAX_PAUSE), self._causes.standing.get(name, UNGROUPED)
            self._retries[name] = _RegroupRetry(retry.since, at=now, pause=pause, sent=membership)
        return [*build_regroups(self._causes, due, now)]
