"""``canopsis entities``: show, edit, import and export the inventory of hosts and services."""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any, BinaryIO
from urllib.parse import quote

from canopsis.cli.arguments import count_argument
from canopsis.cli.common import (
    DONE,
    NOT_DONE,
    add_encoding_option,
    command,
    parser,
    print_line,
    print_progress,
    show_json,
    table,
    write_export,
)
from canopsis.cli.display_names import DisplayNames
from canopsis.client import entity_imports
from canopsis.client.apiclient import PREFIX, Api
from canopsis.core.entities.edits import EDITABLE_FIELDS, INFO, KINDS
from canopsis.core.entities.entity import id_of
from canopsis.core.facts import INFOS, parent_host_names
from canopsis.core.matching import search
from canopsis.core.subject import entity_label, names_in
from canopsis.errors import InputError, SiteError
from canopsis.formats.entities import cells, sheets
from canopsis.ops.config_files import files
from canopsis.ops.prefix import Prefix

EXAMPLES = """
canopsis entities list team:network infos.site:paris
canopsis entities show web1                    a host; web1/disk is its service disk
canopsis entities set web1 team=web site=paris tags=prod,linux parents=switch1
canopsis entities set web1 site=               remove a value, so that events may set it again
canopsis entities disable web1 web2/disk
canopsis entities comment web1 "moves to Lyon in May"
canopsis entities import hosts.csv --dry-run
canopsis entities import cmdb.csv --origin cmdb --whole
canopsis entities import assets.csv --host-column "DNS name" --skip-bad-rows
canopsis entities import /var/lib/nagios4/objects.cache --origin nagios --whole
canopsis entities export --output hosts.csv type:component
"""

HEADER = ("ENTITY", "TYPE", "STATUS", "TEAM", "OWNER", "PARENTS", "TAGS", "INFOS")

_PATH = f"{PREFIX}/entities"
_ENTITY = "HOST, HOST/SERVICE, or an entity id"
_SIGNS = {"made": "+", "changed": "~", "deleted": "-", "refused": "!"}
_TRANSFER_TIMEOUT = 300.0
"""The timeout in seconds for imports and exports, where the API reads all the data before it responds."""

Found = Mapping[str, Any]


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    run: Callable[[Api, argparse.Namespace], int] = args.run
    settings = files.client(Prefix.find())
    if args.verb in ("import", "export"):
        settings = replace(settings, timeout=max(settings.timeout, _TRANSFER_TIMEOUT))
    return run(Api(settings), args)


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis entities", "Show, change, import or export the inventory of hosts and services.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="VERB")

    def verb(name: str, run: object, about: str, entities: str | int = 0) -> argparse.ArgumentParser:
        subparser = verbs.add_parser(name, help=about, description=about)
        subparser.set_defaults(run=run)
        if entities:
            subparser.add_argument("entities", nargs=entities, type=_entity_id, metavar="ENTITY", help=_ENTITY)
        return subparser

    listing = verb("list", _list, "list entities")
    listing.add_argument("--limit", type=count_argument, default=50, help="maximum number (default: %(default)s)")
    show = verb("show", _show, "show an entity with its facts and comments", 1)
    change = verb("set", _set, "change facts of an entity; an unknown entity is created", 1)
    change.add_argument(
        "facts", nargs="+", metavar="NAME=VALUE", help="a fact to set: team, owner, tags, parents, or any info"
    )
    verb("enable", _switch, "enable entities", "+")
    verb("disable", _switch, "disable entities: resolve their alarms and drop their events", "+")
    verb("delete", _delete, "delete entities; a host with its services", "+")
    verb("comment", _comment, "comment on an entity", 1).add_argument("message", metavar="MESSAGE")
    importing = _with_import_options(verb("import", _import, "import CSV or JSON, or parents from Nagios or Icinga"))
    export = _with_export_options(verb("export", _export, "write a file that import reads"))
    for subparser in (listing, export):
        subparser.add_argument("words", nargs="*", metavar="WORD", help="words to search for, or NAME:VALUE")
    for subparser in (listing, show, importing):
        subparser.add_argument("--json", action="store_true", help="print JSON")
    return parse.parse_args(argv)


