"""Generates event load through the API while a test disrupts the site."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

from site_hosts import AUTHORITIES, ask, eventually

POSTER = Path(__file__).with_name("poster.py")
SIZE = 50
FOR_EVER = 100_000


@dataclass(frozen=True)
class Posting:
    """Posts batches of events in the background.

    ``run`` is the connector of the events.
    ``every`` is the number of seconds between batches.
    ``host`` runs the poster.
    ``through`` lists the hosts that receive the batches in turn.
    """

    host: Any
    run: str
    key: str
    through: Sequence[str]
    every: float
    batches: int = FOR_EVER

    def during(self, work: Callable[[], object]) -> dict[str, Any]:
        """Post while the work runs. Return the event count, the failures, and the longest wait for acceptance.

        An unlimited load stops when the work ends. Raises AssertionError if no host accepts a batch within 90 seconds.
        """
        self.host.check_output(f"rm -f {self._enough}")
        with ThreadPoolExecutor(1) as pool:
            posting = pool.submit(self._post)
            try:
                work()
            finally:
                if self.batches == FOR_EVER:
                    self.host.check_output(f"touch {self._enough}")
            return posting.result()

    def becomes_visible(self, host: Any, sent: int) -> None:
        """Wait until ``host`` has exactly the events that were sent. Raises AssertionError after three minutes."""
        eventually(lambda: self._count(host), sent, 180)

    def _count(self, host: Any) -> int:
        """Count page by page, because the API stops after a second.

        The site's resolve events have this connector too, and so have the checks of the source's own alarm.
        """
        count, after = 0, ""
        while True:
            page = ask(host, f"events?connector={self.run}&component={self.run}&event_type=check&limit=0{after}")
            count += page["total"]
            if not page.get("next"):
                return count
            after = f"&after={quote(page['next'], safe='')}"

    def confirmed_before(self, moment: float) -> set[str]:
        """Return the ids of the events accepted before the Unix time ``moment``. Call it after ``during``."""
        times = json.loads(self.host.check_output(f"cat /run/{self.run}.confirmed"))
        return {f"{self.run}.{number}.{i}" for number, at in times.items() if at < moment for i in range(SIZE)}

    @property
    def _enough(self) -> str:
        return f"/run/{self.run}.enough"

    def _post(self) -> dict[str, Any]:
        authorities = AUTHORITIES if self.host.file(AUTHORITIES).exists else "-"
        given = (self.run, self.key, self.batches, SIZE, self.every, self._enough, authorities, *self.through)
        words = " ".join(map(str, given))
        done = self.host.run(f"python3 - {words} <<'END-OF-SCRIPT'\n{POSTER.read_text()}\nEND-OF-SCRIPT\n")
        assert done.rc == 0, done.stderr
        report: dict[str, Any] = json.loads(done.stdout)
        return report
