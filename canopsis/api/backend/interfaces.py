"""The application's interfaces to the database and the broker; tests supply fakes."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Concatenate, Protocol

from canopsis.core.health import Server
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.settings import StoreSettings


@dataclass(frozen=True, slots=True)
class Publication:
    """A message to publish to a RabbitMQ exchange."""

    exchange: str
    routing_key: str
    body: bytes
    content_type: str = "application/json"
    message_id: str = ""
    headers: Mapping[str, object] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class QueueDepth:
    """The number of ready messages and of consumers of a queue."""

    messages: int
    consumers: int


@dataclass(frozen=True, slots=True)
class BrokerSnapshot:
    """A snapshot of RabbitMQ's state.

    Attributes:
        queues: The depth of each queue; None if the queue does not exist.
        missing: The exchanges that do not exist.
        away: The error of each unreachable host.
        denied: The queues and exchanges that the web server's user may not inspect.
    """

    queues: Mapping[str, QueueDepth | None]
    missing: tuple[str, ...] = ()
    away: Mapping[str, str] = field(default_factory=dict)
    denied: tuple[str, ...] = ()


class Broker(Protocol):
    def publish(self, messages: Sequence[Publication]) -> None:
        """Publish messages and wait until the broker has confirmed them all. Raises TransportError."""
        ...

    def look(self, queues: Sequence[str]) -> BrokerSnapshot:
        """Return the queue depths, the missing exchanges and the unreachable brokers. Raises TransportError."""
        ...

    def depth(self, queue: str) -> QueueDepth | None:
        """Return a queue's message and consumer counts, or None if it does not exist. Raises TransportError."""
        ...

    def server(self) -> Server:
        """Check the broker now and return its status. Never raises."""
        ...


class Database(Protocol):
    @property
    def settings(self) -> StoreSettings:
        """How another process can connect to the same database."""
        ...

    def ask[**P, T](self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call ``function`` with the database handle as its first argument, and return its result."""
        ...

    def server(self) -> Server:
        """Check the database now and return its status. Never raises."""
        ...


@dataclass(frozen=True, slots=True)
class Backend:
    """The external dependencies of request handlers. ``now`` returns seconds since the epoch."""

    database: Database
    broker: Broker
    now: Callable[[], float]
    new_id: Callable[[], str]
