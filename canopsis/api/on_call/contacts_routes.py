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
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.rules.crud import crud_of, stored_rule
from canopsis.core.notifications.recipients import receiver
from canopsis.core.on_call.addresses import ADDRESS, address_of
from canopsis.core.on_call.contact import KIND, Contact
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, RequestError
from canopsis.store import rules, user_contacts
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

resource = Resource("contacts", service="contacts")


def _allow(call: Call, sent: Contact | None, _stored: Document | None) -> None:
    if sent is not None:
        _demand_usable_receivers(call, sent)


def _demand_usable_receivers(call: Call, person: Contact) -> None:
    for address in person.addresses().values():
        if address_of(address).kind != "receiver":
            continue
        stored = stored_rule(call, receiver.KIND.name, address)
        if stored and not person.phone and parse(receiver.Receiver, rules.without_metadata(stored)).needs_phone:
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
