"""Compiles the stored configuration of a site for dry runs, as it is or with a draft."""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import cached_property
from math import ceil
from typing import Any, Self

from canopsis.core.dry_run.configuration import RULE_KINDS, SiteConfiguration
from canopsis.core.dry_run.draft import ConfigDraft, Document
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.maintenance import maintenance_window
from canopsis.core.maintenance.maintenance_window import MaintenanceWindow, Windows
from canopsis.core.notifications.recipients import directory
from canopsis.core.notifications.recipients.directory import Directory, PagingDefaults
from canopsis.core.on_call import contact
from canopsis.core.on_call.overrides import not_ended
from canopsis.core.on_call.rota import Rota
from canopsis.core.references.names import FORMER_NAMES, Items, Names
from canopsis.core.rules import table
from canopsis.core.rules.rule import ConfigKind, parse
from canopsis.core.rules.rule_set import RuleKind, RuleSet, build_rule_set
from canopsis.core.schedules.schedule import Period, Schedule
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InvalidRule

WINDOW = maintenance_window.KIND.name

SIMULATED_KINDS = frozenset(kind.name for kind in (*RULE_KINDS, table.KIND, *directory.KINDS))

Recipients = Mapping[str, Mapping[str, Any]]
"""The parsed receivers, contacts, rotas and so on, by kind and id."""

_RECIPIENT_KINDS = [kind.name for kind in directory.KINDS]
_WEEK = timedelta(weeks=1)
_REPEATS_WEEKLY = re.compile(r"FREQ=(DAILY|WEEKLY)(;BYDAY=[A-Z,]+)?", re.IGNORECASE)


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
    """A site's configuration as it is stored. What a draft leaves unchanged is compiled only once.

    Attributes:
        span: The time that will be simulated.
        documents: The items by kind and id, except for maintenance windows.
        windows: Each version of a maintenance window, with the time in which it existed.
        inactive: The ids of the contacts whose login is disabled or deleted.
        read_names: As the argument of ``Names``.
    """

    span: Period
    documents: Mapping[str, Mapping[str, Document]] = field(default_factory=dict)
    windows: Sequence[tuple[Document, Period]] = ()
    inactive: Collection[str] = ()
    defaults: PagingDefaults = directory.NEW_SITE_DEFAULTS
    tracking_notifiers: Collection[str] = ()
    repeating_notifiers: Collection[str] = ()
    read_names: Callable[[str], Items] = lambda _kind: {}

    @cached_property
    def unchanged(self) -> SiteConfiguration:
        site_directory = self._build_directory(ConfigDraft())
        names = Names(self.read_names)
        return SiteConfiguration.build(lambda kind: self._rules[kind.name], directory=site_directory, names=names)

    def with_draft(self, draft: ConfigDraft) -> SiteConfiguration:
        changes_tables = draft.changes_any(table.KIND.name)

        def compile_rules(kind: RuleKind[Any, Any]) -> RuleSet[Any, Any]:
            if kind.uses_tables and changes_tables:
                return self._compile(kind, draft)
            stored = self._rules[kind.name]
            return self._compile(kind, draft, reusable=stored) if draft.changes_any(kind.name) else stored

        site_directory, names = self.unchanged.directory, self.unchanged.names
        if draft.logins or draft.successors or draft.changes_any(*_RECIPIENT_KINDS):
            site_directory = self._build_directory(draft)
            names = Names(lambda kind: _apply_to_names(kind, self.read_names(kind), draft))
        return SiteConfiguration.build(compile_rules, directory=site_directory, names=names)

    def without_filters(self) -> Self:
        """Return the configuration for stored events. They have passed the site's filters, but not those of a draft."""
        return replace(self, documents={**self.documents, filter_rule.KIND.name: {}})

    def list_ids(self, kind: str) -> set[str]:
        return {document["id"] for document, _ in self.windows} if kind == WINDOW else set(self.documents.get(kind, ()))

    def list_documents(self, kind: str, draft: ConfigDraft) -> list[Document]:
        return list(draft.apply(kind, self.documents.get(kind, {})).values())

    def parse_items(self, kind: ConfigKind[Any], draft: ConfigDraft) -> dict[str, Any]:
        """Return the valid items of a kind by id, with a draft applied."""
        return self._parse_usable(kind, draft.apply(kind.name, self.documents.get(kind.name, {})))

    def get_recipients(self, draft: ConfigDraft) -> Recipients:
        """Return the recipients as they would be if the draft were saved."""
        recipients = {kind: dict(items) for kind, items in self._recipients.items()}
        for kind in directory.KINDS:
            for item_id in (item_id for own_kind, item_id in draft.items if own_kind == kind.name):
                recipients[kind.name].pop(item_id, None)
            recipients[kind.name] |= self._parse_usable(kind, draft.apply(kind.name, {}))
        return recipients

    @cached_property
    def _recipients(self) -> Recipients:
        return {kind.name: self.parse_items(kind, ConfigDraft()) for kind in directory.KINDS}

    @cached_property
    def _rules(self) -> dict[str, RuleSet[Any, Any]]:
        return {kind.name: self._compile(kind, ConfigDraft()) for kind in RULE_KINDS}

    def _parse_usable(self, kind: ConfigKind[Any], documents: Mapping[str, Document]) -> dict[str, Any]:
        parsed = {}
        for item_id, document in documents.items():
            with suppress(InvalidRule):
                parsed[item_id] = parse(kind.struct, document)
        for rota in (item for item in parsed.values() if isinstance(item, Rota)):
            # An import can add thousands of overrides, which would be searched again at each handover.
            overrides = not_ended(rota.overrides, self.span.start)
            rota.overrides = [override for override in overrides if override.start.timestamp() < self.span.stop]
        return parsed

    def _build_directory(self, draft: ConfigDraft) -> Directory:
        recipients = self.get_recipients(draft)
        inactive = {
            person.id
            for person in recipients[contact.KIND.name].values()
            if not draft.logins.get(person.user_name, person.id not in self.inactive)
        }
        return Directory.of(
            recipients,
            tracking_notifiers=self.tracking_notifiers,
            repeating_notifiers=self.repeating_notifiers,
            inactive=inactive,
            defaults=self.defaults,
        )

    def _compile(
        self, kind: RuleKind[Any, Any], draft: ConfigDraft, reusable: RuleSet[Any, Any] | None = None
    ) -> RuleSet[Any, Any]:
        if kind.name == WINDOW:
            return self._compile_windows(draft)
        tables = table.tables_of(self.list_documents(table.KIND.name, draft)) if kind.uses_tables else {}
        return build_rule_set(kind, self.list_documents(kind.name, draft), tables, reusable)

    def _compile_windows(self, draft: ConfigDraft) -> Windows:
        versions = [
            (document, period) for document, period in self.windows if (WINDOW, document["id"]) not in draft.items
        ]
        new = [_backdate(document, self.span.start) for document in draft.apply(WINDOW, {}).values()]
        windows = build_rule_set(maintenance_window.KIND, [*(document for document, _ in versions), *new], {})
        # The versions of a window share its id, so only their documents tell them apart.
        periods = {id(document): in_force for document, in_force in versions}
        clipped = (
            replace(loaded, schedule=_ClippedSchedule(loaded.rule, periods[id(loaded.document)]))
            if id(loaded.document) in periods
            else loaded
            for loaded in windows.rules
        )
        return replace(windows, rules=tuple(clipped))


