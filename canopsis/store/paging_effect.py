"""Reads what is needed to find the effect of a change on paging. All functions raise StoreError."""

import re
from collections import ChainMap
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

import pymongo
from pymongo.errors import ExecutionTimeout, NetworkTimeout

from canopsis.core.alarms.alarm import TEST_TAG, Alarm
from canopsis.core.alarms.worst_state import STATE_STEPS
from canopsis.core.dry_run.stored_alarms import read_facts
from canopsis.core.dry_run.worker import StoredEntity
from canopsis.core.entities.scope import Scope
from canopsis.core.facts import host_of
from canopsis.core.paging_effect.alert_inputs import WatchedEntity
from canopsis.core.paging_effect.result import HISTORY_DAYS, MAX_NAMES
from canopsis.core.paging_effect.seen_alerts import (
    ALERT_NAME,
    PRIORITY,
    AlarmGroup,
    FieldConditions,
    SeenAlert,
    list_failing_steps,
    merge_groups,
    rebuild_checks,
)
from canopsis.core.status import STATES
from canopsis.store import alarms, entities
from canopsis.store.alarms.collection import ALARM_LIST
from canopsis.store.entities.timers import has_rule_team
from canopsis.store.history import event_log
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import skip_damaged
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import restrict_to_scope
from canopsis.store.replay.history import read_with_steps

MAX_ALARMS = 200_000
"""At most this many open alarms are read, and as many resolved ones. The newest come first."""

MAX_GROUPS = 3000
MAX_WATCHED = 10_000
MIN_CACHED_ALARMS = 5000

_MAX_SEGMENTS = 8
_MAX_CACHED_HISTORIES = 4
_CACHE_SECONDS = 1800.0
_SCAN_SECONDS = 15.0
_WRITE_DELAY = 300.0
"""An alarm may be written this long after the time at which it was resolved."""

_URGENCY_IN_SPAN, _SPANS_IN_ALERT = 5, 1
"""The positions of these fields in the arrays of a paging history."""

# The service of an alert with labels is its name, followed by labels such as the pod.
_ALERT_NAME = {
    "$ifNull": [
        {"$cond": [{"$isArray": "$alert_labels"}, {"$first": {"$split": ["$resource", "/"]}}, "$resource"]},
        "$component",
    ]
}


class SeenAlerts(NamedTuple):
    """An alert of each kind, and the number of alarms that they stand for."""

    alerts: list[SeenAlert]
    alarm_count: int
    is_complete: bool


class _Part(NamedTuple):
    groups: list[AlarmGroup]
    is_complete: bool


class _History(NamedTuple):
    """The alarms that were resolved before ``until``."""

    until: float
    part: _Part


_histories: dict[str, _History] = {}


def read_seen_alerts(
    db: Store, conditions: Mapping[str, FieldConditions], scope: Scope | None, now: float, only: Collection[str] = ()
) -> SeenAlerts:
    """Return one alert of each kind that these conditions can tell apart.

    ``only`` limits that to the entities with these ids, and the services of those that are hosts.
    """
    hosts = (entity_id.removeprefix("component:") for entity_id in only if entity_id.startswith("component:"))
    services = [re.compile(f"^resource:{re.escape(host)}/") for host in hosts]
    of_entities = {"entity_id": {"$in": [*only, *services]}} if only else {}
    visible = restrict_to_scope(ALARM_LIST, {"tags": {"$ne": TEST_TAG}, **of_entities}, scope)
    history = _read_history(db, visible, conditions, now)
    newer = {"open": False, "resolved": {"$gte": history.until}}
    parts = [
        history.part,
        _read_part(db, visible | newer, "resolved", conditions),
        _read_part(db, visible | {"open": True}, "created", conditions),
    ]
    groups = merge_groups((group for part in parts for group in part.groups), conditions)
    alarm_ids = [group.alarm_id for group in groups[:MAX_GROUPS]]
    readable = read_with_steps(db, alarm_ids, max_segments=_MAX_SEGMENTS, attempt=skip_damaged)
    by_id = {alarm.id: alarm for alarm in readable}
    tried = [group for group in groups if group.alarm_id in by_id]
    return SeenAlerts(
        alerts=list(_read_alerts(db, tried, by_id, now)),
        alarm_count=sum(group.count for group in tried),
        is_complete=all(part.is_complete for part in parts) and len(tried) == len(groups),
    )


def read_watched_entities(db: Store, rule_ids: Collection[str], scope: Scope | None) -> list[WatchedEntity]:
    """Return the entities that one of these silence rules watches, and the sources that are watched without a rule."""
    wanted = {"$or": [{"watch.rule": {"$in": sorted(rule_ids)}}, {"type": "connector", "watch": {"$ne": None}}]}
    with store_errors("reading entities"):
        documents = list(db[entities.COLLECTION].find(wanted, limit=MAX_WATCHED))
    hosts = entities.by_ids(db, sorted({host_of(document["_id"]) or "" for document in documents}))
    watched = []
    for document in documents:
        entity_id, watch = document["_id"], document["watch"]
        if scope is None or scope.holds(entity_id):
            own = document | {"team": None} if has_rule_team(document) else document
            watched.append(
                WatchedEntity(
                    id=entity_id,
                    facts=entities.facts_of(entity_id, ChainMap({entity_id: own}, hosts)),
                    connectors=document.get("connectors", ()),
                    state=watch["state"],
                    is_learnt=watch["rule"] not in rule_ids,
                )
            )
    return watched


