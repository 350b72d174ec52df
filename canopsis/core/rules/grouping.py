"""Grouping rules: which alarms have one cause, beyond what hosts and parents say."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.pattern import Matcher, Reader
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import Kind
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.errors import InputError

WITHIN = 300.0
"""Seconds by which a problem may begin before its cause does: tools check at different times."""

_BY = (
    "cause: the alarms follow one that meets cause. field: alarms that share the fields in same are one group. "
    "host: such an alarm means that its host is down. never: the alarms follow no other."
)


def _only(*ways: str) -> Meta:
    """Say with which values of ``by`` a form asks for a field."""
    return Meta(extra_json_schema={"x-when": {"by": ways}})


class GroupingRule(Rule, kw_only=True):
    """Groups the alarms that match the pattern, or keeps them out of groups."""

    by: Annotated[Literal["cause", "field", "host", "never"], Meta(description=_BY)]
    cause: Annotated[
        dict[str, Any],
        Meta(description="The conditions that the cause meets.", extra_json_schema={"format": "x-pattern"}),
        _only("cause"),
    ] = msgspec.field(default_factory=dict)
    same: Annotated[
        list[str],
        Meta(description="Fields that the alarms share, such as component, infos.site or tags.", max_length=10),
        _only("cause", "field"),
    ] = msgspec.field(default_factory=list)
    within: Annotated[
        Duration,
        duration("The alarms begin within this time; with by cause, at most this long before the cause."),
        _only("cause", "field"),
    ] = "5m"
    at_least: Annotated[int, Meta(description="Fewer alarms are no group.", ge=2, le=100_000), _only("field")] = 2

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        super().check()
        if bool(self.cause) != (self.by == "cause"):
            raise InputError("cause", self.cause, "conditions with by cause, such as {component: db1}; else none")
        if self.same and self.by not in ("cause", "field"):
            raise InputError("same", self.same, "fields only with by cause or by field")
        for place, name in enumerate(self.same):
            if name.partition(".")[0] not in SHARED:
                raise InputError(f"same[{place}]", name, f"{', '.join(SHARED[:-1])} or infos.NAME")


SHARED = (
    *("connector", "connector_name", "component", "resource", "output"),
    *("tags", "team", "owner", "parents", "infos"),
)

MOST_KEYS = 20
"""Values of a list, such as tags, by which one rule looks for a group of an alarm."""


@dataclass(frozen=True, slots=True)
class Grouper:
    """A rule made ready. ``within`` is in seconds; ``fields`` are those that it reads beside its pattern."""

    within: float
    is_cause: Matcher | None
    readers: tuple[Reader, ...]
    fields: frozenset[str]

    def keys(self, alarm: object) -> list[tuple[Hashable, ...]]:
        """Return the values that ``alarm`` can share: one set for each item of a list, none where a field is empty."""
        found: list[tuple[Hashable, ...]] = [()]
        for read in self.readers:
            value = read(alarm)
            items = [each for each in (value if isinstance(value, list) else [value]) if _is_shared(each)]
            found = [(*key, item) for key in found for item in items][:MOST_KEYS]
        return found


def _is_shared(value: object) -> bool:
    return isinstance(value, str | int) and value != ""


def _ready(rule: GroupingRule, _tables: Tables) -> Grouper:
    try:
        is_cause = patterns.compile(rule.cause) if rule.cause else None
    except InputError as error:
        raise InputError(error.field.replace("pattern", "cause", 1), error.value, error.allowed) from None
    fields = patterns.fields_in(rule.cause) | {name.partition(".")[0] for name in rule.same}
    readers = tuple(map(patterns.reader, rule.same))
    return Grouper(seconds_of(rule.within, "within", 1), is_cause, readers, frozenset(fields))


KIND: Kind[GroupingRule, Grouper] = Kind(
    "grouping-rule", GroupingRule, _ready, noun="grouping rule", columns=("by", "same"), uses_tables=False
)
