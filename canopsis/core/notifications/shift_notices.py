"""Decides which shift reminders and handover announcements are due.

Each decision compares the rotas with a stored record of what the recipients already know. The key of a notice depends
only on that record and on the shifts, so repeating a decision after a crash produces the same notice.
"""

from collections.abc import Mapping, Sequence
from datetime import tzinfo
from itertools import groupby
from math import inf
from typing import NamedTuple

import msgspec

from canopsis.core.notifications.messages.wording import format_time
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.recipients.receiver import CHAT_NOTIFIERS, Receiver, find_receiver
from canopsis.core.on_call import shifts
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import zone_of

OUTBOX_PREFIX = "shifts:"

QUIET_NOTIFIERS = ("mail", *sorted(CHAT_NOTIFIERS), "ntfy", "pushover", "log")
"""The notifiers that carry shift notices. The others ring a phone, open an incident or feed a program."""

SMS, PUSH = "sms", "push"
"""Also carries the notice of a changed shift, for a person who has no quiet address."""

_MAX_RECORD_AGE = 86_400


class PrimaryShift(msgspec.Struct, frozen=True, order=True):
    """A period in which one contact is first on call. ``stop`` is infinite if it lies beyond the range searched."""

    start: float
    stop: float
    rota: str
    contact: str


class SentReminders(msgspec.Struct, frozen=True):
    """The record that a contact has had the reminders that were due until ``at``."""

    at: float


class KnownPrimary(msgspec.Struct, frozen=True):
    """The record of who was last announced as first on call in a rota. ``contact`` is empty in a gap."""

    at: float
    contact: str


class ShiftNotice(NamedTuple):
    """A message about shifts. ``key`` is unique among the notices of one contact or rota."""

    key: str
    subject: str
    text: str


def list_primary_shifts(rota: Rota, since: float, until: float) -> list[PrimaryShift]:
    primary = []
    for first, group in groupby(shifts.between(rota, since, until), lambda shift: shift.contacts[:1]):
        parts = list(group)
        if first:
            stop = parts[-1].stop if parts[-1].stop < until else inf
            primary.append(PrimaryShift(start=parts[0].start, stop=stop, rota=rota.id, contact=first[0]))
    return primary


def announce_handover(
    rota: Rota, known: KnownPrimary | None, *, coming: Sequence[PrimaryShift], names: Mapping[str, str], now: float
) -> tuple[KnownPrimary, list[ShiftNotice]]:
    """Return the rota's new record, and an announcement if somebody else is first on call now."""
    shift = next(shifts.between(rota, now, now + 1))
    first = next(iter(shift.contacts), "")
    if known is None:
        return KnownPrimary(now, first), []
    if shift.reason == "off-hours" or first == known.contact:
        return known, []

    lines = [f"Before: {names.get(known.contact, known.contact)}"] if known.contact else []
    lines += [f"Second on call: {names.get(contact, contact)}" for contact in shift.contacts[1:2]]
    if successor := next((shift for shift in coming if shift.contact != first), None):
        start = format_time(successor.start, zone_of(rota.timezone))
        lines.append(f"Next: {names.get(successor.contact, successor.contact)}, from {start}")
    subject = f"{names.get(first, first) or 'Nobody'} is now on call for {rota.name or rota.id}"
    return KnownPrimary(now, first), [ShiftNotice(f"handover {known.at} {first}", subject, "\n".join(lines))]


def remind_contact(
    person: Contact,
    sent: SentReminders | None,
    *,
    coming: Sequence[PrimaryShift],
    rotas: Mapping[str, Rota],
    now: float,
) -> tuple[SentReminders, list[ShiftNotice]]:
    """Return the contact's new record, and the reminders that are due. ``coming`` has the contact's sorted shifts."""
    if sent is None:
        return SentReminders(now), []

    leads, notices = person.reminder_leads(), []
    for shift in coming:
        due = [lead for lead in leads if sent.at < shift.start - lead <= now]
        if due and shift.start > now:
            rota = rotas[shift.rota]
            rota_name, zone = rota.name or rota.id, zone_of(person.timezone or rota.timezone)
            # After an outage, several reminders of one shift may be due. One is enough.
            key = f"reminder {shift.rota} {shift.start:.0f} {min(due):.0f}"
            start = format_time(shift.start, zone)
            subject = f"Reminder: {person.name or person.id} is on call for {rota_name} from {start}"
            period = describe_period(Period(shift.start, shift.stop), zone, now)
            notices.append(ShiftNotice(key, subject, f"Shift: {rota_name}, {period}"))

    is_outdated = not 0 <= now - sent.at < _MAX_RECORD_AGE
    return (SentReminders(now) if notices or is_outdated else sent), notices


def describe_period(period: Period, zone: tzinfo, now: float) -> str:
    start = format_time(period.start, zone) if period.start > now else "now"
    stop = format_time(period.stop, zone) if period.stop < inf else "further notice"
    return f"from {start} until {stop}"


def find_destinations(
    addresses: Sequence[str],
    directory: Directory,
    receivers: Mapping[str, Receiver],
    *,
    now: float,
    notifiers: Sequence[str] = QUIET_NOTIFIERS,
) -> dict[str, str]:
    """Resolve addresses to the destinations that use one of these notifiers, each with the kind of its notifier."""
    destinations = {}
    for name in directory.audience(addresses, (), now).destinations:
        receiver = find_receiver(name, receivers, directory.contacts)
        if receiver is not None and receiver.notifier in notifiers:
            destinations[name] = receiver.notifier
    return destinations
