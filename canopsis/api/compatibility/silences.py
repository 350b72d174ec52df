"""The silence endpoints of the Alertmanager-compatible API. A silence is stored as a maintenance window.

If the user may act on alarms but may not save that window, the matching open alarms are snoozed instead.
"""

from collections.abc import Sequence
from http import HTTPStatus
from math import inf
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.alarms.actions import append_author
from canopsis.api.compatibility import snoozes
from canopsis.api.compatibility.firing_alerts import firing_alarms
from canopsis.api.compatibility.label_matchers import Matcher, read
from canopsis.api.compatibility.silence_windows import (
    AlertmanagerSilence,
    SubmittedSilence,
    matchers_of,
    silence_of,
    window_of,
)
from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.api.maintenance import windows
from canopsis.core.entities.scope import Scope
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.parameters import LATEST, flag, repeated
from canopsis.core.rules.rule import document_of
from canopsis.errors import InputError, RequestError
from canopsis.store.maintenance.windows import current, windows_version
from canopsis.store.mongo.operations import Document
from canopsis.store.rules import without_metadata

EXPIRED_RETENTION = 5 * 86_400
"""How long an expired silence stays in the list, in seconds. Alertmanager uses the same retention."""

_MAX_CLOCK_SKEW = 5.0
"""Tolerated client clock skew, in seconds. A start time this close in the future is treated as now."""

_NEW_WINDOW_FIELDS = {"id": "", "enabled": True, "comments": []}
_NOT_FOUND = "There is no such silence."
_TIME_EXAMPLE = "such as 2030-01-31T12:00:00Z"


class SilenceId(msgspec.Struct):
    """The id of a silence."""

    silence_id: str = msgspec.field(name="silenceID")


class Filter(msgspec.Struct, frozen=True):
    """Label matchers that filter a list, in Alertmanager's syntax."""

    filter: Annotated[list[str] | None, repeated("A label matcher.", 'such as name="text"')] = None


class SilencesQuery(Filter, frozen=True):
    """Alertmanager's query parameters for filtering silences."""

    active: Annotated[bool, flag("Include active silences.")] = True
    expired: Annotated[bool, flag("Include expired silences.")] = True
    pending: Annotated[bool, flag("Include silences that have not begun.")] = True


def declare(resource: Resource) -> None:
    form: dict[str, Any] = {"bare": True, "bounded": True}
    item = form | {"segments": {"silence_id": "Id of the silence."}}
    act: dict[str, Any] = {"role": "operator", "subject": "alarms", "verb": "act"}
    listed = "List maintenance windows and snoozes as silences."
    resource.get("/silences", listed, query=SilencesQuery, answer=list[AlertmanagerSilence], **form)(_list_silences)
    resource.get(
        "/silence/<silence_id>", "Show a silence.", answer=AlertmanagerSilence, answers={404: _NOT_FOUND}, **item
    )(_show)
    resource.post(
        "/silences",
        "Create or change a silence, which is a maintenance window.",
        body=body_of(SubmittedSilence, limit=1 << 20),
        answer=SilenceId,
        answers={200: "Done.", 404: f"{_NOT_FOUND} Or the caller may only snooze, and no firing alarm matches."},
        **act | form,
    )(_create_or_update)
    resource.delete("/silence/<silence_id>", "Expire a silence.", answers={404: _NOT_FOUND}, **act | item)(_expire)


def _list_silences(call: Call) -> Response:
    wanted = [read(matcher) for matcher in call.query.filter or ()]
    if (scope := windows.scope_of(call, "read")) is None:
        shown = call.site.listed_silences.get(call.ask(windows_version), call.now, lambda: _read_windows(call, None))
    else:
        shown, _ = _read_windows(call, scope)
    matching = [silence for silence in shown if all(_matches_filter(silence.matchers, one) for one in wanted)]
    matching += snoozes.silences(call, wanted).values()
    return bare([silence for silence in matching if getattr(call.query, silence.status.state)])


def _read_windows(call: Call, scope: Scope | None) -> tuple[list[AlertmanagerSilence], float]:
    """Return the windows in a scope as silences, and the time at which the next one starts, ends or leaves the list."""
    stored = call.ask(current, call.now - EXPIRED_RETENTION, scope, call.weigh)
    shown = [silence_of(window, call.now) for window in stored]
    changes_at = inf
    for silence in shown:
        state = silence.status.state
        moment = parse_iso_timestamp(silence.starts_at if state == "pending" else silence.ends_at) or inf
        if state == "expired":
            moment += EXPIRED_RETENTION
            # A disabled window is shown as expired, but stays in the list until after its planned end.
            if moment < call.now:
                continue
        changes_at = min(changes_at, moment)
    return shown, changes_at


