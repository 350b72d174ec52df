"""``Idempotency-Key``: a repeated request takes effect only once.

A client that got no answer sends the same again, and gets the first answer. What failed did nothing, and is done anew.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime

from flask import Response, request

from canopsis.api.http.call import Call
from canopsis.errors import InputError, RequestError, StoreError
from canopsis.store.coordination import idempotency_keys
from canopsis.store.coordination.idempotency_keys import Answer

HEADER, REPLAYED = "Idempotency-Key", "Idempotency-Replayed"
KEY = re.compile(r"[!-~]{1,255}")
ALLOWED = "1 to 255 ASCII letters, digits and punctuation marks"

_KEPT = ("Content-Type", "Location", "ETag")
"""Headers that belong to an answer, and not to its connection."""


def once(call: Call, work: Callable[[Call], Response]) -> Response:
    """Return the answer of ``work``, or the first one to the same request under its key.

    Raises RequestError: 409 while that is being done, 422 when another request had the key. Raises InputError, and what
    ``work`` raises.
    """
    given = request.headers[HEADER]
    if not KEY.fullmatch(given):
        raise InputError(HEADER, given, ALLOWED)
    key, digest = _hash(call.user, given), _hash(request.method, request.full_path, call.content.data)
    known = call.ask(idempotency_keys.begin, key, digest, datetime.fromtimestamp(call.now, UTC))
    if known is not None:
        return _again(known, digest, given)
    with _forgotten_if_failed(call, key):
        response = work(call)
    headers = {name: response.headers[name] for name in _KEPT if name in response.headers}
    # It is done: a database that is away now makes no failure of it.
    with suppress(StoreError):
        call.ask(idempotency_keys.keep, key, Answer(digest, response.status_code, headers, response.data))
    return response


def _again(known: Answer, digest: str, given: str) -> Response:
    members = {"field": HEADER, "value": given}
    if known.digest != digest:
        allowed = {"allowed": "a key that no other request used in the last 24 hours"}
        raise RequestError(422, f"{HEADER}: a different request already used this key", members | allowed)
    if not known.status:
        detail = f"{HEADER}: a request with this key is still running; retry to get its response"
        raise RequestError(409, detail, members, {"Retry-After": "2"})
    return Response(known.body, known.status, {**known.headers, REPLAYED: "true"})


@contextmanager
def _forgotten_if_failed(call: Call, key: str) -> Iterator[None]:
    is_done = False
    try:
        yield
        is_done = True
    finally:
        if not is_done:
            with suppress(StoreError):
                call.ask(idempotency_keys.forget, key)


def _hash(*parts: str | bytes) -> str:
    """Return one digest of several texts, whatever stands in them."""
    found = hashlib.sha256()
    for part in parts:
        data = part.encode("utf-8", "surrogatepass") if isinstance(part, str) else part
        found.update(len(data).to_bytes(8, "big") + data)
    return found.hexdigest()
