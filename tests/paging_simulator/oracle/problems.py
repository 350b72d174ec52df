"""Finds the problems of a day from the events and the rules alone."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from math import inf

from tests.paging_simulator.oracle.checks import Check, Mute
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.periods import ALWAYS, Periods, between, union
from tests.paging_simulator.scenario import DAY, MINUTE, OK, SEVERITY, UNKNOWN, DeleteRule, Rule, SaveRule

RECOVERY = 5 * MINUTE
"""A problem "ends when that alert has been OK, or in a better state than the rule's pattern, for five minutes"."""

EDIT_DELAY = 2.0
"""Seconds within which a saved rule takes effect, as the manual says."""


@dataclass(eq=False)
class Problem:
    """One problem of one alert and team under one rule.

    Attributes:
        in_force: From when to when the rule was saved in this form.
        failing: When the alert failed.
        mutes: Those of the alert, without the acknowledgements that ended with an earlier problem.
    """

    check: Check
    rule: Rule
    in_force: tuple[float, float]
    failing: Periods
    mutes: list[Mute] = field(default_factory=list)

    @property
    def muted(self) -> Periods:
        return union(mute.periods for mute in self.mutes)

    @property
    def began_with_edit(self) -> bool:
        """Whether the alert was already failing, or in a short break, when this form of the rule was saved."""
        saved_at = self.in_force[0]
        is_first = saved_at > 0 and self.start < saved_at + RECOVERY
        return is_first and self.check.failing.overlaps(saved_at - RECOVERY, saved_at)

    @property
    def start(self) -> float:
        return self.failing.starts[0]

    @property
    def end(self) -> float:
        return self.failing.ends[-1] + RECOVERY

    @cached_property
    def lasted(self) -> Periods:
        """When the check failed, once its failures had added up to the rule's `after`."""
        return (self.failing - self.check.clock_in_doubt).after_total(self.rule.after)

    @property
    def hours(self) -> Periods:
        return between(*self.rule.hours) if self.rule.hours else ALWAYS

    @property
    def steps(self) -> list[tuple[str, ...]]:
        return [self.rule.to, *(step.to for step in self.rule.escalate)]

    @property
    def addresses(self) -> tuple[str, ...]:
        return tuple(address for step in self.steps for address in step)


def find_problems(facts: Facts) -> list[Problem]:
    problems: list[Problem] = []
    latest: dict[tuple[str, Check], Problem] = {}
    for rule, in_force in saved_rules(facts):
        for alerts in facts.alerts.values():
            of_entity = []
            for alert in (alert for alert in alerts if rule.team in ("", alert.team)):
                for failing in failures_by_problem(alert, rule, *in_force, earlier=latest.get((rule.id, alert))):
                    of_entity.append(Problem(alert, rule, in_force, failing))
                    latest[rule.id, alert] = of_entity[-1]
            problems += of_entity
    return problems


def unknown_continues_until(earlier: Problem | None, rule: Rule) -> float:
    """Return until when unknown continues a problem from before an edit. The rule must still match what it matched."""
    if earlier is None:
        return 0.0
    states = [state for start, end, state in earlier.check.spans() if earlier.failing & between(start, end)]
    matched = [state for state in states if not earlier.rule.states or state in earlier.rule.states]
    return earlier.end if not matched or matched[-1] in rule.states else 0.0


def saved_rules(facts: Facts) -> Iterator[tuple[Rule, tuple[float, float]]]:
    """Yield each form of each rule that pages, and when it was in force."""
    current = {rule.id: (rule, 0.0) for rule in facts.site.rules if not rule.direct}
    for edit in (operation for operation in facts.day.operations if isinstance(operation, SaveRule | DeleteRule)):
        rule_id = edit.rule.id if isinstance(edit, SaveRule) else edit.rule_id
        if rule_id in current:
            rule, start = current.pop(rule_id)
            yield rule, (start, edit.at)
        if isinstance(edit, SaveRule):
            # An edit takes effect once Canopsis runs.
            current[rule_id] = edit.rule, (ALWAYS - facts.downtime).first_from(edit.at + EDIT_DELAY)
    yield from ((rule, (start, DAY)) for rule, start in current.values())


def failures_by_problem(
    check: Check, rule: Rule, saved: float, replaced: float, *, earlier: Problem | None
) -> Iterator[Periods]:
    failures: list[tuple[float, float]] = []
    matched_severity, continues_until = inf, unknown_continues_until(earlier, rule)
    labelled = check.labelled(rule.label)
    spans = [(*span, state) for start, end, state in check.spans() for span in between(start, end) & labelled]
    for span_start, span_end, state in spans:
        start, end = max(span_start, saved), min(span_end, replaced)
        if start >= end or state == OK:
            continue
        if failures and start - failures[-1][1] >= RECOVERY:
            yield Periods(failures)
            failures = []
        if not rule.states or state in rule.states:
            matched_severity = SEVERITY[state]
            failures.append((start, end))
        elif (failures or start < continues_until) and (state == UNKNOWN or SEVERITY[state] > matched_severity):
            failures.append((start, end))
    if failures:
        yield Periods(failures)
