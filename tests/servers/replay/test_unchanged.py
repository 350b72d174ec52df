"""Replaying an unchanged configuration gives the pages that the site's engines really sent."""

import os
from datetime import UTC, datetime
from random import Random

import pytest

from canopsis.core.replay.report import MAX_PAGES_OF_PROBLEM
from canopsis.core.schedules.schedule import Period
from canopsis.store import alarms
from canopsis.store.reports import activity
from tests.servers.store.clockwork import START

pytestmark = pytest.mark.long

FIRST_SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "1"))
TICK, TICKS = 10, 150
"""Every event and every timer of these sites comes at a multiple of ten seconds."""

HOSTS = ("sw", "web1", "web2", "db1", "db2")
ALERTS = [(host, "Disk", device) for host in ("k1", "k2", "k3") for device in ("sda", "sdb")]


def time(seconds):
    return datetime.fromtimestamp(START + seconds, UTC).isoformat()


def build_configuration():
    people = ("ann", "bob", "eve")
    steps = [{"after": "2m", "to": ["rota:ops/2"]}, {"after": "3m", "to": ["contact:eve"]}]
    rules = {
        "critical": {"pattern": {"state": 2}, "after": 30, "to": ["rota:ops"], "escalate": steps, "ack_timeout": "5m"},
        "teams": {"pattern": {"state": {"$gt": 0}, "team": "dba"}, "after": 20, "to": ["alarm:team"], "repeat": "4m"},
        "sdb": {"pattern": {"state": 1, "tags": "device:sdb"}, "after": 60, "to": ["room"]},
        "feed": {"pattern": {"component": "db1"}, "notifier": "webhook", "settings": {"url": "http://127.0.0.1/"}},
    }
    return [
        *({"kind": "receiver", "id": name, "notifier": "log"} for name in (*people, "room")),
        *({"kind": "contact", "id": name, "to": [name]} for name in people),
        {"kind": "rota", "id": "ops", "members": ["ann", "bob"], "start": time(700 - 7 * 86_400)},
        {"kind": "team", "id": "dba", "members": ["eve"]},
        {"kind": "delay-rule", "id": "db2", "pattern": {"component": "db2"}, "problem_delay": "1m"},
        {"kind": "grouping-rule", "id": "disks", "by": "field", "pattern": {"resource": "Disk"}, "same": ["resource"]},
        {"kind": "maintenance-window", "id": "work", "hosts": ["web2", "k3"], "start": time(400), "stop": time(800)},
        *({"kind": "notification-rule", "id": name} | rule for name, rule in rules.items()),
    ]


def play_tick(site, chance):
    choice, state = chance.random(), chance.choice([0, 0, 1, 2, 2])
    if choice < 0.2:
        host = chance.choice(HOSTS)
        facts = {"parents": ["sw"]} if host.startswith("web") else {"team": "dba"} if host.startswith("db") else {}
        site.check(state, host, **facts)
    elif choice < 0.4:
        host, name, device = chance.choice(ALERTS)
        team = {"alert_team": "dba"} if device == "sda" else {}
        site.check(state, f"{host}/{name}", alert_fingerprint=device, tags=[f"device:{device}"], **team)
    elif choice < 0.5 and (failing := list(site.db[alarms.COLLECTION].find({"open": True}).sort("entity_id"))):
        alarm, action = chance.choice(failing), chance.choice(["ack", "ack", "snooze", "cancel", "ackremove"])
        name = "/".join(filter(None, (alarm["component"], alarm["resource"])))
        site.act(action, name, alarm_id=alarm["_id"], **({"duration": 120} if action == "snooze" else {}))


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + 6))
def test_the_replay_has_each_page_that_was_sent_with_its_alarm_recipient_and_time(site, seed):
    chance = Random(seed)
    site.configure(*build_configuration())
    for _ in range(TICKS):
        play_tick(site, chance)
        site.wait(0)
        site.wait(TICK / 2)  # A similar alert that returns waits for five seconds.
        site.wait(TICK / 2)

    sent = {}
    for page in sorted(activity.pages(site.db, Period(START, site.now + 1)), key=lambda page: page.sent):
        sent.setdefault(page.alerts[0]["alarm_id"], []).append((page.sent - START, page.destination or page.rule))
    assert sum(map(len, sent.values())) > 30

    # Without any rule, every problem that was paged differs, and so is listed with its pages.
    result = site.replay(kinds=["notification-rule"], prune=True)
    replayed = {problem["alarm_id"]: problem for problem in result["problems"]}
    assert replayed.keys() == sent.keys()
    for alarm_id, pages in sent.items():
        problem = replayed[alarm_id]
        listed = [(page["t"] - START, page["name"]) for page in problem["before"]]
        details = f"{problem['name']}: replayed {listed}, sent {pages}"
        assert [at for at, _ in listed] == [at for at, _ in pages][:MAX_PAGES_OF_PROBLEM], details
        assert (set(listed) <= set(pages), problem["pages_before"]) == (True, len(pages)), details
    assert [row["before"] for row in result["recipients"]] == [row["sent"] for row in result["recipients"]]
    assert "rebuilt" not in [caveat["reason"] for caveat in result["caveats"]]
