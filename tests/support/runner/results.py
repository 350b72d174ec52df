"""The result of each stage: shown at the end of a run, and kept in log/tests/last.json."""

import json
from collections import Counter, defaultdict

import pytest

from tests.support.checkout import ROOT, git
from tests.support.runner import durations
from tests.support.runner.sizes import FULL, LONG, selects_whole_stages, stage_of

LAST = ROOT / "log" / "tests" / "last.json"

PARTS = LAST.with_name("parts.json")
"""Like last.json, but by stage and size, such as ``unit/quick``. The quick run and the rest each write their parts."""

MAX_SECONDS = 5
"""A test function that takes longer, with all its cases, belongs in the release run unless it is a main path."""

MAX_SLOW_TESTS_SHOWN = 15


class Results:
    """Collects the times and failures of a run."""

    def __init__(self, config):
        self.config = config
        self.tree_at_start = tree_state()
        self.seconds_by_test = Counter()
        self.seconds_by_part = Counter()
        self.failed_parts = set()
        self.limited_seconds_by_function = Counter()

    def pytest_collectreport(self, report):
        if report.failed:
            self.failed_parts.add(f"{stage_of(report.nodeid)}/{FULL}")

    def pytest_runtest_logreport(self, report):
        # The report of a crashed process has no size.
        part = f"{stage_of(report.nodeid)}/{getattr(report, 'size', FULL)}"
        self.seconds_by_test[report.nodeid] += report.duration
        self.seconds_by_part[part] += report.duration
        if report.failed:
            self.failed_parts.add(part)
        # The first test of a process pays for the shared servers, so the set-up does not count.
        elif report.when == "call" and report.size != LONG and not report.is_main_path:
            self.limited_seconds_by_function[durations.function_of(report.nodeid)] += report.duration

    def pytest_terminal_summary(self, terminalreporter, exitstatus):
        parts = {
            part: {
                "result": "failed" if part in self.failed_parts else "ok",
                "seconds": round(self.seconds_by_part[part]),
            }
            for part in sorted({*self.seconds_by_part, *self.failed_parts})
        }
        for stage, outcome in sum_by_stage(parts).items():
            terminalreporter.write_line(f"{stage}: {outcome['result']}, {outcome['seconds']} s")
        self._list_slow_tests(terminalreporter)

        ran_to_the_end = exitstatus == pytest.ExitCode.OK or (
            exitstatus == pytest.ExitCode.TESTS_FAILED and not self.config.option.maxfail
        )
        if parts and ran_to_the_end and selects_whole_stages(self.config):
            durations.record(self.seconds_by_test)
            earlier = json.loads(PARTS.read_text()) if PARTS.is_file() else {}
            merged = merge_runs(earlier, self.tree_at_start, tree_state(), parts)
            PARTS.write_text(json.dumps(merged, indent=2) + "\n")
            LAST.write_text(json.dumps(merged | {"stages": sum_by_stage(merged["stages"])}, indent=2) + "\n")

    def _list_slow_tests(self, terminal):
        slow = [timing for timing in self.limited_seconds_by_function.most_common() if timing[1] > MAX_SECONDS]
        if not slow or self.config.option.size == "release":
            return
        terminal.write_sep("-", f"{len(slow)} tests took over {MAX_SECONDS} s: shorten them, or mark them long")
        for function, seconds in slow[:MAX_SLOW_TESTS_SHOWN]:
            terminal.write_line(f"{seconds:8.1f}  {function}")


def sum_by_stage(parts):
    """Return the result of each stage: failed if any of its sizes failed, with the seconds of all of them."""
    stages = defaultdict(lambda: {"result": "ok", "seconds": 0})
    for part, outcome in parts.items():
        stage = stages[part.partition("/")[0]]
        stage["seconds"] += outcome["seconds"]
        if outcome["result"] != "ok":
            stage["result"] = outcome["result"]
    return dict(stages)


def merge_runs(earlier, tree_at_start, tree_at_end, results):
    """Add ``results`` to those of earlier runs, if all ran on the same commit without uncommitted changes."""
    commit, dirty = tree_at_start[0], tree_at_start[1] or tree_at_end != tree_at_start
    is_same_tree = not dirty and (earlier.get("commit"), earlier.get("dirty")) == (commit, False)
    return {"commit": commit, "dirty": dirty, "stages": (earlier["stages"] if is_same_tree else {}) | results}


def tree_state():
    """Return the commit of the checkout, and whether its files differ from it."""
    commit = git("rev-parse", "--verify", "--quiet", "HEAD").strip()
    return commit or None, not commit or bool(git("status", "--porcelain"))
