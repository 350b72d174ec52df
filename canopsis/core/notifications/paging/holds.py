"""The checks that can suppress or delay an alarm's notifications. Each returns its reason, or None if it passes."""

from collections.abc import Collection, Mapping
from typing import Any

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.notifications.verdicts import Verdict

Alert = Mapping[str, Any]

MUTES = frozenset({"maintenance", "pending", *OPERATOR_MARKS.values()})
"""The reason codes for deliberate muting: an operator's action, a maintenance window or a delay rule."""


_MUTING_FIELDS = ("maintenance", "pending_until", *OPERATOR_MARKS)


def is_muted(alert: Alert) -> bool:
    return any(map(alert.get, _MUTING_FIELDS))


def check_maintenance(alert: Alert) -> Verdict | None:
    window = alert.get("maintenance")
    return None if window is None else Verdict("maintenance", window["window"], window["until"])


def check_handled(alert: Alert, *, ignore: Collection[str] = ()) -> Verdict | None:
    """Return why a cancelled, acknowledged or snoozed alarm must not notify, or None.

    ``ignore`` names the actions to disregard, such as ``ack``.
    """
    for name, reason in OPERATOR_MARKS.items():
        mark = alert.get(name)
        if mark is not None and name not in ignore:
            return Verdict(reason, mark["author"], alert.get("ack_expires") if name == "ack" else mark.get("until"))
    return None


def check_pending(alert: Alert) -> Verdict | None:
    until = alert.get("pending_until")
    return None if until is None else Verdict("pending", until=until)


def check_schedule(rule: ActiveRule, now: float) -> Verdict | None:
    """Delay notifications while the rule is outside its scheduled hours."""
    period = rule.schedule.next(now)
    if period is not None and period.start <= now:
        return None
    return Verdict("off_hours", until=None if period is None else period.start)


def explain_silence(rule: ActiveRule, alert: Alert, now: float) -> Verdict | None:
    """Return what stops a rule from notifying now, such as maintenance, or None. The rule's delay is not checked."""
    # A rule with a notifier also reports acknowledged and cancelled alarms.
    ignored_marks = ("ack", "cancel") if rule.act.private_receiver else ()
    return (
        check_maintenance(alert)
        or check_handled(alert, ignore=ignored_marks)
        or check_pending(alert)
        or check_schedule(rule, now)
    )
