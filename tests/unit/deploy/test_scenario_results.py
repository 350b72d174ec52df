"""A Molecule scenario runs again only after a change that can affect it."""

import subprocess

import pytest

from tests.molecule.results import result_file

RUNS_AGAIN = {
    "roles/tls/tasks/main.yml": True,
    "canopsis/errors.py": True,
    "molecule/shared/hosts.py": True,
    "molecule/own/molecule.yml": True,
    "molecule/other/molecule.yml": False,
    "docs/index.md": False,
}


@pytest.mark.parametrize(("changed", "runs_again"), RUNS_AGAIN.items())
def test_a_result_holds_until_an_input_of_its_scenario_changes(tmp_path, monkeypatch, changed, runs_again):
    for variable in ("GIT_DIR", "GIT_WORK_TREE"):
        monkeypatch.delenv(variable, raising=False)
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    for name in RUNS_AGAIN:
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    before = result_file(tmp_path, "own")
    (tmp_path / changed).write_text("changed")
    assert (result_file(tmp_path, "own") != before) is runs_again
