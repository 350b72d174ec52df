"""Deployments save the settings given with ``-e``, and every playbook loads them. Runs Ansible itself."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from ansible.errors import AnsibleError
from ansible.parsing.vault import VaultLib, VaultSecret

from canopsis.deploy.folder import VARIABLES, init
from tests.support.plugin_loader import load
from tests.unit.roles import tables

ROOT = tables.ROLES.parent
PLAYBOOKS = sorted((ROOT / "playbooks").glob("*.yml"))
VAULT_PASSWORD = "only-for-this-test"

variables = load("filter", "canopsis_variables")


class Controller:
    """A folder made by ``canopsis-deploy init``, with a playbook that only loads, saves and reports variables."""

    def __init__(self, folder: Path, sample: str) -> None:
        self.folder = folder
        self.prefix = folder / "prefix"
        self.value = None
        init(ROOT, folder, sample)
        (folder / "vault-password").write_text(VAULT_PASSWORD)
        save = {"ansible.builtin.import_role": {"name": "environment", "tasks_from": "variables"}}
        report = {
            "ansible.builtin.copy": {
                "dest": str(folder / "report"),
                "content": "{{ lookup('template', 'report.j2') }}",
            },
            "run_once": True,
        }
        plays = [
            {"ansible.builtin.import_playbook": str(ROOT / "playbooks/parts/variables.yml")},
            {"hosts": "canopsis", "tasks": [save, report]},
        ]
        (folder / "play.yml").write_text(yaml.safe_dump(plays))

    def run(self, *arguments: str, report: str = "none", port_base: str = "") -> str:
        """Run the playbook and return its output. ``self.value`` is then the value of the expression ``report``."""
        (self.folder / "report.j2").write_text(f"{{{{ ({report}) | to_json }}}}")
        here = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
        command = [str(Path(sys.executable).with_name("ansible-playbook")), "play.yml", "-e", json.dumps(here)]
        environment = os.environ | {
            "ANSIBLE_CONFIG": str(self.folder / "ansible.cfg"),
            "ANSIBLE_VAULT_PASSWORD_FILE": str(self.folder / "vault-password"),
            "CANOPSIS_PREFIX": str(self.prefix),
            "CANOPSIS_PORT_BASE": port_base,
            "HOME": str(self.folder),
            "LC_ALL": "C.UTF-8",
        }
        done = subprocess.run(
            [*command, *arguments], cwd=self.folder, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        self.value = json.loads((self.folder / "report").read_text())
        return done.stdout


def encrypt(text):
    return VaultLib().encrypt(text, VaultSecret(VAULT_PASSWORD.encode())).decode()


@pytest.mark.long
def test_a_local_site_keeps_its_settings_but_not_the_options_of_one_run(tmp_path):
    site = Controller(tmp_path, "local")
    inline_secret = encrypt("inline-secret").replace("\n", "\n  ")
    (tmp_path / "given.yml").write_text(
        f'rules: [{{body: !unsafe "{{{{ output }}}}", port: "{{{{ base }}}}"}}]\ntoken: !vault |\n  {inline_secret}'
    )
    (tmp_path / "vault.yml").write_text(encrypt("password: file-secret"))
    arguments = ["@given.yml", "@vault.yml", "base=1 later={{base}}", '{"engines_own": ["tally"]}']
    arguments += ["canopsis_confirm_retention=/x", "upgrade_back=erlang"]
    output = site.run(*(f"--extra-vars={argument}" for argument in arguments), port_base="9100")

    stored = site.prefix / "etc/variables.json"
    assert set(json.loads(stored.read_text())) == {"rules", "token", "base", "later", "engines_own"}
    assert "-secret" not in stored.read_text()
    assert stored.stat().st_mode & 0o077 == 0
    assert "resets it: password (it comes from an encrypted file" in output

    site.run("-e", "base=2", report="[rules, token ~ '', later, engines_own, canopsis_web_port]")
    assert site.value == [[{"body": "{{ output }}", "port": "2"}], "inline-secret", "2", ["tally"], 9100]

    assert "Saved in" not in site.run("-e", "base=2")
    site.run("--check", "-e", "base=3")
    assert json.loads(stored.read_text())["base"] == "2"


def test_root_loads_stored_variables_only_if_their_digest_is_approved(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    stored = tmp_path / "etc/variables.json"
    stored.parent.mkdir()
    stored.write_text('{"webserver_workers": 4}')

    unapproved = variables.local_variables(str(tmp_path))
    assert unapproved["path"] == ""
    digest = re.search(r"canopsis_confirm_variables=(\w+)", unapproved["problem"])[1]
    with pytest.raises(AnsibleError, match="was not saved by root"):
        variables.local_variables_update(str(tmp_path))
    assert variables.local_variables_update(str(tmp_path), digest)["approval"] == digest

    (tmp_path / ".canopsis-approved-variables").write_text(f"{digest}\n")
    copy = Path(variables.local_variables(str(tmp_path))["path"])
    stored.write_text('{"webserver_workers": 5}')
    assert json.loads(copy.read_text()) == {"webserver_workers": 4}
    assert variables.local_variables(str(tmp_path), digest)["path"] == ""


@pytest.mark.long
def test_extra_vars_are_saved_to_the_inventory_except_for_secrets(tmp_path):
    site = Controller(tmp_path, "small")
    before = (tmp_path / VARIABLES).read_text()
    (tmp_path / "given.yml").write_text('environment_retention: {events: 60d}\nwebserver_url: !unsafe "{{ x }}"')
    output = site.run("-e", "@given.yml", "-e", "mongodb_admin_password=hidden which=all")

    added = "environment_retention:\n  events: 60d\nwebserver_url: !unsafe '{{ x }}'\n"
    assert (tmp_path / VARIABLES).read_text() == before + added
    assert "resets it: mongodb_admin_password (it is a secret" in output

    output = site.run("--limit", "canopsis1", "-e", "webserver_workers=9", report="environment_retention")
    assert site.value == {"events": "60d"}
    assert "resets it: webserver_workers (--limit" in output
    assert (tmp_path / VARIABLES).read_text() == before + added


@pytest.mark.parametrize(
    "old", ["b: 1\n", "b:\n", "b: [1,\n  2]\n", "b:\n  - x: 1\n    y: [2]\n", "b: |\n  text\n", "b: !vault |\n  text\n"]
)
def test_replacing_a_key_keeps_the_other_lines(old):
    head, tail = "---\na: 1  # stays\n# About b.\n", "# About c.\nc: 3\n"
    assert variables.set_yaml_key(head + old + tail, "b", {"x": 2}) == f"{head}b:\n  x: 2\n{tail}"


def first_import(path):
    """Return the file name of the first playbook that ``path`` runs, following its imports."""
    imported = yaml.safe_load(path.read_text())[0].get("ansible.builtin.import_playbook")
    return first_import(path.parent / imported) if imported else path.name


@pytest.mark.parametrize("path", PLAYBOOKS, ids=lambda path: path.stem)
def test_every_playbook_first_loads_the_stored_variables(path):
    assert first_import(path) == "variables.yml"
