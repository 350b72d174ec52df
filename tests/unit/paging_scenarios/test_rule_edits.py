"""Rules that are edited while an alert fires."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    Channel,
    DeleteRule,
    Host,
    Outage,
    Override,
    PageByHand,
    Report,
    Rota,
    Rule,
    SaveRule,
    Step,
    Window,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at


def test_an_unknown_alarm_stops_paging_when_its_rule_is_limited_to_critical():
    assert_guarantee_holds(
        Report(at("02:58:09.8"), "sw1-h3/http", UNKNOWN),
        Act(at("03:05:52.607"), "sw1-h3/http", "ack", on_cause=True),
        SaveRule(at("03:34:29.5"), Rule("rule0", to=("contact:alice",), states=(CRITICAL,))),
        Act(at("04:17:57.806"), "sw1-h3/http", "ackremove"),
        rules=(Rule("rule0", to=("rota:ops",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("06:00:00"), at("22:00:00"))),
        ),
    )


def test_a_second_rule_does_not_page_again_those_who_know_of_the_problem():
    assert_guarantee_holds(
        Report(at("05:34:21.5"), "sw2-h0/sql", CRITICAL),
        Act(at("05:37:23.598"), "sw2-h0/sql", "ack", from_page="carol-phone"),
        SaveRule(
            at("05:46:23.2"),
            Rule("rule3", to=("rota:ops",), states=(CRITICAL,), after=120, escalate=(Step(600, ("rota:ops/2",)),)),
        ),
        rules=(
            Rule(
                "rule2", to=("rota:ops",), states=(CRITICAL,), escalate=(Step(900, ("rota:ops/2",)),), ack_timeout=300
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 7200)),
        paged=[
            "05:34 carol-phone sw2-h0/sql",
            "05:34 carol@example.org sw2-h0/sql",
            "05:42 carol-phone sw2-h0/sql",
            "05:42 carol@example.org sw2-h0/sql",
            "05:57 alice-phone sw2-h0/sql",
            "06:00 bob@example.org sw2-h0/sql",
        ],
    )


def test_a_follower_that_an_edit_adds_to_a_rule_is_covered_by_the_page_about_its_cause():
    assert_guarantee_holds(
        Report(at("17:48:58.6"), "sw1", UNKNOWN),
        Report(at("17:49:07.3"), "sw1-h3", CRITICAL),
        Report(at("17:49:17.2"), "sw1-h1", UNKNOWN),
        SaveRule(at("18:07:40.2"), Rule("rule0", to=("alarm:team", "ops-chat"), after=120)),
        rules=(Rule("rule0", to=("alarm:team",), states=(CRITICAL,)),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"), Host("sw1-h3", parent="sw1", team="net")),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 28800), Rota("dba", ("dave", "erin"), 7200)),
        paged=["17:49 carol-phone sw1", "17:49 carol@example.org sw1", "18:07 ops-chat sw1", "18:09 web-chat sw1-h1"],
    )


def test_a_follower_that_waits_for_a_recovery_is_named_in_a_page_that_is_sent_anyway():
    assert_guarantee_holds(
        Report(at("15:59:27.7"), "sw1-h1", CRITICAL),
        Report(at("15:59:40.1"), "sw1-h1/disk", CRITICAL),
        Report(at("15:59:46"), "sw1-h1/http", CRITICAL),
        Report(at("15:59:47"), "shop", CRITICAL),
        Report(at("16:29:42.5"), "sw1-h1", OK),
        SaveRule(at("16:34:57.4"), Rule("rule0", to=("pager",))),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="dba"),
            Host("sw1-h1", parent="sw1"),
            Host("sw2-h0", parent="sw2"),
            Host("shop", team="web"),
            Host("portal", team="dba"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql"), "portal": ("shop",)},
        paged=["15:59 web-chat shop", "16:34 pager sw1-h1/http"],
    )


def test_failures_from_before_a_new_rule_count_for_all_alerts_of_the_alarm():
    assert_guarantee_holds(
        Report(at("08:43:07.3"), "sw2-h0/app0", CRITICAL, key="alert1"),
        SaveRule(at("08:43:13.6"), Rule("rule0", to=("rota:ops", "ops-chat"), after=120, terse=True)),
        Report(at("08:43:24.8"), "sw2-h0/app0", OK, key="alert1"),
        Report(at("08:43:25.8"), "sw2-h0/app0", CRITICAL, key="alert2", team="dba", lag=3),
        rules=(),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        page_followers=False,
        paged=["08:45 ops-chat sw2-h0/app0", "08:45 alice-phone sw2-h0/app0"],
    )


def test_an_acknowledgement_ends_with_the_problem_of_a_rule_that_was_added_after_it():
    assert_guarantee_holds(
        Report(at("04:55:13.5"), "sw1-h2/http", CRITICAL),
        Act(at("04:57:16.909"), "sw1-h2/http", "ack", on_cause=True, with_followers=True),
        SaveRule(at("04:59:47.5"), Rule("rule1", to=("rota:ops",), states=(CRITICAL,))),
        Report(at("05:10:09.6"), "sw1-h2/http", WARNING),
        Report(at("05:16:12.4"), "sw1-h2/http", CRITICAL),
        rules=(),
        hosts=(Host("sw1-h2", parent="sw1"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 14400)),
        paged=["05:16 carol-phone sw1-h2/http", "05:16 carol@example.org sw1-h2/http"],
    )


def test_a_new_rule_respects_the_earlier_cancellation_of_a_followers_cause():
    assert_guarantee_holds(
        Report(at("11:37:52.2"), "sw1", CRITICAL),
        Report(at("11:38:05.3"), "sw1-h1", CRITICAL),
        Act(at("11:39:07.633"), "sw1", "cancel", on_cause=True),
        Act(at("11:46:49.534"), "sw1", "ack", on_cause=True, with_followers=True, duration=600),
        SaveRule(at("11:55:54.1"), Rule("rule1", to=("alarm:team", "ops-chat"))),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=["11:37 alice-phone sw1"],
    )


def test_an_acknowledgement_from_a_page_leaves_an_alert_that_only_a_later_rule_pages_for():
    assert_guarantee_holds(
        Report(
            at("17:53:49.7"),
            "sw1-h1/app2",
            CRITICAL,
            key="alert3",
            format="alertmanager",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1", "cluster": "staging"},
            started=at("17:53:49.7"),
        ),
        Report(
            at("17:53:49.9"),
            "sw1-h1/app2",
            WARNING,
            key="alert4",
            format="alertmanager",
            labels={"monitor": "staging", "severity": "warning", "priority": "P4", "cluster": "staging"},
            started=at("17:53:49.9"),
        ),
        Act(at("17:59:11.798"), "sw1-h1/app2", "ack", from_page="web-chat"),
        SaveRule(
            at("18:08:49.3"),
            Rule(
                "rule2",
                to=("rota:ops",),
                after=120,
                escalate=(Step(900, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
        ),
        rules=(Rule("rule1", to=("alarm:team",), label="severity:critical"),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=[
            "17:53 web-chat sw1-h1/app2",
            "18:10 alice-phone sw1-h1/app2",
            "18:25 bob@example.org sw1-h1/app2",
            "18:35 boss-phone sw1-h1/app2",
        ],
    )


def test_the_link_for_an_ended_alert_does_not_snooze_another():
    assert_guarantee_holds(
        Report(
            at("14:51:41.3"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        PageByHand(at("15:00:40.45"), "sw1-h1/app0"),
        Report(at("15:04:21.2"), "sw1-h1/app0", WARNING),
        Report(
            at("15:07:48.1"),
            "sw1-h1/app0",
            OK,
            key="alert1",
            format="opsgenie",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Act(at("15:13:42.298"), "sw1-h1/app0", "snooze", duration=600, from_page="pager"),
        SaveRule(at("15:14:18.3"), Rule("rule2", to=("alarm:team",))),
        rules=(Rule("rule1", to=("pager",), label="severity:critical"),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=[
            "14:51 pager sw1-h1/app0",
            "15:00 dave-phone sw1-h1/app0",
            "15:14 web-chat sw1-h1/app0",
        ],
    )


def test_new_rule_does_not_page_those_again_who_were_paged_before_the_state_improved():
    assert_guarantee_holds(
        Report(at("03:35:47.4"), "sw2-h0/sql", CRITICAL),
        Report(at("03:47:05.1"), "sw2-h0/sql", WARNING),
        SaveRule(
            at("03:48:04.8"),
            Rule(
                "rule1", to=("rota:ops", "ops-chat"), escalate=(Step(900, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        rules=(
            Rule(
                "rule0", to=("rota:ops", "ops-chat"), escalate=(Step(900, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        paged=[
            "03:35 ops-chat sw2-h0/sql",
            "03:35 alice-phone sw2-h0/sql",
            "03:50 dave-phone sw2-h0/sql",
            "04:00 boss-phone sw2-h0/sql",
        ],
    )


def test_link_from_before_an_edit_does_not_mute_a_later_alert_of_the_new_recipients():
    assert_guarantee_holds(
        Override(at("13:56:15"), at("14:37:25"), "dba", "carol"),
        Report(at("14:01:51.6"), "sw1-h1/app0", CRITICAL, key="alert1"),
        SaveRule(at("14:03:08.7"), Rule("rule0", to=("ops-chat",), after=120)),
        Report(at("14:06:26.5"), "sw1-h1/app0", CRITICAL),
        Act(at("14:07:47.598"), "sw1-h1/app0", "ack", from_page="carol-phone"),
        rules=(Rule("rule0", to=("rota:dba",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        fallback=("contact:boss",),
        paged=[
            "14:01 carol-phone sw1-h1/app0",
            "14:01 carol@example.org sw1-h1/app0",
            "14:03 ops-chat sw1-h1/app0",
            "14:08 ops-chat sw1-h1/app0",
        ],
    )


def test_link_of_a_deleted_rule_does_not_mute_a_cause_that_it_never_paged_for():
    assert_guarantee_holds(
        Outage(at("10:52:01"), at("11:21:55"), "alice-phone", False),
        Report(at("10:52:27.6"), "sw2", CRITICAL),
        Report(
            at("10:52:57.5"),
            "sw2-h1/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("10:52:57.5"),
        ),
        DeleteRule(at("10:53:09.4"), "rule0"),
        SaveRule(at("10:53:09.4"), Rule("rule2", to=("contact:alice",), after=30)),
        Absence(at("10:56:30"), at("12:14:43"), "bob", replacement="alice"),
        Act(at("11:01:34.798"), "sw2-h1/app0", "ack", from_page="ops-chat"),
        rules=(Rule("rule0", to=("ops-chat",), label="severity:critical"), Rule("rule1", to=("alarm:team",))),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800),
            Rota("dba", ("dave",), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        fallback=("noc",),
        paged=["10:52 bob@example.org sw2", "10:53 ops-chat sw2", "10:53 alice-phone sw2", "10:56 noc sw2"],
    )


def test_link_in_the_page_about_a_cause_covers_a_follower_that_has_left_it():
    assert_guarantee_holds(
        Report(at("05:38:19.3"), "sw2-h0/disk", CRITICAL),
        Report(at("05:38:26.3"), "sw2-h0", CRITICAL),
        Window(at("05:43:06"), at("06:01:35"), matchers={"instance": "sw2-h0", "alertname": "sw2-h0"}),
        Act(at("05:46:47.398"), "sw2-h0", "ack", from_page="web-chat"),
        rules=(Rule("rule0", to=("alarm:team",), after=120, escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=["05:40 web-chat sw2-h0"],
    )


def test_resolution_comes_from_the_rule_that_named_a_person_directly():
    assert_guarantee_holds(
        Report(
            at("17:40:28.1"),
            "sw1-h2/pod",
            CRITICAL,
            key="alert104",
            format="alertmanager",
            team="net",
            labels={"severity": "critical"},
            started=at("17:40:28.1"),
        ),
        SaveRule(at("17:53:45.7"), Rule("rule2", to=("rota:ops",))),
        Report(
            at("18:05:14.8"),
            "sw1-h2/pod",
            OK,
            key="alert104",
            format="alertmanager",
            team="net",
            labels={"severity": "critical"},
            started=at("17:40:28.1"),
        ),
        rules=(
            Rule("rule0", to=("alarm:team",)),
            Rule("rule2", to=("contact:alice",), escalate=(Step(600, ("contact:alice", "contact:bob")),)),
        ),
        hosts=(Host("sw1-h2", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["17:40 alice-phone sw1-h2/pod", "17:50 bob@example.org sw1-h2/pod"],
    )


def test_link_from_before_an_edit_does_not_mute_a_cause_that_the_rule_matches_since():
    assert_guarantee_holds(
        Report(at("10:51:42.2"), "sw1", CRITICAL),
        Report(
            at("10:56:02.5"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("10:56:02.5"),
        ),
        SaveRule(at("10:58:49.6"), Rule("rule0", to=("rota:dba",), after=30)),
        Report(at("11:40:48.8"), "sw1-h0/disk", CRITICAL),
        Act(at("11:41:18.898"), "sw1-h0/disk", "ack", from_page="alice-sms"),
        rules=(
            Rule("rule0", to=("contact:alice",), label="severity:critical"),
            Rule("rule1", to=("alarm:team",), label="monitor:prod"),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"), Host("sw1-h2", parent="sw1", team="net")),
        rotas=(Rota("ops", ("alice", "bob"), 7200), Rota("dba", ("dave",), 14400)),
        ladders={
            "alice": (
                Channel("alice-sms", hours=(at("08:00:00"), at("18:00:00"))),
                Channel("alice-call", after=180, states=(CRITICAL,)),
            )
        },
        paged=[
            "10:56 alice-sms sw1",
            "10:56 bob@example.org sw1-h2/app0",
            "10:56 web-chat sw1-h2/app0",
            "10:58 dave-phone sw1",
            "11:41 dave-phone sw1",
        ],
    )


def test_link_of_a_follower_does_not_mute_a_cause_that_a_later_rule_pages_for():
    assert_guarantee_holds(
        Report(at("10:51:42.2"), "sw1", CRITICAL),
        Report(
            at("10:56:02.5"),
            "sw1-h2/app0",
            CRITICAL,
            key="alert2",
            format="alertmanager",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("10:56:02.5"),
        ),
        Act(at("10:59:15.298"), "sw1", "ack", from_page="bob@example.org"),
        SaveRule(at("11:01:08.6"), Rule("rule0", to=("rota:dba",), after=30)),
        rules=(Rule("rule1", to=("alarm:team",), label="monitor:prod"),),
        hosts=(Host("sw1-h2", parent="sw1", team="net"),),
        paged=["10:56 alice-phone sw1-h2/app0", "10:56 web-chat sw1-h2/app0", "11:01 dave-phone sw1"],
    )
