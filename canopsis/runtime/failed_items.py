"""Sets aside an item that makes a periodic task fail, so that the task can go on with the other items."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from time import monotonic
from typing import NamedTuple, ParamSpec, TypeVar

from canopsis.errors import StoreError, reason_of

P = ParamSpec("P")
R = TypeVar("R")

RETRY_SECONDS = 60.0
"""An item that failed is not tried again for this long, because a try can be expensive."""

FORGET_SECONDS = 900.0
"""A failure is no longer reported after this long without another one. The item may have been deleted."""

_LOG = logging.getLogger(__name__)


class _Failure(NamedTuple):
    reason: str
    at: float


class FailedItems:
    """The items on which an engine's periodic task has failed. Only ``names`` may be called from another thread."""

    def __init__(self) -> None:
        self._failures: dict[str, _Failure] = {}

    def attempt(self, item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
        """Return the result of ``work``, or None if it fails or has just failed for this item. Raises StoreError.

        ``item`` is the name that the status and the log show, such as ``computed metric error-rate``.
        """
        last = self._failures.get(item)
        if last is not None and monotonic() - last.at < RETRY_SECONDS:
            return None
        try:
            result = work(*args, **kwargs)
        except StoreError:
            raise
        except Exception as error:  # noqa: BLE001 - a bug on one item must not stop the others
            if last is None or last.reason != reason_of(error):
                _LOG.exception("%s failed and is skipped", item)
            self._failures[item] = _Failure(reason_of(error), monotonic())
            return None
        self._failures.pop(item, None)
        return result

    def attempt_batch(self, noun: str, ids: Sequence[str], work: Callable[[Sequence[str]], R]) -> list[R]:
        """Call ``work`` for all ids at once or, if that fails, for each half in the same way, and return the results.

        The name of an item is ``noun`` followed by its id. Raises StoreError.
        """
        if len(ids) == 1:
            result = self.attempt(f"{noun} {ids[0]}", work, ids)
            return [] if result is None else [result]
        if not any(f"{noun} {each}" in self._failures for each in ids):
            try:
                return [work(ids)]
            except StoreError:
                raise
            except Exception as error:  # noqa: BLE001 - the attempts below report it
                _LOG.debug("a batch failed, so it is split: %s", error)
        halves = ids[: len(ids) // 2], ids[len(ids) // 2 :]
        return [each for half in halves if half for each in self.attempt_batch(noun, half, work)]

    def names(self) -> list[str]:
        """Return the names of the items that have failed recently, and forget the others."""
        for item, failure in self._failures.copy().items():
            if monotonic() - failure.at > FORGET_SECONDS:
                self._failures.pop(item, None)
        return sorted(self._failures.copy())
