"""The load of a pair of Prometheus replicas and their dashboards, on Canopsis and on a real Alertmanager.

The exit code is 1 if Canopsis lost a report or a page, or if a list was incomplete.
"""

import argparse
import json
import random
import statistics
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from itertools import batched, count
from math import inf
from typing import Any
from urllib.parse import urlencode, urlsplit

import page_delay
import peers
import urllib3
from figures import exact_cpu_seconds, listeners, table
from http_load import HOST
from site_of_benchmark import for_web, headers_of, own_engines, own_servers, own_web

from canopsis.engines.alarm.window_sweep import SWEEP_DELAYS
from canopsis.ops import wait
from canopsis.store import alarms
from canopsis.store.coordination import leases
from canopsis.store.history import event_log, segments
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store

# isort: split
from tests.support.receiver import Receiver

PARTS = ("posts", "lists", "pages")
REPLICAS = ("prometheus-0", "prometheus-1")
SOURCE = "bench"
ALERTS_PER_POST = 64
ALERTS_PER_HOST = 20
LISTED_SILENCES = 50
LIST_SECONDS = 1.0
"""A list is requested again and again for this long."""

QUIET_CPU = 0.05
"""A side has finished its work once it uses less than this share of a core, beyond its idle rate."""

TIMEOUT = 1800.0
STARTED = time.time() - 60

GOALS = {
    "first post": 8.0,
    "sent again": 1.0,
    "sent with a new value": 3.0,
    "all alerts": 0.5,
    "one host": 0.5,
    "one host by regex": 0.5,
    "silences": 5.0,
}
"""The highest ratio to Alertmanager that we aim for: of CPU time for posts, and of the response time for lists."""


class Side:
    """Canopsis or Alertmanager. ``processes`` has the pids of each of its parts."""

    def __init__(self, port: int, post_path: str, headers: Mapping[str, str], processes: dict[str, list[int]]) -> None:
        self._pool = urllib3.HTTPConnectionPool(HOST, port, maxsize=2, timeout=TIMEOUT, retries=False)
        self._headers = {"Content-Type": "application/json", **headers}
        self._post_path, self._processes = post_path, processes
        self._idle_rates = dict.fromkeys(processes, 0.0)
        self.cpu: dict[str, list[dict[str, float]]] = defaultdict(list)
        self.seconds: dict[str, list[float]] = defaultdict(list)

    def request(self, method: str, path: str, body: object = None) -> bytes:
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        response = self._pool.request(method, path, body=data, headers=self._headers)
        if response.status not in (200, 201):
            raise SystemExit(f"{method} {path}: {response.status} {response.data[:300]!r}")
        return response.data

    def post(self, bodies: Sequence[object]) -> None:
        for body in bodies:
            self.request("POST", self._post_path, body)

    def measure_idle_rates(self) -> None:
        self._idle_rates = self._sample_rates(5.0)

    def wait_until_quiet(self) -> None:
        limit = sum(self._idle_rates.values()) + QUIET_CPU
        if not wait.until(lambda: sum(self._sample_rates(1.0).values()) < limit, TIMEOUT):
            raise SystemExit("the processes do not become idle")

    def measure_posts(self, name: str, bodies: Sequence[bytes], *, copies: int) -> None:
        """Record the CPU time until all work for these posts is done. They hold each alert ``copies`` times."""
        before, began = self._read_cpu(), time.monotonic()
        self.post(bodies)
        self.wait_until_quiet()
        self.cpu[name].append(self._cpu_since(before, began, divisor=copies))

    def measure_list(self, name: str, path: str) -> list[Any]:
        """Record the cost of one request, and return the list."""
        items: list[Any] = json.loads(self.request("GET", path))
        before, began, durations = self._read_cpu(), time.monotonic(), list[float]()
        while time.monotonic() < began + LIST_SECONDS:
            requested = time.monotonic()
            self.request("GET", path)
            durations.append(time.monotonic() - requested)
        self.cpu[name].append(self._cpu_since(before, began, divisor=len(durations)))
        self.seconds[name].append(statistics.median(durations))
        return items

    def _read_cpu(self) -> dict[str, float]:
        return {name: exact_cpu_seconds(pids) for name, pids in self._processes.items()}

    def _sample_rates(self, seconds: float) -> dict[str, float]:
        before = self._read_cpu()
        time.sleep(seconds)  # noqa: TID251 - the length of the sample
        return {name: (used - before[name]) / seconds for name, used in self._read_cpu().items()}

    def _cpu_since(self, before: Mapping[str, float], began: float, *, divisor: int) -> dict[str, float]:
        elapsed = time.monotonic() - began
        return {
            name: (used - before[name] - self._idle_rates[name] * elapsed) / divisor
            for name, used in self._read_cpu().items()
        }


def format_time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")


