"""Builds and caches the content of status pages. It omits internal details, such as hosts and maintenance reasons."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import islice
from typing import get_args

from canopsis.api.backend.cache import LookupCache
from canopsis.api.backend.interfaces import Backend
from canopsis.api.compression import StaticFile
from canopsis.core import budget
from canopsis.core.availability import Totals, as_percent
from canopsis.core.business_services.health import NOT_EVALUATED
from canopsis.core.maintenance import periods
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.days import DAYS, Condition, Day, condition_of, day_spans, summarise
from canopsis.core.status_pages.status_page import KIND, IncidentUpdate, StatusPage
from canopsis.store import rules, status_pages
from canopsis.store.business_services import history, states
from canopsis.store.maintenance import windows
from canopsis.store.mongo.client import Store

PAGE_SECONDS, DAYS_SECONDS = 5, 60
"""Seconds for which a process caches a page, and the daily bars of a business service."""

MAINTENANCE_AHEAD = 14 * 86_400
MAX_MAINTENANCE = 20


@dataclass(frozen=True, slots=True)
class ServiceRow:
    name: str
    condition: Condition
    days: list[Day]

    @property
    def availability(self) -> float | None:
        return as_percent(sum((each.totals for each in self.days), Totals()).availability)


@dataclass(frozen=True, slots=True)
class PlannedMaintenance:
    period: Period
    names: list[str]


@dataclass(frozen=True, slots=True)
class PageContent:
    """The data that a status page shows at the Unix time ``at``.

    Attributes:
        incidents: The updates of each incident, the newest first. Open incidents come first.
        rendered: A cache of the HTML pages and feeds rendered from this data, by format and language.
    """

    page: StatusPage
    link_key: str
    at: float
    rows: list[ServiceRow]
    maintenance: list[PlannedMaintenance]
    incidents: list[list[IncidentUpdate]]
    rendered: dict[str, StaticFile] = field(default_factory=dict)

    @property
    def condition(self) -> Condition:
        """The overall status of the page: that of its least healthy business service."""
        return min((each.condition for each in self.rows), key=get_args(Condition).index)


class StatusPageCache:
    """The contents of the status pages that this process serves."""

    def __init__(self, backend: Backend) -> None:
        self._now: Callable[[], float] = backend.now
        self._pages = LookupCache(lambda page_id: backend.database.ask(self._load, page_id), backend.now)
        self._days = LookupCache(lambda key: backend.database.ask(self._load_days, *key.split(" ")), backend.now)
        self._days_lock = threading.Lock()

    def has_copy(self, page_id: str) -> bool:
        return self._pages.has_value(page_id)

    def get(self, page_id: str) -> PageContent | None:
        """Return the content of a page, or None if it is off or does not exist. Raises StoreError."""
        with budget.unlimited():
            return self._pages.get(page_id, PAGE_SECONDS)

    def _load(self, db: Store, page_id: str) -> PageContent | None:
        stored, now = rules.get(db, KIND.name, page_id), self._now()
        if stored is None or "unusable" in stored or stored.get("access", "off") == "off":
            return None
        page = parse(StatusPage, rules.without_metadata(stored))
        current = states.current(db, [each.business_service for each in page.services], now)
        rows = []
        for each in page.services:
            health = current[each.business_service].health if each.business_service in current else NOT_EVALUATED
            # After a restart, many readers arrive at once. Only the first reads 90 days of history.
            with self._days_lock:
                days = self._days.get(f"{each.business_service} {page.timezone}", DAYS_SECONDS) or []
            rows.append(ServiceRow(each.name, condition_of(health.status), days))
        return PageContent(
            page=page,
            link_key=status_pages.link_key(db, page_id),
            at=now,
            rows=rows,
            maintenance=_planned_maintenance(db, page, now),
            incidents=_incidents(status_pages.updates(db, page_id), now),
        )

    def _load_days(self, db: Store, service_id: str, timezone: str) -> list[Day]:
        now = self._now()
        spans = day_spans(timezone, now)
        past = history.load(db, service_id, Period(min(spans.values()).start, now), now)
        return [summarise(past, day, span) for day, span in spans.items()]


def _planned_maintenance(db: Store, page: StatusPage, now: float) -> list[PlannedMaintenance]:
    until = now + MAINTENANCE_AHEAD
    found = windows.planned_for(db, [each.business_service for each in page.services], now, until)
    return [
        PlannedMaintenance(period, [x.name for x in page.services if x.business_service in window["business_services"]])
        for period, window in islice(periods.between(found, now, until), MAX_MAINTENANCE)
    ]


def _incidents(updates: list[IncidentUpdate], now: float) -> list[list[IncidentUpdate]]:
    by_incident: dict[str, list[IncidentUpdate]] = {}
    for each in updates:
        by_incident.setdefault(each.incident, []).append(each)
    shown = (x for x in by_incident.values() if x[0].phase != "resolved" or x[0].created > now - DAYS * 86_400)
    return sorted(shown, key=lambda each: each[0].phase == "resolved")
