"""``canopsis status``: show running services and problems."""

import argparse
import re
import socket
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from canopsis.cli import sources
from canopsis.cli.common import command, own_prefix, parser, print_line, show_json, table
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.health import Problem
from canopsis.errors import CanopsisError, KeyRejectedError, SiteError
from canopsis.ops import broker_metrics, free_disk, health
from canopsis.ops.backup import record
from canopsis.ops.config_files.files import client
from canopsis.ops.forecasts import watch
from canopsis.ops.health import Facts, HealthReport
from canopsis.ops.host import daemon, hypcontrol, programs, services, watchdog_heartbeat
from canopsis.ops.prefix import Prefix
from canopsis.ops.rabbitmqctl import list_queues
from canopsis.ops.support import broker_cluster
from canopsis.ops.watchdog.files import active_pause

EXAMPLES = """
canopsis status           exit code 0: healthy; 1: notifications fail, or something else is wrong or still starting;
                          3: events are not accepted or not processed; 2: wrong usage or configuration
canopsis status --json
"""

MAX_SOURCES = 10

_ROUTINE_LOG_LINE = re.compile(r'^\S+ \S+ (INFO|DEBUG|\[info\]|\[debug\]) |"s":"[ID]\d?"')
"""An informational line in the log format of Canopsis, RabbitMQ or MongoDB."""


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis status", "Show the services of this host, the state of the site, and problems.", EXAMPLES)
    parse.add_argument("--json", action="store_true", help="print JSON")
    # Scripts that follow the manual of 1.2.0 pass it. It has no effect.
    parse.add_argument("--check-deliveries", action="store_true", help=argparse.SUPPRESS)
    args = parse.parse_args(argv)
    report = collect_report(own_prefix())
    if args.json:
        show_json(report.facts())
    else:
        print_line(render(report, _fetch_sources(own_prefix()) if report.api else ()))
    return report.exit_code


def collect_report(prefix: Prefix) -> HealthReport:
    """Collect the site's health as seen from this host. Raises ConfigError if hypcontrol.conf is invalid."""
    wanted = [service for _, names in hypcontrol.sections_of_host(prefix) for service in names]
    statuses = services.status(prefix)
    problems = [*free_disk.problems(prefix), *_keeper_problems(prefix), *health.program_problems(statuses, wanted)]
    status, api_problems = _fetch_api_status(prefix)
    problems += api_problems
    if status is not None:
        problems += health.site_problems(status)
    if any(program_status.program == "rabbitmq-server" and program_status.ok for program_status in statuses):
        problems += [*_stuck_queues(prefix, statuses), *broker_cluster.problems(prefix, statuses)]
    if any(problem.is_fault for problem in problems):
        problems += _log_problems(prefix, statuses, status)
    last = record.read(prefix)
    problems += last.problems(record.read_schedule(prefix), time.time())
    return HealthReport(statuses, status, problems, last, watch.current_forecasts(prefix, status, time.time()))


def _fetch_api_status(prefix: Prefix) -> tuple[dict[str, Any] | None, list[Problem]]:
    """Return the response of ``GET /status`` (None on failure), and problems such as unreachable web servers.

    Without a client.conf, return ``(None, [])``.
    """
    if not prefix.etc("client.conf").exists():
        return None, []
    try:
        api = Api(client(prefix))
        (status,) = api.data("GET", f"{PREFIX}/status")
        silent = api.silent()
    except KeyRejectedError as error:
        return None, _rejected_key_problems(prefix, error)
    except (CanopsisError, ValueError) as error:
        return None, [Problem("down", "the API", str(error))]
    todo = "on that host, run: service webserver status"
    return status, [Problem("degraded", f"web server {url}", why, todo) for url, why in silent.items()]


def _fetch_sources(prefix: Prefix) -> list[Facts]:
    try:
        return list(Api(client(prefix)).data("GET", f"{PREFIX}/source-health", query={"limit": MAX_SOURCES}))
    except CanopsisError:
        # The report names the sources that have a problem, and any server that is down.
        return []


def _rejected_key_problems(prefix: Prefix, error: KeyRejectedError) -> list[Problem]:
    """Report the rejected API key, and use an unauthenticated endpoint to check whether the site is also down."""
    remedy = (
        "set authkey in that file to a valid key (canopsis key make admin --name commands prints a new one), "
        "or deploy again to restore the site's key"
    )
    problems = [Problem("degraded", "etc/client.conf", f"commands on this host cannot use the API: {error}", remedy)]
    try:
        Api(client(prefix)).data("GET", f"{PREFIX}/readyz")
    except SiteError as not_ready:
        problems.append(Problem("down", "the API", str(not_ready)))
    return problems


