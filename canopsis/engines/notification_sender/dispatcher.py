"""Periodically decides which notifications to send, and adds them to the outbox.

It needs no transaction. The outbox is the delivery log, so whatever a crash leaves unwritten is still owed afterwards,
and what was written is not owed again.
"""

from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from typing import Any

from canopsis.core import budget
from canopsis.core.notifications.messages.wording import MAX_LISTED
from canopsis.core.notifications.paging.group import Holds
from canopsis.core.notifications.paging.log import NO_DESTINATION
from canopsis.core.notifications.paging.recording import Recorder
from canopsis.core.notifications.paging.rounds import Pager, Round
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import CompiledRule, NotificationRule
from canopsis.core.runbooks import runbook
from canopsis.engines.notification_sender.records import StoredRecords
from canopsis.engines.notification_sender.runbooks import RoundRunbooks
from canopsis.notifiers.notifier import notifiers
from canopsis.runtime.contract import Context, Effects
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import alarms, change_feed, fallback, inactive_contacts, notifications
from canopsis.store.coordination import leases
from canopsis.store.live_rules import LiveDeclared, LiveRules
from canopsis.store.mongo.operations import Document, Insert, Operation, Writes
from canopsis.store.notifications import results, unnotified
from canopsis.store.paging import TRACKED_FIELDS, LiveRecorder, delivery_log, histories

MAX_HINTS = 20_000
"""The maximum number of changed alarms that one round reads from the change feed."""

MAX_RESULTS = 2000
"""The same for delivery results."""


