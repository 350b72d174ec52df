"""Grouping rules: they group alarms with a common cause that host and parent relations do not reveal."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from canopsis.core.alarms.fields import ALARM_PATHS
from canopsis.core.grouping.shared_fields import (
    LABEL_FIELDS,
    SharedField,
    compile_shared_field,
    label_values,
    validate_shared_field,
)
from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.pattern import Matcher
from canopsis.core.references.fields import PATTERN, refers_to
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import RuleKind
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.errors import InputError

DEFAULT_WITHIN = 300.0
"""How many seconds before its cause an alarm may begin, since monitoring tools check at different times."""

_BY_DESCRIPTION = (
    "cause: the alarms follow one that meets cause. field: alarms that share the fields in same are one group. "
    "host: such an alarm means that its host is down. never: the alarms follow no other."
)


def _shown_when_by(*values: str) -> Meta:
    """Return schema metadata that makes the console show a field only for these values of ``by``."""
    return Meta(extra_json_schema={"x-when": {"by": values}})


class GroupingRule(Rule, kw_only=True):
    """Groups the alarms that match the pattern, or keeps them out of groups."""

    by: Annotated[Literal["cause", "field", "host", "never"], Meta(description=_BY_DESCRIPTION)]
    cause: Annotated[
        dict[str, Any],
        Meta(description="The conditions that the cause meets.", extra_json_schema={"format": "x-pattern"}),
        _shown_when_by("cause"),
        refers_to(PATTERN),
    ] = msgspec.field(default_factory=dict)
    same: Annotated[
        list[str],
        Meta(description="What the alarms share: labels such as tags.cluster, or fields such as team.", max_length=10),
        _shown_when_by("cause", "field"),
    ] = msgspec.field(default_factory=list)
    within: Annotated[
        Duration,
        duration("The alarms begin within this time; with by cause, at most this long before the cause."),
        _shown_when_by("cause", "field"),
    ] = "5m"
    at_least: Annotated[int, Meta(description="The minimum group size.", ge=2, le=100_000), _shown_when_by("field")] = 2
    page_followers: Annotated[
        bool,
        Meta(description="Turn it off to page only the team of the cause, as long as that team is reached."),
        _shown_when_by("cause"),
    ] = True
    inform_followers: Annotated[
        bool,
        Meta(description="Teams that are not paged get one message by mail or chat. Turn it off to send them nothing."),
        _shown_when_by("cause"),
    ] = True

    def check(self) -> None:
        super().check()
        if bool(self.cause) != (self.by == "cause"):
            allowed = "conditions such as {component: db1} if by is cause, otherwise none"
            problem = "it is required with 'by: cause', and not allowed otherwise"
            advice = "Set 'by: cause' together with conditions such as {component: db1}, or remove both"
            raise InputError("cause", self.cause, allowed, problem=problem, advice=advice)
        if self.same and self.by not in ("cause", "field"):
            allowed = "fields only with by cause or by field"
            problem = "it applies only with 'by: cause' or 'by: field'"
            raise InputError("same", self.same, allowed, problem=problem, advice="Remove it, or change 'by'")
        for index, name in enumerate(self.same):
            validate_shared_field(name, f"same[{index}]")


MAX_KEYS = 20
"""The maximum number of grouping keys for one alarm and rule. A list field such as parents gives one key per item."""


@dataclass(frozen=True, slots=True)
class CompiledGroupingRule:
    """A rule for grouping related alarms, compiled for matching.

    Attributes:
        within: The seconds within which similar alarms must begin, or by which an alarm may precede its cause.
        is_cause: Tests whether an alarm can be the root cause. None if the rule has no conditions for a cause.
        same: The fields in which the alarms of a group must have the same value.
        fields: The names of the alarm fields that the rule reads, besides those of its pattern.
    """

    within: float
    is_cause: Matcher | None
    same: tuple[SharedField, ...]
    fields: frozenset[str]

    def keys(self, alarm: Mapping[str, Any]) -> list[tuple[Hashable, ...]]:
        """Return an alarm's values in the fields that the alarms of a group must share.

        List fields give one tuple per combination. As in Alertmanager, a missing label has the value "". The result is
        empty if another field is empty, or if the alarm has nothing to compare.
        """
        combinations: list[tuple[Hashable, ...]] = [()]
        for field in self.same:
            values = field.read(alarm)
            combinations = [(*key, value) for key in combinations for value in values][:MAX_KEYS]
        return [key for key in combinations if not key or set(key) != {""}]

    def has_mixed_labels(self, alarm: Mapping[str, Any]) -> bool:
        """Return whether the alerts of an alarm differ in a label that the rule compares."""
        return any(field.label and len(label_values(alarm, field.label)) > 1 for field in self.same)


def _compile(rule: GroupingRule, _tables: Tables) -> CompiledGroupingRule:
    try:
        is_cause = patterns.compile(rule.cause) if rule.cause else None
    except InputError as error:
        raise error.at(error.field.replace("pattern", "cause", 1)) from None
    same = tuple(map(compile_shared_field, rule.same))
    fields = patterns.fields_in(rule.cause).union(*(field.alarm_fields for field in same))
    if rule.by == "field":
        fields.update(LABEL_FIELDS)  # For the title of the group.
    return CompiledGroupingRule(seconds_of(rule.within, "within", 1), is_cause, same, frozenset(fields))


def _find_warnings(rule: Mapping[str, Any]) -> list[str]:
    if "tags" not in rule.get("same", ()):
        return []
    return ["same: tags compares only plain tags, not labels such as site:oslo. To compare a label, write tags.site."]


KIND: RuleKind[GroupingRule, CompiledGroupingRule] = RuleKind(
    "grouping-rule",
    GroupingRule,
    _compile,
    noun="grouping rule",
    columns=("by", "same"),
    uses_tables=False,
    pattern_fields={"pattern": ALARM_PATHS, "cause": ALARM_PATHS},
    find_warnings=_find_warnings,
)
