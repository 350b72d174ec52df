"""Totals events, pages and on-call time for reports, before the events and pages expire."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from math import inf
from statistics import mode
from typing import Any, Literal

from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shift_record import RotaVersion
from canopsis.core.reports.report_settings import ReportSettings
from canopsis.core.reports.subjects import keys_of
from canopsis.core.reports.sums import Sums, SumsBySubject, increment
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import local, zone_of

SAME_INTERRUPTION = 60
"""A page that follows the previous one within this many seconds does not interrupt again."""

TimeOfDay = Literal["business_hours", "off_hours", "night"]

_MORNING, _EVENING, _BEDTIME = 8, 18, 22
_SATURDAY = 5
_UTC = "UTC"


@dataclass(frozen=True, slots=True)
class Page:
    """A delivered notification that asked its recipient to act on an alarm.

    Attributes:
        destination: The id of a receiver, or a mail address. Empty if the rule has its own delivery settings instead.
        contact: The contact that the notification rule addressed, if any.
        alerts: The alarms that it is about. Only a digest has several.
    """

    sent: float
    destination: str
    contact: str
    alerts: Sequence[Mapping[str, Any]]
    rule: str = ""


def time_of_day(moment: datetime) -> TimeOfDay:
    if not _MORNING <= moment.hour < _BEDTIME:
        return "night"
    return "business_hours" if moment.hour < _EVENING and moment.weekday() < _SATURDAY else "off_hours"


def sum_pages(
    pages: Iterable[Page],
    since: float,
    *,
    contacts: Mapping[str, Contact],
    receivers: Mapping[str, Receiver],
    settings: ReportSettings,
    rotas: Sequence[Rota] = (),
) -> SumsBySubject:
    """Count the pages sent from ``since`` on, overall and per team, site and business service.

    It also counts how often each person was interrupted, where pages in quick succession are one interruption. Pages
    before ``since`` are not counted; they only show whether an interruption had already begun.
    """
    by_subject: SumsBySubject = defaultdict(Sums)
    owners = find_owners(contacts)
    last_rung: dict[tuple[str, str], float] = {}
    for page in sorted(pages, key=lambda page: page.sent):
        contact = page.contact or owners.get(page.destination, "")
        receiver = receivers.get(page.destination)
        is_mail = "@" in page.destination or (receiver is not None and receiver.notifier == "mail")
        for key, alarms in _alarms_by_subject(page, settings.site_info).items():
            interrupts = not is_mail and page.sent - last_rung.get((key, contact), -inf) > SAME_INTERRUPTION
            if not is_mail:
                last_rung[key, contact] = page.sent
            if page.sent < since:
                continue
            sums = by_subject[key]
            increment(sums.counts, "pages")
            for entity_id in {alarm["entity_id"] for alarm in alarms}:
                increment(sums.pages_by_check, entity_id)
            for name in {name for alarm in alarms for name in alarm.get("alert_names", ())}:
                increment(sums.pages_by_name, name)
            if contact:
                increment(sums.person(contact).counts, "pages")
            if contact and interrupts:
                own_zone = contacts[contact].timezone if contact in contacts else ""
                zone = own_zone or _likely_zone(contact, settings, rotas)
                _add_interruption(sums, contact, local(page.sent, zone_of(zone)))
    return by_subject


def _likely_zone(contact: str, settings: ReportSettings, rotas: Sequence[Rota]) -> str:
    """Return the time zone of a person who has none. UTC is the default of reports and rotas, so it says nothing."""
    if settings.timezone != _UTC:
        return settings.timezone
    with_zone = [rota for rota in rotas if rota.timezone != _UTC]
    own = [rota for rota in with_zone if any(contact in layer.members for layer in rota.list_layers())]
    return mode(sorted(rota.timezone for rota in own or with_zone)) if with_zone else _UTC


def find_owners(contacts: Mapping[str, Contact]) -> dict[str, str]:
    """Map notification addresses to the contact that owns them. Addresses that contacts share are left out."""
    owners: dict[str, str] = {}
    for contact in contacts.values():
        for address in set(contact.to):
            owners[address] = "" if address in owners else contact.id
    return owners


def _alarms_by_subject(page: Page, site_info: str) -> dict[str, list[Mapping[str, Any]]]:
    by_subject = defaultdict(list)
    for alert in page.alerts:
        for key in keys_of(alert, site_info):
            by_subject[key].append(alert)
    return by_subject


def _add_interruption(sums: Sums, contact: str, moment: datetime) -> None:
    person, kind = sums.person(contact), time_of_day(moment)
    increment(person.counts, kind)
    if kind == "night":
        person.nights.add((moment - timedelta(hours=_MORNING)).date().isoformat())


def sum_on_call(versions: Iterable[RotaVersion], span: Period) -> Sums:
    """Sum the seconds in which each contact was primary on call. Time in several rotas at once counts once."""
    own_shifts = defaultdict(list)
    for version in versions:
        for shift in version.list_served_shifts(span.start, span.stop):
            if shift.contacts:
                own_shifts[shift.contacts[0]].append((round(shift.start), round(shift.stop)))
    sums = Sums()
    for contact, periods in own_shifts.items():
        counted_until = 0
        for start, stop in sorted(periods):
            increment(sums.person(contact).counts, "on_call", max(0, stop - max(start, counted_until)))
            counted_until = max(counted_until, stop)
    return sums


def sum_events(
    counts: Mapping[tuple[str, str], int], entities: Mapping[str, Mapping[str, Any]], site_info: str
) -> SumsBySubject:
    """Total the event counts of entities, overall and per team, site and business service.

    ``counts`` is keyed by the entity id and the team that the events name, which can be empty. ``entities`` has the
    current fields by entity id. ``site_info`` is the name of the custom attribute that holds an entity's site.
    """
    by_subject: SumsBySubject = defaultdict(Sums)
    for (entity_id, alert_team), count in counts.items():
        for key in keys_of({**entities.get(entity_id, {}), "alert_teams": [alert_team]}, site_info):
            increment(by_subject[key].counts, "events", count)
    return by_subject
