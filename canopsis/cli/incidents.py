"""``canopsis incidents``: declare, run and review major incidents."""

import argparse
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, get_args
from urllib.parse import quote

import msgspec

from canopsis.cli.common import DONE, command, parser, print_line, show_json, table, write_export
from canopsis.cli.maintenance import times
from canopsis.cli.site_api import site_api
from canopsis.cli.status_pages import add_service_option
from canopsis.cli.why.command import ALARM, alarm_named
from canopsis.client.apiclient import PREFIX, Api
from canopsis.client.pagination import pages
from canopsis.core.incidents.incident import IncidentRole
from canopsis.core.status_pages.status_page import Phase
from canopsis.core.text import LANGUAGES
from canopsis.errors import SiteError

EXAMPLES = """
canopsis incidents declare sw-par-01                          from the newest alarm of a host
canopsis incidents role open communicator rota:support        "open" names the only open incident
canopsis incidents note open 'The spare switch is on its way'
canopsis incidents publish open customers --title 'Checkout fails' --service shop=outage 'We are on it.'
canopsis incidents resolve open
canopsis incidents review last > review.md                    "last" names the newest incident
"""

_INCIDENTS = f"{PREFIX}/incidents"

Verb = Callable[[Api, argparse.Namespace], None]


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _build_parser().parse_args(argv)
    args.run(site_api(), args)
    return DONE


def _build_parser() -> argparse.ArgumentParser:
    parse = parser("canopsis incidents", "Declare, run and review major incidents.", EXAMPLES)
    verbs = parse.add_subparsers(required=True, metavar="VERB")

    def add_verb(name: str, run: Verb, summary: str, *, takes_id: bool = True) -> argparse.ArgumentParser:
        verb = verbs.add_parser(name, help=summary)
        verb.set_defaults(run=run)
        if takes_id:
            verb.add_argument("incident", metavar="INCIDENT", help="its id, open (the only open one) or last")
        return verb

    listing = add_verb("list", _list, "list the open major incidents", takes_id=False)
    listing.add_argument("--all", action="store_true", help="also list the resolved ones")
    declare = add_verb("declare", _declare, "declare a major incident, and become its lead", takes_id=False)
    declare.add_argument("alarms", nargs="*", metavar="ALARM", help=ALARM)
    show = add_verb("show", _show, "show a major incident and its timeline")
    for verb in (listing, declare, show):
        verb.add_argument("--json", action="store_true", help="print JSON")

    edit = add_verb("edit", _edit, "change or reopen a major incident")
    edit.add_argument("--phase", choices=get_args(Phase), help="its phase")
    edit.add_argument("--began", metavar="TIME", help="when it began, such as 2026-02-28T12:00:00Z")
    for verb in (declare, edit):
        verb.add_argument("--title", help="its title, which is never published")
        verb.add_argument("--severity", type=int, metavar="N", help="1 (the worst), 2 or 3")
        verb.add_argument(
            "--business-service",
            dest="business_services",
            action="append",
            metavar="ID",
            help="an affected business service; repeat for more",
        )

    add_verb("add-alarm", _add_alarm, "add an alarm with its group").add_argument("alarm", metavar="ALARM", help=ALARM)
    add_verb("remove-alarm", _remove_alarm, "remove an alarm").add_argument("alarm", metavar="ALARM", help=ALARM)
    add_verb("note", _note, "add a private note").add_argument("message", metavar="TEXT")
    role = add_verb("role", _role, "give somebody a role, and page them")
    role.add_argument("role", choices=get_args(IncidentRole), metavar="ROLE", help="lead or communicator")
    role.add_argument("to", nargs="?", metavar="TO", help="contact:ID, rota:ID or team:ID (default: you)")

    publish = add_verb("publish", _publish, "publish an update on a status page")
    publish.add_argument("page", metavar="PAGE")
    publish.add_argument("message", metavar="MESSAGE")
    publish.add_argument("--title", help="the public title; required in the first update")
    publish.add_argument("--phase", choices=get_args(Phase), help="also move the incident to this phase")
    add_service_option(publish)

    resolve = add_verb("resolve", _resolve, "resolve a major incident, also on its status pages")
    resolve.add_argument("--public-message", metavar="TEXT", help="the last update on those pages")
    review = add_verb("review", _review, "write the review as Markdown")
    review.add_argument("--zone", help="the time zone, such as Europe/Paris (default: this machine's)")
    review.add_argument("--language", choices=LANGUAGES, default="en", help="the language (default: %(default)s)")
    add_verb("delete", _delete, "delete a major incident and its timeline")
    return parse


def _find_path(api: Api, name: str) -> str:
    if name not in ("open", "last"):
        return f"{_INCIDENTS}/{quote(name, safe='')}"
    incidents = api.data("GET", _INCIDENTS, query={"open": "true", "limit": 2} if name == "open" else {"limit": 1})
    if len(incidents) != 1:
        problem = "several major incidents are open" if incidents else f"there is no {name} major incident"
        raise SiteError(f"{problem}; give an id from canopsis incidents list --all")
    return f"{_INCIDENTS}/{incidents[0]['_id']}"