def repeats_weekly(window: MaintenanceWindow) -> bool:
    """Whether a window is the same in every week, so that a replay can let it begin earlier."""
    return _REPEATS_WEEKLY.fullmatch(window.rrule) is not None


def _backdate(document: Document, since: float) -> Document:
    window = parse(MaintenanceWindow, document)
    if window.start is None or window.stop is None or not repeats_weekly(window):
        return document
    weeks = max(0, ceil((window.start.timestamp() - since) / _WEEK.total_seconds()))
    zone = zone_of(window.timezone)
    start, stop = (moment.astimezone(zone) - weeks * _WEEK for moment in (window.start, window.stop))
    return document | {"start": start.isoformat(), "stop": stop.isoformat()}


def _apply_to_names(kind: str, stored: Items, draft: ConfigDraft) -> Items:
    """Return the teams or contacts after a change. As in the store, a former name still finds its item."""
    items = dict(stored)

    def list_names(item_id: str) -> list[str]:
        item = items.get(item_id, {})
        return [item.get("name", ""), *item.get(FORMER_NAMES, ())]

    for item_id, document in draft.apply(kind, {}).items():
        items[item_id] = document | {FORMER_NAMES: list_names(item_id)}
    for (own_kind, old), new in draft.successors.items():
        if own_kind == kind and new in items:
            items[new] = {**items[new], FORMER_NAMES: [*list_names(new), *list_names(old), old]}
            items.pop(old, None)
    return {item_id: item for item_id, item in items.items() if draft.items.get((kind, item_id), item) is not None}
