"""Several alerts of one entity form one alarm, with the state of the worst firing alert."""

from canopsis.core.alarms.alarm import Alert
from canopsis.core.event_types.alerts import MAX_ALERTS
from canopsis.core.lifecycle import UNPUBLISHED_FIELDS, can_skip_lifecycle
from canopsis.core.lifecycle.timers import due_events
from tests.support.core_samples import LATER, NOW, RULES, alarm_after, apply, check, steps_of


def alert(fingerprint, state, at, event_id, output="", **facts):
    return check(state, at, event_id, output or fingerprint, alert_fingerprint=fingerprint, **facts)


BOTH = alarm_after(alert("a", 2, 0, "e1"), alert("b", 1, 5, "e2"))


def test_resolving_one_alert_leaves_the_other_active():
    assert (BOTH.state, BOTH.output) == (2, "a")
    assert BOTH.alerts == [Alert("a", 2, "a"), Alert("b", 1, "b")]
    less = alarm_after(alert("a", 0, 10, "e3", "a is over"), alarm=BOTH)
    assert (less.state, less.status, less.output, steps_of(less)[-1]) == (1, 1, "b", ("statedec", 1))
    over = alarm_after(alert("b", 0, 20, "e4", "b is over"), alarm=less)
    assert (over.state, over.status, over.output, over.alerts) == (0, 0, "b is over", [])


def test_an_unknown_state_is_worse_than_a_warning():
    found = alarm_after(alert("a", 1, 0, "e1"), alert("b", 3, 5, "e2"), alert("c", 1, 6, "e3"))
    assert (found.state, found.output) == (3, "b")


def test_added_alert_without_visible_effect_is_stored_but_not_published():
    change = apply(alert("c", 1, 10, "e3"), BOTH, RULES)
    assert change.steps == ()
    assert change.fields <= UNPUBLISHED_FIELDS
    assert [each.fingerprint for each in change.alarm.alerts] == ["a", "b", "c"]


def test_an_unchanged_repeat_of_an_alert_skips_full_alarm_processing():
    assert can_skip_lifecycle(alert("b", 1, 10, "e3"), BOTH, RULES, LATER)
    assert not can_skip_lifecycle(alert("b", 0, 10, "e3"), BOTH, RULES, LATER)
    assert not can_skip_lifecycle(alert("c", 1, 10, "e3"), BOTH, RULES, LATER)


def test_check_without_a_fingerprint_replaces_all_alerts():
    assert alarm_after(check(0, 10, "e3"), alarm=BOTH).alerts == []
    assert alarm_after(check(1, 10, "e3"), alarm=BOTH).state == 1


def test_alert_expires_unless_it_is_resent():
    firing = alarm_after(alert("a", 2, 0, "e1", alert_ends=NOW + 60), alert("b", 1, 5, "e2"))
    assert firing.wake_at == NOW + 60
    assert [*due_events(firing, RULES, NOW + 59)] == []
    longer = alarm_after(alert("a", 2, 30, "e3", alert_ends=NOW + 90), alarm=firing)
    assert [*due_events(longer, RULES, NOW + 60)] == []
    [end] = due_events(longer, RULES, NOW + 90)
    less = apply(end, longer, RULES, NOW + 90).alarm
    assert (less.state, less.output, less.wake_at) == (1, "b", None)
    assert apply(end, less, RULES, NOW + 90) is None
    alone = alarm_after(alert("a", 2, 0, "e1", alert_ends=NOW + 60))
    [end] = due_events(alone, RULES, NOW + 60)
    over = apply(end, alone, RULES, NOW + 60).alarm
    assert (over.state, over.output) == (0, "the alert expired: its source did not send it again")


def test_alarm_stored_without_fingerprints_recovers_when_its_alert_resolves():
    old = alarm_after(check(2, 0, "e1"))
    old.alerts = [Alert("", 2, "", NOW + 86_400)]
    assert alarm_after(alert("a", 0, 5, "e2"), alarm=old).state == 0


def test_only_the_newest_alerts_are_kept_beyond_the_limit():
    found = alarm_after(*(alert(f"a{number}", 1, number / 100, f"e{number}") for number in range(MAX_ALERTS + 5)))
    assert [found.alerts[0].fingerprint, len(found.alerts)] == ["a5", MAX_ALERTS]
