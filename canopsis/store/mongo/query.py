"""Filtering, sorting, pagination and counting, shared by all API lists."""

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

from canopsis.core.entities.scope import Scope
from canopsis.core.entities.selection import Members
from canopsis.core.facts import INFOS
from canopsis.core.matching import wildcards
from canopsis.core.matching.search import all_words
from canopsis.errors import InputError
from canopsis.store.mongo import pages
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition, Order

PAGE_BYTES = 4 << 20
"""The maximum BSON size of a page. A page ends early to stay within it, but always has at least one document."""

MAX_LIMIT = 1000
MAX_SKIP = 100_000
COUNT_LIMIT = 10_000
COUNT_SECONDS = 0.2
"""The limits for counting a list's total. Beyond them, an exact total is not worth its cost."""

SizeCheck = Callable[[int], object]
"""A callback that gets the size in bytes of a read before it happens, and may raise to prevent it."""


@dataclass(frozen=True, slots=True)
class Page:
    """One page of a list. If ``exact`` is False, ``total`` is only a lower bound.

    Attributes:
        next: The offset or keyset cursor of the next page, if any. Large documents can end a page before its limit.
        counts: Additional totals, by name.
    """

    total: int
    data: list[Document]
    exact: bool = True
    next: int | str | None = None
    counts: Mapping[str, int] = field(default_factory=dict)


def allow_any_size(_size: int) -> None:
    """Allow a read of any size. This is the default size-check callback."""


