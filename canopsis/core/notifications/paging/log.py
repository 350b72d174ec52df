"""The delivery log: what was sent about some alarms, and with what result. Each entry is part of an outbox row."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Literal, NamedTuple

import msgspec

from canopsis.core.notifications.messages.context import Occasion

Kind = Literal["page", "past", "update", "resolution"]
Result = Literal["pending", "delivered", "failed"]

NO_DESTINATION = ""
"""The destination of an entry that only records a resolution that needed no message of its own."""

OWN_NOTIFIER = "(notifier)"
"""The destination of a message that a rule sent with its own notifier."""


class Claim(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A rule and a team that a message was sent for.

    Attributes:
        signature: That of the rule, so that its escalations go on if it gets another id.
        step: The step that the message took. It is 0 for the rule's ``to``, and for any further page of a step.
        step_at: When it did.
        counts: Whether a delivery to this destination meant that somebody was reached. A chat room may not.
    """

    rule: str
    signature: str = ""
    owners: tuple[str, ...] = ()
    step: int = 0
    step_at: float = 0.0
    counts: bool = True


class Mention(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An alert as a message named or counted it. ``claims`` has the positions of the claims that were for it.

    ``state`` is 0 if the message reported it as past.
    """

    state: int
    urgency: int = 0
    claims: tuple[int, ...] = ()


class LogEntry(msgspec.Struct, kw_only=True, omit_defaults=True, gc=False):
    """One message to one destination.

    Attributes:
        number: Its position among the entries about the same history.
        history: The id of the paging history of the alarm that it is about. A rule with a notifier gives the
            alarm's own id.
        rev: The revision of that history at the time.
        subject: As in ``Problem``.
        destination: A receiver, a mail address, or ``contact:ID`` for a person with channels.
        channel: For such a person, the receiver or the mail address that it went to.
        page_id: For such a person, an id that the copies of one page on their channels share.
        ladder_at: For such a person, when the escalation first paged them.
        via_rota: Whether the destination got it only because its contact was on call.
        state: The state of the alarm.
        group_state: The worst state among the alarm and the followers that it paged for.
        urgency: The rank of the highest priority among the alerts that it paged for.
        mentions: The alerts that it names or counts, by entity and alert id. The followers of a cause are not listed.
        shared_with: For a resolution without a destination, the one that learnt of it with another alarm's.
        result: This is not stored with the entry, but read from the outbox row.
    """

    id: str = ""
    number: int = 0
    at: float
    kind: Kind
    rule: str
    history: str
    rev: int = 0
    alarm_id: str
    entity_id: str
    subject: str = ""
    destination: str
    channel: str = ""
    page_id: str = ""
    ladder_at: float = 0.0
    contact: str = ""
    via_rota: bool = False
    occasion: Occasion = "update"
    happened: tuple[str, ...] = ()
    event_id: str = ""
    state: int = 0
    group_state: int = 0
    urgency: int = 0
    claims: tuple[Claim, ...] = ()
    mentions: dict[str, dict[str, Mention]] = {}
    shared_with: str = ""
    result: Result = "pending"

    @property
    def receiver(self) -> str:
        return self.channel or self.destination


@dataclass(slots=True, eq=False)
class Page:
    """A page or a report of a past problem, with its copy on each channel if it went to a person with channels.

    Attributes:
        ended: The entities that it names, and that a later message to its destination has reported as ended.
    """

    entry: LogEntry
    copies: list[LogEntry]
    ended: set[str] = field(default_factory=set)

    @property
    def is_outdated(self) -> bool:
        return self.entry.entity_id in self.ended

    @property
    def is_delivered(self) -> bool:
        return any(copy.result == "delivered" for copy in self.copies)

    @property
    def is_pending(self) -> bool:
        return not self.is_delivered and any(copy.result == "pending" for copy in self.copies)

    @property
    def has_failed(self) -> bool:
        return all(copy.result == "failed" for copy in self.copies)


class Thread(NamedTuple):
    """The messages to one destination about one history, since the last resolution."""

    destination: str
    entries: list[LogEntry]


class Log:
    """The entries about a group of alarms, indexed for the questions that paging asks.

    A page that is dated after ``until`` covers nothing. The clock has been set back, so its age is not known.
    """

    def __init__(self, entries: Iterable[LogEntry], until: float = inf) -> None:
        self._until = until
        self.entries = sorted(entries, key=lambda entry: (entry.at, entry.number))
        self._about: dict[str, list[Page]] = {}
        self._mentioning: dict[str, list[Page]] = {}
        self._to: dict[str, list[Page]] = {}
        self._by_history: dict[str, list[LogEntry]] = {}
        self._threads: dict[str, dict[str, list[LogEntry]]] = {}
        self.pages: list[Page] = []
        by_page_id: dict[str, Page] = {}
        for entry in self.entries:
            self._add(entry, by_page_id)

    def _add(self, entry: LogEntry, by_page_id: dict[str, Page]) -> None:
        self._by_history.setdefault(entry.history, []).append(entry)
        threads = self._threads.setdefault(entry.history, {})
        informed = entry.shared_with or entry.destination
        says_resolved = entry.kind == "resolution" or "resolve" in entry.happened
        if says_resolved:
            threads.pop(informed, None)
        elif entry.destination not in (NO_DESTINATION, OWN_NOTIFIER):
            threads.setdefault(entry.destination, []).append(entry)

        if entry.page_id in by_page_id:
            by_page_id[entry.page_id].copies.append(entry)
            return
        if says_resolved:
            for page in self._mentioning.get(entry.entity_id, ()):
                if page.entry.at < entry.at and page.entry.destination == informed:
                    page.ended.add(entry.entity_id)
        if entry.kind in ("page", "past") and entry.at <= self._until:
            page = by_page_id[entry.page_id or entry.id] = Page(entry, [entry])
            self.pages.append(page)
            self._to.setdefault(entry.destination, []).append(page)
            self._about.setdefault(entry.history, []).append(page)
            for entity_id in {entry.entity_id, *entry.mentions}:
                self._mentioning.setdefault(entity_id, []).append(page)

    def pages_about(self, history_id: str) -> Sequence[Page]:
        return self._about.get(history_id, ())

    def pages_mentioning(self, entity_id: str) -> Sequence[Page]:
        return self._mentioning.get(entity_id, ())

    def pages_to(self, destination: str) -> Sequence[Page]:
        return self._to.get(destination, ())

    def entries_about(self, history_id: str) -> Sequence[LogEntry]:
        return self._by_history.get(history_id, ())

    def threads_about(self, history_id: str) -> list[Thread]:
        return [Thread(*item) for item in self._threads.get(history_id, {}).items()]

    def find_thread(self, history_id: str, destination: str) -> Sequence[LogEntry]:
        return self._threads.get(history_id, {}).get(destination, ())

    def has_any(self, history_id: str, entity_id: str) -> bool:
        return history_id in self._by_history or entity_id in self._mentioning

    def find_superseded(self, before: float) -> list[str]:
        """Return the ids of the entries that no decision needs, because one from before ``before`` says the same."""
        superseded = []
        newer: dict[object, set[tuple[str, str]]] = {}
        for entry in reversed(self.entries):
            if entry.at >= before or entry.result == "pending":
                continue
            escalations = tuple((claim.rule, claim.owners, claim.step) for claim in entry.claims)
            is_fallback = entry.occasion == "fallback"
            key = entry.history, entry.destination, entry.channel, entry.kind, is_fallback, entry.result, escalations
            mentions = {(entity_id, alert_id) for entity_id, alerts in entry.mentions.items() for alert_id in alerts}
            # The first entry of a thread has the id under which a pager knows the incident.
            is_first = any(first is entry for first in self.find_thread(entry.history, entry.destination)[:1])
            if key in newer and not is_first and (mentions <= newer[key] or entry.at < before - _MENTIONS_KEPT):
                superseded.append(entry.id)
            newer.setdefault(key, set()).update(mentions)
        return superseded


_MENTIONS_KEPT = 86_400.0
"""A superseded page stays for this long if it is the last to name an alert. That alert may only be in a break."""
