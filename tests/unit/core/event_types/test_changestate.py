"""The changestate action locks the state until the source reports OK."""

import pytest

from canopsis.core.alarms.alarm import Mark
from canopsis.core.event_types.changestate import ChangeState
from canopsis.core.lifecycle import can_skip_lifecycle, outcome_of
from tests.support.core_samples import NOW, RULES, act, alarm_after, apply, check, steps_of

ALARM = alarm_after(check(1, 0, "e1"))
LOCKED = alarm_after(act(ChangeState, 5, "s1", output="it is worse", state=2), alarm=ALARM)


def test_checks_do_not_change_a_locked_state():
    after = alarm_after(check(3, 10, "e2", "new"), alarm=LOCKED)
    assert (after.state, after.status, after.output) == (2, 1, "new")
    assert steps_of(after) == [("stateinc", 1), ("statusinc", 1), ("changestate", 2)]
    assert LOCKED.state_lock == Mark("ann", "it is worse", NOW + 5)
    assert LOCKED.updated == NOW + 5


def test_setting_the_current_state_also_locks_it():
    same = alarm_after(check(2, 0, "e1"), act(ChangeState, 5, "s1", state=2), check(1, 10, "e2"))
    assert steps_of(same) == [("stateinc", 2), ("statusinc", 1), ("changestate", 2)]
    assert same.state == 2


@pytest.mark.parametrize("chosen", [0, 1])
def test_a_state_worse_than_the_operator_saw_unlocks_the_state(chosen):
    worse = alarm_after(act(ChangeState, 5, "s1", state=chosen), check(2, 10, "e2"), alarm=ALARM)
    assert (worse.state, worse.state_lock) == (2, None)


def test_ok_check_unlocks_the_state():
    cured = alarm_after(check(2, 10, "e2"), check(0, 20, "e3"), alarm=LOCKED)
    assert (cured.state, cured.status, cured.state_lock) == (0, 0, None)
    assert steps_of(cured)[-2:] == [("statedec", 0), ("statusdec", 0)]
    assert alarm_after(check(3, 30, "e4"), alarm=cured).state == 3


def test_a_failing_check_skips_full_processing_while_the_state_is_manually_locked():
    assert can_skip_lifecycle(check(3, 10, "e2"), LOCKED, RULES, NOW + 10)
    assert not can_skip_lifecycle(check(0, 10, "e2"), LOCKED, RULES, NOW + 10)


def test_state_set_to_ok_ignores_later_failing_checks():
    over = alarm_after(act(ChangeState, 5, "s1", state=0), check(1, 10, "e2"), alarm=ALARM)
    assert (over.state, over.status) == (0, 0)
    assert over.wake_at == NOW + 5 + RULES.resolve_delay


@pytest.mark.parametrize("state", [2, 3])
def test_changestate_has_no_effect_on_a_recovered_or_identically_locked_alarm(state):
    cured = alarm_after(check(0, 1, "e2"), alarm=ALARM)
    event = act(ChangeState, 5, "s1", state=state)
    assert apply(event, cured) is None
    assert outcome_of(event, cured, None) == "it is back to OK"
    assert apply(act(ChangeState, 6, "s2", state=2), LOCKED) is None


def test_locked_state_can_be_changed_again():
    assert alarm_after(act(ChangeState, 6, "s2", state=3), alarm=LOCKED).state == 3
