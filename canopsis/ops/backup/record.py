"""How the last backups to this host's own place went. It is in a file, because the database may be what failed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import msgspec

from canopsis.core.health import Problem
from canopsis.ops.prefix import Prefix

_RETRY_SECONDS = 600.0


@dataclass(frozen=True, slots=True)
class Record:
    """The last good ``archive`` and its time; ``failure`` is why a later run failed. Times are seconds since 1970.

    ``doubt`` is why that archive may lack confirmed events.
    """

    archive: str = ""
    at: float = 0.0
    failure: str = ""
    failed_at: float = 0.0
    doubt: str = ""

    def due_in(self, every: float, now: float) -> float:
        """Return the seconds until the next scheduled backup. A time in the future is from a wrong clock."""
        last, pause = (self.failed_at, min(every, _RETRY_SECONDS)) if self.failure else (self.at, every)
        return max(0.0, last + pause - now) if last <= now else 0.0

    def age(self, now: float) -> str:
        """Return how old the last good archive is, for people."""
        minutes = max(0, int(now - self.at) // 60)
        if minutes < 120:
            return f"{minutes} min"
        return f"{minutes // 60} h" if minutes < 48 * 60 else f"{minutes // 1440} days"

    def problems(self, every: float, now: float) -> Iterator[Problem]:
        """Yield warnings only: events are not at risk, and a deployment that mends the cause must not fail."""
        if self.failure:
            yield Problem("warning", "backup", f"the last one failed: {self.failure}", "then run: canopsis backup")
        elif every and self.archive and now - self.at > 2 * every:
            yield Problem(
                "warning", "backup", f"overdue, the last one is {self.age(now)} old", "see var/log/backup.log"
            )
        elif self.doubt:
            what = f"the last one may lack confirmed events: {self.doubt}"
            yield Problem("warning", "backup", what, "when the engines keep up, run: canopsis backup")


def path(prefix: Prefix) -> Path:
    """Return where the record is."""
    return prefix.path / "var" / "lib" / "backup.json"


def read(prefix: Prefix) -> Record:
    """Return the record; an empty one when there is none to read."""
    try:
        return msgspec.json.decode(path(prefix).read_bytes(), type=Record)
    except (OSError, msgspec.DecodeError):
        return Record()
