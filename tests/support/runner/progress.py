"""Shows progress as a share of the expected time. A count of tests would mislead, since most take milliseconds."""

import time
from collections import Counter

import pytest

from tests.support.runner import durations

LOG_STEP = 5
"""When the output is not a terminal, a line is printed each time the progress grows by this many percent."""


class Estimate:
    """The share of a run that is done."""

    def __init__(self, expected_seconds):
        self._expected = expected_seconds
        self._total = sum(expected_seconds.values())
        self._done = 0.0
        self._started_at = {}

    def start(self, nodeid, now):
        self._started_at[nodeid] = now

    def finish(self, nodeid):
        self._started_at.pop(nodeid, None)
        self._done += self._expected[nodeid]

    def percent(self, now):
        """Count a running test by its time so far, up to its expected time."""
        running = sum(min(now - started, self._expected[nodeid]) for nodeid, started in self._started_at.items())
        return round(100 * (self._done + running) / self._total)


class Progress:
    """Replaces pytest's dots with a line of progress, and names each failure when it happens."""

    def __init__(self, config):
        self._config = config
        self._estimate = None
        self._began = time.monotonic()
        self._outcomes = Counter()
        self._shown = 0

    @property
    def _terminal(self):
        return self._config.pluginmanager.get_plugin("terminalreporter")

    def pytest_collection_finish(self, session):
        self._expect([item.nodeid for item in session.items])

    def pytest_xdist_node_collection_finished(self, ids):
        self._expect(ids)

    def _expect(self, nodeids):
        if nodeids and self._estimate is None:
            self._estimate = Estimate(durations.estimate(nodeids, durations.load_recorded()))

    @pytest.hookimpl(wrapper=True)
    def pytest_report_teststatus(self):
        category, _letter, word = yield
        return category, "", word

    def pytest_runtest_logstart(self, nodeid):
        self._estimate.start(nodeid, time.monotonic())

    def pytest_runtest_logreport(self, report):
        if report.when == "call" or not report.passed:
            self._outcomes[report.outcome] += 1
        if report.failed:
            self._write(f"FAILED {report.nodeid}", keep=True)

    def pytest_runtest_logfinish(self, nodeid):
        self._estimate.finish(nodeid)
        now = time.monotonic()
        percent = self._estimate.percent(now)
        if percent < self._shown + (1 if self._terminal.isatty() else LOG_STEP) and not self._shown < percent == 100:
            return
        self._shown = percent
        minutes, seconds = divmod(round(now - self._began), 60)
        counts = ", ".join(f"{outcome}: {count}" for outcome, count in self._outcomes.items())
        self._write(f"{percent:3} %  {minutes}:{seconds:02}  {counts}", keep=not self._terminal.isatty())

    def _write(self, text, *, keep):
        """Write a line. In a terminal, the next line replaces it unless ``keep`` is set."""
        clear_line = "\r\x1b[K" if self._terminal.isatty() else ""
        self._terminal.write(clear_line + text + ("\n" if keep else ""), flush=True)
