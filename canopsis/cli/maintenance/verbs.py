"""``canopsis maintenance``: plan, preview, list and end maintenance windows, or import and export iCalendar."""

import argparse
import json
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from canopsis.cli.common import (
    DONE,
    NOT_DONE,
    add_encoding_option,
    command,
    format_total,
    parser,
    print_error,
    print_line,
    print_progress,
    read_text,
    show_json,
    table,
    write_export,
)
from canopsis.cli.display_names import DisplayNames
from canopsis.cli.maintenance import planning, reports
from canopsis.cli.maintenance.times import start_of, zone_named
from canopsis.cli.site_api import site_api
from canopsis.client.apiclient import PREFIX, Api, ApiResponse
from canopsis.core.rules.rule import SERVER_FIELDS
from canopsis.errors import InputError

EXAMPLES = """
canopsis maintenance add web1 --for 2h --reason reboot
canopsis maintenance add web1 web2 --from 'sunday 22:00' --until 02:00 --repeat weekly --reason patches
canopsis maintenance add --where 'infos.site:paris team:network' --until 06:00 --dry-run
canopsis maintenance add db1/backup --type pause --reason 'until the new disk arrives'
canopsis maintenance list
canopsis maintenance end mw-k7qx-27ab
canopsis maintenance skip mw-k7qx-27ab 'sunday 22:00'
canopsis maintenance import changes.ics web1 web2
canopsis maintenance export > maintenance.ics
"""

_WINDOWS = f"{PREFIX}/maintenance-windows"
_CALENDAR = f"{PREFIX}/maintenance-calendar"

Verb = Callable[[Api, argparse.Namespace], int]


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    verb: Verb = args.run
    return verb(site_api(), args)


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis maintenance", "Schedule maintenance windows, which suppress notifications.", EXAMPLES)
    verbs = parse.add_subparsers(required=True, metavar="VERB")
    parsers = {name: verbs.add_parser(name, help=summary, description=summary) for name, (_, summary) in _VERBS.items()}
    planning.add_options(parsers["add"])
    planning.add_options(parsers["preview"])
    parsers["preview"].set_defaults(dry_run=True)
    parsers["list"].add_argument("words", nargs="*", metavar="WORD", help="words to find in ids, reasons and hosts")
    parsers["list"].add_argument(
        "--when",
        choices=("current", "active", "upcoming", "ended"),
        default="current",
        help="which windows to list (default: current, the active and upcoming ones)",
    )
    parsers["list"].add_argument("--limit", type=int, default=100, help="maximum number (default: %(default)s)")
    for name, number in (("show", 1), ("comment", 1), ("skip", 1), ("end", "+"), ("delete", "+")):
        parsers[name].add_argument("ids", nargs=number, metavar="ID")
    parsers["comment"].add_argument("message", nargs="+", metavar="TEXT")
    parsers["skip"].add_argument("start", metavar="TIME", help="when the period begins, such as sunday 22:00")
    parsers["skip"].add_argument("--and-later", action="store_true", help="also delete all later periods")
    parsers["export"].add_argument("id", nargs="?", metavar="ID", help="only this window")
    parsers["import"].add_argument("file", metavar="FILE", help="an iCalendar file, or - for standard input")
    add_encoding_option(parsers["import"])
    planning.add_coverage(parsers["import"])
    for name, verb in parsers.items():
        _add_common(name, verb)
    return parse.parse_args(argv)


def _add_common(name: str, verb: argparse.ArgumentParser) -> None:
    verb.set_defaults(run=_VERBS[name][0])
    if name in ("add", "import"):
        verb.add_argument("--dry-run", action="store_true", help="show what would happen, and save nothing")
    if name in ("add", "preview", "list", "show", "skip", "import"):
        verb.add_argument("--zone", help="the time zone, such as Europe/Paris (default: this machine's)")
    if name in ("add", "preview", "list", "show", "import"):
        verb.add_argument("--json", action="store_true", help="print JSON")


def _add(api: Api, args: argparse.Namespace) -> int:
    zone = zone_named(args.zone)
    window = planning.window_of(args, zone, time.time())
    preview = _one(_post(api, f"{_WINDOWS}/preview", window))
    for line in () if args.json else reports.preview(preview, zone):
        print_line(line)
    for line in reports.warnings(preview):
        print_progress(line)
    if not preview["periods"] and not args.dry_run:
        allowed = "an end in the future: this window is over already"
        advice = "Choose a time in the future"
        raise InputError("--until", window["stop"], allowed, problem="{value} is in the past", advice=advice)
    saved = None if args.dry_run else _one(_post(api, _WINDOWS, window))
    for warning in (saved or {}).get("warnings", ()):
        print_progress(f"warning: {warning}")
    if args.json:
        show_json({"window": saved or window, "preview": preview})
    else:
        print_line("nothing is saved" if saved is None else f"saved as {saved['id']}{', active now' * saved['active']}")
    return DONE


