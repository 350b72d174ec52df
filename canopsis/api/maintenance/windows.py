"""Saves and ends maintenance windows. All routes write windows through this module, so they share its checks."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import Annotated, Any, cast

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.rules.crud import crud_of
from canopsis.core.alarms.change import display_name
from canopsis.core.entities.scope import Scope
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.maintenance.maintenance_window import KIND, MaintenanceWindow
from canopsis.core.maintenance.periods import Span, end_current_period, schedule_of, span_of
from canopsis.core.maintenance.scope_check import is_within_scope, parts_outside_scope
from canopsis.core.role import Verb
from canopsis.core.rules.rule import document_of
from canopsis.errors import RequestError, shorten
from canopsis.store import rules
from canopsis.store.maintenance import windows
from canopsis.store.maintenance.windows import WindowQuery
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

SERVICE = "maintenance_windows"

_Active = Annotated[bool, msgspec.Meta(description="Whether a period is running.")]
_Next = Annotated[Span | None, msgspec.Meta(description="The running period, or else the next one.")]


def _fill(call: Call, sent: Mapping[str, Any], stored: Document | None) -> Mapping[str, Any]:
    """Fill in a submitted window's empty id, start and requester from the stored window or from defaults."""
    given = {name: value for name, value in sent.items() if name not in (*KIND.filled, "id") or value not in (None, "")}
    if isinstance(given.get("comments"), list):
        given["comments"] = [_with_unix_time(comment) for comment in given["comments"]]
    defaults = {"id": f"mw-{display_name(call.backend.new_id()).lower()}", "requested_by": call.user}
    # A recurring window gets no default start, or it would recur at the time of day of this request.
    start = {} if sent.get("rrule") else {"start": datetime.fromtimestamp(int(call.now), UTC)}
    return defaults | start | {name: stored[name] for name in KIND.filled if stored and name in stored} | given


def _with_unix_time(comment: object) -> object:
    if isinstance(comment, dict) and (seconds := parse_iso_timestamp(comment.get("t"))):
        return comment | {"t": seconds}
    return comment


def _allow(call: Call, sent: MaintenanceWindow | None, stored: Document | None) -> None:
    """Raise RequestError (403) if the new window, or the one it replaces, extends beyond the caller's scope."""
    if call.scope is None:
        return
    if stored is not None and not is_within_scope(call.scope, stored):
        detail = f"the id {stored['id']} belongs to a window outside your scope: choose another id"
        raise RequestError(403, detail, {"field": "id", "value": stored["id"], "allowed": "an unused id"})
    for field, value in parts_outside_scope(call.scope, document_of(sent)) if sent is not None else ():
        allowed = "hosts and entities in your scope, and no conditions or business services"
        detail = f"{field}: {shorten(value)} reaches beyond the scope of {call.user}; use {allowed}"
        raise RequestError(403, detail, {"field": field, "value": shorten(value), "allowed": allowed})


def _with_current_period(call: Call, stored: Document) -> Document:
    now = call.now
    period = None if "unusable" in stored else schedule_of(stored).next(now)
    return stored | {"active": period is not None and period.start <= now, "next": period and span_of(period)}


def get_all(db: Store, window_ids: Collection[str]) -> dict[str, Document]:
    """Return the stored maintenance windows with these ids, ignoring the caller's scope. Raises StoreError."""
    return rules.get_all(db, KIND.name, window_ids)


_BASE_CRUD = cast(Crud[MaintenanceWindow, WindowQuery], crud_of(KIND))

WINDOWS = replace(
    _BASE_CRUD,
    thing=replace(_BASE_CRUD.thing, lies_in=is_within_scope),
    answer=msgspec.defstruct(
        "TimedWindow", (("active", _Active), ("next", _Next)), bases=(_BASE_CRUD.answer,), kw_only=True
    ),
    query=WindowQuery,
    listing=windows.listing,
    role="operator",
    bounded=True,
    allow=_allow,
    fill=_fill,
    get_all=get_all,
    shown=_with_current_period,
)


