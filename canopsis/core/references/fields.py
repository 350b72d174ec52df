"""Declares what a field refers to. The check, the list of uses and the console's picker are derived from that."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

SCHEMA_KEY = "x-ref"

CONTACT, ROTA, TEAM, RECEIVER, MAIL_SERVER = "contact", "rota", "team", "receiver", "mail-server"
ROLE, RIGHT, BUSINESS_SERVICE = "role", "right", "business-service"

PERSON = "person"
"""The owner or assignee of an alarm: a contact, a team or a login. It may also be somebody unknown to Canopsis."""

RECIPIENT = "recipient"
"""An address such as ``rota:ops/2``, whose prefix says what it refers to."""

PATTERN = "pattern"
"""Conditions on an alarm, an event or an entity, which can name teams, people and business services."""

SEARCH = "search"
"""A search such as ``team:dba infos.site:paris``."""

FIELD_VALUE = "field-value"
"""A value for the event field that the sibling ``field`` names."""

NOTIFIER_SETTINGS = "notifier-settings"
"""The settings of the sibling ``notifier``, which can rely on a mail server or on the Slack app."""


def refers_to(target: str, *, forwards_pages: bool = True, needs_mail_server: bool = True) -> Meta:
    """Declare that a field names an item of the kind ``target``, or has one of the shapes above.

    Args:
        forwards_pages: False if a page for the item does not go on to the target, so that they cannot form a cycle.
        needs_mail_server: False if a mail address may be saved before the mail server is.
    """
    options = {"forwards_pages": forwards_pages, "needs_mail_server": needs_mail_server}
    return Meta(extra_json_schema={SCHEMA_KEY: target}, extra={SCHEMA_KEY: options})


ContactId = Annotated[str, refers_to(CONTACT)]
RotaId = Annotated[str, refers_to(ROTA)]
TeamId = Annotated[str, refers_to(TEAM)]
RoleId = Annotated[str, refers_to(ROLE)]
BusinessServiceId = Annotated[str, refers_to(BUSINESS_SERVICE)]
PersonId = Annotated[str, refers_to(PERSON)]
Recipient = Annotated[str, refers_to(RECIPIENT)]
