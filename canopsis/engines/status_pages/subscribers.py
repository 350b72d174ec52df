"""Mails the subscribers of status pages.

This mail shares no queue, thread or rate limit with notifications. It uses one connection at a time, and pauses while a
notification is being mailed.
"""

import logging
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from email.message import EmailMessage
from math import inf
from typing import Protocol

import msgspec

from canopsis.core.status_pages.announcements import RECENT, announce_change, announce_update, compare_work
from canopsis.core.status_pages.planned_work import next_work
from canopsis.core.status_pages.status_page import KIND, StatusPage
from canopsis.core.status_pages.subscribers import CONFIRMATION, Subscriber
from canopsis.engines.status_pages.subscriber_mails import MailWriter
from canopsis.errors import DeliveryError, InputError, SendingLimitError, StoreError, UnknownMailboxError, bounded
from canopsis.notifiers import mail
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import rules, status_pages
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.mongo.operations import Document
from canopsis.store.status_pages import announcements, planned_work, subscribers

POLL_SECONDS = 10.0
"""How often to look for changes of planned work, and for a first page with subscriptions."""

CLAIM_SECONDS = 120.0
"""After a crash, the mail that was being sent is due again after this long."""

TURN_SECONDS = 3.0
"""The thread starts mails for at most this long at a time, so that shutdown is not delayed."""

MIN_PAUSE, MAX_PAUSE = 30.0, 600.0

OLD_MAIL_PAUSE = 3600.0
"""Seconds between the attempts for a mail that has waited for a day, so that it leaves the rate to newer ones."""

SHARED_MAILS_PER_DAY = 5000
"""Half of what a mailbox at Microsoft 365 may send. The other half is left to pages."""

QUOTA_PAUSE = 3600.0
"""After an account has reached its quota, pages get whatever frees up in this many seconds."""

_LOG = logging.getLogger(__name__)


class SiteSnapshot(Protocol):
    """What this mail needs from the engine that runs it."""

    @property
    def ctx(self) -> Context: ...

    @property
    def began(self) -> float: ...

    @property
    def now(self) -> float: ...

    @property
    def site_url(self) -> str: ...

    def sends_pages_through(self, server: str) -> bool: ...


@dataclass(slots=True)
class _Pacer:
    """Keeps mails ``interval`` seconds apart on average."""

    interval: float = 0.0
    next_mail: float = -inf
    quota_reached: float = -inf

    def allows_mail(self, now: float) -> bool:
        # A longer wait than one interval means that the clock was set back.
        self.next_mail = min(self.next_mail, now + self.interval)
        return now >= self.next_mail and not 0 <= now - self.quota_reached < QUOTA_PAUSE

    def count_mail(self, now: float) -> None:
        # The time between two turns counts towards the rate, but a long idle time allows no burst.
        self.next_mail = max(self.next_mail, now - TURN_SECONDS) + self.interval


@dataclass(slots=True)
class _PageProgress:
    """When a page may send its next mail, and when its planned work was last compared."""

    pacer: _Pacer = field(default_factory=_Pacer)
    work_compared: float = -inf


class SubscriberMailer:
    """Starts a short turn for each page with subscriptions, in one background thread."""

    def __init__(self, failed_items: FailedItems, is_paging: Callable[[], bool]) -> None:
        self._failed_items = failed_items
        self._is_paging = is_paging
        self._pages = LiveDeclared([KIND])
        self._progress: dict[str, _PageProgress] = {}
        self._server_pacers: dict[str, _Pacer] = {}
        self._last_started = -inf
        self._thread: threading.Thread | None = None
        self._is_closed = False

    @property
    def is_idle(self) -> bool:
        return self._thread is None or not self._thread.is_alive()

    def start(self, snapshot: SiteSnapshot) -> None:
        """Start the turns, unless the previous ones are still running. Raises StoreError."""
        is_unused = not self._progress and 0 <= snapshot.began - self._last_started < POLL_SECONDS
        if is_unused or not self.is_idle:
            return
        self._last_started = snapshot.began
        pages = [page for page in self._pages.current(snapshot.ctx)[KIND.name].values() if page.subscriptions]
        self._progress = {page.id: self._progress.get(page.id, _PageProgress()) for page in pages}
        for page in sorted(pages, key=lambda page: page.mails_per_minute):
            # The pages of one mail server share the highest of their rates.
            server_pacer = self._server_pacers.setdefault(page.mail_server, _Pacer())
            server_pacer.interval = self._progress[page.id].pacer.interval = 60 / page.mails_per_minute
        # The page that has waited longest goes first.
        pages.sort(key=lambda page: self._progress[page.id].pacer.next_mail)
        if pages:
            self._thread = threading.Thread(target=self._run, args=(pages, snapshot), name="subscribers", daemon=True)
            self._thread.start()

    def close(self) -> None:
        self._is_closed = True
        if self._thread is not None:
            self._thread.join(TURN_SECONDS)

    def _run(self, pages: Sequence[StatusPage], snapshot: SiteSnapshot) -> None:
        attempt = self._failed_items.attempt
        try:
            for page in pages:
                turn = _PageTurn(
                    page, self._progress[page.id], snapshot, server_pacer=self._server_pacers[page.mail_server]
                )
                attempt(f"updates of status page {page.id}", turn.queue_updates)
                attempt(f"planned work of status page {page.id}", turn.queue_planned_work)
                end = time.monotonic() + TURN_SECONDS / len(pages)
                while time.monotonic() < end and not self._is_closed and not self._is_paging():
                    claimed = turn.claim_subscriber()
                    if claimed is None:
                        break
                    attempt(f"subscriber {claimed['_id']} of status page {page.id}", turn.send_next_mail, claimed)
        except StoreError as error:
            _LOG.warning("mail to subscribers is paused: %s", error)


