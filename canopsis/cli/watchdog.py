"""``canopsis watchdog``: show, test or pause the watchdog of this host."""

import argparse
import logging
import os
import socket
import sys
import threading
import time
from collections.abc import Sequence

from canopsis.base import log_format
from canopsis.base.clock_steps import watch_clock_steps
from canopsis.cli.audit_trail import operator
from canopsis.cli.common import DONE, NOT_DONE, command, own_prefix, parser, print_error, print_line
from canopsis.core.notifications.messages.wording import format_time
from canopsis.core.schedules.durations import seconds_of
from canopsis.core.watchdog.messages import sample_message
from canopsis.errors import DeliveryError, InputError, SiteError
from canopsis.notifiers.http_call import call_heartbeat
from canopsis.ops.config_files import settings
from canopsis.ops.host import daemon, watchdog_heartbeat
from canopsis.ops.prefix import Prefix
from canopsis.ops.watchdog import files, program
from canopsis.ops.watchdog.fallback import Fallback
from canopsis.ops.watchdog.site_check import KEY_IS_REJECTED
from canopsis.outbound.proxy import set_site_proxy

EXAMPLES = """
canopsis watchdog status                     whom it would notify, and what it has reported
canopsis watchdog test                       send a test message to the fallback, and call the heartbeat URL
canopsis watchdog pause 2h --reason restore  report and restart nothing for a while
canopsis watchdog resume
"""

_NO_FALLBACK = "this host knows no fallback recipients. Add a rota or set them under On call > Configure, and wait 10 s"


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis watchdog", "Show, test or pause the reports of Canopsis's own outages.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="VERB")
    verbs.add_parser("status", help="show whom it would notify, and what it has reported").set_defaults(run=_status)
    verbs.add_parser("test", help="send a test message, and call the heartbeat URL").set_defaults(run=_test)
    pause = verbs.add_parser("pause", help="report and restart nothing on this host for a while")
    pause.set_defaults(run=_pause)
    pause.add_argument("duration", metavar="DURATION", help="how long, such as 30m; at most a day")
    pause.add_argument("--reason", default="", help="why, for those who read the status")
    verbs.add_parser("resume", help="end a pause").set_defaults(run=_resume)
    verbs.add_parser("run", help="run the watchdog (the keeper does this)").set_defaults(run=_run)
    args = parse.parse_args(argv)
    # Read the name first: as root, the command then becomes the site's user.
    args.author = operator()
    code: int = args.run(own_prefix(), args)
    return code


def _status(prefix: Prefix, _args: argparse.Namespace) -> int:
    now, fallback = time.time(), Fallback(files.settings_file(prefix).read())
    is_running = bool(daemon.watchdogs(prefix))
    fault = watchdog_heartbeat.describe_delay(prefix, now) if is_running else "not running; do: hypcontrol start"
    print_line(f"watchdog   {fault or 'running'}")
    print_line(f"notifies   {', '.join(fallback.audience(now).destinations) or 'nobody'}")
    print_line(f"heartbeat  {'set' if fallback.settings.heartbeat_url else 'not set'}")
    if pause := files.active_pause(prefix, now):
        print_line(f"paused     {pause.describe()}")
    memory = files.memory_file(prefix).read()
    if memory.key_is_rejected:
        print_line(f"problem    {KEY_IS_REJECTED}")
    for outage in memory.outages:
        print_line(f"reported   {format_time(outage.began_at, None)}: {'; '.join(outage.details)}")
    return NOT_DONE if fault or memory.key_is_rejected else DONE


def _test(prefix: Prefix, _args: argparse.Namespace) -> int:
    now, host, fallback = time.time(), socket.gethostname(), Fallback(files.settings_file(prefix).read())
    set_site_proxy(settings.proxy(prefix))
    audience = fallback.audience(now)
    errors = [
        verdict.text if verdict.reason == "inactive" else f"{verdict.detail} names nobody now"
        for verdict in audience.missing
    ]
    if not audience.destinations:
        errors.append(_NO_FALLBACK)

    outcomes = fallback.send(
        [*audience.destinations], lambda name: sample_message(host=host, destination=name, now=now)
    )
    for name, outcome in outcomes.items():
        if outcome.is_delivered:
            print_line(f"{name}: sent: {outcome.text}")
        else:
            errors.append(f"{name}: {outcome.text}")
    if url := fallback.settings.heartbeat_url:
        try:
            call_heartbeat(url)
            print_line("heartbeat URL: called")
        except DeliveryError as error:
            errors.append(f"heartbeat URL: {error}")

    for text in errors:
        print_error(text)
    return NOT_DONE if errors else DONE


def _pause(prefix: Prefix, args: argparse.Namespace) -> int:
    seconds = seconds_of(args.duration, "DURATION", 1)
    if seconds > files.MAX_PAUSE:
        text = f"DURATION: {args.duration} is longer than a day. Choose at most 24h, and pause again if necessary."
        raise InputError("DURATION", args.duration, "at most 24h", text)
    pause = files.Pause(author=args.author, reason=args.reason, until=time.time() + seconds)
    files.pause_file(prefix).write(pause)
    print_line(f"the watchdog of this host is paused {pause.describe()}")
    return DONE


def _resume(prefix: Prefix, _args: argparse.Namespace) -> int:
    files.pause_file(prefix).write(files.Pause())
    print_line("the watchdog of this host is not paused")
    return DONE


def _run(prefix: Prefix, _args: argparse.Namespace) -> int:
    if others := [watchdog.pid for watchdog in daemon.watchdogs(prefix) if watchdog.pid != os.getpid()]:
        raise SiteError(f"the watchdog is already running (pid {others[0]}); stop it first")
    log_format.write_to(sys.stdout, logging.WARNING)
    watch_clock_steps()
    program.run(prefix, threading.Event())
    return DONE
