"""Simulated days of on-call duty keep the paging guarantee, and the oracle that says so can be trusted."""

import json
import subprocess
import sys
from dataclasses import replace
from math import inf

import pytest

from tests.paging_simulator import alerts, personal_paging, repairs, scenario
from tests.paging_simulator.generator import generate_day
from tests.paging_simulator.known_faults import KNOWN_FAULTS
from tests.paging_simulator.observations import CitedMessage, Prediction
from tests.paging_simulator.oracle import check_day
from tests.paging_simulator.runner import run_days, simulate
from tests.paging_simulator.scenario import CRITICAL, HOUR, MINUTE, OK, Act, AskWhy, Day, Host, Report, Rota, Rule, Step
from tests.support.checkout import ROOT

INCIDENTS = {
    *("single_problem", "worsening_problem", "dips", "crash_loop", "slow_crash_loop", "several_alerts"),
    *("storm", "chain_of_causes", "flapping_switch", "blinking_switch", "wrong_host_check", "database_failure"),
}
ALERT_INCIDENTS = {
    *("shared_alarm", "burst_of_alerts", "change_of_severity", "alert_without_host", "lost_recovery"),
    *("returning_alert", "check_beside_alerts", "slow_clock", "late_reports", "reused_id"),
}
ACTIONS = {"ack", "ackremove", "snooze", "cancel"}


def run_python(*arguments):
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def summary():
    return run_days(range(250, 370))


def test_generated_days_keep_the_guarantee(summary):
    assert summary.violations == {}, "replay one with: python -m tests.paging_simulator --days 1 --seed SEED"


def test_days_that_once_broke_the_guarantee_keep_it():
    seeds = [646, 662, 1223, 1498, 2801, 3808, 4476, 5101, 5595, 6127, 6157, 7937, 8003]
    seeds += [10647, 14325, 18822, 18955, 20519, 21754, 34822, 35718, 36002]
    assert run_days(seeds).violations == {}


REGRESSIONS = {
    "a cause is paged on time while its followers wait": 31804,
    "a follower keeps its step under a cause that has paged before": 33161,
    "a cause that fails again during the escalation of its followers is paged": 37623,
    "muting a follower does not restart the steps of its cause": 210483,
    "a stale link to a cause does not cover a short failure": 34470,
    "a stale link to a cause does not mute a short failure": 40997,
    "a page about the cause does not cover a follower that was OK": 36148,
    "a follower that a delivered page counted gets no second one": 100709,
    "a follower that a pending page counted gets no second one": 37451,
    "a chat gets one fallback page for all teams": 100142,
    "a rule that names nobody reminds the fallback that it paged": 101098,
    "a rule that names nobody reminds the fallback that another rule paged": 40547,
    "reminders count from the page that another rule sent": 103642,
    "a disabled user gets no updates": 386,
    "a finished escalation does not start again outside the hours of its rule": 210708,
    "a follower does not inherit the step of alarms without a team": 213388,
    "a former cause does not cover a problem that began after leaving it": 504551,
    "a page covers a new follower although the first one is muted": 605113,
    "a rule does not rely on a page from before its problem": 501263,
    "a follower that got worse while the sender was down is reported": 502188,
    "a shared report of a past problem does not subscribe beyond the shift": 502360,
    "a late follower keeps its step when the snooze of its recovered cause ends": 405376,
    "the fallback follows when a crash loop stays down and its page fails": 402079,
    "the past problem of a follower is reported to its own team": 300234,
    "a shift that begins during the wait for a cause does not delay the next step": 214329,
    "a follower that returns to the state in which its group was muted stays muted": 520006,
    "a follower does not wait for a cause that has been paged": 803617,
    "a follower is paged when the acknowledgement of its recovered cause expires": 808985,
    "the end of a window does not page a follower of a cancelled cause": 804690,
    "the end of a snooze does not page a follower of a cancelled cause": 710981,
    "a cancelled alarm that closes just before its OK is not reported": 41581,
    "a ladder stops when its person goes off call": 522023,
    "a delay rule on a cause does not restart the steps of its followers": 1001754,
    "the end of a snooze that covered only a cancelled follower pages nobody": 1002101,
    "a page shows the state of a follower that has just failed again": 1107690,
    "a follower keeps its step when its host leaves the group with it": 1107724,
    "an edit of its rule does not end a problem that has turned unknown": 1200208,
    "a cause is not reported as past while it pages for its followers": 1205845,
    "a shift that begins during the wait for a repair does not delay the next step": 3000456,
    "a check does not rejoin a switch that its host has ruled out": 3009140,
    "the wait for a repair ends before the hours of the rule do": 3012811,
    "an ended alert of a follower is not paged beside its cause": 10000510,
    "a rule that names nobody relies on another rule's report of an ended alert": 10000924,
    "an alert keeps its step beside an acknowledged one that the rule does not match": 10001043,
    "a snoozed alert that returns does not get its one page twice": 10001248,
    "a page by hand during the break of an alert does not cover its return": 10002026,
    "an alert that a person resolves before its summary is reported as past": 10002338,
    "no update announces a worse alert while its page waits for grouping": 10002933,
    "the timeout of another alert's rule does not end the acknowledgement of one alert": 10140190,
    "a rule does not rely on another rule's page about an earlier critical spell": 10130809,
    "a follower keeps its step when its cause is muted after it has left": 10131746,
    "a chat in the fallback gets no page for each alert that joins": 100202461,
    "a window on other alerts does not restart the escalation of one in a break": 100201690,
    "an alert that returns after a window is paged": 100201347,
    "the failures of a plain check add up when an alert begins in its break": 100202030,
    "a page by hand does not stand for the report of an alert that has ended": 100204365,
    "another team gets its one page after an acknowledgement within a window": 10200250,
    "an alarm that leaves its group does not announce its state again": 10201052,
    "no alert waits for a summary to a fallback that has received nothing": 10200632,
    "the end of a snooze does not page a follower of an acknowledged group": 10201147,
    "an alarm that is marked as not notified does not wait for its repair": 100202593,
    "alerts share a summary after a source has acknowledged one": 101000482,
    "an alert waits for the summary although it ends an acknowledgement": 101004511,
    "the first alert beside a plain check is named at once": 101003818,
    "a plain check keeps its clock if it follows an alert while the sender is down": 101004997,
    "alerts share a summary while the fallback is being retried": 101005478,
    "an alert that returns from a milder state in a window is paged": 101005505,
    "a failure after a resolution by hand is paged although the sender was down": 101015963,
    "an alert that was first paged as a warning is paged when it is critical again": 101021685,
    "a worse state at the fallback does not delay the next alert": 101025961,
    "the repair of a later cause does not hide a failure from the sender's downtime": 101008567,
    "a failure after a cancelled alarm is reported although the sender was down": 101021348,
    "a restarted worker keeps the last OK check of an alarm that a person resolves": 101026784,
    "a step that had nobody on call pages the next shift after the rule's hours": 101013400,
    "each team's alert keeps its step in the next alarm": 101017363,
    "a page by hand goes on when only an acknowledged alert is left": 101018737,
    "an alert keeps its step if its group ends during its short recovery": 101019788,
    "a check that gets worse after a state set by hand is paged at once": 101028493,
    "an alert whose acknowledgement expires starts at the first step": 101021887,
    "an alert from a slow clock is grouped under its host": 101015669,
    "another rule's page is enough for a team whose alert somebody else has muted": 101011066,
    "the end of a state set by hand does not end a snooze": 101011920,
    "a fallback page names the ended alert that it is about": 101029135,
    "a page does not announce a worse state that an update has announced": 101024763,
    "a page about an ended alert covers the firing one that it lists": 101029406,
    "the recovery of one alert does not rule out the cause of another": 103000700,
    "an acknowledgement within a window ends a page by hand": 103001363,
    "an acknowledgement of one alert does not end a page by hand": 104003174,
}


