"""What the doctor looks at besides the status: files, ports, and the servers behind an API that does not answer."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from canopsis.core.health import Problem
from canopsis.core.limits.forecast import VALID
from canopsis.errors import ConfigError, SiteError, StoreError, TransportError
from canopsis.ops import settings
from canopsis.ops.configuration import check, files
from canopsis.ops.configuration.model import STORAGE
from canopsis.ops.host import daemon, programs
from canopsis.ops.host.probes import probe_of
from canopsis.ops.host.services import START_TIMEOUT
from canopsis.ops.host.supervisor import RUNNING, Supervisor
from canopsis.ops.limits import history
from canopsis.ops.prefix import Prefix
from canopsis.store.mongo import client, migrations
from canopsis.transport.connection import connect


def of_configuration(prefix: Prefix) -> Iterator[Problem]:
    """Yield what ``canopsis config check`` finds, and program files that cannot be read."""
    rewrite = "correct it, or have the files written again: ./build-install.sh, or canopsis-deploy site"
    for each in check.problems(prefix):
        what, _, command = each.text.partition("; do: ")
        where = str(each).removesuffix(f": {each.text}")
        if command:
            yield Problem("warning", where, what, f"do: {command}")
        else:
            yield Problem("degraded", where, what, "" if each.file == check.OWN else rewrite)
    try:
        programs.read_all(prefix)
    except SiteError as error:
        yield Problem("degraded", "program files", str(error), rewrite)


def of_supervisord(prefix: Prefix) -> list[Problem]:
    """Return that supervisord hangs, or else which programs run without answering."""
    if pid := daemon.hanging(prefix):
        todo = f"unless it is shutting down; do: kill -9 {pid} && hypcontrol start"
        return [Problem("degraded", "supervisord", f"runs (pid {pid}) but does not answer", todo)]
    with suppress(SiteError):
        return list(_deaf(prefix))
    return []


def _deaf(prefix: Prefix) -> Iterator[Problem]:
    known = programs.read_all(prefix)
    for each in Supervisor(prefix.socket).programs():
        probe = probe_of(prefix, known[each.name]) if each.state == RUNNING and each.name in known else None
        if probe is None or not (why := probe()):
            continue
        if each.now - each.start < START_TIMEOUT:
            yield Problem("starting", each.name, f"does not answer yet: {why}")
        else:
            todo = f"unless its log says that it still starts; do: service {programs.services([each.name])[0]} restart"
            yield Problem("degraded", each.name, f"runs but does not answer: {why}", todo)


def account(prefix: Prefix) -> str:
    """Return a service whose accounts this host has; empty on a host that runs only servers."""
    sections = files.look(prefix, STORAGE).sections
    return next((each for each in ("engines", "webserver") if each in sections), "")


def of_servers(prefix: Prefix) -> Iterator[Problem]:
    """Yield which of database and broker this host cannot use. It is for when the API cannot say."""
    if not (service := account(prefix)):
        return
    for name, ask in (("mongodb", _database), ("rabbitmq-server", _broker)):
        try:
            ask(prefix, service)
        except (StoreError, TransportError) as error:
            yield Problem("down", name, f"does not answer this host: {error}", f"on its host: service {name} status")
        except ConfigError:
            continue  # the check of the files says it


def _database(prefix: Prefix, service: str) -> None:
    with client.opened(settings.storage(prefix, service)) as db:
        migrations.version(db)


def _broker(prefix: Prefix, service: str) -> None:
    connect(settings.amqp(prefix, service), "canopsis-doctor").close()


def of_forecasts(prefix: Prefix, now: float) -> Iterator[Problem]:
    """Yield that a host that has run for a while does not measure itself: a keeper outlives an upgrade."""
    with suppress(OSError):
        keepers = " ".join(str(each.pid) for each in daemon.keepers(prefix))
        if keepers and now - max(prefix.pid_file.stat().st_mtime, history.load(prefix).at) > VALID:
            todo = f"see var/log/keeper.log; do: kill {keepers} && hypcontrol start && canopsis forecast --record"
            yield Problem("warning", "forecasts", "this host has not measured itself for over an hour", todo)
