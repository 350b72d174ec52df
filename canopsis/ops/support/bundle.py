"""Gathers what a support bundle holds of a host, and packs it. Only what is named here gets in, and all is masked."""

from __future__ import annotations

import io
import json
import os
import platform
import re
import tarfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from canopsis.errors import ConfigError, SiteError, StoreError
from canopsis.ops import free_disk, settings
from canopsis.ops.configuration import explain, files
from canopsis.ops.configuration.model import FILES
from canopsis.ops.limits import gauges, history
from canopsis.ops.prefix import Prefix
from canopsis.ops.rabbitmqctl import list_queues
from canopsis.ops.support import checks, secrets
from canopsis.ops.support.masking import Mask
from canopsis.store.mongo import client, figures

LOG_BYTES = 256 << 10
"""How much of the end of each log is taken."""

MOST_LOGS = 60

_OF_SERVERS = (
    "supervisord.conf",
    "etc/mongodb.conf",
    "etc/collectd.conf",
    "etc/rabbitmq/rabbitmq.conf",
    "etc/rabbitmq/rabbitmq-env.conf",
    "etc/supervisord.d/*.conf",
    "etc/engines/*.conf",
)
_COMMENT = re.compile(r"^\s*[#;].*\n?", re.MULTILINE)


@dataclass(slots=True)
class Bundle:
    """``parts`` are texts or plain data by file name. ``missing`` says what could not be had, and why."""

    parts: dict[str, object] = field(default_factory=dict)
    missing: list[str] = field(default_factory=list)
    secrets: set[str] = field(default_factory=set)


def gather(prefix: Prefix, given: Mapping[str, object]) -> Bundle:
    """Return the ``given`` parts and all that this host can tell besides, whatever is down."""
    bundle = Bundle(dict(given), secrets=secrets.of_files(prefix))
    bundle.parts |= {"host.json": _host(prefix), **dict(_configuration(prefix))}
    if past := secrets.read(history.path_of(prefix)):
        bundle.parts["forecasts.json"] = past
    for add in (_database, _queues, _logs):
        add(prefix, bundle)
    return bundle


def packed(bundle: Bundle, folder: str, now: float) -> bytes:
    """Return a ``.tar.gz`` with the masked parts in ``folder``."""
    mask, packing = Mask(bundle.secrets), io.BytesIO()
    parts = bundle.parts | ({"missing.txt": "".join(f"{each}\n" for each in bundle.missing)} if bundle.missing else {})
    with tarfile.open(fileobj=packing, mode="w:gz") as archive:
        for name, part in sorted(parts.items()):
            text = mask.text(part) if isinstance(part, str) else json.dumps(mask.data(part), indent=2) + "\n"
            content, member = text.encode(errors="replace"), tarfile.TarInfo(f"{folder}/{name}")
            member.size, member.mtime, member.mode = len(content), int(now), 0o600
            archive.addfile(member, io.BytesIO(content))
    return packing.getvalue()


def _host(prefix: Prefix) -> dict[str, object]:
    links = (each for each in sorted(prefix.path.glob("opt/*/current")) if each.is_symlink())
    return {
        "system": platform.platform(),
        "release": secrets.read(Path("/etc/os-release")).splitlines()[:1],
        "packages": {each.parent.name: each.readlink().name for each in links},
        "processors": os.cpu_count(),
        "load": os.getloadavg(),
        "memory": [" ".join(line.split()) for line in secrets.read(gauges.MEMINFO).splitlines()[:3]],
        "free_bytes": {prefix.shown(path): free for path, free in free_disk.disks(prefix)},
    }


def _configuration(prefix: Prefix) -> Iterator[tuple[str, object]]:
    """Yield our files as ``config show`` has them, so no stray line gets in, and the servers' without comments."""
    ours = (file for file in FILES.values() if prefix.etc(file.name).exists())
    yield "configuration.json", {file.name: explain.effective(files.look(prefix, file)) for file in ours}
    for pattern in _OF_SERVERS:
        for path in prefix.path.glob(pattern):
            yield prefix.shown(path), _COMMENT.sub("", secrets.read(path))


def _database(prefix: Prefix, bundle: Bundle) -> None:
    unknown = "the secrets of receivers are masked only where they look like secrets"
    if not (service := checks.account(prefix)):
        bundle.missing.append(f"database.json: this host has no account for the database; {unknown}")
        return
    try:
        with client.opened(settings.storage(prefix, service)) as db:
            bundle.secrets |= secrets.of_database(db)
            bundle.parts["database.json"] = figures.sizes(db)
    except (StoreError, ConfigError) as error:
        bundle.missing.append(f"database.json: {unknown}: {error}")


def _queues(prefix: Prefix, bundle: Bundle) -> None:
    try:
        if queues := list_queues(prefix):
            bundle.parts["queues.json"] = queues
    except SiteError as error:
        bundle.missing.append(f"queues.json: {error}")


def _logs(prefix: Prefix, bundle: Bundle) -> None:
    # A link could lead to any file, such as a key.
    paths = sorted(each for each in prefix.log.rglob("*.log") if each.is_file() and not each.is_symlink())
    for path in paths[:MOST_LOGS]:
        try:
            bundle.parts[prefix.shown(path)] = _end_of(path)
        except OSError as error:
            bundle.missing.append(f"{prefix.shown(path)}: {error.strerror}")
    if len(paths) > MOST_LOGS:
        bundle.missing.append(f"var/log: {len(paths) - MOST_LOGS} more logs")


def _end_of(path: Path) -> str:
    """Return whole lines only: a part of a secret would not be recognised."""
    with path.open("rb") as file:
        start = file.seek(max(path.stat().st_size - LOG_BYTES, 0))
        text = file.read(LOG_BYTES).decode(errors="replace")
    text = text.partition("\n")[2] if start else text
    return text[: text.rfind("\n") + 1]
