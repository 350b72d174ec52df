"""Fixtures that give every scenario SSH access to its hosts and their inventory variables."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Generator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import testinfra

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE / "shared/testing"))
from site_hosts import Place  # noqa: E402  the library is no package

from tests.support.runner.skips import fail_if_skipped  # noqa: E402  site_hosts adds the checkout to the path


@cache
def listed() -> dict[str, Any]:
    """Return the scenario's inventory as Ansible lists it."""
    folder = Path(os.environ["MOLECULE_SCENARIO_DIRECTORY"]) / "inventory"
    environment = os.environ | {"ANSIBLE_CONFIG": str(HERE.parent / "ansible.cfg")}
    command = ["ansible-inventory", "-i", str(folder), "--list"]
    done = subprocess.run(command, env=environment, capture_output=True, check=True)
    listing: dict[str, Any] = json.loads(done.stdout)
    return listing


def hostvars() -> dict[str, dict[str, Any]]:
    """Return the variables of each host."""
    hostvars: dict[str, dict[str, Any]] = listed()["_meta"]["hostvars"]
    return hostvars


def places() -> dict[str, Place]:
    """Return each host of the scenario below the group canopsis, by name."""
    listing = listed()
    groups = {name: set(listing.get(name, {}).get("hosts", [])) for name in listing["canopsis"]["children"]}
    names = sorted(set().union(*groups.values()))
    return {name: Place(name, groups, hostvars()[name]) for name in names}


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run each test that uses the ``place`` fixture once per host."""
    if "place" in metafunc.fixturenames:
        by_name = places()
        metafunc.parametrize("place", by_name.values(), ids=by_name)


def login(variables: dict[str, Any]) -> Any:  # noqa: ANN401  testinfra's hosts have no type
    """Return a testinfra host, logged in as root."""
    url = f"ssh://root@{variables['ansible_host']}:{variables['ansible_port']}"
    key = variables["ansible_ssh_private_key_file"]
    # A host without power closes no connection. Give up on it after five minutes, which is longer than any freeze.
    options = variables["ansible_ssh_common_args"] + " -o ServerAliveInterval=10 -o ServerAliveCountMax=30"
    return testinfra.get_host(url, ssh_identity_file=key, ssh_extra_args=options)


@pytest.fixture
def host(place: Place) -> Any:  # noqa: ANN401  testinfra's hosts have no type
    """Return the host of ``place``."""
    return login(place.variables)


@pytest.fixture
def hosts() -> dict[str, Any]:
    """Return all hosts of the scenario by name, the spare ones too."""
    return {name: login(variables) for name, variables in hostvars().items()}


@pytest.fixture
def inits() -> dict[str, int]:
    """Return the pid of each host's init process on this machine, by host name."""
    return {name: variables["test_pid"] for name, variables in hostvars().items()}


@pytest.fixture
def secrets() -> dict[str, Any]:
    """Return the variables of a host, which include all secrets of the site."""
    return next(iter(places().values())).variables


@pytest.fixture
def secret(secrets: dict[str, Any]) -> str:
    """Return the password of the databases' administrator."""
    return str(secrets["mongodb_admin_password"])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return fail_if_skipped((yield))


def pytest_collection_finish(session: pytest.Session) -> None:
    """Fail the run if the scenario has no tests."""
    if not session.items:
        raise pytest.UsageError("no test was collected: a scenario that tests nothing is a failure")
