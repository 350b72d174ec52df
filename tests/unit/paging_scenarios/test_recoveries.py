"""A recovery pages nobody."""

import pytest

from tests.paging_simulator.scenario import CRITICAL, OK, WARNING, Act, Host, Report, Rule
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages

SERVICES = ("db1/disk", "db1/http", "db1/sql")
PODS = ("web1/pod", "web2/pod", "web3/pod", "web4/pod")
SITE = {
    "rules": (Rule("page", to=("rota:ops",)),),
    "hosts": tuple(Host(name) for name in ("db1", "web1", "web2", "web3", "web4")),
}


@pytest.mark.parametrize("is_acknowledged", [True, False])
def test_a_rollback_of_similar_alerts_pages_nobody(is_acknowledged):
    observations = assert_guarantee_holds(
        *(Report(at("10:00:00") + number / 10, pod, CRITICAL) for number, pod in enumerate(PODS)),
        *([Act(at("10:01:00.5"), PODS[0], "ack", with_followers=True)] if is_acknowledged else []),
        *(Report(at("10:10:00") + 90 * number, pod, OK) for number, pod in enumerate(PODS)),
        groups_bursts=True,
        **SITE,
    )
    assert len(list_pages(observations)) == 1


@pytest.mark.parametrize("is_acknowledged", [True, False])
def test_followers_that_recover_three_minutes_after_their_cause_page_nobody(is_acknowledged):
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        *(Report(at("10:00:01"), service, CRITICAL) for service in SERVICES),
        *([Act(at("10:01:00.5"), "db1", "ack", with_followers=True)] if is_acknowledged else []),
        Report(at("10:10:00"), "db1", OK),
        *(Report(at("10:13:00"), service, OK) for service in SERVICES),
        **SITE,
    )
    assert list_pages(observations) == [("alice-phone", "db1")]


def test_followers_that_remain_after_their_cause_has_recovered_share_one_page():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        *(Report(at("10:00:01"), service, CRITICAL) for service in SERVICES),
        Act(at("10:01:00.5"), "db1", "ack", with_followers=True),
        Report(at("10:10:00"), "db1", OK),
        *(Report(at("10:40:00"), service, OK) for service in SERVICES),
        **SITE,
    )
    assert len(list_pages(observations)) == 2


def test_the_end_of_a_critical_alert_is_reported_although_its_warning_stays():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", WARNING, key="low"),
        Report(at("10:01:00"), "db1/disk", CRITICAL, key="full"),
        Report(at("10:10:00"), "db1/disk", OK, key="full"),
        **SITE | {"rules": (Rule("page", to=("rota:ops",), states=(CRITICAL,)),)},
    )
    assert [message.is_page for message in observations.messages] == [True, False]


def test_a_cause_that_is_briefly_ok_when_its_reminder_is_due_sends_only_one():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:01"), "db1/disk", CRITICAL),
        Report(at("10:29:30"), "db1", OK),
        Report(at("10:31:30"), "db1", CRITICAL),
        Report(at("10:40:00"), "db1/disk", OK),
        Report(at("10:40:01"), "db1", OK),
        **SITE | {"rules": (Rule("page", to=("rota:ops",), repeat=1800),), "resolve_delay": 900},
    )
    assert len(list_pages(observations)) == 2


def test_followers_that_remain_share_one_page_even_if_they_form_several_groups_of_similar_alerts():
    services = [f"{host}/{name}" for host in ("db1", "web1") for name in ("disk", "http")]
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "sw1", CRITICAL),
        *(Report(at("10:00:01"), name, CRITICAL) for name in ("db1", "web1", *services)),
        *(Report(at("10:10:00"), name, OK) for name in ("sw1", "db1", "web1")),
        *(Report(at("10:40:00"), service, OK) for service in services),
        groups_bursts=True,
        **SITE | {"hosts": (Host("db1", parent="sw1"), Host("web1", parent="sw1"))},
    )
    assert len(list_pages(observations)) == 2


def test_a_group_of_similar_alerts_that_returns_is_announced_as_back():
    observations = assert_guarantee_holds(
        *(Report(at("10:00:00") + number / 10, pod, CRITICAL) for number, pod in enumerate(PODS)),
        *(Report(at("10:05:00"), pod, OK) for pod in PODS),
        *(Report(at("10:06:30"), pod, CRITICAL if pod == PODS[-1] else WARNING) for pod in PODS),
        *(Report(at("10:20:00"), pod, OK) for pod in PODS),
        groups_bursts=True,
        **SITE,
    )
    _, second = (message for message in observations.messages if message.is_page)
    assert "back" in second.subject


@pytest.mark.parametrize(("resolve_delay", "expected"), [(None, ["resolve"]), (900, ["statedec", "resolve"])])
def test_a_recovery_is_one_message_unless_the_resolution_is_far_off(resolve_delay, expected):
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:10:00"), "db1", OK),
        **SITE | {"resolve_delay": resolve_delay},
    )
    assert [message.happened[0] for message in observations.messages[1:]] == expected
