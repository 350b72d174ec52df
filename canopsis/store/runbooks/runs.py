"""Stores runs. Every change compares the revision, so two processes never make the same transition."""

import re
from collections.abc import Callable, Collection
from typing import Annotated

import msgspec
from pymongo import IndexModel
from pymongo.errors import DuplicateKeyError

from canopsis.core.parameters import choice, text, words
from canopsis.core.runbooks.guards import DAY, STARTS_PERIOD
from canopsis.core.runbooks.run import ACTIVE_STATES, AUTOMATIC, RUN_STATES, Run
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, decode_each, skip_nothing
from canopsis.store.mongo.operations import Document, Operation, Update
from canopsis.store.mongo.query import Listing, Page, Query, build_filter, date_of, fetch, search

COLLECTION = "runs"

KEPT = 400 * DAY
KEPT_UNLAUNCHED = 30 * DAY
"""Seconds to keep an automatic run that launched nothing. A storm leaves one for each alarm."""

INDEXES = (
    IndexModel(["alarm_id"], name="by_alarm"),
    IndexModel(["state"], name="by_state"),
    IndexModel(["created", "_id"], name="by_time"),
    IndexModel(["host", "ended_at"], name="by_host"),
    IndexModel(["runbook", "ended_at"], name="by_runbook"),
    IndexModel(["unreported.t"], name="unreported", sparse=True),
    IndexModel(["expires"], name="expiry", expireAfterSeconds=0),
)

_LIST = Listing(
    COLLECTION,
    {"created": "created"},
    "-created",
    without=("steps.output", "expires"),
    entity="entity_id",
    host="host",
)


class RunQuery(Query, frozen=True):
    """Filters for the list of runs."""

    LIST = _LIST

    alarm_id: Annotated[str | None, text("Only the runs for this alarm.")] = None
    runbook: Annotated[str | None, text("Only the runs of this runbook.")] = None
    host: Annotated[str | None, text("Only this host.")] = None
    state: Annotated[str | None, choice("Only the runs in this state.", RUN_STATES)] = None
    search: Annotated[str, words("Words to find in the name of the runbook, the host or the service.")] = ""


def listing(db: Store, query: RunQuery) -> Page:
    """Return a page of runs without their output, newest first. Raises InputError, StoreError."""
    condition = build_filter(alarm_id=query.alarm_id, runbook=query.runbook, host=query.host, state=query.state)
    condition |= search(query.search, ("name", "runbook", "entity_id"), id_field="entity_id")
    return fetch(db, _LIST, condition, query.paging)


def get(db: Store, run_id: str) -> Run | None:
    return next(iter(_find(db, {"_id": run_id})), None)


def of_alarms(db: Store, alarm_ids: Collection[str]) -> list[Run]:
    """Return the runs for these alarms, oldest first. Raises StoreError."""
    return _find(db, {"alarm_id": {"$in": list(alarm_ids)}})


def find_automatic(db: Store, alarm_ids: Collection[str], attempt: Attempt = skip_nothing) -> list[Run]:
    return _find(db, {"alarm_id": {"$in": list(alarm_ids)}, "number": AUTOMATIC}, attempt)


def find_active(db: Store, attempt: Attempt = skip_nothing) -> list[Run]:
    """Return the runs whose job waits or runs, oldest first. Raises StoreError."""
    return _find(db, {"state": {"$in": ACTIVE_STATES}}, attempt)


def find_unreported(db: Store, attempt: Attempt = skip_nothing) -> list[Run]:
    """Return the runs that have notes for the history of their alarm. Raises StoreError."""
    return _find(db, {"unreported.t": {"$gte": 0}}, attempt)


def find_related(db: Store, run: Run, now: float) -> list[Run]:
    """Return the started runs that count towards the limits on an automatic run. Raises StoreError."""
    # A search that ignores case could not use the index.
    spellings = {run.host, run.host.lower(), run.host.upper()}
    short_names = [name.partition(".")[0] for name in spellings]
    full_names = [re.compile(rf"^{re.escape(name)}\.") for name in spellings]
    related = [
        {"alarm_id": run.alarm_id},
        {"host": {"$in": [*spellings, *short_names, *full_names]}, "ended_at": {"$not": {"$lt": now - DAY}}},
        {"runbook": run.runbook, "ended_at": {"$not": {"$lt": now - STARTS_PERIOD}}},
    ]
    return _find(db, {"$or": related, "$nor": [{"launched_at": None, "state": {"$ne": "dry_run"}}]})


def insert(db: Store, run: Run) -> bool:
    """Store a new run. Return False if it exists already. Raises StoreError."""
    with store_errors("storing a run"):
        try:
            db[COLLECTION].insert_one(_to_document(run))
        except DuplicateKeyError:
            return False
    return True


def update(db: Store, run_id: str, transition: Callable[[Run], bool]) -> Run | None:
    """Apply a transition atomically. Return the stored run, or None if it is missing or the transition returns False.

    After a concurrent change, the transition is called again with the newer run. Raises StoreError.
    """
    while (run := get(db, run_id)) is not None and transition(run):
        if save(db, run):
            return run
    return None


def save(db: Store, run: Run) -> bool:
    """Store a changed run. Return False if somebody else has changed it since it was read. Raises StoreError."""
    unchanged = {"_id": run.id, "rev": run.rev}
    run.rev += 1
    with store_errors("storing a run"):
        return bool(db[COLLECTION].replace_one(unchanged, _to_document(run)).matched_count)


def reported_update(run: Run) -> Operation:
    """Return the write that removes these notes of a run, once they are in the history of its alarm."""
    return Update(
        {"_id": run.id}, {"$pullAll": {"unreported": msgspec.to_builtins(run.unreported)}, "$inc": {"rev": 1}}
    )


def saved_page_update(run_ids: Collection[str]) -> Operation:
    unmarked = {"_id": {"$in": list(run_ids)}, "saved_page": {"$ne": True}}
    return Update(unmarked, {"$set": {"saved_page": True}, "$inc": {"rev": 1}})


def automatic_results(db: Store, alarm_ids: Collection[str]) -> dict[str, Document]:
    """Return the result of the launched automatic run of each alarm that had one. Raises StoreError."""
    launched = {"alarm_id": {"$in": list(alarm_ids)}, "number": AUTOMATIC, "launched_at": {"$ne": None}}
    with store_errors("reading runs"):
        return {
            document["alarm_id"]: document
            for document in db[COLLECTION].find(launched, ["alarm_id", "state", "saved_page"])
        }


def _find(db: Store, condition: Document, attempt: Attempt = skip_nothing) -> list[Run]:
    with store_errors("reading runs"):
        documents = list(db[COLLECTION].find(condition))
    runs = decode_each("run", documents, lambda document: msgspec.convert(document, Run), attempt)
    return sorted(runs.values(), key=lambda run: (run.created, run.id))


def _to_document(run: Run) -> Document:
    kept = KEPT_UNLAUNCHED if run.is_automatic and run.launched_at is None else KEPT
    document: Document = msgspec.to_builtins(run)
    return document | {"expires": date_of(max(run.created, run.step.due_at) + kept)}
