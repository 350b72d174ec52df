"""The time of each list, screen and feature on a Kubernetes-like site, at a usual size and at ten times that.

The usual site has 1,000 firing alerts in 10 teams, and 50 silences. The exit code is 1 if a request or a command fails.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from itertools import batched, chain
from math import nan
from pathlib import Path
from random import Random
from typing import Any
from urllib.parse import urlencode

import config_tests
from figures import table
from playwright.sync_api import sync_playwright
from prometheus_load import build_matchers, describe_silence, format_time

from canopsis.cli import config_client
from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.rules.rule import document_of
from canopsis.engines.safety_check import SafetyCheck
from canopsis.formats.config_as_code import items_of
from canopsis.ops import wait
from canopsis.runtime.context import StoreContext
from canopsis.store import alarms, safety_check
from canopsis.store.mongo import write
from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, ConsoleSite, running
from tests.support.checkout import ROOT
from tests.support.config_site import write_client_conf
from tests.support.server_pool import ServerPool

ALERTS, TEAMS, SILENCES = 1000, 10, 50
PARTS = ("api", "commands", "console")
ROUNDS = 3
MAX_REPEATED_SECONDS = 20.0
"""What takes longer than this is timed only once."""

TIMEOUT = 600.0

ALERT_NAMES = ("KubePodCrashLooping", "KubePodNotReady", "CPUThrottlingHigh", "KubeJobFailed", "TargetDown")
TRIED_LABELS = {"alertname": "KubeJobFailed", "namespace": "ns1", "severity": "critical", "team": "team1"}

Timings = Iterator[tuple[str, float]]
"""What was measured, and its seconds."""


def list_items(teams: int) -> Iterator[dict[str, Any]]:
    yield from ({"kind": "grouping-rule"} | document_of(rule) for rule in DEFAULT_RULES)
    for team in (f"team{number}" for number in range(teams)):
        members = [f"{team}-{number}" for number in range(4)]
        for name in members:
            yield {"kind": "receiver", "id": f"pager-{name}", "notifier": "log"}
            yield {"kind": "contact", "id": name, "to": [f"pager-{name}"]}
        yield {"kind": "rota", "id": team, "members": members, "start": "2025-01-06T09:00:00Z", "every": "1d"}
        yield {"kind": "team", "id": team, "members": members, "rota": team}
        # No rule pages for the first team, so the safety check has something to list.
        if team != "team0":
            rule = {"pattern": {"team": team, "state": 2}, "to": [f"rota:{team}"]}
            yield {"kind": "notification-rule", "id": team, "escalate": [{"after": "15m", "to": members[:1]}]} | rule


def build_alert(number: int, teams: int, chance: Random) -> dict[str, Any]:
    """Return an alert of Alertmanager's webhook. A few namespaces have most of the alerts."""
    namespace = int(4 * teams * chance.random() ** 3)
    labels = {
        "alertname": chance.choice(ALERT_NAMES),
        "cluster": f"cluster{namespace % 3}",
        "namespace": f"ns{namespace}",
        "pod": f"app{number % 97}-{chance.getrandbits(40):x}",
        "team": f"team{namespace % teams}",
        "severity": chance.choice(("warning", "critical")),
    }
    annotations = {"summary": f"Pod {labels['pod']} is unhealthy.", "runbook_url": "https://example.org/runbook"}
    return {"status": "firing", "labels": labels, "annotations": annotations, "startsAt": format_time(time.time())}


