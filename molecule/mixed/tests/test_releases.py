"""A site can mix two Debian releases, but a RabbitMQ cluster cannot."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import plays
import pytest
import site_hosts as site

TWO_RELEASES = Path(__file__).resolve().parents[1] / "two-releases"


def release(host: Any) -> str:
    """Return the number of a host's Debian release."""
    return str(host.file("/etc/os-release").content_string.partition('VERSION_ID="')[2].partition('"')[0])


def test_each_host_runs_its_assigned_debian_release(host: Any, place: site.Place) -> None:
    assert release(host) == {"trixie": "13"}.get(place.variables.get("test_release", ""), "12")


def test_all_database_hosts_run_the_pinned_mongodb_version(host: Any, place: site.Place) -> None:
    [pinned] = re.findall(r"^VERSION=(.+)", (site.ROOT / "packages/mongodb/control").read_text(), re.MULTILINE)
    said = host.run(f"{site.PREFIX}/opt/mongodb/current/bin/mongod --version").stdout
    assert (f"db version v{pinned}" in said) == place.has("mongodb")


@pytest.fixture(scope="module")
def refusal() -> str:
    """Return what site.yml says when the host of the newer release becomes a broker too."""
    done = plays.play("site.yml", "-i", str(TWO_RELEASES), "-e", "preflight_even_members=true")
    assert done.returncode != 0, done.stdout
    return done.stdout + done.stderr


def test_a_broker_of_another_release_is_refused_before_any_change(host: Any, place: site.Place, refusal: str) -> None:
    assert "Nothing was changed." in refusal, refusal
    assert f"{'4.0' if release(host) == '13' else '3.10'} on {place.name}" in refusal, refusal
    assert "take site4 out of the group, or install RabbitMQ 3.10 there" in refusal
    assert "group rabbitmq" in refusal
    assert re.search(r"changed=[1-9]", refusal) is None
    assert place.has("rabbitmq") == host.file(f"{site.PREFIX}/etc/rabbitmq").exists
