"""``canopsis backup``: back up the running site; list, verify, unpack or copy backups."""

import argparse
import os
import threading
import time
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from canopsis.base.clock_steps import watch_clock_steps
from canopsis.cli.common import DONE, command, own_prefix, parser, print_line, show_json, table
from canopsis.errors import CanopsisError, ConfigError, InputError
from canopsis.ops.backup import broker, cipher, schedule, site_files, site_passphrase, storage, take
from canopsis.ops.backup.folder import WrittenArchive
from canopsis.ops.backup.manifest import Manifest
from canopsis.ops.backup.record import BackupRecord
from canopsis.ops.backup.remote.address import is_remote
from canopsis.ops.backup.storage import ArchiveAccess
from canopsis.ops.config_files import files
from canopsis.ops.prefix import Prefix

EXAMPLES = """
canopsis backup                                  write an encrypted archive to var/backups, or as etc/backup.conf says
canopsis backup --to /mnt/nas --keep 14
canopsis backup --to s3://bucket/canopsis --credentials-file ~/s3.conf
canopsis backup list sftp://me@nas/backups       list the archives there; by default those of this host
canopsis backup verify ARCHIVE                   check every hash, and show what it holds
canopsis backup unpack ARCHIVE --to DIR          unpack its configuration, secrets and packages
canopsis backup copy ARCHIVE --to DIR --keep 30  write a checked copy to another folder
canopsis backup schedule                         back up as often as etc/backup.conf says (supervisord does this)
"""

_POLL_SECONDS = 60.0
_VERBS_WITH_ARCHIVE = ("verify", "unpack", "copy")


@command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    verbs = {"list": _list, "verify": _verify, "unpack": _unpack, "copy": _copy, "schedule": _schedule}
    verbs.get(args.verb, _take)(args)
    return DONE


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    parse = parser("canopsis backup", "Back up the running site, or work with a backup.", EXAMPLES)
    parse.add_argument(
        "verb",
        nargs="?",
        choices=("list", *_VERBS_WITH_ARCHIVE, "schedule"),
        help="what to do (default: create a backup)",
    )
    parse.add_argument("archive", nargs="?", metavar="ARCHIVE", help="a file or URL; for list, a folder or URL")
    parse.add_argument(
        "--to", metavar="DIR", help="the destination: a folder, sftp://USER@HOST/FOLDER or s3://BUCKET/PREFIX"
    )
    parse.add_argument("--keep", type=int, metavar="N", help="keep only the site's N newest archives there; 0: all")
    add_secret_options(parse)
    parse.add_argument("--plain", action="store_true", help="do not encrypt the new archive")
    parse.add_argument("--controller", type=Path, metavar="DIR", help="with copy: also pack the inventory folder DIR")
    parse.add_argument("--json", action="store_true", help="print JSON")
    args = parse.parse_intermixed_args(argv)
    has_archive, needs_archive = args.archive is not None, args.verb in _VERBS_WITH_ARCHIVE
    if args.verb != "list" and has_archive != needs_archive:
        parse.error("verify, unpack and copy take one ARCHIVE")
    if not args.to and (args.verb in ("unpack", "copy") or args.plain):
        parse.error("unpack, copy and --plain need --to DIR")
    if args.verb == "unpack" and is_remote(args.to):
        parse.error("unpack writes to a folder of this host")
    if args.controller and args.verb != "copy":
        parse.error("only copy takes --controller")
    if (args.keep or 0) < 0:
        raise InputError("--keep", args.keep, "a number of archives, or 0 for all")
    return args


def add_secret_options(parse: argparse.ArgumentParser) -> None:
    about = "a file whose first line is the passphrase (default: etc/backup.key); of several, the first encrypts"
    parse.add_argument("--passphrase-file", type=Path, action="append", default=[], metavar="FILE", help=about)
    parse.add_argument(
        "--credentials-file", type=Path, metavar="FILE", help="a file with the credentials for sftp:// and s3://"
    )


def passphrase(args: argparse.Namespace) -> bytes | None:
    """Read the passphrase from ``--passphrase-file``, or return None without that option. Raises InputError."""
    return b"\n".join(map(cipher.read_passphrase, args.passphrase_file)) or None


