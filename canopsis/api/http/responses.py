"""Builds successful responses, most of which have the form ``{"total": n, "success": true, "data": […]}``."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec
from flask import Response, request

from canopsis.api.json_encoding import encode, with_id
from canopsis.store.mongo.query import Page

STREAMING_FLAG = "canopsis.endless"
"""The WSGI environ key that marks a request whose response is an open-ended stream."""

CALENDAR = "text/calendar"


def root_of(path: str) -> str:
    """Return the relative URL from ``path`` to the site root, which also works behind a proxy that adds a prefix."""
    return "../" * (path.count("/") - 1)


def bare(data: object, status: int = 200) -> Response:
    """Return a JSON response without the usual envelope, for endpoints that imitate another product's API."""
    return Response(encode(data), status, content_type="application/json")


def bare_pieces(pieces: Sequence[bytes]) -> Response:
    """Return a response like ``bare`` for JSON that is already encoded, without copying it."""
    return Response(pieces, headers={"Content-Length": str(sum(map(len, pieces)))}, content_type="application/json")


def calendar(content: str, name: str) -> Response:
    """Return an iCalendar download. ``name`` becomes the file name and must be a plain id."""
    headers = {"Content-Disposition": f'attachment; filename="{name}.ics"'}
    return Response(content, content_type=f"{CALENDAR}; charset=utf-8", headers=headers)


def streaming_response(pieces: Iterable[bytes], media: str) -> Response:
    """Return a streaming response that lasts until the iterator ends, the client disconnects or the process stops.

    An idle iterator must yield an empty chunk every few seconds.
    """
    request.environ[STREAMING_FLAG] = True
    return Response(pieces, content_type=media)


def many(data: Sequence[Any], status: int = 200) -> Response:
    """Return a JSON response with a complete, unpaginated list."""
    return Response(list_body([with_id(item) for item in data]), status, content_type="application/json")


def list_body(data: Sequence[Any]) -> bytes:
    """Return the JSON body for a complete, unpaginated list."""
    return encode({"total": len(data), "success": True, "data": data})


def partial_success(data: Sequence[Any], refused: int) -> Response:
    """Return a 207 response for a bulk request in which some items were rejected."""
    body = {
        "total": len(data),
        "success": False,
        "accepted": len(data) - refused,
        "refused": refused,
        "data": data,
    }
    return Response(encode(body), 207, content_type="application/json")


def page_of(page: Page, data: Sequence[Any] | None = None) -> Response:
    """Return one page of a list as a response. ``data``, if given, replaces the page's documents.

    In the body, ``next`` locates the next page, and ``"exact": false`` means that ``total`` is a lower bound.
    """
    items = [with_id(item) for item in (page.data if data is None else data)]
    body: dict[str, Any] = {"total": page.total, "success": True, "data": items}
    body |= page.counts
    if not page.exact:
        body["exact"] = False
    if page.next is not None:
        body["next"] = page.next
    return Response(encode(body), content_type="application/json")


def part_of(data: Sequence[Any], total: int, *, older: str | None, cursor: str | None) -> Response:
    """Return one page of a list that is read from newest to oldest. ``older`` names the next stored part."""
    body = {"total": total, "success": True, "data": data, "older": older}
    if cursor is not None:
        body["next"] = cursor
    return Response(encode(body), content_type="application/json")


def one(data: Mapping[str, Any] | msgspec.Struct, status: int = 200) -> Response:
    """Return a JSON response whose ``data`` list contains a single item."""
    return many([data], status=status)
