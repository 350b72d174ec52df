"""Connects the graph of causes to alarms: what it reads from them, and the events that store its result in them."""

from collections.abc import Iterable, Mapping
from typing import Any

import msgspec

from canopsis.core.event_types.regroup import SOURCE, GroupMembership, Regroup
from canopsis.core.grouping.causes import UNGROUPED, CauseGraph
from canopsis.core.grouping.node import BASE_FIELDS, Rules, fields_read
from canopsis.core.lifecycle.timers import internal_event

GROUPING_TRIGGERS = BASE_FIELDS | {"open", "cause", "followers", "team", "owner", "alert_labels", "alert_group"}
"""Grouping looks at an alarm again when one of these fields changes."""


def fields_needed(rules: Rules) -> list[str]:
    """Return the alarm fields that grouping needs with these rules."""
    return ["cause", "followers", *fields_read(rules)]


def read_membership(alarm: Mapping[str, Any]) -> GroupMembership:
    """Return the group that is stored in an alarm, in the form that the graph computes."""
    cause, followers = alarm.get("cause"), alarm.get("followers")
    if not cause and not followers:
        return UNGROUPED
    return msgspec.convert({"cause": cause and cause | {"since": 0.0}, "followers": followers}, GroupMembership)


def build_regroups(graph: CauseGraph, alarm_ids: Iterable[str], now: float) -> list[Regroup]:
    """Return the events that store the groups of some alarms.

    Events for root causes come last. A root cause stores how many alarms are grouped under it, so those are updated
    first. The followers of one cause stay together, because the sender reads a group in each round that touches it.
    """

    def rank(alarm_id: str) -> tuple[bool, str]:
        membership = graph.standing.get(alarm_id, UNGROUPED)
        return membership.followers is not None, "" if membership.cause is None else membership.cause.alarm_id

    events = []
    for alarm_id in sorted(alarm_ids, key=rank):
        node = graph.nodes[alarm_id]
        event = internal_event(Regroup, SOURCE | {"component": node.component, "resource": node.resource}, now)
        event.alarm_id, event.extra = alarm_id, msgspec.to_builtins(graph.standing.get(alarm_id, UNGROUPED))
        events.append(event)
    return events
