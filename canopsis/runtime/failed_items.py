"""Lets a periodic task skip an object, such as an alarm or a metric, that fails or costs too much, and go on."""

import logging
from collections.abc import Callable, Sequence
from time import monotonic
from typing import NamedTuple

from canopsis.core import budget
from canopsis.errors import StoreError, reason_of

RETRY_SECONDS = 60.0
"""An item that failed is not tried again for this long, because a try can be expensive."""

FORGET_SECONDS = 900.0
"""A failure is no longer reported after this long without another one. The item may have been deleted."""

_LOG = logging.getLogger(__name__)


class _Failure(NamedTuple):
    reason: str
    at: float


class FailedItems:
    """Tracks the objects, such as alarms, that raised errors in a periodic task. Only ``names`` is thread-safe."""

    def __init__(self) -> None:
        self._failures: dict[str, _Failure] = {}

    def attempt[**P, R](self, item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
        """Return the result of ``work``, or None if it raises or recently raised for ``item``. Raises StoreError.

        ``item`` is the name that the status and the log show, such as ``computed metric error-rate``.
        """
        last = self._failures.get(item)
        if last is not None and monotonic() - last.at < RETRY_SECONDS:
            return None
        try:
            with budget.limited():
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

    def attempt_batch[R](self, noun: str, ids: Sequence[str], work: Callable[[Sequence[str]], R]) -> list[R]:
        """Call ``work`` on ``ids`` and return the results. On an error, bisect the list to skip only the bad ids.

        ``noun``, such as ``alarm``, labels a skipped id in the log and the status. Raises StoreError.
        """
        if len(ids) == 1:
            result = self.attempt(f"{noun} {ids[0]}", work, ids)
            return [] if result is None else [result]
        if not any(f"{noun} {item_id}" in self._failures for item_id in ids):
            try:
                with budget.limited():
                    return [work(ids)]
            except StoreError:
                raise
            except Exception as error:  # noqa: BLE001 - the attempts below report it
                _LOG.debug("a batch failed, so it is split: %s", error)
        halves = ids[: len(ids) // 2], ids[len(ids) // 2 :]
        return [result for half in halves if half for result in self.attempt_batch(noun, half, work)]

    def names(self) -> list[str]:
        """Return the names of the objects whose processing failed recently, and discard older failures."""
        for item, failure in self._failures.copy().items():
            if monotonic() - failure.at > FORGET_SECONDS:
                self._failures.pop(item, None)
        return sorted(self._failures.copy())
