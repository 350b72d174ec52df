"""Rare coincidences for alerts that share an alarm."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    AskWhy,
    Channel,
    DisableUser,
    GroupingLag,
    Host,
    Outage,
    Override,
    PageByHand,
    Repair,
    Report,
    Restart,
    Rota,
    Rule,
    SaveRule,
    SourceAck,
    Step,
    Window,
    WorkerRestart,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at


def test_a_snoozed_alert_that_returns_does_not_get_its_one_page_twice():
    assert_guarantee_holds(
        Restart(at("15:36:22"), at("15:45:49")),
        Report(
            at("15:41:05"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert4",
            format="alertmanager",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
            started=at("15:41:05"),
        ),
        Report(
            at("15:41:25"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert5",
            format="prometheus",
            replica="b",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("15:40:15"),
            expires=at("15:46:05"),
        ),
        Act(at("15:43:57"), "sw2-h1/app3", "snooze", on_cause=True, duration=1800),
        Report(
            at("15:47:15"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert5",
            format="prometheus",
            replica="b",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("15:40:15"),
            expires=at("15:51:55"),
        ),
        Report(
            at("15:47:30"),
            "sw2-h1/app3",
            OK,
            key="alert4",
            format="alertmanager",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
            started=at("15:41:05"),
        ),
        Report(
            at("15:48:41"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert4",
            format="alertmanager",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
            started=at("15:48:41"),
        ),
        rules=(Rule("rule0", to=("rota:ops",), team="net"), Rule("rule2", to=("rota:ops",))),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=["16:13 alice-phone sw2-h1/app3"],
    )


def test_a_page_by_hand_during_the_break_of_an_alert_does_not_cover_its_return():
    assert_guarantee_holds(
        Report(
            at("10:36:40"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("10:36:43"), "sw1-h2/app0", "ack", on_cause=True, duration=1800),
        Report(
            at("10:41:15"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:48:08"),
            "sw1-h2/app0",
            OK,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        PageByHand(at("10:49:49"), "sw1-h2/app0"),
        Report(
            at("10:49:56"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:50:22"),
            "sw1-h2/app0",
            OK,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:54:40"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("ops-chat",), after=120, escalate=(Step(300, ("rota:ops",)),)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=["10:43 ops-chat sw1-h2/app0", "10:49 alice-phone sw1-h2/app0"],
    )


def test_an_alert_that_a_person_resolves_before_its_summary_is_reported_as_past():
    assert_guarantee_holds(
        Report(
            at("17:47:30"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert4",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("17:53:10"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("17:53:26"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert8",
            format="alertmanager",
            replica="b",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
            started=at("17:53:26"),
        ),
        Act(at("17:53:38"), "sw2-h1/app0", "resolve"),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=["17:47 ops-chat sw2-h1/app0", "17:47 alice-phone sw2-h1/app0"],
    )


def test_no_update_announces_a_worse_alert_while_its_page_waits_for_grouping():
    assert_guarantee_holds(
        Report(at("04:48:32.8"), "sw1-h0/app0", WARNING, key="alert1", team="net"),
        Act(at("04:48:39.3"), "sw1-h0/app0", "ack", duration=600),
        Report(at("04:53:20.6"), "sw1-h0/app0", OK, key="alert1", team="net"),
        Report(at("04:53:21.6"), "sw1-h0/app0", CRITICAL, key="alert2", lag=3),
        rules=(Rule("rule1", to=("alarm:team",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=["04:53 web-chat sw1-h0/app0"],
    )


def test_the_timeout_of_another_alerts_rule_does_not_end_the_acknowledgement_of_one_alert():
    assert_guarantee_holds(
        Report(
            at("08:34:14"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("08:58:23"),
            "sw1-h1/app0",
            WARNING,
            key="alert2",
            format="opsgenie",
            labels={"severity": "warning", "priority": "P4"},
        ),
        SourceAck(at("08:58:38"), "sw1-h1/app0", "alert2", "opsgenie"),
        Report(
            at("09:12:51"),
            "sw1-h1/app0",
            OK,
            key="alert1",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
        ),
        rules=(
            Rule("rule0", to=("rota:ops",)),
            Rule("rule1", to=("rota:ops",), states=(CRITICAL, UNKNOWN), ack_timeout=1200),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["08:34 alice-phone sw1-h1/app0"],
    )


def test_a_chat_in_the_fallback_gets_no_page_for_each_alert_that_joins():
    assert_guarantee_holds(
        Outage(at("16:25:18"), at("17:39:30"), "web-chat", False),
        Outage(at("16:25:18"), at("17:39:30"), "boss-phone", True),
        Report(
            at("16:25:42"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("16:28:04"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert12",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
            started=at("16:28:04"),
        ),
        Report(
            at("16:29:00"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert10",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:00"),
        ),
        Report(
            at("16:29:25"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert11",
            format="alertmanager",
            replica="b",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:25"),
        ),
        Report(
            at("16:31:09"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("16:33:09"),
            "sw2-h1/app0",
            OK,
            key="alert10",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:00"),
        ),
        Report(
            at("16:34:53"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P3"},
            started=at("16:34:53"),
        ),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "16:25 web-chat sw2-h1/app0",
            "16:28 web-chat sw2-h1/app0",
            "16:29 dave-phone sw2-h1/app0",
            "16:33 web-chat sw2-h1/app0",
            "16:38 web-chat sw2-h1/app0",
        ],
    )


def test_a_window_on_other_alerts_does_not_restart_the_escalation_of_one_in_a_break():
    assert_guarantee_holds(
        Window(at("17:54:08"), at("18:09:37"), "", label="severity:warning"),
        Report(
            at("18:05:04"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            team="net",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
        ),
        Report(
            at("18:06:39"),
            "sw1-h1/app0",
            WARNING,
            key="alert1",
            format="opsgenie",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
        ),
        Report(at("18:07:08"), "sw1-h1/app0", OK),
        Report(
            at("18:12:05"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            team="net",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule1",
                to=("contact:alice",),
                states=(CRITICAL,),
                escalate=(Step(300, ("contact:alice", "contact:bob")),),
            ),
            Rule("rule2", to=("rota:ops",)),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=["18:05 alice-phone sw1-h1/app0", "18:09 alice-phone sw1-h1/app0", "18:12 bob@example.org sw1-h1/app0"],
    )


def test_an_alert_that_returns_after_a_window_is_paged():
    assert_guarantee_holds(
        Report(
            at("07:30:45"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            team="dba",
            started=at("07:30:45"),
        ),
        Act(at("07:34:17"), "sw1-h1/app0", "cancel", on_cause=True),
        Report(at("07:44:31"), "sw1-h1/app0", WARNING, key="alert1"),
        Report(at("07:48:43"), "sw1-h1/app0", OK, key="alert1"),
        Window(at("07:49:11"), at("07:53:17"), "sw1-h1"),
        Report(at("07:53:29"), "sw1-h1/app0", WARNING, key="alert1"),
        rules=(Rule("rule2", to=("alarm:team", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=[
            "07:30 ops-chat sw1-h1/app0",
            "07:30 alice-phone sw1-h1/app0",
            "07:30 dave-phone sw1-h1/app0",
            "07:44 ops-chat sw1-h1/app0",
            "07:44 alice-phone sw1-h1/app0",
            "07:53 ops-chat sw1-h1/app0",
            "07:53 alice-phone sw1-h1/app0",
        ],
    )


def test_the_failures_of_a_plain_check_add_up_when_an_alert_begins_in_its_break():
    assert_guarantee_holds(
        Report(at("05:32:22"), "sw2-h0/app0", CRITICAL),
        Act(at("05:32:53"), "sw2-h0/app0", "ack", on_cause=True, with_followers=True, duration=600, until_ok=True),
        Report(at("05:34:49"), "sw2-h0/app0", OK),
        Report(
            at("05:34:53"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(at("05:35:08"), "sw2-h0/app0", CRITICAL),
        rules=(Rule("rule0", to=("rota:ops",), after=120),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["05:35 alice-phone sw2-h0/app0"],
    )


def test_a_page_by_hand_does_not_stand_for_the_report_of_an_alert_that_has_ended():
    assert_guarantee_holds(
        Report(
            at("09:55:54"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert4",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("10:01:29"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert7",
            format="alertmanager",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
            started=at("10:01:29"),
        ),
        Report(
            at("10:03:22"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert6",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        PageByHand(at("10:04:30"), "sw1-h2/app0"),
        Report(
            at("10:04:30"),
            "sw1-h2/app0",
            OK,
            key="alert6",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule0", to=("rota:ops", "ops-chat"), escalate=(Step(300, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h2", parent="sw1", team="web"),),
        paged=[
            "09:56 ops-chat sw1-h2/app0",
            "09:56 alice-phone sw1-h2/app0",
            "10:01 dave-phone sw1-h2/app0",
            "10:04 boss-phone sw1-h2/app0",
        ],
    )


def test_another_team_gets_its_one_page_after_an_acknowledgement_within_a_window():
    assert_guarantee_holds(
        Window(at("07:31:26"), at("07:40:07"), "", label="monitor:staging"),
        Report(
            at("07:32:26"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert4",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
        ),
        Report(
            at("07:32:29"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert5",
            team="net",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        Act(at("07:35:39"), "sw2-h0/app3", "ack", on_cause=True, with_followers=True),
        Act(at("07:43:50"), "sw2-h0/app3", "ack", on_cause=True),
        rules=(Rule("rule0", to=("ops-chat",), label="priority:P1"), Rule("rule2", to=("rota:ops",), team="net")),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["07:40 ops-chat sw2-h0/app3", "07:40 alice-phone sw2-h0/app3"],
    )


def test_an_alarm_that_leaves_its_group_does_not_announce_its_state_again():
    assert_guarantee_holds(
        Report(
            at("07:32:40"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(at("07:32:54"), "sw2-h0", CRITICAL),
        Report(
            at("08:11:32"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("08:23:38"), "sw2-h0", OK),
        rules=(Rule("rule1", to=("contact:alice",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["07:33 alice-phone sw2-h0", "08:29 alice-phone sw2-h0/app0"],
    )


def test_no_alert_waits_for_a_summary_to_a_fallback_that_has_received_nothing():
    assert_guarantee_holds(
        Outage(at("05:36:53"), at("06:06:03"), "boss-phone", False),
        Report(
            at("05:38:42"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            team="dba",
            started=at("05:38:42"),
        ),
        Report(
            at("05:40:00"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="dba",
            started=at("05:40:00"),
        ),
        Report(
            at("05:41:12"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            team="net",
            started=at("05:41:12"),
        ),
        rules=(Rule("rule0", to=("rota:dba",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        fallback=("contact:boss",),
        paged=[
            "05:38 boss-phone sw1-h1/app0",
            "05:40 boss-phone sw1-h1/app0",
            "05:45 boss-phone sw1-h1/app0",
            "06:00 erin@example.org sw1-h1/app0",
        ],
    )


def test_the_end_of_a_snooze_does_not_page_a_follower_of_an_acknowledged_group():
    assert_guarantee_holds(
        Report(at("17:32:59"), "sw1-h0", CRITICAL),
        Report(
            at("18:02:41"),
            "sw1-h0/app2",
            CRITICAL,
            key="alert6",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("18:06:20"),
            "sw1-h0/app0",
            WARNING,
            key="alert1",
            format="opsgenie",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("18:17:04"), "sw1-h0/app0", "ack", on_cause=True),
        Act(at("18:17:04"), "sw1-h0/app0", "snooze", on_cause=True, with_followers=True, duration=1800),
        Report(
            at("18:32:56"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("18:35:06"),
            "sw1-h0/app0",
            OK,
            key="alert1",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=[
            "17:33 ops-chat sw1-h0",
            "17:33 alice-phone sw1-h0",
            "18:02 ops-chat sw1-h0/app0",
            "18:02 alice-phone sw1-h0/app0",
        ],
    )


def test_an_alarm_that_is_marked_as_not_notified_does_not_wait_for_its_repair():
    assert_guarantee_holds(
        SaveRule(at("11:36:21"), Rule("rule3", to=("pager",), states=(CRITICAL, UNKNOWN))),
        Outage(at("17:06:09"), at("21:01:11"), "webhook", False),
        Outage(at("17:06:09"), at("21:01:11"), "boss-phone", False),
        Report(
            at("17:18:39"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Repair(at("17:18:39"), "sw2-h0/app0", at("17:24:39"), "runner_dies", at("17:28:39")),
        Report(
            at("17:23:34"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        rules=(Rule("webhook", direct=True),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        fallback=("contact:boss",),
        paged=[
            "17:24 pager sw2-h0/app0",
            "18:24 pager sw2-h0/app0",
            "19:24 pager sw2-h0/app0",
            "20:24 pager sw2-h0/app0",
            "21:24 pager sw2-h0/app0",
        ],
    )


def test_alerts_share_a_summary_after_a_source_has_acknowledged_one():
    assert_guarantee_holds(
        Report(
            at("11:42:55.5"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        SourceAck(at("11:44:49.5"), "sw2-h0/app0", "alert1", "pagerduty"),
        Report(
            at("11:45:18.4"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("11:46:15.3"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("rota:ops",), after=30),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        paged=["11:43 alice-phone sw2-h0/app0", "11:45 alice-phone sw2-h0/app0", "11:46 alice-phone sw2-h0/app0"],
    )


def test_an_alert_waits_for_the_summary_although_it_ends_an_acknowledgement():
    assert_guarantee_holds(
        Report(
            at("13:42:15.3"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert4",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("13:44:13.5"),
            "sw2-h0/app3",
            WARNING,
            key="alert5",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(
            at("13:44:15.3"),
            "sw2-h0/app3",
            OK,
            key="alert4",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        SourceAck(at("13:44:56"), "sw2-h0/app3", "alert5", "pagerduty"),
        Report(
            at("13:46:01.3"), "sw2-h0/app3", WARNING, key="alert6", labels={"severity": "warning", "priority": "P4"}
        ),
        rules=(Rule("rule0", to=("pager",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        paged=["13:42 pager sw2-h0/app3", "13:44 pager sw2-h0/app3", "13:49 pager sw2-h0/app3"],
    )


def test_the_first_alert_beside_a_plain_check_is_named_at_once():
    assert_guarantee_holds(
        Report(
            at("11:58:24"),
            "sw2-h1/app0",
            WARNING,
            key="alert2",
            team="dba",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(at("11:58:48"), "sw2-h1/app0", OK),
        Report(at("11:59:09"), "sw2-h1/app0", CRITICAL),
        Report(
            at("11:59:59"),
            "sw2-h1/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        paged=["11:58 ops-chat sw2-h1/app0", "11:59 ops-chat sw2-h1/app0", "12:04 ops-chat sw2-h1/app0"],
    )


def test_a_plain_check_keeps_its_clock_if_it_follows_an_alert_while_the_sender_is_down():
    assert_guarantee_holds(
        Restart(at("18:24:35"), at("18:31:46")),
        Report(at("18:25:29"), "sw1-h2/app2", WARNING),
        Report(at("18:26:12"), "sw1-h2/app2", WARNING, key="alert3", team="dba"),
        Report(at("18:26:30"), "sw1-h2/app2", OK),
        Report(at("18:27:18"), "sw1-h2/app2", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat"), after=300),),
        hosts=(Host("sw1-h2", parent="sw1", team="web"),),
        paged=["18:31 ops-chat sw1-h2/app2", "18:31 web-chat sw1-h2/app2"],
    )


def test_alerts_share_a_summary_while_the_fallback_is_being_retried():
    assert_guarantee_holds(
        Outage(at("03:38:17"), at("03:45:42"), "boss-phone", False),
        Report(
            at("03:38:56"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert8",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("03:39:30"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert6",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("03:39:39"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("03:39:52"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert4",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice",), 14400, hours=(at("06:00:00"), at("22:00:00"))), Rota("dba", ("dave",), 7200)),
        fallback=("contact:boss",),
        paged=["03:39 boss-phone sw1-h0/app0", "03:44 boss-phone sw1-h0/app0"],
    )


def test_an_alert_that_returns_from_a_milder_state_in_a_window_is_paged():
    assert_guarantee_holds(
        Report(
            at("08:29:39"),
            "sw1-h1/app5",
            CRITICAL,
            key="alert6",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Window(at("08:45:50"), at("08:53:25"), "", label="severity:warning"),
        Report(
            at("08:48:32"),
            "sw1-h1/app5",
            WARNING,
            key="alert6",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
        ),
        Report(
            at("08:50:01"),
            "sw1-h1/app5",
            CRITICAL,
            key="alert6",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule1",
                to=("rota:ops", "ops-chat"),
                states=(CRITICAL,),
                escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=[
            "08:29 ops-chat sw1-h1/app5",
            "08:29 alice-phone sw1-h1/app5",
            "08:39 dave-phone sw1-h1/app5",
            "08:50 ops-chat sw1-h1/app5",
            "08:50 alice-phone sw1-h1/app5",
            "09:00 dave-phone sw1-h1/app5",
            "09:10 boss-phone sw1-h1/app5",
        ],
    )


def test_a_failure_after_a_resolution_by_hand_is_paged_although_the_sender_was_down():
    assert_guarantee_holds(
        Report(at("11:40:07"), "sw1-h0/app3", CRITICAL, key="alert4", team="net"),
        Restart(at("11:41:20"), at("11:51:57")),
        Act(at("11:46:21"), "sw1-h0/app3", "resolve"),
        Report(at("11:46:37"), "sw1-h0/app3", CRITICAL),
        rules=(Rule("rule1", to=("rota:ops", "ops-chat"), terse=True),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        paged=[
            "11:40 ops-chat sw1-h0/app3",
            "11:40 alice-phone sw1-h0/app3",
            "11:51 ops-chat sw1-h0/app3",
            "11:51 alice-phone sw1-h0/app3",
        ],
    )


def test_an_alert_that_was_first_paged_as_a_warning_is_paged_when_it_is_critical_again():
    assert_guarantee_holds(
        Report(
            at("15:23:53"),
            "sw1-h0/app2",
            CRITICAL,
            key="alert4",
            format="alertmanager",
            team="net",
            started=at("15:23:53"),
        ),
        Report(at("15:26:09"), "sw1-h0/app2", CRITICAL, key="alert3"),
        Report(at("15:29:08"), "sw1-h0/app2", CRITICAL),
        Report(at("15:30:11"), "sw1-h0/app2", WARNING),
        Report(at("15:43:23"), "sw1-h0/app2", CRITICAL),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        paged=[
            "15:23 alice-phone sw1-h0/app2",
            "15:26 alice-phone sw1-h0/app2",
            "15:31 alice-phone sw1-h0/app2",
            "15:43 alice-phone sw1-h0/app2",
        ],
    )


def test_a_worse_state_at_the_fallback_does_not_delay_the_next_alert():
    assert_guarantee_holds(
        SaveRule(at("04:01:14"), Rule("rule0", to=("rota:ops",))),
        Report(
            at("04:09:13"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P3"},
            started=at("04:09:13"),
        ),
        Act(at("04:09:14"), "sw2-h1/app0", "ack", on_cause=True, with_followers=True),
        Report(
            at("04:11:57"),
            "sw2-h1/app0",
            WARNING,
            key="alert2",
            format="alertmanager",
            replica="b",
            labels={"severity": "warning", "priority": "P4"},
            started=at("04:11:57"),
        ),
        Report(
            at("04:12:49"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("04:13:57"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert4",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(),
        hosts=(Host("sw2-h1", parent="sw2"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        fallback=("noc",),
        paged=["04:12 noc sw2-h1/app0", "04:17 noc sw2-h1/app0"],
    )


def test_a_restarted_worker_keeps_the_last_ok_check_of_an_alarm_that_a_person_resolves():
    assert_guarantee_holds(
        Report(at("11:49:20"), "sw2", CRITICAL),
        Report(
            at("11:54:04"),
            "sw2-h0/app3",
            OK,
            key="alert4",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("11:55:07"),
            "sw2-h0/app3",
            WARNING,
            key="alert5",
            format="opsgenie",
            team="dba",
            labels={"severity": "warning", "priority": "P4"},
        ),
        WorkerRestart(at("11:57:54")),
        Act(at("11:57:56"), "sw2-h0/app3", "resolve"),
        Report(
            at("11:58:29"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert6",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
            started=at("11:58:29"),
            expires=at("12:03:09"),
        ),
        Restart(at("11:59:24"), at("12:09:46")),
        Report(
            at("12:01:59"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert6",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
            started=at("11:58:29"),
            expires=at("12:06:39"),
        ),
        Report(
            at("12:06:39"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert6",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
            started=at("11:58:29"),
            expires=at("12:11:19"),
        ),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat"), after=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=[
            "11:54 ops-chat sw2",
            "11:54 alice-phone sw2",
            "12:09 ops-chat sw2-h0/app3",
            "12:09 alice-phone sw2-h0/app3",
        ],
    )


def test_a_step_that_had_nobody_on_call_does_not_page_the_next_shift_after_the_rules_hours():
    assert_guarantee_holds(
        DisableUser(at("16:39:15"), "bob"),
        Report(
            at("17:43:30"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Absence(at("17:46:42"), at("18:01:26"), "alice"),
        rules=(
            Rule(
                "rule0", to=("ops-chat",), escalate=(Step(300, ("rota:ops",)),), hours=(at("08:00:00"), at("18:00:00"))
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=["17:43 ops-chat sw1-h1/app0", "17:48 dave-phone sw1-h1/app0"],
    )


def test_each_teams_alert_keeps_its_step_in_the_next_alarm():
    assert_guarantee_holds(
        Report(at("07:53:13"), "sw2-h0/app0", WARNING, key="alert1", team="web"),
        SaveRule(
            at("07:56:29"), Rule("rule0", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),))
        ),
        Report(at("07:57:16"), "sw2-h0/app0", WARNING, key="alert2", team="dba"),
        Report(at("08:11:17"), "sw2-h0/app0", OK),
        Report(at("08:14:16"), "sw2-h0/app0", WARNING, key="alert1", team="web"),
        Report(at("08:16:16"), "sw2-h0/app0", WARNING, key="alert2", team="dba"),
        rules=(),
        hosts=(Host("sw2-h0", parent="sw2"),),
        paged=[
            "07:56 ops-chat sw2-h0/app0",
            "07:56 web-chat sw2-h0/app0",
            "07:57 ops-chat sw2-h0/app0",
            "07:57 dave-phone sw2-h0/app0",
            "08:06 boss-phone sw2-h0/app0",
            "08:14 ops-chat sw2-h0/app0",
            "08:14 web-chat sw2-h0/app0",
            "08:14 boss-phone sw2-h0/app0",
            "08:16 ops-chat sw2-h0/app0",
            "08:16 dave-phone sw2-h0/app0",
            "08:16 boss-phone sw2-h0/app0",
        ],
    )


def test_a_page_by_hand_goes_on_when_only_an_acknowledged_alert_is_left():
    assert_guarantee_holds(
        Report(
            at("07:43:02"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("07:44:46"), "sw1-h0/app0", CRITICAL),
        PageByHand(at("07:46:20"), "sw1-h0/app0"),
        SourceAck(at("07:46:35"), "sw1-h0/app0", "alert1", "opsgenie"),
        Report(at("07:48:47"), "sw1-h0/app0", OK),
        rules=(
            Rule(
                "rule2", to=("rota:ops", "ops-chat"), escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        ladders={"dave": (Channel("dave-sms", after=60), Channel("dave-call", after=240))},
        paged=[
            "07:43 ops-chat sw1-h0/app0",
            "07:43 alice-phone sw1-h0/app0",
            "07:44 ops-chat sw1-h0/app0",
            "07:44 alice-phone sw1-h0/app0",
            "07:46 dave-sms sw1-h0/app0",
            "07:50 dave-call sw1-h0/app0",
        ],
    )


def test_an_alert_keeps_its_step_if_its_group_ends_during_its_short_recovery():
    assert_guarantee_holds(
        Report(at("02:01:28"), "sw2-h0", CRITICAL),
        Report(
            at("02:05:47"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("02:05:56"), "sw2-h0/app0", "ack"),
        Report(
            at("02:10:37"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P1"},
            started=at("02:10:37"),
            expires=at("02:15:17"),
        ),
        Report(at("02:16:44"), "sw2-h0", OK),
        Report(
            at("02:20:07"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P1"},
            started=at("02:20:07"),
            expires=at("02:24:47"),
        ),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=[
            "02:01 ops-chat sw2-h0",
            "02:01 web-chat sw2-h0",
            "02:11 boss-phone sw2-h0",
            "02:20 ops-chat sw2-h0/app0",
            "02:20 web-chat sw2-h0/app0",
            "02:20 boss-phone sw2-h0/app0",
        ],
    )


def test_a_check_that_gets_worse_after_a_state_set_by_hand_is_paged_at_once():
    assert_guarantee_holds(
        Report(at("08:38:35"), "sw2-h0/app0", WARNING),
        Report(
            at("08:39:34"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("08:41:53"), "sw2-h0/app0", "changestate", state=WARNING),
        Report(at("08:42:15"), "sw2-h0/app0", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["08:38 dave-phone sw2-h0/app0", "08:39 dave-phone sw2-h0/app0", "08:42 dave-phone sw2-h0/app0"],
    )


def test_an_alert_whose_acknowledgement_expires_starts_at_the_first_step():
    assert_guarantee_holds(
        Report(
            at("03:39:39"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("03:39:42"), "sw1-h1/app0", "ack", on_cause=True),
        Report(
            at("03:41:36"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("03:42:54"),
            "sw1-h1/app0",
            OK,
            key="alert3",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        AskWhy(at("03:58:02"), "sw1-h1/app0"),
        rules=(
            Rule(
                "rule1",
                to=("rota:ops", "ops-chat"),
                escalate=(Step(900, ("rota:dba",)), Step(600, ("contact:boss",))),
                ack_timeout=1200,
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=[
            "03:41 ops-chat sw1-h1/app0",
            "03:41 alice-phone sw1-h1/app0",
            "04:14 dave-phone sw1-h1/app0",
            "04:24 boss-phone sw1-h1/app0",
        ],
    )


def test_another_rules_page_is_enough_for_a_team_whose_alert_somebody_else_has_muted():
    assert_guarantee_holds(
        Report(at("05:41:32"), "sw1-h1/app0", CRITICAL, key="alert1", team="net"),
        Report(
            at("05:41:41"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            started=at("05:38:11"),
            expires=at("05:46:21"),
        ),
        Report(at("05:42:16"), "sw1-h1/app0", OK, key="alert1", team="net"),
        Report(at("05:45:30"), "sw1-h1/app0", CRITICAL, key="alert1", team="net"),
        Act(at("05:46:06"), "sw1-h1/app0", "cancel"),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")), Rule("rule1", to=("rota:ops",), team="net", after=120)),
        hosts=(Host("sw1-h1", parent="sw1"),),
    )


def test_a_fallback_page_names_the_ended_alert_that_it_is_about():
    assert_guarantee_holds(
        Outage(at("02:40:41"), at("03:59:28"), "bob@example.org", False),
        Report(
            at("02:41:02"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            started=at("02:38:42"),
            expires=at("02:45:42"),
        ),
        Act(at("02:41:38"), "sw2-h1/app0", "snooze", on_cause=True, with_followers=True, duration=1800),
        Report(
            at("02:42:12"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            started=at("02:38:42"),
            expires=at("02:46:52"),
        ),
        Report(at("02:43:22"), "sw2-h1/app0", CRITICAL, key="alert1", format="alertmanager", started=at("02:43:22")),
        Report(at("02:45:47"), "sw2-h1/app0", OK, key="alert1", format="alertmanager", started=at("02:43:22")),
        Report(
            at("02:46:52"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            started=at("02:38:42"),
            expires=at("02:51:32"),
        ),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat"), after=120),),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        fallback=("contact:boss", "ops-chat"),
    )


def test_a_page_does_not_announce_a_worse_state_that_an_update_has_announced():
    assert_guarantee_holds(
        Absence(at("14:50:19"), at("17:16:43"), "dave", replacement="carol"),
        Absence(at("15:12:05"), at("16:50:18"), "bob", replacement="carol"),
        Report(
            at("15:34:30"),
            "sw2-h0/app3",
            WARNING,
            key="alert13",
            format="alertmanager",
            team="net",
            labels={"severity": "warning", "priority": "P4"},
            started=at("15:34:30"),
        ),
        Report(
            at("15:35:33"),
            "sw2-h0/app3",
            CRITICAL,
            key="alert8",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("15:35:33"),
        ),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat"), after=30),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=[
            "15:35 ops-chat sw2-h0/app3",
            "15:35 web-chat sw2-h0/app3",
            "15:35 carol-phone sw2-h0/app3",
            "15:35 carol@example.org sw2-h0/app3",
            "15:36 carol-phone sw2-h0/app3",
            "15:36 carol@example.org sw2-h0/app3",
            "17:16 dave-phone sw2-h0/app3",
        ],
    )


def test_a_page_about_an_ended_alert_covers_the_firing_one_that_it_lists():
    assert_guarantee_holds(
        GroupingLag(at("17:16:53"), at("17:17:42")),
        Report(
            at("17:16:56"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="dba",
            started=at("17:16:56"),
        ),
        Report(at("17:16:58"), "sw2-h0/app0", CRITICAL, key="alert2"),
        Report(at("17:17:27"), "sw2-h0/app0", OK, key="alert2"),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["17:17 alice-phone sw2-h0/app0"],
    )


def test_the_recovery_of_one_alert_does_not_rule_out_the_cause_of_another():
    assert_guarantee_holds(
        Report(at("07:53:49"), "sw1-h0", CRITICAL),
        Report(
            at("07:54:03"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("07:58:18"),
            "sw1-h0/app0",
            OK,
            key="alert1",
            team="dba",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("08:00:12"), "sw1-h0/app0", "resolve"),
        Report(
            at("08:01:04"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        rules=(Rule("rule1", to=("alarm:team",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        paged=["07:53 alice-phone sw1-h0"],
    )


def test_an_acknowledgement_within_a_window_ends_a_page_by_hand():
    assert_guarantee_holds(
        Window(at("07:02:36"), at("07:16:08"), "sw1-h0"),
        Report(
            at("07:02:55"),
            "sw1-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        PageByHand(at("07:03:02"), "sw1-h0/app0", to="rota:ops"),
        Act(at("07:06:02"), "sw1-h0/app0", "ack", on_cause=True, duration=1800),
        rules=(),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        fallback=("contact:boss",),
        ladders={"boss": (Channel("boss-sms", after=60), Channel("boss-call", after=240))},
        paged=["07:03 boss-sms sw1-h0/app0"],
    )


def test_an_acknowledgement_of_one_alert_does_not_end_a_page_by_hand():
    assert_guarantee_holds(
        Report(
            at("07:43:56"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Window(at("07:44:02"), at("08:04:08"), "sw1-h1"),
        Report(
            at("07:44:39"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("07:44:39"),
        ),
        PageByHand(at("07:50:12"), "sw1-h1/app0", to="contact:carol"),
        SourceAck(at("08:02:24"), "sw1-h1/app0", "alert1", "pagerduty"),
        Report(
            at("08:03:06"),
            "sw1-h1/app0",
            OK,
            key="alert2",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("07:44:39"),
        ),
        rules=(),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        ladders={"carol": (Channel("carol-phone"), Channel("carol-sms"), Channel("carol-call", after=1200))},
        paged=["07:50 carol-phone sw1-h1/app0", "07:50 carol-sms sw1-h1/app0", "08:10 carol-call sw1-h1/app0"],
    )


def test_an_alert_that_returns_beside_a_newer_one_keeps_its_step():
    assert_guarantee_holds(
        Report(at("12:51:52"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        Report(at("12:54:09"), "sw2-h0/app0", OK),
        Report(at("12:56:06"), "sw2-h0/app0", CRITICAL),
        Report(at("12:57:26"), "sw2-h0/app0", CRITICAL, key="alert1", team="web"),
        Report(at("12:58:53"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2"),),
        paged=[
            "12:51 web-chat sw2-h0/app0",
            "12:56 boss-phone sw2-h0/app0",
            "12:57 web-chat sw2-h0/app0",
            "12:58 web-chat sw2-h0/app0",
            "13:01 boss-phone sw2-h0/app0",
        ],
    )


def test_a_worse_state_that_a_page_already_showed_needs_no_report_once_it_has_ended():
    assert_guarantee_holds(
        Override(at("15:54:05"), at("16:49:39"), "ops", "alice"),
        Report(
            at("15:57:36"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="net",
            started=at("15:57:36"),
            expires=at("16:02:16"),
        ),
        Report(at("15:57:46"), "sw1-h2/app0", WARNING),
        Report(
            at("15:58:46"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="net",
            started=at("15:57:36"),
            expires=at("16:03:26"),
        ),
        Report(at("16:00:51"), "sw1-h2/app0", CRITICAL),
        Report(at("16:01:09"), "sw1-h2/app0", OK),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h2", parent="sw1", team="net"),),
        paged=["15:57 alice-phone sw1-h2/app0"],
    )


def test_the_end_of_a_window_does_not_page_an_alert_whose_group_is_snoozed():
    assert_guarantee_holds(
        Report(
            at("07:30:48"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
        ),
        Window(at("07:30:58"), at("07:40:16"), "", label="priority:P3"),
        Report(
            at("07:32:56"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="opsgenie",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Report(at("07:34:49"), "sw2-h1", UNKNOWN),
        Act(at("07:36:28"), "sw2-h1", "snooze", on_cause=True, duration=600),
        rules=(Rule("rule0", to=("contact:alice",), escalate=(Step(300, ("contact:alice", "contact:bob")),)),),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        paged=[
            "07:33 alice-phone sw2-h1/app0",
            "07:34 alice-phone sw2-h1",
            "07:46 alice-phone sw2-h1",
            "07:51 bob@example.org sw2-h1",
        ],
    )


def test_an_expired_acknowledgement_does_not_page_an_alert_whose_group_is_acknowledged():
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
        Act(at("10:09:14"), "sw2-h0/app2", "ack", on_cause=True, duration=1800, until_ok=True),
        Report(
            at("10:24:40"),
            "sw2-h0/app2",
            CRITICAL,
            key="alert3",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        SourceAck(at("10:31:09"), "sw2-h0/app2", "alert4", "opsgenie"),
        rules=(Rule("rule1", to=("rota:ops",), ack_timeout=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=[
            "10:04 alice-phone sw2-h0/app2",
            "10:08 alice-phone sw2-h0",
            "10:24 alice-phone sw2-h0/app2",
            "10:39 alice-phone sw2-h0",
        ],
    )


def test_a_resolved_alert_rejoins_its_host_after_a_restart_of_the_worker():
    assert_guarantee_holds(
        Report(at("13:36:07"), "sw2-h1", CRITICAL),
        Report(
            at("13:39:12"),
            "sw2-h1/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        WorkerRestart(at("13:39:15")),
        Act(at("13:41:02"), "sw2-h1/app0", "resolve", key="alert1"),
        Report(
            at("13:46:13"),
            "sw2-h1/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        paged=["13:36 dave-phone sw2-h1", "13:46 dave-phone sw2-h1"],
    )


def test_the_fallback_is_paged_when_an_alert_reaches_the_state_of_one_that_has_ended():
    assert_guarantee_holds(
        Report(
            at("03:56:59"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("03:57:01"),
            "sw1-h1/app0",
            WARNING,
            key="alert3",
            format="opsgenie",
            team="dba",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(
            at("04:10:58"),
            "sw1-h1/app0",
            OK,
            key="alert2",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("04:35:34"), "sw1-h1/app0", "changestate", state=CRITICAL),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400),
        ),
        fallback=("contact:boss",),
        paged=[
            "03:57 ops-chat sw1-h1/app0",
            "03:57 boss-phone sw1-h1/app0",
            "04:35 ops-chat sw1-h1/app0",
            "04:35 boss-phone sw1-h1/app0",
        ],
    )


def test_a_snooze_does_not_cover_a_check_that_returns_as_bad_as_another_alert():
    assert_guarantee_holds(
        Report(
            at("02:08:28"),
            "sw2-h0/app2",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(at("02:09:06"), "sw2-h0/app2", WARNING),
        Act(at("02:09:07"), "sw2-h0/app2", "snooze", duration=1800),
        Report(at("02:09:26"), "sw2-h0/app2", OK),
        Report(at("02:09:41"), "sw2-h0/app2", CRITICAL),
        rules=(Rule("rule1", to=("ops-chat",), after=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["02:14 ops-chat sw2-h0/app2", "02:39 ops-chat sw2-h0/app2"],
    )


def test_a_redelivered_alert_does_not_announce_its_state_again():
    assert_guarantee_holds(
        Report(
            at("15:30:08"),
            "sw1-h0/app0",
            WARNING,
            key="alert1",
            team="web",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("15:30:14.3"), "sw1-h0/app0", "ack", duration=1800),
        Report(
            at("15:33:43.7"), "sw1-h0/app0", CRITICAL, key="alert4", labels={"severity": "critical", "priority": "P3"}
        ),
        WorkerRestart(at("15:34:09.6")),
        rules=(Rule("rule1", to=("alarm:team",), ack_timeout=300),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=["15:33 web-chat sw1-h0/app0", "15:35 web-chat sw1-h0/app0"],
    )


def test_the_retry_of_a_failed_summary_is_not_a_reminder():
    assert_guarantee_holds(
        Report(at("09:29:53"), "sw2-h0/queue", CRITICAL, key="key0-0"),
        Repair(at("09:29:53"), "sw2-h0/queue", at("09:35:53"), "runner_dies", at("09:39:53")),
        Outage(at("09:40:40"), at("10:07:38"), "bob@example.org", True),
        Outage(at("09:40:40"), at("10:07:38"), "alice-phone", True),
        Report(at("09:54:14"), "sw2-h0/queue", CRITICAL, key="key2-1"),
        rules=(
            Rule("rule0", to=("contact:alice",), escalate=(Step(900, ("contact:alice", "contact:bob")),), repeat=3600),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["09:35 alice-phone sw2-h0/queue", "09:54 dave-phone sw2-h0/queue"],
    )


def test_a_snooze_of_a_state_set_by_hand_does_not_cover_a_worse_return():
    assert_guarantee_holds(
        Report(at("07:54:06"), "sw1-h1/app0", CRITICAL, key="alert2"),
        Report(at("07:54:39"), "sw1-h1/app0", CRITICAL, key="alert1", team="dba"),
        Act(at("07:55:13"), "sw1-h1/app0", "changestate", state=WARNING),
        Act(at("07:59:18"), "sw1-h1/app0", "snooze", on_cause=True, duration=600),
        Report(at("08:01:45"), "sw1-h1/app0", OK, key="alert1", team="dba"),
        Report(at("08:06:21"), "sw1-h1/app0", CRITICAL, key="alert1", team="dba"),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN), after=120),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["08:08 ops-chat sw1-h1/app0", "08:08 alice-phone sw1-h1/app0"],
    )


def test_resolving_one_alert_does_not_stop_a_page_by_hand_for_a_cancelled_one():
    assert_guarantee_holds(
        Report(
            at("17:33:02.9"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("17:35:55.309"), "sw1-h0/app0", "cancel", on_cause=True),
        Report(
            at("17:36:58"),
            "sw1-h0/app0",
            WARNING,
            key="alert4",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        PageByHand(at("17:42:20.15"), "sw1-h0/app0"),
        Act(at("17:45:40.313"), "sw1-h0/app0", "resolve", key="alert4"),
        rules=(
            Rule(
                "rule0",
                to=("contact:alice",),
                states=(CRITICAL, UNKNOWN),
                escalate=(Step(900, ("contact:alice", "contact:bob")),),
                ack_timeout=1200,
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice",), 28800),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        per_minute=2,
        ladders={
            "alice": (
                Channel("alice-sms", hours=(at("08:00:00"), at("18:00:00"))),
                Channel("alice-call", after=180, states=(CRITICAL,)),
            ),
            "bob": (Channel("bob-sms", after=60), Channel("bob-call", after=240)),
            "dave": (Channel("dave-phone"), Channel("dave-sms"), Channel("dave-call", after=1200)),
            "boss": (
                Channel("boss-sms", hours=(at("08:00:00"), at("18:00:00"))),
                Channel("boss-call", after=180, states=(CRITICAL,)),
            ),
        },
        paged=[
            "17:33 alice-sms sw1-h0/app0",
            "17:42 alice-sms sw1-h0/app0",
            "17:42 bob-sms sw1-h0/app0",
            "17:45 alice-call sw1-h0/app0",
            "17:46 bob-call sw1-h0/app0",
        ],
    )


def test_an_alert_that_was_paged_as_a_warning_is_paged_when_it_is_critical_again():
    assert_guarantee_holds(
        Report(
            at("13:43:11.3"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(at("13:44:40.4"), "sw2-h0/app0", CRITICAL),
        Report(at("13:46:14.3"), "sw2-h0/app0", OK),
        Report(at("13:46:22.5"), "sw2-h0/app0", WARNING),
        Act(at("13:54:58.411"), "sw2-h0/app0", "changestate", state=CRITICAL),
        rules=(
            Rule(
                "rule1",
                to=("alarm:team",),
                after=300,
                repeat=1800,
                hours=(at("08:00:00"), at("18:00:00")),
                ack_timeout=1200,
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(Rota("ops", ("alice", "bob"), 14400), Rota("dba", ("dave", "erin"), 43200)),
        paged=["13:48 web-chat sw2-h0/app0", "13:55 web-chat sw2-h0/app0"],
    )


def test_after_a_restart_an_alert_is_grouped_under_its_host_although_another_alert_recovered():
    assert_guarantee_holds(
        Report(at("07:54:22.1"), "sw2-h0", UNKNOWN),
        Report(
            at("07:59:03.6"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="prometheus",
            replica="b",
            labels={"severity": "warning", "priority": "P4"},
            started=at("07:59:03.6"),
            expires=at("08:03:43.6"),
        ),
        WorkerRestart(at("08:03:11.75")),
        Report(
            at("08:03:14.6"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
            started=at("08:00:54.6"),
            expires=at("08:07:54.6"),
        ),
        Report(
            at("08:04:33.6"),
            "sw2-h0/app0",
            OK,
            key="alert1",
            format="prometheus",
            replica="b",
            labels={"severity": "warning", "priority": "P4"},
            started=at("07:59:03.6"),
        ),
        Act(at("08:05:28.349"), "sw2-h0/app0", "resolve"),
        Report(
            at("08:05:34.6"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
            started=at("08:00:54.6"),
            expires=at("08:10:14.6"),
        ),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops",),
                states=(CRITICAL, UNKNOWN),
                after=120,
                escalate=(Step(300, ("rota:ops/2",)),),
                ack_timeout=300,
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        per_minute=2,
        paged=["07:56 bob@example.org sw2-h0", "08:00 alice-phone sw2-h0"],
    )


def test_an_alert_from_a_slow_clock_is_grouped_under_its_host_after_a_restart():
    assert_guarantee_holds(
        Report(at("17:48:57.5"), "sw1-h1", CRITICAL),
        WorkerRestart(at("18:00:00.22")),
        Report(
            at("18:07:43.3"),
            "sw1-h1/app2",
            CRITICAL,
            key="alert3",
            format="prometheus",
            sender="slow4",
            labels={"severity": "critical", "priority": "P3"},
            started=at("18:07:43.3"),
            expires=at("18:12:23.3"),
            lag=3600,
        ),
        Report(
            at("18:08:53.3"),
            "sw1-h1/app2",
            CRITICAL,
            key="alert3",
            format="prometheus",
            sender="slow4",
            labels={"severity": "critical", "priority": "P3"},
            started=at("18:07:43.3"),
            expires=at("18:13:33.3"),
            lag=3600,
        ),
        rules=(Rule("rule0", to=("rota:ops",), escalate=(Step(900, ("rota:ops/2",)),), repeat=1800),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(Rota("ops", ("alice", "bob"), 43200), Rota("dba", ("dave", "erin"), 7200)),
        per_minute=1,
        ladders={
            "alice": (
                Channel("alice-sms", hours=(at("08:00:00"), at("18:00:00"))),
                Channel("alice-call", after=180, states=(CRITICAL,)),
            ),
            "bob": (Channel("bob-sms", after=60), Channel("bob-call", after=240)),
            "boss": (Channel("boss-phone"), Channel("boss-sms"), Channel("boss-call", after=1200)),
        },
        paged=[
            "17:49 bob-sms sw1-h1",
            "17:53 bob-call sw1-h1",
            "18:04 alice-call sw1-h1",
            "18:09 bob-sms sw1-h1",
            "18:09 bob-call sw1-h1",
        ],
    )


def test_another_teams_page_does_not_cover_a_followers_alert_that_has_no_team():
    assert_guarantee_holds(
        SaveRule(at("07:15:07.6"), Rule("rule0", to=("alarm:team",), repeat=3600, terse=True)),
        Window(at("15:26:32"), at("15:46:52"), "sw2-h0"),
        Report(at("15:30:53.9"), "sw2", CRITICAL),
        Report(
            at("15:37:47"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P3"},
            started=at("15:37:47"),
        ),
        Outage(at("15:43:10"), at("16:12:33"), "boss-phone", False),
        Report(
            at("15:46:32.6"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("15:33:42.6"),
            expires=at("15:51:12.6"),
        ),
        Report(
            at("15:51:12.6"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("15:33:42.6"),
            expires=at("15:55:52.6"),
        ),
        Restart(at("15:56:26"), at("15:56:39")),
        rules=(),
        hosts=(Host("sw2-h0", parent="sw2"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        fallback=("contact:boss", "ops-chat"),
        per_minute=1,
        paged=[
            "15:31 bob@example.org sw2",
            "15:46 ops-chat sw2-h0/app0",
            "15:46 boss-phone sw2-h0/app0",
            "16:00 carol-phone sw2",
            "16:00 carol@example.org sw2",
        ],
    )


def test_a_restart_between_the_first_two_reports_of_a_slow_clock_keeps_the_grouping():
    assert_guarantee_holds(
        Report(at("13:27:18.9"), "sw2-h0", CRITICAL),
        Report(
            at("13:32:01.7"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            sender="slow2",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
            started=at("13:32:01.7"),
            expires=at("13:36:41.7"),
            lag=3600,
        ),
        WorkerRestart(at("13:32:03.162")),
        Report(
            at("13:33:11.7"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            sender="slow2",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
            started=at("13:32:01.7"),
            expires=at("13:37:51.7"),
            lag=3600,
        ),
        rules=(Rule("rule1", to=("alarm:team",), states=(CRITICAL,), repeat=1800, broken_template=True),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave", "erin"), 43200)),
        per_minute=2,
        paged=["13:27 erin@example.org sw2-h0", "13:57 erin@example.org sw2-h0"],
    )


def test_an_alert_that_ended_before_a_page_by_hand_is_still_reported():
    assert_guarantee_holds(
        Report(
            at("08:02:33.8"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert12",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("08:02:47.8"),
            "sw1-h1/app0",
            WARNING,
            key="alert9",
            format="alertmanager",
            labels={"severity": "warning", "priority": "P4"},
            started=at("08:02:47.8"),
        ),
        Report(
            at("08:03:40.6"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("08:03:40.6"),
        ),
        Report(
            at("08:04:17.5"),
            "sw1-h1/app0",
            OK,
            key="alert3",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("08:03:40.6"),
        ),
        PageByHand(at("08:05:03.15"), "sw1-h1/app0"),
        rules=(
            Rule(
                "rule0",
                to=("contact:alice",),
                escalate=(Step(900, ("contact:alice", "contact:bob")),),
                repeat=3600,
                ack_timeout=1200,
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["08:02 alice-phone sw1-h1/app0", "08:05 alice-phone sw1-h1/app0", "08:05 bob@example.org sw1-h1/app0"],
    )


def test_both_teams_are_paged_for_an_alert_that_returned_while_the_sender_was_down():
    assert_guarantee_holds(
        Absence(at("05:09:53"), at("06:02:20"), "alice"),
        Restart(at("05:34:18"), at("05:42:09")),
        Report(
            at("05:34:37.5"),
            "sw2-h1/app0",
            WARNING,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "warning", "priority": "P4"},
            started=at("05:34:37.5"),
            expires=at("05:39:17.5"),
        ),
        Report(
            at("05:36:41.8"),
            "sw2-h1/app0",
            OK,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "warning", "priority": "P4"},
            started=at("05:34:37.5"),
        ),
        Report(
            at("05:38:20.9"),
            "sw2-h1/app0",
            WARNING,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "warning", "priority": "P4"},
            started=at("05:38:20.9"),
            expires=at("05:43:00.9"),
        ),
        rules=(Rule("rule1", to=("alarm:team",), after=300, escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        rotas=(Rota("ops", ("alice",), 14400), Rota("dba", ("dave", "erin"), 7200)),
        per_minute=2,
        paged=["05:42 boss-phone sw2-h1/app0", "05:42 web-chat sw2-h1/app0"],
    )


def test_a_worse_priority_ends_a_groups_acknowledgement_under_a_rule_that_reports_no_changes():
    assert_guarantee_holds(
        Report(at("13:21:27.4"), "sw1-h0", UNKNOWN),
        Report(
            at("14:05:55.7"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("14:06:37.454"), "sw1-h0/app0", "ack", on_cause=True, duration=600),
        Report(
            at("14:07:20.9"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("14:15:00.3"), "sw1-h0", OK),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),), repeat=3600, terse=True),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave", "erin"), 14400)),
        paged=[
            "13:21 web-chat sw1-h0",
            "13:31 boss-phone sw1-h0",
            "14:17 boss-phone sw1-h0/app0",
            "14:21 web-chat sw1-h0/app0",
            "14:21 bob@example.org sw1-h0/app0",
        ],
    )


def test_an_alert_that_a_shared_page_named_as_a_warning_is_paged_when_it_is_critical_again():
    assert_guarantee_holds(
        Report(
            at("15:11:39.5"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P3"},
            started=at("15:11:39.5"),
        ),
        Report(at("15:12:24"), "sw2-h0/app0", CRITICAL),
        Act(at("15:12:40.71"), "sw2-h0/app0", "ack", on_cause=True),
        Report(at("15:14:34.3"), "sw2-h0/app0", WARNING),
        Act(at("15:20:06.811"), "sw2-h0/app0", "ackremove", on_cause=True),
        Report(at("15:21:51.6"), "sw2-h0/app0", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops",),
                states=(CRITICAL,),
                after=300,
                escalate=(Step(600, ("rota:ops/2",)), Step(600, ("contact:boss",))),
                repeat=3600,
            ),
            Rule("rule1", to=("rota:ops",), team="net", after=120, escalate=(Step(600, ("contact:boss",)),)),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 14400, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=[
            "15:20 bob@example.org sw2-h0/app0",
            "15:21 bob@example.org sw2-h0/app0",
            "15:30 carol-phone sw2-h0/app0",
            "15:30 carol@example.org sw2-h0/app0",
            "15:30 boss-phone sw2-h0/app0",
        ],
    )


def test_a_check_that_turns_critical_just_after_another_alert_was_resolved_is_paged():
    assert_guarantee_holds(
        Report(at("07:42:41"), "sw1-h0/app3", WARNING),
        Report(
            at("07:43:49.2"),
            "sw1-h0/app3",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("07:43:49.2"),
        ),
        Act(at("07:46:02.125"), "sw1-h0/app3", "resolve", key="alert5"),
        Report(at("07:47:01.7"), "sw1-h0/app3", CRITICAL),
        rules=(
            Rule("rule0", to=("ops-chat",), after=300, escalate=(Step(900, ("rota:ops",)),)),
            Rule(
                "rule1",
                to=("contact:alice",),
                states=(CRITICAL, UNKNOWN),
                after=30,
                escalate=(Step(600, ("contact:alice", "contact:bob")),),
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        rotas=(Rota("ops", ("alice", "bob"), 14400), Rota("dba", ("dave", "erin"), 7200)),
        paged=[
            "07:44 alice-phone sw1-h0/app3",
            "07:47 alice-phone sw1-h0/app3",
            "07:47 ops-chat sw1-h0/app3",
            "07:57 bob@example.org sw1-h0/app3",
            "08:02 alice-phone sw1-h0/app3",
        ],
    )


def test_the_ladder_of_the_fallback_goes_on_for_a_new_alert_beside_a_snoozed_one():
    assert_guarantee_holds(
        Outage(at("11:46:27"), at("15:26:08"), "webhook", rejects=False),
        Report(
            at("12:29:27.7"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert6",
            format="alertmanager",
            replica="a",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("12:29:27.7"),
        ),
        Act(at("12:31:18.654"), "sw2-h1/app0", "snooze", on_cause=True, duration=1800),
        Report(
            at("12:31:22.9"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert10",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        rules=(Rule("webhook", direct=True),),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        fallback=("contact:boss", "ops-chat"),
        ladders={"boss": (Channel("boss-phone"), Channel("boss-sms", after=120), Channel("boss-call", after=300))},
    )


def test_a_ladder_does_not_start_again_for_an_alert_that_outlived_its_cancellation():
    assert_guarantee_holds(
        Report(
            at("12:41:04"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("12:41:24.327"), "sw2-h0/app0", "cancel"),
        Report(
            at("13:00:04"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Override(at("13:08:49"), at("14:04:49"), "ops", "boss"),
        Restart(at("13:12:30"), at("13:23:03")),
        Report(
            at("13:23:40.3"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("ops-chat",), after=30, escalate=(Step(300, ("rota:ops",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        ladders={
            "bob": (Channel("bob@example.org", states=(WARNING,)), Channel("bob-call", states=(CRITICAL, UNKNOWN))),
            "boss": (Channel("boss-sms", after=60), Channel("boss-call", after=240)),
        },
        paged=[
            "13:00 ops-chat sw2-h0/app0",
            "13:05 bob@example.org sw2-h0/app0",
            "13:08 boss-sms sw2-h0/app0",
            "13:23 ops-chat sw2-h0/app0",
            "13:23 boss-sms sw2-h0/app0",
            "13:23 boss-call sw2-h0/app0",
            "14:04 bob-call sw2-h0/app0",
        ],
    )


def test_an_alert_that_was_set_to_warning_and_cancelled_is_paged_as_critical_in_its_next_alarm():
    assert_guarantee_holds(
        Report(
            at("17:27:15.4"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("17:27:15.4"),
        ),
        Act(at("17:27:53.336"), "sw2-h0/app0", "changestate", state=WARNING),
        Act(at("17:28:08.222"), "sw2-h0/app0", "cancel"),
        rules=(
            Rule(
                "rule0", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN), ack_timeout=300, broken_template=True
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 28800), Rota("dba", ("dave", "erin"), 14400)),
        paged=["17:27 ops-chat sw2-h0/app0", "17:27 carol-phone sw2-h0/app0", "17:27 carol@example.org sw2-h0/app0"],
    )


def test_an_undelivered_alert_is_paged_again_after_a_window_during_its_break():
    assert_guarantee_holds(
        Report(
            at("07:30:45"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            team="dba",
            started=at("07:30:45"),
        ),
        Outage(at("07:30:47"), at("09:38:26"), "alice-phone", rejects=True),
        Act(at("07:34:17"), "sw1-h1/app0", "cancel", on_cause=True),
        Report(at("07:44:31"), "sw1-h1/app0", WARNING, key="alert1"),
        Report(at("07:48:43"), "sw1-h1/app0", OK, key="alert1"),
        Window(at("07:49:11"), at("07:53:17"), "sw1-h1"),
        Report(at("07:53:29"), "sw1-h1/app0", WARNING, key="alert1"),
        rules=(Rule("rule2", to=("alarm:team", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=[
            "07:30 ops-chat sw1-h1/app0",
            "07:30 dave-phone sw1-h1/app0",
            "07:44 ops-chat sw1-h1/app0",
            "07:44 dave-phone sw1-h1/app0",
            "07:53 ops-chat sw1-h1/app0",
            "07:53 dave-phone sw1-h1/app0",
        ],
    )


def test_a_check_that_ends_just_before_the_first_page_about_another_alert_is_named_in_it():
    assert_guarantee_holds(
        Report(at("11:47:16.3"), "sw1-h1/app0", WARNING),
        Repair(at("11:47:16.3"), "sw1-h1/app0", at("11:48:16.3"), "refused", at("11:47:56.3")),
        Report(
            at("11:47:37.5"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Report(at("11:47:57.9"), "sw1-h1/app0", OK),
        rules=(Rule("rule0", to=("rota:ops",), after=30, ack_timeout=1200),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["11:47 alice-phone sw1-h1/app0"],
    )


def test_an_alarm_is_marked_when_the_summary_to_the_fallback_is_not_delivered():
    assert_guarantee_holds(
        Report(
            at("03:38:56"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert8",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("03:39:30"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert6",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("03:39:39"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Outage(at("03:39:49"), at("03:47:14"), "boss-phone", rejects=False),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice",), 14400, hours=(at("06:00:00"), at("22:00:00"))), Rota("dba", ("dave",), 7200)),
        fallback=("contact:boss",),
        paged=["03:39 boss-phone sw1-h0/app0", "03:44 boss-phone sw1-h0/app0"],
    )


def test_an_alert_with_a_new_key_does_not_page_after_the_hours():
    assert_guarantee_holds(
        Report(
            at("10:41:15"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:48:08"),
            "sw1-h2/app0",
            OK,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:49:25.3"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert58",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("10:49:56"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:50:22"),
            "sw1-h2/app0",
            OK,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("10:54:40"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule0",
                to=("ops-chat",),
                after=120,
                escalate=(Step(300, ("rota:ops",)),),
                hours=(at("01:00:00"), at("10:44:00")),
            ),
        ),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=["10:43 ops-chat sw1-h2/app0", "10:49 alice-phone sw1-h2/app0"],
    )


def test_a_check_that_ends_a_state_set_by_hand_is_paged_at_once_although_alerts_have_joined():
    assert_guarantee_holds(
        Report(at("08:38:35"), "sw2-h0/app0", WARNING),
        Report(
            at("08:39:34"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("08:40:10.4"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert56",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
        ),
        Act(at("08:41:53"), "sw2-h0/app0", "changestate", state=WARNING),
        Report(at("08:42:15"), "sw2-h0/app0", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["08:38 dave-phone sw2-h0/app0", "08:39 dave-phone sw2-h0/app0", "08:42 dave-phone sw2-h0/app0"],
    )


def test_a_snooze_at_a_state_set_by_hand_does_not_cover_a_critical_return_after_a_new_alert():
    assert_guarantee_holds(
        Report(at("07:54:39"), "sw1-h1/app0", CRITICAL, key="alert1", team="dba"),
        Act(at("07:55:13"), "sw1-h1/app0", "changestate", state=WARNING),
        Act(at("07:59:18"), "sw1-h1/app0", "snooze", on_cause=True, duration=600),
        Report(
            at("08:01:19.3"),
            "sw1-h1/app0",
            WARNING,
            key="alert56",
            format="opsgenie",
            team="web",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
        ),
        Report(at("08:01:45"), "sw1-h1/app0", OK, key="alert1", team="dba"),
        Report(at("08:06:21"), "sw1-h1/app0", CRITICAL, key="alert1", team="dba"),
        Report(at("08:08:02.5"), "sw1-h1/app0", OK, key="alert1", team="dba"),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN), after=120),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
    )


def test_alerts_that_join_after_an_early_acknowledgement_at_the_source_share_a_summary():
    assert_guarantee_holds(
        Report(
            at("07:43:02"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Repair(at("07:43:02"), "sw1-h0/app0", at("07:44:02"), "runner_dies", at("07:45:32")),
        SourceAck(at("07:44:04"), "sw1-h0/app0", "alert1", "opsgenie"),
        Report(at("07:44:46"), "sw1-h0/app0", CRITICAL),
        Report(
            at("07:44:56.9"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert55",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        rules=(
            Rule(
                "rule2", to=("rota:ops", "ops-chat"), escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        paged=[
            "07:45 ops-chat sw1-h0/app0",
            "07:45 alice-phone sw1-h0/app0",
            "07:54 dave-phone sw1-h0/app0",
            "08:04 boss-phone sw1-h0/app0",
        ],
    )


def test_an_alert_keeps_its_step_if_a_window_on_another_alert_begins_during_its_break():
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
            labels={"severity": "critical", "priority": "P1"},
            started=at("02:10:37"),
            expires=at("02:15:17"),
        ),
        Window(at("02:18:54"), at("02:29:10"), "", label="priority:P3"),
        Report(
            at("02:20:07"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            team="web",
            labels={"severity": "critical", "priority": "P1"},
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
            "02:20 boss-phone sw2-h0/app0",
            "02:29 ops-chat sw2-h0/app0",
            "02:29 web-chat sw2-h0/app0",
        ],
    )


def test_a_summary_that_waits_as_the_hours_end_is_sent_although_another_recipient_has_the_alert():
    assert_guarantee_holds(
        Outage(at("16:25:18"), at("17:39:30"), "web-chat", rejects=False),
        Report(
            at("16:28:04"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert12",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
            started=at("16:28:04"),
        ),
        Report(
            at("16:29:00"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert10",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:00"),
        ),
        Report(
            at("16:29:25"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert11",
            format="alertmanager",
            replica="b",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:25"),
        ),
        Report(
            at("16:33:09"),
            "sw2-h1/app0",
            OK,
            key="alert10",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P1"},
            started=at("16:29:00"),
        ),
        Report(
            at("16:34:53"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            labels={"severity": "critical", "priority": "P3"},
            started=at("16:34:53"),
        ),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("01:00:00"), at("16:39:00")),
            ),
        ),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=[
            "16:28 web-chat sw2-h1/app0",
            "16:29 web-chat sw2-h1/app0",
            "16:29 dave-phone sw2-h1/app0",
            "16:34 web-chat sw2-h1/app0",
            "16:39 web-chat sw2-h1/app0",
        ],
    )


def test_an_alert_that_a_page_by_hand_named_as_a_warning_is_paged_when_it_is_critical_again():
    assert_guarantee_holds(
        Report(
            at("05:22:11"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
        ),
        Repair(at("05:22:11"), "sw1-h0/app0", at("05:28:11"), "succeeded", at("05:24:41")),
        Report(at("05:24:21.2"), "sw1-h0/app0", CRITICAL),
        Report(at("05:24:29.7"), "sw1-h0/app0", WARNING),
        PageByHand(at("05:26:23.15"), "sw1-h0/app0"),
        Report(at("05:28:54"), "sw1-h0/app0", CRITICAL),
        rules=(Rule("rule0", to=("ops-chat",), repeat=1800, ack_timeout=1200),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        fallback=("contact:boss", "ops-chat"),
        paged=["05:26 ops-chat sw1-h0/app0", "05:26 boss-phone sw1-h0/app0", "05:28 ops-chat sw1-h0/app0"],
    )


def test_the_safety_check_waits_for_the_page_after_the_repair_of_an_alarm_from_a_slow_clock():
    assert_guarantee_holds(
        Report(at("07:59:52.3"), "sw1-h0/http", CRITICAL),
        Outage(at("08:09:58"), at("08:44:36"), "web-chat", rejects=True),
        Outage(at("08:09:58"), at("08:44:36"), "ops-chat", rejects=True),
        Report(
            at("08:12:56.6"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            sender="slow2",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            lag=3600,
        ),
        Repair(at("08:12:56.6"), "sw1-h0/app0", at("08:18:56.6"), "succeeded", at("08:13:36.6")),
        rules=(
            Rule(
                "rule0", to=("alarm:team", "ops-chat"), after=30, escalate=(Step(600, ("contact:boss",)),), repeat=3600
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=[
            "08:00 ops-chat sw1-h0/http",
            "08:00 web-chat sw1-h0/http",
            "08:10 boss-phone sw1-h0/http",
            "08:19 boss-phone sw1-h0/app0",
        ],
    )


def test_an_acknowledged_warning_is_paged_when_it_returns_to_a_state_that_was_overruled():
    assert_guarantee_holds(
        Report(
            at("07:48:42.4"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Act(at("07:48:51.116"), "sw2-h0/app0", "changestate", state=WARNING),
        SourceAck(at("07:51:11.917"), "sw2-h0/app0", "alert1", "pagerduty"),
        Report(
            at("08:10:11.5"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("08:28:18.808"), "sw2-h0/app0", "ack", on_cause=True, with_followers=True),
        Report(
            at("08:29:30.8"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule("rule0", to=("ops-chat",)),
            Rule("rule2", to=("rota:ops",), after=300, escalate=(Step(600, ("rota:ops/2",)),), repeat=3600),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 28800)),
        paged=["08:29 ops-chat sw2-h0/app0", "08:39 carol-phone sw2-h0/app0", "08:39 carol@example.org sw2-h0/app0"],
    )


def test_alarm_is_marked_not_notified_if_an_alert_gets_worse_and_its_rule_reaches_nobody():
    assert_guarantee_holds(
        Report(
            at("13:20:17.3"),
            "sw1-h1/app4",
            WARNING,
            key="alert5",
            format="alertmanager",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("13:20:17.3"),
        ),
        Report(
            at("13:20:29.9"),
            "sw1-h1/app4",
            WARNING,
            key="alert6",
            format="prometheus",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("13:20:29.9"),
            expires=at("13:25:09.9"),
        ),
        Report(
            at("13:20:34.9"),
            "sw1-h1/app4",
            CRITICAL,
            key="alert7",
            format="alertmanager",
            replica="a",
            team="net",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
            started=at("13:20:34.9"),
        ),
        Act(at("13:21:26.579"), "sw1-h1/app4", "changestate", state=CRITICAL),
        Report(
            at("13:21:39.9"),
            "sw1-h1/app4",
            WARNING,
            key="alert6",
            format="prometheus",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("13:20:29.9"),
            expires=at("13:26:19.9"),
        ),
        Outage(at("13:22:16"), at("13:44:58"), "alice-phone", rejects=True),
        Outage(at("13:22:16"), at("13:44:58"), "bob@example.org", rejects=True),
        rules=(
            Rule(
                "rule0",
                to=("contact:alice",),
                escalate=(Step(300, ("contact:alice", "contact:bob")),),
                terse=True,
                broken_template=True,
            ),
            Rule("rule1", to=("alarm:team",)),
        ),
        hosts=(Host("sw1-h1", parent="sw1"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["13:20 alice-phone sw1-h1/app4"],
    )


def test_first_page_is_sent_for_an_alert_that_returns_just_after_hours():
    assert_guarantee_holds(
        Report(at("12:51:52"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        Repair(at("12:51:52"), "sw2-h0/app0", at("12:57:52"), "runner_dies", at("13:01:52")),
        Report(at("12:54:09"), "sw2-h0/app0", OK),
        Report(at("12:56:06"), "sw2-h0/app0", CRITICAL),
        Report(at("12:58:53"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("01:00:00"), at("12:57:00")),
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2"),),
        paged=["12:56 boss-phone sw2-h0/app0", "12:58 web-chat sw2-h0/app0", "13:08 boss-phone sw2-h0/app0"],
    )


def test_acknowledgement_during_maintenance_and_a_restart_stops_a_page_by_hand():
    assert_guarantee_holds(
        Window(at("07:02:36"), at("07:16:08"), "sw1-h0"),
        Report(
            at("07:02:55"),
            "sw1-h0/app0",
            WARNING,
            key="alert1",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        PageByHand(at("07:03:02"), "sw1-h0/app0", to="rota:ops"),
        Restart(at("07:05:05"), at("07:17:04")),
        Act(at("07:06:02"), "sw1-h0/app0", "ack", on_cause=True, duration=1800),
        rules=(),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        fallback=("contact:boss",),
        ladders={"boss": (Channel("boss-sms", after=60), Channel("boss-call", after=240))},
        paged=["07:03 boss-sms sw1-h0/app0"],
    )


def test_past_problem_is_reported_although_it_is_snoozed_after_its_end():
    assert_guarantee_holds(
        Report(at("18:06:31.4"), "sw2-h0/sql", CRITICAL),
        Report(at("18:08:08.5"), "sw2-h0/sql", OK),
        Restart(at("18:08:59"), at("18:15:38")),
        Report(at("18:09:16.5"), "sw2-h0/sql", CRITICAL),
        Report(at("18:15:20"), "sw2-h0/sql", OK),
        Restart(at("18:19:34"), at("18:25:55")),
        Act(at("18:20:24.61"), "sw2-h0/sql", "snooze", on_cause=True, duration=120),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops",),
                states=(CRITICAL,),
                after=300,
                escalate=(Step(900, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        flapping=(3, 600),
        paged=["18:25 alice-phone sw2-h0/sql"],
    )


def test_firing_alerts_continue_from_the_step_of_an_ended_one():
    assert_guarantee_holds(
        Outage(at("08:17:54"), at("08:31:41"), "boss-phone", rejects=False),
        Report(
            at("08:20:08.9"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("08:20:12.146"), "sw1-h1/app0", "snooze", duration=120),
        Report(
            at("08:21:18.6"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(
            at("08:22:27.3"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Outage(at("08:24:43"), at("08:40:26"), "dave-phone", rejects=False),
        Report(
            at("08:27:46.4"),
            "sw1-h1/app0",
            OK,
            key="alert3",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule1", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),), ack_timeout=1200),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        ladders={"boss": (Channel("boss-phone"), Channel("boss-sms"), Channel("boss-call", after=1200))},
        paged=[
            "08:21 dave-phone sw1-h1/app0",
            "08:22 dave-phone sw1-h1/app0",
            "08:31 boss-phone sw1-h1/app0",
            "08:31 boss-sms sw1-h1/app0",
            "08:51 boss-call sw1-h1/app0",
        ],
    )


def test_returning_alert_is_paged_if_a_newer_snooze_has_replaced_its_own():
    assert_guarantee_holds(
        Report(
            at("07:47:02.3"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Act(at("07:47:35.112"), "sw2-h1/app0", "snooze", on_cause=True, with_followers=True, duration=1800),
        Report(
            at("07:49:33.3"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
        ),
        Act(at("07:50:47.716"), "sw2-h1/app0", "resolve", key="alert2"),
        Act(at("07:51:53.51"), "sw2-h1/app0", "snooze", on_cause=True, duration=120),
        Report(
            at("07:54:03.3"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                repeat=3600,
                label="severity:critical",
                broken_template=True,
            ),
        ),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 7200),
        ),
        paged=[
            "07:47 web-chat sw2-h1/app0",
            "07:49 web-chat sw2-h1/app0",
            "07:49 boss-phone sw2-h1/app0",
            "07:53 boss-phone sw2-h1/app0",
            "07:54 web-chat sw2-h1/app0",
            "08:00 bob@example.org sw2-h1/app0",
            "08:03 boss-phone sw2-h1/app0",
        ],
    )


def test_override_that_fills_a_gap_in_a_step_is_not_paged_after_the_rules_hours():
    assert_guarantee_holds(
        Report(at("17:57:17.1"), "sw1-h1/sql", CRITICAL),
        Override(at("18:16:21"), at("19:08:20"), "dba", "carol"),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops", "ops-chat"),
                escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",))),
                hours=(at("08:00:00"), at("18:00:00")),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["17:57 ops-chat sw1-h1/sql", "17:57 alice-phone sw1-h1/sql", "18:07 boss-phone sw1-h1/sql"],
    )


def test_next_page_lists_a_check_that_recovered_before_anybody_was_notified():
    assert_guarantee_holds(
        Report(at("18:03:02.5"), "sw1-h1/app0", CRITICAL),
        Repair(at("18:03:02.5"), "sw1-h1/app0", at("18:04:02.5"), "succeeded", at("18:03:05.5")),
        Report(at("18:04:02.8"), "sw1-h1/app0", OK),
        Report(
            at("18:04:15.8"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=["18:04 alice-phone sw1-h1/app0"],
    )


def test_page_held_for_a_repair_is_sent_although_the_hours_ended_during_a_restart():
    assert_guarantee_holds(
        Restart(at("17:53:55"), at("18:05:19")),
        SaveRule(at("17:56:06.6"), Rule("rule3", to=("pager",), after=30)),
        Report(
            at("17:59:26.2"),
            "sw2-h0/app0",
            WARNING,
            key="alert1",
            format="opsgenie",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
        ),
        Repair(at("17:59:26.2"), "sw2-h0/app0", at("18:00:26.2"), "refused", at("18:01:56.2")),
        AskWhy(at("18:15:53.2"), "sw2-h0/app0"),
        rules=(
            Rule(
                "rule2",
                to=("contact:alice",),
                escalate=(Step(600, ("contact:alice", "contact:bob")),),
                hours=(at("08:00:00"), at("18:00:00")),
                ack_timeout=300,
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["18:05 pager sw2-h0/app0"],
    )


def test_ended_alert_is_reported_to_a_destination_whose_page_had_failed():
    assert_guarantee_holds(
        Report(
            at("08:20:18.8"),
            "sw2-h0/app0",
            WARNING,
            key="alert2",
            format="prometheus",
            team="net",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("08:19:08.8"),
            expires=at("08:24:58.8"),
        ),
        Outage(at("08:25:09"), at("08:56:59"), "ops-chat", rejects=True),
        Report(
            at("08:29:38.8"),
            "sw2-h0/app0",
            WARNING,
            key="alert2",
            format="prometheus",
            team="net",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("08:19:08.8"),
            expires=at("08:34:18.8"),
        ),
        Report(
            at("08:30:58"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        Report(
            at("08:35:52.1"),
            "sw2-h0/app0",
            OK,
            key="alert1",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        Report(
            at("08:36:38.8"),
            "sw2-h0/app0",
            WARNING,
            key="alert2",
            format="prometheus",
            team="net",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("08:19:08.8"),
            expires=at("08:41:18.8"),
        ),
        Report(
            at("08:41:42.8"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
        ),
        Act(at("08:42:35.835"), "sw2-h0/app0", "ack", on_cause=True, with_followers=True),
        rules=(Rule("rule0", to=("ops-chat",), after=30),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        paged=["08:20 ops-chat sw2-h0/app0"],
    )


def test_fallback_of_a_feed_stops_when_its_alerts_are_muted_in_different_ways():
    assert_guarantee_holds(
        Outage(at("16:06:46"), at("20:00:13"), "webhook", rejects=True),
        Report(
            at("16:33:12.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Act(at("16:34:33.252"), "sw1-h0/app0", "ack", on_cause=True, with_followers=True),
        Report(
            at("16:42:52.2"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Act(at("16:47:13.851"), "sw1-h0/app0", "cancel", on_cause=True),
        Report(
            at("16:47:14.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("webhook", direct=True, label="severity:critical"),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        fallback=("contact:boss", "ops-chat"),
        ladders={"boss": (Channel("boss-phone"), Channel("boss-sms", after=120), Channel("boss-call", after=300))},
    )


def test_next_step_is_on_time_when_another_rule_had_paged_the_first_recipient():
    assert_guarantee_holds(
        Report(
            at("13:55:05.2"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert8",
            format="alertmanager",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("13:55:05.2"),
        ),
        GroupingLag(at("14:00:02"), at("14:00:41")),
        Report(at("14:00:03"), "sw2-h0/sql", CRITICAL),
        rules=(
            Rule("rule0", to=("rota:ops",), after=30, escalate=(Step(900, ("rota:ops/2",)),)),
            Rule(
                "rule1",
                to=("rota:ops",),
                states=(CRITICAL,),
                team="net",
                after=300,
                escalate=(Step(600, ("contact:boss",)),),
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        paged=[
            "13:55 alice-phone sw2-h0/app0",
            "14:00 bob@example.org sw2-h0/app0",
            "14:00 bob@example.org sw2-h0/sql",
            "14:10 boss-phone sw2-h0/app0",
            "14:15 alice-phone sw2-h0/sql",
        ],
    )


def test_page_is_repeated_after_a_late_report_about_the_previous_alarm():
    assert_guarantee_holds(
        Outage(at("07:46:34"), at("11:41:17"), "pager", rejects=False),
        Restart(at("07:46:53"), at("07:56:14")),
        Report(
            at("07:46:53.8"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="b",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("07:46:53.8"),
        ),
        Report(
            at("07:51:12.6"),
            "sw1-h0/app0",
            OK,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("07:46:35.5"),
        ),
        Report(
            at("07:57:54.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("07:57:54.1"),
        ),
        rules=(
            Rule(
                "rule1",
                to=("alarm:team", "ops-chat"),
                escalate=(Step(600, ("contact:boss",)),),
                repeat=1800,
                ack_timeout=1200,
                broken_template=True,
            ),
            Rule(
                "rule2",
                to=("pager",),
                states=(CRITICAL,),
                after=120,
                repeat=3600,
                ack_timeout=300,
                label="severity:critical",
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "07:56 pager sw1-h0/app0",
            "07:57 ops-chat sw1-h0/app0",
            "07:57 dave-phone sw1-h0/app0",
            "07:57 pager sw1-h0/app0",
        ],
    )


def test_step_of_a_flapping_alarm_is_not_early_when_another_rule_has_paged():
    assert_guarantee_holds(
        Report(at("16:08:12.9"), "sw1", CRITICAL),
        Report(at("16:08:36.2"), "sw1", OK),
        Report(at("16:09:32.2"), "sw1", CRITICAL),
        Report(at("16:09:43.9"), "sw1", OK),
        Report(at("16:11:12.3"), "sw1", CRITICAL),
        Report(at("16:11:30.7"), "sw1", OK),
        Report(at("16:11:48"), "sw1", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team", "ops-chat"),
                after=120,
                escalate=(Step(600, ("contact:boss",)),),
                repeat=1800,
                broken_template=True,
            ),
            Rule(
                "rule1",
                to=("rota:ops", "ops-chat"),
                states=(CRITICAL, UNKNOWN),
                after=30,
                escalate=(Step(900, ("rota:dba",)), Step(600, ("contact:boss",))),
            ),
        ),
        rotas=(
            Rota("ops", ("alice", "bob"), 28800),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        flapping=(5, 3600),
        paged=["16:21 boss-phone sw1", "16:24 erin@example.org sw1", "16:34 boss-phone sw1"],
    )


def test_alarm_is_marked_not_notified_within_ten_minutes_of_waits_despite_a_snooze():
    assert_guarantee_holds(
        Outage(at("04:00:59"), at("06:14:01"), "alice-phone", rejects=True),
        Outage(at("04:00:59"), at("06:14:01"), "bob@example.org", rejects=False),
        Report(at("04:23:18.7"), "sw1-h1/http", WARNING),
        Repair(at("04:23:18.7"), "sw1-h1/http", at("04:29:18.7"), "succeeded", at("04:25:48.7")),
        Report(at("04:42:23.1"), "sw1-h1/http", CRITICAL),
        Act(at("05:43:32.914"), "sw1-h1/http", "snooze", on_cause=True, duration=120),
        rules=(Rule("rule0", to=("contact:alice",), escalate=(Step(300, ("contact:alice", "contact:bob")),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        per_minute=1,
        paged=[
            "04:29 bob@example.org sw1-h1/http",
            "04:32 dave-phone sw1-h1/http",
            "04:42 dave-phone sw1-h1/http",
            "04:42 bob@example.org sw1-h1/http",
            "05:45 bob@example.org sw1-h1/http",
            "05:48 dave-phone sw1-h1/http",
        ],
    )


def test_new_alert_is_sent_at_once_to_a_destination_whose_pages_have_all_failed():
    assert_guarantee_holds(
        Outage(at("07:57:22"), at("08:36:11"), "ops-chat", rejects=True),
        Report(
            at("07:57:28.8"),
            "sw1-h3/app0",
            CRITICAL,
            key="alert10",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("07:57:28.833"), "sw1-h3/app0", "ack"),
        Report(
            at("07:58:26.5"),
            "sw1-h3/app0",
            WARNING,
            key="alert6",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(
            at("07:58:41.3"),
            "sw1-h3/app0",
            CRITICAL,
            key="alert7",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("07:59:20.834"), "sw1-h3/app0", "snooze", on_cause=True, with_followers=True, duration=1800),
        Report(
            at("07:59:45.5"),
            "sw1-h3/app0",
            CRITICAL,
            key="alert8",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(
            at("07:59:48"),
            "sw1-h3/app0",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("07:59:48"),
        ),
        Report(
            at("08:00:14.3"),
            "sw1-h3/app0",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
            started=at("08:00:14.3"),
        ),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="net"),),
        fallback=("noc",),
        paged=["07:58 noc sw1-h3/app0", "08:03 noc sw1-h3/app0"],
    )


def test_returning_alert_is_paged_after_hours_although_another_alert_reached_nobody():
    assert_guarantee_holds(
        Report(at("12:51:52"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        Repair(at("12:51:52"), "sw2-h0/app0", at("12:57:52"), "runner_dies", at("13:01:52")),
        DisableUser(at("12:52:38.7"), "boss"),
        Report(at("12:54:09"), "sw2-h0/app0", OK),
        Report(at("12:56:06"), "sw2-h0/app0", CRITICAL),
        Report(at("12:58:53"), "sw2-h0/app0", WARNING, key="alert2", team="web"),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("01:00:00"), at("12:57:00")),
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2"),),
        paged=["12:58 web-chat sw2-h0/app0"],
    )


def test_unreachable_person_gets_their_summary_although_another_team_acknowledges_first():
    prod = {"monitor": "prod"}
    assert_guarantee_holds(
        Outage(at("17:23:13"), at("18:24:10"), "bob@example.org", rejects=False),
        Report(at("17:46:24"), "sw2-h0/app0", CRITICAL, key="alert8", labels={"monitor": "staging"}),
        Report(at("17:47:29"), "sw2-h0/app0", CRITICAL, key="alert1", labels=prod),
        Report(at("17:48:41"), "sw2-h0/app0", WARNING, key="alert9", labels=prod),
        Report(at("17:49:11"), "sw2-h0/app0", WARNING, key="alert6", labels=prod),
        Act(at("17:51:14"), "sw2-h0/app0", "ack"),
        rules=(
            Rule("rule0", to=("rota:dba",), label="monitor:staging"),
            Rule("rule1", to=("contact:bob",), label="monitor:prod"),
        ),
        hosts=(Host("sw2-h0", parent="sw2"),),
        fallback=("ops-chat",),
        paged=[
            "17:46 dave-phone sw2-h0/app0",
            "17:47 bob@example.org sw2-h0/app0",
            "17:48 bob@example.org sw2-h0/app0",
            "17:53 bob@example.org sw2-h0/app0",
        ],
    )


def test_the_waits_for_a_repair_and_for_a_summary_stay_within_ten_minutes():
    assert_guarantee_holds(
        Report(at("11:00:00"), "sw2-h0/app0", WARNING, key="alert2"),
        Repair(at("11:00:00"), "sw2-h0/app0", at("11:06:00"), "succeeded", at("11:00:40")),
        Report(at("11:08:00"), "sw2-h0/app0", CRITICAL, key="alert1"),
        Report(at("11:08:10"), "sw2-h0/app0", CRITICAL, key="alert2"),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw2-h0", parent="sw2"),),
        paged=["11:06 ops-chat sw2-h0/app0", "11:08 ops-chat sw2-h0/app0"],
    )


def test_a_page_that_listed_an_alert_before_it_was_due_covers_it_for_another_rule():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "sw1/ports", CRITICAL, key="eth0", labels={"priority": "P1"}),
        Report(at("10:04:00"), "sw1/ports", CRITICAL, key="eth1", labels={"priority": "P3"}),
        Report(at("10:30:00"), "sw1/ports", OK, key="eth0"),
        Report(at("10:30:00"), "sw1/ports", OK, key="eth1"),
        rules=(
            Rule("urgent", to=("rota:ops",), after=300, label="priority:P1"),
            Rule("minor", to=("rota:ops",), after=600, label="priority:P3"),
        ),
        paged=["10:05 alice-phone sw1/ports"],
    )
    (page,) = (message for message in observations.messages if message.is_page)
    assert set(page.alerts) == {"eth0", "eth1"}


def test_acknowledgement_from_a_page_about_all_alerts_also_stops_a_later_rule():
    assert_guarantee_holds(
        Report(
            at("08:40:48.3"),
            "sw2-h0/shared",
            CRITICAL,
            key="alert102",
            format="alertmanager",
            replica="b",
            team="net",
            labels={"severity": "critical"},
            started=at("08:40:48.3"),
        ),
        Report(
            at("08:40:58.1"),
            "sw2-h0/shared",
            CRITICAL,
            key="alert100",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical"},
            started=at("08:40:58.1"),
        ),
        Act(at("08:45:07.398"), "sw2-h0/shared", "ack", from_page="pager"),
        rules=(Rule("rule0", to=("pager",)), Rule("rule1", to=("alarm:team", "ops-chat"), after=300)),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["08:41 pager sw2-h0/shared"],
    )


def test_chat_room_of_two_teams_learns_of_an_alert_once():
    assert_guarantee_holds(
        Report(
            at("07:30:39.9"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert2",
            format="prometheus",
            team="dba",
            labels={"severity": "critical"},
            started=at("07:30:39.9"),
            expires=at("07:35:19.9"),
        ),
        Report(
            at("07:31:25.9"),
            "sw2-h0/app0",
            OK,
            key="alert2",
            format="prometheus",
            team="dba",
            labels={"severity": "critical"},
            started=at("07:30:39.9"),
        ),
        Report(
            at("07:31:27.5"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="prometheus",
            replica="b",
            labels={"severity": "critical"},
            started=at("07:31:27.5"),
            expires=at("07:36:07.5"),
        ),
        Report(
            at("07:32:43.5"),
            "sw2-h0/app0",
            WARNING,
            key="alert3",
            format="prometheus",
            replica="a",
            team="dba",
            labels={"severity": "warning"},
            started=at("07:32:43.5"),
            expires=at("07:37:23.5"),
        ),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), after=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
    )


def test_briefly_recovered_alert_keeps_its_escalation_step_when_a_source_acknowledges_another():
    assert_guarantee_holds(
        Report(
            at("04:19:41.4"), "sw2-h0/app0", CRITICAL, key="alert2", format="pagerduty", labels={"severity": "error"}
        ),
        Report(
            at("04:20:33"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("04:24:22.9"),
            "sw2-h0/app0",
            OK,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        SourceAck(at("04:25:49.231"), "sw2-h0/app0", "alert2", "pagerduty"),
        Report(
            at("04:29:12.8"),
            "sw2-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"severity": "critical", "priority": "P3"},
        ),
        rules=(Rule("rule1", to=("contact:alice",), escalate=(Step(300, ("contact:alice", "contact:bob")),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=[
            "04:19 alice-phone sw2-h0/app0",
            "04:20 alice-phone sw2-h0/app0",
            "04:24 bob@example.org sw2-h0/app0",
            "04:29 bob@example.org sw2-h0/app0",
        ],
    )
