"""Which files ``build-install.sh remove`` deletes and keeps, tested on a stub site."""

import os
from pathlib import Path

import pytest

from tests.site.building import Builder, tree

PORT_BASE = 21440


@pytest.fixture
def fake(checkout, tmp_path):
    """A stub site with files but no processes."""
    prefix = tmp_path / "site"
    for path in (
        "var/lib/mongodb/data",
        "var/lib/source/x",
        "var/log/x",
        "etc/secrets.yml",
        "etc/amqp.conf",
        "etc/packages/ours.whl",
        "opt/x",
        "bin/x",
    ):
        (prefix / path).parent.mkdir(parents=True, exist_ok=True)
        (prefix / path).write_text("")
    (prefix / "var/lib/site.info").write_text(f"port_base {PORT_BASE}\n")
    return Builder(checkout, prefix)


def test_remove_requires_confirmation(fake):
    """Without a terminal to prompt on, ``remove`` requires an explicit option."""
    before = tree(fake.prefix)
    assert "confirm with --yes, or use --keep-data" in fake.fails("remove")
    assert tree(fake.prefix) == before
    fake.do("remove", "--yes")
    assert not fake.prefix.exists()


def test_keep_data_preserves_the_databases_and_secrets(fake):
    """``--keep-data`` keeps the databases, their credentials and ports, and the site's custom packages."""
    fake.do("remove", "--keep-data")
    files = {str(path.relative_to(fake.prefix)) for path in fake.prefix.rglob("*") if path.is_file()}
    assert files == {"var/lib/mongodb/data", "var/lib/site.info", "etc/secrets.yml", "etc/packages/ours.whl"}


class TestMounted:
    """A mount point cannot be deleted, so it is reported before anything is removed."""

    def test_remove_refuses_while_a_disk_is_mounted_inside_the_prefix(self, fake, tmp_path):
        disk, before = mounted(fake, tmp_path, "var/lib/mongodb"), tree(fake.prefix)
        told = disk.fails("remove", "--yes")
        assert f"a disk is mounted at {fake.prefix}/var/lib/mongodb: nothing removed" in told
        assert f"umount {fake.prefix}/var/lib/mongodb" in told
        assert tree(fake.prefix) == before

    @pytest.mark.long
    def test_keep_data_allows_a_disk_mounted_on_the_data_folder(self, fake, tmp_path):
        mounted(fake, tmp_path, "var/lib/mongodb").do("remove", "--keep-data")
        assert not (fake.prefix / "opt").exists()
        assert (fake.prefix / "var/lib/mongodb/data").exists()

    def test_keep_data_refuses_a_disk_mounted_on_a_folder_to_delete(self, fake, tmp_path):
        before = tree(fake.prefix)
        assert "a disk is mounted at" in mounted(fake, tmp_path, "var/log").fails("remove", "--keep-data")
        assert tree(fake.prefix) == before

    @pytest.mark.long
    def test_a_disk_mounted_at_or_beside_the_prefix_does_not_block_removal(self, fake, tmp_path):
        """Covers a mount on the prefix itself, and one on a sibling whose name starts the same."""
        mounted(fake, tmp_path, "", "../site-2/var").do("remove", "--yes")
        assert not fake.prefix.exists()


def mounted(fake: Builder, tmp_path: Path, *paths: str) -> Builder:
    """Return ``fake`` with a findmnt that reports disks at ``paths`` in the prefix."""
    tool = tmp_path / "tools/findmnt"
    tool.parent.mkdir()
    targets = "".join(f"{os.path.normpath(fake.prefix / path)}\\n" for path in paths)
    tool.write_text(f"#!/bin/sh\nprintf '/\\n{targets}'\n")
    tool.chmod(0o755)
    return Builder(fake.checkout, fake.prefix, env={"PATH": f"{tool.parent}:{os.environ['PATH']}"})


@pytest.mark.long
@pytest.mark.parametrize("words", [("--yes",), ("--keep-data",)], ids=" ".join)
def test_remove_keeps_the_dotfiles_of_the_site_user(fake, words):
    """The site's user may log in with its key, and the programs that it runs leave their own files."""
    for path in (".ssh/authorized_keys", ".config/procps/toprc", ".viminfo"):
        (fake.prefix / path).parent.mkdir(parents=True, exist_ok=True)
        (fake.prefix / path).write_text("mine")
    fake.do("remove", *words)
    assert {path.name for path in fake.prefix.iterdir()} - {"etc", "var"} == {".ssh", ".config", ".viminfo"}
    assert not (fake.prefix / "opt").exists()


def test_an_unrelated_folder_is_neither_built_in_nor_removed(fake, tmp_path):
    """Neither built in nor removed: a home folder, a checkout, a folder that is no site."""
    (fake.prefix / "photos").mkdir()
    before = tree(fake.prefix)
    assert "holds photos" in fake.fails("remove", "--yes", code=2)
    assert "holds photos" in fake.fails(code=2)
    assert tree(fake.prefix) == before
    holder = Builder(fake.checkout, fake.checkout.parent)
    assert "holds this checkout" in holder.fails("remove", "--yes", code=2)
    (tmp_path / "empty").mkdir()
    assert "not a Canopsis site" in Builder(fake.checkout, tmp_path / "empty").fails("remove", "--yes")


def test_the_port_base_of_an_existing_site_cannot_change(fake):
    """The databases store their address, so another port base is rejected before any change."""
    moved = Builder(fake.checkout, fake.prefix, env={"CANOPSIS_PORT_BASE": "21460"})
    assert f"this site's ports start at {PORT_BASE}" in moved.fails(code=2)
