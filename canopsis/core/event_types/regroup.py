"""The ``regroup`` event, which stores in an alarm the group membership that ``core/grouping`` computed."""

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Cause, Followers, Step
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Action

JOIN, LEAVE = "join", "leave"
"""The types of the history steps for joining and leaving a group."""

SOURCE = {"connector": "canopsis", "connector_name": "grouping"}


class Regroup(Action, tag="regroup"):
    """Internal event of the alarm engine that updates an alarm's group. ``extra`` holds a ``GroupMembership``."""


class GroupMembership(msgspec.Struct, frozen=True, omit_defaults=True):
    """An alarm's place in a group: its root cause, or a summary of the alarms grouped under it.

    ``cause.since`` is filled in later, when the membership is stored in the alarm.
    """

    cause: Cause | None = None
    followers: Followers | None = None


def _regroup(event: Regroup, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    # Ignore an outdated event that was redelivered. Duplicate detection misses it, as it is not in the event log.
    if event.timestamp < alarm.regrouped_at <= now:
        return None
    wanted = msgspec.convert(event.extra, GroupMembership)
    draft, old, new = Draft(event, alarm, now), alarm.cause, wanted.cause
    place = new or wanted.followers
    # A group of similar alerts stays the same group when another member comes to head it.
    stays_with_similar = place is not None and bool(place.similar) and place.similar == alarm.similar_key
    if new is not None:
        new = structs.replace(new, since=draft.t if old is None else old.since)
        if (old is None or old.alarm_id != new.alarm_id) and not stays_with_similar:
            draft.step(JOIN, SYSTEM, alarm.state, new.name)
    elif old is not None and not stays_with_similar:
        draft.step(LEAVE, SYSTEM, alarm.state, old.name)
    draft.set(cause=new, followers=wanted.followers)
    if alarm.cause_id and draft.current().cause_id != alarm.cause_id:
        _end_inherited_marks(draft)
    if draft.fields:
        draft.set(regrouped_at=min(event.timestamp, now))
    return draft.change()


def open_as_follower(opening: Change, cause: Cause, now: float) -> Change:
    """Return the change that opens an alarm, extended so that the alarm joins the group of ``cause`` at once."""
    alarm, first = opening.alarm, opening.steps[0]
    step = Step(JOIN, first.t, SYSTEM, cause.name, alarm.state, first.e, muted=first.muted)
    # An acknowledgement of the group must not cover an alarm whose event was still queued, so it joins only now.
    follower = structs.replace(alarm, cause=structs.replace(cause, since=now), steps=[*alarm.steps, step])
    return Change(opening.kind, follower, (*opening.steps, step), opening.fields, opening.alerts)


def _end_inherited_marks(draft: Draft) -> None:
    """End the acknowledgement or snooze that an active alarm got from its group, as it leaves the group.

    That includes a move to another cause, which nobody may have acknowledged.
    """
    alarm = draft.alarm
    for name in ("ack", "snooze"):
        if alarm.state and getattr(alarm, name) is not None and name in alarm.with_cause:
            draft.unmark(name, SYSTEM, "")


_SUMMARY = "An alarm joins or leaves the group of a cause, or its own group changes."

DECLARED = (EventType(Regroup, _SUMMARY, from_sources=False, kept=False, act=_regroup),)
