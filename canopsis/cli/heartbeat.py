"""``canopsis heartbeat``: report that a job has run, or run it and report how it ended."""

import argparse
import os
import select
import subprocess
import sys
import time
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from math import inf
from pathlib import Path
from urllib.parse import quote

from canopsis.cli.common import DONE, NOT_DONE, command, parser, print_error
from canopsis.cli.send_options import add_retry, direct_sender_of
from canopsis.client.apiclient import PREFIX
from canopsis.core.masking import hide_secrets
from canopsis.core.schedules.durations import text_of
from canopsis.core.status import STATES
from canopsis.errors import CanopsisError, truncate

EXAMPLES = """
canopsis heartbeat backup -- /usr/local/bin/backup --full   run the job, report its exit code, and exit with it
canopsis heartbeat backup                                   only report that the job has run
canopsis heartbeat backup --state warning --message '3 files were skipped'
canopsis rules list --kind heartbeat                        every heartbeat, with its last call
"""

_NOT_FOUND, _NOT_RUNNABLE, _SIGNALLED = 127, 126, 128
"""The exit codes that a shell uses for these cases."""

_MAX_ERROR_LINES, _MAX_LINE_BYTES, _MAX_LINE_LENGTH = 10, 4096, 200
_PIPE_BYTES = 65_536
_POLL_SECONDS = 0.5


@command
def main(argv: Sequence[str] | None = None) -> int:
    """Run ``canopsis heartbeat``. Exit with a failed job's exit code, or with 0 once the heartbeat is accepted."""
    args, job = _parse(list(sys.argv[1:] if argv is None else argv))
    # Run the job first, so that an unreachable server or a broken client.conf cannot prevent it.
    code, summary = _run(job, reports_errors=args.stderr) if job else (DONE, "")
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
    about = "also report the last lines that a failed job wrote to stderr (default: no, they may hold secrets)"
    parse.add_argument("--stderr", action=argparse.BooleanOptionalAction, default=False, help=about)
    add_retry(parse)
    cut = argv.index("--") if "--" in argv else len(argv)
    return parse.parse_args(argv[:cut]), argv[cut + 1 :]


def _run(job: Sequence[str], *, reports_errors: bool) -> tuple[int, str]:
    """Run a job, and return its exit code and a summary, which can end with the last error messages of a failed job.

    The job inherits stdin and stdout, and has no limit on its run time or output.
    """
    begun = time.monotonic()
    try:
        process = subprocess.Popen(job, stderr=subprocess.PIPE if reports_errors else None)
    except OSError as error:
        summary = f"cannot run {job[0]}: {error.strerror}"
        print_error(summary)
        return _NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_RUNNABLE, summary
    with process:
        errors = _copy_errors(process)
    code = process.returncode
    # Omit the arguments, which may contain secrets.
    summary = f"{Path(job[0]).name} {'failed after' if code else 'ran for'} {text_of(time.monotonic() - begun)}"
    lines = [truncate(hide_secrets(line.strip()), _MAX_LINE_LENGTH) for line in errors.splitlines() if line.strip()]
    lines = lines[-_MAX_ERROR_LINES:]
    if code and lines:
        summary = "\n".join([f"{summary}: {lines[-1]}", *(lines if len(lines) > 1 else ())])
    return code if code >= 0 else _SIGNALLED - code, summary


def _copy_errors(process: subprocess.Popen[bytes]) -> str:
    """Pass a job's stderr on until the job ends, and return its last lines."""
    if process.stderr is None:
        return ""
    lines = deque([b""], _MAX_ERROR_LINES + 1)
    stop_at = inf
    while time.monotonic() < stop_at:
        if process.poll() is not None:
            stop_at = min(stop_at, time.monotonic() + _POLL_SECONDS)
        if not select.select([process.stderr], [], [], _POLL_SECONDS)[0]:
            continue
        chunk = os.read(process.stderr.fileno(), _PIPE_BYTES)
        if not chunk:
            break
        # A secret is recognised by what precedes it, so a long line loses its end.
        lines.extend([line[:_MAX_LINE_BYTES] for line in (lines.pop() + chunk).split(b"\n")])
        with suppress(OSError):  # A full log must not stop the job.
            sys.stderr.buffer.write(chunk)
            sys.stderr.buffer.flush()
    else:
        # The job has left a program running, which would die of SIGPIPE if nobody read its errors.
        subprocess.Popen(["cat"], stdin=process.stderr, stdout=sys.stderr.fileno())
    return b"\n".join(lines).decode(errors="replace")


def _report(args: argparse.Namespace, code: int, message: str) -> None:
    path = f"{PREFIX}/heartbeats/{quote(args.name, safe='')}"
    query = {"exit": code or None, "state": args.state}
    response = direct_sender_of(args).post(path, message.encode(errors="replace"), query, "text/plain")
    response.require_success(f"heartbeat {args.name}")
