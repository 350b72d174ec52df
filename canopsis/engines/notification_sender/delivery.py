"""Delivers the messages of one outbox lane (a receiver's queue) in order, within the receiver's rate limit."""

import logging
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from math import inf
from typing import Any

from msgspec import structs

from canopsis.core import slack
from canopsis.core.notifications.messages.context import index_person_names, with_names
from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.recipients import mail_server
from canopsis.core.notifications.recipients.receiver import DEFAULT_PER_MINUTE, Receiver, find_receiver
from canopsis.core.notifications.recipients.zones import find_zone
from canopsis.core.notifications.rule import DEFAULT_RULE, CompiledRule, find_shared_body
from canopsis.core.notifications.write_back import WINDOW
from canopsis.core.on_call import rota
from canopsis.core.on_call.addresses import account_contact_id
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.team import Team
from canopsis.engines.notification_sender import reports, shift_notices, tickets
from canopsis.engines.notification_sender.digests import Digests, message_of
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.engines.notification_sender.message_kinds import REPORT, SHIFT_NOTICE, find_kind
from canopsis.engines.notification_sender.optional_parts import OptionalParts
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.engines.notification_sender.outbox import CLAIM_SECONDS, BatchedOutbox, TurnProgress, TurnRequest
from canopsis.engines.notification_sender.recent_changes import ChangeLookup
from canopsis.engines.notification_sender.resolving_alarms import ResolvingAlarms
from canopsis.errors import CanopsisError, DeliveryError, InputError, StoreError, bounded
from canopsis.notifiers.notifier import Notifier, Settings, notifier_of
from canopsis.notifiers.webhook import WebhookSettings
from canopsis.outbound.timers import call_later
from canopsis.runtime.contract import Context
from canopsis.store import notifications, rules
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import ClaimedNotification, Delivery, Lane, lanes
from canopsis.store.notifications.digests import DigestCandidate
from canopsis.store.notifications.lanes import LaneLock
lazy from canopsis.engines.notification_sender.push import PushSender
lazy from canopsis.engines.notification_sender.slack.sender import SlackSender

RENEW_SECONDS = 3.0

TURN_SECONDS = 3.0
"""A thread starts deliveries for one receiver for at most this many seconds, so that shutdown is not delayed."""

FIRST_PAUSE, MAX_PAUSE = 5.0, 600.0
"""Seconds before the first retry, and the maximum. The delay doubles with each attempt."""

MAX_BACKOFF = 60.0
"""The maximum backoff in seconds for an unavailable receiver. None of its messages are attempted meanwhile."""

MAX_PARTIAL_PAUSE = 30.0
"""The longest retry delay, in seconds, for a message that has reached only some recipients of a list.

Its retries stop when another message to that list has waited this long for its first attempt.
"""

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True)
class SenderSnapshot:
    """A snapshot of the time, rules and receivers, which the periodic task passes to the delivery threads."""

    ctx: Context
    began: float
    options: SenderOptions
    rules: Mapping[str, CompiledRule]
    receivers: Mapping[str, Receiver]
    contacts: Mapping[str, Contact]
    teams: Mapping[str, Team]
    declared: Mapping[str, Mapping[str, Any]]
    links: LinkBuilder
    outbox: BatchedOutbox
    resolving: ResolvingAlarms
    changes: ChangeLookup
    _made: float = field(default_factory=time.monotonic)

    @property
    def age(self) -> float:
        return time.monotonic() - self._made

    @property
    def now(self) -> float:
        """The current Unix time, computed from the snapshot's time and age."""
        return self.began + self.age

    @property
    def site_url(self) -> str:
        return self.links.site_url

    def sends_pages_through(self, server: str) -> bool:
        """Whether notifications may use the mail server with this id."""
        receivers = [*self.receivers.values(), *(rule.private_receiver for rule in self.rules.values())]
        named_servers = [receiver.settings.get("server") for receiver in receivers if receiver]
        return server == mail_server.DEFAULT or server in named_servers

    @cached_property
    def person_names(self) -> dict[str, str]:
        return index_person_names(self.contacts.values())

    @cached_property
    def team_names(self) -> dict[str, str]:
        return {team.id: team.name for team in self.teams.values() if team.name}

    def add_names(self, alert: Mapping[str, Any]) -> dict[str, Any]:
        return with_names(alert, self.person_names, self.team_names)

    def receiver(self, name: str) -> Receiver | None:
        """Return the receiver for a destination, or None if there is no such receiver."""
        return find_receiver(name, self.receivers, self.contacts)


