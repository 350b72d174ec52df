"""Turns the events of an iCalendar file into entries, whose times are those of a rule.

An entry has one recurrence and one length. So an extra date (RDATE) or a moved period (RECURRENCE-ID) becomes an entry
of its own, a *part* of its series, named after it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from typing import Any

from icalendar import Component

from canopsis.core.calendars import files
from canopsis.core.calendars.files import TIME_LINES, ZONE, CalendarFile
from canopsis.core.calendars.writing import NO_END
from canopsis.core.schedules.schedule import derived_id, once
from canopsis.errors import InputError

_UID = re.compile(r"^UID(?:;[^:]*)?:(.*?)\s*$", re.IGNORECASE | re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Reading:
    """What an import wants of events.

    ``id_of`` names the series of an event's text. ``texts`` returns the fields beside the times, given that name; it
    may use the properties ``more``, and raises InputError. An event with the property ``own`` comes from the export.
    """

    id_of: Callable[[str], str]
    texts: Callable[[str, Component], dict[str, Any]]
    more: tuple[str, ...]
    own: str = ""


@dataclass(slots=True)
class Entry:
    """What a file says of one series. ``fields`` are empty if it only names periods to skip, or has a ``problem``.

    One that ``is_ours`` comes from the export, which writes each part as an event of its own.
    """

    fields: dict[str, Any] = field(default_factory=dict)
    skips: list[str] = field(default_factory=list)
    problem: str = ""
    is_ours: bool = False


def read(content: str, timezone: str, reading: Reading) -> dict[str, Entry]:
    """Return the entries of a file, by id; ``timezone`` is for times without one. Raises InputError."""
    file = files.read(content, timezone, reading.more)
    found: dict[str, Entry] = {}
    events: list[tuple[str, Component]] = []
    for text in file.events:
        try:
            events.append((reading.id_of(text), _parsed(text)))
        except InputError as error:
            found[reading.id_of(text)] = Entry(problem=str(error))
    # A moved period goes over its series, and a newer version over an older one.
    for series, event in sorted(events, key=lambda each: ("RECURRENCE-ID" in each[1], _sequence(each[1]))):
        try:
            _add(found, series, event, file, reading)
        except InputError as error:
            found.setdefault(series, Entry()).problem = f"{event.get('SUMMARY', 'an event')}: {error}"
        except OverflowError:
            found.setdefault(series, Entry()).problem = "a time of the event is outside the years 1 to 9999"
    return found


def uid_of(event: str) -> str:
    """Return the UID in the text of an event; the whole text if it has none."""
    return found[1] if (found := _UID.search(event)) else event


def text_of(event: Component, name: str) -> str:
    """Return a property that is a text; empty if the event has none. Raises InputError."""
    return str(_one(event, name) or "")


def _parsed(text: str) -> Component:
    """Raises InputError. A broken line may be an exception or an end, so it is not skipped."""
    try:
        event = Component.from_ical(text)
    except (ValueError, TypeError, AttributeError, OverflowError) as error:
        raise InputError("content", str(error), "an event as RFC 5545 describes it") from None
    for name, why in event.errors:
        if name is None or name in TIME_LINES:
            raise InputError(
                name or "content", why, "a line as RFC 5545 describes it, such as DTSTART:20260501T220000Z"
            )
    return event


def _sequence(event: Component) -> int:
    found = event.get("SEQUENCE")
    return found if isinstance(found, int) else 0


def _add(found: dict[str, Entry], series: str, event: Component, file: CalendarFile, reading: Reading) -> None:
    entry, is_ours = found.setdefault(series, Entry()), reading.own in event
    is_cancelled = file.cancels or str(event.get("STATUS", "")).upper() == "CANCELLED"
    moved = _moment(event, "RECURRENCE-ID", file)
    if "EXRULE" in event:
        raise InputError("EXRULE", "a rule", "only EXDATE, with the periods to skip")
    if moved and (reach := _one(event, "RECURRENCE-ID").params.get("RANGE")):
        raise InputError("RANGE", reach, "a change to one period: split the series in two")
    if is_cancelled and not is_ours:
        fields: dict[str, Any] = {"enabled": False}
    else:
        fields = reading.texts(series, event) | _times(event, file, is_ours=is_ours) | {"enabled": not is_cancelled}
    if moved is None:
        entry.fields, entry.is_ours = fields, is_ours
        found |= dict(_extra_dates(series, event, file, fields)) if fields["enabled"] else {}
        return
    day = not isinstance(_one(event, "RECURRENCE-ID").dt, datetime)
    entry.skips.append(moved.date().isoformat() if day else moved.isoformat())
    if entry.fields.get("enabled", True):
        found[_part_id(series, moved)] = Entry(once(fields))


def times_in(event: str) -> dict[str, Any]:
    """Return the times of the text of an event that the export wrote."""
    file = files.read(f"BEGIN:VCALENDAR\n{event}END:VCALENDAR", "")
    return _times(_parsed(file.events[0]), file, is_ours=True)


def _times(event: Component, file: CalendarFile, *, is_ours: bool) -> dict[str, Any]:
    start = _moment(event, "DTSTART", file)
    if start is None:
        raise InputError("DTSTART", None, "the start of the event")
    stop, rule = _stop(event, start, file), _one(event, "RRULE")
    if rule is None:
        zone = {} if is_ours else {"timezone": str(start.tzinfo)}
        return zone | {"start": start.astimezone(UTC), "stop": None if stop == NO_END else stop.astimezone(UTC)}
    skipped = [
        _wall(file.moment(value, zone or str(start.tzinfo)), start) if isinstance(value, datetime) else str(value)
        for value, zone in _listed(event, "EXDATE")
    ]
    times = {"start": _wall(start, start), "stop": _wall(stop, start), "timezone": str(start.tzinfo)}
    return times | {"rrule": rule.to_ical().decode(), "exceptions": list(dict.fromkeys(skipped))}


def _wall(moment: datetime, start: datetime) -> str:
    return moment.astimezone(start.tzinfo).replace(tzinfo=None).isoformat()


def _stop(event: Component, start: datetime, file: CalendarFile) -> datetime:
    stop, is_day = _moment(event, "DTEND", file), not isinstance(_one(event, "DTSTART").dt, datetime)
    # Some calendars end an all-day event on its own day.
    if stop is not None and stop != start:
        return stop
    length = getattr(_one(event, "DURATION"), "dt", timedelta(days=1) if is_day else None)
    if not isinstance(length, timedelta):
        raise InputError("DTEND", stop and stop.isoformat(), "an end after the start, or a DURATION")
    if "RRULE" in event:
        return start + length
    # Days follow the clocks; hours do not.
    return (start + timedelta(days=length.days)).astimezone(UTC) + timedelta(seconds=length.seconds)


def _extra_dates(
    series: str, event: Component, file: CalendarFile, fields: Mapping[str, Any]
) -> Iterator[tuple[str, Entry]]:
    start = file.moment(_one(event, "DTSTART").dt, _zone(event["DTSTART"]))
    skipped = {file.moment(value, zone or str(start.tzinfo)) for value, zone in _listed(event, "EXDATE")}
    for value, named in _listed(event, "RDATE", periods=True):
        zone = named or str(start.tzinfo)
        first, end = value if isinstance(value, tuple) else (value, _stop(event, start, file) - start)
        begins = file.moment(first if isinstance(first, datetime) else datetime.combine(first, start.time()), zone)
        ends = begins + end if isinstance(end, timedelta) else file.moment(end, zone)
        if begins != start and begins not in skipped:
            yield (
                _part_id(series, begins),
                Entry(once(fields) | {"start": begins.astimezone(UTC), "stop": ends.astimezone(UTC)}),
            )


def _part_id(series: str, start: datetime) -> str:
    return derived_id(series, f"-{start.astimezone(UTC):%Y%m%dT%H%M%SZ}")


def _one(event: Component, name: str) -> Any:  # noqa: ANN401 - each property has its type
    found = event.get(name)
    if isinstance(found, list):
        raise InputError(name, f"{len(found)} lines", "one line in an event")
    return found


def _moment(event: Component, name: str, file: CalendarFile) -> datetime | None:
    found = _one(event, name)
    return None if found is None else file.moment(_checked(name, getattr(found, "dt", found)), _zone(found))


def _listed(event: Component, name: str, *, periods: bool = False) -> Iterator[tuple[Any, str | None]]:
    """Yield each value of a property that may have many, with the name of its zone."""
    found = event.get(name, [])
    for line in found if isinstance(found, list) else [found]:
        for each in getattr(line, "dts", [line]):
            value = getattr(each, "dt", each)
            yield value if periods and isinstance(value, tuple) else _checked(name, value), _zone(line)


def _zone(line: Any) -> str | None:  # noqa: ANN401 - each property has its type
    found = line.params.get(ZONE)
    return ",".join(found) if isinstance(found, list) else found


def _checked(name: str, value: object) -> date:
    if not isinstance(value, date):
        raise InputError(name, str(value), "a day or a time, such as 20260501 or 20260501T220000")
    return value
