"""Reads each source's Alertmanager in the background, and publishes what its webhook does not report."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from math import inf

import msgspec

from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.alertmanagers.alertmanager import CONNECTOR, KIND, Alertmanager, Reading, RemoteAlert
from canopsis.core.alertmanagers.comparison import (
    Comparison,
    StatusChange,
    TrackedAlert,
    key_of,
    lift_silences,
    track_alerts,
)
from canopsis.core.decoding.normalise import normalise
from canopsis.core.entities.entity import connector_id
from canopsis.core.event_types.alert_status import STATUSES, AlertStatus
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.subject import source_type_of
from canopsis.errors import DeliveryError
from canopsis.notifiers.write_back import alertmanager_api
from canopsis.runtime.contract import Context, Effects, Engine, to_the_chain
from canopsis.sources.webhook import Raw, WebhookRequest
from canopsis.sources.webhooks import alertmanager as webhook
from canopsis.store import alertmanagers, source_mappings
from canopsis.store.alertmanagers import ReadStatus
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.mongo.operations import Delete, Document, Operation, Writes

READ_INTERVAL = 9.0
"""The least number of seconds between two readings of an Alertmanager. With a beat of five seconds, that gives ten."""

MAX_THREADS = 8

_LOG = logging.getLogger(__name__)


@dataclass(slots=True)
class _Source:
    alertmanager: Alertmanager
    comparison: Comparison
    reading: Future[Reading] | None = None
    started_at: float = -inf


class AlertmanagerReader(Engine):
    """An engine that consumes no events. Its periodic task never waits for an Alertmanager."""

    def __init__(self) -> None:
        self._declared = LiveDeclared([KIND])
        self._threads = ThreadPoolExecutor(MAX_THREADS, thread_name_prefix="alertmanager")
        self._sources: dict[str, _Source] = {}
        self._may_have_removed_sources = True

    def beat(self, now: float, ctx: Context) -> Effects:
        """Evaluate the readings that have finished, and start those that are due. Raises StoreError."""
        declared: Mapping[str, Alertmanager] = self._declared.current(ctx)[KIND.name]
        if not declared and not self._may_have_removed_sources:
            return Effects()
        statuses = ctx.ask(alertmanagers.read_statuses)
        self._update_sources(declared, statuses)
        removed = statuses.keys() - declared.keys()
        self._may_have_removed_sources = bool(statuses or declared)
        finished = [name for name, source in self._sources.items() if source.reading and source.reading.done()]
        alarms = ctx.ask(alertmanagers.find_alarms, [*finished, *removed]) if finished or removed else []

        effects = Effects()
        for name in removed:
            effects.publish += to_the_chain(_build_events(lift_silences(self._track(name, alarms), now), now))
            _add(effects.afterwards, alertmanagers.COLLECTION, Delete(name))
        for name in finished:
            status = self._evaluate(self._sources[name], self._track(name, alarms), effects, ctx)
            if status != statuses.get(name):
                _add(effects.write, alertmanagers.COLLECTION, alertmanagers.status_update(name, status))
                if status.error:
                    _LOG.warning("the Alertmanager of %s cannot be read: %s", name, status.error)
        for source in self._sources.values():
            if source.reading is None and not 0 <= now - source.started_at < READ_INTERVAL:
                source.reading = self._threads.submit(alertmanager_api.read, source.alertmanager, now)
                source.started_at = now
        return effects

    def forget_beat(self) -> None:
        self._sources, self._may_have_removed_sources = {}, True

    def close(self) -> None:
        self._threads.shutdown(wait=False, cancel_futures=True)

    @property
    def is_idle(self) -> bool:
        return all(source.reading is None or source.reading.done() for source in self._sources.values())

    def _update_sources(self, declared: Mapping[str, Alertmanager], statuses: Mapping[str, ReadStatus]) -> None:
        sources = {}
        for name, alertmanager in declared.items():
            source, status = self._sources.get(name), statuses.get(name)
            if source is None or source.alertmanager != alertmanager:
                is_confirmed = status is not None and status.is_confirmed and status.url == alertmanager.url
                source = _Source(alertmanager, Comparison(is_confirmed))
            sources[name] = source
        self._sources = sources

    def _track(self, source: str, alarms: Iterable[Document]) -> list[TrackedAlert]:
        tracked: list[TrackedAlert] = []
        for alarm in alarms:
            alerts = self.failed_items.attempt(f"the alerts of alarm {alarm['_id']}", read_alerts, alarm)
            tracked += track_alerts(source, alarm, alerts or ())
        return tracked

    def _evaluate(self, source: _Source, tracked: Sequence[TrackedAlert], effects: Effects, ctx: Context) -> ReadStatus:
        """Add the events and writes that follow from a finished reading to ``effects``."""
        future, source.reading = source.reading, None
        assert future is not None  # noqa: S101 - the caller has checked that it has finished
        comparison = source.comparison
        try:
            reading = future.result()
        except DeliveryError as error:
            comparison.interrupt()
            return ReadStatus(source.alertmanager.url, comparison.is_confirmed, str(error))

        self._report_returned_alerts(source.alertmanager.id, tracked, reading, effects=effects, ctx=ctx)
        changes = comparison.compare(tracked, reading)
        effects.publish += to_the_chain(_build_events(changes, ctx.now))
        for change in changes:
            if change.status.has_ended:
                _add(effects.write, alertmanagers.VANISHED, alertmanagers.vanished_update(change.tracked, reading.at))
        return ReadStatus(source.alertmanager.url, comparison.is_confirmed)

    def _report_returned_alerts(
        self, name: str, tracked: Sequence[TrackedAlert], reading: Reading, *, effects: Effects, ctx: Context
    ) -> None:
        """Report the alerts that Canopsis has ended and that fire again.

        Alertmanager never sent their recovery, so it takes them for already sent until its ``repeat_interval``.
        """
        unmuted = (alert for alert in reading.alerts if alert.fingerprint not in reading.muted)
        active = {key_of(alert): alert for alert in unmuted if alert.status.state == "active"}
        returned = ctx.ask(alertmanagers.find_vanished, name, active.keys()) if active else {}
        if not returned:
            return
        mapping = ctx.ask(source_mappings.read_all).get(connector_id(CONNECTOR, name), 1)
        request = WebhookRequest(ctx.now, name=name, mapping=mapping)
        last_seen = {alert.key: alert.reporter.last_seen for alert in tracked}
        for key, vanished in returned.items():
            _add(effects.afterwards, alertmanagers.VANISHED, alertmanagers.vanished_delete(name, key))
            if last_seen.get(key, 0.0) > vanished.at:
                continue  # The webhook has reported it after all.
            # The names depend on parameters of the webhook's URL, so the earlier ones are used.
            names = {"component": vanished.component, "resource": vanished.resource}
            raw = _convert_alert(active[key], request) | names
            raw["source_type"] = source_type_of(vanished.resource)
            if vanished.alert_group:
                raw["alert_group"] = vanished.alert_group  # Only the webhook has the key of a group.
            if check := self.failed_items.attempt(f"an alert of {name}", normalise, raw, ctx.now):
                effects.publish += to_the_chain([check])


def _convert_alert(alert: RemoteAlert, request: WebhookRequest) -> Raw:
    """Return the check that the webhook would bring for a firing alert."""
    fields = msgspec.to_builtins(alert)
    del fields["endsAt"]
    [event] = webhook.convert_alerts([fields | {"status": "firing"}], lambda sent: webhook.event_of(sent, {}, request))
    return event | {"connector": CONNECTOR, "connector_name": request.name}


def _build_events(changes: Iterable[StatusChange], now: float) -> list[Event]:
    events: dict[str, Event] = {}
    for tracked, status in changes:
        alarm_id = tracked.names["_id"]
        if alarm_id not in events:
            events[alarm_id] = internal_event(AlertStatus, tracked.names, now)
        events[alarm_id].extra.setdefault(STATUSES, []).append(msgspec.to_builtins(status))
    return list(events.values())


def _add(writes: Writes, collection: str, operation: Operation) -> None:
    writes.setdefault(collection, []).append(operation)
