"""Turns the events of an iCalendar file into maintenance windows.

A window has one rule and one length. So an extra date (RDATE) or a moved period (RECURRENCE-ID) becomes a window of
its own, a *part* of its series, named after it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from hashlib import blake2b
from typing import Any

import msgspec
from icalendar import Component

from canopsis.core.maintenance import calendar_files
from canopsis.core.maintenance.calendar_export import NO_END, OURS, OWN, OWN_FIELDS, event_of, times_of
from canopsis.core.maintenance.calendar_files import TIME_LINES, ZONE, CalendarFile
from canopsis.core.maintenance.periods import Window, derived_id, once
from canopsis.core.rules.rule import MAX_DESCRIPTION
from canopsis.core.schedules.zones import local, zone_of
from canopsis.errors import InputError

PART = r"^(ics-[0-9a-f]{12})-[0-9]{8}T[0-9]{6}Z$"
"""The id of a part of a foreign series; its group is the id of the series."""

_TIMES = ("start", "stop", "rrule", "timezone", "exceptions")
_TEXTS = ("reason", "description")
_COVERS = ("hosts", "entities", "pattern")
_UID = re.compile(r"^UID(?:;[^:]*)?:(.*?)\s*$", re.IGNORECASE | re.MULTILINE)


@dataclass(slots=True)
class Entry:
    """What a file says of one window. ``fields`` are empty if it only names periods to skip, or has a ``problem``.

    One that ``is_ours`` comes from the export, which writes each part as an event of its own.
    """

    fields: dict[str, Any] = field(default_factory=dict)
    skips: list[str] = field(default_factory=list)
    problem: str = ""
    is_ours: bool = False


def entries_of(content: str, timezone: str) -> dict[str, Entry]:
    """Return the entries of a file, by window id; ``timezone`` is for times without one. Raises InputError."""
    file = calendar_files.read(content, timezone)
    found: dict[str, Entry] = {}
    events: list[tuple[str, Component]] = []
    for text in file.events:
        try:
            events.append((_id_of(text), _parsed(text)))
        except InputError as error:
            found[_id_of(text)] = Entry(problem=str(error))
    # A moved period goes over its series, and a newer version over an older one.
    for series, event in sorted(events, key=lambda each: ("RECURRENCE-ID" in each[1], _sequence(each[1]))):
        try:
            _add(found, series, event, file)
        except InputError as error:
            found.setdefault(series, Entry()).problem = f"{event.get('SUMMARY', 'an event')}: {error}"
        except OverflowError:
            found.setdefault(series, Entry()).problem = "a time of the event is outside the years 1 to 9999"
    return found


def _id_of(event: str) -> str:
    uid = found[1] if (found := _UID.search(event)) else event
    if uid.endswith(OURS):
        return uid.removesuffix(OURS)
    return f"ics-{blake2b(uid.encode(errors='replace'), digest_size=6).hexdigest()}"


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


def _add(found: dict[str, Entry], series: str, event: Component, file: CalendarFile) -> None:
    entry = found.setdefault(series, Entry())
    is_cancelled = file.cancels or str(event.get("STATUS", "")).upper() == "CANCELLED"
    moved = _moment(event, "RECURRENCE-ID", file)
    if "EXRULE" in event:
        raise InputError("EXRULE", "a rule", "only EXDATE, with the periods to skip")
    if moved and (reach := _one(event, "RECURRENCE-ID").params.get("RANGE")):
        raise InputError("RANGE", reach, "a change to one period: split the series in two")
    if is_cancelled and OWN not in event:
        fields: dict[str, Any] = {"enabled": False}
    else:
        fields = _texts(series, event) | _times(event, file) | {"enabled": not is_cancelled}
    if moved is None:
        entry.fields, entry.is_ours = fields, OWN in event
        found |= dict(_extra_dates(series, event, file, fields)) if fields["enabled"] else {}
        return
    day = not isinstance(_one(event, "RECURRENCE-ID").dt, datetime)
    entry.skips.append(moved.date().isoformat() if day else moved.isoformat())
    if entry.fields.get("enabled", True):
        found[_part_id(series, moved)] = Entry(once(fields))


def _texts(window_id: str, event: Component) -> dict[str, Any]:
    summary, description = (str(_one(event, name) or "")[:MAX_DESCRIPTION] for name in ("SUMMARY", "DESCRIPTION"))
    texts = {"reason": "" if summary == window_id else summary, "description": description}
    try:
        own = msgspec.json.decode(str(_one(event, OWN) or "{}"), type=dict[str, Any])
    except (msgspec.DecodeError, RecursionError):
        raise InputError(OWN, str(event[OWN]), "a JSON object, as the export writes it") from None
    return texts | {name: own[name] for name in OWN_FIELDS if name in own}


def _times(event: Component, file: CalendarFile) -> dict[str, Any]:
    start = _moment(event, "DTSTART", file)
    if start is None:
        raise InputError("DTSTART", None, "the start of the event")
    stop, rule = _stop(event, start, file), _one(event, "RRULE")
    if rule is None:
        zone = {} if OWN in event else {"timezone": str(start.tzinfo)}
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


def window_of(entry: Entry, stored: Window | None, covers: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the window that an entry makes of the ``stored`` one; None if it only cancels what is not there.

    What the event says that it covers wins over ``covers``, and that over what is stored.
    """
    fields = entry.fields
    if "start" not in fields and stored is None:
        return None
    window = dict(stored or {})
    if "start" in fields:
        own = {name: fields[name] for name in _COVERS if name in fields} or covers
        is_same = stored is not None and _has_times(stored, fields)
        dropped = (*(_COVERS if own else ()), *(() if is_same else _TIMES))
        window = {name: value for name, value in window.items() if name not in dropped} | dict(own)
        kept = (*(_TIMES if is_same else ()), *(name for name in _TEXTS if _has_text(window, fields, name)))
        fields = {name: value for name, value in fields.items() if name not in kept}
    window |= fields
    if entry.skips and window.get("rrule"):
        window["exceptions"] = list(dict.fromkeys((*window.get("exceptions", ()), *entry.skips)))
    return window


def _has_text(window: Window, fields: Mapping[str, Any], name: str) -> bool:
    """Tell whether a text differs only in blanks and line ends, which a calendar does not keep."""
    return bool(window.get(name, "").split() == fields[name].split())


def _has_times(stored: Window, fields: Mapping[str, Any]) -> bool:
    """Tell whether these are the times that the export writes: it spells out exceptions and cuts to seconds."""
    zone = zone_of(stored.get("timezone", "UTC"))
    walls = {name: local(stored[name].timestamp(), zone).isoformat() for name in ("start", "stop") if "rrule" in stored}
    as_stored = {"timezone": "UTC", "exceptions": [], **stored, **walls}
    given = {"timezone": "UTC", "exceptions": [], **fields}
    # Most windows are written as they are stored, and writing an event takes long.
    if all(as_stored.get(name) == given.get(name) for name in _TIMES):
        return True
    file = calendar_files.read(f"BEGIN:VCALENDAR\n{event_of(times_of(stored))}END:VCALENDAR", "")
    own = {"exceptions": [], **_times(_parsed(file.events[0]), file), "timezone": zone.key}
    return all(own.get(name) == given.get(name) for name in _TIMES)
