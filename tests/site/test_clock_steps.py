"""Timeouts keep their length when the clock is set back, also on conda-forge's Python."""

import os
import sys

import pytest

from tests.site.fake_clock import FakeClock, install_libraries
from tests.site.local_site import run

pytestmark = pytest.mark.long

SET_THE_CLOCK_BACK_DURING_WAITS = """
import contextlib, pathlib, queue, sys, threading, time
from canopsis.base.clock_steps import watch_clock_steps

def wait_for_item():
    with contextlib.suppress(queue.Empty):
        queue.SimpleQueue().get(timeout=3)

def set_clock_back():
    time.sleep(1)
    pathlib.Path(sys.argv[1]).write_text("+0d")

watch_clock_steps()
began = time.monotonic()
threads = [threading.Thread(target=target) for target in (wait_for_item, set_clock_back)]
for thread in threads:
    thread.start()
threading.Event().wait(3)
for thread in threads:
    thread.join()
print(time.monotonic() - began)
"""


def test_waits_in_progress_end_although_the_clock_is_set_back_by_a_day(tmp_path):
    # With libfaketime alone, the kernel gets deadlines that lie a day ahead, as it would after a real step.
    libfaketime, _waits = install_libraries(tmp_path / "libraries")
    clock = FakeClock([libfaketime], tmp_path / "clock", days=1)
    command = [sys.executable, "-c", SET_THE_CLOCK_BACK_DURING_WAITS, str(clock.file)]
    result = run(command, os.environ | clock.environment(), 60)
    assert result.code == 0, result.text
    assert float(result.out) >= 3
