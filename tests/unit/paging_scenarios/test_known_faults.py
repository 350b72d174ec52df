"""The six faults that the manual of 1.2.0 listed."""

from tests.paging_simulator.scenario import (
    CRITICAL,
    OK,
    UNKNOWN,
    WARNING,
    Act,
    Channel,
    Host,
    Outage,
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
from tests.unit.paging_scenarios.playing import assert_guarantee_holds, at

DAYTIME = (at("08:00:00"), at("18:00:00"))


def test_a_past_follower_is_reported_although_a_window_on_its_cause_began_during_the_outage():
    # The simulator cannot stop the workers. Here the sender is down instead.
    assert_guarantee_holds(
        Restart(at("09:59:00"), at("10:30:00")),
        Report(at("10:00:00"), "sw1", CRITICAL),
        Report(at("10:00:01"), "db1", CRITICAL),
        Report(at("10:10:00"), "db1", OK),
        Window(at("10:20:00"), at("11:00:00"), "sw1", host_only=True),
        Report(at("10:40:00"), "sw1", OK),
        rules=(Rule("page", to=("rota:dba",), team="dba"),),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=["10:30 dave-phone db1"],
    )


def test_a_step_is_on_time_for_an_alarm_that_changed_its_cause_while_the_sender_was_down():
    assert_guarantee_holds(
        Report(at("10:00:00"), "db1/sql", CRITICAL),
        Report(at("10:00:01"), "db1", CRITICAL),
        Restart(at("10:01:00"), at("10:08:00")),
        Report(at("10:02:00"), "sw1", CRITICAL),
        Report(at("10:03:00"), "core", CRITICAL),
        Report(at("10:04:00"), "core", OK),
        Report(at("10:05:30"), "sw1", OK),
        Report(at("10:07:00"), "db1", OK),
        Report(at("10:40:00"), "db1/sql", OK),
        rules=(Rule("page", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=[
            "10:00 dave-phone db1",
            "10:08 alice-phone core",
            "10:10 boss-phone db1/sql",
            "10:13 dave-phone db1/sql",
        ],
    )


def test_a_step_is_on_time_for_an_alarm_that_joined_a_group_during_a_repair_and_a_gap_in_the_rota():
    assert_guarantee_holds(
        Report(at("07:58:15"), "db1/sql", WARNING),
        Repair(at("07:58:15"), "db1/sql", at("08:01:15"), "succeeded", at("08:00:45")),
        Report(at("08:00:30"), "db1", CRITICAL),
        Report(at("08:01:00"), "db1", OK),
        Report(at("08:40:00"), "db1/sql", OK),
        rules=(Rule("page", to=("alarm:team",), escalate=(Step(600, ("contact:boss",)),)),),
        hosts=(Host("db1", parent="sw1", team="net"),),
        rotas=(Rota("ops", ("alice",), 43200, hours=DAYTIME), Rota("dba", ("dave",), 43200, hours=DAYTIME)),
        paged=["08:00 alice-phone db1", "08:07 alice-phone db1/sql", "08:08 boss-phone db1/sql"],
    )


def test_the_one_page_about_a_snoozed_follower_names_its_cause():
    assert_guarantee_holds(
        Report(at("15:32:01.3"), "db1", UNKNOWN),
        Report(at("15:56:43"), "db1/app0", WARNING, key="alert1", team="web"),
        Report(at("15:57:07.8"), "db1/app0", WARNING, key="alert2"),
        Act(at("15:58:40.67"), "db1/app0", "snooze", duration=600),
        rules=(Rule("page", to=("alarm:team",), after=120),),
        hosts=(Host("db1", parent="sw2", team="dba"),),
        paged=["15:34 dave-phone db1", "16:08 dave-phone db1/app0"],
    )


def test_the_first_alert_of_a_prometheus_with_a_slow_clock_is_paged_through_its_cause():
    alert = {"key": "alert1", "format": "prometheus", "sender": "slow", "labels": {"severity": "critical"}, "lag": 270}
    times = range(at("10:01:00"), at("10:10:00"), 70)
    first, *repeats = (
        Report(time, "db1/app0", CRITICAL, started=times[0], expires=time + 280, **alert) for time in times
    )
    assert_guarantee_holds(
        Report(at("10:00:55"), "db1", CRITICAL),
        first,
        WorkerRestart(at("10:02:06.3")),
        *repeats,
        Report(at("10:30:00"), "db1", OK),
        rules=(Rule("page", to=("alarm:team",)),),
        hosts=(Host("db1", parent="sw1", team="dba"),),
        paged=["10:01 dave-phone db1"],
    )


def test_a_ladder_stops_when_its_rule_is_edited_just_before_the_next_channel():
    assert_guarantee_holds(
        Report(at("17:44:00.5"), "web1/app0", CRITICAL, key="alert1", labels={"severity": "critical"}),
        Outage(at("17:44:06"), at("20:48:37"), "boss-phone", rejects=False),
        Outage(at("17:44:06"), at("20:48:37"), "ops-chat", rejects=True),
        Act(at("17:44:09.12"), "web1/app0", "changestate", state=WARNING),
        SaveRule(at("17:47:26.4"), Rule("page", to=("ops-chat",), repeat=3600)),
        rules=(Rule("page", to=("ops-chat",), states=(CRITICAL, UNKNOWN), label="severity:critical"),),
        hosts=(Host("web1", parent="sw1", team="web"),),
        fallback=("contact:boss", "ops-chat"),
        per_minute=1,
        ladders={"boss": (Channel("boss-phone"), Channel("boss-sms"), Channel("boss-call", after=1200))},
        paged=[
            "17:44 boss-sms web1/app0",
            "18:44 boss-sms web1/app0",
            "19:44 boss-sms web1/app0",
            "20:44 boss-phone web1/app0",
            "20:44 boss-sms web1/app0",
        ],
    )


def test_alerts_that_join_within_seconds_of_each_other_share_one_page():
    observations = assert_guarantee_holds(
        Report(at("10:00:00"), "db1/app0", CRITICAL, key="alert1"),
        Report(at("10:00:20"), "db1/app0", CRITICAL, key="alert2"),
        Report(at("10:30:00"), "db1/app0", OK),
        rules=(Rule("page", to=("rota:ops",), after=30),),
        hosts=(Host("db1", parent="sw1"),),
        paged=["10:00 alice-phone db1/app0"],
    )
    pages = [message for message in observations.messages if message.is_page]
    assert sum("alert2" in page.alerts for page in pages) == 1
