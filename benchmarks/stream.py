"""How soon many clients of the live stream see an alarm, and that none misses one when a part of the site is cut off.

Events go through the whole chain, each opens an alarm, and every client has to be told of each. With ``--cut`` the
broker, the database and the process of the streams are killed in turn and stay away for so many seconds. The exit code
is 1 when a client missed an alarm; it never depends on time.
"""

import argparse
import hashlib
import os
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

import site_of_benchmark  # it sets the path of the next ones
from figures import cpu_seconds, percentile, table
from listening import COMPONENT, Crowd
from pymongo.errors import PyMongoError

from canopsis.ops import wait
from canopsis.prove.outages import tree_of
from canopsis.store import migrations
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.settings import StoreSettings
from tests.servers.chain.feeding import Feed, check
from tests.support.chain_processes import Chain
from tests.support.servers import MongoDB, RabbitMQ
from tests.support.web import DATABASE, Web, add_server_user, key_of

STREAMS_OF_A_USER = 10
THREADS = 600
"""As the role has it."""

PATIENCE = 120.0
"""Seconds within which everybody has to know everything again."""

MOST = 100_000
"""Alarms of a run."""

Cut = tuple[Callable[[], object], Callable[[], object]]
"""How to take a part of the site away, and how to bring it back."""


@dataclass
class Load:
    """Events at a steady pace, each of which opens an alarm. ``sent`` has the moment of each, by number."""

    feed: Feed
    rate: float
    sent: list[float] = field(default_factory=list)
    _over: threading.Event = field(default_factory=threading.Event)

    def begin(self) -> threading.Thread:
        """Send in a thread of its own."""
        thread = threading.Thread(target=self._send, daemon=True)
        thread.start()
        return thread

    def end(self, thread: threading.Thread) -> None:
        """Wait until the broker has the last one."""
        self._over.set()
        thread.join(PATIENCE)
        self.feed.close()

    def _send(self) -> None:
        while not self._over.wait(1 / self.rate):
            self.sent.append(time.time())
            self.feed.events([check(f"{COMPONENT}{len(self.sent) - 1}", 2)])


class Stored(threading.Thread):
    """Notes when the database tells of each alarm: what comes before is the chain's time, not the stream's."""

    def __init__(self, store: StoreSettings) -> None:
        super().__init__(daemon=True)
        self.moments: dict[int, float] = {}
        self._store = store
        self._over = threading.Event()

    def run(self) -> None:
        """Note until ``end``; what the database tells while it is away is left out."""
        with client.opened(self._store) as db:
            while not self._over.is_set():
                with suppress(PyMongoError):
                    self._watch(db)

    def end(self) -> None:
        """Stop."""
        self._over.set()
        self.join()

    def _watch(self, db: Store) -> None:
        new = [{"$match": {"operationType": "insert"}}, {"$project": {"fullDocument.component": 1}}]
        with db.alarms.watch(new, max_await_time_ms=100) as stream:
            while not self._over.is_set():
                if (change := stream.try_next()) is not None:
                    number = int(change["fullDocument"]["component"].removeprefix(COMPONENT))
                    self.moments[number] = time.time()


@dataclass
class Site:
    """What is measured."""

    broker: RabbitMQ
    database: MongoDB
    web: Web
    load: Load
    crowd: Crowd
    stored: Stored

    @property
    def processes(self) -> list[int]:
        """The processes of the streams."""
        assert self.web.process is not None
        return tree_of(self.web.process.pid)

    def cuts(self) -> dict[str, Cut]:
        """Return what can be cut off, by name."""
        return {
            "broker": (self.broker.kill, self.broker.start),
            "database": (self.database.kill, self.database.start),
            "process": (self._kill, lambda: self.web.start(self.broker, self.database)),
        }

    def _kill(self) -> None:
        for pid in self.processes:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        assert self.web.process is not None
        self.web.process.wait()


