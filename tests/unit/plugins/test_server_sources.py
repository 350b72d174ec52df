"""A site keeps the source of its servers, and a new one gets conda-forge's."""

import re
import subprocess

import pytest

from tests.support.checkout import ROOT

GROUPS = {"rabbitmq": ["new", "old"]}
FLAGS = "rabbitmq/mnesia/rabbit@n1-feature_flags"


@pytest.mark.parametrize(
    ("files", "source"),
    [
        ({}, ""),
        ({"packages/mongodb.info": "version 8.0.23\n"}, "debian"),
        ({"packages/rabbitmq-server.info": "version 4.2.5\nservers conda-forge\n"}, "conda-forge"),
        ({FLAGS: "[quorum_queue]."}, "debian"),
        ({FLAGS: "[quorum_queue,'rabbitmq_4.2.0']."}, ""),
    ],
)
def test_the_build_and_the_roles_recognise_the_source_of_a_prefix(module_of, tmp_path, files, source):
    for folder in ("packages", "rabbitmq/mnesia/rabbit@n1"):
        (tmp_path / "var/lib" / folder).mkdir(parents=True)
    for name, content in files.items():
        (tmp_path / "var/lib" / name).write_text(content)
    script = f"PREFIX={tmp_path}; . ./files.sh; . ./package.sh; . ./servers.sh; existing_servers"
    assert subprocess.check_output(["bash", "-euc", script], cwd=ROOT / "packages/lib", text=True) == source
    assert module_of("canopsis_capacity").existing_servers(tmp_path) == source


@pytest.mark.parametrize(
    ("variables", "cluster", "source"),
    [
        ({}, "", ""),
        ({}, "debian", "debian"),
        ({"rabbitmq_ha_mode": "classic"}, "", "debian"),
        ({"canopsis_servers": "conda-forge"}, "debian", "conda-forge"),
    ],
)
def test_a_blank_broker_follows_the_variables_and_then_its_cluster(filters, variables, cluster, source):
    hostvars = {"new": variables, "old": {"ansible_facts": {"canopsis_host": {"servers": cluster}}}}
    assert filters["canopsis_site_servers"]("new", GROUPS, hostvars) == source


def test_preflight_expects_the_locked_release_on_a_blank_broker(filters):
    (locked,) = re.findall(r"server-(\d+\.\d+)", (ROOT / "packages/rabbitmq-server/conda-forge.lock").read_text())
    blank = {"names": {}, "asked_at": 0, "clock": 0, "system": "", "hostname": "", "known": [], "moving": False}
    blank |= {"broker": "3.10", "nodes": []}
    assert filters["canopsis_seen"](blank, 0, "conda-forge")["broker"] == locked
    assert filters["canopsis_seen"](blank | {"nodes": ["rabbit@n1"]}, 0, "conda-forge")["broker"] == "3.10"
