"""The fast path: posts with recently accepted headers have only their events checked, and share one confirm.

The application alone decides who may send what, and words every refusal.
"""

from __future__ import annotations

import time
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from canopsis.api.auth.cache import REUSED
from canopsis.api.auth.proxies import is_one_of
from canopsis.api.handlers import event_intake
from canopsis.api.handlers.event_intake import Examined, Examiner
from canopsis.api.http import error_responses
from canopsis.api.http.call import Site
from canopsis.api.http.responses import listed
from canopsis.api.server.posts import Post
from canopsis.errors import InputError, RequestError, TransportError

_VARYING = frozenset({"CONTENT-LENGTH", "X-FORWARDED-FOR", "X-REAL-IP", "X-REQUEST-ID", "TRACEPARENT"})
"""Headers that differ between the posts of one key, and decide nothing about them."""

_OF_THE_BODY = ("Content-Length", "Content-Type", "Content-Encoding")
_MOST_HEADS = 256
_LONGEST_HEAD = 4096


class Answer(NamedTuple):
    """What a post is answered. ``headers`` are lines as they are sent."""

    status: int
    headers: str
    body: bytes


@dataclass(frozen=True, slots=True)
class Admission:
    """What the application made of a head: how to check its events, and the headers of its answer."""

    examine: Examiner
    headers: str
    until: float


class FastPath:
    """Remembers heads, and publishes the posts that repeat one."""

    def __init__(self, site: Site) -> None:
        self._broker = site.backend.broker
        self._proxies = site.settings.trusted_proxies
        self._admissions: dict[Hashable, Admission] = {}

    def remember(self, post: Post, examine: Examiner, headers: Iterable[tuple[str, str]], asked: float) -> None:
        """Note that the application, ``asked`` at that moment, accepted ``post`` and answered with ``headers``."""
        if sum(len(name) + len(value) for name, value in post.request.headers) > _LONGEST_HEAD:
            return
        if len(self._admissions) >= _MOST_HEADS:
            self._admissions.clear()
        kept = _lines((name, value) for name, value in headers if name not in _OF_THE_BODY)
        self._admissions[self._head(post)] = Admission(examine, kept, asked + REUSED)

    def admission(self, post: Post) -> Admission | None:
        """Return what lets ``post`` take the fast path now."""
        found = None if post.failed_fast else self._admissions.get(self._head(post))
        return found if found and time.monotonic() < found.until else None

    def publish(self, posts: Sequence[tuple[Post, Admission]]) -> dict[Post, Answer]:
        """Publish the posts that have no refused event; return their answers when the broker has confirmed."""
        good = [(post, admitted, found) for post, admitted in posts if (found := _faultless(post, admitted))]
        try:
            if good:
                self._broker.publish([message for *_, found in good for message in event_intake.messages(found.taken)])
        except TransportError as error:
            return {
                post: refusal(event_intake.in_doubt(error, found), admitted.headers) for post, admitted, found in good
            }
        return {
            post: Answer(202, f"Content-Type: application/json\r\n{admitted.headers}", listed(found.results))
            for post, admitted, found in good
        }

    def _head(self, post: Post) -> Hashable:
        headers = [each for each in post.request.headers if each[0] not in _VARYING]
        return post.request.uri, is_one_of(post.connection.address, self._proxies), *headers


def refusal(error: RequestError, headers: str = "") -> Answer:
    """Return the problem document of ``error``."""
    found = error_responses.problem(error.status, error.detail, error.members, error.headers)
    del found.headers["Content-Length"]
    return Answer(error.status, _lines(found.headers) + headers, found.data)


def _faultless(post: Post, admission: Admission) -> Examined | None:
    try:
        found = admission.examine(post.body)
    except InputError:
        return None
    return found if found.taken and not found.refused else None


def _lines(headers: Iterable[tuple[str, str]]) -> str:
    return "".join(f"{name}: {value}\r\n" for name, value in headers)
