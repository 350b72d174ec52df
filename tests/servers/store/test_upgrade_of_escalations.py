"""The engines of an earlier release leave escalations in every state, and today's engines take them over."""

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


RELEASE_1_2, RELEASE_2_0 = "474d3fb2", "75b73d33"

IN_THE_MIDDLE_OF_EVERYTHING = """
import sys
import msgspec
from paging_site import CRITICAL, MINUTE, PagingSite
from canopsis.runtime.context import StoreContext
from canopsis.store import migrations
from canopsis.store.mongo import client, write
from canopsis.store.mongo.settings import StoreSettings

with client.opened(msgspec.json.decode(sys.argv[1], type=StoreSettings)) as db:
    migrations.ensure(db)
    site = PagingSite(db)
    site.add_recipients()
    channels = [{"to": to, "after": after} for to, after in (("first", "0s"), ("second", "2m"), ("third", "7m"))]
    site.save("contact", "eve", to=["first"], channels=channels)
    steps = [{"after": "10m", "to": ["second"]}, {"after": "10m", "to": ["third"]}]
    with_own_rule = ["ladder", "reminded", "slow", "manual"]
    site.rule(pattern=CRITICAL | {"component": {"$nin": with_own_rule}}, escalate=steps)
    site.rule("twin", pattern=CRITICAL | {"component": "shared"})
    site.rule("ladder", pattern=CRITICAL | {"component": "ladder"}, to=["contact:eve"])
    site.rule("reminded", pattern=CRITICAL | {"component": "reminded"}, repeat="25m")
    site.rule("slow", pattern=CRITICAL | {"component": "slow"}, after="12m")
    ports = [f"storm/port{number}" for number in range(120)]
    site.checks(0, "storm", *ports)

    # 16 minutes before the upgrade
    site.checks(2, "escalated", "acknowledged", "expired", "snoozed", "woken", "reminded", "over")
    site.run(6)
    site.act("ack", "acknowledged")
    site.act("ack", "expired")
    site.act("snooze", "snoozed", duration=30 * MINUTE)
    site.act("snooze", "woken", duration=15 * MINUTE)
    site.checks(0, "over")
    site.run(10 * MINUTE, step=MINUTE)
    db.notifications.delete_many({"entity_id": "component:expired"})

    # 6 minutes before
    site.checks(2, "storm", "ladder", "shared", "recovered", "taken", "damaged", "slow", "manual")
    site.check(2, "keyed", alert_fingerprint="a")
    site.run(6)
    site.act("page", "manual", recipients="contact:bob", output="Please look")
    site.checks(2, *ports[:60])
    site.run(6)
    site.checks(2, *ports[60:])
    site.now += 0.5
    site.run(6)
    site.run(3 * MINUTE, step=MINUTE)
    has_notices = migrations.VERSION < 11
    assert db.covered_followers.find_one() or not has_notices
    db.notices.update_many({"alarm_id": site.alarm("damaged")["_id"]}, {"$set": {"runs": "damaged"}})
    damaged = db.notices.find_one_and_delete({"runs": "damaged"})

    # The sender is killed between two writes, and the worker goes on.
    site.unreachable = {"first"}
    site.check(2, "queued")
    site.run(6)
    site.check(2, "half-sent")
    site.run(4)
    site.now += 1
    effects = site.beats.pop("dispatcher")(site.now, StoreContext(db, site.now))
    if has_notices:
        write.apply(db, {"notices": effects.write["notices"]})
        assert db.notices.find_one({"sending.0": {"$exists": True}})
        db.notices.insert_one(damaged)

    site.checks(2, "brief", "unread")
    site.check(2, "keyed", alert_fingerprint="b")
    site.act("ack", "taken")
    site.check(0, "recovered")
    site.wait(MINUTE)
    site.check(0, "brief")
    site.wait(MINUTE)
    site.wait(30)
    print(site.now)
"""


