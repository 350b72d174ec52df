"""Finds alarms that flap, and problems that are over at once (stealthy)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from canopsis.core.alarms.alarm import Swings, Unstable
from canopsis.core.alarms.status import FLAPPING, STEALTHY

MOST_CHANGES = 100


class Limits(NamedTuple):
    """What a flapping rule says, times in seconds."""

    rule: str
    changes: int
    within: float
    shorter_than: float
    shown_for: float


def swung(swings: Swings | None, before: int, after: int, t: float, limits: Limits) -> Swings:
    """Return ``swings`` with a change of state at ``t``. Changes in one direction count once."""
    rises = after > before
    turns: Sequence[float] = () if swings is None else swings.turns
    if swings is None or swings.rising != rises:
        turns = (*turns, t)
    began = t if not before else None if swings is None else swings.began
    return Swings(tuple(each for each in turns if each > t - limits.within)[-limits.changes - 1 :], rises, began)


def mark_of(mark: Unstable | None, swings: Swings, state: int, t: float, limits: Limits) -> Unstable | None:
    """Return the mark of an alarm that had ``mark`` and changed to ``state`` at ``t``."""
    if len(swings.turns) > limits.changes or (mark is not None and mark.status == FLAPPING):
        return Unstable(FLAPPING, limits.rule, t + limits.within)
    if not state and swings.began is not None and t - swings.began < limits.shorter_than:
        return Unstable(STEALTHY, limits.rule, t + limits.shown_for)
    return mark
