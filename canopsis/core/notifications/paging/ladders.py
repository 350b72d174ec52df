"""Personal ladders: a page to a person goes over their channels, one after the other.

Everything else sees a contact with channels as one destination, ``contact:ID``. A page is delivered once any channel
has accepted it, so a ladder never delays the next step of an escalation.
"""

from collections.abc import Collection, Sequence
from math import inf

from canopsis.core.notifications.paging.group import Group
from canopsis.core.notifications.paging.log import LogEntry, Page
from canopsis.core.on_call.contact import Contact

CHANNEL_TIMEOUT = 60.0
"""Seconds after which an undelivered message brings the next channel forward. The outbox goes on retrying it."""


def choose_first_channels(page: LogEntry, group: Group) -> list[str]:
    """Return the channels of a new page: the earliest, and all whose delay has passed since the person's first page."""
    delays = _list_delays(page, group)
    until = max(group.now - page.ladder_at, min(delays.values(), default=0.0))
    return [channel for channel, delay in delays.items() if delay <= until]


def choose_next_channels(page: Page, group: Group) -> list[str]:
    """Return the channels that a page goes on to now. After the last one come the person's other addresses."""
    used = {copy.channel for copy in page.copies}
    waiting = {name: delay for name, delay in _list_delays(page.entry, group).items() if name not in used}
    if not waiting:
        reserve = [name for name in _list_defaults(_find_person(page.entry, group), group) if name not in used]
        return reserve if reserve and group.has_passed(max(map(_find_failure_time, page.copies))) else []
    ladder_at, first_delay = page.entry.ladder_at, min(waiting.values())
    last = (copy for copy in page.copies if copy.at == page.copies[-1].at)
    if not group.has_passed(min(ladder_at + first_delay, *map(_find_failure_time, last))):
        return []
    return [name for name, delay in waiting.items() if delay <= max(group.now - ladder_at, first_delay)]


def choose_update_channels(update: LogEntry, thread: Sequence[LogEntry], group: Group) -> list[str]:
    """Return the channels that were used. Somebody who was never paged, such as an assignee, gets their first one."""
    if used := list(dict.fromkeys(entry.channel for entry in thread if entry.channel)):
        return used
    person, directory = _find_person(update, group), group.directory
    # A voice receiver ignores an update, and a pager would open an incident for it.
    unsuitable = {*directory.voice_receivers, *directory.tracking}
    matching = list(match_channels(person, update.group_state, group, at=group.now, without=unsuitable))
    return matching[:1] or [name for name in _list_defaults(person, group) if name not in unsuitable]


def list_quiet_channels(contact_id: str, group: Group) -> list[str]:
    """Return those of a person's channels and addresses that do not ring a phone, such as their mailbox."""
    directory = group.directory
    if (person := directory.contacts.get(contact_id)) is None:
        return []
    addresses = (*(channel.to for channel in person.channels), *person.to)
    names = (directory.destination_name(address, person) for address in addresses)
    return [name for name in names if name is not None and directory.is_quiet(name)]


def has_channels(contact_id: str, state: int, group: Group) -> bool:
    person = group.directory.contacts[contact_id]
    return bool(_list_defaults(person, group) or match_channels(person, state, group, at=group.now))


def match_channels(
    person: Contact, state: int, group: Group, *, at: float, without: Collection[str] = ()
) -> dict[str, float]:
    """Return the delay of each of a person's channels that applies, the earliest first."""
    delays: dict[str, float] = {}
    for channel in sorted(person.channels, key=lambda channel: channel.delay):
        name = group.directory.destination_name(channel.to, person)
        if name is not None and channel.to not in without and channel.matches(state, at, person.timezone):
            delays.setdefault(name, channel.delay)
    return delays


def _list_delays(page: LogEntry, group: Group) -> dict[str, float]:
    person = _find_person(page, group)
    without = group.directory.voice_receivers if page.kind == "past" else ()
    matching = match_channels(person, page.group_state, group, at=page.at, without=without)
    return matching or dict.fromkeys(_list_defaults(person, group), 0.0)


def _find_person(entry: LogEntry, group: Group) -> Contact:
    return group.directory.contacts.get(entry.contact) or Contact(id=entry.contact, to=[])


def _list_defaults(person: Contact, group: Group) -> list[str]:
    names = (group.directory.destination_name(text, person) for text in person.to)
    return list(dict.fromkeys(filter(None, names)))


def _find_failure_time(copy: LogEntry) -> float:
    return {"delivered": inf, "failed": copy.at, "pending": copy.at + CHANNEL_TIMEOUT}[copy.result]
