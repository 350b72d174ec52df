"""Compares the pages of two playbacks: for each recipient, and for each problem."""

import heapq
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, get_args

from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.replay.playback import Playback, PlayedAlarm, PlayedPage
from canopsis.core.replay.report import (
    MAX_PAGES_OF_PROBLEM,
    MAX_PROBLEMS,
    Difference,
    ReplayLoad,
    ReplayPage,
    ReplayProblem,
    ReplayRecipient,
)
from canopsis.core.reports.activity import Page, find_owners, sum_pages
from canopsis.core.reports.report_settings import ReportSettings
from canopsis.core.reports.subjects import EVERYTHING
from canopsis.core.schedules.schedule import Period

_RANKS = {difference: rank for rank, difference in enumerate(get_args(Difference))}
_CONTACT, _RULE = "contact:", "rule:"
_ANY_ALARM: Sequence[Mapping[str, Any]] = ({"entity_id": ""},)


class _Recipients:
    """Finds the recipient of each page in one configuration, and counts the pages of each recipient."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._owners = find_owners(directory.contacts)

    def identify(self, page: PlayedPage) -> str:
        if contact_id := page.contact or self._owners.get(page.destination, ""):
            return _CONTACT + contact_id
        return page.destination or _RULE + page.rule

    def find_name(self, recipient: str) -> str:
        """Return the name of a contact, or an empty string."""
        contact = self._directory.contacts.get(recipient.removeprefix(_CONTACT))
        return contact.name if contact is not None and recipient.startswith(_CONTACT) else ""

    def is_person(self, recipient: str) -> bool:
        return recipient.startswith(_CONTACT) or "@" in recipient or recipient in self._directory.pagers

    def count(self, pages: Iterable[PlayedPage], settings: ReportSettings) -> dict[str, ReplayLoad]:
        """Count pages and nights as the reports do. A receiver without an owner counts as a person of its own."""
        directory = self._directory
        receivers: Mapping[str, Receiver] = directory.receivers if isinstance(directory.receivers, Mapping) else {}
        recipients: dict[str, str] = {}
        counted = []
        for page in pages:
            recipient = self.identify(page)
            # The reports find a person's time zone by the id of their contact.
            key = recipient.removeprefix(_CONTACT) if recipient.startswith(_CONTACT) else f":{recipient}"
            recipients[key] = recipient
            counted.append(Page(page.at, page.destination, key, _ANY_ALARM))
        rotas = list(directory.rotas.values())
        sums = sum_pages(counted, 0, contacts=directory.contacts, receivers=receivers, settings=settings, rotas=rotas)
        loads = {}
        for key, recipient in recipients.items():
            person = sums[EVERYTHING].person(key)
            loads[recipient] = ReplayLoad(person.counts["pages"], len(person.nights) * self.is_person(recipient))
        return loads


@dataclass(frozen=True)
class Comparison:
    recipients: list[ReplayRecipient]
    differences: dict[Difference, int]
    problems: list[ReplayProblem]


def compare(
    before: Playback, after: Playback, *, sent: Iterable[PlayedPage], span: Period, settings: ReportSettings
) -> Comparison:
    """Compare the pages within a span. ``sent`` are those that the site has really delivered."""
    return _Comparer(before, after, span).compare(sent, settings)


class _Comparer:
    def __init__(self, before: Playback, after: Playback, span: Period) -> None:
        self._before, self._after, self._span = before, after, span
        self._old = _Recipients(before.configuration.directory)
        self._new = _Recipients(after.configuration.directory)
        self._differences: Counter[Difference] = Counter()
        self._problems_by_recipient: Counter[str] = Counter()

    def compare(self, sent: Iterable[PlayedPage], settings: ReportSettings) -> Comparison:
        problems = heapq.nsmallest(
            MAX_PROBLEMS, self._find_problems(), key=lambda problem: (_RANKS[problem.difference], -problem.opened)
        )
        really = self._old.count(sent, settings)
        before = self._old.count(self._list_all_pages(self._before), settings)
        after = self._new.count(self._list_all_pages(self._after), settings)
        recipients = [
            ReplayRecipient(
                id=recipient,
                name=self._find_name(recipient),
                is_person=self._old.is_person(recipient) or self._new.is_person(recipient),
                sent=really.get(recipient, ReplayLoad()),
                before=before.get(recipient, ReplayLoad()),
                after=after.get(recipient, ReplayLoad()),
                problems=self._problems_by_recipient[recipient],
            )
            for recipient in really.keys() | before.keys() | after.keys()
        ]
        recipients.sort(
            key=lambda row: (not row.is_person, -abs(row.after.pages - row.before.pages), -row.after.pages, row.name)
        )
        differences = {name: self._differences[name] for name in _RANKS if self._differences[name]}
        return Comparison(recipients, differences, problems)

    def _find_problems(self) -> Iterator[ReplayProblem]:
        for alarm_id, alarm in (self._before.alarms | self._after.alarms).items():
            old, new = self._before.alarms.get(alarm_id), self._after.alarms.get(alarm_id)
            old_pages, new_pages = self._list_pages(old), self._list_pages(new)
            if old_pages or new_pages:
                # A problem that has just begun has not lost its page if that is only not due yet.
                old_pages = old_pages or self._list_upcoming_page(old)
                new_pages = new_pages or self._list_upcoming_page(new)
            old_times = Counter((self._old.identify(page), round(page.at)) for page in old_pages)
            new_times = Counter((self._new.identify(page), round(page.at)) for page in new_pages)
            if old_times == new_times:
                continue
            difference = _classify(old_times, new_times)
            recipients = sorted({recipient for recipient, _ in (old_times - new_times) + (new_times - old_times)})
            self._differences[difference] += 1
            self._problems_by_recipient.update(recipients)
            is_newly_held = new is not None and (old is None or old.held_by != new.held_by)
            yield ReplayProblem(
                alarm_id=alarm_id if alarm.is_stored else "",
                entity_id=alarm.entity_id,
                name=alarm.name,
                opened=alarm.opened,
                difference=difference,
                recipients=recipients,
                held_by=alarm.held_by if is_newly_held else "",
                held_detail=alarm.held_detail if is_newly_held else "",
                pages_before=len(old_pages),
                pages_after=len(new_pages),
                before=self._describe(old_pages, self._old),
                after=self._describe(new_pages, self._new),
            )

    def _list_pages(self, alarm: PlayedAlarm | None) -> list[PlayedPage]:
        return [] if alarm is None else [page for page in alarm.pages if self._span.start <= page.at <= self._span.stop]

    def _list_upcoming_page(self, alarm: PlayedAlarm | None) -> list[PlayedPage]:
        return [] if alarm is None else [page for page in alarm.pages if page.at > self._span.stop][:1]

    def _list_all_pages(self, playback: Playback) -> Iterator[PlayedPage]:
        return (page for alarm in playback.alarms.values() for page in self._list_pages(alarm))

    def _describe(self, pages: Sequence[PlayedPage], recipients: _Recipients) -> list[ReplayPage]:
        described = []
        for page in pages[:MAX_PAGES_OF_PROBLEM]:
            recipient = recipients.identify(page)
            described.append(ReplayPage(page.at, recipient, self._find_name(recipient), page.rule, page.occasion))
        return described

    def _find_name(self, recipient: str) -> str:
        name = self._new.find_name(recipient) or self._old.find_name(recipient)
        return name or recipient.removeprefix(_CONTACT).removeprefix(_RULE)


def _classify(old: Counter[tuple[str, int]], new: Counter[tuple[str, int]]) -> Difference:
    """Return how the pages of one problem differ. Both arguments count them by recipient and second."""
    if not new:
        return "nobody_paged"
    if not old:
        return "newly_paged"
    if {recipient for recipient, _ in old} != {recipient for recipient, _ in new}:
        return "other_people"
    if old.total() != new.total():
        return "fewer_pages" if new.total() < old.total() else "more_pages"
    return "other_times"
