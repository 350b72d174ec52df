"""A group of similar alerts saves messages, and no member stands for another."""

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
    Override,
    PageByHand,
    Repair,
    Report,
    Rota,
    Rule,
    SaveRule,
    Step,
    Window,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages

HOSTS = (Host("web1", team="web"), Host("web2", team="web"), Host("db1", team="dba"))
SITE = {"rules": (Rule("page", to=("rota:ops",)),), "hosts": HOSTS, "groups_bursts": True}
RECOVERIES = tuple(Report(at("10:30:00"), f"{host.name}/disk", OK) for host in HOSTS)


def test_an_alarm_that_joins_after_the_page_is_named():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:00.5"), "web2/disk", CRITICAL),
        Report(at("10:00:30"), "db1/disk", CRITICAL),
        *RECOVERIES,
        **SITE,
        paged=["10:00 alice-phone web1/disk", "10:05 alice-phone db1/disk"],
    )
    assert len(list_pages(observations)) == 2


def test_a_page_names_the_worst_alert_first():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", WARNING),
        Report(at("10:00:00.5"), "web2/disk", WARNING),
        Report(at("10:00:10"), "db1/disk", CRITICAL),
        *RECOVERIES,
        **SITE | {"rules": (Rule("page", to=("rota:ops",), states=(CRITICAL,)),)},
        paged=["10:00 alice-phone db1/disk"],
    )
    assert list_pages(observations) == [("alice-phone", "db1/disk")]


def test_each_teams_page_names_its_own_alert_first():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:00.5"), "db1/disk", CRITICAL),
        *RECOVERIES,
        **SITE | {"rules": (Rule("page", to=("alarm:team",)),)},
        paged=["10:00 web-chat web1/disk", "10:00 dave-phone db1/disk"],
    )
    assert sorted(list_pages(observations)) == [("dave-phone", "db1/disk"), ("web-chat", "web1/disk")]


def test_the_last_message_about_a_group_says_that_it_is_resolved():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:00.5"), "web2/disk", CRITICAL),
        Report(at("10:10:00"), "web1/disk", OK),
        Report(at("10:11:01"), "web2/disk", OK),
        **SITE,
        paged=["10:00 alice-phone web1/disk"],
    )
    last = observations.messages[-1]
    assert last.is_resolution
    assert last.state == OK


def test_the_resolution_of_one_member_does_not_page_again_for_those_that_a_later_page_has_named():
    escalating = Rule("page", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),))
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/disk", CRITICAL),
        Report(at("10:00:50"), "web1/disk", CRITICAL),
        Report(at("10:01:10"), "db2/disk", WARNING),
        Report(at("10:14:00"), "db1/disk", OK),
        **SITE | {"rules": (escalating,), "hosts": (*HOSTS, Host("db2", team="dba"))},
        paged=[
            "10:00 dave-phone db1/disk",
            "10:00 web-chat web1/disk",
            "10:05 dave-phone db2/disk",
            "10:10 boss-phone db1/disk",
            "10:10 boss-phone web1/disk",
        ],
    )
    after_recovery = [message for message in observations.messages if at("10:14:00") < message.created < at("10:59:00")]
    assert not any(message.is_page for message in after_recovery)


def test_a_team_gets_no_resolution_of_another_teams_similar_alert():
    escalating = Rule("page", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),))
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:01:00"), "db1/disk", WARNING),
        Report(at("10:20:00"), "web1/disk", OK),
        Report(at("10:40:00"), "db1/disk", OK),
        **SITE | {"rules": (escalating,)},
        paged=[
            "10:00 web-chat web1/disk",
            "10:01 dave-phone db1/disk",
            "10:10 boss-phone web1/disk",
            "10:11 boss-phone db1/disk",
        ],
    )
    assert {message.entity for message in observations.messages if message.destination == "dave-phone"} == {"db1/disk"}


def test_another_teams_alert_is_called_new_in_a_room_that_both_teams_share():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:01:00"), "db1/disk", WARNING),
        *RECOVERIES,
        **SITE | {"rules": (Rule("page", to=("alarm:team", "ops-chat")),)},
        paged=[
            "10:00 ops-chat web1/disk",
            "10:00 web-chat web1/disk",
            "10:01 dave-phone db1/disk",
            "10:05 ops-chat db1/disk",
        ],
    )
    _, second = (message for message in observations.messages if message.is_page and message.destination == "ops-chat")
    assert "1 new alert" in second.subject


