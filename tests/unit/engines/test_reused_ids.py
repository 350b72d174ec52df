"""An event that repeats an id is ignored only while it may be a retry."""

from __future__ import annotations

import pytest

from tests.unit.engines.memory_chain import MemoryChain


@pytest.fixture(params=[False, True], ids=["running", "crashing"])
def chain(request):
    return MemoryChain(crashes=request.param)


def test_a_failure_with_the_id_that_opened_an_alarm_hours_ago_opens_a_new_one(chain):
    chain.check(2, event_id="x", age=7200)
    chain.check(0)
    chain.wait(61)
    chain.check(2, event_id="x")
    assert chain.states() == [0, 2]
