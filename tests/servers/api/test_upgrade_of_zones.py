"""A site that is older than the setting for its time zone keeps all its hours."""

import json
import os
import shutil
import subprocess
import sys

import msgspec
import pytest

from canopsis.store import migrations
from canopsis.store.access import audit
from tests.support import coming_hours
from tests.support.checkout import extract_release
from tests.support.clocked import Clocked
from tests.support.coming_hours import COUNT, NOW, list_coming_hours

RELEASE_2_0 = "75b73d33"


@pytest.mark.long
@pytest.mark.timeout(900)
def test_the_same_people_are_on_call_and_the_same_rules_active_in_each_hour_after_the_upgrade(database, db, tmp_path):
    extract_release(RELEASE_2_0, tmp_path, "canopsis", "docs", "tests/__init__.py", "tests/support")
    shutil.copy(coming_hours.__file__, tmp_path / "tests/support")
    command = [sys.executable, "-m", coming_hours.__name__, msgspec.json.encode(database.settings).decode()]
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    before, exported = json.loads(subprocess.check_output(command, cwd=tmp_path, env=environment))
    assert len(before) == len(exported) == 3 * COUNT

    migrations.ensure(db)
    assert list_coming_hours(db) == before

    # Neither does anything move when the site gets a zone, and its old files are applied again.
    db[audit.COLLECTION].delete_many({})  # Both test clients number their ids from 0.
    settings = {"kind": "notification-settings", "id": "default", "timezone": "America/Los_Angeles"}
    Clocked(database, db, NOW).data("POST", "/config/apply", {"items": [settings, *exported]}, "admin")
    assert list_coming_hours(db) == before
