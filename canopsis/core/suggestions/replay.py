"""Shows what one rule, or one parent, would have done. It replays only the past alarms that this change concerns."""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from math import inf
from typing import Annotated, Any

import msgspec
from msgspec import Meta, structs

from canopsis.core.alarms import delay_rule
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import DEFAULT_RESOLVE_DELAY
from canopsis.core.alarms.delay_rule import DelayRule
from canopsis.core.alarms.worst_state import STATE_STEPS
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.stored_configuration import StoredConfiguration
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.node import AlarmNode, GroupingKey, Rules, fields_read, node_of
from canopsis.core.grouping.rule import GroupingRule
from canopsis.core.maintenance import maintenance_window
from canopsis.core.matching import pattern as patterns
from canopsis.core.replay.history import StoredAlarm, merge_history
from canopsis.core.replay.playback import Playback, PlayedAlarm
from canopsis.core.rules.rule import Rule, document_of
from canopsis.core.rules.rule_set import RuleKind, RuleSet, build_rule_set
from canopsis.core.suggestions.history import PastAlarm

KINDS: dict[str, RuleKind[Any, Any]] = {
    kind.name: kind for kind in (delay_rule.KIND, grouping_rule.KIND, maintenance_window.KIND)
}

MAX_EXAMPLES = 5

MAX_REPLAYED = 1000
"""One request replays about this many alarms, because its caller waits for the result."""

MAX_REPLAYED_SECONDS = 86_400.0
"""Only this much of each alarm is replayed. The reminders of one that stays open for months would take too long."""


class ReplayedAlarm(msgspec.Struct):
    alarm_id: str
    entity_id: str
    name: str
    opened: float
    seconds: Annotated[float, Meta(description="How long the problem lasted.")]


class SuggestionReplay(msgspec.Struct, kw_only=True):
    """The effect that a rule would have had on past alarms, except those that were muted or grouped anyway."""

    silenced: Annotated[int, Meta(description="The alarms that would have notified nobody.")]
    pages_saved: Annotated[int, Meta(description="How many fewer pages today's notification rules would have sent.")]
    silenced_but_handled: Annotated[int, Meta(description="Those of them that a person acted on.")]
    delayed: Annotated[int, Meta(description="The alarms that lasted, and would have notified later.")]
    silenced_examples: Annotated[list[ReplayedAlarm], Meta(description="Handled ones first, then the newest.")]
    delayed_examples: list[ReplayedAlarm]
    concerned: Annotated[int, Meta(description="The alarms that the rule could have affected.")]
    replayed: Annotated[int, Meta(description="The newest of them, which the other figures are about.")]


def fields_needed(rule: Rule) -> set[str]:
    """Return the alarm fields that show whether a rule concerns a past alarm."""
    if isinstance(rule, GroupingRule):
        return set(fields_read(_compile_grouping(rule)))
    return set(patterns.fields_in(rule.selector()))


@dataclass(frozen=True)
class RuleReplayer:
    """Compares the site's configuration with and without one change.

    Attributes:
        read_alarms: Returns the alarms with these ids, in the same order and with their steps.
    """

    stored: StoredConfiguration
    read_alarms: Callable[[Sequence[str]], Sequence[Alarm]]
    now: float

    def replay_rule(self, rule: Rule, alarms: Sequence[PastAlarm], limit: int = MAX_REPLAYED) -> SuggestionReplay:
        """Replay a valid delay rule, grouping rule or maintenance window, as the only enabled rule of its kind."""
        rule = structs.replace(rule, enabled=True)
        kind = next(kind.name for kind in KINDS.values() if isinstance(rule, kind.struct))
        concerned = _find_concerned(rule, alarms)
        newest = _take_newest(concerned, limit)
        stored = self._read(newest)
        without_kind = ConfigDraft(items={(kind, rule_id): None for rule_id in self.stored.list_ids(kind)})
        with_rule = ConfigDraft.combine([without_kind, ConfigDraft.of_item(kind, rule.id, rule)])
        before = self._play(self.stored.with_draft(without_kind), stored)
        after = self._play(self.stored.with_draft(with_rule), stored)
        return _summarise(newest, before=before, after=after, concerned=len(concerned))

    def replay_parent(
        self, parent: str, hosts: Collection[str], alarms: Sequence[PastAlarm], limit: int = MAX_REPLAYED
    ) -> SuggestionReplay:
        """Replay the alarms of ``hosts`` and of ``parent`` as if it had been their parent."""
        own = (alarm for alarm in alarms if not alarm.was_quiet and (alarm.host in hosts or alarm.name == parent))
        fields = {alarm: {**alarm.fields, "parents": [parent] if alarm.host in hosts else []} for alarm in own}
        concerned = _able_to_group({alarm: node_of(changed, RuleSet()) for alarm, changed in fields.items()})
        newest = _take_newest(concerned, limit)
        stored = self._read(newest)
        moved = [structs.replace(alarm, parents=[parent]) if alarm.component in hosts else alarm for alarm in stored]
        before, after = self._play(self.stored.unchanged, stored), self._play(self.stored.unchanged, moved)
        return _summarise(newest, before=before, after=after, concerned=len(concerned))

    def _read(self, alarms: Sequence[PastAlarm]) -> list[Alarm]:
        return [_shorten(alarm, self.now) for alarm in self.read_alarms([alarm.id for alarm in alarms])]

    def _play(self, configuration: SiteConfiguration, alarms: Sequence[Alarm]) -> Mapping[str, PlayedAlarm]:
        start = alarms[0].created if alarms else self.now
        playback = Playback(configuration, start)
        for past in merge_history(map(StoredAlarm, alarms), (), start):
            playback.play(past)
        playback.finish(self.now)
        return playback.alarms


