"""Routes for the global notification settings."""

from __future__ import annotations

from dataclasses import replace

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.notifications.references import demand_known
from canopsis.api.rules.crud import crud_of
from canopsis.core.notifications.notification_settings import KIND, NotificationSettings
from canopsis.store.mongo.operations import Document

resource = Resource("notification_settings", service="notification_settings")


def _check_fallback(call: Call, sent: NotificationSettings | None, _found: Document | None) -> None:
    if sent is not None:
        demand_known(call, sent.fallback, "fallback")


SETTINGS = replace(crud_of(KIND), allow=_check_fallback)
SETTINGS.declare(resource)
