"""Routes to manage contacts."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any, cast

from flask import Response
from msgspec import structs

from canopsis.api.access.users_routes import USERS
from canopsis.api.auth import Identity
from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, one
from canopsis.api.notifications.references import demand_known, demand_no_cycle, demand_stored, demand_unused
from canopsis.api.on_call.absences import demand_no_stand_in
from canopsis.api.on_call.replacement import ContactReplacement, list_references, replace_everywhere
from canopsis.api.rules.crud import crud_of, stored_rule
from canopsis.core.notifications.recipients import receiver
from canopsis.core.on_call.addresses import ADDRESS, address_of
from canopsis.core.on_call.contact import KIND, Contact
from canopsis.core.on_call.inactive import Dependent
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, RequestError
from canopsis.store import rules, user_contacts
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

resource = Resource("contacts", service="contacts")


def _allow(call: Call, sent: Contact | None, stored: Document | None) -> None:
    if sent is not None:
        for place, address in enumerate(sent.to):
            demand_no_cycle(call, (KIND.name, sent.id), address, f"to[{place}]")
        # People can be entered before the mail server. The set-up checklist reports that it is missing.
        demand_known(call, sent.to, "to", needs_mail_server=False)
        _demand_usable_receivers(call, sent)
    elif stored is not None:
        demand_unused(call, KIND.name, stored["id"])
        demand_no_stand_in(call, stored["id"])


def _demand_usable_receivers(call: Call, person: Contact) -> None:
    for field, address in person.addresses().items():
        if address_of(address).kind != "receiver":
            continue
        stored = stored_rule(call, receiver.KIND.name, address)
        if stored is None:
            demand_stored(call, (receiver.KIND.name, address), field, address)
        elif not person.phone and parse(receiver.Receiver, rules.without_metadata(stored)).needs_phone:
            raise InputError.missing(
                "phone", person.phone, f"a number for the receiver {address}, such as +33612345678"
            )


def _keep_own_fields(_call: Call, sent: Mapping[str, Any], stored: Document | None) -> Mapping[str, Any]:
    """Keep what the contact's user has chosen. A body with ``own_fields``, as from the console, replaces it."""
    if stored is None or "own_fields" in sent or not stored.get("own_fields"):
        return sent
    kept = {"own_fields", *stored["own_fields"]}
    declared = {name: value for name, value in sent.items() if name not in kept}
    return declared | {name: stored[name] for name in kept & stored.keys()}


def _normalize_for_export(person: Contact) -> Contact:
    return structs.replace(person, own_fields=[])


def _get_all(db: Store, ids: Collection[str]) -> dict[str, Document]:
    return rules.get_all(db, KIND.name, ids)


CONTACTS = replace(
    crud_of(KIND), allow=_allow, fill=_keep_own_fields, requires_id=True, get_all=_get_all, normal=_normalize_for_export
)
CONTACTS.declare(resource)


@resource.post(
    "/users/<user_id>/contact",
    "Make a contact of a user, which follows their name and mail address.",
    role="admin",
    segments=USERS.thing.segments,
    answer=CONTACTS.answer,
    answers={
        200: "The user already has this contact.",
        201: "Created.",
        404: USERS.thing.none,
        409: "Another contact has the id.",
    },
)
def make_contact_of_user(call: Call) -> Response:
    # The contact reveals the user's address, so this also needs the right to read users.
    call.site.roles.scope(cast(Identity, call.identity), "users:read")
    user = USERS.thing.find(call)
    if linked := call.ask(user_contacts.of_user, user["id"]):
        return one(linked[0])
    if not ADDRESS.fullmatch(user["mail"]):
        allowed = f"a mail address: give the user {user['id']} one first"
        problem = f"the user {user['id']} has no valid mail address"
        raise InputError("mail", user["mail"], allowed, problem=problem, advice="Add one to the user first")

    contact_id = re.sub(r"[^A-Za-z0-9_.-]", "_", user["id"])
    new = Contact(id=contact_id, name=user["full_name"], to=[user["mail"]], user=user["id"])
    stored = call.changes["after"] = call.ask(CONTACTS.put, new, call.user, 0)
    if stored is None:
        detail = f"the contact {contact_id} already exists: set its field user to {user['id']} to link them"
        raise RequestError(409, detail, {"field": "user_id", "value": user["id"]})
    return one(stored, status=201)


@resource.get(
    "/contacts/<rule_id>/references",
    "List the rotas, teams, contacts and rules that name a contact.",
    segments=CONTACTS.thing.segments,
    answer=Dependent,
    paged=True,
    answers={404: CONTACTS.thing.none},
)
def list_contact_references(call: Call) -> Response:
    return many(list_references(call, CONTACTS.thing.find(call)["id"]))


@resource.put(
    "/contacts/<rule_id>/references",
    "Replace a contact with another one wherever it is named.",
    role="admin",
    segments=CONTACTS.thing.segments,
    body=body_of(ContactReplacement),
    answer=Dependent,
    answers={200: "The items that were changed.", 404: CONTACTS.thing.none, 409: "An item has just changed: retry."},
)
def replace_contact_references(call: Call) -> Response:
    return many(replace_everywhere(call, CONTACTS.thing.find(call)["id"], call.body.replacement))
