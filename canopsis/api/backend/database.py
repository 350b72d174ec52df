"""The web server's database client: one per process, with short time-outs."""

import threading
from collections.abc import Callable
from dataclasses import replace
from typing import Concatenate

from pymongo.errors import ConfigurationError, ServerSelectionTimeoutError

from canopsis.api.backend.circuit_breaker import CircuitBreaker
from canopsis.core.health import Server
from canopsis.errors import StoreError
from canopsis.store.mongo.client import Store, connect, connection_failure_reason, store_errors
from canopsis.store.mongo.settings import StoreSettings

_ERROR_LENGTH = 200
_TIMEOUT, _CONNECT_TIMEOUT = 5.0, 2.0


class MongoDatabase:
    """The MongoDB implementation of ``interfaces.Database``. It is thread-safe and connects on first use."""

    def __init__(self, settings: StoreSettings) -> None:
        self._settings = replace(
            settings,
            timeout=min(settings.timeout, _TIMEOUT),
            connect_timeout=min(settings.connect_timeout, _CONNECT_TIMEOUT),
        )
        self._lock = threading.Lock()
        self._db: Store | None = None
        self._breaker = CircuitBreaker(StoreError)

    @property
    def settings(self) -> StoreSettings:
        return self._settings

    def ask[**P, T](self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call ``function`` with the database handle as its first argument, and return its result.

        Raises StoreError at once while the database is known to be unavailable.
        """
        self._breaker.check()
        try:
            result = function(self._opened(), *args, **kwargs)
        except StoreError as error:
            # A slow query is not an outage. Only a failure to find a primary or its SRV records trips the breaker.
            if isinstance(error.__cause__, ServerSelectionTimeoutError | ConfigurationError):
                self._breaker.trip(str(error))
            raise
        self._breaker.reset()
        return result

    def server(self) -> Server:
        """Check MongoDB now, and return its version and the status of its hosts."""
        hosts = tuple(f"{host}:{port}" for host, port in self._settings.hosts)
        try:
            version, members, away = self.ask(_hello)
        except StoreError as error:
            return Server("mongodb", hosts, error=str(error))
        return Server("mongodb", members or hosts, version, away=away)

    def close(self) -> None:
        with self._lock:
            db, self._db = self._db, None
        if db is not None:
            db.client.close()

    def _opened(self) -> Store:
        with self._lock:
            if self._db is None:
                self._db = connect(self._settings)[self._settings.database]
            return self._db


def _hello(db: Store) -> tuple[str, tuple[str, ...], dict[str, str]]:
    with store_errors("checking the database"):
        hello = db.client.admin.command("hello")
        version = db.client.admin.command("buildInfo")["version"]
    return str(version), tuple(hello.get("hosts", ())), _unusable_members(db)


def _unusable_members(db: Store) -> dict[str, str]:
    """Return the reason why each unusable replica set member is unusable, from the driver's own monitoring."""
    unusable = {}
    for (host, port), member in db.client.topology_description.server_descriptions().items():
        if member.error is not None:
            unusable[f"{host}:{port}"] = connection_failure_reason(member.error)[:_ERROR_LENGTH]
        elif member.server_type_name in ("RSOther", "RSGhost"):
            unusable[f"{host}:{port}"] = "it is neither primary nor secondary"
    return unusable
