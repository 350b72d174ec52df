"""The reference model of operator actions, such as acknowledge and snooze. See docs/prove.md."""

from collections.abc import Callable
from dataclasses import replace

from canopsis.prove.alarm import Alarm, Fields, Mark, Snooze, Ticket

MAX_TICKETS = 20
"""The maximum length of an alarm's ticket list. Older tickets appear only in its history."""

Act = Callable[[Alarm, Fields, float], Alarm | None]
"""Applies an action event to an alarm at a given time, without adding a history step. Returns None for a no-op."""


def author_of(event: Fields) -> str:
    return str(event.get("author") or f"{event['connector']}.{event['connector_name']}")


def _mark(event: Fields, t: float) -> Mark:
    return Mark(author_of(event), event.get("output", ""), t)


def _with_state_noted(alarm: Alarm, mark: str) -> Alarm:
    return replace(alarm, marked_at={**alarm.marked_at, mark: alarm.state})


def _ack(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    mark, until_ok = _mark(event, t), bool(event.get("until_ok"))
    if alarm.ack and alarm.ack[:2] == mark[:2] and alarm.until_ok == until_ok:
        return None
    return replace(_with_state_noted(alarm, "ack"), ack=mark, until_ok=until_ok)


def _ackremove(alarm: Alarm, _event: Fields, _t: float) -> Alarm | None:
    return replace(alarm, ack=None) if alarm.ack else None


def _cancel(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    return None if alarm.cancel else replace(_with_state_noted(alarm, "cancel"), cancel=_mark(event, t))


def _uncancel(alarm: Alarm, _event: Fields, _t: float) -> Alarm | None:
    return replace(alarm, cancel=None) if alarm.cancel else None


def _comment(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    return replace(alarm, last_comment=_mark(event, t))


def _changestate(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    if not alarm.state or (alarm.lock and alarm.state == event["state"]):
        return None
    noted = alarm if alarm.lock else _with_state_noted(alarm, "lock")
    return replace(noted, state=event["state"], updated=t, lock=_mark(event, t))


def _snooze(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    if alarm.snooze and event["timestamp"] <= alarm.snooze.t:
        return None
    return replace(_with_state_noted(alarm, "snooze"), snooze=Snooze(*_mark(event, t), t + event["duration"]))


def _unsnooze(alarm: Alarm, _event: Fields, _t: float) -> Alarm | None:
    return replace(alarm, snooze=None) if alarm.snooze else None


def _ticket(alarm: Alarm, event: Fields, t: float) -> Alarm | None:
    details = [event.get(name, "") for name in ("ticket", "ticket_system", "ticket_url")]
    ticket = Ticket(*_mark(event, t), *details)
    return replace(alarm, ticket=ticket, tickets=(*alarm.tickets, ticket)[-MAX_TICKETS:])


ACTION_HANDLERS: dict[str, Act] = {
    "ack": _ack,
    "ackremove": _ackremove,
    "cancel": _cancel,
    "uncancel": _uncancel,
    "comment": _comment,
    "changestate": _changestate,
    "snooze": _snooze,
    "unsnooze": _unsnooze,
    "declareticket": _ticket,
    "assocticket": _ticket,
}


def value_of(event: Fields, after: Alarm) -> int:
    """Return the value of an action's history step: the end time for a snooze, else the alarm's state."""
    return int(after.snooze.until) if event["event_type"] == "snooze" and after.snooze else after.state


def message_of(event: Fields) -> str:
    """Return the message of an action's history step, prefixed with the ticket number if there is one."""
    return ": ".join(text for text in (event.get("ticket", ""), event.get("output", "")) if text)
