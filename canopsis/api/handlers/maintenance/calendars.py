"""Exports and imports maintenance windows as iCalendar files."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Any, Literal

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.handlers.maintenance.windows import checked, find, get_all
from canopsis.api.http.call import Call
from canopsis.api.http.responses import calendar, many, partly
from canopsis.core.calendars.entries import Entry
from canopsis.core.maintenance.calendar_export import calendar_of
from canopsis.core.maintenance.calendar_import import PART, entries_of, window_of
from canopsis.core.parameters import text
from canopsis.core.rules.rule import parse
from canopsis.core.rules.timing.maintenance_window import KIND, MOST_LISTED, MaintenanceWindow
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, RequestError
from canopsis.store import rules
from canopsis.store.maintenance import windows
from canopsis.store.mongo.operations import Document

_AT_ONCE = 500
"""Windows of one transaction."""

_Names = Annotated[list[str], Meta(max_length=MOST_LISTED)]


class Which(msgspec.Struct, frozen=True):
    """Which windows to export."""

    id: Annotated[str | None, text("Only this window, even if it has ended.", 64)] = None


class CalendarImport(msgspec.Struct, forbid_unknown_fields=True):
    """A calendar, and what its events cover unless they say so themselves."""

    content: Annotated[str, Meta(description="The text of the iCalendar file.")]
    hosts: Annotated[_Names, Meta(description="The events cover these hosts and their services.")] = []
    entities: Annotated[_Names, Meta(description="The events cover these entities.")] = []
    pattern: Annotated[dict[str, Any], Meta(description="The events cover whatever matches.")] = {}
    timezone: Annotated[str, Meta(description="The zone of days and times that have none in the file.")] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


class ImportedWindow(msgspec.Struct, omit_defaults=True):
    """The result for one window; ``reason`` says why it is refused or left out, ``summary`` is its event's title."""

    id: str
    outcome: Literal["made", "replaced", "unchanged", "refused"]
    reason: str = ""
    summary: str = ""


def export(call: Call) -> Response:
    """Return the calendar of the current windows, or of one. Raises RequestError (404), StoreError."""
    name = call.query.id
    if name is None:
        found = call.ask(windows.current, call.now, call.scope, call.weigh)
    elif (window := find(call, name)) is not None:
        found = [window]
    else:
        raise RequestError(404, f"there is no {KIND.noun} {name}", {"field": "id", "value": name})
    return calendar(calendar_of(found, call.now), "maintenance")


def take(call: Call) -> Response:
    """Store the windows of a calendar; a refused event keeps out no other. Raises InputError, StoreError."""
    sent: CalendarImport = call.body
    zone_of(sent.timezone or "UTC")
    entries = entries_of(sent.content, sent.timezone)
    entries |= _dropped_parts(call, entries)
    covers = {name: value for name in ("hosts", "entities", "pattern") if (value := getattr(sent, name))}
    there = call.ask(get_all, list(entries))
    results = [_result(call, name, entry, there.get(name), covers) for name, entry in entries.items()]
    if not sent.dry_run:
        _store(call, [window for _, window in results if window is not None])
    told = [outcome for outcome, _ in results]
    refused = sum(each.outcome == "refused" for each in told)
    return partly(told, refused) if refused else many(told)


def _dropped_parts(call: Call, entries: Mapping[str, Entry]) -> dict[str, Entry]:
    """Return entries that turn off the extra and moved periods that their series no longer has."""
    whole = {name for name, entry in entries.items() if entry.fields and not entry.problem and not entry.is_ours}
    stored = call.ask(windows.current_ids, call.now, PART)
    dropped = [name for name in stored if name not in entries and re.sub(PART, r"\1", name) in whole]
    return {name: Entry({"enabled": False}) for name in dropped}


def _result(
    call: Call, name: str, entry: Entry, found: Document | None, covers: Mapping[str, Any]
) -> tuple[ImportedWindow, MaintenanceWindow | None]:
    """Return what becomes of an entry, and the window to store for it, if any."""
    summary = entry.fields.get("reason", "")
    if entry.problem:
        return ImportedWindow(name, "refused", entry.problem, summary), None
    try:
        wanted = window_of(entry, found and rules.written(found), covers)
        if wanted is None:
            return ImportedWindow(name, "unchanged", "cancelled, or its series is not stored", summary), None
        window = checked(call, wanted | {"id": name}, found)
    except (InputError, RequestError) as error:
        return ImportedWindow(name, "refused", str(error).removeprefix(f"rule {name}: "), summary), None
    if found is None and window.schedule().next(call.now) is None:
        return ImportedWindow(name, "unchanged", "it is over", summary), None
    if found and "unusable" not in found and window == parse(KIND.struct, rules.written(found)):
        return ImportedWindow(name, "unchanged", "", summary), None
    note = "" if window.enabled else "cancelled: the window is turned off"
    return ImportedWindow(name, "replaced" if found else "made", note, summary), window


def _store(call: Call, changed: list[MaintenanceWindow]) -> None:
    stored = rules.Stored[MaintenanceWindow](KIND.name)
    parts = (changed[start : start + _AT_ONCE] for start in range(0, len(changed), _AT_ONCE))
    pairs = [pair for part in parts for pair in call.ask(stored.put_all, part, call.user)]
    call.changes.update(before=[before for before, _ in pairs if before], after=[after for _, after in pairs])
