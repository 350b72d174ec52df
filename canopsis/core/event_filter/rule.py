"""The event filter: rules that drop, accept or enrich incoming events, or assign them to another entity."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Annotated, Any, Literal

import msgspec

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.event_filter.actions import Action
from canopsis.core.event_filter.draft import EventDraft, Target
from canopsis.core.event_filter.replaced_values import record_replaced
from canopsis.core.event_types import SENT_BY_SOURCES
from canopsis.core.events.event import Event, event_type, to_document
from canopsis.core.facts import INFOS, UNKNOWN, KnownEntity, fields_of
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import LoadedRule, RuleKind, RuleSet
from canopsis.core.rules.table import Tables
from canopsis.core.rules.template import Template
from canopsis.core.subject import NAMES
from canopsis.errors import InputError, RuleFailure, bounded

Outcome = Literal["pass", "break", "drop"]
"""What happens to an event after a rule: it goes to the next rule, skips the remaining rules, or is dropped."""

MAX_ACTIONS = 50
Actions = Annotated[list[Action], msgspec.Meta(max_length=MAX_ACTIONS)]
_ENRICH_FIELDS = ("actions",)
_NAME_FIELDS = tuple(sorted(NAMES))
_OUTCOME_FIELDS = ("on_success", "on_failure")
_FIELDS_BY_TYPE = {
    "drop": frozenset[str](),
    "break": frozenset[str](),
    "enrich": frozenset(_ENRICH_FIELDS + _OUTCOME_FIELDS),
    "change_entity": frozenset(_NAME_FIELDS + _OUTCOME_FIELDS),
}
_TYPE_DESCRIPTION = (
    "drop discards the event. break accepts it at once: no other rule sees it. enrich changes its fields. "
    "change_entity assigns it to another host or service."
)
_OUTCOMES = "pass hands it to the next rule, break accepts it at once, drop discards it."


def _field_meta(field: str, text: str) -> msgspec.Meta:
    """Return the schema metadata of a field: its description, and the rule types that have the field."""
    types = [name for name, fields in _FIELDS_BY_TYPE.items() if field in fields]
    return msgspec.Meta(description=text, extra_json_schema={"x-when": {"type": types}})


def _name_field_meta(field: str) -> msgspec.Meta:
    return _field_meta(field, "The new name, a template such as {{ component }}; empty: unchanged.")


class FilterRule(Rule, kw_only=True):
    """A rule of the event filter; which fields it has depends on ``type``."""

    type: Annotated[Literal["drop", "break", "enrich", "change_entity"], msgspec.Meta(description=_TYPE_DESCRIPTION)]
    actions: Annotated[Actions, _field_meta("actions", "The changes to make to the event, in this order.")] = (
        msgspec.field(default_factory=list)
    )
    connector: Annotated[str | None, _name_field_meta("connector")] = None
    connector_name: Annotated[str | None, _name_field_meta("connector_name")] = None
    component: Annotated[str | None, _name_field_meta("component")] = None
    resource: Annotated[
        str | None, _field_meta("resource", 'The new name, a template; empty: unchanged; "" removes the service.')
    ] = None
    on_success: Annotated[Outcome, _field_meta("on_success", f"The next step for the event: {_OUTCOMES}")] = "pass"
    on_failure: Annotated[Outcome, _field_meta("on_failure", f"The next step if the rule fails: {_OUTCOMES}")] = "pass"

    def check(self) -> None:
        super().check()
        defaults = {"actions": [], "on_success": "pass", "on_failure": "pass"}
        for name in (*_ENRICH_FIELDS, *_NAME_FIELDS, *_OUTCOME_FIELDS):
            value = getattr(self, name)
            if value != defaults.get(name) and name not in _FIELDS_BY_TYPE[self.type]:
                problem = f"it does not apply to type {self.type}"
                raise InputError(name, value, f"nothing, as type is {self.type}", problem=problem, advice="Remove it")
        if self.type == "enrich" and not self.actions:
            raise InputError.missing("actions", [], "at least one action, as type is enrich")
        if self.type == "change_entity" and not self.changes():
            allowed = f"at least one of {', '.join(_NAME_FIELDS)}, as type is change_entity"
            problem = "the rule changes nothing"
            advice = f"Set at least one of {', '.join(_NAME_FIELDS)} in a rule of type change_entity"
            raise InputError("component", None, allowed, problem=problem, advice=advice)

    def changes(self) -> dict[str, str]:
        """Return the templates of a ``change_entity`` rule, keyed by the field that each one sets."""
        return {name: value for name in _NAME_FIELDS if (value := getattr(self, name)) is not None}


CompiledFilter = Callable[[Event, float], Event]
"""A compiled filter rule. It takes an event and the current time, and returns the new event. Raises RuleFailure."""


def _compile(rule: FilterRule, tables: Tables) -> CompiledFilter:
    if rule.type == "enrich":
        steps = [action.ready(f"actions[{index}]", tables) for index, action in enumerate(rule.actions)]

        def enriched(event: Event, now: float) -> Event:
            draft = EventDraft(event)
            for step in steps:
                step(draft)
            return draft.finish(now, rule.id)

        return enriched
    if rule.type == "change_entity":
        return _compile_change_entity(rule)
    return lambda event, _now: event


def _compile_change_entity(rule: FilterRule) -> CompiledFilter:
    changes = rule.changes().items()
    writes = [(Target(name, name, identity=True), Template(text, name)) for name, text in changes]

    def changed(event: Event, now: float) -> Event:
        if _has_names_of_alarm(event):
            return event
        draft = EventDraft(event)
        values = draft.values()
        for target, template in writes:
            draft.write(target, template.render(values))
        return draft.finish(now, rule.id)

    return changed


def _has_names_of_alarm(event: Event) -> bool:
    """Return whether Canopsis built this action from a stored alarm. Under other names, it would miss that alarm."""
    return bool(getattr(event, "alarm_id", "")) and SYSTEM in (event.connector, event.author)


KIND: RuleKind[FilterRule, CompiledFilter] = RuleKind(
    "event-filter", FilterRule, _compile, noun="rule of the event filter", columns=("type",), tried_on="event"
)

Filters = RuleSet[FilterRule, CompiledFilter]


@dataclass(slots=True)
class RuleResult:
    """The result of applying one filter rule, including the event as it was after that rule."""

    rule: str
    type: str
    outcome: Outcome
    event: Event
    failure: str = ""


@dataclass(slots=True)
class FilterResult:
    """The result of filtering an event: the final event, each rule's result, and the reason if it was dropped."""

    event: Event
    trail: list[RuleResult]
    dropped: bool = False
    reason: str = ""