def run_old_release(release: str, folder: Path, database_settings: str, script: str = BEFORE_THE_UPGRADE) -> float:
    """Run the script with the code of the release, and return the time on its clock at the end."""
    helpers = [] if release == "5e6e166" else ["tests/support/outbox.py"]
    extract_release(release, folder, "canopsis", "tests/servers/store", *helpers)
    shutil.copy(paging_site.__file__, folder / "tests/servers/store")
    if not helpers:
        # paging_site needs this helper, but today's version of it calls a function that the release lacks.
        (folder / "tests/support").mkdir()
        (folder / "tests/support/outbox.py").write_text("from canopsis.store.notifications import sent as mark_sent\n")
    environment = os.environ | {"PYTHONPATH": f"{folder}:{folder / 'tests/servers/store'}"}
    command = [sys.executable, "-c", script, database_settings]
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


def test_a_site_of_1_2_in_the_middle_of_escalations_ladders_snoozes_and_a_storm_loses_no_page(mongodb, db, tmp_path):
    settings = msgspec.json.encode(replace(mongodb.settings(), database=db.name)).decode()
    upgraded_at = run_old_release(RELEASE_1_2, tmp_path, settings, IN_THE_MIDDLE_OF_EVERYTHING)
    migrations.ensure(db)
    assert {"notices", "covered_followers"}.isdisjoint(db.list_collection_names())
    site = PagingSite(db)
    site.now = upgraded_at

    assert sorted(site.run(10)) == [
        # What happened while the sender was down.
        "first brief opened resolve",
        "first damaged opened",  # The only repeated page.
        "first half-sent opened",
        "first keyed reminder",
        "first queued opened",
        "first recovered resolve",
        "first unread opened",
        "first woken reminder",
    ]
    by_minute = {minute: sorted(site.run(MINUTE, step=MINUTE)) for minute in range(1, 21)}
    assert {minute: delivered for minute, delivered in by_minute.items() if delivered} == {
        1: ["third ladder opened"],
        4: [
            "second keyed escalation",
            "second shared escalation",
            "second storm escalation",
            "third escalated escalation",
        ],
        6: ["first slow opened"],
        8: ["second half-sent escalation", "second queued escalation"],
        9: ["first reminded reminder"],
        10: ["second damaged escalation", "second unread escalation", "second woken escalation"],
        14: ["first snoozed reminder", "third keyed escalation", "third shared escalation", "third storm escalation"],
        18: ["third half-sent escalation", "third queued escalation"],
        20: ["third damaged escalation", "third unread escalation", "third woken escalation"],
    }

    site.checks(0, "escalated", "acknowledged", "expired", "ladder", "manual")
    resolutions = [line for line in site.run(2 * MINUTE, step=MINUTE) if line.endswith("resolve")]
    assert sorted(resolutions) == [
        "bob@example.org manual resolve",
        *(f"first {name} resolve" for name in ("acknowledged", "escalated", "expired", "ladder")),
        *(f"{to} {name} resolve" for to in ("second", "third") for name in ("escalated", "ladder")),
    ]


def test_a_site_of_2_0_in_the_middle_of_escalations_ladders_snoozes_and_a_storm_loses_no_page(mongodb, db, tmp_path):
    settings = msgspec.json.encode(replace(mongodb.settings(), database=db.name)).decode()
    upgraded_at = run_old_release(RELEASE_2_0, tmp_path, settings, IN_THE_MIDDLE_OF_EVERYTHING)
    migrations.ensure(db)
    site = PagingSite(db)
    site.now = upgraded_at

    assert sorted(site.run(10)) == [
        "first brief opened resolve",
        "first half-sent opened",
        "first keyed reminder",
        "first queued opened",
        "first recovered resolve",
        "first unread opened",
        "first woken reminder",
    ]
    paged_before, paged_now = ("damaged", "keyed", "shared", "storm"), ("half-sent", "unread", "woken")
    by_minute = {minute: sorted(site.run(MINUTE, step=MINUTE)) for minute in range(1, 21)}
    assert {minute: delivered for minute, delivered in by_minute.items() if delivered} == {
        1: ["third ladder opened"],
        4: [*(f"second {name} escalation" for name in paged_before), "third escalated escalation"],
        6: ["first slow opened"],
        8: ["second queued escalation"],
        9: ["first reminded reminder"],
        10: [f"second {name} escalation" for name in paged_now],
        14: ["first snoozed reminder", *(f"third {name} escalation" for name in paged_before)],
        18: ["third queued escalation"],
        20: [f"third {name} escalation" for name in paged_now],
    }
