"""Reading the input of send_nsca."""

import pytest

from canopsis.core.events import nsca
from canopsis.formats.event_files import read_json
from canopsis.sources.webhooks.nsca import SOURCE


@pytest.mark.parametrize(
    ("line", "is_check"), [("web1\tdisk\t2\tfull", True), ("web1\t0\tup", True), ("component\tresource\tstate", False)]
)
def test_check_line_is_distinguished_from_a_header_line(line, is_check):
    assert nsca.is_check(line) is is_check


@pytest.mark.parametrize("state", [1, 2])
def test_a_failed_host_with_an_empty_service_field_is_critical(state):
    assert int(nsca.check_of(f"db1\t\t{state}\tno reply")["state"]) == 2


@pytest.mark.parametrize("separator", ["\x17", "\n\x17"])
def test_all_results_separated_by_etb_are_read(separator):
    text = f"db1\tload\t0\tok{separator}db1\tdisk\t2\tfull{separator}"
    assert [event["resource"] for event in read_json(text.splitlines(keepends=True))] == ["load", "disk"]
    assert [nsca.check_of(line)["resource"] for line in SOURCE.decode(text.encode())] == ["load", "disk"]
