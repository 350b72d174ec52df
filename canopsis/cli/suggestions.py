"""``canopsis suggestions``: list, accept or reject proposed changes that reduce alarm noise, and replay a rule."""

import argparse
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import quote

import msgspec

from canopsis.cli import rules
from canopsis.cli.arguments import count_argument
from canopsis.cli.common import DONE, add_encoding_option, command, file_decoder, parser, print_line, show_json
from canopsis.cli.maintenance import times
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.suggestions.replay import KINDS
from canopsis.errors import InputError
from canopsis.formats.config_as_code import items_in

EXAMPLES = """
canopsis suggestions list                         from the last 30 days
canopsis suggestions list --days 200 --json       with examples, and the requests that accept each
canopsis suggestions accept delay-web1-load-3fa9c1d2
canopsis suggestions reject delay-web1-load-3fa9c1d2
canopsis suggestions replay my-delay.yml          what your own rule would have done
"""

_PATH = f"{PREFIX}/suggestions"
_REMEDIES = {
    "delay": "A delay rule",
    "window": "A maintenance window",
    "grouping": "A grouping rule",
    "parent": "Making it their parent",
}

Found = Mapping[str, Any]


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser(
        "canopsis suggestions", "Suggest rules that would have reduced past noise, or replay your own.", EXAMPLES
    )
    add = parse.add_subparsers(dest="verb", required=True, metavar="VERB").add_parser
    listing = add("list", help="list the suggestions, those that save the most first")
    listing.add_argument("--rejected", action="store_true", help="list the rejected ones instead")
    accept = add("accept", help="create the suggested rule, or set the suggested parent")
    reject = add("reject", help="reject a suggestion, so that it is not offered again")
    restore = add("restore", help="undo a rejection")
    replay = add("replay", help="show what delay rules, grouping rules or windows would have done")
    replay.add_argument("file", metavar="FILE", help="a file of rules, or - for standard input")
    add_encoding_option(replay)
    for verb in (accept, reject, restore):
        verb.add_argument("id", metavar="ID")
    for verb in (listing, accept, replay):
        verb.add_argument("--days", type=count_argument, default=30, help="days of history (default: %(default)s)")
    for verb in (listing, accept):
        verb.add_argument("--zone", help="the time zone, such as Europe/Paris (default: this machine's)")
    for verb in (listing, replay):
        verb.add_argument("--json", action="store_true", help="print JSON")
    for verb, run in ((listing, _list), (accept, _accept), (reject, _reject), (restore, _restore), (replay, _replay)):
        verb.set_defaults(run=run)
    return rules.run_verb(parse.parse_args(argv))


def _load(api: Api, args: argparse.Namespace) -> Found:
    [result] = api.data("GET", _PATH, query={"days": args.days, "timezone": times.zone_named(args.zone).key})
    return dict(result)


def _effect(replay: Found) -> str:
    silenced = f"{replay['silenced']} alarms ({replay['pages_saved']} pages)"
    count = replay["silenced_but_handled"]
    handled = f" People acted on {count} of the silenced ones." if count else ""
    is_partial = replay["replayed"] < replay["concerned"]
    part = f" That is among the newest {replay['replayed']} of {replay['concerned']} alarms." if is_partial else ""
    return f"would have silenced {silenced}, and delayed {replay['delayed']} that lasted.{handled}{part}"


def _list(api: Api, args: argparse.Namespace) -> int:
    result = _load(api, args)
    shown = result["rejected" if args.rejected else "suggestions"]
    if args.json:
        show_json(shown)
        return DONE
    for suggestion in shown:
        remedy = f"{_REMEDIES[suggestion['kind']]} {_effect(suggestion['replay'])}"
        print_line(f"{suggestion['id']}\n  {suggestion['summary']}\n  {remedy}")
    if not shown:
        print_line(f"no {'rejected ' if args.rejected else ''}suggestions from {result['alarms']} alarms")
    return DONE


def _accept(api: Api, args: argparse.Namespace) -> int:
    result = _load(api, args)
    chosen = next(
        (suggestion for suggestion in (*result["suggestions"], *result["rejected"]) if suggestion["id"] == args.id),
        None,
    )
    if chosen is None:
        raise InputError.not_found("ID", args.id, "an id that canopsis suggestions list shows, with the same --days")
    for request in chosen["requests"]:
        api.data(request["method"], PREFIX + request["path"], msgspec.json.encode(request["body"]))
    print_line(f"accepted {args.id}")
    return DONE


def _reject(api: Api, args: argparse.Namespace) -> int:
    api.data("PUT", f"{_PATH}/{quote(args.id, safe='')}/rejection")
    print_line(f"rejected {args.id}")
    return DONE


def _restore(api: Api, args: argparse.Namespace) -> int:
    api.data("DELETE", f"{_PATH}/{quote(args.id, safe='')}/rejection")
    print_line(f"restored {args.id}")
    return DONE


def _replay(api: Api, args: argparse.Namespace) -> int:
    results = {}
    for item, _ in items_in([args.file], file_decoder(args)):
        if item.kind not in KINDS:
            raise InputError.unknown("kind", item.kind, ", ".join(KINDS))
        body = {"kind": item.kind, "rule": item.fields, "days": args.days}
        [results[item.id]] = api.data("POST", f"{_PATH}/replay", msgspec.json.encode(body))
    if args.json:
        show_json(results)
    else:
        print_line("\n".join(f"{name} {_effect(result)}" for name, result in results.items()))
    return DONE
