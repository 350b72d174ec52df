"""Silence rules: they open an alarm when a source, a host or a service stops sending events."""

from typing import Annotated, Any, Literal

from msgspec import Meta

from canopsis.core.entities.silence import SilenceTimeout
from canopsis.core.facts import INFOS, KnownEntity, subject_of
from canopsis.core.references.fields import TeamId
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import RuleKind, RuleSet
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.core.text import NAMES, is_name
from canopsis.errors import InputError

NEVER = "never"

AlarmState = Annotated[
    Literal[1, 2, 3], Meta(description="The state of the alarm: 1 warning, 2 critical or 3 unknown.")
]

_SOURCE_TYPES = {"source": "connector", "host": "component", "service": "resource"}
_ENTITY_PATHS = frozenset({*subject_of("resource:HOST/SERVICE", KnownEntity()), f"{INFOS}.*"})
_WATCH_DESCRIPTION = "What the rule watches. An event of a service also counts for its host."


class SilenceRule(Rule, kw_only=True):
    """Opens an alarm when a matching entity sends no events for too long. The first matching rule applies."""

    watch: Annotated[Literal["host", "service", "source"], Meta(description=_WATCH_DESCRIPTION)] = "host"
    after: Annotated[Duration, duration(f"The longest silence that is normal, or {NEVER} for no alarm.")]
    state: AlarmState = 2
    team: Annotated[TeamId, Meta(description="The team of the watched hosts and services that have none.")] = ""

    def check(self) -> None:
        super().check()
        check_team(self.team)

    def selector(self) -> dict[str, Any]:
        """Return the rule's pattern, restricted to entities of the watched type."""
        return self.pattern and {"$and": [{"source_type": _SOURCE_TYPES[self.watch]}, self.pattern]}


def check_team(team: str) -> None:
    if team and not is_name(team):
        raise InputError("team", team, NAMES)


def _compile(rule: SilenceRule, _tables: Tables) -> SilenceTimeout | None:
    return None if rule.after == NEVER else SilenceTimeout(seconds_of(rule.after, "after", 1), rule.state, rule.id)


KIND: RuleKind[SilenceRule, SilenceTimeout | None] = RuleKind(
    "silence-rule",
    SilenceRule,
    _compile,
    noun="silence rule",
    columns=("watch", "after"),
    pattern_fields={"pattern": _ENTITY_PATHS},
)

SilenceRules = RuleSet[SilenceRule, SilenceTimeout | None]
