"""Senders are killed at random points while receivers misbehave: every message arrives, in order, within the limit."""

import itertools
import json
import os
import random
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import msgspec
import pytest
from msgspec import structs
from pymongo import ReplaceOne

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.paging_history import AlertSpan, Phase
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.rule import KIND
from canopsis.engines.notification_sender.delivery import CLAIM_SECONDS
from canopsis.runtime.context import StoreContext
from canopsis.store import alarms, change_feed, notifications, rules
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.client import Store
from canopsis.store.paging import TRACKED_FIELDS, LiveRecorder
from canopsis.store.rules import RuleUpdate
from tests.servers.chain import crashing_sender
from tests.servers.chain.crashing_sender import KINDS, Clock
from tests.support.chain_processes import ROOT
from tests.support.receiver import Receiver
from tests.support.servers import with_long_timeout

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "2015"))
LIMIT = 3

LANES = ("good", "limited", "slow", "busy", "lying", "silent", "direct")
"""Each has a rule and a receiver of this name; the rule ``direct`` has a notifier of its own instead."""

LADDER = {"first-channel": "0s", "second-channel": "2m", "third-channel": "5m"}

NotifiedChange = tuple[str, str]
"""An alarm, and ``opened`` or ``resolve``."""


@dataclass(frozen=True)
class Arrival:
    at: float
    key: str
    said: tuple[NotifiedChange, ...]


class FlakyReceiver(Receiver):
    """A webhook server that misbehaves differently for each lane. ``taken`` lists the accepted requests."""

    def __init__(self, clock: Clock):
        super().__init__()
        self.taken: dict[str, list[Arrival]] = {lane: [] for lane in (*LANES, *LADDER)}
        self._clock = clock
        self._requests = {lane: itertools.count() for lane in self.taken}

    def take(self, request: BaseHTTPRequestHandler):
        size, lane = int(request.headers["Content-Length"] or 0), request.path.rpartition("/")[2]
        if len(body := request.rfile.read(size)) < max(size, 1):
            return
        is_moody = next(self._requests[lane]) % 3 == 0
        status, said = 200, b"ok"
        if is_moody and lane == "silent":
            request.rfile.read(1)
            return
        if is_moody and lane == "busy":
            status = 429
        elif is_moody and lane == "lying":
            said = b'{"ok": false, "error": "internal_error"}'
        else:
            self._keep(lane, json.loads(body))
        if lane == "slow":
            self._over.wait(0.2)
        request.wfile.write(b"HTTP/1.0 %d -\r\nRetry-After: 30\r\n\r\n%s" % (status, said))

    def _keep(self, lane: str, body: dict):
        # One message reports both the opening and the end of a problem that is already past.
        said = tuple((alert["alarm_id"], word) for alert in body.get("folded") or [body] for word in alert["happened"])
        self.taken[lane].append(Arrival(self._clock.now(), body["notification_id"], said))


class Alarms:
    """Writes alarms with their paging histories, and change feed entries or notifications, as a worker would.

    ``owed`` has the expected messages.
    """

    def __init__(self, db: Store, clock: Clock, sizes: dict[str, int]):
        self.owed: dict[str, set[NotifiedChange]] = {lane: set() for lane in sizes}
        self._db, self._clock = db, clock
        self._sizes = sizes
        self._open: dict[str, Alarm] = {}
        self._ids = map(str, itertools.count())
        self._recorder = LiveRecorder(LiveRules(KIND)).current(StoreContext(db))

    def begin(self):
        now = self._clock.now()
        facts = {"source_type": "component", "connector": "test", "state": 2, "status": 1, "output": ""}
        times = {"created": now, "updated": now, "last_event": now}
        named = ((lane, f"{lane}{next(self._ids)}") for lane, size in self._sizes.items() for _ in range(size))
        new = [
            Alarm(id=name, entity_id=f"component:{name}", component=name, connector_name=lane, **facts, **times)
            for lane, name in named
        ]
        for alarm in new:
            alarm.paging = structs.replace(self._recorder.catch_up(alarm), rev=1)
        self._open |= {alarm.id: alarm for alarm in new}
        self._save(new, "opened")

    def end(self):
        """Resolve the alarms that have a message in the outbox. An alarm that resolves sooner notifies nobody."""
        now = self._clock.now()
        notified = {alarm_id for alarm_id, _ in notifications.notified_pairs(self._db, self._open)}
        ended = [self._open.pop(alarm_id) for alarm_id in sorted(notified)]
        for alarm in ended:
            history = alarm.paging
            alerts = tuple(structs.replace(alert, spans=(*alert.spans, AlertSpan(now, 0))) for alert in history.alerts)
            phases = (*history.phases, Phase(now, is_failing=False))
            alarm.paging = structs.replace(history, rev=2, alerts=alerts, phases=phases, closed_at=now)
            alarm.open, alarm.state, alarm.status, alarm.resolved, alarm.rev = False, 0, 0, now, 2
        self._save(ended, "resolve")

    def _save(self, changed: list[Alarm], word: str):
        if not changed:
            return
        now = self._clock.now()
        writes = [ReplaceOne({"_id": alarm.id}, msgspec.to_builtins(alarm), upsert=True) for alarm in changed]
        self._db[alarms.COLLECTION].bulk_write(writes)
        for alarm in changed:
            lane = alarm.connector_name
            self.owed[lane].add((alarm.id, word))
            if lane == "direct":
                alert = snapshot_alert(alarm) | {"event_id": next(self._ids), "kind": word, "steps": [{"type": word}]}
                notifications.add(self._db, notifications.build_insert(lane, alert, [word], now))
        hint = change_feed.insert_alarms(change_feed.PAGING, changed, TRACKED_FIELDS, next(self._ids), now)
        change_feed.add(self._db, hint)


