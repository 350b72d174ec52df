"""Three hosts without outside network access are deployed from a bundle. A damaged bundle is rejected.

The tests depend on each other and run in order.
"""

from __future__ import annotations

import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import outside
import plays
import pytest
import site_hosts as site

MIRROR = "mirror"
"""A spare host that stands for everything outside the site."""


@pytest.fixture
def isolated(hosts: dict[str, Any]) -> dict[str, Any]:
    """Return the hosts of the site, by name."""
    return {name: host for name, host in hosts.items() if name != MIRROR}


def can_connect(host: Any, target: Any) -> bool:
    return bool(host.run("bash -c %s", f"</dev/tcp/{site.address(target)}/22").succeeded)


def can_resolve(host: Any, name: str) -> bool:
    return bool(host.run("getent ahostsv4 %s", name).succeeded)


def test_the_mirror_is_reachable_at_first(hosts: dict[str, Any]) -> None:
    assert can_connect(hosts["site1"], hosts[MIRROR])
    assert can_resolve(hosts["site1"], MIRROR)


def test_the_test_hosts_are_isolated_from_outside_networks(isolated: dict[str, Any], inits: dict[str, int]) -> None:
    """DNS is blocked too, so the hosts resolve each other through local files."""
    addresses = {name: site.address(host) for name, host in isolated.items()}
    for name, host in isolated.items():
        others = {other: address for other, address in addresses.items() if other != name}
        lines = "".join(f"{address} {other}\\n" for other, address in others.items())
        host.check_output(f"printf '{lines}' >> /etc/hosts")
        outside.cut(inits[name], others.values())
    assert {name: outside.tried(inits[name]) for name in isolated} == dict.fromkeys(isolated, 0)


# --- bad bundles --------------------------------------------------------------------------------


def one(folder: Path, pattern: str) -> Path:
    """Return the file of an unpacked bundle that matches."""
    (found,) = folder.glob(pattern)
    return found


def spoil(pattern: str) -> Callable[[Path], str]:
    """Return a function that corrupts one byte of a file and returns the file's name."""

    def change(folder: Path) -> str:
        file = one(folder, pattern)
        with file.open("r+b") as content:
            middle = content.seek(file.stat().st_size // 2)
            byte = content.read(1)[0]
            content.seek(middle)
            content.write(bytes([byte ^ 1]))
        return f"{file.name} in {site.PREFIX}/var/cache/bundle.tar is damaged: its SHA-256 is not the recorded one"

    return change


def lose(pattern: str) -> Callable[[Path], str]:
    """Return a function that deletes a file and returns its name."""

    def change(folder: Path) -> str:
        file = one(folder, pattern)
        file.unlink()
        return f"{file.name} is missing in {site.PREFIX}/var/cache/bundle.tar"

    return change


def belong_elsewhere(folder: Path) -> str:
    """Mark the bundle as built for another release, and return the expected error."""
    for path in folder.glob("*.sources"):
        path.rename(folder / f"{path.name.partition('.')[0]}.debian-99-x86_64.sources")
    return "is for debian-99-x86_64, this host is debian-12-x86_64"


@pytest.fixture
def bad(request: pytest.FixtureRequest, secrets: dict[str, Any], tmp_path: Path) -> tuple[Path, str]:
    """Return a damaged bundle and the expected error message."""
    folder, bundle = tmp_path / "unpacked", tmp_path / "bundle.tar"
    folder.mkdir()
    subprocess.run(["tar", "-xf", secrets["canopsis_bundle"], "-C", folder], check=True)
    said = request.param(folder)
    subprocess.run(["tar", "-cf", bundle, "-C", folder, "."], check=True)
    return bundle, said


@pytest.mark.parametrize(
    "bad",
    [spoil("kombu-*.whl"), lose("kombu-*.whl"), belong_elsewhere],
    ids=["the last package is damaged", "it lacks a file", "another release"],
    indirect=True,
)
def test_a_bad_bundle_is_refused_and_nothing_is_installed(isolated: dict[str, Any], bad: tuple[Path, str]) -> None:
    bundle, said = bad
    output = plays.refuse("site.yml", "-e", f"canopsis_bundle={bundle}")
    assert output.count(said) >= len(isolated), output
    for host in isolated.values():
        laid = host.run(f"ls -d {site.PREFIX}/opt {site.PREFIX}/bin {site.PREFIX}/var/lib/packages").stdout
        assert laid == ""
        assert not host.file("/etc/systemd/system/canopsis.service").exists
        assert site.fingerprint(host)["processes"] == {}


# --- a valid bundle -----------------------------------------------------------------------------


def test_isolated_hosts_deploy_into_a_healthy_site(isolated: dict[str, Any]) -> None:
    plays.succeed("site.yml")
    for name, host in isolated.items():
        assert set(site.programs(host).values()) == {"RUNNING"}
        assert site.health(host, name) == "200"
        assert site.broker_hosts(host) == set(isolated)


def test_a_second_run_changes_nothing(isolated: dict[str, Any]) -> None:
    before = {name: site.fingerprint(host) for name, host in isolated.items()}
    output = plays.succeed("site.yml")
    assert plays.changes(output) == dict.fromkeys(["localhost", *isolated], 0), output
    assert [line for name in isolated for line in site.difference(before[name], site.fingerprint(isolated[name]))] == []


def test_deployment_attempts_no_outside_connection(isolated: dict[str, Any], inits: dict[str, int]) -> None:
    assert {name: outside.tried(inits[name]) for name in isolated} == dict.fromkeys(isolated, 0)


def test_the_firewall_counter_records_outside_connection_attempts(
    hosts: dict[str, Any], isolated: dict[str, Any], inits: dict[str, int]
) -> None:
    for name, host in isolated.items():
        assert not can_connect(host, hosts[MIRROR])
        assert outside.tried(inits[name]) == 1
        assert not can_resolve(host, MIRROR)
        assert outside.tried(inits[name]) > 1
