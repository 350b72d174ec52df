"""Alertmanager's calls on silences. A silence is a maintenance window.

A user who may act on alarms but may not save that window snoozes the matching open alarms instead.
"""

from __future__ import annotations

from collections.abc import Sequence
from http import HTTPStatus
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.handlers.alarm_actions import signed
from canopsis.api.handlers.label_matchers import Matcher, burning, read
from canopsis.api.handlers.maintenance import snoozes, windows
from canopsis.api.handlers.maintenance.silence_windows import (
    Silence,
    WantedSilence,
    matchers_of,
    silence_of,
    window_of,
)
from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.core.events.timestamps import moment_of
from canopsis.core.parameters import LATEST, repeated
from canopsis.core.rules.rule import document_of
from canopsis.errors import InputError, RequestError
from canopsis.store.maintenance.windows import current
from canopsis.store.mongo.operations import Document
from canopsis.store.rules import written

LISTED_FOR = 5 * 86_400
"""Seconds for which an expired silence is listed, as Alertmanager does."""

_SKEW = 5.0
"""Seconds that the clock of a client may be ahead when it means now."""

_ANEW = {"id": "", "enabled": True, "comments": []}
_NONE = "There is no such silence."
_TIME = "such as 2030-01-31T12:00:00Z"


class Made(msgspec.Struct):
    """The id of a silence."""

    silence_id: str = msgspec.field(name="silenceID")


class Filter(msgspec.Struct, frozen=True):
    """Which labels, as Alertmanager has it."""

    filter: Annotated[list[str] | None, repeated("A label matcher.", 'such as name="text"')] = None


def declare(resource: Resource) -> None:
    """Declare the calls."""
    form: dict[str, Any] = {"bare": True, "bounded": True}
    item = form | {"segments": {"silence_id": "Id of the silence."}}
    act: dict[str, Any] = {"role": "operator", "subject": "alarms", "verb": "act"}
    listed = "List maintenance windows and snoozes as silences."
    resource.get("/silences", listed, query=Filter, answer=list[Silence], **form)(_listed)
    resource.get("/silence/<silence_id>", "Show a silence.", answer=Silence, answers={404: _NONE}, **item)(_show)
    resource.post(
        "/silences",
        "Create or change a silence, which is a maintenance window.",
        body=body_of(WantedSilence, limit=1 << 20),
        answer=Made,
        answers={200: "Done.", 404: f"{_NONE} Or the caller may only snooze, and no firing alarm matches."},
        **act | form,
    )(_add)
    resource.delete("/silence/<silence_id>", "Expire a silence.", answers={404: _NONE}, **act | item)(_end)


def _listed(call: Call) -> Response:
    wanted = [read(each) for each in call.query.filter or ()]
    stored = call.ask(current, call.now - LISTED_FOR, windows.scope_of(call, "read"), call.weigh)
    shown = (silence_of(each, call.now) for each in stored)
    found = [each for each in shown if all(_has(each.matchers, one) for one in wanted)]
    return bare([*found, *snoozes.silences(call, wanted).values()])


def _has(matchers: Sequence[Matcher], wanted: Matcher) -> bool:
    """Tell whether a silence has this matcher, or names a value that passes it."""
    named = (value for each in matchers if each.name == wanted.name and each.is_equal for value in each.listed() or ())
    return wanted in matchers or any(map(wanted.test(), named))


def _show(call: Call) -> Response:
    silence_id = call.path["silence_id"]
    window = windows.readable(call, silence_id)
    found = silence_of(window, call.now) if window else snoozes.silences(call).get(silence_id)
    if found is None:
        raise _missing(silence_id)
    return bare(found)


def _end(call: Call) -> Response:
    silence_id = call.path["silence_id"]
    if window := windows.readable(call, silence_id):
        windows.withdraw(call, window)
    elif snoozed := snoozes.alarms_of(call, silence_id):
        snoozes.end(call, snoozed)
    else:
        raise _missing(silence_id)
    return bare({})


def _missing(silence_id: str) -> RequestError:
    return RequestError(404, f"there is no silence {silence_id}", {"field": "silence_id", "value": silence_id})


def _add(call: Call) -> Response:
    wanted: WantedSilence = call.body
    start, stop = _times(wanted, call.now)
    if all([each.test()("") for each in wanted.matchers]):  # noqa: C419 - every expression is to be checked
        raise InputError("matchers", [each.text() for each in wanted.matchers], "at least one that demands a label")
    if wanted.id and (window := windows.readable(call, wanted.id)):
        return bare(Made(_change(call, wanted, window, start, stop)))
    snoozed = snoozes.alarms_of(call, wanted.id) if wanted.id else []
    if wanted.id and not snoozed:
        raise _missing(wanted.id)
    try:
        made = windows.save(call, window_of(wanted, start, stop, {}), 0)
    except RequestError as refusal:
        if refusal.status != HTTPStatus.FORBIDDEN or start > call.now:
            raise
        return bare(Made(_snooze(call, wanted, stop, refusal)))
    snoozes.end(call, snoozed)
    return bare(Made(made["id"]))


def _times(wanted: WantedSilence, now: float) -> tuple[float, float]:
    """Return when a silence starts and ends; as in Alertmanager, none starts in the past. Raises InputError."""
    start, stop = moment_of(wanted.starts_at), moment_of(wanted.ends_at)
    # Go writes the year 1 for no time.
    if start is None and wanted.starts_at and not wanted.starts_at.startswith("0001"):
        raise InputError("startsAt", wanted.starts_at, f"a time {_TIME}")
    start = now if start is None or start <= now + _SKEW else start
    if stop is None or not start < min(stop, LATEST):
        raise InputError("endsAt", wanted.ends_at, f"a future time after startsAt, {_TIME}")
    return start, min(stop, LATEST)


def _change(call: Call, wanted: WantedSilence, old: Document, start: float, stop: float) -> str:
    """Change a window; return its id. What has run stays as it was, so a new window may have to take over."""
    if old.get("rrule"):
        raise InputError("id", old["id"], "a silence that does not repeat; change this maintenance window in Canopsis")
    state = silence_of(old, call.now).status.state
    goes_on = state == "active" and start <= call.now and wanted.matchers == matchers_of(old)
    if goes_on or state == "pending":
        changed = window_of(wanted, start, stop, written(old)) | ({"start": old.get("start")} if goes_on else {})
        return str(windows.save(call, changed, old["rev"])["id"])
    following = windows.checked(call, window_of(wanted, start, stop, written(old)) | _ANEW, None)
    windows.withdraw(call, old)
    return str(windows.save(call, document_of(following), 0)["id"])


def _snooze(call: Call, wanted: WantedSilence, stop: float, refusal: RequestError) -> str:
    found = list(burning(call, wanted.matchers))
    if not found:
        detail = f"no firing alarm matches, and you cannot silence future ones: {refusal}"
        raise RequestError(404, detail, {"field": "matchers"})
    return snoozes.begin(call, found, signed(wanted.comment, wanted.created_by, call), stop)