class Dispatcher:
    """Runs in the periodic thread. Its state in memory is only a cache of the database."""

    def __init__(
        self, rules: LiveRules[NotificationRule, CompiledRule], declared: LiveDeclared, failed: FailedItems
    ) -> None:
        self._failed = failed
        self._recorder = LiveRecorder(rules)
        self._declared = declared
        self._runbooks = LiveRules(runbook.KIND)
        # A storm can exceed any limit on work, and must still be paged.
        self._pager = Pager(lambda item, work: failed.attempt(item, budget.unlimited()(work)))
        self._configuration: tuple[Recorder, Mapping[str, Any], Directory] | None = None
        self._started_at: float | None = None
        self._settled_until: float | None = None
        self._skips_next_beat = False

    @property
    def next_due_at(self) -> float:
        return self._pager.tracker.next_timer

    def read_hints(self, ctx: Context) -> change_feed.ChangedAlarms:
        """Return the alarms that have changed. They stay in the feed until they are dispatched. Raises StoreError."""
        return ctx.ask(change_feed.unread_alarms, change_feed.PAGING, TRACKED_FIELDS, MAX_HINTS, self._failed.attempt)

    def dispatch(self, hints: change_feed.ChangedAlarms, now: float, ctx: Context) -> Effects:
        """Evaluate the alarms that have changed, or whose time has come, and return the writes. Raises StoreError."""
        if self._skips_next_beat:
            self._skips_next_beat = False
            return Effects()
        pager = self._pager
        settled = ctx.ask(results.find_unreported, MAX_RESULTS)
        pager.note_changes(histories.decode_tracked(hints.snapshots.values(), self._failed.attempt))
        pager.note_messages({*hints.unknown, *(name for alarm_ids in settled.values() for name in alarm_ids)})
        if hints.has_gap:
            pager.request_sweep()
        # The worker may already have used a rule that is newer than the cache.
        recorder, directory = self._read_configuration(ctx, fresh=pager.has_work)

        effects = Effects(
            afterwards={
                change_feed.COLLECTION: hints.done,
                notifications.COLLECTION: [results.seen_update(settled)] if settled else [],
            }
        )
        if pager.is_due(now):
            runbooks = RoundRunbooks(self._runbooks, ctx, self._failed)
            records = StoredRecords(ctx, runbooks, self._failed.attempt, has_rules=bool(recorder.rules.rules))
            with ExitStack() as on_error:
                on_error.callback(pager.request_sweep)  # The round takes its alarms off the queue.
                result = pager.run_round(records, recorder, directory, self._read_holds(now, ctx), now)
                self._failed.attempt("runbooks in messages", runbooks.add_to_messages, result, now)
                effects.write = self._build_writes(result, ctx)
                on_error.pop_all()
            effects.write |= self._failed.attempt("saved pages", runbooks.record_saved_pages, result) or {}
            self._note_progress(result, effects)
        effects.write, effects.afterwards = _without_empty(effects.write), _without_empty(effects.afterwards)

        # After queuing messages, run once more right away, only to start their delivery.
        has_backlog = not hints.is_complete or len(settled) >= MAX_RESULTS or pager.has_work
        effects.more = has_backlog or notifications.COLLECTION in effects.write
        self._skips_next_beat = effects.more and not has_backlog
        return effects

    def _read_configuration(self, ctx: Context, *, fresh: bool) -> tuple[Recorder, Directory]:
        """Return the rules and the recipients. After an edit of either, every alarm is evaluated again."""
        recorder, declared = self._recorder.current(ctx, fresh=fresh), self._declared.current(ctx, fresh=fresh)
        known = self._configuration
        if known is not None and known[0] is recorder and known[1] is declared:
            return recorder, known[2]
        kinds = notifiers().things.values()
        # A disabled or deleted user invalidates the cache of contacts too.
        directory = Directory.of(
            declared,
            tracking_notifiers={kind.kind for kind in kinds if kind.tracks},
            repeating_notifiers={kind.kind for kind in kinds if kind.repeats},
            inactive=ctx.ask(inactive_contacts.find_ids),
            defaults=ctx.ask(fallback.read_defaults),
        )
        self._configuration = recorder, declared, directory
        self._pager.request_sweep()
        return recorder, directory

    def _read_holds(self, now: float, ctx: Context) -> Holds:
        self._started_at = min(self._started_at or now, now)
        if self._settled_until is None:
            self._settled_until = ctx.ask(histories.read_settled_until)
        grouped_until, pending = _read_grouping_lag(ctx)
        regroups_since: dict[str, float] = {}
        if pending is not None:
            regroups_since = dict.fromkeys(pending.others or (), min(pending.since, grouped_until or now))
            # An alarm whose cause is known waits for it, even if the cause was found after the page fell due.
            regroups_since |= dict.fromkeys(pending.joining, 0.0)
        # The longer wait for a cause needs a live worker that reports a backlog, so a dead worker cannot prolong it.
        has_backlog = ctx.ask(leases.is_behind)
        return Holds(
            grouped_until=grouped_until,
            regroups_since=regroups_since,
            joining=set(pending.joining) if pending and has_backlog else frozenset(),
            has_backlog=has_backlog,
            sending_since=self._started_at,
            settled_until=min(self._settled_until, now),
        )

    def _build_writes(self, result: Round, ctx: Context) -> Writes:
        steps = (message.entry for message in result.messages if message.entry.destination == NO_DESTINATION)
        withdrawals = notifications.build_withdrawal(result.withdrawn) if result.withdrawn else []
        return {
            alarms.COLLECTION: unnotified.mark_writes(result.marks),
            notifications.COLLECTION: [*withdrawals, *self._build_rows(result, ctx)],
            delivery_log.STEPS: list(map(delivery_log.build_step_insert, steps)),
        }

    def _build_rows(self, result: Round, ctx: Context) -> Iterator[Operation]:
        listed_followers: dict[str, list[Document]] = {}
        for number, message in enumerate(result.messages, 1):
            entry = message.entry
            if entry.destination == NO_DESTINATION:
                continue
            alarm = result.alarms[entry.alarm_id]
            snapshot = self._failed.attempt(f"message about alarm {alarm.id}", message.build_snapshot, alarm)
            snapshot = snapshot or message.build_plain_snapshot(alarm)
            if alarm.open and snapshot["followers"] is not None and "behind" not in snapshot:
                if alarm.id not in listed_followers:
                    listed_followers[alarm.id] = ctx.ask(alarms.first_followers, alarm.id, MAX_LISTED)
                snapshot["behind"] = listed_followers[alarm.id]

            queued_at, is_page = entry.at + number * notifications.ORDER_STEP, entry.kind in ("page", "past")
            row = notifications.build_insert(
                entry.rule, snapshot, entry.happened, queued_at, entry.receiver, watched=is_page
            )
            document = row.document | {"_id": entry.id}
            if message.context.comes_in_bulk:
                document["handover"] = True
            yield delivery_log.with_entry(Insert(document), entry)

    def _note_progress(self, result: Round, effects: Effects) -> None:
        """Store how far the sweep has come. Release log entries last, once a restart would not read their alarms."""
        if result.settled_until is not None:
            effects.afterwards[histories.PROGRESS] = [histories.build_settled_update(result.settled_until)]
            self._settled_until = None
        releases = [delivery_log.build_release(result.released)] if result.released else []
        releases += [delivery_log.build_purge(result.orphaned)] if result.orphaned else []
        for collection, operations in (item for writes in releases for item in writes.items()):
            effects.afterwards.setdefault(collection, []).extend(operations)


def _read_grouping_lag(ctx: Context) -> tuple[float | None, change_feed.PendingRegroups | None]:
    """Return the time of the oldest change that may still regroup any alarm, and the alarms that are further behind."""
    grouped_until = ctx.ask(change_feed.grouped_until)
    if grouped_until is None:
        return None, None
    # Grouping lists an alarm before it deletes its change, so reading in the opposite order misses none.
    examined_until = ctx.ask(change_feed.grouped_until, with_pending_regroups=False)
    pending = ctx.ask(change_feed.find_pending_regroups)
    return (grouped_until if pending is None or pending.others is None else examined_until), pending


def _without_empty(writes: Writes) -> Writes:
    return {collection: operations for collection, operations in writes.items() if operations}
