"""``canopsis reports``: show or export the report of a period, and manage the schedules that mail it."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path
from typing import get_args
from urllib.parse import quote

import msgspec

from canopsis.base.translations import translate
from canopsis.cli import rules
from canopsis.cli.common import DONE, command, parser, print_line, show_json, table
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.reports.report import PeriodReport, Workload
from canopsis.core.reports.report_schedule import KIND, Format
from canopsis.core.reports.report_texts import ENGLISH
from canopsis.core.reports.subjects import KINDS
from canopsis.core.reports.tables import document_of
from canopsis.core.schedules.periods import PERIODS
from canopsis.core.text import LANGUAGES
from canopsis.errors import InputError, SiteError

EXAMPLES = """
canopsis reports show                                    last week
canopsis reports show --period 2026-06 --team network --people
canopsis reports export june.pdf --period 2026-06        or june.csv, june.json
canopsis reports send monday                             have a schedule mail its report now
"""

_PATH = f"{PREFIX}/report"


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis reports", "Show or export the report of a period, or mail it.", EXAMPLES)
    add = parse.add_subparsers(dest="verb", required=True, metavar="VERB").add_parser
    show = add("show", help="show a report, compared with the previous period")
    show.add_argument("--json", action="store_true", help="print JSON")
    export = add("export", help="save a report as PDF, CSV or JSON")
    export.add_argument("file", metavar="FILE", type=Path, help="the file to write; its extension selects the format")
    send = add("send", help="mail the latest report of a schedule now")
    send.add_argument("id", metavar="SCHEDULE")
    for verb in (show, export):
        verb.add_argument("--period", help=f"{PERIODS}; default: last week")
        subject = verb.add_mutually_exclusive_group()
        for kind in KINDS:
            subject.add_argument(
                f"--{kind.replace('_', '-')}", metavar="NAME", help=f"only the alarms of this {kind.replace('_', ' ')}"
            )
        verb.add_argument("--people", action="store_true", help="add each person's pages and hours on call")
        verb.add_argument("--language", choices=LANGUAGES, default="en", help="the language (default: %(default)s)")
    for verb, run in ((show, _show), (export, _export), (send, _send)):
        verb.set_defaults(run=run)
    return rules.run_verb(parse.parse_args(argv))


def _query(args: argparse.Namespace) -> dict[str, object]:
    return {name: getattr(args, name) for name in ("period", *KINDS)}


def _show(api: Api, args: argparse.Namespace) -> int:
    [report] = api.data("GET", _PATH, query=_query(args))
    people = api.data("GET", f"{_PATH}/people", query=_query(args)) if args.people else []
    if args.json:
        show_json(report | ({"people": people} if args.people else {}))
        return DONE
    document = document_of(
        msgspec.convert(report, PeriodReport),
        msgspec.convert(people, list[Workload]),
        translate(ENGLISH, args.language),
    )
    sections = [
        f"{report_table.title}\n{table(report_table.header, report_table.rows)}" for report_table in document.tables
    ]
    print_line("\n\n".join([document.summary(), *sections, document.words["definitions"]]))
    return DONE


def _export(api: Api, args: argparse.Namespace) -> int:
    kind = args.file.suffix.lower().removeprefix(".")
    if kind not in get_args(Format):
        raise InputError("FILE", str(args.file), "a name that ends with .pdf, .csv or .json")
    query = _query(args) | {"format": kind, "language": args.language, "people": "true" if args.people else None}
    response = api.call("GET", f"{_PATH}/export", query=query)
    response.require_success()
    try:
        args.file.write_bytes(response.content)
    except OSError as error:
        raise SiteError(f"cannot write {args.file}: {error.strerror}; choose another path") from None
    print_line(f"saved {args.file}")
    return DONE


def _send(api: Api, args: argparse.Namespace) -> int:
    api.data("POST", f"{PREFIX}/{KIND.path}/{quote(args.id, safe='')}/send")
    print_line("requested; the mail will be listed under Sent notifications")
    return DONE
