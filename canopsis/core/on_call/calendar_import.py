"""Turns the events of an iCalendar file into overrides: one for each period of an event that names a contact."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from hashlib import blake2b
from itertools import islice, takewhile
from typing import Annotated, Any, Literal

import msgspec
from icalendar import Component
from msgspec import Meta

from canopsis.core.calendars import entries
from canopsis.core.calendars.entries import Entry, Reading, text_of, uid_of
from canopsis.core.on_call.calendar_export import NOBODY
from canopsis.core.on_call.names import Names
from canopsis.core.rules.notifying.rota import MOST_OVERRIDES, Override
from canopsis.core.schedules.schedule import Period, Schedule, with_zone
from canopsis.errors import InputError

_LONGEST_TITLE = 200
_LEVEL = re.compile(r"\[L([0-9]{1,3})\]")
"""Grafana OnCall's mark of a layer: the higher wins."""

_VERSIONED = re.compile(r"^(?:RRULE|RDATE|RECURRENCE-ID|SEQUENCE)[;:]", re.IGNORECASE | re.MULTILINE)


class Found(msgspec.Struct, omit_defaults=True):
    """What becomes of the events with one title."""

    summary: str
    outcome: Annotated[
        Literal["matched", "skipped", "refused"],
        Meta(description="`skipped` events are cancelled, over, too far ahead, or gaps."),
    ]
    contact: str = ""
    shifts: int = 0
    reason: str = ""


@dataclass(frozen=True, slots=True)
class Wanted:
    """Which shifts to take, and what to make of them; ``timezone`` is for times without one."""

    period: Period
    timezone: str
    names: Names
    place: int
    by: str


def read(content: str, wanted: Wanted) -> tuple[list[Override], list[Found]]:
    """Return the overrides of a file, those that win last, and what became of its events. Raises InputError."""
    ranked: list[tuple[int, Override]] = []
    told: dict[tuple[str, ...], Found] = {}
    for entry in entries.read(content, wanted.timezone, Reading(_id_of, _texts, ("ATTENDEE", "ORGANIZER"))).values():
        found, made = _of_entry(entry, wanted)
        told.setdefault((found.summary, found.outcome, found.contact, found.reason), found).shifts += len(made)
        level = int(mark[1]) if (mark := _LEVEL.search(found.summary)) else 0
        ranked += [(level, each) for each in made]
        if len(ranked) > MOST_OVERRIDES:
            raise InputError("days", "too many shifts", f"fewer days: a rota holds {MOST_OVERRIDES} overrides")
    # Within a longer shift, a shorter one is somebody standing in.
    ranked.sort(key=lambda each: (each[0], each[1].start, -each[1].stop.timestamp()))
    taken = {each.summary for each in told.values() if each.outcome != "skipped"}
    shown = [
        each for each in told.values() if each.outcome != "skipped" or (each.summary and each.summary not in taken)
    ]
    return [each for _, each in ranked], shown


def _of_entry(entry: Entry, wanted: Wanted) -> tuple[Found, list[Override]]:
    title = entry.fields.get("summary", "")
    if entry.problem:
        return Found(title, "refused", reason=entry.problem), []
    try:
        periods = list(islice(_periods(entry, wanted.period), MOST_OVERRIDES + 1))
        if not periods or title.startswith(NOBODY):
            return Found(title, "skipped"), []
        contact = wanted.names.contact(title, entry.fields["guests"])
        made = [_override(contact, each, wanted) for each in periods]
    except InputError as error:
        return Found(title, "refused", reason=str(error)), []
    return Found(title, "matched", contact), made


def _periods(entry: Entry, within: Period) -> Iterator[Period]:
    fields = entry.fields
    if "start" not in fields or not fields["enabled"]:
        return iter(())
    rule, zone = fields.get("rrule", ""), fields["timezone"]
    start, stop = (_time(fields[name], name, zone) for name in ("start", "stop"))
    schedule = Schedule(start, stop, rule, zone, [*fields["exceptions"], *entry.skips] if rule else ())
    return takewhile(lambda each: each.start < within.stop, schedule.periods(within.start))


def _time(given: datetime | str | None, field: str, zone: str) -> datetime:
    """Return a time of an entry; those of a series are local. Raises InputError."""
    found = (
        datetime.fromisoformat(str(with_zone(given, field, zone, recurs=False))) if isinstance(given, str) else given
    )
    if found is None or found.tzinfo is None:
        raise InputError(field, given, "a time from 1970 to 2198")
    return found


def _override(contact: str, period: Period, wanted: Wanted) -> Override:
    start, stop = (datetime.fromtimestamp(each, UTC) for each in period)
    made = Override(contact=contact, start=start, stop=stop, place=wanted.place, by=wanted.by, imported=True)
    made.check()
    return made


def _id_of(event: str) -> str:
    """Name the series of an event. Shifts that share a UID, and do not say which replaces which, all count."""
    return blake2b((uid_of(event) if _VERSIONED.search(event) else event).encode(errors="replace")).hexdigest()[:32]


def _texts(_series: str, event: Component) -> dict[str, Any]:
    attendees, host = _people(event, "ATTENDEE"), _people(event, "ORGANIZER")
    # Calendars list whoever made an event among its guests.
    guests = [each for each in attendees if each[0] not in dict(host)] or attendees
    summary = " ".join(text_of(event, "SUMMARY").split())[:_LONGEST_TITLE]
    return {"summary": summary, "guests": [name for each in guests for name in each]}


def _people(event: Component, name: str) -> list[tuple[str, str]]:
    """Return the mail address and the name in each line of a property."""
    found = event.get(name, [])
    lines = found if isinstance(found, list) else [found]
    return [(str(each).lower().removeprefix("mailto:"), str(each.params.get("CN", ""))) for each in lines]
