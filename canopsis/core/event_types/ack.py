"""Acknowledge: an operator takes charge of an alarm, or removes the acknowledgement."""

from __future__ import annotations

from functools import partial

from canopsis.core.alarms.alarm import Alarm, Mark
from canopsis.core.alarms.change import Change, Draft, LifecycleRules, speaker, unmarking
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Action


class Ack(Action, tag="ack"):
    """``author`` looks after the open alarm of the entity."""


class AckRemove(Action, tag="ackremove"):
    """The acknowledge is taken back."""


def _ack(event: Ack, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    """A second acknowledge takes over; the same one again is no change."""
    draft = Draft(event, alarm, now)
    mark = Mark(speaker(event), event.output, draft.t)
    if alarm.ack is not None and (alarm.ack.author, alarm.ack.message) == (mark.author, mark.message):
        return None
    draft.mark("ack", mark)
    draft.step("ack", mark.author, alarm.state)
    return draft.change()


def _acknowledged(alarm: Alarm) -> str:
    return f"{alarm.ack.author} acknowledged it already" if alarm.ack else ""


def _not_acknowledged(alarm: Alarm) -> str:
    return "" if alarm.ack else "it is not acknowledged"


DECLARED = (
    EventType(Ack, "Acknowledge an alarm.", act=_ack, objection=_acknowledged),
    EventType(
        AckRemove, "Remove the acknowledgement of an alarm.", act=partial(unmarking, "ack"), objection=_not_acknowledged
    ),
)
