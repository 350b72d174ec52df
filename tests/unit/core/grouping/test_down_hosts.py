"""A new alarm finds its cause among the hosts that are down."""

import pytest
from msgspec.structs import replace

from canopsis.core.alarms.alarm import Cause
from canopsis.core.grouping.down_hosts import DownHosts
from canopsis.core.grouping.rule import KIND
from canopsis.core.rules.rule_set import build_rule_set
from tests.support.core_samples import NOW, alarm_after, check


def host(name, **fields):
    return replace(alarm_after(check(2, 0, "e1")), id=name, component=name, **fields)


def find_cause(alarm, *down, **ok_hosts):
    hosts = DownHosts(build_rule_set(KIND, [], {}))
    for host_alarm in down:
        hosts.update(host_alarm)
    return hosts.find_cause(alarm, ok_hosts)


UNDER_SWITCH = Cause("sw", "sw", "parent", "sw", "sw")
SWITCH, WEB = host("sw"), host("web", parents=["sw"], cause=UNDER_SWITCH)
HTTP = replace(WEB, id="http", resource="http", cause=None)


@pytest.mark.parametrize(("ok_at", "cause"), [(NOW - 1, UNDER_SWITCH), (NOW + 1, None)])
def test_a_service_follows_a_failed_parent_unless_its_host_has_reported_ok_since(ok_at, cause):
    assert find_cause(HTTP, SWITCH, web=ok_at) == cause


def test_a_service_has_no_cause_while_one_parent_of_its_host_is_up():
    assert find_cause(replace(HTTP, parents=["sw", "spare"]), SWITCH, web=NOW - 1) is None


def test_the_services_of_a_down_host_behind_a_switch_follow_the_switch():
    assert find_cause(HTTP, SWITCH, WEB).alarm_id == "sw"


def test_a_new_alarm_does_not_follow_a_switch_that_has_recovered():
    assert find_cause(HTTP, SWITCH, WEB, host("sw", state=0)) is None
