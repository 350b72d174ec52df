"""Compiles the configurations that a replay compares: the one that a site has today, and that with a draft."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cached_property
from math import ceil
from typing import Any, NamedTuple

from msgspec import structs

from canopsis.core.dry_run.configuration import RULE_KINDS, SiteConfiguration
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.maintenance import maintenance_window
from canopsis.core.maintenance.maintenance_window import MaintenanceWindow, Windows
from canopsis.core.notifications.recipients import directory
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.references.names import Items, Names
from canopsis.core.rules import table
from canopsis.core.rules.rule import ConfigObject, document_of
from canopsis.core.rules.rule_set import RuleKind, RuleSet, build_rule_set
from canopsis.core.schedules.schedule import Period, Schedule
from canopsis.core.schedules.zones import zone_of

REPLAYED_KINDS = frozenset(kind.name for kind in (*RULE_KINDS, table.KIND, *directory.KINDS))

_WEEK = timedelta(weeks=1)
_REPEATS_WEEKLY = re.compile(r"FREQ=(DAILY|WEEKLY)(;BYDAY=[A-Z,]+)?", re.IGNORECASE)

Document = dict[str, Any]


class DraftChange(NamedTuple):
    """A configuration item as a draft has it. ``item`` is None if the draft deletes it."""

    kind: str
    id: str
    item: ConfigObject | None


class _ClippedSchedule(Schedule):
    """The periods of a window, cut to the time in which that version of the window existed."""

    def __init__(self, window: MaintenanceWindow, in_force: Period) -> None:
        super().__init__(window.start, window.stop, window.rrule, window.timezone, window.exceptions)
        self._in_force = in_force

    def next(self, now: float) -> Period | None:
        period = super().next(max(now, self._in_force.start)) if now < self._in_force.stop else None
        if period is None:
            return None
        start, stop = max(period.start, self._in_force.start), min(period.stop, self._in_force.stop)
        return Period(start, stop) if start < stop else None


@dataclass(frozen=True, kw_only=True)
class StoredConfiguration:
    """A site's configuration as it is stored.

    Attributes:
        since: The start of the replayed time.
        rules: The documents of the rules and lookup tables, by kind.
        windows: Each version of a maintenance window, with the time in which it existed.
        recipients: The receivers, contacts, rotas and so on, by kind and id.
        build_directory: Makes a directory of such recipients.
        read_names: As the argument of ``Names``.
    """

    since: float
    rules: Mapping[str, Sequence[Document]]
    windows: Sequence[tuple[Document, Period]] = ()
    recipients: Mapping[str, Mapping[str, Any]]
    build_directory: Callable[[Mapping[str, Mapping[str, Any]]], Directory] = Directory.of
    read_names: Callable[[str], Items] = lambda _kind: {}

    @cached_property
    def unchanged(self) -> SiteConfiguration:
        return SiteConfiguration.build(
            lambda kind: self._compile(kind, []),
            directory=self.build_directory(self.recipients),
            names=Names(self.read_names),
        )

    def list_ids(self, kind: str) -> set[str]:
        """Return the ids of the stored rules or windows of a kind."""
        if kind == maintenance_window.KIND.name:
            return {document["id"] for document, _ in self.windows}
        return {document["id"] for document in self.rules.get(kind, ())}

    def with_draft(self, draft: Sequence[DraftChange]) -> SiteConfiguration:
        """Return the configuration that the site would have had with a draft."""
        kinds = {change.kind for change in draft}
        if not kinds:
            return self.unchanged

        def compile_rules(kind: RuleKind[Any, Any]) -> RuleSet[Any, Any]:
            is_changed = kind.name in kinds or (kind.uses_tables and table.KIND.name in kinds)
            return self._compile(kind, draft if is_changed else [])

        if kinds.isdisjoint(self.recipients):
            return SiteConfiguration.build(
                compile_rules, directory=self.unchanged.directory, names=self.unchanged.names
            )
        recipients = {kind: _apply(draft, kind, items, lambda item: item) for kind, items in self.recipients.items()}
        names = Names(lambda kind: _apply(draft, kind, self.read_names(kind), document_of))
        return SiteConfiguration.build(compile_rules, directory=self.build_directory(recipients), names=names)

    @cached_property
    def _compiled(self) -> dict[str, RuleSet[Any, Any]]:
        """The stored rules of each kind. The suggestions compile many drafts that change only one kind."""
        return {}

    def _compile(self, kind: RuleKind[Any, Any], draft: Sequence[DraftChange]) -> RuleSet[Any, Any]:
        if not draft and kind.name in self._compiled:
            return self._compiled[kind.name]
        if kind is maintenance_window.KIND:
            rules: RuleSet[Any, Any] = self._compile_windows(draft)
        else:
            tables = table.tables_of(self._list_documents(table.KIND.name, draft))
            rules = build_rule_set(kind, self._list_documents(kind.name, draft), tables)
        if not draft:
            self._compiled[kind.name] = rules
        return rules

    def _list_documents(self, kind: str, draft: Sequence[DraftChange]) -> list[Document]:
        # Events are stored as the site's filters left them, so only the filters of the draft are run.
        stored = () if kind == filter_rule.KIND.name else self.rules.get(kind, ())
        return list(_apply(draft, kind, {document["id"]: document for document in stored}, document_of).values())

    def _compile_windows(self, draft: Sequence[DraftChange]) -> Windows:
        drafted = {change.id: change.item for change in draft if change.kind == maintenance_window.KIND.name}
        versions = [(document, in_force) for document, in_force in self.windows if document["id"] not in drafted]
        new = [_backdate(window, self.since) for window in drafted.values() if isinstance(window, MaintenanceWindow)]
        documents = [*(document for document, _ in versions), *map(document_of, new)]
        windows = build_rule_set(maintenance_window.KIND, documents, {})
        # The versions of a window share its id, so only their documents tell them apart.
        periods = {id(document): in_force for document, in_force in versions}
        clipped = (
            replace(loaded, schedule=_ClippedSchedule(loaded.rule, periods[id(loaded.document)]))
            if id(loaded.document) in periods
            else loaded
            for loaded in windows.rules
        )
        return replace(windows, rules=tuple(clipped))


def _apply[T](
    draft: Sequence[DraftChange], kind: str, stored: Mapping[str, T], convert: Callable[[Any], T]
) -> dict[str, T]:
    items = dict(stored)
    for change in draft:
        if change.kind == kind and change.item is None:
            items.pop(change.id, None)
        elif change.kind == kind:
            items[change.id] = convert(change.item)
    return items


def repeats_weekly(window: MaintenanceWindow) -> bool:
    """Whether a window is the same in every week, so that a replay can let it begin earlier."""
    return _REPEATS_WEEKLY.fullmatch(window.rrule) is not None


def _backdate(window: MaintenanceWindow, since: float) -> MaintenanceWindow:
    if window.start is None or window.stop is None or not repeats_weekly(window):
        return window
    weeks = max(0, ceil((window.start.timestamp() - since) / _WEEK.total_seconds()))
    zone = zone_of(window.timezone)
    start, stop = (moment.astimezone(zone) - weeks * _WEEK for moment in (window.start, window.stop))
    return structs.replace(window, start=start, stop=stop)
