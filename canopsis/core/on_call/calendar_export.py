"""Writes the shifts of a rota, or of one contact, as an iCalendar file."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from heapq import merge
from itertools import groupby, islice

from canopsis.core.calendars.writing import UID_SUFFIX, event_of, file_of
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import Shift, between

DAYS_BACK, DAYS_AHEAD = 7, 180
"""How many days before and after today an exported calendar covers."""

MAX_EVENTS = 5000

NOBODY = "Nobody on call"

_DAY = 86_400
_TITLES = ("On call", "Second on call")

_Event = tuple[float, float, str, str]
"""A calendar event: its start, stop, rota id and title."""


def of_rota(rota: Rota, names: Mapping[str, str], now: float) -> str:
    """Return an iCalendar file with a rota's primary shifts and gaps. ``names`` maps contact ids to display names."""
    events: list[_Event] = []
    for (first, is_off), shifts in groupby(_shifts(rota, now), lambda shift: (shift.contacts[:1], _is_off(shift))):
        title = f"On call - {names.get(first[0], first[0])}" if first else NOBODY
        if not is_off:
            events.append(_event(rota, list(shifts), title))
    return _calendar(rota.id, events, now)


def of_contact(contact: str, rotas: Sequence[Rota], now: float) -> str:
    """Return an iCalendar file with the shifts in which a contact is first or second on call, or a shadow."""
    return _calendar(contact, merge(*(_contact_events(contact, rota, now) for rota in rotas)), now)


def _contact_events(contact: str, rota: Rota, now: float) -> Iterator[_Event]:
    def title_in(shift: Shift) -> str:
        titles = dict.fromkeys(shift.shadows, "Shadow") | dict(zip(shift.contacts, _TITLES, strict=False))
        return titles.get(contact, "")

    return (_event(rota, list(shifts), title) for title, shifts in groupby(_shifts(rota, now), title_in) if title)


def _is_off(shift: Shift) -> bool:
    return shift.reason == "off-hours"


def _shifts(rota: Rota, now: float) -> Iterator[Shift]:
    # Round to days, so that a client that polls every hour gets the same file.
    today = now // _DAY * _DAY
    return between(rota, today - DAYS_BACK * _DAY, today + DAYS_AHEAD * _DAY)


def _event(rota: Rota, shifts: Sequence[Shift], title: str) -> _Event:
    return shifts[0].start, shifts[-1].stop, rota.id, f"{title} - {rota.name or rota.id}"


def _calendar(owner: str, events: Iterable[_Event], now: float) -> str:
    texts = (
        event_of(
            {
                "UID": f"{owner}/{rota}/{start:.0f}{UID_SUFFIX}",
                "DTSTAMP": datetime.fromtimestamp(now // _DAY * _DAY, UTC),
                "DTSTART": datetime.fromtimestamp(start, UTC),
                "DTEND": datetime.fromtimestamp(stop, UTC),
                "SUMMARY": title,
                # On-call shifts must not show the person as busy for meetings.
                "TRANSP": "TRANSPARENT",
            }
        )
        for start, stop, rota, title in islice(events, MAX_EVENTS)
    )
    return file_of("On call", f"On call: {owner}", texts)
