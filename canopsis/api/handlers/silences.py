"""Alertmanager silences: a silence snoozes the matching alarms and ends for all of them at once."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from hashlib import blake2b
from typing import Annotated, Any

import msgspec
from flask import Response

from canopsis.api.handlers import event_intake
from canopsis.api.handlers.alarm_actions import event_of, signed
from canopsis.api.handlers.label_matchers import burning, matcher, time_text
from canopsis.api.handlers.label_matchers import read as matcher_of
from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import bare
from canopsis.core.alarms.alarm import Alarm, Snoozed
from canopsis.core.event_types import ACTIONS
from canopsis.core.events.timestamps import moment_of
from canopsis.core.parameters import repeated
from canopsis.errors import InputError, RequestError

_NONE = "no firing alarm matches: a silence snoozes only open alarms, not future ones"


class Matching(msgspec.Struct):
    """A condition on a label."""

    name: str
    value: str
    isRegex: bool = False  # noqa: N815 - the form of Alertmanager
    isEqual: bool = True  # noqa: N815 - the form of Alertmanager


class Wanted(msgspec.Struct, kw_only=True):
    """A silence as a client sends it; one with an ``id`` replaces that silence."""

    matchers: Annotated[list[Matching], msgspec.Meta(min_length=1)]
    endsAt: str  # noqa: N815 - the form of Alertmanager
    startsAt: str = ""  # noqa: N815 - the form of Alertmanager
    createdBy: str = ""  # noqa: N815 - the form of Alertmanager
    comment: str = ""
    id: str | None = None


class Made(msgspec.Struct):
    """The id of a silence."""

    silenceID: str  # noqa: N815 - the form of Alertmanager


class Filter(msgspec.Struct, frozen=True):
    """Which labels, as Alertmanager has it."""

    filter: Annotated[list[str] | None, repeated("A label matcher.", 'such as name="text"')] = None


def silence_of(snooze: Snoozed) -> str:
    """Return the id of the silence that an alarm was snoozed by: alarms of the same author, word and end share it."""
    said = f"{snooze.author}\0{snooze.message}\0{snooze.until:.0f}"
    return blake2b(said.encode(errors="replace"), digest_size=16).hexdigest()


def declare(resource: Resource) -> None:
    """Declare the calls."""
    form: dict[str, Any] = {"answer": Any, "bare": True, "bounded": True}
    item = form | {"segments": {"silence_id": "Id of the silence."}}
    resource.get("/silences", "List silences: alarms that were snoozed together.", query=Filter, **form)(_listed)
    resource.get("/silence/<silence_id>", "Show a silence.", **item)(_show)
    resource.post(
        "/silences",
        "Snooze the open alarms that the matchers find.",
        role="operator",
        subject="alarms",
        verb="act",
        body=body_of(Wanted, limit=1 << 20),
        answer=Made,
        bare=True,
        bounded=True,
        answers={200: "An event is queued for each alarm.", 404: "No firing alarm matches."},
    )(_add)
    resource.delete("/silence/<silence_id>", "End a silence.", role="operator", subject="alarms", verb="act", **item)(
        _end
    )


def _listed(call: Call) -> Response:
    wanted = [matcher_of(each) for each in call.query.filter or ()]
    found: dict[str, tuple[Snoozed, list[Alarm]]] = {}
    for alarm in burning(call, wanted):
        if alarm.snooze is not None:
            found.setdefault(silence_of(alarm.snooze), (alarm.snooze, []))[1].append(alarm)
    return bare([_shown(*each) for each in found.values()])


def _show(call: Call) -> Response:
    found = _found(call)
    return bare(_shown(found[0][0], [alarm for _, alarm in found]))


def _found(call: Call) -> Sequence[tuple[Snoozed, Alarm]]:
    silence_id = call.path["silence_id"]
    snoozed = ((alarm.snooze, alarm) for alarm in burning(call, ()) if alarm.snooze is not None)
    found = [(snooze, alarm) for snooze, alarm in snoozed if silence_of(snooze) == silence_id]
    if not found:
        raise RequestError(404, f"there is no silence {silence_id}", {"field": "silence_id", "value": silence_id})
    return found


def _shown(snooze: Snoozed, alarms: Iterable[Alarm]) -> dict[str, Any]:
    ids = [alarm.entity_id for alarm in alarms]
    value = ids[0] if len(ids) == 1 else "|".join(map(re.escape, ids))
    matchers = [{"name": "entity_id", "value": value, "isRegex": len(ids) > 1, "isEqual": True}]
    times = {"startsAt": time_text(snooze.t), "endsAt": time_text(snooze.until), "updatedAt": time_text(snooze.t)}
    facts = {"id": silence_of(snooze), "createdBy": snooze.author, "comment": snooze.message}
    return facts | times | {"status": {"state": "active"}, "matchers": matchers}


def _add(call: Call) -> Response:
    given: Wanted = call.body
    ends = moment_of(given.endsAt)
    if ends is None or ends <= call.now:
        raise InputError("endsAt", given.endsAt, "a future time, such as 2030-01-31T12:00:00Z")
    wanted = [matcher(each.name, each.value, is_regex=each.isRegex, is_equal=each.isEqual) for each in given.matchers]
    found = list(burning(call, wanted))
    if not found:
        raise RequestError(404, _NONE, {"field": "matchers"})
    message = signed(given.comment, given.createdBy, call)
    snooze = Snoozed(call.user, message, call.now, float(int(ends)))
    again = [alarm for alarm in found if alarm.snooze is not None]
    events = [_event("unsnooze", alarm, message, call) for alarm in again]
    events += [_event("snooze", alarm, message, call, duration=snooze.until - call.now) for alarm in found]
    event_intake.publish(events, call.backend)
    return bare(Made(silence_of(snooze)))


def _end(call: Call) -> Response:
    event_intake.publish([_event("unsnooze", alarm, "", call) for _, alarm in _found(call)], call.backend)
    return bare({})


def _event(action: str, alarm: Alarm, message: str, call: Call, **given: object) -> dict[str, Any]:
    return event_of(ACTIONS[action], alarm, {"message": message, **given}, call, "")
