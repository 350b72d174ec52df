"""The CPU time of a replay of 10,000 and of 100,000 alarms, and the delay of live pages while the larger one runs.

Both histories span 29 days. The exit code is 1 if a live page was lost.
"""

import argparse
import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from itertools import batched, repeat
from math import inf
from multiprocessing import Manager
from random import Random
from threading import Barrier
from typing import Any

import msgspec
import page_delay
from figures import table
from http_load import HOST
from site_of_benchmark import Site, for_web, own_engines, own_servers, own_web

from canopsis.api.replay.job import ReplayJob, ReplayOrder
from canopsis.base.ids import new_id
from canopsis.client.apiclient import Api
from canopsis.client.settings import ClientSettings
from canopsis.core import lifecycle
from canopsis.core.alarms.alarm import SYSTEM, Alarm
from canopsis.core.alarms.change import DEFAULT_CANCEL_RESOLVE_DELAY, DEFAULT_RESOLVE_DELAY, LifecycleRules
from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.events.event import Event
from canopsis.core.facts import KnownEntity
from canopsis.core.lifecycle.circumstances import AlarmContext
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.replay.history import StoredAlarm
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import ConfigObject, parse
from canopsis.core.schedules.schedule import Period
from canopsis.core.subject import names_of
from canopsis.store import alarms, migrations, rules
from canopsis.store.history import event_log, segments
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.settings import StoreSettings

# isort: split
from tests.support.receiver import Receiver
from tests.support.web import key_of

DAY = 86_400
QUERY_TIMEOUT = 300.0

STEPS = 50
"""The two replays wait for each other this many times."""

TEAMS, PEOPLE_IN_TEAM, HOSTS, SERVICES = 12, 5, 1000, 10
LIFECYCLE = LifecycleRules(DEFAULT_RESOLVE_DELAY, DEFAULT_CANCEL_RESOLVE_DELAY)

RULE = {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2, "connector": "icinga"}}
RULE |= {"to": ["alarm:team"], "escalate": [{"after": "15m", "to": ["alarm:team/2"]}]}
DRAFT = RULE | {"after": "5m"}


def list_items(now: float) -> Iterator[dict[str, Any]]:
    start = datetime.fromtimestamp(now - 60 * DAY, UTC).isoformat()
    for team in range(TEAMS):
        members = [f"person{team}-{number}" for number in range(PEOPLE_IN_TEAM)]
        for name in members:
            yield {"kind": "receiver", "id": name, "notifier": "log"}
            yield {"kind": "contact", "id": name, "to": [name]}
        yield {"kind": "rota", "id": f"team{team}", "members": members, "start": start, "every": "1d"}
        yield {"kind": "team", "id": f"team{team}", "members": members, "rota": f"team{team}"}
    yield RULE


def parse_item(item: dict[str, Any]) -> ConfigObject:
    fields = {name: value for name, value in item.items() if name != "kind"}
    parsed: ConfigObject = parse(kinds()[item["kind"]].struct, fields)
    return parsed


def build_alarm(check: int, start: float, chance: Random) -> tuple[Alarm, list[Event]]:
    """Half the alarms are critical, and a third are acknowledged. Each lasts up to half an hour."""
    host, service = divmod(check, SERVICES)
    names = {"connector": "icinga", "connector_name": "main", "component": f"host{host}", "resource": f"s{service}"}
    seconds = chance.uniform(30, 1800)
    changes: list[tuple[float, dict[str, Any]]] = [(start, {"state": chance.choice([1, 2]), "output": "It fails"})]
    if chance.random() < 1 / 3:
        changes.append((start + seconds / 2, {"event_type": "ack", "author": "ann"}))
    changes.append((start + seconds, {"state": 0}))
    events = [normalise(names | fields | {"event_id": new_id(at)}, at) for at, fields in changes]
    resolve = internal_event(Resolve, names_of(events[0]), start + seconds + DEFAULT_RESOLVE_DELAY + 1)
    resolve.entity_id, resolve.event_id, resolve.author = events[0].entity_id, new_id(resolve.timestamp), SYSTEM
    alarm, context = None, AlarmContext(known=KnownEntity(team=f"team{host % TEAMS}"))
    for event in (*events, resolve):
        change = lifecycle.apply(event, alarm, LIFECYCLE, event.timestamp, around=context)
        alarm = change.alarm if change else alarm
    if alarm is None or alarm.open:
        raise ValueError("the events do not make a resolved alarm")
    return alarm, [*events, resolve]


