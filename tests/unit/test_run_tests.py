"""The test run itself: what it selects, what it reports, and what it asks for before it begins."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import grimp
import pytest

from tests.support.checkout import ROOT
from tests.support.runner import durations
from tests.support.runner.changed import select_tests
from tests.support.runner.progress import Estimate
from tests.support.runner.results import merge_runs

CLEAN, DIRTY, OTHER = ("a", False), ("a", True), ("b", False)
UNIT, LINT = {"unit": {"result": "ok", "seconds": 1}}, {"lint": {"result": "failed", "seconds": 2}}
# These variables would make a run in the scratch checkout use the real one.
NOT_INHERITED = ("GIT_", "PYTEST_", "CANOPSIS_", "PYTHONPATH")
ENVIRON = {name: value for name, value in os.environ.items() if not name.startswith(NOT_INHERITED)}


def test_results_of_runs_on_one_clean_commit_are_merged():
    first = merge_runs({}, CLEAN, CLEAN, UNIT)
    assert first == {"commit": "a", "dirty": False, "stages": UNIT}
    assert merge_runs(first, CLEAN, CLEAN, LINT)["stages"] == UNIT | LINT


@pytest.mark.parametrize(("begun", "ended"), [(DIRTY, DIRTY), (OTHER, OTHER), (CLEAN, DIRTY), (CLEAN, OTHER)])
def test_another_commit_or_an_uncommitted_change_resets_the_results(begun, ended):
    merged_run = merge_runs({"commit": "a", "dirty": False, "stages": UNIT}, begun, ended, LINT)
    assert merged_run == {"commit": begun[0], "dirty": begun != ended or begun[1], "stages": LINT}


SCRATCH_TESTS = {
    "unit/test_logic.py": "def test_quick(): pass\n@pytest.mark.full\ndef test_full(): pass",
    "servers/test_path.py": "@pytest.mark.quick\ndef test_quick(): pass\ndef test_full(): assert not os.getenv('FAIL')",
    "servers/test_rest.py": "def test_full(): pass\n"
    "@pytest.mark.long\ndef test_long():\n    if os.getenv('SKIP'): pytest.skip('no root')",
}


@pytest.fixture
def scratch(tmp_path):
    """A small checkout without a repository, with the script, tests of each size and this run's Python environment."""
    shutil.copytree(ROOT / "tests/support/runner", tmp_path / "tests/support/runner")
    shutil.copytree(ROOT / "packages/lib", tmp_path / "packages/lib")
    for name in ("run-tests.sh", "tests/conftest.py", "tests/support/checkout.py", "pyproject.toml", ".gitignore"):
        shutil.copy(ROOT / name, tmp_path / name)
    shutil.copy(ROOT / ".python-version", tmp_path)
    (tmp_path / "tests/support/server_pool.py").touch()
    for name, source in SCRATCH_TESTS.items():
        (tmp_path / "tests" / name).parent.mkdir(exist_ok=True)
        (tmp_path / "tests" / name).write_text(f"import os, pytest\n{source}\n")
    (tmp_path / "requirements").mkdir()
    (tmp_path / "requirements/dev.txt").touch()
    (tmp_path / ".venv").mkdir()
    (tmp_path / ".venv/bin").symlink_to(Path(sys.prefix) / "bin")
    version = subprocess.run([sys.executable, "--version"], capture_output=True, check=True).stdout
    (tmp_path / ".venv/complete").write_text(f"{hashlib.sha256(version).hexdigest()}  -\n")
    return tmp_path


def run(folder, *command, **environ):
    return subprocess.run(command, cwd=folder, env=ENVIRON | environ, capture_output=True, text=True, check=False)


def run_pytest(folder, *arguments, **environ):
    """Run pytest without the third-party plugins, which take most of its start-up time."""
    command = (sys.executable, "-m", "pytest", "-p", "xdist", "-p", "pytest_timeout", "-v", *arguments)
    return run(folder, *command, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **environ)


def passed_tests(done):
    return {line.split()[0].removeprefix("tests/") for line in done.stdout.splitlines() if " PASSED" in line}


@pytest.mark.full
def test_a_checkout_without_a_repository_is_tested(scratch):
    done = run(scratch, "./run-tests.sh", "quick", "unit")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "100 %" in done.stdout
    assert "./run-tests.sh rest" in done.stdout.partition("left out")[2]
    last = json.loads((scratch / "log/tests/last.json").read_text())
    assert last == {"commit": None, "dirty": True, "stages": {"unit": {"result": "ok", "seconds": 0}}}


@pytest.mark.full
def test_the_test_sizes_quick_and_rest_add_up_to_full_without_overlap(scratch):
    quick, rest, full = (passed_tests(run_pytest(scratch, "--size", size)) for size in ("quick", "rest", "full"))
    assert quick == {"unit/test_logic.py::test_quick", "servers/test_path.py::test_quick"}
    assert rest == {f"{name}::test_full" for name in SCRATCH_TESTS}
    assert full == quick | rest
    assert "servers/test_rest.py::test_long" in passed_tests(run_pytest(scratch, "tests/servers/test_rest.py"))


