"""The size of each test, and the tests that each size of run selects."""

import re
from functools import cache

import pytest

from tests.support.runner.skips import fail_if_skipped

QUICK, FULL, LONG = "quick", "full", "long"
"""The sizes of tests, which are also the names of their markers."""

RUNS = {"quick": {QUICK}, "rest": {FULL}, "full": {QUICK, FULL}, "release": {LONG}, "named": {QUICK, FULL, LONG}}

QUICK_STAGES = ("lint", "layers", "unit")
"""Their tests are quick unless marked otherwise. The other stages are slow to start, so their tests are full."""

_ALL_TESTS_ARE_LONG = re.compile(rf"^pytestmark = \[?pytest\.mark\.{LONG}\b", re.MULTILINE)

_RELEASE_RUN = "the long tests, the Molecule scenarios and the benchmarks: ./run-tests.sh release"
_LEFT_OUT = {
    "quick": (
        "types, the slow lints and unit tests, most server and console tests, and a whole site: ./run-tests.sh rest",
        _RELEASE_RUN,
    ),
    "rest": ("the quick tests: ./run-tests.sh", _RELEASE_RUN),
    "full": (_RELEASE_RUN,),
}


def stage_of(nodeid):
    """Return the stage of a test, which is its folder in tests/."""
    return nodeid.split("/")[1] if nodeid.startswith("tests/") else "collection"


@cache
def source_of(path):
    return path.read_text()


def may_have_quick_tests(name, source):
    return stage_of(name) in QUICK_STAGES or f"mark.{QUICK}" in source


def may_have_release_tests(source):
    return f"mark.{LONG}" in source or "from hypothesis" in source


def is_property_test(item):
    return getattr(item.function, "is_hypothesis_test", False)


def size_of(item):
    """Return the size of a test. A long marker wins; otherwise the marker closest to the test does."""
    marked = [marker.name for marker in item.iter_markers() if marker.name in (QUICK, FULL, LONG)]
    if LONG in marked:
        # Otherwise no unit of the release run would have this test.
        assert may_have_release_tests(source_of(item.path)), f"{item.nodeid} is long, so its own file must say so"
        return LONG
    if marked:
        # Otherwise neither the quick run nor the rest would have this test.
        is_hidden = marked[0] == QUICK and not may_have_quick_tests(item.nodeid, source_of(item.path))
        assert not is_hidden, f"{item.nodeid} is quick, so its own file must say pytest.mark.{QUICK}"
        return marked[0]
    # Each property test runs for seconds.
    return QUICK if stage_of(item.nodeid) in QUICK_STAGES and not is_property_test(item) else FULL


def run_size(config):
    """Return the size of this run. Without an option, naming a part of a stage includes its long tests."""
    if config.option.size:
        return config.option.size
    names_part_of_a_stage = any(name.rstrip("/").count("/") > 1 for name in config.args)
    return "named" if names_part_of_a_stage else "full"


def selects_whole_stages(config):
    """Return whether the run has every test of its size in the stages that it covers."""
    is_filtered = config.option.keyword or config.option.markexpr or config.option.deselect
    names_only_stages = all(name.rstrip("/").count("/") <= 1 and "::" not in name for name in config.args)
    return names_only_stages and not is_filtered and not config.getoption("lf", False)


def describe_left_out(config):
    """Return a line for each kind of test that this run did not select, with the command that runs it."""
    lines = list(_LEFT_OUT.get(run_size(config), ()))
    if lines and (config.args != ["tests"] or not selects_whole_stages(config)):
        lines.insert(0, "the tests that you did not name: ./run-tests.sh full")
    return lines


class SizeSelection:
    """Deselects the tests of other sizes, and ends the run by naming them."""

    def __init__(self, config):
        self.config = config
        self.sizes = RUNS[run_size(config)]
        self.is_release = run_size(config) == "release"

    def pytest_ignore_collect(self, collection_path):
        """Skip the files that have no test for this run: every process would spend seconds importing them."""
        if LONG in self.sizes or not collection_path.match("test_*.py"):
            return None
        name, source = collection_path.relative_to(self.config.rootpath).as_posix(), source_of(collection_path)
        lacks_quick_tests = self.sizes == {QUICK} and not may_have_quick_tests(name, source)
        return True if lacks_quick_tests or _ALL_TESTS_ARE_LONG.search(source) else None

    def pytest_collection_modifyitems(self, items):
        selected, deselected = [], []
        for item in items:
            # The release run repeats the property tests, with more examples.
            is_selected = size_of(item) in self.sizes or (self.is_release and is_property_test(item))
            (selected if is_selected else deselected).append(item)
        items[:] = selected
        self.config.hook.pytest_deselected(items=deselected)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        # The controlling process sees only reports, and no markers.
        report.size = size_of(item)
        report.is_main_path = item.get_closest_marker("main_path") is not None
        return fail_if_skipped(report) if self.is_release else report

    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(self):
        report = yield
        return fail_if_skipped(report) if self.is_release else report

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter):
        result = yield
        if lines := describe_left_out(self.config):
            terminalreporter.write_sep("-", "left out")
            for line in lines:
                terminalreporter.write_line(line[0].upper() + line[1:])
        return result
