"""Recent changes, one per alarm, so that a client can resume from its last position."""

from __future__ import annotations

import threading
from collections.abc import Hashable, Iterator, Sequence
from itertools import takewhile
from typing import NamedTuple

import msgspec

from canopsis.api.http.responses import encode
from canopsis.core.entities.scope import Scope
from canopsis.core.matching import pattern
from canopsis.store import alarms
from canopsis.store.alarm_changes import News
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.operations import Document

KEPT = 32 << 20
"""Bytes of changes that are remembered."""

LARGEST = 8 << 20
"""Bytes of the changes of a message; who missed more reads the list."""

_BESIDE = 300
"""Bytes of a change beside its JSON."""

_LEADS = pattern.compile(alarms.LEADING)


class View:
    """The alarms that a client is told of. Those with equal ``key`` share their messages.

    ``scope`` has the entities that the client may see, None for all. A view that folds hides the followers of
    ``causes``, and holds only as long as those are the causes in its list.
    """

    def __init__(self, query: AlarmQuery, scope: Scope | None, causes: frozenset[str] = frozenset()) -> None:
        self.key = encode(alarms.condition(query, causes)), scope
        self.query = query
        self.scope = scope
        self._causes = causes
        self._may_meet = alarms.may_meet(query)
        self._is_wanted = alarms.meets(query)
        self.meets = alarms.meets(query, causes)

    def is_outdated_by(self, alarm_id: str, alarm: Document | None) -> bool:
        """Tell whether an alarm has become a cause in the list, or has ceased to be one."""
        leads = alarm is not None and _LEADS(alarm) and self._is_wanted(alarm) and self.concerns(alarm)
        return leads != (alarm_id in self._causes)

    def concerns(self, alarm: Document) -> bool:
        """Tell whether the client may see an alarm, and its filter may have found it earlier."""
        return self._may_meet(alarm) and (self.scope is None or self.scope.holds(alarm["entity_id"]))


Views = View | tuple[View, ...]
"""What one stream tells of: one list of alarms, or several."""


def folding(views: Views) -> list[View]:
    """Return those of ``views`` that fold."""
    return [view for view in ((views,) if isinstance(views, View) else views) if view.query.fold]


class ChangedAlarm(NamedTuple):
    """An alarm that changed before ``position``: its JSON, nothing when it is not there any more."""

    alarm_id: str
    position: str
    text: bytes

    @property
    def size(self) -> int:
        """Bytes that it takes, about."""
        return len(self.text) + _BESIDE


class Batch:
    """What changed up to ``position``. One for all clients who wait for the same.

    Not ``whole``: more is missing than a message has, or than is remembered.
    """

    def __init__(self, position: str, changes: Sequence[ChangedAlarm], *, whole: bool = True) -> None:
        self.position = position
        self.whole = whole
        self._changes = changes
        self._lock = threading.Lock()
        self._alarms: Sequence[Document | None] | None = None
        self._news: dict[Hashable, bytes] = {}

    def message(self, views: Views) -> bytes:
        """Return what a client with these views is sent; nothing when none of it concerns the client."""
        if not self._changes:
            return b""
        if isinstance(views, View):
            news = self._news_of(views)
            return news and message(self.position, "alarms", news)
        # One message for all: a client that was cut off between two would go on behind the second.
        parts = [self._news_of(view) for view in views]
        data = b'{"views":[%b]}' % b",".join(part or b"null" for part in parts)
        return message(self.position, "views", data) if any(parts) else b""

    def regroups(self, views: Views) -> bool:
        """Tell whether a folded list has other causes now: then followers come or go that have not changed."""
        with self._lock:
            return any(
                view.is_outdated_by(change.alarm_id, alarm) for view in folding(views) for change, alarm in self._read()
            )

    def _read(self) -> Iterator[tuple[ChangedAlarm, Document | None]]:
        if self._alarms is None:
            self._alarms = [msgspec.json.decode(each.text) if each.text else None for each in self._changes]
        return zip(self._changes, self._alarms, strict=True)

    def _news_of(self, view: View) -> bytes:
        with self._lock:
            if view.key not in self._news:
                self._news[view.key] = self._encoded(view)
            return self._news[view.key]

    def _encoded(self, view: View) -> bytes:
        changed, gone = [], []
        for change, alarm in self._read():
            if alarm is None:
                # Nobody knows any more whose it was: who may not see all is not told.
                gone += [change.alarm_id] if view.scope is None else []
            elif view.meets(alarm) and view.concerns(alarm):
                changed.append(change.text)
            elif view.concerns(alarm):
                gone.append(change.alarm_id)
        if not changed and not gone:
            return b""
        return b'{"changed":[%b],"gone":%b}' % (b",".join(changed), encode(gone))


class History:
    """The alarms that changed after the position ``since``, in the order of their last change. Threads share it."""

    def __init__(self, since: str) -> None:
        self.position = since
        self.ended = False
        self._since = since
        self._changed = threading.Condition()
        self._changes: dict[str, ChangedAlarm] = {}
        self._last = since
        self._size = 0
        self._batches: dict[str, Batch] = {}

    def add(self, news: News) -> None:
        """Add what changed, and wake those who wait for it."""
        texts = {alarm_id: encode(alarm) if alarm else b"" for alarm_id, alarm in news.alarms.items()}
        with self._changed:
            self.position = news.position
            for alarm_id, text in texts.items():
                self._forget(alarm_id)
                self._changes[alarm_id] = change = ChangedAlarm(alarm_id, news.position, text)
                self._size += change.size
            while self._size > KEPT:
                self._since = self._forget(next(iter(self._changes)))
            if texts:
                self._last = news.position
                self._batches.clear()
                self._changed.notify_all()

    def end(self) -> None:
        """Say that nothing more will come: what follows is not known."""
        with self._changed:
            self.ended = True
            self._changed.notify_all()

    def after(self, position: str, patience: float) -> Batch:
        """Return what changed after ``position``; wait for it for ``patience`` seconds, then it may be nothing."""
        with self._changed:
            self._changed.wait_for(lambda: self._last > position or self.ended, patience)
            if self.ended or position < self._since:
                return Batch(self.position, (), whole=False)
            if self._last <= position:
                return Batch(self.position, ())
            if position not in self._batches:
                self._batches[position] = self._batch(position)
            return self._batches[position]

    def _batch(self, position: str) -> Batch:
        found = list(takewhile(lambda change: change.position > position, reversed(self._changes.values())))
        if sum(change.size for change in found) > LARGEST:
            return Batch(self.position, (), whole=False)
        return Batch(self.position, found[::-1])

    def _forget(self, alarm_id: str) -> str:
        """Forget a change; return its position."""
        change = self._changes.pop(alarm_id, None)
        if change is None:
            return ""
        self._size -= change.size
        return change.position


def message(position: str, event: str, data: bytes) -> bytes:
    """Return a server-sent event."""
    return b"id: %b\nevent: %b\ndata: %b\n\n" % (position.encode(), event.encode(), data)