def _keeper_problems(prefix: Prefix) -> Iterator[Problem]:
    if daemon.answers(prefix) and not daemon.keepers(prefix):
        what = "the keeper is not running: nothing will restart supervisord if it is killed"
        yield Problem("degraded", "this host", what, "do: hypcontrol start")
    if (delay := watchdog_heartbeat.describe_delay(prefix, time.time())) and daemon.answers(prefix):
        yield Problem("degraded", "the watchdog", delay, "the keeper restarts it; see var/log/keeper.log")
    if pause := active_pause(prefix, time.time()):
        what = f"is paused {pause.describe()}"
        yield Problem("warning", "the watchdog", what, "after the work; do: canopsis watchdog resume")


def _stuck_queues(prefix: Prefix, statuses: Sequence[services.ProgramState]) -> list[Problem]:
    # The metrics of a cluster member lack the queues that other members lead.
    if not broker_cluster.runs_cluster_member(prefix, statuses) and not broker_metrics.may_have_stuck_messages(prefix):
        return []
    try:
        return list(health.stuck_queue_problems(list_queues(prefix)))
    except SiteError as error:
        return [Problem("degraded", "rabbitmq-server", str(error))]


def _log_problems(
    prefix: Prefix, program_states: Sequence[services.ProgramState], status: Facts | None
) -> Iterator[Problem]:
    """Yield the last log line of each failing program, which often names the cause. Skip INFO and DEBUG lines."""
    files = programs.read_all(prefix)
    for name in health.failing_programs(program_states, status, socket.gethostname()):
        log = Path(files[name].log) if name in files and files[name].log else None
        lines = services.tail(log, 1) if log is not None and log.is_file() else []
        if lines and not _ROUTINE_LOG_LINE.search(lines[-1]):
            yield Problem("degraded", name, f"its log ends with: {lines[-1].strip()}", f"see {log}")


STATE_HEADINGS = {
    "well": "it works, with warnings:",
    "starting": "the site is starting:",
    "degraded": "what is wrong:",
    "down": "the site is down:",
}


def heading_of(state: str, has_failed_deliveries: bool) -> str:
    return "notifications fail:" if state == "well" and has_failed_deliveries else STATE_HEADINGS[state]


def render(report: HealthReport, source_rows: Sequence[Facts] = ()) -> str:
    parts = [table(("PROGRAM", "STATE", ""), ((p.program, p.state, p.description) for p in report.programs))]
    if report.api is not None:
        parts.append(_render_site(report.api))
    if source_rows:
        parts.append(sources.render_table(source_rows, time.time()))
    if report.backup.archive:
        parts.append(f"last backup: {report.backup.age(time.time())} ago, {report.backup.archive}")
    if report.ahead:
        parts.append("\n".join(("limits ahead:", *(f"  {forecast.text()}" for forecast in report.ahead))))
    heading = heading_of(report.state, report.has_failed_deliveries)
    parts.append(
        "\n".join((heading, *(f"  {problem.text()}" for problem in report.problems)))
        if report.problems
        else "all is well"
    )
    return "\n\n".join(parts)


def _render_site(status: Facts) -> str:
    servers = (
        (s["name"], _server_state(s), s.get("version", ""), ", ".join(map(str, s["hosts"]))) for s in status["servers"]
    )
    engines = (
        (
            e["_id"].removeprefix("instance:"),
            "alive" if e["alive"] else "GONE",
            str(len(e.get("partitions", ()))),
            e.get("state", ""),
        )
        for e in status["engines"]
    )
    queues = ((q["name"], "?" if q["messages"] is None else str(q["messages"])) for q in status["queues"])
    waiting = [row for row in queues if row[1] != "0"]
    text = table(("SERVER", "STATE", "VERSION", "HOSTS"), servers)
    text += "\n\n" + table(("ENGINES", "STATE", "PARTITIONS", ""), engines)
    return text + ("\n\n" + table(("QUEUE", "WAITING"), waiting) if waiting else "")


def _server_state(server: Facts) -> str:
    if not server["reachable"]:
        return "AWAY"
    return "BLOCKED" if server.get("blocked") else "answers"
