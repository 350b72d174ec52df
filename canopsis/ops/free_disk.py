"""Checks the free space on the disks that a site writes to."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from canopsis.core.health import Problem
from canopsis.ops.prefix import Prefix

FULL = 200 << 20
"""Free bytes below which servers begin to refuse: MongoDB writes no journal, RabbitMQ takes no messages."""

_WRITTEN = ("var/lib/mongodb", "var/lib/rabbitmq", "var/log", "var/run")
_DATA_PATH = re.compile(r"^\s*dbPath:\s*(/.*\S)", re.MULTILINE)


def disks(prefix: Prefix) -> Iterator[tuple[Path, int]]:
    """Yield each disk once: a folder of the site on it, and its free bytes."""
    seen = set()
    for path in (*(prefix.path / folder for folder in _WRITTEN), *_moved(prefix)):
        try:
            disk, free = path.stat().st_dev, shutil.disk_usage(path).free
        except OSError:
            continue  # a host without this server
        if disk not in seen:
            yield path, free
        seen.add(disk)


def _moved(prefix: Prefix) -> list[Path]:
    """Return where the database keeps its data, which may be outside the prefix."""
    with suppress(OSError):
        return [Path(each) for each in _DATA_PATH.findall(prefix.etc("mongodb.conf").read_text(errors="replace"))]
    return []


def problems(prefix: Prefix) -> Iterator[Problem]:
    """Yield which disks are full, each once."""
    for path, free in disks(prefix):
        if free < FULL:
            what = f"is full, {free >> 20} MB are free: servers that write there stop"
            todo = f"free some space: old logs and backups are in {prefix.path}/var/log and {prefix.path}/var/backups"
            yield Problem("degraded", f"the disk of {path}", what, todo)
