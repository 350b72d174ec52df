"""The alarms that the built-in mappers open and end, through the API and the engines."""

import pytest

from tests.servers.store.test_snmp_imports import save, send, site  # noqa: F401 - a fixture
from tests.support.gateway import LINK_DOWN, LINK_UP

IF, VENDOR = "1.3.6.1.2.1.2.2.1", "1.3.6.1.4.1.32473"


def test_v1_form_of_a_trap_is_recognised(site):  # noqa: F811
    save(site, [{"kind": "table", "id": "snmp-names", "rows": {f"{VENDOR}.4.1": {"name": "fanFailed"}}}])
    send(site, "1.3.6.1.2.1.15.7.0.2", {"1.3.6.1.2.1.15.3.1.2.203.0.113.5": 1})
    send(site, f"{VENDOR}.4.0.1", {})
    assert site.states() == {"10.0.4.1/BGP peer 203.0.113.5": 2}
    assert [pattern["message"] for pattern in site.web.data("GET", "/unmatched-messages")] == ["fanFailed"]


@pytest.mark.parametrize("reason", [{f"{IF}.7.4": 2}, {"1.3.6.1.4.1.9.2.2.1.1.20.4": "administratively down"}])
def test_an_administratively_disabled_port_has_no_alarm(site, reason):  # noqa: F811
    send(site, LINK_DOWN, {f"{IF}.1.4": 4, f"{IF}.7.4": 1})
    assert site.states() == {"10.0.4.1/interface 4": 2}
    send(site, LINK_DOWN, {f"{IF}.1.4": 4} | reason)
    assert site.states() == {"10.0.4.1/interface 4": 0}


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ({f"{VENDOR}.1.3": 3}, {f"{VENDOR}.1.4": 4}),
        ({f"{VENDOR}.9.0": "sw1", f"{VENDOR}.1.1.3": 3}, {f"{VENDOR}.9.0": "sw1", f"{VENDOR}.1.2.3": 3}),
        ({f"{VENDOR}.1.0": 3}, {f"{VENDOR}.1.0": 4}),
        ({f"{IF}.2.0": "wan"}, {f"{IF}.2.0": "lan"}),
    ],
    ids=["vendor's index", "slot and port", "scalar", "name only"],
)
def test_link_up_without_an_interface_index_clears_only_the_matching_link_down(site, first, second):  # noqa: F811
    for oid, port in ((LINK_DOWN, first), (LINK_DOWN, second), (LINK_UP, second)):
        send(site, oid, port)
    assert [*site.states().values()].count(2) == 1
    send(site, LINK_UP, first)
    assert set(site.states().values()) == {0}
