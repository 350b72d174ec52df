"""The parts that all lists share: filters, allowed sort orders, pages and totals."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import ClassVar
from urllib.parse import unquote

import bson
import msgspec
import pymongo
from bson import Regex
from pymongo import ASCENDING, DESCENDING
from pymongo.errors import PyMongoError

from canopsis.core.entities.facts import INFOS
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.selection import Members
from canopsis.core.matching import wildcards
from canopsis.core.matching.search import all_words
from canopsis.errors import InputError
from canopsis.store.mongo import pages
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition, Order

PAGE_BYTES = 4 << 20
"""Bytes of the documents of a page, in BSON. A page that has more ends before its limit; it has one at least."""

MAX_LIMIT = 1000
MAX_SKIP = 100_000
COUNT_LIMIT = 10_000
COUNT_SECONDS = 0.2
"""Counting goes no further than this: more costs more than it tells."""

Weigh = Callable[[int], object]
"""Is told how many bytes of BSON will be read, before they are; may raise to forbid it."""


@dataclass(frozen=True, slots=True)
class Page:
    """Documents of a list, and how many there are in all: at least, unless ``exact``.

    ``next`` is where to go on when there is more: at a number, in a list that is read by key what is ``after`` for the
    page that follows. A page of large documents ends before its limit. ``counts`` are further totals, by name.
    """

    total: int
    data: list[Document]
    exact: bool = True
    next: int | str | None = None
    counts: Mapping[str, int] = field(default_factory=dict)


def free(_size: int) -> None:
    """Let anything be read."""


@dataclass(frozen=True, slots=True)
class Paging:
    """Which part of a list, in which order. ``sort`` is a field name, ``-`` before it for descending.

    ``weigh`` is told what the page will take. ``after`` is the ``next`` of the page before. ``within`` is the scope
    of who asks, None for everything.
    """

    skip: int = 0
    limit: int = 50
    sort: str = ""
    weigh: Weigh = field(default=free, compare=False, repr=False)
    after: str = ""
    within: Scope | None = None


@dataclass(frozen=True, slots=True)
class Listing:
    """A collection as a list: by which names it may be sorted, by what it is sorted by default.

    ``sortable`` maps the names a caller may sort by to document fields. Those of ``indexed`` have
    an index of their own, which also keeps equal ones in order; others are told apart by ``_id``.
    ``without`` are fields that no list shows. ``note`` tells of a default order that depends on what is asked.
    One that is read ``by_key`` goes on behind the last one seen (``after``), not at a number (``pages``).
    ``then`` has for a field another one, which orders those that are equal in it. ``always`` is a condition that all of
    its documents meet: it tells the database which index to take. ``entity`` is the field with the id of the entity
    that a document is about: a list without one is closed to those who have a scope. Of a ``personal`` one not
    everybody sees the same: its function is told who asks. ``host`` is the field with the name of the entity's host,
    where there is one: a scope of many hosts is faster by that.
    """

    collection: str
    sortable: Mapping[str, str]
    default_sort: str
    indexed: Sequence[str] = ()
    without: Sequence[str] = ()
    note: str = ""
    by_key: bool = False
    then: Mapping[str, str] = field(default_factory=dict)
    always: Condition = field(default_factory=dict)
    entity: str = ""
    host: str = ""
    personal: bool = False


class Query(msgspec.Struct, frozen=True, kw_only=True):
    """What a list may be asked. The fields of a subclass are its filters, None for any, each with its ``Parameter``.

    ``LIST`` is the list; the name of a parameter is that of its field, or the one that ``msgspec.field`` gives it.
    Where it is not ``PAGED`` it takes no order and no page.
    """

    LIST: ClassVar[Listing]
    PAGED: ClassVar[bool] = True

    paging: Paging = msgspec.field(default_factory=Paging)


def fetch(db: Store, listing: Listing, condition: Condition, paging: Paging) -> Page:
    """Return a page of a collection. Raises InputError naming ``sort``, ``skip`` or ``limit``; StoreError.

    What a page will take is known before it is read: its documents are weighed where they are.
    """
    condition = reached(listing, condition, paging.within)
    sort = paging.sort or listing.default_sort
    order = sort_order(sort, listing)
    check_paging(paging)
    place = pages.place(paging.after, sort, order) if paging.after else None
    with store_errors(f"reading {listing.collection}"):
        wanted = pages.behind(condition | listing.always, order, place)
        rows = _rows(db, listing, wanted, paging, order) if paging.limit else []
        kept = _fitting([row["size"] for row in rows], paging.limit)
        paging.weigh(sum(row["size"] for row in rows[:kept]))
        data = _read(db, listing, [row["_id"] for row in rows[:kept]])
        page = _counted(db, listing.collection, condition, paging, len(rows))
    if kept == len(rows):
        return replace(page, data=data)
    following = pages.text(sort, order, rows[kept - 1]) if listing.by_key else paging.skip + kept
    return replace(page, data=data, next=following)


def reached(listing: Listing, condition: Condition, within: Scope | None) -> Condition:
    """Return ``condition`` for those documents alone that a scope reaches."""
    if within is None:
        return condition
    sides = zip(within.expressions, within.members, strict=True)
    return {"$and": [condition, *(_on_side(listing, names, members) for names, members in sides)]}


def _on_side(listing: Listing, names: str, members: Sequence[Members]) -> Condition:
    choices: list[Condition] = [{listing.entity: {"$regex": names}}]
    for each in members:
        of_hosts = {"$and": [_of_hosts(listing, each), {listing.entity: {"$nin": list(each.but)}}]}
        choices += [of_hosts, {listing.entity: {"$in": list(each.also)}}]
    # Twice negated, no index serves it: with thousands of names, trying out indexes takes longer than reading.
    return {"$nor": [{"$nor": choices}]} if members else choices[0]


def _of_hosts(listing: Listing, members: Members) -> Condition:
    if listing.host:
        return {listing.host: {"$in": list(map(unquote, members.hosts))}}
    return {listing.entity: {"$in": list(map(Regex, members.expressions))}}


def held(scope: Scope, entity_id: str) -> Document:
    """Return what ``reached`` asks as an expression, which is slower; ``entity_id`` is the expression of an id."""

    def matches(expression: str) -> Document:
        return {"$regexMatch": {"input": entity_id, "regex": expression}}

    def among(members: Members) -> Document:
        but, also = ({"$in": [entity_id, {"$literal": list(ids)}]} for ids in (members.but, members.also))
        return {"$cond": [{"$or": list(map(matches, members.expressions))}, {"$not": [but]}, also]}

    sides = zip(scope.expressions, scope.members, strict=True)
    return {"$and": [{"$or": [matches(names), *map(among, members)]} for names, members in sides]}


def one(db: Store, collection: str, key: object, weigh: Weigh = free) -> Document | None:
    """Return the document ``key`` once ``weigh`` allows its size. Raises StoreError."""
    with store_errors(f"reading {collection}"):
        found = db[collection].find_one({"_id": key}, {"size": {"$bsonSize": "$$ROOT"}})
        if found is None:
            return None
        weigh(found["size"])
        return db[collection].find_one({"_id": key})


def _rows(db: Store, listing: Listing, conditions: Sequence[Condition], paging: Paging, order: Order) -> list[Document]:
    """Return id, ``size`` and sort fields of each document of a page, in order: what meets the first condition first.

    One more than the page has, to know whether another one follows.
    """
    shown = {name: 1 for name, _ in order} | {"size": {"$bsonSize": "$$ROOT"}}
    stages: list[Document] = [{"$sort": dict(order)}]
    stages += [{"$skip": paging.skip}] if paging.skip else []
    most = paging.limit + 1
    rows: list[Document] = []
    for condition in conditions:
        if len(rows) < most:
            wanted = [{"$match": condition}, *stages, {"$limit": most - len(rows)}]
            wanted += [{"$unset": list(listing.without)}] if listing.without else []
            rows += db[listing.collection].aggregate([*wanted, {"$project": shown}])
    return rows


def _fitting(sizes: Sequence[int], limit: int) -> int:
    """Return how many of the documents of these sizes a page of ``limit`` takes: one at least."""
    total = 0
    for count, size in enumerate(sizes[:limit]):
        total += size
        if count and total > PAGE_BYTES:
            return count
    return min(len(sizes), limit)


def _read(db: Store, listing: Listing, keys: Sequence[object]) -> list[Document]:
    """Return the documents ``keys``, in order; one that went meanwhile is left out."""
    if not keys:
        return []
    projection = dict.fromkeys(listing.without, False) or None
    found = db[listing.collection].find({"_id": {"$in": list(keys)}}, projection=projection)
    known = {_hashable(document["_id"]): document for document in found}
    return [known[key] for key in map(_hashable, keys) if key in known]


def _hashable(key: object) -> object:
    return bson.encode(key) if isinstance(key, dict) else key


def sort_order(sort: str, listing: Listing) -> Order:
    """Return a MongoDB sort in which pages do not overlap. Raises InputError."""
    name = sort.removeprefix("-")
    if name not in listing.sortable:
        raise InputError("sort", sort, ", ".join(sorted(listing.sortable)) + ", with - before it for descending")
    direction = DESCENDING if sort.startswith("-") else ASCENDING
    field = listing.sortable[name]
    if name in listing.indexed:
        return [(field, direction)]
    fields = [field, listing.then[field]] if field in listing.then else [field]
    return [(each, direction) for each in (*fields, "_id")]


def check_paging(paging: Paging) -> None:
    """Raise InputError when ``skip`` or ``limit`` is out of range."""
    if not 0 <= paging.limit <= MAX_LIMIT:
        raise InputError("limit", paging.limit, f"0 to {MAX_LIMIT}")
    if not 0 <= paging.skip <= MAX_SKIP:
        raise InputError("skip", paging.skip, f"0 to {MAX_SKIP}")


def given(**fields: object) -> Condition:
    """Return a condition of the fields that are not None; a list, tuple or set means any of its values."""
    condition: Condition = {}
    for name, value in fields.items():
        if isinstance(value, (list, tuple, set, frozenset)):
            condition[name] = {"$in": sorted(value)}
        elif value is not None:
            condition[name] = value
    return condition


def date_of(seconds: float | None) -> datetime | None:
    """Return a moment as the database has it; ``seconds`` are since the epoch."""
    return None if seconds is None else datetime.fromtimestamp(seconds, UTC)


def window(since: object | None, until: object | None) -> Condition | None:
    """Return a half-open range [since, until), or None."""
    bounds: Condition = {}
    if since is not None:
        bounds["$gte"] = since
    if until is not None:
        bounds["$lt"] = until
    return bounds or None


def condition_of(pattern: Condition) -> Condition:
    """Return the MongoDB condition of a search's pattern: ``$like`` and ``$word`` become ``$regex``."""
    found = {field: _translated(field, wanted) for field, wanted in pattern.items()}
    dotted = [_of_dotted(field, found.pop(field)) for field in pattern if _is_dotted_info(field)]
    return found | ({"$expr": {"$and": dotted}} if dotted else {})