def _with_import_options(verb: argparse.ArgumentParser) -> argparse.ArgumentParser:
    verb.add_argument("file", metavar="FILE", help="a file, or - for standard input")
    add_encoding_option(verb)
    verb.add_argument("--dry-run", action="store_true", help="only show what would change")
    verb.add_argument("--origin", metavar="NAME", help="a name for the source of the file, such as cmdb")
    verb.add_argument("--whole", action="store_true", help="also delete this origin's entities that the file omits")
    verb.add_argument("--host-column", metavar="NAME", help="the CSV column that names the hosts")
    verb.add_argument("--skip-bad-rows", action="store_true", help="leave out invalid and repeated rows")
    return verb


def _with_export_options(verb: argparse.ArgumentParser) -> argparse.ArgumentParser:
    verb.add_argument("--output", "-o", type=Path, metavar="FILE", help="the file to write (default: standard output)")
    verb.add_argument(
        "--format", choices=("csv", "json"), help="the format (default: json for a FILE that ends in .json, else csv)"
    )
    verb.add_argument("--semicolons", action="store_true", help="separate cells as French or German Excel expects")
    return verb


def _entity_id(text: str) -> str:
    if text.startswith(KINDS):
        return text
    host, slash, service = text.partition("/")
    return id_of(host, service if slash else None)


def _path(entity_id: str) -> str:
    return f"{_PATH}/{quote(entity_id, safe='')}"


def _list(api: Api, args: argparse.Namespace) -> int:
    page = (
        api.call("GET", _PATH, query={"q": search.write(args.words) or None, "limit": args.limit})
        .require_success()
        .json()
    )
    if args.json:
        show_json(page["data"])
        return DONE
    named = map(DisplayNames(api).replace_ids, page["data"])
    print_line(table(HEADER, map(_row, named)) if page["data"] else "no entities")
    if "next" in page:
        print_progress(
            f"{len(page['data'])} of {page['total']}{'' if page.get('exact', True) else '+'}; raise --limit for more"
        )
    return DONE


def _row(entity: Found) -> tuple[str, ...]:
    facts = _facts(entity["_id"], entity.get("inherited", {}))
    for name, value in _facts(entity["_id"], entity).items():
        facts[name] = value + facts.get(name, []) if name in ("tags", "parents") else value
    infos = " ".join(
        f"{name.removeprefix(INFO)}={_text(value)}" for name, value in facts.items() if name.startswith(INFO)
    )
    status = "disabled" if "enabled" in facts else "silent" if entity.get("silent_since") else ""
    named = (_text(facts.get(name, "")) for name in ("team", "owner", "parents", "tags"))
    return entity_label(entity["_id"]), entity["type"], status, *named, infos


def _facts(entity_id: str, shown: Found) -> dict[str, Any]:
    """Return an entity's non-empty fields as a flat dict, with each custom attribute as ``infos.NAME``."""
    named = {name: shown.get(name) for name in ("team", "owner", "tags")}
    named["parents"] = list(parent_host_names(entity_id, shown.get("parents", ())))
    facts = ({} if shown.get("enabled", True) else {"enabled": False}) | {name: v for name, v in named.items() if v}
    return facts | {INFO + name: value for name, value in sorted(shown.get(INFOS, {}).items())}


def _text(value: object) -> str:
    if isinstance(value, list):
        return ",".join(value)
    return value if isinstance(value, str) and value.isprintable() else json.dumps(value, ensure_ascii=False)


def _show(api: Api, args: argparse.Namespace) -> int:
    [entity_id] = args.entities
    [entity] = api.call("GET", _path(entity_id)).require_success().json()["data"]
    comments = api.data("GET", f"{_path(entity_id)}/comments")
    if args.json:
        show_json(entity | {"comments": comments})
        return DONE
    pinned = entity.get("pinned", ())
    rows = [(name, _text(value), "pinned" * (name in pinned)) for name, value in _facts(entity_id, entity).items()]
    rows += [(name, _text(value), "from its host") for name, value in _facts("", entity.get("inherited", {})).items()]
    rows += [(name, _text(entity[name]), "") for name in ("connectors", "origins") if entity.get(name)]
    rows += [(name, _time(entity[name]), "") for name in ("created", "heard", "silent_since") if entity.get(name)]
    print_line(table((entity_id, "", ""), rows))
    for comment in map(DisplayNames(api).replace_ids, comments):
        print_line(f"\n{_time(comment['t'])} {comment['author']}: {_text(comment['message'])}")
    return DONE


def _time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds).astimezone().strftime("%Y-%m-%d %H:%M:%S")


