"""Flapping rules: they find alarms that come and go, and problems that are over at once."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from canopsis.core.alarms.flapping import MOST_CHANGES, Limits
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import Kind
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.durations import Duration, duration, seconds_of


class FlappingRule(Rule, kw_only=True):
    """Marks an alarm that changes too often, keeps it open and mutes it until it is calm. The first match applies."""

    changes: Annotated[
        int,
        Meta(description="An alarm flaps if it turns worse or better more often.", ge=2, le=MOST_CHANGES),
    ] = 5
    within: Annotated[Duration, duration("Changes count this long; as long without one ends flapping.")] = "1h"
    shorter_than: Annotated[Duration, duration("A problem that ends sooner is marked stealthy; 0: never.")] = "0s"
    shown_for: Annotated[Duration, duration("How long the mark stealthy stays.")] = "5m"


def _ready(rule: FlappingRule, _tables: Tables) -> Limits:
    within, shown = seconds_of(rule.within, "within", 1), seconds_of(rule.shown_for, "shown_for", 1)
    return Limits(rule.id, rule.changes, within, seconds_of(rule.shorter_than, "shorter_than"), shown)


KIND: Kind[FlappingRule, Limits] = Kind(
    "flapping-rule", FlappingRule, _ready, noun="flapping rule", columns=("changes", "within"), uses_tables=False
)