def fill(site: ConsoleSite, scale: int) -> None:
    """Configure the site, and open its alarms as if they had fired for 20 minutes."""
    teams, count, chance = TEAMS * scale, ALERTS * scale, Random(scale)
    config_client.send(site.api, "apply", items_of("site.yml", list(list_items(teams))), {})
    for number in range(SILENCES * scale):
        request(site, "POST", "/api/v2/silences", describe_silence(build_matchers(number)))
    path = f"/api/v1/sources/alertmanager/k8s?timestamp={time.time() - 1200:.0f}"
    for alerts in batched((build_alert(number, teams, chance) for number in range(count)), 200, strict=False):
        request(site, "POST", path, {"version": "4", "alerts": alerts})

    def is_grouped() -> bool:
        time.sleep(1)  # noqa: TID251 - frequent counts would slow the site down
        return bool(site.db[alarms.COLLECTION].count_documents({"cause.alarm_id": {"$gt": ""}}) > 0.9 * count)

    if not wait.until(is_grouped, TIMEOUT):
        raise SystemExit("the alarms are not grouped")
    time.sleep(20)  # noqa: TID251 - the first pages and the sweeps for the silences must not count


def request(site: ConsoleSite, method: str, path: str, body: object = None) -> Any:  # noqa: ANN401 - JSON
    response = site.web.get(path) if method == "GET" else site.web.post(path, body)
    if response.status >= 400:
        raise SystemExit(f"{method} {path}: {response.status} {response.data[:300]!r}")
    return response


def best_time(action: Callable[[], object]) -> float:
    durations: list[float] = []
    while len(durations) < ROUNDS and sum(durations) < MAX_REPEATED_SECONDS:
        began = time.perf_counter()
        action()
        durations.append(time.perf_counter() - began)
    return min(durations)


def find_largest_group(site: ConsoleSite) -> tuple[str, str]:
    """Return the ids of the first alarm and of another member."""
    stages = [{"$match": {"cause.by": "field"}}, {"$sortByCount": "$cause.alarm_id"}, {"$limit": 1}]
    head = next(site.db[alarms.COLLECTION].aggregate(stages))["_id"]
    return head, site.db[alarms.COLLECTION].distinct("_id", {"cause.alarm_id": head})[0]


def time_api(site: ConsoleSite) -> Timings:
    """Time every GET route that needs no parameter, and then the features."""
    routes = request(site, "GET", "/api/v1/openapi.json").json["paths"]
    reads = {path: methods["get"] for path, methods in routes.items() if "get" in methods and "{" not in path}
    paths = [path for path, read in reads.items() if "text/event-stream" not in json.dumps(read["responses"])]
    paths = [path for path in paths if path.startswith("/api/") and not 300 <= site.web.get(path).status < 500]
    head, member = find_largest_group(site)
    paths += ["/api/v2/alerts?" + urlencode({"filter": 'pod=~"app7-.*"'}), "/api/v1/alarms?search=app7-"]
    for path in paths:
        yield f"GET {path}", best_time(partial(request, site, "GET", path))
    for name, alarm_id in (("the head of a group", head), ("a member", member)):
        yield f"why, for {name}", best_time(partial(request, site, "GET", f"/api/v1/alarms/{alarm_id}/why"))
    dry_run = partial(request, site, "POST", "/api/v1/notification-rules/try")
    yield "dry run of labels", best_time(partial(dry_run, {"alerts": [{"labels": TRIED_LABELS}]}))
    silence = describe_silence([("namespace", "=", "none")])
    yield "add a silence", best_time(partial(request, site, "POST", "/api/v2/silences", silence))
    yield "one run of the safety check", best_time(partial(run_safety_check, site))


def run_safety_check(site: ConsoleSite) -> None:
    site.db[safety_check.PROGRESS].delete_many({})
    write.apply(site.db, SafetyCheck().run(time.time(), StoreContext(site.db)).write)


