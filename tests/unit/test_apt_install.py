"""The installation of Debian packages by run-tests.sh and build-install.sh."""

import os
import subprocess

import pytest

from tests.support.checkout import ROOT

FAILS_ONCE = """#!/bin/sh
echo "$1" >>"$0.calls"
[ "$(wc -l <"$0.calls")" -gt 1 ] || { echo "$ERROR" >&2; exit 100; }
"""


@pytest.mark.full
@pytest.mark.parametrize(
    ("error", "exit_code", "calls"),
    [
        ("E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7", 0, ["update", "update", "install"]),
        ("E: The repository is not signed.", 1, ["update"]),
    ],
)
def test_install_retries_on_an_apt_lock_but_fails_on_other_errors(tmp_path, error, exit_code, calls):
    (tmp_path / "apt-get").write_text(FAILS_ONCE)
    (tmp_path / "apt-get").chmod(0o755)
    environ = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "ERROR": error}
    script = ". packages/lib/common.sh && apt_install git"
    done = subprocess.run(["bash", "-euc", script], cwd=ROOT, env=environ, capture_output=True, text=True, check=False)
    assert (done.returncode, (tmp_path / "apt-get.calls").read_text().split()) == (exit_code, calls)
    assert (error in done.stderr) == bool(exit_code)
