"""Roles: a list of rights, and the scope that they apply to."""

import re
from collections.abc import Collection, Mapping
from typing import Annotated, Literal, get_args

import msgspec
from msgspec import UNSET, UnsetType

from canopsis.core.entities import scope, selection
from canopsis.core.entities.scope import Scope
from canopsis.core.references.fields import RIGHT, SEARCH, refers_to
from canopsis.core.rules.rule import ConfigKind, ConfigObject
from canopsis.errors import InputError

Verb = Literal["read", "create", "update", "delete", "act"]

BuiltInRole = Literal["reader", "operator", "admin"]
"""The built-in roles. Each includes the rights of the previous one, and applies to all entities."""

BUILT_IN_ROLES: tuple[BuiltInRole, ...] = get_args(BuiltInRole)

SEND_ONLY = "send-only"
"""The built-in role of tool accounts. It stands beside the others, because it lacks a reader's rights."""

SEND_ONLY_RIGHTS = frozenset({"events:create", "sources:create", "recent_changes:create"})

RESERVED_ROLES = (*BUILT_IN_ROLES, SEND_ONLY)

SCOPE_FIELDS = frozenset({"perimeter", "facts"})

MAX_RIGHTS = 200
MAX_FACTS = 20
"""The maximum number of searches in a role's ``facts``. Each one is evaluated again every few seconds."""

_RIGHT = re.compile(rf"([a-z_]+|\*):({'|'.join(get_args(Verb))}|\*)")
_RIGHT_HINT = f"RESOURCE:VERB, as in alarms:act or *:read; the verbs are {', '.join(get_args(Verb))}"

_Perimeter = Annotated[
    list[str], msgspec.Meta(description="The scope, one per line: COMPONENT or COMPONENT/RESOURCE, * for any text.")
]
_Facts = Annotated[
    list[Annotated[str, refers_to(SEARCH)]],
    msgspec.Meta(
        description="The scope by facts, one search per line, as in team:network infos.site:paris.",
        max_length=MAX_FACTS,
    ),
]


class Role(ConfigObject, kw_only=True):
    """A custom role: a list of rights of the form ``RESOURCE:VERB``, where ``*`` is a wildcard.

    It is limited to the entities that match an entry of ``perimeter`` or ``facts``. A role that has neither field
    covers every entity. One whose fields have no entries covers none.
    """

    rights: Annotated[
        list[Annotated[str, refers_to(RIGHT)]],
        msgspec.Meta(
            description="One per line: RESOURCE:VERB, as in alarms:act or *:read.", min_length=1, max_length=MAX_RIGHTS
        ),
    ]
    perimeter: _Perimeter | UnsetType = UNSET
    facts: _Facts | UnsetType = UNSET

    def check(self) -> None:
        super().check()
        if self.id in RESERVED_ROLES:
            allowed = f"a name other than those of the built-in roles: {', '.join(RESERVED_ROLES)}"
            raise InputError.duplicate("id", self.id, allowed)
        for index, right in enumerate(self.rights):
            if not _RIGHT.fullmatch(right):
                raise InputError(f"rights[{index}]", right, _RIGHT_HINT)
        scope.check(self.perimeter or (), "perimeter")
        self.scope()

    def scope(self) -> Scope | None:
        """Return the entities that the role is limited to; None for all. Raises InputError."""
        if self.perimeter is UNSET and self.facts is UNSET:
            return None
        selections = [selection.read(fact, f"facts[{index}]") for index, fact in enumerate(self.facts or ())]
        return Scope((frozenset((*(self.perimeter or ()), *selections)),))

    def may(self, right: str) -> bool:
        """Return whether the role grants a right such as ``alarms:act``, directly or through a wildcard."""
        resource, _, verb = right.partition(":")
        return not {right, f"{resource}:*", f"*:{verb}", "*:*"}.isdisjoint(self.rights)


def find_alarm_scope(names: Collection[str], custom_roles: Mapping[str, Role]) -> Scope | None:
    """Return the scope to which these roles limit the alarms that somebody sees, or None if they set no limit."""
    scopes = [role.scope() for role in map(custom_roles.get, names) if role and role.may("alarms:read")]
    if not scopes or None in scopes or not set(names).isdisjoint(BUILT_IN_ROLES):
        return None
    return Scope((frozenset(entry for scope in scopes if scope for entry in scope.sides[0]),))


def describe_void_scopes(names: Collection[str], custom_roles: Mapping[str, Role]) -> list[str]:
    """Return a warning for each of somebody's roles whose scope limits nothing, because another role has none."""
    own = [custom_roles[name] for name in names if name in custom_roles]
    unlimited = [name for name in names if name in ("operator", "admin")]
    unlimited += [
        role.id for role in own if role.scope() is None and role.may("alarms:read") and role.may("alarms:act")
    ]
    return [
        f"The scope of the role {role.id} does not limit which alarms they see and act on, "
        f"because they also have the role {unlimited[0]}. Remove that one."
        for role in own
        if unlimited and role.scope() is not None and role.may("alarms:read")
    ]


KIND: ConfigKind[Role] = ConfigKind("role", Role, columns=("rights", "perimeter", "facts"))
