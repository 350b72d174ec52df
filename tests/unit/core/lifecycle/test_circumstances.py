"""How maintenance, flapping, delays and silent sources affect an alarm and its notifications.

A01 to A22 are acceptance cases of the 2015 version.
"""

from datetime import UTC, datetime

import msgspec
import pytest

from canopsis.core import lifecycle
from canopsis.core.alarms import delay_rule, flapping_rule
from canopsis.core.alarms.muting import UNEXCUSED
from canopsis.core.entities import silence_rule
from canopsis.core.entities.heartbeat import Heartbeat
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.cancel import Cancel
from canopsis.core.event_types.changestate import ChangeState
from canopsis.core.event_types.noevents import NoEvents
from canopsis.core.event_types.snooze import Snooze
from canopsis.core.event_types.wake import Wake
from canopsis.core.facts import UNKNOWN, KnownEntity
from canopsis.core.lifecycle.alert import alert_body
from canopsis.core.lifecycle.circumstances import AlarmContext, TimingRules
from canopsis.core.lifecycle.timers import due_events
from canopsis.core.maintenance import maintenance_window
from canopsis.core.rules.notification import happened
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.errors import InputError
from tests.support.core_samples import NOW, RULES, act, check, steps_of

ALL = {"id": "r", "pattern": {"component": "srv1"}}
OF_2015 = {"changes": 10, "within": 3600, "shorter_than": 300, "shown_for": 300}


def window(start, stop, **more):
    times = {"start": start, "stop": stop}
    return ALL | {name: datetime.fromtimestamp(NOW + offset, UTC) for name, offset in times.items()} | more


class Life:
    """The alarm of one entity. ``announced`` lists the triggers of each change that notifies."""

    def __init__(self, windows=(), flaps=None, delays=()):
        made = build_rule_set(maintenance_window.KIND, windows, {})
        limits = build_rule_set(flapping_rule.KIND, [] if flaps is None else [ALL | flaps], {})
        self.rules = TimingRules(made, limits, build_rule_set(delay_rule.KIND, [ALL | delay for delay in delays], {}))
        self.alarm, self.known, self.t, self.count, self.announced = None, UNKNOWN, 0.0, 0, []

    def apply(self, event):
        self.count += 1
        event = msgspec.structs.replace(event, event_id=f"e{self.count}", entity_id="component:srv1")
        before = self.alarm if self.alarm and self.alarm.open else None
        around = AlarmContext(self.rules, self.known, self.alarm and self.alarm.swings)
        change = lifecycle.apply(event, before, RULES, NOW + self.t, around=around)
        if change is not None:
            self.alarm = change.alarm
            self.announced += filter(None, [" ".join(happened(alert_body(change, event)))])
        return self

    def checks(self, *states, apart=2):
        for state in states:
            self.wait(apart).apply(check(state, self.t, ""))
        return self

    def do(self, kind, **more):
        return self.apply(act(kind, self.t, "", **more))

    def wait(self, seconds):
        self.t += seconds
        for event in due_events(self.alarm, RULES, NOW + self.t) if self.alarm and self.alarm.open else ():
            self.apply(event)
        return self

    @property
    def status(self):
        return self.alarm.status if self.alarm else 0


@pytest.mark.parametrize(
    ("case", "changes", "states", "apart", "status"),
    [
        ("A01", {}, [0], 2, 0),
        ("A02", {}, [0] * 5, 2, 0),
        ("A04", {"shorter_than": 1}, [0, 2, 0], 5, 0),
        ("A05", {}, [2, 0], 2, 2),
        ("A07", {"shorter_than": 1}, [0, 2, 0, 2], 4, 1),
        ("A08", {}, [0, 2, 0, 2], 2, 2),
        ("A10", {}, [0, 2, 0], 2, 2),
        ("A11", {}, [2, 0, 0, 2], 2, 2),
        ("A13", {}, [2, 0] * 10, 2, 3),
        ("A14", {"changes": 3}, [2, 0] * 3, 2, 3),
        ("A17 before", {}, [2, 0] * 5, 2, 2),
        ("A17", {}, [2, 0] * 5 + [2], 2, 3),
        ("A22", {}, [1, 2, 3], 2, 1),
    ],
)
def test_statuses_match_the_2015_specification(case, changes, states, apart, status):
    assert Life(flaps=OF_2015 | changes).checks(*states, apart=apart).status == status, case


@pytest.mark.parametrize(("states", "status"), [((2, 0), 0), ((0, 2, 0, 2), 1)])
def test_the_stealthy_status_of_a_short_lived_problem_expires(states, status):
    assert Life(flaps=OF_2015 | {"shown_for": 2}).checks(*states, apart=1).wait(2).status == status


def test_a_problem_long_after_a_short_lived_one_has_the_ongoing_status():
    life = Life(flaps=OF_2015)
    assert [life.checks(state, apart=apart).status for state, apart in ((2, 1), (0, 1), (2, 1000))] == [1, 2, 1]


def test_ok_check_does_not_undo_a_cancel_under_the_2015_rules():
    life = Life(flaps=OF_2015).checks(2).do(Cancel)
    assert [life.checks(state).status for state in (1, 0)] == [4, 4]