@dataclass(frozen=True, slots=True)
class Paging:
    """The page and order that a client requests from a list.

    Attributes:
        sort: A field name, prefixed with ``-`` for descending order.
        weigh: Limits memory use. It is called with the page's size in bytes before the read, and may raise an error.
        after: The ``next`` cursor of the previous page.
        within: The entities that the user may see, or None for no restriction.
        can_resume: Whether the client follows ``next``. If not, a slow search must not end its page early.
    """

    skip: int = 0
    limit: int = 50
    sort: str = ""
    weigh: SizeCheck = field(default=allow_any_size, compare=False, repr=False)
    after: str = ""
    within: Scope | None = None
    can_resume: bool = field(default=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Listing:
    """Describes how a collection is listed in the API: its sort orders, pagination and access control.

    Attributes:
        sortable: Maps each sort name to a document field.
        indexed: Sort names whose own index already orders ties. For the others, ``_id`` breaks ties.
        without: Fields that the list omits.
        note: Help text for a default order that depends on the query.
        by_key: Whether pages use a keyset cursor (``after``) instead of an offset.
        then: Maps a sort field to a secondary sort field.
        always: A filter that all listed documents match, added so that MongoDB picks the right index.
        entity: The field with the entity id. Without it, users with a restricted scope cannot read the list.
        host: The field with the host name, if any. It speeds up scopes with many hosts.
        personal: Whether the content depends on the user, who is then passed to the listing function.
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
    """The base class for a list's query parameters. Each field of a subclass is a filter, where None means any.

    A field is annotated with its ``Parameter``, and named after itself unless ``msgspec.field`` renames it. ``LIST``
    describes the list. If ``PAGED`` is False, the query accepts no sort or page parameters.
    """

    LIST: ClassVar[Listing]
    PAGED: ClassVar[bool] = True

    paging: Paging = msgspec.field(default_factory=Paging)


def fetch(db: Store, listing: Listing, condition: Condition, paging: Paging) -> Page:
    """Return a page of a collection. Raises InputError for an invalid sort, offset or limit; StoreError.

    MongoDB reports the document sizes first, so that the page's size is checked before it is read.
    """
    condition = restrict_to_scope(listing, condition, paging.within)
    sort = paging.sort or listing.default_sort
    order = sort_order(sort, listing)
    check_paging(paging)
    place = pages.decode_cursor(paging.after, sort, order) if paging.after else None
    with store_errors(f"reading {listing.collection}"):
        wanted = pages.after_cursor(condition | listing.always, order, place)
        rows = _rows(db, listing, wanted, paging, order) if paging.limit else []
        kept = _count_fitting([row["size"] for row in rows], paging.limit)
        paging.weigh(sum(row["size"] for row in rows[:kept]))
        data = _read(db, listing, [row["_id"] for row in rows[:kept]])
        page = _page_with_total(db, listing.collection, condition, paging, len(rows))
    if kept == len(rows):
        return replace(page, data=data)
    following = pages.encode_cursor(sort, order, rows[kept - 1]) if listing.by_key else paging.skip + kept
    return replace(page, data=data, next=following)


def restrict_to_scope(listing: Listing, condition: Condition, within: Scope | None) -> Condition:
    """Restrict a MongoDB filter to the documents whose entity is in the user's access scope."""
    if within is None:
        return condition
    sides = zip(within.expressions, within.members, strict=True)
    return {"$and": [condition, *(_scope_filter(listing, names, members) for names, members in sides)]}


def _scope_filter(listing: Listing, names: str, members: Sequence[Members]) -> Condition:
    choices: list[Condition] = [{listing.entity: {"$regex": names}}]
    for member in members:
        of_hosts = {"$and": [_of_hosts(listing, member), {listing.entity: {"$nin": list(member.but)}}]}
        choices += [of_hosts, {listing.entity: {"$in": list(member.also)}}]
    # The double negation keeps indexes out of it: with thousands of names, planning takes longer than scanning.
    return {"$nor": [{"$nor": choices}]} if members else choices[0]


def _of_hosts(listing: Listing, members: Members) -> Condition:
    if listing.host:
        return {listing.host: {"$in": list(map(unquote, members.hosts))}}
    return {listing.entity: {"$in": list(map(Regex, members.expressions))}}


def scope_expression(scope: Scope, entity_id: str) -> Document:
    """Return an aggregation expression that tests whether ``entity_id`` is in a user's access ``scope``.

    Where a plain query filter can do the same, prefer the filter: it is faster.
    """

    def matches(expression: str) -> Document:
        return {"$regexMatch": {"input": entity_id, "regex": expression}}

    def among(members: Members) -> Document:
        but, also = ({"$in": [entity_id, {"$literal": list(ids)}]} for ids in (members.but, members.also))
        return {"$cond": [{"$or": list(map(matches, members.expressions))}, {"$not": [but]}, also]}

    sides = zip(scope.expressions, scope.members, strict=True)
    return {"$and": [{"$or": [matches(names), *map(among, members)]} for names, members in sides]}


def one(db: Store, collection: str, key: object, weigh: SizeCheck = allow_any_size) -> Document | None:
    """Return a document by id, or None. Raises StoreError.

    ``weigh`` is called with the document's size in bytes first, and may raise an error to prevent a large read.
    """
    with store_errors(f"reading {collection}"):
        document = db[collection].find_one({"_id": key}, {"size": {"$bsonSize": "$$ROOT"}})
        if document is None:
            return None
        weigh(document["size"])
        return db[collection].find_one({"_id": key})


def _rows(db: Store, listing: Listing, conditions: Sequence[Condition], paging: Paging, order: Order) -> list[Document]:
    """Return the id, size and sort fields of a page's documents, querying ``conditions`` in order.

    One extra row is fetched, to find out whether another page follows.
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


def _count_fitting(sizes: Sequence[int], limit: int) -> int:
    """Return how many documents fit in a page, by count and total size. The first one always fits."""
    total = 0
    for count, size in enumerate(sizes[:limit]):
        total += size
        if count and total > PAGE_BYTES:
            return count
    return min(len(sizes), limit)


def _read(db: Store, listing: Listing, keys: Sequence[object]) -> list[Document]:
    """Return the documents with these ids, in the same order. Any that were deleted meanwhile are skipped."""
    if not keys:
        return []
    projection = dict.fromkeys(listing.without, False) or None
    cursor = db[listing.collection].find({"_id": {"$in": list(keys)}}, projection=projection)
    known = {_hashable(document["_id"]): document for document in cursor}
    return [known[key] for key in map(_hashable, keys) if key in known]


def _hashable(key: object) -> object:
    return bson.encode(key) if isinstance(key, dict) else key


def sort_order(sort: str, listing: Listing) -> Order:
    """Return the MongoDB sort for a sort name, with tie-breakers so that pages do not overlap. Raises InputError."""
    name = sort.removeprefix("-")
    if name not in listing.sortable:
        raise InputError("sort", sort, ", ".join(sorted(listing.sortable)) + ", with - before it for descending")
    direction = DESCENDING if sort.startswith("-") else ASCENDING
    field = listing.sortable[name]
    if name in listing.indexed:
        return [(field, direction)]
    fields = [field, listing.then[field]] if field in listing.then else [field]
    return [(field, direction) for field in (*fields, "_id")]


def check_paging(paging: Paging) -> None:
    """Raise InputError when ``skip`` or ``limit`` is out of range."""
    if not 0 <= paging.limit <= MAX_LIMIT:
        raise InputError("limit", paging.limit, f"0 to {MAX_LIMIT}")
    if not 0 <= paging.skip <= MAX_SKIP:
        raise InputError("skip", paging.skip, f"0 to {MAX_SKIP}")


def build_filter(**fields: object) -> Condition:
    """Build a MongoDB filter from the arguments that are not None. A list, tuple or set becomes ``$in``."""
    condition: Condition = {}
    for name, value in fields.items():
        if isinstance(value, (list, tuple, set, frozenset)):
            condition[name] = {"$in": sorted(value)}
        elif value is not None:
            condition[name] = value
    return condition


def date_of(seconds: float | None) -> datetime | None:
    """Convert a Unix time to a UTC datetime. None stays None."""
    return None if seconds is None else datetime.fromtimestamp(seconds, UTC)


def window(since: object | None, until: object | None) -> Condition | None:
    """Return the MongoDB filter for the range [since, until), or None if both bounds are None."""
    bounds: Condition = {}
    if since is not None:
        bounds["$gte"] = since
    if until is not None:
        bounds["$lt"] = until
    return bounds or None


def condition_of(pattern: Condition) -> Condition:
    """Translate a search pattern into a MongoDB filter: ``$like`` and ``$word`` become ``$regex``."""
    condition = {field: _translate(field, wanted) for field, wanted in pattern.items()}
    dotted = [_of_dotted(field, condition.pop(field)) for field in pattern if _is_dotted_info(field)]
    return condition | ({"$expr": {"$and": dotted}} if dotted else {})


def _is_dotted_info(field: str) -> bool:
    """Return whether ``field`` is a custom attribute (``infos.<name>``) with a dot in its name."""
    return field.startswith(f"{INFOS}.") and field.count(".") > 1


def value_of(field: str) -> object:
    """Return the aggregation expression for a field's value, even for a custom attribute with a dot in its name."""
    name = {"$literal": field.partition(".")[2]}
    return {"$getField": {"field": name, "input": f"${INFOS}"}} if _is_dotted_info(field) else f"${field}"


def as_list(value: object) -> Document:
    """Return an aggregation expression that wraps a scalar in an array, and turns null into an empty array."""
    known: Document = {"$ifNull": [value, []]}
    return {"$cond": [{"$isArray": [known]}, known, [value]]}


def _of_dotted(field: str, wanted: object) -> Document:
    """Return the aggregation expression that tests a custom attribute with a dot in its name.

    A plain filter cannot address such an attribute, because MongoDB reads the dot as a path separator.
    """
    test: Document = wanted if isinstance(wanted, dict) else {"$in": [wanted]}
    holds: object = True
    if "$in" in test:
        holds = {"$in": ["$$this", {"$literal": test["$in"]}]}
    elif "$regex" in test:
        matches = {"$regexMatch": {"input": "$$this", "regex": test["$regex"]}}
        holds = {"$cond": [{"$eq": [{"$type": "$$this"}, "string"]}, matches, False]}
    return {"$anyElementTrue": [{"$map": {"input": as_list(value_of(field)), "in": holds}}]}


def _translate(field: str, wanted: object) -> object:
    if isinstance(wanted, list):
        return list(map(condition_of, wanted))
    for operator, expression in wildcards.OPERATORS.items():
        if isinstance(wanted, dict) and wanted.keys() == {operator}:
            return {"$regex": expression(wanted[operator], field)}
    return wanted


def search(text: str, fields: Sequence[str], *, literal: bool = False, id_field: str = "") -> Condition:
    """Return a filter that requires each word of ``text`` in one of ``fields``, ignoring case. ``*`` is a wildcard."""
    return condition_of(all_words(text, fields, literal=literal, id_field=id_field))


def _page_with_total(db: Store, collection: str, condition: Condition, paging: Paging, count_on_page: int) -> Page:
    """Return a ``Page`` that has the list's total count but no rows yet.

    ``count_on_page`` is the number of rows fetched, at most ``limit + 1``. On the last page, it saves counting.
    """
    end = paging.skip + count_on_page
    if 0 < count_on_page <= paging.limit and not paging.after:
        return Page(end, [])
    if not condition:
        # MongoDB's estimate can stay wrong after a crash, so use it only where there is too much to count.
        estimate = db[collection].estimated_document_count()
        if estimate >= COUNT_LIMIT:
            return Page(estimate, [])
    # Without a filter or a hint, MongoDB would read the documents to count them.
    options: Document = {} if condition else {"hint": [("_id", 1)]}
    try:
        with pymongo.timeout(COUNT_SECONDS):
            total = db[collection].count_documents(condition, limit=COUNT_LIMIT, **options)
    except PyMongoError as error:
        if not error.timeout:
            raise
        return Page(end, [], exact=False)
    return Page(total, [], exact=total < COUNT_LIMIT)
