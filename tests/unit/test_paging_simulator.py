"""Simulated days of on-call duty keep the paging guarantee, and the oracle that says so can be trusted."""

import subprocess
import sys
from dataclasses import replace
from math import inf

import pytest

from tests.paging_simulator import alerts, groups, repairs, scenario
from tests.paging_simulator.generator import generate_day
from tests.paging_simulator.observations import CitedMessage, Prediction
from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.runner import SWEEP_ON_TIME, run_days, simulate
from tests.paging_simulator.scenario import CRITICAL, HOUR, MINUTE, OK, Act, AskWhy, Day, Host, Report, Rota, Rule, Step
from tests.paging_simulator.storm_days import generate_storm_day
from tests.paging_simulator.variations import vary_scenario
from tests.support.checkout import ROOT
from tests.unit.paging_scenarios.playing import build_day

INCIDENTS = {
    *("single_problem", "worsening_problem", "dips", "crash_loop", "slow_crash_loop", "several_alerts"),
    *("storm", "chain_of_causes", "flapping_switch", "blinking_switch", "wrong_host_check", "database_failure"),
}
ALERT_INCIDENTS = {
    *("shared_alarm", "burst_of_alerts", "change_of_severity", "alert_without_host", "lost_recovery"),
    *("returning_alert", "check_beside_alerts", "slow_clock", "late_reports", "reused_id"),
}
GROUP_INCIDENTS = {"similar_alerts", "slow_recovery", "silenced_cause", "alerts_of_several_teams", "long_warning"}
ACTIONS = {"ack", "ackremove", "snooze", "cancel"}


def run_python(*arguments):
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def summary():
    return run_days(range(250, 370))


def test_generated_days_keep_the_guarantee(summary):
    assert summary.violations == {}, "replay one with: python -m tests.paging_simulator --days 1 --seed SEED"


@pytest.mark.main_path
@pytest.mark.full
def test_days_that_once_broke_the_guarantee_keep_it():
    seeds = [646, 662, 1223, 1498, 2801, 3808, 4476, 5101, 5595, 6127, 6157, 7937, 8003]
    seeds += [10647, 14325, 18822, 18955, 20519, 21754, 34822, 35718, 36002]
    assert run_days(seeds).violations == {}


REGRESSIONS = {
    "a follower is paged when the acknowledgement of its recovered cause expires": 808985,
    "a cancelled alarm that closes just before its OK is not reported": 41581,
    "a ladder stops when its person goes off call": 522023,
    "an edit of its rule does not end a problem that has turned unknown": 1200208,
    "an ended alert of a follower is not paged beside its cause": 10000510,
    "a rule that names nobody relies on another rule's report of an ended alert": 10000924,
    "an alert keeps its step beside an acknowledged one that the rule does not match": 10001043,
    "a rule does not rely on another rule's page about an earlier critical spell": 10130809,
    "an alert from a slow clock is grouped under its host": 101015669,
    "the end of a state set by hand does not end a snooze": 101011920,
    "an acknowledgement ends with its problem while the state is set by hand": 700002374,
    "an acknowledgement from a page about a snoozed cause ends with that cause": 800002899,
    "alarms keep their timers when the resolved alarm that linked them is forgotten": 700002347,
    "a step counts from another rule's page, also after a resolution": 910000726,
    "somebody who was escalated to does not get a handover during the pause": 910000888,
    "followers that have outlasted their cause share a page across rules": 910000955,
    "a new alert does not wait behind one that was acknowledged before its page": 910001258,
    "nor behind an acknowledged one that had a cause": 910001468,
}


@pytest.mark.parametrize("seed", REGRESSIONS.values(), ids=list(REGRESSIONS))
@pytest.mark.full
def test_simulated_days_with_rare_coincidences_have_no_paging_violations(seed):
    assert run_days([seed]).violations == {}


def test_generated_days_contain_every_incident_and_operation(summary):
    only_with_higher_seeds = {"Absence", "PageByHand", "Repair", "SourceAck", "WorkerRestart"}
    operations = {kind.__name__ for kind in scenario.Operation.__subclasses__()} - {"Act", *only_with_higher_seeds}
    assert set(summary.operations) == INCIDENTS | ACTIONS | operations


@pytest.mark.full
def test_days_with_automatic_repairs_keep_the_guarantee():
    summary = run_days(range(repairs.FIRST_SEED, repairs.FIRST_SEED + 20))
    assert "Repair" in summary.operations
    assert summary.violations == {}


