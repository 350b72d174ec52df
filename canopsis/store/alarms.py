"""Alarms: one document per problem, and at most one open alarm per entity."""

from __future__ import annotations

import logging
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Any, Literal, get_args

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel
from pymongo.client_session import ClientSession

from canopsis.core.alarms import status
from canopsis.core.alarms.alarm import Alarm, Step, Swings
from canopsis.core.alarms.change import DISPLAY_NAME
from canopsis.core.alarms.steps import unfolded
from canopsis.core.entities import subject
from canopsis.core.entities.scope import Scope
from canopsis.core.health import UnnotifiedAlarms
from canopsis.core.matching import pattern
from canopsis.core.matching.pattern import Matcher
from canopsis.core.matching.search import any_of, like, named
from canopsis.core.parameters import choice, flag, moment, several, terms, text, texts, words
from canopsis.core.structs import prepare
from canopsis.store import alarm_steps
from canopsis.store.filters import SubjectQuery, of_facts
from canopsis.store.lists import folding
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.narrowing import narrowed
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import Listing, Page, condition_of, fetch, given, reached, window

COLLECTION = "alarms"

_LOG = logging.getLogger(__name__)


def _listed(name: str, *fields: str, **options: Any) -> IndexModel:  # noqa: ANN401 - pymongo's
    """Return the index of a list: open ones, or the others, in the order of ``fields``, equal ones by ``_id``."""
    return IndexModel([(field, ASCENDING) for field in ("open", *fields, "_id")], name=name, **options)


LEADING: Document = {"open": True, "followers.alarms": {"$gt": 0}}
"""The open alarms that are the cause of others."""

UNNOTIFIED: Document = {"open": True, "unnotified.since": {"$gt": 0}}
"""The alarms marked "nobody notified". An alarm that is resolved can keep the field, which then no longer counts."""

INDEXES = (
    IndexModel([("entity_id", ASCENDING)], name="one_open", unique=True, partialFilterExpression={"open": True}),
    IndexModel([("entity_id", ASCENDING), ("created", ASCENDING), ("_id", ASCENDING)], name="by_entity"),
    IndexModel([("wake_at", ASCENDING)], name="by_wake_at", partialFilterExpression={"wake_at": {"$gt": 0}}),
    _listed("by_created", "created"),
    _listed("by_component", "component", "resource"),
    _listed("by_state_and_created", "state", "created", partialFilterExpression={"open": True}),
    IndexModel([("maintenance.window", ASCENDING)], name="by_window", sparse=True),
    IndexModel([("cause.alarm_id", ASCENDING)], name="by_cause", sparse=True),
    IndexModel([("followers.alarms", ASCENDING)], name="leading", partialFilterExpression=LEADING),
    IndexModel([("unnotified.since", ASCENDING)], name="unnotified", partialFilterExpression=UNNOTIFIED),
    IndexModel([("unnotified.via", ASCENDING)], name="unnotified_via", sparse=True),
    # Only opening and resolving an alarm write to it: 0.1 ms each with twenty infos.
    IndexModel(
        [("$**", ASCENDING)],
        name="by_fact",
        wildcardProjection=dict.fromkeys(("infos", "team", "owner", "parents"), 1),
        partialFilterExpression={"open": True},
    ),
    # ``open`` stands in a partial index too: the planner takes one only where its first field is bounded.
    _listed("by_resolved", "resolved", partialFilterExpression={"open": False}),
)
"""None has what every event moves: an update that touches no index costs the database a quarter of one that does."""

prepare(Alarm)

_INDEXED = ("created", "component", "state", "resolved")
_UNINDEXED = ("last_event", "updated", "status", "connector", "resource", "entity_id")
"""These orders read every alarm that matches, within the time limit of a query."""

_LIST = Listing(
    COLLECTION,
    {name: name for name in (*_INDEXED, *_UNINDEXED)} | {"followers": "followers.alarms"},
    "-created",
    without=("steps", "written_by"),
    note="Default: newest first, or last resolved first. These are fast at any size: created, component, "
    "state for open ones, resolved for resolved ones.",
    by_key=True,
    then={"state": "created", "component": "resource", "followers.alarms": "created"},
    entity="entity_id",
    host="component",
)
_STANDING = dict.fromkeys((*_LIST.without, "output", "long_output", "initial_output", "infos"), False)
"""Projection: how alarms stand, without their steps, texts and infos, which may be a hundred times as much."""

