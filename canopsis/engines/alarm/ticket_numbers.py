"""Puts the numbers of the tickets that the sender has made on their alarms, by an event each.

A beat that publishes waits for the broker, and the sender's must not. A number counts as announced once the broker has
its event: a kill repeats the event and loses none.
"""

from __future__ import annotations

from canopsis.core.alarms.timers import own_event
from canopsis.core.event_types.ticket import AssocTicket
from canopsis.runtime.contract import Context, Effects, to_the_chain
from canopsis.store.outbox import tickets
from canopsis.store.outbox.tickets import News


def announced(now: float, ctx: Context) -> Effects:
    """Return the effects of a beat that announces each new ticket. Raises StoreError."""
    if not (news := ctx.ask(tickets.unannounced)):
        return Effects()
    events = [_event(each, now) for each in news]
    return Effects(publish=to_the_chain(events), afterwards={tickets.COLLECTION: [tickets.announced(news)]})


def _event(news: News, now: float) -> AssocTicket:
    event = own_event(AssocTicket, news.names, now)
    event.event_id, event.alarm_id = news.event_id, news.alarm_id
    event.ticket, event.ticket_system, event.ticket_url = news.ticket.number, news.system, news.ticket.url
    return event
