"""Kinds of parameters, as far as no list of the API shows them."""

import pytest

from canopsis.core import parameters


def test_a_scale_of_states_is_a_known_one():
    read = parameters.scale("").read
    assert read("nagios", 0.0) == "nagios"
    with pytest.raises(ValueError, match="richter"):
        read("richter", 0.0)
