"""How long a process pauses between batches."""

import os
import subprocess
import sys
import time

import pytest

from canopsis.runtime.messages import pacing


@pytest.mark.parametrize(
    ("waited", "seconds"),
    [(0.0, pacing.MIN_INTERVAL), (0.002, pacing.MIN_INTERVAL), (0.004, 0.014), (1.0, pacing.MAX_INTERVAL)],
    ids=["free host", "shared host", "crowded host", "no more than the longest"],
)
def test_batch_interval_grows_with_cpu_wait_time(waited, seconds):
    assert pacing.batch_interval(waited) == pytest.approx(seconds)


@pytest.fixture
def crowded_cpu():
    """Put this thread on one CPU, with another process that always wants it."""
    allowed = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(allowed)})
    try:
        with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as other:
            yield
            other.kill()
    finally:
        os.sched_setaffinity(0, allowed)


@pytest.mark.usefixtures("crowded_cpu")
def test_measured_cpu_wait_time_increases():
    before, deadline = pacing.waited_for_cpu(), time.monotonic() + 30
    while pacing.waited_for_cpu() <= before:
        assert time.monotonic() < deadline
