"""A full disk is reported first and only once, with the path where space is needed."""

import shutil

from canopsis.ops import free_disk
from canopsis.ops.prefix import Prefix


def test_a_full_disk_is_reported_once(tmp_path, monkeypatch):
    prefix = Prefix(tmp_path)
    assert list(free_disk.problems(prefix)) == [], "nothing is there yet"
    for name in ("var/lib/mongodb", "var/log"):
        (tmp_path / name).mkdir(parents=True)
    usage = shutil.disk_usage(tmp_path)
    monkeypatch.setattr(free_disk.shutil, "disk_usage", lambda _path: usage._replace(free=free_disk.MIN_FREE_BYTES))
    assert list(free_disk.problems(prefix)) == []
    monkeypatch.setattr(free_disk.shutil, "disk_usage", lambda _path: usage._replace(free=3 << 20))
    (problem,) = free_disk.problems(prefix)
    assert problem.text().startswith(f"the disk of {tmp_path}/var/lib/mongodb: is full, 3 MB are free")
    assert f"{tmp_path}/var/backups" in problem.todo
