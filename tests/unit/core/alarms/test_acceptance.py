"""Acceptance cases of the alarm lifecycle. Comments mark deliberate differences from other Canopsis versions."""

from collections import Counter

import msgspec
import pytest

from canopsis.core.alarms.alarm import Mark
from canopsis.core.alarms.change import LifecycleRules
from canopsis.core.event_types.ack import Ack, AckRemove
from canopsis.core.event_types.cancel import Cancel, Uncancel
from canopsis.core.event_types.changestate import ChangeState
from canopsis.core.event_types.comment import Comment
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.event_types.snooze import Snooze
from canopsis.core.event_types.ticket import AssocTicket
from canopsis.core.lifecycle.timers import due_events
from canopsis.errors import InvalidEvent
from tests.support.core_samples import LATER, NOW, RULES, act, alarm_after, apply, check, good, run, steps_of


class TestChecks:
    def test_first_failing_check_opens_an_alarm(self):
        alarm = alarm_after(check(2, -10, "e1", "o", long_output="l"))
        assert steps_of(alarm) == [("stateinc", 2), ("statusinc", 1)]
        assert {(step.author, step.message, step.t) for step in alarm.steps} == {("nagios.nag1", "o", NOW - 10)}
        assert (alarm.state, alarm.status, alarm.updated, alarm.events_count) == (2, 1, NOW - 10, 1)
        assert (alarm.initial_output, alarm.output, alarm.long_output) == ("o", "o", "l")

    def test_higher_state_adds_a_step_and_updates_the_output(self):
        alarm = alarm_after(check(2, -10, "e1", "o"), check(3, -5, "e2", "o2"))
        assert steps_of(alarm) == [("stateinc", 2), ("statusinc", 1), ("stateinc", 3)]
        assert (alarm.updated, alarm.steps[1].t, alarm.events_count) == (NOW - 5, NOW - 10, 2)
        assert (alarm.initial_output, alarm.output) == ("o", "o2")

    def test_ok_check_of_a_new_entity_opens_no_alarm(self):
        assert apply(check(0, 0, "e1"), None) is None

    def test_alarm_stays_open_after_returning_to_ok(self):
        alarm = alarm_after(check(2, 0, "e1"), check(0, 1, "e2"))
        assert steps_of(alarm)[-2:] == [("statedec", 0), ("statusdec", 0)]
        assert (alarm.open, alarm.status) == (True, 0)

    def test_problem_after_resolution_opens_a_new_alarm(self):
        events = [check(2, 0, "e1"), check(0, 1, "e2"), act(Resolve, 61, "r1")]
        first = alarm_after(*events)
        assert (first.resolved, first.updated) == (NOW + 61, NOW + 1)
        second = apply(check(2, 70, "e3"), None)
        assert second is not None
        assert (second.alarm.entity_id, second.alarm.id != first.id) == (first.entity_id, True)

    def test_recovered_alarm_resolves_after_the_resolve_delay(self):
        rules = LifecycleRules(resolve_delay=2, cancel_resolve_delay=3600)
        alarm = alarm_after(check(2, 0, "e1"), check(0, 1, "e2"), rules=rules)
        (event,) = due_events(alarm, rules, NOW + 3)
        ended = apply(msgspec.structs.replace(event, event_id="r1"), alarm, rules)
        assert ended is not None
        names = [kind for kind, _ in steps_of(ended.alarm)]
        assert names == ["stateinc", "statusinc", "statedec", "statusdec", "resolve"]

    def test_repeated_ok_checks_open_no_alarm(self):
        assert run(check(0, 0, "e1"), check(0, 5, "e2")) == [None, None]

    def test_recovered_alarm_has_the_status_off(self):
        assert alarm_after(*(check(state, 5 * at, f"e{at}") for at, state in enumerate((0, 2, 0)))).status == 0

    def test_returning_problem_makes_the_alarm_ongoing_again(self):
        alarm = alarm_after(*(check(state, 4 * at, f"e{at}") for at, state in enumerate((0, 2, 0, 2))))
        assert (alarm.status, alarm.events_count) == (1, 3)
        assert steps_of(alarm)[-2:] == [("stateinc", 2), ("statusinc", 1)]

    def test_each_state_change_adds_a_step(self):
        alarm = alarm_after(*(check(state, at, f"e{at}") for at, state in enumerate((1, 2, 3, 2, 3))))
        moves = [("stateinc", 2), ("stateinc", 3), ("statedec", 2), ("stateinc", 3)]
        assert steps_of(alarm) == [("stateinc", 1), ("statusinc", 1), *moves]

    def test_thirty_state_changes_are_all_kept_as_steps(self):
        # Other versions collapse steps beyond 20. Here, older steps are archived and stay readable.
        states = (1, 2, 3, 2) * 8
        alarm = alarm_after(*(check(state, at, f"e{at}") for at, state in enumerate(states[:30])))
        assert Counter(step.type for step in alarm.steps) == {"stateinc": 16, "statusinc": 1, "statedec": 14}

    def test_state_changes_without_recovery_stay_in_one_ongoing_alarm(self):
        assert run(*[check(0, at, f"e{at}") for at in range(5)]) == [None] * 5
        alarm = alarm_after(*[check(state, state, f"e{state}") for state in (1, 2, 3)])
        assert (alarm.status, [value for kind, value in steps_of(alarm) if kind == "stateinc"]) == (1, [1, 2, 3])

    def test_moderately_long_outputs_are_not_truncated(self):
        # Other versions truncate at 255 and 1,024 characters, which often removes the cause.
        event = good(output="o" * 300, long_output="l" * 2000)
        assert (len(event.output), len(event.long_output)) == (300, 2000)

    def test_old_timestamp_is_preserved(self):
        # Other versions use the time of receipt, which falsifies the history of a source that was offline.
        assert good(timestamp=NOW - 3 * 86_400).timestamp == NOW - 3 * 86_400

    def test_check_requires_a_valid_state(self):
        # Other versions replace a number in a text field with "", and reject an event without a type.
        assert good(long_output=7, event_type=None).long_output == "7"
        for state in ("abc", None):
            with pytest.raises(InvalidEvent, match="state"):
                good(state=state)


