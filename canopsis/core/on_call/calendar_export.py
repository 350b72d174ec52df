"""Writes the shifts of a rota, or of one contact, as an iCalendar file."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from heapq import merge
from itertools import groupby, islice

from canopsis.core.calendars.writing import OURS, event_of, file_of
from canopsis.core.on_call.shifts import Shift, between
from canopsis.core.rules.notifying.rota import Rota

BACK, AHEAD = 7, 180
"""Days before and after today."""

MOST_EVENTS = 5000

NOBODY = "Nobody on call"

_DAY = 86_400
_TITLES = ("On call", "Second on call")

_Event = tuple[float, float, str, str]
"""Start, stop, the rota, and the title."""


def of_rota(rota: Rota, names: Mapping[str, str], now: float) -> str:
    """Return the calendar of the first on call, with the gaps; ``names`` are those of contacts, by id."""
    events: list[_Event] = []
    for (first, is_off), shifts in groupby(_shifts(rota, now), lambda each: (each.contacts[:1], _is_off(each))):
        title = f"On call - {names.get(first[0], first[0])}" if first else NOBODY
        events += [] if is_off else [_event(rota, list(shifts), title)]
    return _calendar(rota.id, events, now)


def of_contact(contact: str, rotas: Sequence[Rota], now: float) -> str:
    """Return the calendar of the times in which a contact is first or second on call."""
    return _calendar(contact, merge(*(_own(contact, rota, now) for rota in rotas)), now)


def _own(contact: str, rota: Rota, now: float) -> Iterator[_Event]:
    def title_in(shift: Shift) -> str:
        return dict(zip(shift.contacts, _TITLES, strict=False)).get(contact, "")

    return (_event(rota, list(shifts), title) for title, shifts in groupby(_shifts(rota, now), title_in) if title)


def _is_off(shift: Shift) -> bool:
    return shift.reason == "off-hours"


def _shifts(rota: Rota, now: float) -> Iterator[Shift]:
    # Whole days: a program that asks every hour gets the same file.
    today = now // _DAY * _DAY
    return between(rota, today - BACK * _DAY, today + AHEAD * _DAY)


def _event(rota: Rota, shifts: Sequence[Shift], title: str) -> _Event:
    return shifts[0].start, shifts[-1].stop, rota.id, f"{title} - {rota.id}"


def _calendar(owner: str, events: Iterable[_Event], now: float) -> str:
    texts = (
        event_of(
            {
                "UID": f"{owner}/{rota}/{start:.0f}{OURS}",
                "DTSTAMP": datetime.fromtimestamp(now // _DAY * _DAY, UTC),
                "DTSTART": datetime.fromtimestamp(start, UTC),
                "DTEND": datetime.fromtimestamp(stop, UTC),
                "SUMMARY": title,
                # A week on call must not block a week of meetings.
                "TRANSP": "TRANSPARENT",
            }
        )
        for start, stop, rota, title in islice(events, MOST_EVENTS)
    )
    return file_of("On call", f"On call: {owner}", texts)
