"""The order in which a process tries the brokers."""

from __future__ import annotations

import random
import time
from collections.abc import Sequence

Address = tuple[str, int]

FAILURE_TTL = 60.0
"""Seconds for which a failed broker is tried last, because each attempt on a powered-off host costs a full timeout."""

_suspect_until: dict[Address, float] = {}


def record_failure(broker: Address) -> None:
    """Record that connecting to ``broker`` failed, or that a connection to it broke."""
    _suspect_until[broker] = time.monotonic() + FAILURE_TTL


def in_order(brokers: Sequence[Address]) -> list[Address]:
    """Return the brokers in random order to spread the load, with recently failed ones last."""
    now = time.monotonic()
    return sorted(random.sample(brokers, len(brokers)), key=lambda broker: max(now, _suspect_until.get(broker, now)))
