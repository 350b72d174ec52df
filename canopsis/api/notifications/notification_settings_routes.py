"""Routes for the global notification settings."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from flask import Response
from msgspec import structs

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.notifications.connection_check import ConnectionCheck, check_connection
from canopsis.api.rules.crud import MaskedRuleStore, crud_of
from canopsis.core.notifications.notification_settings import KIND, NotificationSettings
from canopsis.errors import InputError
from canopsis.notifiers.http_call import call_heartbeat, check_url
from canopsis.notifiers.notifier import MASK, mask_secret, unmasked
from canopsis.store import rules
from canopsis.store.mongo.operations import Document

resource = Resource("notification_settings", service="notification_settings")


def _check(_call: Call, sent: NotificationSettings | None, _found: Document | None) -> None:
    if sent is None:
        return
    if sent.heartbeat_url:
        try:
            check_url(sent.heartbeat_url)
        except InputError as error:
            text = "heartbeat_url is not a web address. Paste the http:// or https:// URL that the service shows."
            raise InputError("heartbeat_url", MASK, error.allowed, text) from None


def _mask_url(stored: Document) -> Document:
    """Mask the URL of the external dead man's switch, because anyone who calls it can hide an outage of Canopsis."""
    if "heartbeat_url" not in stored:
        return stored
    return stored | {"heartbeat_url": mask_secret(stored["heartbeat_url"], is_url=True)}


def _restore_url(sent: NotificationSettings, stored: Document) -> NotificationSettings:
    url = unmasked(
        sent.heartbeat_url, _mask_url(stored).get("heartbeat_url"), stored.get("heartbeat_url"), "heartbeat_url"
    )
    return structs.replace(sent, heartbeat_url=url)


def _keep_zone(_call: Call, sent: Mapping[str, Any], stored: Document | None) -> Mapping[str, Any]:
    # A file may be older than the zone that somebody has chosen under Set-up.
    return {"timezone": stored["timezone"], **sent} if stored and "timezone" in stored else sent


SETTINGS = replace(
    crud_of(KIND, MaskedRuleStore(KIND.name, _mask_url, _restore_url)), allow=_check, fill=_keep_zone, requires_id=True
)
SETTINGS.declare(resource)


@resource.post(
    "/notification-settings/<rule_id>/check",
    "Call the heartbeat URL once, from the web server.",
    role="admin",
    verb="update",
    segments=SETTINGS.thing.segments,
    answer=ConnectionCheck,
    answers={200: "The result, also if the connection failed.", 404: SETTINGS.thing.none},
)
def check_heartbeat_url(call: Call) -> Response:
    stored = call.ask(rules.get, KIND.name, SETTINGS.thing.find(call)["id"]) or {}
    if not stored.get("heartbeat_url"):
        return one(ConnectionCheck(works=False, error="No heartbeat URL is set. Save one first."))
    return check_connection(lambda: call_heartbeat(stored["heartbeat_url"]))
