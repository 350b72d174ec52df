"""Records the result of this host's latest backup. It uses a file, because the database may be what failed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import msgspec

from canopsis.core.health import Problem
from canopsis.ops.prefix import Prefix

_RETRY_SECONDS = 600.0


@dataclass(frozen=True, slots=True)
class BackupRecord:
    """The result of this host's latest backups. Times are Unix timestamps.

    Attributes:
        archive: The location of the last successful backup.
        failure: The error of a later attempt, if one failed.
        doubt: Why the archive may lack events that were still queued when the backup began, or an empty string.
    """

    archive: str = ""
    at: float = 0.0
    failure: str = ""
    failed_at: float = 0.0
    doubt: str = ""

    def due_in(self, every: float, now: float) -> float:
        """Return the seconds until the next scheduled backup, or 0 if the last one is dated in the future."""
        last, pause = (self.failed_at, min(every, _RETRY_SECONDS)) if self.failure else (self.at, every)
        return max(0.0, last + pause - now) if last <= now else 0.0

    def age(self, now: float) -> str:
        """Format the age of the last successful backup, such as "5 min" or "3 days"."""
        minutes = max(0, int(now - self.at) // 60)
        if minutes < 120:
            return f"{minutes} min"
        return f"{minutes // 60} h" if minutes < 48 * 60 else f"{minutes // 1440} days"

    def problems(self, every: float, now: float) -> Iterator[Problem]:
        """Yield a warning if the last backup failed, is overdue or is incomplete. ``every`` is the backup interval.

        An error would fail the health check of a deployment, including the deployment that fixes the backup.
        """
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
    return prefix.path / "var" / "lib" / "backup.json"


def read(prefix: Prefix) -> BackupRecord:
    """Load the result of the latest backup, or an empty one if the file is missing or invalid."""
    try:
        return msgspec.json.decode(path(prefix).read_bytes(), type=BackupRecord)
    except (OSError, msgspec.DecodeError):
        return BackupRecord()
