"""The plan of changes that applying a configuration would make, and its text output."""

import json
from collections import Counter
from collections.abc import Iterator
from typing import Annotated, Literal

import msgspec
from msgspec import UNSET, Meta

from canopsis.core.config_as_code.differences import ConfigDifference
from canopsis.core.paging_effect.result import PagingEffect
from canopsis.errors import bounded

Action = Literal["create", "change", "delete", "refuse"]

_SIGNS: dict[Action, str] = {"create": "+", "change": "~", "delete": "-"}
_MAX_VALUE_LENGTH = 400


class ItemChange(msgspec.Struct, omit_defaults=True):
    """The planned change to one configuration item. If the item is rejected, ``reason`` explains why."""

    kind: str
    id: str
    action: Action
    fields: list[ConfigDifference] = []
    reason: str = ""
    warnings: Annotated[list[str], Meta(description="Values that are saved, but may not mean what was intended.")] = []


class ConfigPlan(msgspec.Struct):
    """The changes that applying a configuration makes to the site, in the order in which they are written."""

    changes: list[ItemChange]
    unchanged: Annotated[int, Meta(description="The number of items that the site already has.")]
    spared: Annotated[int, Meta(description="The number of windows that pruning keeps, because others made them.")]
    fingerprint: Annotated[str, Meta(description="Send it as `expect` to apply exactly this plan.")]
    applied: Annotated[bool, Meta(description="Whether the changes were written.")] = False
    effect: Annotated[
        PagingEffect | None, Meta(description="Set in a plan that changes an item on which paging depends.")
    ] = None
    warnings: Annotated[list[str], Meta(description="Likely mistakes in the paging that the site would have.")] = []

    @property
    def refused(self) -> list[ItemChange]:
        return [change for change in self.changes if change.action == "refuse"]

    def lines(self) -> Iterator[str]:
        """Yield the plan as text: a line for each item that can be applied, and a line for each changed field."""
        for change in self.changes:
            if change.action != "refuse":
                yield f"{_SIGNS[change.action]} {change.kind} {change.id}"
                yield from (f"    {field.field}: {_format_difference(field, change.action)}" for field in change.fields)
                yield from (f"    warning: check {warning}" for warning in change.warnings)

    def summary(self) -> str:
        """Return a one-line summary of the plan, such as "2 to create, 1 to change, 0 to delete, 5 unchanged"."""
        counts = Counter(change.action for change in self.changes)
        parts = [f"{counts[sign]} {sign}d" if self.applied else f"{counts[sign]} to {sign}" for sign in _SIGNS]
        others = {"refused": counts["refuse"], "kept because others made them": self.spared}
        parts += [f"{self.unchanged} unchanged", *(f"{count} {word}" for word, count in others.items() if count)]
        return ", ".join(parts)


def _format_difference(difference: ConfigDifference, action: Action) -> str:
    if difference.secret:
        return "(the secret changes)"
    if difference.added or difference.removed:
        parts = {"adds": difference.added, "removes": difference.removed}
        return "; ".join(f"{word} {_value(values)}" for word, values in parts.items() if values)
    after = _value(difference.after)
    return after if action == "create" else f"{_value(difference.before)} → {after}"


def _value(value: object) -> str:
    return "(not set)" if value is UNSET else bounded(json.dumps(value, ensure_ascii=False), _MAX_VALUE_LENGTH)
