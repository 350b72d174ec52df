"""Receivers: notification targets such as a chat room, pager or ticket system, which many rules can share."""

from collections.abc import Mapping
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.core.on_call.contact import Contact
from canopsis.core.references.fields import NOTIFIER, refers_to
from canopsis.core.rules.rule import ConfigKind, ConfigObject

DEFAULT_PER_MINUTE = 10

_DEFAULT_RATES = {
    # A workflow posts 25 cards in five minutes, and accepts more without an error. Shift notices need some too.
    "teams": 4,
    # These take no digests, so a low rate delays pages. PagerDuty allows 120 events a minute for each key. The limit
    # of JSM depends on the plan, and a request beyond it is retried. Pushover limits only the messages of a month.
    "pagerduty": 120,
    "jsm": 120,
    "pushover": 120,
}
"""The messages per minute of the notifiers for which the default ``per_minute`` does not fit."""

PAGER_NOTIFIERS = frozenset({"mail", "sms", "twilio_voice", "ntfy", "pushover", "pagerduty", "jsm"})
"""The notifiers that reach a person's mailbox or phone, or page through another service."""

WEBHOOK_NOTIFIERS = frozenset({"webhook", "ticket-webhook"})
"""The notifiers that send the subject in its fixed form for programs."""

CHAT_NOTIFIERS = frozenset({"slack", "slack_app", "mattermost", "teams", "telegram", "discord", "google_chat"})
_TICKET_NOTIFIERS = frozenset({"glpi", "jira", "servicenow", "ticket-webhook"})
_KNOWN_NOTIFIERS = PAGER_NOTIFIERS | CHAT_NOTIFIERS | _TICKET_NOTIFIERS | {"log"}

NO_PHONE_NUMBER = "This receiver has no number. Use it in a contact that has a phone, and test it under My paging."


class Receiver(ConfigObject, kw_only=True):
    """A notification target with a rate limit. Its notifier defines which ``settings`` are allowed."""

    notifier: Annotated[str, Meta(description="How the message is sent."), refers_to(NOTIFIER)]
    settings: Annotated[dict[str, Any], Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    per_minute: Annotated[
        Annotated[int, Meta(ge=1, le=100_000)] | None,
        Meta(
            description="At most this many messages in any minute; none is dropped. "
            "Empty: 120 for PagerDuty, JSM and Pushover, 4 for Teams, and otherwise 10."
        ),
    ] = None
    pager: Annotated[bool, Meta(description="It wakes somebody, so it counts like a person.")] = False

    @property
    def is_pager(self) -> bool:
        return self.pager or self.notifier in PAGER_NOTIFIERS

    @property
    def is_of_unknown_kind(self) -> bool:
        """Whether it may or may not wake somebody, as a plain webhook or Apprise."""
        return not self.pager and self.notifier not in _KNOWN_NOTIFIERS

    @property
    def rate_limit(self) -> int:
        """The messages per minute that it is sent at most."""
        return self.per_minute or _DEFAULT_RATES.get(self.notifier, DEFAULT_PER_MINUTE)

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
