"""Finds the open alarms that may match a pattern, themselves or by one of their alerts, without reading the others.

The caller still has to apply the pattern, because MongoDB evaluates only a part of it.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from math import inf
from operator import itemgetter
from typing import Any

from pymongo import ASCENDING

from canopsis.core import subject
from canopsis.core.alarms.labels import SENT_LABELS
from canopsis.core.entities.scope import Scope
from canopsis.core.facts import INFOS
from canopsis.store.alarms.collection import BATCH_SIZE, COLLECTION, SNOOZED, WITH_SNOOZED_ALERT
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.prefilter import build_prefilter

_FIELDS_OF_ALERTS = ("state", "tags", "team", "connector", "connector_name")
"""The fields in which an alert can differ from its alarm."""

_INDEXED_FIELDS = ("entity_id", "component", "owner", "parents", SENT_LABELS)
SCAN_SIZE = 2500

_MAX_SCANNED_PATTERNS = 5
_LITERAL_START = re.compile(r"\^[^(]")
_LABEL_NAME = re.compile(r"\^(\w+)=")


def find_candidates(
    db: Store, pattern: Mapping[str, Any], within: Scope | None = None, *, only_snoozed: bool = False
) -> list[str]:
    """Return the ids of the open alarms in a scope that may match a pattern, the oldest first. Raises StoreError."""
    if not only_snoozed:
        return _find_ids(db, build_alarm_prefilter(pattern), within)
    # Two queries that name their index cost less than planning one ``$or``.
    by_index = {"snoozed": SNOOZED, "snoozed_alert": WITH_SNOOZED_ALERT}
    with store_errors("reading alarms"):
        rows = [
            row
            for index, condition in by_index.items()
            for row in db[COLLECTION].find(condition, ["created", "entity_id"], hint=index, batch_size=BATCH_SIZE)
        ]
    return list(dict.fromkeys(_sort_visible_ids(rows, within)))


def list_open_revisions(db: Store, within: Scope | None) -> dict[str, tuple[int, float]]:
    """Return the ``rev`` and ``last_event`` of the open alarms in a scope by id, the oldest first. Raises StoreError.

    After a restore, ``rev`` alone can come again with another content.
    """
    fields = ["rev", "last_event", *(() if within is None else ["entity_id"])]
    with store_errors("reading alarms"):
        rows = _scan_open(db, {"open": True}, fields)
        visible = rows if within is None else (row for row in rows if within.holds(row["entity_id"]))
        return {row["_id"]: (row.get("rev", 1), row.get("last_event", 0.0)) for row in visible}


def find_for_windows(db: Store, patterns: Sequence[Mapping[str, Any]], windows: Sequence[str] | None) -> list[str]:
    """Return the ids of the open alarms that maintenance windows may affect. Raises StoreError.

    An alarm is included if it may match one of ``patterns``, or is already under one of ``windows`` (None: any).
    """
    # Many conditions would make a scan of the open alarms slow. The caller can check them in short steps instead.
    is_slow_scan = len(patterns) > _MAX_SCANNED_PATTERNS and not all(map(_filter_by_index, patterns))
    alarm_ids = find_candidates(db, {} if is_slow_scan else {"$or": list(patterns)}) if patterns else []
    if windows is None or windows:
        window = {"$gt": ""} if windows is None else {"$in": list(windows)}
        under_window = {"$or": [{"maintenance.window": window}, {"alerts.maintenance.window": window}]}
        # These come first, because the end of their window may release a page.
        alarm_ids = _find_ids(db, {"open": True} | under_window) + alarm_ids
    return list(dict.fromkeys(alarm_ids))


def _find_ids(db: Store, condition: Condition, within: Scope | None = None) -> list[str]:
    fields = ["created"] if within is None else ["created", "entity_id"]
    with store_errors("reading alarms"):
        if "open" in condition:
            rows = list(_scan_open(db, condition, fields))
        else:
            rows = list(db[COLLECTION].find(condition, fields, batch_size=BATCH_SIZE))
    return _sort_visible_ids(rows, within)


def _sort_visible_ids(rows: list[Document], within: Scope | None) -> list[str]:
    rows.sort(key=itemgetter("created", "_id"))
    return [row["_id"] for row in rows if within is None or within.holds(row["entity_id"])]


def _scan_open(db: Store, condition: Condition, fields: Sequence[str]) -> Iterator[Document]:
    """Yield the open alarms that match a condition which no index supports, the oldest first.

    Each query reads about ``SCAN_SIZE`` alarms, because the time limit applies to a cursor as a whole.
    """
    # The keys of this index do not change, or the scan could miss an alarm.
    order = [("created", ASCENDING), ("_id", ASCENDING)]
    after = -inf
    while after < inf:
        remaining = {"open": True, "created": {"$gt": after}}
        last = db[COLLECTION].find_one(remaining, {"created": True}, sort=order, skip=SCAN_SIZE - 1)
        until = inf if last is None else last["created"]
        part = condition | {"created": {"$gt": after, "$lte": until}}
        yield from db[COLLECTION].find(part, fields, sort=order, batch_size=BATCH_SIZE)
        after = until


def build_alarm_prefilter(pattern: Mapping[str, Any]) -> Condition:
    """Return a MongoDB filter for the open alarms that may match a pattern."""
    # MongoDB uses partial indexes for an ``$or`` only if it is the entire filter, and each branch has ``open``.
    if by_index := _filter_by_index(pattern):
        return {"$or": [{"open": True} | branch for branch in _list_branches(by_index)]}
    return {"open": True} | build_prefilter(pattern, _alert_field, _build_alert_filter)


def _filter_by_index(pattern: Mapping[str, Any]) -> Condition:
    return build_prefilter(pattern, _indexed_field, _build_indexed_filter)


def _list_branches(condition: Condition) -> Iterator[Condition]:
    """Flatten a condition into the branches of one ``$or``. Of an ``$and``, only the first part is kept."""
    if "$and" in condition:
        yield from _list_branches(condition["$and"][0])
    elif "$or" in condition:
        for choice in condition["$or"]:
            yield from _list_branches(choice)
    else:
        yield condition


def stored_field(name: str) -> str | None:
    """Return ``name``, a field used in a rule's pattern, if MongoDB can filter alarms on it, and otherwise None."""
    plain = (*subject.NAMES, "entity_id", "tags", "team", "owner", "parents", "business_services")
    return name if _is_info(name) or name in plain else None


