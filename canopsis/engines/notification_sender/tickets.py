"""The way back of a ticket: later messages of its alarm know it, and the alarm engine announces its number.

The ticket is stored before its notification counts as sent: a kill repeats a step and loses none.
"""

from __future__ import annotations

from dataclasses import replace
from hashlib import blake2b

import msgspec

from canopsis.core.entities.subject import NAMES
from canopsis.core.rules.notification import Filed, Message
from canopsis.notifiers.notifier import Notifier, Receipt, Settings, Ticketed
from canopsis.runtime.contract import Context
from canopsis.store.notifications import Lane
from canopsis.store.outbox import tickets
from canopsis.store.outbox.tickets import News, Tracked


def deliver(message: Message, lane: Lane, notifier: Notifier, settings: Settings, ctx: Context) -> Receipt:
    """Deliver ``message`` with the ticket of its alarm, and keep a new one. Raises DeliveryError, StoreError."""
    message = replace(message, destination=f"{lane.field}:{lane.name}")
    known = ctx.ask(tickets.get, message.mark) if notifier.tracks else Tracked()
    if known.ended is not None:
        # The end by a second rule, or an old message that is tried again: nothing would close its ticket.
        return "nothing was sent: the receiver already has the end of the alarm"
    if known.told == message.id:
        return "an earlier attempt has delivered it"
    answer = notifier.deliver(replace(message, ticket=known.ticket), settings)
    if not isinstance(answer, Ticketed):
        return answer
    if message.is_end:
        ctx.ask(tickets.end, message.mark, ctx.now)
    elif answer.ticket is not None:
        news = None if answer.ticket == known.ticket else _news(message, lane.name, answer.ticket)
        ctx.ask(tickets.keep, message.mark, message.id, news)
    return answer.receipt


def _news(message: Message, system: str, ticket: Filed) -> News:
    alert = message.alert
    names = {name: alert.get(name) for name in NAMES}
    event_id = blake2b(msgspec.json.encode([message.mark, ticket]), digest_size=16).hexdigest()
    return News(event_id, alert["alarm_id"], names, system, ticket)