MOST_STEPS = 100
"""Steps of one part of their list, but for those of one write that is larger."""

MOST_SHOWN = 1000
"""Steps that an alarm is shown with; the list of steps has those before."""

SEARCHED = (*subject.ALL, "output")

HANDLED_BY = ("ack", "snooze", "cancel", "maintenance", "pending_until")
"""An alarm that is not OK needs somebody unless it has one of these."""

_UNHANDLED: Condition = {"state": {"$gt": 0}} | dict.fromkeys(HANDLED_BY)

Show = Literal["open", "resolved", "all"]


def _cause_id(value: str, now: float) -> str:
    if DISPLAY_NAME.fullmatch(value):
        raise ValueError(value)
    return str(_ID.read(value, now))


_ID = text("Only the alarms behind this cause.", 64)
_CAUSE = replace(_ID, read=_cause_id, allowed="the `_id` of an alarm, not its short name")


class FilterOrTags(msgspec.Struct, frozen=True):
    """Search terms such as ``team:blue``, which find what their filter finds and the alarms with such a tag.

    Attributes:
        filter: The terms as a query. None if they are no valid filter, like ``severity:page``.
        tags: The terms as tags.
    """

    filter: AlarmQuery | None
    tags: Sequence[str]


class AlarmQuery(SubjectQuery, frozen=True):
    """Which alarms. ``since`` and ``until`` bound ``created``, in seconds since the epoch."""

    LIST = _LIST

    show: Annotated[Show, choice("Which alarms.", get_args(Show))] = "open"
    status: Annotated[
        Sequence[int] | None, several("Only these statuses.", tuple(status.NAMES), status.NAMES.values())
    ] = None
    acked: Annotated[bool | None, flag("Only alarms that are, or are not, acknowledged.")] = None
    snoozed: Annotated[bool | None, flag("Only alarms that are, or are not, snoozed.")] = None
    acked_by: Annotated[str | None, text("Only alarms that this person acknowledged.")] = None
    assigned: Annotated[bool | None, flag("Only alarms that are, or are not, assigned.")] = None
    assignee: Annotated[Sequence[str], texts("Only alarms of this assignee; repeat it for any of several.")] = ()
    unhandled: Annotated[bool | None, flag("Only alarms that need somebody, or only the others.")] = None
    maintenance: Annotated[bool | None, flag("Only alarms that are, or are not, in maintenance.")] = None
    window: Annotated[str | None, text("Only alarms that this maintenance window covers.")] = None
    pending: Annotated[bool | None, flag("Only alarms that a delay rule holds back, or only the others.")] = None
    unnotified: Annotated[bool | None, flag("Only alarms of which nobody was notified, or only the others.")] = None
    cause: Annotated[str | None, _CAUSE] = None
    fold: Annotated[bool, flag("Leave out the alarms whose cause is in the list.")] = False
    search: Annotated[str, words("Words to find in the names, the output or the tags.")] = ""
    excluded: Annotated[
        Sequence[AlarmQuery],
        terms("Exclude alarms that match this word, or this name and value (`state:ok`)."),
    ] = msgspec.field(name="not", default=())
    since: Annotated[float | None, moment("Only alarms created at this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only alarms created before this time.")] = msgspec.field(
        name="to", default=None
    )
    filters_or_tags: Sequence[FilterOrTags] = ()


@dataclass(frozen=True, slots=True)
class Standing:
    """How many alarms of one kind are open, and since when the oldest is, in seconds since the epoch."""

    state: int
    acknowledged: bool
    snoozed: bool
    count: int
    oldest: float
    maintenance: bool = False
    pending: bool = False


def listing(db: Store, query: AlarmQuery) -> Page:
    """Return a page of alarms, the newest first by default, resolved ones by latest end.

    The total of a folded list counts its lines, and ``alarms`` also those behind them. Raises InputError, StoreError.
    """
    default = "-resolved" if query.show == "resolved" else _LIST.default_sort
    # An index begins with ``open``: all are those that are and those that are not.
    always: Condition = {"open": {"$in": [True, False]}} if query.show == "all" else {}
    listed = replace(_LIST, default_sort=default, always=always)
    if not query.fold:
        return fetch(db, listed, condition(query), query.paging)
    found = causes(db, query, query.paging.within)
    page = fetch(db, listed, condition(query, found), query.paging)
    return replace(page, counts={"alarms": page.total + _count_behind(db, query, found)})


