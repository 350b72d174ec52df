"""The paging guarantee by example. Each test plays a short day from the events to the accepted messages."""

from dataclasses import replace
from math import inf
from random import Random
from typing import NamedTuple

import pytest

from tests.paging_simulator import absences
from tests.paging_simulator.generator import PEOPLE, RECEIVERS, TEAMS
from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.runner import run_days, simulate
from tests.paging_simulator.scenario import (
    CRITICAL,
    HOUR,
    MINUTE,
    OK,
    UNKNOWN,
    WARNING,
    Act,
    Day,
    DeleteRule,
    DisableUser,
    Host,
    Outage,
    Report,
    Restart,
    Rota,
    Rule,
    SaveRule,
    Site,
    Step,
    Window,
    WorkerRestart,
)
from tests.paging_simulator.timeline import format_timeline

START = 10 * HOUR
"""Alice is on call until noon, and Bob after her."""

ALICE, BOB, BOSS, CHAT, FALLBACK = "alice-phone", "bob@example.org", "boss-phone", "ops-chat", "noc"
ON_CALL = Rule("page", ("rota:ops",), states=(CRITICAL,))
THEN_BOSS = replace(ON_CALL, escalate=(Step(15 * MINUTE, ("contact:boss",)),))
DAILY = {"repeat": 24 * HOUR}
"""Keeps the hourly reminders of a critical alarm out of a test that is about other pages."""

SITE = Site(
    hosts={host.name: host for host in (Host("sw", team="net"), Host("db", "sw", "dba"), Host("web", "sw", "net"))},
    contacts=PEOPLE | TEAMS,
    rotas=(Rota("ops", ("alice", "bob"), turn=12 * HOUR), Rota("dba", ("dave",), turn=12 * HOUR)),
    receivers=RECEIVERS,
    pagers=("pager",),
    rules=(ON_CALL,),
    fallback=(FALLBACK,),
    flapping=None,
    delays={},
    resolve_delay=MINUTE,
)


class Received(NamedTuple):
    """A message that was accepted, `minute` minutes after the start. The subject is without the check's output."""

    minute: int
    destination: str
    subject: str


def observe(*operations, **site):
    """Play operations whose times are seconds since the start, and check the day against the oracle."""
    shifted = []
    for operation in sorted(operations, key=lambda each: each.at):
        end = {"until": START + operation.until} if hasattr(operation, "until") else {}
        shifted.append(replace(operation, at=START + operation.at, **end))
    day = Day(0, replace(SITE, **site), tuple(shifted))
    observations = simulate(day)
    violations = check_day(day, observations)
    assert violations == [], format_timeline(day, observations, violations)
    return observations


def received_of(messages) -> list[Received]:
    delivered = sorted((message for message in messages if message.delivered < inf), key=lambda each: each.delivered)
    return [
        Received(
            int(message.delivered - START) // MINUTE,
            message.destination,
            message.subject.partition(f": {message.entity} is ")[0],
        )
        for message in delivered
    ]


def play(*operations, **site) -> list[Received]:
    return received_of(observe(*operations, **site).messages)


def pages(*operations, **site) -> list[Received]:
    return received_of(message for message in observe(*operations, **site).messages if message.is_page)


def crash_loop(entity, *, down, up, times):
    for number in range(times):
        yield Report(number * (down + up), entity, CRITICAL)
        yield Report(number * (down + up) + down, entity, OK)


