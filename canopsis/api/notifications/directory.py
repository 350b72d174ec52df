"""Loads who can be notified."""

from __future__ import annotations

from canopsis.api.http.call import Call
from canopsis.core.notifications.recipients.directory import KINDS, Directory
from canopsis.store import fallback, inactive_contacts
from canopsis.store.live_rules import LiveDeclared


def directory(call: Call) -> Directory:
    """Load the receivers, contacts and rotas that recipient addresses can refer to. Raises StoreError."""
    inactive, defaults = call.ask(inactive_contacts.find_ids), call.ask(fallback.read_defaults)
    return Directory.of(LiveDeclared(KINDS).current(call), inactive=inactive, defaults=defaults)
