"""Connects runbooks to one round of the notification pipeline. Without runbooks, it reads nothing."""

from __future__ import annotations

from collections.abc import Collection

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import subjects_of
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.paging.rounds import RoundResult
from canopsis.core.rules.rule_set import RuleSet
from canopsis.core.runbooks.hold import RepairHold, find_hold
from canopsis.core.runbooks.run import Run
from canopsis.core.runbooks.runbook import Runbook
from canopsis.core.runbooks.wording import describe_repair
from canopsis.runtime.failed_items import FailedItems
from canopsis.store.live_rules import LiveRules, StoreAccess
from canopsis.store.mongo.operations import Writes
from canopsis.store.runbooks import automation, runs

MAX_NAMED_RUNBOOKS = 3


class RoundRunbooks:
    """Finds the repairs that delay pages, and describes them in the messages. Damaged data delays no page."""

    def __init__(self, runbooks: LiveRules[Runbook, None], database: StoreAccess, failed: FailedItems) -> None:
        self._runbooks = failed.attempt("runbooks", runbooks.current, database) or RuleSet()
        self._database = database
        self._failed = failed
        self._runs: dict[str, list[Run]] = {}

    def find_holds(self, alarms: Collection[Alarm], now: float) -> dict[str, RepairHold]:
        """Return the holds on these alarms, by alarm id. Raises StoreError."""
        if not alarms or not any(rule.rule.automatic for rule in self._runbooks.rules):
            return {}
        return self._failed.attempt("automatic repairs", self._read_holds, alarms, now) or {}

    def _read_holds(self, alarms: Collection[Alarm], now: float) -> dict[str, RepairHold]:
        state = self._database.ask(automation.read)
        unread = [alarm.id for alarm in alarms if alarm.id not in self._runs]
        for run in self._database.ask(runs.find_automatic, unread, self._failed.attempt):
            self._runs.setdefault(run.alarm_id, []).append(run)
        holds = {}
        for alarm in alarms:
            its_runs = self._runs.get(alarm.id, ())
            if hold := find_hold(alarm, its_runs, runbooks=self._runbooks, automation=state, now=now):
                holds[alarm.id] = hold
        return holds

    def record_saved_pages(self, result: RoundResult) -> Writes:
        """Return the write that marks the runs whose alarms were held, and then resolved without a page."""
        held, notified = set(), set()
        for notice in result.notices.values() if self._runs else ():
            if notice.recipients or notice.updates.is_reported:
                notified.add(notice.alarm_id)
            elif notice.updates.has_ended and any(entry.verdict.reason == "repair" for entry in notice.log):
                held.add(notice.alarm_id)
        cleared = (
            alarm_id for alarm_id in held - notified if alarm_id in self._runs and not result.alarms[alarm_id].state
        )
        run_ids = [run.id for alarm_id in cleared for run in self._runs[alarm_id] if run.launched_at]
        return {runs.COLLECTION: [runs.saved_page_update(run_ids)]} if run_ids else {}

    def add_to_messages(self, result: RoundResult, now: float) -> None:
        """Name the matching runbooks, and what was tried, in each message about an alarm that is still active."""
        for message in result.messages if self._runbooks.rules else ():
            alarm = result.alarms[result.notices[message.notice_id].alarm_id]
            if not alarm.open or not alarm.state:
                continue
            names = tuple(
                loaded.rule.title for loaded in self._runbooks.matching_any(subjects_of(snapshot_alert(alarm)), now)
            )
            repair, output = describe_repair(self._runs.get(alarm.id, ()))
            message.context = structs.replace(
                message.context, runbooks=names[:MAX_NAMED_RUNBOOKS], repair=repair, repair_output=output
            )
