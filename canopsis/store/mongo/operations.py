"""Writes as data: engines return them, and the store turns them into bulk writes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

Document = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Insert:
    """Insert ``document`` (it has an ``_id``). The same ``_id`` again changes nothing.

    One that is ``guarded`` is written in the transaction of its batch, as ``Guarded`` is; a document in its way
    means that another instance was first: that raises ``Fenced``, unless the document ``may_exist``.
    """

    document: Document
    guarded: bool = False
    may_exist: bool = False


@dataclass(frozen=True, slots=True)
class Guarded:
    """Update the document ``_id`` together with all else of its batch that is guarded: all in one transaction.

    It is under the fence of the batch's partitions; who lost one of them writes nothing and gets ``Fenced``.
    ``change`` is a MongoDB update (``{"$set": …, "$push": …}``); the store adds 1 to ``rev``.
    """

    id: str
    change: Document


@dataclass(frozen=True, slots=True)
class Upsert:
    """Update or make the document ``_id``; ``change`` must give the same result when repeated.

    ``new`` is what ``change`` makes of nothing, but its ``_id``, for who saw none: that is inserted, which costs less,
    and ``change`` is only done where another was first.
    """

    id: Any
    change: Document
    new: Document | None = None


@dataclass(frozen=True, slots=True)
class Update:
    """Change all documents that meet ``where``, if any; ``change`` must give the same result when repeated."""

    where: Document
    change: Document | list[Document]


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete the document ``_id``, if it still meets ``where``; gone already is as good."""

    id: Any
    where: Document | None = None


@dataclass(frozen=True, slots=True)
class Merge:
    """Put ``document`` in the place of the documents ``ids``: one may have its ``_id``.

    All or nothing; where one of them is gone nothing happens: it was done before.
    """

    ids: tuple[Any, ...]
    document: Document


Operation = Insert | Guarded | Upsert | Update | Delete | Merge


def is_guarded(operation: Operation) -> bool:
    """Tell whether a write belongs to the transaction of its batch."""
    return isinstance(operation, Guarded) or (isinstance(operation, Insert) and operation.guarded)


Writes = dict[str, list[Operation]]
"""Operations by collection name. Collections are written in this order; within one, upserts come
first, then inserts, updates and deletes, each unordered: give one operation a document."""


def no_writes() -> Writes:
    """Return an empty set of writes (a typed default factory)."""
    return {}