@pytest.mark.parametrize("seed", REGRESSIONS.values(), ids=list(REGRESSIONS))
def test_simulated_days_with_rare_coincidences_have_no_paging_violations(seed):
    assert run_days([seed]).violations == {}


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(705846, id="a follower that was paged does not wait for its cause when a snooze ends"),
        pytest.param(705097, id="a follower that was paged alone is not paged again when it rejoins its group"),
    ],
)
def test_simulated_days_without_personal_paging_have_no_violations(seed, monkeypatch):
    monkeypatch.setattr(personal_paging, "FIRST_SEED", inf)
    assert run_days([seed]).violations == {}


def test_generated_days_contain_every_incident_and_operation(summary):
    only_with_higher_seeds = {"Absence", "PageByHand", "Repair", "SourceAck", "WorkerRestart"}
    operations = {kind.__name__ for kind in scenario.Operation.__subclasses__()} - {"Act", *only_with_higher_seeds}
    assert set(summary.operations) == INCIDENTS | ACTIONS | operations


def test_days_with_automatic_repairs_keep_the_guarantee():
    summary = run_days(range(repairs.FIRST_SEED, repairs.FIRST_SEED + 20))
    assert "Repair" in summary.operations
    assert summary.violations == {}


@pytest.mark.full
def test_days_with_alerts_keep_the_guarantee():
    summary = run_days(range(alerts.FIRST_SEED, alerts.FIRST_SEED + 100))
    assert set(summary.operations) >= ALERT_INCIDENTS | {"SourceAck", "WorkerRestart", "changestate", "resolve"}
    assert summary.violations == {}


def test_the_oracle_imports_nothing_from_the_product():
    result = run_python("-c", "import sys, tests.paging_simulator.oracle; print(*sys.modules)")
    modules = result.stdout.split()
    assert "tests.paging_simulator.oracle.guarantee" in modules, result.stderr
    assert [name for name in modules if name.partition(".")[0] == "canopsis"] == []


def test_the_simulator_prints_a_timeline_when_run_for_a_single_day():
    result = run_python("-m", "tests.paging_simulator", "--days", "1", "--seed", "3")
    assert result.returncode == 0, result.stderr
    assert result.stdout.startswith("Seed 3: ")
    assert " reports critical" in result.stdout


