"""``canopsis heartbeat``: report that a job has run, or run it and report how it ended."""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from urllib.parse import quote

from canopsis.cli.common import DONE, NOT_DONE, command, parser, print_error
from canopsis.cli.send_options import add_retry, direct_sender_of
from canopsis.client.apiclient import PREFIX
from canopsis.core.schedules.durations import text_of
from canopsis.core.status import STATES
from canopsis.errors import CanopsisError

EXAMPLES = """
canopsis heartbeat backup -- /usr/local/bin/backup --full   run the job, report its exit code, and exit with it
canopsis heartbeat backup                                   only report that the job has run
canopsis heartbeat backup --state warning --message '3 files were skipped'
canopsis rules list --kind heartbeat                        every heartbeat, with its last call
"""

_NOT_FOUND, _NOT_RUNNABLE, _SIGNALLED = 127, 126, 128
"""The exit codes that a shell uses for these cases."""


@command
def main(argv: Sequence[str] | None = None) -> int:
    """Run ``canopsis heartbeat``. Exit with a failed job's exit code, or with 0 once the heartbeat is accepted."""
    args, job = _parse(list(sys.argv[1:] if argv is None else argv))
    # Run the job first, so that an unreachable server or a broken client.conf cannot prevent it.
    code, summary = _run(job) if job else (DONE, "")
    try:
        _report(args, code, args.message or summary)
    except CanopsisError as error:
        print_error(str(error))
        return code or NOT_DONE
    return code


def _parse(argv: list[str]) -> tuple[argparse.Namespace, list[str]]:
    parse = parser("canopsis heartbeat", "Report that a job has run. After --, run the job first.", EXAMPLES)
    parse.usage = "%(prog)s NAME [OPTION…] [-- COMMAND…]"
    parse.add_argument("name", metavar="NAME", help="the id of the heartbeat")
    parse.add_argument("--message", default="", help="the output (default: the job's name and duration)")
    parse.add_argument("--state", choices=STATES, help="report this state, whatever the job's exit code")
    add_retry(parse)
    cut = argv.index("--") if "--" in argv else len(argv)
    return parse.parse_args(argv[:cut]), argv[cut + 1 :]


def _run(job: Sequence[str]) -> tuple[int, str]:
    """Run a job, and return its exit code and a one-line summary.

    The job inherits stdin and stdout, and has no limit on its run time or output.
    """
    begun = time.monotonic()
    try:
        code = subprocess.run(job, check=False).returncode
    except OSError as error:
        summary = f"cannot run {job[0]}: {error.strerror}"
        print_error(summary)
        return _NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_RUNNABLE, summary
    # Omit the arguments, which may contain secrets.
    summary = f"{Path(job[0]).name} {'failed after' if code else 'ran for'} {text_of(time.monotonic() - begun)}"
    return code if code >= 0 else _SIGNALLED - code, summary


def _report(args: argparse.Namespace, code: int, message: str) -> None:
    path = f"{PREFIX}/heartbeats/{quote(args.name, safe='')}"
    query = {"exit": code or None, "state": args.state}
    response = direct_sender_of(args).post(path, message.encode(errors="replace"), query, "text/plain")
    response.require_success(f"heartbeat {args.name}")
