"""The backend of a previewed request, which can change nothing."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Concatenate

from canopsis.api.backend.interfaces import Backend, Broker, BrokerSnapshot, Database, Publication, QueueDepth
from canopsis.core.health import Server
from canopsis.errors import ReadOnlyError
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.read_only import make_read_only
from canopsis.store.mongo.settings import StoreSettings


@dataclass(frozen=True)
class _ReadOnlyDatabase:
    database: Database

    @property
    def settings(self) -> StoreSettings:
        raise ReadOnlyError("this request may only read, so it cannot open a connection of its own")

    def ask[**P, T](self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        return self.database.ask(lambda db: function(make_read_only(db), *args, **kwargs))

    def server(self) -> Server:
        return self.database.server()


@dataclass(frozen=True)
class _ReadOnlyBroker:
    broker: Broker

    def publish(self, messages: Sequence[Publication]) -> None:
        raise ReadOnlyError(f"this request may only read, so it cannot publish {len(messages)} messages")

    def look(self, queues: Sequence[str]) -> BrokerSnapshot:
        return self.broker.look(queues)

    def depth(self, queue: str) -> QueueDepth | None:
        return self.broker.depth(queue)

    def server(self) -> Server:
        return self.broker.server()


def deny_writes(backend: Backend) -> Backend:
    """Return a backend that raises ReadOnlyError instead of writing to the database or publishing."""
    return replace(backend, database=_ReadOnlyDatabase(backend.database), broker=_ReadOnlyBroker(backend.broker))
