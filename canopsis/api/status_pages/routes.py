"""Routes to manage status pages, their secret links, incident updates and subscribers."""

import secrets
from collections.abc import Collection
from dataclasses import replace
from typing import Any

import msgspec
from flask import Response

from canopsis.api.compression import NOT_MODIFIED
from canopsis.api.http.body import ANY, FORM, Body, body_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, one
from canopsis.api.incidents import publishing, updates
from canopsis.api.incidents.updates import NewIncidentUpdate
from canopsis.api.rules.crud import MAX_RULE_BYTES, crud_of
from canopsis.api.status_pages import public, sign_up, subscribers
from canopsis.core.rules.rule import parse
from canopsis.core.status_pages.status_page import KIND, PREFIX, IncidentUpdate, StatusPage, check_logo_content, path_of
from canopsis.errors import RequestError
from canopsis.store import rules, status_pages
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.status_pages.subscribers import SubscriberQuery

SERVICE = "status_pages"

resource = Resource("status_pages", service=SERVICE)
pages = Resource("public_status_pages", service=SERVICE, prefix=PREFIX)


class StatusPageLink(msgspec.Struct):
    """The URL path of a status page, relative to the base URL of Canopsis."""

    path: str


def _allow(_call: Call, sent: StatusPage | None, stored: Document | None) -> None:
    if sent is not None and sent.logo and sent.logo != (stored or {}).get("logo"):
        check_logo_content(sent.logo)


def _delete(db: Store, page_id: str, rev: int | None) -> bool:
    is_deleted = rules.delete(db, KIND.name, page_id, rev)
    if is_deleted:
        status_pages.forget(db, [page_id])
    return is_deleted


def _delete_all(db: Store, page_ids: Collection[str]) -> None:
    rules.delete_all(db, KIND.name, page_ids)
    status_pages.forget(db, page_ids)


STATUS_PAGES = replace(crud_of(KIND), allow=_allow, delete=_delete, delete_all=_delete_all)
STATUS_PAGES.declare(resource)

_ONE = f"{STATUS_PAGES.path}/<{STATUS_PAGES.thing.segment}>"
_MISSING = {404: STATUS_PAGES.thing.none}
_LINK: dict[str, Any] = {
    "role": "admin",
    "verb": "update",
    "segments": STATUS_PAGES.thing.segments,
    "answer": StatusPageLink,
}
_UPDATES: dict[str, Any] = {"subject": "incident_updates", "segments": STATUS_PAGES.thing.segments}


@resource.get(
    f"{_ONE}/link",
    "Show the secret link of a status page; the list is empty until one is made.",
    answers=_MISSING,
    **_LINK,
)
def show_link(call: Call) -> Response:
    page_id = STATUS_PAGES.thing.find(call)["id"]
    key = call.ask(status_pages.link_key, page_id)
    return many([StatusPageLink(path_of(page_id, key))] if key else [])


@resource.post(
    f"{_ONE}/link",
    "Make a new secret link for a status page. The previous one stops working.",
    shown_once=True,
    answers={201: "Created."} | _MISSING,
    **_LINK,
)
def renew_link(call: Call) -> Response:
    page_id, key = STATUS_PAGES.thing.find(call)["id"], secrets.token_urlsafe(32)
    call.ask(status_pages.set_link_key, page_id, key)
    return one(StatusPageLink(path_of(page_id, key)), 201)


@resource.get(
    f"{_ONE}/updates",
    f"List the last {status_pages.MAX_UPDATES} incident updates of a status page, the newest first.",
    answer=IncidentUpdate,
    paged=True,
    answers=_MISSING,
    **_UPDATES,
)
def list_updates(call: Call) -> Response:
    return many(call.ask(status_pages.updates, STATUS_PAGES.thing.find(call)["id"]))


@resource.post(
    f"{_ONE}/updates",
    "Publish an incident update on a status page.",
    role="operator",
    body=body_of(NewIncidentUpdate),
    answer=IncidentUpdate,
    answers={201: "Published.", 409: "It is published, but its major incident could not follow."} | _MISSING,
    **_UPDATES,
)
def publish_update(call: Call) -> Response:
    update = updates.publish_update(call, STATUS_PAGES.thing.find(call)["id"], call.body)
    call.changes["after"] = msgspec.to_builtins(update)
    if call.body.phase:
        publishing.move_linked_incidents(call, update)
    return one(update, 201)


@resource.delete(
    f"{_ONE}/updates/<update_id>",
    "Withdraw an incident update.",
    role="operator",
    answer=DeletedItem,
    answers={404: "There is no such status page or update."},
    **_UPDATES | {"segments": {**STATUS_PAGES.thing.segments, "update_id": "Id of the update."}},
)
def withdraw_update(call: Call) -> Response:
    update_id = call.path["update_id"]
    deleted = call.ask(status_pages.delete_update, STATUS_PAGES.thing.find(call)["id"], update_id)
    if deleted is None:
        detail = f"there is no update {update_id}; it may have been deleted"
        raise RequestError(404, detail, {"field": "update_id", "value": update_id})
    call.changes["before"] = msgspec.to_builtins(deleted)
    return one(DeletedItem(update_id))