@pytest.mark.parametrize(("last", "status", "words"), [(1, 1, "statedec"), (0, 0, "statedec statusdec")])
def test_flapping_is_announced_once_and_ends_after_a_stable_period(last, status, words):
    life = Life(flaps={"changes": 2}).checks(2, 0, 2, 0, last).wait(3597)
    assert (life.status, life.alarm.open, life.announced[2:]) == (3, True, ["stateinc statusinc flapping"])
    life.wait(3)
    assert (life.status, life.announced[3:]) == (status, [words])


def test_changes_in_one_direction_count_once_towards_flapping():
    life = Life(flaps={"changes": 2, "within": 2}).checks(1, 2, 3, 2, 3, apart=0.1)
    moves = [("stateinc", 1), ("statusinc", 1), ("stateinc", 2), ("stateinc", 3), ("statedec", 2), ("stateinc", 3)]
    assert steps_of(life.alarm) == [*moves, ("statusinc", 3), ("flapping", 3)]
    assert steps_of(life.wait(2.1).alarm)[8:] == [("statusdec", 1)]


def test_flapping_is_announced_on_a_failing_state_and_does_not_suppress_acks():
    life = Life(flaps={"changes": 3}).checks(2, 0, 2, 0, 2, 0, 2).do(Ack).do(ChangeState, state=1)
    assert life.announced[3:] == ["statedec statusinc", "stateinc flapping", "ack", "changestate"]


def test_leaving_an_expired_stealthy_status_adds_only_one_status_change_to_the_history():
    life = Life(flaps=OF_2015).checks(2, 0)
    life.t += 400
    life.apply(check(2, life.t, ""))
    assert steps_of(life.alarm)[4:6] == [("stateinc", 2), ("statusdec", 1)]


@pytest.mark.parametrize(
    ("windows", "is_active"),
    [
        ([], True),
        ([window(0, 600)], False),
        ([window(3600, 7200)], True),
        ([window(-7200, -3600)], True),
        ([window(-86_500, -86_000, rrule="FREQ=DAILY")], False),
    ],
)
def test_alarm_opened_in_maintenance_is_announced_when_the_window_ends(windows, is_active):
    life = Life(windows).checks(2)
    assert bool(life.announced) == is_active
    assert life.wait(600).announced == [
        "opened stateinc statusinc" if is_active else "pbhleave opened stateinc statusinc"
    ]


def test_snooze_delays_the_first_announcement():
    life = Life([window(0, 600)]).checks(2).do(Snooze, duration=3600).wait(600)
    assert life.announced == []
    assert life.wait(3000).announced == ["unsnooze opened stateinc statusinc"]


def test_only_the_net_state_change_is_announced_after_maintenance():
    life = Life([window(10, 600)]).checks(1).wait(10).do(Wake).checks(0, 3, 2).do(Ack).wait(600)
    assert life.announced[1:] == ["pbhenter", "pbhleave stateinc"]
    assert [step.type for step in life.alarm.steps if step.muted].count("stateinc") == 1


def test_resolution_in_maintenance_is_announced_only_for_an_announced_alarm():
    life = Life([window(10, 600)]).checks(2).wait(10).checks(0).wait(60)
    assert life.announced[1:] == ["pbhenter", "statedec statusdec resolve"]
    assert Life([window(0, 600)]).checks(2, 0).wait(60).announced == []


def test_overlapping_windows_are_ranked_by_type_then_by_length():
    windows = [window(0, 900, id="a", type="inactive"), window(0, 100, id="b"), window(0, 200, id="c", reason="why")]
    life = Life(windows).checks(2).wait(200).wait(700)
    marks = [(step.type, step.message) for step in life.alarm.steps if step.type.startswith("pbh")]
    assert marks == [("pbhenter", "c: why"), ("pbhleave", "c: why"), ("pbhenter", "a"), ("pbhleave", "a")]


def test_the_problem_delay_restarts_after_five_minutes_of_recovery():
    life = Life(delays=[{"resolve_delay": "1h", "priority": 1, "id": "a"}, {"problem_delay": 60, "resolve_delay": 0}])
    assert life.checks(1, 2, 0).wait(300).checks(2).wait(59).announced == []
    assert life.wait(1).checks(0).wait(300).checks(2, 0).wait(3599).announced == [
        "opened stateinc statusinc",
        "statedec statusdec",
    ]
    assert life.wait(1).announced[2:] == ["resolve"]


def test_tags_and_infos_removed_from_an_entity_are_removed_from_its_alarm():
    life = Life()
    life.known = KnownEntity({"site": "paris"}, tags=("prod",), team="net")
    assert (life.checks(2).alarm.tags, life.alarm.team) == (["prod"], "net")
    life.known = UNKNOWN
    assert (life.do(Wake).alarm.tags, life.alarm.infos) == ([], {})


