"""The Canopsis 4 endpoints that Centreon's connector uses.

The connector retries forever on any status but 2xx, so permanent errors are reported in the body of a 2xx response.
"""

from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis import __version__
from canopsis.api.compatibility import pbehaviors
from canopsis.api.compatibility.pbehaviors import PbehaviorResult
from canopsis.api.events import intake as event_intake
from canopsis.api.events.intake import IntakeOptions
from canopsis.api.events.routes import EVENTS, intake_options_of
from canopsis.api.http.arguments import ThirdPartyQuery
from canopsis.api.http.body import MAX_BODY, Body
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.core.decoding.normalise import elements_of
from canopsis.core.events.json_body import encode, loads
from canopsis.core.parameters import text
from canopsis.core.text import replace_surrogates
from canopsis.errors import InputError

resource = Resource("v4", service="v4", prefix="/api/v4")

DEFAULT_STATE_SCALE = "canopsis4"
"""The default scale of state numbers on these routes. The event, the query string or the API key can override it."""


class SendEventsResult(msgspec.Struct):
    """The results for the submitted events. ``errors`` gives the ``index`` and the reason of each failed event."""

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
    query=IntakeOptions,
    answer=SendEventsResult,
    bare=True,
    bounded=True,
    takes_events=True,
    body=Body(EVENTS, limit=MAX_BODY),
    answers={200: "`sent_events` are safely queued; `failed_events` are permanently refused."},
)
def send(call: Call) -> Response:
    options = intake_options_of(call)
    given = elements_of(loads(call.content.data))
    scaled = options if options.state_scale else msgspec.structs.replace(options, state_scale=DEFAULT_STATE_SCALE)
    validated = event_intake.validate_events(given, call.backend, scaled, event_intake.sender_of(call))
    if validated.taken:
        event_intake.accept(validated, call, scaled)
    errors = [result for result in validated.results if result["status"] == "refused"]
    sent = [msgspec.Raw(accepted.encoded) for accepted in validated.taken]
    failed = [msgspec.Raw(encode(given[int(str(error["index"]))])) for error in errors]
    return bare({"sent_events": sent, "failed_events": failed, "retry_events": [], "errors": errors})


class AppInfo(msgspec.Struct):
    """The version of Canopsis."""

    version: str


@resource.get("/app-info", "Show the version.", own=True, answer=AppInfo, bare=True)
def info(_call: Call) -> Response:
    return bare(AppInfo(__version__))


class ResultPage(msgspec.Struct):
    """A page of results."""

    data: list[Any]
    meta: dict[str, int]


def _page(*names: str) -> ResultPage:
    """Return a Canopsis 4 result page with one item per name. Each name also serves as the item's id."""
    return ResultPage([{"_id": name, "name": name} for name in names], _SINGLE_PAGE | {"total_count": len(names)})


_SINGLE_PAGE = {"page": 1, "page_count": 1, "per_page": 10}


@resource.get("/pbehavior-types", "List the types of maintenance windows.", own=True, answer=ResultPage, bare=True)
def types(_call: Call) -> Response:
    """List the window types. Centreon's connector looks up its configured type before it sends any window."""
    return bare(_page(*pbehaviors.TYPES))


@resource.get("/pbehavior-reasons", "List the reasons of maintenance windows.", own=True, answer=ResultPage, bare=True)
def reasons(_call: Call) -> Response:
    """List the default maintenance reason of Centreon's connector, so that the connector does not try to create it."""
    return bare(_page(pbehaviors.REASON))


class IdResult(msgspec.Struct, omit_defaults=True):
    """The id of a maintenance window or a reason. If ``error`` is set, the request is permanently rejected."""

    id: str = msgspec.field(name="_id")
    error: str = ""


# Admit any key that may send events, as a 403 would block the connector's queue. Each window is authorized later.
_SENDER: dict[str, Any] = {"role": "operator", "subject": "events", "verb": "create", "bounded": True, "bare": True}
_RETRY = {409: "Another request changed the window at the same time: retry."}
_SINGLE: dict[str, Any] = _SENDER | {"answer": IdResult, "answers": _RETRY | {200: "Done, unless there is an `error`."}}
_OBJECT = Body({"type": "object"}, limit=1 << 20)
_BULK: dict[str, Any] = _SENDER | {
    "body": Body({"type": "array", "items": {"type": "object"}}, limit=MAX_BODY),
    "answer": list[PbehaviorResult],
    "answers": _RETRY | {207: "The response has a `status` for each window, and an `error` for a refused one."},
}


def _parse_body(call: Call) -> object:
    """Parse the JSON body. Invalid JSON is returned as bytes, and is later rejected like any other non-object."""
    try:
        return loads(call.content.data)
    except InputError:
        return call.content.data


def _run_one(call: Call, operation: pbehaviors.PbehaviorOperation, sent: object) -> Response:
    result = pbehaviors.attempt(call, operation, sent)
    return bare(IdResult(result.id, result.error))


def _run_each(call: Call, operation: pbehaviors.PbehaviorOperation) -> Response:
    sent = _parse_body(call)
    items = sent if isinstance(sent, list) else [sent]
    response = bare([pbehaviors.attempt(call, operation, item) for item in items])
    response.status_code = 207
    return response


@resource.post("/pbehaviors", "Create a maintenance window, unless it exists.", body=_OBJECT, **_SINGLE)
def begin(call: Call) -> Response:
    return _run_one(call, pbehaviors.begin, _parse_body(call))


@resource.post("/pbehavior-comments", "Add a comment to a maintenance window.", body=_OBJECT, **_SINGLE)
def comment(call: Call) -> Response:
    return _run_one(call, pbehaviors.comment, _parse_body(call))


@resource.post("/pbehavior-reasons", "Accept a reason: its name is its id.", body=_OBJECT, audited=False, **_SINGLE)
def reason(call: Call) -> Response:
    """Handle a Canopsis 4 request to create a maintenance reason, by returning the submitted name as its id.

    Nothing is stored, because a maintenance window's reason is free text here.
    """
    sent = _parse_body(call)
    return bare(IdResult(replace_surrogates(str(sent.get("name", ""))) if isinstance(sent, dict) else ""))


class PbehaviorQuery(ThirdPartyQuery, frozen=True):
    """Selects the maintenance window to end."""

    name: Annotated[str | None, text("The name of the pbehavior.")] = None


@resource.delete("/pbehaviors", "End a maintenance window.", query=PbehaviorQuery, **_SINGLE)
def end(call: Call) -> Response:
    return _run_one(call, pbehaviors.end, {"name": call.query.name})


@resource.post("/bulk/pbehaviors", "Create maintenance windows; an item with only a name ends one.", **_BULK)
def begin_all(call: Call) -> Response:
    return _run_each(call, pbehaviors.begin_or_end)


@resource.delete("/bulk/pbehaviors", "End maintenance windows.", **_BULK)
def end_all(call: Call) -> Response:
    return _run_each(call, pbehaviors.end)