def _matches_filter(matchers: Sequence[Matcher], wanted: Matcher) -> bool:
    """Return whether a silence with these ``matchers`` passes the list filter ``wanted``.

    It passes if it has an identical matcher, or if it selects a literal value of that label which ``wanted`` accepts.
    """
    named = (
        value
        for matcher in matchers
        if matcher.name == wanted.name and matcher.is_equal
        for value in matcher.listed() or ()
    )
    return wanted in matchers or any(map(wanted.test(), named))


def _show(call: Call) -> Response:
    silence_id = call.path["silence_id"]
    window = windows.get_if_readable(call, silence_id)
    silence = silence_of(window, call.now) if window else snoozes.silences(call).get(silence_id)
    if silence is None:
        raise _not_found_error(silence_id)
    return bare(silence)


def _expire(call: Call) -> Response:
    silence_id = call.path["silence_id"]
    if window := windows.get_if_readable(call, silence_id):
        windows.withdraw(call, window)
    elif snoozed := snoozes.alarms_of(call, silence_id):
        snoozes.end(call, snoozed)
    else:
        raise _not_found_error(silence_id)
    return bare({})


def _not_found_error(silence_id: str) -> RequestError:
    detail = f"there is no silence {silence_id}; check the id"
    return RequestError(404, detail, {"field": "silence_id", "value": silence_id})


def _create_or_update(call: Call) -> Response:
    wanted: SubmittedSilence = call.body
    start, stop = _times(wanted, call.now)
    if all([matcher.test()("") for matcher in wanted.matchers]):  # noqa: C419 - validate every regex
        allowed = "at least one that demands a label"
        problem = "{value} would match every alert"
        advice = "Add a matcher that requires a label"
        raise InputError(
            "matchers", [matcher.text() for matcher in wanted.matchers], allowed, problem=problem, advice=advice
        )
    if wanted.id and (window := windows.get_if_readable(call, wanted.id)):
        return bare(SilenceId(_change(call, wanted, window, start, stop)))
    snoozed = snoozes.alarms_of(call, wanted.id) if wanted.id else []
    if wanted.id and not snoozed:
        raise _not_found_error(wanted.id)
    try:
        saved = windows.save(call, window_of(wanted, start, stop, {}), 0)
    except RequestError as denial:
        if denial.status != HTTPStatus.FORBIDDEN or start > call.now:
            raise
        return bare(SilenceId(_snooze(call, wanted, stop, denial)))
    snoozes.end(call, snoozed)
    return bare(SilenceId(saved["id"]))


def _times(wanted: SubmittedSilence, now: float) -> tuple[float, float]:
    """Return a silence's start and end. As in Alertmanager, a past start becomes now. Raises InputError."""
    start, stop = parse_iso_timestamp(wanted.starts_at), parse_iso_timestamp(wanted.ends_at)
    # Go clients send the year 1 for an unset time.
    if start is None and wanted.starts_at and not wanted.starts_at.startswith("0001"):
        raise InputError("startsAt", wanted.starts_at, f"a time {_TIME_EXAMPLE}")
    start = now if start is None or start <= now + _MAX_CLOCK_SKEW else start
    if stop is None or not start < min(stop, LATEST):
        raise InputError("endsAt", wanted.ends_at, f"a future time after startsAt, {_TIME_EXAMPLE}")
    return start, min(stop, LATEST)


def _change(call: Call, wanted: SubmittedSilence, old: Document, start: float, stop: float) -> str:
    """Update the maintenance window of a silence and return its id.

    The past is never rewritten, so some changes end the old window and create one with a new id.
    """
    if old.get("rrule"):
        allowed = "a silence that does not repeat; change this maintenance window in Canopsis"
        problem = "{value} is a recurring maintenance window, which this API cannot change"
        raise InputError("id", old["id"], allowed, problem=problem, advice="Edit it in Canopsis")
    state = silence_of(old, call.now).status.state
    stays_active = state == "active" and start <= call.now and wanted.matchers == matchers_of(old)
    if stays_active or state == "pending":
        changed = window_of(wanted, start, stop, without_metadata(old)) | (
            {"start": old.get("start")} if stays_active else {}
        )
        return str(windows.save(call, changed, old["rev"])["id"])
    successor = windows.validate_window(
        call, window_of(wanted, start, stop, without_metadata(old)) | _NEW_WINDOW_FIELDS, None
    )
    windows.withdraw(call, old)
    return str(windows.save(call, document_of(successor), 0)["id"])


def _snooze(call: Call, wanted: SubmittedSilence, stop: float, denial: RequestError) -> str:
    firing = list(firing_alarms(call, wanted.matchers, all_merged=True))
    if not firing:
        detail = f"no firing alarm matches, and you cannot silence future ones: {denial}"
        raise RequestError(404, detail, {"field": "matchers"})
    return snoozes.begin(call, firing, append_author(wanted.comment, wanted.created_by, call), stop)
