"""Renders the page that an acknowledgement link opens. It has no scripts and no external resources."""

from __future__ import annotations

import hashlib
from base64 import b64encode
from functools import partial
from http import HTTPStatus

from flask import Response, render_template, request

from canopsis.api.ack_links.texts import LANGUAGES, format_duration
from canopsis.api.http.responses import root_of
from canopsis.core.status import STATES


def choose_language() -> str:
    """Return the first supported language in the request's ``Accept-Language`` header, or English."""
    # Not best_match: it ranks an exact `en` above a preferred `fr-FR`.
    for tag, _quality in request.accept_languages:
        language = tag.partition("-")[0].lower()
        if language in LANGUAGES:
            return language
    return "en"


def render_page(status: HTTPStatus, **values: object) -> Response:
    """Return the HTML page of an acknowledgement link; ``values`` are the template variables."""
    language = choose_language()
    texts = LANGUAGES[language]
    style = render_template("ack_link.css")
    html = render_template(
        "ack_link.html",
        language=language,
        texts=texts,
        style=style,
        states=STATES,
        root=root_of(request.path),
        format_duration=partial(format_duration, texts=texts),
        **values,
    )
    style_hash = b64encode(hashlib.sha256(style.encode()).digest()).decode()
    response = Response(html, status, content_type="text/html; charset=utf-8")
    response.headers["Content-Security-Policy"] = (
        f"default-src 'none'; style-src 'sha256-{style_hash}'; img-src data:; "
        "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    )
    response.headers["X-Robots-Tag"] = "noindex"
    return response
