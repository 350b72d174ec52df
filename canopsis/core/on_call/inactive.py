"""Contacts whose user is disabled or deleted, and the rotas, teams and rules that still rely on them."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.core.references.documents import find_references, pages_alarm_field

UserState = Literal["disabled", "deleted", "removed", "no-role"]


class Dependent(msgspec.Struct, frozen=True):
    """A rota, team, contact or notification rule that notifies a contact. `notification-settings` is the fallback."""

    kind: str
    id: str


class InactiveContact(msgspec.Struct, frozen=True):
    """A contact that is not notified, because its user is disabled, deleted, gone from LDAP or has lost all roles."""

    id: str
    name: str
    user: str
    state: UserState
    used_by: Annotated[tuple[Dependent, ...], Meta(description="What names the contact, directly or not.")] = ()


_ANY_TEAM = Dependent("alarm", "team")

_KINDS_IN_ORDER = ("rota", "team", "contact", "notification-rule", "notification-settings")
"""The order in which a warning lists the dependents."""


def find_dependents(contact_id: str, by_kind: Mapping[str, Mapping[str, Any]], now: float) -> tuple[Dependent, ...]:
    """Return the rotas, teams, rules and other objects that notify a contact, with direct references first."""
    references = dict(_references(by_kind, now))
    dependents = [Dependent("contact", contact_id)]
    # The list grows during the loop, so this is a breadth-first search.
    for target in dependents:
        names = {target, _ANY_TEAM} if target.kind == "team" else {target}
        dependents += [
            item for item, named in references.items() if item not in dependents and not names.isdisjoint(named)
        ]
    return tuple(dependents[1:])


def _references(by_kind: Mapping[str, Mapping[str, Any]], now: float) -> Iterator[tuple[Dependent, set[Dependent]]]:
    """Yield each enabled item, with the items to which it passes a page."""
    for kind in _KINDS_IN_ORDER:
        for item in by_kind[kind].values():
            document = msgspec.to_builtins(item)
            if not document.get("enabled", True):
                continue
            recipients = {
                Dependent(reference.target, reference.name)
                for reference in find_references(type(item), document, now)
                if reference.declaration.forwards_pages and not reference.selects
            }
            if pages_alarm_field(document, "team"):
                recipients.add(_ANY_TEAM)
            yield Dependent(kind, item.id), recipients
