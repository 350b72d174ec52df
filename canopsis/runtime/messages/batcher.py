"""Batches events by partition under load; events that may change an alarm do not wait.

Broker, worker and database pay by message and by batch, and most checks only repeat the state before them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from math import exp, inf
from time import monotonic

from canopsis.core.alarms.lifecycle import ACTING
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event

LONGEST = 0.25
"""Seconds from one whole batch to the next, from ``BUSY`` messages a second on; fewer wait in proportion."""

BUSY = 500.0

_URGENT_PART = 0.04
"""Of that time, between two sendings of urgent events: in a storm all are urgent."""

_MOST_PROBLEMS = 200_000


class Batcher:
    """Says when what is held must go on. It only guesses what is urgent: a wrong guess costs ``LONGEST``, no more."""

    def __init__(self, clock: Callable[[], float] = monotonic) -> None:
        self._clock = clock
        self._problems: dict[str, int] = {}
        self._rate, self._counted = 0.0, clock()
        self._all_sent = self._urgent_sent = -inf
        self._urgent: set[str] = set()

    def see(self, messages: int, events: Iterable[Event]) -> None:
        """Take note of events that are held from now on, and of how many messages brought them."""
        now, problems = self._clock(), self._problems
        self._rate, self._counted = self._rate * exp(self._counted - now) + messages, now
        if len(problems) > _MOST_PROBLEMS:
            problems.clear()
        for event in events:
            if type(event) is not Check:
                if type(event) in ACTING:
                    self._urgent.add(event.entity_id)
            elif event.state != problems.get(event.entity_id, 0):
                problems[event.entity_id] = event.state
                self._urgent.add(event.entity_id)

    def seconds_left(self) -> float:
        """Return how long it is until something is due."""
        due = min(self._all_due(), self._urgent_due())
        return max(0.0, due - self._clock())

    def is_all_due(self) -> bool:
        """Tell whether all that is held must go; say ``all_sent`` when it has."""
        return self._clock() >= self._all_due()

    def all_sent(self) -> None:
        """Note that nothing is held."""
        self._all_sent = self._clock()
        self._urgent.clear()

    def take_urgent(self) -> set[str]:
        """Return the entities whose partitions must go now."""
        if self._clock() < self._urgent_due():
            return set()
        urgent, self._urgent, self._urgent_sent = self._urgent, set(), self._clock()
        return urgent

    def _period(self) -> float:
        return LONGEST * min(1.0, self._rate / BUSY)

    def _all_due(self) -> float:
        return self._all_sent + self._period()

    def _urgent_due(self) -> float:
        return self._urgent_sent + _URGENT_PART * self._period() if self._urgent else inf
