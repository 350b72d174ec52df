"""Combines a receiver's pending messages into one digest, at an on-call handover or above its rate limit."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from canopsis.core.notifications.messages import webhook_subjects
from canopsis.core.notifications.messages.digest_summary import digest_subject, summarize_alarm
from canopsis.core.notifications.messages.message import DigestItem, Message
from canopsis.runtime.contract import Context
from canopsis.store import notifications
from canopsis.store.notifications import ClaimedNotification, Lane, digests
from canopsis.store.notifications.digests import DigestCandidate, PendingDigest

DIGEST = "digest"
"""The value of a digest message's ``happened`` field."""

_RECOUNT_SHARE = 0.1
"""The pending messages are counted again once this share of the remaining rate limit has been used."""


class Digests:
    """Creates and claims the digests of one receiver during a delivery run. Every method raises StoreError."""

    def __init__(self, lane: Lane, ctx: Context, *, render: Callable[[DigestCandidate], Message]) -> None:
        self._lane = lane
        self._ctx = ctx
        self._render = render
        self._unsent: list[PendingDigest] | None = None if lane.field == "receiver" else []
        self._calls_until_count = 0

    def held_back(self) -> set[str]:
        """Return the ids of the alarms in unsent digests. Newer messages about them must wait."""
        return {alarm for digest in self._waiting() for alarm in digest.alarms}

    def claim(self, due: float, until: float) -> ClaimedNotification | None:
        """Lock and return the first digest (combined message) due by ``due``, or None. The lock lasts to ``until``.

        A digest is skipped while an earlier unsent one covers any of its alarms, so that messages stay in order.
        """
        earlier: set[str] = set()
        for waiting in self._waiting():
            if waiting.wake_at <= due and earlier.isdisjoint(waiting.alarms):
                self._unsent = None
                digest = self._ctx.ask(notifications.claim_one, waiting.id, until)
                if digest is None or not self._ctx.ask(digests.record_withdrawals, digest):
                    return digest
                if digest.folded:
                    return replace(digest, subject=digest_subject(digest.folded))
                continue
            earlier |= waiting.alarms
        return None

    def fold(self, allowance: int, now: float, *, without: set[str]) -> bool:
        """Combine the receiver's pending messages into one digest, and return whether one was created.

        All of them are combined if they exceed ``allowance``, the number that the rate limit still permits. After an
        on-call handover, the messages about the alarms that are handed over get a digest of their own. So do the
        reports of past problems, and the pages that waited for a rule's hours. Messages about the alarms in ``without``
        stay in the queue.
        """
        # A count reads up to ``allowance`` index keys, so this keeps its cost per message constant.
        self._calls_until_count -= 1
        if self._calls_until_count > 0:
            return False
        self._calls_until_count = int(allowance * _RECOUNT_SHARE)

        held_back = self.held_back() | without
        is_crowded = self._ctx.ask(digests.is_crowded, self._lane, allowance)
        if not is_crowded and not self._ctx.ask(digests.has_several_handovers, self._lane):
            return False

        messages = [
            self._render(candidate) for candidate in self._ctx.ask(digests.find_candidates, self._lane, held_back)
        ]
        summarized = [message.alert["alarm_id"] for message in messages if message.context.comes_in_bulk]
        # If the rate limit allows only one message, a separate summary would delay new problems by a minute.
        if len(summarized) > 1 and allowance > 1:
            # The other messages about these alarms go with them, or the digest would overtake the earlier ones.
            alarm_ids = set(summarized)
            messages = [message for message in messages if message.alert["alarm_id"] in alarm_ids]
        elif not is_crowded:
            return False

        if len(messages) <= 1:
            return False
        self._ctx.ask(digests.add, self._lane, build_digest(messages), now)
        self._unsent, self._calls_until_count = None, 0
        return True

    def _waiting(self) -> list[PendingDigest]:
        if self._unsent is None:
            self._unsent = self._ctx.ask(digests.find_pending, self._lane)
        return self._unsent


def build_digest(messages: Sequence[Message]) -> Message:
    folded = tuple(
        DigestItem(
            notification_id=message.id,
            alarm_id=message.alert["alarm_id"],
            subject=message.subject,
            happened=message.happened,
            webhook_subject=message.webhook_subject,
            alarm=summarize_alarm(message.alert, message.happened, message.context),
            rule=message.rule,
        )
        for message in messages
    )
    return Message(
        id=notifications.key_of("", "", " ".join(message.id for message in messages)),
        rule="",
        happened=(DIGEST,),
        subject=digest_subject(folded),
        body=None,
        alert=messages[0].alert,
        people=tuple(dict.fromkeys(name for message in messages for name in message.people)),
        folded=folded,
        webhook_subject=webhook_subjects.digest_subject(folded),
    )


def message_of(digest: ClaimedNotification) -> Message:
    """Rebuild a digest message from its outbox entry."""
    return Message(
        id=digest.id,
        rule="",
        happened=(DIGEST,),
        subject=digest.subject,
        body=None,
        alert=digest.alert,
        people=tuple(digest.alert["people"]),
        folded=digest.folded,
        webhook_subject=webhook_subjects.digest_subject(digest.folded),
    )
