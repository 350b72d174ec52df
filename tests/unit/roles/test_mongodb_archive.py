"""The role unpacks MongoDB's archive only if it has the expected SHA-256."""

import hashlib
import json
import os
import shutil
import subprocess
import sys

import pytest

from tests.support.checkout import ROOT

pytestmark = pytest.mark.long

NAME = "mongodb-linux-x86_64-debian12-8.0.24"


@pytest.mark.parametrize("checksum", ["right", "wrong", "none"])
def test_an_archive_with_another_checksum_is_not_unpacked(tmp_path, checksum):
    mongod = tmp_path / NAME / "bin/mongod"
    mongod.parent.mkdir(parents=True)
    mongod.write_text("#!/bin/echo db version v8.0.24\n")
    mongod.chmod(0o755)
    archive = tmp_path / f"{NAME}.tgz"
    shutil.move(shutil.make_archive(str(tmp_path / "archive"), "gztar", tmp_path, NAME), archive)
    sha256 = hashlib.sha256(archive.read_bytes()).hexdigest()
    (tmp_path / "opt").mkdir()
    variables = {
        "ansible_python_interpreter": sys.executable,
        "mongodb_prefix": str(tmp_path),
        "mongodb_source": "archive",
        "mongodb_archive": str(archive),
        "mongodb_archive_sha256": {"right": sha256.upper(), "wrong": "a" * 64, "none": ""}[checksum],
    }
    role = ["-m", "import_role", "-a", f"name={ROOT}/roles/mongodb tasks_from=install"]
    done = subprocess.run(
        ["ansible", "localhost", *role, "-e", json.dumps(variables)],
        cwd=tmp_path,
        env=os.environ | {"LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    unpacked = [path.name for path in (tmp_path / "opt").iterdir()]
    assert (done.returncode == 0, unpacked) == ((False, []) if checksum == "wrong" else (True, [NAME])), done.stdout
    assert ("is not verified" in done.stdout) == (checksum == "none")
