"""Checks that a backup can be restored, and restores it. Every step is safe to repeat."""

import json
import socket
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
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
from canopsis.store.backup import access, load, oplog
from canopsis.store.backup.access import AccessReport, KeptAccess
from canopsis.store.coordination import leases
from canopsis.store.mongo.client import Store

REPLACE = "--replace"
OTHER_SITE = "--other-site"
REVIVE_ACCESS = "--revive-access"

_WRITERS = (programs.ENGINES, "webserver")


@dataclass(frozen=True, slots=True)
class RestoreResult:
    """What a restore has done besides replacing the data.

    Attributes:
        changed_files: The names of the configuration files that it changed.
        access_notes: Lines that tell the operator what became of logins, keys and subscribers.
    """

    changed_files: list[str]
    access_notes: list[str]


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


def restore(
    prefix: Prefix, db: Store, archive: Archive, *, changes: Archive | None, revive_access: bool, say: ProgressCallback
) -> RestoreResult:
    """Stop the engines and the web server, and restore the backup. Raises CanopsisError.

    ``changes`` holds later database writes to replay on top of the backup. With ``revive_access``, logins, keys and
    subscribers also go back to the time of the backup.
    """
    _require_no_remote_engines(db)
    files, origin, retention = archive.files(), archive.manifest.origin, settings.retention(prefix)
    kept = KeptAccess() if revive_access else access.find_kept(db, origin.site)
    # Restore the broker first: if that fails, the site is still running and its data is intact.
    say(_restore_broker(prefix, files, revive_users=not kept.has_users))
    for service in reversed(_writers(prefix)):
        for outcome in services.stop(prefix, service, say):
            say(outcome.text)
    say("restoring the database")
    report = load.load(db, origin.id, chain(archive.parts(), changes.parts() if changes else ()), retention, kept=kept)
    aside = prefix.path / "var" / "backups" / f"replaced-by-{origin.id}"
    changed_files = site_files.restore_files(prefix, files, aside, with_secrets=not kept.has_users)
    return RestoreResult(changed_files, list(_describe_access(kept, report, (changes or archive).manifest.origin)))


def _describe_access(kept: KeptAccess, report: AccessReport, origin: Origin) -> Iterator[str]:
    if kept.has_users:
        yield (
            f"kept the site's logins, roles, keys, secret links and subscribers; {REVIVE_ACCESS} restores the backup's"
        )
    else:
        yield (
            f"CHECK: logins, roles, keys and secret links are those of {origin.moment:%F %T} UTC, so any that "
            "were revoked since work again. Look at canopsis user list, canopsis role list and canopsis key list, "
            "and renew the links that had leaked."
        )
    if report.disabled_users:
        yield f"deleted after the backup, so now disabled and without keys: {', '.join(report.disabled_users)}"
    if report.unchecked_pages:
        yield (
            "CHECK: readers who unsubscribed after the backup are subscribed again to these status pages: "
            f"{', '.join(report.unchecked_pages)}"
        )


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


def _restore_broker(prefix: Prefix, files: Mapping[str, bytes], *, revive_users: bool) -> str:
    if broker.FILE not in files:
        return "broker: left as it is, the backup has no definitions"
    if not rabbitmqctl.is_installed(prefix):
        return "broker: left as it is, this host has none"
    wanted, left_out = json.loads(files[broker.FILE]), ""
    if not revive_users:
        wanted, deleted = broker.without_deleted_users(wanted, rabbitmqctl.export_definitions(prefix))
        left_out = f"; these users stay deleted: {', '.join(deleted)}" if deleted else ""
    return f"broker: {broker.import_missing(prefix, wanted)} definitions added{left_out}"