def test_an_alarm_stays_marked_while_another_rule_has_yet_to_name_it_in_a_summary():
    assert_guarantee_holds(
        Outage(at("09:00:00"), at("12:00:00"), "boss-phone", rejects=True),
        Report(at("10:00:00"), "mq1/disk", WARNING),
        Report(at("10:01:00"), "web1/disk", CRITICAL),
        Report(at("10:13:00"), "mq1/disk", CRITICAL),
        Report(at("10:30:00"), "mq1/disk", OK),
        Report(at("10:30:00"), "web1/disk", OK),
        rules=(
            Rule("critical", to=("ops-chat",), states=(CRITICAL,), after=30, escalate=(Step(600, ("rota:ops",)),)),
            Rule("team", to=("alarm:team",), after=30),
        ),
        hosts=(*HOSTS, Host("mq1")),
        fallback=("contact:boss",),
        groups_bursts=True,
        paged=[
            "10:01 ops-chat web1/disk",
            "10:01 web-chat web1/disk",
            "10:11 alice-phone web1/disk",
            "10:13 ops-chat mq1/disk",
            "10:23 alice-phone mq1/disk",
        ],
    )


def test_the_first_page_names_the_alerts_that_fall_due_a_moment_later():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:02"), "web2/disk", CRITICAL),
        Report(at("10:00:04"), "db1/disk", CRITICAL),
        *RECOVERIES,
        **SITE,
        paged=["10:00 alice-phone web1/disk"],
    )
    assert list_pages(observations) == [("alice-phone", "web1/disk")]


def test_the_recovery_of_one_member_does_not_bring_the_next_summary_forward():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:00.5"), "web2/disk", CRITICAL),
        Report(at("10:01:00"), "db1/disk", CRITICAL),
        Report(at("10:04:20"), "web1/disk", OK),
        *RECOVERIES,
        **SITE,
        paged=["10:00 alice-phone web1/disk", "10:05 alice-phone db1/disk"],
    )
    first, summary = (message.created for message in observations.messages if message.is_page)
    assert summary - first >= 300


def test_the_first_page_waits_for_an_alert_from_the_next_evaluation():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "web1/disk", CRITICAL),
        Report(at("10:00:15"), "web2/disk", CRITICAL),
        *RECOVERIES,
        **SITE | {"rules": (Rule("page", to=("rota:ops",), after=30),)},
        paged=["10:00 alice-phone web1/disk"],
    )
    assert list_pages(observations) == [("alice-phone", "web1/disk")]


def test_a_group_that_comes_back_after_its_resolution_sends_one_page_and_one_resolution_each_time():
    changes = (("10:00:00", CRITICAL), ("10:07:40", OK), ("10:09:00", CRITICAL))
    reports = (
        Report(at(time_of_day) + 1.5 * number, f"{host.name}/disk", state)
        for time_of_day, state in changes
        for number, host in enumerate(HOSTS)
    )
    observations = assert_guarantee_holds(
        *reports, *RECOVERIES, **SITE, paged=["10:00 alice-phone web1/disk", "10:09 alice-phone web1/disk"]
    )
    assert [message.is_page for message in observations.messages] == [True, False, True, False]


def test_an_alert_without_a_team_waits_for_the_summary_of_another_rule():
    assert_guarantee_holds(
        Report(at("15:52:06.5"), "sw1-h0/pod", CRITICAL),
        Report(at("15:53:09.2"), "sw1-h1/pod", CRITICAL),
        rules=(Rule("rule0", to=("pager",)), Rule("rule1", to=("alarm:team",), after=120)),
        hosts=(Host("sw1-h0", parent="sw1"), Host("sw1-h1", parent="sw1")),
        groups_bursts=True,
        paged=["15:52 pager sw1-h0/pod", "15:57 pager sw1-h1/pod"],
    )