class TestPeople:
    FAILS = Report(0, "db/raid", CRITICAL)
    DEAD_PAGER = Outage(-1, 14 * HOUR, ALICE, rejects=True)

    def test_failed_page_escalates_even_if_a_chat_room_was_notified(self):
        assert pages(self.DEAD_PAGER, self.FAILS, rules=(replace(THEN_BOSS, to=("rota:ops", CHAT)),))[:2] == [
            (0, CHAT, "CRITICAL db raid"),
            (0, BOSS, "CRITICAL db raid (escalated)"),
        ]

    def test_failed_page_uses_the_fallback_even_if_another_rule_notified_a_chat(self):
        received = pages(self.DEAD_PAGER, self.FAILS, rules=(ON_CALL, Rule("chat", (CHAT,))))
        assert (0, FALLBACK, "CRITICAL db raid (fallback)") in received

    def test_a_chat_room_in_the_fallback_does_not_stand_in_for_the_person_on_call(self):
        short_outage = replace(self.DEAD_PAGER, until=20 * MINUTE)
        received = pages(short_outage, self.FAILS, Report(HOUR, "db/raid", OK), fallback=(CHAT,))
        assert received == [(0, CHAT, "CRITICAL db raid (fallback)"), (30, ALICE, "CRITICAL db raid")]

    def test_a_chat_room_does_not_stand_in_for_a_pager_of_its_step(self):
        outage, rule = replace(self.DEAD_PAGER, destination="pager"), replace(THEN_BOSS, to=("pager", CHAT))
        assert (0, BOSS, "CRITICAL db raid (escalated)") in pages(outage, self.FAILS, rules=(rule,))

    @pytest.mark.parametrize("receiver", ["pager", "web-chat"])
    def test_a_chat_room_does_not_stand_in_for_the_receiver_of_another_rule(self, receiver):
        rules = (Rule("page", (receiver,)), Rule("chat", (CHAT,)))
        received = pages(replace(self.DEAD_PAGER, destination=receiver), self.FAILS, rules=rules)
        assert (0, FALLBACK, "CRITICAL db raid (fallback)") in received

    def test_the_next_member_is_paged_in_place_of_a_disabled_user(self):
        received = pages(DisableUser(-1, "alice"), self.FAILS, Report(HOUR, "db/raid", OK), rules=(THEN_BOSS,))
        assert received == [(0, BOB, "CRITICAL db raid"), (15, BOSS, "CRITICAL db raid (escalated)")]

    def test_the_next_person_on_call_learns_of_an_acknowledged_alarm(self):
        assert play(self.FAILS, Act(MINUTE, "db/raid", "ack")) == [
            (0, ALICE, "CRITICAL db raid"),
            (120, BOB, "CRITICAL db raid (handover, acknowledged)"),
        ]


class TestCauses:
    STALE_HOST = (Report(0, "db", CRITICAL), Report(MINUTE, "db/raid", OK), Report(20 * MINUTE, "db/raid", CRITICAL))

    def test_service_that_was_ok_after_its_host_failed_is_paged_separately(self):
        assert pages(*self.STALE_HOST)[:2] == [(0, ALICE, "CRITICAL db"), (20, ALICE, "CRITICAL db raid")]

    def test_host_only_window_does_not_mute_an_independently_failing_service(self):
        received = pages(Window(-1, HOUR, "db", host_only=True), *self.STALE_HOST)
        assert received[0] == (20, ALICE, "CRITICAL db raid")

    def test_a_page_does_not_describe_a_host_in_the_unknown_state_as_down(self):
        first, *_ = pages(Report(0, "db", UNKNOWN), Report(1, "db/raid", CRITICAL))
        assert first.subject == "CRITICAL db"

    def test_grouped_alarms_that_join_long_after_the_page_share_one_summary(self):
        late = (Report(HOUR, "db", CRITICAL), Report(HOUR + MINUTE, "web", CRITICAL))
        assert pages(Report(0, "sw", CRITICAL), *late)[:3] == [
            (0, ALICE, "CRITICAL sw"),
            (60, ALICE, "CRITICAL 1 new alarm related to sw"),
            (120, BOB, "CRITICAL sw is down (handover): 2 related alarms on 2 hosts"),
        ]

    def test_flapping_cause_delays_a_page_by_at_most_ten_minutes(self):
        first, *_ = pages(Report(0.5, "db/sql", CRITICAL), *crash_loop("sw", down=1.5, up=48.5, times=100))
        assert first.minute <= 10

    @pytest.mark.parametrize(("switch_reports_at", "after"), [(0, 5), (150, 5 * MINUTE), (299, 5 * MINUTE)])
    def test_a_dead_switch_with_sixty_hosts_is_one_line_and_one_page_for_each_person(self, switch_reports_at, after):
        random = Random(0)
        behind = [Host(f"h{number}", "sw", ("net", "dba")[number % 2]) for number in range(60)]
        reports = [Report(round(random.uniform(0.1, 5 * MINUTE), 1), host.name, CRITICAL) for host in behind]
        recoveries = [Report(HOUR + random.randrange(30), host.name, OK) for host in behind]
        observations = observe(
            *(Report(switch_reports_at, "sw", CRITICAL), *reports, Report(HOUR, "sw", OK), *recoveries),
            hosts={host.name: host for host in (SITE.hosts["sw"], *behind)},
            rules=(Rule("page", ("alarm:team",), after=after, **DAILY),),
        )
        rows = {
            alarm.entity: [row for at, row in alarm.rows if at < START + HOUR] for alarm in observations.alarms.values()
        }
        assert [entity for entity, history in rows.items() if not history[-1].cause] == ["sw"]
        paged = sorted((message.destination, message.entity) for message in observations.messages if message.is_page)
        assert paged == [(ALICE, "sw"), ("dave-phone", "sw")]


