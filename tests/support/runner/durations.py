"""How long each test is expected to take. The order of a run and its progress are based on this."""

import json
from collections import Counter

from tests.support.checkout import ROOT
from tests.support.runner.sizes import stage_of

MEASURED = ROOT / "log" / "tests" / "durations.json"
"""Seconds by test function, from the runs in this checkout."""

MIN_RECORDED_SECONDS = 1.0
SECONDS_BY_STAGE = {"lint": 1.0, "types": 20.0, "layers": 1.0, "unit": 0.01, "console": 1.0, "site": 5.0}
"""The expected time of a test that this checkout has not timed."""


def function_of(nodeid):
    return nodeid.partition("[")[0]


def load_recorded():
    return json.loads(MEASURED.read_text()) if MEASURED.is_file() else {}


def estimate(nodeids, recorded):
    """Return the expected seconds of each test. The cases of a parametrised function share its time equally."""
    cases = Counter(map(function_of, nodeids))

    def seconds_of(nodeid):
        function = function_of(nodeid)
        if function in recorded:
            return recorded[function] / cases[function]
        return SECONDS_BY_STAGE.get(stage_of(nodeid), 0.2)

    return {nodeid: seconds_of(nodeid) for nodeid in nodeids}


def record(seconds_by_test):
    """Save the times of a run, and drop those of files that no longer exist."""
    measured = Counter()
    for nodeid, seconds in seconds_by_test.items():
        measured[function_of(nodeid)] += seconds
    kept = {
        function: round(seconds)
        for function, seconds in sorted((load_recorded() | measured).items())
        if seconds >= MIN_RECORDED_SECONDS and (ROOT / function.partition("::")[0]).is_file()
    }
    MEASURED.parent.mkdir(parents=True, exist_ok=True)
    MEASURED.write_text(json.dumps(kept, indent=0) + "\n")
