"""How many pages people get if several sources, replicas or thresholds report one problem."""

from dataclasses import replace

from tests.paging_simulator.runner import simulate
from tests.paging_simulator.scenario import CRITICAL, OK, WARNING, Act, Host, Report, Rule
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, build_day, list_pages

RULES = (Rule("page", to=("pager",), repeat=86_400),)
ALERT = Report(100, "sw1/app", CRITICAL, "a", "alertmanager", labels={"severity": "critical"}, started=100)
ACK = Act(200, "sw1/app", "ack")


def count_pages(*operations):
    return len(list_pages(simulate(build_day(*operations, rules=RULES))))


def test_the_warning_of_an_acknowledged_critical_alert_pages_nobody_even_after_that_has_ended():
    warning = replace(ALERT, at=300, started=300, state=WARNING, labels={"severity": "warning"})
    assert count_pages(ALERT, ACK, warning) == 1
    assert count_pages(ALERT, ACK, warning, replace(ALERT, at=900, state=OK, started=100)) == 1


def test_a_second_cluster_pages_although_the_first_is_acknowledged():
    assert count_pages(ALERT, ACK, replace(ALERT, at=300, started=-500, sender="us")) == 2


def test_a_restart_of_prometheus_pages_nobody():
    direct = replace(ALERT, format="prometheus", expires=380)
    restarted = replace(direct, at=300, started=300, expires=580)
    assert len(list_pages(assert_guarantee_holds(direct, ACK, restarted, rules=RULES))) == 1


def test_the_page_goes_out_although_one_replica_recovers_before_it_is_due():
    first, second = replace(ALERT, replica="a"), replace(ALERT, at=101, replica="b")
    observations = assert_guarantee_holds(first, second, replace(second, at=102, state=OK), rules=RULES)
    assert len(list_pages(observations)) == 1


def test_an_alert_that_starts_again_after_the_hours_of_its_rule_waits():
    assert_guarantee_holds(
        Report(
            at("07:46:53.8"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="b",
            team="dba",
            started=at("07:46:53.8"),
        ),
        Report(
            at("07:57:54.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="dba",
            started=at("07:57:54.1"),
        ),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), hours=(at("01:00:00"), at("07:49:00"))),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
    )
