"""The event filter engine: applies the rules that drop events, enrich them or change their entity."""

from __future__ import annotations

from canopsis.core.decoding.envelope import Decision, Envelope
from canopsis.core.entities.entity import partition_of
from canopsis.core.event_filter.rule import KIND, FilterResult, Filters, apply_filters, with_facts
from canopsis.core.events.event import Event
from canopsis.core.facts import FACTS, UNKNOWN, KnownEntity
from canopsis.core.matching.prefilter import Prefilter
from canopsis.engines.context.entity_cache import KnownEntities
from canopsis.runtime.contract import Batch, Context, Drop, Effects, Engine
from canopsis.runtime.manifest import ChainPosition, Manifest
from canopsis.store.live_rules import LiveRules
from canopsis.store.rules import RuleCount

_ENTITY_FIELDS = frozenset({"component", "resource", "entity_id", *FACTS}) - {"tags"}
"""The fields that are the same in all events of an entity, unless an event carries its own entity metadata."""


class EventFilter(Engine):
    """Applies the active event filter rules to each event. See ``core.rules.event_filter``."""

    partitioned = True

    def __init__(self, partitions: int) -> None:
        self._partitions = partitions
        self._rules = LiveRules(KIND)
        self._entities = KnownEntities(partitions)
        self._filters: Filters | None = None
        self._prefilter: Prefilter | None = None
        self._concerned: dict[str, tuple[KnownEntity, bool]] = {}
        """Caches whether any rule can match an entity, along with the metadata that the result was computed from."""

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Apply the filter rules to each event. Raises StoreError when the rules cannot be read.

        An event is passed on or dropped. If a rule changes its entity to one in another partition, it is requeued.
        """
        filters = self._rules.current(ctx)
        if filters is not self._filters:
            self._filters, self._prefilter, self._concerned = filters, _prefilter_of(filters), {}
        if filters.fields.intersection(FACTS):
            self._entities.recall(batch.events, ctx)
        else:
            self._entities.forget(None)
        if not filters.rules:
            return Effects(forward=list(batch.events))
        effects, facts = Effects(), self._entities.facts
        for event in batch.events:
            known = facts.get(event.entity_id, UNKNOWN)
            verdict = apply_filters(filters, event, ctx.now, known) if self._may_match(event, known) else None
            if verdict is None:
                effects.forward.append(event)
            else:
                self._apply_verdict(verdict, event, effects, ctx.now)
        return effects

    def forget(self, partitions: frozenset[int] | None) -> None:
        self._entities.forget(partitions)
        self._concerned = {}

    def _may_match(self, event: Event, known: KnownEntity) -> bool:
        prefilter = self._prefilter
        if (
            prefilter is None
            or known is UNKNOWN
            or (event.extra and any(key.partition(".")[0] in _ENTITY_FIELDS for key in event.extra))
        ):
            return True
        found = self._concerned.get(event.entity_id)
        if found is None or found[0] is not known:
            found = self._concerned[event.entity_id] = known, prefilter.concerns_entity(with_facts(event, known))
        return found[1] or prefilter.concerns_event(event)

    def _apply_verdict(self, verdict: FilterResult, event: Event, effects: Effects, now: float) -> None:
        filtered = verdict.event
        if verdict.dropped:
            effects.drop.append(Drop(event.event_id, verdict.trail[-1].rule, verdict.reason))
        elif filtered.entity_id != event.entity_id and self._partition(filtered) != self._partition(event):
            # Another worker may own the partition of the new entity, so requeue the event.
            effects.move.append(filtered)
            _record_decisions(verdict, effects.envelope)
        else:
            effects.forward.append(filtered)
            _record_decisions(verdict, effects.envelope)
        _count(verdict, effects, now)

    def _partition(self, event: Event) -> int:
        return partition_of(event.entity_id, self._partitions)


def _prefilter_of(filters: Filters) -> Prefilter | None:
    """Build a quick test for events that no rule can match, to save merging their entity's metadata into them.

    Returns None if the test would not help: no rule uses that metadata, or the test itself would need it.
    """
    if not filters.fields.intersection(FACTS):
        return None
    found = Prefilter([each.rule.pattern for each in filters.rules], _ENTITY_FIELDS)
    return None if found.other_fields.intersection(FACTS) else found


def _record_decisions(verdict: FilterResult, envelope: Envelope) -> None:
    for step in verdict.trail:
        envelope.note(verdict.event, Decision(KIND.name, step.type, step.rule, step.failure))


def _count(verdict: FilterResult, effects: Effects, now: float) -> None:
    for step in verdict.trail:
        count = RuleCount(
            1, int(step.outcome == "drop"), int(bool(step.failure)), step.failure, step.event.event_id, now
        )
        effects.rules.setdefault((KIND.name, step.rule), RuleCount()).add(count)


MANIFEST = Manifest(
    "event_filter",
    lambda _options, partitions: EventFilter(partitions),
    place=ChainPosition(after=("cleaner_events",)),
    moves=True,
)
