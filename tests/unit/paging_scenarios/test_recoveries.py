"""A recovery pages nobody."""

import pytest

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    Channel,
    Host,
    Outage,
    Report,
    Rota,
    Rule,
    SaveRule,
    Step,
    Window,
)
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
        paged=["10:00 alice-phone db1", "10:16 alice-phone db1/sql"],
    )
    assert len(list_pages(observations)) == 2


def test_the_end_of_a_critical_alert_is_reported_although_its_warning_stays():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", WARNING, key="low"),
        Report(at("10:01:00"), "db1/disk", CRITICAL, key="full"),
        Report(at("10:10:00"), "db1/disk", OK, key="full"),
        **SITE | {"rules": (Rule("page", to=("rota:ops",), states=(CRITICAL,)),)},
        paged=["10:01 alice-phone db1/disk"],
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
        paged=["10:00 alice-phone db1"],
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
        paged=["10:00 alice-phone sw1", "10:16 alice-phone db1/http"],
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
        paged=["10:00 alice-phone web1/pod", "10:06 alice-phone web4/pod"],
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


def test_a_follower_that_moves_to_another_cause_gets_time_to_recover_with_the_first():
    assert_guarantee_holds(
        Report(at("17:40:51.1"), "sw2-h0/sql", CRITICAL),
        Report(at("17:40:52.1"), "shop", CRITICAL),
        Report(at("17:41:03.9"), "sw1-h1/http", CRITICAL),
        Report(at("19:32:58.1"), "sw2-h0/sql", OK),
        Report(at("19:33:37.5"), "shop", OK),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat")),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="net"),
            Host("sw1-h1", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="dba"),
            Host("shop", team="web"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql")},
        paged=[
            "17:40 ops-chat sw2-h0/sql",
            "17:40 dave-phone sw2-h0/sql",
            "17:40 web-chat shop",
            "17:41 ops-chat sw1-h1/http",
            "17:41 web-chat sw1-h1/http",
        ],
    )


def test_a_follower_that_left_its_group_before_it_was_due_starts_its_own_ladder():
    assert_guarantee_holds(
        SaveRule(at("05:57:01.1"), Rule("rule1", to=("rota:ops",))),
        Report(at("07:57:20.9"), "sw1", CRITICAL),
        Report(at("07:59:58.8"), "sw1", CRITICAL),
        Report(at("08:02:27.9"), "sw1-h0/http", CRITICAL),
        Report(at("08:03:46"), "sw1-h0", OK),
        rules=(),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200),
            Rota("dba", ("dave",), 7200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        flapping=(3, 600),
        delays={"http": 120},
        ladders={"bob": (Channel("bob@example.org"), Channel("bob-sms"), Channel("bob-call", after=1200))},
        paged=[
            "07:57 alice-phone sw1",
            "08:00 bob@example.org sw1",
            "08:00 bob-sms sw1",
            "08:04 bob@example.org sw1-h0/http",
            "08:04 bob-sms sw1-h0/http",
            "08:20 bob-call sw1",
        ],
    )


def test_alarms_that_outlasted_a_cause_keep_their_shared_escalation_under_a_later_one():
    assert_guarantee_holds(
        Report(at("07:46:52.5"), "sw2-h1", CRITICAL),
        Report(at("07:48:28.8"), "sw2-h0/disk", CRITICAL),
        Report(at("07:48:30.2"), "sw2", UNKNOWN),
        Report(
            at("07:50:47.4"), "sw2-h0/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("07:50:48.4"), "sw2-h0/app0", CRITICAL, key="alert2"),
        Outage(at("07:51:29"), at("08:27:24"), "alice-phone", False),
        Report(
            at("07:52:49.2"), "sw2-h0/app3", CRITICAL, key="alert4", format="pagerduty", labels={"severity": "error"}
        ),
        Report(at("07:54:43.2"), "sw2-h0", OK),
        Report(at("07:55:03.8"), "sw2-h0", UNKNOWN),
        rules=(Rule("rule1", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"), Host("sw2-h1", parent="sw2", team="web")),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave",), 28800)),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "07:46 ops-chat sw2-h1",
            "07:46 alice-phone sw2-h1",
            "07:48 ops-chat sw2",
            "07:48 alice-phone sw2",
            "07:55 alice-phone sw2-h0",
            "07:58 boss-phone sw2-h0",
        ],
    )


