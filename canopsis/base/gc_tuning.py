"""Tunes Python's garbage collector for the processes that keep many alarms in memory."""

import gc

_THRESHOLD = 50_000
"""The threshold of the youngest generation, in net allocations."""


def tune_garbage_collector() -> None:
    """Collect less often: such a process allocates many objects, but hardly any reference cycles.

    Call this after the imports, because the objects that exist now are never collected.
    """
    gc.freeze()
    gc.set_threshold(_THRESHOLD, 20, 20)
