"""Checks that a backup can be restored, and restores it. Every step is safe to repeat."""

from __future__ import annotations

import json
import socket
from collections.abc import Collection, Mapping
from contextlib import suppress
from datetime import datetime
from itertools import chain
from pathlib import Path

import msgspec

from canopsis.errors import InputError, SiteError
from canopsis.ops import rabbitmqctl
from canopsis.ops.backup import broker, folder, site_files
from canopsis.ops.backup.archive import Archive, Writer, opened
from canopsis.ops.backup.folder import Destination
from canopsis.ops.backup.manifest import Manifest, Origin
from canopsis.ops.config_files import settings
from canopsis.ops.host import programs, services
from canopsis.ops.host.daemon import ProgressCallback
from canopsis.ops.prefix import Prefix
from canopsis.store import schema
from canopsis.store.backup import load, oplog
from canopsis.store.coordination import leases
from canopsis.store.mongo.client import Store

REPLACE = "--replace"
OTHER_SITE = "--other-site"

_WRITERS = (programs.ENGINES, "webserver")


def check(db: Store, manifest: Manifest, consent: Collection[str]) -> None:
    """Raise SiteError unless the backup may replace the database.

    ``consent`` holds the command-line flags by which the user agreed to delete data or to use another site's backup.
    """
    origin = manifest.origin
    if not any(member.kind == "shape" for member in manifest.members):
        raise SiteError("this file holds only the changes after a backup: restore that backup, with --until")
    if origin.schema > schema.VERSION:
        raise SiteError(
            f"the backup is from Canopsis {origin.release} with database version {origin.schema}, and this release "
            f"knows {schema.VERSION}: install that release or a newer one first"
        )
    target = load.inspect_target(db)
    if target.restoring == origin.id or not target.has_data:
        return
    needed = {REPLACE: "this site has data, which the restore deletes"}
    if target.site != origin.site:
        needed[OTHER_SITE] = f"the backup is from another site ({origin.site[:8]}, taken on {origin.host})"
    if lacking := [option for option in needed if option not in consent]:
        why = ", and ".join(needed[option] for option in lacking)
        raise SiteError(f"{why}. Nothing was changed; to go on, add {' '.join(lacking)}")


def check_can_finish(db: Store, archive: Archive) -> None:
    """Raise SiteError if the database could not complete the restore. Deletes nothing."""
    load.rehearse(db)
    # The archive is compressed and has no indexes, so its size is a lower bound.
    available = load.available_bytes(db)
    if available is not None and available < archive.size:
        raise SiteError(
            f"the backup needs at least {archive.size / 1e6:.0f} MB, and MongoDB's disk has room for "
            f"{available / 1e6:.0f} MB. Nothing was deleted; free or add space, then run the restore again"
        )


def save_changes(prefix: Prefix, db: Store, origin: Origin, until: datetime, passphrase: bytes) -> Path:
    """Save MongoDB's oplog entries from the backup's time up to ``until`` to a file, and return its path.

    Call this before restoring, because the restore's writes push old entries out of the oplog. A repeated restore
    reuses the file. Raises CanopsisError.
    """
    if until < origin.moment:
        allowed = f"a time after this backup, {origin.moment.isoformat()}; or use an older backup"
        raise InputError("--until", until.isoformat(), allowed)
    # Keep the files of other times: after a restore, they may be the only copy of those changes.
    to = Destination(prefix.path / "var" / "backups" / "changes", keep=0, passphrase=passphrase)
    later = msgspec.structs.replace(origin, moment=until)
    if (saved := to.folder / folder.archive_name(later, passphrase)).exists():
        with suppress(SiteError), opened(saved, passphrase) as archive:
            if archive.manifest.origin == later:
                return saved

    def fill(writer: Writer) -> Origin:
        oplog.read(db, origin.position, until, writer.add_part)
        return later

    return Path(folder.write(to, fill).address)


def restore(prefix: Prefix, db: Store, archive: Archive, changes: Archive | None, say: ProgressCallback) -> list[str]:
    """Stop the engines and the web server, and restore the backup. Return the changed configuration files' names.

    ``changes`` holds later database writes to replay on top of the backup. Raises CanopsisError.
    """
    _require_no_remote_engines(db)
    files, origin, retention = archive.files(), archive.manifest.origin, settings.retention(prefix)
    # Restore the broker first: if that fails, the site is still running and its data is intact.
    say(_restore_broker(prefix, files))
    for service in reversed(_writers(prefix)):
        for outcome in services.stop(prefix, service, say):
            say(outcome.text)
    say("restoring the database")
    load.load(db, origin.id, chain(archive.parts(), changes.parts() if changes else ()), retention)
    return site_files.restore_files(prefix, files, prefix.path / "var" / "backups" / f"replaced-by-{origin.id}")


def start(prefix: Prefix, say: ProgressCallback) -> None:
    """Start the engines and the web server after a restore. Raises SiteError."""
    for service in _writers(prefix):
        for outcome in services.start(prefix, service, say):
            say(outcome.text)


def _writers(prefix: Prefix) -> list[str]:
    return [service for service in _WRITERS if service in services.service_names(prefix)]


def _require_no_remote_engines(db: Store) -> None:
    hosts = {str(instance["host"]) for instance in leases.instances(db, leases.ALIVE_SECONDS)} - {socket.gethostname()}
    if hosts:
        raise SiteError(f"engines run on {', '.join(sorted(hosts))}: stop them and the web servers there first")


def _restore_broker(prefix: Prefix, files: Mapping[str, bytes]) -> str:
    if broker.FILE not in files:
        return "broker: left as it is, the backup has no definitions"
    if not rabbitmqctl.is_installed(prefix):
        return "broker: left as it is, this host has none"
    return f"broker: {broker.import_missing(prefix, json.loads(files[broker.FILE]))} definitions added"
