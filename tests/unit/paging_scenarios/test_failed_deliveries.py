"""Receivers that are unavailable, or that reject a page."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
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
    Step,
    Window,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at


def test_the_time_until_nobody_notified_does_not_start_again_with_the_next_step():
    assert_guarantee_holds(
        Outage(at("15:37:23"), at("16:38:41"), "ops-chat", False),
        Outage(at("15:37:23"), at("16:38:41"), "bob@example.org", False),
        Window(at("15:37:47"), at("16:15:12"), host="sw1-h0"),
        Report(
            at("15:55:27"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("ops-chat",), escalate=(Step(900, ("rota:ops",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        paged=["16:15 ops-chat sw1-h0/app0", "16:18 bob@example.org sw1-h0/app0", "16:21 erin@example.org sw1-h0/app0"],
    )


def test_the_time_until_nobody_notified_does_not_start_again_with_a_handover():
    assert_guarantee_holds(
        Absence(at("15:37:48"), at("18:04:08"), "dave"),
        Window(at("15:54:53"), at("16:07:53"), host="sw2-h1"),
        Report(at("15:55:10.9"), "sw2-h1", CRITICAL),
        Override(at("16:04:31"), at("16:10:52"), "ops", "dave"),
        Outage(at("16:06:11"), at("20:00:38"), "carol@example.org", True),
        Outage(at("16:06:11"), at("20:00:38"), "carol-phone", False),
        Outage(at("16:06:11"), at("20:00:38"), "bob@example.org", False),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200),
            Rota("dba", ("dave",), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["16:07 carol-phone sw2-h1", "16:10 bob@example.org sw2-h1", "18:04 dave-phone sw2-h1"],
    )


def test_a_chat_room_learns_only_once_that_the_person_was_not_reached():
    assert_guarantee_holds(
        Outage(at("07:45:31"), at("08:09:16"), "web-chat", False),
        Outage(at("07:45:31"), at("08:09:16"), "bob@example.org", True),
        Report(at("07:46:53"), "sw1-h1/sql", CRITICAL),
        Report(at("07:49:20.2"), "sw1", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat"), after=30),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "07:47 web-chat sw1-h1/sql",
            "07:49 boss-phone sw1",
            "08:00 carol-phone sw1",
            "08:00 carol@example.org sw1",
        ],
    )


def test_an_alarm_is_paged_again_after_a_report_that_the_other_alarm_of_its_page_has_ended():
    assert_guarantee_holds(
        Report(at("11:40:12.3"), "sw2-h0/sql", CRITICAL),
        Report(at("11:40:26.4"), "sw1-h1/http", CRITICAL),
        Report(at("11:40:36.7"), "sw1-h3/http", CRITICAL),
        Report(at("11:53:56.3"), "sw2-h0/sql", OK),
        Absence(at("11:54:49"), at("12:53:36"), "erin", replacement="dave"),
        Outage(at("11:55:37"), at("12:18:20"), "dave-phone", False),
        Outage(at("11:55:37"), at("12:18:20"), "alice-phone", False),
        Report(at("12:11:17.2"), "sw1-h1/http", OK),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw1-h3", parent="sw1", team="net"),
            Host("sw2-h0", parent="sw2", team="web"),
        ),
        database="sw2-h0/sql",
        page_followers=False,
        paged=[
            "11:40 web-chat sw2-h0/sql",
            "11:59 alice-phone sw1-h1/http",
            "12:02 dave-phone sw1-h1/http",
            "13:12 alice-phone sw1-h3/http",
        ],
    )


def test_the_fallback_of_a_similar_alert_does_not_wait_for_the_summary_of_another_rule():
    assert_guarantee_holds(
        Report(
            at("07:42:59"),
            "sw2-h0/pod",
            CRITICAL,
            key="alert100",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("07:43:40.5"), "sw1-h1/pod", WARNING, key="alert103", team="dba"),
        Report(at("07:43:54"), "sw1-h0/pod", CRITICAL, key="alert102"),
        Outage(at("07:46:20"), at("07:52:56"), "pager", False),
        rules=(Rule("rule0", to=("rota:ops",), team="net"), Rule("rule2", to=("pager",))),
        hosts=(
            Host("sw1-h0", parent="sw1", team="web"),
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw2-h0", parent="sw2", team="dba"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        groups_bursts=True,
        paged=["07:43 pager sw2-h0/pod", "07:43 alice-phone sw2-h0/pod", "07:48 pager sw1-h0/pod"],
    )


def test_a_plain_check_that_ended_while_the_sender_was_down_is_reported_with_the_next_alert():
    assert_guarantee_holds(
        Report(at("18:03:02.5"), "sw1-h1/app0", CRITICAL),
        Repair(at("18:03:02.5"), "sw1-h1/app0", at("18:04:02.5"), "succeeded", at("18:03:05.5")),
        Report(at("18:04:02.8"), "sw1-h1/app0", OK),
        Restart(at("18:04:03"), at("18:04:50")),
        Report(
            at("18:04:15.8"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=["18:04 alice-phone sw1-h1/app0"],
    )


def test_the_fallback_does_not_wait_although_another_rule_has_needed_it_for_a_similar_alert():
    assert_guarantee_holds(
        Report(
            at("07:42:59"),
            "sw2-h0/pod",
            CRITICAL,
            key="alert100",
            team="net",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("07:43:40.5"), "sw1-h1/pod", WARNING, key="alert103", team="dba"),
        Report(at("07:43:54"), "sw1-h0/pod", CRITICAL, key="alert102"),
        Outage(at("07:46:20"), at("07:52:56"), "pager", False),
        rules=(Rule("rule2", to=("pager",)), Rule("varied70", to=("alarm:team",))),
        hosts=(
            Host("sw1-h0", parent="sw1", team="web"),
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw2-h0", parent="sw2", team="dba"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        groups_bursts=True,
        paged=[
            "07:43 pager sw2-h0/pod",
            "07:43 alice-phone sw2-h0/pod",
            "07:44 web-chat sw1-h0/pod",
            "07:48 pager sw1-h0/pod",
            "08:00 dave-phone sw2-h0/pod",
        ],
    )


def test_a_report_that_becomes_a_page_counts_for_the_step_of_the_other_alerts():
    assert_guarantee_holds(
        Report(
            at("02:45:06.5"), "sw1-h0/app0", CRITICAL, key="alert5", format="pagerduty", labels={"severity": "error"}
        ),
        Report(
            at("02:46:25.6"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            replica="b",
            team="net",
            started=at("02:46:25.6"),
        ),
        Report(
            at("02:47:14.4"), "sw1-h0/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(
            at("02:48:49.6"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert10",
            format="pagerduty",
            labels={"severity": "critical"},
        ),
        Report(at("02:49:28.7"), "sw1-h0/app0", OK, key="alert1", format="pagerduty", labels={"severity": "critical"}),
        rules=(Rule("rule0", to=("rota:ops",), escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",)))),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 14400, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["02:45 boss-phone sw1-h0/app0", "02:46 boss-phone sw1-h0/app0", "02:49 boss-phone sw1-h0/app0"],
    )


def test_a_report_that_becomes_a_page_has_the_rule_of_the_alert_that_still_fires():
    assert_guarantee_holds(
        SaveRule(at("03:58:29.8"), Rule("rule2", to=("rota:ops", "ops-chat"))),
        Outage(at("16:32:22"), at("18:23:07"), "ops-chat", True),
        Report(at("17:30:14.4"), "sw1-h1", CRITICAL),
        Report(at("17:42:15.2"), "sw1-h1", WARNING),
        rules=(Rule("rule0", to=("ops-chat",), states=(CRITICAL,)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 14400)),
        fallback=("contact:boss", "ops-chat"),
        paged=["17:30 carol-phone sw1-h1", "17:30 carol@example.org sw1-h1", "18:00 alice-phone sw1-h1"],
    )


def test_an_alert_that_started_again_and_reached_nobody_is_reported():
    alert = {"key": "alert1", "format": "alertmanager", "labels": {"severity": "warning"}}
    assert_guarantee_holds(
        Report(at("03:22:23"), "sw1/app", WARNING, started=at("03:22:23"), **alert),
        Outage(at("03:40:00"), at("07:00:00"), "boss-phone", rejects=True),
        Report(at("03:58:02"), "sw1/app", WARNING, started=at("03:58:02"), **alert),
        Report(at("04:03:00"), "sw1/app", OK, started=at("03:58:02"), **alert),
        rules=(Rule("page", to=("contact:boss",)),),
        fallback=("contact:boss",),
        paged=["03:22 boss-phone sw1/app"],
    )


def test_a_report_does_not_repeat_a_page_by_hand():
    assert_guarantee_holds(
        Report(
            at("08:21:18.6"), "sw1-h1/app0", CRITICAL, key="alert2", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("08:21:27.6"), "sw1-h1/app0", WARNING, key="alert4", team="web"),
        PageByHand(at("08:22:15.85"), "sw1-h1/app0", to="contact:boss"),
        Report(
            at("08:22:27.3"), "sw1-h1/app0", CRITICAL, key="alert3", format="pagerduty", labels={"severity": "critical"}
        ),
        Outage(at("08:24:43"), at("08:40:26"), "dave-phone", False),
        Report(at("08:27:46.4"), "sw1-h1/app0", OK, key="alert3", format="pagerduty", labels={"severity": "critical"}),
        rules=(Rule("rule1", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=[
            "08:21 dave-phone sw1-h1/app0",
            "08:21 web-chat sw1-h1/app0",
            "08:22 boss-phone sw1-h1/app0",
            "08:26 dave-phone sw1-h1/app0",
        ],
    )


def test_a_report_that_becomes_a_page_keeps_its_rule_if_that_still_pages():
    assert_guarantee_holds(
        Outage(at("07:54:22"), at("10:32:08"), "carol@example.org", True),
        Outage(at("07:54:22"), at("10:32:08"), "alice-phone", True),
        Outage(at("07:54:22"), at("10:32:08"), "carol-phone", True),
        Report(
            at("08:02:33.8"), "sw1-h1/app0", CRITICAL, key="alert12", format="pagerduty", labels={"severity": "error"}
        ),
        Report(
            at("08:02:47.8"),
            "sw1-h1/app0",
            WARNING,
            key="alert9",
            format="alertmanager",
            labels={"severity": "warning"},
            started=at("08:02:47.8"),
        ),
        Report(
            at("08:03:40.6"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="dba",
            started=at("08:03:40.6"),
        ),
        Report(
            at("08:04:17.5"),
            "sw1-h1/app0",
            OK,
            key="alert3",
            format="alertmanager",
            team="dba",
            started=at("08:03:40.6"),
        ),
        rules=(
            Rule("rule0", to=("contact:alice",)),
            Rule(
                "varied260",
                to=("rota:ops", "ops-chat"),
                escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["08:02 ops-chat sw1-h1/app0", "08:02 dave-phone sw1-h1/app0", "08:12 boss-phone sw1-h1/app0"],
    )


def test_the_step_of_a_report_is_not_attributed_to_another_rule():
    assert_guarantee_holds(
        Override(at("11:35:19"), at("12:21:20"), "ops", "carol"),
        Report(at("11:36:16.1"), "sw2-h0/app2", WARNING, key="alert5", team="net"),
        Outage(at("11:37:44"), at("11:58:07"), "carol-phone", True),
        Outage(at("11:37:44"), at("11:58:07"), "carol@example.org", True),
        Outage(at("11:37:44"), at("11:58:07"), "boss-phone", True),
        Report(
            at("11:37:50.4"), "sw2-h0/app2", WARNING, key="alert6", format="pagerduty", labels={"severity": "warning"}
        ),
        Report(at("11:51:36.1"), "sw2-h0/app2", OK, key="alert5", team="net"),
        rules=(
            Rule("rule1", to=("ops-chat",), escalate=(Step(600, ("rota:ops",)),)),
            Rule("rule2", to=("rota:ops",), team="net", after=120, escalate=(Step(600, ("contact:boss",)),)),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        fallback=("contact:boss", "ops-chat"),
        paged=["11:36 ops-chat sw2-h0/app2", "11:37 ops-chat sw2-h0/app2", "12:21 alice-phone sw2-h0/app2"],
    )


def test_follower_that_reached_the_fallback_through_another_rule_is_not_reported_again():
    assert_guarantee_holds(
        Outage(at("07:43:03"), at("11:11:10"), "bob@example.org", True),
        Outage(at("07:43:03"), at("11:11:10"), "alice-phone", True),
        Outage(at("07:43:03"), at("11:11:10"), "boss-phone", True),
        Report(at("08:24:02"), "sw2", CRITICAL),
        Act(at("08:46:38.827"), "sw2", "ack", on_cause=True),
        Report(at("08:47:52.5"), "sw2-h0", UNKNOWN),
        Report(
            at("08:51:23.5"), "sw2-h0/app2", CRITICAL, key="alert3", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("09:21:15.3"), "sw2-h0/app2", OK, key="alert3", format="pagerduty", labels={"severity": "critical"}),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops",),
                states=(CRITICAL,),
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
            Rule("rule2", to=("rota:ops",), escalate=(Step(900, ("rota:ops/2",)), Step(600, ("contact:boss",)))),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 28800),
            Rota("dba", ("dave",), 14400, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["08:24 dave-phone sw2", "08:48 dave-phone sw2-h0"],
    )


def test_chat_room_learns_once_that_nobody_was_reached_although_the_alerts_change():
    assert_guarantee_holds(
        Outage(at("14:44:22"), at("18:13:54"), "bob@example.org", False),
        Report(
            at("15:43:16.1"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1-1",
            format="alertmanager",
            labels={"severity": "critical"},
            started=at("15:43:16.1"),
        ),
        Report(
            at("15:51:56.7"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1-2",
            format="alertmanager",
            labels={"severity": "critical"},
            started=at("15:51:56.7"),
        ),
        Report(
            at("15:52:49.4"),
            "sw1-h1/app0",
            OK,
            key="alert1-1",
            format="alertmanager",
            labels={"severity": "critical"},
            started=at("15:43:16.1"),
        ),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "15:43 bob@example.org sw1-h1/app0",
            "15:52 ops-chat sw1-h1/app0",
            "15:52 bob@example.org sw1-h1/app0",
            "16:00 carol-phone sw1-h1/app0",
            "16:00 carol@example.org sw1-h1/app0",
            "18:00 alice-phone sw1-h1/app0",
        ],
    )


def test_link_does_not_cover_a_listed_alert_that_fell_to_the_same_person_as_the_fallback():
    assert_guarantee_holds(
        Report(
            at("18:26:03.9"),
            "sw1-h1/shared",
            CRITICAL,
            key="alert100",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Repair(at("18:26:03.9"), "sw1-h1/shared", at("18:32:03.9"), "failed", at("18:36:03.9")),
        Report(
            at("18:26:42.2"),
            "sw1-h1/shared",
            CRITICAL,
            key="alert101",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("18:26:42.2"),
        ),
        Outage(at("18:27:44"), at("18:44:29"), "pager", True),
        Act(at("18:38:35.298"), "sw1-h1/shared", "ack", from_page="carol@example.org"),
        Absence(at("18:41:59"), at("20:22:06"), "carol", replacement="erin"),
        rules=(Rule("rule0", to=("pager",), repeat=1800), Rule("rule1", to=("rota:ops",), label="monitor:prod")),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=[
            "18:32 carol-phone sw1-h1/shared",
            "18:32 carol@example.org sw1-h1/shared",
            "18:42 erin@example.org sw1-h1/shared",
            "19:02 pager sw1-h1/shared",
            "19:32 pager sw1-h1/shared",
            "20:02 pager sw1-h1/shared",
            "20:32 pager sw1-h1/shared",
        ],
    )


def test_no_further_page_is_queued_when_alerts_of_a_follower_end_before_delivery():
    assert_guarantee_holds(
        Outage(at("05:48:45"), at("06:12:18"), "ops-chat", False),
        Report(
            at("05:50:41.6"), "sw2-h0/app2", WARNING, key="alert7", format="pagerduty", labels={"severity": "warning"}
        ),
        Report(
            at("05:50:45"),
            "sw2-h0/app2",
            CRITICAL,
            key="alert6",
            format="alertmanager",
            team="web",
            labels={"severity": "critical"},
            started=at("05:50:45"),
        ),
        Report(
            at("05:51:06.6"), "sw2-h0/app2", CRITICAL, key="alert4", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(
            at("05:51:20.6"),
            "sw2-h0/app2",
            WARNING,
            key="alert3",
            format="alertmanager",
            replica="b",
            team="web",
            labels={"severity": "warning"},
            started=at("05:51:20.6"),
        ),
        Report(at("05:52:19.7"), "sw2", CRITICAL),
        Report(at("05:52:30.5"), "sw2", OK),
        Report(at("05:53:02"), "sw2", CRITICAL),
        Report(at("05:53:05.7"), "sw2", OK),
        Report(at("05:54:05.1"), "sw2", CRITICAL),
        Report(
            at("05:54:14.5"),
            "sw2-h0/app2",
            OK,
            key="alert3",
            format="alertmanager",
            replica="b",
            team="web",
            labels={"severity": "warning"},
            started=at("05:51:20.6"),
        ),
        Report(at("05:54:22.2"), "sw2", OK),
        Report(at("05:54:25.6"), "sw2-h0/app2", OK, key="alert7", format="pagerduty", labels={"severity": "warning"}),
        Report(
            at("05:54:52.5"),
            "sw2-h0/app2",
            OK,
            key="alert6",
            format="alertmanager",
            team="web",
            labels={"severity": "critical"},
            started=at("05:50:45"),
        ),
        Report(at("05:55:33.2"), "sw2", CRITICAL),
        rules=(Rule("rule1", to=("rota:ops", "ops-chat"), after=120),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 7200),
        ),
        fallback=("noc",),
        flapping=(3, 600),
        paged=["05:54 noc sw2", "06:00 alice-phone sw2"],
    )


def test_new_shift_of_the_fallback_is_paged_although_the_rule_that_paged_the_last_one_is_outside_its_hours():
    assert_guarantee_holds(
        Report(at("03:50:50.2"), "sw2-h1/pod", CRITICAL, key="alert102"),
        rules=(
            Rule("rule0", to=("rota:ops", "ops-chat"), hours=(at("01:00:00"), at("03:55:00"))),
            Rule("rule1", to=("alarm:team",)),
        ),
        hosts=(Host("sw2-h1", parent="sw2"),),
        rotas=(
            Rota("ops", ("alice",), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400),
        ),
        paged=["03:50 ops-chat sw2-h1/pod", "03:50 dave-phone sw2-h1/pod", "04:00 erin@example.org sw2-h1/pod"],
    )