class TestActions:
    ALARM = alarm_after(check(1, 0, "e1"))

    def test_ack_can_be_added_and_removed(self):
        acked = alarm_after(act(Ack, 5, "a1", "canopsis_unit_test"), alarm=self.ALARM)
        assert acked.ack == Mark("canopsis_unit_test", "", NOW + 5)
        free = alarm_after(act(AckRemove, 9, "a2"), alarm=acked)
        assert free.ack is None
        assert [kind for kind, _ in steps_of(free)[-2:]] == ["ack", "ackremove"]

    def test_ticket_remains_after_the_ack_is_removed(self):
        # The 2015 version removed tickets with the ack, although they are still open in the ticket system.
        ticket = act(AssocTicket, 6, "t1", ticket="INC-7")
        alarm = alarm_after(act(Ack, 5, "a1"), ticket, act(AckRemove, 9, "a2"), alarm=self.ALARM)
        assert alarm.ticket is not None

    def test_ack_does_not_carry_over_to_the_next_alarm(self):
        acked = alarm_after(act(Ack, 5, "a1"), check(0, 10, "e2"), act(Resolve, 80, "r1"), alarm=self.ALARM)
        assert (acked.open, acked.status, acked.ack) == (False, 0, Mark("ann", "", NOW + 5))
        after = apply(check(1, 90, "e3"), None, RULES, LATER)
        assert after is not None
        assert after.alarm.ack is None

    def test_second_ack_replaces_the_first(self):
        alarm = alarm_after(act(Ack, 5, "a1"), act(Ack, 6, "a2", "bob", "mine"), alarm=self.ALARM)
        assert [kind for kind, _ in steps_of(alarm)].count("ack") == 2
        assert alarm.ack == Mark("bob", "mine", NOW + 6)

    def test_cancel_sets_the_status_to_cancelled(self):
        alarm = alarm_after(act(Cancel, 5, "c1"), alarm=self.ALARM)
        assert steps_of(alarm) == [("stateinc", 1), ("statusinc", 1), ("cancel", 1), ("statusinc", 4)]
        assert (alarm.status, alarm.updated) == (4, NOW + 5)

    def test_uncancel_restores_the_ongoing_status(self):
        alarm = alarm_after(act(Cancel, 5, "c1"), act(Uncancel, 6, "c2"), alarm=self.ALARM)
        assert (alarm.cancel, alarm.status, steps_of(alarm)[-1]) == (None, 1, ("statusdec", 1))

    def test_cancelled_alarm_stays_cancelled_through_later_checks(self):
        # In 2015 an OK ended the cancel: a false alarm that flaps would come back each time.
        alarm = alarm_after(act(Cancel, 5, "c1"), check(1, 6, "e2"), check(0, 7, "e3"), alarm=self.ALARM)
        assert (alarm.status, alarm.state) == (4, 0)

    def test_manually_set_state_holds_until_an_ok_check(self):
        alarm = alarm_after(check(2, 0, "e1"), act(ChangeState, 5, "s1", state=1), check(2, 6, "e2"))
        assert (alarm.state, alarm.state_lock) == (1, Mark("ann", "", NOW + 5))
        alarm = alarm_after(check(0, 7, "e3"), alarm=alarm)
        assert (alarm.state, alarm.status, alarm.state_lock) == (0, 0, None)

    def test_snooze_expires_after_its_duration(self):
        alarm = alarm_after(act(Snooze, 5, "z1", duration=300.0), alarm=self.ALARM)
        assert list(due_events(alarm, RULES, NOW + 304.9)) == []
        (event,) = due_events(alarm, RULES, NOW + 305)
        assert alarm_after(msgspec.structs.replace(event, event_id="z2"), alarm=alarm).snooze is None

    def test_latest_comment_is_stored_as_last_comment(self):
        first, second = (act(Comment, at, f"k{at}", output=str(at)) for at in (5, 6))
        alarm = alarm_after(first, second, alarm=self.ALARM)
        assert alarm.last_comment == Mark("ann", "6", NOW + 6)
        assert [kind for kind, _ in steps_of(alarm)].count("comment") == 2
        assert alarm.updated == self.ALARM.updated

    def test_simultaneous_actions_keep_their_order(self):
        ticket, state = act(AssocTicket, 5, "t1", ticket="INC-7"), act(ChangeState, 5, "s1", state=3)
        alarm = alarm_after(ticket, act(Ack, 5, "a1"), state, alarm=self.ALARM)
        assert [kind for kind, _ in steps_of(alarm)] == ["stateinc", "statusinc", "assocticket", "ack", "changestate"]
