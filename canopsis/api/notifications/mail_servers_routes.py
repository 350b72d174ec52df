"""Routes for the mail servers that notification rules use."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from msgspec import structs

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.notifications.references import demand_unused
from canopsis.api.rules.crud import MaskedRuleStore, crud_of, parse_storable_rule
from canopsis.core.notifications.mail_server import KIND, SECRETS, MailServer
from canopsis.errors import InputError
from canopsis.notifiers.mail import NOTIFIER
from canopsis.notifiers.notifier import MASK, unmasked
from canopsis.store.mongo.operations import Document

resource = Resource("mail_servers", service="mail_servers")


def _parse_server(sent: Mapping[str, Any]) -> MailServer:
    # Check secrets first, because the default validation error would include the value.
    for name in SECRETS:
        if not isinstance(sent.get(name, ""), str):
            allowed = "a text; in YAML, put digits in quotes"
            raise InputError(name, MASK, allowed, problem="the value has the wrong type")
    return parse_storable_rule(KIND, sent)


def _restore_secrets(server: MailServer, before: Document) -> MailServer:
    shown = NOTIFIER.shown(before)
    secrets = {name: unmasked(getattr(server, name), shown.get(name), before.get(name), name) for name in SECRETS}
    return structs.replace(server, **secrets)


def _demand_unused(call: Call, sent: MailServer | None, found: Document | None) -> None:
    if sent is None and found is not None:
        demand_unused(call, KIND.name, found["id"])


SERVERS = replace(
    crud_of(KIND, MaskedRuleStore(KIND.name, NOTIFIER.shown, _restore_secrets)),
    parse=_parse_server,
    allow=_demand_unused,
)
SERVERS.declare(resource)
