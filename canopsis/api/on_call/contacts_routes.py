"""Routes to manage contacts."""

from __future__ import annotations

from dataclasses import replace

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.notifications.references import demand_known, demand_no_cycle, demand_unused
from canopsis.api.rules.crud import crud_of
from canopsis.core.on_call.contact import KIND, Contact
from canopsis.store.mongo.operations import Document

resource = Resource("contacts", service="contacts")


def _allow(call: Call, sent: Contact | None, found: Document | None) -> None:
    if sent is not None:
        for place, address in enumerate(sent.to):
            demand_no_cycle(call, (KIND.name, sent.id), address, f"to[{place}]")
        demand_known(call, sent.to, "to")
    elif found is not None:
        demand_unused(call, KIND.name, found["id"])


CONTACTS = replace(crud_of(KIND), allow=_allow)
CONTACTS.declare(resource)
