"""``canopsis backup``: back up the running site; verify, unpack or copy a backup."""

from __future__ import annotations

import argparse
import threading
import time
from collections.abc import Sequence
from contextlib import AbstractContextManager
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from canopsis.cli.common import DONE, command, own_prefix, parser, say, show_json, table
from canopsis.errors import CanopsisError, ConfigError, InputError
from canopsis.ops.backup import archive, broker, cipher, record, site_files, take
from canopsis.ops.backup.folder import Destination, Written
from canopsis.ops.backup.manifest import Manifest
from canopsis.ops.backup.record import Record
from canopsis.ops.configuration import files

EXAMPLES = """
canopsis backup                                  write an archive to the folder of etc/backup.conf (var/backups)
canopsis backup --to /mnt/nas --keep 14 --passphrase-file ~/backup.key
canopsis backup verify ARCHIVE                   check every hash, and show what it holds
canopsis backup unpack ARCHIVE --to DIR          unpack its configuration, secrets and packages
canopsis backup copy ARCHIVE --to DIR --keep 30  write a checked copy to another folder
canopsis backup schedule                         back up as often as etc/backup.conf says (supervisord does this)
"""

_LOOK_SECONDS = 60.0


@command
def main(argv: Sequence[str] | None = None) -> int:
    """Run ``canopsis backup``; return its exit code."""
    args = _parse(argv)
    {None: _take, "verify": _verify, "unpack": _unpack, "copy": _copy, "schedule": _schedule}[args.verb](args)
    return DONE


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis backup", "Back up the running site, or work with a backup.", EXAMPLES)
    parse.add_argument("verb", nargs="?", choices=("verify", "unpack", "copy", "schedule"), help="default: back up")
    parse.add_argument("archive", nargs="?", type=Path, metavar="ARCHIVE", help="for verify, unpack and copy")
    parse.add_argument("--to", type=Path, metavar="DIR", help="the folder to write to; created if missing")
    parse.add_argument("--keep", type=int, metavar="N", help="keep only the site's N newest archives there; 0: all")
    add_passphrase(parse)
    parse.add_argument("--plain", action="store_true", help="do not encrypt the new archive")
    parse.add_argument("--controller", type=Path, metavar="DIR", help="copy: add the site's folder on the controller")
    parse.add_argument("--json", action="store_true", help="print JSON")
    args = parse.parse_intermixed_args(argv)
    if (args.archive is None) == (args.verb in ("verify", "unpack", "copy")):
        parse.error("verify, unpack and copy take one ARCHIVE")
    if args.to is None and (args.verb in ("unpack", "copy") or args.plain):
        parse.error("unpack, copy and --plain need --to DIR")
    if args.controller and args.verb != "copy":
        parse.error("only copy takes --controller")
    if (args.keep or 0) < 0:
        raise InputError("--keep", args.keep, "a number of archives, or 0 for all")
    return args


def add_passphrase(parse: argparse.ArgumentParser) -> None:
    """Add the option that ``passphrase`` reads."""
    parse.add_argument("--passphrase-file", type=Path, metavar="FILE", help="its first line is the passphrase")


def passphrase(args: argparse.Namespace) -> bytes:
    """Return the passphrase that was given, empty without one. Raises InputError."""
    return cipher.read_passphrase(args.passphrase_file) if args.passphrase_file else b""


def _opened(args: argparse.Namespace) -> AbstractContextManager[archive.Archive]:
    return archive.opened(args.archive, passphrase(args))


def _take(args: argparse.Namespace) -> None:
    given = passphrase(args)  # while root can still read it
    prefix = own_prefix()
    if args.to is None:
        written = take.take_as_configured(prefix, args.keep, given)
    else:
        secret = b"" if args.plain else given or take.own_passphrase(prefix)
        written = take.take(prefix, Destination(args.to.absolute(), args.keep or 0, secret))
    _show(written, as_json=args.json)


def _verify(args: argparse.Namespace) -> None:
    with _opened(args) as found:
        manifest = found.manifest
    if args.json:
        show_json(_facts(args.archive, manifest))
    else:
        say(table(("COLLECTION", "DOCUMENTS"), sorted(manifest.documents().items())))
        say(f"\n{args.archive} is whole\n{described(manifest)}")


def _unpack(args: argparse.Namespace) -> None:
    with _opened(args) as found:
        unpacked = found.files()
    site_files.unpack(unpacked, args.to)
    if args.json:
        show_json({"folder": str(args.to), "files": list(unpacked)})
    else:
        say(f"unpacked {len(unpacked)} files into {args.to}")


def _copy(args: argparse.Namespace) -> None:
    given = passphrase(args)
    to = Destination(args.to.absolute(), args.keep or 0, b"" if args.plain else given)
    with archive.opened(args.archive, given) as found:
        _show(take.copy(found, to, args.controller), as_json=args.json)


def _schedule(_args: argparse.Namespace) -> None:
    """Back up whenever it is due, until a signal ends the process."""
    prefix, pause = own_prefix(), threading.Event()
    every = files.backup(prefix).every
    if not every:
        raise ConfigError("etc/backup.conf [backup] every: not set; set engines_backup_every and deploy")
    tried = Record()  # the file may be on the disk that is full
    while True:
        if left := max(last.due_in(every, time.time()) for last in (record.read(prefix), tried)):
            pause.wait(min(left, _LOOK_SECONDS))
            continue
        say(f"{datetime.now(UTC):%FT%TZ} backing up")
        began = time.time()
        try:
            _show(take.take_as_configured(prefix), as_json=False)
            tried = Record(at=began)
        except CanopsisError as error:
            say(f"failed: {error}")
            tried = Record(failure=str(error), failed_at=time.time())


def _show(written: Written, *, as_json: bool) -> None:
    if as_json:
        show_json(_facts(written.path, written.manifest) | {"deleted": [str(path) for path in written.deleted]})
        return
    say(f"wrote and verified {written.path} ({written.path.stat().st_size / 1e6:.1f} MB)")
    say(described(written.manifest))
    for path in written.deleted:
        say(f"deleted {path}")


def _facts(path: Path, manifest: Manifest) -> dict[str, object]:
    return {"archive": str(path), **msgspec.to_builtins(manifest.origin), "documents": manifest.documents()}


def described(manifest: Manifest) -> str:
    """Return what a backup holds and what it lacks."""
    origin = manifest.origin
    lines = [
        f"site {origin.site[:8]} at {origin.moment:%F %T} UTC, taken on {origin.host} by Canopsis {origin.release} "
        f"(database version {origin.schema})",
        f"WARNING: it may lack events that were confirmed before it began: {origin.doubt}"
        if origin.doubt
        else f"it has every event that was confirmed before {origin.began:%F %T} UTC",
    ]
    if not any(member.name == broker.FILE for member in manifest.members):
        lines.append("it lacks the broker's definitions: no broker answered on that host")
    return "\n".join(lines)
