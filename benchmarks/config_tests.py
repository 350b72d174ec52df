"""The time of ``canopsis config test`` for 100 tests, beside 100 calls of ``amtool config routes test``.

Both have 100 routes. Canopsis also has 200 people in 100 rotas, and follows each alert through an hour of escalation.
The exit code tells whether every test passed; it never depends on time.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

import yaml
from figures import table

TEAMS = 100
START = "2027-01-09 03:00"


def labels_of(team: int) -> dict[str, str]:
    return {"alertname": "Down", "instance": f"host{team}", "severity": "critical", "route": f"r{team}"}


def write_site(folder: Path, teams: int = TEAMS) -> None:
    """Write a folder for each team, with its two people, its rota, its rule and its test."""
    server = {"host": "smtp.example.org", "sender": "canopsis@example.org"}
    (folder / "mail.yml").write_text(yaml.safe_dump({"mail-server": {"default": server}}))
    for team in range(teams):
        first, second = f"first{team}", f"second{team}"
        rule = {
            "pattern": {"tags": f"route:r{team}", "state": 2},
            "to": [f"rota:t{team}"],
            "escalate": [{"after": "15m", "to": [f"contact:{second}"]}],
        }
        items = {
            "contact": {person: {"to": [f"{person}@example.org"]} for person in (first, second)},
            "rota": {f"t{team}": {"members": [first, second], "start": "2027-01-04T09:00:00Z"}},
            "notification-rule": {f"t{team}": rule},
        }
        paged = [{"to": first, "within": "1m"}, {"to": second, "after": "15m"}]
        test = {"name": "outage", "at": START, "alerts": [{"labels": labels_of(team)}], "paged": paged}
        (folder / f"t{team}/tests").mkdir(parents=True)
        (folder / f"t{team}/paging.yml").write_text(yaml.safe_dump(items))
        (folder / f"t{team}/tests/paging.yml").write_text(yaml.safe_dump(test | {"nobody_else": True}))


def write_alertmanager(path: Path) -> None:
    routes = [{"matchers": [f"route=r{team}", "severity=critical"], "receiver": f"t{team}"} for team in range(TEAMS)]
    receivers = [
        {"name": f"t{team}", "email_configs": [{"to": f"{person}{team}@example.org"} for person in ("first", "second")]}
        for team in range(TEAMS)
    ]
    configuration = {
        "global": {"smtp_smarthost": "smtp.example.org:25", "smtp_from": "alertmanager@example.org"},
        "route": {"receiver": "t0", "routes": routes},
        "receivers": receivers,
    }
    path.write_text(yaml.safe_dump(configuration))


def measure(commands: Sequence[Sequence[str]]) -> float:
    """Return the seconds that the commands take, one after the other. Exit if one of them fails."""
    began = time.perf_counter()
    for command in commands:
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode:
            sys.exit(f"{command[0]} failed:\n{result.stdout}{result.stderr}")
    return time.perf_counter() - began


def main() -> None:
    servers = Path(os.environ.get("CANOPSIS_TEST_PREFIX", "~/.cache/canopsis-tests/servers")).expanduser()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--amtool", default=str(servers / "opt/alertmanager/current/bin/amtool"))
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if not Path(args.amtool).is_file():
        parser.error(f"{args.amtool} does not exist. Give the path of amtool with --amtool.")

    with tempfile.TemporaryDirectory() as name:
        site, routes = Path(name, "site"), Path(name, "alertmanager.yml")
        site.mkdir()
        write_site(site)
        write_alertmanager(routes)
        ours = [[sys.executable, "-m", "canopsis", "config", "test", str(site), "--gaps-from", START]]
        theirs = [
            [
                *(args.amtool, "config", "routes", "test", f"--config.file={routes}", f"--verify.receivers=t{team}"),
                *(f"{label}={value}" for label, value in labels_of(team).items()),
            ]
            for team in range(TEAMS)
        ]
        rounds = [(measure(ours), measure(theirs)) for _ in range(args.rounds)]
    canopsis, amtool = map(statistics.median, zip(*rounds, strict=True))
    print(table([{"tests": TEAMS, "canopsis, s": canopsis, "amtool, s": amtool, "ratio": f"{canopsis / amtool:.2f}"}]))


if __name__ == "__main__":
    main()