def causes(db: Store, query: AlarmQuery, within: Scope | None) -> frozenset[str]:
    """Return the ids of the causes that a query folds alarms behind. Raises InputError, StoreError."""
    if not query.fold:
        return frozenset()
    wanted = reached(_LIST, {"$and": [LEADING, condition(query)]}, within)
    with store_errors("reading alarms"):
        return frozenset(each["_id"] for each in db[COLLECTION].find(wanted, ["_id"], batch_size=_MOST_AT_ONCE))


def _count_behind(db: Store, query: AlarmQuery, found: Collection[str]) -> int:
    wanted = reached(_LIST, {"$and": [folding.behind(found), condition(query)]}, query.paging.within)
    with store_errors("counting alarms"):
        return db[COLLECTION].count_documents(wanted) if found else 0


def selected(db: Store, query: AlarmQuery) -> Condition:
    """Return the MongoDB condition of the alarms that the caller's list has. Raises InputError, StoreError."""
    within = query.paging.within
    return reached(_LIST, condition(query, causes(db, query, within)), within)


def followers(db: Store, cause_ids: Collection[str], within: Scope | None, most: int) -> list[Alarm]:
    """Return at most ``most`` open followers of these alarms, as ``standing`` does. Raises StoreError."""
    wanted = reached(_LIST, folding.behind(cause_ids), within)
    with store_errors("reading alarms"):
        found = list(db[COLLECTION].find(wanted, _STANDING, limit=most))
    return [msgspec.convert(document, Alarm) for document in found]


def matching(db: Store, query: AlarmQuery, most: int) -> list[str]:
    """Return the ids of at most ``most`` alarms that a query finds, in no order. Raises InputError, StoreError."""
    wanted = selected(db, query)
    with store_errors("reading alarms"):
        return [found["_id"] for found in db[COLLECTION].find(wanted, ["_id"], limit=most)]


def get(db: Store, alarm_id: str) -> Document | None:
    """Return an alarm by its id, or an open one by its name. Raises StoreError."""
    with store_errors("reading alarms"):
        if DISPLAY_NAME.fullmatch(alarm_id):
            return db[COLLECTION].find_one({"open": True, "display_name": alarm_id})
        return db[COLLECTION].find_one({"_id": alarm_id})


def listed(db: Store, alarm_ids: Sequence[str], session: ClientSession | None = None) -> dict[str, Document]:
    """Return those of these alarms that there are, by id, as a list shows them. Raises StoreError."""
    with store_errors("reading alarms"):
        found = db[COLLECTION].find(
            {"_id": {"$in": list(alarm_ids)}}, dict.fromkeys(_LIST.without, False), session=session
        )
        return {document["_id"]: document for document in found}


def whole(db: Store, alarm_id: str) -> Document | None:
    """Return an alarm by its id, with its newest steps. Raises StoreError."""
    alarm = get(db, alarm_id)
    if alarm is None or not alarm.get("older"):
        return alarm
    steps = msgspec.convert(alarm["steps"], list[Step])
    found = alarm_steps.before(db, alarm_id, alarm["older"], MOST_SHOWN - len(steps))
    if found is None:
        return alarm
    shown = unfolded(steps, msgspec.convert(found[0], list[Step]))
    return alarm | {"steps": msgspec.to_builtins(shown), "older": found[1]}


def open_alarms(db: Store, entity_ids: Sequence[str]) -> dict[str, Alarm]:
    """Return the open alarm of each entity that has one, by entity id. Raises StoreError."""
    with store_errors("reading alarms"):
        found = list(db[COLLECTION].find({"entity_id": {"$in": list(entity_ids)}, "open": True}))
    return {document["entity_id"]: msgspec.convert(document, Alarm) for document in found}


