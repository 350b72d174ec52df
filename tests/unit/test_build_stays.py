"""A package is not upgraded if the new version cannot use the stored data."""

import subprocess

import bson
import pytest

from tests.support.checkout import ROOT

SCRIPT = """
set -euo pipefail
for part in common files distribution conda package; do . "$HERE/packages/lib/$part.sh"; done
SERVERS=$3 VERB=$4
load_recipe "$1"
mkdir -p "$(cache_folder)"
printf 'version %s\\nrecipe %s\\n' "$2" "$RECIPE" >"$(sources_file "$1")"
must_stay && echo stays || echo goes
"""


def assert_upgrade_outcome(tmp_path, package, after, outcome, servers="debian", verb="install"):
    env = {"PATH": "/usr/bin:/bin", "HERE": str(ROOT), "PREFIX": str(tmp_path), "HOST_KIND": "debian-13-x86_64"}
    argv = ["bash", "-c", SCRIPT, "-", package, after, servers, verb]
    done = subprocess.run(argv, env=env, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.split()[-1]) == (0, outcome), done.stderr
    assert ("docs/upgrade.md" in done.stderr) is (outcome == "stays")


@pytest.mark.parametrize(
    ("package", "before", "after", "data", "outcome"),
    [
        ("rabbitmq-server", "3.10.8-1.1", "4.0.5-6", True, "stays"),
        ("rabbitmq-server", "3.10.8-1.1", "3.10.8-1.2", True, "goes"),
        ("rabbitmq-server", "3.13.7", "4.0.5-6", True, "goes"),
        ("rabbitmq-server", "4.0.5-6", "4.1.0", True, "goes"),
        ("rabbitmq-server", "3.10.8-1.1", "4.0.5-6", False, "goes"),
        ("erlang", "3.10.8-1.1", "27.3.4", True, "stays"),
        ("erlang", "3.10.8-1.1", "25.2.3", True, "goes"),
    ],
)
def test_broker_is_not_upgraded_along_an_unsupported_path(tmp_path, package, before, after, data, outcome):
    records = tmp_path / "var/lib/packages"
    records.mkdir(parents=True)
    for name, version in {"erlang": "25.2.3-abc", "rabbitmq-server": before}.items():
        (records / f"{name}.info").write_text(f"version {version}\n")
    if data:
        (tmp_path / "var/lib/rabbitmq/mnesia").mkdir(parents=True)
    assert_upgrade_outcome(tmp_path, package, after, outcome)


@pytest.mark.parametrize(
    ("record", "servers", "verb", "outcome"),
    [
        ("version 3.10.8", "conda-forge", "update", "stays"),
        ("version 4.0.5", "conda-forge", "install", "stays"),
        ("version 4.0.5", "conda-forge", "update", "goes"),
        ("version 4.2.4\nservers conda-forge", "conda-forge", "install", "goes"),
        ("version 4.2.5\nservers conda-forge", "debian", "update", "stays"),
    ],
)
def test_a_broker_with_data_changes_its_source_only_in_a_supported_update(tmp_path, record, servers, verb, outcome):
    for folder in ("packages", "rabbitmq/mnesia"):
        (tmp_path / "var/lib" / folder).mkdir(parents=True)
    (tmp_path / "var/lib/packages/rabbitmq-server.info").write_text(f"{record}\n")
    assert_upgrade_outcome(tmp_path, "rabbitmq-server", "4.2.5", outcome, servers=servers, verb=verb)


@pytest.mark.parametrize(
    ("series", "engine", "outcome"),
    [
        (["6.0"], 10, "stays"),
        (["8.0"], 10, "goes"),
        (["6.0"], 11, "stays"),
        (["7.0", "6.0"], 11, "goes"),
        ([], 10, "stays"),
    ],
)
def test_mongodb_upgrade_check_uses_the_version_of_the_data_files(tmp_path, series, engine, outcome):
    for folder in ("var/lib/packages", "etc", "disk"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "var/lib/packages/mongodb.info").write_text("version 6.0.5-abc\n")
    (tmp_path / "etc/mongodb.conf").write_text(f"storage:\n  dbPath: {tmp_path}/disk\n")
    (tmp_path / "disk/WiredTiger.turtle").write_text(f"major={engine},minor=0\n")
    blocks = (bson.encode({"_id": "featureCompatibilityVersion", "version": version}) for version in series)
    (tmp_path / "disk/collection-0-1.wt").write_bytes(b"\xff".join(blocks))
    assert_upgrade_outcome(tmp_path, "mongodb", "8.0.23", outcome)
