"""Compress responses, and answer 304 if the browser's copy is current."""

from __future__ import annotations

import gzip
import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus

from flask import Response, request

NOT_AGAIN = {304: "Not modified: `If-None-Match` matches."}
"""What the endpoint of a file may answer, too."""

SMALL = 4 << 10
"""Bytes of an answer that is sent as it is."""

_QUICKLY = 1
"""The level for what is packed for one client: a tenth of the bytes, in a fifth of the time that the best takes."""


@dataclass(frozen=True, slots=True)
class File:
    """What is the same for everybody, as it is sent."""

    data: bytes
    packed: bytes
    etag: str
    media: str


def file_of(data: bytes, media: str) -> File:
    """Return a file with these bytes."""
    return File(data, gzip.compress(data, 9, mtime=0), hashlib.sha256(data).hexdigest()[:16], media)


def kept(files: dict[str, File], name: str, make: Callable[[], bytes], media: str) -> File:
    """Return the file ``name`` of ``files``, made when it is first asked for."""
    if name not in files:
        files[name] = file_of(make(), media)
    return files[name]


def send(found: File) -> Response:
    """Return a file, which a browser may keep and asks about each time."""
    packs = _is_packed()
    response = Response(found.packed if packs else found.data, content_type=found.media)
    if packs:
        response.content_encoding = "gzip"
    response.vary.add("Accept-Encoding")
    return fresh(response, found.etag + ("-gzip" if packs else ""))


def fresh(response: Response, etag: str) -> Response:
    """Return ``response``, which a browser may keep and asks about each time; 304 when it has it."""
    response.headers["Cache-Control"] = "no-cache"
    response.set_etag(etag)
    response.make_conditional(request)
    if response.status_code == HTTPStatus.NOT_MODIFIED:
        response.set_data(b"")
    return response


def pack(response: Response) -> Response:
    """Return ``response``, packed where it is large JSON and the client takes that.

    Not one with an ETag: that is of its bytes as they are.
    """
    if response.mimetype != "application/json" or response.is_streamed or "ETag" in response.headers:
        return response
    if (response.content_length or 0) <= SMALL:
        return response
    response.vary.add("Accept-Encoding")
    if _is_packed():
        response.set_data(gzip.compress(response.get_data(), _QUICKLY, mtime=0))
        response.content_encoding = "gzip"
    return response


def _is_packed() -> bool:
    return request.accept_encodings["gzip"] > 0
