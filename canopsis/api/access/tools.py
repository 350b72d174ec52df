"""Routes for tool accounts. They need the rights of the users resource, because a tool account is a user."""

from datetime import datetime
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.access.api_keys import check_expiry
from canopsis.api.auth import Identity
from canopsis.api.auth.providers.authkey import new_key
from canopsis.api.http.body import body_of, text, word
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import one
from canopsis.core.events.fields import SCALES
from canopsis.core.references.fields import RoleId
from canopsis.core.role import SEND_ONLY
from canopsis.core.rules.rule import Time
from canopsis.errors import RequestError
from canopsis.store.access import source_owners, tools, users
from canopsis.store.access.tools import ToolQuery
from canopsis.store.access.users import DEFAULT_KEY_NAME, MAX_ROLES, TOOL, User
from canopsis.store.mongo.operations import Document

_TOOL = ItemLookup("tool", "tool_id", tools.get)


_Sources = Annotated[
    list[str],
    msgspec.Meta(description="Its sources, one per line, as in alertmanager/prod. A free name is added when it sends."),
]


class ToolChange(msgspec.Struct, forbid_unknown_fields=True):
    """The sources of a tool account. Several tools can share one."""

    sources: _Sources


class NewTool(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A tool account to create, with its first key."""

    id: Annotated[str, word("Name of the tool, such as am1.")]
    roles: Annotated[list[RoleId], msgspec.Meta(min_length=1, max_length=MAX_ROLES)] = msgspec.field(
        default_factory=lambda: [SEND_ONLY]
    )
    sources: _Sources = []
    until: Time | None = None
    state_scale: Annotated[
        str, text("Default meaning of states 0 to 3 in events sent with this key.", 64, allowed=SCALES)
    ] = ""


class Tool(msgspec.Struct, kw_only=True):
    """A tool account. `last_used` may lag by up to a minute."""

    id: str
    roles: list[str]
    sends_only: Annotated[bool, msgspec.Meta(description="It has no right but to send, whatever its roles allow.")]
    enabled: bool
    keys: list[str]
    sources: _Sources
    last_used: datetime | None
    moved_from: Annotated[str, msgspec.Meta(description="The person whose key it was before an upgrade.")]
    needs_narrowing: Annotated[bool, msgspec.Meta(description="It still has the rights that it had as their key.")]
    rev: int


class CreatedTool(Tool, kw_only=True):
    """A new tool account, with the secret of its key."""

    authkey: str


def declare(resource: Resource) -> None:
    """Add the routes of tool accounts to the users resource."""
    resource.listing("/tools", "List the tool accounts.", tools.listing, ToolQuery, role="admin", answer=Tool)
    resource.item("/tools/<tool_id>", "Show a tool account.", _TOOL, role="admin", answer=Tool)
    resource.post(
        "/tools",
        "Create a tool account and its key.",
        role="admin",
        body=body_of(NewTool),
        answer=CreatedTool,
        answers={201: "Created. The secret is shown only in this response.", 409: "A user or a tool has this name."},
        shown_once=True,
    )(create_tool)
    on_one: dict[str, Any] = {"role": "admin", "segments": _TOOL.segments, "answers": {404: _TOOL.none}}
    resource.post("/tools/<tool_id>/narrow", "Let a tool only send.", verb="update", answer=Tool, **on_one)(narrow_tool)
    resource.patch("/tools/<tool_id>", "Set the sources of a tool.", body=body_of(ToolChange), answer=Tool, **on_one)(
        change_tool
    )
    resource.delete("/tools/<tool_id>", "Delete a tool account and revoke its keys.", answer=DeletedItem, **on_one)(
        delete_tool
    )


def create_tool(call: Call) -> Response:
    new: NewTool = call.body
    call.site.roles.require_rights_of_user(call.identity, Identity(new.id, tuple(new.roles), "authkey"))
    check_expiry(call, new.until)
    source_ids = tools.parse_sources(new.sources, "sources")
    until = new.until.timestamp() if new.until else None
    key, secret = new_key(DEFAULT_KEY_NAME, None, until, call.now, new.state_scale or None)
    tool = User(name=new.id, roles=new.roles, authkeys=[key], source=TOOL)
    if call.ask(users.change, new.id, lambda _old: tool, 0) is None:
        members = {"field": "id", "value": new.id, "allowed": "a name that no user or tool has"}
        raise RequestError(409, f"a user or a tool is already named {new.id}; choose another name", members)
    call.ask(source_owners.assign, new.id, source_ids)
    stored = call.changes["after"] = call.ask(tools.get, new.id) or {}
    return one(stored | {"authkey": secret}, 201)


def change_tool(call: Call) -> Response:
    before = _find_for_change(call)
    call.ask(source_owners.assign, before["id"], tools.parse_sources(call.body.sources, "sources"))
    after = _TOOL.find(call)
    call.changes.update(before=before, after=after)
    return one(after)


def narrow_tool(call: Call) -> Response:
    before = _find_for_change(call)
    call.ask(users.change, before["id"], lambda tool: tool and tools.narrow(tool))
    after = _TOOL.find(call)
    call.changes.update(before=before, after=after)
    return one(after)


def delete_tool(call: Call) -> Response:
    before = call.changes["before"] = _find_for_change(call)
    call.ask(users.change, before["id"], lambda _tool: None)
    return one(DeletedItem(before["id"]))


def _find_for_change(call: Call) -> Document:
    """Return the tool in the path. Raises RequestError: 404, or 403 if it has rights that the caller lacks."""
    stored = _TOOL.find(call)
    call.site.roles.require_rights_of_user(call.identity, Identity(stored["id"], tuple(stored["roles"]), "authkey"))
    return stored
