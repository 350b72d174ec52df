"""Routes for saved views of lists, private or shared."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Annotated, Any

import msgspec

from canopsis.api.http.body import WORD, WORDS, read_struct, text, word
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.http.endpoints import Resource, Thing
from canopsis.core.rules.rule import demand_storable
from canopsis.errors import InputError, RequestError
from canopsis.ids import new_id
from canopsis.store import views
from canopsis.store.mongo.operations import Document
from canopsis.store.views import View, ViewQuery

resource = Resource("views", service="views")

LARGEST = 32 << 10
"""Bytes of a view."""

CURATES = "roles:update"
"""Who has this right says which page comes first for a role, and looks after what others share."""

Role = Annotated[str, word("Name of a role.")]


class SentView(View, kw_only=True):
    """A view to save. The ``id`` is generated if it is missing.

    ``query`` has the parameters of the list, ``layout`` whatever its client wants to keep, ``start`` the roles whose
    first page it is.
    """

    id: Annotated[str, text("Id of the view.", 64, WORD, WORDS)] = ""
    title: Annotated[str, msgspec.Meta(min_length=1, max_length=200, description="The title of the view.")]
    screen: Annotated[str, word("The screen that the view belongs to, such as `alarms`.")]
    query: dict[str, Any] = msgspec.field(default_factory=dict)
    layout: dict[str, Any] = msgspec.field(default_factory=dict)
    shared: bool = False
    start: Annotated[list[Role], msgspec.Meta(max_length=20)] = msgspec.field(default_factory=list)


class ShownView(View, kw_only=True):
    """A saved view."""

    owner: str
    rev: int
    created: datetime
    updated: datetime


def _parsed(sent: Mapping[str, Any]) -> SentView:
    """Return the view that is sent. Raises InputError."""
    for name, value in sent.items():
        demand_storable(value, name)
    found = read_struct(sent, SentView)
    if found.start and not found.shared:
        raise InputError("start", found.start, "no roles, unless the view is shared")
    return msgspec.structs.replace(found, id=found.id or new_id())


def _written(shown: Document) -> Document:
    return {name: shown[name] for name in View.__struct_fields__}


def _allow(call: Call, sent: View | None, found: Document | None) -> None:
    """Raise RequestError (403) for who changes somebody else's view, or the first page of a role, without the right."""
    theirs = found is not None and found["owner"] != call.user
    if not theirs and (sent is None or sent.start == (found or {}).get("start", [])):
        return
    if call.identity is None or CURATES not in call.site.roles.rights(call.identity):
        detail = "you need the right to update roles to change another user's view or a role's start page"
        raise RequestError(403, detail, {"field": "role", "value": call.user, "allowed": f"the right {CURATES}"})


VIEWS = Crud(
    "/views",
    Thing("view", "view_id", views.get, personal=True),
    SentView,
    ShownView,
    ViewQuery,
    views.listing,
    views.put,
    views.delete,
    _written,
    parse=_parsed,
    role="reader",
    limit=LARGEST,
    bounded=True,
    allow=_allow,
)
VIEWS.declare(resource)
