"""Finds the open alarms and entities that a maintenance window's pattern covers, within a time limit."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from heapq import nsmallest
from itertools import chain
from time import monotonic
from typing import Any

import msgspec
import pymongo
from pymongo.errors import PyMongoError

from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.alerts import SUBJECT_FIELDS, firing_alerts, worst
from canopsis.core.entities.entity import id_of
from canopsis.core.entities.scope import Scope
from canopsis.core.facts import BUSINESS_SERVICES, FACTS, INFOS, host_of, subject_of
from canopsis.core.maintenance.maintenance_window import window_subjects
from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.pattern import Matcher
from canopsis.core.status import STATES
from canopsis.core.subject import names_in
from canopsis.store import alarms, entities
from canopsis.store.alarms.folding import grouped_under_pattern
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.field_names import escape
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.prefilter import build_prefilter

MAX_ALARMS_SHOWN = 100

_SHOWN = ("component", "resource", "state", "output")
_NEEDED = tuple(field.encode_name for field in msgspec.structs.fields(Alarm) if field.required)
_BATCH = 2000

_OF_ENTITY = {"entity_id": "_id", "component": "component", "source_type": "type", BUSINESS_SERVICES: BUSINESS_SERVICES}
"""Maps the fields of a pattern that are never inherited to those of an entity document."""


@dataclass(slots=True)
class Coverage:
    """The entities that a pattern covers, their open alarms counted by state, and the most severe of those alarms.

    ``behind`` has the ids of the other entities whose alarms are, or can be, grouped under a covered alarm.
    ``exact`` is False if the search timed out, so that the result may be incomplete.
    """

    entities: set[str] = field(default_factory=set)
    states: Counter[int] = field(default_factory=Counter)
    worst: list[Document] = field(default_factory=list)
    behind: set[str] = field(default_factory=set)
    exact: bool = True

    def hosts(self) -> set[str]:
        """Return the names of the hosts that are covered themselves or have a covered service."""
        return {name for kind, name, _ in map(names_in, self.entities) if kind != "connector"}


def find_covered(
    db: Store,
    pattern: Mapping[str, Any],
    seconds: float,
    scope: Scope | None = None,
    *,
    host_checks: Sequence[Matcher] = (),
) -> Coverage:
    """Find the entities and alarms in ``scope`` that ``pattern`` covers, within ``seconds``. Raises StoreError.

    ``host_checks`` match the alarms of services, such as a ping, whose failure means that their host is down.
    """
    coverage, states = Coverage(), {}
    of_alerts: dict[str, Document] = {}
    until = monotonic() + seconds
    with store_errors("reading what a window covers"):
        try:
            for alarm, alert in _alarms(db, pattern, until):
                if scope is None or scope.holds(alarm.entity_id):
                    coverage.entities.add(alarm.entity_id)
                    states[alarm.id] = (alert or alarm).state, alarm.entity_id
                    if alert is not None:
                        of_alerts[alarm.id] = {"state": alert.state, "output": alert.output}
            coverage.entities.update(
                entity for entity in matching_entities(db, pattern, until) if scope is None or scope.holds(entity)
            )
            hosts = _find_checked_hosts(db, coverage.entities, host_checks, until)
            for indirect in chain(_find_grouped_entities(db, list(states), until), _find_dependents(db, hosts, until)):
                if indirect not in coverage.entities and (scope is None or scope.holds(indirect)):
                    coverage.behind.add(indirect)
        except TimeoutError:
            coverage.exact = False
        coverage.states.update(state for state, _ in states.values())
        first = nsmallest(MAX_ALARMS_SHOWN, states, key=lambda entity_id: _severity_key(*states[entity_id]))
        stored = db[alarms.COLLECTION].find({"_id": {"$in": first}}, _SHOWN)
        shown = (document | of_alerts.get(document["_id"], {}) for document in stored)
        coverage.worst = sorted(shown, key=lambda alarm: first.index(alarm["_id"]))
    return coverage


def _find_checked_hosts(db: Store, entity_ids: set[str], host_checks: Sequence[Matcher], until: float) -> set[str]:
    """Return the names of the hosts that are in ``entity_ids`` or have their up/down check, such as a ping, in it."""
    hosts = {name for kind, name, _ in map(names_in, entity_ids) if kind == "component"}
    if not host_checks:
        return hosts
    services = [
        entity_id for entity_id in entity_ids if (host := host_of(entity_id)) is not None and host not in entity_ids
    ]
    fields = {"component", "connectors", BUSINESS_SERVICES, *FACTS}
    for batch in _batches(db, entities.COLLECTION, {"_id": {"$in": services}}, fields, until):
        known = entities.with_hosts(db, batch)
        for document in batch:
            subject = subject_of(
                document["_id"], entities.facts_of(document["_id"], known), document.get("connectors", ())
            )
            if any(matches(subject | {"state": STATES.index("critical")}) for matches in host_checks):
                hosts.add(document["component"])
    return hosts


def _find_grouped_entities(db: Store, cause_ids: Sequence[str], until: float) -> Iterator[str]:
    """Yield the entity ids of the open alarms that are currently grouped under these root-cause alarms."""
    for batch in _batches(db, alarms.COLLECTION, grouped_under_pattern(cause_ids), {"entity_id"}, until):
        yield from (document["entity_id"] for document in batch)


def _find_dependents(db: Store, hosts: set[str], until: float) -> Iterator[str]:
    """Yield the entity ids of these hosts, their services, and everything that depends on them, recursively."""
    visited, level = set(hosts), sorted(hosts)
    while level:
        links = [{"component": {"$in": level}}, {"parents": {"$in": [id_of(name) for name in level]}}]
        children: set[str] = set()
        for batch in _batches(db, entities.COLLECTION, {"$or": links, "deleted": None}, {"type", "component"}, until):
            yield from (document["_id"] for document in batch)
            children.update(document["component"] for document in batch if document["type"] == "component")
        level = sorted(children - visited)
        visited |= children


def _severity_key(state: int, entity_id: str) -> tuple[int, str]:
    """Return a sort key for the order critical, unknown, warning, OK."""
    return (3, 2, 0, 1)[state], entity_id


def unknown_ids(db: Store, entity_ids: Sequence[str]) -> list[str]:
    """Return the ids in ``entity_ids`` that belong to no stored entity, in order. Raises StoreError."""
    with store_errors("reading entities"):
        cursor = db[entities.COLLECTION].find({"_id": {"$in": list(entity_ids)}, "deleted": None}, ["_id"])
        there = {document["_id"] for document in cursor}
    return [entity_id for entity_id in dict.fromkeys(entity_ids) if entity_id not in there]


def _alarms(db: Store, pattern: Mapping[str, Any], until: float) -> Iterator[tuple[Alarm, Alert | None]]:
    """Yield the open alarms that match as in the engine. If only some alerts do, also yield the worst of those."""
    matches = patterns.compile(pattern)
    fields = {name.partition(".")[0] for name in _tested_fields(pattern)} & set(Alarm.__struct_fields__)
    wanted = alarms.build_alarm_prefilter(pattern)
    for batch in _batches(db, alarms.COLLECTION, wanted, {*_NEEDED, *SUBJECT_FIELDS, *fields}, until):
        for alarm in msgspec.convert(batch, list[Alarm]):
            if alarm.alerts:
                values = msgspec.structs.asdict(alarm)
                covered = [alert for alert in firing_alerts(alarm) if all(map(matches, window_subjects(values, alert)))]
                if covered:
                    yield alarm, worst(covered) if len(covered) < len(alarm.alerts) else None
            elif matches(alarm):
                yield alarm, None


def matching_entities(db: Store, pattern: Mapping[str, Any], until: float) -> Iterator[str]:
    """Yield the ids of the entities that match a pattern, including by attributes inherited from their host.

    Raises TimeoutError at the monotonic time ``until``.
    """
    matches = patterns.compile(pattern)
    fields = {stored for name in _tested_fields(pattern) for stored in _fields_to_read(name)}
    fields = {name for name in fields if INFOS not in fields or not name.startswith(f"{INFOS}.")}
    inherits = bool(fields - {"connectors"})
    wanted = build_entity_prefilter(db, pattern, until)
    for batch in _batches(db, entities.COLLECTION, wanted, {"_id", *fields}, until):
        known = {document["_id"]: document for document in batch}
        hosts = {host for host in map(host_of, known) if inherits and host and host not in known}
        for more in _batches(db, entities.COLLECTION, {"_id": {"$in": list(hosts)}}, {"deleted", *fields}, until):
            known |= {document["_id"]: document for document in more}
        for document in batch:
            if matches(
                subject_of(document["_id"], entities.facts_of(document["_id"], known), document.get("connectors", ()))
            ):
                yield document["_id"]


def build_entity_prefilter(db: Store, pattern: Mapping[str, Any], until: float) -> Condition:
    """Return a MongoDB filter that selects at least the entities that match a pattern.

    Raises TimeoutError at the monotonic time ``until``.
    """
    return {"deleted": None, "$and": [build_prefilter(pattern, _OF_ENTITY.get), *_by_facts(db, pattern, until)]}


def _by_facts(db: Store, pattern: Mapping[str, Any], until: float) -> Iterator[Condition]:
    """Yield MongoDB filters that narrow the candidates for a pattern, one per team, owner or custom attribute it tests.

    Each requires that the entity or its host has the value. Tags and parents get no filter: a service's lists are
    merged with its host's, so the pattern can match the merged list without matching either one.
    """
    for name in dict.fromkeys(_tested_fields(pattern)):
        if (name in ("team", "owner") or _info_in(name)) and (
            own := build_prefilter(pattern, {name: _fields_to_read(name)[0]}.get)
        ):
            batches = _batches(db, entities.COLLECTION, {"type": "component"} | own, {"component"}, until)
            yield {
                "$or": [own, {"component": {"$in": [document["component"] for batch in batches for document in batch]}}]
            }


def _info_in(name: str) -> str:
    """Return the key in a field such as ``infos.site``, or "" if MongoDB cannot filter on it (a dot is ambiguous)."""
    first, _, rest = name.partition(".")
    return rest if first == INFOS and "." not in rest and not rest.startswith("$") else ""


def _fields_to_read(name: str) -> list[str]:
    """Return the fields of an entity document, besides its id, that are needed to evaluate a pattern field."""
    if info := _info_in(name):
        return [f"{INFOS}.{escape(info)}"]
    first = name.partition(".")[0]
    if first in (*FACTS, BUSINESS_SERVICES):
        return [first]
    return ["connectors"] if first in ("connector", "connector_name") else []


def _tested_fields(pattern: Mapping[str, Any]) -> Iterator[str]:
    for name, value in pattern.items():
        if name.startswith("$"):
            for part in value if isinstance(value, list) else [value]:
                yield from _tested_fields(part)
        else:
            yield name


def _batches(db: Store, collection: str, wanted: Condition, fields: set[str], until: float) -> Iterator[list[Document]]:
    """Yield the documents that match ``wanted`` in batches. Raises TimeoutError at the monotonic time ``until``."""
    with db[collection].find(wanted, sorted(fields), batch_size=_BATCH) as cursor:
        while cursor.alive:
            if (left := until - monotonic()) <= 0:
                raise TimeoutError
            try:
                with pymongo.timeout(left):
                    batch = cursor.to_list(_BATCH)
            except PyMongoError as error:
                if error.timeout and monotonic() >= until - 0.1:
                    raise TimeoutError from None
                raise
            yield batch
