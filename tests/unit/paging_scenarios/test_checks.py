"""Rare coincidences for a single check."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Absence,
    Act,
    AskWhy,
    DisableUser,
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


def test_a_rule_that_names_nobody_reminds_the_fallback_that_it_paged():
    assert_guarantee_holds(
        Report(at("05:19:55"), "sw2-h0/disk", CRITICAL),
        Act(at("05:25:53"), "sw2-h0/disk", "ack", on_cause=True),
        Report(at("05:30:33"), "sw2-h0/disk", OK),
        Report(at("05:32:28"), "sw2-h0/disk", CRITICAL),
        Report(at("05:35:57"), "sw2-h0/disk", OK),
        Report(at("05:38:24"), "sw2-h0/disk", CRITICAL),
        Report(at("05:47:17"), "sw2-h0/disk", OK),
        Report(at("05:48:13"), "sw2-h0/disk", CRITICAL),
        rules=(Rule("rule0", to=("ops-chat",), after=300), Rule("rule1", to=("alarm:team",), repeat=1800)),
        hosts=(Host("sw2-h0", parent="sw2"),),
        fallback=("noc",),
        flapping=(3, 600),
        resolve_delay=900,
        paged=[
            "05:20 noc sw2-h0/disk",
            "05:24 ops-chat sw2-h0/disk",
            "05:32 ops-chat sw2-h0/disk",
            "05:32 noc sw2-h0/disk",
        ],
    )


def test_reminders_count_from_the_page_that_another_rule_sent():
    assert_guarantee_holds(
        Report(at("07:49:04"), "sw2", UNKNOWN),
        rules=(
            Rule("rule0", to=("contact:alice",), after=300, escalate=(Step(300, ("contact:alice", "contact:bob")),)),
            Rule("rule1", to=("rota:ops",), repeat=1800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        resolve_delay=60,
        paged=["07:54 alice-phone sw2", "07:59 bob@example.org sw2", "08:00 alice-phone sw2"],
    )


def test_a_disabled_user_gets_no_updates():
    assert_guarantee_holds(
        Report(at("07:43:36"), "sw1-h3/http", CRITICAL),
        DisableUser(at("08:15:46"), "boss"),
        Report(at("08:59:49"), "sw1-h3/http", OK),
        rules=(Rule("rule1", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)), Step(600, ("contact:boss",)))),),
        hosts=(Host("sw1-h3", parent="sw1", team="net"),),
        resolve_delay=60,
        paged=["07:43 alice-phone sw1-h3/http", "07:53 boss-phone sw1-h3/http", "08:53 alice-phone sw1-h3/http"],
    )


def test_a_rule_does_not_rely_on_a_page_from_before_its_problem():
    assert_guarantee_holds(
        Report(at("07:41:57"), "sw2", CRITICAL),
        Report(at("07:42:00"), "sw2", OK),
        Report(at("07:43:08"), "sw2", CRITICAL),
        Report(at("07:44:53"), "sw2", OK),
        Report(at("07:46:20"), "sw2", CRITICAL),
        SaveRule(at("07:51:33"), Rule("rule1", to=("alarm:team",), after=300)),
        rules=(Rule("rule0", to=("ops-chat",), escalate=(Step(300, ("rota:ops",)),)),),
        flapping=(3, 600),
        resolve_delay=60,
        paged=["07:43 ops-chat sw2", "07:48 alice-phone sw2"],
    )


def test_a_shared_report_of_a_past_problem_does_not_subscribe_beyond_the_shift():
    assert_guarantee_holds(
        Restart(at("15:49:34"), at("15:56:21")),
        Report(at("15:50:06"), "sw2-h1/http", CRITICAL),
        Report(at("15:53:41"), "sw2-h1/http", OK),
        rules=(Rule("rule1", to=("rota:ops",)), Rule("rule2", to=("rota:ops",))),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 28800), Rota("dba", ("dave", "erin"), 7200)),
        resolve_delay=900,
        paged=["15:58 bob@example.org sw2-h1/http"],
    )


def test_the_fallback_follows_when_a_crash_loop_stays_down_and_its_page_fails():
    assert_guarantee_holds(
        Report(at("04:12:55"), "sw2-h0/http", CRITICAL),
        Report(at("04:21:01"), "sw2-h0/http", OK),
        Report(at("04:22:34"), "sw2-h0/http", CRITICAL),
        Outage(at("04:28:03"), at("07:45:44"), "ops-chat", True),
        Report(at("04:36:05"), "sw2-h0/http", OK),
        Report(at("04:38:14"), "sw2-h0/http", CRITICAL),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        resolve_delay=60,
        paged=["04:13 ops-chat sw2-h0/http", "04:22 ops-chat sw2-h0/http"],
    )


def test_a_shift_that_begins_during_the_wait_for_a_repair_does_not_delay_the_next_step():
    assert_guarantee_holds(
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Repair(at("07:58:15"), "sw1-h1/sql", at("08:01:15"), "succeeded", at("08:00:45")),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        resolve_delay=300,
        paged=["08:01 alice-phone sw1-h1/sql", "08:08 boss-phone sw1-h1/sql"],
    )


def test_the_wait_for_a_repair_ends_before_the_hours_of_the_rule_do():
    assert_guarantee_holds(
        Report(at("17:55:59"), "sw1", CRITICAL),
        Repair(at("17:55:59"), "sw1", at("18:01:59"), "failed", at("18:05:59")),
        rules=(Rule("rule1", to=("rota:ops",), hours=(at("08:00:00"), at("18:00:00"))),),
        resolve_delay=60,
        paged=["18:02 alice-phone sw1"],
    )


def test_a_failure_after_a_cancelled_alarm_is_reported_although_the_sender_was_down():
    assert_guarantee_holds(
        Report(at("11:59:46"), "sw1-h3/sql", CRITICAL),
        Window(at("11:59:49"), at("12:30:24"), "sw1-h3"),
        Act(at("11:59:52"), "sw1-h3/sql", "cancel"),
        Restart(at("12:54:49"), at("13:02:23")),
        Report(at("13:00:24"), "sw1-h3/sql", OK),
        rules=(Rule("rule0", to=("contact:alice",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="web"),),
        paged=["13:05 alice-phone sw1-h3/sql"],
    )


def test_a_recurring_check_is_paged_again_after_a_person_resolved_it():
    assert_guarantee_holds(
        Report(at("12:49:50.1"), "sw2-h1/app0", CRITICAL, event_id="script1"),
        Report(at("12:53:37.7"), "sw2-h1/app0", OK, event_id="script1"),
        Report(at("12:56:08.8"), "sw2-h1/app0", CRITICAL, event_id="script1"),
        Act(at("13:31:04.937"), "sw2-h1/app0", "resolve"),
        Report(at("13:31:13.8"), "sw2-h1/app0", CRITICAL, event_id="script1"),
        rules=(Rule("rule0", to=("rota:ops",), states=(CRITICAL,), repeat=3600, ack_timeout=1200),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        per_minute=2,
        paged=[
            "12:49 bob@example.org sw2-h1/app0",
            "12:56 bob@example.org sw2-h1/app0",
            "13:31 bob@example.org sw2-h1/app0",
        ],
    )


def test_a_problem_that_a_repair_ended_only_briefly_is_paged_after_the_hours_in_which_it_fell_due():
    assert_guarantee_holds(
        Report(at("17:52:51.5"), "sw1-h0/sql", CRITICAL),
        Repair(at("17:52:51.5"), "sw1-h0/sql", at("17:58:51.5"), "refused", at("18:02:51.5")),
        Report(at("17:58:02.3"), "sw1-h0/sql", OK),
        Report(at("18:00:43.2"), "sw1-h0/sql", CRITICAL),
        Restart(at("18:00:52"), at("18:05:15")),
        SaveRule(at("18:00:57.2"), Rule("rule1", to=("ops-chat",), after=30, escalate=(Step(600, ("rota:ops",)),))),
        Report(at("18:15:03.7"), "sw1-h0/sql", OK),
        Report(at("18:18:39"), "sw1-h0/sql", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                states=(CRITICAL, UNKNOWN),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("08:00:00"), at("18:00:00")),
            ),
            Rule(
                "rule1",
                to=("rota:ops",),
                states=(CRITICAL,),
                after=30,
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 43200)),
        paged=["18:00 alice-phone sw1-h0/sql", "18:05 ops-chat sw1-h0/sql", "18:10 boss-phone sw1-h0/sql"],
    )


def test_a_page_that_a_repair_held_within_the_hours_is_sent_after_a_restart_outside_them():
    assert_guarantee_holds(
        Report(at("17:52:51.5"), "sw1-h0/sql", CRITICAL),
        Repair(at("17:52:51.5"), "sw1-h0/sql", at("17:58:51.5"), "refused", at("18:02:51.5")),
        Report(at("17:58:02.3"), "sw1-h0/sql", OK),
        Restart(at("18:00:17"), at("18:11:07")),
        Report(at("18:00:43.2"), "sw1-h0/sql", CRITICAL),
        SaveRule(at("18:00:57.2"), Rule("rule1", to=("ops-chat",), after=30, escalate=(Step(600, ("rota:ops",)),))),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                states=(CRITICAL, UNKNOWN),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("08:00:00"), at("18:00:00")),
            ),
            Rule(
                "rule1",
                to=("rota:ops",),
                states=(CRITICAL,),
                after=30,
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 43200)),
        paged=["18:11 alice-phone sw1-h0/sql", "18:11 ops-chat sw1-h0/sql", "18:21 boss-phone sw1-h0/sql"],
    )


def test_a_repair_that_spans_the_start_of_the_hours_and_of_a_shift_does_not_delay_the_next_step():
    assert_guarantee_holds(
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Repair(at("07:58:15"), "sw1-h1/sql", at("08:01:15"), "succeeded", at("08:00:45")),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("07:59:00"), at("23:00:00")),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["08:01 alice-phone sw1-h1/sql", "08:09 boss-phone sw1-h1/sql"],
    )


def test_a_page_by_hand_that_ends_the_wait_for_a_repair_does_not_delay_the_next_step():
    assert_guarantee_holds(
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Repair(at("07:58:15"), "sw1-h1/sql", at("08:01:15"), "succeeded", at("08:00:45")),
        PageByHand(at("08:00:08.95"), "sw1-h1/sql", to="rota:ops/2"),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["08:00 alice-phone sw1-h1/sql", "08:00 bob@example.org sw1-h1/sql", "08:08 boss-phone sw1-h1/sql"],
    )


def test_a_failure_after_a_cancelled_alarm_of_a_window_has_closed_is_reported_after_a_restart():
    assert_guarantee_holds(
        Window(at("11:58:27"), at("12:29:02"), "sw1-h3"),
        Report(at("11:59:46"), "sw1-h3/sql", CRITICAL),
        Act(at("11:59:52"), "sw1-h3/sql", "cancel"),
        Restart(at("12:54:49"), at("13:02:23")),
        Report(at("13:00:24"), "sw1-h3/sql", OK),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops", "ops-chat"),
                after=300,
                escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",))),
                repeat=1800,
                hours=(at("08:00:00"), at("18:00:00")),
            ),
        ),
        hosts=(Host("sw1-h3", parent="sw1", team="web"),),
    )


def test_after_a_gap_a_repair_and_a_restart_the_next_step_counts_from_the_first_page():
    assert_guarantee_holds(
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Repair(at("07:58:15"), "sw1-h1/sql", at("08:01:15"), "succeeded", at("08:00:45")),
        Restart(at("08:01:14"), at("08:19:56")),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["08:19 alice-phone sw1-h1/sql", "08:29 boss-phone sw1-h1/sql"],
    )


def test_a_failed_chat_does_not_rely_on_a_page_from_an_earlier_critical_spell():
    assert_guarantee_holds(
        Report(at("13:56:10"), "sw1-h1/disk", CRITICAL),
        Report(at("14:26:56.1"), "sw1-h1/disk", WARNING),
        Outage(at("14:28:15"), at("16:45:58"), "pager", rejects=False),
        Outage(at("14:28:15"), at("16:45:58"), "ops-chat", rejects=True),
        SaveRule(at("14:28:15.2"), Rule("rule3", to=("ops-chat",), states=(CRITICAL, UNKNOWN))),
        Report(at("14:46:48.8"), "sw1-h1/disk", CRITICAL),
        rules=(Rule("rule1", to=("pager",), after=30, hours=(at("08:00:00"), at("18:00:00")), broken_template=True),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        paged=["13:56 pager sw1-h1/disk"],
    )


def test_after_the_hours_of_a_rule_the_first_on_call_can_have_become_the_second():
    assert_guarantee_holds(
        Report(at("17:57:17.1"), "sw1-h1/sql", CRITICAL),
        rules=(
            Rule(
                "varied126",
                to=("rota:ops",),
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
                hours=(at("01:00:00"), at("17:59:00")),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["17:57 alice-phone sw1-h1/sql", "18:12 boss-phone sw1-h1/sql"],
    )


def test_person_in_two_steps_is_paged_when_the_state_gets_worse_and_the_next_step_waits():
    assert_guarantee_holds(
        Absence(at("04:48:45"), at("07:04:18"), "bob", replacement="dave"),
        Override(at("04:59:59"), at("05:29:55"), "ops", "bob"),
        Report(at("04:59:59.3"), "sw1-h3/disk", CRITICAL),
        Repair(at("04:59:59.3"), "sw1-h3/disk", at("05:05:59.3"), "succeeded", at("05:02:29.3")),
        Report(at("05:20:14.5"), "sw1-h3/disk", UNKNOWN),
        Report(at("05:21:45.3"), "sw1-h3/disk", CRITICAL),
        rules=(
            Rule(
                "rule2", to=("rota:ops", "ops-chat"), escalate=(Step(900, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h3", parent="sw1"),),
        paged=[
            "05:06 ops-chat sw1-h3/disk",
            "05:06 dave-phone sw1-h3/disk",
            "05:29 alice-phone sw1-h3/disk",
            "05:31 boss-phone sw1-h3/disk",
        ],
    )


def test_why_announces_no_message_about_an_alarm_that_was_resolved_hours_ago():
    assert_guarantee_holds(
        Absence(at("11:30:31"), at("12:15:02"), "alice"),
        Report(at("11:53:50.4"), "sw2-h0", UNKNOWN),
        Report(at("12:44:21.3"), "sw2-h0", OK),
        AskWhy(at("14:21:13"), "sw2-h0"),
        rules=(Rule("rule2", to=("rota:ops",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 7200), Rota("dba", ("dave", "erin"), 28800)),
        paged=[
            "11:53 carol-phone sw2-h0",
            "11:53 carol@example.org sw2-h0",
            "12:00 bob@example.org sw2-h0",
            "12:15 alice-phone sw2-h0",
        ],
    )
