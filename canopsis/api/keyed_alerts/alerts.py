"""Opens, updates and closes alerts that their source identifies by a key, such as PagerDuty's ``dedup_key``."""

from collections.abc import Iterable
from typing import NamedTuple

import msgspec

from canopsis.api.events import intake
from canopsis.api.events.intake import ValidatedBatch
from canopsis.api.http.call import Call
from canopsis.api.keyed_alerts import deferred
from canopsis.base.hashing import blake2b
from canopsis.core.entities.entity import connector_id, id_of
from canopsis.errors import StoreError
from canopsis.sources.conversion import BEST_MAPPING
from canopsis.sources.keyed_alerts.teams import FURTHER_TEAMS, split_by_team
from canopsis.sources.webhook import Raw
from canopsis.store import keyed_alerts
from canopsis.store.keyed_alerts import KeyedAlert


class _Change(NamedTuple):
    """An event to publish, and the alerts to store if that event passes validation."""

    event: Raw | None
    alerts: dict[str, KeyedAlert]


class PendingEvents(NamedTuple):
    """The events of a request, not yet published.

    Attributes:
        recovered: The alerts to store after publishing. If that fails, the sender's retry must still find them open.
    """

    events: list[Raw]
    validated: ValidatedBatch
    recovered: dict[str, KeyedAlert]


