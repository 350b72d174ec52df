"""Which steps of an alarm notify people, and what they hear afterwards of those that did not.

An alarm is muted during maintenance, while its problem does not count yet, and after one word that it is unstable.
When that ends, one step tells the difference: ``activate`` if nobody has heard of the alarm, ``resume`` if its state
is not the last one that they heard of. The ``counts`` of these steps name what they stand for.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Muted, Step
from canopsis.core.alarms.change import MOVES, Draft
from canopsis.core.alarms.status import FLAPPING

OPENED, ACTIVATE, RESUME, FLAPS = "opened", "activate", "resume", "flapping"
ENTER, LEAVE = "pbhenter", "pbhleave"

_MOVES = frozenset(MOVES.values())


def mute(draft: Draft, alarm: Alarm, before: Alarm | None) -> None:
    """Mark the steps of ``draft`` that notify nobody, and add those that catch up. ``alarm`` is as the draft has it."""
    was = None if before is None else before.muted
    known = was or Muted(None if before is None else before.state)
    if not alarm.open and known.state is not None:
        # Whoever heard of an alarm hears of its end, or an incident stays open somewhere for ever.
        draft.steps = [*_catching_up(draft, alarm, known), *draft.steps]
        return
    if _stays_muted(alarm, known):
        draft.set(muted=known)
        draft.steps = [_muted(step) if _is_muted(step, alarm, known) else step for step in draft.steps]
        return
    if was is not None:
        draft.steps = [_muted(step) if step.type in _MOVES else step for step in draft.steps]
        draft.steps += _catching_up(draft, alarm, was)
    mark = 0 if alarm.unstable is None else alarm.unstable.status
    # Rules usually ask for a bad state, so the one word about flapping waits for one.
    is_told = bool(alarm.state) if mark == FLAPPING else bool(mark)
    draft.set(muted=Muted(alarm.state, mark) if is_told else None)
    if is_told and mark == FLAPPING:
        draft.step(FLAPS, SYSTEM, alarm.state, "")


def _stays_muted(alarm: Alarm, known: Muted) -> bool:
    if alarm.maintenance is not None or alarm.pending_until is not None or not alarm.open:
        return True
    if known.state is None:
        return not alarm.state or alarm.snooze is not None or alarm.cancel is not None
    return alarm.unstable is not None and alarm.unstable.status == known.status


def _is_muted(step: Step, alarm: Alarm, known: Muted) -> bool:
    if known.state is None:
        return True
    return step.type != ENTER if alarm.maintenance is not None else step.type in _MOVES


def _muted(step: Step) -> Step:
    return structs.replace(step, muted=True)


def _catching_up(draft: Draft, alarm: Alarm, known: Muted) -> Iterator[Step]:
    if known.state == alarm.state:
        return
    rises = alarm.state > (known.state or 0)
    words = [OPENED] if known.state is None else []
    words += [MOVES["state", rises]] + ([] if known.state and alarm.state else [MOVES["status", rises]])
    kind = ACTIVATE if known.state is None else RESUME
    yield Step(kind, draft.t, SYSTEM, "", alarm.state, draft.event.event_id, dict.fromkeys(words, 1))
