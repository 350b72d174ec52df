"""Extracts from stored alarms the data for suggesting noise-reducing rules and testing them on past alarms."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from canopsis.core.alarms.steps import count_steps, was_touched
from canopsis.core.alarms.worst_state import worst_of
from canopsis.core.reports.alarm_sums import recovery_time


@dataclass(frozen=True, slots=True, eq=False)
class PastAlarm:
    """A summary of a past alarm, used to suggest rules that reduce noise and to estimate their effect.

    Attributes:
        ended: When it last returned to OK, or else when it was resolved. For an open problem, the present time.
        healed: Whether it returned to OK.
        touched: Whether a person acted on it, for example by acknowledging it.
        was_quiet: Whether it ended muted or grouped under a root cause, so that a new rule would save no pages.
        pages: The number of pages that were sent about it.
        fields: The alarm fields that rules are matched against, with its worst state and the output at that time.
    """

    id: str
    entity_id: str
    host: str
    service: str | None
    opened: float
    ended: float
    healed: bool
    touched: bool
    was_quiet: bool
    pages: int
    fields: Mapping[str, Any]

    @property
    def name(self) -> str:
        return self.host if self.service is None else f"{self.host}/{self.service}"

    def heals_within(self, seconds: float) -> bool:
        return self.healed and self.ended - self.opened < seconds


def past_alarm(stored: Mapping[str, Any], pages: int, now: float) -> PastAlarm:
    state, output = worst_of(stored)
    recovered = recovery_time(stored)
    at_opening = {"state": state, "output": output, "updated": stored["created"], "cancel": None, "placed": None}
    return PastAlarm(
        id=stored["_id"],
        entity_id=stored["entity_id"],
        host=stored["component"],
        service=stored.get("resource"),
        opened=stored["created"],
        ended=recovered if recovered is not None else stored.get("resolved") or now,
        healed=recovered is not None,
        touched=was_touched(count_steps(stored["steps"])),
        was_quiet=any(stored.get(name) for name in ("muted", "maintenance", "cause")),
        pages=pages,
        fields={name: value for name, value in stored.items() if name != "steps"} | at_opening,
    )
