"""Routes for maintenance windows: saving, previewing, ending and commenting, their periods, and calendar files."""

from dataclasses import replace
from typing import Annotated, Any

import msgspec
from flask import Response, request

from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import with_optional_id
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.etags import respond_with_etag
from canopsis.api.http.paging import After, take_page
from canopsis.api.http.responses import CALENDAR, page_of
from canopsis.api.maintenance import calendars, series, windows
from canopsis.api.maintenance.preview import WindowPreview, preview
from canopsis.api.maintenance.windows import SERVICE, WINDOWS
from canopsis.api.rules.crud import MAX_RULE_BYTES
from canopsis.core.maintenance import periods
from canopsis.core.maintenance.maintenance_window import DEFAULT_TYPE, MAX_COMMENTS, WindowType
from canopsis.core.parameters import LATEST, integer, moment
from canopsis.errors import InputError
from canopsis.store.maintenance.windows import find_overlapping
from canopsis.store.rules import without_metadata

resource = Resource("maintenance_windows", service=SERVICE)

MAX_PERIODS = 10_000

_WEEK = 7 * 86_400
_WINDOW_PATH = f"{WINDOWS.path}/<{WINDOWS.thing.segment}>"
_UPDATE_OPTIONS: dict[str, Any] = {
    "role": WINDOWS.role,
    "verb": "update",
    "bounded": True,
    "segments": WINDOWS.thing.segments,
    "answer": WINDOWS.answer,
}
_RESPONSES = {200: "Done.", 404: WINDOWS.thing.none}


class WindowComment(msgspec.Struct, forbid_unknown_fields=True):
    """A comment to add to a maintenance window."""

    message: Annotated[str, msgspec.Meta(description="The text of the note.", min_length=1, max_length=4096)]


class PeriodQuery(msgspec.Struct, frozen=True):
    """Selects the time range and the maximum number of maintenance periods to list."""

    since: Annotated[float | None, moment("Periods that end after this time; default: now.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Periods that begin before this time; default: a week later.")] = (
        msgspec.field(name="to", default=None)
    )
    limit: Annotated[int, integer("Maximum number of periods; `exact` is false if there are more.", 1, MAX_PERIODS)] = (
        2000
    )
    after: After = 0


class WindowPeriod(msgspec.Struct):
    """One period of a maintenance window, in seconds since the epoch. ``stop`` is null if it has no end."""

    window: str
    type: WindowType
    reason: str
    description: str
    start: float
    stop: float | None


WINDOWS.declare(resource)

resource.post(
    f"{WINDOWS.path}/preview",
    "Show what a maintenance window would cover, and when; nothing is changed.",
    verb="read",
    audited=False,
    bounded=True,
    body=replace(body_of(with_optional_id(WINDOWS.kind)), limit=MAX_RULE_BYTES),
    answer=WindowPreview,
)(preview)


@resource.post(
    f"{_WINDOW_PATH}/comments",
    "Add a comment to a maintenance window.",
    body=body_of(WindowComment),
    answers=_RESPONSES | {409: "Another request changed it at the same time: retry."},
    **_UPDATE_OPTIONS,
)
def comment(call: Call) -> Response:
    """Add a comment to a maintenance window. At the limit, the oldest comment is dropped."""
    window = WINDOWS.thing.find(call)
    if not call.body.message.strip():
        raise InputError.missing("message", call.body.message, "the text of the comment")
    comments = [*window.get("comments", ()), {"author": call.user, "message": call.body.message, "t": call.now}]
    return respond_with_etag(
        request, windows.save(call, without_metadata(window) | {"comments": comments[-MAX_COMMENTS:]}, window["rev"])
    )


@resource.post(
    f"{_WINDOW_PATH}/end",
    "End the running period of a maintenance window now.",
    answers=_RESPONSES | {409: "No period is running, or another request changed the window at the same time."},
    **_UPDATE_OPTIONS,
)
def end(call: Call) -> Response:
    return respond_with_etag(request, windows.end(call, WINDOWS.thing.find(call)))


resource.post(
    f"{_WINDOW_PATH}/split",
    "Replace or delete one period of a repeating maintenance window, or that period and all later ones.",
    body=body_of(series.WindowSplit, limit=MAX_RULE_BYTES),
    answers={
        200: "`data` has the replacement, and then what is left of the series.",
        404: WINDOWS.thing.none,
        409: "Another request changed it at the same time: retry.",
        412: "The `If-Match` condition failed; nothing is written.",
    },
    **_UPDATE_OPTIONS,
)(series.split)


@resource.get(
    "/maintenance-periods",
    "List the periods of all maintenance windows in a time range, the earliest first.",
    query=PeriodQuery,
    bounded=True,
    answer=WindowPeriod,
)
def list_periods(call: Call) -> Response:
    query: PeriodQuery = call.query
    since = call.now if query.since is None else query.since
    until = min(since + _WEEK, LATEST) if query.until is None else query.until
    if until < since:
        problem = "{value} is earlier than 'from'"
        raise InputError("to", until, "a time after from", problem=problem, advice="Choose a later time")
    overlapping = sorted(call.ask(find_overlapping, since, until, call.scope), key=lambda window: window["id"])
    page, listed = take_page(periods.between(overlapping, since, until), after=query.after, limit=query.limit)
    return page_of(page, [_period(periods.span_of(period), window) for period, window in listed])


resource.get(
    "/maintenance-calendar",
    "Export the maintenance windows that have not ended as an iCalendar file.",
    query=calendars.WindowExportQuery,
    bounded=True,
    answer=str,
    media=CALENDAR,
    answers={404: WINDOWS.thing.none},
)(calendars.export)

resource.post(
    "/maintenance-calendar",
    "Create or replace maintenance windows from the events of an iCalendar file.",
    role=WINDOWS.role,
    bounded=True,
    body=body_of(calendars.CalendarImport, limit=MAX_RULE_BYTES),
    answer=calendars.ImportedWindow,
    answers={200: "No event is refused.", 207: "Some events are refused, as `data` says; the others are stored."},
)(calendars.import_windows)


def _period(span: periods.Span, window: periods.Window) -> WindowPeriod:
    reason, description = (window.get(name, "") for name in ("reason", "description"))
    return WindowPeriod(window["id"], window.get("type", DEFAULT_TYPE), reason, description, span.start, span.stop)
