"""Recognises the checks that only extend an alert, and keeps their times until the alarm is written anyway.

Prometheus sends each firing alert again every minute, with a later end. Such a repeat is applied by the lifecycle and
stored like any other check at first. Further ones with the same content are only counted, for as long as the stored end
outlasts the next repeat. The event log has them all, so nothing is lost with this cache.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert, AlertReporter
from canopsis.core.alarms.reporters import reporters_of, with_reporters
from canopsis.core.event_types.alerts import AlertsEnd
from canopsis.core.event_types.check import ENDED_AT, Check, find_reporter
from canopsis.core.events.event import Event

MAX_UNWRITTEN = 300.0
"""Seconds by which an alert's stored times can lag behind its repeats."""

_INTERVAL_MARGIN = 1.5
"""The next repeat is expected within this multiple of the last interval."""

_ENCODER = msgspec.json.Encoder()


@dataclass(slots=True)
class Repetition:
    """The repeats of one alert from one reporter.

    Attributes:
        content: A hash of their checks, without the id and the times.
        stored: The reporter as the stored alarm has it.
        last_seen, ends: The times of the newest repeat.
    """

    content: int
    alert_id: str
    stored: AlertReporter
    last_seen: float
    ends: float

    def record(self, check: Check, now: float) -> None:
        self.last_seen, self.ends = min(check.timestamp, now), check.alert_ends or self.ends

    def can_defer(self, check: Check, now: float) -> bool:
        """Whether the alarm needs no write for this repeat."""
        at, stored = min(check.timestamp, now), self.stored
        is_extension = at > self.last_seen and (check.alert_ends or 0.0) >= self.ends
        outlasts_next_repeat = at + _INTERVAL_MARGIN * (at - self.last_seen) < (stored.ends or 0.0)
        return is_extension and outlasts_next_repeat and at - stored.last_seen < MAX_UNWRITTEN


class Repeats:
    """The repetitions of one alarm's alerts. They are valid until anything but a repeat changes the alarm."""

    __slots__ = ("_by_key",)

    def __init__(self) -> None:
        self._by_key: dict[str, list[Repetition]] = {}

    def find(self, event: Event, now: float) -> Repetition | None:
        """Return the repetition that an event continues, or None if the event needs a write of the alarm."""
        if type(event) is not Check or not (repetitions := self._by_key.get(event.alert_fingerprint)):
            return None
        content = _hash_content(event)
        for repetition in repetitions:
            if repetition.content == content:
                return repetition if repetition.can_defer(event, now) else None
        return None

    def remember(self, check: Check, alarm: Alarm, now: float) -> None:
        """Note a check that the lifecycle has applied as a mere repeat. ``alarm`` is the result."""
        earlier = self._by_key.pop(check.alert_fingerprint, ())
        if check.alert_ends is None or (reported := find_reporter(check, alarm, now)) is None:
            return
        alert, own = reported
        reporters = reporters_of(alert)
        # A silenced alert needs every repeat applied, because one can expire the reporter that has the silence.
        if own not in reporters or any(reporter.silence for reporter in reporters):
            return
        others = [repetition for repetition in earlier if own != repetition.stored and repetition.stored in reporters]
        new = Repetition(_hash_content(check), alert.id, own, own.last_seen, check.alert_ends)
        self._by_key[check.alert_fingerprint] = [*others, new]

    def take_unwritten(self) -> list[tuple[str, AlertReporter]]:
        """Return the reporters with newer times than the stored ones, each with its alert's id. Store them."""
        unwritten = []
        for repetitions in self._by_key.values():
            for repetition in repetitions:
                if repetition.last_seen > repetition.stored.last_seen:
                    times = {"last_seen": repetition.last_seen, "ends": repetition.ends}
                    repetition.stored = structs.replace(repetition.stored, **times)
                    unwritten.append((repetition.alert_id, repetition.stored))
        return unwritten


def _hash_content(check: Check) -> int:
    extra = check.extra | {ENDED_AT: None}
    return hash(_ENCODER.encode(structs.replace(check, event_id="", timestamp=0.0, alert_ends=None, extra=extra)))


def extend_alerts(alerts: Sequence[Alert], repeats: Iterable[tuple[str, AlertReporter]]) -> list[Alert]:
    """Give the alerts' reporters the times of their newer repeats. Each repeat comes with its alert's id."""
    by_id = {alert.id: alert for alert in alerts}
    for alert_id, repeat in repeats:
        if (alert := by_id.get(alert_id)) is None:
            continue
        before = reporters_of(alert)
        after = tuple(_extend_reporter(reporter, repeat) for reporter in before)
        if after != before:
            seen = structs.replace(alert, last_seen=max(alert.last_seen, repeat.last_seen))
            by_id[alert_id] = with_reporters(seen, after)
    return list(by_id.values())


def _extend_reporter(reporter: AlertReporter, repeat: AlertReporter) -> AlertReporter:
    if not _is_same_reporter(reporter, repeat) or repeat.last_seen <= reporter.last_seen:
        return reporter
    return structs.replace(reporter, last_seen=repeat.last_seen, ends=repeat.ends)


def _is_same_reporter(known: AlertReporter, new: AlertReporter) -> bool:
    has_same_names = (known.source, known.replica, known.sender) == (new.source, new.replica, new.sender)
    return has_same_names and known.started == new.started and known.ends is not None and new.ends is not None


def list_expiring_reporters(alarm: Alarm) -> list[AlertReporter]:
    """Return the reporters whose repeats can go unwritten."""
    listed = (alert for alert in alarm.alerts if alert.overflow is None and (alert.ends or alert.reporters))
    return [reporter for alert in listed for reporter in reporters_of(alert) if reporter.ends is not None]


def depends_on_repeats(event: Event, alarm: Alarm, now: float) -> bool:
    """Whether an event could have another effect if the alarm lacks its latest repeats."""
    if type(event) is not Check:
        return type(event) is AlertsEnd
    if not event.state or event.alert_new or (reported := find_reporter(event, alarm, now)) is None:
        return True
    alert, own = reported
    reporters = reporters_of(alert)
    seems_expired = any(reporter.ends is not None and reporter.ends <= own.last_seen for reporter in reporters)
    return seems_expired or not any(_is_same_reporter(reporter, own) for reporter in reporters)


def find_logged_repeats(checks: Iterable[Check], alarm: Alarm, now: float) -> list[tuple[str, AlertReporter]]:
    """Return what ``extend_alerts`` needs from the logged checks of an alarm's entity."""
    applied = (check for check in checks if check.state and check.state_type and not check.late)
    reported = filter(None, (find_reporter(check, alarm, now) for check in applied))
    return [(alert.id, reporter) for alert, reporter in reported]
