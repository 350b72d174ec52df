"""The terms of a service level agreement (SLA): its target, its service hours, and what counts as down."""

from __future__ import annotations

from datetime import date, datetime, time, timedelta
from functools import lru_cache
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.availability import Category, category_of
from canopsis.core.budget import spend
from canopsis.core.business_services.health import CRITICAL, UNKNOWN, WARNING, Status
from canopsis.core.schedules.hours import weekly_spans
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import earliest, local, zone_of
from canopsis.errors import InputError

_DAY = 86_400
_STEPS_PER_PERIOD = 5
_HOLIDAY_HINT = "a day (2026-12-25), a day of every year (12-25), or days (2026-12-24/2027-01-02)"
_LEAP_YEAR = 2000


class Sla(msgspec.Struct, kw_only=True, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """How the availability of a business service is measured, and what was promised."""

    target: Annotated[
        Annotated[float, Meta(gt=0, le=100)] | None,
        Meta(description="The promised availability in percent, such as 99.9."),
    ] = None
    hours: Annotated[
        list[str], Meta(description="The service hours, such as Mon-Fri 08:00-18:00; empty: always.", max_length=50)
    ] = []
    timezone: Annotated[str, Meta(description="The zone of the hours, days and months, such as Europe/Paris.")] = "UTC"
    holidays: Annotated[
        list[str], Meta(description="Days without service: 2026-12-24, or 12-25 for every year.", max_length=1000)
    ] = []
    down: Annotated[Literal["critical", "warning"], Meta(description="The mildest state that counts as down.")] = (
        "critical"
    )
    unknown: Annotated[Literal["no_data", "down", "up"], Meta(description="How the state unknown counts.")] = "no_data"
    burn_alarm: Annotated[
        int,
        Meta(
            description="Open an alarm when a day uses this percentage of the month's budget; 0: never.", ge=0, le=100
        ),
    ] = 25

    def check(self) -> None:
        """Validate the constraints that the type annotations cannot express. Raises InputError."""
        zone_of(self.timezone, "sla.timezone")
        for index, text in enumerate(self.hours):
            weekly_spans(text, f"sla.hours[{index}]")
        for index, text in enumerate(self.holidays):
            _parse_holiday(text, f"sla.holidays[{index}]")

    def category(self, status: Status) -> Category:
        """Classify time spent in a status as up, down, excused or no data, according to this SLA."""
        down = {CRITICAL, WARNING} if self.down == "warning" else {CRITICAL}
        if self.unknown == "down":
            down.add(UNKNOWN)
        no_data = bool(status.no_data) or (status.state == UNKNOWN and self.unknown == "no_data")
        return category_of(status.state, excused=status.excused, no_data=no_data, down=down)

    def service_hours(self, span: Period) -> list[Period] | None:
        """Return the periods in which the SLA applies on the days of ``span``, or None if it applies at all times."""
        if not self.hours and not self.holidays:
            return None
        zone = zone_of(self.timezone)
        days = local(span.start, zone).date(), local(span.stop, zone).date()
        return _service_hours(tuple(self.hours), tuple(self.holidays), self.timezone, *days)

    def midnight(self, moment: float) -> int:
        """Return the start of the local day that contains ``moment``."""
        zone = zone_of(self.timezone)
        return int(earliest(datetime.combine(local(moment, zone).date(), time.min), zone))


DEFAULT_SLA = Sla()


def _parse_holiday(text: str, field: str = "holidays") -> tuple[date, date, bool]:
    """Return the first and the last day of a holiday, and whether it recurs every year. Raises InputError."""
    first, _, last = (each.strip() for each in text.partition("/"))
    is_yearly = len(first) == len("12-25") and not last
    try:
        days = [date.fromisoformat(f"{_LEAP_YEAR}-{each}" if is_yearly else each) for each in (first, last or first)]
    except ValueError:
        raise InputError(field, text, _HOLIDAY_HINT) from None
    if days[1] < days[0]:
        raise InputError(field, text, "the earlier day first", problem="{value} ends before it starts")
    return days[0], days[1], is_yearly


def _spans_by_weekday(hours: tuple[str, ...]) -> list[list[tuple[int, int]]]:
    """Return the service hours of each weekday, in seconds after midnight. Hours that cross midnight are split."""
    found: list[list[tuple[int, int]]] = [[] for _ in range(7)]
    for start, stop in (span for text in hours or ("Mon-Sun",) for span in weekly_spans(text)):
        day, offset = divmod(start, _DAY)
        end = offset + stop - start
        found[day].append((offset, min(end, _DAY)))
        if end > _DAY:
            found[(day + 1) % 7].append((0, end - _DAY))
    return [sorted(each) for each in found]


@lru_cache(200)
def _service_hours(
    hours: tuple[str, ...], holidays: tuple[str, ...], timezone: str, first: date, last: date
) -> list[Period]:
    zone, by_weekday = zone_of(timezone), _spans_by_weekday(hours)
    parsed = [_parse_holiday(each) for each in holidays]
    yearly = {(day.month, day.day) for day, _, is_yearly in parsed if is_yearly}
    dated = [(start, end) for start, end, is_yearly in parsed if not is_yearly and start <= last and first <= end]
    periods: list[Period] = []
    for number in range((last - first).days + 1):
        day = first + timedelta(days=number)
        if (day.month, day.day) in yearly or any(start <= day <= end for start, end in dated):
            continue
        midnight = datetime.combine(day, time.min)
        for span in by_weekday[day.weekday()]:
            spend(_STEPS_PER_PERIOD)
            start, stop = (int(earliest(midnight + timedelta(seconds=each), zone)) for each in span)
            if periods and start <= periods[-1].stop:
                periods[-1] = Period(periods[-1].start, max(stop, periods[-1].stop))
            else:
                periods.append(Period(start, stop))
    return periods
