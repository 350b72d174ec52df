"""The size of each test, and the tests that each size of run selects."""

import pytest

QUICK, FULL, LONG = "quick", "full", "long"
"""The sizes of tests, which are also the names of their markers."""

RUNS = {"quick": {QUICK}, "rest": {FULL}, "full": {QUICK, FULL}, "all": {QUICK, FULL, LONG}}

QUICK_STAGES = ("lint", "layers", "unit")
"""Their tests are quick unless marked otherwise. The other stages are slow to start, so their tests are full."""

_LEFT_OUT = {
    "quick": (
        "types, the slow lints and unit tests, most server and console tests, and a whole site: ./run-tests.sh rest",
        "the long tests: ./run-tests.sh all",
    ),
    "rest": ("the quick tests: ./run-tests.sh", "the long tests: ./run-tests.sh all"),
    "full": ("the long tests: ./run-tests.sh all",),
    "all": (),
}


def stage_of(nodeid):
    """Return the stage of a test, which is its folder in tests/."""
    return nodeid.split("/")[1] if nodeid.startswith("tests/") else "collection"


def may_have_quick_tests(name, source):
    return stage_of(name) in QUICK_STAGES or f"mark.{QUICK}" in source


def size_of(item):
    """Return the size of a test. A long marker wins; otherwise the marker closest to the test does."""
    marked = [marker.name for marker in item.iter_markers() if marker.name in (QUICK, FULL, LONG)]
    if LONG in marked:
        return LONG
    if marked:
        # Otherwise neither the quick run nor the rest would have this test.
        is_hidden = marked[0] == QUICK and not may_have_quick_tests(item.nodeid, item.path.read_text())
        assert not is_hidden, f"{item.nodeid} is quick, so its own file must say pytest.mark.{QUICK}"
        return marked[0]
    # Each property test runs for seconds.
    is_property_test = getattr(item.function, "is_hypothesis_test", False)
    return QUICK if stage_of(item.nodeid) in QUICK_STAGES and not is_property_test else FULL


def run_size(config):
    """Return the size of this run. Without an option, naming a part of a stage includes its long tests."""
    if config.option.all:
        return "all"
    if config.option.size:
        return config.option.size
    names_part_of_a_stage = any(name.rstrip("/").count("/") > 1 or "molecule" in name for name in config.args)
    return "all" if names_part_of_a_stage else "full"


def selects_whole_stages(config):
    """Return whether the run has every test of its size in the stages that it covers."""
    is_filtered = config.option.keyword or config.option.markexpr or config.option.deselect
    names_only_stages = all(name.rstrip("/").count("/") <= 1 and "::" not in name for name in config.args)
    return names_only_stages and not is_filtered and not config.getoption("lf", False)


def describe_left_out(config):
    """Return a line for each kind of test that this run did not select, with the command that runs it."""
    size = run_size(config)
    lines = list(_LEFT_OUT[size])
    if config.args != ["tests"] or not selects_whole_stages(config):
        lines.insert(0, "the tests that you did not name: ./run-tests.sh full")
    if not any("molecule" in name for name in config.args):
        scenarios = (
            "most Molecule scenarios" if size == "all" and config.args == ["tests"] else "the Molecule scenarios"
        )
        lines.append(f"{scenarios}: ./run-tests.sh molecule")
    return lines


class SizeSelection:
    """Deselects the tests of other sizes, and ends the run by naming them."""

    def __init__(self, config):
        self.config = config
        self.sizes = RUNS[run_size(config)]

    def pytest_ignore_collect(self, collection_path):
        """In a quick run, skip the files without a quick test: every process would spend seconds importing them."""
        if self.sizes != {QUICK} or not collection_path.match("test_*.py"):
            return None
        name = collection_path.relative_to(self.config.rootpath).as_posix()
        return None if may_have_quick_tests(name, collection_path.read_text()) else True

    def pytest_collection_modifyitems(self, items):
        selected, deselected = [], []
        for item in items:
            (selected if size_of(item) in self.sizes else deselected).append(item)
        items[:] = selected
        self.config.hook.pytest_deselected(items=deselected)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        """Attach the size to each report, because the controlling process has no markers."""
        report = yield
        report.size = size_of(item)
        return report

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter):
        result = yield
        if lines := describe_left_out(self.config):
            terminalreporter.write_sep("-", "left out")
            for line in lines:
                terminalreporter.write_line(line[0].upper() + line[1:])
        return result
