"""Treats two alarms as one problem when a check fails again within five minutes of its recovery.

The first recovery and the second failure are notified as usual. After that, "resolved" is sent only once the check
stays OK, and each new alarm inherits who was notified, so that a service that keeps crashing does not keep paging.
"""

from __future__ import annotations

from msgspec import structs

from canopsis.core.notifications.paging.notice import Notice, Phase
from canopsis.core.notifications.verdicts import Verdict


def resolution_waits(notice: Notice, *, next_alarm_at: float | None, now: float) -> bool:
    """Whether to delay the "resolved" message of a closed alarm, because its check keeps failing again."""
    may_come_back = notice.is_recurring or next_alarm_at is not None
    return may_come_back and not notice.updates.has_ended and (next_alarm_at or now) < notice.clock.ends_at


def continue_problem(earlier: Notice, notice: Notice) -> None:
    """Copy timers and escalation progress from a resolved alarm to the new alarm of a check that failed again."""
    # After a crash, the new notice can already be stored.
    if notice.clock.since is None:
        source = earlier.copy()
        notice.clock, notice.alerts = source.clock, source.alerts
        notice.waits.waited, notice.waits.owed_until = source.waits.waited, source.waits.owed_until
        notice.updates.is_reported = source.updates.is_reported
        notice.escalation.announced = source.escalation.announced
        notice.is_recurring = True
        notice.record(earlier.clock.break_at or 0.0, Verdict("ok"))
        if earlier.updates.has_ended:
            notice.escalation.progress = earlier.furthest_progress()
        else:
            notice.runs, notice.waits.was_due = source.runs, source.waits.was_due
            notice.escalation = structs.replace(source.escalation, has_marks=notice.escalation.has_marks)
            notice.updates.last_state, notice.updates.on_call = source.updates.last_state, source.updates.on_call
            for recipient in source.recipients:
                recipient.incident = recipient.incident or earlier.alarm_id
                if earlier.seen.unmuted_at is None:
                    # The earlier alarm was muted when it closed. The new one is not, so it needs a new page.
                    recipient.page = recipient.delivered = recipient.ladder = None
                notice.recipients.append(recipient)

    if not earlier.updates.has_ended:
        earlier.updates.has_ended, earlier.runs = True, []
    earlier.phase = Phase.CLOSED
