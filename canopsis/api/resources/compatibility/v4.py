"""The calls of Canopsis 4 that Centreon's connector makes.

It sends the same again, for ever, on any answer but 2xx: what will never be taken is refused in the body of one.
"""

from __future__ import annotations

from typing import Any

import msgspec
from flask import Response

from canopsis import __version__
from canopsis.api.handlers import event_intake
from canopsis.api.handlers.event_intake import Wish
from canopsis.api.http.arguments import Foreign
from canopsis.api.http.body import MAX_BODY, Body, object_in
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.api.resources.events import EVENTS, wish_of
from canopsis.core.events.json_body import encode, loads
from canopsis.core.events.normalise import elements_of
from canopsis.errors import InputError

resource = Resource("v4", service="v4", prefix="/api/v4")

SCALE = "canopsis4"
"""What states mean here, unless the event, the address or the key says otherwise."""

NO_WINDOWS = "maintenance windows are not stored: alarms of these entities are shown and notified as usual"


class Sent(msgspec.Struct):
    """The results for the events: ``errors`` say why some failed, each with its ``index``."""

    sent_events: list[dict[str, Any]]
    failed_events: list[dict[str, Any]]
    retry_events: list[dict[str, Any]]
    errors: list[dict[str, Any]]


@resource.post(
    "/event",
    "Send one event, or a list of them, in the Canopsis 4 format.",
    role="operator",
    subject="events",
    audited=False,
    query=Wish,
    answer=Sent,
    bare=True,
    bounded=True,
    takes_events=True,
    body=Body(EVENTS, limit=MAX_BODY),
    answers={200: "`sent_events` are safely queued; `failed_events` are permanently refused."},
)
def send(call: Call) -> Response:
    """Publish the events that are good, and name the others."""
    wish = wish_of(call)
    given = elements_of(loads(call.content.data))
    scaled = wish if wish.state_scale else msgspec.structs.replace(wish, state_scale=SCALE)
    examined = event_intake.examine(given, call.backend, scaled, call.scope)
    if examined.taken:
        event_intake.send(examined, call.backend, scaled)
    errors = [each for each in examined.results if each["status"] == "refused"]
    sent = [msgspec.Raw(encode(each.raw)) for each in examined.taken]
    failed = [msgspec.Raw(encode(given[int(str(each["index"]))])) for each in errors]
    return bare({"sent_events": sent, "failed_events": failed, "retry_events": [], "errors": errors})


class Version(msgspec.Struct):
    """The product and its version."""

    version: str


@resource.get("/app-info", "Show the version.", own=True, answer=Version, bare=True)
def info(_call: Call) -> Response:
    """Return the version of Canopsis."""
    return bare(Version(__version__))


class Listed(msgspec.Struct):
    """A page of results."""

    data: list[Any]
    meta: dict[str, int]


def _page(*names: str) -> Listed:
    """Return things of these names as a page: the connector looks for the id of the one that it is set to."""
    return Listed([{"_id": name, "name": name} for name in names], _WHOLE | {"total_count": len(names)})


_WHOLE = {"page": 1, "page_count": 1, "per_page": 10}


@resource.get("/pbehavior-types", "List the types of maintenance windows.", own=True, answer=Listed, bare=True)
def types(_call: Call) -> Response:
    """Return the type that the connector wants before it sends windows."""
    return bare(_page("Default maintenance"))


@resource.get("/pbehavior-reasons", "List the reasons of maintenance windows.", own=True, answer=Listed, bare=True)
def reasons(_call: Call) -> Response:
    """Return the reason that the connector would make else."""
    return bare(_page("Centreon_downtime"))


class Given(msgspec.Struct):
    """A window, a comment or a reason as it was sent, and why it is ignored."""

    id: str = msgspec.field(name="_id")
    name: str
    error: str


def _let_pass(call: Call) -> Response:
    """Take what is not kept: its sender repeats whatever is refused, and holds all events up behind it."""
    given = object_in(call.content)
    return bare(Given(str(given.get("_id", "")), str(given.get("name", "")), NO_WINDOWS))


_UNKEPT: dict[str, Any] = {"role": "operator", "subject": "events", "audited": False, "bounded": True, "bare": True}
_TAKEN: dict[str, Any] = _UNKEPT | {"body": Body({"type": "object"}, limit=1 << 20), "answer": Given}


@resource.post("/pbehaviors", "Accept a maintenance window and ignore it.", **_TAKEN)
def begin(call: Call) -> Response:
    """Take a window."""
    return _let_pass(call)


@resource.post("/pbehavior-comments", "Accept a comment on a maintenance window and ignore it.", **_TAKEN)
def comment(call: Call) -> Response:
    """Take a comment."""
    return _let_pass(call)


@resource.post("/pbehavior-reasons", "Accept a maintenance reason and ignore it.", **_TAKEN)
def reason(call: Call) -> Response:
    """Take a reason."""
    return _let_pass(call)


@resource.delete(
    "/pbehaviors",
    "Accept the end of a maintenance window and ignore it.",
    query=Foreign,
    answer=dict[str, Any],
    **_UNKEPT,
)
def end(_call: Call) -> Response:
    """Tell that there is no such window any more."""
    return bare({})


class Refused(msgspec.Struct):
    """A window that is not kept."""

    id: str
    status: int
    error: str


@resource.post(
    "/bulk/pbehaviors",
    "Refuse each maintenance window in a list.",
    role="operator",
    subject="events",
    audited=False,
    bounded=True,
    body=Body({"type": "array", "items": {"type": "object"}}, limit=1 << 20),
    answer=list[Refused],
    bare=True,
    answers={207: "No window is stored; the response has an error for each."},
)
def windows(call: Call) -> Response:
    """Tell of each window that it is not kept; nothing is changed."""
    given = loads(call.content.data)
    if not isinstance(given, list) or not all(isinstance(each, dict) for each in given):
        raise InputError("body", type(given).__name__, "a list of objects")
    response = bare([Refused(str(each.get("_id", each.get("name", ""))), 501, NO_WINDOWS) for each in given])
    response.status_code = 207
    return response
