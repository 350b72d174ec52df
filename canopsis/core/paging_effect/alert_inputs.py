"""Finds how an alert would reach each version of the configuration: its event, and the attributes of its entity."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import zip_longest
from typing import NamedTuple

from msgspec import structs

from canopsis.core.business_services import business_service
from canopsis.core.business_services.business_service import SOURCE, BusinessService
from canopsis.core.business_services.graph import Graph
from canopsis.core.business_services.health import HEALTHY
from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.worker import ReadEntity, StoredEntity
from canopsis.core.entities import silence_rule
from canopsis.core.entities.edits import Edit
from canopsis.core.entities.entity import BUSINESS_SERVICES_HOST
from canopsis.core.entities.records import Origin, Record, apply_entity_edit, flat, nest_infos
from canopsis.core.entities.silence import names_of_alarm
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.event_types.check import Check
from canopsis.core.facts import KnownEntity, host_of, inherit_from_host, subject_of
from canopsis.core.mappers import rule as mapper_rule
from canopsis.core.paging_effect.seen_alerts import AlarmGroup, SeenAlert, undo_filters
from canopsis.core.paging_effect.versions import VersionPair
from canopsis.core.rules import table
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.errors import InvalidEvent

_SERVICE, _SILENCE_RULE = business_service.KIND.name, silence_rule.KIND.name


class AlertInput(NamedTuple):
    """An alert as it reaches the event filter. ``check`` is None if the alert would not be raised at all."""

    check: Check | None
    read_entity: ReadEntity


@dataclass(frozen=True, kw_only=True)
class TriedAlert:
    """One kind of alert, without and with the change. ``state`` and ``team`` describe it to the user."""

    group: AlarmGroup
    state: int
    team: str
    before: AlertInput
    after: AlertInput


class WatchedEntity(NamedTuple):
    """An entity that is expected to send events.

    Attributes:
        facts: Its attributes with those of its host, but without a team that a silence rule has given it.
        state: The state of its alarm if it stops sending.
        is_learnt: Whether it is a source that is also watched without a rule.
    """

    id: str
    facts: KnownEntity
    connectors: Sequence[str]
    state: int
    is_learnt: bool


class _Inventory:
    """The hosts, the business services and the silence rules in one version of the configuration."""

    def __init__(self, versions: VersionPair, draft: ConfigDraft, read_stored: ReadEntity) -> None:
        self._stored, self._draft, self._read_stored = versions.stored, draft, read_stored
        self._changes_members = bool(versions.draft.entities) or versions.draft.changes_any(_SERVICE)
        self._edited_ids = versions.draft.entities.keys()
        self._now = versions.now

    @cached_property
    def _services(self) -> dict[str, BusinessService]:
        return self._stored.parse_items(business_service.KIND, self._draft)

    @cached_property
    def _graph(self) -> Graph:
        return Graph(self._services.values())

    @cached_property
    def _silence_rules(self) -> silence_rule.SilenceRules:
        return build_rule_set(silence_rule.KIND, self._stored.list_documents(_SILENCE_RULE, self._draft), {})

    def read_entity(self, entity_id: str) -> StoredEntity:
        stored, edit = self._read_stored(entity_id), self._draft.entities.get(entity_id)
        return stored if edit is None else _apply_edit(stored, edit)

    def build_input(self, check: Check, entity_id: str, entity: StoredEntity) -> AlertInput:
        """``entity`` has the attributes that an alarm has copied from the entity with this id, and from its host."""
        host_id = host_of(entity_id)
        if entity_id in self._edited_ids or host_id in self._edited_ids:
            own = self.read_entity(entity_id)
            host_facts = self.read_entity(host_id).facts if host_id else KnownEntity()
            entity = own._replace(facts=inherit_from_host(own.facts, host_facts))
        if self._changes_members and check.component != BUSINESS_SERVICES_HOST:
            entity = entity._replace(facts=self._add_business_services(check, entity_id, entity.facts))
        elif self._changes_members and check.connector_name == SOURCE["connector_name"]:
            service_id = (check.resource or "").removesuffix(business_service.BUDGET_SUFFIX)
            if service_id not in self._services:
                return AlertInput(None, self.read_entity)
            check = structs.replace(check, extra=check.extra | {"team": self._services[service_id].team})
        return AlertInput(check, self._read_with(entity_id, entity))

    def build_silence(self, entity: WatchedEntity) -> AlertInput:
        """Return the alert that is raised if an entity stops sending events."""
        subject, facts = subject_of(entity.id, entity.facts, entity.connectors), entity.facts
        match = next(self._silence_rules.matching(subject, self._now), None)
        if match is None:
            state = entity.state if entity.is_learnt else 0
        else:
            state = 0 if match.act is None else match.act.state
            facts = structs.replace(facts, team=facts.team or match.rule.team)
        if not state:
            return AlertInput(None, self.read_entity)
        check = normalise({**names_of_alarm(entity.id, entity.connectors), "state": state}, self._now)
        assert isinstance(check, Check)  # noqa: S101 - an event without a type is a check
        return AlertInput(check, self._read_with(check.entity_id, StoredEntity(facts)))

    def _read_with(self, entity_id: str, entity: StoredEntity) -> ReadEntity:
        """``entity`` already includes the attributes of its host. A filter can move the alert to any other entity."""
        known = {host_of(entity_id): StoredEntity(), entity_id: entity}
        return lambda wanted_id: known.get(wanted_id) or self.read_entity(wanted_id)

    def _add_business_services(self, check: Check, entity_id: str, facts: KnownEntity) -> KnownEntity:
        subject = subject_of(entity_id, facts) | {"connector": check.connector, "connector_name": check.connector_name}
        self._graph.put_entity(entity_id, subject, HEALTHY)
        membership = self._graph.members.get(entity_id)
        nodes = self._graph.containing(link.node for link in membership.links) if membership else set()
        return structs.replace(
            facts,
            business_services=tuple(sorted(node.definition.id for node in nodes)),
            business_impact=sum(node.definition.importance for node in nodes),
        )


def _apply_edit(stored: StoredEntity, edit: Edit) -> StoredEntity:
    record = apply_entity_edit(Record(flat(stored.facts), stored.pinned), edit, Origin())
    if record is None:
        return StoredEntity()  # Its next event creates it again, without attributes.
    fields = nest_infos(record.facts)
    for name in ("tags", "parents"):
        fields[name] = tuple(fields.get(name, ()))
    return StoredEntity(KnownEntity(**fields), record.pinned)


class AlertInputs:
    """Builds the alerts to try. ``read_stored`` returns an entity as it is stored now."""

    def __init__(self, versions: VersionPair, read_stored: ReadEntity) -> None:
        self._versions = versions
        self._before = _Inventory(versions, ConfigDraft(), read_stored)
        self._after = _Inventory(versions, versions.draft, read_stored)

    def build_seen(self, alert: SeenAlert) -> TriedAlert:
        versions, check, entity = self._versions, alert.check, alert.entity
        if versions.draft.changes_any(filter_rule.KIND.name, table.KIND.name):
            check = undo_filters(check, versions.before.configuration.filters, entity.facts, versions.now)
        return TriedAlert(
            group=alert.group,
            state=alert.check.state,
            team=alert.check.alert_team or entity.facts.team,
            before=self._before.build_input(check, alert.check.entity_id, entity),
            after=self._after.build_input(check, alert.check.entity_id, entity),
        )

    def list_silences(self, entities: Iterable[WatchedEntity]) -> Iterator[TriedAlert]:
        """Yield the alerts about missing events that an edited silence rule would raise differently."""
        for entity in entities:
            before, after = self._before.build_silence(entity), self._after.build_silence(entity)
            if before.check is not None and _describe_silence(before) != _describe_silence(after):
                yield _build_unseen(before.check, before, after)

    def list_mapped(self) -> Iterator[TriedAlert]:
        """Yield the alerts in the tests of the edited mappers. A site does not store the payloads that it receives."""
        versions = self._versions
        old_mappers, new_mappers = versions.before.configuration.mappers, versions.after.configuration.mappers
        if not versions.draft.changes_any(mapper_rule.KIND.name):
            return
        # A new mapper can take the payloads of any other.
        for mapper in (loaded.rule for loaded in old_mappers.rules):
            for source, test in ((source, test) for source in mapper.sources or [""] for test in mapper.tests):
                old_checks = _map_to_checks(old_mappers, test.payload, source, versions.now)
                new_checks = _map_to_checks(new_mappers, test.payload, source, versions.now)
                for old, new in zip_longest(old_checks, new_checks):
                    if old is not None and old.state and old != new:
                        before = AlertInput(old, self._before.read_entity)
                        yield _build_unseen(old, before, AlertInput(new, self._after.read_entity))


def _describe_silence(alert: AlertInput) -> tuple[int, str] | None:
    return None if alert.check is None else (alert.check.state, alert.read_entity(alert.check.entity_id).facts.team)


def _build_unseen(check: Check, before: AlertInput, after: AlertInput) -> TriedAlert:
    group = AlarmGroup(values={}, alarm_id=check.entity_id, count=0, names={check.resource or check.component})
    team = check.alert_team or before.read_entity(check.entity_id).facts.team
    return TriedAlert(group=group, state=check.state, team=team, before=before, after=after)


def _map_to_checks(mappers: mapper_rule.Mappers, payload: object, source: str, now: float) -> list[Check | None]:
    """Return the check of each item of a payload, or None if the item is rejected or becomes another event."""
    names = mapper_rule.TEST_SOURCE | ({"connector_name": source} if source else {})
    checks: list[Check | None] = []
    for item in mapper_rule.map_payload(mappers, payload, source, now):
        try:
            event = None if isinstance(item.found, InvalidEvent) else normalise(item.found | names, now)
        except InvalidEvent:
            event = None
        checks.append(event if isinstance(event, Check) else None)
    return checks
