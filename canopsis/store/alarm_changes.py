"""Follows changes of alarms through a change stream: majority-committed, and without gaps.

A *position* says up to where changes are known. It is the resume token of the change stream, a text in hex: positions
are in the order of the changes, and the same on all hosts.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from bson import Timestamp
from pymongo.change_stream import ChangeStream
from pymongo.client_session import ClientSession
from pymongo.errors import OperationFailure

from canopsis.store import alarms
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

TOGETHER = 0.25
"""Seconds whose changes are told together."""

MOST = 500
"""Changes that are told together."""

_WAIT_MS = 100
"""Milliseconds that the database waits for a change before it says that there is none."""

_FORGOTTEN = frozenset({280, 286})
"""Codes of a database that does not know any more what followed a position."""

_TIME = "82{:08X}"
"""What the positions of a second begin with: the time, in seconds since the epoch."""

_POSITION = re.compile(r"82[0-9A-F]{8,2000}")


@dataclass(frozen=True, slots=True)
class News:
    """Alarms that changed up to ``position``, by id, as a list shows them now; None for one that was deleted."""

    position: str
    alarms: Mapping[str, Document | None]


def is_position(text: str) -> bool:
    """Tell whether ``text`` may be a position."""
    return _POSITION.fullmatch(text) is not None


def before(db: Store, seconds: float) -> str:
    """Return the position of ``seconds`` before the last write of the database. Raises StoreError."""
    with store_errors("asking the database for its time"):
        now: Timestamp = db.command("ping")["operationTime"]
    return _TIME.format(now.time - int(seconds))


def follow(db: Store, position: str, see: Callable[[News], object]) -> None:
    """Tell ``see`` of the changes after ``position``, several times a second, also that there were none.

    Returns when the database does not know what comes next: it forgot, or the collection was replaced.
    Raises StoreError.
    """
    with store_errors("following alarms"), db.client.start_session(causal_consistency=True) as session:
        try:
            with _watched(db, position, session) as stream:
                while stream.alive:
                    position, changed = _next(stream, position)
                    see(News(position, _now(db, changed, session)))
        except OperationFailure as error:
            if error.code not in _FORGOTTEN:
                raise


def _watched(db: Store, position: str, session: ClientSession) -> ChangeStream[Document]:
    begin: dict[str, Any] = {"resume_after": {"_data": position}}
    if len(position) == len(_TIME.format(0)):
        begin = {"start_at_operation_time": Timestamp(int(position[2:], 16), 1)}
    pipeline = [{"$project": {"documentKey": 1}}]
    return db[alarms.COLLECTION].watch(pipeline, max_await_time_ms=_WAIT_MS, session=session, **begin)


def _next(stream: ChangeStream[Document], position: str) -> tuple[str, Sequence[str]]:
    """Return what changed after ``position``, and up to where that goes.

    It takes ``TOGETHER`` seconds, or less when something changed and nothing follows at once.
    """
    end = time.monotonic() + TOGETHER
    changed: dict[str, None] = {}
    while stream.alive and len(changed) < MOST and time.monotonic() < end:
        change = stream.try_next()
        if change is None and changed:
            break
        if change is not None and "documentKey" in change:
            changed[change["documentKey"]["_id"]] = None
    token = stream.resume_token
    return (str(token["_data"]) if token else position), list(changed)


def _now(db: Store, changed: Sequence[str], session: ClientSession) -> dict[str, Document | None]:
    """Return these alarms as they are now.

    In the session of the stream: another member that answers now waits until it has what the stream told.
    """
    found = alarms.listed(db, changed, session) if changed else {}
    return {each: found.get(each) for each in changed}
