"""Does the work of one replay: reads the history, plays it under both configurations, and compares the pages."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, partial

from canopsis.api.notifications.stored_configuration import read_configuration
from canopsis.base.optional_work import call_with_fallback
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.replay.caveats import ReplayCaveat, build_caveat, find_draft_caveats
from canopsis.core.replay.comparison import compare
from canopsis.core.replay.history import StoredAlarm, merge_history
from canopsis.core.replay.playback import Playback
from canopsis.core.replay.report import ReplayProblem, ReplayResult
from canopsis.core.schedules.schedule import Period
from canopsis.errors import StoreError
from canopsis.store import disk_reserve, dry_run
from canopsis.store.mongo.client import Store
from canopsis.store.replay import history
from canopsis.store.replay.runs import ReplayProgress
from canopsis.store.reports import reading

WARM_UP = 86_400.0
"""The simulation starts this many seconds early, so that older problems have had their first pages by then."""

LOOK_AHEAD = 3600.0
"""The simulation runs this many seconds past the end, to find first pages that were not due yet."""


@dataclass(frozen=True)
class ReplayOrder:
    id: str
    span: Period
    draft: ConfigDraft


class ReplayJob:
    """Runs one replay. Another thread may read ``progress`` while ``run`` works."""

    def __init__(self, db: Store, order: ReplayOrder) -> None:
        self.progress = ReplayProgress()
        self._db, self._order = db, order
        self._rebuilt = self._unreadable = self._alarms_in_span = 0

    def run(self) -> tuple[ReplayResult, list[ReplayProblem]]:
        """Raises StoreError."""
        db, span, draft = self._db, self._order.span, self._order.draft
        played = Period(span.start - WARM_UP, span.stop)
        stored = read_configuration(db, Period(played.start, span.stop + LOOK_AHEAD))
        replayed = stored.without_filters()
        read_entity = cache(partial(dry_run.read_entity, db))
        before = Playback(replayed.unchanged, played.start, read_entity)
        after = Playback(replayed.with_draft(draft), played.start, read_entity) if draft.items else before
        playbacks = (before, after) if draft.items else (before,)

        logged = history.read_events(db, played, self._attempt)
        for past in merge_history(self._read_alarms(played), logged, played.start):
            if past.at >= span.stop:
                break
            self.progress.reached = max(past.at, span.start)
            for playback in playbacks:
                playback.play(past)
        for playback in playbacks:
            playback.finish(span.stop + LOOK_AHEAD)

        sent = history.read_sent_pages(db, span, self._attempt)
        comparison = compare(before, after, sent=sent, span=span, settings=reading.settings(db))
        result = ReplayResult(
            since=span.start,
            until=span.stop,
            alarms=self._alarms_in_span,
            recipients=comparison.recipients,
            differences=comparison.differences,
            caveats=[*find_draft_caveats(draft, stored, span.start), *self._find_caveats()],
        )
        return result, comparison.problems

    def _read_alarms(self, played: Period) -> Iterator[StoredAlarm]:
        alarm_ids = history.list_alarm_ids(self._db, played)
        self.progress.alarms_total = len(alarm_ids)
        for stored in history.read_alarms(self._db, alarm_ids, played.start, self._attempt):
            if stored.alarm.resolved is None or stored.alarm.resolved >= self._order.span.start:
                self._alarms_in_span += 1
                self._rebuilt += not stored.is_logged
            yield stored
            self.progress.alarms_done += 1

    def _attempt[**P, R](self, _item: str, work: Callable[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R | None:
        def skip(_reason: str) -> None:
            self._unreadable += 1

        return call_with_fallback(partial(work, *args, **kwargs), skip, propagate=(StoreError,))

    def _find_caveats(self) -> Iterator[ReplayCaveat]:
        since = self._order.span.start
        if (edited_at := dry_run.find_last_edit(self._db)) > since:
            yield build_caveat("edited", time=edited_at)
        if self._rebuilt:
            yield build_caveat("rebuilt", count=self._rebuilt)
        shortage = disk_reserve.latest(self._db)
        if shortage is not None and (shortage.stop is None or shortage.stop > since):
            yield build_caveat("disk", time=shortage.start)
        if self._unreadable:
            yield build_caveat("unreadable", count=self._unreadable)
        yield build_caveat("responses")
        yield build_caveat("deliveries")