class TestBusinessServices:
    """The portal contains the shop, which contains a database and a web server."""

    FAILURE = (Report(0, "db/sql", CRITICAL), Report(1, "shop", CRITICAL), Report(1, "portal", CRITICAL))
    RECOVERY = (Report(HOUR + 1.5, "db/sql", OK), Report(HOUR + 2.5, "shop", OK), Report(HOUR + 2.5, "portal", OK))
    SUBJECT = "CRITICAL db sql; Portal and Shop are affected"

    def site(self, rule=ON_CALL):
        return {
            "hosts": SITE.hosts | {name: Host(name, team="net") for name in ("shop", "portal")},
            "business_services": {"shop": ("db/sql", "web"), "portal": ("shop",)},
            "rules": (rule,),
        }

    def test_one_failure_is_one_page_and_one_acknowledgement_stops_its_escalation(self):
        assert play(*self.FAILURE, Act(MINUTE, "db/sql", "ack"), *self.RECOVERY, **self.site(THEN_BOSS)) == [
            (0, ALICE, self.SUBJECT),
            (61, ALICE, "Resolved: db sql. All 2 related alarms have cleared."),
        ]

    def test_the_recovery_of_a_member_is_not_reported_as_critical(self):
        received = play(*self.FAILURE, *self.RECOVERY, **self.site(Rule("all", ("rota:ops",))))
        assert received[1:] == [(61, ALICE, "Resolved: db sql. All 2 related alarms have cleared.")]

    @pytest.mark.parametrize("acknowledged_at", [3, MINUTE])
    def test_the_team_of_the_business_services_is_paged_once(self, acknowledged_at):
        ack, site = Act(acknowledged_at, "db/sql", "ack"), self.site(Rule("teams", ("alarm:team",)))
        received = pages(*self.FAILURE, ack, *self.RECOVERY, **site)
        assert [message for message in received if message.destination == ALICE] == [(0, ALICE, self.SUBJECT)]

    def test_a_window_on_a_member_does_not_mute_an_alarm_that_the_business_service_raises(self):
        received = pages(Window(-1, 2 * HOUR, "db"), *self.FAILURE, *self.RECOVERY, **self.site())
        assert received == [(0, ALICE, "CRITICAL Shop is down; Portal is affected: db/sql")]

    def test_business_services_stay_one_page_when_the_cause_of_their_member_is_in_a_window(self):
        planned = (Window(-2, 2 * HOUR, "sw"), Report(-1, "sw", CRITICAL), Report(HOUR, "sw", OK))
        assert len(pages(*planned, *self.FAILURE, *self.RECOVERY, **self.site())) == 1

    def test_a_member_that_returns_at_once_is_neither_delayed_nor_paged_again(self):
        loop = [*crash_loop("db/sql", down=10 * MINUTE, up=30, times=2)]
        site = self.site(Rule("teams", ("alarm:team",), states=(CRITICAL,)))
        received = play(*loop, *(replace(report, entity="shop") for report in loop), delays={"sql": 2 * MINUTE}, **site)
        assert [message.minute for message in received if message.destination == "dave-phone"] == [
            2,
            21,
        ]  # Its resolution.


