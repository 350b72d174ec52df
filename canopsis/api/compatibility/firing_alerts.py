"""Reads the firing alerts that match label matchers. There is no limit: Alertmanager's clients do not paginate."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import msgspec

from canopsis.api.compatibility.label_matchers import Matcher, pattern_of
from canopsis.api.http.call import Call
from canopsis.core.alarms.alarm import MUTING_MARKS, Alarm
from canopsis.core.alarms.alerts import SUBJECT_FIELDS
from canopsis.core.alarms.single_alert import split_by_alert
from canopsis.core.batches import chunks
from canopsis.core.matching import pattern as patterns
from canopsis.store import alarms

BATCH_SIZE = 500

_FIELDS = (
    {field.name for field in msgspec.structs.fields(Alarm) if field.required}
    | {*SUBJECT_FIELDS, *MUTING_MARKS, "rev"}
    | {"resource", "display_name", "output", "long_output", "infos", "owner", "failed_at", "mark_states", "ack_expires"}
) - {"id"}


class MatchingAlarm(NamedTuple):
    """An alarm and its matching alerts. Each of those is an alarm of its own, as ``split_by_alert`` gives it."""

    alarm: Alarm
    singles: list[Alarm]


def firing_alarms(
    call: Call, wanted: Sequence[Matcher], *, only_snoozed: bool = False, all_merged: bool = False
) -> Iterator[MatchingAlarm]:
    """Yield the open alarms with a firing alert that satisfies all matchers, the oldest first.

    Raises InputError, StoreError.

    Args:
        only_snoozed: Leave out the alarms that have no snooze.
        all_merged: Require all the alerts of a merged entry to match. By default, one is enough.
    """
    tests = [patterns.compile(pattern_of([matcher])) for matcher in wanted]

    def matches(single: Alarm) -> bool:
        subjects = [single] if all_merged else [single, *_with_merged_labels(single)]
        return all(any(map(test, subjects)) for test in tests)

    alarm_ids = call.ask(alarms.find_candidates, pattern_of(wanted), call.scope, only_snoozed=only_snoozed)
    for alarm, firing in read_firing(call, alarm_ids):
        if singles := list(filter(matches, firing)) if tests else firing:
            yield MatchingAlarm(alarm, singles)


def read_firing(call: Call, alarm_ids: Iterable[str]) -> Iterator[MatchingAlarm]:
    """Yield those of these alarms that are open, in order, each with its firing alerts. Raises StoreError."""
    for batch in chunks(alarm_ids, BATCH_SIZE):
        for alarm in call.ask(alarms.open_in_order, batch, _FIELDS):
            yield MatchingAlarm(alarm, [single for single in split_by_alert(alarm) if single.state])


def _with_merged_labels(single: Alarm) -> Iterator[Alarm]:
    """If the alert stands for several merged ones, yield a copy with the labels and tags of all of them."""
    for entry in single.alerts:
        if entry.overflow is not None:
            yield msgspec.structs.replace(single, alert_labels=list(entry.labels), tags=[*entry.tags, *single.tags])
