"""``canopsis restore``: replace the site's data with a backup."""

import argparse
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from http import HTTPStatus

import msgspec

from canopsis.cli.audit_trail import entry, operator
from canopsis.cli.backup import add_secret_options, describe_backup, passphrase
from canopsis.cli.common import DONE, own_prefix, parser, print_line, resumable_command
from canopsis.cli.migrate import migrate
from canopsis.core.schedules.dates import parse_date
from canopsis.errors import InputError
from canopsis.ops.backup import archive, restore, site_files, storage, take
from canopsis.ops.backup.manifest import Origin
from canopsis.ops.config_files import settings
from canopsis.ops.watchdog.files import paused
from canopsis.store import expiry
from canopsis.store.access import audit
from canopsis.store.mongo.client import Store

EXAMPLES = """
canopsis restore ARCHIVE --replace                 take this site back to the time of the backup
canopsis restore ARCHIVE --replace --other-site    put the backup on a newly built site
canopsis restore ARCHIVE --replace --check         only check that the backup can be restored
canopsis restore ARCHIVE --replace --until 2027-01-04T09:30:00Z    restore to a time after the backup
"""

_DEPLOY_AGAIN = """Next, apply the restored variables, packages and secrets with the command that built this site:
  ./build-install.sh       in a checkout
  canopsis-deploy local    if you installed with pip"""


@resumable_command
def main(argv: Sequence[str] | None = None) -> int:
    args = _parse(argv)
    author, given, until = operator(), passphrase(args), _parse_until(args.until)
    prefix = own_prefix()
    access = take.configured_access(prefix, given, args.credentials_file)
    with ExitStack() as stack:
        opened = stack.enter_context(storage.opened(args.archive, access))
        db, origin, changes = stack.enter_context(take.database(prefix)), opened.manifest.origin, None
        print_line(describe_backup(opened.manifest))
        restore.check(db, opened.manifest, args.consent)
        if until:
            saved = restore.save_changes(prefix, db, origin, until, access.passphrase)
            changes = stack.enter_context(archive.opened(saved, access.passphrase))
            print_line(f"the changes up to {until.isoformat()} are in {saved}; delete it after the restore")
        restore.check_can_finish(db, opened)
        if args.check:
            print_line("it can be restored; nothing was changed")
            return DONE
        stack.enter_context(paused(prefix, author=author, reason="restore"))
        result = restore.restore(prefix, db, opened, changes=changes, revive_access=args.revive_access, say=print_line)
        migrated = migrate(db, prefix, author, is_restored=True)
        print_line(f"database restored; {len(migrated)} changes bring it to this release")
        _audit(db, author, (changes or opened).manifest.origin)
        restore.start(prefix, print_line)
        for cut in expiry.pending_cuts(db, settings.retention(prefix)):
            print_line(_describe_kept_retention(cut))
    print_line("\n".join([*(f"put back: {name}" for name in result.changed_files), *result.access_notes, "restored"]))
    if site_files.is_local(prefix) and (result.changed_files or restore.OTHER_SITE in args.consent):
        print_line(_DEPLOY_AGAIN)
    return DONE


def _parse(argv: Sequence[str] | None) -> argparse.Namespace:
    about = "Replace the site's data with a backup. The engines and the web server stop meanwhile."
    parse = parser("canopsis restore", about, EXAMPLES)
    parse.add_argument("archive", metavar="ARCHIVE", help="a file, or its sftp:// or s3:// address")
    for option, meaning in (
        (restore.REPLACE, "delete the site's current data"),
        (restore.OTHER_SITE, "accept a backup of another site"),
    ):
        parse.add_argument(option, dest="consent", action="append_const", const=option, default=[], help=meaning)
    about = "also take logins, roles, keys and subscribers back to the backup, including those revoked since"
    parse.add_argument(restore.REVIVE_ACCESS, action="store_true", help=about)
    add_secret_options(parse)
    parse.add_argument("--until", metavar="TIME", help="also replay the changes up to this time, from the oplog")
    parse.add_argument("--check", action="store_true", help="only check the archive and the site")
    return parse.parse_args(argv)


def _parse_until(text: str | None) -> datetime | None:
    """Parse ``--until``. Relative times are rejected, so that repeating the command gives the same result."""
    if text is None:
        return None
    with suppress(ValueError, OverflowError):
        if (moment := parse_date(text)).tzinfo:
            return moment.astimezone(UTC)
    raise InputError("--until", text, "a time with its zone, such as 2027-01-04T09:30:00Z or 2027-01-04T10:30+01:00")


def _describe_kept_retention(cut: expiry.RetentionCut) -> str:
    kept = expiry.format_seconds(cut.current_seconds)
    return (
        f"kept the backup's retention of {cut.setting} ({kept}), which is longer than in etc/storage.conf: {cut}.\n"
        "  To keep it, deploy with that value in environment_retention. "
        "To shorten it, run: canopsis migrate --shorten-retention"
    )


def _audit(db: Store, author: str, origin: Origin) -> None:
    audit_entry = entry(author, "database:restore")
    audit_entry.status, audit_entry.after = int(HTTPStatus.OK), msgspec.to_builtins(origin)
    audit.add(db, audit_entry)