def fill(db: Store, count: int) -> None:
    now, chance = time.time(), Random(1)
    for item in list_items(now):
        rules.RuleStore(item["kind"]).put(db, parse_item(item), "benchmark", None)
    checks = chance.sample(range(HOSTS * SERVICES), HOSTS * SERVICES)
    events: list[Event] = []
    for numbers in batched(range(count), 1000, strict=False):
        starts = ((number, now - 29.5 * DAY + 29 * DAY * number / count) for number in numbers)
        built = [build_alarm(checks[number % len(checks)], start, chance) for number, start in starts]
        db[alarms.COLLECTION].insert_many(msgspec.to_builtins(alarm) for alarm, _ in built)
        events += (event for _, own in built for event in own)
    for batch in batched(sorted(events, key=lambda event: event.timestamp), 200, strict=False):
        parts = [segments.pack([event], {}, event.timestamp)[0] for event in batch]
        db[event_log.COLLECTION].insert_one(segments.merge_documents(parts))


class PacedJob(ReplayJob):
    """Keeps step with another replay, so that both meet the same changes in the speed of a shared machine."""

    def __init__(self, db: Store, order: ReplayOrder, barrier: Barrier) -> None:
        super().__init__(db, order)
        self._barrier = barrier

    def _read_alarms(self, played: Period) -> Iterator[StoredAlarm]:
        steps_done = 0
        for alarm in super()._read_alarms(played):
            yield alarm
            while steps_done < STEPS * (self.progress.alarms_done + 1) // self.progress.alarms_total:
                self._barrier.wait()
                steps_done += 1


def measure_cpu(settings: StoreSettings, count: int, barrier: Barrier) -> dict[str, Any]:
    with client.opened(settings) as db:
        draft = ConfigDraft.of_item("notification-rule", "critical", parse_item(DRAFT))
        job = PacedJob(db, ReplayOrder("benchmark", Period(time.time() - 30 * DAY, time.time()), draft), barrier)
        started = time.process_time()
        try:
            result, _ = job.run()
        finally:
            if job.progress.alarms_done < count:
                barrier.abort()  # Or the other replay would wait forever.
        seconds = time.process_time() - started
    return {
        "alarms": result.alarms,
        "pages before": sum(recipient.before.pages for recipient in result.recipients),
        "pages after": sum(recipient.after.pages for recipient in result.recipients),
        "CPU, s": seconds,
    }


def compare_cpu(site: Site, count: int) -> list[dict[str, Any]]:
    """Run each replay in a new process, as a site does. The larger history stays in the site's database."""
    large = replace(site.store, timeout=QUERY_TIMEOUT)
    databases, counts = (replace(large, database=f"{large.database}-small"), large), (count // 10, count)
    for settings, size in zip(databases, counts, strict=True):
        with client.opened(settings) as db:
            migrations.ensure(db)
            fill(db, size)
    with Manager() as manager, ProcessPoolExecutor(2) as pool:
        rows = list(pool.map(measure_cpu, databases, counts, repeat(manager.Barrier(2))))
    return [row | {"÷ the first": row["CPU, s"] / rows[0]["CPU, s"]} for row in rows]


def measure_pages(site: Site, pages: int) -> list[dict[str, Any]]:
    with client.opened(site.store) as db:
        site = replace(site, kept=tuple(db.list_collection_names()))
    with (
        own_engines(site, site.chain),
        own_web(site) as port,
        closing(Receiver(keeps_alive=True)) as pager,
    ):
        api = Api(ClientSettings((f"http://{HOST}:{port}",), key_of("admin")))

        def call(method: str, path: str, **fields: object) -> dict[str, Any]:
            return dict(api.data(method, f"/api/v1/{path}", json.dumps(fields).encode() if fields else None)[0])

        def post(host: str) -> None:
            call("POST", "events", connector="live", connector_name="bench", component=host, state=2)

        call("PUT", "receivers/live", notifier="webhook", settings={"url": pager.url}, per_minute=600)
        call("PUT", "notification-rules/live", pattern={"connector": "live"}, to=["live"], after=page_delay.WAIT)
        page_delay.measure(post, pager, pages)  # The site first sums the history for its reports.
        rows = [{"case": "quiet"} | page_delay.measure(post, pager, pages) | {"progress": ""}]
        path = f"replays/{call('POST', 'replays', items=[DRAFT])['id']}"
        delays = page_delay.measure(post, pager, pages)
        replay = call("GET", path)
        progress = f"{replay['status']}, {replay['alarms_done']} of {replay['alarms_total']}"
        call("DELETE", path)
        return [*rows, {"case": "during a replay"} | delays | {"progress": progress}]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--alarms", type=int, default=100_000, help="the larger history (default 100,000)")
    parser.add_argument("--pages", type=int, default=20, help="live pages in each measurement; 0 skips them")
    arguments = parser.parse_args()
    with own_servers() as servers:
        site = for_web(servers)
        print(table(compare_cpu(site, arguments.alarms)), flush=True)
        if not arguments.pages:
            return 0
        rows = measure_pages(site, arguments.pages)
    print(table(rows))
    return int(any(row["at worst, s"] == inf for row in rows))


if __name__ == "__main__":
    sys.exit(main())
