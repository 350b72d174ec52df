"""The notification pipeline of release 1.1.0, which must be on the path."""

from __future__ import annotations

from tests.paging_simulator.pipelines import current


class Pipeline(current.Pipeline):
    """Leaves out the safety check and `why`, which take other arguments in that release."""

    def _start_safety_check(self):
        return None

    def explain(self, _alarm):
        return [], []