def _is_dotted_info(field: str) -> bool:
    """Tell whether ``field`` is an info with a dot in its name: MongoDB would read that as a path."""
    return field.startswith(f"{INFOS}.") and field.count(".") > 1


def value_of(field: str) -> object:
    """Return the expression for a field of a document."""
    name = {"$literal": field.partition(".")[2]}
    return {"$getField": {"field": name, "input": f"${INFOS}"}} if _is_dotted_info(field) else f"${field}"


def as_list(value: object) -> Document:
    """Return the expression for the values of an expression, as a list: empty where it has none."""
    known: Document = {"$ifNull": [value, []]}
    return {"$cond": [{"$isArray": [known]}, known, [value]]}


def _of_dotted(field: str, wanted: object) -> Document:
    """Return the expression for what ``search.of_infos`` wants of an info that no path leads to."""
    test: Document = wanted if isinstance(wanted, dict) else {"$in": [wanted]}
    holds: object = True
    if "$in" in test:
        holds = {"$in": ["$$this", {"$literal": test["$in"]}]}
    elif "$regex" in test:
        matches = {"$regexMatch": {"input": "$$this", "regex": test["$regex"]}}
        holds = {"$cond": [{"$eq": [{"$type": "$$this"}, "string"]}, matches, False]}
    return {"$anyElementTrue": [{"$map": {"input": as_list(value_of(field)), "in": holds}}]}


def _translated(field: str, wanted: object) -> object:
    if isinstance(wanted, list):
        return list(map(condition_of, wanted))
    for operator, expression in wildcards.OPERATORS.items():
        if isinstance(wanted, dict) and wanted.keys() == {operator}:
            return {"$regex": expression(wanted[operator], field)}
    return wanted


def search(text: str, fields: Sequence[str], *, literal: bool = False) -> Condition:
    """Return a condition: each word of ``text`` stands, in any case, in one of ``fields``; ``*`` is any text."""
    return condition_of(all_words(text, fields, literal=literal))


def _counted(db: Store, collection: str, condition: Condition, paging: Paging, found: int) -> Page:
    """Return a page without its documents, of which there are ``found`` up to one more than its limit."""
    end = paging.skip + found
    if 0 < found <= paging.limit and not paging.after:
        return Page(end, [])
    if not condition:
        return Page(db[collection].estimated_document_count(), [])
    try:
        with pymongo.timeout(COUNT_SECONDS):
            total = db[collection].count_documents(condition, limit=COUNT_LIMIT)
    except PyMongoError as error:
        if not error.timeout:
            raise
        return Page(end, [], exact=False)
    return Page(total, [], exact=total < COUNT_LIMIT)
