"""Imports an iCalendar file into a rota: each occurrence of an event that names a contact becomes an override."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice, pairwise
from typing import TYPE_CHECKING, Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.base.hashing import blake2b
from canopsis.core.budget import spend
from canopsis.core.calendars import entries
from canopsis.core.calendars.entries import NO_LENGTH, CalendarEntry, ImportHooks, uid_of
from canopsis.core.calendars.events import text_of
from canopsis.core.on_call.calendar_export import NOBODY
from canopsis.core.on_call.names import ContactMatcher, Guest, Guests
from canopsis.core.on_call.rota import MAX_OVERRIDES, MAX_PLACE, Override
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError

if TYPE_CHECKING:
    from icalendar import Component

_MAX_TITLE = 200
_STEPS_PER_SHIFT = 10
_LEVEL = re.compile(r"\[L([0-9]{1,3})\]")
"""Matches the layer prefix of Grafana OnCall, such as ``[L1]``. Higher layers take precedence."""

_VERSIONED = re.compile(r"^(?:RRULE|RDATE|RECURRENCE-ID|SEQUENCE)[;:]", re.IGNORECASE | re.MULTILINE)


class EventImportResult(msgspec.Struct, omit_defaults=True):
    """The import result for all calendar events with the same title."""

    summary: str
    outcome: Annotated[
        Literal["matched", "skipped", "refused"],
        Meta(description="An event is `skipped` if it is cancelled, past, too far ahead, of zero length, or a gap."),
    ]
    contact: str = ""
    shifts: int = 0
    reason: str = ""


@dataclass(frozen=True, slots=True)
class ImportOptions:
    """The options for importing a calendar into a rota. ``timezone`` applies to times that have none.

    ``taken_places`` are those for which other calendars were imported.
    """

    period: Period
    timezone: str
    names: ContactMatcher
    place: int
    by: str
    taken_places: Collection[int] = ()


def read(content: str, options: ImportOptions) -> tuple[list[Override], list[EventImportResult]]:
    """Convert a calendar into overrides, lowest precedence first, and a report on its events. Raises InputError."""
    ranked: list[tuple[int, Override]] = []
    results: dict[tuple[str, ...], EventImportResult] = {}
    for entry in entries.read(
        content, options.timezone, ImportHooks(_id_of, _texts, ("ATTENDEE", "ORGANIZER"))
    ).values():
        entry_result, overrides = _convert_entry(entry, options)
        results.setdefault(
            (entry_result.summary, entry_result.outcome, entry_result.contact, entry_result.reason), entry_result
        ).shifts += len(overrides)
        level = int(mark[1]) if (mark := _LEVEL.search(entry_result.summary)) else 0
        ranked += [(level, override) for override in overrides]
        if len(ranked) > MAX_OVERRIDES:
            allowed = f"fewer days (--days): a rota holds {MAX_OVERRIDES} overrides"
            problem = f"the shifts exceed a rota's limit of {MAX_OVERRIDES} overrides"
            raise InputError("days", "too many shifts", allowed, problem=problem, advice="Import fewer days (--days)")
    # A shorter shift inside a longer one is a substitution, so it must sort later and take precedence.
    ranked.sort(key=lambda pair: (pair[0], pair[1].start, -pair[1].stop.timestamp()))
    reported_titles = {result.summary for result in results.values() if result.outcome != "skipped"}
    shown = [
        result
        for result in results.values()
        if result.outcome != "skipped" or (result.summary and result.summary not in reported_titles)
    ]
    displaced = [part for index in range(len(ranked)) for part in _move_to_next_places(ranked, index, options)]
    return [*(entry for _, entry in ranked), *displaced], shown


def _move_to_next_places(
    ranked: Sequence[tuple[int, Override]], index: int, options: ImportOptions
) -> Iterator[Override]:
    """Keep somebody on call at a later place while others have a shift at the same time. Raises InputError."""
    level, shift = ranked[index]
    displaced_at: dict[str, datetime] = {}
    for other_level, other in map(ranked.__getitem__, range(index + 1, len(ranked))):
        spend(1)
        if other_level != level or other.start >= shift.stop:
            break
        is_substitution = other.stop <= shift.stop and (other.start, other.stop) != (shift.start, shift.stop)
        if other.contact != shift.contact and not is_substitution:
            displaced_at.setdefault(other.contact, other.start)
    places = [place for place in range(shift.place + 1, MAX_PLACE + 1) if place not in options.taken_places]
    if len(displaced_at) > len(places):
        problem = f"more people are on call at {shift.start:%Y-%m-%d %H:%M} UTC than a rota has free places"
        raise InputError("content", shift.contact, "fewer people at once", problem=problem, advice="Split the calendar")
    for place, (start, stop) in zip(places, pairwise([*displaced_at.values(), shift.stop]), strict=False):
        if start < stop:
            yield msgspec.structs.replace(shift, start=start, stop=stop, place=place, imported_for=shift.place)


def _convert_entry(entry: CalendarEntry, options: ImportOptions) -> tuple[EventImportResult, list[Override]]:
    title = entry.fields.get("summary", entry.title)
    if entry.problem:
        return EventImportResult(title, "refused", reason=entry.problem), []
    try:
        periods = list(islice(entries.list_periods(entry, options.period), MAX_OVERRIDES + 1))
        if not periods or title.startswith(NOBODY):
            return EventImportResult(title, "skipped", reason=entry.note if entry.note == NO_LENGTH else ""), []
        contact = options.names.contact(title, entry.fields["guests"])
        overrides = [_override(contact, period, options) for period in periods]
    except InputError as error:
        return EventImportResult(title, "refused", reason=str(error)), []
    return EventImportResult(title, "matched", contact), overrides


def _override(contact: str, period: Period, options: ImportOptions) -> Override:
    spend(_STEPS_PER_SHIFT)
    start, stop = (datetime.fromtimestamp(moment, UTC) for moment in period)
    overrides = Override(contact=contact, start=start, stop=stop, place=options.place, by=options.by, imported=True)
    overrides.check()
    return overrides


def _id_of(event: str) -> str:
    """Return an id for a calendar event, shared by all versions and occurrences of the event.

    An event with no recurrence or version number is identified by its full text, as separate shifts may share a UID.
    """
    return blake2b((uid_of(event) if _VERSIONED.search(event) else event).encode(errors="replace")).hexdigest()[:32]


def _texts(_series: str, event: Component) -> dict[str, Any]:
    summary = " ".join(text_of(event, "SUMMARY").split())[:_MAX_TITLE]
    return {"summary": summary, "guests": _guests_of(event)}


def _guests_of(event: Component) -> Guests:
    organisers = {_guest(line).address for line in _lines(event, "ORGANIZER")}
    expected: list[Guest] = []
    declined: list[Guest] = []
    for line in _lines(event, "ATTENDEE"):
        if str(line.params.get("PARTSTAT", "")).upper() in ("DECLINED", "DELEGATED"):
            declined.append(_guest(line))
        elif str(line.params.get("ROLE", "")).upper() not in ("OPT-PARTICIPANT", "NON-PARTICIPANT"):
            expected.append(_guest(line))
    # Calendars list the organiser as an attendee. The organiser must not replace an attendee who declined.
    invited = [guest for guest in expected if guest.address not in organisers]
    return Guests(invited, declined, organisers=[] if invited or declined else expected)


def _lines(event: Component, name: str) -> list[Any]:
    value = event.get(name, [])
    return value if isinstance(value, list) else [value]


def _guest(line: Any) -> Guest:  # noqa: ANN401 - the library has a type for each property
    return Guest(str(line).lower().removeprefix("mailto:"), str(line.params.get("CN", "")))
