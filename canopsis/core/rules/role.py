"""Roles: a list of rights, and the scope that they apply to."""

from __future__ import annotations

import re
from typing import Annotated, Literal, get_args

import msgspec

from canopsis.core.entities import scope
from canopsis.core.rules.rule import Declared, DeclaredKind
from canopsis.errors import InputError

Verb = Literal["read", "create", "update", "delete", "act"]

Shipped = Literal["reader", "operator", "admin"]
"""The roles that every site has; each may do what the ones before it may, with every entity."""

SHIPPED: tuple[Shipped, ...] = get_args(Shipped)

MOST_RIGHTS = 200

_RIGHT = re.compile(rf"([a-z_]+|\*):({'|'.join(get_args(Verb))}|\*)")
_RIGHTS = f"RESOURCE:VERB, as in alarms:act or *:read; the verbs are {', '.join(get_args(Verb))}"


class Role(Declared, kw_only=True):
    """A custom role. ``rights`` are ``RESOURCE:VERB``, ``*`` for any; ``perimeter`` is its scope, empty for all."""

    rights: Annotated[
        list[str],
        msgspec.Meta(
            description="One per line: RESOURCE:VERB, as in alarms:act or *:read.", min_length=1, max_length=MOST_RIGHTS
        ),
    ]
    perimeter: Annotated[
        list[str],
        msgspec.Meta(
            description="The scope, one per line: COMPONENT or COMPONENT/RESOURCE, * for any text; empty: all."
        ),
    ] = msgspec.field(default_factory=list)

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        super().check()
        if self.id in SHIPPED:
            raise InputError("id", self.id, f"a name other than those of the built-in roles: {', '.join(SHIPPED)}")
        for place, right in enumerate(self.rights):
            if not _RIGHT.fullmatch(right):
                raise InputError(f"rights[{place}]", right, _RIGHTS)
        scope.check(self.perimeter, "perimeter")

    def may(self, right: str) -> bool:
        """Tell whether the role has a right."""
        resource, _, verb = right.partition(":")
        return not {right, f"{resource}:*", f"*:{verb}", "*:*"}.isdisjoint(self.rights)


KIND: DeclaredKind[Role] = DeclaredKind("role", Role, columns=("rights", "perimeter"))
