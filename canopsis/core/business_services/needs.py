"""Computes the state of a business service from how many of its members have each status."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from fractions import Fraction
from math import ceil
from typing import Literal

from canopsis.core.business_services.health import CRITICAL, OK, UNKNOWN, WARNING, Status, without_data
from canopsis.core.status import WEIGHTS
from canopsis.errors import InputError

Counts = Mapping[Status, int]
"""The total weight of the members that have each status."""

AMOUNTS = "all, any, a number such as 2, a percentage such as 75%, or all but 1"
_AMOUNT = re.compile(
    r"(?P<count>[0-9]{1,9})|(?P<percent>[0-9]{1,3}(?:[.,][0-9]{1,4})?) ?%|all but (?P<spare>[0-9]{1,9})"
)
_NONCRITICAL_BEST_FIRST = (OK, WARNING, UNKNOWN)


@dataclass(frozen=True, slots=True)
class Amount:
    """A business service's threshold of OK members, such as "2", "50%" or "all but 1". A member counts by weight."""

    kind: Literal["count", "percent", "all but", "exactly one", "none"]
    value: Fraction = Fraction(0)

    def of(self, total: int) -> int:
        """Return the weight of members that must be OK, if the weights of all members add up to ``total``."""
        if self.kind == "percent":
            return ceil(total * self.value / 100)
        return max(1, total - int(self.value)) if self.kind == "all but" else int(self.value)


def parse_amount(given: int | str, field: str) -> Amount:
    """Parse the ``needs`` or ``warn_below`` setting of a business service: how many must be OK. Raises InputError."""
    text = " ".join(str(given).lower().split())
    if text in ("all", "any"):
        return Amount("all but") if text == "all" else Amount("count", Fraction(1))
    if field == "needs" and text in ("exactly one", "none"):
        return Amount("none") if text == "none" else Amount("exactly one")
    if found := _AMOUNT.fullmatch(text):
        if found["spare"]:
            return Amount("all but", Fraction(found["spare"]))
        if found["count"] and int(found["count"]):
            return Amount("count", Fraction(found["count"]))
        if found["percent"] and 0 < (percent := Fraction(found["percent"].replace(",", "."))) <= 100:
            return Amount("percent", percent)
    raise InputError(field, given, AMOUNTS + ("; also exactly one, or none" if field == "needs" else ""))


@dataclass(frozen=True, slots=True)
class Needs:
    """The rule that derives a business service's state from the states of its members.

    Attributes:
        amount: How many members must be OK. If that is n, the business service has the state of the n-th best member.
        warn_below: The state is at least a warning while fewer members than this are OK.
        cap: The worst state that the business service can have.
        heaviest: The largest weight of a member.
    """

    amount: Amount
    warn_below: Amount | None = None
    cap: int = CRITICAL
    heaviest: int = 1

    def evaluate(self, counts: Counts) -> tuple[Status, frozenset[Status]]:
        """Return the status of the business service, and the statuses of the members that cause it."""
        by_state, unseen = [0, 0, 0, 0], 0
        for status, weight in counts.items():
            if status.no_data:
                unseen += weight
            else:
                by_state[status.state] += weight
        total = sum(by_state) + unseen
        needed = self.amount.of(total)
        if needed > total:
            return without_data("too_few"), frozenset(each for each in counts if each.no_data)

        # Members without data matter only if the result depends on whether they work.
        state = self._state(by_state, needed, assumed=OK, weight=unseen)
        if unseen and state != self._state(by_state, needed, assumed=CRITICAL, weight=unseen):
            return without_data("members"), frozenset(each for each in counts if each.no_data)

        healthy = by_state[OK]
        if state == OK and self.warn_below is not None and healthy < self.warn_below.of(total):
            state = WARNING
        if state == OK:
            is_last_reserve = healthy < total and self._is_counted and healthy - needed < self.heaviest
            in_member = any(each.redundancy_lost for each in counts)
            return Status(redundancy_lost=is_last_reserve or in_member), frozenset()

        causes = frozenset(each for each in counts if WEIGHTS[each.state] >= WEIGHTS[state])
        is_planned = bool(causes) and all(each.maintenance for each in causes)
        status = Status(
            state=min(state, self.cap, key=WEIGHTS.__getitem__),
            maintenance=is_planned,
            excused=is_planned and all(each.excused for each in causes),
            handled=bool(causes) and all(each.handled for each in causes),
        )
        return status, causes

    @property
    def _is_counted(self) -> bool:
        return self.amount.kind not in ("exactly one", "none")

    def _state(self, known: list[int], needed: int, *, assumed: int, weight: int) -> int:
        """Return the state that the members give a business service, if a total weight of ``needed`` must be OK.

        ``known`` is the total member weight in each state. Members without data, whose total weight is ``weight``,
        are treated as being in the state ``assumed``.
        """
        by_state = known.copy()
        by_state[assumed] += weight
        if not self._is_counted:
            wanted = 1 if self.amount.kind == "exactly one" else 0
            return OK if by_state[OK] == wanted else CRITICAL
        reached = 0
        for state in _NONCRITICAL_BEST_FIRST:
            reached += by_state[state]
            if reached >= needed:
                return state
        return CRITICAL