def test_the_first_alert_that_joins_a_new_alarm_is_named_at_once():
    assert_guarantee_holds(
        Report(at("13:53:07"), "sw1-h1/app0", CRITICAL, key="alert7", format="alertmanager", started=at("13:53:07")),
        Report(
            at("13:53:39.1"), "sw1-h1/app0", CRITICAL, key="alert4", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(
            at("13:54:38.9"), "sw1-h1/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        Act(at("14:00:17.948"), "sw1-h1/app0", "resolve"),
        Report(
            at("14:00:40.1"), "sw1-h1/app0", CRITICAL, key="alert4", format="pagerduty", labels={"severity": "critical"}
        ),
        Report(
            at("14:01:39.9"), "sw1-h1/app0", CRITICAL, key="alert1", format="pagerduty", labels={"severity": "critical"}
        ),
        rules=(Rule("rule1", to=("pager",)),),
        hosts=(Host("sw1-h1", parent="sw1"),),
        paged=["13:53 pager sw1-h1/app0", "13:58 pager sw1-h1/app0", "14:01 pager sw1-h1/app0"],
    )


def test_alerts_that_a_silence_took_out_of_their_group_are_paged_by_themselves():
    assert_guarantee_holds(
        Report(at("17:38:49.2"), "sw1-h2/pod", WARNING, labels={"env": "prod"}),
        Report(at("17:38:52.3"), "sw2-h1/pod", WARNING, labels={"env": "prod"}),
        SaveRule(at("17:42:51.3"), Rule("rule3", to=("alarm:team",))),
        Window(at("17:55:59"), at("18:05:33"), matchers={"env": "prod"}),
        Report(at("17:56:59.3"), "sw1-h2/pod", CRITICAL, labels={"env": "prod"}),
        Report(at("18:04:35.4"), "sw2-h1/pod", CRITICAL, labels={"env": "prod"}),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), states=(CRITICAL,), after=120),),
        hosts=(Host("sw1-h2", parent="sw1", team="net"), Host("sw2-h1", parent="sw2", team="net")),
        groups_bursts=True,
        paged=[
            "17:42 alice-phone sw1-h2/pod",
            "18:05 alice-phone sw2-h1/pod",
            "18:05 alice-phone sw1-h2/pod",
            "18:05 ops-chat sw1-h2/pod",
            "18:06 ops-chat sw2-h1/pod",
        ],
    )


def test_a_page_by_hand_about_a_similar_alert_does_not_delay_the_first_page():
    assert_guarantee_holds(
        Report(at("07:55:39.8"), "sw2-h1/pod", CRITICAL, key="alert100"),
        Report(at("07:55:41.4"), "sw1-h1/pod", CRITICAL, key="alert102", team="dba"),
        PageByHand(at("07:59:03.65"), "sw1-h1/pod", to="web-chat"),
        rules=(Rule("rule0", to=("alarm:team",), hours=(at("08:00:00"), at("18:00:00"))),),
        hosts=(Host("sw1-h1", parent="sw1"), Host("sw2-h1", parent="sw2", team="web")),
        groups_bursts=True,
        paged=["07:59 web-chat sw1-h1/pod", "08:00 web-chat sw2-h1/pod", "08:00 dave-phone sw1-h1/pod"],
    )


def test_a_handover_does_not_wait_for_the_summary_of_similar_alerts():
    assert_guarantee_holds(
        Absence(at("15:11:50"), at("17:24:19"), "dave"),
        Report(
            at("15:40:12.3"),
            "sw1-h1/pod",
            WARNING,
            key="alert101",
            format="alertmanager",
            replica="a",
            labels={"severity": "warning"},
            started=at("15:40:12.3"),
        ),
        Report(
            at("15:40:16.1"),
            "sw1-h0/pod",
            WARNING,
            key="alert100",
            format="alertmanager",
            team="net",
            labels={"severity": "warning"},
            started=at("15:40:16.1"),
        ),
        Report(
            at("15:41:39.2"),
            "sw2-h1/pod",
            CRITICAL,
            key="alert106",
            format="alertmanager",
            labels={"severity": "critical"},
            started=at("15:41:39.2"),
        ),
        Absence(at("15:42:36"), at("18:22:06"), "bob"),
        Override(at("15:45:14"), at("16:11:06"), "dba", "carol"),
        rules=(
            Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),
            Rule("rule1", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN), after=120),
        ),
        hosts=(
            Host("sw1-h0", parent="sw1", team="net"),
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("sw2-h1", parent="sw2", team="web"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave",), 28800),
        ),
        groups_bursts=True,
        paged=[
            "15:40 boss-phone sw1-h1/pod",
            "15:41 web-chat sw2-h1/pod",
            "15:43 ops-chat sw2-h1/pod",
            "15:45 carol-phone sw1-h1/pod",
            "15:45 carol@example.org sw1-h1/pod",
            "15:50 boss-phone sw1-h0/pod",
            "15:51 boss-phone sw2-h1/pod",
            "17:24 dave-phone sw1-h1/pod",
            "18:00 alice-phone sw2-h1/pod",
        ],
    )


