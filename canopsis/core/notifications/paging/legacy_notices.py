"""Converts notification state stored by older releases, so that an upgrade neither loses nor repeats a page.

Each document is converted when it is read, because an old sender may still write some during a rolling upgrade.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from canopsis.core.notifications.paging.notice import (
    DeliveryResult,
    EscalationRun,
    Notice,
    Page,
    Phase,
    Problem,
    Recipient,
)
from canopsis.core.notifications.rule import BY_HAND
from canopsis.core.status import WEIGHTS

_MUTED = frozenset({"maintenance", "acknowledged", "snoozed", "cancelled", "pending", "folded"})


def is_legacy(document: Mapping[str, Any]) -> bool:
    return "phase" not in document


def convert_problem(document: Mapping[str, Any]) -> Problem:
    """Build the ``Problem`` summary of a grouped alarm from notification state that an older release stored."""
    return Problem(alarm_id=document["alarm_id"], owners=tuple(document.get("names", ())))


def convert_notice(document: Mapping[str, Any], last_messages: Mapping[str, str]) -> Notice:
    """Convert the notification state of one rule and alarm from the format of older releases.

    ``last_messages`` maps each destination to the id of its newest outbox entry.
    """
    notice = Notice.from_document({**document, "phase": Phase.CLOSED if document.get("over") else Phase.WAITING})
    if notice.group.under:
        notice.group.problem = convert_problem(document)

    notified: list[str] = document.get("told", [])
    notified_at: float = document.get("told_at") or 0.0
    step: int = document.get("level", 0)
    # The old format does not record a group's severity. Assuming the worst avoids a repeated page, and loses nothing: a
    # worse state is still reported as an update.
    severity = max(WEIGHTS)
    notice.seen.severity = WEIGHTS[notice.updates.last_state or 0]

    for name in notified:
        page = Page(notification_id=last_messages.get(name, ""), at=notified_at, severity=severity, step=step)
        recipient = Recipient(name=name, page=page, is_current=True)
        if name not in last_messages:
            # Another rule notified this destination, or the outbox entry has expired.
            recipient.page = recipient.delivered = msgspec.structs.replace(page, result=DeliveryResult.DELIVERED)
        notice.recipients.append(recipient)

    is_muted = bool(notice.log) and notice.log[-1].verdict.reason in _MUTED
    if notified and notice.rule != BY_HAND and notice.phase is not Phase.CLOSED and not is_muted:
        step_at = document.get("level_at") or notified_at
        reminded_at = document.get("urged_at") or step_at
        run = EscalationRun(
            owners=None,
            started_at=step_at,
            step=step,
            step_at=step_at,
            reminded_at=reminded_at,
            audience=list(notified),
        )
        notice.runs.append(run)
    return notice