def authorize_call(call: Call, verb: Verb) -> Call:
    """Check that the user may perform ``verb``, such as "create", on maintenance windows. Raises RequestError (403).

    Returns a copy of ``call`` that is limited to the entities on which the user has that permission.
    """
    return replace(call, scope=call.site.roles.scope(cast(Identity, call.identity), f"{SERVICE}:{verb}"))


def find(call: Call, window_id: str) -> Document | None:
    """Return a window in its API format, or None if it is missing or outside the call's scope. Raises StoreError."""
    window = call.ask(get_all, [window_id]).get(window_id)
    return (
        _with_current_period(call, window)
        if window and (call.scope is None or is_within_scope(call.scope, window))
        else None
    )


def scope_of(call: Call, *verbs: Verb) -> Scope | None:
    """Return the entities on whose maintenance windows the user may perform all ``verbs``; None for every entity."""
    return call.site.roles.reach(cast(Identity, call.identity), *(f"{SERVICE}:{verb}" for verb in verbs))


def get_if_readable(call: Call, window_id: str) -> Document | None:
    """Return a maintenance window if the user may read it, otherwise None. Raises StoreError.

    It checks the read permission itself, so handlers of unrelated routes can call it.
    """
    return find(replace(call, scope=scope_of(call, "read")), window_id)


def validate_window(call: Call, sent: Mapping[str, Any], stored: Document | None) -> MaintenanceWindow:
    """Parse a submitted window and check that the user may save it. Raises InputError, RequestError (403)."""
    window = WINDOWS.read(call, sent, stored)
    WINDOWS.check(authorize_call(call, "update" if stored else "create"), window, stored)
    return window


def save(call: Call, sent: Mapping[str, Any], rev: int | None = None) -> Document:
    """Create or replace a maintenance window from any route, and return it in its API format.

    Checks the user's permission and scope, and records the change for the audit trail. ``rev`` is the revision to
    replace: None for any, 0 for a new window. Raises InputError, RequestError (403, 409), StoreError.
    """
    key = str(sent.get("id") or "")
    stored = call.ask(get_all, [key]).get(key)
    return _with_current_period(
        call, WINDOWS.store(replace(call, scope=None), validate_window(call, sent, stored), rev, stored)
    )


def fields_to_copy(stored: Document) -> Document:
    """Return the fields of a window from which others are made. Those must not take the zone of the site."""
    return {"timezone": "UTC"} | rules.without_metadata(stored)


def end(call: Call, existing: Document) -> Document:
    """End the current period of a maintenance window now, and return the window in its API format.

    Raises RequestError (403; 409 if no period is running), InputError, StoreError.
    """
    replacing = end_current_period(fields_to_copy(existing), call.now)
    if not replacing:
        detail = (
            f"the maintenance window {existing['id']} is not running: delete it, or add an exception to skip a period"
        )
        raise RequestError(409, detail, {"field": "id", "value": existing["id"], "allowed": "an active window"})
    stored = save(call, replacing[0], existing["rev"])
    for past in replacing[1:]:
        call.ask(WINDOWS.put, WINDOWS.read(call, past, None), call.user, 0)
    return stored


def withdraw(call: Call, stored: Document, *, permanently: bool = False) -> None:
    """Cancel a maintenance window returned by ``find``, at the request of an external tool. Past periods are kept.

    A running period ends now, and a one-off window that has not started is disabled. A recurring window is disabled
    only if ``permanently`` is set. Without that flag, RequestError (409) is raised if it is between two periods.
    Also raises RequestError (403), InputError, StoreError.
    """
    recurs = bool(stored.get("rrule"))
    if stored["active"] or (stored["next"] and recurs and not permanently):
        stored = end(call, stored)
    if stored["next"] and (permanently or not recurs) and not stored["active"]:
        save(call, rules.without_metadata(stored) | {"enabled": False}, stored["rev"])
