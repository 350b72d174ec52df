"""Detects a rolling upgrade, during which periodic tasks must not publish events."""

from __future__ import annotations

from canopsis.runtime.contract import Context
from canopsis.store import schema
from canopsis.store.coordination import leases
from canopsis.store.mongo.settings import LEASE_TIME


def is_upgrading(ctx: Context) -> bool:
    """Return whether an instance of an older release is still running, which could reject newer event types."""
    return bool(ctx.ask(leases.hosts_before, schema.VERSION, LEASE_TIME))
