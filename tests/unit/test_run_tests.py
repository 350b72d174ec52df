"""The test run itself: what it notes of its stages, and what it asks for before it begins."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.checkout import ROOT
from tests.support.stages import noted

CLEAN, DIRTY, OTHER = ("a", False), ("a", True), ("b", False)
UNIT, LINT = {"unit": {"result": "ok", "seconds": 1}}, {"lint": {"result": "failed", "seconds": 2}}
# These variables would make a run in the scratch checkout use the real one.
NOT_INHERITED = ("GIT_", "PYTEST_", "CANOPSIS_", "PYTHONPATH")
ENVIRON = {name: value for name, value in os.environ.items() if not name.startswith(NOT_INHERITED)}


def test_stages_of_one_clean_commit_gather():
    first = noted({}, CLEAN, CLEAN, UNIT)
    assert first == {"commit": "a", "dirty": False, "stages": UNIT}
    assert noted(first, CLEAN, CLEAN, LINT)["stages"] == UNIT | LINT


@pytest.mark.parametrize(("begun", "ended"), [(DIRTY, DIRTY), (OTHER, OTHER), (CLEAN, DIRTY), (CLEAN, OTHER)])
def test_another_commit_or_a_tree_that_is_none_begins_anew(begun, ended):
    found = noted({"commit": "a", "dirty": False, "stages": UNIT}, begun, ended, LINT)
    assert found == {"commit": begun[0], "dirty": begun != ended or begun[1], "stages": LINT}


@pytest.fixture
def scratch(tmp_path):
    """A small checkout without a repository, with the script, one test and the Python environment of this run."""
    for name in ("run-tests.sh", "tests/conftest.py", "tests/support/stages.py", "tests/support/checkout.py"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "tests/unit").mkdir()
    (tmp_path / "tests/unit/test_scratch.py").write_text("def test_scratch():\n    assert True\n")
    (tmp_path / "pyproject.toml").write_text('[tool.pytest.ini_options]\npythonpath = ["."]\nmarkers = ["long"]\n')
    (tmp_path / "requirements").mkdir()
    (tmp_path / "requirements/dev.txt").touch()
    (tmp_path / ".venv").mkdir()
    (tmp_path / ".venv/bin").symlink_to(Path(sys.prefix) / "bin")
    version = subprocess.run([sys.executable, "--version"], capture_output=True, check=True).stdout
    (tmp_path / ".venv/complete").write_text(f"{hashlib.sha256(version).hexdigest()}  -\n")
    return tmp_path


def run(folder, *command, **environ):
    return subprocess.run(command, cwd=folder, env=ENVIRON | environ, capture_output=True, text=True, check=False)


def test_a_checkout_without_a_repository_is_tested(scratch):
    done = run(scratch, "./run-tests.sh", "unit")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "tests/unit/test_scratch.py::test_scratch" in done.stdout.partition("the slowest")[2]
    last = json.loads((scratch / "log/tests/last.json").read_text())
    assert (last["commit"], last["stages"]["unit"]["result"]) == (None, "ok")


AS_USER = ["unshare", "--user", "--map-user=1000"] if os.geteuid() == 0 else []


@pytest.mark.skipif(
    bool(AS_USER) and subprocess.run([*AS_USER, "true"], capture_output=True, check=False).returncode != 0,
    reason="root cannot become somebody else here (unshare --user)",
)
def test_a_user_is_told_at_once_all_that_is_missing(scratch, tmp_path_factory):
    tools = tmp_path_factory.mktemp("tools")
    for folder in ("/usr/local/bin", "/usr/bin", "/bin"):
        for command in Path(folder).glob("*"):
            if command.name not in ("git", "python3") and not (tools / command.name).exists():
                (tools / command.name).symlink_to(command)
    done = run(scratch, *AS_USER, "./run-tests.sh", "unit", PATH=str(tools))
    assert done.returncode == 1
    assert done.stderr.startswith("CANNOT RUN: this host lacks git python3-venv. Install them with: sudo apt-get")
    assert done.stdout == ""
