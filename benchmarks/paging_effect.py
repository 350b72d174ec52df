"""The time that ``config plan`` takes to show what a change does to paging, on a site with many alarms.

The site has 200 people, 100 rotas and 100 rules. The exit code tells whether every plan found the expected change; it
never depends on time.
"""

import argparse
import sys
import time
from collections.abc import Iterator
from typing import Any

from figures import table
from site_of_benchmark import for_web, own_servers, own_web

from canopsis.cli import config_client
from canopsis.client.apiclient import Api
from canopsis.client.settings import ClientSettings
from canopsis.formats.config_as_code import items_of
from canopsis.store.mongo import client
from tests.support.seen_alarms import store_alarms
from tests.support.web import key_of

TEAMS, HOSTS, ALERT_NAMES = 100, 10_000, 47
ROUNDS = 4


def build_rule(team: int, **changes: object) -> dict[str, Any]:
    steps = [{"after": "15m", "to": [f"contact:second{(team + 50) % TEAMS}"]}]
    rule = {"pattern": {"tags": f"route:r{team}"}, "to": [f"rota:t{team}"], "escalate": steps}
    return {"kind": "notification-rule", "id": f"t{team}"} | rule | changes


def build_rota(team: int, **changes: object) -> dict[str, Any]:
    rota = {"members": [f"first{team}", f"second{team}"], "start": "2025-01-06T09:00:00Z", "every": "1d"}
    return {"kind": "rota", "id": f"t{team}", "timezone": "UTC"} | rota | changes


def list_items() -> Iterator[dict[str, Any]]:
    for team in range(TEAMS):
        for person in (f"first{team}", f"second{team}"):
            yield {"kind": "contact", "id": person, "to": [f"{person}@example.org"]}
        yield from (build_rota(team), build_rule(team))


def list_alerts(count: int) -> Iterator[dict[str, str]]:
    for number in range(count):
        host = number % HOSTS
        labels = {"alertname": f"Alert{number % ALERT_NAMES}", "instance": f"host{host}", "route": f"r{host % TEAMS}"}
        yield labels | {"severity": "warning" if number % 3 else "critical", "pod": f"pod{number}"}


CHANGES = {
    "a mistyped tag in one rule": [build_rule(7, pattern={"tags": "route=r7"})],
    "a regular expression on tags": [build_rule(7, pattern={"tags": {"$regex": "^route:r7."}})],
    "other hours in one rota": [build_rota(7, hours=["Mon-Fri 09:00-18:00"])],
    "an event filter on host names": [
        {"kind": "event-filter", "id": "drop", "type": "drop", "pattern": {"component": {"$like": "host77*"}}}
    ],
    "all 100 rules": [build_rule(team, to=[f"rota:t{(team + 1) % TEAMS}"]) for team in range(TEAMS)],
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--alarms", type=int, default=100_000, help="alarms of the last 30 days (default 100,000)")
    count = parser.parse_args().alarms
    rows, is_correct = [], True
    with own_servers() as servers, own_web(site := for_web(servers)) as port, client.opened(site.store) as db:
        api = Api(ClientSettings((f"http://127.0.0.1:{port}",), key_of("admin"), timeout=300))
        config_client.send(api, "apply", items_of("site.yml", list(list_items())), {})
        store_alarms(db, list_alerts(count), time.time() - 86_400)
        for name, items in CHANGES.items():
            # Each worker of the web server keeps the grouped alarms, so later rounds are faster.
            seconds = []
            for _ in range(ROUNDS):
                began = time.perf_counter()
                effect = config_client.send(api, "plan", items_of("site.yml", items), {}).effect
                seconds.append(time.perf_counter() - began)
            is_correct &= bool(effect and effect.is_complete and effect.alerts and effect.alarms_checked == count)
            rows.append(
                {"change": name, "first, seconds": round(seconds[0], 2), "best, seconds": round(min(seconds), 2)}
            )
    print(table(rows))
    return 0 if is_correct else 1


if __name__ == "__main__":
    sys.exit(main())