def test_a_missing_events_timeout_clears_ack_and_cancel_and_never_lowers_the_state():
    life = Life().checks(2).do(Ack).do(Cancel).do(NoEvents, state=1).do(NoEvents, state=1)
    assert (life.alarm.state, life.status, life.alarm.ack, life.alarm.cancel) == (2, 5, None, None)
    assert life.announced[3:] == ["statusinc ackremove uncancel noevents"]
    assert (life.checks(2).status, life.do(NoEvents, state=0).status) == (1, 1)
    assert Life().do(NoEvents, state=0).alarm is None


def test_a_missing_events_timeout_opens_an_alarm_with_an_event_count_of_zero():
    life = Life().do(NoEvents, state=2, since=NOW - 600)
    assert (life.alarm.state, life.status, life.alarm.last_event, life.alarm.events_count) == (2, 5, NOW - 600, 0)
    assert life.do(NoEvents, state=0).alarm.state == 0


def test_renewed_stealthy_status_adds_no_status_step():
    life = Life(flaps=OF_2015).checks(2)
    life.alarm = msgspec.structs.replace(life.alarm, status=2)
    before = len(life.alarm.steps)
    assert life.checks(0).status == 2
    assert [step.type for step in life.alarm.steps[before:]] == ["statedec"]


def test_a_heartbeat_has_the_entity_id_of_a_service_on_its_host():
    beat = Heartbeat(id="backup", every="1d", component="db1")
    beat.check()
    assert beat.entity_id == "resource:db1/backup"


def test_an_expiring_alert_does_not_clear_a_missing_events_alarm():
    life = Life().apply(check(1, 0, "", alert_fingerprint="f", alert_ends=NOW + 100)).do(NoEvents, state=2).wait(100)
    assert (life.alarm.state, life.status) == (2, 5)
    assert life.do(NoEvents, state=0).alarm.state == 0


def test_invalid_delay_silence_and_heartbeat_rules_are_rejected():
    assert [rejection.field for rejection in build_rule_set(delay_rule.KIND, [ALL], {}).refused] == ["problem_delay"]
    refused = build_rule_set(
        silence_rule.KIND, [ALL | {"after": "0s"}, {"id": "e", "pattern": {}, "after": "never"}], {}
    ).refused
    assert [rejection.field for rejection in refused] == ["after", "pattern"]
    with pytest.raises(InputError, match="component"):
        Heartbeat(id="b", every="1d", component="").check()


def test_an_alarm_gains_and_loses_the_business_services_of_its_entity():
    life = Life()
    life.known = KnownEntity(business_services=("shop",), business_impact=5)
    assert (life.checks(1).alarm.business_services, life.alarm.impact) == (["shop"], 5)
    life.known = UNKNOWN
    assert (life.checks(2).alarm.business_services, life.alarm.impact) == (None, 0)


def test_alarm_history_flags_maintenance_that_still_counts_as_downtime():
    alarm = Life([window(0, 60, excuses_downtime=False)]).checks(2).alarm
    assert [step.type for step in alarm.steps if UNEXCUSED in step.counts] == ["pbhenter"]


@pytest.mark.parametrize(("pattern", "is_muted"), [({"tags": "severity:warning"}, False), (ALL["pattern"], True)])
def test_missing_events_are_muted_by_a_window_on_the_host_but_not_on_one_alert(pattern, is_muted):
    life = Life([window(0, 9000, pattern=pattern)])
    life.apply(check(1, 0, "", alert_fingerprint="disk", tags=["severity:warning"]))
    assert life.announced == []
    life.wait(600).do(NoEvents, state=2, since=NOW)
    assert (life.announced == []) is is_muted


def test_deleting_the_last_window_ends_the_maintenance_of_a_single_alert():
    life = Life([window(0, 9000, pattern={"tags": "severity:warning"})])
    life.apply(check(2, 0, "", alert_fingerprint="full"))
    life.apply(check(1, 0, "", alert_fingerprint="slow", tags=["severity:warning"]))
    assert [alert.fingerprint for alert in life.alarm.alerts if alert.maintenance] == ["slow"]
    life.rules = TimingRules()
    assert [alert.maintenance for alert in life.wait(60).do(Wake).alarm.alerts] == [None, None]


def test_an_alert_that_joins_waits_for_its_own_delay_without_postponing_the_first():
    life = Life(delays=[{"problem_delay": 60}]).apply(check(2, 0, "", alert_fingerprint="first"))
    life.wait(40).apply(check(2, 40, "", alert_fingerprint="second"))
    assert [alert.pending_until for alert in life.alarm.alerts] == [NOW + 60, NOW + 100]
    assert life.wait(19).announced == []
    assert life.wait(1).announced == ["opened stateinc statusinc"]


def test_a_check_that_brings_the_new_team_of_a_host_puts_all_alerts_in_the_window_of_that_team():
    life = Life(windows=[window(-60, 3600, pattern={"team": "dba"})])
    life.apply(check(2, 0, "", alert_fingerprint="disk"))
    assert life.alarm.maintenance is None
    life.known = KnownEntity(team="dba")
    life.wait(10).apply(check(1, 10, "", alert_fingerprint="load"))
    assert [alert.maintenance is not None for alert in life.alarm.alerts] == [True, True]