def _set(api: Api, args: argparse.Namespace) -> int:
    [entity_id] = args.entities
    facts = _parse_assignments(args.facts)
    response = api.call("PATCH", _path(entity_id), json.dumps(facts).encode())
    kind, host, service = names_in(entity_id)
    is_new = response.status == HTTPStatus.NOT_FOUND and kind != "connector"
    if is_new:
        response = api.call("POST", _PATH, json.dumps({"component": host, "resource": service} | facts).encode())
    response.require_success()
    print_line(f"{entity_id}: {'created' if is_new else 'saved'}")
    return DONE


def _parse_assignments(pairs: Sequence[str]) -> dict[str, object]:
    """Parse ``NAME=VALUE`` arguments into entity fields. Values use the same syntax as CSV cells in an import."""
    infos: dict[str, object] = {}
    assignments: dict[str, object] = {INFOS: infos}
    for pair in pairs:
        name, sign, value = pair.partition("=")
        if not sign or name == INFOS:
            raise InputError("NAME=VALUE", pair, "a name and a value such as site=paris; site= removes the value")
        if name in EDITABLE_FIELDS:
            assignments[name] = sheets.decode_field(name, value)
        else:
            infos[name.removeprefix(INFO)] = cells.decode_value(value) if value else None
    return assignments


def _switch(api: Api, args: argparse.Namespace) -> int:
    for entity_id in args.entities:
        api.call("PATCH", _path(entity_id), json.dumps({"enabled": args.verb == "enable"}).encode()).require_success()
        print_line(f"{entity_id}: {args.verb}d")
    return DONE


def _delete(api: Api, args: argparse.Namespace) -> int:
    for entity_id in args.entities:
        api.call("DELETE", _path(entity_id)).require_success()
        print_line(f"{entity_id}: deleted")
    return DONE


def _comment(api: Api, args: argparse.Namespace) -> int:
    [entity_id] = args.entities
    api.call("POST", f"{_path(entity_id)}/comments", json.dumps({"message": args.message}).encode()).require_success()
    print_line(f"{entity_id}: comment added")
    return DONE


def _open_file(name: str) -> BinaryIO:
    try:
        return sys.stdin.buffer if name == "-" else Path(name).open("rb")
    except OSError as error:
        raise InputError.unreadable("FILE", name, "a readable file", error) from error


def _import(api: Api, args: argparse.Namespace) -> int:
    flags = {name: "true" for name in ("whole", "dry_run", "skip_bad_rows") if getattr(args, name)}
    terms = {"origin": args.origin, "host_column": args.host_column, "encoding": args.encoding or None} | flags
    skipped_count = 0
    counts: Counter[str] = Counter()
    outcomes: list[Found] = []
    with _open_file(args.file) as file:
        for report in entity_imports.reports(api, file, terms):
            counts.update(report["counts"])
            for warning in report["warnings"]:
                print_progress(f"warning: {warning}")
            skipped_count += report["skipped_count"]
            for error in report["skipped"]:
                print_progress(f"skipped: {error}")
            if args.json:
                outcomes += report["entities"]
            elif lines := [_outcome(entity) for entity in report["entities"] if args.dry_run or entity.get("reason")]:
                print_line("\n".join(lines))
    if args.json:
        show_json({"dry_run": args.dry_run, "counts": counts, "entities": outcomes, "skipped_count": skipped_count})
    else:
        counts["skipped"] = skipped_count
        summary = ", ".join(f"{count} {name.replace('made', 'new')}" for name, count in counts.items() if count)
        print_line(f"{'dry run, nothing is written: ' if args.dry_run else ''}{summary or 'no entities'}")
    return NOT_DONE if counts["refused"] else DONE


def _outcome(result: Found) -> str:
    lines = [f"{_SIGNS[result['outcome']]} {result['id']} {result.get('reason', '')}".rstrip()]
    for change in result.get("changes", ()):
        before, after = (_quote(change[side]) for side in ("before", "after"))
        lines.append(f"    {change['fact']}: {before} -> {after}")
    return "\n".join(lines)


def _quote(value: object) -> str:
    return "(none)" if value is None else json.dumps(value, ensure_ascii=False)


def _export(api: Api, args: argparse.Namespace) -> int:
    form = args.format or ("json" if args.output and args.output.suffix.lower() == ".json" else "csv")
    query = {"q": search.write(args.words) or None, "separator": "semicolon" if args.semicolons else None}
    content = api.call("GET", f"{PREFIX}/entity-exports/{form}", query=query).require_success().content
    if args.output is None:
        write_export(content)
        return DONE
    try:
        args.output.write_bytes(content)
    except OSError as error:
        raise SiteError(f"cannot write {args.output}: {error.strerror}; choose another path") from error
    return DONE