def build_alert(number: int, replica: str, value: float) -> dict[str, Any]:
    host, rule = divmod(number, ALERTS_PER_HOST)
    labels = {"alertname": f"Rule{rule}", "instance": f"node{host}.example.org:9100", "job": "node", "cluster": "eu"}
    return {
        "labels": labels | {"severity": ("warning", "critical")[number % 2], "team": f"team{number % 7}"},
        "annotations": {"summary": "A volume is almost full.", "description": f"Volume {number} has {value} % free."},
        # Replicas evaluate their rules at different moments.
        "startsAt": format_time(STARTED + 7 * REPLICAS.index(replica)),
        "endsAt": format_time(time.time() + 4 * TIMEOUT),
        "generatorURL": f"http://{replica}.example.org:9090/graph?g0.expr=rule{rule}",
    }


def build_posts(alert_count: int, replicas: Sequence[str], value: float, shuffler: random.Random) -> list[bytes]:
    """Return the bodies with which each replica sends all alerts. Alerts and bodies are in a random order."""
    bodies = []
    for replica in replicas:
        alerts = [build_alert(number, replica, value) for number in shuffler.sample(range(alert_count), alert_count)]
        bodies += [json.dumps(batch).encode() for batch in batched(alerts, ALERTS_PER_POST, strict=False)]
    shuffler.shuffle(bodies)
    return bodies


def describe_silence(matchers: Sequence[tuple[str, str, str]]) -> dict[str, Any]:
    described = [
        {"name": name, "value": value, "isRegex": "~" in operator, "isEqual": operator[0] == "="}
        for name, operator, value in matchers
    ]
    times = {"startsAt": format_time(time.time()), "endsAt": format_time(time.time() + 4 * TIMEOUT)}
    return {"matchers": described, "createdBy": "ann", "comment": "planned work"} | times


def add_silence(side: Side, matchers: Sequence[tuple[str, str, str]]) -> str:
    return str(json.loads(side.request("POST", "/api/v2/silences", describe_silence(matchers)))["silenceID"])


def build_matchers(number: int) -> list[tuple[str, str, str]]:
    """Return the matchers of a silence that matches no alert."""
    return [
        [("instance", "=", f"db{number}.example.org:9100"), ("alertname", "!=", "Rule1")],
        [("instance", "=~", f"db{number}[.].*")],
        [("job", "=", "node"), ("pod", "=~", f".*-{number}"), ("severity", "!~", "info|none")],
        [("cluster", "=~", f"us-{number}.*"), ("team", "!~", "team[12].*"), ("job", "!=", "sql")],
    ][number % 4]


def post_alerts(sides: Sequence[Side], db: Store, arguments: argparse.Namespace) -> list[str]:
    """Open the alerts and, for the part ``posts``, repeat them. Return the faults."""
    shuffler, reports = random.Random(1), 0
    steps = [("first post", REPLICAS[:1], 4.2), ("first post of the second replica", REPLICAS[1:], 4.2)]
    if "posts" in arguments.only:
        steps += [("sent again", REPLICAS, 4.2)] * arguments.rounds
        steps += [("sent with a new value", REPLICAS[:1], value) for value in range(arguments.rounds)]
    for index, (name, replicas, value) in enumerate(steps):
        bodies = build_posts(arguments.alerts, replicas, value, shuffler)
        for side in sides[::-1] if index % 2 else sides:
            side.measure_posts(name, bodies, copies=len(replicas))
        reports += len(replicas) * arguments.alerts
        heads = (head for segment in db[event_log.COLLECTION].find() for head in segments.heads(segment))
        logged = sum(head.connector == "alertmanager" and head.event_type == "check" for head in heads)
        firing = db[alarms.COLLECTION].count_documents({"connector_name": SOURCE, "state": {"$gt": 0}})
        if (logged, firing) != (reports, arguments.alerts):
            return [f"{name}: Canopsis has logged {logged} of {reports} reports, and has {firing} alarms"]
    return []


def measure_lists(sides: Sequence[Side], arguments: argparse.Namespace) -> list[str]:
    """Return the faults."""
    one_host = min(ALERTS_PER_HOST, arguments.alerts)
    lists = {
        "all alerts": ("alerts", arguments.alerts),
        "all groups": ("alerts/groups", arguments.alerts),
        "one host": ("alerts?" + urlencode({"filter": 'instance="node0.example.org:9100"'}), one_host),
        "one host by regex": ("alerts?" + urlencode({"filter": 'instance=~"node0[.].*"'}), one_host),
        "silences": ("silences", LISTED_SILENCES),
    }
    faults = []
    silences = [
        (side, add_silence(side, build_matchers(number))) for side in sides for number in range(LISTED_SILENCES)
    ]
    time.sleep(max(SWEEP_DELAYS))  # noqa: TID251 - the sweeps for these silences would count as the cost of a list
    for side in sides:
        side.wait_until_quiet()
        for name, (path, expected) in [*lists.items()] * arguments.rounds:
            items = side.measure_list(name, f"/api/v2/{path}")
            listed = sum(len(group["alerts"]) for group in items) if name == "all groups" else len(items)
            if listed != expected:
                faults.append(f"{name}: {listed} of {expected} are listed")
    for side, silence_id in silences:
        side.request("DELETE", f"/api/v2/silence/{silence_id}")
    return faults


