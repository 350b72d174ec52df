"""A small site for a browser: servers, engines, the web server, and events to show."""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from canopsis.api.backend.broker import AmqpBroker
from canopsis.api.backend.interfaces import Publication
from canopsis.client.apiclient import Api
from canopsis.client.settings import ClientSettings
from canopsis.store.mongo.client import Store
from canopsis.transport.topology import EVENTS
from tests.support.server_pool import ServerPool
from tests.support.servers import HOST, SHORT_CHAIN, MongoDB, RabbitMQ, eventually, start_engine
from tests.support.web import DATABASE, FILES, Web, add_server_user, add_users, key_of, write_files

ENGINES = ("cleaner", "worker")
WITH_SENDER = (*ENGINES, "sender")
CHAIN_WITH_SENDER = (
    SHORT_CHAIN.replace("next = perfdata", "next = notification")
    + """
[engine:notification]
next = perfdata
[engine:notification_sender]
process = sender
beat_interval = 1
[engine:business_services]
process = sender
[engine:computed_metrics]
process = cleaner
beat_interval = 1
[engine:reports]
process = cleaner
beat_interval = 1
"""
)

SAMPLE_CHECKS = (
    ("web1", "http", 2, "HTTP CRITICAL: 502 Bad Gateway, 312 bytes in 0.034 s", "time=0.034s;1;5"),
    ("web2", "load", 1, "WARNING: load average 12.31, 9.80, 7.02", "load1=12.31;8;16"),
    ("db1", "replication", 2, "Replica is 341 s behind the primary", "lag=341s;60;300"),
    ("db1", "connections", 1, "412 of 500 connections are in use", "connections=412;400;480"),
    ("mail1", "queue", 1, "1,204 messages wait for delivery", "queue=1204;1000;5000"),
    ("cache3", "memory", 3, "The plugin timed out after 10 s", ""),
    ("edge-paris", "certificate", 1, "The certificate ends in 6 days", "days=6;14;3"),
    ("edge-lyon", "bgp", 2, "2 of 4 sessions are down", "up=2;3;2"),
    ("backup1", "last", 2, "The last backup is 31 hours old", "age=31h;26;30"),
    ("store7", "raid", 1, "md0 is degraded: 1 of 4 disks is missing", ""),
)
"""Sample checks of an ordinary day: component, resource, state, output, metrics."""


@dataclass
class ConsoleSite:
    """A running site."""

    web: Web
    stream: Web
    broker: RabbitMQ
    database: MongoDB
    db: Store

    @property
    def url(self) -> str:
        """The URL of the console."""
        return f"http://{HOST}:{self.web.port}/console"

    @property
    def api(self) -> Api:
        """A client like that of the commands, with the key of an administrator."""
        return Api(ClientSettings((f"http://{HOST}:{self.web.port}",), key_of("admin")))

    def send(self, *events: dict[str, Any]):
        """Publish events to the broker."""
        response = self.web.post("/api/v1/events", list(events))
        assert response.status == 202, response.data

    def send_raw(self, body: bytes):
        """Publish raw bytes without validation."""
        broker = AmqpBroker(self.broker.settings())
        broker.publish([Publication(EVENTS, "raw", body)])

    def alarms(self, query: str = "") -> int:
        """Return how many alarms are open."""
        return int(self.web.get(f"/api/v1/alarms?limit=0{query}").json["total"])


@contextmanager
def serving(
    folder: Path,
    pool: ServerPool,
    python: tuple[str, ...] = (sys.executable,),
    *,
    broker: RabbitMQ | None = None,
    database: MongoDB | None = None,
) -> Iterator[ConsoleSite]:
    """Start a site without engines, on the shared servers unless others are given. ``python`` runs gunicorn."""
    with ExitStack() as stack:
        broker = broker or pool.new_vhost()
        database = database or stack.enter_context(pool.namespace())
        db = stack.enter_context(database.migrated_database(DATABASE))
        add_users(db)
        add_server_user(db)
        stream = Web(folder / "stream", serves="stream", options=("--workers", "1", "--threads", "60"), python=python)
        own = FILES["webserver.conf"].replace("[server]", f"[server]\nstream_port = {stream.port}")
        web = Web(folder / "web", files={**FILES, "webserver.conf": own}, python=python)
        for server in (stream, web):
            server.start(broker, database)
            stack.callback(server.stop)
        yield ConsoleSite(web, stream, broker, database, db)


@contextmanager
def running(folder: Path, pool: ServerPool, engines: tuple[str, ...] = ENGINES, **servers) -> Iterator[ConsoleSite]:
    """Start a site, and stop its processes at the end. ``servers`` are passed to ``serving``."""
    with serving(folder, pool, **servers) as site, engines_running(site, engines):
        yield site


@contextmanager
def engines_running(site: ConsoleSite, engines: tuple[str, ...]) -> Iterator[None]:
    """Start the engines of a site, and stop them at the end."""
    with ExitStack() as stack:
        web = site.web
        write_files(
            web.prefix,
            site.broker,
            site.database,
            {"amqp2engines.conf": CHAIN_WITH_SENDER if "sender" in engines else SHORT_CHAIN},
        )
        for name in engines:
            engine = start_engine(web.prefix, name)
            stack.callback(engine.wait, 60)
            stack.callback(engine.terminate)
        eventually(lambda: _is_ready(web, engines))
        yield


def _is_ready(web: Web, engines: tuple[str, ...]) -> bool:
    [status] = web.get("/api/v1/status").json["data"]
    return {engine["process"] for engine in status["engines"] if engine["alive"]} == {*engines} and len(
        status["partitions"]
    ) == 2


def ordinary_day() -> list[dict[str, Any]]:
    """Return the events of an ordinary day."""
    return [
        check(component, state, resource, output=output, tags=["production"], perf_data=metrics)
        for component, resource, state, output, metrics in SAMPLE_CHECKS
    ]


def check(component: str, state: int, resource: str = "disk", **facts: Any) -> dict[str, Any]:
    """Return a check event for a resource."""
    return {
        "connector": "nagios",
        "connector_name": "poller1",
        "event_type": "check",
        "component": component,
        "resource": resource,
        "state": state,
        "output": f"{resource} is {('fine', 'nearly full', 'full', 'not known')[state]}",
    } | facts
