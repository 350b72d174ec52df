"""Routes to list and end login sessions. Users manage their own sessions under ``/me``."""

from datetime import datetime
from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one, page_of
from canopsis.core.parameters import text
from canopsis.core.references.fields import Login
from canopsis.errors import RequestError
from canopsis.store.access import sessions
from canopsis.store.access.sessions import OwnSessionQuery, SessionQuery

resource = Resource("sessions", service="sessions")

_SEGMENT = {"session_id": "Id of the session."}
_MISSING = {404: "There is no such session."}


class Session(msgspec.Struct, kw_only=True):
    """A session. ``browser`` is the user agent; ``current`` marks the caller's session."""

    id: str
    user: Login
    created: datetime
    expires: datetime
    address: str
    browser: str
    current: bool


class EndedCount(msgspec.Struct):
    """How many sessions were ended."""

    ended: int


class UserFilter(msgspec.Struct, frozen=True):
    """Selects the user whose sessions are ended."""

    user: Annotated[str | None, text("Only sessions of this user; by default all.", 64)] = None


@resource.get("/sessions", "List the sessions of all users.", role="admin", query=SessionQuery, answer=Session)
def listing(call: Call) -> Response:
    return _page(call, call.query)


@resource.get("/me/sessions", "List your own sessions.", own=True, query=OwnSessionQuery, answer=Session)
def own_listing(call: Call) -> Response:
    return _page(call, SessionQuery(user=call.user, search=call.query.search, paging=call.query.paging))


@resource.delete(
    "/sessions", "End all sessions of a user, or of all users.", role="admin", query=UserFilter, answer=EndedCount
)
def end_all(call: Call) -> Response:
    return one(EndedCount(call.ask(sessions.end, call.query.user)))


@resource.delete("/me/sessions", "End all your sessions but this one.", own=True, answer=EndedCount)
def end_others(call: Call) -> Response:
    return one(EndedCount(call.ask(sessions.end, call.user, _current_session_id(call))))


@resource.delete(
    "/sessions/<session_id>", "End a session.", role="admin", segments=_SEGMENT, answer=DeletedItem, answers=_MISSING
)
def end(call: Call) -> Response:
    return _end(call, None)


@resource.delete(
    "/me/sessions/<session_id>",
    "End one of your sessions.",
    own=True,
    segments=_SEGMENT,
    answer=DeletedItem,
    answers=_MISSING,
)
def end_own(call: Call) -> Response:
    return _end(call, call.user)


def _page(call: Call, query: SessionQuery) -> Response:
    page = call.ask(sessions.listing, query)
    return page_of(page, [session | {"current": session["id"] == _current_session_id(call)} for session in page.data])


def _end(call: Call, user: str | None) -> Response:
    key = call.path["session_id"]
    session = call.ask(sessions.find, key)
    if session is None or user not in (None, session["user"]):
        detail = f"there is no session {key}; it may have ended, so list the sessions again"
        raise RequestError(404, detail, {"field": "session_id", "value": key})
    call.ask(sessions.delete, key)
    call.changes["before"] = {"user": session["user"], "created": session["created"]}
    return one(DeletedItem(key))


def _current_session_id(call: Call) -> str:
    return call.identity.session if call.identity else ""
