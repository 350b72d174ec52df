"""The notification logic of release 5e6e166. It can only be imported with that release on the path."""

from __future__ import annotations

from itertools import count

import msgspec
from canopsis.core.notifying.notice import Heard, Notice, is_alone
from canopsis.core.notifying.rounds import Round, alert_of
from canopsis.core.notifying.who import Directory
from canopsis.core.why.explanation import Delivery
from canopsis.core.why.forecast import forecast
from canopsis.core.why.summary import Record, folded_by

from canopsis.core.lifecycle.alert import alert_body
from canopsis.core.rules.notification import KIND, USUAL, happened
from tests.paging_simulator import documents
from tests.paging_simulator.observations import Prediction
from tests.paging_simulator.pipelines.why import deliveries_of, predictions_of


class Pipeline:
    max_attempts = 12

    def __init__(self, simulation) -> None:
        self._simulation = simulation
        self._notices: dict[str, Notice] = {}
        self._changes: list[Heard] = []
        self._last_batch: list[Heard] = []
        self._message_numbers = count()
        self.configure()

    def configure(self) -> None:
        simulation, site = self._simulation, self._simulation.day.site
        self._rules = documents.compile_rules(KIND, [*map(documents.rule_document, simulation.rules.values())])
        self._paging_rules = {each.rule.id: each for each in self._rules.rules if each.rule.to}
        self._directory = Directory(site.receivers, documents.stored_contacts(site), simulation.rotas())

    def receive(self, change, event) -> None:
        if not change.steps:
            return
        alert = alert_body(change, event)
        words = happened(alert)
        matching = [each for each in self._rules.matching_ever(alert) if not each.act.on.isdisjoint(words)]
        for each in matching:
            if each.rule.notifier and alert["snooze"] is None and "resolve" not in words:
                self._send(each.rule.id, alert, each.rule.id)
        rule_ids = tuple(each.rule.id for each in matching if each.rule.to)
        now = self._simulation.now
        heard = Heard(alert["alarm_id"], event.event_id, words, rule_ids, (), alert["state"], now, is_alone(event))
        self._changes.append(heard)

    def dispatch(self) -> float | None:
        simulation, now = self._simulation, self._simulation.now
        self._last_batch, self._changes = self._changes, []
        due = [name for name, notice in self._notices.items() if notice.wake_at is not None and notice.wake_at <= now]
        work = self._round(self._notices, simulation.grouping.behind_since)
        work.run(self._last_batch, due)
        for name, letters in work.moved.items():
            notice = self._notices[name]
            for letter in letters:
                alert = alert_of(simulation.alarms.by_id[notice.alarm_id], letter, now)
                for destination in letter.to:
                    self._send(notice.rule, alert, destination)
        return min((each.wake_at for each in self._notices.values() if each.wake_at is not None), default=None)

    def note_outcome(self, _entry) -> None:
        """This release does not look at the outcome of a delivery."""

    def restart(self) -> None:
        self._notices = msgspec.convert(msgspec.to_builtins(self._notices), dict[str, Notice])
        self._changes = [*self._last_batch, *self._changes]
        self._last_batch = []

    def explain(self, alarm) -> tuple[list[Delivery], list[Prediction]]:
        outbox = self._simulation.outbox
        own = [each for each in self._notices.values() if each.alarm_id == alarm.id]
        deliveries, of_cause = deliveries_of(outbox, alarm.id), []
        if alarm.cause is not None:
            folding = set(folded_by(own))
            about_cause = deliveries_of(outbox, alarm.cause.alarm_id, through=alarm.cause.name)
            deliveries += [each for each in about_cause if each.rule in folding]
            of_cause = [each for each in self._notices.values() if each.alarm_id == alarm.cause.alarm_id]
        waiting = [each for each in own if not each.over]
        foreseen = forecast(self._round({each.id: each for each in (*waiting, *of_cause)}), alarm) if waiting else []
        deliveries.sort(key=lambda each: each.created)
        record = Record(alarm, self._simulation.now, {}, {each.rule: each for each in own}, [], deliveries, foreseen)
        return record.told(), predictions_of(record)

    def _round(self, notices: dict[str, Notice], grouped_until: float | None = None) -> Round:
        members: dict[str, dict[str, list[str]]] = {}
        for notice in self._notices.values():
            if notice.under:
                members.setdefault(notice.under, {})[notice.id] = notice.names
        now, alarms = self._simulation.now, self._simulation.alarms.by_id
        return Round(self._paging_rules, self._directory, now, grouped_until, alarms, notices, members)

    def _send(self, rule_id: str, alert: dict, destination: str) -> None:
        wording = next((each.act for each in self._rules.rules if each.rule.id == rule_id), USUAL)
        rendered = wording.message(f"message{next(self._message_numbers)}", alert)
        self._simulation.outbox.add(rendered, rule=rule_id, destination=destination)