@pytest.mark.long
def test_days_with_alerts_keep_the_guarantee():
    summary = run_days(range(alerts.FIRST_SEED, alerts.FIRST_SEED + 100))
    assert set(summary.operations) >= ALERT_INCIDENTS | {"SourceAck", "WorkerRestart", "changestate", "resolve"}
    assert summary.violations == {}


@pytest.mark.long
def test_days_with_groups_silences_and_actions_from_pages_keep_the_guarantee():
    summary = run_days(range(groups.FIRST_SEED, groups.FIRST_SEED + 60))
    assert set(summary.operations) >= GROUP_INCIDENTS
    assert summary.violations == {}


@pytest.mark.long
@pytest.mark.parametrize("first_seed", [250, groups.FIRST_SEED])
def test_without_hints_and_timers_each_page_comes_within_70_seconds(first_seed):
    summary = run_days(range(first_seed, first_seed + 25), "sweep_only")
    assert summary.violations == {}, "replay one with --sweep-only --days 1 --seed SEED"


@pytest.mark.full
def test_without_hints_and_timers_pages_wait_for_the_sweep():
    rule = Rule("page", ("rota:ops",), after=120, escalate=(Step(10 * MINUTE, ("contact:boss",)),))
    delays = []
    for start in range(HOUR, HOUR + 60, 5):
        day = build_day(Report(start, "sw1", CRITICAL), Report(start + 20 * MINUTE, "sw1", OK), rules=(rule,))
        messages = simulate(day, "sweep_only").messages
        page, step = (next(sent for sent in messages if sent.destination == to) for to in ("alice-phone", "boss-phone"))
        delays += [page.delivered - (start + 120), step.delivered - (page.created + 10 * MINUTE)]
    # A hint or a timer that still worked would make every page punctual.
    assert min(delays) >= 0
    assert 45 < max(delays) <= SWEEP_ON_TIME


@pytest.mark.full
def test_days_with_a_storm_keep_the_guarantee():
    assert run_days(range(groups.FIRST_SEED, groups.FIRST_SEED + 10), make_day=generate_storm_day).violations == {}


@pytest.mark.full
def test_each_variation_of_a_scenario_is_a_new_day_that_can_be_played():
    days = [vary_scenario(seed) for seed in range(30)]
    assert len({repr((day.site, day.operations)) for day in days}) == len(days)
    assert sum(bool(simulate(day).messages) for day in days) > len(days) / 2


def test_the_oracle_imports_nothing_from_the_product():
    result = run_python("-c", "import sys, tests.paging_simulator.oracle; print(*sys.modules)")
    modules = result.stdout.split()
    assert "tests.paging_simulator.oracle.floor" in modules, result.stderr
    assert [name for name in modules if name.partition(".")[0] == "canopsis"] == []


@pytest.mark.full
def test_the_simulator_prints_a_timeline_when_run_for_a_single_day():
    result = run_python("-m", "tests.paging_simulator", "--days", "1", "--seed", "3")
    assert result.returncode == 0, result.stderr
    assert result.stdout.startswith("Seed 3: ")
    assert " reports critical" in result.stdout


@pytest.mark.long
def test_the_safety_check_reports_every_critical_alarm_lost_to_injected_faults():
    assert set(run_days(range(300), "sabotaged").lost) == {"reported"}


