"""Generates ids."""

from __future__ import annotations

import os
import random
import time

_RANDOM = random.Random()  # noqa: S311 - an id is no secret, and the system's own would cost a call for each
os.register_at_fork(after_in_child=_RANDOM.seed)

_VERSION, _VARIANT = 0x7 << 76, 0x2 << 62


def new_id(moment: float | None = None) -> str:
    """Return an id that nobody else has: a UUID of version 7 (RFC 9562) in hexadecimal, which begins with its time.

    That is ``moment``, in seconds since the epoch, or now.
    """
    milliseconds = int((time.time() if moment is None else moment) * 1000)
    above, below = _RANDOM.getrandbits(12), _RANDOM.getrandbits(62)
    return f"{milliseconds << 80 | _VERSION | above << 64 | _VARIANT | below:032x}"
