"""Implements the dry run of notification rules, which shows who would be paged."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.notifications.directory import directory
from canopsis.api.rules.dry_runs import MAX_DRY_RUN_ITEMS, DryRunItems, DryRunRequest, compile_drafts
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.dry_run.configuration import RULE_KINDS, SiteConfiguration
from canopsis.core.dry_run.scenario import SampleActions, SampleAlerts
from canopsis.core.dry_run.timeline import DryRun, DryRunInput, run_dry
from canopsis.core.notifications.rule import KIND, NotificationRule, Rules
from canopsis.core.rules import table
from canopsis.core.rules.rule import Time, parse
from canopsis.core.rules.rule_set import RuleKind, RuleSet
from canopsis.core.schedules.durations import MAX_DURATION_SECONDS, Duration, duration, seconds_of
from canopsis.errors import InputError
from canopsis.notifiers.notifier import demand_settings
from canopsis.sources.sample_alerts import convert_samples
from canopsis.store import alarms
from canopsis.store.dry_run import read_entity
from canopsis.store.mongo.operations import Document

_OTHER_KINDS = [kind.name for kind in (table.KIND, *RULE_KINDS) if kind is not KIND]

_Span = Annotated[Duration | None, duration("How long to simulate; empty: until only reminders can follow.")]


class NotificationDryRun(DryRunRequest, kw_only=True):
    """Notification rules, and what to try them on. Without alarms and alerts, the rules are only validated."""

    alarm_ids: Annotated[
        list[str],
        Meta(max_length=MAX_DRY_RUN_ITEMS, description="Ids of open or resolved alarms. Each is tried by itself."),
    ] = msgspec.field(default_factory=list)
    alerts: SampleAlerts = msgspec.field(default_factory=list)
    actions: SampleActions = msgspec.field(default_factory=list)
    at: Annotated[Time | None, Meta(description="When the dry run starts; empty: now.")] = None
    duration: _Span = None
    other_rules: Annotated[
        DryRunItems, Meta(description=f"Further unsaved items, each with its `kind`: {', '.join(_OTHER_KINDS)}.")
    ] = msgspec.field(default_factory=list)


def run_dry_runs(call: Call, rules: Rules) -> Iterator[DryRun]:
    """Yield a timeline for each alarm, and then one for all alerts together. Raises InputError and StoreError."""
    body: NotificationDryRun = call.body
    for rule in body.rules:
        demand_settings(parse(NotificationRule, rule))
    start = call.now if body.at is None else body.at.timestamp()
    if body.at is not None and abs(start - call.now) > MAX_DURATION_SECONDS:
        raise InputError("at", body.at.isoformat(), "a time within a year of now")
    seconds = None if body.duration is None else seconds_of(body.duration, "duration", 1)
    drafts = _group_by_kind(body.other_rules)
    if not body.alarm_ids and not body.alerts:
        return

    def compile_rules(kind: RuleKind[Any, Any]) -> RuleSet[Any, Any]:
        if kind is KIND:
            return rules
        tables = drafts[table.KIND.name] if kind.uses_tables else []
        if not drafts[kind.name] and not tables:
            return call.rules(kind)
        alone = body.alone and bool(drafts[kind.name])
        return compile_drafts(call, kind, drafts[kind.name], tables=tables, alone=alone, field="other_rules")

    named = _read_alarms(call, body.alarm_ids)
    configuration = SiteConfiguration.build(compile_rules, directory=directory(call), names=call.references.names)
    common = DryRunInput(start=start, duration=seconds, actions=body.actions, moved_by=min(0.0, start - call.now))
    cause_ids = sorted({alarm.cause_id for alarm in named if alarm.cause_id})
    causes = call.ask(alarms.by_ids, cause_ids) if cause_ids else []
    for alarm in named:
        own_cause = (cause for cause in causes if cause.id == alarm.cause_id and cause.open)
        yield run_dry(configuration, replace(common, alarms=[alarm, *own_cause]))
    if body.alerts:
        get_mapping = call.site.source_mappings.get
        events = convert_samples(body.alerts, start=start, mappers=configuration.mappers, get_mapping=get_mapping)
        given = replace(common, events=events, read_entity=lambda entity_id: call.ask(read_entity, entity_id))
        yield run_dry(configuration, given)


def _group_by_kind(items: Sequence[Document]) -> dict[str, list[Document]]:
    by_kind: dict[str, list[Document]] = {name: [] for name in _OTHER_KINDS}
    for index, item in enumerate(items):
        if item.get("kind") not in _OTHER_KINDS:
            raise InputError(f"other_rules[{index}].kind", item.get("kind"), ", ".join(_OTHER_KINDS))
        by_kind[item["kind"]].append({name: value for name, value in item.items() if name != "kind"})
    return by_kind


def _read_alarms(call: Call, alarm_ids: Sequence[str]) -> list[Alarm]:
    by_id = {alarm.id: alarm for alarm in call.ask(alarms.by_ids, alarm_ids)} if alarm_ids else {}
    for alarm_id in alarm_ids:
        if alarm_id not in by_id:
            raise InputError.not_found("alarm_ids", alarm_id, "ids of alarms; GET /api/v1/alarms lists them")
    return [by_id[alarm_id] for alarm_id in alarm_ids]