class TestTamperedDay:
    """A switch fails at 11:30 with a server behind it. Alice is on call until noon, then Bob. Nobody acknowledges."""

    START = 11.5 * HOUR

    @pytest.fixture
    def day(self):
        site = replace(
            generate_day(0).site,
            hosts={"switch": Host("switch"), "server": Host("server", parent="switch")},
            rotas=(Rota("ops", ("alice", "bob"), turn=12 * HOUR), Rota("dba", ("dave",), turn=12 * HOUR)),
            rules=(Rule("page", ("rota:ops",), escalate=(Step(10 * MINUTE, ("contact:boss",)),)),),
            fallback=(),
            business_services={},
        )
        operations = (
            Report(self.START, "switch", CRITICAL),
            Report(self.START + 1, "server", CRITICAL),
            AskWhy(self.START + MINUTE, "switch"),
            Report(self.START + HOUR, "server", OK),
            Report(self.START + HOUR, "switch", OK),
        )
        return Day(0, site, operations)

    @pytest.fixture
    def seen(self, day):
        observations = simulate(day)
        assert check_day(day, observations) == []
        return observations

    def kinds(self, day, seen):
        seen.messages.sort(key=lambda message: message.created)
        return {violation.kind for violation in check_day(day, seen)}

    def first_to(self, seen, destination):
        return next(message for message in seen.messages if message.destination == destination)

    @pytest.mark.parametrize("destination", ["alice-phone", "boss-phone", "bob@example.org"])
    def test_oracle_detects_a_dropped_page(self, day, seen, destination):
        seen.explanations.clear()
        seen.messages.remove(self.first_to(seen, destination))
        assert "page_late" in self.kinds(day, seen)

    def test_oracle_detects_an_unnoticed_delivery_failure(self, day, seen):
        page = self.first_to(seen, "alice-phone")
        page.delivered, page.failed = inf, page.delivered
        assert self.kinds(day, seen) == {"page_late", "why_untrue"}

    def test_oracle_detects_a_second_page_within_five_minutes(self, day, seen):
        page, delay = self.first_to(seen, "alice-phone"), 2 * MINUTE
        seen.messages.append(replace(page, id="copy", created=page.created + delay, delivered=page.delivered + delay))
        assert self.kinds(day, seen) == {"too_soon"}

    def test_oracle_detects_a_page_after_an_acknowledgement(self, day, seen):
        seen.explanations.clear()
        acknowledged = replace(day, operations=(*day.operations, Act(self.START + 5 * MINUTE, "switch", "ack")))
        after_ack = simulate(acknowledged)
        after_ack.explanations.clear()
        after_ack.messages.append(replace(self.first_to(seen, "boss-phone"), id="copy"))
        assert "muted_page" in self.kinds(acknowledged, after_ack)

    def test_oracle_detects_a_page_for_a_follower_whose_cause_has_just_recovered(self, day):
        recovered_at = self.START + 15 * MINUTE
        outlasted = replace(day, operations=(*day.operations[:2], Report(recovered_at, "switch", OK)))
        seen = simulate(outlasted)
        page = next(message for message in seen.messages if message.is_page and message.entity == "server")
        page.created = page.delivered = recovered_at + 2 * MINUTE
        assert "page_in_pause" in self.kinds(outlasted, seen)

    def test_oracle_detects_an_active_alarm_labelled_resolved(self, day, seen):
        self.first_to(seen, "alice-phone").subject = "Resolved: switch"
        assert self.kinds(day, seen) == {"resolved_while_open"}

    def test_oracle_detects_an_incorrect_explanation(self, day, seen):
        first_page = self.first_to(seen, "alice-phone")
        seen.explanations[0] = replace(
            seen.explanations[0],
            messages=(CitedMessage(first_page.id, delivered=False, about_cause=False),),
            next=(Prediction(self.START + 5 * MINUTE, "page", "boss-phone"),),
        )
        assert self.kinds(day, seen) == {"why_untrue"}


class TestTamperedAlerts:
    """Three alerts of the web team begin a minute apart. Later, one of another team is acknowledged before its page."""

    START = 10 * HOUR

    @pytest.fixture
    def day(self):
        site = replace(
            generate_day(0).site,
            hosts={"server": Host("server")},
            rotas=(Rota("ops", ("alice",), turn=12 * HOUR), Rota("dba", ("dave",), turn=12 * HOUR)),
            rules=(Rule("page", ("alarm:team",)),),
            business_services={},
        )
        starts = {"a": 0, "b": MINUTE, "c": 2 * MINUTE}
        operations = (
            *(Report(self.START + at, "server/app", CRITICAL, key, team="web") for key, at in starts.items()),
            Report(self.START + HOUR, "server/app", CRITICAL, "d", team="dba"),
            Act(self.START + HOUR + 1, "server/app", "ack"),
        )
        return Day(0, site, operations)

    @pytest.fixture
    def seen(self, day):
        observations = simulate(day)
        assert [message.destination for message in observations.messages] == ["web-chat", "web-chat", "dave-phone"]
        assert check_day(day, observations) == []
        return observations

    @pytest.mark.parametrize(("delay", "kind"), [(MINUTE, "page_late"), (-MINUTE, "too_soon")])
    def test_oracle_detects_a_second_page_at_the_wrong_time(self, day, seen, delay, kind):
        message = seen.messages[1]
        message.created = message.delivered = message.created + delay
        assert kind in {violation.kind for violation in check_day(day, seen)}

    def test_oracle_detects_an_alert_that_no_message_names(self, day, seen):
        del seen.messages[1].alerts["c"]
        assert {violation.detail for violation in check_day(day, seen)} == {"c"}

    def test_oracle_detects_a_team_that_an_acknowledgement_left_unpaged(self, day, seen):
        seen.messages.pop()
        assert [violation.kind for violation in check_day(day, seen)] == ["other_team_unpaged"]
