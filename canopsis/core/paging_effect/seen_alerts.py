"""Groups the stored alarms that all rules treat alike, and picks one of each group to dry-run."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.labels import SENT_LABELS, labels_by_name
from canopsis.core.alarms.worst_state import STATE_STEPS
from canopsis.core.business_services import business_service
from canopsis.core.business_services.business_service import BusinessService, entity_id_of
from canopsis.core.dry_run import stored_alarms
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.worker import StoredEntity
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.event_filter.actions import named_tags
from canopsis.core.event_filter.replaced_values import restore_replaced
from canopsis.core.event_filter.rule import FilterRule, Filters, apply_filters
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.core.facts import INFOS, KnownEntity
from canopsis.core.matching import pattern
from canopsis.core.paging_effect.result import MAX_NAMES
from canopsis.core.paging_effect.versions import VersionPair
from canopsis.core.rules import table
from canopsis.core.status import STATES

PRIORITY, ALERT_NAME = "priority", "alert_name"
"""Stand for fields that alarms do not store as such. The name is the label ``alertname``, or else the service."""

_COMPARING_OPERATORS = frozenset({"$eq", "$ne", "$in", "$nin", "$all"})
_STORED_AS_NAMED = frozenset(
    {"connector", "connector_name", "component", "resource", "entity_id", "source_type", "owner", "parents"}
    | {"tags", "entity_tags", "alert_labels", "business_services", "impact", "long_output", PRIORITY}
)
_ALWAYS_DISTINGUISHED = frozenset({"state", "team", "alert_team"})
_STORED_NAMES = {"output": "initial_output", "alert_priority": PRIORITY}


@dataclass(slots=True)
class FieldConditions:
    """All conditions of all rules on one field of an alarm.

    Attributes:
        values: The texts that the field is compared with.
        tests: The other conditions, such as regular expressions. Each takes ``{"value": ...}``.
        tells_all_apart: Whether each distinct value needs a dry run of its own.
    """

    values: set[str] = field(default_factory=set)
    tests: dict[str, pattern.Matcher] = field(default_factory=dict)
    tells_all_apart: bool = False
    _classes: dict[Hashable, Hashable] = field(default_factory=dict)

    @property
    def only_compares(self) -> bool:
        """Whether the rules treat all values alike that are not in ``values``."""
        return not self.tests and not self.tells_all_apart

    def describe(self) -> str:
        """Return a text that is equal for equal conditions."""
        return repr((sorted(self.values), sorted(self.tests), self.tells_all_apart))

    def add(self, condition: object) -> None:
        operators = condition if isinstance(condition, dict) else {"$eq": condition}
        for operator, operand in operators.items():
            operands = operand if isinstance(operand, list) else [operand]
            self.values.update(value for value in operands if isinstance(value, str))
            if operator not in _COMPARING_OPERATORS or not all(isinstance(value, str) for value in operands):
                self.tests[repr(condition)] = pattern.compile({"value": condition})

    def classify(self, value: object) -> Hashable:
        """Return a key that is equal for the values that every condition treats alike."""
        if isinstance(value, list):
            return frozenset(map(self.classify, value))
        if not isinstance(value, str) or self.tells_all_apart or value in self.values:
            return repr(value)
        if value not in self._classes:
            self._classes[value] = tuple(test({"value": value}) for test in self.tests.values())
        return self._classes[value]


@dataclass(slots=True, kw_only=True)
class AlarmGroup:
    """Stored alarms that are alike.

    Attributes:
        values: What they have in the fields that rules read, by field.
        alarm_id: The id of the newest.
        names: Some of their alert names.
    """

    values: Mapping[str, Any]
    alarm_id: str
    count: int
    names: set[str]


@dataclass(frozen=True, kw_only=True)
class SeenAlert:
    """An alert to try, which stands for the alerts of a group of alarms."""

    group: AlarmGroup
    check: Check
    entity: StoredEntity


def collect_conditions(versions: VersionPair) -> dict[str, FieldConditions]:
    """Return the conditions in both versions of the configuration, by the field of a stored alarm that they read."""
    by_field: dict[str, FieldConditions] = {}

    def conditions_on(name: str) -> FieldConditions:
        return by_field.setdefault(name, FieldConditions())

    for version in (versions.before, versions.after):
        site = version.configuration
        for rules in (site.rules, site.filters, site.timing.delays, site.timing.windows):
            for path, condition in (pair for rule in rules.rules for pair in _list_conditions(rule.rule.selector())):
                name = _STORED_NAMES.get(path, path)
                if name in _STORED_AS_NAMED or name == "initial_output" or name.startswith(f"{INFOS}."):
                    conditions_on(name).add(condition)
                elif rules is site.filters and name not in _ALWAYS_DISTINGUISHED and name != "event_type":
                    # Only the event has this field. The alerts of one name are likely to agree in it.
                    conditions_on(ALERT_NAME).tells_all_apart = True
        roles = version.directory.contact_roles.union(*(rule.act.alarm_roles for rule in site.rules.rules))
        if "owner" in roles:
            conditions_on("owner").tells_all_apart = True
    if PRIORITY in by_field:
        by_field[PRIORITY].tells_all_apart = True
    # Most lookup tables have a row for each host or service.
    if keys := set(_list_changed_rows(versions)):
        conditions_on("component").values |= keys
        conditions_on("resource").values |= keys
    # An alarm does not show whether a filter has replaced its names, its state or its tags.
    if versions.draft.entities or _edits_replacing_filter(versions):
        conditions_on("entity_id").tells_all_apart = True
    for name, condition in _list_member_conditions(versions):
        conditions_on(name).add(condition)
    return by_field


def _edits_replacing_filter(versions: VersionPair) -> bool:
    filters = versions.before.configuration.filters.rules
    return any(
        (filter_rule.KIND.name, loaded.id) in versions.changed and _may_replace(loaded.rule) for loaded in filters
    )


def _may_replace(rule: FilterRule) -> bool:
    """Whether a filter can rename an event, set its state or take a tag from it."""
    for action in rule.actions:
        fields = getattr(action, "fields", None)
        if fields == {}:
            return True  # It writes whatever groups or columns there are.
        targets = {getattr(action, "field", ""), *(fields or {}).values()}
        if getattr(action, "remove", None) or not targets.isdisjoint(("state", "tags")):
            return True
    return rule.type == "change_entity"


def _list_member_conditions(versions: VersionPair) -> Iterator[tuple[str, object]]:
    """Yield the conditions that set the alarms of the edited business services and of their members apart."""
    kind = business_service.KIND
    if not versions.draft.changes_any(kind.name):
        return
    for draft in (ConfigDraft(), versions.draft):
        services: Iterable[BusinessService] = versions.stored.parse_items(kind, draft).values()
        for service in (service for service in services if (kind.name, service.id) in versions.changed):
            listed = [entity_id_of(member.entity) for member in service.members if member.entity]
            yield "entity_id", {"$in": [service.entity_id, *listed]}
            yield "resource", service.id + business_service.BUDGET_SUFFIX
            yield "business_services", {"$in": [service.id, *service.children()]}
            for path, condition in (pair for member in service.members for pair in _list_conditions(member.pattern)):
                yield ("entity_tags" if path == "tags" else path), condition


def _list_conditions(selector: Mapping[str, Any]) -> Iterator[tuple[str, object]]:
    for key, value in selector.items():
        if not key.startswith("$"):
            yield key, value
        else:
            for inner in [value] if key == "$not" else value:
                yield from _list_conditions(inner)


def _list_changed_rows(versions: VersionPair) -> Iterator[str]:
    stored = versions.stored.documents.get(table.KIND.name, {})
    for (kind, table_id), document in versions.draft.items.items():
        if kind == table.KIND.name:
            old, new = stored.get(table_id, {}).get("rows", {}), (document or {}).get("rows", {})
            yield from (key for key in old.keys() | new.keys() if old.get(key) != new.get(key))


def merge_groups(groups: Iterable[AlarmGroup], conditions: Mapping[str, FieldConditions]) -> list[AlarmGroup]:
    """Merge the groups whose values differ, but pass and fail the same conditions. The largest comes first."""
    merged: dict[Hashable, AlarmGroup] = {}
    for group in groups:
        key = tuple(
            conditions[name].classify(value) if name in conditions else repr(value)
            for name, value in group.values.items()
        )
        if (first := merged.get(key)) is None:
            merged[key] = replace(group, names=set(group.names))
        else:
            first.alarm_id = max(first.alarm_id, group.alarm_id)
            first.count += group.count
            first.names = set(sorted(first.names | group.names)[: MAX_NAMES + 1])
    return sorted(merged.values(), key=lambda group: (-group.count, group.alarm_id))


def list_failing_steps(alarm: Alarm) -> list[Step]:
    """Return the steps whose events began an alert of an alarm, or changed it to another problem state."""
    return [step for step in alarm.steps if step.value and (step.type in STATE_STEPS or step.type == NEW_ALERT)]


def rebuild_checks(alarm: Alarm, logged: Mapping[str, Sequence[Event]], now: float) -> list[Check]:
    """Return a check for each alert and state that an alarm has had. ``logged`` has events of the log by id."""
    steps = list_failing_steps(alarm)
    events = (event for step in steps for event in logged.get(step.e, ()) if event.entity_id == alarm.entity_id)
    checks = {(check.alert_fingerprint, check.state): check for check in events if type(check) is Check and check.state}

    # The log is kept for a limited time, and an alarm keeps only its newest steps.
    failures = stored_alarms.build_failures(alarm, now)
    for alert in alarm.alerts:
        check = structs.replace(
            failures[0],
            connector=alert.connector or alarm.connector,
            connector_name=alert.connector_name or alarm.connector_name,
            state=alert.state,
            output=alert.output,
            tags=list(alert.tags),
            extra={SENT_LABELS: labels_by_name(alert.labels)},
            alert_fingerprint=alert.fingerprint,
            alert_team=alert.team,
            alert_priority=alert.priority,
        )
        checks.setdefault((alert.fingerprint, alert.state), check)
    archived = (state for state in range(len(STATES)) if any(f"state{state}" in step.counts for step in alarm.steps))
    states = {failures[0].state, *archived, *(step.value for step in steps)} - {0}
    missing_states = sorted(states - {state for _, state in checks})
    return [*checks.values(), *(structs.replace(check, state=state) for check in failures for state in missing_states)]


def undo_filters(check: Check, filters: Filters, facts: KnownEntity, now: float) -> Check:
    """Restore what the event filter has replaced, and remove the tags, team and priority that it would add again.

    A site stores an event only after the filter. Without this, deleting a rule would seem harmless.
    """
    replaced = check.before_filter or {}
    actions = (action for loaded in filters.rules for action in loaded.rule.actions)
    check = restore_replaced(check, chain.from_iterable(map(named_tags, actions)) if replaced else ())

    def filter_again(candidate: Check) -> Event:
        result = apply_filters(filters, candidate, now, facts)
        return candidate if result is None else result.event

    if filter_again(check) is check:
        return check
    for tag in list(check.tags):
        without_tag = structs.replace(check, tags=[other for other in check.tags if other != tag])
        if tag in filter_again(without_tag).tags:
            check = without_tag
    for name in sorted({"alert_team", "alert_priority"} - replaced.keys()):
        without_field = structs.replace(check, **{name: ""})
        if getattr(filter_again(without_field), name) == getattr(check, name):
            check = without_field
    return check
