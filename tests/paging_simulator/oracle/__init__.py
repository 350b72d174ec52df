"""Checks a simulated day against the paging guarantee.

The oracle imports nothing from Canopsis. It works from what the sources said, the actions of people and the messages
accepted. Of the alarm list it reads only what the guarantee refers to: the groups, the mark "nobody notified", whether
an alarm flaps, and when it was closed.
"""

from tests.paging_simulator.observations import Observations
from tests.paging_simulator.oracle import truthfulness
from tests.paging_simulator.oracle.ceiling import check_ceiling
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.floor import check_floor
from tests.paging_simulator.oracle.ladders import check_ladders
from tests.paging_simulator.oracle.manual_pages import check_manual_pages
from tests.paging_simulator.oracle.mutes import add_mutes
from tests.paging_simulator.oracle.people import merge_channels
from tests.paging_simulator.oracle.problems import find_problems
from tests.paging_simulator.oracle.shared_alarms import check_cause_acks, check_shared_acks
from tests.paging_simulator.oracle.violation import VIOLATION_KINDS, Violation
from tests.paging_simulator.scenario import Day

__all__ = ["VIOLATION_KINDS", "Violation", "check_day"]


def check_day(day: Day, observations: Observations) -> list[Violation]:
    facts = Facts(day, merge_channels(day.site, observations))
    problems = find_problems(facts)
    add_mutes(facts, problems)
    return [
        *(violation for problem in problems for violation in check_floor(facts, problem)),
        *check_shared_acks(facts, problems),
        *check_cause_acks(facts, problems),
        *check_ceiling(facts, problems),
        *check_ladders(facts, problems),
        *check_manual_pages(facts),
        *truthfulness.check_messages(facts),
        *truthfulness.check_first_lines(facts, problems),
        *truthfulness.check_safety_reports(facts, problems),
        *truthfulness.check_explanations(facts),
    ]
