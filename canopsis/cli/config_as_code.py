"""``canopsis config export``, ``plan``, ``apply`` and ``test``: manage rules, windows, roles and views as files."""

import argparse
import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from canopsis.cli import config_client
from canopsis.cli.arguments import count_argument
from canopsis.cli.common import (
    DONE,
    NOT_DONE,
    add_encoding_option,
    file_decoder,
    print_error,
    print_line,
    print_progress,
    show_json,
    write_export,
)
from canopsis.core.config_as_code.items import kind_names
from canopsis.errors import InputError, SiteError
from canopsis.formats.config_as_code import SUFFIXES, items_in, with_secrets
from canopsis.ops.prefix import Prefix
lazy from canopsis.cli import replay
lazy from canopsis.cli.config_tests import command as config_tests
lazy from canopsis.core.paging_effect.text import describe_effect

DRIFT = 3
"""The exit code of ``plan --exit-code`` when the live configuration differs from the files."""

_COMMENT_OR_REFERENCE = re.compile(r"(?:^|(?<= ))#(?: .*)?$|^#.*|\$(?:env|file)\b", re.MULTILINE)
_UNUSABLE_ITEMS = re.compile(r"^# Cannot be used: .*\n(?:#.*\n)*", re.MULTILINE)
"""The comments that an export writes itself."""


def add_verbs(add: Callable[..., argparse.ArgumentParser]) -> None:
    """Register the export, plan, apply and test subcommands. ``add`` is argparse's ``add_parser``."""
    export = add("export", help="write rules, windows, roles and shared views as YAML")
    export.add_argument(
        "to", nargs="?", default="-", metavar="FILE|FOLDER", help="where to write (default: standard output)"
    )
    export.add_argument("--secrets", action="store_true", help="include secrets (administrators only; audited)")
    export.add_argument("--ended", action="store_true", help="include the windows that have ended")
    export.add_argument(
        "--force", action="store_true", help="also replace files with comments or references to secrets"
    )
    plan = add("plan", help="show what applying files would change")
    plan.add_argument("--exit-code", action="store_true", help=f"exit with {DRIFT} if anything would change")
    apply = add("apply", help="make the site match files; one invalid item cancels all changes")
    apply.add_argument("--expect", default="", metavar="FINGERPRINT", help="apply only the plan with this fingerprint")
    apply.add_argument("--skip-rejected", action="store_true", help="name the invalid items, and apply the others")
    for verb in (plan, apply):
        verb.add_argument(
            "files",
            nargs="+",
            metavar="FILE",
            help="a YAML, JSON or CSV file, a folder of them, or - for standard input",
        )
        add_encoding_option(verb)
        verb.add_argument("--prune", action="store_true", help="delete the other items of the kinds in the files")
        verb.add_argument(
            "--prune-windows", action="store_true", help="with --prune: also delete windows that others created"
        )
        verb.add_argument("--ended", action="store_true", help="with --prune: also delete windows that have ended")
    for verb, run in ((export, _export), (plan, _plan_or_apply), (apply, _plan_or_apply)):
        verb.set_defaults(run=run)
        kind_help = f"only this kind; may be repeated. Kinds: {', '.join(kind_names())}"
        verb.add_argument("--kind", action="append", default=[], choices=kind_names(), metavar="KIND", help=kind_help)
        verb.add_argument("--json", action="store_true", help="print JSON")
    _add_test(add("test", help="check files and run their tests of who is paged, without a site"))
    _add_replay(add("replay", help="show who would have been paged in the last 30 days with these files"))


def _add_test(test: argparse.ArgumentParser) -> None:
    test.set_defaults(run=_test)
    test.add_argument("folder", metavar="FOLDER", help="the configuration, with tests in subfolders named tests")
    test.add_argument("--junit", metavar="FILE", help="also write the results as JUnit XML")
    test.add_argument("--allow-gaps", action="store_true", help="only warn of hours in which a rule reaches nobody")
    test.add_argument(
        "--gaps-from", default="now", metavar="TIME", help="look for such hours from this time on (default: now)"
    )
    test.add_argument("--verbose", action="store_true", help="show every timeline, with the text of its messages")
    add_encoding_option(test)
    test.add_argument("--json", action="store_true", help="print JSON")


def _test(args: argparse.Namespace) -> int:
    return config_tests.run(args)


def _add_replay(verb: argparse.ArgumentParser) -> None:
    verb.set_defaults(run=_replay)
    verb.add_argument("files", nargs="*", metavar="FILE", help="the draft; without one, only the site's configuration")
    verb.add_argument("--prune", action="store_true", help="delete the other items of the kinds in the files")
    verb.add_argument("--days", type=count_argument, default=30, help="days of history (default: %(default)s)")
    verb.add_argument("--person", metavar="NAME", help="list only the problems that differ for this person")
    verb.add_argument(
        "--problems", type=count_argument, default=10, metavar="N", help="problems to list (default: %(default)s)"
    )
    add_encoding_option(verb)
    verb.add_argument("--json", action="store_true", help="print JSON")


