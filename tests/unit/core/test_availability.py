"""The rounding of availability."""

from fractions import Fraction

import pytest

from canopsis.core.availability import Totals, as_percent


@pytest.mark.parametrize(
    ("exact", "target", "shown"),
    [("99.8999", None, 99.9), ("99.8999", 99.9, 99.899), ("99.9004", 99.9002, 99.901), ("99.9999", None, 99.999)],
)
def test_a_percentage_is_never_rounded_across_the_target_or_up_to_100(exact, target, shown):
    assert as_percent(Fraction(exact) / 100, target) == shown


def test_subtracting_availability_totals_subtracts_each_time_category():
    assert Totals(10, 20, 30, 40, 50) - Totals(1, 2, 3, 4, 5) == Totals(9, 18, 27, 36, 45)
