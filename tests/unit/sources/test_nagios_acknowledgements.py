import pytest

from canopsis.sources.webhooks.nsca import SOURCE


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("ACKNOWLEDGEMENT\tdb1\tDisk\tbob\tmine\tnow", [("ack", "db1", "mine\tnow")]),
        ("ACKNOWLEDGEMENT\tdb1\tDisk\tcanopsis\tann [Canopsis K7QX-27AB]", []),
        ("ACKNOWLEDGEMENT\tDisk\t2\tfull", [("check", "ACKNOWLEDGEMENT", "full")]),
    ],
)
def test_nagios_acknowledgement_lines_become_ack_events_unless_canopsis_made_them(line, expected):
    events = SOURCE.map([line], None)
    assert [(event["event_type"], event["component"], event["output"]) for event in events] == expected
