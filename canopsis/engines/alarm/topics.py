"""Decides which alarm changes and fields go into the change feed, for grouping, paging and business services."""

from collections.abc import Collection
from math import inf
from typing import NamedTuple

from canopsis.core.business_services.members import ALARM_FIELDS
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.regroups import GROUPING_TRIGGERS, fields_needed
from canopsis.runtime.contract import Context
from canopsis.store import change_feed
from canopsis.store.live_rules import POLL_SECONDS, LiveRules
from canopsis.store.paging import TRACKED_FIELDS


class FeedTopic(NamedTuple):
    """A named queue in the database, from which one periodic task reads the alarm changes that concern it.

    Attributes:
        triggers: An alarm is queued when one of these fields changes.
        fields: The alarm fields that are copied into the queue entry.
    """

    name: str
    triggers: frozenset[str]
    fields: Collection[str]


_PAGING = FeedTopic(change_feed.PAGING, frozenset({"paging"}), TRACKED_FIELDS)
_MEMBERS = FeedTopic(change_feed.MEMBER_ALARMS, ALARM_FIELDS | {"open"}, ALARM_FIELDS)


class FeedTopics:
    def __init__(self) -> None:
        self._grouping_rules = LiveRules(grouping_rule.KIND)
        self._is_subscribed = False
        self._polled = -inf

    def current(self, ctx: Context) -> list[FeedTopic]:
        """Return the queues that alarm changes must be copied to. Raises StoreError.

        Grouping and paging always have one. The business service engine has one only while it is subscribed.
        """
        if not 0 <= ctx.now - self._polled < POLL_SECONDS:
            self._is_subscribed, self._polled = ctx.ask(change_feed.is_subscribed, ctx.now), ctx.now
        grouping = FeedTopic(change_feed.GROUPING, GROUPING_TRIGGERS, fields_needed(self._grouping_rules.current(ctx)))
        return [grouping, _PAGING, _MEMBERS] if self._is_subscribed else [grouping, _PAGING]
