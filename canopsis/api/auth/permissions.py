"""Permissions: the rights and the scope that a user's roles give.

Each endpoint needs a right, ``RESOURCE:VERB``, and names the lowest built-in role that has it (reader, operator,
admin). Acknowledging, like every action on an alarm, needs ``alarms:act``: operators and admins have it, and a
custom role can give it for the entities in its scope. ``GET /api/v1/rights`` lists all rights.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import reduce

from canopsis.api.auth import Identity
from canopsis.api.backend.cache import OUTAGE_TTL, LookupCache
from canopsis.api.backend.interfaces import Database
from canopsis.core.entities.scope import Scope, covers, intersect_scopes
from canopsis.core.entities.selection import Members, Selection, read
from canopsis.core.role import (
    BUILT_IN_ROLES,
    KIND,
    RESERVED_ROLES,
    SEND_ONLY,
    SEND_ONLY_RIGHTS,
    BuiltInRole,
    Role,
    describe_void_scopes,
)
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, InvalidRule, RequestError
from canopsis.store import rules
from canopsis.store.entities import members
from canopsis.store.mongo.client import Store

NOTHING = Scope((frozenset(),))
"""The empty scope, which means that the caller does not have the right at all."""

MEMBERS_TTL = 5.0
"""Seconds to cache the list of entities for a scope that selects them by their attributes."""


class Roles:
    """Determines which permissions a user's roles give, and on which entities.

    ``lowest`` maps each permission to the least privileged built-in role that has it.
    """

    def __init__(self, database: Database, lowest: Mapping[str, BuiltInRole]) -> None:
        self.lowest = lowest
        self._custom_roles = LookupCache(lambda _kind: database.ask(custom_roles), outage_ttl=OUTAGE_TTL)
        self._reloads_by_missing_role = LookupCache(lambda _name: self._custom_roles.get(KIND.name, 0.0))
        self._members = LookupCache(lambda text: _members(database, text))

    def reload(self) -> None:
        self._custom_roles.get(KIND.name, 0.0)

    def scope(self, identity: Identity, right: str) -> Scope | None:
        """Return the entities on which the caller has ``right``, or None for all entities.

        Raises RequestError (403) if the caller lacks the right or the scope has too many entities, and StoreError.
        """
        unresolved = self._unresolved_scope(identity, right)
        if unresolved == NOTHING:
            raise self._forbidden(identity, right)
        return unresolved and unresolved.resolved(self._members_of)

    def _members_of(self, selection: Selection) -> Members:
        cached = self._members.get(selection.text, MEMBERS_TTL)
        if isinstance(cached, Members):
            return cached
        detail = f"the scope of one of your roles is too large; ask an administrator to change its facts: {cached}"
        raise RequestError(403, detail, {"field": "facts"})

    def reach(self, identity: Identity, *rights: str) -> Scope | None:
        """Return the entities on which the caller has all of ``rights``, or None for every entity.

        Returns the empty scope ``NOTHING`` if a right is missing. Raises StoreError.
        """
        try:
            return reduce(intersect_scopes, (self.scope(identity, right) for right in rights))
        except RequestError:
            return NOTHING

    def rights(self, identity: Identity) -> dict[str, Scope | None]:
        """Return each right of the caller with its scope, which is None for all entities. Raises StoreError."""
        scopes = {right: self._unresolved_scope(identity, right) for right in sorted(self.lowest)}
        return {right: scope for right, scope in scopes.items() if scope != NOTHING}

    def describe_void_scopes(self, names: Sequence[str]) -> list[str]:
        """Return a warning for each of these roles whose scope limits nothing. Raises StoreError."""
        custom = (self._find_custom_role(name) for name in names if name not in RESERVED_ROLES)
        return describe_void_scopes(names, {role.id: role for role in custom if role})

    def require_rights_of_user(self, identity: Identity | None, other: Identity) -> None:
        """Raise RequestError (403) unless ``identity`` has every right and scope of ``other``. Raises StoreError."""
        # Reload the cached roles, so that rights granted a moment ago are included.
        self.reload()
        self._require_rights(
            identity, {right: self._unresolved_scope(other, right) for right in self.lowest}, f"{other.name} has"
        )

    def require_rights_of_role(self, identity: Identity | None, role: Role) -> None:
        """Raise RequestError (403) unless ``identity`` has every right and scope of ``role``. Raises StoreError."""
        given = {right: role.scope() for right in self.lowest if role.may(right)}
        self._require_rights(identity, given, f"the role {role.id} gives")

    def _require_rights(self, identity: Identity | None, wanted: Mapping[str, Scope | None], grantor: str) -> None:
        for right, scope in sorted(wanted.items()):
            if not covers(self._unresolved_scope(identity, right) if identity else NOTHING, scope):
                detail = f"{grantor} {right} beyond your own rights or scope: you cannot grant more than you have"
                raise RequestError(
                    403, detail, {"field": "roles", "value": right, "allowed": "your own rights and scope"}
                )

    def _unresolved_scope(self, identity: Identity, right: str) -> Scope | None:
        """Return the scope in which the caller has ``right``, without looking up the entities that its filters match.

        If the caller's API key is restricted to a role, that role narrows the scope. None means all entities, and
        ``NOTHING`` means that the right is not granted.
        """
        if identity.sends_only and right not in SEND_ONLY_RIGHTS:
            return NOTHING
        combined = _union(self._role_scopes(identity.roles, right))
        limit = _union(self._role_scopes([identity.limit], right)) if identity.limit else None
        return NOTHING if NOTHING in (combined, limit) else intersect_scopes(combined, limit)

    def _role_scopes(self, names: Iterable[str], right: str) -> list[Scope | None]:
        scopes: list[Scope | None] = []
        for name in names:
            if name in BUILT_IN_ROLES:
                if BUILT_IN_ROLES.index(name) >= BUILT_IN_ROLES.index(self.lowest[right]):
                    scopes.append(None)
            elif name == SEND_ONLY:
                if right in SEND_ONLY_RIGHTS:
                    scopes.append(None)
            elif (role := self._find_custom_role(name)) is not None and role.may(right):
                scopes.append(role.scope())
        return scopes

    def _find_custom_role(self, name: str) -> Role | None:
        if role := (self._custom_roles.get(KIND.name) or {}).get(name):
            return role
        # It may be newer than the cache. The reload is cached too, or a deleted role would cost a query each time.
        self._reloads_by_missing_role.get(name)
        return (self._custom_roles.get(KIND.name) or {}).get(name)

    def _forbidden(self, identity: Identity, right: str) -> RequestError:
        built_in = ", ".join(BUILT_IN_ROLES[BUILT_IN_ROLES.index(self.lowest[right]) :])
        roles = ", ".join(identity.roles) or "no role"
        limited = f", with a key limited to the role {identity.limit}" if identity.limit else ""
        limited += ", but is narrowed to sending" if identity.sends_only else ""
        detail = f"{identity.name} has the roles: {roles}{limited}; this needs the right {right} (roles: {built_in})"
        allowed = f"{built_in}, or another role with the right {right}"
        return RequestError(403, detail, {"field": "role", "value": identity.limit or roles, "allowed": allowed})


def custom_roles(db: Store) -> dict[str, Role]:
    """Return the custom roles by name, skipping invalid ones. Raises StoreError."""
    stored = rules.read_if_changed(db, (KIND.name,), {})
    by_id: dict[str, Role] = {}
    for document in stored.of_kind[KIND.name] if stored else ():
        try:
            role = parse(Role, document)
        except InvalidRule:
            continue
        by_id[role.id] = role
    return by_id


def _members(database: Database, text: str) -> Members | InputError:
    """Return the entities that match the filter ``text``. An error is returned, not raised, so it is cached too."""
    try:
        return database.ask(members.find, read(text, "facts"))
    except InputError as error:
        return error


def _union(scopes: Sequence[Scope | None]) -> Scope | None:
    """Return all entities that any of the roles' scopes covers, or None if one of them covers every entity."""
    sides = [scope.sides[0] for scope in scopes if scope is not None]
    return Scope((frozenset().union(*sides),)) if len(sides) == len(scopes) else None
