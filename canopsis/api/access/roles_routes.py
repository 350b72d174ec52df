"""Routes for custom roles, and the rights of the built-in roles."""

from __future__ import annotations

from dataclasses import replace

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.api.rules.crud import crud_of
from canopsis.core.role import BUILT_IN_ROLES, KIND, BuiltInRole, Role
from canopsis.store.mongo.operations import Document

resource = Resource("roles", service="roles")


def _allow(call: Call, sent: Role | None, _found: Document | None) -> None:
    """Raise RequestError (403) if a submitted role grants permissions that the caller does not have."""
    if sent is not None:
        call.site.roles.require_rights_of_role(call.identity, sent)


ROLES = replace(crud_of(KIND), reading="admin", allow=_allow)
ROLES.declare(resource)


class Right(msgspec.Struct):
    """A right (permission), and the built-in roles that have it."""

    right: str
    roles: list[BuiltInRole]


@resource.get("/rights", "List the rights that a role can have.", role="admin", answer=Right, paged=True)
def rights(call: Call) -> Response:
    lowest = call.site.roles.lowest
    return many(
        [Right(right, [*BUILT_IN_ROLES[BUILT_IN_ROLES.index(role) :]]) for right, role in sorted(lowest.items())]
    )