def time_commands(site: ConsoleSite, folder: Path, scale: int) -> Timings:
    write_client_conf(site.web)
    head, member = find_largest_group(site)
    draft, tests = folder / "draft.json", folder / "tests-site"
    draft.write_text(json.dumps({"notification-rule": {"team1": {"pattern": {"team": "team1"}, "to": ["rota:team2"]}}}))
    tests.mkdir()
    config_tests.write_site(tests, TEAMS * scale)
    lists = "overview,alarms,hosts,entities list,maintenance list,on-call,rules list,people list,sources,safety-check"
    commands = {name: name.split() for name in lists.split(",")} | {
        "why, for the head of a group": ["why", head],
        "why, for a member": ["why", member],
        "rules try --labels": ["rules", "try", "--labels", *map("=".join, TRIED_LABELS.items())],
        "rules try --alarm": ["rules", "try", "--alarm", head],
        "config export": ["config", "export"],
        "config plan": ["config", "plan", str(draft)],
        "config replay": ["config", "replay", str(draft)],
        "config test": ["config", "test", str(tests), "--gaps-from", config_tests.START],
    }
    environment = os.environ | {"CANOPSIS_PREFIX": str(site.web.prefix)}

    def run(arguments: list[str]) -> None:
        command = [sys.executable, "-m", "canopsis", *arguments]
        result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        # Some lists exit with 1 if they show a problem.
        if result.returncode and not result.stdout:
            raise SystemExit(f"canopsis {' '.join(arguments)}: {result.stderr}")

    for name, arguments in commands.items():
        yield f"canopsis {name}", best_time(partial(run, arguments))


def time_console(site: ConsoleSite, browser_path: str) -> Timings:
    """Time each screen until the responses to its first requests are drawn."""
    screens = re.findall(r'\{ name: "([a-z-]+)"', (ROOT / "canopsis/web/screens.js").read_text())
    head, _ = find_largest_group(site)
    queries = {screen: f"screen={screen}" for screen in screens} | {"a group's details": f"screen=alarms&item={head}"}
    with (
        sync_playwright() as playwright,
        closing(playwright.chromium.launch(executable_path=browser_path, args=["--no-sandbox"])) as browser,
        visiting(browser, site, strict=False) as visitor,
    ):
        visitor.log_in()
        for name, query in queries.items():
            visitor.page.goto(f"{site.url}?{query}", wait_until="commit")
            yield f"console: {name}", visitor.page.evaluate(_SETTLED_AT) / 1000


_SETTLED_AT = """() => new Promise(done => {
  let pending = 0, last = performance.now();
  const original = window.fetch;
  window.fetch = (...request) => (pending++, original(...request).finally(() => pending--));
  new PerformanceObserver(list => {
    for (const entry of list.getEntries()) last = Math.max(last, entry.startTime + entry.duration);
  }).observe({ entryTypes: ["resource", "longtask"] });
  setInterval(() => !pending && performance.now() - last > 600 && done(last), 100);
})"""
"""The milliseconds after which the page has no more requests and no more long tasks."""


def measure(scale: int, arguments: argparse.Namespace) -> dict[str, float]:
    with (
        tempfile.TemporaryDirectory() as name,
        closing(ServerPool(folder := Path(name))) as pool,
        running(folder, pool, WITH_SENDER, broker=pool.private_rabbitmq, database=pool.private_mongodb) as site,
    ):
        fill(site, scale)
        parts = {
            "api": time_api(site),
            "commands": time_commands(site, folder, scale),
            "console": time_console(site, arguments.browser),
        }
        timings = {}
        for what, seconds in chain.from_iterable(parts[part] for part in arguments.only):
            timings[what] = seconds
            print(f"scale {scale}: {seconds:8.3f} s  {what}", file=sys.stderr)
        return timings


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scales", type=int, nargs="+", default=[1, 10], help="the sizes to compare (default 1 10)")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--browser", default="/usr/bin/chromium", help="the program")
    arguments = parser.parse_args()
    by_scale = {scale: measure(scale, arguments) for scale in arguments.scales}
    largest = by_scale[max(by_scale)]
    rows = [
        {"": name} | {f"scale {scale}, ms": 1000 * timings.get(name, nan) for scale, timings in by_scale.items()}
        for name in sorted(largest, key=largest.__getitem__, reverse=True)
    ]
    print(table(rows))


if __name__ == "__main__":
    main()
