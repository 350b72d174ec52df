"""Exports and imports maintenance windows as iCalendar files."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, Literal

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.http.responses import calendar, many, partial_success
from canopsis.api.maintenance.windows import find, get_all, validate_window
from canopsis.core import budget
from canopsis.core.calendars.entries import CalendarEntry
from canopsis.core.maintenance.calendar_export import calendar_of
from canopsis.core.maintenance.calendar_import import PART_ID_PATTERN, entries_of, window_of
from canopsis.core.maintenance.calendar_versions import ImportRecord, digest_of, is_unchanged, outdated_ids
from canopsis.core.maintenance.maintenance_window import KIND, MAX_COVERED, MaintenanceWindow
from canopsis.core.parameters import text
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, RequestError
from canopsis.store import rules
from canopsis.store.maintenance import calendar_versions, windows
from canopsis.store.mongo.operations import Document

_BATCH_SIZE = 500

_LOCAL_CHANGE_KEPT = "the window was ended or changed in Canopsis, and stays so until the event changes"

Outcome = Literal["made", "replaced", "unchanged", "refused"]
_Names = Annotated[list[str], Meta(max_length=MAX_COVERED)]


class WindowExportQuery(msgspec.Struct, frozen=True):
    """Selects the maintenance windows to export."""

    id: Annotated[str | None, text("Only this window, even if it has ended.", 64)] = None


class CalendarImport(msgspec.Struct, forbid_unknown_fields=True):
    """An iCalendar file to import, and the entities to cover for events that do not specify their own."""

    content: Annotated[str, Meta(description="The text of the iCalendar file.")]
    hosts: Annotated[_Names, Meta(description="The events cover these hosts and their services.")] = []
    entities: Annotated[_Names, Meta(description="The events cover these entities.")] = []
    pattern: Annotated[dict[str, Any], Meta(description="The events cover whatever matches.")] = {}
    timezone: Annotated[str, Meta(description="The time zone for dates and times that have none in the file.")] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


class ImportedWindow(msgspec.Struct, omit_defaults=True):
    """The import result for one window. ``reason`` explains a rejection or skip. ``summary`` is the event's title."""

    id: str
    outcome: Outcome
    reason: str = ""
    summary: str = ""


def export(call: Call) -> Response:
    """Export the current maintenance windows, or one by id, as iCalendar. Raises RequestError (404), StoreError."""
    name = call.query.id
    if name is None:
        exported = call.ask(windows.current, call.now, call.scope, call.weigh)
    elif (window := find(call, name)) is not None:
        exported = [window]
    else:
        raise RequestError(404, f"there is no {KIND.noun} {name}; check the id", {"field": "id", "value": name})
    return calendar(calendar_of(exported, call.now), "maintenance")


def import_windows(call: Call) -> Response:
    """Import calendar events as maintenance windows, skipping invalid events. Raises InputError, StoreError."""
    sent: CalendarImport = call.body
    zone_of(sent.timezone or "UTC")
    covers = {name: value for name in ("hosts", "entities", "pattern") if (value := getattr(sent, name))}
    items = _compare_with_stored(call, entries_of(sent.content, sent.timezone))
    results = [_plan(call, item, covers) for item in items]
    if not sent.dry_run:
        _store(call, results)
    reports = [result.report for result in results]
    refused = sum(report.outcome == "refused" for report in reports)
    return partial_success(reports, refused) if refused else many(reports)


@dataclass(frozen=True, slots=True)
class _Item:
    """A calendar entry being imported, with the data already stored for it.

    Attributes:
        id: The id of its maintenance window.
        entry: The entry as parsed from the file.
        stored: The existing maintenance window, if any.
        record: The record of its previous import, if any.
        is_outdated: Whether a newer version has been imported.
        is_unchanged: Whether its times are the same as in the previous import.
    """

    id: str
    entry: CalendarEntry
    stored: Document | None
    record: ImportRecord | None = None
    is_outdated: bool = False
    is_unchanged: bool = False

    def report(self, outcome: Outcome, reason: str) -> ImportedWindow:
        return ImportedWindow(self.id, outcome, reason, summary=self.entry.fields.get("reason", self.entry.title))


@dataclass(frozen=True, slots=True)
class _Result:
    """The result to report for one calendar entry, and the maintenance window and import record to store."""

    report: ImportedWindow
    window: MaintenanceWindow | None = None
    record: ImportRecord | None = None


