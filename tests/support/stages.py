"""What came of each stage, which is a folder of tests/: shown at the end, and kept in log/tests/last.json."""

import json
from collections import Counter, defaultdict

from tests.support.checkout import ROOT, git

LAST = ROOT / "log" / "tests" / "last.json"


def stage_of(nodeid):
    """Return the stage of a test, or of a file that could not be read."""
    return nodeid.split("/")[1] if nodeid.startswith("tests/") else "collection"


class Stages:
    """Tells how long the tests of each stage took, and notes what came of stages that were run whole."""

    def __init__(self, config):
        whole = {"tests", *(f"tests/{path.name}" for path in (ROOT / "tests").iterdir())}
        chosen = config.option.keyword or config.option.markexpr or config.getoption("lf", False)
        self.is_whole = not chosen and {argument.rstrip("/") for argument in config.args} <= whole
        self.begun = tree()
        self.took = defaultdict(Counter)
        self.failed = set()

    def pytest_collectreport(self, report):
        if report.failed:
            self.failed.add(stage_of(report.nodeid))

    def pytest_runtest_logreport(self, report):
        self.took[stage_of(report.nodeid)][report.nodeid] += report.duration
        self.pytest_collectreport(report)

    def pytest_terminal_summary(self, terminalreporter, exitstatus):
        results = {}
        for stage in sorted({*self.took, *self.failed}):
            result, seconds = "failed" if stage in self.failed else "ok", round(self.took[stage].total())
            results[stage] = {"result": result, "seconds": seconds}
            terminalreporter.write_sep("-", f"{stage}: {result}, {seconds} s; the slowest")
            for test, took in self.took[stage].most_common(5):
                terminalreporter.write_line(f"{took:8.2f}  {test}")
        if self.is_whole and exitstatus <= 1:
            last = json.loads(LAST.read_text()) if LAST.is_file() else {}
            LAST.parent.mkdir(parents=True, exist_ok=True)
            LAST.write_text(json.dumps(noted(last, self.begun, tree(), results), indent=2) + "\n")


def noted(last, begun, ended, results):
    """Return the last run with stages more; only those of one commit gather, and of a tree that is that commit's."""
    commit, dirty = begun[0], begun[1] or ended != begun
    same = not dirty and (last.get("commit"), last.get("dirty")) == (commit, False)
    return {"commit": commit, "dirty": dirty, "stages": (last["stages"] if same else {}) | results}


def tree():
    """Return the commit of the checkout, and whether its files differ from it."""
    commit = git("rev-parse", "--verify", "--quiet", "HEAD").strip()
    return commit or None, not commit or bool(git("status", "--porcelain"))
