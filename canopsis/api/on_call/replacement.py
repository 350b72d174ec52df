"""Shows what names a contact, and gives all those places to another contact."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from canopsis.api.config_as_code.sections import sections
from canopsis.api.http.call import Call
from canopsis.api.notifications.references import demand_stored, find_referrers
from canopsis.api.on_call.absences import find_stand_in_rotas, replace_stand_in
from canopsis.api.rules.crud import parse_storable_rule
from canopsis.core.on_call.contact import KIND
from canopsis.core.on_call.inactive import Dependent
from canopsis.core.on_call.replacement import replace_contact
from canopsis.core.rules.kinds import kinds
from canopsis.errors import InputError, RequestError
from canopsis.store import inactive_contacts


class ContactReplacement(msgspec.Struct, forbid_unknown_fields=True):
    """Who takes the place of a contact."""

    replacement: Annotated[str, Meta(description="The contact who takes over.", min_length=1, max_length=64)]


def list_references(call: Call, contact_id: str) -> list[Dependent]:
    rotas = [("rota", rota_id) for rota_id in find_stand_in_rotas(call, contact_id)]
    return [Dependent(*item) for item in dict.fromkeys([*find_referrers(call, KIND.name, contact_id), *rotas])]


def replace_everywhere(call: Call, old: str, new: str) -> list[Dependent]:
    """Change every item that names ``old``, and return them. Raises InputError, RequestError, StoreError.

    Each item passes the rights and checks of its own route before the first one is written.
    """
    demand_stored(call, (KIND.name, new), "replacement", new)
    if new == old or new in call.ask(inactive_contacts.find_ids):
        raise InputError("replacement", new, "another contact, whose user is enabled")

    references, planned = list_references(call, old), []
    for item in references:
        section = sections()[item.kind]
        authorized, crud = section.authorize(call, "PUT"), section.crud
        if existing := call.ask(crud.thing.get, item.id):
            document = replace_contact(item.kind, crud.written(existing), old=old, new=new, now=call.now)
            changed = parse_storable_rule(kinds()[item.kind], document)
            crud.allow(authorized, changed, existing)
            planned.append((crud, existing, changed))

    call.changes.update(before=[], after=[])
    for crud, existing, changed in planned:
        stored = call.ask(crud.put, changed, call.user, existing["rev"])
        if stored is None:
            raise RequestError(
                409, f"The {crud.thing.noun} {existing['id']} has just changed. Retry to replace the rest."
            )
        call.changes["before"].append(existing)
        call.changes["after"].append(stored)
    replace_stand_in(call, old, new)
    return references