class _PageTurn:
    """Queues and sends the mail of one status page. Its methods raise StoreError."""

    def __init__(
        self, page: StatusPage, progress: _PageProgress, snapshot: SiteSnapshot, *, server_pacer: _Pacer
    ) -> None:
        self._page = page
        self._progress = progress
        self._snapshot = snapshot
        self._ask = snapshot.ctx.ask
        self._site_url = page.public_url.rstrip("/") or snapshot.site_url
        self._server_pacer = server_pacer

    def queue_updates(self) -> None:
        for update in self._ask(status_pages.unannounced_updates, self._page.id, self._snapshot.now - RECENT):
            self._ask(announcements.enqueue, announce_update(update, self._ask(status_pages.updates, self._page.id)))
            self._ask(status_pages.mark_announced, update.id)

    def queue_planned_work(self) -> None:
        page, now = self._page, self._snapshot.now
        if 0 <= now - self._progress.work_compared < POLL_SECONDS:
            return
        stored = self._ask(announcements.read_work, page.id)
        # Removing a service from the page does not cancel its work.
        announced = [update for update in stored if page.names_of(update.services)]
        windows = self._ask(planned_work.windows_naming, page.service_ids, now)
        changes, known = compare_work(announced, next_work(page, windows, now), now)
        for change in changes:
            self._ask(announcements.enqueue, announce_change(change, page.id, now))
        if known != stored:
            self._ask(announcements.save_work, page.id, known)
        self._progress.work_compared = now

    def claim_subscriber(self) -> Document | None:
        """Return the next subscriber with due mail, or None if there is none or the rate limit is reached."""
        now = self._snapshot.now
        if not (self._progress.pacer.allows_mail(now) and self._server_pacer.allows_mail(now)):
            return None
        return self._ask(subscribers.claim_due, self._page.id, now, now + CLAIM_SECONDS)

    def send_next_mail(self, claimed: Document) -> None:
        subscriber, now = msgspec.convert(claimed, Subscriber), self._snapshot.now
        written = self._write_mail(subscriber)
        if written is None:
            self._ask(subscribers.finish_mail, subscriber, now, subscriber.error)
            return
        message, queued_at = written
        self._progress.pacer.count_mail(now)
        self._server_pacer.count_mail(now)
        try:
            self._check_daily_limit()
            self._deliver(message, subscriber.address)
        except DeliveryError as error:
            reason = bounded(str(error))
            if reason != subscriber.error:
                _LOG.warning("a mail of the status page %s failed: %s", self._page.id, reason)
            if isinstance(error, SendingLimitError):
                self._server_pacer.quota_reached = now
            if isinstance(error, UnknownMailboxError):
                self._ask(subscribers.mark_bounced, subscriber, reason)
            elif error.again:
                # Waiting as long as the mail is old doubles the pause with each attempt.
                age = now - queued_at
                pause = OLD_MAIL_PAUSE if age > RECENT else min(max(age, MIN_PAUSE), MAX_PAUSE)
                self._ask(subscribers.postpone_mail, subscriber, now + pause, reason)
            else:
                self._ask(subscribers.finish_mail, subscriber, now, reason)
        else:
            self._ask(subscribers.finish_mail, subscriber, now, "")
            self._ask(subscribers.record_sent_mail, self._page.mail_server, now)

    def _check_daily_limit(self) -> None:
        """Raise DeliveryError if subscribers have used up their share of the mail server's quota."""
        server = self._page.mail_server
        sends_pages = self._snapshot.sends_pages_through(server)
        limit = self._page.mails_per_day or (SHARED_MAILS_PER_DAY if sends_pages else 0)
        if limit and self._ask(subscribers.count_sent_mails, server, self._snapshot.now) >= limit:
            reason = f"The limit of {limit} mails a day is reached. Raise mails_per_day, or use another mail_server."
            raise DeliveryError(reason, again=True)

    def _write_mail(self, subscriber: Subscriber) -> tuple[EmailMessage, float] | None:
        """Return a subscriber's first queued mail and when it was queued, or None if it must not be sent any more."""
        page, now = self._page, self._snapshot.now
        link_key = self._ask(status_pages.link_key, page.id) if page.access == "link" else ""
        if subscriber.queue[0] == CONFIRMATION:
            sign_up = subscriber.valid_sign_up(page, link_key, now)
            if sign_up is None:
                return None
            writer = MailWriter(page, subscriber, language=sign_up.language, site_url=self._site_url)
            return writer.write_confirmation(sign_up), sign_up.at

        announcement = self._ask(announcements.get, subscriber.queue[0], now)
        if announcement is None or not subscriber.receives_updates(page, link_key):
            return None
        if now - announcement.created >= RECENT:
            later = (self._ask(announcements.get, announcement_id, now) for announcement_id in subscriber.queue[1:])
            if announcement.is_overtaken(filter(None, later), now):
                return None
        writer = MailWriter(page, subscriber, language=subscriber.language, site_url=self._site_url)
        return writer.write_announcement(announcement, link_key), announcement.created

    def _deliver(self, message: EmailMessage, address: str) -> None:
        """Raises DeliveryError. If a setting is missing, the mail is retried until somebody adds it."""
        if not self._site_url:
            raise DeliveryError("Links in mails need an address. Set public_url on the status page.", again=True)
        settings = mail.MailSettings(to=[address], server=self._page.mail_server)
        try:
            settings = settings.completed(lambda kind, name: self._ask(rules.get_all, kind, [name]).get(name))
        except InputError:
            reason = (
                f"There is no mail server with the id {self._page.mail_server}. "
                "Add it under On call > Configure > Mail servers."
            )
            raise DeliveryError(reason, again=True) from None
        message["From"] = settings.sender
        mail.send_email(message, settings)
