"""Converts between maintenance windows and Alertmanager silences."""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import lru_cache
from typing import Annotated, Literal

import msgspec

from canopsis.api.compatibility.label_matchers import Matcher, derived_pattern_of, one_of, pattern_of, read, time_text
from canopsis.core.maintenance.maintenance_window import MAX_REASON
from canopsis.core.maintenance.periods import schedule_of
from canopsis.core.parameters import LATEST
from canopsis.core.text import is_name, name_of
from canopsis.errors import InputError
from canopsis.store.mongo.operations import Document

State = Literal["pending", "active", "expired"]

PLACEHOLDER_LABEL = "maintenance_window"
"""Label of the placeholder matcher shown for a window that matchers cannot describe. Its value is the window id."""

_LIST_LABELS = {"hosts": "instance", "entities": "entity_id"}
"""Maps a maintenance window's list fields to the corresponding Alertmanager labels."""

_COVERAGE_FIELDS = (*_LIST_LABELS, "business_services", "pattern")
_MAX_LISTED_VALUES = 100


class SilenceStatus(msgspec.Struct):
    """Whether a silence is pending, active or expired."""

    state: State


class AlertmanagerSilence(msgspec.Struct, rename="camel"):
    """An Alertmanager silence. It represents a maintenance window, or alarms that were snoozed together."""

    id: str
    matchers: list[Matcher]
    starts_at: str
    ends_at: str
    updated_at: str
    created_by: str
    comment: str
    status: SilenceStatus


class SubmittedSilence(msgspec.Struct, kw_only=True, rename="camel"):
    """A silence submitted by a client. If it has an ``id``, it replaces the existing silence."""

    matchers: Annotated[list[Matcher], msgspec.Meta(min_length=1, max_length=100)]
    ends_at: str
    starts_at: str = ""
    created_by: str = ""
    comment: str = ""
    id: str | None = None


def window_of(wanted: SubmittedSilence, start: float, stop: float, old: Document) -> Document:
    """Convert a silence to a maintenance window, keeping the other fields of ``old``. Raises InputError."""
    times = {"start": datetime.fromtimestamp(start, UTC), "stop": datetime.fromtimestamp(stop, UTC)}
    description = {"reason": wanted.comment[:MAX_REASON], "requested_by": name_of(wanted.created_by)}
    if old and wanted.matchers == matchers_of(old):
        return old | times | description
    rest = {name: value for name, value in old.items() if name not in _COVERAGE_FIELDS}
    matcher_texts = [matcher.text() for matcher in wanted.matchers]
    return rest | _coverage(wanted.matchers) | {"matchers": matcher_texts} | times | description


def _coverage(matchers: Sequence[Matcher]) -> Document:
    """Convert silence matchers to the fields that select what a maintenance window covers.

    A list of hosts or entities is preferred to a pattern, which users limited to certain entities may not save.
    """
    lists = _lists(matchers)
    # An instance with a port, or a URL, is not the name of a host.
    names_an_endpoint = any(":" in host for host in lists.get("hosts", ()))
    return lists if lists and not names_an_endpoint else {"pattern": pattern_of(matchers)}


def _earlier_coverage(matchers: Sequence[Matcher]) -> Document:
    """Return the ``hosts``, ``entities`` or ``pattern`` that earlier releases stored for a silence's matchers.

    Their patterns tested only an alarm's own fields, not the labels of its alerts.
    """
    return _lists(matchers) or {"pattern": derived_pattern_of(matchers)}


def _lists(matchers: Sequence[Matcher]) -> Document:
    """Convert a single matcher that lists literal hosts or entity ids to a maintenance window's fields.

    The result has the key ``hosts`` or ``entities``. It is empty for any other matchers.
    """
    listed = matchers[0].listed() if len(matchers) == 1 and matchers[0].is_equal else None
    is_host = (is_name(text) and "*" not in text for text in listed or ())
    if listed and matchers[0].name == _LIST_LABELS["hosts"] and all(is_host):
        return {"hosts": listed}
    is_entity = (text.startswith(("component:", "resource:")) for text in listed or ())
    if listed and matchers[0].name == _LIST_LABELS["entities"] and all(is_entity):
        return {"entities": listed}
    return {}


def matchers_of(window: Document) -> list[Matcher]:
    """Return the matchers with which to show a maintenance window as a silence.

    If the window was created from a silence and still covers the same alarms, these are the original matchers.
    """
    covers = {name: window[name] for name in _COVERAGE_FIELDS if window.get(name)}
    with suppress(InputError):
        sent, coverage = _read_matchers(tuple(window.get("matchers", ())))
        if covers == coverage or covers == _earlier_coverage(sent):
            return list(sent)
    for name, label in _LIST_LABELS.items():
        if covers.keys() == {name} and len(covers[name]) <= _MAX_LISTED_VALUES:
            return [one_of(label, covers[name])]
    return [Matcher(PLACEHOLDER_LABEL, window["id"])]


@lru_cache(maxsize=2000)
def _read_matchers(texts: tuple[str, ...]) -> tuple[Sequence[Matcher], Document]:
    """Return stored matchers and what they cover. It is cached, because dashboards poll the list of silences."""
    matchers = [read(text) for text in texts]
    return matchers, _coverage(matchers)


def silence_of(window: Document, now: float) -> AlertmanagerSilence:
    """Convert a stored window to a silence. A recurring window is shown with its current or next period."""
    updated = window["updated"].timestamp()
    period = None if "unusable" in window else schedule_of(window).next(now)
    state: State = "expired" if period is None else "active" if period.start <= now else "pending"
    start, stop = period or _expired_times(window, updated, now)
    description = window.get("requested_by", ""), window.get("reason") or window.get("description", "")
    times = _format_times(start, stop, updated)
    return AlertmanagerSilence(window["id"], matchers_of(window), *times, *description, SilenceStatus(state))


@lru_cache(maxsize=2000)
def _format_times(start: float, stop: float, updated: float) -> tuple[str, str, str]:
    start_text, stop_text = (time_text(min(max(moment, 0.0), LATEST)) for moment in (start, stop))
    return start_text, stop_text, time_text(updated)


def _expired_times(window: Document, updated: float, now: float) -> tuple[float, float]:
    """Return the start and end of an expired window. A disabled window is treated as ending at its last update."""
    stop = window["stop"].timestamp() if window.get("stop") else LATEST
    stop = stop if stop <= now else min(updated, now)
    return min(window["start"].timestamp() if window.get("start") else 0.0, stop), stop
