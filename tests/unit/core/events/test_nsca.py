"""Which lines are meant for NSCA."""

import pytest

from canopsis.core.events import nsca


@pytest.mark.parametrize(
    ("line", "is_check"), [("web1\tdisk\t2\tfull", True), ("web1\t0\tup", True), ("component\tresource\tstate", False)]
)
def test_check_line_is_distinguished_from_a_header_line(line, is_check):
    assert nsca.is_check(line) is is_check
