"""What an archive says about itself."""

from __future__ import annotations

from collections import Counter
from datetime import datetime

import msgspec

from canopsis.store.backup.oplog import Position
from canopsis.store.backup.parts import Kind

FORMAT = 1


class Origin(msgspec.Struct, frozen=True, kw_only=True):
    """Where a backup is from. ``moment`` is the time that its database shows, ``schema`` that database's version.

    It has every event that was confirmed before ``began``, unless ``doubt`` says why some may be missing.
    """

    id: str
    site: str
    host: str
    release: str
    schema: int
    moment: datetime
    position: Position
    began: datetime
    doubt: str


class Member(msgspec.Struct, frozen=True, omit_defaults=True):
    """A file of the archive. A part of the database also has ``collection``, ``kind`` and ``count``."""

    name: str
    sha256: str
    collection: str = ""
    kind: Kind | None = None
    count: int = 0


class Manifest(msgspec.Struct, frozen=True):
    """``members`` are in the order of the archive."""

    format: int
    origin: Origin
    members: list[Member]

    def documents(self) -> dict[str, int]:
        """Return how many documents each collection has in the archive; one that changed meanwhile counts again."""
        counts: Counter[str] = Counter()
        for member in self.members:
            if member.kind:
                counts[member.collection] += member.count if member.kind == "insert" else 0
        return dict(counts)
