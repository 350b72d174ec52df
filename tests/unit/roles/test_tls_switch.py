"""Switching a site over to TLS, or back: the whole site at once, never a part of it."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.support.checkout import ROOT

pytestmark = pytest.mark.long


PLAIN, ENCRYPTED = "net:\n  port: 27017\n", "net:\n  tls:\n    mode: requireTLS\n"


def run(folder: Path, configured: str, *options: str, wanted: bool) -> subprocess.CompletedProcess[str]:
    """Run the role's TLS check on two hosts whose database has the configuration ``configured``."""
    prefix = folder / "prefix"
    (prefix / "etc").mkdir(parents=True)
    (prefix / "etc/mongodb.conf").write_text(configured)
    tasks = {"ansible.builtin.import_tasks": str(ROOT / "roles/tls/tasks/observe.yml")}
    play = {"hosts": "canopsis", "gather_facts": False, "tasks": [tasks | {"tags": ["always"]}]}
    (folder / "play.yml").write_text(yaml.safe_dump([play]))
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    variables = {"tls_prefix": str(prefix), "canopsis_tls": wanted}
    hosts = {"canopsis": {"hosts": {"n1": host, "n2": host}, "vars": variables}}
    (folder / "hosts.yml").write_text(yaml.safe_dump(hosts))
    command = [str(Path(sys.executable).with_name("ansible-playbook")), "-i", str(folder / "hosts.yml")]
    environment = os.environ | {"ANSIBLE_NOCOLOR": "1", "ANSIBLE_FORCE_COLOR": "0"}
    return subprocess.run(
        [*command, str(folder / "play.yml"), *options],
        cwd=folder,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )


def test_tls_can_be_switched_for_the_entire_site(tmp_path):
    done = run(tmp_path, PLAIN, "--skip-tags", "smoke", wanted=True)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    ("configured", "wanted", "options", "left"),
    [
        (PLAIN, True, ("--limit", "n1"), "and n2 could no longer connect"),
        (ENCRYPTED, False, ("--tags", "always"), "and a part of this run"),
    ],
    ids=["on", "off"],
)
def test_switching_tls_in_a_partial_run_is_rejected(tmp_path, configured, wanted, options, left):
    done = run(tmp_path, configured, *options, wanted=wanted)
    said = " ".join(done.stdout.split())
    assert done.returncode == 2, said
    assert f"canopsis_tls changes the protocol of mongodb, {left}" in said
    assert "run site.yml over all hosts, without --limit and --tags" in said


def test_a_partial_run_is_allowed_when_tls_is_unchanged(tmp_path):
    done = run(tmp_path, ENCRYPTED, "--limit", "n1", "--tags", "always", wanted=True)
    assert done.returncode == 0, done.stdout + done.stderr