def test_similar_alerts_that_get_a_late_cause_still_escalate_in_one_page():
    hosts = tuple(Host(f"web{number}", parent="sw1", team="web") for number in range(3))
    observations = assert_guarantee_holds(
        *(Report(at("10:00:00"), f"{host.name}/disk", CRITICAL) for host in hosts),
        Report(at("10:03:00"), "sw1", CRITICAL),
        rules=(Rule("page", to=("rota:ops",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=hosts,
        groups_bursts=True,
        paged=["10:00 alice-phone web1/disk", "10:03 alice-phone sw1", "10:13 boss-phone sw1"],
    )
    escalations = [message for message in observations.messages if "escalation" in message.happened]
    assert [message.entity for message in escalations] == ["sw1"]


def test_a_shared_resolution_leaves_out_an_alarm_whose_page_stands_for_one_that_still_fails():
    assert_guarantee_holds(
        Report(
            at("15:45:27.9"), "sw1-h3/pod", CRITICAL, key="alert102", labels={"severity": "critical", "priority": "P1"}
        ),
        Report(at("15:46:03"), "sw1-h2/pod", CRITICAL, key="alert106"),
        Report(at("15:52:26.9"), "sw1-h0/pod", WARNING, key="alert100"),
        Act(at("16:05:40.215"), "sw1-h0/pod", "ack", on_cause=True),
        Report(at("16:09:12.7"), "sw1-h0/pod", CRITICAL, key="alert101", team="web"),
        Report(at("16:09:14.7"), "sw1-h0/pod", OK, key="alert100"),
        Report(at("16:13:39.6"), "sw1-h0/pod", OK, key="alert101", team="web"),
        Report(at("16:15:34.2"), "sw1-h3/pod", OK, key="alert102", labels={"severity": "critical", "priority": "P1"}),
        rules=(Rule("rule1", to=("rota:ops",)),),
        hosts=(Host("sw1-h0", parent="sw1"), Host("sw1-h2", parent="sw1", team="net"), Host("sw1-h3", parent="sw1")),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 14400),
        ),
        groups_bursts=True,
        paged=[
            "15:45 alice-phone sw1-h3/pod",
            "15:50 alice-phone sw1-h2/pod",
            "15:55 alice-phone sw1-h0/pod",
            "16:00 bob@example.org sw1-h3/pod",
            "16:09 bob@example.org sw1-h0/pod",
        ],
    )


def test_acknowledgement_from_a_page_for_two_teams_covers_both_after_a_handover():
    assert_guarantee_holds(
        Absence(at("15:45:28"), at("18:12:06"), "bob", replacement="dave"),
        Report(at("15:58:32.5"), "sw1-h1/pod", WARNING),
        Report(at("15:59:35.3"), "sw1-h0/pod", CRITICAL),
        Act(at("16:03:11.398"), "sw1-h0/pod", "ack", from_page="dave-phone"),
        Act(at("16:05:17.098"), "sw1-h2/pod", "snooze", duration=120, from_page="web-chat"),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="dba"),
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw1-h2", parent="sw1", team="web"),
        ),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 28800), Rota("dba", ("dave",), 7200)),
        groups_bursts=True,
        paged=[
            "15:58 dave-phone sw1-h1/pod",
            "15:59 dave-phone sw1-h0/pod",
            "16:00 carol-phone sw1-h1/pod",
            "16:00 carol@example.org sw1-h1/pod",
        ],
    )


