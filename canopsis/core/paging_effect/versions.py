"""Builds the configuration as it is, and as it would be after a change."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.readiness import DAYS, ReadinessCheck, ReadinessFinding
from canopsis.core.notifications.recipients import directory, receiver
from canopsis.core.notifications.recipients.directory import Directory, PagingDefaults
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.on_call import absences, contact, rota
from canopsis.core.on_call.overrides import not_ended
from canopsis.core.paging_effect.draft import PAGING_KINDS, ConfigDraft
from canopsis.core.references.names import FORMER_NAMES, Items, Names
from canopsis.core.rules import table
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import RuleKind, RuleSet, build_rule_set
from canopsis.errors import InvalidRule

Documents = Mapping[str, Mapping[str, Mapping[str, Any]]]
"""Configuration items by kind and id."""

WINDOW = maintenance_window.KIND.name


@dataclass(frozen=True, kw_only=True)
class StoredConfig:
    """What a site has stored.

    Attributes:
        documents: All items of ``PAGING_KINDS``, and the maintenance windows that the draft changes.
        names: The names and former names of the teams and the contacts, by kind.
        inactive: The ids of the contacts whose login is disabled or deleted.
    """

    documents: Documents
    names: Mapping[str, Items]
    inactive: Collection[str] = ()
    defaults: PagingDefaults = directory.NEW_SITE_DEFAULTS


class ConfigVersion:
    """The configuration before or after a change."""

    def __init__(self, configuration: SiteConfiguration, readiness: ReadinessCheck, now: float) -> None:
        self.configuration = configuration
        self.directory = configuration.directory
        self.readiness = readiness
        self.rules = {rule.id: rule for rule in configuration.rules.rules}
        self._now = now
        self._gaps: dict[object, list[ReadinessFinding]] = {}

    def list_gaps(
        self, rule: ActiveRule, owners: Sequence[str], *, first_step_only: bool = False
    ) -> list[ReadinessFinding]:
        """Return the coming times at which a rule reaches nobody for an alarm with this team and owner."""
        if not rule.act.alarm_roles and not self.directory.contact_roles:
            owners = ()
        key = rule.id, tuple(owners), first_step_only
        if key not in self._gaps:
            if first_step_only:
                rule = replace(rule, act=replace(rule.act, escalate=()))
            self._gaps[key] = self.readiness.list_gaps(rule, owners, self._now)
        return self._gaps[key]


class VersionPair:
    """Both versions of the configuration.

    Attributes:
        changed: The kind and the id of each item that differs.
        has_new_recipients: Whether an address can lead to somebody else than before.
    """

    def __init__(self, stored: StoredConfig, draft: ConfigDraft, now: float) -> None:
        self.now = now
        self._stored = stored
        self.old_documents = {kind: dict(stored.documents.get(kind, {})) for kind in (*PAGING_KINDS, WINDOW)}
        self.new_documents = {kind: dict(documents) for kind, documents in self.old_documents.items()}
        self.changed = {key for key in draft.items if key[0] in self.old_documents}
        for kind, item_id in self.changed:
            if (document := draft.items[kind, item_id]) is None:
                self.new_documents[kind].pop(item_id, None)
            else:
                self.new_documents[kind][item_id] = document

        self.before = self._build(self.old_documents, ConfigDraft(), earlier=None)
        self.after = self._build(self.new_documents, draft, earlier=self.before)
        changes_logins = self.before.directory.inactive != self.after.directory.inactive
        self.has_new_recipients = changes_logins or self.changes_any(*(kind.name for kind in directory.KINDS))

    def changes_any(self, *kinds: str) -> bool:
        return any(kind in kinds for kind, _ in self.changed)

    def _build(self, documents: Documents, draft: ConfigDraft, *, earlier: ConfigVersion | None) -> ConfigVersion:
        parsed = {kind.name: _parse_usable(kind.struct, documents[kind.name]) for kind in directory.KINDS}
        horizon = self.now + DAYS * 86_400
        for own in parsed[rota.KIND.name].values():
            # An import can add thousands of overrides, which would be searched again at each handover.
            own.overrides = [item for item in not_ended(own.overrides, self.now) if item.start.timestamp() < horizon]
        inactive = {
            person.id
            for person in parsed[contact.KIND.name].values()
            if not draft.logins.get(person.user_name, person.id not in self._stored.inactive)
        }
        site_directory = Directory.of(parsed, inactive=inactive, defaults=self._stored.defaults)
        tables = table.tables_of(list(documents[table.KIND.name].values()))

        def compile_rules(kind: RuleKind[Any, Any]) -> RuleSet[Any, Any]:
            items = list(documents.get(kind.name, {}).values())
            if kind.name == WINDOW:
                # A window that ends is planned work, and would only hide what the change does afterwards.
                items = [window for window in items if not window.get("stop")]
            reusable = earlier.configuration.rules if earlier and kind is notification_rule.KIND else None
            return build_rule_set(kind, items, tables, reusable)

        names = Names(lambda kind: _apply_to_names(kind, self._stored.names.get(kind, {}), draft))
        readiness = ReadinessCheck(
            directory=site_directory,
            receivers=parsed[receiver.KIND.name],
            # A channel that does not work today must not hide a gap that the change adds.
            broken=(),
            has_mail_server=True,
            absences=list(parsed[absences.KIND.name].values()),
        )
        configuration = SiteConfiguration.build(compile_rules, directory=site_directory, names=names)
        return ConfigVersion(configuration, readiness, self.now)


def _parse_usable(struct: type[Any], documents: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    parsed = {}
    for item_id, document in documents.items():
        with suppress(InvalidRule):
            parsed[item_id] = parse(struct, document)
    return parsed


def _apply_to_names(kind: str, stored: Items, draft: ConfigDraft) -> Items:
    """Return the teams or contacts after a change. As in the store, a former name still finds its item."""
    items = dict(stored)

    def list_names(item_id: str) -> list[str]:
        item = items.get(item_id, {})
        return [item.get("name", ""), *item.get(FORMER_NAMES, ())]

    for (own_kind, item_id), document in draft.items.items():
        if own_kind == kind and document is not None:
            items[item_id] = document | {FORMER_NAMES: list_names(item_id)}
    for (own_kind, old), new in draft.successors.items():
        if own_kind == kind and new in items:
            items[new] = {**items[new], FORMER_NAMES: [*list_names(new), *list_names(old), old]}
            items.pop(old, None)
    return {item_id: item for item_id, item in items.items() if draft.items.get((kind, item_id), item) is not None}
