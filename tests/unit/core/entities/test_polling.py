"""Which silent sources count as dead pollers. The cases follow "Notice a dead poller" in docs/silence.md."""

import pytest

from canopsis.core.entities.polling import sends_only_changes
from canopsis.core.event_types.perf import Perf
from tests.support.core_samples import act, check

METRIC = act(Perf, 0, "metric")


def checks(*states, pause=60):
    return [check(state, number * pause, f"e{number}") for number, state in enumerate(states)]


@pytest.mark.parametrize(
    "histories",
    [
        pytest.param([checks(*[0] * 6)], id="five repeated OK results"),
        pytest.param([checks(0, 0)] * 5, id="one repeat for each of five entities"),
        pytest.param([checks(2, *[0] * 6)], id="five repeats after a recovery"),
        pytest.param([[METRIC] * 5], id="five metrics"),
        pytest.param([checks(2, 0), checks(*[2] * 10)], id="ten failures at a fixed interval"),
        pytest.param([[], []], id="no logged events"),
        pytest.param(
            [[check(2 if n < 12 else 0, n * 60, f"e{n}", f"load {n}") for n in range(18)]],
            id="five repeats after a failure whose text varied",
        ),
    ],
)
def test_a_source_that_repeats_itself_or_left_no_events_is_taken_for_a_poller(histories):
    assert not sends_only_changes(histories)


@pytest.mark.parametrize(
    "histories",
    [
        pytest.param([[], checks(*[2, 0] * 6)], id="failures and recoveries"),
        pytest.param([checks(*[0] * 5)], id="four repeats from a test button"),
        pytest.param([checks(0)] * 10, id="one OK result for each entity after a restart"),
        pytest.param([checks(*[2, 0] * 3), checks(*[0] * 3), checks(*[0] * 4)], id="no more repeats than changes"),
        pytest.param([checks(*[2] * 9)], id="nine reminders"),
        pytest.param([checks(*[2] * 9, 0)], id="nine reminders and a recovery"),
        pytest.param([[*checks(*[2] * 9), check(2, 3600, "late")]], id="ten failures at uneven intervals"),
        pytest.param([checks(*[2] * 10, pause=0)], id="ten failures at once"),
    ],
)
def test_a_tool_that_sends_only_changes_is_not_taken_for_a_poller(histories):
    assert sends_only_changes(histories)


def test_the_recoveries_of_monitors_that_share_an_entity_are_not_taken_for_polls():
    failures = [check(2, number, f"down{number}", f"monitor {number} is down") for number in range(7)]
    recoveries = [check(0, 60 + number, f"up{number}") for number in range(7)]
    assert sends_only_changes([failures + recoveries])
