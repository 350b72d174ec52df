"""Tunes Python's garbage collector for the processes that keep many alarms in memory."""

import gc

_THRESHOLD = 50_000
"""The collector runs once this many more objects have been allocated than freed. Python's default is 2,000."""


def tune_garbage_collector() -> None:
    """Run the garbage collector less often. Alarms and events consist of many objects, but form hardly any cycles.

    Call this after the imports, because the objects that exist now are never collected.
    """
    gc.freeze()
    gc.set_threshold(_THRESHOLD, 20, 20)