def by_ids(db: Store, alarm_ids: Sequence[str]) -> list[Alarm]:
    """Return those of these alarms that there are, open or resolved. Raises StoreError."""
    with store_errors("reading alarms"):
        found = list(db[COLLECTION].find({"_id": {"$in": list(alarm_ids)}}))
    return [msgspec.convert(document, Alarm) for document in found]


def standing(db: Store, alarm_ids: Sequence[str]) -> list[Alarm]:
    """Return those of these alarms that there are, without their steps, texts and infos. Raises StoreError."""
    with store_errors("reading alarms"):
        found = list(db[COLLECTION].find({"_id": {"$in": list(alarm_ids)}}, _STANDING))
    return [msgspec.convert(document, Alarm) for document in found]


def latest(db: Store, entity_ids: Sequence[str], count: int = 5) -> list[Alarm]:
    """Return the last ``count`` alarms of each entity, open or resolved, the newest first. Raises StoreError."""
    found: list[Document] = []
    with store_errors("reading alarms"):
        for entity in entity_ids:
            found += db[COLLECTION].find({"entity_id": entity}, sort=[("created", DESCENDING)], limit=count)
    return [msgspec.convert(document, Alarm) for document in found]


def due(db: Store, now: float, limit: int = 1000, but: Collection[tuple[str, float]] = ()) -> list[Alarm]:
    """Return the alarms that are to be looked at again by ``now``, as ``standing`` does, the earliest first.

    ``but`` are the id and ``wake_at`` of those to leave out; they count for the ``limit``. Raises StoreError.

    A document that is no alarm is left where it is, and named in the log: the others go on.
    """
    with store_errors("reading alarms"):
        due = db[COLLECTION].find({"wake_at": {"$gt": 0, "$lte": now}}, ["wake_at"], sort=_BY_WAKE_AT, limit=limit)
        ids = [each["_id"] for each in due if (each["_id"], each["wake_at"]) not in but]
        found = list(db[COLLECTION].find({"_id": {"$in": ids}}, _STANDING, sort=_BY_WAKE_AT)) if ids else []
    return [alarm for alarm in map(_readable, found) if alarm is not None]


_BY_WAKE_AT = [("wake_at", ASCENDING)]


def last_swings(db: Store, entity_ids: Sequence[str]) -> dict[str, Swings]:
    """Return the swings of the newest alarm of each entity, where that has any. Raises StoreError."""
    stages: list[Document] = [
        {"$match": {"entity_id": {"$in": list(entity_ids)}}},
        {"$sort": {"entity_id": DESCENDING, "created": DESCENDING}},
        {"$group": {"_id": "$entity_id", "swings": {"$first": "$swings"}}},
    ]
    with store_errors("reading alarms"):
        found = list(db[COLLECTION].aggregate(stages))
    return {each["_id"]: msgspec.convert(each["swings"], Swings) for each in found if each.get("swings")}


def coverable(
    db: Store, patterns: Sequence[Document], windows: Sequence[str] | None, fields: Collection[str]
) -> list[Document]:
    """Return open alarms that one of ``patterns`` may match, or that have the mark of one of ``windows`` (None: any).

    Each has its names, its mark and ``fields``. Raises StoreError.
    """
    choices = [narrowed(each, stored_field) for each in patterns]
    choices.append({"maintenance.window": {"$gt": ""} if windows is None else {"$in": list(windows)}})
    # ``open`` in each choice lets each take its own index.
    wanted: Document = (
        {"$or": [{"$and": [{"open": True}, each]} for each in choices]} if all(choices) else {"open": True}
    )
    shown = {*subject.NAMES, "maintenance", *(name for name in fields if name in Alarm.__struct_fields__)}
    with store_errors("reading alarms"):
        return list(db[COLLECTION].find(wanted, sorted(shown), batch_size=_MOST_AT_ONCE))


_MOST_AT_ONCE = 10_000


def for_grouping(db: Store, alarm_ids: Collection[str] | None, fields: Collection[str]) -> list[Document]:
    """Return the open ones of these alarms (None: all), with their group and ``fields``. Raises StoreError."""
    shown = {"open", "cause", "followers", *(name for name in fields if name in Alarm.__struct_fields__)}
    # By ``_id`` alone: with ``open`` the planner may go through an index of all open alarms.
    wanted = {"open": True} if alarm_ids is None else {"_id": {"$in": list(alarm_ids)}}
    with store_errors("reading alarms"):
        return [each for each in db[COLLECTION].find(wanted, sorted(shown), batch_size=_MOST_AT_ONCE) if each["open"]]


