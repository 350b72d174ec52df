"""The engines of an earlier release leave escalations in every state, and today's engines take them over."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from canopsis.store import migrations
from tests.servers.store import paging_site
from tests.servers.store.paging_site import MINUTE, PagingSite
from tests.support.checkout import extract_release

pytestmark = pytest.mark.long

BEFORE_THE_UPGRADE = """
import sys
import msgspec
from paging_site import CRITICAL, MINUTE, PagingSite, at
from canopsis.store.mongo import client, migrations
from canopsis.store.mongo.settings import StoreSettings
from canopsis.store import notifications

notifications.mark_failed = notifications.failed  # paging_site uses the current name.

with client.opened(msgspec.json.decode(sys.argv[1], type=StoreSettings)) as db:
    migrations.ensure(db)
    site = PagingSite(db)
    site.add_recipients()
    site.save("rota", "ops", members=["ann", "bob"], start=at(0), every="1h")
    steps = [{"after": "10m", "to": ["second"]}, {"after": "10m", "to": ["third"]}]
    site.rule(pattern=CRITICAL | {"resource": {"$nin": ["rota", "404"]}}, escalate=steps)
    site.rule("rota", pattern=CRITICAL | {"resource": "rota"}, to=["rota:ops"])
    site.rule("broken", pattern=CRITICAL | {"resource": "404"}, to=["third"], escalate=steps[:1])

    site.checks(2, "escalated", "acknowledged", "a/rota")
    site.run(6)
    site.act("ack", "acknowledged")
    site.run(12 * MINUTE, step=MINUTE)
    site.checks(2, "paged", "storm", "storm/http", "storm/disk", "taken", "taken/http")
    site.run(6)
    site.act("ack", "taken")
    site.act("ack", "taken/http", with_cause=True)
    site.run(4 * MINUTE, step=MINUTE)

    site.rejecting, site.unreachable = {"third"}, {"first"}
    site.checks(2, "queued", "a/404")
    site.run(6)
    site.check(2, "young")
    site.run(1)
    site.check(2, "unread")
    print(site.now)
"""


def run_old_release(release: str, folder: Path, database_settings: str) -> float:
    """Run the script with the code of the release, and return the time on its clock at the end."""
    helpers = [] if release == "5e6e166" else ["tests/support/outbox.py"]
    extract_release(release, folder, "canopsis", "tests/servers/store", *helpers)
    shutil.copy(paging_site.__file__, folder / "tests/servers/store")
    if not helpers:
        # paging_site needs this helper, but today's version of it calls a function that the release lacks.
        (folder / "tests/support").mkdir()
        (folder / "tests/support/outbox.py").write_text("from canopsis.store.notifications import sent as mark_sent\n")
    environment = os.environ | {"PYTHONPATH": f"{folder}:{folder / 'tests/servers/store'}"}
    command = [sys.executable, "-c", BEFORE_THE_UPGRADE, database_settings]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return float(done.stdout)


@pytest.mark.parametrize("release", ["5e6e166", "fa69a03d"])
def test_open_escalations_go_on_without_a_lost_or_repeated_page(release, mongodb, db, tmp_path):
    settings = msgspec.json.encode(replace(mongodb.settings(), database=db.name)).decode()
    upgraded_at = run_old_release(release, tmp_path, settings)
    migrations.ensure(db)
    site = PagingSite(db)
    site.now = upgraded_at

    # What was on its way arrives once. Release 5e6e166 had taken the rejected page for delivered.
    assert sorted(site.run(10)) == [
        "first queued opened",
        "first unread opened",
        "first young opened",
        *(["second a/404 escalation"] if release == "5e6e166" else []),
    ]
    # Each clock goes on from where it was.
    assert site.run(3 * MINUTE, step=MINUTE) == []
    assert site.run(MINUTE, step=MINUTE) == ["third escalated escalation"]
    assert site.run(MINUTE, step=MINUTE) == []
    assert sorted(site.run(MINUTE, step=MINUTE)) == ["second paged escalation", "second storm escalation"]
    assert sorted(site.run(15 * MINUTE, step=MINUTE)) == [
        *(f"second {name} escalation" for name in ("queued", "unread", "young")),
        *(f"third {name} escalation" for name in ("paged", "queued", "storm", "unread", "young")),
    ]
    assert site.run(30 * MINUTE, step=10 * MINUTE) == ["bob@example.org a/rota opened"]

    site.checks(0, "escalated", "acknowledged", "taken", "taken/http")
    assert sorted(site.run(2 * MINUTE, step=MINUTE)) == [
        *(f"first {name} resolve" for name in ("acknowledged", "escalated", "taken")),
        "second escalated resolve",
        "third escalated resolve",
    ]
