"""The business service engine: follows the change feed, and records the state of each business service.

It receives no events. Its state is a cache of the database, which it reloads when it starts, when a definition
changes, and when it cannot be sure that the stored results are its own latest ones.
"""

from __future__ import annotations

from collections.abc import Mapping
from math import inf

from canopsis.core.business_services.business_service import KIND, BusinessService
from canopsis.core.maintenance import maintenance_window
from canopsis.engines.business_services.recorder import Recorder
from canopsis.engines.business_services.sla_upkeep import SlaUpkeep
from canopsis.engines.business_services.tracker import MemberTracker
from canopsis.runtime.contract import Context, Effects, Engine, to_the_chain
from canopsis.runtime.failed_items import FailedItems
from canopsis.runtime.manifest import ChainPosition, Manifest
from canopsis.store import change_feed, entities
from canopsis.store.business_services import states, sums
from canopsis.store.business_services.states import Progress
from canopsis.store.live_rules import LiveDeclared, LiveRules

PROGRESS_INTERVAL = 5
"""The engine stores its progress at least this often, in seconds, even while nothing changes."""

_SUBSCRIPTION_INTERVAL = 60.0


class _Evaluation:
    """The in-memory state of all business services. It is rebuilt after an edit, an error or a failover."""

    def __init__(
        self, definitions: Mapping[str, BusinessService], progress: Progress | None, failed: FailedItems
    ) -> None:
        self._definitions = definitions
        self._progress = progress
        self._tracker = MemberTracker(definitions.values(), failed)
        self._failed = failed
        self._upkeep = SlaUpkeep(self._tracker, failed)
        self._recorder: Recorder | None = None
        self._subscribed = -inf

    def is_current(self, definitions: Mapping[str, BusinessService], stored: Progress | None, now: float) -> bool:
        """Return whether the business service states in memory are still valid.

        They are not if a definition has changed, or evaluation has paused for long. Nor are they if ``stored``, the
        checkpoint in the database, differs from the one that this instance last wrote.
        """
        has_paused = self._recorder is not None and stored is not None and stored.gap_start(now) is not None
        return definitions is self._definitions and stored == self._progress and not has_paused

    def run(self, windows: maintenance_window.Windows, now: float, ctx: Context) -> Effects:
        tracker, last = self._tracker, self._progress
        if not 0 <= now - self._subscribed < _SUBSCRIPTION_INTERVAL:
            # The subscription must be stored before anything is read, or a change could fall between the two.
            self._subscribed = now
            subscription = change_feed.subscribe(now) if self._definitions else change_feed.unsubscribe()
            return Effects(write={change_feed.COLLECTION: [subscription]}, more=True)
        if not tracker.is_loaded:
            tracker.load_more(now, ctx)
            return Effects(more=True)

        done = tracker.follow(windows, now, ctx)
        # Stored times never go back, even if this host's clock is behind that of the last instance.
        second = int(now) if last is None else max(int(now), last.at)
        if self._recorder is None:
            self._recorder = Recorder(tracker, ctx, self._failed)
            if last is not None and (gap_start := last.gap_start(now)) is not None:
                self._recorder.record_gap(gap_start)
            self._recorder.record_definitions(second, ctx)
        self._recorder.record_changes(tracker.graph.settle(), second, now)
        writes, events = self._recorder.take()
        daily_sums, budget_events = self._upkeep.run(last.at, now, ctx) if last is not None else ([], [])
        if daily_sums:
            writes[sums.COLLECTION] = daily_sums
        if updates := tracker.take_updates():
            writes.setdefault(entities.COLLECTION, []).extend(updates)

        effects = Effects(write=writes, publish=to_the_chain([*events, *budget_events]))
        is_idle = not (writes or effects.publish or done)
        if is_idle and last is not None and second - last.at < PROGRESS_INTERVAL:
            return effects
        # After the last deletion, workers write to the feed until they notice that the subscription has ended.
        has_work = bool(self._definitions) or tracker.has_updates or now - self._subscribed < PROGRESS_INTERVAL
        self._progress = Progress(second, ctx.new_id()) if has_work else None
        effects.afterwards = ({change_feed.COLLECTION: done} if done else {}) | states.progress_update(self._progress)
        return effects


class BusinessServiceEngine(Engine):
    def __init__(self) -> None:
        self._definitions = LiveDeclared([KIND])
        self._windows = LiveRules(maintenance_window.KIND)
        self._evaluation: _Evaluation | None = None
        self._unused: object = None
        """The cached empty definitions, once all clean-up is done. While they are current, a run does nothing."""

    def beat(self, now: float, ctx: Context) -> Effects:
        """Evaluate the changed business services, and return the resulting writes and events. Raises StoreError."""
        definitions = self._definitions.current(ctx, fresh=True)[KIND.name]
        if definitions is self._unused:
            return Effects()
        progress = ctx.ask(states.progress)
        # If anything below fails, the next run starts from scratch.
        evaluation, self._evaluation = self._evaluation, None
        if not definitions and progress is None:
            self._unused = definitions
            return Effects()
        if evaluation is None or not evaluation.is_current(definitions, progress, now):
            evaluation = _Evaluation(definitions, progress, self.failed_items)
        effects = evaluation.run(self._windows.current(ctx), now, ctx)
        self._evaluation = evaluation
        return effects


MANIFEST = Manifest(
    "business_services",
    lambda _options, _partitions: BusinessServiceEngine(),
    place=ChainPosition("sender", next=()),
    beats=True,
    timers=True,
    timer_interval=0.5,
)