def _replay(args: argparse.Namespace) -> int:
    return replay.run(args)


def _export(args: argparse.Namespace) -> int:
    path = Path(args.to)
    is_folder = args.to != "-" and (path.is_dir() or args.to.endswith("/") or not (path.suffix or path.exists()))
    is_json = args.json or (not is_folder and path.suffix.lower() == ".json")
    if is_folder and is_json:
        allowed = "a file or the standard output; a folder gets YAML"
        problem = "a folder is always exported as YAML"
        raise InputError("--json", args.to, allowed, problem=problem, advice="Remove --json, or export to a file")
    query = {"kind": args.kind or None, "ended": str(args.ended).lower(), "format": "json" if is_json else "yaml"}
    exported = config_client.export(config_client.connect(Prefix.find()), query, secrets=args.secrets)
    for section in exported:
        if "left_out" in section:
            print_progress(f"{section['kind']} is left out: {section['left_out']}")
        for item in section.get("unusable", ()):
            print_progress(f"left out, because this release cannot use it: {item}")
    kinds = [section for section in exported if "left_out" not in section]
    if args.to == "-":
        # Write bytes: YAML must be UTF-8 regardless of the terminal's encoding.
        write_export(_join_exports(kinds, is_json).encode())
        return DONE
    files = _by_file(path, kinds) if is_folder else {path: _join_exports(kinds, is_json)}
    if not args.force and (edited := [str(file) for file, text in files.items() if _would_lose_edits(file, text)]):
        names = ", ".join(edited)
        raise SiteError(
            f"an export would delete the comments or references in {names}; choose another path, or add --force"
        )
    _save(files, private=args.secrets)
    print_line(f"{sum(kind['count'] for kind in kinds)} items written to {args.to}")
    return DONE


def _join_exports(kinds: Sequence[Mapping[str, Any]], is_json: bool) -> str:
    if is_json:
        return (
            msgspec.json.format(msgspec.json.encode([item for kind in kinds for item in kind["items"]])).decode() + "\n"
        )
    return "".join(kind["content"] for kind in kinds)


def _by_file(folder: Path, kinds: Sequence[Mapping[str, Any]]) -> dict[Path, str]:
    """Map each export file's path to its content. Empty exports are skipped, unless they replace an old file."""
    return {
        folder / kind["name"]: kind["content"] for kind in kinds if kind["content"] or (folder / kind["name"]).exists()
    }


def _would_lose_edits(path: Path, exported: str) -> bool:
    """Return whether a file has a comment or a reference to a secret that the export lacks."""
    if not path.is_file() or not os.access(path, os.R_OK):
        return False
    text = _UNUSABLE_ITEMS.sub("", path.read_text("utf-8", errors="replace"))
    return any(edit not in exported for edit in _COMMENT_OR_REFERENCE.findall(text))


def _save(files: Mapping[Path, str], *, private: bool) -> None:
    """Write the files, with mode 0600 if ``private`` is set. Raises SiteError."""
    for path, text in files.items():
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            with open(path, "wb", opener=lambda name, flags: os.open(name, flags, 0o600 if private else 0o666)) as file:
                if private and path.is_file():
                    path.chmod(0o600)
                file.write(text.encode())
        except OSError as error:
            raise SiteError(f"{path} cannot be written: {error.strerror or error}; choose another path") from None


def _plan_or_apply(args: argparse.Namespace) -> int:
    for flag, given in (("--prune-windows", args.prune_windows), ("--ended", args.ended)):
        if given and not args.prune:
            raise InputError(flag, given, "", f"{flag} needs --prune. Add --prune, or remove {flag}.")
    decoder = file_decoder(args)
    items = [loaded for loaded in items_in(args.files, decoder) if not args.kind or loaded.item.kind in args.kind]
    if not items and not (args.kind and args.prune):
        allowed = f"files with at least one item ({', '.join(SUFFIXES)})"
        raise InputError("FILE", " ".join(args.files), allowed, problem="no items were found in {value}")
    options = {name: getattr(args, name, "") for name in ("prune", "prune_windows", "ended", "expect", "skip_rejected")}
    plan = config_client.send(
        config_client.connect(Prefix.find()), args.verb, with_secrets(items, decoder), options | {"kinds": args.kind}
    )
    if args.json:
        show_json(msgspec.to_builtins(plan))
    elif plan.fingerprint:
        footer = [f"fingerprint: {plan.fingerprint}"] if plan.changes and not (plan.applied or plan.refused) else []
        effect = list(describe_effect(plan.effect)) if plan.effect else []
        print_line("\n".join([*plan.lines(), *(["", *effect, ""] if effect else []), plan.summary(), *footer]))
    for warning in plan.warnings:
        print_progress(f"warning: {warning}")
    for line in config_client.refusals(plan, items):
        print_error(line)
    if plan.refused:
        if not plan.applied:
            print_progress("to load only the valid items, use: canopsis config apply --skip-rejected")
            print_progress("nothing was written")
        return NOT_DONE
    return DRIFT if plan.changes and getattr(args, "exit_code", False) else DONE
