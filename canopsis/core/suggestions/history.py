"""Extracts from stored alarms the data for suggesting noise-reducing rules and testing them on past alarms."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from canopsis.core.alarms.alarm import FailureClock
from canopsis.core.alarms.failure_clocks import pause_clocks, start_clock
from canopsis.core.alarms.steps import count_steps, was_touched
from canopsis.core.alarms.worst_state import STATE_STEPS, worst_of
from canopsis.core.reports.alarm_sums import recovery_time
from canopsis.core.schedules.schedule import Period


@dataclass(frozen=True, slots=True, eq=False)
class PastAlarm:
    """A summary of a past alarm, used to suggest rules that reduce noise, and to choose the alarms to replay.

    Attributes:
        ended: When it last returned to OK, or else when it was resolved. For an open problem, the present time.
        failures: The periods in which it was not OK. Archived steps count as one failure.
        healed: Whether it returned to OK.
        touched: Whether a person acted on it, for example by acknowledging it.
        was_quiet: Whether it ended muted or grouped under a root cause, so that a new rule would save no pages.
        fields: The alarm fields that rules are matched against, with its worst state and the output at that time.
    """

    id: str
    entity_id: str
    host: str
    service: str | None
    opened: float
    ended: float
    failures: list[Period]
    healed: bool
    touched: bool
    was_quiet: bool
    fields: Mapping[str, Any]

    @property
    def name(self) -> str:
        return self.host if self.service is None else f"{self.host}/{self.service}"

    def heals_within(self, seconds: float) -> bool:
        return self.healed and self.ended - self.opened < seconds


def past_alarm(stored: Mapping[str, Any], now: float) -> PastAlarm:
    state, output = worst_of(stored)
    recovered = recovery_time(stored)
    ended = recovered if recovered is not None else stored.get("resolved") or now
    at_opening = {"state": state, "output": output, "updated": stored["created"], "cancel": None, "placed": None}
    return PastAlarm(
        id=stored["_id"],
        entity_id=stored["entity_id"],
        host=stored["component"],
        service=stored.get("resource"),
        opened=stored["created"],
        ended=ended,
        failures=_list_failures(stored, ended),
        healed=recovered is not None,
        touched=was_touched(count_steps(stored["steps"])),
        was_quiet=any(stored.get(name) for name in ("muted", "maintenance", "cause")),
        fields={name: value for name, value in stored.items() if name != "steps"} | at_opening,
    )


def _list_failures(stored: Mapping[str, Any], ended: float) -> list[Period]:
    failures, failed_at = [], stored["created"]
    for step in stored["steps"]:
        if step["type"] not in STATE_STEPS:
            continue
        if step["value"] and failed_at is None:
            failed_at = step["t"]
        elif not step["value"] and failed_at is not None:
            failures.append(Period(failed_at, step["t"]))
            failed_at = None
    return failures if failed_at is None else [*failures, Period(failed_at, ended)]


def add_up_failures(alarms: Iterable[PastAlarm]) -> dict[PastAlarm, float]:
    """Return the most seconds of failure that a delay rule would have counted during each alarm."""
    clocks_by_entity: dict[str, list[FailureClock]] = {}
    seconds: dict[PastAlarm, float] = {}
    for alarm in sorted(alarms, key=lambda alarm: alarm.opened):
        clocks = clocks_by_entity.get(alarm.entity_id, [])
        for start, stop in alarm.failures:
            clocks = start_clock(pause_clocks(clocks, firing=(), at=start), None, start)
            seconds[alarm] = max(seconds.get(alarm, 0.0), stop - clocks[-1].since)
            clocks = pause_clocks(clocks, firing=(), at=stop)
        clocks_by_entity[alarm.entity_id] = clocks
    return seconds
