"""``Idempotency-Key``: a repeated request takes effect only once.

A retry gets the stored response of the first request. A failed request is not stored, so its retry runs again.
"""

import hashlib
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime

from flask import Response, request

from canopsis.api.http.call import Call
from canopsis.errors import InputError, RequestError, StoreError
from canopsis.store.coordination import idempotency_keys
from canopsis.store.coordination.idempotency_keys import StoredResponse

HEADER, REPLAYED = "Idempotency-Key", "Idempotency-Replayed"
KEY = re.compile(r"[!-~]{1,255}")
ALLOWED = "1 to 255 ASCII letters, digits and punctuation marks"

_STORED_HEADERS = ("Content-Type", "Location", "ETag")
"""The response headers that are stored and replayed."""


def once(call: Call, work: Callable[[Call], Response]) -> Response:
    """Run ``work`` once per ``Idempotency-Key``, and replay the stored response for a repeated request.

    Raises RequestError: 409 while the first request is still running, 422 if a different request used the key.
    Raises InputError for an invalid key.
    """
    given = request.headers[HEADER]
    if not KEY.fullmatch(given):
        raise InputError(HEADER, given, ALLOWED)
    key = _hash(call.user, given)
    # A body can hold a password, so its digest is salted with the caller's key, which is never stored.
    digest = _hash(given, request.method, request.full_path, call.content.data)
    known = call.ask(idempotency_keys.begin, key, digest, datetime.fromtimestamp(call.now, UTC))
    if known is not None:
        return _replay(known, digest, given)
    with _release_key_on_error(call, key):
        response = work(call)
    headers = {name: response.headers[name] for name in _STORED_HEADERS if name in response.headers}
    # The work has succeeded, so a database error here must not fail the request.
    with suppress(StoreError):
        call.ask(idempotency_keys.keep, key, StoredResponse(digest, response.status_code, headers, response.data))
    return response


def _replay(known: StoredResponse, digest: str, given: str) -> Response:
    members = {"field": HEADER, "value": given}
    if known.digest != digest:
        allowed = {"allowed": "a key that no other request used in the last 24 hours"}
        raise RequestError(
            422, f"{HEADER}: a different request already used this key; use a new key", members | allowed
        )
    if not known.status:
        detail = f"{HEADER}: a request with this key is still running; retry to get its response"
        raise RequestError(409, detail, members, {"Retry-After": "2"})
    return Response(known.body, known.status, {**known.headers, REPLAYED: "true"})


@contextmanager
def _release_key_on_error(call: Call, key: str) -> Iterator[None]:
    is_done = False
    try:
        yield
        is_done = True
    finally:
        if not is_done:
            with suppress(StoreError):
                call.ask(idempotency_keys.forget, key)


def _hash(*parts: str | bytes) -> str:
    """Return a SHA-256 digest of several values. Each is prefixed with its length, so boundaries are unambiguous."""
    digest = hashlib.sha256()
    for part in parts:
        data = part.encode("utf-8", "surrogatepass") if isinstance(part, str) else part
        digest.update(len(data).to_bytes(8, "big") + data)
    return digest.hexdigest()
