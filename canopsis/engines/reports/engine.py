"""The report engine: precomputes report totals, queues report mails and shift notices, and deletes expired data.

It also fills the timelines of major incidents. It receives no events.
"""

from time import monotonic

from canopsis.core.notifications import notification_settings
from canopsis.core.notifications.notification_settings import NO_SETTINGS
from canopsis.core.notifications.recipients import directory
from canopsis.core.reports import report_schedule, report_settings
from canopsis.engines.incidents.timelines import copy_due_timeline
from canopsis.engines.on_call.shift_changes import ShiftChanges
from canopsis.engines.on_call.shift_notices import ShiftNotices
from canopsis.engines.reports.expired_alarms import RetentionSweep, finish_deletion
from canopsis.engines.reports.expired_history import HistorySweep
from canopsis.engines.reports.mailing import mail_due_report
from canopsis.engines.reports.summing import Summing
from canopsis.runtime.contract import Context, Effects, Engine
from canopsis.store import retention
from canopsis.store.live_rules import LiveDeclared

RUN_SECONDS = 2.0
"""A run starts no further step after this long, because the other periodic tasks of the process wait for it."""


class ReportEngine(Engine):
    def __init__(self) -> None:
        self._declared = LiveDeclared([report_settings.KIND, report_schedule.KIND, *directory.KINDS])
        self._shift_changes = ShiftChanges(self.failed_items)
        self._shift_notices = ShiftNotices(self.failed_items)
        self._summing = Summing(self.failed_items)
        self._retention = RetentionSweep(self.failed_items)
        self._history = HistorySweep(self.failed_items)
        self._deadline: float | None = None

    def beat(self, now: float, ctx: Context) -> Effects:
        """Update some report totals, queue the mail of a due report, or delete expired data. Raises StoreError.

        After doing work, it asks to be called again at once, for up to ``RUN_SECONDS`` in a row.
        """
        deadline, self._deadline = self._deadline or monotonic() + RUN_SECONDS, None
        declared = self._declared.current(ctx)
        zone = declared[notification_settings.KIND.name].get(notification_settings.DEFAULT, NO_SETTINGS).timezone
        settings = declared[report_settings.KIND.name].get(report_settings.DEFAULT) or report_settings.default_settings(
            zone
        )
        applied = ctx.ask(retention.read, retention.ALARMS)
        effects = (
            self._shift_changes.step(declared, now, ctx)
            or self._shift_notices.step(declared, now, ctx)
            or copy_due_timeline(now, ctx, self.failed_items)
            or finish_deletion(applied, ctx)
            or self._summing.step(settings, now, ctx)
            or mail_due_report(declared[report_schedule.KIND.name], settings, now, ctx, self.failed_items)
            or self._retention.step(applied, settings, now, ctx)
            or self._history.step(now, ctx)
        )
        if effects is None:
            return Effects()
        if monotonic() < deadline:
            effects.more, self._deadline = True, deadline
        return effects
