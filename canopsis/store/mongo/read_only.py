"""A database handle that can only read."""

from collections.abc import Sequence
from typing import Any, cast

from pymongo.collection import Collection

from canopsis.errors import ReadOnlyError
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

_READING_METHODS = frozenset({"name", "find", "find_one", "count_documents", "estimated_document_count", "distinct"})
_WRITING_STAGES = frozenset({"$out", "$merge"})


class _ReadOnly:
    """Wraps a database or a collection. It denies whatever is not known to read, including access to the client."""

    def __init__(self, target: Store | Collection[Document]) -> None:
        self._target = target

    def __getitem__(self, name: str) -> _ReadOnly:
        return _ReadOnly(self._target[name])

    def __getattr__(self, name: str) -> object:
        if name not in _READING_METHODS:
            raise ReadOnlyError(f"{self._target.name}: {name} is not allowed in a request that only reads")
        return getattr(self._target, name)

    def aggregate(self, pipeline: Sequence[Document], **options: Any) -> object:  # noqa: ANN401 - those of pymongo
        if stages := _WRITING_STAGES.intersection(name for stage in pipeline for name in stage):
            raise ReadOnlyError(f"{self._target.name}: {min(stages)} is not allowed in a request that only reads")
        return self._target.aggregate(pipeline, **options)


def make_read_only(db: Store) -> Store:
    """Return a handle on the same database. A write through it raises ReadOnlyError before it reaches the server."""
    return cast(Store, _ReadOnly(db))
