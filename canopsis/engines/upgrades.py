"""Tells a beat to wait with its events during a rolling upgrade."""

from __future__ import annotations

from canopsis.runtime.contract import Context
from canopsis.runtime.partitions.assignment import LIFE_SECONDS
from canopsis.store.coordination import leases
from canopsis.store.mongo import migrations


def is_upgrading(ctx: Context) -> bool:
    """Tell whether an older engine runs: it would refuse new types of events, and all that travel with them."""
    return bool(ctx.ask(leases.hosts_before, migrations.VERSION, LIFE_SECONDS))
