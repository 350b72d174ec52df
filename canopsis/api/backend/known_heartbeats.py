"""Caches heartbeat definitions, so that the web server accepts check-ins while the database is unavailable."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from canopsis.api.backend.interfaces import Database
from canopsis.core.entities.heartbeat import KIND, Heartbeat
from canopsis.core.rules.rule import parse
from canopsis.errors import InvalidRule, StoreError
from canopsis.store import rules


class KnownHeartbeats:
    """Caches the definitions of heartbeats (dead man's switches), so that pings are accepted during a database outage.

    All are loaded at once, so that even a job that rarely pings finds its heartbeat in the cache.
    """

    def __init__(self) -> None:
        self._known: tuple[Mapping[str, int], Mapping[str, Heartbeat]] = {}, {}

    def get(self, name: str, database: Database) -> Heartbeat | None:
        """Return a heartbeat by name, or None. Raises StoreError if the database is down and it is not cached."""
        versions, known = self._known
        try:
            changed = database.ask(rules.read_if_changed, (KIND.name,), versions)
        except StoreError:
            if name not in known:
                raise
            return known[name]
        if changed is not None:
            known = _usable(changed)
            self._known = changed.versions, known
        return known.get(name)


def _usable(stored_rules: rules.Rules) -> dict[str, Heartbeat]:
    usable = {}
    for document in stored_rules.of_kind[KIND.name]:
        with suppress(InvalidRule):
            usable[document["id"]] = parse(Heartbeat, document)
    return usable