def _read_history(db: Store, visible: Document, conditions: Mapping[str, FieldConditions], now: float) -> _History:
    """Group the resolved alarms. They do not change, so a large result is kept while somebody fills in a form."""
    key = repr((db.name, visible, [(name, conditions[name].describe()) for name in sorted(conditions)]))
    cached = _histories.get(key)
    if cached is not None and 0 <= now - cached.until < _CACHE_SECONDS:
        return cached

    until = now - _WRITE_DELAY
    resolved = {"open": False, "resolved": {"$gte": now - HISTORY_DAYS * 86_400, "$lt": until}}
    history = _History(until, _read_part(db, visible | resolved, "resolved", conditions))
    groups = history.part.groups
    if sum(group.count for group in groups) >= MIN_CACHED_ALARMS and len(groups) <= MAX_GROUPS:
        if len(_histories) >= _MAX_CACHED_HISTORIES:
            _histories.clear()
        _histories[key] = history
    return history


def _read_part(db: Store, wanted: Document, newest_first: str, conditions: Mapping[str, FieldConditions]) -> _Part:
    with store_errors("reading alarms"):
        try:
            with pymongo.timeout(_SCAN_SECONDS):
                rows = list(_group_alarms(db, wanted, newest_first, conditions))
        except ExecutionTimeout, NetworkTimeout:
            # A busy database must not keep anybody from planning or saving a change.
            return _Part([], is_complete=False)
    groups = merge_groups(rows, conditions)
    return _Part(groups, is_complete=sum(group.count for group in groups) < MAX_ALARMS)


def _group_alarms(
    db: Store, wanted: Document, newest_first: str, conditions: Mapping[str, FieldConditions]
) -> Iterator[AlarmGroup]:
    state_steps = {"$filter": {"input": "$steps", "cond": {"$in": ["$$this.type", sorted(STATE_STEPS)]}}}
    states = {"$map": {"input": {"$ifNull": [state_steps, []]}, "in": "$$this.value"}}
    archived_states = [
        {"$cond": [{"$max": f"$steps.counts.state{state}"}, state, 0]} for state in range(1, len(STATES))
    ]
    expressions: Document = {
        "team": "$team",
        "alert_teams": "$alert_teams",
        "states": {"$setUnion": [states, archived_states, ["$state", 0]]},
    }
    expressions |= {name: _build_expression(name, of_field) for name, of_field in sorted(conditions.items())}
    stages: list[Document] = [
        {"$match": wanted},
        {"$sort": {newest_first: -1}},
        {"$limit": MAX_ALARMS},
        {
            "$group": {
                "_id": list(expressions.values()),
                "alarm_id": {"$max": "$_id"},
                "count": {"$sum": 1},
                "names": {"$addToSet": _ALERT_NAME},
            }
        },
        {"$set": {"names": {"$minN": {"input": "$names", "n": MAX_NAMES + 1}}}},
    ]
    for row in db[alarms.COLLECTION].aggregate(stages, batchSize=50_000):
        values = dict(zip(expressions, row["_id"], strict=True))
        yield AlarmGroup(values=values, alarm_id=row["alarm_id"], count=row["count"], names=set(row["names"]))


def _build_expression(name: str, conditions: FieldConditions) -> object:
    """Return the value of a field, without the texts that no rule names if that makes no difference."""
    if name == ALERT_NAME:
        return _ALERT_NAME
    if name == PRIORITY:
        # An alarm forgets the priority of an alert that has ended, but its paging history has the rank.
        spans = {"$arrayElemAt": ["$$alert", _SPANS_IN_ALERT]}
        urgencies = {"$map": {"input": spans, "in": {"$arrayElemAt": ["$$this", _URGENCY_IN_SPAN]}}}
        return {"$setUnion": {"$map": {"input": "$paging.alerts", "as": "alert", "in": {"$max": urgencies}}}}
    container, _, key = name.partition(".")
    value: object = {"$getField": {"input": f"${container}", "field": {"$literal": key}}} if key else f"${name}"
    if not conditions.only_compares:
        return value
    as_list = {"$cond": [{"$isArray": [value]}, value, [value]]}
    return {"$filter": {"input": as_list, "cond": {"$in": ["$$this", {"$literal": sorted(conditions.values)}]}}}


def _read_alerts(
    db: Store, groups: Sequence[AlarmGroup], by_id: Mapping[str, Alarm], now: float
) -> Iterator[SeenAlert]:
    steps = (step for alarm in by_id.values() for step in list_failing_steps(alarm))
    logged = event_log.events_with_ids(db, {(step.e, step.t) for step in steps if step.e})
    stored_entities = entities.by_ids(db, [alarm.entity_id for alarm in by_id.values()], ["pinned"])
    for group in groups:
        alarm = by_id[group.alarm_id]
        pinned = frozenset(stored_entities.get(alarm.entity_id, {}).get("pinned", ()))
        entity = StoredEntity(read_facts(alarm), pinned)
        yield from (SeenAlert(group=group, check=check, entity=entity) for check in rebuild_checks(alarm, logged, now))
