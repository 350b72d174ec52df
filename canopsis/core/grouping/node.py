"""An open alarm as grouping sees it: what it can be the cause of, and which causes it looks for."""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from typing import Any, NamedTuple

import msgspec

from canopsis.core.alarms.alarm import TEST, Placed
from canopsis.core.entities.subject import NAMES
from canopsis.core.rules.grouping import Grouper, GroupingRule
from canopsis.core.rules.rule_set import Ready, RuleSet

Rules = RuleSet[GroupingRule, Grouper]

DOWN = (2, 3)
"""The states of a host's own alarm that mean down, or unreachable."""

READ = frozenset({*NAMES, "state", "updated", "cancel", "maintenance", "tags", "parents", "needs", "placed"})
"""The fields of an alarm that grouping reads, beside those that rules name."""


class Key(NamedTuple):
    """What brings alarms together: the ``values`` that a rule asks for. Without a rule, a host that is down."""

    rule: str
    values: tuple[Hashable, ...]


def host_key(name: str) -> Key:
    """Return the key of a host that is down."""
    return Key("", (name,))


class Node(msgspec.Struct, frozen=True, gc=False):
    """An alarm that has had its ``state`` since it ``began``. It is ``burning`` unless it is OK or cancelled.

    It is a cause under the keys that it ``offers``, and follows one under those that it ``wants`` or ``shares``.
    ``uplinks`` are the parents of its host.
    """

    id: str
    component: str
    resource: str | None
    state: int
    began: float
    burning: bool
    placed: Placed | None = None
    needs: tuple[str, ...] = ()
    uplinks: tuple[str, ...] = ()
    offers: tuple[Key, ...] = ()
    wants: tuple[Key, ...] = ()
    shares: tuple[Key, ...] = ()

    @property
    def name(self) -> str:
        """The host, or host/service."""
        return self.component if self.resource is None else f"{self.component}/{self.resource}"


def node_of(alarm: Mapping[str, Any], rules: Rules) -> Node:
    """Return the node of a stored alarm. The rules count that were in force when it got its state."""
    host, resource, state, began = alarm["component"], alarm.get("resource"), alarm["state"], alarm["updated"]
    placed = Placed(**alarm["placed"]) if alarm.get("placed") else None
    is_burning = bool(state) and not alarm.get("cancel")
    if not is_burning or TEST in alarm.get("tags", ()):
        return Node(alarm["_id"], host, resource, state, began, is_burning, placed)
    met = list(rules.matching(alarm, began))
    ways = {each.rule.by for each in met}
    offers = [host_key(host)] if "host" in ways or (resource is None and state in DOWN) else []
    offers += _keys([each for each in rules.rules if _is_cause(each, alarm)], alarm)
    if "never" in ways or (placed is not None and not placed.cause):
        return Node(alarm["_id"], host, resource, state, began, is_burning, placed, offers=(*offers,))
    needs, parents = tuple(alarm.get("needs", ())), alarm.get("parents", ())
    uplinks = tuple(each for each in parents if each not in needs)
    caused = (key for key in _keys([each for each in met if each.rule.by == "cause"], alarm) if key not in offers)
    wants = (host_key(host), *map(host_key, parents), *caused)
    shares = () if alarm.get("maintenance") else _keys([each for each in met if each.rule.by == "field"], alarm)
    return Node(alarm["_id"], host, resource, state, began, True, placed, needs, uplinks, (*offers,), wants, shares)


def _is_cause(rule: Ready[GroupingRule, Grouper], alarm: Mapping[str, Any]) -> bool:
    return rule.act.is_cause is not None and rule.act.is_cause(alarm) and rule.is_active(alarm["updated"])


def _keys(rules: list[Ready[GroupingRule, Grouper]], alarm: Mapping[str, Any]) -> tuple[Key, ...]:
    return tuple(Key(each.rule.id, values) for each in rules for values in each.act.keys(alarm))


def fields_read(rules: Rules) -> list[str]:
    """Return the fields of an alarm that ``node_of`` needs."""
    return sorted(READ.union(rules.fields, *(each.act.fields for each in rules.rules)))
