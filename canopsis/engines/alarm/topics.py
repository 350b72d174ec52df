"""Decides which alarm changes and fields go into the change feed, for grouping and for business services."""

from __future__ import annotations

from collections.abc import Collection
from math import inf
from typing import NamedTuple

from canopsis.core.business_services.members import ALARM_FIELDS
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.node import BASE_FIELDS
from canopsis.engines.alarm.grouping import fields_needed
from canopsis.runtime.contract import Context
from canopsis.store import change_feed
from canopsis.store.live_rules import POLL_SECONDS, LiveRules


class FeedTopic(NamedTuple):
    """A topic of the change feed, through which a periodic task learns of alarm changes.

    Attributes:
        triggers: An alarm is added to the topic when one of these fields changes.
        fields: The alarm fields that are copied into the feed.
    """

    name: str
    triggers: frozenset[str]
    fields: Collection[str]


_GROUPING_TRIGGERS = BASE_FIELDS | {"open", "cause", "followers", "infos", "team", "owner"}
_MEMBERS = FeedTopic(change_feed.MEMBER_ALARMS, ALARM_FIELDS | {"open"}, ALARM_FIELDS)


class FeedTopics:
    def __init__(self) -> None:
        self._grouping_rules = LiveRules(grouping_rule.KIND)
        self._is_subscribed = False
        self._polled = -inf

    def current(self, ctx: Context) -> list[FeedTopic]:
        """Return the change feed topics to write: grouping, and business services if subscribed. Raises StoreError."""
        if not 0 <= ctx.now - self._polled < POLL_SECONDS:
            self._is_subscribed, self._polled = ctx.ask(change_feed.is_subscribed, ctx.now), ctx.now
        grouping = FeedTopic(change_feed.GROUPING, _GROUPING_TRIGGERS, fields_needed(self._grouping_rules.current(ctx)))
        return [grouping, _MEMBERS] if self._is_subscribed else [grouping]
