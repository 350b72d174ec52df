"""Permissions: the rights and the scope that a user's roles give.

Each endpoint needs a right, ``RESOURCE:VERB``, and names the lowest built-in role that has it (reader, operator,
admin). Acknowledging, like every action on an alarm, needs ``alarms:act``: operators and admins have it, and a
custom role can give it for the entities in its scope. ``GET /api/v1/rights`` lists all rights.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import reduce

from canopsis.api.auth import Identity
from canopsis.api.auth.cache import Lookups
from canopsis.api.backend.interfaces import Database
from canopsis.core.entities.scope import Scope, covers, within
from canopsis.core.entities.selection import Members, Selection, read
from canopsis.core.rules.role import KIND, SHIPPED, Role, Shipped
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, InvalidRule, RequestError
from canopsis.store import rules
from canopsis.store.lists import members
from canopsis.store.mongo.client import Store

NOTHING = Scope((frozenset(),))
"""The scope of who may not do something at all."""

MEMBERS_FRESH = 5.0
"""Seconds after which a scope by facts follows a change of entities."""


class Roles:
    """The roles of a site. ``lowest`` is the lowest shipped role that has a right, by right."""

    def __init__(self, database: Database, lowest: Mapping[str, Shipped]) -> None:
        self.lowest = lowest
        self._own = Lookups(lambda _kind: database.ask(own_roles))
        self._members = Lookups(lambda each: _members(database, each))

    def scope(self, identity: Identity, right: str) -> Scope | None:
        """Return with which entities somebody may do something; None for all.

        Raises RequestError (403) for who may not do it, or whose scope has too many members; StoreError.
        """
        found = self._reach(identity, right)
        if found == NOTHING:
            raise self._refusal(identity, right)
        return found and found.resolved(self._members_of)

    def _members_of(self, selection: Selection) -> Members:
        found = self._members.get(selection.text, MEMBERS_FRESH)
        if isinstance(found, Members):
            return found
        detail = f"the scope of one of your roles is too large; ask an administrator to change its facts: {found}"
        raise RequestError(403, detail, {"field": "facts"})

    def reach(self, identity: Identity, *rights: str) -> Scope | None:
        """Return with which entities somebody has all these rights: NOTHING, or None for all. Raises StoreError."""
        try:
            return reduce(within, (self.scope(identity, right) for right in rights))
        except RequestError:
            return NOTHING

    def rights(self, identity: Identity) -> dict[str, Scope | None]:
        """Return what somebody may do, and with which entities; None for all. Raises StoreError."""
        found = {right: self._reach(identity, right) for right in sorted(self.lowest)}
        return {right: scope for right, scope in found.items() if scope != NOTHING}

    def demand_known(self, names: Mapping[str, str]) -> None:
        """Raise InputError for a role that there is not; ``names`` are by the field that each stands in."""
        known = [*SHIPPED, *sorted(self._own.get(KIND.name, 0.0) or {})]
        for field, name in names.items():
            if name not in known:
                raise InputError(field, name, ", ".join(known))

    def demand_as_much(self, identity: Identity | None, other: Identity) -> None:
        """Raise RequestError (403) for who may not do all that ``other`` may. Raises StoreError."""
        # A role that was given more a moment ago counts: what is remembered of roles is asked again.
        self._own.get(KIND.name, 0.0)
        self._demand(identity, {right: self._reach(other, right) for right in self.lowest}, f"{other.name} has")

    def demand_all_of(self, identity: Identity | None, role: Role) -> None:
        """Raise RequestError (403) for who may not do all that ``role`` gives. Raises StoreError."""
        given = {right: role.scope() for right in self.lowest if role.may(right)}
        self._demand(identity, given, f"the role {role.id} gives")

    def _demand(self, identity: Identity | None, wanted: Mapping[str, Scope | None], whose: str) -> None:
        for right, scope in sorted(wanted.items()):
            if not covers(self._reach(identity, right) if identity else NOTHING, scope):
                detail = f"{whose} {right} beyond your own rights or scope: you cannot grant more than you have"
                raise RequestError(
                    403, detail, {"field": "roles", "value": right, "allowed": "your own rights and scope"}
                )

    def _reach(self, identity: Identity, right: str) -> Scope | None:
        """Return with which entities somebody may do something: NOTHING for who may not, None for all."""
        found = _together(self._of(identity.roles, right))
        limit = _together(self._of([identity.limit], right)) if identity.limit else None
        return NOTHING if NOTHING in (found, limit) else within(found, limit)

    def _of(self, names: Iterable[str], right: str) -> list[Scope | None]:
        """Return the scope of each role that has a right."""
        found: list[Scope | None] = []
        for name in names:
            if name in SHIPPED:
                if SHIPPED.index(name) >= SHIPPED.index(self.lowest[right]):
                    found.append(None)
            elif (role := (self._own.get(KIND.name) or {}).get(name)) is not None and role.may(right):
                found.append(role.scope())
        return found

    def _refusal(self, identity: Identity, right: str) -> RequestError:
        having = ", ".join(SHIPPED[SHIPPED.index(self.lowest[right]) :])
        roles = ", ".join(identity.roles) or "no role"
        limited = f", with a key limited to the role {identity.limit}" if identity.limit else ""
        detail = f"{identity.name} has the roles: {roles}{limited}; this needs the right {right} (roles: {having})"
        allowed = f"{having}, or another role with the right {right}"
        return RequestError(403, detail, {"field": "role", "value": identity.limit or roles, "allowed": allowed})


def own_roles(db: Store) -> dict[str, Role]:
    """Return the roles of a site's own that can be read, by name. Raises StoreError."""
    stored = rules.changed(db, (KIND.name,), {})
    found: dict[str, Role] = {}
    for document in stored.of_kind[KIND.name] if stored else ():
        try:
            role = parse(Role, document)
        except InvalidRule:
            continue
        found[role.id] = role
    return found


def _members(database: Database, text: str) -> Members | InputError:
    """Return who is in a selection, or why nobody can tell: that took long to find out, and is remembered too."""
    try:
        return database.ask(members.find, read(text, "facts"))
    except InputError as error:
        return error


def _together(found: Sequence[Scope | None]) -> Scope | None:
    """Return the union of the scopes of some roles; None if one of them is unlimited."""
    sides = [each.sides[0] for each in found if each is not None]
    return Scope((frozenset().union(*sides),)) if len(sides) == len(found) else None
