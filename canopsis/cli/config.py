"""``canopsis config``: show, check and explain the configuration files; export, test, plan and apply the rules."""

import argparse
from collections.abc import Callable, Sequence
from dataclasses import asdict

from canopsis.cli.common import DONE, USAGE, command, own_prefix, parser, print_error, print_line, show_json, table
from canopsis.cli.config_as_code import add_verbs
from canopsis.errors import SiteError
from canopsis.ops.config_files import check, explain, files, reference
from canopsis.ops.config_files.model import FILES
from canopsis.ops.prefix import Prefix

EXAMPLES = """
canopsis config check                     check all files and custom packages; exit code 2 on any problem
canopsis config show                      effective values and their origin: file or default
canopsis config show storage.conf --json
canopsis config explain resolve_delay     also: SECTION.KEY, a section, a file
canopsis config sample amqp2engines.conf  a sample file with every key
canopsis config export site/              rules, windows, roles and shared views as YAML, a file for each kind
canopsis config test site/                check the files and run their tests; needs no site
canopsis config plan site/ --exit-code    what would change; exit code 3 if anything would
canopsis config replay site/              who would have been paged in the last 30 days
canopsis config apply site/ --prune       make the site match the files, and delete items that are not in them
"""


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    run: Callable[[argparse.Namespace], int] = args.run
    return run(args)


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis config", "Show, check, export or apply the configuration of the site.", EXAMPLES)
    verbs = parse.add_subparsers(dest="verb", required=True, metavar="VERB")
    show = verbs.add_parser("show", help="show effective values, with secrets masked")
    show.add_argument("file", nargs="?", help="one file (default: all)")
    checking = verbs.add_parser("check", help="look for problems")
    explaining = verbs.add_parser("explain", help="explain a key")
    explaining.add_argument("key", nargs="?", help="KEY, SECTION.KEY, a section or a file (default: all)")
    explaining.add_argument("--markdown", action="store_true", help="print the manual's page Configuration")
    sample = verbs.add_parser("sample", help="print a file with every key at its default")
    sample.add_argument("file", choices=tuple(FILES), metavar="FILE", help=f"one of {', '.join(FILES)}")
    for verb, run in ((show, _show), (checking, _check), (explaining, _explain), (sample, _sample)):
        verb.set_defaults(run=run)
        verb.add_argument("--json", action="store_true", help="print JSON")
    add_verbs(verbs.add_parser)
    return parse.parse_args(argv)


def _show(args: argparse.Namespace) -> int:
    prefix = own_prefix()
    wanted = [files.file_named(args.file)] if args.file else [f for f in FILES.values() if prefix.etc(f.name).exists()]
    shown = {file.name: explain.effective_values(files.load(prefix, file)) for file in wanted}
    if args.json:
        show_json(shown)
        return DONE
    rows = (
        (f"{file} [{section}] {key}", setting["value"], setting["from"])
        for file, sections in shown.items()
        for section, keys in sections.items()
        for key, setting in keys.items()
    )
    print_line(table(("KEY", "VALUE", "FROM"), rows))
    return DONE


def _check(args: argparse.Namespace) -> int:
    problems = check.problems(own_prefix())
    if args.json:
        show_json({"good": not problems, "problems": [asdict(problem) for problem in problems]})
    elif problems:
        print_error("\n".join(map(str, problems)))
    else:
        print_line("the configuration is valid")
    return USAGE if problems else DONE


def _explain(args: argparse.Namespace) -> int:
    if args.markdown:
        print_line(reference.render_page().rstrip())
        return DONE
    entries = explain.find(args.key) if args.key else list(explain.entries())
    if args.json:
        show_json([entry.facts() for entry in entries])
        return DONE
    print_line("\n\n".join(explain.explain(entry) + _current_value_line(entry) for entry in entries))
    return DONE


def _current_value_line(entry: explain.DocumentedKey) -> str:
    """Return a line with the setting's current value on this host, or an empty string if it has none."""
    try:
        prefix = Prefix.find()
    except SiteError:
        return ""
    values = files.load_unchecked(prefix, entry.file)
    setting = explain.effective_values(values).get(entry.section, {}).get(entry.key.name)
    return f"\n  here:    {setting['value']} (from the {setting['from']})" if setting else ""


def _sample(args: argparse.Namespace) -> int:
    text = explain.sample(files.file_named(args.file))
    if args.json:
        show_json({"file": args.file, "content": text})
    else:
        print_line(text.rstrip())
    return DONE
