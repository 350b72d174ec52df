"""Describes the effect of a change for the command line."""

from collections.abc import Iterator, Sequence

from canopsis.core.notifications.messages.wording import counted, format_duration, format_time, one_line
from canopsis.core.notifications.readiness import DAYS
from canopsis.core.paging_effect.result import (
    HISTORY_DAYS,
    AlertRoutingChange,
    PagedRecipient,
    PagingEffect,
    UncoveredHours,
)
from canopsis.core.status import STATES

_MAX_LINE_LENGTH = 400
_NOUNS = {"rota": "rota", "team": "team", "notification-rule": "rule"}


def describe_effect(effect: PagingEffect) -> Iterator[str]:
    """Yield the lines of text. Those about a loss begin with an exclamation mark. A new site may have none."""
    if effect.is_complete and not (effect.alarms_checked or effect.on_call or effect.gaps or effect.alerts):
        return
    if effect.on_call:
        yield "On call now:"
    for duty in effect.on_call:
        names = ", ".join(duty.after) or "nobody"
        if duty.before not in (None, duty.after):
            names = f"{', '.join(duty.before or ()) or 'nobody'} → {names}"
        yield _format_line("    ", f"{_NOUNS[duty.kind]} {duty.name}: {names}")

    if effect.gaps:
        yield f"Hours with nobody, in the next {DAYS} days:"
    for gap in effect.gaps:
        team = f" for the team {gap.team}" if gap.team else ""
        text = f"{_NOUNS[gap.kind]} {gap.name}{team}: {_format_hours(gap.hours)}"
        yield _format_line("  ! " if gap.is_new else "    ", f"{text} (new)" if gap.is_new else text)

    losses = [change for change in effect.alerts if change.is_loss]
    others = [change for change in effect.alerts if not change.is_loss]
    for title, changes in (("Alerts that lose their last person:", losses), ("Alerts that change hands:", others)):
        if changes:
            yield title
        for change in changes:
            yield from _describe_alerts(change)

    if not effect.is_complete:
        yield "There was too much to check, so more alerts or hours may be affected."
    elif not effect.alarms_checked and not effect.alerts:
        yield f"No alerts were tried, because there are no alarms from the last {HISTORY_DAYS} days."
    elif not effect.alerts:
        yield f"No alert of the last {HISTORY_DAYS} days changes hands ({counted(effect.alarms_checked, 'alarm')})."


def _describe_alerts(change: AlertRoutingChange) -> Iterator[str]:
    names = ", ".join(change.names) + (" and more" if change.has_more_names else "")
    details = [", ".join(STATES[state] for state in change.states)]
    details += [counted(change.alarms, "alarm")] if change.alarms else []
    details += [f"team {', '.join(change.teams)}"] if change.teams else []
    yield _format_line("  ! " if change.is_loss else "    ", f"{names} ({'; '.join(details)})")
    yield _format_line("      ", f"{_format_recipients(change.before)} → {_format_recipients(change.after)}")
    if change.hours is not None:
        yield f"      {_format_hours(change.hours)}"


def _format_recipients(recipients: Sequence[PagedRecipient]) -> str:
    texts = []
    for recipient in recipients:
        fallback = " as the fallback" if recipient.is_fallback else ""
        delay = f" after {format_duration(recipient.delay)}" if recipient.delay else ""
        texts.append(f"{recipient.name}{fallback}{delay}")
    return ", ".join(texts) or "nobody"


def _format_hours(hours: UncoveredHours) -> str:
    later = f", and {counted(hours.later, 'more time')}" if hours.later else ""
    return f"from {format_time(hours.start, None)} to {format_time(hours.stop, None)}{later}"


def _format_line(indent: str, text: str) -> str:
    return indent + one_line(text, _MAX_LINE_LENGTH)
