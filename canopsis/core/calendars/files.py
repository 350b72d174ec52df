"""Finds the events of an iCalendar file, and the zones of their times.

The library gets one event at a time, so a broken one spoils no other. It never sees a VTIMEZONE: it would remember
that zone for every later file, and a schedule needs a zone with a name anyway.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from datetime import date, datetime, time
from zoneinfo import ZoneInfo

from icalendar.parser import Contentlines
from icalendar.timezone.windows_to_olson import WINDOWS_TO_OLSON

from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError

MOST_EVENTS = 10_000

TIME_LINES = ("DTSTART", "DTEND", "DURATION", "RRULE", "EXRULE", "RDATE", "EXDATE", "RECURRENCE-ID")

_FILE = "a whole iCalendar file, from BEGIN:VCALENDAR to END:VCALENDAR"
_ZONE_PARAMETER = re.compile(r";\s*TZID\s*=", re.IGNORECASE)
_READ = ("BEGIN", "END", "UID", "SEQUENCE", "STATUS", "SUMMARY", "DESCRIPTION")
_MOST_PREFIXES = 5

ZONE = "X-TZID"
"""Replaces the parameter TZID, so that the library leaves local times as they are."""


@dataclass(slots=True)
class CalendarFile:
    """``events`` are texts. ``timezone`` is for times without a zone; ``offsets`` are those of each VTIMEZONE."""

    timezone: str
    events: list[str] = field(default_factory=list)
    offsets: dict[str, set[str]] = field(default_factory=dict)
    cancels: bool = False

    def moment(self, value: date, zone_name: str | None) -> datetime:
        """Return a day or a time of the file with its zone. Raises InputError."""
        given = value if isinstance(value, datetime) else datetime.combine(value, time.min)
        if given.tzinfo is not None:
            return given.astimezone(zone_of("UTC"))
        if zone_name:
            return given.replace(tzinfo=_named(zone_name) or self._standing_in(zone_name, given.year))
        if not self.timezone:
            raise InputError(
                "timezone", "", f"the zone of {value.isoformat()}, such as Europe/Paris: the file has none"
            )
        return given.replace(tzinfo=zone_of(self.timezone))

    def _standing_in(self, name: str, year: int) -> ZoneInfo:
        """Return the zone of the import for one that only the file knows, if their offsets agree."""
        zone, offsets = zone_of(self.timezone or "UTC"), self.offsets.get(name, set())
        if {f"{datetime(year, month, 1, tzinfo=zone):%z}" for month in (1, 7)} == offsets:
            return zone
        told = (
            f"import it with a timezone whose offsets are {' and '.join(sorted(offsets))}" if offsets else "correct it"
        )
        raise InputError("TZID", name, f"a known zone, such as Europe/Paris or Romance Standard Time; {told}")


def _named(name: str) -> ZoneInfo | None:
    """Return the zone of an IANA or a Windows name, or of an IANA name behind a vendor's prefix."""
    parts = WINDOWS_TO_OLSON.get(name.strip(), name.strip()).split("/")
    for start in range(min(len(parts), _MOST_PREFIXES)):
        try:
            return zone_of("/".join(parts[start:]))
        except InputError:
            continue
    return None


def read(content: str, timezone: str, more: Collection[str] = ()) -> CalendarFile:
    """Return what a file holds; its own default zone wins over ``timezone``. Raises InputError.

    ``more`` are the properties to keep beside times and texts.
    """
    found, zone_name = CalendarFile(timezone), ""
    event: list[str] = []
    for inside, name, value, line in _lines(content):
        if inside[-1] == "VEVENT":
            event += [line] if name in more else _cleaned(name, line)
            if name == "END":
                found.events.append("\r\n".join(event))
                event.clear()
        elif name == "TZID":
            zone_name = value.replace("\\", "")
        elif name == "TZOFFSETTO":
            found.offsets.setdefault(zone_name, set()).add(value[:5])
        elif name == "X-WR-TIMEZONE" and (zone := _named(value)):
            found.timezone = zone.key
        elif name == "METHOD":
            found.cancels = value.upper() == "CANCEL"
    if not 0 < len(found.events) <= MOST_EVENTS:
        raise InputError("content", f"{len(found.events)} events", f"a calendar of 1 to {MOST_EVENTS} events (VEVENT)")
    return found


def _cleaned(name: str, line: str) -> list[str]:
    """Return a line of an event as the library can read it; nothing for one that nobody asked for."""
    _, colon, value = line.partition(":")
    if name in TIME_LINES and (value or not colon):
        # Exchange writes "BYDAY=MO, TU".
        return [line.replace(" ", "") if name == "RRULE" else _ZONE_PARAMETER.sub(f";{ZONE}=", line)]
    # A line without a colon may be the rest of one that was badly folded: the library reports it.
    return [line] if name in _READ or not (colon or name.startswith("X-")) else []


def _lines(content: str) -> Iterator[tuple[list[str], str, str, str]]:
    """Yield each line of the calendars: the components that it is in, its name, its value, and the whole of it."""
    inside: list[str] = []
    is_calendar = False
    text = re.sub(r"\r+\n?", "\n", content.replace("\ufeff", ""))
    for line in Contentlines.from_ical(text):  # type: ignore[no-untyped-call]
        head, _, value = (each.strip() for each in line.partition(":"))
        name = head.partition(";")[0].upper()
        if name == "BEGIN" and (inside or value.upper() == "VCALENDAR"):
            inside.append(value.upper())
            is_calendar = True
        if inside and line.strip():
            yield inside, name, value, line.strip()
        if inside and name == "END" and inside.pop() != value.upper():
            raise InputError("content", line, f"{_FILE}: this line does not end what the last BEGIN began")
    if inside or not is_calendar:
        raise InputError("content", content[-60:] if inside else content[:60], _FILE)
