"""Routes for custom roles, and the rights of the built-in roles."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Any

import msgspec
from flask import Response, request

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.api.rules.crud import crud_of
from canopsis.core.role import BUILT_IN_ROLES, KIND, SCOPE_FIELDS, SEND_ONLY, SEND_ONLY_RIGHTS, BuiltInRole, Role
from canopsis.store.mongo.operations import Document

resource = Resource("roles", service="roles")


def _allow(call: Call, sent: Role | None, _found: Document | None) -> None:
    """Raise RequestError (403) if a submitted role grants permissions that the caller does not have."""
    if sent is not None:
        call.site.roles.require_rights_of_role(call.identity, sent)


def _keep_scoped(_call: Call, sent: Mapping[str, Any], stored: Document | None) -> Mapping[str, Any]:
    """Give a role an empty scope if a PATCH removed its last scope field, or it would cover everything."""
    had_scope = stored is not None and not SCOPE_FIELDS.isdisjoint(stored)
    if request.method == "PATCH" and had_scope and SCOPE_FIELDS.isdisjoint(sent):
        return {**sent, "perimeter": []}
    return sent


def _warn_of_wider_scope(sent: Role, stored: Document | None) -> list[str]:
    if stored is not None and not SCOPE_FIELDS.isdisjoint(stored) and sent.scope() is None:
        return ["perimeter and facts: without both, the role covers every host. To cover none, write perimeter: []"]
    return []


ROLES = replace(
    crud_of(KIND), reading="admin", allow=_allow, fill=_keep_scoped, warnings=_warn_of_wider_scope, requires_id=True
)
ROLES.declare(resource)


class RightInfo(msgspec.Struct):
    """A right (permission), and the built-in roles that have it."""

    right: str
    roles: list[BuiltInRole]
    send_only: Annotated[bool, msgspec.Meta(description=f"Whether the role `{SEND_ONLY}` has it too.")]


@resource.get("/rights", "List the rights that a role can have.", role="admin", answer=RightInfo, paged=True)
def rights(call: Call) -> Response:
    lowest = call.site.roles.lowest
    return many(
        [
            RightInfo(right, [*BUILT_IN_ROLES[BUILT_IN_ROLES.index(role) :]], right in SEND_ONLY_RIGHTS)
            for right, role in sorted(lowest.items())
        ]
    )
