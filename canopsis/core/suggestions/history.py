"""Reduces a stored alarm to what suggestions and replays need."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from canopsis.core.alarms.steps import count_steps, was_touched
from canopsis.core.alarms.worst_state import worst_of
from canopsis.core.reports.alarm_sums import recovery_time


@dataclass(frozen=True, slots=True, eq=False)
class PastAlarm:
    """An alarm as a stretch of time.

    Attributes:
        ended: When it last returned to OK, or else when it was resolved. For an open problem, the present time.
        healed: It returned to OK.
        touched: A person acted on it.
        was_quiet: It ended muted or grouped under a cause, so a further rule would have saved nothing.
        fields: What patterns see. The state and the output are those of its worst moment.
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
