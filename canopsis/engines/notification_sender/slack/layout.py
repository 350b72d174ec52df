"""The state line and the buttons of a problem's Slack message."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifications.messages.message_status import count_active_followers, worst_state
from canopsis.core.notifications.messages.wording import counted, format_time, title_of
from canopsis.core.slack import SNOOZE_LABELS, ButtonTarget
from canopsis.core.status import STATES
from canopsis.notifiers.chat.slack import Block
from canopsis.notifiers.texts import ICONS


def describe_state(alert: Mapping[str, Any], names: Mapping[str, str]) -> str:
    """Return a line such as "🔴 CRITICAL, acknowledged by Alice: db01 disk". ``names`` maps logins to names."""
    if not alert["open"]:
        state = STATES[alert["state"]]
        ending = f"Closed while {state.upper()}" if alert["state"] else "Resolved"
        return f"{ICONS[state]} {ending}: {title_of(alert)}"

    state = STATES[worst_state(alert)]
    parts = [state.upper()]
    for field, verb in (("ack", "acknowledged"), ("cancel", "cancelled")):
        if mark := alert.get(field):
            parts.append(f"{verb} by {names.get(mark['author'], mark['author'])}")
    if snooze := alert.get("snooze"):
        parts.append(f"snoozed until {format_time(snooze['until'], None)}")
    if alert.get("maintenance"):
        parts.append("in maintenance")
    if followers := count_active_followers(alert):
        parts.append(counted(followers, "related alarm"))
    return f"{ICONS[state]} {', '.join(parts)}: {title_of(alert)}"


def alarm_buttons(alarm: Alarm, destination: str, *, is_page: bool) -> list[Block]:
    if not alarm.open:
        return []
    elements = [
        _button("escalate", "Escalate") | _confirmation("Escalate", "Page the next escalation step now?"),
        _button("resolve", "Resolve") | _confirmation("Resolve", "If its source reports it again, it is a new alarm."),
    ]
    # A page about an acknowledged alarm means that the acknowledgement leaves something uncovered.
    if is_page or alarm.ack is None or alarm.is_paged_since_ack:
        elements = [*_takeover_elements(), *elements]
    return _actions(ButtonTarget(destination=destination, alarm_id=alarm.id, revision=alarm.rev), elements)


def digest_buttons(link_id: str, destination: str) -> list[Block]:
    return _actions(ButtonTarget(destination=destination, link_id=link_id), _takeover_elements())


def _actions(target: ButtonTarget, elements: list[Block]) -> list[Block]:
    return [{"type": "actions", "block_id": msgspec.json.encode(target).decode(), "elements": elements}]


def _takeover_elements() -> list[Block]:
    options = [{"text": _label(label), "value": seconds} for seconds, label in SNOOZE_LABELS.items()]
    return [
        _button("ack", "Acknowledge") | {"style": "primary"},
        {"type": "static_select", "action_id": "snooze", "placeholder": _label("Snooze"), "options": options},
    ]


def _button(action: str, label: str) -> Block:
    return {"type": "button", "action_id": action, "text": _label(label)}


def _confirmation(verb: str, text: str) -> Block:
    return {"confirm": {"title": _label(verb), "text": _label(text), "confirm": _label(verb), "deny": _label("Cancel")}}


def _label(text: str) -> Block:
    return {"type": "plain_text", "text": text}
