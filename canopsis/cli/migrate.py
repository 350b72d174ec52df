"""``canopsis migrate``: update the database for this release."""

from __future__ import annotations

import logging
import signal
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from http import HTTPStatus

from canopsis.cli.audit_trail import entry, operator
from canopsis.cli.common import DONE, own_prefix, parser, print_line, resumable_command, show_json
from canopsis.errors import StoreError
from canopsis.ops.config_files import settings
from canopsis.ops.prefix import Prefix
from canopsis.store import expiry, migrations
from canopsis.store.access import audit
from canopsis.store.coordination import leases
from canopsis.store.mongo import client

EXAMPLES = """
canopsis migrate           update collections, indexes, retention and documents; a second run changes nothing
canopsis migrate --json    {"changed": false, "version": 1, "changes": [], "older_engines": [], "retention_cuts": []}
canopsis migrate --shorten-retention    also apply a retention that is shorter than the database's; this deletes data
"""

_LOG = logging.getLogger(__name__)
_RETRY_SECONDS = 2.0
_HOW_TO_ACCEPT = "to accept that, run: canopsis migrate --shorten-retention"


@resumable_command
def main(argv: Sequence[str] | None = None) -> int:
    parse = parser("canopsis migrate", "Update the database for this release.", EXAMPLES)
    parse.add_argument("--json", action="store_true", help="print JSON")
    parse.add_argument("--shorten-retention", action="store_true", help="delete what a shorter retention excludes")
    args = parse.parse_args(argv)
    author = operator()
    prefix = own_prefix()
    with client.opened(settings.storage(prefix, "engines")) as db:
        cuts = expiry.pending_cuts(db, settings.retention(prefix))
        if not args.json:
            for cut in cuts:
                print_line(str(cut) if args.shorten_retention else f"not applied: {cut}; {_HOW_TO_ACCEPT}")
        changes = migrate(db, prefix, author, shorten_retention=args.shorten_retention)
        older = leases.hosts_before(db, migrations.VERSION, leases.ALIVE_SECONDS)
    if args.json:
        show_json(
            {
                "changed": bool(changes),
                "version": migrations.VERSION,
                "changes": changes,
                "older_engines": older,
                "retention_cuts": [
                    {**asdict(cut), "applied": args.shorten_retention, "text": str(cut)} for cut in cuts
                ],
            }
        )
    else:
        print_line("\n".join([*changes, "changed"]) if changes else f"unchanged (version {migrations.VERSION})")
        if older:
            print_line(
                f"engines of an earlier release run on {', '.join(older)}: stop them all before you start new ones"
            )
    return DONE


def migrate(db: client.Store, prefix: Prefix, author: str, *, shorten_retention: bool = False) -> list[str]:
    """Migrate the database, record that in the audit trail, and return the list of changes."""
    changes = migrations.ensure(db, settings.retention(prefix), shorten_retention=shorten_retention)
    if changes:
        audit_entry = entry(author, "database:update")
        audit_entry.status, audit_entry.after = int(HTTPStatus.OK), changes
        audit.add(db, audit_entry)
    return changes


@contextmanager
def background_migration(prefix: Prefix) -> Iterator[None]:
    """Migrate an outdated database in a background thread, as soon as the database is reachable.

    An upgrade can be interrupted after installing the new code but before migrating. The engines would then wait
    forever.
    """
    stop = threading.Event()
    # The thread inherits this signal mask, so SIGTERM goes to the engines, which then finish their batch.
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGTERM, signal.SIGINT))
    threading.Thread(target=_migrate_when_reachable, args=(prefix, stop), name="migration", daemon=True).start()
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    try:
        yield
    finally:
        stop.set()


def _migrate_when_reachable(prefix: Prefix, stop: threading.Event) -> None:
    while not stop.wait(_RETRY_SECONDS):
        is_outdated = False
        try:
            with client.opened(settings.storage(prefix, "engines")) as db:
                if is_outdated := 0 < migrations.version(db) < migrations.VERSION:
                    migrate(db, prefix, operator())
                    for cut in expiry.pending_cuts(db, settings.retention(prefix)):
                        _LOG.warning("not applied: %s; %s", cut, _HOW_TO_ACCEPT)
        except StoreError as error:
            # The engines already log an unreachable database.
            if is_outdated:
                _LOG.warning("the migration failed, retrying: %s", error)
        else:
            return
