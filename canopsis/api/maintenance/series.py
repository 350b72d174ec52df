"""Changes or deletes a part of a repeating maintenance window: one period, or that period and all later ones."""

from typing import Annotated, Any

import msgspec
from flask import Response, request
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.http.etags import check_preconditions
from canopsis.api.http.responses import many
from canopsis.api.maintenance import windows
from canopsis.api.maintenance.windows import WINDOWS
from canopsis.core.alarms.change import display_name
from canopsis.core.maintenance.series import split_series
from canopsis.core.rules.rule import Time
from canopsis.core.schedules.schedule import derived_id
from canopsis.errors import InputError, RequestError
from canopsis.store.mongo.operations import Document


class WindowSplit(msgspec.Struct, forbid_unknown_fields=True):
    """The periods to take out of a repeating window, and the window that replaces them."""

    start: Annotated[Time, Meta(description="When the period begins.")]
    with_later: Annotated[bool, Meta(description="Also take out all later periods.")] = False
    replacement: Annotated[
        dict[str, Any] | None, Meta(description="A complete window without an id. If omitted, the periods are deleted.")
    ] = None


def split(call: Call) -> Response:
    """Return the replacement, if any, and then what is left of the series."""
    sent: WindowSplit = call.body
    stored = WINDOWS.thing.find(call)
    check_preconditions(request, stored)
    if "unusable" in stored:
        raise RequestError(409, f"This release cannot use the window {stored['id']}. Edit all of it, or delete it.")
    series = windows.fields_to_copy(stored)
    result = split_series(series, sent.start, with_later=sent.with_later)

    replacement = sent.replacement
    if replacement is not None and replacement.get("rrule") and not sent.with_later:
        problem, advice = "a single period cannot repeat", "Remove it, or set with_later"
        raise InputError("replacement.rrule", replacement["rrule"], "no rule", problem=problem, advice=advice)
    if replacement is not None and replacement.get("rrule") == series["rrule"]:
        replacement = replacement | {"rrule": result.later_rrule}

    if result.remainder is None:
        return many(_replace_series(call, stored, replacement))
    if replacement is None:
        return many([windows.save(call, result.remainder, stored["rev"])])

    new_id = derived_id(stored["id"], f"-{display_name(call.backend.new_id()).lower()}")
    inherited = {name: series[name] for name in ("requested_by", "comments") if name in series}
    windows.validate_window(call, result.remainder, stored)
    # The new window is saved first, so that a running period is covered throughout.
    new = windows.save(call, inherited | replacement | {"id": new_id}, 0)
    try:
        remainder = windows.save(call, result.remainder, stored["rev"])
    except RequestError:
        call.ask(WINDOWS.delete, new_id, None)
        raise
    call.changes.update(before=[stored], after=[new, remainder])
    return many([new, remainder])


def _replace_series(call: Call, stored: Document, replacement: dict[str, Any] | None) -> list[Document]:
    if replacement is not None:
        return [windows.save(call, replacement | {"id": stored["id"]}, stored["rev"])]
    WINDOWS.check(windows.authorize_call(call, "delete"), None, stored)
    if not call.ask(WINDOWS.delete, stored["id"], stored["rev"]):
        raise RequestError(409, "another request changed the maintenance window at the same time: retry")
    call.changes["before"] = stored
    return []
