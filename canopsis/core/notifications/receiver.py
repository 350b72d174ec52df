"""Receivers: notification targets such as a chat room, pager or ticket system, which many rules can share."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.core.rules.rule import ConfigKind, ConfigObject

DEFAULT_PER_MINUTE = 10


class Receiver(ConfigObject, kw_only=True):
    """A notification target with a rate limit. Its notifier defines which ``settings`` are allowed."""

    notifier: Annotated[str, Meta(description="How the message is sent.")]
    settings: Annotated[dict[str, Any], Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    per_minute: Annotated[
        int, Meta(description="At most this many messages in any minute; none is dropped.", ge=1, le=100_000)
    ] = DEFAULT_PER_MINUTE


def mailbox(address: str) -> Receiver:
    """Return an implicit mail receiver for an address that a rule or contact lists directly."""
    return Receiver(id=address, notifier="mail", settings={"to": [address]})


KIND: ConfigKind[Receiver] = ConfigKind("receiver", Receiver, columns=("notifier", "per_minute"), secrets=("settings",))
