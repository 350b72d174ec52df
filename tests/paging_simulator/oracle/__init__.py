"""Checks a simulated day against the guarantee in docs/how-it-works.md.

The oracle imports nothing from Canopsis. It knows the generated operations, and what users saw of the product.
"""

from __future__ import annotations

from tests.paging_simulator.observations import Observations
from tests.paging_simulator.oracle import alarm_list, lower_bound, updates, upper_bound, why
from tests.paging_simulator.oracle.duties import find_duties
from tests.paging_simulator.oracle.model import DayModel
from tests.paging_simulator.oracle.report import VIOLATION_KINDS, Report
from tests.paging_simulator.scenario import Day

__all__ = ["VIOLATION_KINDS", "check_day"]


def check_day(day: Day, observations: Observations) -> Report:
    model, report = DayModel(day, observations), Report()
    duties = find_duties(model)
    alarm_list.check_reports_are_listed(model, report)
    for alarm in model.alarms.values():
        own_duties = duties[alarm.id]
        lower_bound.check_somebody_is_reached(alarm, own_duties, report)
        for duty in own_duties:
            lower_bound.check_escalation(duty, report)
        lower_bound.check_direct_rules(model, alarm, report)
        upper_bound.check_pages(model, alarm, duties, report)
        updates.check_labels(model, alarm, report)
        updates.check_updates(model, alarm, report)
        updates.check_resolution(model, alarm, own_duties, report)
        alarm_list.check_causes(model, alarm, report)
        alarm_list.check_storm_is_one_page(model, alarm, own_duties, report)
        alarm_list.check_mark(model, alarm, duties, report)
    for explanation in observations.explanations:
        why.check_explanation(model, explanation, duties, report)
    return report
