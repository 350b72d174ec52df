"""Lets the caller of a read decide what happens to a document that cannot be decoded."""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Protocol

from canopsis.base.optional_work import call_with_fallback
from canopsis.store.mongo.operations import Document


class Attempt(Protocol):
    """A callback that runs ``work``, and may return None instead of raising, so that a bad document is skipped."""

    def __call__[**P, R](self, item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None: ...


def skip_nothing[**P, R](_item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
    return work(*args, **kwargs)


def skip_damaged[**P, R](_item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
    """Log a document that cannot be decoded, and return None for it."""
    return call_with_fallback(partial(work, *args, **kwargs), lambda _reason: None)


def decode_each[R](
    noun: str, documents: Iterable[Document], decode: Callable[[Document], R], attempt: Attempt
) -> dict[str, R]:
    """Decode documents into a dict keyed by id. ``attempt`` may skip invalid ones; ``noun`` labels them in errors."""
    decoded = {document["_id"]: attempt(f"{noun} {document['_id']}", decode, document) for document in documents}
    return {key: value for key, value in decoded.items() if value is not None}