def apply_filters(filters: Filters, event: Event, now: float, known: KnownEntity = UNKNOWN) -> FilterResult | None:
    """Apply the matching filter rules to an event, in order. Return None if no rule applies.

    Each rule sees the changes of earlier rules, and the ``known`` attributes of the event's original entity. Internal
    events are never filtered. An event that a rule has redirected to another entity is not filtered a second time.
    """
    matching = filters.matching(with_facts(event, known), now)
    rule = next(matching, None)
    if rule is None or event.moved_by or event_type(event) not in SENT_BY_SOURCES:
        return None
    verdict = FilterResult(event, [])
    while rule is not None:
        before = verdict.event
        result = _apply(rule, before, now)
        verdict.trail.append(result)
        verdict.event = result.event
        if result.outcome != "pass":
            verdict.dropped = result.outcome == "drop"
            if verdict.dropped:
                verdict.reason = result.failure or rule.rule.description or f"type {result.type}"
            break
        if result.event is not before:
            matching = filters.matching(with_facts(result.event, known), now, rule.place)
        rule = next(matching, None)
    if verdict.event is not event:
        verdict.event = record_replaced(event, verdict.event)
    return verdict


def with_facts(event: Event, known: KnownEntity) -> Event:
    """Return the event with its entity's attributes, such as the team, for matching. The event's own values win."""
    if known is UNKNOWN:
        return event
    extra = fields_of(known)
    if event.extra:
        event_infos = event.extra.get(INFOS)
        extra |= event.extra | ({INFOS: known.infos | event_infos} if isinstance(event_infos, dict) else {})
    return msgspec.structs.replace(event, tags=event.tags + extra["tags"], extra=extra)


def _apply(ready: LoadedRule[FilterRule, CompiledFilter], event: Event, now: float) -> RuleResult:
    rule = ready.rule
    if rule.type == "drop" or rule.type == "break":  # noqa: PLR1714 - mypy needs == to narrow
        return RuleResult(rule.id, rule.type, rule.type, event)
    try:
        return RuleResult(rule.id, rule.type, rule.on_success, ready.act(event, now))
    except RuleFailure as error:
        return RuleResult(rule.id, rule.type, rule.on_failure, event, bounded(str(error)))


def explain(filters: Filters, event: Event, now: float, known: KnownEntity = UNKNOWN) -> dict[str, Any]:
    """Dry-run the filter on an event. Return a JSON report of the outcome and of each rule's changes."""
    verdict = apply_filters(filters, event, now, known) or FilterResult(event, [])
    trail, before = [], event
    for result in verdict.trail:
        step: dict[str, Any] = {"rule": result.rule, "type": result.type, "outcome": result.outcome}
        if result.failure:
            step["failure"] = result.failure
        if changes := _changes(before, result.event):
            step["changes"] = changes
        trail.append(step)
        before = result.event
    final_event = verdict.event
    outcome = "dropped" if verdict.dropped else "forwarded" if final_event.entity_id == event.entity_id else "moved"
    explanation: dict[str, Any] = {"outcome": outcome, "event": to_document(final_event), "trail": trail}
    return explanation | ({"reason": verdict.reason} if verdict.reason else {})


def _changes(before: Event, after: Event) -> dict[str, Any]:
    """Return the fields that differ between two events, each as ``{"from": …, "to": …}``."""
    if after is before:
        return {}
    old, new = to_document(before), to_document(after)
    names = [name for name in old | new if old.get(name) != new.get(name)]
    return {name: {"from": old.get(name), "to": new.get(name)} for name in names}
