"""Makes days by varying the regression scenarios, because faults cluster around earlier ones.

A seed gives the same day only until a scenario is added.
"""

import re
from contextlib import suppress
from dataclasses import replace
from functools import cache
from importlib import import_module
from pathlib import Path
from random import Random
from unittest.mock import patch

from tests.paging_simulator import personal_paging
from tests.paging_simulator.alerts import AlertStories
from tests.paging_simulator.generator import DayBuilder, generate_rule
from tests.paging_simulator.groups import generate_page_action
from tests.paging_simulator.repairs import generate_repair
from tests.paging_simulator.scenario import (
    CLUSTER,
    CRITICAL,
    DAY,
    HOUR,
    MINUTE,
    OK,
    SENDER,
    UNKNOWN,
    Day,
    DeleteRule,
    PageByHand,
    Repair,
    Report,
    Restart,
    SaveRule,
    host_of,
)
from tests.unit.paging_scenarios import playing

MAX_OPERATIONS = 22
"""Longer scenarios are not varied. Short days are what makes this search fast."""


@cache
def collect_scenarios() -> list[Day]:
    days = []

    def record_day(*operations, **site_fields):
        site_fields.pop("paged", None)
        days.append(playing.build_day(*operations, **site_fields))
        raise StopIteration

    for path in sorted(Path(playing.__file__).parent.glob("test_*.py")):
        module = import_module(f"{playing.__package__}.{path.stem}")
        if not hasattr(module, "assert_guarantee_holds"):
            continue
        tests = [function for name, function in vars(module).items() if name.startswith("test_")]
        with patch.object(module, "assert_guarantee_holds", record_day):
            for test in (test for test in tests if not test.__code__.co_argcount):
                with suppress(StopIteration):
                    test()
    return [day for day in days if len(day.operations) <= MAX_OPERATIONS]


def vary_scenario(seed: int) -> Day:
    random = Random(seed)
    variation = Variation(random, random.choice(collect_scenarios()))
    changes = {
        variation.add_actions: 4,
        variation.add_page_action: 2,
        variation.add_trouble: 5,
        variation.add_restart: 2,
        variation.add_alert: 6,
        variation.add_reactions: 2,
        variation.add_cause: 3,
        variation.add_follower: 2,
        variation.add_repair: 2,
        variation.add_page_by_hand: 2,
        variation.add_ladders: 1,
        variation.change_rules: 4,
        variation.change_hours: 2,
        variation.move_operation: 4,
    }
    for change in random.choices([*changes], [*changes.values()], k=random.randint(2, 4)):
        variation.choose_focus()
        change()
    variation.end_problems()
    return Day(seed, variation.site, variation.sorted_operations())


class Variation(DayBuilder):
    """Each change acts on `entity` around the time `at`, and does nothing if the scenario has no place for it."""

    def __init__(self, random: Random, day: Day) -> None:
        super().__init__(random, day.site)
        self.operations += day.operations
        # Some scenarios came from variations, and already have the keys that an earlier one added.
        numbers = [int(digits) for report in self.find_reports() for digits in re.findall(r"\d+", report.key)]
        self.stories = AlertStories(self, first_number=max(numbers, default=0) + 1)

    def find_reports(self, entity: str = "") -> list[Report]:
        reports = (operation for operation in self.sorted_operations() if isinstance(operation, Report))
        return [report for report in reports if entity in ("", report.entity)]

    def choose_focus(self) -> None:
        reports = self.find_reports()
        near = self.random.choice(self.operations).at
        self.entity = self.random.choice(reports).entity
        self.start = max(reports[0].at, near - 90)
        self.end = self.start + self.random.choice((3, 3, 15)) * MINUTE
        self.at = self.seconds(self.start, self.end)
        self.until = self.at + self.seconds(*self.random.choice(((3, 60), (30, 400), (300, 1200))))

    def add_actions(self) -> None:
        self.add_operators([self.entity], self.start, self.end)

    def add_page_action(self) -> None:
        if action := generate_page_action(self.random, Day(0, self.site, self.sorted_operations())):
            self.operations.append(action)

    def add_trouble(self) -> None:
        has_edit = any(isinstance(operation, SaveRule | DeleteRule) for operation in self.operations)
        if self.rule_ids and not has_edit:
            self.add_mishaps([self.entity], self.start, self.end)

    def add_restart(self) -> None:
        self.operations.append(Restart(round(self.at), round(self.until)))

    def add_alert(self) -> None:
        if "/app" in self.entity:
            alert = self.stories.pick_alert(self.entity, ("check", "alertmanager", "pagerduty", "opsgenie"))
            self.stories.fire(alert, self.at, self.until)

    def add_reactions(self) -> None:
        if "/app" in self.entity:
            self.stories.add_reactions(self.find_reports(self.entity), self.start, self.end)

    def add_cause(self) -> None:
        cause = host_of(self.entity) if "/" in self.entity else self.site.hosts[self.entity].parent
        if cause and cause not in (CLUSTER, SENDER):
            self._add_failure(cause)

    def add_follower(self) -> None:
        if "/" not in self.entity:
            self._add_failure(f"{self.entity}/disk")

    def _add_failure(self, entity: str) -> None:
        # The checks of a business service are written out in its scenario, so they cannot follow a new member's.
        if not self.find_reports(entity) and not self.site.business_services:
            self.report(self.at, entity, self.random.choice((CRITICAL, CRITICAL, UNKNOWN)))
            self.report(self.until, entity, OK)

    def add_repair(self) -> None:
        repaired = {operation.entity for operation in self.operations if isinstance(operation, Repair)}
        failures = [report.at for report in self.find_reports(self.entity) if report.state]
        if failures and self.entity not in repaired:
            self.operations.append(generate_repair(self.random, self.entity, failures[0]))

    def add_page_by_hand(self) -> None:
        to = self.random.choice(("", self.random.choice(personal_paging.ADDRESSES)))
        self.operations.append(PageByHand(self.at + 0.05, self.entity, to))

    def add_ladders(self) -> None:
        if not self.site.ladders:
            self.site = personal_paging.add_ladders(self.random, self.site)

    def change_rules(self) -> None:
        rules = list(self.site.rules)
        if rules and self.chance(0.5):
            del rules[self.random.randrange(len(rules))]
        rules.append(generate_rule(self.random, f"varied{self.random.randrange(1000)}"))
        self.site = replace(self.site, rules=tuple(rules))

    def change_hours(self) -> None:
        edge = int(self.until // MINUTE) * MINUTE
        hours = self.random.choice(((HOUR, edge), (HOUR, edge), (edge, DAY - HOUR)))
        rules = self.site.rules
        if rules and not rules[0].direct and hours[0] < hours[1]:
            self.site = replace(self.site, rules=(replace(rules[0], hours=hours), *rules[1:]))

    def move_operation(self) -> None:
        operation, seconds = self.random.choice(self.operations), self.random.randint(-200, 200)
        if not isinstance(operation, Report | Repair):
            times = {name: getattr(operation, name) + seconds for name in ("at", "until") if hasattr(operation, name)}
            self.operations[self.operations.index(operation)] = replace(operation, **times)

    def end_problems(self) -> None:
        """Add the missing recoveries. Reminders until midnight would take most of the time."""
        end = round(max(operation.at for operation in self.operations)) + self.random.choice((100, 700, 1500))
        last_reports = {(report.entity, report.key): report for report in self.find_reports()}
        for number, report in enumerate(last_reports.values()):
            if report.state and not report.expires:
                self.operations.append(replace(report, at=end + number + 0.5, state=OK, event_id=""))
