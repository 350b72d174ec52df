"""Reads the time zone of the site. Raises StoreError."""

from canopsis.core.notifications.notification_settings import DEFAULT, KIND
from canopsis.core.schedules.site_zone import SiteZone
from canopsis.store import rules
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.schema import META

_NEEDS_ZONE = {"_id": "needs_time_zone"}


def read(db: Store) -> SiteZone:
    if name := (rules.get(db, KIND.name, DEFAULT) or {}).get("timezone"):
        return SiteZone(name)
    with store_errors("reading the site's time zone"):
        return SiteZone(has_used_utc=db[META].find_one(_NEEDS_ZONE) is None)


def mark_new_site(db: Store) -> None:
    """Record that no hours of this site have ever meant UTC by default."""
    with store_errors("recording a new site"):
        db[META].replace_one(_NEEDS_ZONE, {}, upsert=True)
