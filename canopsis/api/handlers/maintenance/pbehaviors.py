"""The pbehaviors of Canopsis 4 as maintenance windows. Each function may be repeated: Centreon does that."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from hashlib import blake2b
from http import HTTPStatus
from re import fullmatch
from typing import Annotated, Any, get_args

import msgspec

from canopsis.api.handlers.maintenance import windows
from canopsis.api.handlers.maintenance.entity_patterns import FieldCondition, coverage_of
from canopsis.api.http.body import WORD, read_struct
from canopsis.api.http.call import Call
from canopsis.core.parameters import LATEST
from canopsis.core.rules.rule import demand_storable
from canopsis.core.rules.timing.maintenance_window import MOST_COMMENTS, MOST_REASON, USUAL_TYPE, WindowType
from canopsis.core.structs import prepare
from canopsis.core.text import name_of, whole
from canopsis.errors import InputError, RequestError, shorten
from canopsis.store.rules import written

Sent = Mapping[str, Any]
Work = Callable[[Call, str, Sent], None]
"""Takes the id of a window, and what was sent about it."""

TYPES = {f"Default {name}": name for name in get_args(WindowType)}
REASON = "Centreon_downtime"

_LOG = logging.getLogger(__name__)
_MOST_MESSAGE = 4096

_Seconds = Annotated[float, msgspec.Meta(ge=0, le=LATEST)]


class Pbehavior(msgspec.Struct, kw_only=True):
    """A maintenance window of Canopsis 4."""

    entity_pattern: list[list[FieldCondition]]
    tstart: _Seconds
    tstop: _Seconds | None = None
    enabled: bool = True
    type: str | None = None
    reason: str | None = None
    author: str | None = None
    rrule: str | None = None
    timezone: str | None = None
    exdates: Any = None
    exceptions: Any = None


prepare(Pbehavior)


class PbehaviorResult(msgspec.Struct, omit_defaults=True):
    """What became of a window or a comment: its HTTP ``status``, and the ``error`` if it is refused for good."""

    id: str
    status: int
    error: str = ""


def attempt(call: Call, work: Work, sent: object) -> PbehaviorResult:
    """Do ``work``; return what will never succeed as a result. Raises what may: RequestError (409), StoreError."""
    window_id = ""
    try:
        if not isinstance(sent, dict):
            raise InputError("body", sent, "a JSON object")
        window_id = _id_of(sent)
        work(call, window_id, sent)
    except (InputError, RequestError) as error:
        status = error.status if isinstance(error, RequestError) else HTTPStatus.BAD_REQUEST
        if status == HTTPStatus.CONFLICT:
            raise
        # The connector does not read the body of a 2xx.
        _LOG.warning("the pbehavior %s of %s is refused: %s", window_id, call.user, whole(str(error)))
        return PbehaviorResult(window_id, int(status), whole(str(error)))
    return PbehaviorResult(window_id, HTTPStatus.OK)


def _id_of(sent: Sent) -> str:
    """Return the id of the window that is meant. The name comes before ``_id``: a deletion has nothing else."""
    name = sent.get("pbehavior") or sent.get("name") or sent.get("_id")
    if not isinstance(name, str):
        raise InputError("name", name, "the name of the pbehavior")
    return name if fullmatch(WORD, name) else f"pbehavior-{blake2b(whole(name).encode(), digest_size=12).hexdigest()}"


def begin(call: Call, window_id: str, sent: Sent) -> None:
    """Make a window. One that exists stays as it is: a repeat must not revive one that was ended."""
    demand_storable(dict(sent), "body")
    given = read_struct(_mended(sent), Pbehavior)
    for name in ("exdates", "exceptions"):
        if getattr(given, name):
            raise InputError(name, getattr(given, name), "none; add exceptions to the window in Canopsis")
    if windows.find(windows.entitled(call, "create"), window_id) is None:
        windows.save(call, {"id": window_id, "description": _text(sent.get("name"))} | _window_of(given), 0)


def _mended(value: Any) -> Any:  # noqa: ANN401 - JSON is anything
    """Return what was sent without bytes that are not UTF-8: old Centreon databases hold Latin-1."""
    return msgspec.json.decode(whole(json.dumps(value, ensure_ascii=False)))


def _window_of(given: Pbehavior) -> dict[str, Any]:
    return coverage_of(given.entity_pattern) | {
        "start": datetime.fromtimestamp(given.tstart, UTC),
        "stop": datetime.fromtimestamp(given.tstop, UTC) if given.tstop else None,
        "enabled": given.enabled,
        "type": TYPES.get(given.type or "", USUAL_TYPE),
        "reason": _text(given.reason),
        "requested_by": name_of(given.author or ""),
        "rrule": given.rrule or "",
        "timezone": given.timezone or "UTC",
    }


def _text(value: object, most: int = MOST_REASON) -> str:
    return whole(value[:most]) if isinstance(value, str) else ""


def comment(call: Call, window_id: str, sent: Sent) -> None:
    """Add a comment. The first one also replaces the connector's standard reason, so that alarms show it."""
    found = windows.find(windows.entitled(call, "update"), window_id)
    if found is None:
        raise RequestError(404, f"there is no maintenance window {shorten(window_id)}")
    message, comments = _text(sent.get("message"), _MOST_MESSAGE), found.get("comments", [])
    if message and all(each["message"] != message for each in comments):
        added = {"author": found.get("requested_by", call.user), "message": message, "t": call.now}
        reason = {"reason": _text(message)} if found.get("reason", REASON) == REASON else {}
        windows.save(call, written(found) | reason | {"comments": [*comments, added][-MOST_COMMENTS:]}, found["rev"])


def end(call: Call, window_id: str, _sent: Sent) -> None:
    """End a window, also its later periods; that there is none is as good."""
    found = windows.find(windows.entitled(call, "update"), window_id)
    if found is not None:
        windows.withdraw(call, found, for_good=True)


def begin_or_end(call: Call, window_id: str, sent: Sent) -> None:
    """Make a window, or end one of which only the name is sent: some releases of the connector POST their deletions."""
    (end if sent.keys() == {"name"} else begin)(call, window_id, sent)
