"""Lets administrators list, add, import and remove the subscribers of a status page."""

from itertools import islice
from typing import Annotated, Literal

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.body import object_in, text
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.responses import many, one, page_of, partial_success
from canopsis.core.references.fields import BusinessServiceId
from canopsis.core.status_pages.status_page import MAX_SERVICES, StatusPage
from canopsis.core.status_pages.subscribers import MAX_SUBSCRIBERS, SignUp, Subscriber, parse_address, parse_services
from canopsis.core.text import Language
from canopsis.errors import InputError, RequestError
from canopsis.formats.subscribers import SubscriberRow, merge_repeated, read_subscribers
from canopsis.store import status_pages
from canopsis.store.mongo.operations import Document
from canopsis.store.status_pages import subscribers

SubscriberState = Literal["subscribed", "unconfirmed", "suspended"]

_HAS_UNSUBSCRIBED = "this reader has unsubscribed; add them singly if they ask for it"


class NewSubscriber(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A mail address to subscribe. An existing subscriber keeps the fields that are omitted."""

    address: Annotated[str, text("A mail address. It gets updates without having to confirm.", 320)]
    services: Annotated[
        list[BusinessServiceId],
        Meta(description="The business services that it follows; empty: all.", max_length=MAX_SERVICES),
    ] = msgspec.field(default_factory=list)
    language: Language = "en"


class ShownSubscriber(msgspec.Struct, kw_only=True):
    """A subscriber of a status page."""

    id: str
    address: str
    services: list[str]
    language: str
    state: Annotated[
        SubscriberState, Meta(description="suspended: subscriptions are off, it has lost access, or its mail bounced.")
    ]
    added_by: Annotated[str, Meta(description="Empty if a visitor signed up.")]
    queued: Annotated[int, Meta(description="The number of mails that wait to be sent.")]
    error: Annotated[str, Meta(description="Why the last mail failed; empty if it did not.")]


class SubscriberImport(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A file of addresses to subscribe."""

    content: Annotated[str, Meta(description="CSV with the column `email`, and optionally `services` and `language`.")]
    language: Annotated[Language, Meta(description="For new subscribers whose row has no language.")] = "en"
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


class ImportedSubscriber(msgspec.Struct, kw_only=True):
    """What an import does with an address."""

    line: int
    address: str
    outcome: Literal["added", "changed", "unchanged", "refused"]
    services: list[str] = msgspec.field(default_factory=list)
    language: str = ""
    reason: str = ""


def list_subscribers(call: Call, page: StatusPage) -> Response:
    listed, link_key = call.ask(subscribers.listing, page.id, call.query), call.ask(status_pages.link_key, page.id)
    return page_of(
        listed, [_show(msgspec.convert(subscriber, Subscriber), page, link_key) for subscriber in listed.data]
    )


def add_subscriber(call: Call, page: StatusPage) -> Response:
    sent: NewSubscriber = call.body
    address, services = parse_address(sent.address), parse_services(page, sent.services)
    _demand_subscriptions(page)
    if not call.ask(subscribers.has_room_for, page.id, address):
        raise InputError.over_limit("address", "one more subscriber", f"at most {MAX_SUBSCRIBERS} on one page")
    language: str = sent.language
    if existing := call.ask(subscribers.get_confirmed, page.id, address):
        named = object_in(call.content)
        services = services if "services" in named else existing.services
        language = language if "language" in named else existing.language
    choices = SignUp(at=call.now, services=services, language=language, audience="")
    added = call.ask(subscribers.activate, page.id, address, choices=choices, added_by=call.user)
    call.changes["after"] = {"address": address, "services": services}
    return one(_show(added, page, link_key=""), 201)


def import_subscribers(call: Call, page: StatusPage) -> Response:
    sent: SubscriberImport = call.body
    _demand_subscriptions(page)
    rows = list(islice(read_subscribers(sent.content, page), MAX_SUBSCRIBERS + 1))
    if not rows:
        raise InputError.missing("content", sent.content, "at least one address")
    stored = call.ask(subscribers.find_confirmed, page.id)
    addresses = stored.keys() | {row.address for row in rows if not row.problem}
    if max(len(rows), len(addresses)) > MAX_SUBSCRIBERS:
        raise InputError.over_limit("content", "the number of subscribers", f"at most {MAX_SUBSCRIBERS} on one page")

    opt_outs = call.ask(subscribers.find_opt_outs, page.id, addresses - stored.keys())
    results = [
        ImportedSubscriber(line=row.line, address=row.address, outcome="refused", reason=_HAS_UNSUBSCRIBED)
        if row.address in opt_outs
        else _plan_row(row, stored.get(row.address), sent.language)
        for row in merge_repeated(rows)
    ]
    changes: dict[str, Document] = {}
    for result in results:
        if result.outcome in ("added", "changed"):
            author = {"added_by": call.user} if result.outcome == "added" else {}
            changes[result.address] = {"services": result.services, "language": result.language, **author}
    if changes and not sent.dry_run:
        call.ask(subscribers.save_imported, page.id, changes, call.now)
        call.changes["after"] = {"imported": len(changes)}
    refused = sum(result.outcome == "refused" for result in results)
    return partial_success(results, refused) if refused else many(results)


def _plan_row(row: SubscriberRow, before: Subscriber | None, default_language: str) -> ImportedSubscriber:
    if row.problem:
        return ImportedSubscriber(line=row.line, address=row.address, outcome="refused", reason=row.problem)
    services, language = (before.services, before.language) if before else ([], default_language)
    result = ImportedSubscriber(
        line=row.line,
        address=row.address,
        outcome="added",
        services=services if row.services is None else row.services,
        language=row.language or language,
    )
    if before:
        result.outcome = "unchanged" if (result.services, result.language) == (services, language) else "changed"
    return result


def _demand_subscriptions(page: StatusPage) -> None:
    if not page.subscriptions:
        raise RequestError(409, f"the status page {page.title} sends no mail; turn on its subscriptions first")


def remove_subscriber(call: Call, page: StatusPage) -> Response:
    key = call.path["subscriber_id"]
    removed = call.ask(subscribers.delete, page.id, key)
    if removed is None:
        detail = f"there is no such subscriber of {page.title}; they may have unsubscribed"
        raise RequestError(404, detail, {"field": "subscriber_id", "value": key})
    call.changes["before"] = {"address": removed.address, "services": removed.services}
    return one(DeletedItem(key))


def _show(subscriber: Subscriber, page: StatusPage, link_key: str) -> ShownSubscriber:
    state: SubscriberState = "subscribed" if subscriber.receives_updates(page, link_key) else "suspended"
    return ShownSubscriber(
        id=subscriber.id,
        address=subscriber.address,
        services=subscriber.services,
        language=subscriber.language,
        state="unconfirmed" if subscriber.confirmed is None else state,
        added_by=subscriber.added_by,
        queued=len(subscriber.queue),
        error=subscriber.error,
    )
