"""Folds the messages that wait for a receiver into one, when they are more than its minute allows."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from canopsis.core.alarms.status import STATES
from canopsis.core.rules.notification import USUAL, Folded, Message, Telling
from canopsis.errors import RuleFailure
from canopsis.runtime.contract import Context
from canopsis.store import notifications
from canopsis.store.notifications import Claimed, Lane
from canopsis.store.outbox import digests
from canopsis.store.outbox.digests import Unsent, Waiting

DIGEST = "digest"
"""What a digest tells of."""

_WORST_FIRST = ("critical", "unknown", "warning", "ok", "resolved")


class Digests:
    """The digests that wait for a receiver, during one turn. Every method raises StoreError."""

    def __init__(self, lane: Lane, rules: Mapping[str, Telling], ctx: Context) -> None:
        self._lane = lane
        self._rules = rules
        self._ctx = ctx
        self._unsent: list[Unsent] | None = None if lane.field == "receiver" else []

    def held_back(self) -> set[str]:
        """Return the alarms of which a digest has an earlier message."""
        return {alarm for each in self._waiting() for alarm in each.alarms}

    def claim(self, due: float, until: float) -> Claimed | None:
        """Take a digest that is ``due`` by then, ``until`` a time; it overtakes none that has one of its alarms."""
        earlier: set[str] = set()
        for each in self._waiting():
            if each.wake_at <= due and earlier.isdisjoint(each.alarms):
                self._unsent = None
                return self._ctx.ask(notifications.claim_one, each.id, until)
            earlier |= each.alarms
        return None

    def fold(self, room: int, now: float) -> bool:
        """Make a digest if more than ``room`` messages wait; tell whether one was made."""
        held_back = self.held_back()
        if not self._ctx.ask(digests.is_crowded, self._lane, room):
            return False
        messages = [self._worded(each) for each in self._ctx.ask(digests.foldable, self._lane, held_back)]
        if len(messages) <= 1:
            return False
        self._ctx.ask(digests.add, self._lane, _digest_of(messages), now)
        self._unsent = None
        return True

    def _waiting(self) -> list[Unsent]:
        if self._unsent is None:
            self._unsent = self._ctx.ask(digests.unsent, self._lane)
        return self._unsent

    def _worded(self, waiting: Waiting) -> Message:
        try:
            return self._rules.get(waiting.rule, USUAL).message(waiting.id, waiting.alert)
        except RuleFailure:
            # One bad template must not hold all the others back.
            return USUAL.message(waiting.id, waiting.alert)


def _digest_of(messages: Sequence[Message]) -> Message:
    key = notifications.key_of("", "", " ".join(each.id for each in messages))
    lines = tuple(Folded(each.id, each.alert["alarm_id"], each.subject, each.happened) for each in messages)
    people = tuple(dict.fromkeys(name for each in messages for name in each.people))
    return Message(key, "", (DIGEST,), _subject_of(messages), None, messages[0].alert, people=people, folded=lines)


def _subject_of(messages: Sequence[Message]) -> str:
    """Return ``37 messages: 12 critical, 25 resolved``."""
    counts = Counter("resolved" if each.is_end else STATES[each.alert["state"]] for each in messages)
    return f"{len(messages)} messages: {', '.join(f'{counts[word]} {word}' for word in _WORST_FIRST if counts[word])}"


def message_of(digest: Claimed) -> Message:
    """Return what is sent of a digest."""
    people = tuple(digest.alert["people"])
    return Message(digest.id, "", (DIGEST,), digest.subject, None, digest.alert, people=people, folded=digest.folded)
