"""Roles: a list of rights, and the scope that they apply to."""

from __future__ import annotations

import re
from typing import Annotated, Literal, get_args

import msgspec

from canopsis.core.entities import scope, selection
from canopsis.core.entities.scope import Scope
from canopsis.core.rules.rule import Declared, DeclaredKind
from canopsis.errors import InputError

Verb = Literal["read", "create", "update", "delete", "act"]

Shipped = Literal["reader", "operator", "admin"]
"""The roles that every site has; each may do what the ones before it may, with every entity."""

SHIPPED: tuple[Shipped, ...] = get_args(Shipped)

MOST_RIGHTS = 200
MOST_FACTS = 20
"""Entries of ``facts``: the members of each are looked up every few seconds."""

_RIGHT = re.compile(rf"([a-z_]+|\*):({'|'.join(get_args(Verb))}|\*)")
_RIGHTS = f"RESOURCE:VERB, as in alarms:act or *:read; the verbs are {', '.join(get_args(Verb))}"


class Role(Declared, kw_only=True):
    """A custom role. ``rights`` are ``RESOURCE:VERB``, ``*`` for any.

    Its scope is what one of the entries of ``perimeter`` or ``facts`` names; without entries, everything.
    """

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
    facts: Annotated[
        list[str],
        msgspec.Meta(
            description="The scope by facts, one search per line, as in team:network infos.site:paris.",
            max_length=MOST_FACTS,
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
        self.scope()

    def scope(self) -> Scope | None:
        """Return the entities that the role is limited to; None for all. Raises InputError."""
        selections = [selection.read(each, f"facts[{place}]") for place, each in enumerate(self.facts)]
        return Scope((frozenset((*self.perimeter, *selections)),)) if self.perimeter or selections else None

    def may(self, right: str) -> bool:
        """Tell whether the role has a right."""
        resource, _, verb = right.partition(":")
        return not {right, f"{resource}:*", f"*:{verb}", "*:*"}.isdisjoint(self.rights)


KIND: DeclaredKind[Role] = DeclaredKind("role", Role, columns=("rights", "perimeter", "facts"))
