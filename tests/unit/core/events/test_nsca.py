"""Which lines are meant for NSCA."""

import pytest

from canopsis.core.events import nsca


@pytest.mark.parametrize(
    ("line", "is_check"), [("web1\tdisk\t2\tfull", True), ("web1\t0\tup", True), ("component\tresource\tstate", False)]
)
def test_a_line_of_nsca_has_a_state_where_a_header_has_a_name(line, is_check):
    assert nsca.is_check(line) is is_check