def _is_info(name: str) -> bool:
    first, *rest = name.split(".")
    return first == INFOS and len(rest) == 1 and rest[0][:1] not in "$"


def _indexed_field(name: str) -> str | None:
    return name if _is_info(name) or name in _INDEXED_FIELDS else None


def _alert_field(name: str) -> str | None:
    return name if name in ("state", SENT_LABELS) else stored_field(name)


def _build_indexed_filter(field: str, condition: Condition) -> Condition:
    if field == SENT_LABELS:
        choices = _list_label_conditions(condition)
        return {"$or": [{field: choice} for choice in choices]} if choices else {}
    # Without an index, each branch would scan all open alarms. An expression has one only if it begins with a literal.
    if "$regex" in condition:
        return {field: condition | {"$gt": ""}} if _LITERAL_START.match(condition["$regex"]) else {}
    return {field: condition}


def _build_alert_filter(field: str, condition: Condition) -> Condition:
    if field in _FIELDS_OF_ALERTS:
        return {"$or": [{field: condition}, {f"alerts.{field}": condition}]}
    if field == SENT_LABELS:
        return {"$or": [{field: condition}, {"alerts.labels": condition}]}
    return {field: condition}


def _list_label_conditions(condition: Condition) -> list[Condition]:
    """Turn a condition on one alert's labels into alternatives for the alarm's indexed ``alert_labels``.

    For merged alerts, that field may have only a label's name instead of its values, so the name matches too.
    """
    if "$in" in condition:
        labels = [label for label in condition["$in"] if isinstance(label, str)]
        return [{"$in": [*labels, *{label.partition("=")[0] or label for label in labels}]}]
    name = _LABEL_NAME.match(condition["$regex"])
    return [condition | {"$gt": ""}, {"$in": [name[1]]}] if name else []
