"""``canopsis safety-check``: list the critical alarms that nobody was notified of."""

import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from canopsis.cli.common import DONE, command, format_total, parser, print_line, show_json, table
from canopsis.cli.site_api import site_api
from canopsis.client.apiclient import PREFIX
from canopsis.core.health import NO_FALLBACK
from canopsis.core.schedules.durations import text_of

EXAMPLES = """
canopsis safety-check
canopsis safety-check --json
"""


@command
def main(argv: Sequence[str] | None = None) -> int:
    summary = (
        "List the alarms that have been critical or unknown for 15 minutes, and that no delivered message has named."
    )
    parse = parser("canopsis safety-check", summary, EXAMPLES)
    parse.add_argument("--limit", type=int, default=50, metavar="N", help="list at most this many alarms")
    parse.add_argument("--json", action="store_true", help="print JSON")
    args = parse.parse_args(argv)
    response = site_api().call("GET", f"{PREFIX}/safety-check?limit={args.limit}")
    response.require_success(f"GET {PREFIX}/safety-check")
    if args.json:
        show_json(response.json())
    else:
        print_line("\n\n".join(_paragraphs(response.json(), time.time())))
    return DONE


def _paragraphs(page: Mapping[str, Any], now: float) -> Iterator[str]:
    if page.get("lacks_fallback"):
        yield f"warning: {NO_FALLBACK.what}; {NO_FALLBACK.todo}"
    if page["stale"]:
        yield "the safety check has not run in the last 5 minutes, so alarms may be missing here; run: canopsis doctor"
    elif not page["total"]:
        yield "the safety check lists no alarm"
    rows = [
        (
            f"{entry['name']}: {entry['output']}" if entry.get("output") else entry["name"],
            text_of(max(0, now - entry["critical_since"])),
            "yes" if entry["reported_at"] else "no",
            entry["text"],
        )
        for entry in page["data"]
    ]
    if rows:
        yield table(("ALARM", "FAILING FOR", "REPORTED", "REASON"), rows)
    if len(rows) < page["total"]:
        yield f"these are {len(rows)} of {format_total(page)}; raise --limit to see more"
