"""The worst state that an alarm has reached."""

import pytest

from canopsis.core.alarms.worst_state import needs_older_steps, worst_of


def step(kind, value, message="", **counts):
    return {"type": kind, "value": value, "message": message, "counts": counts}


@pytest.mark.parametrize(
    ("steps", "worst"),
    [
        ([step("stateinc", 2, "down"), step("stateinc", 3, "timeout"), step("statedec", 2, "again")], (2, "down")),
        ([step("stateinc", 1), step("statusinc", 2, "not a state")], (1, "first")),
        ([step("statecounter", 9, state2=1), step("statedec", 1, "slow")], (2, "first")),
        ([], (0, "first")),
    ],
)
def test_the_worst_state_is_returned_with_the_output_of_its_first_occurrence(steps, worst):
    assert worst_of({"state": 0, "initial_output": "first", "steps": steps}) == worst


def test_finding_the_worst_state_reads_archived_steps_only_if_they_mix_problem_states():
    assert needs_older_steps({"steps": [step("statecounter", 9, state1=1, state2=1)]})
    assert not needs_older_steps({"steps": [step("statecounter", 9, state0=4, state2=5)]})
