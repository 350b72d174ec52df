"""An acknowledgement covers only the problem and the people that it was meant for."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    DeleteRule,
    Host,
    Outage,
    PageByHand,
    Report,
    Restart,
    Rota,
    Rule,
    SaveRule,
    SourceAck,
    Step,
    Window,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages

SITE = {
    "rules": (Rule("page", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
    "hosts": (Host("db1", parent="sw1", team="dba"), Host("web1", parent="sw2", team="web"), Host("mq1")),
}


def test_a_team_does_not_end_the_escalation_of_another_teams_similar_alert():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:08"), "db1/disk", CRITICAL),
        Act(at("10:01:00.5"), "web1/disk", "ack", from_page="web-chat"),
        Report(at("10:30:00"), "web1/disk", OK),
        Report(at("10:30:00"), "db1/disk", OK),
        groups_bursts=True,
        **SITE,
        paged=["10:00 web-chat web1/disk", "10:00 dave-phone db1/disk", "10:10 boss-phone db1/disk"],
    )
    assert ("boss-phone", "db1/disk") in list_pages(observations)


def test_acknowledging_the_first_of_some_similar_alarms_mutes_no_other():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:08"), "db1/disk", CRITICAL),
        Act(at("10:01:00.5"), "web1/disk", "ack"),
        Report(at("10:30:00"), "web1/disk", OK),
        Report(at("10:30:00"), "db1/disk", OK),
        groups_bursts=True,
        **SITE,
        paged=["10:00 web-chat web1/disk", "10:00 dave-phone db1/disk", "10:10 boss-phone db1/disk"],
    )
    assert ("boss-phone", "db1/disk") in list_pages(observations)


def test_the_team_of_a_follower_does_not_end_the_escalation_of_the_cause():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "sw1", CRITICAL),
        Report(at("10:00:01"), "db1", CRITICAL),
        Act(at("10:01:00.5"), "db1", "ack", from_page="dave-phone"),
        Report(at("10:30:00"), "db1", OK),
        Report(at("10:30:00"), "sw1", OK),
        **SITE,
        paged=["10:00 alice-phone sw1", "10:00 dave-phone sw1"],
    )
    assert ("boss-phone", "sw1") in list_pages(observations)


def test_a_team_does_not_end_the_escalation_of_another_teams_alert_in_the_same_alarm():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "mq1/queues", CRITICAL, key="orders", team="web"),
        Report(at("10:00:20"), "mq1/queues", CRITICAL, key="backup", team="dba"),
        Act(at("10:02:00.5"), "mq1/queues", "ack", from_page="web-chat"),
        Report(at("10:30:00"), "mq1/queues", OK),
        **SITE,
        paged=["10:00 web-chat mq1/queues", "10:00 dave-phone mq1/queues", "10:10 boss-phone mq1/queues"],
    )
    assert ("boss-phone", "mq1/queues") in list_pages(observations)


def test_acknowledging_a_cause_leaves_a_followers_team_one_page_and_no_steps():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "sw1", CRITICAL),
        Report(at("10:00:01"), "db1", CRITICAL),
        Act(at("10:00:03.5"), "sw1", "ack"),
        Report(at("10:30:00"), "db1", OK),
        Report(at("10:30:00"), "sw1", OK),
        **SITE,
        paged=["10:00 dave-phone db1"],
    )
    assert list_pages(observations) == [("dave-phone", "sw1")]


def test_an_acknowledgement_ends_with_its_problem():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL),
        Act(at("10:01:00.5"), "db1/disk", "ack"),
        Report(at("10:02:00"), "db1/disk", WARNING),
        Report(at("10:08:00"), "db1/disk", CRITICAL),
        Report(at("10:30:00"), "db1/disk", OK),
        rules=(Rule("page", to=("alarm:team",), states=(CRITICAL,)),),
        hosts=SITE["hosts"],
        paged=["10:00 dave-phone db1/disk", "10:08 dave-phone db1/disk"],
    )
    assert list_pages(observations) == [("dave-phone", "db1/disk")] * 2


def test_a_feed_of_critical_alerts_does_not_end_an_acknowledgement_after_a_long_warning():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL),
        Act(at("10:05:00"), "db1/disk", "ack"),
        Report(at("10:10:00"), "db1/disk", WARNING),
        Report(at("10:25:00"), "db1/disk", CRITICAL),
        **SITE | {"rules": (*SITE["rules"], Rule("webhook", states=(CRITICAL,), direct=True))},
        paged=["10:00 dave-phone db1/disk"],
    )
    assert [page for page in list_pages(observations) if page[0] != "webhook"] == [("dave-phone", "db1/disk")]


def test_a_page_of_a_deleted_rule_does_not_acknowledge_an_alert_that_it_did_not_name():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL, key="a"),
        DeleteRule(at("10:02:00"), "chat"),
        Report(at("10:30:00"), "db1/disk", CRITICAL, key="b"),
        Act(at("10:30:01"), "db1/disk", "ack", from_page="ops-chat"),
        **SITE | {"rules": (*SITE["rules"], Rule("chat", to=("ops-chat",)))},
        paged=[
            "10:00 ops-chat db1/disk",
            "10:00 dave-phone db1/disk",
            "10:10 boss-phone db1/disk",
            "10:30 dave-phone db1/disk",
            "10:40 boss-phone db1/disk",
        ],
    )
    assert any(message.is_page and "b" in message.alerts for message in observations.messages)


def test_a_snooze_from_a_page_does_not_shorten_that_of_an_alert_which_it_only_lists():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL, key="var"),
        Act(at("10:01:00.5"), "db1/disk", "snooze", duration=1800),
        Report(at("10:02:00"), "db1/disk", CRITICAL, key="tmp"),
        Act(at("10:03:00.5"), "db1/disk", "snooze", duration=600, from_page="dave-phone"),
        Report(at("10:05:00"), "db1/disk", OK, key="tmp"),
        Report(at("10:25:00"), "db1/disk", OK, key="var"),
        **SITE,
        paged=["10:00 dave-phone db1/disk", "10:02 dave-phone db1/disk"],
    )
    assert list_pages(observations) == [("dave-phone", "db1/disk")] * 2


def test_an_acknowledgement_by_the_team_of_a_follower_outlasts_the_cause():
    assert_guarantee_holds(
        Report(at("05:55:38.1"), "sw1", CRITICAL),
        Report(at("05:55:47.8"), "sw1-h0", CRITICAL),
        Report(at("05:55:59.9"), "sw1-h1", CRITICAL),
        Act(at("06:09:22.726"), "sw1", "ack", on_cause=True, with_followers=True),
        Act(at("06:16:22.898"), "sw1-h0", "ack", from_page="boss-phone"),
        Report(at("06:25:37.9"), "sw1", OK),
        rules=(Rule("rule0", to=("alarm:team",), after=300, escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"), Host("sw1-h1", parent="sw1", team="dba")),
        rotas=(
            Rota("ops", ("alice",), 43200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        per_minute=1,
        paged=["06:00 alice-phone sw1", "06:01 boss-phone sw1"],
    )


def test_a_check_that_returns_after_its_snoozed_alarm_was_resolved_is_paged():
    assert_guarantee_holds(
        Report(at("15:51:20.3"), "sw1-h1/http", CRITICAL),
        Report(at("16:05:58"), "sw1-h1/http", OK),
        Report(at("16:07:12.4"), "sw1-h1/http", CRITICAL),
        Report(at("16:17:24.8"), "sw1-h1/http", OK),
        Report(at("16:21:18.3"), "sw1-h1/http", CRITICAL),
        Act(at("16:32:36.398"), "sw1-h1/http", "snooze", duration=600, from_page="erin@example.org"),
        Report(at("16:34:41.8"), "sw1-h1/http", OK),
        Report(at("16:38:26.1"), "sw1-h1/http", CRITICAL),
        rules=(
            Rule(
                "rule1", to=("rota:ops", "ops-chat"), escalate=(Step(300, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=[
            "15:51 ops-chat sw1-h1/http",
            "15:51 alice-phone sw1-h1/http",
            "15:56 erin@example.org sw1-h1/http",
            "16:00 bob@example.org sw1-h1/http",
            "16:07 ops-chat sw1-h1/http",
            "16:07 bob@example.org sw1-h1/http",
            "16:07 erin@example.org sw1-h1/http",
            "16:07 boss-phone sw1-h1/http",
            "16:26 erin@example.org sw1-h1/http",
            "16:53 boss-phone sw1-h1/http",
        ],
    )


def test_the_fallback_acknowledges_from_a_reminder():
    assert_guarantee_holds(
        Report(at("05:54:49"), "sw1-h0/sql", CRITICAL),
        Report(at("05:54:51"), "sw1-h0/sql", OK),
        SaveRule(at("05:54:54.8"), Rule("rule1", to=("rota:ops",))),
        Report(at("05:56:06.8"), "sw1-h0/sql", CRITICAL),
        Report(at("05:57:11.9"), "sw1-h0/sql", CRITICAL),
        Report(at("05:57:15.7"), "sw1-h0/sql", OK),
        Report(at("05:58:25.9"), "sw1-h0/sql", CRITICAL),
        Act(at("06:04:18.898"), "sw1-h0/sql", "ack", from_page="ops-chat"),
        Act(at("06:22:01.409"), "sw1-h0/sql", "snooze", on_cause=True, duration=120),
        rules=(),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800),
        ),
        fallback=("contact:boss", "ops-chat"),
        flapping=(3, 600),
        paged=["05:56 boss-phone sw1-h0/sql", "06:03 ops-chat sw1-h0/sql"],
    )


def test_a_second_acknowledgement_in_a_milder_state_ends_when_the_state_gets_worse():
    assert_guarantee_holds(
        Report(at("15:18:34.7"), "sw1-h2", CRITICAL),
        Act(at("15:21:15.501"), "sw1-h2", "ack", on_cause=True, with_followers=True),
        Report(at("15:21:40.4"), "sw1-h2", WARNING),
        PageByHand(at("15:26:51.15"), "sw1-h2", to="contact:boss"),
        Act(at("15:32:05.798"), "sw1-h2", "ack", from_page="boss-phone"),
        Report(at("15:36:34"), "sw1-h2", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=["15:18 dave-phone sw1-h2", "15:26 boss-phone sw1-h2"],
    )


def test_a_check_that_returns_twice_during_a_snooze_is_paged_once_its_alarm_is_new():
    assert_guarantee_holds(
        Report(at("06:16:14.5"), "sw1-h1", CRITICAL),
        Report(at("06:17:52"), "sw1-h1", OK),
        Report(at("06:21:51.6"), "sw1-h1", CRITICAL),
        Act(at("06:21:52.516"), "sw1-h1", "snooze", on_cause=True, with_followers=True, duration=1800),
        Report(at("06:22:52"), "sw1-h1", OK),
        Report(at("06:23:43.8"), "sw1-h1", CRITICAL),
        Report(at("06:24:43.4"), "sw1-h1", OK),
        Report(at("06:27:15.3"), "sw1-h1", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["06:16 ops-chat sw1-h1", "06:16 dave-phone sw1-h1", "06:27 ops-chat sw1-h1", "06:27 dave-phone sw1-h1"],
    )


def test_the_snooze_of_a_cause_outlasts_the_return_of_a_followers_alert():
    assert_guarantee_holds(
        Restart(at("15:36:22"), at("15:45:49")),
        Report(
            at("15:41:05"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert4",
            format="alertmanager",
            team="net",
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
            started=at("15:40:15"),
            expires=at("15:46:05"),
        ),
        Report(at("15:43:18.4"), "sw2-h1", CRITICAL),
        Act(at("15:43:57"), "sw2-h1/app3", "snooze", on_cause=True, duration=1800),
        Report(
            at("15:47:15"),
            "sw2-h1/app3",
            CRITICAL,
            key="alert5",
            format="prometheus",
            replica="b",
            team="dba",
            started=at("15:40:15"),
            expires=at("15:51:55"),
        ),
        rules=(Rule("rule0", to=("rota:ops",), team="net"), Rule("rule2", to=("rota:ops",))),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=["16:13 alice-phone sw2-h1"],
    )


def test_an_acknowledgement_of_a_page_by_hand_replaces_the_earlier_one():
    assert_guarantee_holds(
        Report(at("14:54:49.4"), "sw2-h1/app0", CRITICAL, key="alert2", team="web"),
        Act(at("14:54:58.225"), "sw2-h1/app0", "ack", on_cause=True, until_ok=True),
        PageByHand(at("15:04:18.65"), "sw2-h1/app0", to="rota:ops"),
        Act(at("15:10:20.998"), "sw2-h1/app0", "ack", from_page="web-chat"),
        rules=(Rule("rule0", to=("alarm:team",), ack_timeout=300),),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=["14:54 web-chat sw2-h1/app0", "15:04 alice-phone sw2-h1/app0"],
    )


def test_a_short_snooze_from_a_page_leaves_the_longer_one_of_another_alert():
    assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL, key="var"),
        Act(at("10:01:00.5"), "db1/disk", "snooze", duration=1800),
        Restart(at("10:01:03"), at("10:07:42")),
        Report(at("10:02:00"), "db1/disk", CRITICAL, key="tmp"),
        Act(at("10:03:00.5"), "db1/disk", "snooze", duration=600, from_page="dave-phone"),
        Report(at("10:05:00"), "db1/disk", OK, key="tmp"),
        rules=(Rule("page", to=("alarm:team",)),),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=["10:00 dave-phone db1/disk", "10:31 dave-phone db1/disk"],
    )


def test_a_crash_loop_escalates_beside_an_alert_that_its_source_has_acknowledged():
    assert_guarantee_holds(
        Report(at("10:36:40"), "sw1-h2/app0", CRITICAL, key="alert2", format="pagerduty", labels={"severity": "error"}),
        Act(at("10:36:43"), "sw1-h2/app0", "ack", on_cause=True, duration=1800),
        Report(
            at("10:41:15"), "sw1-h2/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("10:48:08"), "sw1-h2/app0", OK, key="alert1", format="pagerduty", labels={"severity": "critical"}),
        SourceAck(at("10:48:28.609"), "sw1-h2/app0", "alert2", "pagerduty"),
        Report(
            at("10:49:56"), "sw1-h2/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(at("10:50:22"), "sw1-h2/app0", OK, key="alert1", format="pagerduty", labels={"severity": "critical"}),
        Report(
            at("10:54:40"), "sw1-h2/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        rules=(Rule("rule0", to=("ops-chat",), after=120, escalate=(Step(300, ("rota:ops",)),)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=["10:43 ops-chat sw1-h2/app0", "10:49 alice-phone sw1-h2/app0"],
    )


def test_follower_pages_again_when_its_acknowledgement_with_the_cause_is_removed():
    assert_guarantee_holds(
        Report(at("15:56:29.2"), "sw1-h1", UNKNOWN),
        Outage(at("16:02:56"), at("16:20:06"), "carol@example.org", True),
        Outage(at("16:02:56"), at("16:20:06"), "carol-phone", False),
        Report(
            at("16:14:10.5"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert7",
            format="alertmanager",
            replica="a",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("16:07:09.5"),
        ),
        Report(
            at("16:18:00.7"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="dba",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("16:10:59.7"),
        ),
        Act(at("16:33:14.498"), "sw1-h1/app0", "ack", from_page="boss-phone"),
        Act(at("16:36:41.562"), "sw1-h1/app0", "ackremove"),
        Absence(at("16:46:59"), at("19:14:29"), "carol", replacement="alice"),
        rules=(Rule("rule0", to=("rota:ops",), label="monitor:prod"),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 28800), Rota("dba", ("dave", "erin"), 28800)),
        fallback=("contact:boss",),
        paged=[
            "16:14 carol-phone sw1-h1/app0",
            "16:17 boss-phone sw1-h1",
            "16:47 alice-phone sw1-h1/app0",
            "17:47 alice-phone sw1-h1/app0",
            "18:47 alice-phone sw1-h1/app0",
        ],
    )


def test_link_does_not_mute_an_alert_that_its_page_only_listed():
    assert_guarantee_holds(
        Report(
            at("01:08:42.5"),
            "sw1-h0/app0",
            WARNING,
            key="alert2",
            format="opsgenie",
            team="net",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(
            at("01:08:50.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert4",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Report(
            at("01:10:26.3"),
            "sw1-h0/app0",
            OK,
            key="alert4",
            format="opsgenie",
            team="dba",
            labels={"severity": "critical", "priority": "P3"},
        ),
        Act(at("01:16:38.198"), "sw1-h0/app0", "snooze", duration=600, from_page="ops-chat"),
        SaveRule(at("01:17:13.5"), Rule("rule0", to=("rota:ops", "ops-chat"))),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        paged=[
            "01:08 ops-chat sw1-h0/app0",
            "01:08 alice-phone sw1-h0/app0",
            "01:17 ops-chat sw1-h0/app0",
            "01:17 alice-phone sw1-h0/app0",
        ],
    )


def test_link_does_not_cover_a_follower_that_joined_after_its_page_and_has_left():
    assert_guarantee_holds(
        Report(at("15:17:25.1"), "sw2-h0", CRITICAL),
        Report(at("15:17:33.6"), "sw2-h0/http", CRITICAL),
        Window(at("15:21:19"), at("15:33:59"), matchers={"instance": "sw2-h0", "alertname": "sw2-h0"}),
        Act(at("15:24:32.198"), "sw2-h0", "ack", from_page="web-chat"),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["15:17 web-chat sw2-h0", "15:27 boss-phone sw2-h0/http"],
    )


def test_renewed_acknowledgement_of_a_cause_covers_a_follower_whose_own_has_expired():
    assert_guarantee_holds(
        Report(at("03:35:04"), "sw1", CRITICAL),
        Report(at("03:35:21.8"), "sw1-h1", CRITICAL),
        Act(at("03:39:05.011"), "sw1", "ack", on_cause=True, with_followers=True),
        Act(at("03:44:20.203"), "sw1", "ack", on_cause=True, with_followers=True),
        rules=(Rule("rule0", to=("alarm:team",), after=30, ack_timeout=1200),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=["03:35 alice-phone sw1", "04:04 alice-phone sw1"],
    )


def test_acknowledgement_of_an_ended_problem_does_not_mute_a_state_that_is_raised_by_hand():
    assert_guarantee_holds(
        Report(at("13:44:40.4"), "sw2-h0/app0", CRITICAL),
        Report(at("13:45:35.6"), "sw2-h0", CRITICAL),
        Report(at("13:46:03.8"), "sw2-h0", OK),
        Report(at("13:46:22.5"), "sw2-h0/app0", WARNING),
        Act(at("13:47:43.598"), "sw2-h0/app0", "ack", from_page="bob@example.org"),
        Act(at("13:54:58.411"), "sw2-h0/app0", "changestate", state=CRITICAL),
        rules=(Rule("varied337", to=("rota:ops",), states=(CRITICAL, UNKNOWN)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(Rota("ops", ("alice", "bob"), 14400), Rota("dba", ("dave", "erin"), 43200)),
        paged=[
            "13:44 bob@example.org sw2-h0/app0",
            "13:45 bob@example.org sw2-h0",
            "13:55 bob@example.org sw2-h0/app0",
        ],
    )


def test_snooze_of_a_group_does_not_mute_an_alert_that_comes_back_worse():
    assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:01"), "db1/app", WARNING, key="a"),
        Report(at("10:00:02"), "db1/app", CRITICAL, key="b"),
        Act(at("10:00:24.407"), "db1/app", "snooze", on_cause=True, with_followers=True, duration=600),
        Report(at("10:02:00"), "db1/app", OK, key="a"),
        Report(at("10:04:00"), "db1/app", CRITICAL, key="a"),
        rules=(Rule("page", to=("rota:ops",), states=(CRITICAL,)),),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=["10:04 alice-phone db1/app", "10:10 alice-phone db1"],
    )


def test_team_that_comes_on_call_gets_its_page_about_the_follower_of_an_acknowledged_cause():
    assert_guarantee_holds(
        Report(at("05:37:33.7"), "sw1-h1", CRITICAL),
        Report(at("05:37:37.5"), "sw1", CRITICAL),
        Report(at("05:37:41.8"), "core", CRITICAL),
        Act(at("05:37:42.417"), "core", "ack", on_cause=True),
        rules=(Rule("rule1", to=("rota:dba",), team="dba"),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 43200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        fallback=("contact:boss", "ops-chat"),
        paged=["06:00 dave-phone sw1-h1"],
    )
