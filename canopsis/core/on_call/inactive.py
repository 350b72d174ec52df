"""Contacts whose user is disabled or deleted, and the rotas, teams and rules that still rely on them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.core.on_call.addresses import ACCOUNT_KINDS, address_of

UserState = Literal["disabled", "deleted"]


class Dependent(msgspec.Struct, frozen=True):
    """A rota, team, contact or notification rule that notifies a contact. `notification-settings` is the fallback."""

    kind: str
    id: str


class InactiveContact(msgspec.Struct, frozen=True):
    """A contact that is not notified, because its user is disabled or deleted."""

    id: str
    name: str
    user: str
    state: UserState
    used_by: Annotated[tuple[Dependent, ...], Meta(description="What names the contact, directly or not.")] = ()


_ANY_TEAM = Dependent("alarm", "team")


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
    """Yield each rota, team, contact, rule and settings object, paired with the set of those that it refers to."""
    for rota in by_kind["rota"].values():
        yield Dependent("rota", rota.id), {Dependent("contact", name) for name in rota.contacts(now)}
    for team in by_kind["team"].values():
        yield Dependent("team", team.id), {Dependent(*named) for named in team.references().values()}
    for contact in by_kind["contact"].values():
        yield Dependent("contact", contact.id), _named_by(contact.to)
    for rule in by_kind["notification-rule"].values():
        if rule.enabled:
            addresses = (text for step in (rule, *rule.escalate) for text in step.to)
            yield Dependent("notification-rule", rule.id), _named_by(addresses)
    for settings in by_kind["notification-settings"].values():
        yield Dependent("notification-settings", settings.id), _named_by(settings.fallback)


def _named_by(addresses: Iterable[str]) -> set[Dependent]:
    return {
        Dependent("contact" if address.kind in ACCOUNT_KINDS else address.kind, address.name)
        for address in map(address_of, addresses)
    }
