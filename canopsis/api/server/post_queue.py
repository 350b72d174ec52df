"""Queue small posts for the next fast-path batch or a free thread, so that a burst waits instead of failing."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator

from canopsis.api.server.fast_path import Admission
from canopsis.api.server.limits import PATIENCE
from canopsis.api.server.posts import Post

_BATCH_BYTES = 256 << 10

GATHER = 0.003
"""Seconds that a batch waits for the clients just answered. Otherwise busy clients take turns in two half batches."""


class PostQueue:
    """The posts of one process; the application works on ``threads`` of them at once. For the loop's thread alone."""

    def __init__(self, admission: Callable[[Post], Admission | None], threads: int) -> None:
        self._admission = admission
        self._free = threads
        self._by_address: dict[str, deque[Post]] = {}
        self._admitted: deque[tuple[Post, Admission]] = deque()
        self._publishing = 0
        self._expected, self._until = 0, 0.0

    def __bool__(self) -> bool:
        return bool(self._by_address or self._admitted)

    def add(self, post: Post) -> None:
        """Let a post wait."""
        if not self._admit(post):
            self._by_address.setdefault(post.connection.address, deque()).append(post)

    def for_threads(self) -> Iterator[Post]:
        """Yield a post for each free thread, of one address after the other; ``thread_done`` frees it again."""
        while self._free and self._by_address:
            address = next(iter(self._by_address))
            waiting = self._by_address.pop(address)
            post = waiting.popleft()
            if waiting:
                self._by_address[address] = waiting
            # The first posts of a burst have opened the fast path meanwhile.
            if not self._admit(post):
                self._free -= 1
                yield post

    def thread_done(self) -> None:
        """Note that the application has answered a post."""
        self._free += 1

    def gathering(self, now: float) -> float | None:
        """Return the seconds until the next batch is due; None while there is none to start."""
        if self._publishing or not self._admitted:
            return None
        return max(0.0, self._until - now) if len(self._admitted) < self._expected else 0.0

    def batch(self, now: float) -> list[tuple[Post, Admission]]:
        """Return what the fast path publishes now; nothing until ``batch_done``, so batches grow with the load."""
        if self.gathering(now) != 0:
            return []
        batch, size = [], 0
        while self._admitted and size < _BATCH_BYTES:
            batch.append(self._admitted.popleft())
            size += len(batch[-1][0].body)
        self._publishing = len(batch)
        return batch

    def batch_done(self, now: float) -> None:
        """Note that the broker has answered for a batch."""
        self._expected, self._until = self._publishing + len(self._admitted), now + GATHER
        self._publishing = 0

    def overdue(self, now: float) -> Iterator[Post]:
        """Yield, and forget, the posts that have waited longer than clients do."""
        while self._admitted and now - self._admitted[0][0].arrived > PATIENCE:
            yield self._admitted.popleft()[0]
        for address, waiting in list(self._by_address.items()):
            while waiting and now - waiting[0].arrived > PATIENCE:
                yield waiting.popleft()
            if not waiting:
                del self._by_address[address]

    def _admit(self, post: Post) -> bool:
        admission = self._admission(post)
        if admission is not None:
            self._admitted.append((post, admission))
        return admission is not None
