"""Merges the alerts that do not fit into an alarm's document. They still count, page, and end one by one."""

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import count

import msgspec
from msgspec import structs

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alert, AlertOverflow
from canopsis.core.alarms.alerts import rank_priority
from canopsis.core.alarms.labels import replica_of

MAX_ALERTS = 250
MAX_BYTES = 1_000_000
"""An alarm lists its alerts one by one until they reach this number or this size."""

MAX_ENTRIES = 500
MAX_MERGED_BYTES = 5_000_000
"""Once the merged entries reach this number or this size, further alerts are merged by their state alone.

If their teams differ, they then go to the team of their entity, with the highest of their priorities.
The size keeps an alarm below MongoDB's limit of 16 MB for a document.
"""

MAX_KEYS = 10_000
"""An entry that outgrows this cannot recognise every recovery. It fires until it expires or a person resolves it."""

MAX_CHARACTERS = 16_384
"""The limit for the tags of an entry, and for its labels. An alert that would exceed it starts another entry."""

MAX_VALUES_PER_NAME = 50
"""How many values of a tag or label an entry keeps once its alarm has no room for another entry."""

MAX_REPORTERS = 4
"""The number of sources and replicas that an entry remembers for each of its alerts."""

_UNLISTED = ""


def has_room(alerts: Sequence[Alert]) -> bool:
    return len(alerts) < MAX_ALERTS and len(msgspec.json.encode(alerts)) < MAX_BYTES


def find_entry(alerts: Iterable[Alert], alert: Alert) -> Alert | None:
    """Return the entry into which an alert was merged, if any."""
    return next((entry for entry in alerts if entry.overflow and _digest(alert.id) in entry.overflow.keys), None)


def remove_member(entry: Alert, alert: Alert) -> Alert:
    """Return an entry without one of its alerts. Its state is 0 if that was the last."""
    assert entry.overflow is not None  # noqa: S101 - it comes from find_entry
    keys, reporters = entry.overflow.keys, _list_reporters(entry.overflow)
    index = keys.index(_digest(alert.id))
    overflow = structs.replace(
        entry.overflow, keys=keys[:index] + keys[index + 1 :], reporters=reporters[:index] + reporters[index + 1 :]
    )
    return structs.replace(entry, state=entry.state if overflow.keys else 0, overflow=overflow)


def remove_reporter(entry: Alert, recovery: Alert) -> Alert:
    """Return an entry after a recovery. The alert stays while another source or replica reports it."""
    others = [name for name in _get_reporters(entry, recovery) if name != _reporter_of(recovery)]
    return _set_reporters(entry, recovery, others) if others else remove_member(entry, recovery)


def repeat_member(entry: Alert, alert: Alert) -> Alert:
    """Return an entry after one of its alerts was reported again."""
    known, reporter = _get_reporters(entry, alert), _reporter_of(alert)
    if reporter not in known:
        entry = _set_reporters(entry, alert, [*known, reporter])
    if not may_drop_tags(entry) and any(tag not in entry.tags for tag in alert.tags):
        tags, labels = _merge_tags(entry.tags, alert.tags), _merge_tags(entry.labels, alert.labels)
        entry = structs.replace(entry, tags=tags, labels=labels)
    return _extend_expiry(entry, alert)


def _extend_expiry(entry: Alert, alert: Alert) -> Alert:
    ends = None if entry.ends is None or alert.ends is None else max(entry.ends, alert.ends)
    return structs.replace(entry, ends=ends, last_seen=alert.last_seen)


