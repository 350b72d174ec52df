"""Checks the free space on the disks that a site writes to."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

from canopsis.core.health import Problem
from canopsis.ops.prefix import Prefix

FULL = 200 << 20
"""Free bytes below which servers begin to refuse: MongoDB writes no journal, RabbitMQ takes no messages."""

_WRITTEN = ("var/lib/mongodb", "var/lib/rabbitmq", "var/log", "var/run")


def problems(prefix: Prefix) -> Iterator[Problem]:
    """Yield which disks are full, each once."""
    seen = set()
    for folder in _WRITTEN:
        path = prefix.path / folder
        try:
            disk, free = path.stat().st_dev, shutil.disk_usage(path).free
        except OSError:
            continue  # a host without this server
        if disk not in seen and free < FULL:
            what = f"is full, {free >> 20} MB are free: servers that write there stop"
            todo = f"free some space: old logs and backups are in {prefix.path}/var/log and {prefix.path}/var/backups"
            yield Problem("degraded", f"the disk of {path}", what, todo)
        seen.add(disk)
