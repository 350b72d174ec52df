"""The collection of alarms: its indexes, sort orders and projections."""

from typing import Any

from pymongo import ASCENDING, IndexModel

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.structs import prepare
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing

COLLECTION = "alarms"


def _sort_index(name: str, *fields: str, **options: Any) -> IndexModel:  # noqa: ANN401 - pymongo's
    """Return an index for sorting the alarm list: on ``open``, then ``fields``, then ``_id`` to break ties."""
    return IndexModel([(field, ASCENDING) for field in ("open", *fields, "_id")], name=name, **options)


def _fact_index(name: str, field: str) -> IndexModel:
    """Return an index of the open alarms that have a value in ``field``. The other alarms cost it nothing."""
    return IndexModel([(field, ASCENDING)], name=name, partialFilterExpression={"open": True, field: {"$gt": ""}})


LEADING: Document = {"open": True, "followers.alarms": {"$gt": 0}}
"""Matches the open alarms that are the root cause of other alarms."""

UNNOTIFIED: Document = {"open": True, "unnotified.since": {"$gt": 0}}
"""Matches the open alarms marked "nobody notified". A resolved alarm may keep the field, but it is ignored."""

ACKNOWLEDGED: Document = {"ack.t": {"$gt": 0}}
SNOOZED: Document = {"open": True, "snooze.until": {"$gt": 0}}
WITH_SNOOZED_ALERT: Document = {"open": True, "alerts.marks.kind": "snooze"}

INDEXES = (
    IndexModel([("entity_id", ASCENDING)], name="one_open", unique=True, partialFilterExpression={"open": True}),
    IndexModel([("entity_id", ASCENDING), ("created", ASCENDING), ("_id", ASCENDING)], name="by_entity"),
    IndexModel([("wake_at", ASCENDING)], name="by_wake_at", partialFilterExpression={"wake_at": {"$gt": 0}}),
    _sort_index("by_created", "created"),
    _sort_index("by_component", "component", "resource"),
    _sort_index("by_state_and_created", "state", "created", partialFilterExpression={"open": True}),
    IndexModel([("maintenance.window", ASCENDING)], name="by_window", sparse=True),
    IndexModel([("cause.alarm_id", ASCENDING)], name="by_cause", sparse=True),
    IndexModel([("followers.alarms", ASCENDING)], name="leading", partialFilterExpression=LEADING),
    IndexModel([("unnotified.since", ASCENDING)], name="unnotified", partialFilterExpression=UNNOTIFIED),
    # A wildcard index has a key even for a null or an empty array, so only ``infos`` is in one.
    IndexModel([("infos.$**", ASCENDING)], name="by_infos", partialFilterExpression={"open": True}),
    _fact_index("by_team", "team"),
    _fact_index("by_owner", "owner"),
    _fact_index("by_parents", "parents"),
    _fact_index("by_label", "alert_labels"),
    IndexModel([("resolved", ASCENDING)], name="acknowledged", partialFilterExpression=ACKNOWLEDGED),
    IndexModel([("snooze.until", ASCENDING)], name="snoozed", partialFilterExpression=SNOOZED),
    IndexModel([("alerts.marks.kind", ASCENDING)], name="snoozed_alert", partialFilterExpression=WITH_SNOOZED_ALERT),
    # A partial index needs ``open`` too: the planner only uses an index whose first field the query constrains.
    _sort_index("by_resolved", "resolved", partialFilterExpression={"open": False}),
)
"""No index has a field that every event changes: an update that touches an index is four times as expensive."""

RETIRED_INDEXES = ("by_fact", "by_info", "by_parent", "by_last_event", "by_state", "unnotified_via")
"""Indexes of earlier releases that ``INDEXES`` has replaced."""

prepare(Alarm)

_INDEXED = ("created", "component", "state", "resolved")
_UNINDEXED = ("last_event", "updated", "status", "connector", "resource", "entity_id", "impact")
"""Sort fields without an index. Sorting by one reads every matching alarm, within the query timeout."""

HIDDEN_FIELDS = ("written_by", "paging")
ALARM_LIST = Listing(
    COLLECTION,
    {name: name for name in (*_INDEXED, *_UNINDEXED)} | {"followers": "followers.alarms"},
    "-created",
    without=("steps", *HIDDEN_FIELDS),
    note="Default: newest first, or last resolved first. These are fast at any size: created, component, "
    "state for open ones, resolved for resolved ones.",
    by_key=True,
    then={"state": "created", "component": "resource", "followers.alarms": "created", "impact": "created"},
    entity="entity_id",
    host="component",
)
WITHOUT_LARGE_FIELDS = dict.fromkeys((*ALARM_LIST.without, "output", "long_output", "initial_output", "infos"), False)
"""A projection that omits an alarm's steps, output texts and infos, which can be 100 times larger than the rest."""


BATCH_SIZE = 10_000
