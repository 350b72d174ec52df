"""The settings of ``etc/backup.conf``."""

from dataclasses import dataclass
from typing import Annotated

from canopsis.settings import setting


@dataclass(frozen=True, slots=True)
class BackupSettings:
    """The backups of a host. Times are in seconds."""

    folder: Annotated[str, setting("Folder of the archives; a relative path starts at the site's folder.")] = (
        "var/backups"
    )
    keep: Annotated[int, setting("How many archives stay in that folder; 0 keeps all.", "integer", 0, 100_000)] = 7
    every: Annotated[float, setting("Time between backups; 0 turns the schedule off.", "duration", 0, 366 * 86400)] = 0
    passphrase_file: Annotated[str, setting("File whose first line encrypts the archives; empty: no encryption.")] = ""
    wait: Annotated[
        float, setting("How long a backup waits for the events that are in the queues.", "duration", 1, 86400)
    ] = 120
