"""Receivers: a chat room, a pager, a mailing list or a ticket system, set up once for all rules."""

from __future__ import annotations

from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.core.rules.rule import Declared, DeclaredKind

PER_MINUTE = 10


class Receiver(Declared, kw_only=True):
    """Where messages go, and how many a minute. The notifier defines the allowed ``settings``."""

    notifier: Annotated[str, Meta(description="How the message is sent.")]
    settings: Annotated[dict[str, Any], Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    per_minute: Annotated[
        int, Meta(description="At most this many messages in any minute; none is dropped.", ge=1, le=100_000)
    ] = PER_MINUTE


def mailbox(address: str) -> Receiver:
    """Return the receiver that a mail address in ``to`` stands for."""
    return Receiver(id=address, notifier="mail", settings={"to": [address]})


KIND: DeclaredKind[Receiver] = DeclaredKind(
    "receiver", Receiver, columns=("notifier", "per_minute"), secrets=("settings",)
)
