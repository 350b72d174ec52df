"""The events of a replay come from the event log, or are rebuilt from the timelines of older alarms."""

import pytest
from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.event_types.snooze import Unsnooze
from canopsis.core.events.event import Event, event_type
from canopsis.core.replay.history import StoredAlarm, merge_history, rebuild_events
from tests.unit.core.replay.past import START, build_action, build_alarm, build_check, build_step

LATE_CHECK = build_check(0)._replace(event=structs.replace(build_check(0).event, late=True))


def describe(history):
    return [(past.at - START, event_type(past.event), getattr(past.event, "state", None)) for past in history]


def test_a_logged_alarm_is_opened_by_its_own_event_and_is_not_rebuilt():
    alarm = build_alarm(seconds=100)
    logged = [build_check(0), build_check(50), build_check(100, state=0)]
    history = list(merge_history([StoredAlarm(alarm, is_logged=True)], logged, START))
    assert history == [logged[0]._replace(opens=alarm), *logged[1:]]


def test_an_alarm_rebuilt_from_its_timeline_is_not_also_replayed_from_the_event_log():
    logged = [build_check(50), build_check(60, component="db"), build_check(100, state=0), build_check(500)]
    history = merge_history([StoredAlarm(build_alarm(opened=-900, seconds=1000))], logged, START)
    assert [(past.at - START, past.event.component, past.event.state) for past in history] == [
        (0, "web", 2),
        (60, "db", 2),
        (100, "web", 0),
        (500, "web", 2),
    ]


@pytest.mark.parametrize(
    ("past", "is_replayed"),
    [
        pytest.param(LATE_CHECK, False, id="late check"),
        pytest.param(build_action(Event, 0), False, id="event that changes no alarm"),
        pytest.param(build_action(Ack, 0, outcome="applied"), True, id="applied action"),
        pytest.param(build_action(Ack, 0, outcome="no open alarm"), False, id="rejected action"),
        pytest.param(build_action(Unsnooze, 0), True, id="snooze ended by an operator"),
        pytest.param(build_action(Unsnooze, 0, author=SYSTEM), False, id="snooze ended by its timer"),
        pytest.param(build_action(Resolve, 0, author=SYSTEM), False, id="resolved by its timer"),
        pytest.param(build_action(Resolve, 0, author=SYSTEM, at_once=True), True, id="entity deleted"),
    ],
)
def test_late_rejected_and_timer_events_are_not_replayed(past, is_replayed):
    assert list(merge_history([], [past], START)) == ([past] if is_replayed else [])


def test_only_the_states_and_the_actions_of_operators_are_rebuilt():
    steps = [
        build_step("stateinc", 0),
        build_step("ack", 10),
        build_step("comment", 20),
        build_step("ackremove", 30, author=SYSTEM),
        build_step("statedec", 40, 0),
    ]
    history = list(rebuild_events(build_alarm(steps=steps), START))
    assert describe(history) == [(0, "check", 2), (10, "ack", None), (40, "check", 0)]
    assert history[1].event.author == "ann"


@pytest.mark.parametrize(("snoozed_until", "durations"), [(300, [300]), (0, []), (-300, [])])
def test_a_snooze_from_before_the_replay_keeps_its_end(snoozed_until, durations):
    steps = [build_step("stateinc", -900), build_step("snooze", -600, int(START) + snoozed_until)]
    _, *snoozes = rebuild_events(build_alarm(opened=-900, steps=steps), START)
    assert [past.event.duration for past in snoozes] == durations


def test_an_alarm_whose_first_steps_are_missing_opens_in_its_worst_state():
    counter = structs.replace(build_step("statecounter", 0, 5), counts={"state1": 3, "state2": 2})
    alarm = build_alarm(steps=[counter, build_step("statedec", 100, 0)])
    assert describe(rebuild_events(alarm, START)) == [(0, "check", 2), (100, "check", 0)]


def test_the_last_ok_of_an_entity_comes_before_its_alarm_opens():
    alarm = build_alarm(opened=100, last_ok=START + 40)
    last_ok, opening, _ = rebuild_events(alarm, START)
    assert (last_ok.event.state, last_ok.event.timestamp, last_ok.opens) == (0, START + 40, None)
    assert (opening.event.state, opening.at, opening.opens) == (2, START + 100, alarm)
