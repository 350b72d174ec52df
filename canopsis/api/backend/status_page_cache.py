"""Builds and caches the content of status pages. It omits internal details, such as hosts and maintenance reasons."""

import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property

from canopsis.api.backend.cache import LookupCache
from canopsis.api.backend.interfaces import Backend
from canopsis.api.compression import StaticFile
from canopsis.core import budget
from canopsis.core.business_services.health import NOT_EVALUATED
from canopsis.core.business_services.history import MAX_EVALUATION_GAP
from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.content import (
    PublicIncident,
    ServiceGroup,
    ServiceRow,
    build_row,
    group_rows,
    overall_condition,
    recent_incidents,
)
from canopsis.core.status_pages.days import Day, condition_of, day_spans, summarise
from canopsis.core.status_pages.planned_work import PlannedWork, upcoming_work
from canopsis.core.status_pages.status_page import StatusPage
from canopsis.errors import CanopsisError, RequestError
from canopsis.store import status_pages
from canopsis.store.business_services import history, states
from canopsis.store.maintenance.windows import windows_version
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.status_pages import planned_work

PAGE_SECONDS, DAYS_SECONDS = 5, 60
"""Seconds for which a process caches a page, and the daily bars of a business service."""

MAX_AGE = 30
"""Seconds after which a copy is shown only if no newer one can be loaded, and then says that it is old."""


@dataclass(frozen=True)
class PageContent:
    """The data that a status page shows at the Unix time ``at``.

    Attributes:
        known_until: The time up to which the states of the business services are known.
        rendered: A cache of the HTML pages and feeds rendered from this data, by path and language.
    """

    page: StatusPage
    link_key: str
    at: float
    known_until: float
    rows: list[ServiceRow]
    maintenance: list[PlannedWork]
    incidents: list[PublicIncident]
    rendered: dict[str, StaticFile] = field(default_factory=dict)
    is_outdated: bool = False

    @property
    def condition(self) -> str:
        return overall_condition(self.rows, self.incidents)

    @property
    def groups(self) -> list[ServiceGroup]:
        return group_rows(self.rows)

    @cached_property
    def outdated(self) -> PageContent:
        return replace(self, is_outdated=True, rendered={})

    @cached_property
    def without_measurements(self) -> PageContent:
        """The content to show once its measured states are too old to be trusted."""
        return replace(self, rows=[replace(row, measured="no_data") for row in self.rows], rendered={})


class StatusPageCache:
    """The contents of the status pages that this process serves."""

    def __init__(self, backend: Backend) -> None:
        self._now: Callable[[], float] = backend.now
        self._pages = LookupCache(lambda page_id: backend.database.ask(self._load, page_id), backend.now)
        self._days = LookupCache(lambda key: backend.database.ask(self._load_days, *key.split(" ")), backend.now)
        self._days_lock = threading.Lock()
        self._first_loads: dict[str, Future[PageContent | None]] = {}
        self._member_windows: dict[str, tuple[object, list[Document]]] = {}
        """By page: what the windows on its members were computed from, and those windows."""

    def get(self, page_id: str, slot: AbstractContextManager[None]) -> PageContent | None:
        """Return the content of a page, or None if it is off or does not exist. Raises RequestError, StoreError.

        Only a reader who has to load the page takes the request ``slot``, so that a crowd does not lock out operators.
        """
        is_cached = self._pages.has_value(page_id)
        with budget.unlimited():
            content = self._pages.get(page_id, PAGE_SECONDS) if is_cached else self._load_once(page_id, slot)
            if is_cached and content is not None and self._now() - content.at > MAX_AGE:
                # An incident may have been published since, so the reader waits.
                with suppress(RequestError):
                    content = self._load_once(page_id, slot)
        if content is not None and self._now() - content.at > MAX_AGE:
            content = content.outdated
        # While the database is unavailable, the cache returns its last copy.
        if content is not None and self._now() - content.known_until > MAX_EVALUATION_GAP:
            return content.without_measurements
        return content

    def _load_once(self, page_id: str, slot: AbstractContextManager[None]) -> PageContent | None:
        """Let the first reader load a page, and share the result or the error with those who arrive meanwhile."""
        own: Future[PageContent | None] = Future()
        shared = self._first_loads.setdefault(page_id, own)
        if shared is own:
            try:
                with slot:
                    own.set_result(self._pages.get(page_id, 0))
            except CanopsisError as error:
                own.set_exception(error)
            finally:
                # After an unexpected error, the other readers must not wait for ever.
                own.cancel()
                del self._first_loads[page_id]
        return shared.result()

    def _load(self, db: Store, page_id: str) -> PageContent | None:
        page, now = status_pages.get_page(db, page_id), self._now()
        if page is None or page.access == "off":
            return None
        known_until = states.known_until(db)
        current = states.current(db, page.service_ids, now) if known_until else {}
        incidents, spans = recent_incidents(status_pages.updates(db, page_id), now), day_spans(page.timezone, now)
        rows = []
        for service in page.services:
            health = current[service.business_service].health if service.business_service in current else NOT_EVALUATED
            # Pages can share a business service. Only one of them reads its 90 days of history.
            with self._days_lock:
                days = self._days.get(f"{service.business_service} {page.timezone}", DAYS_SECONDS) or []
            measured = condition_of(health.status)
            rows.append(build_row(service, measured=measured, days=days, spans=spans, incidents=incidents))
        windows = [*planned_work.windows_naming(db, page.service_ids, now), *self._windows_on_members(db, page, now)]
        # A window that is in both lists has all its business services in the second.
        windows_by_id = {window["id"]: window for window in windows}
        return PageContent(
            page=page,
            link_key=status_pages.link_key(db, page_id),
            at=now,
            known_until=known_until or now,
            rows=rows,
            maintenance=upcoming_work(page, windows_by_id.values(), now),
            incidents=incidents,
        )

    def _windows_on_members(self, db: Store, page: StatusPage, now: float) -> list[Document]:
        """Finding them may read every entity, so it is repeated only after an edit, and once a minute."""
        inputs = windows_version(db), page.service_ids, now // DAYS_SECONDS
        cached_inputs, windows = self._member_windows.get(page.id, (None, []))
        if inputs != cached_inputs:
            windows = planned_work.windows_on_members(db, page.service_ids, now)
            self._member_windows[page.id] = inputs, windows
        return windows

    def _load_days(self, db: Store, service_id: str, timezone: str) -> list[Day]:
        now = self._now()
        spans = day_spans(timezone, now)
        past = history.load(db, service_id, Period(min(spans.values()).start, now), now)
        return [summarise(past, day, span) for day, span in spans.items()]
