"""The built collection, installed in an empty folder. The Molecule scenario ``collection`` deploys hosts with it."""

import json
import os
import subprocess
import tarfile

import pytest
import yaml

from canopsis import __version__
from canopsis.cli import deploy
from canopsis.deploy import collection
from plugins.module_utils import canopsis_secrets, canopsis_source
from tests.support.checkout import ROOT, copy_product, files

pytestmark = pytest.mark.full

REPOSITORY = "https://git.example.org/ops/canopsis"


@pytest.fixture(scope="module")
def ansible(tmp_path_factory):
    """Run an Ansible program in a folder that has only the installed collection."""
    folder = tmp_path_factory.mktemp("user")
    environ = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE_", "PYTHONPATH"))}
    environ |= {"HOME": str(folder), "LC_ALL": "C.UTF-8"}

    def run(*argv):
        done = subprocess.run(
            argv, cwd=folder, env=environ, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    assert deploy.main(["collection", "--output", str(folder), "--repository", REPOSITORY]) == 0
    run("ansible-galaxy", "collection", "install", f"canopsis-canopsis-{__version__}.tar.gz")
    run.installed = folder / ".ansible/collections/ansible_collections/canopsis/canopsis"
    return run


def test_the_collection_and_the_checkout_have_the_same_source_digest(ansible):
    digests = {canopsis_source.digest(canopsis_source.pack(source)) for source in (ansible.installed, ROOT)}
    assert len(digests) == 1


def test_the_manifest_has_the_repository_that_galaxy_requires(ansible):
    assert json.loads((ansible.installed / "MANIFEST.json").read_text())["collection_info"]["repository"] == REPOSITORY


def test_ansible_doc_shows_every_module(ansible):
    names = [f"{collection.NAME}.{path.stem}" for path in ROOT.glob("plugins/modules/*.py")]
    shown = json.loads(ansible("ansible-doc", "--json", *names))
    assert [name for name in names if name not in shown[name]["examples"] or not shown[name]["doc"]["options"]] == []


def test_the_collection_ships_the_files_of_the_checkout_unchanged(ansible):
    names = files("meta", "roles", "playbooks", "plugins")
    assert [name for name in names if (ansible.installed / name).read_bytes() != (ROOT / name).read_bytes()] == []


def test_a_module_runs_and_generates_all_secrets_by_default(ansible, tmp_path):
    path = tmp_path / "secrets.yml"
    ansible("ansible", "localhost", "-m", f"{collection.NAME}.canopsis_secrets", "-a", f"path={path}")
    assert set(yaml.safe_load(path.read_text())) == set(canopsis_secrets.names_for(canopsis_secrets.SECRETS))


@pytest.mark.long
def test_every_playbook_loads_by_its_full_name(ansible):
    names = {f"{collection.NAME}.{path.stem.replace('-', '_')}" for path in ROOT.glob("playbooks/*.yml")}
    ansible("ansible-playbook", "-i", ansible.installed / "inventories/small", "--syntax-check", *names)


@pytest.mark.long
@pytest.mark.parametrize("builder", ["canopsis-deploy", "ansible-galaxy"])
def test_the_collection_excludes_site_secrets_and_keys(ansible, tmp_path, builder):
    home = tmp_path / "home"
    copy_product(home)
    variables = home / "inventories/small/group_vars/canopsis"
    (variables / "tls").mkdir(exist_ok=True)
    for name in ("secrets.yml", "tls/ca.key"):
        (variables / name).write_text("private")
    if builder == "canopsis-deploy":
        collection.build(home, tmp_path)
    else:
        ansible("ansible-galaxy", "collection", "build", home, "--output-path", tmp_path)
    with tarfile.open(tmp_path / f"canopsis-canopsis-{__version__}.tar.gz") as archive:
        names = [name for name in archive.getnames() if name.startswith("inventories/small/group_vars/canopsis/")]
    assert names == ["inventories/small/group_vars/canopsis/main.yml"]
