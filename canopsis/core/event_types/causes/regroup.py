"""Regroup: the alarm engine gives an alarm the cause, or the followers, that ``core/grouping`` has found."""

from __future__ import annotations

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Cause, Followers
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Action

JOIN, LEAVE = "join", "leave"
"""The types of its steps."""


class Regroup(Action, tag="regroup"):
    """The alarm engine's own; ``extra`` is a ``Standing``."""


class Standing(msgspec.Struct, frozen=True, omit_defaults=True):
    """Where an alarm stands in a group, if in any. ``since`` of its cause is left to the event."""

    cause: Cause | None = None
    followers: Followers | None = None


def _regroup(event: Regroup, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    wanted = msgspec.convert(event.extra, Standing)
    draft, old, new = Draft(event, alarm, now), alarm.cause, wanted.cause
    if new is not None:
        new = structs.replace(new, since=draft.t if old is None else old.since)
        if old is None or old.alarm_id != new.alarm_id:
            draft.step(JOIN, SYSTEM, alarm.state, new.name)
    elif old is not None:
        draft.step(LEAVE, SYSTEM, alarm.state, old.name)
        _uncover(draft)
    draft.set(cause=new, followers=wanted.followers)
    return draft.change()


def _uncover(draft: Draft) -> None:
    """End what was done to a whole group: an alarm that burns without its cause is a problem that nobody has seen."""
    alarm = draft.alarm
    for name in ("ack", "snooze"):
        if alarm.state and getattr(alarm, name) is not None and name in alarm.with_cause:
            draft.unmark(name, SYSTEM, "")


_SUMMARY = "An alarm joins or leaves the group of a cause, or its own group changes."

DECLARED = (EventType(Regroup, _SUMMARY, from_sources=False, kept=False, act=_regroup),)
