"""The public pages on which readers subscribe, confirm and unsubscribe.

Mail scanners open every link, so a GET only shows a button, and its POST makes the change.
"""

from collections.abc import Mapping
from http import HTTPStatus

from flask import Response, request
from msgspec import structs

from canopsis.api.auth.proxies import client_address
from canopsis.api.http.body import object_in
from canopsis.api.http.call import Call
from canopsis.api.http.pages import html_response, preferred_language
from canopsis.api.status_pages.public import missing_page, require_link_key
from canopsis.api.status_pages.rendering import notice, render, style_of, with_error_page
from canopsis.core.status_pages.status_page import StatusPage
from canopsis.core.status_pages.subscribers import SignUp, audience_of, parse_address, parse_services
from canopsis.errors import InputError
from canopsis.store import status_pages
from canopsis.store.status_pages import subscribers

MAX_PER_CLIENT, MAX_PER_PAGE = 20, 500
"""The sign-ups that are accepted in one hour."""


@with_error_page
def subscribe(call: Call) -> Response:
    """Show or process the form. The response is the same whether or not the address is subscribed."""
    page = call.ask(status_pages.get_page, call.path["page_id"])
    if page is None or not page.has_sign_up_form:
        raise missing_page()
    link_key = call.ask(status_pages.link_key, page.id)
    require_link_key(page, link_key)

    def show_form(sent: Mapping[str, object], error: str = "", status: int = HTTPStatus.BAD_REQUEST) -> Response:
        return html_response(render("subscribe.html", page, link_key, sent=sent, error=error), style_of(page), status)

    if request.method != "POST":
        return show_form({}, status=HTTPStatus.OK)
    sent = object_in(call.content)
    try:
        address = parse_address(str(sent.get("address", "")))
    except InputError:
        return show_form(sent, "bad_address")
    if not page.allows_domain_of(address):
        return show_form(sent, "bad_domain")
    if not _count_within_limits(call, page):
        return show_form(sent, "too_many", HTTPStatus.TOO_MANY_REQUESTS)

    chosen = [service.business_service for service in page.services if service.form_field in sent]
    sign_up = SignUp(
        at=call.now,
        services=parse_services(page, chosen),
        language=preferred_language(),
        audience=audience_of(page, link_key),
    )
    call.ask(subscribers.request_confirmation, page.id, address, sign_up)
    return notice(page, "check_mail", link_key=link_key, detail="check_mail_detail")


def _count_within_limits(call: Call, page: StatusPage) -> bool:
    client = client_address(request, call.site.settings.trusted_proxies)
    # A client that is over its own limit does not use up that of the page.
    if call.ask(subscribers.count_sign_up, f"client {client}", call.now) > MAX_PER_CLIENT:
        return False
    return call.ask(subscribers.count_sign_up, f"page {page.id}", call.now) <= MAX_PER_PAGE


@with_error_page
def confirm(call: Call) -> Response:
    page = call.ask(status_pages.get_page, call.path["page_id"])
    subscriber = call.ask(subscribers.get_by_token, call.path["page_id"], call.path["token"])
    if page is None or subscriber is None:
        return notice(None, "expired", status=HTTPStatus.NOT_FOUND)
    link_key = call.ask(status_pages.link_key, page.id)
    if subscriber.sign_up is None and subscriber.receives_updates(page, link_key):
        return notice(page, "subscribed", detail="subscribed_detail")
    sign_up = subscriber.valid_sign_up(page, link_key, call.now)
    if sign_up is None:
        return notice(None, "expired", status=HTTPStatus.NOT_FOUND)
    if request.method != "POST":
        names = page.names_of(sign_up.services)
        return notice(page, "confirm_title", address=subscriber.address, names=names, button="confirm")
    if not call.ask(subscribers.has_room_for, page.id, subscriber.address):
        return notice(page, "full", status=HTTPStatus.CONFLICT)
    choices = structs.replace(sign_up, at=call.now)
    call.ask(subscribers.activate, page.id, subscriber.address, choices=choices, added_by=subscriber.added_by)
    return notice(page, "subscribed", detail="subscribed_detail")


@with_error_page
def unsubscribe(call: Call) -> Response:
    """Show the button, or unsubscribe (RFC 8058). It works on a page that is off, and can be repeated."""
    page_id = call.path["page_id"]
    subscriber = call.ask(subscribers.get_by_token, page_id, call.path["token"])
    if subscriber is None:
        return notice(None, "not_subscribed")
    page = call.ask(status_pages.get_page, page_id)
    if request.method != "POST":
        return notice(page, "unsubscribe_title", address=subscriber.address, button="unsubscribe")
    call.ask(subscribers.unsubscribe, page_id, subscriber.id)
    return notice(page, "unsubscribed")
