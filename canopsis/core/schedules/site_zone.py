"""Gives the site's time zone to the items that name none."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from canopsis.errors import InputError

_WITH_DAYS = ("Rota", "StatusPage", "ReportSettings")
"""The items whose handovers or days follow a zone, whatever their fields are."""


class SiteZone(NamedTuple):
    """The time zone of a site.

    Attributes:
        name: Empty if the site has none.
        has_used_utc: Whether the site is older than this setting, so that its hours without a zone are UTC.
    """

    name: str = ""
    has_used_utc: bool = False


def with_site_zone(
    struct: type, sent: Mapping[str, Any], stored: Mapping[str, Any] | None, site: SiteZone
) -> Mapping[str, Any]:
    """Fill in the zone of an item that lacks one. Raises InputError if it has hours, and there is no zone to take.

    A stored item keeps its zone, so that no hours move when the site's zone changes.
    """
    if stored is not None and depends_on_zone(struct, stored):
        zone = _timed_part(stored).get("timezone")
    elif site.name or site.has_used_utc or not _has_hours(_timed_part(sent)):
        zone = site.name
    else:
        field = "sla.timezone" if sent.get("sla") else "timezone"
        allowed = "the zone of its hours, such as Europe/Paris, or set the site's timezone in the notification settings"
        raise InputError.missing(field, "", allowed)
    return with_zone_name(sent, zone) if zone else sent


def with_zone_name(item: Mapping[str, Any], zone: str) -> dict[str, Any]:
    return {**item, "sla": {**item["sla"], "timezone": zone}} if item.get("sla") else {**item, "timezone": zone}


def lacks_zone(struct: type, item: Mapping[str, Any]) -> bool:
    """Return whether an item has times, hours or days, and does not name their zone."""
    has_times = "timezone" in getattr(struct, "__struct_fields__", ()) and bool(item.get("start") or item.get("stop"))
    return (has_times or depends_on_zone(struct, item)) and not _timed_part(item).get("timezone")


def depends_on_zone(struct: type, item: Mapping[str, Any]) -> bool:
    """Return whether a stored item would mean something else in another zone."""
    fields = getattr(struct, "__struct_fields__", ())
    if "sla" in fields:
        return isinstance(item.get("sla"), Mapping)
    return "timezone" in fields and (struct.__name__ in _WITH_DAYS or bool(item.get("rrule")) or _has_hours(item))


def _timed_part(item: Mapping[str, Any]) -> Mapping[str, Any]:
    return item["sla"] if isinstance(item.get("sla"), Mapping) else item


def _has_hours(item: Mapping[str, Any]) -> bool:
    nested = (part for name in ("layers", "channels") if isinstance(item.get(name), list) for part in item[name])
    has_nested_hours = any(
        isinstance(part, Mapping) and part.get("hours") and not part.get("timezone") for part in nested
    )
    return bool(item.get("hours") or item.get("cron")) or has_nested_hours
