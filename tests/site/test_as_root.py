"""A site built by root belongs to a dedicated user, and none of its processes runs as root."""

import os
import pwd
from pathlib import Path

import pytest

from tests.site.local_site import processes_of

USER = "canopsis"


pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a site of root is built by root: sudo ./run-tests.sh site")


def owner(pid: int) -> str:
    """Return the owner of a process, or the site's user if the process has exited."""
    try:
        return pwd.getpwuid(Path(f"/proc/{pid}").stat().st_uid).pw_name
    except FileNotFoundError:
        return USER


def test_the_prefix_belongs_to_the_user_of_the_site(site):
    foreign = [
        str(path)
        for path in (site.prefix.path, *site.prefix.path.joinpath("etc").rglob("*"))
        if path.exists() and path.owner() != USER
    ]
    assert foreign == []


def test_nothing_runs_as_root(site):
    running = processes_of(site.prefix.path)
    assert running
    assert {pid: line for pid, line in running.items() if owner(pid) != USER} == {}


@pytest.mark.long
def test_commands_of_root_run_as_the_user_of_the_site(site):
    site.good("hypcontrol", "restart")
    site.ready()
    test_nothing_runs_as_root(site)
    test_the_prefix_belongs_to_the_user_of_the_site(site)


@pytest.mark.long
@pytest.mark.parametrize("verb", [("fetch", "canopsis"), ("install", "canopsis"), ("bundle", "--output")])
def test_package_commands_run_by_root_keep_files_owned_by_the_site_user(site, tmp_path, verb):
    site.build(*verb, *([str(tmp_path / "bundle.tar"), "collectd-libs"] if verb[0] == "bundle" else []))
    paths = (path for path in site.prefix.path.rglob("*") if not path.is_symlink())
    assert [str(path) for path in paths if path.exists() and path.owner() != USER] == []
    assert verb[0] != "bundle" or (tmp_path / "bundle.tar").stat().st_size
