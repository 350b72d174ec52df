"""Limits the work that one request, or one item of a periodic task, may cost.

A short input can describe millions of periods or messages. Code that expands such input calls ``spend`` as it goes.
The API runs every request inside ``limited``, and ``FailedItems`` every item, so no route or task can forget the limit.
Work is counted in steps and not in time: a busy host does not reject what an idle one accepts. A step is roughly a
microsecond.

Outside ``limited``, as in the processing of events, ``spend`` does nothing.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from math import inf

from canopsis.errors import CanopsisError, InputError

MAX_STEPS = 10_000_000
"""The work limit. Importing a calendar of 10,000 weekly series uses about two thirds of it."""

_REMEDY = "fewer events, rules or recipients at once, simpler recurrence rules, or a shorter time range"


class _BudgetExhaustedError(CanopsisError):
    """Aborts a block that exceeds its work limit.

    It is not an InputError, because code that skips invalid items catches those and would carry on.
    """


@dataclass(slots=True)
class _Budget:
    steps_left: float


_current: ContextVar[_Budget | None] = ContextVar("budget", default=None)


def spend(steps: int) -> None:
    """Charge ``steps`` units of work to the current budget, if there is one."""
    budget = _current.get()
    if budget is not None:
        budget.steps_left -= steps
        if budget.steps_left < 0:
            raise _BudgetExhaustedError


@contextmanager
def limited(steps: float = MAX_STEPS) -> Iterator[None]:
    """Run a block with its own work limit. Raises InputError as soon as the block exceeds it."""
    token = _current.set(_Budget(steps))
    try:
        yield
    except _BudgetExhaustedError:
        message = f"this is too much work to calculate; try {_REMEDY}"
        raise InputError("request", "too much work", _REMEDY, message) from None
    finally:
        _current.reset(token)


@contextmanager
def unlimited() -> Iterator[None]:
    """Run a block without a work limit, for input that is already accepted and must be processed completely."""
    with limited(inf):
        yield
