"""A formula gives a number, or says why there is none."""

import re

import pytest

from canopsis.core.computed_metrics.computed_metric import ComputedMetric
from canopsis.core.rules.rule import parse
from canopsis.errors import InvalidRule

VALUES = {"errors": [1.0, 2.0, 6.0], "total": [300.0], "nothing": []}
INPUT = {"name": "x", "metric": "load", "entity": "web1"}


def metric(formula, **fields):
    inputs = [{"name": name, "metric": name, "entity": "web1"} for name in VALUES]
    return parse(ComputedMetric, {"id": "m", "inputs": inputs, "formula": formula} | fields)


@pytest.mark.parametrize(
    ("formula", "value"),
    [
        ("100 * sum(errors) / total", 3),
        ("2^3^2", 512),
        ("-2^2 + 1", -3),
        ("avg(errors) - median(errors)", 1),
        ("max(errors, 10) + min(errors)", 11),
        ("count(errors) + count(nothing)", 3),
        ("round(sqrt(abs(0 - 17)))", 4),
        (" total\n / 3", 100),
        ("MAX(errors) - MIN(errors)", 5),
        ("round(2.5) + 10 * round(-0.5)", -7),
        ("trunc(-2.7)", -2),
        ("sgn(-total) + 10 * sgn(0) + 100 * sgn(2)", 99),
        pytest.param("-" * 498 + "1", 1, id="498 minus signs"),
        pytest.param("1^-" * 166 + "1", 1, id="the deepest that fits"),
    ],
)
def test_formulas_support_arithmetic_precedence_and_aggregate_functions(formula, value):
    assert metric(formula).evaluate(VALUES, 0).value == value


@pytest.mark.parametrize(
    ("formula", "reason"),
    [
        ("sum(nothing)", "sum(nothing) has no recent value; check its source"),
        ("nothing + 1", "nothing has no recent value; check its source"),
        ("errors + 1", "errors has 3 values: combine them, as in sum(errors)"),
        ("total / 0", "the formula divides by zero"),
        ("9^9^9^9", "the result is not a finite number"),
        ("log(0)", "the result is not a finite number"),
    ],
)
def test_a_missing_value_gives_the_unknown_state_only_if_the_metric_has_thresholds(formula, reason):
    result = metric(formula, critical=5).evaluate(VALUES, 0)
    assert (result.value, result.state) == (None, 3)
    assert reason in result.output
    assert metric(formula).evaluate(VALUES, 0).state == 0
    assert metric(formula, critical=5, when_missing="ok").evaluate(VALUES, 0).state == 0


@pytest.mark.parametrize(
    ("thresholds", "state"),
    [({"warning": 300}, 0), ({"warning": 299.5}, 1), ({"warning": 1, "critical": "2"}, 2), ({"critical": "301:"}, 2)],
)
def test_thresholds_are_nagios_ranges(thresholds, state):
    assert metric("total", **thresholds).evaluate(VALUES, 0).state == state


@pytest.mark.parametrize(
    ("formula", "fields", "message"),
    [
        ("totl", {}, "formula: 'totl' was not found. Use the name of an input: errors, total"),
        ("total +", {}, "formula: 'total +' is not valid"),
        ("open('x')", {}, "formula: \"open('x')\" is not valid"),
        ("total.real", {}, "formula: 'total.real' is not valid"),
        ("1,5 * total", {}, "is not valid. Use numbers"),
        ("9" * 400, {}, "is not valid. Use numbers"),
        ("total", {"critical": ">5"}, "critical: '>5' is not valid"),
        ("total", {"unit": "per s"}, "unit: 'per s'"),
        ("1", {"inputs": [INPUT | {"name": "sum"}]}, "inputs[0].name: 'sum'"),
        ("x", {"inputs": [INPUT, INPUT]}, "inputs[1].name: 'x'"),
        ("x", {"inputs": [INPUT | {"entity": ""}]}, "either an entity or a pattern"),
        ("x", {"inputs": [INPUT | {"entity": "", "pattern": {"state": 2}}]}, "inputs[0].pattern: 'state'"),
        ("total", {"every": "1s"}, "every: '1s' is not valid"),
        ("total", {"window": "2d"}, "at most 1d"),
    ],
)
def test_a_wrong_definition_names_the_field(formula, fields, message):
    with pytest.raises(InvalidRule, match=re.escape(message)):
        metric(formula, **fields)


def test_computed_metrics_are_stored_under_a_host_named_computed_metrics():
    assert metric("total").entity_id == "resource:computed-metrics/m"
