"""Saves on-call rotas and their overrides. An edit keeps its running turns and the overrides that users added."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from msgspec import structs

from canopsis.api.http.call import Call
from canopsis.api.on_call.team_scope import (
    demand_own_person,
    demand_own_rota,
    find_own_people,
    is_own_rota,
    read_attendance,
)
from canopsis.api.rules.crud import crud_of, stored_rule, stored_rules
from canopsis.api.rules.references import check_forwarding
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.shift_notices import QUIET_NOTIFIERS
from canopsis.core.on_call import contact
from canopsis.core.on_call.duty import check_cost
from canopsis.core.on_call.edits import continue_turns
from canopsis.core.on_call.overrides import prune_overrides
from canopsis.core.on_call.rota import KIND, Override, Rota
from canopsis.core.on_call.turns import counting_of
from canopsis.core.references.documents import Reference
from canopsis.core.references.fields import Declaration
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, InvalidRule, RequestError
from canopsis.store import rules, team_rotas, user_contacts
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

_MAX_ATTEMPTS = 5


def _continue_turns(call: Call, sent: Rota, stored: Document | None) -> Rota:
    try:
        before = rota_of(stored) if stored else None
    except InvalidRule:
        # This release cannot use the stored rota, so it has no running turn.
        before = None
    return continue_turns(sent, before, call.now)


def _with_overrides(_call: Call, sent: Mapping[str, Any], existing: Document | None) -> Mapping[str, Any]:
    """Return the submitted rota with the overrides that users added to the stored rota, so that saving keeps them.

    If the submitted rota has no ``overrides`` field, all stored overrides are kept.
    """
    stored = existing.get("overrides", []) if existing else []
    given = sent.get("overrides", stored)
    if existing is None or not isinstance(given, list):
        return sent
    declared = [override for override in given if not (isinstance(override, dict) and override.get("by"))]
    return {**sent, "overrides": [*declared, *(override for override in stored if override.get("by"))]}


def _allow(call: Call, sent: Rota | None, stored: Document | None) -> None:
    if sent is not None:
        demand_own_rota(call, sent.id)
        _check_announce(call, sent, stored or {})
        for name, field in sent.contacts(call.now).items():
            demand_own_person(call, name, field)
        check_cost(sent, call.now)
    elif call.scope is not None:
        raise RequestError(403, "A team cannot delete its rota. Ask an admin.")


def _check_announce(call: Call, sent: Rota, stored: Document) -> None:
    for index, address in enumerate(sent.announce):
        field = f"announce[{index}]"
        if address in stored.get("announce", ()):
            continue
        if call.scope is not None:
            detail = f"{field}: recipients are site-wide. Ask an admin to add {address}."
            raise RequestError(403, detail, {"field": field, "value": address})
        named = stored_rule(call, receiver.KIND.name, address)
        if named is not None and named["notifier"] not in QUIET_NOTIFIERS:
            allowed = f"a receiver of one of these kinds: {', '.join(QUIET_NOTIFIERS)}"
            raise InputError(field, address, allowed, problem="{value} does not take announcements")


def _normalize_for_export(rota: Rota) -> Rota:
    """Return a rota for export, without the overrides that users added on top of its definition.

    ``turns`` (which handovers advance the rotation) is made explicit, so that an import gives the same schedule.
    """
    overrides = [override for override in rota.overrides if not override.by]
    layers = [structs.replace(layer, turns=counting_of(layer) if layer.hours else None) for layer in rota.list_layers()]
    return structs.replace(rota.with_turns_of(layers), overrides=overrides)


def _get_all(db: Store, ids: Collection[str]) -> dict[str, Document]:
    return rules.get_all(db, KIND.name, ids)


_CRUD = crud_of(KIND)
ROTAS = replace(
    _CRUD,
    thing=replace(_CRUD.thing, is_visible=lambda call, stored: is_own_rota(call, stored["id"])),
    listing=team_rotas.listing,
    bounded=True,
    allow=_allow,
    fill=_with_overrides,
    complete=_continue_turns,
    get_all=_get_all,
    normal=_normalize_for_export,
)


def demand_contact(call: Call, rota_id: str, name: str, field: str) -> None:
    """Raise InputError if a rota's contact does not exist or refers back to the rota. Raises StoreError."""
    demand_own_person(call, name, field)
    call.references.resolve_id(contact.KIND.name, name, field)
    check_forwarding(
        call, (KIND.name, rota_id), [Reference(field, contact.KIND.name, name, Declaration(contact.KIND.name))]
    )


def rota_of(stored: Document) -> Rota:
    return parse(Rota, rules.without_metadata(stored))


def rota_with_absences(call: Call, stored: Document) -> Rota:
    return read_attendance(call).apply(rota_of(stored))


def find(call: Call, rota_id: str) -> Document:
    """Return a stored rota. Raises RequestError (404), StoreError."""
    return ROTAS.thing.find(replace(call, path={ROTAS.thing.segment: rota_id}))


def list_own_rotas(call: Call) -> list[Rota]:
    """Return the rotas in the caller's scope, as they are stored. Raises StoreError."""
    rotas = parse_usable(KIND, stored_rules(call, KIND.name)[KIND.name])
    return [rota for rota_id, rota in rotas if is_own_rota(call, rota_id)]


def list_rotas(call: Call, contact_id: str) -> list[Rota]:
    """Return the rotas in the caller's scope that can put a contact on call, with absences. Raises StoreError."""
    return [rota for rota in map(read_attendance(call).apply, list_own_rotas(call)) if contact_id in rota.contacts()]


def list_people(call: Call) -> list[contact.Contact]:
    """Return the contacts that the caller may put on call. Raises StoreError."""
    own = find_own_people(call)
    people = parse_usable(contact.KIND, stored_rules(call, contact.KIND.name)[contact.KIND.name])
    return [person for key, person in people if own is None or key in own]


def own_contact_id(call: Call) -> str:
    """Return the id of the contact that is linked to the caller, or else the caller's name."""
    own = call.ask(user_contacts.of_user, call.user)
    return own[0].id if own else call.user


def names_of(call: Call, ids: Iterable[str]) -> dict[str, str]:
    """Return display names by contact id, omitting contacts without a name. Raises StoreError."""
    contacts = call.ask(rules.get_all, contact.KIND.name, set(ids))
    return {key: person["name"] for key, person in contacts.items() if person.get("name")}


def change_overrides(call: Call, rota_id: str, change: Callable[[list[Override]], list[Override]]) -> None:
    """Apply ``change`` to a rota's overrides, drop expired ones, and save, retrying on a concurrent update.

    Raises RequestError, InputError, StoreError.
    """
    for _ in range(_MAX_ATTEMPTS):
        existing = find(call, rota_id)
        rota = rota_of(existing)
        changed = structs.replace(rota, overrides=prune_overrides(change(rota.overrides), call.now))
        if changed == rota:
            return
        call.stop_if_preview(partial(ROTAS.build_draft, call, [changed]))
        if stored := call.ask(ROTAS.put, changed, call.user, existing["rev"]):
            call.changes.update(before=existing, after=stored)
            return
    raise RequestError(409, f"other requests changed the rota {rota_id} at the same time: retry")
