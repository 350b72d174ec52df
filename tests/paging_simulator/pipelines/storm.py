"""The pipeline of this checkout, with every new alarm treated as part of a storm.

The worker opens followers under their cause, and the sender skips the stages for those that a page covers. Each such
round is also run with the stages, and must give the same notices and messages.
"""

from __future__ import annotations

from unittest.mock import patch

from msgspec import structs

from canopsis.engines.alarm import storms
from canopsis.store.notifications.alarm_changes import MAX_FOLLOWER_DELAY
from tests.paging_simulator.pipelines import current


class Pipeline(current.Pipeline):
    def __init__(self, simulation) -> None:
        super().__init__(simulation)
        simulation.worker.process = patch.object(storms, "MIN_OPENINGS", 1)(simulation.worker.process)

    def dispatch(self) -> float | None:
        """Leave new followers queued for a few seconds, as the change feed does, unless their group has changed."""
        now = self._simulation.now
        waiting = [change for change in self._changes if change.follower and now <= change.at + MAX_FOLLOWER_DELAY]
        group_ids = {name for change in waiting for name in (change.alarm_id, change.follower.cause_id)}
        others = [change for change in self._changes if change not in waiting]
        if not waiting or any(change.alarm_id in group_ids for change in others):
            return super().dispatch()
        self._changes = others
        super().dispatch()
        self._changes += waiting
        return now

    def _run_round(self, changes, woken):
        result = super()._run_round(changes, woken)
        if not result.covered:
            return result
        covered = [record.build_notice(follower) for record in result.covered for follower in record.followers]
        result.notices |= {notice.id: notice for notice in covered}
        self._simulation.observations.covered_followers += len(covered)

        expected = super()._run_round([structs.replace(change, follower=None) for change in changes], woken)
        assert result.messages == expected.messages
        assert result.marks == expected.marks
        assert result.notices == expected.notices
        return result
