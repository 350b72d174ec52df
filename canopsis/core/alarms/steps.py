"""Keeps an alarm document small by moving the older steps of its history to separate segments.

Segments are immutable, so the cost of writing an alarm does not grow with its history.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Step

MAX_INLINE_STEPS = 10
"""Maximum number of history steps that stay in the alarm document. They are those of its last write."""

MAX_SEGMENT_STEPS = 100

MAX_OUTPUTS_LENGTH = 2000
"""Beyond this many characters of archived outputs, the counter step takes only the first output in each state."""

_MOVES = frozenset({"stateinc", "statedec"})
ALERT_MARK_STEPS = {"ack": "alertack", "snooze": "alertsnooze"}
"""The step types of an action that covers only one of an alarm's alerts."""

_ACTIONS = frozenset(
    {"ack", "snooze", "cancel", "assign", "comment", "changestate", "declareticket", "assocticket"}
    | {*ALERT_MARK_STEPS.values()}
)

SegmentIdFactory = Callable[[int], str]
"""A function that returns the id for a new history segment, given its number of steps."""


class Segment(msgspec.Struct, kw_only=True):
    """A part of an alarm's history, oldest step first. ``older`` is the id of the previous segment, or empty."""

    id: str = msgspec.field(name="_id")
    alarm_id: str
    older: str
    steps: list[Step]


def archive_old_steps(alarm: Alarm, fresh: int, name: SegmentIdFactory) -> tuple[Alarm, list[Segment]]:
    """Archive an alarm's older history entries. Return the trimmed alarm and the archive documents, oldest first.

    ``fresh`` is the number of entries just added; if it is zero, nothing is moved. ``name`` generates document ids.
    """
    counter, own = split_counter(alarm.steps)
    cut = _count_to_archive(own, min(fresh, MAX_INLINE_STEPS)) if fresh else 0
    if not cut:
        return alarm, []
    old, kept = own[:cut], own[cut:]
    segments = list(_segments(alarm, old, name))
    steps = [_add_to_counter(counter, old, _collect_outputs(alarm, counter, old)), *kept]
    return structs.replace(alarm, steps=steps, older=segments[-1].id), segments


def _count_to_archive(steps: Sequence[Step], kept: int) -> int:
    """Return how many of an alarm's oldest history entries to archive, keeping those of one event together."""
    cut = len(steps) - kept
    while 0 < cut < len(steps) and steps[cut].e and steps[cut - 1].e == steps[cut].e:
        cut += 1
    return cut


def split_counter(steps: list[Step]) -> tuple[Step | None, list[Step]]:
    """Split an alarm's history into the counter step that summarises archived steps (or None) and the other steps."""
    return (steps[0], steps[1:]) if steps and steps[0].type == "statecounter" else (None, steps)


def _segments(alarm: Alarm, old: Sequence[Step], name: SegmentIdFactory) -> Iterator[Segment]:
    older = alarm.older
    for at in range(0, len(old), MAX_SEGMENT_STEPS):
        steps = list(old[at : at + MAX_SEGMENT_STEPS])
        segment = Segment(id=name(len(steps)), alarm_id=alarm.id, older=older, steps=steps)
        older = segment.id
        yield segment


def _collect_outputs(alarm: Alarm, counter: Step | None, old: Sequence[Step]) -> str:
    """Return the outputs of the archived changes of state, one a line. A search does not read the archive."""
    outputs = counter.message if counter else ""
    seen_states = set(counter.counts) if counter else set()
    for step in old:
        if step.type not in _MOVES:
            continue
        state = f"state{step.value}"
        is_last_output = not alarm.open and step.message == alarm.output
        is_searchable = is_last_output or step.message == alarm.initial_output or step.message in outputs
        if not is_searchable and (len(outputs) < MAX_OUTPUTS_LENGTH or state not in seen_states):
            outputs += f"{step.message}\n"
        seen_states.add(state)
    return outputs


def _add_to_counter(counter: Step | None, old: Sequence[Step], outputs: str = "") -> Step:
    counts = {} if counter is None else dict(counter.counts)
    for step in old:
        counts[step.type] = counts.get(step.type, 0) + 1
        if step.type in _MOVES:
            state = f"state{step.value}"
            counts[state] = counts.get(state, 0) + 1
    value = len(old) + (0 if counter is None else counter.value)
    return Step("statecounter", old[-1].t, SYSTEM, outputs, value, "", dict(sorted(counts.items())))


def restore_steps(steps: list[Step], older: Sequence[Step]) -> list[Step]:
    """Prepend archived steps to an alarm's history, and subtract them from the counter of archived steps."""
    counter, own = split_counter(steps)
    if counter is None or counter.value <= len(older):
        return [*older, *own]
    restored = _add_to_counter(None, older).counts if older else {}
    counts = {
        name: count - restored.get(name, 0) for name, count in counter.counts.items() if count > restored.get(name, 0)
    }
    return [structs.replace(counter, value=counter.value - len(older), counts=counts), *older, *own]


def count_steps(stored_steps: Iterable[Mapping[str, Any]]) -> dict[str, int]:
    """Count the steps of a stored alarm by type, including the archived ones."""
    counts: dict[str, int] = {}
    for step in stored_steps:
        own = step.get("counts", {}) if step["type"] == "statecounter" else {step["type"]: 1}
        for name, count in own.items():
            counts[name] = counts.get(name, 0) + count
    return counts


def was_touched(step_types: Iterable[str]) -> bool:
    """Return whether these types of alarm history entry include an operator's action, such as an acknowledgement."""
    return not _ACTIONS.isdisjoint(step_types)
