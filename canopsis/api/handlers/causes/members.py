"""Finds the members of a group that an action is about, within the scope of the caller."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Annotated, Any

from msgspec import Meta, convert

from canopsis.api.http.call import Call
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import DISPLAY_NAME, WITH_CAUSE
from canopsis.core.event_types.declaration import Objection
from canopsis.errors import InputError, RequestError
from canopsis.store import alarms

MOST = 10_000
"""Alarms that one request acts on."""

WithFollowers = Annotated[
    bool, Meta(description="Also act on the alarms behind a cause; skip those that the action does not apply to.")
]


def of_lines(call: Call, named: Sequence[Alarm], objects: Objection) -> list[Alarm]:
    """Return the alarms that an action on ``named`` and their followers is for. Raises InputError, StoreError.

    Of each group these are the members that it applies to. If there is none, the named alarm stays, to be refused.
    """
    groups = {each.id: [each] for each in named}
    for follower in call.ask(alarms.followers, list(groups), call.scope, MOST + 1):
        if follower.cause is not None:
            groups[follower.cause.alarm_id].append(follower)
    behind = {each.id for group in groups.values() for each in group[1:]}
    if len(behind | groups.keys()) > MOST:
        allowed = f"at most {MOST} alarms with their followers: act on parts, with the filter cause and others"
        raise InputError("with_followers", True, allowed)
    # A named follower of a named cause is treated as its other followers are.
    lines = [group for name, group in groups.items() if name not in behind or len(group) > 1]
    chosen = [each for group in lines for each in [one for one in group if not objects(one)] or group[:1]]
    return list({each.id: each for each in chosen}.values())


def along(alarm: Alarm, named: Collection[str]) -> dict[str, bool]:
    """Return the field that marks the action on a follower which the caller has not ``named`` itself."""
    return {WITH_CAUSE: True} if alarm.cause is not None and alarm.id not in named else {}


def named_cause(call: Call, parameters: Mapping[str, Any]) -> Alarm | None:
    """Return the alarm that the parameter ``cause`` names by its id or short name, if the action has that parameter.

    Raises InputError, StoreError.
    """
    if "cause" not in parameters:
        return None
    given = parameters["cause"]
    found = _seen(call, given.upper() if DISPLAY_NAME.fullmatch(given.upper()) else given)
    if found is None or not found.open:
        why = "there is no such alarm" if found is None else "this one is resolved"
        raise InputError("cause", given, f"the id or the short name of an open alarm; {why}")
    return found


def cause_of(call: Call, alarm: Alarm) -> Alarm:
    """Return the open cause that an open alarm follows. Raises RequestError (409), StoreError."""
    if not alarm.open or alarm.cause is None:
        why = "it follows no other alarm; use group to put others behind it" if alarm.open else "it is resolved"
    elif (found := _seen(call, alarm.cause.alarm_id)) is None or not found.open:
        why = "its cause is outside your scope" if found is None else "its cause is resolved"
    else:
        return found
    raise RequestError(409, f"lead does not apply to alarm {alarm.id}: {why}")


def _seen(call: Call, name: str) -> Alarm | None:
    found = call.ask(alarms.get, name)
    return convert(found, Alarm) if found is not None and call.reaches(found["entity_id"]) else None