class KeyedAlerts:
    """Converts the alerts that one request opens, updates or closes into Canopsis events.

    Call ``load`` or ``load_or_defer`` first, and ``send`` last.
    """

    def __init__(self, call: Call, connector: str, connector_name: str) -> None:
        self._call = call
        self._source = {"connector": connector, "connector_name": call.own_source_name(connector, connector_name)}
        self._known: dict[str, KeyedAlert] = {}
        self._changes: list[_Change] = []
        self._received = call.now
        self._deferred_by: StoreError | None = None

    def id_of(self, key: str) -> str:
        """Return the id of the alert that the source calls ``key``."""
        names = "\0".join([*self._source.values(), key])
        return blake2b(names.encode(errors="surrogatepass"), digest_size=16).hexdigest()

    def load(self, alert_ids: Iterable[str]) -> None:
        self._known = self._call.ask(keyed_alerts.get_all, set(alert_ids))

    def load_or_defer(self, alert_ids: Iterable[str]) -> None:
        """Load alerts. If the request has to wait in the spool, load none, and let ``send`` store the request.

        Raises StoreError if the database is unavailable and the request cannot wait.
        """
        queue = deferred.queue_of(self._call)
        if queue is not None and queue.has_backlog():
            # One of the waiting requests may open the alert that this one closes.
            self._deferred_by = StoreError("earlier requests still wait for the database")
            return
        try:
            self.load(alert_ids)
        except StoreError as error:
            if queue is None:
                raise
            self._deferred_by = error

    def find_mapping(self) -> int:
        """Return the naming that the source has used. Raises StoreError."""
        if self._deferred_by is not None:
            return BEST_MAPPING  # The request is converted again when it leaves the spool.
        return self._call.site.source_mappings.get(connector_id(*self._source.values()))

    def get(self, alert_id: str) -> KeyedAlert | None:
        """Return a loaded alert; None if it is unknown, from another tool, or about an entity the caller cannot see."""
        alert = self._known.get(alert_id)
        if alert is None or alert.check is None:
            return alert
        is_own = self._source.items() <= alert.check.items()
        return (
            alert if is_own and self._call.reaches(id_of(alert.check["component"], alert.check["resource"])) else None
        )

    def open_check(self, alert_id: str) -> Raw | None:
        alert = self.get(alert_id)
        return alert.check if alert and alert.is_open else None

    def open(self, alert_id: str, check: Raw) -> None:
        """Open or update an alert from the event ``check``. An already open alert keeps its host and service."""
        before = self.open_check(alert_id) or check
        entity = {"component": before["component"], "resource": before["resource"]}
        check = check | entity | self._source | {"alert_fingerprint": alert_id}
        if earlier_teams := before.get(FURTHER_TEAMS):
            # Otherwise the alert of a team that is no longer named would never end.
            check[FURTHER_TEAMS] = [
                *earlier_teams,
                *(team for team in check.get(FURTHER_TEAMS, ()) if team not in earlier_teams),
            ]
        self._change(alert_id, KeyedAlert(check, is_open=True), check)

    def add_past(self, alert_id: str, check: Raw, *, start: float, stop: float) -> None:
        """Report an alert that has already ended with its own times, unless it was seen firing. Call ``close`` next."""
        known = self.get(alert_id)
        # A stored time marks an earlier attempt at this, whose events may not have been published.
        if known is None or known.check is None or "timestamp" in known.check:
            check = check | self._source | {"alert_fingerprint": alert_id}
            self._change(alert_id, KeyedAlert(check | {"timestamp": stop}, is_open=False), check | {"timestamp": start})

    def close(self, alert_id: str) -> None:
        """Close an alert with an OK event, even if it is already closed: the earlier event may have been lost."""
        alert = self.get(alert_id)
        if alert and alert.check:
            self._change(alert_id, KeyedAlert(alert.check, is_open=False), alert.check | {"state": 0})
        elif alert_id not in self._known:
            self._change(alert_id, KeyedAlert(None, is_open=False), None)

    def act(self, alert_id: str, event_type: str, **fields: object) -> None:
        """Add an event that acts on one alert, such as an acknowledgement.

        A closed alert is skipped, because its host or service may by now have a different alarm.
        """
        if check := self.open_check(alert_id):
            names = {
                name: check[name] for name in (*self._source, "component", "resource", FURTHER_TEAMS) if name in check
            }
            action = names | fields | {"event_type": event_type, "alert_fingerprint": alert_id}
            self._changes += (_Change(event, {}) for event in split_by_team(action))

    def _change(self, alert_id: str, alert: KeyedAlert, event: Raw | None) -> None:
        self._known[alert_id] = alert
        self._changes += (_Change(own, {alert_id: alert}) for own in (split_by_team(event) if event else [None]))

    def send(self, body: msgspec.Struct | None = None) -> ValidatedBatch:
        """Store the alerts, and then publish their events. Without the database, spool the request instead.

        ``body`` replaces the body of a spooled request. Use it to keep a generated key, and to leave out a secret.
        Raises RequestError (400 if all events are rejected, or 503), and StoreError.
        """
        validated = self._validate()
        if self._deferred_by is not None:
            intake.reject_if_invalid(validated)
            return self._defer(validated, body, self._deferred_by)
        try:
            pending = self._store(validated)
            if pending.events:
                intake.accept(validated, self._call)
            store_alerts(self._call, pending.recovered)
        except StoreError as error:
            return self._defer(validated, body, error)
        return validated

    def _defer(self, validated: ValidatedBatch, body: msgspec.Struct | None, error: StoreError) -> ValidatedBatch:
        if not deferred.defer(self._call, body, self._received):
            raise error
        return validated

    def store(self) -> PendingEvents:
        """Store the alerts whose events are valid, except for recoveries, and return the events to publish."""
        return self._store(self._validate())

    @property
    def _events(self) -> list[Raw]:
        return [change.event for change in self._changes if change.event is not None]

    def _validate(self) -> ValidatedBatch:
        return intake.validate_events(self._events, self._call.backend, sender=intake.sender_of(self._call))

    def _store(self, validated: ValidatedBatch) -> PendingEvents:
        results = iter(validated.results)
        accepted = [change for change in self._changes if change.event is None or next(results)["status"] == "accepted"]
        changed: dict[str, KeyedAlert] = {}
        recovered: dict[str, KeyedAlert] = {}
        for change in accepted:
            for alert_id, alert in change.alerts.items():
                if change.event is not None and change.event.get("state") == 0:
                    recovered[alert_id] = alert
                else:
                    changed[alert_id] = alert
                    recovered.pop(alert_id, None)
        store_alerts(self._call, changed)
        return PendingEvents(self._events, validated, recovered)


def store_alerts(call: Call, alerts: dict[str, KeyedAlert]) -> None:
    if alerts:
        call.ask(keyed_alerts.put_all, alerts, call.now)