@pytest.mark.long
def test_the_oracle_finds_the_known_faults_of_release_1_1_0():
    days = ("--days", "600", "--seed", str(alerts.FIRST_SEED))
    result = run_python("-m", "tests.paging_simulator", *days, "--release", "1.1.0", "--json")
    assert result.returncode == 1, result.stderr
    assert set(json.loads(result.stdout)["faults"]) == {fault.__name__ for fault in KNOWN_FAULTS}


@pytest.mark.long
def test_the_safety_check_reports_every_critical_alarm_lost_to_injected_faults():
    assert set(run_days(range(3000), "sabotaged").lost) == {"reported"}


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

    def alarm_of(self, seen, entity):
        return next(alarm for alarm in seen.alarms.values() if alarm.entity == entity)

    @pytest.mark.parametrize(
        ("destination", "kind"),
        [("alice-phone", "silence"), ("boss-phone", "page_late"), ("bob@example.org", "page_late")],
    )
    def test_oracle_detects_a_dropped_page(self, day, seen, destination, kind):
        seen.explanations.clear()
        seen.messages.remove(self.first_to(seen, destination))
        assert kind in self.kinds(day, seen)

    def test_oracle_detects_an_unnoticed_delivery_failure(self, day, seen):
        page = self.first_to(seen, "alice-phone")
        page.delivered, page.failed = inf, page.delivered
        assert self.kinds(day, seen) == {"silence", "waited_too_long", "why_untrue"}

    def test_oracle_detects_a_duplicate_page(self, day, seen):
        page, delay = self.first_to(seen, "alice-phone"), 5 * MINUTE
        seen.messages.append(replace(page, id="copy", created=page.created + delay, delivered=page.delivered + delay))
        assert self.kinds(day, seen) == {"flood"}

    def test_oracle_detects_a_separate_page_for_a_grouped_alarm(self, day, seen):
        page = self.first_to(seen, "alice-phone")
        seen.messages.append(replace(page, id="copy", entity="server", alarm_id=self.alarm_of(seen, "server").id))
        assert self.kinds(day, seen) == {"follower_paged_alone"}

    def test_oracle_detects_a_page_to_the_previous_shift(self, day, seen):
        seen.messages.append(replace(self.first_to(seen, "alice-phone"), id="copy", created=self.START + 45 * MINUTE))
        assert self.kinds(day, seen) == {"page_without_reason"}

    def test_oracle_detects_an_early_step(self, day, seen):
        seen.explanations.clear()
        step = self.first_to(seen, "boss-phone")
        step.created = step.delivered = step.created - MINUTE
        assert self.kinds(day, seen) == {"step_too_early"}

    def test_oracle_detects_an_update_to_the_previous_shift(self, day, seen):
        resolution = next(message for message in seen.messages if message.is_resolution)
        seen.messages.append(replace(resolution, id="copy", destination="alice-phone"))
        assert self.kinds(day, seen) == {"update_off_call"}

    def test_oracle_detects_an_active_alarm_labelled_resolved(self, day, seen):
        self.first_to(seen, "alice-phone").subject = "Resolved: switch"
        assert self.kinds(day, seen) == {"resolved_while_open"}

    def test_oracle_detects_a_false_unnotified_mark(self, day, seen):
        rows = self.alarm_of(seen, "switch").rows
        rows.insert(1, (self.START + MINUTE, rows[0][1]._replace(unnotified=True)))
        assert self.kinds(day, seen) == {"needless_mark"}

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
        assert [message.destination for message in observations.messages] == [*["web-chat"] * 3, "dave-phone"]
        assert check_day(day, observations) == []
        return observations

    @pytest.mark.parametrize(
        ("number", "delay", "kind"),
        [
            pytest.param(1, 40, "silence", id="the first alert that joins is named late"),
            pytest.param(2, MINUTE, "silence", id="the summary is late"),
            pytest.param(2, -MINUTE, "flood", id="the summary is early"),
        ],
    )
    def test_oracle_detects_a_message_at_the_wrong_time(self, day, seen, number, delay, kind):
        message = seen.messages[number]
        message.created = message.delivered = message.created + delay
        assert kind in {violation.kind for violation in check_day(day, seen)}

    def test_oracle_detects_an_alert_that_no_message_names(self, day, seen):
        del seen.messages[2].alerts["c"]
        assert {violation.detail for violation in check_day(day, seen)} == {"c"}

    def test_oracle_detects_a_summary_without_a_new_alert(self, day, seen):
        at = self.START + 30 * MINUTE
        seen.messages.insert(3, replace(seen.messages[2], id="copy", created=at, delivered=at))
        assert [violation.kind for violation in check_day(day, seen)] == ["flood"]

    def test_oracle_detects_a_team_that_an_acknowledgement_left_unpaged(self, day, seen):
        seen.messages.pop()
        assert [violation.kind for violation in check_day(day, seen)] == ["other_team_unpaged"]
