"""The notification pipeline of release 1.1.0, which must be on the path."""

from __future__ import annotations

from canopsis.core.lifecycle.alert import snapshot_alert
from tests.paging_simulator.pipelines import current


class Database(current.Database):
    followers = current.Database.list_followers


class Pipeline(current.Pipeline):
    """Its rules see only whole alarms. The safety check and `why` take other arguments, and are left out."""

    database_class = Database

    def _classify_receivers(self):
        return {}

    def _start_safety_check(self):
        return None

    def _subjects(self, alarm):
        return [snapshot_alert(alarm)]

    def _snapshot(self, _routing, _rule, alert):
        return alert

    def explain(self, _alarm):
        return [], []
