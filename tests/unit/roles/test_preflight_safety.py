"""Preflight stops a run that would take over another site, cut off senders, or rely on one of several hosts."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from ansible_collections.canopsis.canopsis.plugins.module_utils import canopsis_secrets

from tests.support.checkout import ROOT
from tests.support.plugin_loader import load
from tests.unit.roles.test_clusters_of_others import OWN, written

TIERS = ("mongodb", "rabbitmq", "engines", "webserver")
CHECKED = {"secrets.yml", "tls_folder", "canopsis_tls", "canopsis_firewall", "canopsis_site_name"}
UNCHANGED = {"canopsis_tls": False, "canopsis_firewall": False}
CERTIFICATE = "-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n"


def new_secrets():
    return canopsis_secrets.complete({}, canopsis_secrets.names_for(TIERS), os.urandom)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


@pytest.fixture
def secrets(tmp_path):
    """Lay out the files of a site without TLS or a firewall, and return its secrets."""
    values = new_secrets()
    files = {
        "opt/canopsis/current/bin/python": "",
        "etc/mongodb.conf": "net:\n  port: 27017\n",
        "etc/mongodb.key": values["mongodb_keyfile"],
        "var/lib/rabbitmq/.erlang.cookie": values["rabbitmq_erlang_cookie"],
        "etc/amqp.conf": written("environment", "amqp.conf.j2", OWN | values),
        "etc/storage.conf": written("environment", "storage.conf.j2", OWN | values),
    }
    for name, text in files.items():
        write(tmp_path / "prefix" / name, text)
    return values


def preflight_errors(folder, variables, hosts=("n1",)):
    """Run preflight on this machine, and return its errors about the variables in CHECKED, by variable."""
    here = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    here |= {"canopsis_prefix": str(folder / "prefix"), "preflight_report": str(folder / "report.json")}
    members = {host: {"canopsis_address": f"127.0.0.{number}"} for number, host in enumerate(hosts, 1)}
    inventory = {"canopsis": {"vars": here | variables, "children": {tier: {"hosts": members} for tier in TIERS}}}
    write(folder / "hosts.yml", yaml.safe_dump(inventory))
    command = [str(Path(sys.executable).with_name("ansible-playbook")), "-i", str(folder / "hosts.yml")]
    environ = os.environ | {"ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "LC_ALL": "C.UTF-8"}
    command.append(str(ROOT / "playbooks/preflight.yml"))
    done = subprocess.run(command, env=environ, capture_output=True, text=True, check=False)
    assert (folder / "report.json").exists(), done.stdout + done.stderr
    rows = json.loads((folder / "report.json").read_text())
    return {row["variable"]: row for row in rows if row["level"] == "error" and row["variable"] in CHECKED}


@pytest.mark.long
@pytest.mark.usefixtures("secrets")
def test_the_secrets_of_another_site_are_rejected(tmp_path):
    assert set(preflight_errors(tmp_path, new_secrets() | UNCHANGED)) == {"secrets.yml"}


@pytest.mark.long
def test_a_site_that_keeps_its_settings_may_edit_a_password(tmp_path, secrets):
    assert preflight_errors(tmp_path, secrets | UNCHANGED | {"rabbitmq_engines_password": "an-edited-one"}) == {}


@pytest.mark.long
def test_a_running_site_gets_tls_and_the_firewall_only_by_choice(tmp_path, secrets):
    errors = preflight_errors(tmp_path, secrets)
    assert set(errors) == {"canopsis_tls", "canopsis_firewall"}
    assert all("true" in row["needed"] and "false" in row["needed"] for row in errors.values())


@pytest.mark.long
def test_a_new_site_on_several_hosts_needs_only_a_common_address(tmp_path):
    assert set(preflight_errors(tmp_path, new_secrets(), ("n1", "n2", "n3"))) == {"canopsis_site_name"}


def errors_for(folder, variables, *, closed=("cluster", "amqp", "web"), deployed=True):
    """Return the variables that the checks name for two web servers with the files in ``folder``."""
    safety = load("filter", "canopsis_safety")
    installed = load("modules", "canopsis_capacity").read_installed_site(folder / "prefix") | {"closed": closed}
    host = variables | {"inventory_dir": str(folder), "preflight_host": {"installed": installed}}
    host["ansible_facts"] = {"canopsis_host": {"deployed": deployed}}
    groups = {"canopsis": ["n1", "n2"], "webserver": ["n1", "n2"], "loadbalancer": ["n1", "n2"]}
    return {row["variable"] for row in safety.safety_findings(groups, {"n1": host, "n2": host})}


def test_a_rotation_of_every_secret_is_the_same_site(tmp_path, secrets):
    assert errors_for(tmp_path, new_secrets() | {"rotate_previous": secrets}) == set()


def test_a_controller_without_the_ca_of_the_site_is_rejected(tmp_path, secrets):
    write(tmp_path / "prefix/etc/ssl/ca.pem", CERTIFICATE.format("AAAA"))
    assert errors_for(tmp_path, secrets) == {"tls_folder"}
    write(tmp_path / "group_vars/canopsis/tls/ca.pem", CERTIFICATE.format("BBBB"))
    assert errors_for(tmp_path, secrets) == {"tls_folder"}
    write(tmp_path / "group_vars/canopsis/tls/ca.pem", CERTIFICATE.format("BBBB") + CERTIFICATE.format("AAAA"))
    assert errors_for(tmp_path, secrets) == set()


@pytest.mark.parametrize(
    ("closed", "variables"),
    [
        pytest.param(["cluster"], {"canopsis_firewall": True}, id="rules of 1.2.0"),
        pytest.param(["cluster", "amqp"], {"canopsis_site_name": "canopsis.example.org"}, id="new load balancer"),
    ],
)
def test_the_firewall_closes_more_ports_only_by_choice(tmp_path, closed, variables):
    assert errors_for(tmp_path, variables, closed=closed) == {"firewall_sender_networks"}
    assert errors_for(tmp_path, variables | {"firewall_sender_networks": []}, closed=closed) == set()


def test_an_empty_name_declines_the_common_address(tmp_path):
    assert errors_for(tmp_path, {"canopsis_site_name": ""}, deployed=False) == set()
