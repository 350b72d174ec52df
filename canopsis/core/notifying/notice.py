"""A notice: what one rule has told whom of one alarm, what it waits for, and why."""

from __future__ import annotations

from typing import Any

import msgspec

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.events.event import Action, Event
from canopsis.core.notifying.stages import Verdict

MOST_ENTRIES = 30
"""Of a longer log, the first entries stay, and the newest."""

_FIRST_ENTRIES = 10


class Heard(msgspec.Struct, frozen=True, array_like=True):
    """News for the dispatcher: an event has made the ``words`` happen to an alarm, which then matched ``rules``.

    ``to`` are the receivers that an operator sends it to. The alarm was then in ``state``, ``at`` this time.
    The event is ``alone`` if somebody did it to this very alarm, and not to its whole group.
    """

    alarm_id: str
    event_id: str
    words: tuple[str, ...] = ()
    rules: tuple[str, ...] = ()
    to: tuple[str, ...] = ()
    state: int | None = None
    at: float = 0.0
    alone: bool = False


class Entry(msgspec.Struct, frozen=True, omit_defaults=True):
    """A line of a notice's log: a ``verdict`` at the time ``t``; where people were told, of what ``happened``."""

    t: float
    verdict: Verdict
    happened: tuple[str, ...] = ()


class Notice(msgspec.Struct, kw_only=True, omit_defaults=True):
    """Times are seconds since the epoch.

    It is ``armed`` once something has happened that the rule is for; the problem has lasted ``since``, and its group
    changed at ``regrouped``. While it is folded into the notice of its cause, that is its ``under``, and ``names``
    say whom its alarm belongs to. Those ``told`` last heard of ``state``, at ``told_at``. It has escalated to
    ``level`` at ``level_at``, and counts the time to a reminder from ``urged_at``. ``count`` numbers its messages;
    ``events`` are those that it has told of. ``sending`` are messages that may not be in the outbox yet.
    """

    id: str = msgspec.field(name="_id")
    rule: str
    alarm_id: str
    armed: bool = False
    since: float | None = None
    regrouped: float = 0.0
    under: str = ""
    names: list[str] = msgspec.field(default_factory=list)
    told: list[str] = msgspec.field(default_factory=list)
    state: int | None = None
    told_at: float | None = None
    level: int = 0
    level_at: float | None = None
    urged_at: float = 0.0
    count: int = 0
    events: list[str] = msgspec.field(default_factory=list)
    log: list[Entry] = msgspec.field(default_factory=list)
    wake_at: float | None = None
    over: bool = False
    sending: list[dict[str, Any]] = msgspec.field(default_factory=list)

    def note(self, now: float, *verdicts: Verdict, happened: tuple[str, ...] = ()) -> None:
        """Add ``verdicts`` to the log, unless it ends with them and nobody was told."""
        if happened or (verdicts and [each.verdict for each in self.log[-len(verdicts) :]] != [*verdicts]):
            self.log = [*self.log, *(Entry(now, each, happened) for each in verdicts)]
            del self.log[_FIRST_ENTRIES : _FIRST_ENTRIES + max(0, len(self.log) - MOST_ENTRIES)]


def is_alone(event: Event) -> bool:
    """Tell whether ``event`` is an action on one alarm. What Canopsis does by itself comes to a whole group at once."""
    return isinstance(event, Action) and event.author != SYSTEM and not event.extra.get(WITH_CAUSE)


def notice_id(rule: str, alarm_id: str) -> str:
    """Return the id of the notice of a rule about an alarm."""
    return f"{alarm_id}/{rule}"


def new_notice(rule: str, alarm_id: str) -> Notice:
    """Return a notice of which nobody has been told."""
    return Notice(id=notice_id(rule, alarm_id), rule=rule, alarm_id=alarm_id)
