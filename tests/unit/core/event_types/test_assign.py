"""An alarm belongs to a person or a team."""

import pytest

from canopsis.core.alarms.alarm import Assignee
from canopsis.core.event_types import ACTIONS
from canopsis.core.event_types.assign import Assign, Unassign
from canopsis.core.lifecycle import apply, outcome_of
from canopsis.errors import InvalidEvent
from tests.support.core_samples import NOW, RULES, act, alarm_after, check, good

ALARM = alarm_after(check(2, 0, "e1"))
ASSIGNED = alarm_after(act(Assign, 5, "a1", output="your disks", assignee="db"), alarm=ALARM)


def test_assign_records_the_assignee_and_the_author():
    assert ASSIGNED.assignee == Assignee("ann", "your disks", NOW + 5, "db")
    assert (ASSIGNED.steps[-1].type, ASSIGNED.steps[-1].message) == ("assign", "db: your disks")
    assert ASSIGNED.ack is None


def test_reassignment_replaces_the_assignee_and_survives_checks():
    alarm = alarm_after(act(Assign, 6, "a2", "bob", assignee="network"), check(1, 7, "e2"), alarm=ASSIGNED)
    assert alarm.assignee == Assignee("bob", "", NOW + 6, "network")
    assert [step.message for step in alarm.steps if step.type == "assign"] == ["db: your disks", "network"]


def test_an_assignment_is_removed():
    assert ACTIONS["unassign"].objection(ASSIGNED) == ""
    alarm = alarm_after(act(Unassign, 6, "a2"), alarm=ASSIGNED)
    assert (alarm.assignee, alarm.steps[-1].type) == (None, "unassign")


@pytest.mark.parametrize(
    ("event", "alarm", "outcome"),
    [
        (act(Assign, 6, "a2", assignee="db"), ASSIGNED, "the alarm says so already"),
        (act(Unassign, 6, "a2"), ALARM, "it is not assigned"),
    ],
)
def test_assignment_without_effect_reports_the_reason(event, alarm, outcome):
    assert outcome_of(event, alarm, apply(event, alarm, RULES, NOW + 6)) == outcome


@pytest.mark.parametrize("given", [{}, {"assignee": ""}])
def test_assign_requires_an_assignee(given):
    with pytest.raises(InvalidEvent, match="assignee: "):
        good(event_type="assign", state=None, **given)
