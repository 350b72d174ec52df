"""The calls of Canopsis 4 that Centreon's connector makes.

It sends the same again, for ever, on any answer but 2xx: what will never be taken is refused in the body of one.
"""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis import __version__
from canopsis.api.handlers import event_intake
from canopsis.api.handlers.event_intake import Wish
from canopsis.api.handlers.maintenance import pbehaviors
from canopsis.api.handlers.maintenance.pbehaviors import PbehaviorResult
from canopsis.api.http.arguments import Foreign
from canopsis.api.http.body import MAX_BODY, Body
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.api.resources.events import EVENTS, wish_of
from canopsis.core.events.json_body import encode, loads
from canopsis.core.events.normalise import elements_of
from canopsis.core.parameters import text
from canopsis.core.text import whole
from canopsis.errors import InputError

resource = Resource("v4", service="v4", prefix="/api/v4")

SCALE = "canopsis4"
"""What states mean here, unless the event, the address or the key says otherwise."""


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
    examined = event_intake.examine(given, call.backend, scaled, event_intake.sender_of(call))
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
    """Return the types; the connector wants its own before it sends windows."""
    return bare(_page(*pbehaviors.TYPES))


@resource.get("/pbehavior-reasons", "List the reasons of maintenance windows.", own=True, answer=Listed, bare=True)
def reasons(_call: Call) -> Response:
    """Return the reason that the connector would make else."""
    return bare(_page(pbehaviors.REASON))


class Given(msgspec.Struct, omit_defaults=True):
    """The id of a window or a reason. With an ``error``, it is refused for good."""

    id: str = msgspec.field(name="_id")
    error: str = ""


# Any key that sends events gets in: a 403 would hold them all up. Each window is checked for its own right.
_SENDER: dict[str, Any] = {"role": "operator", "subject": "events", "verb": "create", "bounded": True, "bare": True}
_RETRY = {409: "Another request changed the window at the same time: retry."}
_ONE: dict[str, Any] = _SENDER | {"answer": Given, "answers": _RETRY | {200: "Done, unless there is an `error`."}}
_OBJECT = Body({"type": "object"}, limit=1 << 20)
_SEVERAL: dict[str, Any] = _SENDER | {
    "body": Body({"type": "array", "items": {"type": "object"}}, limit=MAX_BODY),
    "answer": list[PbehaviorResult],
    "answers": _RETRY | {207: "The response has a `status` for each window, and an `error` for a refused one."},
}


def _sent(call: Call) -> object:
    """Return the body; one that is not JSON as it came, to be refused like any other that is no object."""
    try:
        return loads(call.content.data)
    except InputError:
        return call.content.data


def _one(call: Call, work: pbehaviors.Work, sent: object) -> Response:
    result = pbehaviors.attempt(call, work, sent)
    return bare(Given(result.id, result.error))


def _each(call: Call, work: pbehaviors.Work) -> Response:
    sent = _sent(call)
    response = bare([pbehaviors.attempt(call, work, each) for each in (sent if isinstance(sent, list) else [sent])])
    response.status_code = 207
    return response


@resource.post("/pbehaviors", "Create a maintenance window, unless it exists.", body=_OBJECT, **_ONE)
def begin(call: Call) -> Response:
    """Make a window."""
    return _one(call, pbehaviors.begin, _sent(call))


@resource.post("/pbehavior-comments", "Add a comment to a maintenance window.", body=_OBJECT, **_ONE)
def comment(call: Call) -> Response:
    """Add a comment."""
    return _one(call, pbehaviors.comment, _sent(call))


@resource.post("/pbehavior-reasons", "Accept a reason: its name is its id.", body=_OBJECT, audited=False, **_ONE)
def reason(call: Call) -> Response:
    """Return the id of a reason. Nothing is stored: the reason of a window is free text."""
    sent = _sent(call)
    return bare(Given(whole(str(sent.get("name", ""))) if isinstance(sent, dict) else ""))


class Named(Foreign, frozen=True):
    """Which window."""

    name: Annotated[str | None, text("The name of the pbehavior.")] = None


@resource.delete("/pbehaviors", "End a maintenance window.", query=Named, **_ONE)
def end(call: Call) -> Response:
    """End a window."""
    return _one(call, pbehaviors.end, {"name": call.query.name})


@resource.post("/bulk/pbehaviors", "Create maintenance windows; an item with only a name ends one.", **_SEVERAL)
def begin_all(call: Call) -> Response:
    """Make or end each window."""
    return _each(call, pbehaviors.begin_or_end)


@resource.delete("/bulk/pbehaviors", "End maintenance windows.", **_SEVERAL)
def end_all(call: Call) -> Response:
    """End each window."""
    return _each(call, pbehaviors.end)