_SUBSCRIBERS: dict[str, Any] = {"role": "admin", "subject": "subscribers", "segments": STATUS_PAGES.thing.segments}


def _find_page(call: Call) -> StatusPage:
    return parse(StatusPage, rules.without_metadata(STATUS_PAGES.thing.find(call)))


@resource.get(
    f"{_ONE}/subscribers",
    "List the subscribers of a status page.",
    query=SubscriberQuery,
    answer=subscribers.ShownSubscriber,
    answers=_MISSING,
    **_SUBSCRIBERS,
)
def list_subscribers(call: Call) -> Response:
    return subscribers.list_subscribers(call, _find_page(call))


@resource.post(
    f"{_ONE}/subscribers",
    "Subscribe an address without a confirmation, or change its subscription.",
    body=body_of(subscribers.NewSubscriber),
    answer=subscribers.ShownSubscriber,
    answers={201: "Subscribed.", 409: "The page has no subscriptions."} | _MISSING,
    **_SUBSCRIBERS,
)
def add_subscriber(call: Call) -> Response:
    return subscribers.add_subscriber(call, _find_page(call))


@resource.post(
    f"{_ONE}/subscriber-imports",
    "Subscribe the addresses of a file without a confirmation. Nobody is removed.",
    body=body_of(subscribers.SubscriberImport, limit=MAX_RULE_BYTES),
    answer=subscribers.ImportedSubscriber,
    answers={
        200: "Imported.",
        207: "Some rows are refused; the others are imported.",
        409: "The page has no subscriptions.",
    }
    | _MISSING,
    **_SUBSCRIBERS,
)
def import_subscribers(call: Call) -> Response:
    return subscribers.import_subscribers(call, _find_page(call))


@resource.delete(
    f"{_ONE}/subscribers/<subscriber_id>",
    "Delete a subscriber and their queued mail.",
    answer=DeletedItem,
    answers={404: "There is no such status page or subscriber."},
    **_SUBSCRIBERS | {"segments": {**STATUS_PAGES.thing.segments, "subscriber_id": "Id of the subscriber."}},
)
def remove_subscriber(call: Call) -> Response:
    return subscribers.remove_subscriber(call, _find_page(call))


_PUBLIC: dict[str, Any] = {
    "role": None,
    "light": True,
    "segments": {"page_id": "Id of the status page. With the access `link`, add `?key=` and its secret."},
    "own_query": True,
    "own_errors": True,
    "answer": str,
    "answers": NOT_MODIFIED
    | {
        401: "The page is private.",
        403: "The page is private.",
        404: "The page is off or does not exist, or the key is wrong.",
        503: "The database is unavailable, or the server is busy.",
    },
}
pages.get("/<page_id>", "Show a status page to its readers.", media="text/html", **_PUBLIC)(public.show_page)
pages.get("/<page_id>/feed", "Serve the Atom feed of a status page.", media="*/*", **_PUBLIC)(public.show_feed)

_FORM: dict[str, Any] = _PUBLIC | {
    "light": False,
    "media": "text/html",
    "answers": {
        400: "The address is invalid, or its domain is not allowed.",
        404: "The page has no form or does not exist, or the key is wrong.",
        429: "There were too many sign-ups in this hour.",
        503: "The database is unavailable.",
    },
}
_ADDRESS = Body({"type": "object", "properties": {"address": {"type": "string"}}}, types=(FORM,), optional=True)
pages.get("/<page_id>/subscribe", "Show the form to subscribe to a status page.", **_FORM)(sign_up.subscribe)
pages.post("/<page_id>/subscribe", "Request a confirmation mail.", body=_ADDRESS, **_FORM)(sign_up.subscribe)

_MAILED: dict[str, Any] = _FORM | {
    "segments": {"page_id": "Id of the status page.", "token": "The token from the mail."},
    "answers": {404: "The link has expired.", 409: "The list is full.", 503: "The database is unavailable."},
}
# Mail programs send a one-click request as a URL-encoded or a multipart form.
_IGNORED = Body(types=(ANY,), optional=True)
_CONFIRM, _UNSUBSCRIBE = "/<page_id>/confirm/<token>", "/<page_id>/unsubscribe/<token>"
pages.get(_CONFIRM, "Show the button that confirms a subscription.", **_MAILED)(sign_up.confirm)
pages.post(_CONFIRM, "Confirm a subscription.", body=_IGNORED, **_MAILED)(sign_up.confirm)
pages.get(_UNSUBSCRIBE, "Show the button that ends a subscription.", **_MAILED)(sign_up.unsubscribe)
pages.post(_UNSUBSCRIBE, "End a subscription.", body=_IGNORED, **_MAILED)(sign_up.unsubscribe)
