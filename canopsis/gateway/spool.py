"""A bounded queue of messages on disk. Each file is a JSON array, and their names sort in the order of receipt."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from canopsis.base import spool_files
from canopsis.base.atomic_files import write_atomically

FOLDER = "spool"

REJECTED_FOLDER = "rejected"
"""The folder inside the spool for messages that the site rejects. It keeps the latest ``MAX_REJECTED``."""

MAX_REJECTED = 1000

_BLOCK = 4096


class SpoolFile(NamedTuple):
    """A file in the spool, with its number of messages and the disk space that it takes."""

    path: Path
    messages: int
    size: int


def waiting_files(folder: Path) -> list[SpoolFile]:
    """Return the files of a spool, the oldest first. Raises OSError."""
    waiting = []
    for path in spool_files.list_files(folder, "[0-9]+"):
        with suppress(FileNotFoundError):  # A running gateway has just sent it.
            waiting.append(SpoolFile(path, int(path.stem.partition("-")[2]), _on_disk(path.stat().st_size)))
    return waiting


def _on_disk(size: int) -> int:
    return -(-size // _BLOCK) * _BLOCK


class MessageSpool:
    """A bounded message queue on disk, for one producer thread and one consumer thread. Methods raise OSError."""

    def __init__(self, folder: Path, max_bytes: int) -> None:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        for unfinished in folder.glob(".*"):
            unfinished.unlink()
        self._folder = folder
        self._max_bytes = max_bytes
        self._files = deque(waiting_files(folder))
        self._size = sum(file.size for file in self._files)
        self._newest = self._files[-1].path if self._files else None
        self._changed = threading.Condition()

    @property
    def room(self) -> int:
        """The bytes that can still be appended."""
        return self._max_bytes - self._size

    def append(self, messages: Sequence[bytes]) -> None:
        """Store encoded messages. They survive a power cut once this has returned."""
        path = self._newest = spool_files.next_path(self._folder, str(len(messages)), self._newest)
        content = b"[%b]" % b",".join(messages)
        with spool_files.write_locked(path, content), self._changed:
            self._files.append(SpoolFile(path, len(messages), _on_disk(len(content))))
            self._size += self._files[-1].size
            self._changed.notify()

    def oldest(self, max_messages: int, max_bytes: int, timeout: float) -> list[SpoolFile]:
        """Return the oldest spool files that fit the limits. The first file is included even if it exceeds them.

        Return an empty list if the spool stays empty for ``timeout`` seconds.
        """
        with self._changed:
            self._changed.wait_for(lambda: self._files, timeout)
            oldest_files: list[SpoolFile] = []
            for file in self._files:
                max_messages, max_bytes = max_messages - file.messages, max_bytes - file.size
                if oldest_files and min(max_messages, max_bytes) < 0:
                    break
                oldest_files.append(file)
            return oldest_files

    def remove(self, files: Sequence[SpoolFile]) -> None:
        """Delete files from the front of the spool. ``files`` must be the result of ``oldest``, or a prefix of it."""
        with self._changed:
            for _ in files:
                self._size -= self._files.popleft().size
        for file in files:
            file.path.unlink(missing_ok=True)

    def set_aside(self, message: bytes) -> Path:
        """Keep a rejected message, in a file that is sent again if an operator moves it back into the spool."""
        folder = self._folder / REJECTED_FOLDER
        folder.mkdir(mode=0o700, exist_ok=True)
        path = spool_files.next_path(folder, "1", None)
        write_atomically(path, b"[%b]" % message)
        for old in sorted(folder.glob("*.json"))[:-MAX_REJECTED]:
            old.unlink(missing_ok=True)
        return path
