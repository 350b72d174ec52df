"""Archives on a real S3 server and on a real SFTP server."""

import random
from datetime import UTC, datetime

import pytest

from canopsis.cli.main import main
from canopsis.errors import SiteError
from canopsis.ops.backup import storage
from canopsis.ops.backup.manifest import Origin
from canopsis.ops.backup.remote import s3, sftp
from canopsis.ops.backup.storage import ArchiveAccess
from canopsis.store.backup.oplog import Position
from tests.support.remote_servers import KEY, KEY_ID, S3Server, SftpServer


@pytest.fixture(scope="module", params=[S3Server, SftpServer])
def server(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("remote")).running() as running:
        yield running


@pytest.fixture
def access(server, tmp_path):
    return ArchiveAccess(b"", server.credentials_file(tmp_path), tmp_path / "spool")


def write(address, access, year, *, keep=0, site="5" * 32, data=b"a secret"):
    def fill(writer):
        writer.add_file("etc/file", data)
        when = datetime(year, 1, 1, tzinfo=UTC)
        times = {"moment": when, "began": when, "position": Position((1, 1), "m")}
        return Origin(id="b", site=site, host="h", release="1.0", schema=1, doubt="", **times)

    return storage.write(address, keep, access, fill).address


@pytest.mark.long
def test_a_multi_block_archive_round_trips_and_only_the_newest_of_its_site_are_kept(server, access):
    address, data = server.address("new folder/below"), random.Random(1).randbytes(9 << 20)
    other = write(address, access, 2020, site="6" * 32)
    (server.files("new folder/below") / "notes.txt").write_text("not ours")
    made = [write(address, access, year, keep=2) for year in (2030, 2031)]
    made.append(write(address, access, 2032, keep=2, data=data))
    assert storage.list_archives(address, access) == [*made[1:], other]
    assert len(list(server.files("new folder/below").iterdir())) == 4
    with storage.opened(made[2], access) as remote:
        assert remote.files() == {"etc/file": data}
    assert list(access.spool.iterdir()) == []


def test_a_corrupted_upload_is_deleted_and_older_archives_are_kept(server, access, monkeypatch):
    address, place = server.address("changed"), s3.S3 if isinstance(server, S3Server) else sftp.Sftp
    old, put = write(address, access, 2030), place.put

    def put_and_change(self, name, file):
        stored = server.files("changed") / put(self, name, file)
        stored.write_bytes(stored.read_bytes().replace(b"a secret", b"a secreT"))
        return stored.name

    monkeypatch.setattr(place, "put", put_and_change)
    with pytest.raises(SiteError, match="gave back other bytes"):
        write(address, access, 2031, keep=1)
    assert [path.name for path in server.files("changed").iterdir()] == [old.rpartition("/")[2]]


@pytest.mark.long
def test_commands_read_a_remote_archive_and_never_print_the_key_when_denied(server, access, tmp_path, capsys):
    archive = write(server.address("read"), access, 2030)

    def verify(address, *change):
        code = main(
            ["backup", "verify", address, "--credentials-file", str(server.credentials_file(tmp_path, *change))]
        )
        said = "".join(capsys.readouterr())
        assert KEY not in said and KEY_ID not in said
        return code, f"error: cannot read {address.rpartition('/')[2]} from {server.address('read')}: " in said

    is_s3 = isinstance(server, S3Server)
    assert verify(archive) == (0, False)
    assert verify(f"{archive}.gone") == (1, True)
    assert verify(archive, *((KEY, f"{KEY}!") if is_s3 else ("/user\n", "/stranger\n"))) == (1, True)
    assert verify(archive, *(("ca_file=", "#") if is_s3 else ("/known\n", "/authorized\n"))) == (1, True)
