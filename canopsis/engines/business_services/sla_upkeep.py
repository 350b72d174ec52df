"""Visits each business service about once a minute, to store its daily uptime totals and check its error budget."""

from collections.abc import Mapping, Sequence
from functools import partial
from math import inf

from canopsis.core.business_services.budget_alarm import BURN_SECONDS, budget_state
from canopsis.core.business_services.business_service import BUDGET_SUFFIX, BusinessService
from canopsis.core.business_services.checks import check_event
from canopsis.core.business_services.health import HEALTHY, OK
from canopsis.core.business_services.history import Version
from canopsis.core.events.event import Event
from canopsis.core.schedules.schedule import Period
from canopsis.engines.business_services.tracker import MemberTracker
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store.business_services import figures, history, sums
from canopsis.store.mongo.operations import Operation

ROUND_SECONDS = 60.0
BATCH_SIZE, BATCH_SECONDS = 50, 1.5
"""How many business services are visited together, and the time between two batches."""

Versions = Mapping[str, Sequence[Version]]


class SlaUpkeep:
    def __init__(self, tracker: MemberTracker, failed: FailedItems) -> None:
        self._tracker = tracker
        self._failed = failed
        self._waiting: list[str] = []
        self._round_began = self._batch_began = -inf
        self._summed_until: dict[str, int] = {}

    def run(self, recorded_until: int, now: float, ctx: Context) -> tuple[list[Operation], list[Event]]:
        """Process the SLAs of the next few business services.

        Returns the writes of their daily uptime totals, and the events that report the state of their error budgets.
        ``recorded_until`` is the Unix time before which their stored history no longer changes.
        """
        nodes = self._tracker.graph.nodes
        if not self._waiting and not 0 <= now - self._round_began < ROUND_SECONDS:
            self._waiting, self._round_began = list(nodes), now
        if not self._waiting or 0 <= now - self._batch_began < BATCH_SECONDS:
            return [], []
        visited, self._waiting, self._batch_began = self._waiting[:BATCH_SIZE], self._waiting[BATCH_SIZE:], now

        def visit(service_ids: Sequence[str]) -> tuple[list[Operation], list[Event]]:
            versions = ctx.ask(history.versions, [name for name in service_ids if name in nodes])
            events = self._budget_events([nodes[name].definition for name in versions], versions, now, ctx)
            return self._daily_sums(versions, recorded_until, now, ctx), events

        results = self._failed.attempt_batch("SLA of business service", visited, visit)
        return [write for writes, _ in results for write in writes], [
            event for _, events in results for event in events
        ]

    def _daily_sums(self, versions: Versions, recorded_until: int, now: float, ctx: Context) -> list[Operation]:
        due = []
        for name, own in versions.items():
            midnight = own[-1].terms.midnight(recorded_until)
            if own[0].since < midnight != self._summed_until.get(name):
                due.append((name, midnight))
        totals = ctx.ask(sums.running_totals, due, versions, now) if due else {}
        self._summed_until.update(due)
        return [sums.insert(name, total) for (name, _), total in totals.items()]

    def _budget_events(
        self, services: Sequence[BusinessService], versions: Versions, now: float, ctx: Context
    ) -> list[Event]:
        watched = [service.id for service in services if service.sla and service.sla.target and service.sla.burn_alarm]
        last_day = Period(int(now) - BURN_SECONDS, int(now))
        spans = [(name, Period(max(last_day.start, versions[name][0].since), last_day.stop)) for name in watched]
        measured = ctx.ask(sums.measure, spans, versions, now) if spans else []
        corrections = ctx.ask(history.corrections, watched, last_day) if spans else {}
        down = {}
        for (name, span), totals in zip(spans, measured, strict=True):
            own = corrections.get(name, ())
            down[name] = ctx.ask(sums.apply_corrections, name, span, totals, corrections=own, now=now).down
        # A budget is exceeded only by downtime, so a healthy service without any needs no figures.
        at_risk = {
            service.id: versions[service.id]
            for service in services
            if service.id in down and (down[service.id] or self._get_budget_state(service) != OK)
        }
        months = {x.business_service: x for x in ctx.ask(figures.of_period, at_risk, "", now)}

        events = []
        for service in services:
            state, output = budget_state(service, down.get(service.id, 0), months.get(service.id))
            event = partial(check_event, service, state, output, now, suffix=BUDGET_SUFFIX)
            if state != OK:
                events.append(event(down=int(down[service.id]), budget_left=months[service.id].budget_left or 0))
            elif self._get_budget_state(service) != OK:
                events.append(event())
        return events

    def _get_budget_state(self, service: BusinessService) -> int:
        return self._tracker.alarm_statuses.get(service.entity_id + BUDGET_SUFFIX, HEALTHY).state
