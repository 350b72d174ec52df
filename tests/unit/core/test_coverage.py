"""The pure core has no branch without a test."""

import subprocess
import sys

import pytest

from tests.support.checkout import ROOT

pytestmark = pytest.mark.long

TESTS = (
    *("-m", "not long", "tests/unit/core", "tests/unit/engines", "tests/unit/sources", "tests/unit/notifiers"),
    *("tests/unit/api/http/test_parameters.py", "tests/unit/api/http/test_reading.py"),
    "tests/unit/api/auth/test_roles.py",
    "tests/unit/api/status/test_routes.py",
    "tests/unit/cli/test_config_tests.py",
    "tests/unit/client/test_sending.py",
    "tests/unit/formats/test_config_sections.py",
    "tests/unit/paging_scenarios",
    "tests/unit/test_paging_guarantee.py",
    "tests/unit/test_personal_paging.py",
    "tests/unit/test_paging_simulator.py::test_days_that_once_broke_the_guarantee_keep_it",
)


def test_every_branch_of_the_core_is_covered(tmp_path):
    coverage = (sys.executable, "-m", "coverage")
    data = f"--data-file={tmp_path / 'coverage'}"
    measured = ("run", "--branch", "--source=canopsis/core", data, "-m", "pytest", "-q", "-p", "no:cacheprovider")
    done = subprocess.run([*coverage, *measured, *TESTS], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-4000:]
    report = ("report", data, "--show-missing", "--skip-covered", "--fail-under=100")
    done = subprocess.run([*coverage, *report], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
