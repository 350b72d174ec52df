"""Receivers: notification targets such as a chat room, pager or ticket system, which many rules can share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.core.on_call.contact import Contact
from canopsis.core.rules.rule import ConfigKind, ConfigObject

DEFAULT_PER_MINUTE = 10

_TEAMS_PER_MINUTE = 4
"""A Teams workflow posts 25 cards in five minutes, and accepts more without an error. Shift notices need some too."""

PAGER_NOTIFIERS = frozenset({"mail", "sms", "twilio_voice", "ntfy", "pushover", "pagerduty", "jsm"})
"""The notifiers that reach a person's mailbox or phone, or page through another service."""

NO_PHONE_NUMBER = "This receiver has no number. Use it in a contact that has a phone, and test it under My paging."


class Receiver(ConfigObject, kw_only=True):
    """A notification target with a rate limit. Its notifier defines which ``settings`` are allowed."""

    notifier: Annotated[str, Meta(description="How the message is sent.")]
    settings: Annotated[dict[str, Any], Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    per_minute: Annotated[
        int, Meta(description="At most this many messages in any minute; none is dropped.", ge=1, le=100_000)
    ] = DEFAULT_PER_MINUTE
    pager: Annotated[bool, Meta(description="It wakes somebody, so a chat room cannot stand in for it.")] = False

    @property
    def is_pager(self) -> bool:
        return self.pager or self.notifier in PAGER_NOTIFIERS

    @property
    def rate_limit(self) -> int:
        """The messages per minute that it is sent at most."""
        has_default_rate = self.per_minute == DEFAULT_PER_MINUTE
        return _TEAMS_PER_MINUTE if self.notifier == "teams" and has_default_rate else self.per_minute

    @property
    def needs_phone(self) -> bool:
        """Whether it sends to the phone of the contact who names it, because it has no number of its own."""
        return self.notifier in ("sms", "twilio_voice") and not self.settings.get("to")


def mailbox(address: str) -> Receiver:
    """Return an implicit mail receiver for an address that a rule or contact lists directly."""
    return Receiver(id=address, notifier="mail", settings={"to": [address]})


def phone_destination(receiver_id: str, contact_id: str) -> str:
    """Name the destination for one contact's phone, such as ``sms/alice``. It has its own queue and rate limit."""
    return f"{receiver_id}/{contact_id}"


def split_destination(name: str) -> tuple[str, str]:
    """Return a destination's address, and the id of the contact whose phone it uses, if any."""
    address, _, contact_id = name.partition("/")
    return (name, "") if "@" in name else (address, contact_id)


def find_receiver(name: str, receivers: Mapping[str, Receiver], contacts: Mapping[str, Contact]) -> Receiver | None:
    """Return the receiver that delivers to a destination, or None if it no longer exists."""
    if "@" in name:
        return mailbox(name)
    receiver_id, contact_id = split_destination(name)
    receiver, person = receivers.get(receiver_id), contacts.get(contact_id)
    if receiver is None or person is None or not receiver.needs_phone or not person.phone:
        return receiver
    to = [person.phone] if receiver.notifier == "sms" else person.phone
    return msgspec.structs.replace(receiver, settings=receiver.settings | {"to": to})


KIND: ConfigKind[Receiver] = ConfigKind("receiver", Receiver, columns=("notifier", "per_minute"), secrets=("settings",))