def _encode_options(args: argparse.Namespace, *names: str, **fields: object) -> bytes:
    given = {name: value for name in names if (value := getattr(args, name)) is not None}
    return msgspec.json.encode(given | fields)


def _format_time(moment: float) -> str:
    return f"{datetime.fromtimestamp(moment, times.zone_named(None)):%Y-%m-%d %H:%M}"


def _print_incidents(incidents: Sequence[Mapping[str, Any]]) -> None:
    columns = ("severity", "phase", "lead", "communicator", "title")
    rows = [
        (incident["_id"], _format_time(incident["began"]), *(incident[name] for name in columns))
        for incident in incidents
    ]
    print_line(table(("ID", "BEGAN", *map(str.upper, columns)), rows))
    for incident in incidents:
        _warn_about_pages(incident)


def _list(api: Api, args: argparse.Namespace) -> None:
    incidents = list(pages(api, _INCIDENTS, {} if args.all else {"open": "true"}, 1000))
    if args.json:
        show_json(incidents)
    else:
        _print_incidents(incidents)


def _declare(api: Api, args: argparse.Namespace) -> None:
    alarm_ids = [alarm_named(api, alarm) for alarm in args.alarms]
    body = _encode_options(args, "title", "severity", "business_services", alarms=alarm_ids)
    [incident] = api.data("POST", _INCIDENTS, body)
    if args.json:
        show_json(incident)
    else:
        _print_incidents([incident])


def _show(api: Api, args: argparse.Namespace) -> None:
    path = _find_path(api, args.incident)
    [incident], timeline = api.data("GET", path), api.data("GET", f"{path}/timeline")
    if args.json:
        show_json(incident | {"timeline": timeline})
        return
    _print_incidents([incident])
    rows = [
        (_format_time(entry["t"]), entry["label"], entry["who"], " ".join(entry["text"].split())) for entry in timeline
    ]
    print_line("")
    print_line(table(("TIME", "WHAT", "WHO", "DETAILS"), rows))


def _edit(api: Api, args: argparse.Namespace) -> None:
    body = _encode_options(args, "title", "severity", "phase", "began", "business_services")
    _print_incidents(api.data("PATCH", _find_path(api, args.incident), body))


def _add_alarm(api: Api, args: argparse.Namespace) -> None:
    body = msgspec.json.encode({"alarms": [alarm_named(api, args.alarm)]})
    api.data("POST", f"{_find_path(api, args.incident)}/alarms", body)
    print_line(f"Added {args.alarm}.")


def _remove_alarm(api: Api, args: argparse.Namespace) -> None:
    api.data("DELETE", f"{_find_path(api, args.incident)}/alarms/{alarm_named(api, args.alarm)}")
    print_line(f"Removed {args.alarm}.")


def _note(api: Api, args: argparse.Namespace) -> None:
    api.data("POST", f"{_find_path(api, args.incident)}/notes", _encode_options(args, "message"))
    print_line("Added the note.")


def _role(api: Api, args: argparse.Namespace) -> None:
    [assigned] = api.data("POST", f"{_find_path(api, args.incident)}/roles", _encode_options(args, "role", "to"))
    print_line(f"{assigned['name']} is now the {args.role}{', and is being paged' if assigned['page'] else ''}.")


def _publish(api: Api, args: argparse.Namespace) -> None:
    body = _encode_options(args, "page", "title", "phase", "message", "services", keep_other_services=True)
    [update] = api.data("POST", f"{_find_path(api, args.incident)}/updates", body)
    print_line(f"Published on {args.page}: {update['title']} ({update['phase']}).")


def _resolve(api: Api, args: argparse.Namespace) -> None:
    body = _encode_options(args, "public_message", phase="resolved")
    [incident] = api.data("PATCH", _find_path(api, args.incident), body)
    print_line(f"Resolved: {incident['title']}.")
    _warn_about_pages(incident)


def _warn_about_pages(incident: Mapping[str, Any]) -> None:
    for page in incident.get("ongoing_on", ()):
        print_line(f"Warning: the status page {page} still shows this incident as ongoing.")
        print_line(f"To resolve it on the status page too: canopsis incidents publish {incident['_id']} {page} MESSAGE")
    for page in incident.get("resolved_on", ()):
        print_line(f"Warning: the status page {page} shows this incident as resolved.")


def _review(api: Api, args: argparse.Namespace) -> None:
    query = {"timezone": times.zone_named(args.zone).key, "language": args.language}
    [review] = api.data("GET", f"{_find_path(api, args.incident)}/review", query=query)
    write_export(review["markdown"].encode())


def _delete(api: Api, args: argparse.Namespace) -> None:
    api.data("DELETE", _find_path(api, args.incident))
    print_line("Deleted the major incident.")
