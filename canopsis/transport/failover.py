"""The order in which a process tries the brokers."""

from __future__ import annotations

import random
import time
from collections.abc import Sequence

Address = tuple[str, int]

SUSPECT = 60.0
"""Seconds for which a broker that failed is tried last. Without power it refuses nothing: each try takes a timeout."""

_suspect_until: dict[Address, float] = {}


def failed(broker: Address) -> None:
    """Note that ``broker`` took no connection, or that one to it broke."""
    _suspect_until[broker] = time.monotonic() + SUSPECT


def in_order(brokers: Sequence[Address]) -> list[Address]:
    """Return all ``brokers``: at random, which spreads the load, and the one that failed last at the end."""
    now = time.monotonic()
    return sorted(random.sample(brokers, len(brokers)), key=lambda broker: max(now, _suspect_until.get(broker, now)))
