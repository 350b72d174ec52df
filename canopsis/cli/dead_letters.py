"""``canopsis dead-letters``: list, replay and discard messages that could not be processed."""

import argparse
import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from canopsis.cli.arguments import count_argument
from canopsis.cli.common import (
    DONE,
    NOT_DONE,
    add_encoding_option,
    command,
    file_decoder,
    parser,
    print_error,
    print_line,
    show_json,
    table,
)
from canopsis.cli.site_api import site_api
from canopsis.client.apiclient import PREFIX, Api
from canopsis.client.pagination import pages
from canopsis.errors import InputError, SiteError, truncate

EXAMPLES = """
canopsis dead-letters list --engine cleaner_events --limit 5
canopsis dead-letters show ID         with the original bytes
canopsis dead-letters replay ID ID    publish the original bytes again
canopsis dead-letters replay ID --body fixed.json    publish this file instead (- for standard input)
canopsis dead-letters replay --all    all that were neither replayed nor discarded
canopsis dead-letters discard ID --comment "only a test"
"""

HEADER = ("ID", "RECEIVED", "ENGINE", "REASON")

_PAGE = 200
_WIDTH = 120


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    run: Callable[[Api, argparse.Namespace], int] = args.run
    return run(site_api(), args)


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis dead-letters", "List events that could not be processed, or replay them.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="list|show|replay|discard")
    listing = verbs.add_parser("list", help="list the latest dead letters")
    listing.add_argument("--engine", help="only dead letters of this engine")
    listing.add_argument("--field", help="only events rejected because of this field")
    listing.add_argument("--search", help="words to search for in the reason")
    listing.add_argument("--limit", type=count_argument, default=20, help="maximum number (default: %(default)s)")
    show = verbs.add_parser("show", help="show a dead letter with its original bytes")
    show.add_argument("id", metavar="ID")
    replay = verbs.add_parser("replay", help="publish the original bytes again")
    replay.add_argument("ids", nargs="*", metavar="ID")
    replay.add_argument("--all", action="store_true", help="replay all that were neither replayed nor discarded")
    replay.add_argument("--body", metavar="FILE", help="publish this file instead of the original bytes")
    add_encoding_option(replay)
    discard = verbs.add_parser("discard", help="mark as done without replaying")
    discard.add_argument("ids", nargs="+", metavar="ID")
    discard.add_argument("--comment", default="", help="the reason")
    for verb, run in ((listing, _list), (show, _show), (replay, _replay), (discard, _discard)):
        verb.set_defaults(run=run)
        verb.add_argument("--json", action="store_true", help="print JSON")
    args = parse.parse_args(argv)
    if args.verb == "replay" and bool(args.ids) == args.all:
        parse.error("give one ID or more, or --all")
    if args.verb == "replay" and args.body is not None and len(args.ids) != 1:
        parse.error("--body replaces a single dead letter: give one ID")
    return args


def _list(api: Api, args: argparse.Namespace) -> int:
    query = {name: getattr(args, name) for name in ("engine", "field", "search", "limit")}
    letters = api.data("GET", f"{PREFIX}/dead-letters", query=query)
    if args.json:
        show_json(letters)
    else:
        text = table(HEADER, map(_row, letters)) if letters else "no dead letters"
        print_line("\n".join(truncate(line, _WIDTH) for line in text.splitlines()))
    return DONE


def _row(letter: Mapping[str, Any]) -> tuple[str, ...]:
    return (letter["_id"], str(letter["received"])[:19], str(letter.get("engine", "")), str(letter.get("reason", "")))


def _show(api: Api, args: argparse.Namespace) -> int:
    (letter,) = api.data("GET", f"{PREFIX}/dead-letters/{quote(args.id, safe='')}")
    if args.json:
        show_json(letter)
        return DONE
    facts = {name: value for name, value in letter.items() if name != "body" and value not in ("", None, {})}
    print_line(table(("FIELD", "VALUE"), facts.items()))
    print_line(f"\n{letter['body']}")
    return DONE


def _replay(api: Api, args: argparse.Namespace) -> int:
    try:
        body = None if args.body is None else {"body": "".join(file_decoder(args).read_lines(args.body))}
    except OSError as error:
        raise InputError.unreadable("--body", args.body, "a readable file", error) from error
    wanted = _pending_ids(api) if args.all else args.ids
    return _report(args, {letter_id: _post(api, letter_id, "replay", body) for letter_id in wanted}, "replayed")


def _discard(api: Api, args: argparse.Namespace) -> int:
    comment = {"comment": args.comment}
    return _report(args, {letter_id: _post(api, letter_id, "discard", comment) for letter_id in args.ids}, "discarded")


def _report(args: argparse.Namespace, results: Mapping[str, str], done: str) -> int:
    """Print each dead letter's id with its error, or with the text in ``done`` on success. Return the exit code."""
    if args.json:
        show_json([{"id": letter_id, "error": error} for letter_id, error in results.items()])
    for letter_id, error in results.items() if not args.json else ():
        (print_error if error else print_line)(f"{letter_id}: {error or done}")
    return NOT_DONE if any(results.values()) else DONE


def _pending_ids(api: Api) -> list[str]:
    query = {"replayed": "false", "discarded": "false", "sort": "received"}
    return [letter["_id"] for letter in pages(api, f"{PREFIX}/dead-letters", query, _PAGE)]


def _post(api: Api, letter_id: str, what: str, body: Mapping[str, str] | None) -> str:
    data = None if body is None else json.dumps(body).encode()
    try:
        api.data("POST", f"{PREFIX}/dead-letters/{quote(letter_id, safe='')}/{what}", data)
    except SiteError as error:
        return str(error)
    return ""
