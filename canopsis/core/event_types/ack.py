"""Acknowledge: an operator takes charge of an alarm, or removes the acknowledgement."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from canopsis.core.alarms.alarm import Alarm, Mark
from canopsis.core.alarms.change import WITH_CAUSE, Change, Draft, LifecycleRules, remove_mark, speaker
from canopsis.core.event_types.declaration import EventType, Field
from canopsis.core.events import fields
from canopsis.core.events.event import Action


class Ack(Action, tag="ack"):
    """Acknowledges the entity's open alarm. A worse state ends the acknowledgement, unless ``until_ok`` is set."""

    until_ok: bool = False


class AckRemove(Action, tag="ackremove"):
    """Removes the acknowledgement of the entity's open alarm."""


def _ack(event: Ack, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    if alarm.ack is not None and not _replaces(event, alarm, alarm.ack):
        return None
    draft = Draft(event, alarm, now)
    mark = Mark(speaker(event), event.output, draft.t)
    draft.mark("ack", mark)
    draft.set(ack_until_ok=event.until_ok)
    draft.step("ack", mark.author, alarm.state)
    return draft.change()


def _replaces(event: Ack, alarm: Alarm, present: Mark) -> bool:
    is_with_cause = bool(event.extra.get(WITH_CAUSE))
    was_with_cause = "ack" in alarm.with_cause
    if is_with_cause != was_with_cause:
        # An acknowledgement of the alarm itself outranks one of its group, because it outlasts the group.
        return was_with_cause

    is_same = (speaker(event), event.output, event.until_ok) == (present.author, present.message, alarm.ack_until_ok)
    # An acknowledgement covers only the followers that had joined by its time, so a later one covers more.
    renews_group = alarm.followers is not None and event.timestamp > present.t
    return renews_group or not is_same


def _adds_to_present_ack(alarm: Alarm, given: Mapping[str, Any]) -> bool:
    """Return whether acknowledging an already acknowledged alarm with these event fields would change anything."""
    was_with_cause = "ack" in alarm.with_cause
    extends_until_ok = bool(given.get("until_ok")) and not alarm.ack_until_ok
    if given.get(WITH_CAUSE):
        return was_with_cause and extends_until_ok
    return was_with_cause or extends_until_ok or alarm.followers is not None


def _why_not_acknowledge(alarm: Alarm) -> str:
    return f"{alarm.ack.author} acknowledged it already" if alarm.ack else ""


def _not_acknowledged(alarm: Alarm) -> str:
    return "" if alarm.ack else "it is not acknowledged"


_UNTIL_OK = Field(
    fields.flag_check("until_ok"),
    {
        "type": "boolean",
        "default": False,
        "description": "Keep the acknowledgement even if the state gets worse.",
    },
    "keep the acknowledgement even if the state gets worse",
)

DECLARED = (
    EventType(
        Ack,
        "Acknowledge an alarm.",
        {"until_ok": _UNTIL_OK},
        act=_ack,
        objection=_why_not_acknowledge,
        overrides=_adds_to_present_ack,
    ),
    EventType(
        AckRemove,
        "Remove the acknowledgement of an alarm.",
        act=partial(remove_mark, "ack"),
        objection=_not_acknowledged,
    ),
)
