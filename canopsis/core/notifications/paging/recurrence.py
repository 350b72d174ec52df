"""Treats two alarms as one problem when a check fails again within five minutes of its recovery.

The first recovery and the second failure are notified as usual. After that, "resolved" is sent only once the check
stays OK, and each new alarm inherits who was notified, so that a service that keeps crashing does not keep paging.
"""

from __future__ import annotations

from canopsis.core.notifications.paging.notice import Notice, Phase, Progress
from canopsis.core.notifications.paging.problem_clock import ends_at
from canopsis.core.notifications.verdicts import Verdict

_CARRIED_OVER = (
    *("armed", "began_at", "since", "break_at", "observed_at", "matched_state", "worst_state", "waited"),
    *("is_reported", "announced", "progress", "alerts", "delayed", "delayed_seconds", "matched_texts", "owed_until"),
)
_CARRIED_OVER_WITH_RECIPIENTS = ("was_due", "runs", "addresses", "owners", "last_state", "on_call")


def resolution_waits(notice: Notice, *, next_alarm_at: float | None, now: float) -> bool:
    """Whether to delay the "resolved" message of a closed alarm, because its check keeps failing again."""
    may_come_back = notice.is_recurring or next_alarm_at is not None
    return may_come_back and not notice.has_ended and (next_alarm_at or now) < ends_at(notice)


def continue_problem(earlier: Notice, notice: Notice) -> None:
    """Copy timers and escalation progress from a resolved alarm to the new alarm of a check that failed again."""
    # After a crash, the new notice can already be stored.
    if notice.since is None:
        source = earlier.copy()
        for name in _CARRIED_OVER if earlier.has_ended else _CARRIED_OVER + _CARRIED_OVER_WITH_RECIPIENTS:
            setattr(notice, name, getattr(source, name))
        notice.is_recurring = True
        notice.record(earlier.break_at or 0.0, Verdict("ok"))
        if earlier.has_ended:
            notice.progress = Progress.furthest([earlier.progress, *(run.progress for run in earlier.runs)])
        else:
            for recipient in source.recipients:
                recipient.incident = recipient.incident or earlier.alarm_id
                if earlier.unmuted_at is None:
                    # The earlier alarm was muted when it closed. The new one is not, so it needs a new page.
                    recipient.page = recipient.delivered = recipient.ladder = None
                notice.recipients.append(recipient)

    if not earlier.has_ended:
        earlier.has_ended, earlier.runs = True, []
    earlier.phase = Phase.CLOSED
