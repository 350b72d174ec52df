"""A stored alarm as a stretch of time."""

import msgspec

from canopsis.core.suggestions.history import past_alarm
from tests.unit.core.lifecycle.test_circumstances import Life


def test_a_flapping_alarm_ends_at_its_last_ok_and_not_when_the_flapping_ends():
    life = Life(flaps={"changes": 3, "within": 600}).checks(2, 0, 2, 0, apart=10).wait(3600)
    past = past_alarm(msgspec.to_builtins(life.alarm), now=0)
    assert past.ended - past.opened == 30
