"""What a backup needs of a place that is no folder of this host."""

from __future__ import annotations

from typing import IO, Protocol


class Place(Protocol):
    """Holds files by name; ``url`` has no secret. Every method raises SiteError."""

    url: str

    def names(self) -> list[str]:
        """Return the names of the files."""

    def put(self, name: str, file: IO[bytes]) -> str:
        """Store ``file``; return the name that it has until ``publish``."""

    def publish(self, stored: str, name: str) -> None:
        """Give what ``put`` stored its ``name``."""

    def get(self, name: str, file: IO[bytes]) -> None:
        """Write the file ``name`` into the empty ``file``."""

    def delete(self, name: str) -> None:
        """Delete a file; one that is gone is as good."""
