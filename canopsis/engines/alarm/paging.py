"""Keeps the paging history of each alarm that changes. A site that notifies nobody records none."""

from collections.abc import Mapping
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import Change, add_fields
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.paging_history import AlertHistory, PagingHistory
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.alert import find_paging_body
from canopsis.core.maintenance.maintenance_window import Windows
from canopsis.core.notifications.outlived_problems import has_outlived_problem
from canopsis.core.notifications.paging.recording import Recorder, can_continue, find_request
from canopsis.core.notifications.recipients import receiver
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import paging
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.paging import LiveRecorder

_FIELDS = frozenset({"paging"})


class PagingHistories:
    def __init__(self, live: LiveRecorder) -> None:
        self._live = live
        self._failed = FailedItems()
        self._recorder: Recorder | None = None
        self._receivers = LiveDeclared([receiver.KIND])
        self._is_in_use = False
        self._resolved: dict[str, PagingHistory] | None = None
        """The histories of the alarms that were resolved in the last minutes, by entity id and the oldest first."""

    def prepare(self, ctx: Context) -> None:
        """Load what the changes of a batch need. Raises StoreError."""
        self._recorder = self._live.current(ctx)
        # Without rules, an operator can still send an alarm to a receiver, which then gets its updates.
        self._is_in_use = bool(self._recorder.rules.rules) or any(self._receivers.current(ctx).values())
        if self._resolved is None and self._recorder.rules.rules:
            self._resolved = ctx.ask(paging.read_resolved_histories, ctx.now - 2 * RECOVERY_TIME, self._failed.attempt)
        resolved = self._resolved or {}
        while resolved and not can_continue(resolved[oldest := next(iter(resolved))], ctx.now):
            del resolved[oldest]

    def forget(self) -> None:
        self._resolved = None

    def get_resolved(self, entity_id: str) -> PagingHistory | None:
        return self._resolved.get(entity_id) if self._resolved else None

    def has_outlived_problem(self, alert: AlertHistory, acknowledged_at: float, state: int, now: float) -> bool:
        return self._recorder is not None and has_outlived_problem(
            self._recorder.rules, alert, acknowledged_at, state, now
        )

    def record(
        self,
        event: Event,
        change: Change,
        before: Alarm | None,
        published: Mapping[str, Any] | None,
        *,
        windows: Windows,
        now: float,
    ) -> Change:
        """Return a change with the alarm's new history. ``published`` is the message about it, if there is one."""
        alarm, recorder = change.alarm, self._recorder
        published = find_paging_body(before, alarm, published)
        if published is None:
            return change
        if recorder is None or not (self._is_in_use or alarm.paging or find_request(event, published)):
            return change
        resolved = self._resolved if self._resolved is not None else {}
        earlier = resolved.pop(alarm.entity_id, None) if before is None else recorder.catch_up(before)
        history = recorder.record(event, change, published, history=earlier, windows=windows, now=now)
        if history is None:
            return change
        if not alarm.open:
            resolved[alarm.entity_id] = history
        alarm.paging = history
        return structs.replace(change, fields=add_fields(change.fields, _FIELDS))