def _list(api: Api, args: argparse.Namespace) -> int:
    query = {"when": args.when, "limit": args.limit, "search": " ".join(args.words) or None}
    page = api.call("GET", _WINDOWS, query=query).require_success().json()
    if args.json:
        show_json(page["data"])
    elif not page["data"]:
        print_line(f"no {args.when} maintenance windows")
    else:
        print_line(reports.listing(page["data"], zone_named(args.zone)))
        if page["total"] > len(page["data"]):
            print_line(f"{len(page['data'])} of {format_total(page)} windows; use --limit or give words to find")
    return DONE


def _show(api: Api, args: argparse.Namespace) -> int:
    window = _one(api.call("GET", _path(args.ids[0])))
    written = {name: value for name, value in window.items() if name not in SERVER_FIELDS}
    preview = _one(_post(api, f"{_WINDOWS}/preview", written)) if window["next"] else None
    if args.json:
        show_json({"window": window, "preview": preview})
        return DONE
    zone = zone_named(args.zone)
    details = reports.details(DisplayNames(api).replace_ids(window), zone)
    print_line("\n".join([*details, *(reports.preview(preview, zone) if preview else ())]))
    return DONE


def _end(api: Api, args: argparse.Namespace) -> int:
    return _each(args.ids, "ended", lambda path: api.call("POST", f"{path}/end"))


def _skip(api: Api, args: argparse.Namespace) -> int:
    zone = zone_named(args.zone)
    start = start_of(args.start, "TIME", zone, time.time())
    body = {"start": (start if start.tzinfo else start.replace(tzinfo=zone)).isoformat(), "with_later": args.and_later}
    done = f"skips {start:%a %Y-%m-%d %H:%M}{' and all later periods' if args.and_later else ''}"
    return _each(args.ids, done, lambda path: _post(api, f"{path}/split", body))


def _delete(api: Api, args: argparse.Namespace) -> int:
    return _each(args.ids, "deleted", lambda path: api.call("DELETE", path))


def _comment(api: Api, args: argparse.Namespace) -> int:
    return _each(
        args.ids, "commented", lambda path: _post(api, f"{path}/comments", {"message": " ".join(args.message)})
    )


def _each(ids: Sequence[str], done: str, call: Callable[[str], ApiResponse]) -> int:
    code = DONE
    for name in ids:
        response = call(_path(name))
        if response.good:
            print_line(f"{name}: {done}")
        else:
            print_error(response.problem())
            code = NOT_DONE
    return code


def _import(api: Api, args: argparse.Namespace) -> int:
    body = {"content": read_text(args.file, args), "timezone": zone_named(args.zone).key, "dry_run": args.dry_run}
    results = _post(api, _CALENDAR, body | planning.coverage_of(args)).require_success().json()["data"]
    if args.json:
        show_json(results)
    else:
        rows = [
            [" ".join(window.get(name, "").split()) for name in ("id", "outcome", "summary", "reason")]
            for window in results
        ]
        print_line(table(("ID", "OUTCOME", "EVENT", "NOTE"), rows) + "\nnothing is saved" * args.dry_run)
    return NOT_DONE if any(window["outcome"] == "refused" for window in results) else DONE


def _export(api: Api, args: argparse.Namespace) -> int:
    write_export(api.call("GET", _CALENDAR, query={"id": args.id}).require_success().content)
    return DONE


def _path(name: str) -> str:
    return f"{_WINDOWS}/{quote(name, safe='')}"


def _post(api: Api, path: str, body: Mapping[str, Any]) -> ApiResponse:
    return api.call("POST", path, json.dumps(body).encode())


def _one(response: ApiResponse) -> dict[str, Any]:
    first: dict[str, Any] = response.require_success().json()["data"][0]
    return first


_VERBS: dict[str, tuple[Verb, str]] = {
    "add": (_add, "plan a window, and show what it covers"),
    "preview": (_add, "show what a window would cover, and when; nothing is saved"),
    "list": (_list, "list the windows that have not ended"),
    "show": (_show, "show a window, its comments and what it covers now"),
    "end": (_end, "end the running period now; later periods stay"),
    "skip": (_skip, "delete one period of a repeating window"),
    "delete": (_delete, "delete windows, with their past periods"),
    "comment": (_comment, "add a note to a window"),
    "import": (_import, "create or replace windows from an iCalendar file"),
    "export": (_export, "print the current windows as an iCalendar file"),
}
