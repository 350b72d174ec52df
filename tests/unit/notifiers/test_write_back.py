"""Responses that the real tools cannot be made to give on demand."""

from contextlib import closing

import pytest

from canopsis.errors import DeliveryError
from canopsis.notifiers.write_back.icinga import Icinga, IcingaSettings
from canopsis.notifiers.write_back.tool import PROBLEM_ENDED, Problem
from canopsis.notifiers.write_back.zabbix import Zabbix, ZabbixSettings
from canopsis.sources.keyed_alerts.zabbix import ZabbixEvent, check_of
from tests.support.receiver import Receiver


def problem(service, output=""):
    alert = {"output": output, "ack": {"author": "ann", "message": "", "t": 100.5}}
    return Problem("db1", service, "[Canopsis K7QX-27AB]", alert)


def test_acknowledgement_is_retried_while_icinga_reloads():
    response_body = b'{"results": [{"attrs": {"state": 2, "acknowledgement": 0, "last_state_ok": 0}}]}'
    with closing(Receiver(statuses=[200, 503], said=response_body)) as server, pytest.raises(DeliveryError) as caught:
        Icinga(IcingaSettings(url=server.url, user="canopsis", password="secret")).acknowledge(problem("Disk"))
    assert (caught.value.again, server.refused) == (True, [503])


def acknowledge_in_zabbix(ours, name, clock=100):
    """Return the receipt from a Zabbix that has one open problem."""
    theirs = {"eventid": "7", "objectid": "3", "name": name, "clock": str(clock), "acknowledged": "0"}

    class MockZabbix(Zabbix):
        def call(self, method, _params):
            return {"host.get": [{"hostid": "1"}], "problem.get": [theirs], "event.acknowledge": {}}[method]

    return MockZabbix(ZabbixSettings(url="http://zabbix.invalid", token="secret")).acknowledge(ours)


def test_zabbix_receipt_distinguishes_a_later_problem_from_an_unknown_name():
    assert acknowledge_in_zabbix(problem("Disk"), "Disk") == "acknowledged the problem 7"
    assert acknowledge_in_zabbix(problem("Disk"), "Disk", clock=101) == PROBLEM_ENDED
    assert "no open problem named Disk" in acknowledge_in_zabbix(problem("Disk"), "Load")


@pytest.mark.parametrize("name", ["Disk  is full", "Disk is full: " + "/very/long/path" * 10])
def test_zabbix_problem_is_found_although_the_connector_changed_its_name(name):
    check = check_of(ZabbixEvent(eventid=7, value=1, name=name))
    ours = problem(check["resource"], check["output"])
    assert acknowledge_in_zabbix(ours, name) == "acknowledged the problem 7"
    assert "no open problem" in acknowledge_in_zabbix(ours, f"{name}/other")