@pytest.mark.full
def test_the_release_run_has_the_long_tests_and_fails_if_one_is_skipped(scratch):
    assert passed_tests(run_pytest(scratch, "--size", "release")) == {"servers/test_rest.py::test_long"}
    skipping = run_pytest(scratch, "--size", "release", SKIP="1")
    assert skipping.returncode == 1
    assert "no root" in skipping.stdout


@pytest.mark.full
def test_a_run_ends_with_the_slow_tests_that_are_not_main_paths(scratch):
    results = scratch / "tests/support/runner/results.py"
    results.write_text(results.read_text().replace("MAX_SECONDS = 5", "MAX_SECONDS = 0.2"))
    slow_tests = "def test_slow(): time.sleep(0.3)\n@pytest.mark.main_path\ndef test_main(): time.sleep(0.3)\n"
    (scratch / "tests/unit/test_slow.py").write_text(f"import time, pytest\n{slow_tests}")
    listed = run_pytest(scratch, "--size", "full").stdout.partition("shorten them")[2]
    assert "test_slow.py::test_slow" in listed
    assert "test_main" not in listed


@pytest.mark.full
def test_a_green_quick_run_does_not_hide_a_failure_of_the_rest(scratch):
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.org")
    for command in (("init",), ("add", "."), (*identity, "commit", "-m", "Start")):
        assert run(scratch, "git", *command).returncode == 0
    assert run_pytest(scratch, "--size", "rest", FAIL="1").returncode == 1
    assert run_pytest(scratch, "--size", "quick").returncode == 0
    stages = json.loads((scratch / "log/tests/last.json").read_text())["stages"]
    assert {name: stage["result"] for name, stage in stages.items()} == {"servers": "failed", "unit": "ok"}


def test_progress_follows_the_expected_time_and_not_the_number_of_tests():
    fast = [f"tests/unit/test_a.py::test_fast[{number}]" for number in range(1000)]
    slow = "tests/site/test_b.py::test_slow"
    estimate = Estimate(durations.estimate([*fast, slow], {slow: 90}))
    for nodeid in fast:
        estimate.finish(nodeid)
    estimate.start(slow, now=0)
    assert [estimate.percent(now) for now in (0, 40, 500)] == [10, 50, 100]


class TestChangedFiles:
    IMPORTS = (
        ("canopsis.core.reports.sums", "canopsis.core.reports.periods"),
        ("canopsis.api.reports", "canopsis.core.reports.sums"),
        ("canopsis.api.reports", "canopsis.core.units"),
        ("tests.unit.test_timers", "canopsis.core.reports.sums"),
        ("tests.support.helper", "canopsis.api.reports"),
        ("tests.servers.api.test_auth", "tests.support.helper"),
    )
    UNIT, API = "tests/unit/test_timers.py", "tests/servers/api/test_auth.py"
    REPORTS, CONSOLE = "tests/servers/reports/test_report.py", "tests/console/test_tabs.py"
    LINT = "tests/lint/test_lint.py"

    @pytest.mark.parametrize(
        ("changed", "expected"),
        [
            ("canopsis/core/reports/periods.py", {UNIT, REPORTS}),
            ("canopsis/core/units.py", {API}),
            ("tests/support/helper.py", {API}),
            (UNIT, {UNIT}),
            ("tests/servers/conftest.py", {API, REPORTS}),
            ("canopsis/web/screens.js", {CONSOLE}),
            ("docs/comparison.md", set()),
            ("requirements/dev.txt", {UNIT, API, REPORTS, CONSOLE}),
            ("canopsis/core/deleted.py", {UNIT, API, REPORTS, CONSOLE}),
        ],
    )
    def test_a_change_selects_the_nearest_tests_and_the_lints(self, changed, expected):
        graph = grimp.ImportGraph()
        for importer, imported in self.IMPORTS:
            graph.add_import(importer=importer, imported=imported)
        test_files = [self.UNIT, self.API, self.REPORTS, self.CONSOLE, self.LINT]
        assert set(select_tests([changed], graph, test_files)) == expected | {self.LINT}


AS_USER = ["unshare", "--user", "--map-user=1000"] if os.geteuid() == 0 else []


@pytest.mark.skipif(
    bool(AS_USER) and subprocess.run([*AS_USER, "true"], capture_output=True, check=False).returncode != 0,
    reason="root cannot become somebody else here (unshare --user)",
)
def test_all_missing_packages_are_listed_before_any_test_starts(scratch, tmp_path_factory):
    tools = tmp_path_factory.mktemp("tools")
    for folder in ("/usr/local/bin", "/usr/bin", "/bin"):
        for command in Path(folder).glob("*"):
            if command.name not in ("git", "python3") and not (tools / command.name).exists():
                (tools / command.name).symlink_to(command)
    done = run(scratch, *AS_USER, "./run-tests.sh", "unit", PATH=str(tools))
    assert done.returncode == 1
    assert done.stderr.startswith("CANNOT RUN: this host lacks git python3. Install them with: sudo apt-get")
    assert done.stdout == ""
