"""The tracker knows which alarms to evaluate."""

from canopsis.core.alarms.paging_history import PagingHistory, Phase
from canopsis.core.notifications.paging.group import TrackedAlarm
from canopsis.core.notifications.paging.tracker import Tracker


def tracked(name, *, similar, rev=1):
    phase = Phase(0.0, is_failing=True, similar=similar)
    return TrackedAlarm(name, f"component:{name}", PagingHistory(id=name, rev=rev, phases=(phase,)))


def test_a_group_is_evaluated_when_a_former_member_that_may_have_its_timer_forgets_it():
    tracker = Tracker()
    tracker.put(tracked("web1", similar="disks"))
    tracker.put(tracked("web2", similar="disks"))

    tracker.put(tracked("web1", similar="", rev=2))

    assert tracker.take_groups(limit=10) == [{"web2"}]


def test_a_changed_alarm_comes_before_a_sweep_that_needs_several_rounds():
    tracker = Tracker()
    for name in "abc":
        tracker.put(tracked(name, similar=""))
    tracker.begin_sweep()
    tracker.wake(["c"])

    assert tracker.take_groups(limit=2) == [{"c"}, {"a"}]
    assert tracker.take_groups(limit=2) == [{"b"}]
    assert not tracker.has_work
