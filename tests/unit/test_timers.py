"""Timers that share one thread."""

import os
import threading
from queue import SimpleQueue

import pytest

from canopsis.outbound.timers import call_later


def test_a_timer_runs_before_a_later_one_that_the_thread_already_waits_for():
    later, called = call_later(3600, pytest.fail), threading.Event()
    for _ in range(2):
        called.clear()
        call_later(0.01, called.set)
        assert called.wait(30)
    later.cancel()


def test_a_cancelled_timer_does_not_run():
    calls = SimpleQueue()

    def set_and_cancel():
        # In the timers' own thread, so that neither timer can run in between.
        cancelled = call_later(0, lambda: calls.put("cancelled"))
        call_later(0.01, lambda: calls.put("kept"))
        cancelled.cancel()

    call_later(0, set_and_cancel)
    assert calls.get(timeout=30) == "kept"


def test_a_failing_callback_is_reported_and_stops_no_other_timer(monkeypatch):
    called, reported = threading.Event(), SimpleQueue()
    monkeypatch.setattr(threading, "excepthook", reported.put)
    call_later(0, lambda: 1 / 0)
    call_later(0, called.set)
    assert called.wait(30)
    assert reported.get(timeout=30).exc_type is ZeroDivisionError


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_timers_run_in_a_forked_process():
    call_later(3600, pytest.fail).cancel()
    if (child := os.fork()) == 0:
        called = threading.Event()
        call_later(0, called.set)
        os._exit(0 if called.wait(30) else 1)
    assert os.waitpid(child, 0)[1] == 0
