"""The parts of a copy of the database. Applied in their order, they give the database at one moment."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Literal

from bson import CodecOptions, DatetimeConversion, decode_all
from bson.raw_bson import RawBSONDocument

Kind = Literal["shape", "insert", "delete", "change"]
"""``shape``: a collection's options and indexes. ``insert``: documents; one that is there stays. ``delete``: ids.

``change``: what the oplog says happened to documents after the copy.
"""

RAW = CodecOptions(RawBSONDocument, datetime_conversion=DatetimeConversion.DATETIME_AUTO)
"""Documents pass as bytes, so they come back as they were."""

PART_BYTES = 4 << 20


@dataclass(frozen=True, slots=True)
class Part:
    """``data`` is ``count`` BSON documents, one after the other."""

    collection: str
    kind: Kind
    count: int
    data: bytes

    def documents(self) -> list[RawBSONDocument]:
        """Return the documents."""
        return decode_all(self.data, RAW)


def packed(collection: str, kind: Kind, documents: Iterable[bytes]) -> Iterator[Part]:
    """Yield ``documents`` in parts of a few megabytes."""
    held: list[bytes] = []
    size = 0
    for document in documents:
        held.append(document)
        size += len(document)
        if size >= PART_BYTES:
            yield Part(collection, kind, len(held), b"".join(held))
            held, size = [], 0
    if held:
        yield Part(collection, kind, len(held), b"".join(held))
