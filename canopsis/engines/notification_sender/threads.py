"""Shares the sender's threads among the lanes, so that no receiver starves another."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial

from canopsis.engines.notification_sender.turns import LONGEST_REST, TURN_SECONDS, Briefing, Turn
from canopsis.store.notifications import Lane

_FAILING = "(failing)"


class Threads:
    """Lanes stand in line, and go to its end after a turn.

    A free thread goes to the sort of lane that has the fewest: each notifier is a sort, and so are all lanes that fail.
    A thousand mailboxes behind a dead server thus hold a pager up for no longer than one attempt.
    """

    def __init__(self, size: int) -> None:
        self._size = size
        self._pool = ThreadPoolExecutor(size, "notify")
        self._lock = threading.Condition()
        self._line: dict[Lane, str] = {}
        self._running: dict[Lane, str] = {}
        self._rests: dict[Lane, float] = {}
        self._failing: set[Lane] = set()
        self._briefing: Briefing | None = None

    @property
    def is_idle(self) -> bool:
        """Whether no turn is under way."""
        with self._lock:
            return not self._running

    def offer(self, due: Sequence[Lane], newest: Briefing) -> None:
        """Put those of the lanes ``due`` in line that neither have a turn nor rest."""
        with self._lock:
            # A longer rest is of a clock that was set back.
            self._rests = {lane: at for lane, at in self._rests.items() if 0 < at - newest.now < 2 * LONGEST_REST}
            busy = self._line.keys() | self._running.keys() | self._rests.keys()
            free = (lane for lane in due if lane not in busy)
            self._line |= {lane: _FAILING if lane in self._failing else _notifier(lane, newest) for lane in free}
            self._briefing = newest
            self._start()

    def close(self) -> None:
        """Start no more turns, and wait for those under way unless a receiver is slow."""
        self._pool.shutdown(wait=False)
        with self._lock:
            self._lock.wait_for(lambda: not self._running, TURN_SECONDS + 1)

    def _start(self) -> None:
        """Fill the free threads, unless the beats have stopped: another instance sends then."""
        while self._line and len(self._running) < self._size and self._briefing and self._briefing.age < TURN_SECONDS:
            taken = Counter(self._running.values())
            lane = min(self._line, key=lambda each: taken[self._line[each]])
            turn = Turn(lane, self._briefing)
            try:
                under_way = self._pool.submit(turn.run)
            except RuntimeError:
                # The process ends.
                return
            self._running[lane] = self._line.pop(lane)
            under_way.add_done_callback(partial(self._end, turn))

    def _end(self, turn: Turn, over: Future[None]) -> None:
        try:
            if (error := over.exception()) is not None:
                turn.broke(error)
        finally:
            with self._lock:
                del self._running[turn.lane]
                self._lock.notify_all()
                self._rests[turn.lane] = turn.rests_until
                (self._failing.add if turn.failures else self._failing.discard)(turn.lane)
                self._start()


def _notifier(lane: Lane, newest: Briefing) -> str:
    """Return the notifier of a lane; nothing for one whose receiver or rule is gone."""
    if lane.field == "rule":
        return newest.rules[lane.name].rule.notifier if lane.name in newest.rules else ""
    found = newest.receiver(lane.name)
    return "" if found is None else found.notifier
