"""Caches the maintenance windows in the form of Alertmanager's silences, because dashboards poll their list."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

MAX_AGE = 600.0
MAX_SILENCES = 20_000


class _Listing[T](NamedTuple):
    version: int
    since: float
    until: float
    silences: Sequence[T]


class ListedSilences[T]:
    """Holds the last list. It is replaced as a whole, so threads need no lock."""

    def __init__(self) -> None:
        self._listing: _Listing[T] | None = None

    def get(self, version: int, now: float, build: Callable[[], tuple[Sequence[T], float]]) -> Sequence[T]:
        """Return the cached silences, or call ``build`` if the windows have changed or the list has expired.

        ``build`` returns the silences and the time at which that list expires.
        """
        listing = self._listing
        if listing is not None and listing.version == version and listing.since <= now < listing.until:
            return listing.silences
        silences, changes_at = build()
        is_small = len(silences) <= MAX_SILENCES
        self._listing = _Listing(version, now, min(changes_at, now + MAX_AGE), silences) if is_small else None
        return silences
