"""Saves and ends maintenance windows. Every route that writes one does it here, so all get the same checks."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import Annotated, Any, cast

import msgspec

from canopsis.api.auth import Identity
from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.core.alarms.change import display_name
from canopsis.core.entities.scope import Scope
from canopsis.core.maintenance.periods import Span, ended, schedule_of, span_of
from canopsis.core.maintenance.reach import beyond, lies_in
from canopsis.core.rules.role import Verb
from canopsis.core.rules.rule import document_of
from canopsis.core.rules.timing.maintenance_window import KIND, MaintenanceWindow
from canopsis.errors import RequestError, shorten
from canopsis.store import rules
from canopsis.store.maintenance import windows
from canopsis.store.maintenance.windows import WindowQuery
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

SERVICE = "maintenance_windows"

_Active = Annotated[bool, msgspec.Meta(description="Whether a period is running.")]
_Next = Annotated[Span | None, msgspec.Meta(description="The running period, or else the next one.")]


def _fill(call: Call, sent: Mapping[str, Any], found: Document | None) -> Mapping[str, Any]:
    """Return a window with an id, and with the ``filled`` fields that it leaves empty: those of ``found`` first."""
    given = {name: value for name, value in sent.items() if name not in (*KIND.filled, "id") or value not in (None, "")}
    usual = {"id": f"mw-{display_name(call.backend.new_id()).lower()}", "requested_by": call.user}
    # Without a start, a recurrence would take its time of day from the moment of the request.
    start = {} if sent.get("rrule") else {"start": datetime.fromtimestamp(int(call.now), UTC)}
    return usual | start | {name: found[name] for name in KIND.filled if found and name in found} | given


def _allow(call: Call, sent: MaintenanceWindow | None, found: Document | None) -> None:
    """Raise RequestError (403) for a window that reaches beyond the scope of who asks, or that replaces such a one."""
    if call.scope is None:
        return
    if found is not None and not lies_in(call.scope, found):
        detail = f"the id {found['id']} belongs to a window outside your scope: choose another id"
        raise RequestError(403, detail, {"field": "id", "value": found["id"], "allowed": "an unused id"})
    for field, value in beyond(call.scope, document_of(sent)) if sent is not None else ():
        allowed = "hosts and entities in your scope, and no conditions"
        detail = f"{field}: {shorten(value)} reaches beyond the scope of {call.user}; allowed: {allowed}"
        raise RequestError(403, detail, {"field": field, "value": shorten(value), "allowed": allowed})


def _shown(call: Call, stored: Document) -> Document:
    now = call.now
    period = None if "unusable" in stored else schedule_of(stored).next(now)
    return stored | {"active": period is not None and period.start <= now, "next": period and span_of(period)}


def get_all(db: Store, window_ids: Collection[str]) -> dict[str, Document]:
    """Return the stored windows among these, by id, whatever the scope. Raises StoreError."""
    return rules.get_all(db, KIND.name, window_ids)


_PLAIN = cast(Crud[MaintenanceWindow, WindowQuery], crud_of(KIND))

WINDOWS = replace(
    _PLAIN,
    thing=replace(_PLAIN.thing, lies_in=lies_in),
    answer=msgspec.defstruct(
        "TimedWindow", (("active", _Active), ("next", _Next)), bases=(_PLAIN.answer,), kw_only=True
    ),
    query=WindowQuery,
    listing=windows.listing,
    role="operator",
    bounded=True,
    allow=_allow,
    fill=_fill,
    get_all=get_all,
    shown=_shown,
)


def entitled(call: Call, verb: Verb) -> Call:
    """Return ``call`` with the scope in which its user may do this to windows. Raises RequestError (403)."""
    return replace(call, scope=call.site.roles.scope(cast(Identity, call.identity), f"{SERVICE}:{verb}"))


def find(call: Call, window_id: str) -> Document | None:
    """Return a window as the API shows it; None if there is none in the call's scope. Raises StoreError."""
    found = call.ask(get_all, [window_id]).get(window_id)
    return _shown(call, found) if found and (call.scope is None or lies_in(call.scope, found)) else None


def scope_of(call: Call, *verbs: Verb) -> Scope | None:
    """Return with which entities the user may do all this to windows: NOTHING for none, None for all."""
    return call.site.roles.reach(cast(Identity, call.identity), *(f"{SERVICE}:{verb}" for verb in verbs))


def readable(call: Call, window_id: str) -> Document | None:
    """Return a window for a call of any route; None unless the user may read it. Raises StoreError."""
    return find(replace(call, scope=scope_of(call, "read")), window_id)


def checked(call: Call, sent: Mapping[str, Any], found: Document | None) -> MaintenanceWindow:
    """Return the window that the user may save in place of ``found``. Raises InputError, RequestError (403)."""
    window = WINDOWS.read(call, sent, found)
    _allow(entitled(call, "update" if found else "create"), window, found)
    return window


def save(call: Call, sent: Mapping[str, Any], rev: int | None = None) -> Document:
    """Create or replace a window for a call of any route; return it as the API shows it.

    ``rev`` is the revision to replace: None for any, 0 for a new one. It checks the user's right and scope for windows,
    and notes the change for the audit trail. Raises InputError, RequestError (403, 409), StoreError.
    """
    key = str(sent.get("id") or "")
    found = call.ask(get_all, [key]).get(key)
    return _shown(call, WINDOWS.store(replace(call, scope=None), checked(call, sent, found), rev, found))


def end(call: Call, found: Document) -> Document:
    """End the running period of a stored window now; return the window as the API shows it.

    Raises RequestError (403; 409 if no period is running), InputError, StoreError.
    """
    replacing = ended(rules.written(found), call.now)
    if not replacing:
        detail = f"the maintenance window {found['id']} is not running: delete it, or add an exception to skip a period"
        raise RequestError(409, detail, {"field": "id", "value": found["id"], "allowed": "an active window"})
    stored = save(call, replacing[0], found["rev"])
    for past in replacing[1:]:
        call.ask(WINDOWS.put, WINDOWS.read(call, past, None), call.user, 0)
    return stored


def withdraw(call: Call, found: Document, *, for_good: bool = False) -> None:
    """Stop a window that ``find`` returned, as other tools cancel theirs. What has run stays in the history.

    A running period ends now. A window that has not begun is turned off; a recurring one only ``for_good``.
    Raises RequestError (403; 409 for a recurring one that is not running), InputError, StoreError.
    """
    recurs = bool(found.get("rrule"))
    if found["active"] or (found["next"] and recurs and not for_good):
        found = end(call, found)
    if found["next"] and (for_good or not recurs) and not found["active"]:
        save(call, rules.written(found) | {"enabled": False}, found["rev"])
