"""Sends events to the API, reports the refused ones and retries without duplicates."""

from __future__ import annotations

import json
import random
import threading
import time
import uuid
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from itertools import islice
from typing import Any, TypeVar

from canopsis.errors import SiteAwayError
from canopsis.ops.client.apiclient import PREFIX, Answer, Api

Event = dict[str, Any]
T = TypeVar("T")

PATIENCE = 30.0
"""Seconds for which a request is repeated when the site asks for that, unless the caller chooses."""

_PAUSE = 2.0
_TAKEN = (HTTPStatus.ACCEPTED, HTTPStatus.MULTI_STATUS)
_JUDGED = (*_TAKEN, HTTPStatus.BAD_REQUEST, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
_LATER = (408, 429, 502, 503, 504)
"""Statuses by which the site, or a proxy before it, says that it cannot now."""


@dataclass(frozen=True, slots=True)
class Result:
    """What became of one event. ``error`` is empty when the broker has it; ``field`` is what was wrong.

    ``warnings`` say what of it was left out or mended. ``unread`` says that the request was refused, not the event:
    a right is missing, or another program answered. ``spooled`` says that a spool keeps the event for later.
    """

    event_id: str
    error: str = ""
    field: str = ""
    warnings: tuple[str, ...] = ()
    unread: bool = False
    spooled: bool = False


def chunks(items: Iterable[T], size: int) -> Iterator[list[T]]:
    """Yield lists of up to ``size`` items."""
    iterator = iter(items)
    while chunk := list(islice(iterator, size)):
        yield chunk


def completed(event: Mapping[str, Any], **defaults: object) -> Event:
    """Return ``event`` with an id, and with ``defaults``, where it has none: sent twice, it then counts once."""
    wanted = {"event_id": uuid.uuid4().hex, **defaults}
    return {**event, **{name: value for name, value in wanted.items() if event.get(name) in (None, "")}}


class Sender:
    """Sends events. It waits for a site that is away, up to ``patience`` seconds a request.

    With None it waits only where an answer has ``Retry-After``, up to ``PATIENCE``.
    """

    def __init__(self, api: Api, patience: float | None = None) -> None:
        self._api = api
        self._patience = patience

    def send(self, events: Sequence[Mapping[str, Any]]) -> list[Result]:
        """Send ``events``; return a result for each. Raises SiteAwayError, SiteError."""
        ready = [completed(event) for event in events]
        results: dict[int, Result] = {}
        self._send(dict(enumerate(ready)), results)
        return [results[index] for index in range(len(ready))]

    def _send(self, left: dict[int, Event], results: dict[int, Result]) -> None:
        """Send what is ``left``; the API answers for each event."""
        if not left:
            return
        answer = self._post(list(left.values()))
        if answer.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and len(left) > 1:
            self._send_halves(left, results)
            return
        told = _told(answer)
        for place, (index, event) in enumerate(left.items()):
            results[index] = _result(str(event["event_id"]), told.get(place, {}), answer)

    def _send_halves(self, left: dict[int, Event], results: dict[int, Result]) -> None:
        for half in chunks(left.items(), (len(left) + 1) // 2):
            self._send(dict(half), results)

    def _post(self, events: Sequence[Event]) -> Answer:
        answer = self.post(f"{PREFIX}/events", _encoded(events))
        if answer.status in _LATER:
            raise SiteAwayError(_unconfirmed(events, answer))
        return answer

    def post(
        self, path: str, body: bytes, query: Mapping[str, object] | None = None, content_type: str = "application/json"
    ) -> Answer:
        """Make a call that is safe to repeat; return the last answer. Raises SiteAwayError, SiteError."""
        deadline = time.monotonic() + (PATIENCE if self._patience is None else self._patience)
        while True:
            try:
                answer = self._api.call("POST", path, body, query=query, content_type=content_type)
            except SiteAwayError:
                if self._waited(0.0, deadline):
                    continue
                raise
            if answer.status not in _LATER or not self._waited(answer.retry_after, deadline):
                return answer

    def _waited(self, asked: float, deadline: float) -> bool:
        """Wait for the next attempt, at least as long as the site ``asked``; False when there is none."""
        pause, left = asked or _PAUSE, deadline - time.monotonic()
        if pause > left or (self._patience is None and not asked):
            return False
        # Cron jobs that were refused in the same second must not all come back in the same second.
        threading.Event().wait(min(pause * random.uniform(1.0, 1.5), left))  # noqa: S311 - no secret
        return True


def _unconfirmed(events: Sequence[Event], answer: Answer) -> str:
    others = f" and {len(events) - 1} more" if len(events) > 1 else ""
    return (
        f"event {events[0]['event_id']}{others} may or may not be stored: {answer.problem()}; "
        "resending with the same event_id is safe; see: canopsis status"
    )


def _encoded(events: Sequence[Event]) -> bytes:
    """Return ``events`` as JSON; a byte that is not UTF-8 travels as the lone surrogate it was read as."""
    try:
        return json.dumps(events, ensure_ascii=False).encode()
    except UnicodeEncodeError:
        return json.dumps(events).encode()


def _told(answer: Answer) -> dict[int, Mapping[str, Any]]:
    """Return what the answer says of each event, by its place in the request."""
    try:
        found = json.loads(answer.content)
        each = found.get("data") if answer.good else found.get("errors")
        return {one["index"]: one for one in each or () if isinstance(one["index"], int)}
    except (ValueError, KeyError, TypeError, AttributeError):
        return {}


def _result(event_id: str, told: Mapping[str, Any], answer: Answer) -> Result:
    """Return the result of one event; what an answer that is no success does not tell apart, it says of all."""
    if answer.status in _TAKEN and told.get("status") != "refused":
        warnings = tuple(str(text) for text in told.get("warnings", ()))
        return Result(str(told.get("event_id", event_id)), warnings=warnings)
    hint = ", which is not a response of the event API: check url in client.conf" if answer.good and not told else ""
    error = str(told.get("detail") or answer.problem() + hint)
    return Result(event_id, error, str(told.get("field", "")), unread=answer.status not in _JUDGED)
