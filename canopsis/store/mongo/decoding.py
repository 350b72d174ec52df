"""Lets the caller of a read decide what happens to a document that cannot be decoded."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import ParamSpec, Protocol, TypeVar

from canopsis.store.mongo.operations import Document

P = ParamSpec("P")
R = TypeVar("R")


class Attempt(Protocol):
    """Calls ``work`` for a named item, or returns None to skip it. Engines pass ``FailedItems.attempt``."""

    def __call__(self, item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None: ...


def skip_nothing(_item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
    return work(*args, **kwargs)


def decode_each(
    noun: str, documents: Iterable[Document], decode: Callable[[Document], R], attempt: Attempt
) -> dict[str, R]:
    """Return the decoded documents by id. The name of a skipped one is ``noun`` followed by its id."""
    decoded = {each["_id"]: attempt(f"{noun} {each['_id']}", decode, each) for each in documents}
    return {key: value for key, value in decoded.items() if value is not None}
