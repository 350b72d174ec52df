"""A database without documents, for checking configuration files as a new site would."""

from collections.abc import Iterator
from typing import Self, cast

from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document


class _Nothing:
    """Stands for the database, each of its collections, and each cursor. It cannot be written to."""

    def __getitem__(self, _name: str) -> Self:
        return self

    def __iter__(self) -> Iterator[Document]:
        return iter(())

    def find(self, *_query: object, **_options: object) -> Self:
        return self

    aggregate = sort = limit = find

    def find_one(self, *_query: object, **_options: object) -> None:
        return None

    def distinct(self, *_query: object, **_options: object) -> list[object]:
        return []

    def count_documents(self, *_query: object, **_options: object) -> int:
        return 0


EMPTY_STORE = cast(Store, _Nothing())
