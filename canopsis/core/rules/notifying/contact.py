"""Contacts: a person or a team, and the ways to reach them."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from canopsis.core.notifications.addresses import ADDRESSES, MOST_ADDRESSES, check_addresses
from canopsis.core.rules.rule import Declared, DeclaredKind


class Contact(Declared, kw_only=True):
    """A person or a team that can be notified. The team, owner and assignee of an alarm are contact ids."""

    to: Annotated[list[str], Meta(description=ADDRESSES, min_length=1, max_length=MOST_ADDRESSES)]
    name: Annotated[str, Meta(description="The name in messages and on screens; empty: the id.", max_length=255)] = ""

    def check(self) -> None:
        super().check()
        check_addresses(self.to, "to")


KIND: DeclaredKind[Contact] = DeclaredKind("contact", Contact, columns=("name", "to"))
