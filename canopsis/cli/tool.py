"""``canopsis tool``: list, create, change and delete tool accounts."""

import argparse
import re
import time
from collections.abc import Iterator, Sequence

from canopsis.api.auth.providers.authkey import new_key
from canopsis.api.http.body import WORD, WORDS
from canopsis.cli.accounts import Accounts, report_change, run_account_command
from canopsis.cli.common import command, parser, print_line, print_progress, show_json, table
from canopsis.cli.key import format_time
from canopsis.core.role import SEND_ONLY
from canopsis.core.subject import entity_label
from canopsis.errors import InputError
from canopsis.store.access import source_owners, tools, users
from canopsis.store.access.tools import ToolQuery
from canopsis.store.access.users import DEFAULT_KEY_NAME, TOOL, User
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import MAX_LIMIT, Paging

EXAMPLES = """
canopsis tool add am1                  create an account that can only send, and print its key once
canopsis tool list
canopsis tool sources am2 --add alertmanager/prod    let it share that source with another tool
canopsis tool narrow am1               take away every right but sending
canopsis tool narrow --all             narrow all accounts that an upgrade made from Set-up's keys
canopsis tool delete am1
canopsis key make am1 --name 2         give a tool a second key
"""

_HEADER = ("TOOL", "ROLES", "SOURCES", "LAST USED", "NOTE")


@command
def main(argv: Sequence[str] | None = None) -> int:
    return run_account_command(_parse(argv))


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis tool", "List or change the accounts of monitoring tools.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="list|add|sources|narrow|delete")
    listing = verbs.add_parser("list", help="list tool accounts")
    add = verbs.add_parser("add", help="create a tool account and print its key")
    add.add_argument("--role", dest="roles", action="append", help=f"a role; may be repeated (default: {SEND_ONLY})")
    add.add_argument("--state-scale", metavar="SCALE", help="meaning of states 0 to 3 in events sent with this key")
    sources = verbs.add_parser("sources", help="show or change the sources of a tool")
    for option, meaning in (("--add", "give it a source"), ("--remove", "take a source from it")):
        sources.add_argument(option, metavar="KIND/NAME", action="append", default=[], help=meaning)
    narrow = verbs.add_parser("narrow", help="let a tool only send")
    chosen = narrow.add_mutually_exclusive_group(required=True)
    chosen.add_argument("name", nargs="?", metavar="NAME", help="name of the tool")
    chosen.add_argument("--all", action="store_true", help="all tools that are listed for narrowing")
    delete = verbs.add_parser("delete", help="delete a tool account and revoke its keys")
    for verb in (add, sources, delete):
        verb.add_argument("name", metavar="NAME", help="name of the tool")
    for verb, run in ((listing, _list), (add, _add), (sources, _change_sources), (narrow, _narrow), (delete, _delete)):
        verb.set_defaults(run=run)
        verb.add_argument("--json", action="store_true", help="print JSON")
    return parse.parse_args(argv)


def _read_tools(site: Accounts) -> Iterator[Document]:
    start: int | str | None = 0
    while isinstance(start, int):
        page = tools.listing(site.db, ToolQuery(paging=Paging(start, MAX_LIMIT)))
        yield from page.data
        start = page.next


def _list(site: Accounts, args: argparse.Namespace) -> None:
    listed = [tool | {"last_used": format_time(tool["last_used"])} for tool in _read_tools(site)]
    if args.json:
        show_json(listed)
        return
    print_line(table(_HEADER, map(_row, listed)) if listed else "no tools; add one: canopsis tool add NAME")
    if any(tool["needs_narrowing"] for tool in listed):
        print_progress("warning: some tools can do more than send. To narrow them, run: canopsis tool narrow --all")


def _row(tool: Document) -> tuple[str, ...]:
    notes = [] if tool["enabled"] else ["disabled"]
    if tool["sends_only"] and tool["roles"] != [SEND_ONLY]:
        notes.append("narrowed")
    if tool["needs_narrowing"]:
        notes.append(f"has the rights of a key of {tool['moved_from']}")
    return tool["id"], ", ".join(tool["roles"]), ", ".join(tool["sources"]), tool["last_used"] or "", "; ".join(notes)


def _add(site: Accounts, args: argparse.Namespace) -> None:
    if not re.fullmatch(WORD, args.name):
        raise InputError("NAME", args.name, WORDS)
    roles = site.resolve_roles(args.roles or [SEND_ONLY])
    key, secret = new_key(DEFAULT_KEY_NAME, None, None, time.time(), args.state_scale)

    def create(old: User | None) -> User:
        if old is not None:
            advice = f"Choose another name, or replace its key: canopsis key make {old.name}"
            raise InputError("NAME", old.name, "an unused name", problem="{value} already exists", advice=advice)
        return User(name=args.name, roles=roles, authkeys=[key], source=TOOL)

    site.change(args.name, create)
    if args.json:
        show_json({"tool": args.name, "roles": roles, "authkey": secret})
    else:
        print_line(secret)


def _change_sources(site: Accounts, args: argparse.Namespace) -> None:
    name = _require_tool(site, args.name)
    before = set(source_owners.find_sources(site.db, [name])[name])
    added, removed = tools.parse_sources(args.add, "--add"), tools.parse_sources(args.remove, "--remove")
    for label, source_id in zip(args.remove, removed, strict=True):
        if source_id not in before:
            raise InputError.not_found("--remove", label, f"a source that canopsis tool sources {name} shows")
    after = before.union(added).difference(removed)
    if after != before:
        site.assign_sources(name, after)
    labels = sorted(map(entity_label, after))
    if args.json:
        show_json({"tool": name, "sources": labels})
    else:
        print_line("\n".join(labels) or f"{name} has no sources yet")


def _narrow(site: Accounts, args: argparse.Namespace) -> None:
    if args.all:
        names = [tool["id"] for tool in _read_tools(site) if tool["needs_narrowing"]]
    else:
        names = [_require_tool(site, args.name)]
    narrowed = [name for name in names if site.change(name, lambda tool: tool and tools.narrow(tool))]
    if args.json:
        show_json({"narrowed": narrowed})
    else:
        print_line("\n".join(f"{name}: can now only send" for name in narrowed) or "nothing to narrow")


def _delete(site: Accounts, args: argparse.Namespace) -> None:
    name = _require_tool(site, args.name)
    report_change(args, name, changed=site.change(name, lambda _tool: None))


def _require_tool(site: Accounts, name: str) -> str:
    """Return the name if a tool has it. Raises InputError otherwise, also for a person."""
    user = users.get(site.db, name)
    if user is None or not user.is_tool:
        raise InputError.not_found("NAME", name, "a tool that canopsis tool list shows")
    return name
