"""The parameter types that the API list tests do not cover."""

import pytest

from canopsis.core import parameters


def test_unknown_state_scale_is_rejected():
    read = parameters.scale("").read
    assert read("nagios", 0.0) == "nagios"
    with pytest.raises(ValueError, match="richter"):
        read("richter", 0.0)


def test_a_period_must_exist_in_the_calendar():
    read = parameters.period("").read
    assert read("2026-12", 0.0) == "2026-12"
    with pytest.raises(ValueError, match="2026-13"):
        read("2026-13", 0.0)