def first_followers(db: Store, alarm_id: str, most: int) -> list[Document]:
    """Return the names and the state of some open alarms that follow one. Raises StoreError."""
    shown = {"_id": False, **dict.fromkeys((*subject.ENTITY_NAMES, "state"), True)}
    with store_errors("reading alarms"):
        found = db[COLLECTION].find({"cause.alarm_id": alarm_id, "open": True}, shown, limit=most, hint="by_cause")
        return sorted(found, key=lambda each: (each["component"], each.get("resource") or ""))


def stored_field(name: str) -> str | None:
    """Return where an alarm stores a field of patterns, for ``narrowed``; None if the database cannot be asked."""
    first, *rest = name.split(".")
    is_info = first == "infos" and len(rest) == 1 and rest[0][:1] not in "$"
    return name if is_info or name in (*subject.NAMES, "entity_id", "tags", "team", "owner", "parents") else None


def perhaps_mistimed(db: Store, limit: int = 1000) -> list[Alarm]:
    """Return open alarms that something happens to by itself: the delays by which they were timed may be others now.

    Those too that an engine of the release before has changed since the migration: they are not timed at all. For
    the start of an engine, since open alarms are gone through. Raises StoreError.
    """
    untimed: Document = {"wake_at": None, "$or": _TIMED}
    with store_errors("reading alarms"):
        timed: Document = {"open": True, "$or": [{"wake_at": {"$gt": 0}}, untimed]}
        found = list(db[COLLECTION].find(timed, _STANDING).limit(limit))
    return [alarm for alarm in map(_readable, found) if alarm is not None]


def set_wake_at(db: Store) -> None:
    """Have each open alarm looked at that was stored without ``wake_at`` and that something happens to by itself.

    What is looked at too early is timed by the engine. Done again, it goes on where it ended. Raises StoreError.
    """
    with store_errors("timing alarms"):
        old: Document = {"open": True, "wake_at": {"$exists": False}, "$or": _TIMED}
        db[COLLECTION].update_many(old, [{"$set": {"wake_at": "$updated"}}])


def end_renamed(db: Store) -> None:
    """Have open alarms of tools end in a day whose alerts have other names since: their ends come under those.

    The next word of its tool keeps one whose name stayed. Done again, it goes on where it ended. Raises StoreError.
    """
    ends = time.time() + _RENAMED_END_IN
    alert = {"fingerprint": "", "state": "$state", "output": "$output", "ends": ends}
    # What is to happen before stays: the engine goes by the alerts for what comes after.
    changed = {"alerts": [alert], "wake_at": {"$ifNull": ["$wake_at", ends]}, "rev": {"$add": ["$rev", 1]}}
    old = {"open": True, "state": {"$gt": 0}, "alerts": {"$exists": False}}
    with store_errors("timing alarms"):
        db[COLLECTION].update_many(old | {"connector": {"$in": _RENAMED}}, [{"$set": changed}])


_RENAMED = ("alertmanager", "grafana", "azure")
_RENAMED_END_IN = 86_400.0
"""Seconds: Alertmanager repeats what burns each four hours, unless it is told otherwise."""


def drop_moved_indexes(db: Store) -> None:
    """Drop the indexes of earlier releases whose entries events move. Raises StoreError."""
    with store_errors("dropping an index"):
        for name in {"by_last_event", "by_state"} & set(db[COLLECTION].index_information()):
            db[COLLECTION].drop_index(name)


_TIMED: list[Document] = [{"state": 0}, {"cancel": {"$ne": None}}]
"""What an alarm was resolved by before ``wake_at`` said so."""


def _readable(document: Document) -> Alarm | None:
    try:
        return msgspec.convert(document, Alarm)
    except msgspec.ValidationError as error:
        _LOG.error("the alarm %s is skipped because it cannot be read: %s", document.get("_id"), error)
        return None


_COUNTED = ("ack", "snooze", "maintenance", "pending_until")