def test_an_alert_that_starts_again_after_its_cause_has_recovered_is_paged_at_once():
    assert_guarantee_holds(
        Report(at("07:57:19.7"), "sw2", CRITICAL),
        Report(
            at("07:59:03.3"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="web",
            started=at("07:59:03.3"),
        ),
        Report(at("08:33:15"), "sw2", OK),
        Report(
            at("08:37:14.3"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="web",
            started=at("08:37:14.3"),
        ),
        rules=(Rule("rule0", to=("contact:alice",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        paged=["07:57 alice-phone sw2", "08:37 alice-phone sw2-h1/app0"],
    )


def test_a_check_that_fails_again_after_its_cause_has_recovered_is_paged_at_once():
    assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:01:30"), "sw1", CRITICAL),
        Report(at("10:03:00"), "db1", OK),
        Report(at("10:03:04.4"), "sw1", OK),
        Report(at("10:05:00.2"), "db1", CRITICAL),
        rules=(Rule("page", to=("rota:ops",)), Rule("varied967", to=("ops-chat",), after=120)),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=["10:00 alice-phone db1", "10:01 alice-phone sw1", "10:05 alice-phone db1", "10:05 ops-chat db1"],
    )


def test_an_expired_alert_that_returns_after_its_cause_has_recovered_is_paged_at_once():
    assert_guarantee_holds(
        Report(at("02:07:58.4"), "sw2-h0", CRITICAL),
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
        Report(at("02:18:56.7"), "sw2-h0", OK),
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
        rules=(Rule("varied386", to=("pager",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["02:08 pager sw2-h0", "02:20 pager sw2-h0/app0"],
    )


def test_an_alert_that_outlasted_a_cause_shares_its_page_with_a_later_one_of_its_alarm():
    assert_guarantee_holds(
        Report(at("13:21:27.4"), "sw1-h0", UNKNOWN),
        Report(at("14:05:55.7"), "sw1-h0/app0", CRITICAL, key="alert1", team="net"),
        Report(at("14:15:00.3"), "sw1-h0", OK),
        Report(
            at("14:22:13.6"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("alarm:team",), hours=(at("14:24:00"), at("23:00:00"))),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=["14:24 web-chat sw1-h0/app0", "14:24 alice-phone sw1-h0/app0"],
    )


def test_a_page_that_does_not_show_the_state_of_a_follower_does_not_cover_a_later_one():
    assert_guarantee_holds(
        Report(
            at("10:04:51"),
            "sw2-h0/app2",
            CRITICAL,
            key="alert4",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(at("10:07:56"), "sw2-h0", UNKNOWN),
        Report(at("10:08:48.4"), "sw2", CRITICAL),
        Act(at("10:09:14"), "sw2-h0/app2", "ack", on_cause=True, duration=1800, until_ok=True),
        Report(at("10:10:41.3"), "sw2", OK),
        Report(
            at("10:24:40"),
            "sw2-h0/app2",
            CRITICAL,
            key="alert3",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule1", to=("rota:ops",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["10:04 alice-phone sw2-h0/app2", "10:08 alice-phone sw2-h0", "10:24 alice-phone sw2-h0/app2"],
    )


def test_a_reminder_about_followers_that_outlast_their_cause_is_not_called_a_new_alarm():
    assert_guarantee_holds(
        Report(at("08:14:08"), "sw2-h0/sql", CRITICAL),
        Report(at("08:14:08.5"), "sw1-h1/http", CRITICAL),
        Report(at("08:14:17.5"), "sw2-h1/http", CRITICAL),
        Act(at("08:21:08.598"), "sw2-h1/http", "snooze", duration=120, from_page="erin@example.org"),
        Report(at("08:51:50.5"), "sw2-h0/sql", OK),
        Report(at("08:53:14.3"), "sw1-h1/http", OK),
        Report(at("08:53:51.1"), "sw2-h1/http", OK),
        rules=(Rule("rule0", to=("alarm:team",), repeat=1800),),
        hosts=(
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("sw2-h0", parent="sw2", team="web"),
            Host("sw2-h1", parent="sw2", team="dba"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 28800),
        ),
        database="sw2-h0/sql",
        paged=["08:14 web-chat sw2-h0/sql", "08:14 erin@example.org sw2-h0/sql"],
    )


def test_a_follower_that_keeps_returning_with_its_cause_does_not_page_again():
    assert_guarantee_holds(
        Report(at("15:53:31"), "sw1-h0", CRITICAL),
        Report(at("15:53:32"), "shop", CRITICAL),
        Report(at("16:00:31.4"), "sw1-h0", OK),
        Report(at("16:00:32.4"), "shop", OK),
        Report(at("16:03:47.2"), "sw1-h0", CRITICAL),
        Report(at("16:03:48.2"), "shop", CRITICAL),
        Report(at("16:17:58.5"), "sw1-h0", OK),
        Report(at("16:17:59.5"), "shop", OK),
        Report(at("16:19:03.8"), "sw1-h0", CRITICAL),
        Report(at("16:19:04.8"), "shop", CRITICAL),
        rules=(Rule("rule1", to=("rota:ops",)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="dba"),
            Host("sw1-h1", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="dba"),
            Host("shop", team="web"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql")},
        paged=["15:53 alice-phone sw1-h0", "16:03 alice-phone sw1-h0", "16:24 alice-phone sw1-h0"],
    )


def test_acknowledging_a_cause_that_fails_again_does_not_mute_its_former_follower():
    assert_guarantee_holds(
        Report(at("07:34:10.6"), "sw2-h1", CRITICAL),
        Report(
            at("07:37:05.8"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("07:37:05.8"),
            expires=at("07:41:45.8"),
        ),
        Report(
            at("07:39:01"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            team="web",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        Report(
            at("07:42:33.8"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert3",
            format="prometheus",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("07:39:03.8"),
            expires=at("07:47:13.8"),
        ),
        Report(at("07:42:38.8"), "sw2-h1", OK),
        Report(at("07:43:51.7"), "sw2-h1", CRITICAL),
        Act(at("07:46:15.62"), "sw2-h1", "ack", on_cause=True, with_followers=True),
        Report(
            at("07:49:33.8"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert3",
            format="prometheus",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("07:39:03.8"),
            expires=at("07:54:13.8"),
        ),
        rules=(Rule("rule0", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)),), label="monitor:prod"),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800),
            Rota("dba", ("dave",), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["07:37 alice-phone sw2-h1/app0", "07:47 bob@example.org sw2-h1/app0"],
    )


def test_wait_after_a_recovery_does_not_delay_the_step_after_an_acknowledged_handover():
    assert_guarantee_holds(
        Report(at("04:11:35.5"), "sw2", CRITICAL),
        Report(at("04:12:01.6"), "sw2-h1", CRITICAL),
        Act(at("04:19:27.803"), "sw2", "ack", on_cause=True, with_followers=True),
        Absence(at("04:21:18"), at("06:13:44"), "alice"),
        Report(at("04:22:12.1"), "sw2", OK),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),), ack_timeout=300),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave", "erin"), 43200)),
        paged=["04:11 alice-phone sw2", "04:28 bob@example.org sw2-h1", "04:34 boss-phone sw2-h1"],
    )


def test_new_alert_of_an_older_follower_shares_its_reminders():
    assert_guarantee_holds(
        Report(at("17:19:19"), "sw2-h0/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "error"}),
        Report(at("17:20:19.5"), "sw2-h0", CRITICAL),
        Report(
            at("17:20:28.3"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert6",
            format="alertmanager",
            team="web",
            labels={"severity": "critical"},
            started=at("17:20:28.3"),
        ),
        Act(at("17:35:15.198"), "sw2-h0/app0", "ack", from_page="ops-chat"),
        Report(at("17:43:04"), "sw2-h0", OK),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["17:19 ops-chat sw2-h0/app0", "17:20 ops-chat sw2-h0", "17:20 ops-chat sw2-h0/app0"],
    )


def test_follower_that_shared_a_page_stays_covered_when_it_returns_before_any_resolution():
    assert_guarantee_holds(
        Report(
            at("03:48:08"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("03:52:48"),
        ),
        Report(at("03:48:58.2"), "sw2-h1", UNKNOWN),
        Report(at("03:48:58.6"), "sw2", CRITICAL),
        Report(
            at("03:51:38"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("03:56:18"),
        ),
        Report(
            at("03:56:18"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("04:00:58"),
        ),
        Report(at("04:00:56.5"), "sw2", OK),
        Report(
            at("04:00:58"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("04:05:38"),
        ),
        Report(
            at("04:04:28"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("04:09:08"),
        ),
        Report(
            at("04:09:08"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("03:42:18"),
            expires=at("04:13:48"),
        ),
        Report(
            at("04:18:05.3"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            labels={"severity": "critical"},
            started=at("04:18:05.3"),
            expires=at("04:22:45.3"),
        ),
        rules=(
            Rule("rule0", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)), Step(600, ("contact:boss",)))),
            Rule("rule2", to=("ops-chat",), escalate=(Step(300, ("rota:ops",)),)),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"), Host("sw2-h1", parent="sw2", team="web")),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        paged=[
            "03:48 boss-phone sw2-h0/app0",
            "03:48 ops-chat sw2-h0/app0",
            "03:49 boss-phone sw2",
            "03:49 ops-chat sw2",
            "03:53 dave-phone sw2",
            "04:06 boss-phone sw2-h1",
            "04:06 ops-chat sw2-h1",
            "04:06 dave-phone sw2-h0/app0",
        ],
    )


def test_wait_after_a_recovery_does_not_delay_the_step_after_an_update_about_the_cause():
    assert_guarantee_holds(
        Report(at("15:49:30"), "sw1-h0", CRITICAL),
        Report(at("15:54:41.3"), "sw1-h0", UNKNOWN),
        Report(at("16:03:47.4"), "sw1-h0", CRITICAL),
        Report(
            at("16:06:16.5"),
            "sw1-h0/app9",
            CRITICAL,
            key="alert10",
            format="alertmanager",
            labels={"severity": "critical"},
            started=at("16:06:16.5"),
        ),
        Act(at("16:06:19.746"), "sw1-h0/app9", "ack", on_cause=True),
        Report(at("16:10:06.8"), "sw1-h0", OK),
        rules=(
            Rule("rule0", to=("rota:dba",), ack_timeout=300),
            Rule("rule1", to=("contact:alice",), after=300, escalate=(Step(900, ("contact:alice", "contact:bob")),)),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        paged=[
            "15:49 dave-phone sw1-h0",
            "16:16 dave-phone sw1-h0/app9",
            "16:16 alice-phone sw1-h0/app9",
            "16:26 bob@example.org sw1-h0/app9",
        ],
    )


def test_alert_that_ended_under_a_younger_cause_is_not_reported_when_that_cause_is_resolved():
    assert_guarantee_holds(
        Report(
            at("08:21:18.6"), "sw1-h1/app0", CRITICAL, key="alert2", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("08:21:27.6"), "sw1-h1/app0", WARNING, key="alert4", team="web"),
        Report(
            at("08:22:27.3"), "sw1-h1/app0", CRITICAL, key="alert3", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("08:22:55.2"), "sw1-h1", CRITICAL),
        Report(at("08:27:46.4"), "sw1-h1/app0", OK, key="alert3", format="pagerduty", labels={"severity": "critical"}),
        Report(at("08:32:19.6"), "sw1-h1", OK),
        Report(at("08:34:00.5"), "sw1-h1/app0", OK, key="alert2", format="pagerduty", labels={"severity": "critical"}),
        Report(at("08:34:01.5"), "sw1-h1/app0", OK, key="alert4", team="web"),
        rules=(Rule("varied44", to=("pager",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["08:21 pager sw1-h1/app0", "08:23 pager sw1-h1"],
    )


def test_resolution_does_not_list_the_older_alarm_of_a_check_that_fails_again():
    assert_guarantee_holds(
        Window(at("07:40:11"), at("07:44:02"), host="sw1-h1"),
        Report(at("07:40:12.8"), "sw1-h1/http", CRITICAL),
        Report(at("07:41:02.8"), "sw1", CRITICAL),
        Report(
            at("07:42:00.5"),
            "sw1-h1/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="a",
            labels={"severity": "warning"},
            started=at("07:42:00.5"),
            expires=at("07:46:40.5"),
        ),
        Report(
            at("08:14:40.5"),
            "sw1-h1/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="a",
            labels={"severity": "warning"},
            started=at("07:42:00.5"),
            expires=at("08:19:20.5"),
        ),
        Report(at("08:17:02.8"), "sw1-h1", OK),
        Report(
            at("08:19:31.6"),
            "sw1-h1/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="b",
            labels={"severity": "warning"},
            started=at("07:42:11.6"),
            expires=at("08:24:11.6"),
        ),
        Report(at("08:28:11.5"), "sw1-h1/http", OK),
        Report(
            at("08:29:06.3"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1-2",
            format="prometheus",
            replica="a",
            labels={"severity": "critical"},
            started=at("08:29:06.3"),
            expires=at("08:33:46.3"),
        ),
        rules=(Rule("rule0", to=("rota:ops",), after=30),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=["07:41 alice-phone sw1", "08:15 alice-phone sw1", "08:29 alice-phone sw1-h1/app0"],
    )


def test_postponed_resolution_does_not_go_to_a_shift_that_has_ended():
    assert_guarantee_holds(
        Report(at("09:11:33.1"), "sw1-h2/pod", CRITICAL),
        Report(at("09:11:45.5"), "sw1-h1/pod", WARNING),
        Report(at("09:19:51.7"), "sw1-h2/pod", OK),
        Report(at("09:21:28.2"), "sw1-h1/pod", CRITICAL),
        Absence(at("09:22:10"), at("11:30:22"), "dave"),
        Report(at("09:23:54.5"), "sw1-h1/pod", OK),
        rules=(Rule("rule0", to=("pager",)), Rule("rule1", to=("rota:dba",), states=(CRITICAL, UNKNOWN), after=300)),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"), Host("sw1-h2", parent="sw1", team="dba")),
        groups_bursts=True,
        paged=["09:11 pager sw1-h2/pod", "09:16 pager sw1-h1/pod", "09:21 pager sw1-h1/pod"],
    )


def test_the_fallback_is_paged_after_hours_for_a_follower_that_outlasts_its_cause():
    assert_guarantee_holds(
        Report(at("12:55:56"), "db1", CRITICAL),
        Report(at("12:56:06"), "db1/app", CRITICAL),
        Report(at("13:02:22"), "db1", OK),
        rules=(Rule("page", to=("alarm:team",), hours=(at("01:00:00"), at("12:57:00"))),),
        hosts=(Host("db1"),),
        paged=["12:56 dave-phone db1", "13:08 dave-phone db1/app"],
    )


def test_a_former_follower_keeps_its_step_however_often_it_has_recovered_since():
    times = ("18:02:06", "18:02:31", "18:03:45", "18:05:01", "18:05:18", "18:06:09", "18:07:35", "18:07:46")
    assert_guarantee_holds(
        Report(at("17:53:05"), "db1", CRITICAL),
        Report(at("17:53:21"), "sw1", CRITICAL),
        *(Report(at(time), "db1", CRITICAL if number % 2 else OK) for number, time in enumerate(times)),
        Report(at("18:08:31"), "db1", OK),
        Report(at("18:09:36"), "db1", CRITICAL),
        rules=(Rule("page", to=("rota:ops",), after=30, escalate=(Step(900, ("contact:boss",)),)),),
        hosts=(Host("db1", parent="sw1"),),
        paged=["17:53 alice-phone sw1", "18:09 boss-phone db1"],
    )