@dataclass
class Trial:
    db: Store
    clock: Clock
    receiver: FlakyReceiver
    senders: subprocess.Popen[str]

    def live(self, kind: str, number: int) -> str:
        """Run a sender, and return its crash point, or nothing if it finished."""
        assert self.senders.stdin and self.senders.stdout
        self.senders.stdin.write(f"{kind} {number}\n")
        self.senders.stdin.flush()
        answer = self.senders.stdout.readline()
        assert answer.endswith("\n"), "a sender failed; see its output"
        self.clock.skip(CLAIM_SECONDS)
        return answer.strip()

    def play(self, kills: int, bulk: int) -> Counter[str]:
        """Kill senders repeatedly, adding ``bulk`` alarms for the healthy receiver each time.

        Return the crash points.
        """
        sizes = dict.fromkeys(LANES, 1) | {"good": bulk, "limited": LIMIT}
        chance, source, deaths = random.Random(SEED), Alarms(self.db, self.clock, sizes), Counter[str]()
        while deaths.total() < kills:
            source.end()
            source.begin()
            kind = KINDS[deaths.total() % len(KINDS)]
            # This is about the number of crash points of the new messages, so the outbox is rarely empty and grows
            # slowly.
            most = {"dispatch": 12, "fold": 4}.get(kind, 10 * bulk)
            # Odd points lie before an operation and even ones after it. The rounds take them in turn.
            side = deaths.total() // len(KINDS) % 2
            deaths.update(filter(None, [self.live(kind, chance.randrange(1 + side, most + 1, 2))]))
        for _ in range(2):
            source.end()
            self.live("none", 0)
        for lane in LANES:
            _check(self.receiver.taken[lane], source.owed[lane])
        self._check_limit()
        assert not self.db[notifications.COLLECTION].find_one({"state": {"$in": ["waiting", "failed"]}})
        return deaths

    def _check_limit(self):
        taken = self.receiver.taken["limited"]
        last = {said: request for request in taken for said in request.said}
        # Exclude requests that a crash repeated, because they may have been read after the clock jumped.
        times = [request.at for request in taken if last[request.said[0]] is request]
        assert all(later - first >= 60 for first, later in zip(times, times[LIMIT:], strict=False))
        assert any(len(request.said) > 1 for request in taken)


def _check(taken: list[Arrival], owed: set[NotifiedChange]):
    first = {
        said: place for place, said in enumerate(dict.fromkeys(said for request in taken for said in request.said))
    }
    assert first.keys() == owed
    assert [alarm for alarm, word in owed if word == "opened" and first[alarm, word] > first[alarm, "resolve"]] == []


def _configure(db: Store, url: str):
    for lane in LANES:
        way = {"notifier": "webhook", "settings": {"url": f"{url}/{lane}", "timeout": 0.3 if lane == "silent" else 30}}
        rule = {"id": lane, "pattern": {"connector_name": lane}, "on": ["opened", "resolve"]}
        # A crash can leave an alarm open. With its hourly reminder, a sender would never run out of work.
        paging = {"to": [lane], "after": 0, "repeat": "never"}
        rules.put(db, RuleUpdate("notification-rule", rule | (way if lane == "direct" else paging)))
        rules.put(db, RuleUpdate("receiver", way | {"id": lane, "per_minute": LIMIT if lane == "limited" else 100_000}))


