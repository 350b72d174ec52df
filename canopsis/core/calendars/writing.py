"""Writes the events of an iCalendar file, and the file around them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import UTC, datetime

from icalendar import Event

OURS = "@canopsis"
"""What ends the UID of an exported event."""

NO_END = datetime(2199, 12, 31, tzinfo=UTC)
"""The end of a period that has none: an event without an end would last no time."""


def file_of(product: str, name: str, components: Iterable[str]) -> str:
    """Return a calendar of zones and events. ``product`` and ``name`` are written as they are: no user's text."""
    head = f"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Canopsis//{product}//EN\r\nX-WR-CALNAME:{name}\r\n"
    return "".join([head, *components, "END:VCALENDAR\r\n"])


def event_of(properties: Mapping[str, object]) -> str:
    """Return the text of an event with those of these properties that are not empty."""
    event = Event()
    for name, value in properties.items():
        if value:
            event.add(name, value)
    text: str = event.to_ical().decode()
    return text