def test_mark_stays_while_another_rule_waits_for_its_summary():
    assert_guarantee_holds(
        Report(
            at("03:50:07.1"),
            "sw1-h3/pod",
            CRITICAL,
            key="alert100",
            team="web",
            labels={"severity": "critical", "priority": "P1"},
        ),
        Report(at("03:50:50.2"), "sw2-h1/pod", CRITICAL, key="alert102"),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops", "ops-chat"),
                after=120,
                escalate=(Step(300, ("rota:dba",)), Step(600, ("contact:boss",))),
            ),
            Rule("rule1", to=("alarm:team",), after=30),
        ),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"), Host("sw2-h1", parent="sw2")),
        rotas=(
            Rota("ops", ("alice",), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400),
        ),
        fallback=("noc",),
        groups_bursts=True,
        paged=[
            "03:50 dave-phone sw1-h3/pod",
            "03:50 web-chat sw1-h3/pod",
            "03:51 noc sw2-h1/pod",
            "03:57 ops-chat sw2-h1/pod",
            "03:57 dave-phone sw2-h1/pod",
            "04:00 erin@example.org sw1-h3/pod",
            "04:02 boss-phone sw1-h3/pod",
        ],
    )


def test_summary_begins_with_an_own_alert_and_not_one_known_as_the_fallback():
    assert_guarantee_holds(
        Outage(at("17:58:22"), at("20:57:53"), "web-chat", True),
        Report(
            at("17:58:23.3"),
            "sw1-h1/pod",
            CRITICAL,
            key="alert101",
            format="alertmanager",
            team="web",
            labels={"severity": "critical"},
            started=at("17:58:23.3"),
        ),
        SaveRule(at("17:58:29.1"), Rule("rule0", to=("alarm:team",))),
        Report(
            at("17:58:37.2"),
            "sw2-h0/pod",
            WARNING,
            key="alert100",
            format="alertmanager",
            replica="b",
            team="web",
            labels={"severity": "warning"},
            started=at("17:58:37.2"),
        ),
        Report(
            at("18:13:04.6"),
            "sw2-h1/pod",
            CRITICAL,
            key="alert102",
            format="alertmanager",
            replica="a",
            labels={"severity": "critical"},
            started=at("18:13:04.6"),
        ),
        rules=(),
        hosts=(
            Host("sw1-h1", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="dba"),
            Host("sw2-h1", parent="sw2", team="dba"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        groups_bursts=True,
        paged=[
            "18:00 erin@example.org sw2-h0/pod",
            "18:13 erin@example.org sw2-h1/pod",
            "19:13 erin@example.org sw2-h1/pod",
            "20:00 dave-phone sw2-h1/pod",
            "20:58 web-chat sw1-h1/pod",
            "21:00 dave-phone sw2-h1/pod",
        ],
    )


def test_an_acknowledgement_that_is_removed_after_a_handover_pages_the_new_shift_at_once():
    assert_guarantee_holds(
        Report(at("07:53:55.7"), "sw2-h0/pod", CRITICAL),
        Act(at("07:54:52.908"), "sw2-h0/pod", "ack", on_cause=True),
        Report(at("07:55:15.2"), "sw1-h1/pod", CRITICAL),
        Absence(at("07:57:36"), at("10:22:08"), "bob"),
        Act(at("07:57:42.709"), "sw2-h0/pod", "ackremove", on_cause=True),
        Act(at("08:02:21.298"), "sw1-h1/pod", "ack", from_page="carol-sms"),
        rules=(Rule("rule2", to=("rota:ops",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"), Host("sw2-h0", parent="sw2", team="net")),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400),
            Rota("dba", ("dave",), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        groups_bursts=True,
        ladders={"carol": (Channel("carol-sms", after=60), Channel("carol-call", after=240))},
        paged=[
            "07:54 bob@example.org sw2-h0/pod",
            "07:57 carol-sms sw1-h1/pod",
            "08:01 carol-call sw1-h1/pod",
            "07:57 carol-sms sw2-h0/pod",
            "08:01 carol-call sw2-h0/pod",
        ],
    )


def test_alert_that_waited_for_a_repair_does_not_wait_again_after_the_summary_of_another_rule():
    assert_guarantee_holds(
        Report(
            at("17:34:38"),
            "sw1-h1/pod",
            WARNING,
            key="alert101",
            format="alertmanager",
            replica="b",
            team="dba",
            labels={"severity": "warning"},
            started=at("17:34:38"),
        ),
        Report(
            at("17:34:46.5"),
            "sw2-h0/pod",
            CRITICAL,
            key="alert103",
            format="alertmanager",
            team="dba",
            labels={"severity": "critical"},
            started=at("17:34:46.5"),
        ),
        Repair(at("17:34:46.5"), "sw2-h0/pod", at("17:37:46.5"), "succeeded", at("17:44:46.5")),
        Report(
            at("17:37:09.8"),
            "sw1-h1/pod",
            CRITICAL,
            key="alert102",
            format="alertmanager",
            replica="a",
            team="dba",
            labels={"severity": "critical", "priority": "P1"},
            started=at("17:37:09.8"),
        ),
        rules=(
            Rule("rule0", to=("alarm:team",)),
            Rule("rule1", to=("rota:ops",), states=(CRITICAL, UNKNOWN), after=30),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"), Host("sw2-h0", parent="sw2", team="dba")),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave",), 43200)),
        fallback=("contact:boss",),
        groups_bursts=True,
        paged=[
            "17:34 carol-phone sw1-h1/pod",
            "17:34 carol@example.org sw1-h1/pod",
            "17:39 carol-phone sw2-h0/pod",
            "17:39 carol@example.org sw2-h0/pod",
            "17:39 dave-phone sw1-h1/pod",
            "18:00 alice-phone sw1-h1/pod",
        ],
    )


def test_a_page_about_a_similar_alert_also_names_the_one_that_waits_for_a_repair():
    assert_guarantee_holds(
        Report(
            at("05:53:12"),
            "sw1-h0/pod",
            CRITICAL,
            key="alert102",
            format="alertmanager",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("05:53:12"),
        ),
        Repair(at("05:53:12"), "sw1-h0/pod", at("05:59:12"), "refused", at("06:03:12")),
        Report(
            at("05:53:14.1"),
            "sw1-h3/pod",
            CRITICAL,
            key="alert100",
            format="alertmanager",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("05:53:14.1"),
        ),
        rules=(
            Rule("rule0", to=("alarm:team", "ops-chat")),
            Rule("rule1", to=("ops-chat",), after=300, label="priority:P1"),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"), Host("sw1-h3", parent="sw1", team="web")),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        groups_bursts=True,
        paged=["05:53 ops-chat sw1-h3/pod", "05:53 web-chat sw1-h3/pod", "05:53 ops-chat sw1-h0/pod"],
    )


def test_person_on_call_gets_no_second_resolution_after_a_shared_one():
    assert_guarantee_holds(
        Report(at("11:53:54.6"), "sw2-h1/pod", CRITICAL),
        Outage(at("11:54:44.5"), at("12:54:44.5"), "boss-call", True),
        Report(at("11:54:45.5"), "sw1-h3/pod", CRITICAL),
        Report(at("12:18:35.7"), "sw2-h1/pod", OK),
        Report(at("12:18:44.2"), "sw1-h0/pod", WARNING),
        Report(at("12:22:03.7"), "sw1-h3/pod", OK),
        Report(at("12:22:13.7"), "sw1-h0/pod", CRITICAL),
        Report(at("12:22:42.7"), "sw1-h0/pod", OK),
        rules=(Rule("rule1", to=("rota:ops",), escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",)))),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="net"),
            Host("sw1-h3", parent="sw1", team="dba"),
            Host("sw2-h1", parent="sw2", team="net"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        groups_bursts=True,
        ladders={
            "bob": (Channel("bob@example.org"), Channel("bob-sms"), Channel("bob-call", after=1200)),
            "carol": (Channel("carol-phone", states=(WARNING,)), Channel("carol-call", states=(CRITICAL, UNKNOWN))),
            "boss": (Channel("boss-phone", states=(WARNING,)), Channel("boss-call", states=(CRITICAL, UNKNOWN))),
        },
        paged=[
            "11:54 bob@example.org sw2-h1/pod",
            "11:54 bob-sms sw2-h1/pod",
            "11:59 bob@example.org sw1-h3/pod",
            "11:59 bob-sms sw1-h3/pod",
            "11:59 carol-call sw2-h1/pod",
            "12:18 bob@example.org sw1-h3/pod",
            "12:18 bob-sms sw1-h3/pod",
            "12:22 bob@example.org sw1-h0/pod",
            "12:22 bob-sms sw1-h0/pod",
        ],
    )