@pytest.fixture
def trial(store, mongodb, tmp_path: Path) -> Iterator[Trial]:
    clock = Clock(tmp_path / "clock")
    settings = msgspec.json.encode(with_long_timeout(replace(mongodb.settings(), database=store.name))).decode()
    command = [sys.executable, crashing_sender.__file__, settings, str(tmp_path / "clock")]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "env": os.environ | {"PYTHONPATH": str(ROOT)}}
    with ExitStack() as stack:
        receiver = FlakyReceiver(clock)
        stack.callback(receiver.close)
        _configure(store, receiver.url)
        yield Trial(store, clock, receiver, stack.enter_context(subprocess.Popen(command, text=True, **pipes)))


@pytest.mark.main_path
def test_killing_the_sender_loses_no_message_and_repeats_at_most_one_per_receiver(trial):
    kills = trial.play(kills=len(KINDS), bulk=1).total()
    for lane, taken in trial.receiver.taken.items():
        # On a busy machine, the short timeout also hits requests that the silent receiver accepts.
        assert lane == "silent" or len(taken) - len({request.key for request in taken}) <= kills


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_kill_at_any_write_loses_no_page_of_a_ladder_or_an_escalation_and_repeats_at_most_one(trial):
    for name in LADDER:
        settings = {"url": f"{trial.receiver.url}/{name}"}
        rules.put(trial.db, RuleUpdate("receiver", {"id": name, "notifier": "webhook", "settings": settings}))
    channels = [{"to": name, "after": after} for name, after in LADDER.items()]
    rules.put(trial.db, RuleUpdate("contact", {"id": "ann", "to": ["first-channel"], "channels": channels}))
    rule = {"id": "ladder", "pattern": {"connector_name": "ladder"}, "to": ["contact:ann"], "after": 0}
    later = {"escalate": [{"after": "7m", "to": ["good"]}], "repeat": "never"}
    rules.put(trial.db, RuleUpdate("notification-rule", rule | later))
    source, kills = Alarms(trial.db, trial.clock, {"ladder": 1}), Counter[str]()

    def page_about_new_alarm(kind: str, number: int) -> str:
        """Kill a sender at one point, let the next one finish, and check what arrived. Return the crash point."""
        source.begin()
        crash_point = trial.live(kind, number)
        trial.live("none", 0)
        requests = [(name, request) for name, taken in trial.receiver.taken.items() for request in taken]
        # A crash can repeat a request, but only with the same id.
        by_id = {request.key: (name, word) for name, request in requests for _, word in request.said}
        expected = [*((name, "opened") for name in LADDER), ("good", "escalation")]
        assert sorted(by_id.values()) == sorted(expected), (crash_point, number)
        assert len(requests) <= len(expected) + 1, (crash_point, number)
        for taken in trial.receiver.taken.values():
            taken.clear()
        return crash_point

    for kind in ("dispatch", "lane", "claim", "request", "settle"):
        # Each alarm meets the next crash point, until a sender gets to the last step alive.
        while page_about_new_alarm(kind, kills[kind] + 1):
            kills[kind] += 1
        assert kills[kind] >= 2 * len(LADDER)
    # Every sweep ends with the same write.
    assert [page_about_new_alarm("sweep", number) for number in (3, 4)] == ["before sweep", "after sweep"]
    sys.stdout.write(f"\nkilled {dict(kills)}\n")


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_36_kills_lose_nothing_and_repeat_less_than_one_message_in_a_hundred(trial):
    # Each kill repeats the one or two messages in flight, so the ratio depends on the traffic between kills.
    deaths = trial.play(kills=36, bulk=120)
    taken = [request for lane in trial.receiver.taken.values() for request in lane]
    counts = Counter(said for request in taken for said in request.said)
    repeats, digests = counts.total() - len(counts), len({request.key for request in taken if len(request.said) > 1})
    figures = f"{len(counts)} messages, {digests} digests, {repeats} repeats ({repeats / len(counts):.2%})"
    sys.stdout.write(f"\nseed {SEED}: {figures}; killed {dict(sorted(deaths.items()))}\n")
    assert len(deaths) == 2 * len(KINDS)
    assert repeats < len(counts) / 100
