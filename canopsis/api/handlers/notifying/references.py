"""References to receivers, contacts, rotas and mail servers: what is named exists, and stays while it is named."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from canopsis.api.handlers.rules import stored_rule, stored_rules
from canopsis.api.http.call import Call
from canopsis.core.notifying import who
from canopsis.core.notifying.addresses import address_of
from canopsis.core.rules import mail_server, notification
from canopsis.core.rules.notifying import contact, receiver
from canopsis.errors import InputError, bounded
from canopsis.notifiers import mail
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.mongo.operations import Document

Reference = tuple[str, str]
"""The kind and the id of what is named."""


def demand_known(call: Call, addresses: Sequence[str], field: str) -> None:
    """Raise InputError, naming ``field``, for the first address that names what the site lacks. Raises StoreError."""
    for place, text in enumerate(addresses):
        named = _named(text, f"{field}[{place}]")
        if named is None or stored_rule(call, *named) is not None:
            continue
        kind, name = named
        allowed = f"a {kind} that exists: make {name} first (kind: {kind}); canopsis rules list --kind {kind} lists all"
        if kind == mail_server.KIND.name:
            allowed = f"a mail address once the site has a mail server: make it first (kind: {kind}, id: {name})"
        raise InputError(f"{field}[{place}]", text, allowed)


def demand_unused(call: Call, kind: str, item_id: str) -> None:
    """Raise InputError when another item names the one of ``kind`` that is to be deleted. Raises StoreError."""
    using = [
        f"{_noun(other)} {item['id']}"
        for other, items in stored_rules(call, *_NAMING).items()
        for item in items
        if (other, item["id"]) != (kind, item_id) and (kind, item_id) in _NAMING[other](item)
    ]
    if using:
        allowed = f"a {_noun(kind)} that nothing uses; first change {bounded(', '.join(sorted(using)))}"
        raise InputError("id", item_id, allowed)


def directory(call: Call) -> who.Directory:
    """Return what addresses name now. Raises StoreError."""
    return who.Directory.of(LiveDeclared(who.KINDS).current(call))


def _noun(kind: str) -> str:
    return kind.replace("-", " ")


def _named(text: str, field: str = "to") -> Reference | None:
    """Return what an address needs; None for one that only an alarm fills in."""
    address = address_of(text, field)
    if address.kind == "mail":
        return mail_server.KIND.name, mail_server.DEFAULT
    return None if address.kind == "alarm" else (address.kind, address.name)


def _in_to(item: Document) -> Iterator[Reference]:
    return filter(None, map(_named, item.get("to", ())))


def _in_settings(item: Document) -> Iterator[Reference]:
    settings = item.get("settings", {})
    if item.get("notifier") == mail.NOTIFIER.kind and not settings.get("host"):
        yield mail_server.KIND.name, settings.get("server") or mail_server.DEFAULT


def _in_rule(rule: Document) -> Iterator[Reference]:
    yield from _in_settings(rule)
    for stage in (rule, *rule.get("escalate", ())):
        yield from _in_to(stage)


_NAMING: dict[str, Callable[[Document], Iterator[Reference]]] = {
    notification.KIND.name: _in_rule,
    receiver.KIND.name: _in_settings,
    contact.KIND.name: _in_to,
}
"""What a stored item names, by its kind."""