def _access_from_options(args: argparse.Namespace) -> ArchiveAccess:
    """Build the archive credentials from the command line, so that no installation is needed.

    Temporary files default to /var/tmp, because /tmp is often small or in memory.
    """
    spool = Path(os.environ.get("TMPDIR") or "/var/tmp")  # noqa: S108
    return ArchiveAccess(passphrase(args) or _passphrase_of_this_host(), args.credentials_file, spool)


def _passphrase_of_this_host() -> bytes:
    """Return empty bytes if this machine has no site, or if the user may not read its passphrase."""
    try:
        return site_passphrase.read(Prefix.find())
    except CanopsisError, OSError:
        return b""


def _take(args: argparse.Namespace) -> None:
    given = passphrase(args)  # Read it before own_prefix() drops root privileges.
    prefix = own_prefix()
    if args.to:
        access = take.configured_access(prefix, b"" if args.plain else given, args.credentials_file)
        written = take.take(prefix, args.to, args.keep or 0, access)
    else:
        written = take.take_as_configured(prefix, args.keep, given, args.credentials_file)
    _show(written, as_json=args.json)


def _list(args: argparse.Namespace) -> None:
    if args.archive:
        archives = storage.list_archives(args.archive, _access_from_options(args))
    else:
        prefix = own_prefix()
        archives = storage.list_archives(
            take.configured_address(prefix), take.configured_access(prefix, b"", args.credentials_file)
        )
    if args.json:
        show_json(archives)
    else:
        print_line("\n".join(archives) or "no archive")


def _verify(args: argparse.Namespace) -> None:
    with storage.opened(args.archive, _access_from_options(args)) as opened:
        manifest = opened.manifest
    if args.json:
        show_json(_as_dict(args.archive, manifest))
    else:
        print_line(table(("COLLECTION", "DOCUMENTS"), sorted(manifest.documents().items())))
        print_line(f"\n{args.archive} is whole\n{describe_backup(manifest)}")


def _unpack(args: argparse.Namespace) -> None:
    with storage.opened(args.archive, _access_from_options(args)) as opened:
        unpacked = opened.files()
    site_files.unpack(unpacked, Path(args.to))
    if args.json:
        show_json({"folder": args.to, "files": list(unpacked)})
    else:
        print_line(f"unpacked {len(unpacked)} files into {args.to}")


def _copy(args: argparse.Namespace) -> None:
    given = _access_from_options(args)
    with storage.opened(args.archive, given) as opened:
        access = replace(given, passphrase=b"") if args.plain else given
        _show(take.copy(opened, args.to, args.keep or 0, access, args.controller), as_json=args.json)


def _schedule(_args: argparse.Namespace) -> None:
    """Take backups at the configured interval until a signal ends the process."""
    prefix, pause = own_prefix(), threading.Event()
    every = files.backup(prefix).every
    if not every:
        raise ConfigError("etc/backup.conf [backup] every: not set; set engines_backup_every and deploy")
    watch_clock_steps()
    last_attempt = BackupRecord()  # Also kept in memory, because a full disk prevents saving it.
    while True:
        if left := max(schedule.due_in(prefix, every, time.time()), last_attempt.due_in(every, time.time())):
            pause.wait(min(left, _POLL_SECONDS))
            continue
        schedule.await_engines(prefix)
        print_line(f"{datetime.now(UTC):%FT%TZ} backing up")
        began = time.time()
        try:
            _show(take.take_as_configured(prefix, safeguards=schedule.safeguards(prefix)), as_json=False)
            last_attempt = BackupRecord(at=began)
        except CanopsisError as error:
            print_line(f"failed: {error}")
            last_attempt = BackupRecord(failure=str(error), failed_at=time.time())


def _show(written: WrittenArchive, *, as_json: bool) -> None:
    if as_json:
        show_json(_as_dict(written.address, written.manifest) | {"deleted": written.deleted})
        return
    print_line(f"wrote and verified {written.address} ({written.size / 1e6:.1f} MB)")
    print_line(describe_backup(written.manifest))
    for address in written.deleted:
        print_line(f"deleted {address}")


def _as_dict(address: str, manifest: Manifest) -> dict[str, object]:
    return {"archive": address, **msgspec.to_builtins(manifest.origin), "documents": manifest.documents()}


def describe_backup(manifest: Manifest) -> str:
    """Return a summary of a backup for the terminal: its origin, and any data that may be missing."""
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