class TestClocks:
    @pytest.mark.parametrize("keys", [["", "", ""], "aaa", "abc"], ids=["plain check", "one key", "new keys"])
    @pytest.mark.parametrize(("up", "minutes"), [(10, [2]), (90, [3]), (6 * MINUTE, [])])
    def test_a_delay_rule_adds_up_the_failures_of_a_crash_loop(self, keys, up, minutes):
        loop = crash_loop("db/sql", down=115, up=up, times=3)
        reports = [replace(report, key=keys[number // 2]) for number, report in enumerate(loop)]
        received = pages(*reports, WorkerRestart(114 + up), delays={"sql": 2 * MINUTE})
        assert [page.minute for page in received[:1]] == minutes

    @pytest.mark.parametrize("entities", [["db"], ["sw", "db"]], ids=["alone", "with a cause"])
    @pytest.mark.parametrize("overlap", [0, 30])
    def test_a_renamed_rule_continues_its_escalation(self, entities, overlap):
        rule = replace(THEN_BOSS, **DAILY)
        renaming = (SaveRule(12 * MINUTE, replace(rule, id="new")), DeleteRule(12 * MINUTE + overlap, "page"))
        received = pages(*(Report(0, entity, CRITICAL) for entity in entities), *renaming, rules=(rule,))
        assert [page[:2] for page in received] == [(0, ALICE), (15, BOSS), (120, BOB)]

    @pytest.mark.parametrize("entities", [["db"], ["sw", "db"]], ids=["alone", "with a cause"])
    @pytest.mark.parametrize(("fails_at", "paged"), [(0, [(20, ALICE), (35, BOSS), (120, BOB)]), (6 * MINUTE, [])])
    def test_a_page_that_fell_due_within_the_hours_is_sent_when_the_sender_is_back(self, entities, fails_at, paged):
        rule = replace(THEN_BOSS, team="dba", hours=(8 * HOUR, START + 5 * MINUTE))
        failures = [Report(fails_at, entity, CRITICAL) for entity in entities]
        assert [page[:2] for page in pages(Restart(-1, 20 * MINUTE), *failures, rules=(rule,))] == paged

    def test_the_wait_for_a_cause_ends_before_the_hours_of_the_rule_do(self):
        rule = replace(ON_CALL, after=2 * MINUTE, hours=(8 * HOUR, START + 3 * MINUTE))
        received = pages(Report(0, "db/sql", CRITICAL), Report(100, "db", CRITICAL), rules=(rule,))
        assert [message.destination for message in received] == [ALICE, BOB]  # Bob takes over at noon.
        assert received[0].minute < 5

    def test_a_crash_loop_that_stays_down_uses_the_fallback_after_a_failed_reminder(self):
        loop = (
            *crash_loop("db/sql", down=10 * MINUTE, up=2 * MINUTE, times=3),
            Report(36 * MINUTE, "db/sql", CRITICAL),
        )
        outage = Outage(20 * MINUTE, 2 * HOUR, ALICE, rejects=True)
        received = pages(*loop, outage, rules=(replace(ON_CALL, repeat=30 * MINUTE),))
        assert (29, FALLBACK, "CRITICAL db sql (fallback)") in received

    def test_repeated_short_failures_are_paged_once_they_add_up_to_the_rule_delay(self):
        received = play(*crash_loop("db/sql", down=110, up=70, times=30), rules=(replace(ON_CALL, after=2 * MINUTE),))
        assert received[0] == (3, ALICE, "CRITICAL db sql")
        assert [message.subject for message in received if message.subject.startswith("Resolved")] == [
            "Resolved: db sql"
        ]

    def test_repeated_failures_escalate_even_if_each_is_shorter_than_the_escalation_delay(self):
        received = pages(*crash_loop("db/sql", down=10 * MINUTE, up=90, times=5), rules=(THEN_BOSS,))
        assert (15, BOSS, "CRITICAL db sql (escalated)") in received

    def test_escalation_continues_when_a_critical_alarm_turns_unknown(self):
        received = pages(Report(0, "db/sql", CRITICAL), Report(MINUTE, "db/sql", UNKNOWN), rules=(THEN_BOSS,))
        assert (15, BOSS, "UNKNOWN db sql (escalated)") in received

    def test_escalation_stops_when_the_state_drops_below_the_rules_threshold(self):
        received = pages(Report(0, "db/sql", CRITICAL), Report(MINUTE, "db/sql", WARNING), rules=(THEN_BOSS,))
        assert received == [(0, ALICE, "CRITICAL db sql")]

    def test_an_escalation_that_has_begun_outlasts_the_hours_of_its_rule(self):
        rule = replace(THEN_BOSS, hours=(8 * HOUR, START + 5 * MINUTE))
        assert pages(Report(0, "db/sql", CRITICAL), rules=(rule,)) == [
            (0, ALICE, "CRITICAL db sql"),
            (15, BOSS, "CRITICAL db sql (escalated)"),
            (120, BOB, "CRITICAL db sql (handover)"),
        ]


class TestNewEvidence:
    FAILS = Report(0, "db/sql", CRITICAL, "disk")

    @pytest.mark.parametrize("action", ["ack", "cancel"])
    def test_a_problem_that_returns_after_ok_is_paged_despite_an_earlier_ack_or_cancel(self, action):
        recovers, returns = replace(self.FAILS, at=120, state=OK), replace(self.FAILS, at=150)
        assert pages(self.FAILS, Act(MINUTE, "db/sql", action), recovers, returns)[:2] == [
            (0, ALICE, "CRITICAL db sql"),
            (2, ALICE, "CRITICAL db sql (back)"),
        ]

    @pytest.mark.parametrize(("action", "note"), [("ack", "acknowledgement"), ("cancel", "cancellation")])
    def test_a_new_alert_on_an_acknowledged_or_cancelled_alarm_pages_again(self, action, note):
        received = pages(self.FAILS, Act(MINUTE, "db/sql", action), replace(self.FAILS, at=10 * MINUTE, key="locks"))
        assert received[1] == (10, ALICE, f"CRITICAL db sql ({note} ended, 2 alerts)")

    def test_cancelling_a_cause_mutes_its_group_until_a_follower_gets_worse(self):
        storm = (Report(0, "sw", CRITICAL), Report(1, "web", CRITICAL), Report(1, "db", WARNING))
        received = pages(*storm, Act(MINUTE, "sw", "cancel"), Report(20 * MINUTE, "db", CRITICAL))
        assert [message.minute for message in received[:2]] == [0, 20]

    @pytest.mark.parametrize(("fails_at", "paged_at"), [(1, [0, 25]), (15 * MINUTE, [0, 15, 25, 30])])
    def test_the_end_of_a_snooze_pages_only_for_followers_that_it_alone_muted(self, fails_at, paged_at):
        mutes = (Act(MINUTE, "sw", "ack"), Act(20 * MINUTE, "sw", "snooze", duration=10 * MINUTE))
        never_muted = Report(25 * MINUTE, "web", CRITICAL)
        failures = (Report(0, "sw", CRITICAL), Report(fails_at, "db", CRITICAL))
        received = pages(*failures, *mutes, never_muted, rules=(replace(ON_CALL, **DAILY),))
        assert [message.minute for message in received if message.destination == ALICE] == paged_at

    def test_the_timeout_of_a_rule_for_followers_ends_the_acknowledgement_of_their_cause(self):
        rule = replace(ON_CALL, team="dba", ack_timeout=20 * MINUTE)
        received = pages(Report(0, "sw", CRITICAL), Report(1, "db", CRITICAL), Act(MINUTE, "sw", "ack"), rules=(rule,))
        assert [message.minute for message in received[:2]] == [0, 21]

    @pytest.mark.parametrize("states", [(), (CRITICAL,)])
    @pytest.mark.parametrize("key", ["", "disk"])
    def test_an_acknowledged_check_that_swings_between_two_states_sends_nothing(self, key, states):
        swings = [Report(10 * number, "db/sql", (CRITICAL, WARNING)[number % 2], key) for number in range(11)]
        received = play(*swings, Act(9, "db/sql", "ack"), rules=(Rule("page", ("contact:alice",), states),))
        assert received == [(0, ALICE, "CRITICAL db sql")]

    def test_same_alert_key_keeps_the_acknowledgement(self):
        again, recovers = replace(self.FAILS, at=10 * MINUTE), replace(self.FAILS, at=HOUR, state=OK)
        assert pages(self.FAILS, Act(MINUTE, "db/sql", "ack"), again, recovers) == [(0, ALICE, "CRITICAL db sql")]


class TestPastProblems:
    def test_a_later_window_on_the_cause_does_not_swallow_the_report(self):
        reports = [Report(at, name, state) for at, state in ((0, CRITICAL), (600, OK)) for name in ("sw", "db")]
        window, rule = Window(630, 2 * HOUR, "sw", host_only=True), replace(ON_CALL, team="dba")
        assert [message[:2] for message in play(Restart(-1, HOUR), *reports, window, rules=(rule,))] == [(60, ALICE)]

    def test_a_problem_that_began_and_ended_while_the_sender_was_down_is_reported_once(self):
        received = play(Restart(-1, HOUR), Report(0, "db/sql", CRITICAL), Report(50 * MINUTE, "db/sql", OK))
        assert received == [(60, ALICE, "Was CRITICAL for 50m: db sql")]

    def test_page_delayed_past_recovery_becomes_one_past_tense_message(self):
        outage = Outage(-1, 100, ALICE, rejects=False)
        received = play(outage, Report(0, "db/sql", CRITICAL), Report(20, "db/sql", OK), rules=(THEN_BOSS,))
        assert [message[1:] for message in received] == [(ALICE, "Was CRITICAL for 20s: db sql")]

    def test_storm_that_ended_during_sender_downtime_sends_one_message(self):
        reports = [Report(at, name, state) for at, state in ((0, CRITICAL), (600, OK)) for name in ("sw", "db", "web")]
        assert [message[:2] for message in play(Restart(-1, HOUR), *reports)] == [(60, ALICE)]


def test_an_alarm_keeps_its_escalation_time_when_it_joins_another_group():
    received = pages(
        Report(0, "db", CRITICAL),
        Report(1, "db/sql", CRITICAL),
        Report(10 * MINUTE, "sw", CRITICAL),
        # The change of state brings the host and its service into the group of the switch.
        Report(12 * MINUTE, "db", UNKNOWN),
        Act(13 * MINUTE, "db", "ack"),
        rules=(replace(THEN_BOSS, **DAILY),),
    )
    assert [message.minute for message in received if message.destination == BOSS] == [15]


def test_days_with_absences_and_failing_templates_keep_the_guarantee():
    summary = run_days(range(absences.FIRST_SEED, absences.FIRST_SEED + 10))
    assert summary.violations == {}
    assert summary.operations["Absence"]