def _compare_with_stored(call: Call, entries: Mapping[str, CalendarEntry]) -> list[_Item]:
    """Pair each calendar entry with its stored maintenance window and the record of its last import.

    An imported recurring event can be split into several windows. For each such window that the changed event no longer
    has, an extra entry is added that disables it.
    """
    stored = call.ask(get_all, list(entries))
    # Ignore the records of deleted windows: users delete a window to import it again from scratch.
    records = {
        window_id: record
        for window_id, record in call.ask(calendar_versions.get_all, list(entries)).items()
        if window_id in stored or not record.has_window
    }
    outdated = outdated_ids(entries, records)
    items = [
        _Item(
            id=window_id,
            entry=entry,
            stored=stored.get(window_id),
            record=records.get(window_id),
            is_outdated=window_id in outdated,
            is_unchanged=is_unchanged(entry, records.get(window_id), stored.get(window_id)),
        )
        for window_id, entry in entries.items()
    ]
    changed_series = {
        item.id
        for item in items
        if item.entry.fields and not (item.entry.is_ours or item.is_outdated or item.is_unchanged)
    }
    stored_parts = call.ask(windows.current_ids, call.now, PART_ID_PATTERN)
    dropped = [
        part for part in stored_parts if part not in entries and re.sub(PART_ID_PATTERN, r"\1", part) in changed_series
    ]
    return items + [
        _Item(window_id, CalendarEntry({"enabled": False}, title=window.get("reason", "")), window)
        for window_id, window in call.ask(get_all, dropped).items()
    ]


def _plan(call: Call, item: _Item, covers: Mapping[str, Any]) -> _Result:
    """Decide what to store for a calendar entry. An error becomes a result with the outcome "refused"."""
    if item.entry.problem:
        return _Result(item.report("refused", item.entry.problem))
    try:
        return _plan_window(call, item, covers)
    except (InputError, RequestError) as error:
        return _Result(item.report("refused", str(error).removeprefix(f"rule {item.id}: ")))


def _plan_window(call: Call, item: _Item, covers: Mapping[str, Any]) -> _Result:
    """Decide whether an entry creates, replaces or keeps its window. Raises InputError, RequestError (403)."""
    entry, stored = item.entry, item.stored
    before = None if stored is None else rules.without_metadata(stored)
    wanted = before if item.is_outdated else window_of(entry, before, covers, keep_times=item.is_unchanged)
    window = None if wanted is None else validate_window(call, {"timezone": "UTC", **wanted, "id": item.id}, stored)
    if item.is_outdated:
        return _Result(item.report("unchanged", "ignored: a newer version of this event has been imported"))
    if window is None:
        reason = entry.note or ("it is cancelled" if entry.fields else "its series is not stored")
        return _Result(item.report("unchanged", reason), record=_new_record(item, has_window=False))

    schedule = window.schedule()
    if stored is None and schedule.next(call.now) is None:
        return _Result(item.report("unchanged", "it is over"), record=_new_record(item, has_window=False))
    record = _new_record(item, has_window=True)
    if stored is not None and "unusable" not in stored and window == parse(KIND.struct, before):
        has_own_times = item.is_unchanged and window_of(entry, before, covers) != wanted
        return _Result(item.report("unchanged", _LOCAL_CHANGE_KEPT if has_own_times else entry.note), record=record)

    # Storing computes the end time. Compute it here first, so that exceeding the time budget writes nothing.
    schedule.end()
    note = entry.note or ("" if window.enabled else "cancelled: the window is turned off")
    return _Result(item.report("made" if stored is None else "replaced", note), window, record)


def _new_record(item: _Item, *, has_window: bool) -> ImportRecord | None:
    """Return a record of the calendar entry's version, with which later imports detect unchanged or outdated entries.

    Returns None if the same record is already stored, or if none is needed.
    """
    record = ImportRecord(item.entry.version, digest_of(item.entry), has_window)
    may_have_older_version = record.version.sequence > 0
    is_needed = bool(item.entry.fields) and (has_window or may_have_older_version)
    return record if is_needed and record != item.record else None


def _store(call: Call, results: Sequence[_Result]) -> None:
    stored = rules.RuleStore[MaintenanceWindow](KIND.name)
    changed = [result.window for result in results if result.window is not None]
    batches = (changed[start : start + _BATCH_SIZE] for start in range(0, len(changed), _BATCH_SIZE))
    with budget.unlimited():
        pairs = [pair for batch in batches for pair in call.ask(stored.put_all, batch, call.user)]
    call.changes.update(before=[before for before, _ in pairs if before], after=[after for _, after in pairs])
    # Write the records after the windows. If this fails, the next import only repeats the same work.
    call.ask(
        calendar_versions.put_all, {result.report.id: result.record for result in results if result.record is not None}
    )
