"""The site-wide settings of notifications."""

import re
from typing import Annotated

import msgspec
from msgspec import Meta

from canopsis.core.on_call.addresses import MAX_ADDRESSES, account_contact_id, address_of
from canopsis.core.push import SERVICE_PATTERN
from canopsis.core.references.fields import Recipient
from canopsis.core.rules.rule import ConfigKind, ConfigObject
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError

DEFAULT = "default"
"""The id of the settings document. A site has only one."""

CONSOLE_URL = re.compile(r"https?://[\w.:\[\]-]+(/[\w.~%/-]*)?", re.ASCII)
CONSOLE_URL_HINT = "the address that people open, such as https://canopsis.example.org/console, without a user, ? or #"

_FALLBACK_HINT = "the id of a receiver, a mail address, contact:ID or rota:ID"


class NotificationSettings(ConfigObject, kw_only=True):
    """Site-wide settings: the time zone, the console URL for links, the fallback recipients and the heartbeat URL."""

    id: Annotated[str, Meta(description="Always default: a site has one item of this kind.")]
    timezone: Annotated[
        str, Meta(description="The site's time zone, such as Europe/Paris. New items that name no zone take it.")
    ] = ""
    console_url: Annotated[
        str,
        Meta(
            description="Links in messages start with this address. Empty: the address from the deployment.",
            max_length=255,
        ),
    ] = ""
    fallback: Annotated[
        list[Recipient],
        Meta(
            description="Who is notified when a rule reaches nobody, or Canopsis is down. "
            "Empty: whoever is on call in any rota, and then the administrators. "
            f"One per line: {_FALLBACK_HINT}.",
            max_length=MAX_ADDRESSES,
        ),
    ] = msgspec.field(default_factory=list)
    heartbeat_url: Annotated[
        str,
        Meta(
            description="Called once a minute while the site works, so that an outside service notices when it stops.",
            max_length=1000,
        ),
    ] = ""
    push_services: Annotated[
        list[str],
        Meta(
            description="The hosts that pushes may go to, one per line. Empty: Google, Apple, Mozilla and Microsoft.",
            max_length=50,
        ),
    ] = msgspec.field(default_factory=list)

    def check(self) -> None:
        if self.id != DEFAULT:
            raise InputError("id", self.id, f"{DEFAULT}, because a site has only one item of this kind")
        if self.timezone:
            zone_of(self.timezone)
        if self.console_url and not CONSOLE_URL.fullmatch(self.console_url):
            raise InputError("console_url", self.console_url, CONSOLE_URL_HINT)
        for index, text in enumerate(self.push_services):
            if not SERVICE_PATTERN.fullmatch(text):
                raise InputError(f"push_services[{index}]", text, "a host name such as *.push.apple.com")
        for index, text in enumerate(self.fallback):
            field = f"fallback[{index}]"
            if text.startswith("alarm:"):
                raise InputError(field, text, f"an address that does not depend on the alarm: {_FALLBACK_HINT}")
            if account_contact_id(text):
                raise InputError(field, text, _FALLBACK_HINT, problem="{value} does not work while Canopsis is down")
            try:
                address_of(text)
            except InputError:
                raise InputError(field, text, _FALLBACK_HINT) from None


NO_SETTINGS = NotificationSettings(id=DEFAULT)

KIND: ConfigKind[NotificationSettings] = ConfigKind(
    "notification-settings",
    NotificationSettings,
    noun="set of notification settings",
    columns=("console_url", "fallback"),
    secrets=("heartbeat_url",),
)
