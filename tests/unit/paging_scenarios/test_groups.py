"""Rare coincidences for causes and their followers."""

from dataclasses import replace

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Act,
    Channel,
    DisableUser,
    GroupingLag,
    Host,
    Outage,
    Override,
    Repair,
    Report,
    Restart,
    Rota,
    Rule,
    SaveRule,
    Step,
    Window,
    WorkerRestart,
)
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at, list_pages


def test_a_cause_is_paged_on_time_while_its_followers_wait():
    assert_guarantee_holds(
        Report(at("07:48:53.7"), "sw1-h0", CRITICAL),
        Report(at("07:49:27.7"), "sw1", CRITICAL),
        Report(at("07:49:47.9"), "sw1", OK),
        Report(at("07:50:37.3"), "sw1", CRITICAL),
        Report(at("07:50:53.2"), "sw1", OK),
        Report(at("07:51:03.4"), "sw1", CRITICAL),
        Report(at("07:51:19.8"), "sw1", OK),
        Report(at("07:52:20.1"), "sw1", CRITICAL),
        rules=(Rule("rule0", to=("pager",), after=300),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        resolve_delay=60,
        paged=["07:56 pager sw1"],
    )


def test_a_follower_keeps_its_step_under_a_cause_that_has_paged_before():
    assert_guarantee_holds(
        Report(at("03:44:26"), "sw1-h1", CRITICAL),
        Report(at("03:44:26"), "sw2-h0", CRITICAL),
        Report(at("03:44:26"), "sw1-h3", CRITICAL),
        Report(at("03:44:51"), "sw1", CRITICAL),
        Report(at("03:45:16"), "core", CRITICAL),
        Report(at("03:52:45"), "sw1", OK),
        Restart(at("03:52:48"), at("04:01:59")),
        Report(at("03:56:24"), "sw1", CRITICAL),
        Report(at("03:56:26"), "sw1", OK),
        Report(at("03:57:38"), "sw1", CRITICAL),
        Report(at("03:57:40"), "sw1", OK),
        rules=(Rule("rule2", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)),)),),
        hosts=(
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("sw1-h3", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="net"),
        ),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200),
            Rota("dba", ("dave",), 7200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        flapping=(3, 600),
        resolve_delay=300,
        paged=[
            "03:44 bob@example.org sw2-h0",
            "03:45 bob@example.org core",
            "04:02 carol-phone sw1-h1",
            "04:02 carol@example.org sw1-h1",
            "04:02 alice-phone sw1-h1",
            "04:02 carol-phone core",
            "04:02 carol@example.org core",
            "04:02 alice-phone core",
            "04:02 carol-phone sw2-h0",
            "04:02 carol@example.org sw2-h0",
            "04:02 alice-phone sw2-h0",
        ],
    )


def test_a_cause_that_fails_again_during_the_escalation_of_its_followers_is_paged():
    assert_guarantee_holds(
        Report(at("07:42:37"), "sw1-h0", CRITICAL),
        Report(at("07:42:45"), "sw1-h0/disk", CRITICAL),
        Report(at("07:56:29"), "sw1-h0", OK),
        Report(at("08:02:31"), "sw1-h0", CRITICAL),
        rules=(
            Rule("rule0", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),
            Rule("rule2", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN)),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        fallback=("contact:boss", "ops-chat"),
        resolve_delay=900,
        paged=[
            "07:42 ops-chat sw1-h0",
            "07:42 web-chat sw1-h0",
            "07:42 alice-phone sw1-h0",
            "07:52 boss-phone sw1-h0",
            "08:02 ops-chat sw1-h0",
            "08:02 web-chat sw1-h0",
            "08:02 boss-phone sw1-h0/disk",
            "08:02 alice-phone sw1-h0",
            "08:12 boss-phone sw1-h0",
        ],
    )


