"""Presents snoozed alarms as Alertmanager silences. Alarms that were snoozed together form one silence."""

from collections.abc import Iterable, Sequence
from typing import Any

from canopsis.api.alarms.actions import event_of
from canopsis.api.compatibility.firing_alerts import MatchingAlarm, firing_alarms
from canopsis.api.compatibility.label_matchers import Matcher, one_of, time_text
from canopsis.api.compatibility.silence_windows import AlertmanagerSilence, SilenceStatus
from canopsis.api.events import intake as event_intake
from canopsis.api.http.call import Call
from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alarm, SnoozeMark
from canopsis.core.event_types import ACTIONS
from canopsis.errors import RequestError


def id_of(snooze: SnoozeMark) -> str:
    """Derive a silence id from a snooze. Snoozes with the same author, message and end time get the same id."""
    key = f"{snooze.author}\0{snooze.message}\0{snooze.until:.0f}"
    return blake2b(key.encode(errors="replace"), digest_size=16).hexdigest()


def silences(call: Call, wanted: Sequence[Matcher] = ()) -> dict[str, AlertmanagerSilence]:
    """Present the snoozed alarms that satisfy all matchers as Alertmanager silences, keyed by silence id.

    Raises InputError, StoreError.
    """
    by_id: dict[str, tuple[SnoozeMark, list[str]]] = {}
    for alarm, singles in firing_alarms(call, wanted, only_snoozed=True):
        for silence_id, snooze in _snoozes_of(singles).items():
            by_id.setdefault(silence_id, (snooze, []))[1].append(alarm.entity_id)
    return {name: _silence(*snooze_parts) for name, snooze_parts in by_id.items()}


def _snoozes_of(singles: Iterable[Alarm]) -> dict[str, SnoozeMark]:
    return {id_of(single.snooze): single.snooze for single in singles if single.snooze is not None}


def _silence(snooze: SnoozeMark, entity_ids: Sequence[str]) -> AlertmanagerSilence:
    times = time_text(snooze.t), time_text(snooze.until), time_text(snooze.t)
    matchers = [one_of("entity_id", entity_ids)]
    return AlertmanagerSilence(id_of(snooze), matchers, *times, snooze.author, snooze.message, SilenceStatus("active"))


def alarms_of(call: Call, silence_id: str) -> list[Alarm]:
    """Return the snoozed alarms that belong to a silence id. Raises StoreError."""
    snoozed = firing_alarms(call, (), only_snoozed=True)
    return [alarm for alarm, singles in snoozed if silence_id in _snoozes_of(singles)]


def begin(call: Call, alarms: Sequence[MatchingAlarm], message: str, until: float) -> str:
    """Snooze the alerts, replacing any existing snooze, and return the silence id. Raises RequestError (400, 503)."""
    snooze = SnoozeMark(call.user, message, call.now, float(int(until)))
    events = [_event("unsnooze", alarm, message, call) for alarm, singles in alarms if _snoozes_of(singles)]
    duration = snooze.until - call.now
    for alarm, singles in alarms:
        if len(singles) >= len(alarm.alerts):
            events.append(_event("snooze", alarm, message, call, duration=duration))
            continue
        for alert_id in (single.alerts[0].id for single in singles):
            if not alert_id:
                detail = f"a check of {alarm.display_name} has no key, so you can only silence that alarm as a whole"
                raise RequestError(400, detail, {"field": "matchers"})
            events.append(_event("snooze", alarm, message, call, duration=duration, alert_fingerprint=alert_id))
    event_intake.publish(events, call.backend)
    return id_of(snooze)


def end(call: Call, alarms: Iterable[Alarm]) -> None:
    """Unsnooze the alarms. Raises RequestError (503)."""
    if events := [_event("unsnooze", alarm, "", call) for alarm in alarms]:
        event_intake.publish(events, call.backend)


def _event(action: str, alarm: Alarm, message: str, call: Call, **given: object) -> dict[str, Any]:
    return event_of(ACTIONS[action], alarm, {"message": message, **given}, call, "")
