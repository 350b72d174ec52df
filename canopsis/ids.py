"""Generates ids."""

from __future__ import annotations

import os
import random
import time

_RANDOM = random.Random()  # noqa: S311 - ids are not secret, and os.urandom costs a system call
os.register_at_fork(after_in_child=_RANDOM.seed)

_VERSION, _VARIANT = 0x7 << 76, 0x2 << 62


def new_id(moment: float | None = None) -> str:
    """Return a new UUIDv7 (RFC 9562) in hexadecimal. Its time part is ``moment`` (epoch seconds), or now."""
    milliseconds = int((time.time() if moment is None else moment) * 1000)
    above, below = _RANDOM.getrandbits(12), _RANDOM.getrandbits(62)
    return f"{milliseconds << 80 | _VERSION | above << 64 | _VARIANT | below:032x}"