def _compile_grouping(rule: GroupingRule) -> Rules:
    return build_rule_set(grouping_rule.KIND, [document_of(rule) | {"enabled": True}], {})


def _find_concerned(rule: Rule, alarms: Sequence[PastAlarm]) -> Collection[PastAlarm]:
    # A delay also adds up the failures that were muted.
    candidates = [alarm for alarm in alarms if isinstance(rule, DelayRule) or not alarm.was_quiet]
    matches = patterns.compile(rule.selector())
    if not isinstance(rule, GroupingRule):
        return [alarm for alarm in candidates if matches(alarm.fields)]
    rules = _compile_grouping(rule)
    is_cause = rules.rules[0].act.is_cause or (lambda _fields: False)
    # A rule that declares hosts down affects alarms that it does not match.
    involved = (alarm for alarm in candidates if rule.by == "host" or matches(alarm.fields) or is_cause(alarm.fields))
    return _able_to_group({alarm: node_of(alarm.fields, rules) for alarm in involved})


def _able_to_group(nodes: Mapping[PastAlarm, AlarmNode]) -> set[PastAlarm]:
    """Return the past alarms that overlapped in time with a related alarm. Only these could have been grouped."""
    offered = {key for node in nodes.values() for key in (*node.offers, *node.shares)}
    by_key: dict[GroupingKey, list[PastAlarm]] = defaultdict(list)
    for alarm in sorted(nodes, key=lambda alarm: alarm.opened):
        node = nodes[alarm]
        for key in offered.intersection((*node.offers, *node.wants, *node.shares)):
            by_key[key].append(alarm)
    groupable: set[PastAlarm] = set()
    for key, alarms in by_key.items():
        for run in _group_overlapping(alarms):
            if len(run) > 1 and any(key in nodes[alarm].offers or key in nodes[alarm].shares for alarm in run):
                groupable.update(run)
    return groupable


def _group_overlapping(alarms: Sequence[PastAlarm]) -> list[list[PastAlarm]]:
    """Group alarms whose lifetimes overlap. ``alarms`` must be sorted by their opening time."""
    runs: list[list[PastAlarm]] = []
    until = -inf
    for alarm in alarms:
        if alarm.opened > until:
            runs.append([])
        runs[-1].append(alarm)
        until = max(until, alarm.ended + DEFAULT_RESOLVE_DELAY)
    return runs


def _take_newest(alarms: Collection[PastAlarm], limit: int) -> list[PastAlarm]:
    return sorted(alarms, key=lambda alarm: (alarm.opened, alarm.id))[-limit:]


def _shorten(alarm: Alarm, now: float) -> Alarm:
    end = alarm.created + MAX_REPLAYED_SECONDS
    if (alarm.resolved or now) <= end:
        return alarm
    steps = [step for step in alarm.steps if step.t <= end]
    state = next((step.value for step in reversed(steps) if step.type in STATE_STEPS), alarm.state)
    return structs.replace(alarm, steps=steps, state=state, resolved=end)


def _summarise(
    alarms: Sequence[PastAlarm], *, before: Mapping[str, PlayedAlarm], after: Mapping[str, PlayedAlarm], concerned: int
) -> SuggestionReplay:
    silenced, delayed, pages_saved = [], [], 0
    for alarm in sorted(alarms, key=lambda alarm: (not alarm.touched, -alarm.opened)):
        if alarm.was_quiet or alarm.id not in before:
            continue
        old, new = before[alarm.id], after[alarm.id]
        pages_saved += len(old.pages) - len(new.pages)
        if new.alone_at == inf > old.alone_at and alarm.heals_within(MAX_REPLAYED_SECONDS):
            silenced.append(alarm)
        elif new.alone_at > old.alone_at:
            delayed.append(alarm)
    return SuggestionReplay(
        silenced=len(silenced),
        pages_saved=max(0, pages_saved),
        silenced_but_handled=sum(alarm.touched for alarm in silenced),
        delayed=len(delayed),
        silenced_examples=_examples(silenced),
        delayed_examples=_examples(delayed),
        concerned=concerned,
        replayed=len(alarms),
    )


def _examples(alarms: Sequence[PastAlarm]) -> list[ReplayedAlarm]:
    return [ReplayedAlarm(x.id, x.entity_id, x.name, x.opened, x.ended - x.opened) for x in alarms[:MAX_EXAMPLES]]
