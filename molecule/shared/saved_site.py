"""Saves a deployed site as images, so that scenarios with the same inventory need not deploy it again.

restore_site.yml calls it. One site is kept, until the product, the deployment or the hosts' image changes.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import hosts

from tests.support.checkout import files

FOLDER = hosts.CACHE / "saved-site"
IMAGE = "localhost/canopsis-saved-site"
STOP_SECONDS = 120
DEPLOYED_FILES = (
    *("canopsis", "packages", "requirements", "roles", "playbooks", "plugins", "build-install.sh", "setup.*"),
    *("molecule/shared/hosts.py", "molecule/shared/group_vars", ":!*.md"),
)


def hash_deployed_files() -> str:
    digest = hashlib.sha256()
    for name in files(*DEPLOYED_FILES):
        digest.update(name.encode() + b"\0" + (hosts.ROOT / name).read_bytes())
    return digest.hexdigest()


class SavedSite:
    def __init__(self, scenario: str) -> None:
        inventory = hosts.inventory_of(scenario)
        releases = hosts.releases_of(inventory)
        self._scenario = scenario
        self._engine, blank_images = hosts.settle_engine(releases.values())
        self._images = {host: f"{IMAGE}:{host}" for host in releases}
        self._variables = hosts.scenario_folder(scenario) / "inventory/group_vars"
        image_ids = hosts.run([self._engine, "image", "inspect", "--format", "{{.Id}}", *blank_images.values()])
        self._inputs = json.dumps([hash_deployed_files(), image_ids, inventory], sort_keys=True)

    def is_current(self) -> bool:
        record = FOLDER / "inputs.json"
        has_same_inputs = record.exists() and record.read_text() == self._inputs
        return has_same_inputs and hosts.works([self._engine, "image", "inspect", *self._images.values()])

    def deploy(self) -> None:
        hosts.create(self._scenario)
        subprocess.run(["ansible-playbook", "-i", self._variables.parent, "site.yml"], cwd=hosts.ROOT, check=True)

    def save(self) -> None:
        """Shut the hosts down, and keep their disks and secrets."""
        shutil.rmtree(FOLDER, ignore_errors=True)
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._save_host, self._images))
        shutil.copytree(self._variables, FOLDER / "group_vars")
        (FOLDER / "inputs.json").write_text(self._inputs)

    def restore(self) -> None:
        """Replace the scenario's hosts with the saved ones."""
        hosts.create(self._scenario, self._images)
        shutil.copytree(FOLDER / "group_vars", self._variables, dirs_exist_ok=True)

    def _save_host(self, host: str) -> None:
        container = hosts.container_of(self._scenario, host)
        hosts.run([self._engine, "stop", "-t", str(STOP_SECONDS), container])
        hosts.works([self._engine, "image", "rm", self._images[host]])
        hosts.run([self._engine, "commit", container, self._images[host]])


def main(scenario: str) -> None:
    site = SavedSite(scenario)
    with hosts.locked("saved-site"):
        if not site.is_current():
            site.deploy()
            site.save()
        # A site that was just saved is restored too, so that the first run tests the same as later ones.
        site.restore()


if __name__ == "__main__":
    main(*sys.argv[1:])
