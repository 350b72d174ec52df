"""``canopsis status-pages``: manage status pages and their links, and publish incident updates."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from datetime import datetime
from typing import get_args
from urllib.parse import quote

import msgspec

from canopsis.cli import rules
from canopsis.cli.common import DONE, command, parser, print_line, show_json, table
from canopsis.cli.maintenance import times
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.status_pages.status_page import KIND, Phase

EXAMPLES = """
canopsis status-pages apply page.yml
canopsis status-pages link public --renew           make a new secret link; the old one stops working
canopsis status-pages publish public --title 'Checkout fails' 'We are looking into it.'
canopsis status-pages publish public --incident ID --phase resolved 'Checkout works again.'
canopsis status-pages updates public
"""


@command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis status-pages", "Manage status pages, and publish incident updates.", EXAMPLES)
    add = rules.add_verbs(parse, KIND.name).add_parser
    link = add("link", help="print the path of the secret link, and create one if there is none")
    publish = add("publish", help="publish an incident update")
    updates = add("updates", help="list the incident updates")
    withdraw = add("withdraw", help="delete an incident update")
    for verb, run in ((link, _link), (publish, _publish), (updates, _updates), (withdraw, _withdraw)):
        verb.set_defaults(run=run)
        verb.add_argument("id", metavar="PAGE")
    link.add_argument("--renew", action="store_true", help="replace the link with a new one")
    publish.add_argument("message", metavar="MESSAGE")
    publish.add_argument("--title", default="", help="start a new incident with this title")
    publish.add_argument("--incident", default="", metavar="ID", help="add the update to this incident")
    publish.add_argument(
        "--phase",
        choices=get_args(Phase),
        default="investigating",
        help="the phase of the incident (default: %(default)s)",
    )
    updates.add_argument("--json", action="store_true", help="print JSON")
    withdraw.add_argument("update", metavar="UPDATE", help="the id of an update")
    return rules.run_verb(parse.parse_args(argv))


def _path(args: argparse.Namespace) -> str:
    return f"{PREFIX}/{KIND.path}/{quote(args.id, safe='')}"


def _link(api: Api, args: argparse.Namespace) -> int:
    path = f"{_path(args)}/link"
    existing = [] if args.renew else api.data("GET", path)
    print_line((existing or api.data("POST", path))[0]["path"])
    return DONE


def _publish(api: Api, args: argparse.Namespace) -> int:
    body = {name: getattr(args, name) for name in ("incident", "title", "phase", "message")}
    [found] = api.data("POST", f"{_path(args)}/updates", msgspec.json.encode(body))
    print_line(f"published; to continue it, use --incident {found['incident']}")
    return DONE


def _updates(api: Api, args: argparse.Namespace) -> int:
    found, zone = api.data("GET", f"{_path(args)}/updates"), times.zone_named(None)
    if args.json:
        show_json(found)
        return DONE
    rows = [
        (
            f"{datetime.fromtimestamp(each['created'], zone):%Y-%m-%d %H:%M}",
            *(" ".join(each[name].split()) for name in ("_id", "incident", "phase", "title", "message")),
        )
        for each in found
    ]
    print_line(table(("TIME", "UPDATE", "INCIDENT", "PHASE", "TITLE", "MESSAGE"), rows))
    return DONE


def _withdraw(api: Api, args: argparse.Namespace) -> int:
    api.data("DELETE", f"{_path(args)}/updates/{quote(args.update, safe='')}")
    print_line(f"withdrew {args.update}")
    return DONE
