"""Successful answers: ``{"total": n, "success": true, "data": […]}``."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec
from flask import Response, request

from canopsis.store.mongo.query import Page

ENDLESS = "canopsis.endless"
"""What the environment of a request has whose answer comes in pieces, without an end."""

CALENDAR = "text/calendar"


def root_of(path: str) -> str:
    """Return how the page at ``path`` names the beginning of the site: a proxy may serve it below a path of its own."""
    return "../" * (path.count("/") - 1)


def _foreign(value: object) -> object:
    # What BSON has and JSON has not: 64-bit integers, bytes, object ids.
    if isinstance(value, int):
        return int(value)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value)


_ENCODER = msgspec.json.Encoder(enc_hook=_foreign)


def encode(value: object) -> bytes:
    """Return ``value`` as JSON; documents of the database may be in it."""
    return _ENCODER.encode(value)


def bare(data: object) -> Response:
    """Return an answer in the form of another product."""
    return Response(_ENCODER.encode(data), content_type="application/json")


def calendar(content: str, name: str) -> Response:
    """Return an iCalendar file; ``name`` is an id."""
    headers = {"Content-Disposition": f'attachment; filename="{name}.ics"'}
    return Response(content, content_type=f"{CALENDAR}; charset=utf-8", headers=headers)


def endless(pieces: Iterable[bytes], media: str) -> Response:
    """Return an answer that goes on until ``pieces`` end, the client goes, or this process does.

    An empty piece says that there is nothing now: one has to come every few seconds.
    """
    request.environ[ENDLESS] = True
    return Response(pieces, content_type=media)


def many(data: Sequence[Any], status: int = 200) -> Response:
    """Return a list that is whole."""
    return Response(listed(data), status, content_type="application/json")


def listed(data: Sequence[Any]) -> bytes:
    """Return the body of a list that is whole."""
    return _ENCODER.encode({"total": len(data), "success": True, "data": data})


def partly(data: Sequence[Any], refused: int) -> Response:
    """Return the results of what was done for some and refused for others (207)."""
    body = {
        "total": len(data),
        "success": False,
        "accepted": len(data) - refused,
        "refused": refused,
        "data": data,
    }
    return Response(_ENCODER.encode(body), 207, content_type="application/json")


def page_of(page: Page, data: Sequence[Any] | None = None) -> Response:
    """Return a page of a list, ``data`` in place of its documents; ``exact`` false: there may be more than ``total``.

    ``next`` says where to go on when the page ended before its limit.
    """
    body: dict[str, Any] = {"total": page.total, "success": True, "data": page.data if data is None else data}
    body |= page.counts
    if not page.exact:
        body["exact"] = False
    if page.next is not None:
        body["next"] = page.next
    return Response(_ENCODER.encode(body), content_type="application/json")


def part_of(data: Sequence[Any], total: int, older: str | None) -> Response:
    """Return a part of a list that is read from its end; ``older`` leads to the part before, None for none."""
    body = {"total": total, "success": True, "data": data, "older": older}
    return Response(_ENCODER.encode(body), content_type="application/json")


def one(data: Mapping[str, Any] | msgspec.Struct, status: int = 200) -> Response:
    """Return one thing, as a list of one."""
    return many([data], status=status)
