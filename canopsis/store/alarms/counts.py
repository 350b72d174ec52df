"""Counts alarms by the values of a field."""

from dataclasses import replace
from typing import Annotated

import msgspec

from canopsis.core import subject
from canopsis.core.entities.selection import FIELDS
from canopsis.core.facts import INFOS, is_info_name
from canopsis.core.parameters import ANY_KEY, PRINTABLE, text
from canopsis.store import alarms
from canopsis.store.alarms import HANDLED_BY, AlarmQuery
from canopsis.store.alarms.worst_states import SHOWN_STATE
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, as_list, check_paging, sort_order, value_of

_FIELDS = {name: name for name in (*subject.NAMES, "state", "status")} | subject.ALIASES | FIELDS
_FIELDS |= {"window": "maintenance.window", "acked_by": "ack.author", "assignee": "assignee.name"}

_BY_SEVERITY = [0, 1, 3, 2]
"""The alarm states by increasing severity: OK, warning, unknown, critical."""

_GROUP_BYTES = 300

_LIST = Listing(
    alarms.COLLECTION,
    {"count": "count", "unhandled": "unhandled", "state": "badness", "value": "_id"},
    "-count",
    ("value",),
    entity="entity_id",
    host="component",
)


def _field(name: str, _now: float) -> str:
    family, _, key = name.partition(".")
    if name not in _FIELDS and not (family == INFOS and is_info_name(key)):
        raise ValueError(name)
    return _FIELDS.get(name, name)


_BY = replace(
    text("The field to group by."),
    allowed=", ".join([*_FIELDS, INFOS + ANY_KEY]),
    read=_field,
    schema={"type": "string", "pattern": f"^({'|'.join(_FIELDS)}|{INFOS}[.][^$ ]{PRINTABLE[1:-1]})$"},
)


class GroupQuery(AlarmQuery, frozen=True):
    """Filters for the alarms to count, and the field to group them by."""

    LIST = _LIST

    by: Annotated[str, _BY] = "component"


class AlarmGroup(msgspec.Struct):
    """The counts of the alarms that share one value of a field. ``value`` is null for alarms without the field.

    ``state`` is their worst state; critical is worse than unknown. An alarm with several values, such as tags, counts
    once for each.
    """

    value: str | None
    count: int
    state: int
    unhandled: int


def listing(db: Store, query: GroupQuery) -> Page:
    """Return a page of alarm counts per value of a field, largest first by default. Raises InputError, StoreError."""
    paging = query.paging
    check_paging(paging)
    paging.weigh(_GROUP_BYTES * paging.limit)
    order = dict(sort_order(paging.sort or _LIST.default_sort, _LIST))
    order |= {} if paging.sort.endswith("value") else {"_id": 1}
    page: list[Document] = [{"$sort": order}, {"$skip": paging.skip}, {"$limit": paging.limit or 1}]
    stages = [{"$match": alarms.scoped_filter(db, query)}, *_group_stages(query)]
    with store_errors("counting alarms"):
        [facets] = db[_LIST.collection].aggregate([*stages, {"$facet": {"page": page, "all": [{"$count": "n"}]}}])
    total, end = sum(row["n"] for row in facets["all"]), paging.skip + paging.limit
    data = [_show_group(row) for row in facets["page"][: paging.limit]]
    return Page(total, data, next=end if data and end < total else None)


def _group_stages(query: GroupQuery) -> list[Document]:
    """Return the aggregation stages that count alarms by the values of the field ``query.by``.

    Array values, such as tags, are unwound only after a first grouping, when there are fewer documents.
    """
    unmarked = [{"$lte": [f"${name}", None]} for name in HANDLED_BY]
    is_unhandled = {"$cond": [{"$and": [{"$gt": ["$state", 0]}, *unmarked]}, 1, 0]}
    # When grouped alarms are hidden, their cause takes the worst state among them.
    states = (SHOWN_STATE, "$followers.state") if query.fold else (SHOWN_STATE,)
    badness = {"$max": {"$max": [{"$indexOfArray": [_BY_SEVERITY, state]} for state in states]}}
    value = SHOWN_STATE if query.by == "state" else value_of(query.by)
    first = {"_id": value, "count": {"$sum": 1}, "unhandled": {"$sum": is_unhandled}, "badness": badness}
    # Compare as strings, because a search does not distinguish the number 3 from "3" either.
    texts = {"$setUnion": [{"$map": {"input": as_list("$_id"), "in": {"$toString": "$$this"}}}]}
    sums = {"count": {"$sum": "$count"}, "unhandled": {"$sum": "$unhandled"}, "badness": {"$max": "$badness"}}
    return [
        {"$group": first},
        {"$set": {"value": texts}},
        {"$unwind": {"path": "$value", "preserveNullAndEmptyArrays": True}},
        {"$group": {"_id": "$value"} | sums},
    ]


def _show_group(row: Document) -> Document:
    group = AlarmGroup(row["_id"], row["count"], _BY_SEVERITY[row["badness"]], row["unhandled"])
    return msgspec.structs.asdict(group)
