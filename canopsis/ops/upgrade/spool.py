"""Messages on the disk, between the broker that gave them up and the one that takes them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import msgspec

from canopsis.transport.verbatim import Verbatim
from canopsis.whole_files import write_whole


@dataclass(frozen=True, slots=True)
class Batch:
    """Messages of one queue, in their order."""

    vhost: str
    queue: str
    messages: Sequence[Verbatim]


class Spool:
    """A folder with one file a batch; a file is whole or not there."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._last = max((int(path.stem) for path in self._files()), default=0)

    def add(self, batch: Batch) -> None:
        """Keep ``batch`` behind the others, also through a power cut."""
        self._last += 1
        write_whole(self._folder / f"{self._last:012d}.batch", msgspec.msgpack.encode(batch))

    def drain(self) -> Iterator[Batch]:
        """Yield each batch, the oldest first; it is deleted when the next is asked for."""
        for path in self._files():
            yield msgspec.msgpack.decode(path.read_bytes(), type=Batch)
            path.unlink()

    def _files(self) -> list[Path]:
        return sorted(self._folder.glob("*.batch"))
