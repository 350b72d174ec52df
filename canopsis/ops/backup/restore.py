"""Restores a backup: what is refused, and the steps. Every step may run twice."""

from __future__ import annotations

import json
import socket
from collections.abc import Collection, Mapping

from canopsis.errors import SiteError
from canopsis.ops import rabbitmqctl
from canopsis.ops.backup import broker, site_files
from canopsis.ops.backup.archive import Archive
from canopsis.ops.backup.backlog import ALIVE_SECONDS
from canopsis.ops.backup.manifest import Origin
from canopsis.ops.host import programs, services
from canopsis.ops.host.daemon import Say
from canopsis.ops.prefix import Prefix
from canopsis.store.backup import load
from canopsis.store.coordination import leases
from canopsis.store.mongo import migrations
from canopsis.store.mongo.client import Store

REPLACE = "--replace"
OTHER_SITE = "--other-site"

_WRITERS = (programs.ENGINES, "webserver")


def check(db: Store, origin: Origin, consent: Collection[str]) -> None:
    """Raise SiteError unless the backup may replace the database. ``consent`` holds the options that were given."""
    if origin.schema > migrations.VERSION:
        raise SiteError(
            f"the backup is from Canopsis {origin.release} with database version {origin.schema}, and this release "
            f"knows {migrations.VERSION}: install that release or a newer one first"
        )
    target = load.look(db)
    if target.restoring == origin.id or not target.has_data:
        return
    needed = {REPLACE: "this site has data, which the restore deletes"}
    if target.site != origin.site:
        needed[OTHER_SITE] = f"the backup is from another site ({origin.site[:8]}, taken on {origin.host})"
    if lacking := [option for option in needed if option not in consent]:
        why = ", and ".join(needed[option] for option in lacking)
        raise SiteError(f"{why}. Nothing was changed; to go on, add {' '.join(lacking)}")


def restore(prefix: Prefix, db: Store, archive: Archive, say: Say) -> list[str]:
    """Stop what writes, and put the backup in place; return the files that changed. Raises CanopsisError."""
    _refuse_other_hosts(db)
    files, origin = archive.files(), archive.manifest.origin
    # First: a broker that refuses leaves the site running, with its data.
    say(_complete_broker(prefix, files))
    for service in reversed(_writers(prefix)):
        for outcome in services.stop(prefix, service, say):
            say(outcome.text)
    say("restoring the database")
    load.load(db, origin.id, archive.parts())
    return site_files.put_back(prefix, files, prefix.path / "var" / "backups" / f"replaced-by-{origin.id}")


def start(prefix: Prefix, say: Say) -> None:
    """Start what ``restore`` stopped. Raises SiteError."""
    for service in _writers(prefix):
        for outcome in services.start(prefix, service, say):
            say(outcome.text)


def _writers(prefix: Prefix) -> list[str]:
    return [service for service in _WRITERS if service in services.known(prefix)]


def _refuse_other_hosts(db: Store) -> None:
    hosts = {str(found["host"]) for found in leases.instances(db, ALIVE_SECONDS)} - {socket.gethostname()}
    if hosts:
        raise SiteError(f"engines run on {', '.join(sorted(hosts))}: stop them and the web servers there first")


def _complete_broker(prefix: Prefix, files: Mapping[str, bytes]) -> str:
    if broker.FILE not in files:
        return "broker: left as it is, the backup has no definitions"
    if not rabbitmqctl.is_here(prefix):
        return "broker: left as it is, this host has none"
    return f"broker: {broker.complete(prefix, json.loads(files[broker.FILE]))} definitions added"