@contextmanager
def running(clients: int, rate: float) -> Iterator[Site]:
    """Start servers, engines, the process of the streams, its clients and the load."""
    with tempfile.TemporaryDirectory() as scratch:
        broker, database = site_of_benchmark.servers_in(Path(scratch))
        with database.running(), broker.running():
            store = StoreSettings(hosts=database.settings().hosts, database=DATABASE)
            keys = prepared(store, clients)
            engines = Chain(broker.settings(), store, Path(scratch))
            engines.start()
            threads = ("--threads", str(THREADS), "--worker-connections", str(THREADS + 100))
            web = Web(Path(scratch, "web"), serves="stream", options=("--workers", "1", *threads))
            web.start(broker, database)
            load, crowd = Load(Feed(broker.settings()), rate), Crowd(web.port, keys, MOST)
            site = Site(broker, database, web, load, crowd, Stored(store))
            site.crowd.start()
            site.stored.start()
            yield site
            site.stored.end()
            site.crowd.end()
            web.stop()
            engines.stop()


def prepared(store: StoreSettings, clients: int) -> Sequence[str]:
    """Make the database and its users; return the key of each client."""
    names = [f"listener-{number}" for number in range(-(-clients // STREAMS_OF_A_USER))]
    with client.opened(store) as db:
        migrations.ensure(db)
        add_server_user(db)
        for name in names:
            key = AuthKey("main", hashlib.sha256(key_of(name).encode()).hexdigest())
            users.save(db, User(name=name, roles=["reader"], authkeys=[key]))
    return [key_of(names[number // STREAMS_OF_A_USER]) for number in range(clients)]


def memory(pids: Sequence[int]) -> float:
    """Return the memory of processes in MB; what they share counts once (PSS)."""
    texts = [Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in pids]
    return sum(int(line.split()[1]) for text in texts for line in text.splitlines() if line.startswith("Pss:")) / 1024


def measured(site: Site, name: str, seconds: float, cut: Cut | None = None) -> dict[str, object]:
    """Have ``seconds`` pass, with ``cut`` away all the while; return what came of the alarms of that time."""
    begin = len(site.load.sent)
    if cut is not None:
        cut[0]()
    time.sleep(seconds)  # noqa: TID251 - the length of the load
    if cut is not None:
        cut[1]()
    back, end = time.monotonic(), len(site.load.sent)
    numbers = range(begin, end)
    wait.until(lambda: site.crowd.missed(numbers) == 0, PATIENCE)
    whole = [moment - site.load.sent[number] for number in numbers for moment in site.crowd.seen[number]]
    known = site.stored.moments
    own = [moment - known[number] for number in numbers if number in known for moment in site.crowd.seen[number]]
    return {
        "away": name,
        "alarms": len(numbers),
        "missed": site.crowd.missed(numbers),
        "told to begin anew": site.crowd.resets(),
        "event to client p50 ms": percentile(whole, 0.5) * 1000,
        "p99 ms": percentile(whole, 0.99) * 1000,
        "database to client p50 ms": percentile(own, 0.5) * 1000,
        "of it p99 ms": percentile(own, 0.99) * 1000,
        "all known after s": time.monotonic() - back,
        "MB": memory(site.processes),
    }


def main() -> int:
    """Measure, print; return 1 when a client missed an alarm."""
    arguments = _arguments()
    with running(arguments.clients, arguments.rate) as site:
        if not wait.until(lambda: site.crowd.here() == arguments.clients, PATIENCE):
            raise SystemExit(f"only {site.crowd.here()} of {arguments.clients} clients are let in")
        thread = site.load.begin()
        wait.until(lambda: len(site.load.sent) > 20 and site.crowd.missed(range(20)) == 0, PATIENCE)
        used, begun = cpu_seconds(site.processes), time.monotonic()
        rows = [measured(site, "nothing", arguments.seconds)]
        print(f"CPU of the process: {(cpu_seconds(site.processes) - used) / (time.monotonic() - begun):.0%} of a core")
        for name, cut in site.cuts().items() if arguments.cut else ():
            rows.append(measured(site, name, arguments.cut, cut))
        site.load.end(thread)
    print(table(rows))
    return 1 if any(row["missed"] for row in rows) else 0


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--clients", type=int, default=500, help="how many listen (default 500)")
    parser.add_argument("--rate", type=float, default=10.0, help="alarms a second (default 10)")
    parser.add_argument("--seconds", type=float, default=30.0, help="how long it is measured undisturbed (default 30)")
    parser.add_argument("--cut", type=float, default=0.0, help="seconds for which each part is away (default: none is)")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