@dataclass(frozen=True, slots=True)
class _Channel:
    """A receiver's notifier, its settings, and its rate limit (None if unlimited)."""

    notifier: Notifier
    settings: Settings
    per_minute: int | None


class DeliveryTurn:
    """Delivers one receiver's due messages for a few seconds. ``resume_at`` is when delivery may start again."""

    def __init__(self, lane: Lane, snapshot: SenderSnapshot) -> None:
        self.lane = lane
        self.resume_at = 0.0
        self._snapshot = snapshot
        self._ask = snapshot.ctx.ask
        self._optional = OptionalParts()
        self._digests = Digests(lane, snapshot.ctx, render=self._render)
        self._held: LaneLock | None = None
        self._claimed: ClaimedNotification | None = None
        self._blocked: set[str] = set()
        """The ids of alarms whose messages must wait for an earlier notification."""
        self._last_delivery: Delivery | None = None
        """A delivery that ends the turn. It is recorded in one call with the release of the lock."""
        self._has_recovered = False
        """Whether the receiver has just accepted a message after an outage."""

    @property
    def failures(self) -> int:
        """The number of consecutive attempts at which the receiver was unavailable."""
        return self._held.failures if self._held else 0

    def run(self) -> None:
        """Lock the receiver's queue and deliver due messages. Raises StoreError, and a notifier's unexpected errors."""
        began = self._snapshot.now
        end = self._snapshot.age + TURN_SECONDS
        channel: _Channel | DeliveryError
        try:
            channel = self._resolve_channel()
        except DeliveryError as error:
            channel = error
        per_minute = channel.per_minute if isinstance(channel, _Channel) else None
        start = self._snapshot.outbox.start(TurnRequest(self.lane, per_minute, began))
        if start is None:
            return
        self._held = held = start.lock

        with self._keep_locked(held):
            if start.only_message is None:
                while self._snapshot.age < end and self._step(held, channel):
                    self._claimed = None
                return
            claimed = ClaimedNotification.of(start.only_message)
            # Taking the lock has counted this attempt. After a delay, it is counted again, which fails if the lock has
            # expired and another sender has taken it.
            is_lock_fresh = self._snapshot.now - began < RENEW_SECONDS
            try:
                self._last_delivery = self._attempt(claimed, held, channel, is_counted=is_lock_fresh)
            except DeliveryError as error:
                self._record_failure(claimed, error)

    def handle_error(self, error: BaseException) -> None:
        """Log an exception that ``run`` raised, back off, and record the failed attempt."""
        self._back_off()
        if isinstance(error, CanopsisError):
            _LOG.warning("sending for the %s %s stopped: %s", *self.lane, error)
        else:
            _LOG.error("the notifier of the %s %s failed", *self.lane, exc_info=error)
        if self._claimed is not None and not isinstance(error, StoreError):
            # The exception's text may contain secrets, so it goes only to the log.
            why = f"the notifier failed with {type(error).__name__}; see the log of the process"
            with suppress(StoreError):  # The claim expires by itself.
                self._retry_or_give_up(self._claimed, DeliveryError(why, again=True))

    @contextmanager
    def _keep_locked(self, held: LaneLock) -> Iterator[None]:
        """Renew the lock on the receiver's queue in a background thread, and release it on exit."""
        finished = threading.Event()

        def renew() -> None:
            while not finished.is_set():
                with suppress(StoreError):  # The next renewal may succeed. At worst, a message is repeated.
                    self._ask(lanes.keep, held, self._snapshot.now + CLAIM_SECONDS)
                finished.wait(RENEW_SECONDS)

        # Most turns end before the first renewal, and need no thread.
        timer = call_later(RENEW_SECONDS, lambda: threading.Thread(target=renew, name="renew", daemon=True).start())
        try:
            yield
        finally:
            finished.set()
            timer.cancel()
            self._record(TurnProgress(self._last_delivery, release=held))
            self._optional.save_warnings(self._snapshot.ctx)

    def _resolve_channel(self) -> _Channel:
        """Resolve the receiver's notifier and settings. Raises DeliveryError if they are missing or invalid."""
        if find_kind(self.lane.name) is SHIFT_NOTICE:
            relay = shift_notices.build_relay(
                self._snapshot.receiver, lambda name: self._resolve_account_channel(name).notifier, self._stored
            )
            return _Channel(relay, Settings(), None)
        if self.lane.field == "receiver" and (contact_id := account_contact_id(self.lane.name)):
            return self._resolve_account_channel(contact_id)
        receiver = self._receiver()
        # A rule with a notifier sends every change, so its private receiver has no limit.
        per_minute = receiver.rate_limit if self.lane.field == "receiver" else None
        try:
            notifier = notifier_of(receiver.notifier)
            settings = notifier.read(receiver.settings)
        except InputError as error:
            raise DeliveryError(str(error), again=False) from None
        if notifier.kind == slack.NOTIFIER_KIND:
            notifier = replace(notifier, deliver=self._build_slack_sender().deliver)
        try:
            return _Channel(notifier, settings.completed(self._stored), per_minute)
        except InputError as error:
            # The message itself is valid. It is sent once the missing site setting has been added.
            raise DeliveryError(str(error), again=True) from None

    def _resolve_account_channel(self, contact_id: str) -> _Channel:
        snapshot = self._snapshot
        person = snapshot.contacts.get(contact_id)
        if person is None:
            # A contact that was just created is in the next snapshot.
            is_new = self._stored("contact", contact_id) is not None
            raise DeliveryError(f"there is no usable contact {contact_id}", again=is_new)
        if self.lane.name == slack.slack_address(contact_id):
            slack_sender = self._build_slack_sender()
            notifier = replace(notifier_of(slack.NOTIFIER_KIND), deliver=slack_sender.deliver)
            return _Channel(notifier, slack_sender.find_direct_destination(person), DEFAULT_PER_MINUTE)

        # Its cryptography takes memory and start-up time, which a site without push need not spend.

        sender = PushSender(
            person=person, receivers=snapshot.receivers, links=snapshot.links, ctx=snapshot.ctx, now=snapshot.now
        )
        return _Channel(Notifier("push", "Web Push.", Settings, sender.deliver), Settings(), DEFAULT_PER_MINUTE)

    def _build_slack_sender(self) -> SlackSender:

        snapshot = self._snapshot
        return SlackSender(
            name=self.lane.name, declared=snapshot.declared, person_names=snapshot.person_names, ctx=snapshot.ctx
        )

    def _stored(self, kind: str, name: str) -> Document | None:
        return self._ask(rules.get_all, kind, [name]).get(name)

    def _receiver(self) -> Receiver:
        """Return the receiver (a notifier and its settings) of this message queue. Raises DeliveryError.

        It is a named receiver, or is built from a report schedule or from a rule that has its own notifier settings.
        """
        name = self.lane.name
        if self.lane.field == "receiver":
            if (receiver := self._snapshot.receiver(name)) is None:
                raise DeliveryError(f"there is no receiver {name}; create it, or change the rule", again=True)
            return receiver
        if find_kind(name) is REPORT:
            return reports.receiver_of(name, self._stored)
        if name not in self._snapshot.rules:
            raise DeliveryError(f"there is no active rule {name}; enable it to send this notification", again=True)
        if (private := self._snapshot.rules[name].private_receiver) is None:
            raise DeliveryError(f"the rule {name} has no notifier of its own any more", again=False)
        return private

    def _step(self, held: LaneLock, channel: _Channel | DeliveryError) -> bool:
        """Try to deliver the receiver's next queued message. Return whether to continue with the one after it."""
        allowance = None
        if isinstance(channel, _Channel) and channel.per_minute is not None:
            allowance = channel.per_minute - held.spent(self._snapshot.now)
            if allowance <= 0:
                self.resume_at = held.next_free_at
                return False
            # Probe an unavailable receiver with single messages. The rest become one digest once it recovers.
            allowance = None if channel.notifier.tracks or held.failures else allowance
        claimed = self._claim(allowance)
        if claimed is None:
            return False
        try:
            delivery = self._attempt(claimed, held, channel, is_counted=False)
        except DeliveryError as error:
            self._record_failure(claimed, error)
            return not error.again
        if delivery is not None:
            self._record(TurnProgress(delivery))
        return delivery is not None

    def _record(self, progress: TurnProgress) -> None:
        if not self._snapshot.outbox.record(progress) and progress.delivery:
            _LOG.warning("the notification %s took so long that another attempt was made", progress.delivery.claimed.id)

    def _record_failure(self, claimed: ClaimedNotification, error: DeliveryError) -> None:
        # Prefer ``_claimed``: it has the rendered subject, which is stored with the failure.
        self._retry_or_give_up(self._claimed or claimed, error)
        if error.again and not _is_partial(error, claimed.reached):
            self._back_off(error.after)

    def _back_off(self, retry_after: float = 0.0) -> None:
        """Back off exponentially with each failure, or for the time that the receiver requested, up to the maximum."""
        self.resume_at = self._snapshot.now + min(max(2.0 ** min(self.failures, 10), retry_after), MAX_BACKOFF)

    def _claim(self, allowance: int | None) -> ClaimedNotification | None:
        """Reserve the next message or digest for delivery, or return None.

        If more messages are pending than ``allowance``, the rest of the rate limit, they are first combined into a
        digest.
        """
        now = self._snapshot.now
        resolving = self._snapshot.resolving.held_back(self.lane, now)
        digest = self._digests.claim(inf if self._has_recovered else now, now + CLAIM_SECONDS)
        if digest is None and allowance is not None and self._digests.fold(allowance, now, without=resolving):
            digest = self._digests.claim(now, self._snapshot.now + CLAIM_SECONDS)
        if digest is not None:
            self._blocked.clear()
            return digest
        self._blocked |= self._digests.held_back() | resolving
        claimed = self._ask(notifications.claim, self.lane, now, CLAIM_SECONDS, self._blocked)
        self._blocked -= resolving  # Their hold may end before the next claim.
        return claimed

    def _attempt(
        self, claimed: ClaimedNotification, held: LaneLock, channel: _Channel | DeliveryError, *, is_counted: bool
    ) -> Delivery | None:
        """Deliver one claimed message. Returns None if another sender has taken the lock. Raises DeliveryError.

        ``held`` is the lock on the receiver's queue. With ``is_counted``, the rate limit already includes this attempt.
        """
        self._claimed = claimed
        if claimed.attempts > self._snapshot.options.attempts:
            raise DeliveryError("the sending process stopped without reporting a result; see its log", again=False)
        if isinstance(channel, DeliveryError):
            held.failures += channel.again
            raise channel
        if claimed.folded and channel.notifier.tracks:
            reason = f"the receiver now uses {channel.notifier.kind}, which cannot send digests"
            raise DeliveryError(reason, again=False)
        message = self._message(claimed)
        self._claimed = claimed = replace(claimed, subject=message.subject)
        if isinstance(channel.settings, WebhookSettings) and not channel.settings.body:
            body = find_shared_body(message, self.lane.name, self._snapshot.rules)
            channel = replace(channel, settings=structs.replace(channel.settings, body=body))
        must_count = channel.per_minute is not None and not is_counted
        if must_count and not self._ask(lanes.spend, held, self._snapshot.now + CLAIM_SECONDS):
            return None
        return Delivery(claimed, bounded(self._deliver(message, held, channel)))

    def _deliver(self, message: Message, held: LaneLock, channel: _Channel) -> str:
        def send(version: Message) -> str:
            return tickets.deliver(version, self.lane, channel.notifier, channel.settings, self._snapshot.ctx)

        is_unavailable = True
        try:
            receipt = self._optional.deliver(message, send)
            is_unavailable = False
        except DeliveryError as error:
            is_unavailable = error.again and not _is_partial(error, message.reached)
            raise
        finally:
            self._has_recovered |= held.failures > 0 and not is_unavailable
            held.failures = held.failures + 1 if is_unavailable else 0
            if channel.per_minute is not None:
                held.count(self._snapshot.now)
        return receipt

    def _message(self, claimed: ClaimedNotification) -> Message:
        """Render an outbox entry into a message with links."""
        if (kind := find_kind(claimed.rule)) is not None:
            return kind.build_message(claimed, self._snapshot.links)
        if WINDOW in claimed.alert:
            return Message(claimed.id, claimed.rule, (WINDOW,), claimed.subject, None, claimed.alert)
        message = message_of(claimed) if claimed.folded else self._render(claimed)
        message = replace(message, rule=claimed.rule, reached=claimed.reached)
        snapshot = self._snapshot
        destination = self.lane.name if self.lane.field == "receiver" else ""
        rotas = snapshot.declared[rota.KIND.name].values()
        zone = find_zone(destination, message.context.contact, contacts=snapshot.contacts, rotas=rotas)
        message = replace(message, zone=zone)
        add_changes = partial(snapshot.changes.add_changes, ctx=snapshot.ctx, now=snapshot.now)
        add_links = partial(snapshot.links.add_links, destination=destination, now=snapshot.now)
        message = self._optional.add("recent changes", message, add_changes)
        return self._optional.add("links", message, add_links)

    def _render(self, entry: ClaimedNotification | DigestCandidate) -> Message:
        rule = self._snapshot.rules.get(entry.rule, DEFAULT_RULE)
        return self._optional.render(rule, entry.id, self._snapshot.add_names(entry.alert))

    def _retry_or_give_up(self, claimed: ClaimedNotification, error: DeliveryError) -> None:
        """Schedule a retry of a failed message, or mark it as permanently failed."""
        reason, options, now = bounded(str(error)), self._snapshot.options, self._snapshot.now
        is_within_limits = claimed.attempts < options.attempts and now - claimed.queued < options.give_up
        is_partial = _is_partial(error, claimed.reached)
        # An alarm's messages are sent in order. Retries for one full mailbox would delay everybody's next page.
        is_stuck = is_partial and not error.reached
        must_give_way = is_stuck and self._ask(notifications.has_untried, self.lane, now - MAX_PARTIAL_PAUSE)
        if error.again and is_within_limits and not must_give_way:
            pause = min(FIRST_PAUSE * 2 ** (claimed.attempts - 1), MAX_PARTIAL_PAUSE if is_partial else MAX_PAUSE)
            self._ask(notifications.schedule_retry, claimed, reason, now + max(pause, error.after), error.reached)
        else:
            _LOG.warning("the notification %s of the %s %s failed: %s", claimed.id, *self.lane, reason)
            self._ask(notifications.mark_failed, claimed, reason)


def _is_partial(error: DeliveryError, reached_before: frozenset[str]) -> bool:
    """Return whether a failure concerns only some recipients of a list, so that the receiver is still available."""
    return bool(error.reached or reached_before) and not error.after
