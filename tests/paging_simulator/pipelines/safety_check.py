"""Runs the product's safety check in a simulated day."""

from collections.abc import Iterator
from functools import partial
from math import inf

from canopsis.core import safety_check
from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.notifications.why.diagnosis import diagnose, index_failing_problems
from canopsis.core.rules.rule_set import RuleSet
from tests.paging_simulator.documents import MIDNIGHT
from tests.paging_simulator.scenario import SaveRule


class SafetyCheck:
    """Checks once a minute while an alarm is critical."""

    def __init__(self, simulation, database) -> None:
        self._simulation, self._database = simulation, database
        self._patience: dict[str, safety_check.Patience] = {}
        self._last_summary_at: float | None = None
        self._reported: set[str] = set()
        self._is_scheduled = False
        self._delivered_count = 0
        self._delivered_at: safety_check.LastDeliveries = {}
        self.rules = RuleSet()

    def note_change(self, alarm) -> None:
        if alarm.state in safety_check.WATCHED_STATES and not self._is_scheduled:
            self._schedule(not_before=self._simulation.now + safety_check.MIN_CRITICAL_TIME)

    def _schedule(self, not_before: float) -> None:
        self._is_scheduled = True
        self._simulation.schedule(self._simulation.next_beat(safety_check.INTERVAL, not_before), self._check)

    def _check(self) -> None:
        simulation, now = self._simulation, self._simulation.now
        observations = simulation.observations
        critical = [alarm for alarm in simulation.alarms.open_alarms() if alarm.state in safety_check.WATCHED_STATES]
        delivered_at = self._find_last_deliveries()
        missed = safety_check.find_missed_alarms(
            critical, causes=simulation.alarms.by_id, delivered_at=delivered_at, now=now
        )
        missed = [missed_alarm for missed_alarm in missed if missed_alarm.id not in self._reported]
        down_until = simulation.sender.down_until
        decision = safety_check.decide_summary(
            {missed_alarm.id: self._diagnose(missed_alarm) for missed_alarm in missed},
            patience=self._patience,
            reported=self._reported,
            last_summary_at=self._last_summary_at,
            sender_up_since=down_until if down_until <= now else None,
            now=now,
        )
        self._patience = decision.patience
        if decision.alarm_ids:
            self._last_summary_at = now
            self._reported.update(decision.alarm_ids)
            alarm_ids = dict.fromkeys(
                missed_alarm.alarm.id for missed_alarm in missed if missed_alarm.id in decision.alarm_ids
            )
            observations.safety_reports += [(simulation.time_of_day, alarm_id) for alarm_id in alarm_ids]

        self._is_scheduled = False
        if critical:
            self._schedule(not_before=0)

    def _find_last_deliveries(self) -> safety_check.LastDeliveries:
        simulation = self._simulation
        feeds = {rule.id for rule in simulation.day.site.rules if rule.direct}
        delivered = [message for message in simulation.observations.messages if message.delivered < inf]
        if len(delivered) != self._delivered_count:
            self._delivered_count = len(delivered)
            self._delivered_at = safety_check.last_deliveries(
                named
                for message in delivered
                if message.destination not in feeds
                for named in self._list_named(message)
            )
        return self._delivered_at

    def _list_named(self, message) -> Iterator[safety_check.DeliveredMessage]:
        """Yield what the store finds of a message: the alerts of its own alarm, and the mentions in its log entry."""
        simulation = self._simulation
        yield safety_check.DeliveredMessage(
            simulation.alarms.by_id[message.alarm_id].entity_id,
            MIDNIGHT + message.delivered,
            message.happened,
            alert_ids=[alert.id for alert in read_alerts(simulation.outbox.by_id[message.id].snapshot)] or [""],
        )
        entry = self._database.sent.get(message.id)
        if entry is not None and entry.kind == "page":
            for entity_id, alerts in entry.mentions.items():
                yield safety_check.DeliveredMessage(entity_id, entry.at, entry.happened, alerts)

    def _diagnose(self, missed: safety_check.MissedAlarm) -> safety_check.Diagnosis:
        simulation = self._simulation
        edits = (edit for edit in simulation.day.operations_of(SaveRule) if edit.at <= simulation.time_of_day)
        saved_at = {edit.rule.id: MIDNIGHT + edit.at for edit in edits}
        explain = partial(diagnose, missed, rules=self.rules, now=simulation.now, rules_saved_at=saved_at)
        # These alerts can stay listed all day, and deciding about them every minute would slow the simulator down.
        if (diagnosis := explain(escalations=())).reason in ("no_rule", "unnotified", "off_hours"):
            return diagnosis
        problems = index_failing_problems([simulation.pipeline.decide_about(missed.alarm)])
        return explain(escalations=problems.get(missed.key, ()))
