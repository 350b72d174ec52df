"""Keeps a tool from sending under the name of another tool's source.

The first tool that uses a name gets it. The events of another tool are not rejected, because a newcomer may give two
replicas one name and two accounts. They count for a source of their own, ``NAME@TOOL``.
"""

import logging
import threading
import time
from collections.abc import Collection
from math import inf

from cachetools import LRUCache

from canopsis.api.backend.background_call import BackgroundCall
from canopsis.api.backend.cache import CACHE_TTL
from canopsis.api.backend.interfaces import Database
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.scope import Scope
from canopsis.core.source_health.observations import SourceName
from canopsis.core.text import shorten_name
from canopsis.errors import StoreError
from canopsis.store.access import tools

OWN_TTL = 60.0
"""Seconds for which a process trusts that a source belongs to a tool. Each source would else cost a query per post."""

_PAUSE_AFTER_TIMEOUT = 5.0
_MAX_CACHED = 100_000
_LOG = logging.getLogger(__name__)


class SourceNames:
    """A cache of which source belongs to which tool. Thread-safe."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._lock = threading.Lock()
        self._is_own: LRUCache[tuple[str, SourceName], tuple[bool, float]] = LRUCache(_MAX_CACHED)
        self._paused_until = -inf

    def find_renames(self, tool: str, sources: Collection[SourceName], scope: Scope | None) -> dict[SourceName, str]:
        """Return another connector name for each of the sources that the tool may not use."""
        foreign = {
            (connector, name): (connector, shorten_name(f"{name}@{tool}"))
            for connector, name in self._find_foreign(tool, sources, scope)
        }
        further = self.find_renames(tool, foreign.values(), scope) if foreign else {}
        return {source: further.get(renamed, renamed[1]) for source, renamed in foreign.items()}

    def _find_foreign(self, tool: str, sources: Collection[SourceName], scope: Scope | None) -> list[SourceName]:
        now = time.monotonic()
        with self._lock:
            cached = {source: self._is_own.get((tool, source), (True, -inf)) for source in sources}
        expired = [source for source, (_, until) in cached.items() if until <= now]
        is_own = {source: own for source, (own, _) in cached.items()}
        if expired and now >= self._paused_until:
            try:
                is_own |= BackgroundCall(lambda: self._claim(tool, expired, scope)).result()
            except StoreError, TimeoutError:
                # Events must be accepted without the database too, and a wrong renaming would leave alerts open.
                self._paused_until = time.monotonic() + _PAUSE_AFTER_TIMEOUT
                _LOG.warning("the sources of %s are not checked, because the database does not respond", tool)
        return [source for source, own in is_own.items() if not own]

    def _claim(self, tool: str, sources: Collection[SourceName], scope: Scope | None) -> dict[SourceName, bool]:
        own_ids = self._database.ask(tools.claim_sources, tool, [connector_id(*source) for source in sources], scope)
        is_own, now = {source: connector_id(*source) in own_ids for source in sources}, time.monotonic()
        with self._lock:
            for source, own in is_own.items():
                self._is_own[tool, source] = own, now + (OWN_TTL if own else CACHE_TTL)
        return is_own
