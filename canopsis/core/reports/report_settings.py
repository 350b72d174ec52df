"""The site-wide settings of reports."""

import re
from typing import Annotated
from zoneinfo import ZoneInfo

from msgspec import Meta

from canopsis.core.rules.rule import ConfigKind, ConfigObject
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError

DEFAULT = "default"
"""The id of the settings document. A site has only one."""

_INFO_NAME = re.compile(r"\w[\w -]{0,63}")


class ReportSettings(ConfigObject, kw_only=True):
    """How reports divide the history into days and sites."""

    id: Annotated[str, Meta(description="Always default: a site has one item of this kind.")]
    timezone: Annotated[str, Meta(description="Days begin at midnight in this zone, such as Europe/Paris.")] = "UTC"
    site_info: Annotated[str, Meta(description="The info of a host that names its site, such as location.")] = "site"

    def check(self) -> None:
        if self.id != DEFAULT:
            raise InputError("id", self.id, f"{DEFAULT}, because a site has only one item of this kind")
        zone_of(self.timezone)
        if not _INFO_NAME.fullmatch(self.site_info):
            raise InputError("site_info", self.site_info, "the name of an info without dots, such as site")

    @property
    def zone(self) -> ZoneInfo:
        return zone_of(self.timezone)

    @property
    def fingerprint(self) -> str:
        """A key made of the settings that stored report statistics depend on. If it changes, they are recomputed."""
        return f"{self.timezone} {self.site_info}"


def default_settings(site_zone: str = "") -> ReportSettings:
    return ReportSettings(id=DEFAULT, timezone=site_zone or "UTC")


KIND: ConfigKind[ReportSettings] = ConfigKind(
    "report-settings", ReportSettings, noun="set of report settings", columns=("timezone", "site_info")
)
