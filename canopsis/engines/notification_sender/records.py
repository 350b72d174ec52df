"""Gives the notification pipeline read access to the database."""

from __future__ import annotations

from collections.abc import Collection, Set
from dataclasses import dataclass, field

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifications.paging.notice import DeliveryResult, FollowersByCause, Notice
from canopsis.engines.notification_sender.follower_cache import FollowerCache
from canopsis.store import alarms
from canopsis.store.live_rules import StoreAccess
from canopsis.store.mongo.decoding import Attempt, skip_nothing
from canopsis.store.notifications import notices, results


@dataclass(frozen=True, slots=True)
class StoredRecords:
    """Reads alarms, notification state and delivery results from MongoDB. Every method raises StoreError.

    Implements ``core.notifications.paging.rounds.Records``.
    """

    database: StoreAccess
    follower_cache: FollowerCache = field(default_factory=FollowerCache)
    attempt: Attempt = skip_nothing
    """May skip a damaged alarm that is not in ``required``. Alarms grouped under it then page for themselves."""
    required: Set[str] = frozenset()

    def alarms(self, alarm_ids: Collection[str]) -> list[Alarm]:
        attempt = self.attempt if self.required.isdisjoint(alarm_ids) else skip_nothing
        return self.database.ask(alarms.by_ids, sorted(alarm_ids), attempt)

    def notices(self, alarm_ids: Collection[str]) -> list[Notice]:
        return self.database.ask(notices.of_alarms, alarm_ids)

    def followers(self, notice_ids: Collection[str]) -> FollowersByCause:
        return self.follower_cache.find(notice_ids, self.database)

    def recently_resolved(self, entity_ids: Collection[str], since: float) -> set[str]:
        return self.database.ask(notices.recently_resolved, entity_ids, since)

    def open_alarm_ids(self, entity_ids: Collection[str]) -> list[str]:
        return self.database.ask(alarms.open_alarm_ids, sorted(entity_ids))

    def delivery_results(self, notification_ids: Collection[str]) -> dict[str, DeliveryResult]:
        return self.database.ask(results.of_notifications, notification_ids)
