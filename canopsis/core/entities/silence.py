"""Computes when an entity counts as silent, and learns the normal interval between the events of a source."""

from collections.abc import Sequence

import msgspec

from canopsis.core.entities.entity import connector_id, id_of
from canopsis.core.schedules.cron import next_run
from canopsis.core.schedules.durations import text_of
from canopsis.core.subject import names_in
from canopsis.core.text import MAX_NAME

MIN_INTERVAL = 60.0
SILENCE_FACTOR = 3
"""A source counts as silent after this many times its normal interval between events."""

MIN_SAMPLES = 10
"""A source is monitored for silence once this many gaps were seen, over at least as many normal intervals."""

_IGNORED_OUTAGES = 2
"""The number of longest gaps that are treated as outages and ignored when learning the normal interval."""

_PAUSE_RETENTION = 7 * 86_400.0
_MAX_SLACK = 60.0
_MAX_CRON_SLACK = 10.0

SOURCE_SUFFIX = " events"
"""The alarm for a silent source is raised on a service named after its connector plus this suffix."""

_LOSS_SUFFIX = " lost failures"
"""The same, for the alarm of a source whose failures are rejected or ignored."""


class Timetable(msgspec.Struct, frozen=True):
    """The schedule on which a monitored job is expected to call its heartbeat URL.

    - ``grace``: the seconds by which a call may be late.
    - ``cron``: the schedule of the job, or empty if it calls at a fixed interval.
    - ``timezone``: the zone of that schedule.
    """

    grace: float = 0.0
    cron: str = ""
    timezone: str = "UTC"


class SilenceTimeout(msgspec.Struct, frozen=True):
    """How long an entity may send no events before an alarm is raised.

    - ``after``: the allowed seconds of silence. With a cron schedule, they count from the scheduled time.
    - ``state``: the state of the alarm.
    - ``rule``: the id of the silence rule or the heartbeat, ``watchdog_alert.EXPECTED_BY``, or empty if it was learnt.
    - ``timetable``: only set for a heartbeat.
    """

    after: float
    state: int = 2
    rule: str = ""
    timetable: Timetable | msgspec.UnsetType = msgspec.UNSET

    @property
    def cron(self) -> str:
        return self.timetable.cron if self.timetable else ""

    @property
    def slack(self) -> float:
        """The seconds by which a "no events" alarm may be late, because last-seen times are written only this often."""
        return min(self.after / 10, _MAX_CRON_SLACK if self.cron else _MAX_SLACK)

    def due(self, received_at: float) -> float:
        """Return when an entity is expected to send its next event, given the time of its last one."""
        return self.deadline(received_at) - (self.timetable.grace if self.timetable else 0.0)

    def deadline(self, received_at: float) -> float:
        """Return when the entity counts as silent, given the recorded time of its last event."""
        if self.timetable and self.timetable.cron:
            # A call within the slack may not have been recorded, so assume that such a run took place.
            return next_run(self.timetable.cron, self.timetable.timezone, received_at + self.slack) + self.after
        return received_at + self.after + self.slack

    def next_deadline(self, missed_at: float) -> float:
        """Return when a heartbeat's job misses another run, if it missed one at ``missed_at``."""
        timetable = self.timetable or Timetable()
        if timetable.cron:
            return next_run(timetable.cron, timetable.timezone, missed_at - self.after) + self.after
        return missed_at + self.after - timetable.grace

    def deadline_from(self, start: float) -> float:
        """Return the deadline for an entity's next event, if events are expected again from ``start`` on.

        If the entity is a cron job, an execution scheduled exactly at ``start`` must send an event too.
        """
        return self.deadline(start - self.slack - 1 if self.cron else start)


SHORTEST_TIMEOUT = SilenceTimeout(SILENCE_FACTOR * MIN_INTERVAL)
"""The shortest silence timeout that can be learnt, which applies to a source that sends continuously."""