def standing_by_state(db: Store) -> list[Standing]:
    """Return how many alarms are open. It looks at each of them: ask seldom. Raises StoreError."""
    marks: Document = {name: {"$gt": [f"${name}", None]} for name in _COUNTED}
    kinds: Document = {"state": "$state", **marks}
    facts: Document = {"_id": kinds, "n": {"$sum": 1}, "oldest": {"$min": "$created"}}
    stages: list[Document] = [{"$match": {"open": True}}, {"$group": facts}]
    with store_errors("counting alarms"):
        rows = list(db[COLLECTION].aggregate(stages))
    return [_standing(row["_id"], int(row["n"]), float(row["oldest"])) for row in rows]


def _standing(kind: Document, count: int, oldest: float) -> Standing:
    return Standing(
        int(kind["state"]), kind["ack"], kind["snooze"], count, oldest, kind["maintenance"], kind["pending_until"]
    )


def count_unnotified(db: Store) -> list[UnnotifiedAlarms]:
    """Count the alarms marked "nobody notified" by rule and reason, the largest count first. Raises StoreError."""
    stages: list[Document] = [
        {"$match": UNNOTIFIED},
        {"$group": {"_id": {"rule": "$unnotified.rule", "reason": "$unnotified.reason"}, "count": {"$sum": 1}}},
        {"$sort": {"count": DESCENDING, "_id": ASCENDING}},
    ]
    with store_errors("counting alarms"):
        rows = list(db[COLLECTION].aggregate(stages))
    return [UnnotifiedAlarms(rule=row["_id"]["rule"], reason=row["_id"]["reason"], count=row["count"]) for row in rows]


def condition(query: AlarmQuery, folded: Collection[str] | None = None) -> Condition:
    """Return the MongoDB condition of ``query``; it only folds if given its ``causes`` as ``folded``.

    Raises InputError for a name with too many ``*``.
    """
    return condition_of(_lines(query, folded))


def _lines(query: AlarmQuery, folded: Collection[str] | None) -> Condition:
    return folding.lines(_pattern(query), folded) if query.fold and folded is not None else _pattern(query)


def _pattern(query: AlarmQuery) -> Condition:
    found = given(open=None if query.show == "all" else query.show == "open") | _wanted(query)
    return found | ({"$nor": [_wanted(each) for each in query.excluded]} if query.excluded else {})


def _wanted(query: AlarmQuery) -> Condition:
    found = query.pattern(query.search, SEARCHED) | given(status=query.status, created=window(query.since, query.until))
    marks = {"ack": query.acked, "snooze": query.snoozed, "maintenance": query.maintenance}
    for name, wanted in (marks | {"pending_until": query.pending, "assignee": query.assigned}).items():
        if wanted is not None:
            found[name] = {"$ne": None} if wanted else None
    if query.acked_by is not None:
        found["ack.author"] = named({"acked_by": query.acked_by}, literal=query.literal)["acked_by"]
    if query.cause is not None:
        found["cause.alarm_id"] = query.cause
    if query.window is not None:
        found["maintenance.window"] = like(window=query.window)["window"]
    every = [*found.get("$and", ()), *of_facts(query.team, query.owner, query.parent, query.infos)]
    for either in query.filters_or_tags:
        by_filter = [] if either.filter is None else [_wanted(either.filter)]
        every.append({"$or": [*by_filter, given(tags=either.tags)]})
    if query.assignee:
        every.append(any_of("assignee.name", query.assignee))
    if query.unhandled is not None:
        every.append(_UNHANDLED if query.unhandled else {"$nor": [_UNHANDLED]})
    if query.unnotified is not None:
        every.append(UNNOTIFIED if query.unnotified else {"$nor": [UNNOTIFIED]})
    return found | ({"$and": every} if every else {})


def meets(query: AlarmQuery, folded: Collection[str] | None = None) -> Matcher:
    """Return a function that tells of an alarm's document whether it meets ``condition``, as the database does."""
    return pattern.compile(_lines(query, folded))


def may_meet(query: AlarmQuery) -> Matcher:
    """Return a function that tells whether ``query`` may have found an alarm earlier: by what never changes of it."""
    return pattern.compile({name: wanted for name, wanted in _pattern(query).items() if name in _LASTING})


_LASTING = (*subject.NAMES, "entity_id", "created")
"""Fields of an alarm that stay as they are."""
