"""Stores each replay for a day, so that any web server can report its progress and result. All raise StoreError.

``{_id, author, created, alive, status, alarms_done, alarms_total, reached}``, and then ``error``, or ``result`` with
``problems`` as compressed JSON. ``alive`` is when its process last reported. Times are those of the host's own clock.
"""

from compression import zstd
from datetime import UTC, datetime, timedelta
from typing import Annotated, Literal

import msgspec
from msgspec import Meta
from pymongo import ASCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from canopsis.core.replay.report import ReplayProblem, ReplayResult
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "replays"

KEPT = 86_400
_RUNNING: Document = {"status": "running"}

INDEXES = (
    IndexModel([("created", ASCENDING)], name="expiry", expireAfterSeconds=KEPT),
    IndexModel([("status", ASCENDING)], name="one_running", unique=True, partialFilterExpression=_RUNNING),
)

MAX_SILENCE = timedelta(minutes=2)
STOPPED = "The replay has stopped, for example because its web server was restarted. Start it again."


class ReplayProgress(msgspec.Struct, kw_only=True):
    alarms_done: int = 0
    alarms_total: Annotated[int, Meta(description="0 until they are counted.")] = 0
    reached: Annotated[float, Meta(description="The past time that the replay has come to.")] = 0.0


class Replay(ReplayProgress, kw_only=True):
    """A replay of the past under a draft configuration."""

    id: str
    author: str
    status: Literal["running", "done", "failed"] = "running"
    error: Annotated[str, Meta(description="Why it has failed.")] = ""
    result: Annotated[ReplayResult | None, Meta(description="Set once it is done.")] = None


def start(db: Store, replay: Replay) -> Replay | None:
    """Store a new replay. If another one is running, return that instead."""
    now = datetime.now(UTC)
    document = {"_id": replay.id, "author": replay.author, "created": now, "alive": now} | _RUNNING
    with store_errors("starting a replay"):
        _fail_silent(db)
        while True:
            try:
                db[COLLECTION].insert_one(document)
            except DuplicateKeyError:
                if other := db[COLLECTION].find_one(_RUNNING):
                    return _decode(other)
            else:
                return None


def _fail_silent(db: Store) -> None:
    silent = _RUNNING | {"alive": {"$lt": datetime.now(UTC) - MAX_SILENCE}}
    db[COLLECTION].update_many(silent, {"$set": {"status": "failed", "error": STOPPED}})


def get(db: Store, replay_id: str) -> Replay | None:
    with store_errors("reading a replay"):
        _fail_silent(db)
        document = db[COLLECTION].find_one({"_id": replay_id}, {"problems": False})
    return None if document is None else _decode(document)


def _decode(document: Document) -> Replay:
    return msgspec.convert(document | {"id": document["_id"]}, Replay)


def read_problems(db: Store, replay_id: str) -> list[ReplayProblem]:
    with store_errors("reading a replay"):
        document = db[COLLECTION].find_one({"_id": replay_id}, ["problems"]) or {}
    if "problems" not in document:
        return []
    return msgspec.json.decode(zstd.decompress(document["problems"]), type=list[ReplayProblem])


def report_progress(db: Store, replay_id: str, progress: ReplayProgress) -> bool:
    """Return False if the replay is not wanted any more."""
    return _update(db, replay_id, msgspec.to_builtins(progress) | {"alive": datetime.now(UTC)})


def keep_alive(db: Store, replay_id: str) -> bool:
    """Return False if the replay is not wanted any more."""
    return _update(db, replay_id, {"alive": datetime.now(UTC)})


def finish(db: Store, replay_id: str, result: ReplayResult, problems: list[ReplayProblem]) -> None:
    encoded = zstd.compress(msgspec.json.encode(problems))
    _update(db, replay_id, {"status": "done", "result": msgspec.to_builtins(result), "problems": encoded})


def fail(db: Store, replay_id: str, error: str) -> None:
    _update(db, replay_id, {"status": "failed", "error": error})


def _update(db: Store, replay_id: str, fields: Document) -> bool:
    with store_errors("writing a replay"):
        return bool(db[COLLECTION].update_one({"_id": replay_id} | _RUNNING, {"$set": fields}).matched_count)


def delete(db: Store, replay_id: str) -> bool:
    with store_errors("deleting a replay"):
        return bool(db[COLLECTION].delete_one({"_id": replay_id}).deleted_count)
