"""The notification sender: delivers due messages from the outbox, and retries those that fail.

It runs in its own process, so that a slow receiver cannot delay events. The outbox has one queue ("lane") for each
receiver. A thread delivers from one lane for a few seconds (a "turn"); the periodic task never waits for it.
"""

import time

from canopsis.core import role, slack
from canopsis.core.notifications import notification_settings
from canopsis.core.notifications.recipients import directory, receiver
from canopsis.core.notifications.rule import KIND
from canopsis.core.on_call import contact, team
from canopsis.engines.notification_sender.delivery import SenderSnapshot
from canopsis.engines.notification_sender.dispatcher import Dispatcher
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.engines.notification_sender.outbox import BatchedOutbox
from canopsis.engines.notification_sender.recent_changes import ChangeLookup
from canopsis.engines.notification_sender.resolving_alarms import ResolvingAlarms
from canopsis.engines.notification_sender.threads import DeliveryPool
from canopsis.engines.status_pages.subscribers import SubscriberMailer
from canopsis.runtime.contract import Context, Effects, Engine
from canopsis.store import notifications
from canopsis.store.live_rules import LiveDeclared, LiveRules
lazy from canopsis.engines.notification_sender.slack import editor
lazy from canopsis.engines.notification_sender.slack.editor import ThreadEditor


class NotificationSender(Engine):
    """An engine that consumes no events. It periodically starts delivery for each receiver with due messages."""

    def __init__(self, options: SenderOptions) -> None:
        self._options = options
        self._threads = DeliveryPool(options.threads, options.mail_threads)
        self._subscribers = SubscriberMailer(self.failed_items, self._threads.is_sending_mail)
        self._rules = LiveRules(KIND)
        self._directory = LiveDeclared((*directory.KINDS, slack.KIND, role.KIND))
        self._slack_editor: ThreadEditor | None = None
        self._changes = ChangeLookup()
        self._resolving = ResolvingAlarms()
        self._dispatcher = Dispatcher(self._rules, self._directory, self.failed_items)

    def beat(self, now: float, ctx: Context) -> Effects:
        """Start due deliveries and queue new messages. This works while the broker is down. Raises StoreError."""
        began = time.monotonic()
        try:
            hints = self._dispatcher.read_hints(ctx)
            self._resolving.update((name for name, alarm in hints.snapshots.items() if not alarm["open"]), now)
        finally:
            # Queued messages go out even if the changes cannot be read.
            self._start_turns(now, ctx, beat_began=began)
        return self._dispatcher.dispatch(hints, now, ctx)

    def next_beat_at(self) -> float:
        return self._dispatcher.next_due_at

    def forget_beat(self) -> None:
        self._dispatcher = Dispatcher(self._rules, self._directory, self.failed_items)

    def close(self) -> None:
        """Wait for running deliveries to record their results, so that the next sender does not repeat them."""
        self._threads.close()
        self._subscribers.close()
        if self._slack_editor is not None:
            self._slack_editor.close()

    @property
    def is_idle(self) -> bool:
        return self._threads.is_idle and self._subscribers.is_idle

    def _start_turns(self, now: float, ctx: Context, *, beat_began: float) -> None:
        due = ctx.ask(notifications.due_lanes, now)
        # Refresh the caches, or a newly created rule or receiver would be mistaken for a deleted one.
        rules = {rule.id: rule.act for rule in self._rules.current(ctx, fresh=bool(due)).rules}
        declared = self._directory.current(ctx, fresh=bool(due))
        settings = declared[notification_settings.KIND.name].get(notification_settings.DEFAULT)
        links = LinkBuilder(self._options, settings or notification_settings.NO_SETTINGS, ctx)
        # Add the time that the queries took. Otherwise the rate limit would count attempts as older than they are.
        now += time.monotonic() - beat_began
        snapshot = SenderSnapshot(
            ctx=ctx,
            began=now,
            options=self._options,
            rules=rules,
            receivers=declared[receiver.KIND.name],
            contacts=declared[contact.KIND.name],
            teams=declared[team.KIND.name],
            declared=declared,
            links=links,
            outbox=BatchedOutbox(ctx, self._resolving),
            resolving=self._resolving,
            changes=self._changes,
        )
        self._threads.offer(due, snapshot)
        self._subscribers.start(snapshot)
        if slack_settings := declared[slack.KIND.name].get(slack.DEFAULT):
            self._slack_editor = self._slack_editor or editor.ThreadEditor()
            self._slack_editor.start(slack_settings, snapshot.person_names, ctx)
