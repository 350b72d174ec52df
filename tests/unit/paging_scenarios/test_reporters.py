"""How many pages people get if several sources, replicas or thresholds report one problem."""

from dataclasses import replace

import pytest

from tests.paging_simulator.runner import simulate
from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Act,
    Channel,
    Host,
    Outage,
    Report,
    Rule,
    Step,
)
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
    assert (
        len(list_pages(assert_guarantee_holds(direct, ACK, restarted, rules=RULES, paged=["00:01 pager sw1/app"]))) == 1
    )


def test_the_page_goes_out_although_one_replica_recovers_before_it_is_due():
    first, second = replace(ALERT, replica="a"), replace(ALERT, at=101, replica="b")
    observations = assert_guarantee_holds(
        first, second, replace(second, at=102, state=OK), rules=RULES, paged=["00:01 pager sw1/app"]
    )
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
        paged=["07:47 ops-chat sw1-h0/app0", "07:47 dave-phone sw1-h0/app0"],
    )


def test_an_alert_that_returns_shares_the_next_summary():
    assert_guarantee_holds(
        Report(
            at("02:05:47"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("02:10:37"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            started=at("02:10:37"),
            expires=at("02:15:17"),
        ),
        Report(
            at("02:17:26.5"), "sw2-h0/app0", WARNING, key="alert3", format="pagerduty", labels={"severity": "warning"}
        ),
        Report(
            at("02:20:07"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            started=at("02:20:07"),
            expires=at("02:24:47"),
        ),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=[
            "02:05 ops-chat sw2-h0/app0",
            "02:05 web-chat sw2-h0/app0",
            "02:10 ops-chat sw2-h0/app0",
            "02:10 web-chat sw2-h0/app0",
            "02:15 boss-phone sw2-h0/app0",
            "02:17 ops-chat sw2-h0/app0",
            "02:17 web-chat sw2-h0/app0",
            "02:22 boss-phone sw2-h0/app0",
        ],
    )


def test_a_cancelled_alarm_opens_again_while_one_replica_reports_its_alert():
    assert_guarantee_holds(
        Report(
            at("00:01:40"), "sw1/app", CRITICAL, key="a", format="alertmanager", replica="a", started=at("00:01:40")
        ),
        Report(
            at("00:01:41"), "sw1/app", CRITICAL, key="a", format="alertmanager", replica="b", started=at("00:01:40")
        ),
        Report(at("00:01:42"), "sw1/app", OK, key="a", format="alertmanager", replica="b", started=at("00:01:40")),
        Act(at("00:07:42.207"), "sw1/app", "cancel", on_cause=True),
        rules=(Rule("page", to=("pager",)),),
        paged=["00:01 pager sw1/app"],
    )


def test_nobody_gets_a_second_resolution_after_the_end_of_their_own_alert():
    assert_guarantee_holds(
        Outage(at("12:07:49"), at("12:09:25"), "ops-chat", True),
        Report(
            at("12:07:58.6"),
            "sw2-h1/app5",
            CRITICAL,
            key="alert6",
            format="prometheus",
            replica="a",
            team="dba",
            labels={"severity": "critical"},
            started=at("12:07:58.6"),
            expires=at("12:12:38.6"),
        ),
        Report(
            at("12:10:34"),
            "sw2-h1/app5",
            WARNING,
            key="alert7",
            format="prometheus",
            team="dba",
            labels={"severity": "warning"},
            started=at("12:09:24"),
            expires=at("12:15:14"),
        ),
        Report(
            at("12:15:14"),
            "sw2-h1/app5",
            WARNING,
            key="alert7",
            format="prometheus",
            team="dba",
            labels={"severity": "warning"},
            started=at("12:09:24"),
            expires=at("12:19:54"),
        ),
        Report(
            at("12:19:54"),
            "sw2-h1/app5",
            WARNING,
            key="alert7",
            format="prometheus",
            team="dba",
            labels={"severity": "warning"},
            started=at("12:09:24"),
            expires=at("12:24:34"),
        ),
        Report(
            at("12:24:34"),
            "sw2-h1/app5",
            WARNING,
            key="alert7",
            format="prometheus",
            team="dba",
            labels={"severity": "warning"},
            started=at("12:09:24"),
            expires=at("12:29:14"),
        ),
        Report(
            at("12:25:21.6"),
            "sw2-h1/app5",
            OK,
            key="alert7",
            format="prometheus",
            team="dba",
            labels={"severity": "warning"},
            started=at("12:09:24"),
        ),
        rules=(
            Rule("rule1", to=("rota:ops",), states=(CRITICAL, UNKNOWN)),
            Rule("rule2", to=("rota:ops", "ops-chat"), states=(CRITICAL,)),
        ),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        ladders={
            "bob": (Channel("bob@example.org", states=(WARNING,)), Channel("bob-call", states=(CRITICAL, UNKNOWN)))
        },
        paged=["12:08 alice-phone sw2-h1/app5"],
    )


@pytest.mark.parametrize("host_count", [1, 3])
@pytest.mark.parametrize("seconds_ok", [20, 59])
def test_an_alert_that_returns_before_its_alarm_is_resolved_is_paged_again_once_it_stays(seconds_ok, host_count):
    hosts = tuple(Host(f"web{number}", team="web") for number in range(host_count))
    began, recovered = at("10:00:00"), at("10:02:50")
    returned = recovered + seconds_ok
    changes = ((began, CRITICAL, began), (recovered, OK, began), (returned, CRITICAL, returned))
    reports = (
        Report(time, f"{host.name}/pod", state, key=host.name, format="alertmanager", started=started)
        for time, state, started in changes
        for host in hosts
    )
    observations = assert_guarantee_holds(
        *reports, rules=(Rule("page", to=("rota:ops",)),), hosts=hosts, groups_bursts=True
    )
    _, second = (message for message in observations.messages if message.created < at("10:30:00"))
    assert second.is_page
    assert second.created == pytest.approx(returned + 300, abs=5)