def measure_pages(side: Side, arguments: argparse.Namespace) -> list[str]:
    """Print how long pages take, and return the faults."""

    def post(host: str) -> None:
        side.post([[{"labels": {"alertname": f"Page{host}", "instance": host, "severity": "critical", "page": "yes"}}]])

    def add_silences() -> None:
        for number in numbers:
            add_silence(side, build_matchers(number))
            if measured.wait(0.2):
                return

    numbers, measured = count(), threading.Event()
    with closing(Receiver(keeps_alive=True)) as pager:
        receiver = {"notifier": "webhook", "settings": {"url": pager.url}, "per_minute": 600}
        side.request("PUT", "/api/v1/receivers/pager", receiver)
        rule = {"pattern": {"tags": "page:yes"}, "to": ["pager"], "after": page_delay.WAIT}
        side.request("PUT", "/api/v1/notification-rules/pager", rule)
        side.wait_until_quiet()
        measure = partial(page_delay.measure, post, pager, arguments.pages)
        results = {"no silences": measure()}
        for _ in range(arguments.silences):
            add_silence(side, build_matchers(next(numbers)))
        with ThreadPoolExecutor(1) as pool:
            adding = pool.submit(add_silences)
            try:
                results["while five a second are added"] = measure()
            finally:
                measured.set()
                adding.result()
        side.wait_until_quiet()
        results[f"{next(numbers)} silences"] = measure()
    usual = results["no silences"]["median, s"]
    print(table([{"pages": name, **row, "÷ no silences": row["median, s"] / usual} for name, row in results.items()]))
    return [f"{name}: a page was lost" for name, row in results.items() if row["at worst, s"] == inf]


def print_figures(canopsis: Side, alertmanager: Side) -> None:
    def compare(name: str, unit: str, read: Callable[[Side], list[float]]) -> dict[str, object]:
        own, theirs = (1000 * statistics.median(read(side)) for side in (canopsis, alertmanager))
        return {"": f"{name}, {unit}", "Alertmanager": theirs, "Canopsis": own, "ratio": own / theirs}

    rows = []
    for name, samples in canopsis.cpu.items():
        parts = {part: 1000 * statistics.median(sample[part] for sample in samples) for part in samples[0]}
        goal, is_list = GOALS.get(name, ""), name in canopsis.seconds
        cpu = compare(name, "CPU ms", lambda side, name=name: [sum(sample.values()) for sample in side.cpu[name]])
        rows.append(cpu | {"goal": "" if is_list else goal} | parts)
        if is_list:
            rows.append(compare(name, "ms", lambda side, name=name: side.seconds[name]) | {"goal": goal})
    print(table(rows), flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--alerts", type=int, default=9000, help="firing alerts (default 9000)")
    parser.add_argument("--rounds", type=int, default=3, help="rounds of each repeat and list (default 3)")
    parser.add_argument("--silences", type=int, default=1000, help="silences in the part `pages` (default 1000)")
    parser.add_argument("--pages", type=int, default=20, help="pages in each measurement (default 20)")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help=", ".join(PARTS))
    arguments = parser.parse_args()
    with (
        own_servers() as servers,
        client.opened((site := for_web(servers)).store) as db,
        own_engines(site, site.chain) as running,
        own_web(site) as port,
        peers.alertmanager() as target,
    ):
        running.await_ready(db)
        processes = {"web": listeners(port)} | {row["process"]: [row["pid"]] for row in leases.instances(db, 30.0)}
        processes |= {"mongodb": listeners(site.store.hosts[0][1]), "rabbitmq": listeners(site.amqp.hosts[0][1])}
        canopsis = Side(port, f"/api/v1/sources/alertmanager/{SOURCE}/api/v2/alerts", headers_of("admin"), processes)
        address = urlsplit(target.url)
        alertmanager = Side(address.port or 0, address.path, {}, {"alertmanager": listeners(address.port or 0)})
        sides = (alertmanager, canopsis)
        for side in sides:
            side.measure_idle_rates()

        faults = post_alerts(sides, db, arguments)
        if "lists" in arguments.only:
            faults += measure_lists(sides, arguments)
        print_figures(canopsis, alertmanager)
        if "pages" in arguments.only:
            faults += measure_pages(canopsis, arguments)
    for fault in faults:
        print(fault, file=sys.stderr)
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