def add_member(alerts: Sequence[Alert], alert: Alert) -> tuple[Alert | None, Alert]:
    """Merge an alert with those of the same source, state, team and priority. Return the old entry and the new."""
    entries = {entry.fingerprint: entry for entry in alerts if entry.overflow}
    stem = "more-" + _digest(repr((alert.connector, alert.connector_name, alert.state, alert.team, alert.priority)))
    names = (f"{stem}-{number}" if number else stem for number in count())
    name = next(name for name in names if name not in entries or _has_room_for_tags(entries[name], alert))
    has_too_many = name not in entries and len(entries) >= MAX_ENTRIES
    is_too_large = sum(len(msgspec.json.encode(entry)) for entry in entries.values()) >= MAX_MERGED_BYTES
    if has_too_many or is_too_large:
        name = _last_entry_name(alert.state)
    entry, key = entries.get(name), _digest(alert.id)
    if entry is None or entry.overflow is None:
        overflow = AlertOverflow((key,), alert.tags, alert.labels, (_reporter_of(alert),))
        return None, structs.replace(alert, fingerprint=name, source_key="", overflow=overflow)

    keys, reporters = entry.overflow.keys, (*_list_reporters(entry.overflow), _reporter_of(alert))
    overflow = AlertOverflow(
        keys=(*keys, key) if len(keys) < MAX_KEYS else (_UNLISTED, *keys[2:], key),
        common_tags=tuple(tag for tag in entry.overflow.common_tags if tag in alert.tags),
        common_labels=tuple(label for label in entry.overflow.common_labels if label in alert.labels),
        reporters=reporters if len(keys) < MAX_KEYS else ("", *reporters[2:]),
    )
    return entry, structs.replace(
        _extend_expiry(entry, alert),
        output=alert.output,
        team=entry.team if entry.team == alert.team else "",
        priority=max(entry.priority, alert.priority, key=rank_priority),
        tags=_merge_tags(entry.tags, alert.tags),
        labels=_merge_tags(entry.labels, alert.labels),
        occurrence=entry.occurrence + 1,
        marks=(),
        overflow=overflow,
    )


def may_drop_tags(entry: Alert) -> bool:
    """Whether an entry merges the alerts that exceed its alarm's limit."""
    return entry.fingerprint == _last_entry_name(entry.state)


def _last_entry_name(state: int) -> str:
    return f"more-{state}"


def _has_room_for_tags(entry: Alert, alert: Alert) -> bool:
    pairs = ((entry.tags, alert.tags), (entry.labels, alert.labels))
    return all(_count_characters(stored) + _count_characters(added) <= MAX_CHARACTERS for stored, added in pairs)


def _count_characters(tags: Iterable[str]) -> int:
    return sum(map(len, tags))


def _merge_tags(earlier: Sequence[str], added: Sequence[str]) -> tuple[str, ...]:
    merged = tuple(dict.fromkeys((*added, *earlier)))
    if _count_characters(merged) <= MAX_CHARACTERS:
        return merged
    # Keep the newest values of each name, so that thousands of pod names cannot displace the one rare severity.
    counts, size, kept = Counter[str](), 0, []
    for tag in merged:
        name = re.split("[:=]", tag, maxsplit=1)[0]
        counts[name] += 1
        if counts[name] <= MAX_VALUES_PER_NAME and size < MAX_CHARACTERS:
            kept.append(tag)
            size += len(tag)
    return tuple(kept)


def _list_reporters(overflow: AlertOverflow) -> tuple[str, ...]:
    """An entry that was stored by release 1.2.0 has no reporters."""
    return overflow.reporters or ("",) * len(overflow.keys)


def _reporter_of(alert: Alert) -> str:
    return _digest(f"{alert.connector_name}/{replica_of(alert.labels)}")[:4]


def _get_reporters(entry: Alert, alert: Alert) -> list[str]:
    assert entry.overflow is not None  # noqa: S101 - it comes from find_entry
    return _list_reporters(entry.overflow)[entry.overflow.keys.index(_digest(alert.id))].split()


def _set_reporters(entry: Alert, alert: Alert, names: Sequence[str]) -> Alert:
    assert entry.overflow is not None  # noqa: S101 - it comes from find_entry
    reporters = list(_list_reporters(entry.overflow))
    reporters[entry.overflow.keys.index(_digest(alert.id))] = " ".join(names[-MAX_REPORTERS:])
    return structs.replace(entry, overflow=structs.replace(entry.overflow, reporters=tuple(reporters)))


def _digest(text: str) -> str:
    return blake2b(text.encode(), digest_size=6).hexdigest()