class SendingPattern(msgspec.Struct, frozen=True):
    """The timing of a source's past events, from which Canopsis learns how long the source may be silent.

    - ``since``, ``last``: the times of the first and the latest event.
    - ``pauses``: the longest recent gaps between events, each as (length in seconds, end time).
    """

    since: float
    last: float
    pauses: tuple[tuple[float, float], ...] = ()

    def after(self, received_at: float, awake_since: float) -> SendingPattern:
        """Return the sending pattern updated with a new event. Gaps during which Canopsis was down are ignored."""
        if received_at <= self.last or self.last < awake_since:
            return SendingPattern(self.since, max(received_at, self.last), self.pauses)
        pauses = [*self.pauses, (received_at - self.last, received_at)]
        if len(pauses) > MIN_SAMPLES:
            # Drop one gap at a time: if all expired at once, the next ordinary gap would look long.
            old = [
                pause
                for pause in pauses
                if received_at - pause[1] > max(_PAUSE_RETENTION, MIN_SAMPLES * self._normal_interval())
            ]
            pauses.remove(old[0] if old else min(pauses))
        return SendingPattern(self.since, received_at, tuple(pauses))

    def watch(self) -> SilenceTimeout | None:
        """Return how long the source may send nothing, learnt from its past gaps. None if there is too little data."""
        if len(self.pauses) < MIN_SAMPLES or self.last - self.since < MIN_SAMPLES * self._normal_interval():
            return None
        return SilenceTimeout(float(round(SILENCE_FACTOR * self._normal_interval())))

    def _normal_interval(self) -> float:
        return max(MIN_INTERVAL, sorted(self.pauses, reverse=True)[_IGNORED_OUTAGES][0])


def names_of_alarm(entity_id: str, connectors: Sequence[str]) -> dict[str, str | None]:
    """Return the connector, component and resource fields for the "no events" alarm of an entity.

    A connector (an event source) cannot have an alarm itself. The alarm is raised on the host that has the connector's
    name, because the connector usually runs there.
    """
    kind, first, second = names_in(entity_id)
    if kind == "connector":
        return {"connector": first, "connector_name": second, "component": second, "resource": first + SOURCE_SUFFIX}
    _, connector, name = names_in(connectors[0]) if connectors else ("", "canopsis", "entities")
    return {"connector": connector, "connector_name": name, "component": first, "resource": second}


def source_of_alarm(entity_id: str) -> str | None:
    """If this entity's alarm is about a connector (an event source), return that connector's id."""
    if not entity_id.endswith((SOURCE_SUFFIX, _LOSS_SUFFIX)):
        return None
    kind, host, service = names_in(entity_id)
    if kind != "resource" or service is None:
        return None
    suffix = _LOSS_SUFFIX if service.endswith(_LOSS_SUFFIX) else SOURCE_SUFFIX
    return connector_id(service.removesuffix(suffix), host)


def alarm_entity_of_source(source_id: str) -> str:
    _, connector, connector_name = names_in(source_id)
    return id_of(connector_name or "", connector + SOURCE_SUFFIX)


def loss_entity_of_source(source_id: str) -> str:
    """Return the id of the service that has the alarm for a source's lost failures."""
    _, connector, connector_name = names_in(source_id)
    return id_of(connector_name or "", connector[: MAX_NAME - len(_LOSS_SUFFIX)] + _LOSS_SUFFIX)


def is_loss_entity(entity_id: str) -> bool:
    return entity_id.endswith(_LOSS_SUFFIX) and source_of_alarm(entity_id) is not None


def silence_output(entity_id: str, watch: SilenceTimeout) -> str:
    kind, first, second = names_in(entity_id)
    who = f"the source {first}/{second}" if kind == "connector" else f"{first}/{second}" if second else first
    if watch.timetable and watch.timetable.cron:
        schedule = f"{watch.timetable.cron}, {watch.timetable.timezone}"
        return f"{who} has not called within {text_of(watch.after)} of its scheduled time ({schedule})"
    why = f"expected by {watch.rule}" if watch.rule else f"{SILENCE_FACTOR} times its usual pause"
    return f"{who} has sent nothing for more than {text_of(watch.after)} ({why})"
