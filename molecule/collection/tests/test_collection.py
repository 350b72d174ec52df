"""A user's own playbook repository deploys three hosts with the collection, as docs/deployment.md describes."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import plays
import pytest
import site_hosts as site

PAGE = (site.ROOT / "docs/deployment.md").read_text().split("## Deploy from your own playbooks")[1].split("\n## ")[0]
ROLES = sorted(path.name for path in (site.ROOT / "roles").iterdir() if path.name not in ("firewall", "loadbalancer"))
"""These two change a host's network, which only the hosts of the scenario `address` may do."""


def blocks(text: str, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


class Repository:
    """An empty folder and home folder, without any Ansible setting."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE_", "PYTHON"))}
        self.environment = inherited | {"HOME": str(folder), "LC_ALL": "C.UTF-8"}

    def run(self, script: str) -> str:
        command = ["bash", "-euc", script]
        done = subprocess.run(
            command, cwd=self.folder, env=self.environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Repository:
    made = Repository(tmp_path_factory.mktemp("playbooks"))
    build = "import sys; from canopsis.cli.deploy import main; sys.exit(main())"
    subprocess.run([sys.executable, "-c", build, "collection", "--output", made.folder], cwd=site.ROOT, check=True)
    _, install, _ = blocks(PAGE, "sh")[:3]
    made.run(install)

    inventory = made.folder / "inventory"
    shutil.copy(plays.inventory() / "hosts.yml", inventory)
    shutil.copytree(plays.inventory() / "host_vars", inventory / "host_vars")
    (inventory / "group_vars/canopsis/small_hosts.yml").write_text(
        'canopsis_address: "{{ inventory_hostname }}"\npreflight_disk_gb: 2\nmongodb_cache_max_gb: 0.25\n'
        "canopsis_tls: false\ncanopsis_firewall: false\ncanopsis_site_name: ''\n"
    )
    (made.folder / "monitoring.yml").write_text(blocks(PAGE, "yaml")[0])
    return made


def test_the_playbook_of_the_manual_gives_a_site_and_a_first_alarm(
    repository: Repository, hosts: dict[str, Any]
) -> None:
    repository.run(blocks(PAGE, "sh")[2])
    site.send(hosts["site1"], 1, "first")
    site.eventually(lambda: site.alarms(hosts["site3"], "first"), 1)


def test_a_second_run_changes_nothing(repository: Repository) -> None:
    changes = plays.changes(repository.run(blocks(PAGE, "sh")[2]))
    assert {changes[host] for host in ("site1", "site2", "site3")} == {0}


@pytest.mark.parametrize("role", ROLES)
def test_the_example_of_the_role_runs(repository: Repository, role: str) -> None:
    [example] = blocks((site.ROOT / "roles" / role / "README.md").read_text(), "yaml")
    (repository.folder / "example.yml").write_text(example)
    assert f"TASK [canopsis.canopsis.{role} : " in repository.run("ansible-playbook -i inventory example.yml")
