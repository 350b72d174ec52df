"""Serves a status page and its Atom feed to their readers."""

from __future__ import annotations

import hmac
import logging
import re
import threading
from contextlib import nullcontext
from datetime import UTC, datetime
from functools import cache
from http import HTTPStatus
from urllib.parse import urlencode

from flask import Response, render_template, request

from canopsis.api import auth, compression
from canopsis.api.auth.proxies import client_address
from canopsis.api.backend.status_page_cache import PAGE_SECONDS, PageContent
from canopsis.api.http.call import Call
from canopsis.api.http.pages import html_response, preferred_language, restrict_to_style
from canopsis.api.status_pages.texts import ENGLISH
from canopsis.core.entities.entity import business_service_entity
from canopsis.core.rules.rule import ID
from canopsis.core.schedules.durations import text_of
from canopsis.core.schedules.zones import local, zone_of
from canopsis.errors import RequestError, StoreError
from canopsis.translations import translate

_LOG = logging.getLogger(__name__)

PREFIX = "/status-page"
ATOM = "application/atom+xml"
KEY = "key"
READ_RIGHT = "status_pages:read"

_INVALID_IN_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
_ERROR_TEXTS = {401: "private", 403: "private", 404: "missing", 503: "unavailable"}

_RENDERING = threading.Lock()
"""Lets one reader render new content, while the others wait for the result."""


def path_of(page_id: str, key: str) -> str:
    return f"{PREFIX}/{page_id}{_query(key)}"


def _query(key: str) -> str:
    return f"?{urlencode({KEY: key})}" if key else ""


def show_page(call: Call) -> Response:
    return _respond(call, "status_page.html")


def show_feed(call: Call) -> Response:
    return _respond(call, "status_page.xml")


def _respond(call: Call, template: str) -> Response:
    language = preferred_language()
    try:
        content = _content(call)
    except RequestError as error:
        return _error_page(error.status, language)
    except StoreError as error:
        _LOG.warning("cannot serve a status page: %s", error)
        return _error_page(HTTPStatus.SERVICE_UNAVAILABLE, language)

    is_feed = template.endswith(".xml")
    with _RENDERING:
        found = compression.cached_file(
            content.rendered,
            f"{template} {language}",
            lambda: _render(template, content, language).encode(),
            f"{ATOM if is_feed else 'text/html'}; charset=utf-8",
        )
    response = compression.send(found)
    if not is_feed:
        restrict_to_style(response, _style())
    audience = "public" if content.page.access == "public" else "private"
    response.headers["Cache-Control"] = f"{audience}, max-age={PAGE_SECONDS}"
    response.vary.add("Accept-Language")
    return response


def _content(call: Call) -> PageContent:
    """Return the content of the page in the path, if the caller may read it. Raises RequestError, StoreError."""
    page_id = call.path["page_id"]
    pages, slot = call.site.status_pages, call.site.slots.held
    address = client_address(request, call.site.settings.trusted_proxies)
    # Readers of a cached page take no request slot, so that a crowd does not lock out operators and senders.
    with nullcontext() if pages.has_copy(page_id) else slot(address):
        content = pages.get(page_id) if ID.fullmatch(page_id) else None
    missing = RequestError(404, "there is no such status page; check the address")
    if content is None:
        raise missing
    if content.page.access == "private":
        with slot(address):
            scope = call.site.roles.scope(auth.identify(call.site.providers, request), READ_RIGHT)
        shown = (business_service_entity(each.business_service) for each in content.page.services)
        if scope is not None and not all(map(scope.holds, shown)):
            raise missing
    elif content.page.access == "link":
        given = request.args.get(KEY, "").encode(errors="replace")
        if not content.link_key or not hmac.compare_digest(given, content.link_key.encode()):
            raise missing
    return content


def _render(template: str, content: PageContent, language: str) -> str:
    texts, zone = translate(ENGLISH, language), zone_of(content.page.timezone)
    text = render_template(
        template,
        content=content,
        language=language,
        texts=texts,
        style=_style(),
        query=_query(content.link_key if content.page.access == "link" else ""),
        local_time=lambda moment: f"{local(moment, zone):%Y-%m-%d %H:%M}",
        utc_time=lambda moment: f"{datetime.fromtimestamp(moment, UTC):%Y-%m-%dT%H:%M:%SZ}",
        percent=lambda number: f"{number:g}".replace(".", texts["decimal"]),
        duration=text_of,
        forever=float("inf"),
    )
    return _INVALID_IN_XML.sub("", text)


def _error_page(status: int, language: str) -> Response:
    message = translate(ENGLISH, language)[_ERROR_TEXTS.get(status, "unavailable")]
    html = render_template("status_page.html", content=None, language=language, style=_style(), message=message)
    return html_response(html, _style(), status)


@cache
def _style() -> str:
    return render_template("status_page.css")