def test_muting_a_follower_does_not_restart_the_steps_of_its_cause():
    assert_guarantee_holds(
        Report(at("08:43:39"), "sw1", CRITICAL),
        Report(at("08:43:52"), "sw1-h1/sql", CRITICAL),
        Report(at("08:43:59"), "sw1", OK),
        Report(at("08:46:42"), "sw1", CRITICAL),
        Report(at("08:48:19"), "sw1", OK),
        Act(at("08:48:23"), "sw1-h1/sql", "snooze", duration=120),
        Report(at("08:51:46"), "sw1", CRITICAL),
        rules=(
            Rule(
                "rule1", to=("rota:ops",), after=30, escalate=(Step(600, ("rota:ops/2",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 14400, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        resolve_delay=900,
        paged=["08:46 carol-phone sw1", "08:46 carol@example.org sw1", "08:56 alice-phone sw1", "09:06 boss-phone sw1"],
    )


def test_a_stale_link_to_a_cause_does_not_cover_a_short_failure():
    assert_guarantee_holds(
        Report(at("12:33:56"), "sw1-h2/sql", CRITICAL),
        Report(at("12:33:56"), "sw1-h2", CRITICAL),
        Act(at("12:34:01"), "sw1-h2", "ack"),
        Report(at("12:38:27"), "sw1-h2/sql", OK),
        Report(at("12:39:53"), "sw1-h2/sql", CRITICAL),
        Report(at("12:39:54"), "sw1-h2/sql", OK),
        rules=(Rule("rule1", to=("rota:ops",)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        resolve_delay=300,
        paged=["12:44 alice-phone sw1-h2/sql"],
    )


def test_a_stale_link_to_a_cause_does_not_mute_a_short_failure():
    assert_guarantee_holds(
        Report(at("09:59:03"), "sw2-h1/disk", CRITICAL),
        Window(at("09:59:05"), at("10:15:56"), "sw2"),
        Report(at("09:59:05"), "sw2", CRITICAL),
        Report(at("10:00:56"), "sw2-h1/disk", OK),
        Report(at("10:01:34"), "sw2", OK),
        Report(at("10:01:50"), "sw2-h1/disk", CRITICAL),
        Report(at("10:01:51"), "sw2-h1/disk", OK),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        resolve_delay=300,
        paged=["10:06 alice-phone sw2-h1/disk"],
    )


def test_a_page_about_the_cause_does_not_cover_a_follower_that_was_ok():
    assert_guarantee_holds(
        Report(at("14:31:16"), "sw2-h1/http", CRITICAL),
        Report(at("14:31:18"), "sw2-h1", CRITICAL),
        Report(at("14:31:21"), "sw2-h1/http", OK),
        Report(at("14:32:45"), "sw2-h1/http", CRITICAL),
        Report(at("14:32:46"), "sw2-h1/http", OK),
        Report(at("14:32:46"), "sw2-h1", OK),
        rules=(Rule("rule1", to=("alarm:team",)),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
        resolve_delay=60,
        paged=["14:31 alice-phone sw2-h1", "14:37 alice-phone sw2-h1/http"],
    )


def test_a_follower_that_a_delivered_page_counted_gets_no_second_one():
    assert_guarantee_holds(
        Report(at("11:39:31"), "sw2-h0", CRITICAL),
        Report(at("11:39:34"), "sw2-h1/sql", CRITICAL),
        Report(at("11:39:35"), "sw2", CRITICAL),
        Act(at("11:39:35"), "sw2", "ack", on_cause=True, with_followers=True, until_ok=True),
        Report(at("11:39:43"), "sw2-h0/http", CRITICAL),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), after=300),),
        hosts=(Host("sw2-h0", parent="sw2"), Host("sw2-h1", parent="sw2", team="dba")),
        resolve_delay=60,
        paged=["11:44 ops-chat sw2-h0/http"],
    )


def test_a_follower_that_a_pending_page_counted_gets_no_second_one():
    assert_guarantee_holds(
        Report(at("05:49:37"), "sw1", UNKNOWN),
        Report(at("05:49:39"), "sw1-h3/sql", CRITICAL),
        Act(at("05:49:41"), "sw1", "snooze", on_cause=True, with_followers=True, duration=600),
        Report(at("05:49:46"), "sw1-h0", CRITICAL),
        Outage(at("05:54:22"), at("05:55:09"), "web-chat", False),
        rules=(Rule("rule0", to=("alarm:team",), after=300),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"), Host("sw1-h3", parent="sw1", team="web")),
        resolve_delay=60,
        paged=["05:59 alice-phone sw1"],
    )


def test_a_chat_gets_one_fallback_page_for_all_teams():
    assert_guarantee_holds(
        Report(at("15:31:34.2"), "sw2-h0", CRITICAL),
        Report(at("15:31:34.3"), "sw2-h1", CRITICAL),
        Report(at("15:31:34.5"), "sw1-h1", CRITICAL),
        Report(at("15:31:38.5"), "sw2", CRITICAL),
        Report(at("15:31:38.6"), "sw1", CRITICAL),
        Report(at("15:31:42.1"), "core", CRITICAL),
        Outage(at("15:32:04"), at("17:02:37"), "alice-phone", False),
        Outage(at("15:32:04"), at("17:02:37"), "erin@example.org", True),
        Outage(at("15:32:04"), at("17:02:37"), "boss-phone", True),
        rules=(
            Rule("rule0", to=("alarm:team",)),
            Rule("rule1", to=("alarm:team", "ops-chat"), after=300, escalate=(Step(600, ("contact:boss",)),)),
        ),
        hosts=(
            Host("sw1-h1", parent="sw1"),
            Host("sw2-h0", parent="sw2", team="dba"),
            Host("sw2-h1", parent="sw2", team="net"),
        ),
        rotas=(Rota("ops", ("alice",), 14400), Rota("dba", ("dave", "erin"), 28800)),
        fallback=("contact:boss", "ops-chat"),
        resolve_delay=60,
        paged=["15:31 alice-phone core", "16:00 dave-phone sw2-h0"],
    )


def test_a_rule_that_names_nobody_reminds_the_fallback_that_another_rule_paged():
    assert_guarantee_holds(
        SaveRule(at("04:11:34"), Rule("rule0", to=("pager",), states=(CRITICAL, UNKNOWN))),
        Report(at("07:56:29"), "sw1-h1/http", CRITICAL),
        Report(at("07:56:39"), "sw2-h0/http", CRITICAL),
        Report(at("07:56:44"), "sw1-h2/http", CRITICAL),
        Report(at("07:56:46"), "sw1-h0/http", CRITICAL),
        Report(at("07:56:49"), "sw2-h0/sql", CRITICAL),
        rules=(Rule("rule1", to=("alarm:team",), repeat=1800),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="dba"),
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw1-h2", parent="sw1", team="net"),
            Host("sw2-h0", parent="sw2"),
        ),
        fallback=("contact:boss", "ops-chat"),
        resolve_delay=300,
        per_minute=1,
        paged=[
            "07:56 pager sw1-h1/http",
            "07:56 alice-phone sw1-h1/http",
            "07:56 pager sw2-h0/http",
            "07:56 pager sw1-h2/http",
            "07:56 alice-phone sw1-h2/http",
            "07:56 pager sw1-h0/http",
            "07:56 dave-phone sw1-h0/http",
            "07:56 pager sw2-h0/sql",
            "08:26 alice-phone sw1-h1/http",
        ],
    )


def test_a_finished_escalation_does_not_start_again_outside_the_hours_of_its_rule():
    assert_guarantee_holds(
        Report(at("17:54:14.3"), "sw1-h1", UNKNOWN),
        Report(at("17:54:17.2"), "sw1-h1/sql", CRITICAL),
        rules=(
            Rule("rule0", to=("alarm:team", "ops-chat"), after=300, escalate=(Step(600, ("contact:boss",)),)),
            Rule(
                "rule1", to=("ops-chat",), escalate=(Step(300, ("rota:ops",)),), hours=(at("08:00:00"), at("18:00:00"))
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1"),),
        resolve_delay=900,
        paged=["17:54 ops-chat sw1-h1", "17:59 boss-phone sw1-h1", "17:59 alice-phone sw1-h1"],
    )


def test_a_follower_does_not_inherit_the_step_of_alarms_without_a_team():
    assert_guarantee_holds(
        Report(at("06:11:52"), "sw1", CRITICAL),
        Report(at("06:12:07"), "sw1-h0", CRITICAL),
        Report(at("06:12:28"), "sw1-h3", CRITICAL),
        Report(at("06:17:11"), "sw1", OK),
        rules=(Rule("rule1", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"), Host("sw1-h3", parent="sw1")),
        resolve_delay=60,
        paged=["06:11 alice-phone sw1", "06:22 boss-phone sw1-h0", "06:23 web-chat sw1-h0"],
    )


def test_a_former_cause_does_not_cover_a_problem_that_began_after_leaving_it():
    assert_guarantee_holds(
        Report(at("03:43:10"), "sw1", CRITICAL),
        Report(at("03:43:33"), "sw1-h21", WARNING),
        Restart(at("03:44:04"), at("03:55:11")),
        Act(at("03:46:34"), "sw1", "cancel", on_cause=True),
        Report(at("03:48:07"), "sw1-h21", CRITICAL),
        Report(at("03:48:46"), "sw1", OK),
        Report(at("03:48:59"), "sw1-h21", OK),
        rules=(Rule("rule0", to=("rota:dba",), states=(CRITICAL, UNKNOWN)), Rule("rule2", to=("rota:ops",))),
        hosts=(Host("sw1-h21", parent="sw1", team="dba"),),
        resolve_delay=300,
        paged=["03:43 dave-phone sw1", "03:43 alice-phone sw1"],
    )


def test_a_page_covers_a_new_follower_although_the_first_one_is_muted():
    assert_guarantee_holds(
        Report(at("12:12:15.6"), "sw2", CRITICAL),
        Report(at("12:12:17.6"), "sw2-h0", CRITICAL),
        Window(at("12:19:46"), at("12:48:41"), "sw2-h0", host_only=True),
        Report(at("12:22:10.7"), "sw2-h0/disk", CRITICAL),
        rules=(Rule("rule0", to=("rota:dba",), team="dba", after=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        resolve_delay=60,
        paged=["12:17 dave-phone sw2-h0/disk", "12:48 dave-phone sw2-h0"],
    )


def test_a_follower_that_got_worse_while_the_sender_was_down_is_reported():
    assert_guarantee_holds(
        Report(at("11:37:12"), "sw2-h0", WARNING),
        Report(at("11:37:48"), "sw2", CRITICAL),
        Act(at("11:37:54"), "sw2", "snooze", on_cause=True, duration=600),
        Restart(at("11:38:07"), at("11:44:23")),
        Report(at("11:38:44"), "sw2-h0", CRITICAL),
        Report(at("11:39:12"), "sw2", OK),
        Report(at("11:39:40"), "sw2-h0", OK),
        rules=(Rule("rule0", to=("rota:ops",), after=120),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        resolve_delay=300,
        paged=["11:44 alice-phone sw2-h0"],
    )


def test_a_late_follower_keeps_its_step_when_the_snooze_of_its_recovered_cause_ends():
    assert_guarantee_holds(
        Report(at("07:42:03"), "sw1", CRITICAL),
        Act(at("07:42:07"), "sw1", "snooze", on_cause=True, with_followers=True, duration=600),
        Report(at("07:44:58"), "sw1-h2", UNKNOWN),
        Report(at("07:45:12"), "sw1-h2/http", CRITICAL),
        Report(at("07:49:33"), "sw1", OK),
        Report(at("07:49:51"), "sw1-h2", OK),
        rules=(Rule("rule1", to=("ops-chat",), after=120, escalate=(Step(900, ("rota:ops",)),)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        resolve_delay=900,
        paged=["07:46 ops-chat sw1-h2", "07:55 ops-chat sw1-h2/http", "08:01 alice-phone sw1-h2/http"],
    )


def test_the_past_problem_of_a_follower_is_reported_to_its_own_team():
    assert_guarantee_holds(
        DisableUser(at("07:38:58"), "boss"),
        Report(at("07:39:15"), "sw2-h0", WARNING),
        Report(at("07:39:41"), "sw2", UNKNOWN),
        Report(at("07:44:09"), "sw2", OK),
        Report(at("07:44:26"), "sw2-h0", OK),
        rules=(Rule("rule0", to=("alarm:team",), after=300),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800),
        ),
        resolve_delay=900,
        paged=["07:49 web-chat sw2-h0"],
    )


def test_a_shift_that_begins_during_the_wait_for_a_cause_gets_the_whole_delay_of_its_step():
    assert_guarantee_holds(
        Report(at("07:59:24.7"), "sw1-h0/sql", CRITICAL),
        Report(at("07:59:24.9"), "sw1", CRITICAL),
        Report(at("07:59:26.2"), "sw1", OK),
        rules=(Rule("rule0", to=("rota:ops",), escalate=(Step(900, ("rota:ops/2",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 14400),
        ),
        resolve_delay=60,
        paged=["08:05 alice-phone sw1-h0/sql", "08:20 bob@example.org sw1-h0/sql"],
    )


def test_a_follower_that_returns_to_the_state_in_which_its_group_was_muted_stays_muted():
    assert_guarantee_holds(
        Restart(at("07:56:00"), at("07:59:49")),
        Report(at("07:56:00"), "sw2-h0/disk", CRITICAL),
        Report(at("07:57:33"), "sw2-h1", CRITICAL),
        Report(at("07:57:34"), "sw2", CRITICAL),
        Report(at("07:57:36"), "core", CRITICAL),
        Act(at("07:57:41"), "core", "snooze", on_cause=True, duration=600),
        Report(at("08:04:38"), "sw2-h0/disk", UNKNOWN),
        Report(at("08:06:32"), "sw2-h0/disk", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat")),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"), Host("sw2-h1", parent="sw2", team="dba")),
        resolve_delay=60,
        paged=["08:07 alice-phone core"],
    )


def test_a_follower_does_not_wait_for_a_cause_that_has_been_paged():
    assert_guarantee_holds(
        Window(at("02:34:20"), at("02:44:50"), "sw2"),
        Report(at("02:35:48.6"), "sw2-h1/disk", CRITICAL),
        Report(at("02:36:06.7"), "sw2", CRITICAL),
        Report(at("02:36:44.7"), "sw2-h0/disk", UNKNOWN),
        Report(at("02:38:22"), "sw2-h0", OK),
        Report(at("02:38:23.1"), "sw2-h1", OK),
        Report(at("02:38:24.5"), "sw2-h1/disk", OK),
        Report(at("02:39:00.7"), "sw2-h0", CRITICAL),
        Report(at("02:39:01.7"), "sw2-h0", OK),
        rules=(
            Rule(
                "rule1", to=("rota:ops", "ops-chat"), escalate=(Step(600, ("rota:dba",)), Step(600, ("contact:boss",)))
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="net"), Host("sw2-h1", parent="sw2", team="web")),
        resolve_delay=900,
        groups_bursts=True,
        paged=[
            "02:38 ops-chat sw2-h0/disk",
            "02:38 alice-phone sw2-h0/disk",
            "02:44 ops-chat sw2",
            "02:44 alice-phone sw2",
            "02:48 dave-phone sw2-h0/disk",
            "02:54 dave-phone sw2",
            "02:58 boss-phone sw2-h0/disk",
            "03:04 boss-phone sw2",
        ],
    )


def test_the_end_of_a_window_does_not_page_a_follower_of_a_cancelled_cause():
    assert_guarantee_holds(
        Report(at("15:56:16"), "sw1", CRITICAL),
        Report(at("15:56:16"), "sw1-h1", CRITICAL),
        Act(at("16:00:32"), "sw1", "cancel", on_cause=True),
        Window(at("16:15:55"), at("16:23:56"), "sw1-h1", host_only=True),
        rules=(Rule("rule2", to=("rota:ops",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        resolve_delay=60,
        paged=["15:56 alice-phone sw1"],
    )


def test_the_end_of_a_snooze_does_not_page_a_follower_of_a_cancelled_cause():
    assert_guarantee_holds(
        Report(at("05:43:26"), "sw1-h3", CRITICAL),
        Report(at("05:43:28"), "sw1", CRITICAL),
        Report(at("05:43:29"), "core", CRITICAL),
        Act(at("05:45:52"), "core", "snooze", on_cause=True, with_followers=True, duration=120),
        Act(at("05:46:41"), "core", "cancel", on_cause=True),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"),),
        resolve_delay=300,
        paged=["05:43 alice-phone core"],
    )


def test_a_delay_rule_on_a_cause_does_not_restart_the_steps_of_its_followers():
    assert_guarantee_holds(
        Report(at("06:41:40.3"), "sw1-h1/http", CRITICAL),
        Report(at("06:41:41.3"), "shop", CRITICAL),
        Report(at("06:46:43.4"), "sw1-h1/http", OK),
        Report(at("06:46:44.4"), "shop", OK),
        Report(at("06:49:40.1"), "sw1-h1/http", CRITICAL),
        Report(at("06:49:41.1"), "shop", CRITICAL),
        Act(at("06:50:26.1"), "sw1-h1/http", "ack", on_cause=True, duration=1800),
        Report(at("07:09:06"), "sw1-h1/http", OK),
        Report(at("07:09:07"), "shop", OK),
        Report(at("07:12:53.2"), "sw1-h1/http", CRITICAL),
        Report(at("07:12:54.2"), "shop", CRITICAL),
        rules=(
            Rule("rule0", to=("rota:ops",), escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",)))),
            Rule("rule2", to=("contact:alice",), ack_timeout=300),
        ),
        hosts=(
            Host("sw1-h0", parent="sw1", team="web"),
            Host("sw1-h1", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="web"),
            Host("shop", team="web"),
            Host("portal", team="dba"),
        ),
        rotas=(Rota("ops", ("alice", "bob"), 7200), Rota("dba", ("dave", "erin"), 7200)),
        delays={"http": 120},
        resolve_delay=300,
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql"), "portal": ("shop",)},
        paged=[
            "06:43 bob@example.org sw1-h1/http",
            "06:43 alice-phone sw1-h1/http",
            "06:55 bob@example.org sw1-h1/http",
            "06:55 alice-phone sw1-h1/http",
            "07:12 boss-phone sw1-h1/http",
        ],
    )


def test_the_end_of_a_snooze_that_covered_only_a_cancelled_follower_pages_nobody():
    assert_guarantee_holds(
        Report(at("18:39:37"), "sw1", CRITICAL),
        Act(at("18:41:54"), "sw1", "ack", on_cause=True, with_followers=True),
        Report(at("18:53:20"), "sw1-h3", CRITICAL),
        Act(at("18:55:13"), "sw1-h3", "cancel"),
        Act(at("18:55:27"), "sw1", "snooze", on_cause=True, with_followers=True, duration=600),
        Report(at("19:01:15"), "sw1-h0", CRITICAL),
        rules=(Rule("rule1", to=("alarm:team",)),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"), Host("sw1-h3", parent="sw1", team="dba")),
        resolve_delay=900,
        paged=["18:39 alice-phone sw1"],
    )


def test_a_page_shows_the_state_of_a_follower_that_has_just_failed_again():
    assert_guarantee_holds(
        Report(at("15:45:57.2"), "sw1-h1", UNKNOWN),
        Report(at("15:51:41"), "sw1-h2", UNKNOWN),
        Report(at("15:51:41.9"), "sw1-h1/http", UNKNOWN),
        Report(at("15:51:42.9"), "shop", UNKNOWN),
        Report(at("15:56:05.7"), "sw1-h1/http", OK),
        Report(at("15:56:06.7"), "shop", OK),
        Report(at("15:56:30.8"), "sw1-h2", OK),
        Report(at("15:56:31.2"), "shop", CRITICAL),
        rules=(Rule("rule1", to=("contact:alice",)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="net"),
            Host("sw1-h1", parent="sw1", team="net"),
            Host("sw1-h2", parent="sw1", team="web"),
            Host("sw2-h0", parent="sw2", team="net"),
            Host("shop", team="web"),
            Host("portal", team="web"),
        ),
        resolve_delay=60,
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql"), "portal": ("shop",)},
        ladders={
            "alice": (
                Channel("alice-sms", hours=(at("08:00:00"), at("18:00:00"))),
                Channel("alice-call", after=180, states=(CRITICAL,)),
            )
        },
        paged=["15:46 alice-sms sw1-h1", "15:51 alice-sms sw1-h2", "15:56 alice-sms shop", "15:59 alice-call shop"],
    )


def test_a_follower_keeps_its_step_when_its_host_leaves_the_group_with_it():
    assert_guarantee_holds(
        Report(at("07:57:24"), "sw1-h2", CRITICAL),
        Report(at("07:58:10"), "sw1", UNKNOWN),
        Act(at("07:58:16"), "sw1", "cancel", on_cause=True),
        Report(at("08:10:35"), "sw1-h2/http", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        resolve_delay=300,
        paged=[
            "07:57 ops-chat sw1-h2",
            "07:57 dave-phone sw1-h2",
            "08:10 ops-chat sw1-h2/http",
            "08:10 dave-phone sw1-h2/http",
            "08:20 boss-phone sw1-h2/http",
        ],
    )


def test_a_cause_is_not_reported_as_past_while_it_pages_for_its_followers():
    assert_guarantee_holds(
        Report(at("13:07:46"), "sw1-h45", CRITICAL),
        Report(at("13:07:46"), "sw1", CRITICAL),
        Restart(at("13:07:52"), at("13:17:01")),
        Report(at("13:10:19"), "sw1", OK),
        SaveRule(
            at("13:18:01"),
            Rule(
                "rule2",
                to=("rota:ops", "ops-chat"),
                escalate=(Step(300, ("rota:dba",)), Step(600, ("contact:boss",))),
                hours=(at("08:00:00"), at("18:00:00")),
                terse=True,
            ),
        ),
        rules=(Rule("rule1", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h45", parent="sw1", team="dba"),),
        resolve_delay=900,
        paged=[
            "13:17 ops-chat sw1-h45",
            "13:17 alice-phone sw1-h45",
            "13:23 dave-phone sw1-h45",
            "13:33 boss-phone sw1-h45",
        ],
    )


def test_a_check_does_not_rejoin_a_switch_that_its_host_has_ruled_out():
    assert_guarantee_holds(
        Report(at("17:45:31.8"), "sw2", UNKNOWN),
        Report(at("17:45:31.9"), "sw2-h0/disk", CRITICAL),
        Act(at("17:45:38.7"), "sw2", "ack", on_cause=True),
        Report(at("17:50:14.7"), "sw2-h0", OK),
        Report(at("17:57:02.9"), "sw2-h0", CRITICAL),
        Window(at("18:11:52"), at("18:41:19"), "sw2", host_only=True),
        rules=(Rule("rule0", to=("ops-chat",)),),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        resolve_delay=60,
        paged=[
            "17:50 ops-chat sw2-h0/disk",
            "17:57 ops-chat sw2-h0",
            "18:50 ops-chat sw2-h0/disk",
            "18:57 ops-chat sw2-h0",
        ],
    )


def test_a_follower_keeps_its_step_when_its_cause_is_muted_after_it_has_left():
    assert_guarantee_holds(
        Report(at("04:04:18"), "sw1-h1/http", CRITICAL),
        Report(at("04:05:38"), "sw1", CRITICAL),
        SaveRule(
            at("04:07:28"), Rule("rule1", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),), terse=True)
        ),
        Override(at("04:07:29"), at("04:21:45"), "ops", "carol"),
        Restart(at("04:10:01"), at("04:10:56")),
        Report(at("04:10:17"), "sw1-h1", OK),
        Act(at("04:10:34"), "sw1", "cancel", on_cause=True),
        rules=(),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=[
            "04:07 carol-phone sw1",
            "04:07 carol@example.org sw1",
            "04:10 web-chat sw1-h1/http",
            "04:17 boss-phone sw1-h1/http",
        ],
    )


def test_the_repair_of_a_later_cause_does_not_hide_a_failure_from_the_senders_downtime():
    assert_guarantee_holds(
        Restart(at("07:49:20"), at("07:50:20")),
        Report(at("07:49:21"), "sw2-h1", CRITICAL),
        Report(at("07:49:42"), "sw2", UNKNOWN),
        Repair(at("07:49:42"), "sw2", at("07:55:42"), "refused", at("07:59:42")),
        Report(at("07:53:26"), "sw2", OK),
        Report(at("07:53:39"), "sw2-h1", OK),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat")),),
        hosts=(Host("sw2-h1", parent="sw2", team="net"),),
    )


def test_a_follower_pauses_and_then_escalates_when_the_snooze_of_its_recovered_cause_ends():
    assert_guarantee_holds(
        SaveRule(
            at("08:03:17.3"),
            Rule("rule1", to=("contact:alice",), escalate=(Step(600, ("contact:alice", "contact:bob")),)),
        ),
        Report(at("11:53:41.3"), "sw2", UNKNOWN),
        Report(at("11:53:43.5"), "sw2-h0", CRITICAL),
        Act(at("11:53:48.03"), "sw2", "snooze", duration=120),
        Report(at("11:55:22.4"), "sw2", OK),
        rules=(),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
        resolve_delay=60,
        paged=["12:01 alice-phone sw2-h0", "12:11 bob@example.org sw2-h0"],
    )


def test_a_follower_that_was_paged_alone_is_not_paged_again_when_it_rejoins_its_group():
    assert_guarantee_holds(
        Report(at("11:48:47"), "sw2-h1/http", CRITICAL),
        Report(at("11:48:47"), "sw2", CRITICAL),
        Act(at("11:48:48"), "sw2", "ack", on_cause=True),
        Report(at("11:53:11"), "sw2-h1", OK),
        Report(at("11:53:49"), "sw2-h1", CRITICAL),
        rules=(Rule("rule0", to=("alarm:team",), after=30),),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        resolve_delay=900,
        paged=["11:53 web-chat sw2-h1/http", "11:54 web-chat sw2-h1"],
    )


def test_a_service_with_a_slow_clock_follows_its_host():
    assert_guarantee_holds(
        Report(at("12:05:00.8"), "sw1-h3", UNKNOWN),
        Report(at("12:06:46.1"), "sw1-h3/app3", CRITICAL, sender="slow4", lag=600),
        rules=(
            Rule(
                "rule1",
                to=("alarm:team",),
                states=(CRITICAL, UNKNOWN),
                repeat=1800,
                hours=(at("08:00:00"), at("18:00:00")),
                ack_timeout=300,
            ),
        ),
        hosts=(Host("sw1-h3", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 43200),
        ),
        per_minute=2,
        paged=["12:05 web-chat sw1-h3", "12:06 web-chat sw1-h3"],
    )


def test_a_causes_escalation_goes_on_when_the_follower_that_started_it_recovers():
    assert_guarantee_holds(
        Report(at("11:33:31"), "sw1-h2", UNKNOWN),
        Report(at("11:38:22.7"), "sw1-h2/app0", CRITICAL, sender="slow1", lag=3600),
        Report(at("11:52:40.5"), "sw1-h2", CRITICAL),
        Report(at("11:53:41.6"), "sw1-h2/app0", OK, sender="slow1", lag=3600),
        rules=(
            Rule(
                "rule1",
                to=("alarm:team", "ops-chat"),
                states=(CRITICAL,),
                escalate=(Step(600, ("contact:boss",)),),
                repeat=3600,
                broken_template=True,
            ),
        ),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice",), 28800), Rota("dba", ("dave", "erin"), 28800)),
        paged=[
            "11:38 ops-chat sw1-h2/app0",
            "11:38 erin@example.org sw1-h2/app0",
            "11:52 ops-chat sw1-h2",
            "11:52 erin@example.org sw1-h2",
            "11:52 boss-phone sw1-h2",
        ],
    )


def test_a_follower_that_fell_due_before_it_joined_a_cause_under_repair_is_reported_after_a_restart():
    assert_guarantee_holds(
        GroupingLag(at("07:58:49"), at("07:59:41")),
        Restart(at("07:58:51"), at("08:02:10")),
        Report(at("07:58:52.5"), "sw2", UNKNOWN),
        Repair(at("07:58:52.5"), "sw2", at("08:04:52.5"), "succeeded", at("07:59:32.5")),
        Report(at("07:58:52.7"), "sw2-h0/http", CRITICAL),
        Report(at("08:02:23.4"), "sw2-h0/http", OK),
        Report(at("08:02:26.5"), "sw2", OK),
        rules=(Rule("rule1", to=("rota:ops", "ops-chat"), states=(CRITICAL, UNKNOWN), after=30),),
        hosts=(Host("sw2-h0", parent="sw2", team="net"),),
    )


def test_a_follower_that_leaves_an_older_group_waits_for_its_own_next_step():
    assert_guarantee_holds(
        GroupingLag(at("07:50:40"), at("07:50:49")),
        Report(at("07:50:40.4"), "sw1", CRITICAL),
        Report(at("07:50:48.5"), "sw1", OK),
        Report(at("07:53:53.7"), "sw1", CRITICAL),
        Report(at("07:56:37.3"), "sw1-h0", UNKNOWN),
        Report(at("07:56:38.3"), "shop", UNKNOWN),
        Report(at("07:57:06.6"), "sw1-h1", OK),
        Report(at("07:57:09.4"), "sw1-h1/http", CRITICAL),
        Report(at("07:57:10.4"), "shop", CRITICAL),
        Report(at("07:57:27.7"), "sw1-h1", CRITICAL),
        Report(
            at("07:58:14.1"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert3",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(at("07:58:28.7"), "sw1-h1", OK),
        rules=(Rule("rule1", to=("contact:alice",), escalate=(Step(600, ("contact:alice", "contact:bob")),)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="dba"),
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("shop", team="web"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql")},
        paged=[
            "07:53 alice-phone sw1",
            "07:57 alice-phone sw1-h1",
            "08:03 bob@example.org sw1",
            "08:03 alice-phone sw1-h1/app0",
            "08:03 bob@example.org sw1-h1/http",
        ],
    )


def test_a_follower_keeps_its_step_when_its_cause_joins_another_group_during_a_restart():
    assert_guarantee_holds(
        Report(at("07:31:13.2"), "sw2-h0/disk", UNKNOWN),
        Report(at("07:31:14.2"), "sw2", UNKNOWN),
        Report(at("07:31:14.2"), "sw2-h0", CRITICAL),
        Restart(at("07:40:48"), at("07:52:14")),
        Report(at("07:40:52.8"), "sw2", CRITICAL),
        Report(at("07:40:56.5"), "core", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("ops-chat",),
                states=(CRITICAL,),
                after=300,
                escalate=(Step(600, ("rota:ops",)),),
                repeat=3600,
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["07:52 ops-chat core", "08:00 alice-phone core"],
    )


def test_a_follower_that_falls_due_between_the_repairs_of_two_causes_is_reported():
    assert_guarantee_holds(
        Report(at("03:51:59.6"), "sw1-h1", CRITICAL),
        Report(at("03:52:03.5"), "sw1", CRITICAL),
        Repair(at("03:52:03.5"), "sw1", at("03:55:03.5"), "refused", at("03:52:06.5")),
        Report(at("03:52:07.4"), "core", CRITICAL),
        Repair(at("03:52:07.4"), "core", at("03:53:07.4"), "succeeded", at("04:02:07.4")),
        Report(at("03:52:41.7"), "sw1-h1", OK),
        Report(at("03:52:43.6"), "core", OK),
        Report(at("03:53:01.7"), "sw1", OK),
        rules=(Rule("rule1", to=("alarm:team",)),),
        hosts=(Host("sw1-h1", parent="sw1", team="web"),),
        paged=["03:53 web-chat sw1-h1"],
    )


def test_an_ended_alert_of_an_acknowledged_follower_is_reported_as_past():
    assert_guarantee_holds(
        Outage(at("01:51:28"), at("02:59:00"), "boss-phone", rejects=True),
        Outage(at("01:51:28"), at("02:59:00"), "ops-chat", rejects=True),
        Outage(at("01:51:28"), at("02:59:00"), "web-chat", rejects=True),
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
        Act(at("02:07:44"), "sw2-h0/app0", "ack"),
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
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
    )


def test_a_cause_that_fails_again_while_its_follower_escalates_begins_at_the_first_step():
    assert_guarantee_holds(
        Report(at("07:42:37"), "sw1-h0", CRITICAL),
        Report(at("07:42:45"), "sw1-h0/disk", CRITICAL),
        Report(at("07:56:29"), "sw1-h0", OK),
        Report(at("08:02:31"), "sw1-h0", CRITICAL),
        rules=(Rule("rule2", to=("ops-chat",), after=120, escalate=(Step(900, ("rota:ops",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        resolve_delay=900,
        paged=["07:44 ops-chat sw1-h0", "08:02 alice-phone sw1-h0/disk", "08:04 ops-chat sw1-h0"],
    )


def test_an_undelivered_page_goes_on_under_a_cause_that_begins_after_the_hours():
    assert_guarantee_holds(
        Outage(at("07:58:10"), at("08:13:55"), "boss-phone", rejects=False),
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Report(at("07:59:08.4"), "sw1-h1", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("01:00:00"), at("07:59:00")),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["07:58 boss-phone sw1-h1/sql"],
    )


def test_a_follower_that_turns_critical_under_a_new_cause_during_a_restart_is_reported():
    assert_guarantee_holds(
        Report(at("03:43:10"), "sw1", CRITICAL),
        Report(at("03:43:33"), "sw1-h21", WARNING),
        Restart(at("03:44:04"), at("03:55:11")),
        Report(at("03:44:32.2"), "core", CRITICAL),
        Act(at("03:46:34"), "sw1", "cancel", on_cause=True),
        Report(at("03:46:46.1"), "core", OK),
        Report(at("03:48:07"), "sw1-h21", CRITICAL),
        Report(at("03:48:59"), "sw1-h21", OK),
        rules=(Rule("rule0", to=("rota:dba",), states=(CRITICAL, UNKNOWN)), Rule("rule2", to=("rota:ops",))),
        hosts=(Host("sw1-h21", parent="sw1", team="dba"),),
        resolve_delay=300,
        paged=["03:43 dave-phone sw1", "03:43 alice-phone sw1"],
    )


def test_a_follower_that_leaves_its_group_after_the_hours_is_not_paged_to_the_next_shift():
    assert_guarantee_holds(
        Report(at("07:39:41"), "sw2", UNKNOWN),
        Report(at("07:42:43.9"), "sw2/disk", CRITICAL),
        Report(at("07:44:09"), "sw2", OK),
        rules=(Rule("rule0", to=("alarm:team",), after=300, hours=(at("01:00:00"), at("07:54:00"))),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800),
        ),
        paged=["07:50 dave-phone sw2/disk"],
    )


def test_a_follower_keeps_its_step_if_its_former_cause_is_snoozed_after_it_has_moved():
    assert_guarantee_holds(
        Report(at("03:44:26"), "sw1-h1", CRITICAL),
        Report(at("03:44:51"), "sw1", CRITICAL),
        Report(at("03:45:16"), "core", CRITICAL),
        Report(at("03:52:45"), "sw1", OK),
        Restart(at("03:52:48"), at("04:01:59")),
        Report(at("03:56:24"), "sw1", CRITICAL),
        Report(at("03:56:26"), "sw1", OK),
        Act(at("03:59:04.613"), "core", "snooze", on_cause=True, with_followers=True, duration=1800),
        rules=(Rule("rule2", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)),)),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200),
            Rota("dba", ("dave",), 7200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        resolve_delay=300,
        paged=[
            "03:45 bob@example.org core",
            "04:02 carol-phone sw1-h1",
            "04:02 carol@example.org sw1-h1",
            "04:02 alice-phone sw1-h1",
            "04:29 carol-phone core",
            "04:29 carol@example.org core",
        ],
    )


def test_an_acknowledged_follower_owes_no_page_to_those_who_were_paged_about_its_cause():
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
        Report(
            at("02:07:34.3"),
            "sw2-h0/app0",
            WARNING,
            key="alert100",
            team="dba",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
        ),
        Act(at("02:07:44"), "sw2-h0/app0", "ack"),
        rules=(
            Rule("rule1", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),)),
            Rule(
                "varied89",
                to=("rota:ops",),
                states=(CRITICAL, UNKNOWN),
                after=300,
                escalate=(Step(900, ("rota:ops/2",)), Step(600, ("contact:boss",))),
                repeat=1800,
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        paged=[
            "02:01 ops-chat sw2-h0",
            "02:01 web-chat sw2-h0",
            "02:06 alice-phone sw2-h0",
            "02:11 boss-phone sw2-h0",
            "02:21 boss-phone sw2-h0",
        ],
    )


def test_the_end_of_a_window_on_an_alert_sends_nothing_while_its_cause_is_in_another():
    assert_guarantee_holds(
        Report(at("11:53:59.1"), "sw1-h2", CRITICAL),
        Report(
            at("11:57:11"),
            "sw1-h2/app3",
            CRITICAL,
            key="alert15",
            format="alertmanager",
            replica="b",
            labels={"monitor": "staging", "severity": "critical", "priority": "P3"},
            started=at("11:57:11"),
        ),
        Report(
            at("11:57:38.1"),
            "sw1-h2/app3",
            WARNING,
            key="alert14",
            format="alertmanager",
            team="net",
            labels={"monitor": "prod", "severity": "warning", "priority": "P4"},
            started=at("11:57:38.1"),
        ),
        Report(at("11:58:59.5"), "sw1-h2", WARNING),
        Window(at("11:59:28"), at("12:26:50"), "sw1-h2", host_only=True),
        Window(at("12:00:19"), at("12:08:21"), "", label="monitor:staging"),
        Report(
            at("12:01:00.9"),
            "sw1-h2/app3",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            replica="a",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("12:01:00.9"),
        ),
        Report(at("12:01:03.3"), "sw1-h2", CRITICAL),
        Report(
            at("12:03:47.8"),
            "sw1-h2/app3",
            CRITICAL,
            key="alert8",
            format="pagerduty",
            labels={"severity": "critical", "priority": "P1"},
        ),
        rules=(Rule("rule0", to=("ops-chat",), escalate=(Step(300, ("rota:ops",)),), ack_timeout=1200),),
        hosts=(Host("sw1-h2", parent="sw1", team="net"),),
        rotas=(Rota("ops", ("alice", "bob"), 7200), Rota("dba", ("dave", "erin"), 14400)),
        paged=["11:54 ops-chat sw1-h2", "12:26 ops-chat sw1-h2", "12:31 alice-phone sw1-h2"],
    )


def test_a_restarted_worker_knows_from_a_resolved_alarm_that_its_check_was_ok_after_its_host_failed():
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
        Act(at("11:57:56"), "sw2-h0/app3", "resolve"),
        WorkerRestart(at("11:58:12.325")),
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


def test_an_earlier_page_of_another_rule_does_not_cover_the_new_alert_of_a_follower():
    assert_guarantee_holds(
        Outage(at("03:05:31"), at("03:33:01"), "ops-chat", rejects=True),
        Report(at("03:07:36.8"), "sw1-h0", CRITICAL),
        Report(
            at("03:12:46.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert1",
            format="alertmanager",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("03:12:46.1"),
        ),
        Report(at("03:16:12.2"), "sw1-h0/app0", WARNING),
        rules=(
            Rule(
                "rule0",
                to=("ops-chat",),
                states=(CRITICAL,),
                escalate=(Step(300, ("rota:ops",)),),
                label="monitor:prod",
                broken_template=True,
            ),
            Rule("rule1", to=("ops-chat",), after=30),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob"), 43200),
            Rota("dba", ("dave", "erin"), 14400, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["03:08 alice-phone sw1-h0", "03:12 alice-phone sw1-h0"],
    )


def test_fallback_is_paged_for_a_followers_alert_without_a_team_although_another_team_was_paged():
    assert_guarantee_holds(
        SaveRule(at("07:15:07.6"), Rule("rule0", to=("alarm:team",), repeat=3600, terse=True)),
        Window(at("15:27:01"), at("15:47:21"), "sw2-h0"),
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
        Outage(at("15:43:10"), at("16:12:33"), "boss-phone", rejects=False),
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
        rules=(
            Rule(
                "varied437",
                to=("rota:dba",),
                states=(CRITICAL, UNKNOWN),
                team="dba",
                escalate=(Step(900, ("rota:dba/2",)),),
            ),
        ),
        hosts=(Host("sw2-h0", parent="sw2"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave",), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        fallback=("contact:boss", "ops-chat"),
        paged=[
            "15:31 bob@example.org sw2",
            "15:47 ops-chat sw2-h0/app0",
            "15:47 boss-phone sw2-h0/app0",
            "16:00 carol-phone sw2",
            "16:00 carol@example.org sw2",
        ],
    )


def test_end_of_a_cancellation_pages_once():
    assert_guarantee_holds(
        Window(at("01:09:22"), at("01:14:09"), "sw1-h3"),
        Report(at("01:09:39.9"), "sw1-h3", UNKNOWN),
        Report(at("01:10:18"), "sw1-h3/app0", CRITICAL, sender="slow1", lag=600),
        Report(
            at("01:11:55.1"),
            "sw1-h3/app2",
            CRITICAL,
            key="alert7",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("01:13:31.291"), "sw1-h3/app2", "cancel", on_cause=True),
        Report(
            at("01:13:32.3"),
            "sw1-h3/app2",
            OK,
            key="alert7",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Report(at("01:17:25.9"), "sw1-h3/app0", OK, sender="slow1", lag=600),
        Report(at("01:29:59.3"), "sw1-h3", CRITICAL),
        rules=(
            Rule(
                "rule2",
                to=("rota:ops",),
                states=(CRITICAL,),
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
            ),
        ),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave", "erin"), 7200)),
        paged=["01:30 alice-phone sw1-h3", "01:35 bob@example.org sw1-h3", "01:45 boss-phone sw1-h3"],
    )


def test_group_stays_acknowledged_when_the_acknowledgement_of_a_follower_expires():
    assert_guarantee_holds(
        Report(
            at("02:55:45.5"),
            "sw1-h1/app0",
            CRITICAL,
            key="alert1",
            format="pagerduty",
            labels={"severity": "error", "priority": "P2"},
        ),
        Act(at("02:55:47.919"), "sw1-h1/app0", "ack", on_cause=True),
        Report(at("02:59:18.7"), "sw1-h1", CRITICAL),
        Act(at("03:02:47.913"), "sw1-h1", "ack", on_cause=True),
        Window(at("03:17:17"), at("03:21:58"), "sw1-h1"),
        rules=(Rule("rule0", to=("pager",), states=(CRITICAL,), after=300, ack_timeout=1200, broken_template=True),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=["03:22 pager sw1-h1"],
    )


def test_next_shift_is_not_paged_for_a_follower_that_left_its_group_after_hours():
    assert_guarantee_holds(
        Report(at("07:39:15"), "sw2-h0", WARNING),
        Report(at("07:39:41"), "sw2", UNKNOWN),
        Report(at("07:42:43.9"), "sw2/disk", CRITICAL),
        Report(at("07:44:09"), "sw2", OK),
        rules=(Rule("rule0", to=("alarm:team",), after=300, hours=(at("01:00:00"), at("07:54:00"))),),
        hosts=(Host("sw2-h0", parent="sw2", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800),
        ),
        resolve_delay=900,
        paged=["07:50 dave-phone sw2/disk", "07:50 web-chat sw2-h0"],
    )


def test_an_alarm_that_joined_a_group_after_hours_gets_no_handover_page():
    assert_guarantee_holds(
        Report(at("07:58:15"), "sw1-h1/sql", WARNING),
        Repair(at("07:58:15"), "sw1-h1/sql", at("08:01:15"), "failed", at("08:00:45")),
        Report(at("07:59:08.4"), "sw1-h1", CRITICAL),
        rules=(
            Rule(
                "rule0",
                to=("alarm:team",),
                escalate=(Step(600, ("contact:boss",)),),
                hours=(at("01:00:00"), at("07:59:00")),
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["07:59 boss-phone sw1-h1/sql"],
    )


def test_firing_alert_is_paged_right_after_a_report_about_an_ended_one():
    assert_guarantee_holds(
        Report(at("11:51:43"), "sw1-h1", UNKNOWN),
        Repair(at("11:55:32.8"), "sw1-h1/app3", at("12:01:32.8"), "succeeded", at("11:55:35.8")),
        Report(at("11:56:39.1"), "sw1", OK),
        Report(
            at("11:56:56.5"),
            "sw1-h1/app3",
            CRITICAL,
            key="alert5",
            format="opsgenie",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        Report(at("11:57:15.1"), "sw1-h1", OK),
        Report(
            at("11:57:52.8"),
            "sw1-h1/app3",
            CRITICAL,
            key="alert4",
            format="prometheus",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
            started=at("11:55:32.8"),
            expires=at("12:02:32.8"),
        ),
        Report(
            at("11:58:11.1"),
            "sw1-h1/app3",
            OK,
            key="alert5",
            format="opsgenie",
            team="net",
            labels={"monitor": "prod", "severity": "critical", "priority": "P1"},
        ),
        rules=(
            Rule(
                "rule1",
                to=("alarm:team", "ops-chat"),
                after=30,
                escalate=(Step(600, ("contact:boss",)),),
                label="severity:critical",
            ),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800, hours=(at("08:00:00"), at("18:00:00"))),
            Rota("dba", ("dave", "erin"), 28800, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["11:58 ops-chat sw1-h1/app3", "11:58 erin@example.org sw1-h1/app3", "11:58 web-chat sw1-h1/app3"],
    )


def test_past_follower_is_reported_although_its_cause_blinks_and_is_snoozed():
    assert_guarantee_holds(
        Report(at("07:49:52.3"), "sw1", CRITICAL),
        Report(at("07:49:52.5"), "sw1-h0", CRITICAL),
        Restart(at("07:51:13"), at("07:59:58")),
        Report(at("07:51:28.1"), "sw1", OK),
        Report(at("07:51:53.4"), "sw1-h0", OK),
        Report(at("07:52:54.9"), "sw1", CRITICAL),
        Report(at("07:52:57.5"), "sw1", OK),
        Act(at("07:53:16.514"), "sw1", "snooze", duration=1800),
        rules=(Rule("rule0", to=("ops-chat",), states=(CRITICAL,), after=120),),
        hosts=(Host("sw1-h0", parent="sw1", team="net"),),
        paged=["07:59 ops-chat sw1-h0"],
    )


def test_expired_alert_returns_as_a_follower_after_a_restart_of_the_worker():
    assert_guarantee_holds(
        Report(at("01:39:45.8"), "sw1-h3", CRITICAL),
        Report(
            at("02:03:12.7"),
            "sw1-h3/app2",
            CRITICAL,
            key="alert3",
            format="prometheus",
            replica="a",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("02:03:12.7"),
            expires=at("02:07:52.7"),
        ),
        WorkerRestart(at("03:02:26.845")),
        Report(
            at("03:08:40.1"),
            "sw1-h3/app2",
            CRITICAL,
            key="alert3",
            format="prometheus",
            replica="a",
            team="web",
            labels={"monitor": "prod", "severity": "critical", "priority": "P3"},
            started=at("03:08:40.1"),
            expires=at("03:13:20.1"),
        ),
        rules=(
            Rule(
                "rule0",
                to=("contact:alice",),
                states=(CRITICAL, UNKNOWN),
                escalate=(Step(900, ("contact:alice", "contact:bob")),),
                broken_template=True,
            ),
        ),
        hosts=(Host("sw1-h3", parent="sw1", team="dba"),),
        paged=["01:39 alice-phone sw1-h3", "01:54 bob@example.org sw1-h3"],
    )


def test_cause_that_fails_again_after_an_acknowledgement_gets_a_new_page():
    assert_guarantee_holds(
        Report(at("05:44:31.2"), "sw2", CRITICAL),
        Report(at("05:44:50.5"), "sw2", OK),
        Report(at("05:47:07.7"), "sw2", CRITICAL),
        Report(at("05:47:09.7"), "sw2", OK),
        Act(at("05:47:31.828"), "sw2", "ack", on_cause=True, duration=600, until_ok=True),
        Report(at("05:48:23.3"), "sw2-h1", CRITICAL),
        Report(at("05:48:38.2"), "sw2", CRITICAL),
        Report(at("05:48:39.9"), "sw2", OK),
        Report(at("05:50:17.9"), "sw2", CRITICAL),
        rules=(
            Rule("rule0", to=("pager",), states=(CRITICAL,), repeat=1800, ack_timeout=1200),
            Rule("rule1", to=("ops-chat",), after=30),
        ),
        hosts=(Host("sw2-h1", parent="sw2", team="dba"),),
        paged=["05:50 pager sw2", "05:50 ops-chat sw2"],
    )


def test_acknowledged_follower_is_not_paged_alone_to_those_who_know_of_its_cause():
    assert_guarantee_holds(
        Report(at("08:11:52"), "sw1-h0", UNKNOWN),
        Report(
            at("08:18:54.1"),
            "sw1-h0/app0",
            CRITICAL,
            key="alert5",
            format="alertmanager",
            labels={"monitor": "staging", "severity": "critical", "priority": "P1"},
            started=at("08:18:54.1"),
        ),
        Report(
            at("08:19:03.4"),
            "sw1-h0/app0",
            WARNING,
            key="alert4",
            format="pagerduty",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Act(at("08:19:05.641"), "sw1-h0/app0", "ack"),
        rules=(
            Rule(
                "rule0",
                to=("rota:ops",),
                after=120,
                escalate=(Step(300, ("rota:ops/2",)), Step(600, ("contact:boss",))),
                repeat=3600,
                label="severity:critical",
                broken_template=True,
            ),
            Rule("rule2", to=("rota:ops",), escalate=(Step(600, ("rota:ops/2",)), Step(600, ("contact:boss",)))),
        ),
        hosts=(Host("sw1-h0", parent="sw1", team="web"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 43200),
            Rota("dba", ("dave", "erin"), 7200, hours=(at("06:00:00"), at("22:00:00"))),
        ),
        paged=["08:11 alice-phone sw1-h0", "08:21 bob@example.org sw1-h0", "08:31 boss-phone sw1-h0"],
    )


def test_cause_is_paged_again_after_the_report_about_its_former_follower():
    assert_guarantee_holds(
        Report(at("17:50:52.2"), "sw1", UNKNOWN),
        SaveRule(
            at("17:51:20.9"),
            Rule(
                "rule1",
                to=("contact:alice",),
                states=(CRITICAL, UNKNOWN),
                escalate=(Step(300, ("contact:alice", "contact:bob")),),
                repeat=1800,
                hours=(at("08:00:00"), at("18:00:00")),
            ),
        ),
        Report(at("17:51:22.5"), "sw1-h2/sql", UNKNOWN),
        Report(at("17:51:25.1"), "sw1", OK),
        Report(at("17:52:09.2"), "sw1-h2/sql", OK),
        Report(at("17:52:51.1"), "sw1", CRITICAL),
        rules=(),
        hosts=(Host("sw1-h2", parent="sw1", team="web"),),
        paged=["17:52 alice-phone sw1", "17:57 bob@example.org sw1"],
    )


def test_ungrouped_alarm_reaches_the_fallback_in_time_when_its_cause_had_used_up_the_retries():
    assert_guarantee_holds(
        Report(at("06:33:39.3"), "sw1-h1", UNKNOWN),
        Report(at("06:33:39.4"), "sw1", UNKNOWN),
        Repair(at("06:33:39.4"), "sw1", at("06:39:39.4"), "runner_dies", at("06:43:39.4")),
        Outage(at("06:38:35"), at("09:28:13"), "alice-phone", rejects=False),
        Report(at("07:09:57.6"), "sw1", OK),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800),
            Rota("dba", ("dave",), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        fallback=("contact:boss",),
        paged=[
            "06:39 ops-chat sw1",
            "06:42 boss-phone sw1",
            "07:15 ops-chat sw1-h1",
            "07:15 alice-phone sw1-h1",
            "07:18 boss-phone sw1-h1",
            "08:00 bob@example.org sw1-h1",
        ],
    )


def test_ungrouped_alarm_reaches_the_fallback_in_time_although_its_cause_was_acknowledged():
    assert_guarantee_holds(
        Report(at("06:33:39.3"), "sw1-h1", UNKNOWN),
        Report(at("06:33:39.4"), "sw1", UNKNOWN),
        Repair(at("06:33:39.4"), "sw1", at("06:39:39.4"), "runner_dies", at("06:43:39.4")),
        Outage(at("06:38:35"), at("09:28:13"), "alice-phone", rejects=False),
        Report(at("07:09:57.6"), "sw1", OK),
        Act(at("07:10:30.308"), "sw1", "ack"),
        rules=(Rule("rule0", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 28800),
            Rota("dba", ("dave",), 14400, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        fallback=("contact:boss",),
        paged=[
            "06:39 ops-chat sw1",
            "06:42 boss-phone sw1",
            "07:15 ops-chat sw1-h1",
            "07:15 alice-phone sw1-h1",
            "07:18 boss-phone sw1-h1",
            "08:00 bob@example.org sw1-h1",
        ],
    )


def test_an_escalation_after_an_acknowledgement_does_not_reuse_a_page_from_during_it():
    rule = Rule("rule0", to=("alarm:team",), after=120, escalate=(Step(600, ("contact:boss",)),))
    assert_guarantee_holds(
        Outage(at("07:29:12"), at("09:41:34"), "web-chat", True),
        Report(at("07:52:11.3"), "sw2", CRITICAL),
        Report(at("07:52:11.6"), "sw2-h1", CRITICAL),
        Act(at("07:52:53.4"), "sw2", "ack", duration=300),
        SaveRule(at("07:56:39.8"), replace(rule, after=300)),
        rules=(rule,),
        hosts=(Host("sw2-h1", parent="sw2", team="web"),),
        paged=["07:57 alice-phone sw2", "08:07 boss-phone sw2"],
    )


def test_a_new_rule_sends_one_page_for_a_cause_and_a_follower_that_another_rule_had_paged():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/app", CRITICAL),
        Report(at("10:03:00"), "db1", UNKNOWN),
        SaveRule(at("10:03:10"), Rule("new", to=("pager",), after=120)),
        Report(at("10:30:00"), "db1/app", OK),
        Report(at("10:30:00"), "db1", OK),
        rules=(Rule("page", to=("rota:ops",), states=(CRITICAL,), after=120),),
        hosts=(Host("db1", "sw1", "dba"),),
        paged=["10:02 alice-phone db1/app", "10:05 pager db1"],
    )
    assert list_pages(observations) == [("alice-phone", "db1/app"), ("pager", "db1")]


def test_a_page_goes_on_to_the_next_channel_about_the_same_alarm_after_that_has_got_a_cause():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/app", CRITICAL),
        Report(at("10:00:50"), "db1", UNKNOWN),
        Report(at("10:08:00"), "db1/app", OK),
        Report(at("10:08:00"), "db1", OK),
        rules=(Rule("page", to=("rota:ops",), states=(CRITICAL,)),),
        hosts=(Host("db1", "sw1", "dba"),),
        ladders={"alice": (Channel("alice-sms"), Channel("alice-call", after=240))},
        paged=["10:00 alice-sms db1/app"],
    )
    assert list_pages(observations) == [("alice-sms", "db1/app"), ("alice-call", "db1/app")]


def test_a_cause_and_its_follower_that_both_come_back_share_one_page():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:01"), "db1/app", CRITICAL),
        Report(at("10:03:00"), "db1", OK),
        Report(at("10:03:01"), "db1/app", OK),
        Report(at("10:05:00.2"), "db1", CRITICAL),
        GroupingLag(at("10:05:00.5"), at("10:05:04")),
        Report(at("10:05:01"), "db1/app", CRITICAL),
        Report(at("10:08:00"), "db1", OK),
        Report(at("10:08:00"), "db1/app", OK),
        rules=(Rule("page", to=("rota:ops",)),),
        hosts=(Host("db1", "sw1", "dba"),),
        paged=["10:00 alice-phone db1", "10:05 alice-phone db1"],
    )
    assert list_pages(observations) == [("alice-phone", "db1")] * 2


def test_a_follower_that_was_only_a_warning_for_a_moment_keeps_its_cause():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:01"), "db1/app", CRITICAL),
        Report(at("10:03:00"), "db1/app", WARNING),
        Report(at("10:04:00"), "db1/app", CRITICAL),
        Report(at("10:08:00"), "db1", OK),
        Report(at("10:08:00"), "db1/app", OK),
        rules=(Rule("page", to=("rota:ops",), states=(CRITICAL,)),),
        hosts=(Host("db1", "sw1", "dba"),),
        paged=["10:00 alice-phone db1"],
    )
    assert list_pages(observations) == [("alice-phone", "db1")]


def test_an_alert_that_was_ok_since_the_cause_began_pages_although_another_alert_keeps_its_alarm_in_the_group():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1", CRITICAL),
        Report(at("10:00:01"), "db1/app", WARNING, key="a"),
        Report(at("10:00:02"), "db1/app", CRITICAL, key="b"),
        Report(at("10:02:00"), "db1/app", OK, key="a"),
        Report(at("10:04:00"), "db1/app", CRITICAL, key="a"),
        rules=(Rule("page", to=("rota:ops",), states=(CRITICAL,)),),
        hosts=(Host("db1", "sw1", "dba"),),
        paged=["10:00 alice-phone db1", "10:04 alice-phone db1/app"],
    )
    assert list_pages(observations)[:2] == [("alice-phone", "db1"), ("alice-phone", "db1/app")]


def test_a_problem_that_a_repair_ended_is_not_reported_long_afterwards():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/app", CRITICAL),
        Repair(at("10:00:00"), "db1/app", at("10:06:00"), "succeeded", at("10:00:40")),
        Report(at("10:01:20"), "db1/app", OK),
        Report(at("10:01:35"), "db1/app", WARNING, key="a"),
        Restart(at("10:21:50"), at("10:21:51")),
        Restart(at("10:22:00"), at("10:22:01")),
        rules=(Rule("page", to=("rota:ops",)),),
        hosts=(Host("db1", "sw1", "dba"),),
        paged=["10:01 alice-phone db1/app"],
    )
    assert len(observations.messages) == 1


def test_alerts_of_one_alarm_keep_their_own_escalation_together():
    assert_guarantee_holds(
        Report(
            at("05:04:47.2"),
            "sw1-h2/app0",
            WARNING,
            key="alert2",
            format="opsgenie",
            team="net",
            labels={"severity": "warning", "priority": "P4"},
        ),
        Report(
            at("05:05:31.8"),
            "sw1-h2/app0",
            WARNING,
            key="alert1",
            format="prometheus",
            team="net",
            labels={"severity": "warning"},
            started=at("05:05:31.8"),
            expires=at("05:10:11.8"),
        ),
        Report(at("05:07:09.4"), "sw1", CRITICAL),
        Report(at("05:07:11.3"), "sw1", OK),
        Override(at("05:07:35"), at("05:52:17"), "ops", "erin"),
        rules=(Rule("rule0", to=("rota:ops",), after=120),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=["05:06 alice-phone sw1-h2/app0", "05:07 erin@example.org sw1-h2/app0"],
    )


def test_flapping_cause_shares_its_reminder_with_a_follower_of_another_team():
    assert_guarantee_holds(
        Report(at("11:27:48.2"), "sw1-h1/sql", CRITICAL),
        Report(at("11:27:50.7"), "sw1", CRITICAL),
        Report(at("11:27:52"), "sw1", OK),
        Report(at("11:30:32.5"), "sw1", CRITICAL),
        Report(at("11:33:15.4"), "sw1", OK),
        Report(at("11:38:37.9"), "sw1", CRITICAL),
        Report(at("11:46:44.4"), "sw1", OK),
        Report(at("11:49:25.1"), "sw1", CRITICAL),
        Report(at("11:49:28"), "sw1", OK),
        Report(at("11:52:06.9"), "sw1", CRITICAL),
        Report(at("11:54:49.8"), "sw1", OK),
        Report(at("11:57:30.5"), "sw1", CRITICAL),
        Report(at("11:57:33.3"), "sw1", OK),
        Report(at("12:00:12.3"), "sw1", CRITICAL),
        Report(at("12:02:55.4"), "sw1", OK),
        Report(at("12:05:35.9"), "sw1", CRITICAL),
        Report(at("12:08:20.4"), "sw1", OK),
        Report(at("12:10:59.5"), "sw1", CRITICAL),
        Report(at("12:13:43.5"), "sw1", OK),
        Report(at("12:16:23.1"), "sw1", CRITICAL),
        Report(at("12:19:06.5"), "sw1", OK),
        Report(at("12:21:46.7"), "sw1", CRITICAL),
        rules=(Rule("rule1", to=("alarm:team", "ops-chat"), escalate=(Step(600, ("contact:boss",)),), repeat=1800),),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice",), 43200), Rota("dba", ("dave", "erin"), 14400)),
        flapping=(3, 600),
        paged=["11:30 ops-chat sw1", "11:30 alice-phone sw1"],
    )


def test_business_service_that_comes_back_waits_for_its_first_cause():
    assert_guarantee_holds(
        GroupingLag(at("17:31:54"), at("17:32:11")),
        Report(at("17:31:55"), "sw2-h0/sql", CRITICAL),
        Report(at("17:31:56"), "shop", CRITICAL),
        Act(at("17:32:00.109"), "sw2-h0/sql", "cancel", on_cause=True),
        Report(at("17:42:06.3"), "sw2-h0/sql", OK),
        Report(at("17:42:07.3"), "shop", OK),
        Report(at("17:45:02.3"), "sw2-h0/sql", CRITICAL),
        Report(at("17:45:03.3"), "shop", CRITICAL),
        rules=(Rule("rule1", to=("rota:ops",)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="web"),
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("sw2-h0", parent="sw2", team="net"),
            Host("shop", team="web"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql")},
        paged=["17:32 alice-phone shop", "17:45 alice-phone sw2-h0/sql"],
    )


def test_new_shift_gets_one_page_for_a_cause_and_an_older_follower():
    assert_guarantee_holds(
        Report(at("14:33:16.4"), "sw1-h1", CRITICAL),
        Report(at("14:35:02.3"), "sw1", CRITICAL),
        Override(at("14:35:07"), at("15:24:50"), "ops", "boss"),
        rules=(Rule("rule2", to=("rota:ops", "ops-chat")),),
        hosts=(Host("sw1-h1", parent="sw1", team="net"),),
        paged=[
            "14:33 ops-chat sw1-h1",
            "14:33 alice-phone sw1-h1",
            "14:35 ops-chat sw1",
            "14:35 boss-phone sw1",
            "15:24 alice-phone sw1",
        ],
    )


def test_end_of_a_window_pages_once_for_a_cause_and_an_older_follower():
    assert_guarantee_holds(
        Report(
            at("14:29:20.8"),
            "sw1-h3/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="a",
            labels={"severity": "warning"},
            started=at("14:29:20.8"),
            expires=at("14:34:00.8"),
        ),
        Report(
            at("14:30:07.2"),
            "sw1-h3/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="b",
            labels={"severity": "warning"},
            started=at("14:30:07.2"),
            expires=at("14:34:47.2"),
        ),
        Report(
            at("14:30:30.8"),
            "sw1-h3/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="a",
            labels={"severity": "warning"},
            started=at("14:29:20.8"),
            expires=at("14:35:10.8"),
        ),
        Report(at("14:32:19.5"), "sw1-h3", CRITICAL),
        Window(at("14:33:52"), at("14:38:52"), host="sw1-h3"),
        Report(
            at("14:34:47.2"),
            "sw1-h3/app0",
            WARNING,
            key="alert1-1",
            format="prometheus",
            replica="b",
            labels={"severity": "warning"},
            started=at("14:30:07.2"),
            expires=at("14:39:27.2"),
        ),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(Host("sw1-h3", parent="sw1", team="net"),),
        paged=["14:29 alice-phone sw1-h3/app0", "14:32 alice-phone sw1-h3", "14:38 alice-phone sw1-h3"],
    )


def test_reminder_is_on_time_when_two_escalations_come_together_under_a_cause():
    assert_guarantee_holds(
        Window(at("09:51:17"), at("10:15:01"), matchers={"instance": "sw1-h2", "alertname": "sw1-h2"}),
        Report(at("09:52:16.9"), "sw1-h2", CRITICAL),
        Report(at("09:52:23.7"), "sw1-h2/http", CRITICAL),
        Report(at("09:52:33.6"), "sw1-h2/queue", CRITICAL),
        Repair(at("09:52:33.6"), "sw1-h2/queue", at("09:55:33.6"), "runner_dies", at("10:02:33.6")),
        Act(at("10:00:10.303"), "sw1-h2", "ack", on_cause=True, with_followers=True),
        Report(at("10:19:17.7"), "sw1-h2", OK),
        rules=(Rule("rule0", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),), repeat=1800),),
        hosts=(Host("sw1-h2", parent="sw1", team="dba"),),
        paged=[
            "09:52 dave-phone sw1-h2/http",
            "09:55 dave-phone sw1-h2/queue",
            "10:02 boss-phone sw1-h2/http",
            "10:05 boss-phone sw1-h2/queue",
        ],
    )


def test_link_in_the_page_about_a_cause_leaves_an_older_follower_its_escalation():
    assert_guarantee_holds(
        Report(at("11:26:24.8"), "sw1-h0/app0", CRITICAL, key="alert1"),
        Act(at("11:26:25.928"), "sw1-h0/app0", "snooze", on_cause=True, duration=120),
        Report(at("11:30:21.7"), "sw1", CRITICAL),
        Report(at("11:30:22.6"), "sw1-h0/disk", UNKNOWN),
        Act(at("11:32:30.898"), "sw1-h0/app0", "ack", from_page="dave-phone"),
        rules=(Rule("rule0", to=("rota:dba",), team="dba", escalate=(Step(300, ("rota:dba/2",)),)),),
        hosts=(Host("sw1-h0", parent="sw1", team="dba"),),
        rotas=(
            Rota("ops", ("alice", "bob", "carol"), 7200),
            Rota("dba", ("dave", "erin"), 43200, hours=(at("08:00:00"), at("18:00:00"))),
        ),
        paged=["11:28 dave-phone sw1-h0/app0", "11:30 dave-phone sw1"],
    )


def test_business_service_pages_when_a_window_takes_it_from_a_member_that_is_back():
    assert_guarantee_holds(
        Report(at("11:42:53.5"), "sw2-h0/sql", CRITICAL),
        Report(at("11:42:54.5"), "shop", CRITICAL),
        Report(at("11:44:14.4"), "sw2-h0/sql", OK),
        Report(at("11:44:15.4"), "shop", OK),
        Report(at("11:45:22"), "sw2-h0/sql", CRITICAL),
        Report(at("11:45:23"), "shop", CRITICAL),
        Window(at("11:46:12"), at("12:25:12"), host="sw2-h0"),
        rules=(Rule("rule0", to=("alarm:team",)),),
        hosts=(
            Host("sw1-h0", parent="sw1", team="net"),
            Host("sw1-h1", parent="sw1", team="dba"),
            Host("sw2-h0", parent="sw2", team="web"),
            Host("shop", team="web"),
        ),
        business_services={"shop": ("sw1-h0", "sw1-h1/http", "sw2-h0/sql")},
        paged=["11:43 web-chat sw2-h0/sql", "11:45 web-chat sw2-h0/sql", "12:25 web-chat sw2-h0/sql"],
    )


def test_crash_loop_that_has_left_its_cause_takes_its_next_step_on_time():
    assert_guarantee_holds(
        Report(at("17:53:05.5"), "sw1-h1", UNKNOWN),
        Report(at("17:53:12.2"), "sw1-h1/disk", CRITICAL),
        Report(at("17:53:21.2"), "sw1", CRITICAL),
        Report(at("18:02:06.2"), "sw1-h1", OK),
        Report(at("18:02:31.3"), "sw1-h1", CRITICAL),
        Report(at("18:03:45.1"), "sw1-h1", OK),
        Report(at("18:05:00.9"), "sw1-h1", CRITICAL),
        Report(at("18:05:18.1"), "sw1-h1", OK),
        Report(at("18:06:09.4"), "sw1-h1", CRITICAL),
        Report(at("18:07:35.1"), "sw1-h1", OK),
        Report(at("18:07:46"), "sw1-h1", CRITICAL),
        Report(at("18:08:31.7"), "sw1-h1", OK),
        Report(at("18:09:36.2"), "sw1-h1", CRITICAL),
        rules=(
            Rule("rule0", to=("rota:ops",), after=30, escalate=(Step(900, ("rota:ops/2",)),)),
            Rule("rule1", to=("rota:ops", "ops-chat")),
        ),
        hosts=(Host("sw1-h1", parent="sw1", team="dba"),),
        rotas=(Rota("ops", ("alice", "bob", "carol"), 43200), Rota("dba", ("dave", "erin"), 43200)),
        paged=[
            "17:53 ops-chat sw1",
            "17:53 bob@example.org sw1",
            "18:08 carol-phone sw1",
            "18:08 carol@example.org sw1",
            "18:08 carol-phone sw1-h1/disk",
            "18:08 carol@example.org sw1-h1/disk",
            "18:09 carol-phone sw1-h1",
            "18:09 carol@example.org sw1-h1",
        ],
    )
