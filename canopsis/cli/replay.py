"""``canopsis config replay``: show who would have been paged in the last days with a draft configuration."""

import argparse
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from math import inf
from typing import Any

import msgspec

from canopsis.cli import config_client
from canopsis.cli.common import DONE, NOT_DONE, file_decoder, print_error, print_line, print_progress, show_json, table
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.config_as_code.plan import ConfigPlan, ItemChange
from canopsis.core.notifications.messages.wording import counted
from canopsis.core.replay.report import ReplayPage, ReplayProblem, ReplayRecipient, ReplayResult
from canopsis.errors import InputError, SiteError
from canopsis.formats.config_as_code import SUFFIXES, Located, items_in, with_secrets
from canopsis.ops.prefix import Prefix

_PATH = f"{PREFIX}/replays"
_POLL_INTERVAL = 0.5
_PROGRESS_INTERVAL = 2.0 if sys.stderr.isatty() else 10.0

_DIFFERENCES = {
    "nobody_paged": "no page of its own any more",
    "newly_paged": "newly paged",
    "other_people": "other people",
    "fewer_pages": "fewer pages",
    "more_pages": "more pages",
    "other_times": "other times",
}
_HOLDS = {"maintenance": "in the window {}", "delay": "held back by a delay", "group": "grouped under {}"}


def run(args: argparse.Namespace) -> int:
    items = _read_items(args)
    api = config_client.connect(Prefix.find())
    body = {"items": [located.item.document for located in items], "prune": args.prune, "days": args.days}
    response = api.call("POST", _PATH, msgspec.json.encode(body))
    if response.status == 400 and (refused := response.json().get("refused")):
        for line in config_client.refusals(ConfigPlan(msgspec.convert(refused, list[ItemChange]), 0, 0, ""), items):
            print_error(line)
        return NOT_DONE
    path = f"{_PATH}/{response.require_success('cannot start the replay').json()['data'][0]['id']}"
    result = msgspec.convert(_await_result(api, path), ReplayResult)

    recipient = _find_recipient(result.recipients, args.person).id if args.person else None
    listed = api.data("GET", f"{path}/problems", query={"recipient": recipient})
    problems = msgspec.convert(listed, list[ReplayProblem])
    if args.json:
        show_json(msgspec.to_builtins(result) | {"problems": listed})
    else:
        for line in _format_result(result, problems[: args.problems], has_draft=bool(items)):
            print_line(line)
    return DONE


def _read_items(args: argparse.Namespace) -> Sequence[Located]:
    if not args.files:
        return []
    decoder = file_decoder(args)
    items = list(items_in(args.files, decoder))
    if not items:
        allowed = f"files with at least one item ({', '.join(SUFFIXES)})"
        raise InputError("FILE", " ".join(args.files), allowed, problem="no items were found in {value}")
    return with_secrets(items, decoder)


def _await_result(api: Api, path: str) -> Mapping[str, Any]:
    printed_at = -inf
    try:
        while (replay := api.data("GET", path)[0])["status"] == "running":
            if replay["alarms_total"] and time.monotonic() >= printed_at + _PROGRESS_INTERVAL:
                print_progress(f"replayed {replay['alarms_done']:,} of {replay['alarms_total']:,} alarms")
                printed_at = time.monotonic()
            time.sleep(_POLL_INTERVAL)  # noqa: TID251 - a replay can take minutes, and shows its progress meanwhile
    except KeyboardInterrupt:
        with suppress(SiteError):
            api.call("DELETE", path)
        raise
    if replay["status"] == "failed":
        raise SiteError(replay["error"])
    result: Mapping[str, Any] = replay["result"]
    return result


def _find_recipient(recipients: Sequence[ReplayRecipient], text: str) -> ReplayRecipient:
    for recipient in recipients:
        if text.casefold() in (recipient.name.casefold(), recipient.id.removeprefix("contact:").casefold()):
            return recipient
    names = ", ".join(sorted(recipient.name for recipient in recipients)) or "nobody"
    problem = "{value} has no pages in this replay"
    raise InputError("--person", text, names, problem=problem, advice=f"Choose one of those who do: {names}")


def _format_result(result: ReplayResult, problems: Sequence[ReplayProblem], *, has_draft: bool) -> Iterator[str]:
    span = f"from {_format_time(result.since)} to {_format_time(result.until)}"
    yield f"Replayed {counted(result.alarms, 'alarm')} {span}."
    yield ""
    if result.recipients:
        header = ("RECIPIENT", "REALLY SENT", "PAGES", "NIGHTS DISTURBED")
        yield from table(
            header, (_format_recipient(row, has_nights=result.has_nights) for row in result.recipients)
        ).splitlines()
    else:
        yield "Nobody is paged."
    if result.differences:
        counts = ", ".join(f"{count} {_DIFFERENCES[name]}" for name, count in result.differences.items())
        yield from ("", f"Problems that differ ({sum(result.differences.values())}): {counts}.")
        yield from (line for problem in problems for line in _format_problem(problem))
    elif has_draft:
        yield from ("", "The draft changes no page.")
    yield from ("", "What the history cannot tell:")
    for caveat in result.caveats:
        yield "- " + caveat.text.format(
            names=", ".join(caveat.names), count=caveat.count, time=_format_time(caveat.time)
        )


def _format_recipient(row: ReplayRecipient, *, has_nights: bool) -> Sequence[object]:
    nights = _format_change(row.before.nights, row.after.nights) if row.is_person and has_nights else "-"
    return row.name, row.sent.pages, _format_change(row.before.pages, row.after.pages), nights


def _format_change(before: int, after: int) -> str:
    return str(before) if before == after else f"{before} → {after}"


def _format_problem(problem: ReplayProblem) -> Iterator[str]:
    hold = f" ({_HOLDS[problem.held_by].format(problem.held_detail)})" if problem.held_by else ""
    yield f"  {_format_time(problem.opened)}  {problem.name}: {_DIFFERENCES[problem.difference]}{hold}"
    yield f"    before: {_format_pages(problem.before, problem.pages_before)}"
    yield f"    after:  {_format_pages(problem.after, problem.pages_after)}"


def _format_pages(pages: Sequence[ReplayPage], total: int) -> str:
    shown = [f"{page.name} {datetime.fromtimestamp(page.t).astimezone():%H:%M:%S}" for page in pages[:4]]
    more = f" and {total - len(shown)} more" if total > len(shown) else ""
    return (", ".join(shown) or "nobody") + more


def _format_time(moment: float) -> str:
    return f"{datetime.fromtimestamp(moment).astimezone():%Y-%m-%d %H:%M}"
