"""Real RabbitMQ and MongoDB servers on private ports, which tests can kill, freeze and restart.

The programs come from the prefix that run-tests.sh fills, or from the one in ``CANOPSIS_TEST_PREFIX``. It must have
``opt/mongodb``, ``opt/rabbitmq-server`` and ``opt/erlang``, each with the ``current`` link that packages/ creates.
"""

import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Self

import pymongo
from pymongo.errors import OperationFailure, PyMongoError
from pymongo.read_concern import ReadConcern

from canopsis.errors import CanopsisError, TransportError
from canopsis.ops import wait
from canopsis.store import migrations, rules
from canopsis.store.mongo.client import Store, opened
from canopsis.store.mongo.settings import StoreSettings
from canopsis.transport.connection import connect
from canopsis.transport.settings import AmqpSettings
from tests.support.checkout import CACHE

VARIABLE = "CANOPSIS_TEST_PREFIX"
ENGINE = (sys.executable, "-c", "import sys; from canopsis.cli.engine import main; sys.exit(main(sys.argv[1:]))")
"""The command ``canopsis engine`` of the checkout."""

START_SECONDS = 90.0
HOST = "127.0.0.1"
PROCESS = os.environ.get("PYTEST_XDIST_WORKER", "gw0")
"""The name of this pytest-xdist worker."""

_MIGRATED_SCHEMAS: set[object] = set()
_HASH_OF_NO_DOCUMENTS = "d41d8cd98f00b204e9800998ecf8427e"

SHORT_CHAIN = """
[chain]
partitions = 2
[engine:cleaner_events]
process = cleaner
next = event_filter
[engine:dead_letters]
process = cleaner
[engine:event_filter]
next = context
[engine:context]
next = alarm
[engine:alarm]
next = perfdata
resolve_delay = 1
beat_interval = 1
[engine:perfdata]
next = eventstore
[engine:eventstore]
"""
"""etc/amqp2engines.conf of a small site whose alarms are resolved at once."""

_RABBITMQ_CONF = """
listeners.tcp.default = 127.0.0.1:{port}
loopback_users.guest = true
default_vhost = canopsis
log.file.level = warning
vm_memory_high_watermark.absolute = 2GB
disk_free_limit.absolute = 100MB
max_message_size = 134217728
"""


class MissingServerError(Exception):
    """A server program is not installed in the test prefix."""


def servers_prefix() -> Path:
    return Path(os.environ.get(VARIABLE) or CACHE / "servers")


def locate(package: str, *patterns: str) -> Path:
    """Return the first file of ``package`` that matches one of ``patterns``, tried in order."""
    root = servers_prefix() / "opt" / package / "current"
    for pattern in patterns:
        for path in sorted(root.resolve().glob(pattern)):
            return path
    raise MissingServerError(f"there is no {patterns[0]} in {root}. Install it with `./run-tests.sh set-up`.")


def reserve_block(first_port: int) -> bool:
    """Reserve the block of ports that begins at ``first_port``. Return False if a test process on this host has it."""
    with socket.socket(socket.AF_UNIX) as reservation:
        try:
            reservation.bind(f"\0canopsis-test-ports-{first_port}")
        except OSError:
            return False
        reservation.detach()  # the kernel releases the name when this process exits
    return True


def _reserve_ports() -> Iterator[int]:
    """Yield ports below the ephemeral range, from blocks that no other test process on this host holds."""
    block_size = 100
    for first in range(10_100, 24_000, block_size):  # Browsers refuse to connect to port 10080.
        if reserve_block(first):
            yield from range(first, first + block_size)


_PORTS = _reserve_ports()
_PORTS_LOCK = threading.Lock()


def free_port() -> int:
    """Return a free loopback port that neither this process nor another test process has used."""
    with _PORTS_LOCK:
        for port in _PORTS:
            with suppress(OSError), socket.create_server((HOST, port)):
                return port
    raise AssertionError("the test processes on this host have used all their ports")


def start_engine(prefix: Path, name: str) -> subprocess.Popen[bytes]:
    """Start the engine process ``name``, with its configuration and log in ``prefix``."""
    with (prefix / f"{name}.log").open("ab") as log:
        return subprocess.Popen(
            [*ENGINE, "run", name],
            env=os.environ | {"CANOPSIS_PREFIX": str(prefix)},
            stdout=log,
            stderr=log,
            stdin=subprocess.DEVNULL,
        )


def listening(port: int) -> bool:
    """Return whether ``port`` is open on loopback."""
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def eventually(probe: Callable[[], object], timeout: float = 60.0):
    """Wait until ``probe`` returns a truthy value, or fail the test after ``timeout`` seconds.

    A probe that raises is retried, because the data that it reads may not exist yet.
    """
    failed: list[Exception] = []

    def answer_of() -> object:
        failed.clear()
        try:
            return probe()
        except (AssertionError, LookupError, OSError, PyMongoError, CanopsisError) as error:
            failed.append(error)
            return None

    answer = wait.until(answer_of, timeout)
    assert answer, f"{probe} returned {failed or answer!r} for {timeout} s"


_RAM_DISK = Path("/dev/shm")  # noqa: S108 - mkdtemp makes a private folder in it
_MIN_RAM_DISK_BYTES = 7 << 30


@dataclass
class Server:
    """A test server. ``folder`` holds its data, and ``process`` is set while it runs."""

    folder: Path
    port: int = field(default_factory=free_port)
    process: subprocess.Popen[bytes] | None = field(default=None, repr=False)
    leader: int | None = None
    """The pid of the main process, even if another test process started it."""
    is_shared: bool = False
    """Whether tests of other processes use it at the same time."""
    signals: int = field(default=0, init=False)
    """Grows whenever a test stops, kills or freezes it."""

    def ports(self) -> dict[str, int]:
        """Return the fields that hold its ports."""
        return {name: value for name, value in vars(self).items() if name.endswith("port")}

    def remove_data(self):
        """Delete the data of a stopped server, and keep its logs."""
        shutil.rmtree((self.folder / "data").resolve(), ignore_errors=True)

    def keep_data_in_memory(self):
        """Put the data on a RAM disk, if there is a large one. Writes to MongoDB are three times as fast there."""
        if _RAM_DISK.is_dir() and shutil.disk_usage(_RAM_DISK).free >= _MIN_RAM_DISK_BYTES:
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / "data").unlink(missing_ok=True)
            (self.folder / "data").symlink_to(tempfile.mkdtemp(prefix="canopsis-tests-", dir=_RAM_DISK))

    def _assert_private(self):
        assert not self.is_shared, f'other tests use this server: mark the test own_server("{self.folder.name}")'

    def command(self) -> list[str]:
        """Return the command that runs the server in the foreground."""
        raise AssertionError("each server has its own command")

    def environment(self) -> dict[str, str]:
        """Return the environment of the server."""
        return dict(os.environ)

    def is_responding(self) -> bool:
        """Return whether the server is ready for requests."""
        raise AssertionError("each server has its own question")

    def start(self):
        """Start the server and wait until it answers."""
        self.launch()
        outcome = wait.until(lambda: "ended" if self.has_ended() else self.is_responding() and "answers", START_SECONDS)
        if outcome != "answers":
            tail = (self.folder / "output.log").read_text(errors="replace")[-2000:]
            raise AssertionError(f"{self.folder.name} does not answer; its output ends in:\n{tail}")

    def has_ended(self) -> bool:
        """Return whether the launched process has exited."""
        return self.process is None or self.process.poll() is not None

    @contextmanager
    def running(self) -> Iterator[Self]:
        """Run the server for the duration of the block, and clean up afterwards."""
        try:
            self.start()
            yield self
        finally:
            self.kill()

    def launch(self):
        """Start the server and do not wait."""
        self._assert_private()
        self.folder.mkdir(parents=True, exist_ok=True)
        with (self.folder / "output.log").open("ab") as log:
            self.process = subprocess.Popen(
                self.command(),
                env=self.environment(),
                stdout=log,
                stderr=log,
                stdin=subprocess.DEVNULL,
                start_new_session=True,
            )
        self.leader = self.process.pid

    def kill(self):
        """Kill the server and all its children."""
        self._end(signal.SIGKILL)

    def stop(self):
        """Stop the server gracefully."""
        self._end(signal.SIGTERM)

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Suspend the server during the block. Its connections stay open but get no response."""
        try:
            self._signal_all(signal.SIGSTOP)
            # On a busy host, a thread may still respond after the signal was sent.
            assert wait.until(lambda: all(stopped(pid) for pid in self.pids()), 60)
            yield
        finally:
            self._signal_all(signal.SIGCONT)

    def pids(self) -> list[int]:
        """Return the processes of the server."""
        return [] if self.leader is None else session_pids(self.leader)

    def _signal_all(self, number: signal.Signals):
        self._assert_private()
        self.signals += 1
        for pid in self.pids():
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def _end(self, number: signal.Signals):
        if self.leader is None:
            return
        self._signal_all(number)
        wait.until(lambda: self.leader not in self.pids(), 20)
        self._signal_all(signal.SIGKILL)
        if self.process is not None:
            self.process.wait(20)
        wait.until(lambda: not self.pids() and not listening(self.port), 20)
        self.process = self.leader = None


def stopped(pid: int) -> bool:
    """Return whether every thread of a process is suspended."""
    try:
        states = [stat.read_text().rpartition(")")[2].split()[0] for stat in Path(f"/proc/{pid}/task").glob("*/stat")]
    except OSError:
        return False  # a thread has just exited
    return all(state in "TtZX" for state in states)


@dataclass
class RabbitMQ(Server):
    """A broker with the user ``guest``, and the virtual host that its settings name."""

    vhost: str = "canopsis"
    dist_port: int = field(default_factory=free_port)
    epmd_port: int = field(default_factory=free_port)

    def command(self) -> list[str]:
        return [str(self._script("rabbitmq-server"))]

    def environment(self) -> dict[str, str]:
        conf, plugins = self.folder / "rabbitmq.conf", self.folder / "enabled_plugins"
        if not self.is_shared:
            conf.write_text(_RABBITMQ_CONF.format(port=self.port))
            plugins.write_text("[].\n")
        erlang = locate("erlang", "**/releases").parent / "bin"
        return os.environ | {
            "PATH": f"{erlang}:{os.environ['PATH']}",
            "HOME": str(self.folder),
            "RABBITMQ_NODENAME": f"test{self.port}@localhost",
            "RABBITMQ_NODE_PORT": str(self.port),
            "RABBITMQ_DIST_PORT": str(self.dist_port),
            "ERL_EPMD_PORT": str(self.epmd_port),
            "ERL_EPMD_ADDRESS": HOST,
            "RABBITMQ_MNESIA_BASE": str(self.folder / "data"),
            "RABBITMQ_LOG_BASE": str(self.folder / "log"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(plugins),
            "RABBITMQ_CONFIG_FILE": str(conf),
            # As on a single-host site.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+SP 50:50 +sbwt none +sbwtdcpu none +sbwtdio none",
            "RABBITMQ_CTL_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none",
        }

    def settings(self) -> AmqpSettings:
        """Return the broker's connection settings."""
        hosts = ((HOST, self.port),)
        return AmqpSettings(hosts=hosts, vhost=self.vhost, password="guest", heartbeat=6.0, write_timeout=5.0)

    def add_vhost(self):
        """Create the virtual host, with all permissions for ``guest``. One call is faster than two commands."""
        vhost, everything = f'<<"{self.vhost}">>', '<<".*">>, <<".*">>, <<".*">>'
        self.ctl(
            "eval",
            f'ok = rabbit_vhost:add({vhost}, <<"test">>), '
            f'ok = rabbit_auth_backend_internal:set_permissions(<<"guest">>, {vhost}, {everything}, <<"test">>).',
        )

    def is_responding(self) -> bool:
        if not listening(self.port):
            return False
        try:
            connect(self.settings()).close()
        except TransportError:
            return False
        return True

    def _end(self, number: signal.Signals):
        super()._end(number)
        # epmd runs in its own session, and can be stopped only after its node has exited.
        epmd = locate("erlang", "**/bin/epmd")
        subprocess.run([str(epmd), "-kill"], env=self.environment(), capture_output=True, timeout=20, check=False)

    def ctl(self, *arguments: str) -> str:
        """Run rabbitmqctl and return what it prints."""
        if arguments[0] in ("set_vm_memory_high_watermark", "set_disk_free_limit"):
            self._assert_private()
        command = [str(self._script("rabbitmqctl")), *arguments]
        done = subprocess.run(command, env=self.environment(), capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout

    def _script(self, name: str) -> Path:
        # Use the upstream scripts. The wrappers in sbin need a site's configuration.
        return locate("rabbitmq-server", f"server/sbin/{name}", f"**/rabbitmq_server-*/sbin/{name}")


@dataclass
class MongoDB(Server):
    """A single-member replica set. ``parameters`` are additional ``--setParameter`` values."""

    parameters: tuple[str, ...] = ()
    cache_gb: float = 0.5
    replica_set: str = "canopsis"
    flags: tuple[str, ...] = ()
    snapshot_seconds: int = 0  # as on a site
    namespace: str = ""
    """The prefix of the database names."""

    def full_name(self, name: str) -> str:
        """Return the name that a database of the test has on the server."""
        return self.namespace + name

    def command(self) -> list[str]:
        data = self.folder / "data"
        data.mkdir(parents=True, exist_ok=True)
        options = {
            "--port": str(self.port),
            "--bind_ip": HOST,
            "--dbpath": str(data),
            "--replSet": self.replica_set,
            "--wiredTigerCacheSizeGB": str(self.cache_gb),
            "--unixSocketPrefix": str(self.folder),
        }
        common = (
            "diagnosticDataCollectionEnabled=false",
            "ttlMonitorSleepSecs=1",
            f"minSnapshotHistoryWindowInSeconds={self.snapshot_seconds}",
        )
        parameters = [f"--setParameter={value}" for value in (*common, *self.parameters)]
        return [
            str(locate("mongodb", "**/mongod")),
            "--quiet",
            *self.flags,
            *parameters,
            *(part for pair in options.items() for part in pair),
        ]

    def settings(self) -> StoreSettings:
        """Return the database's connection settings."""
        hosts, database = ((HOST, self.port),), self.full_name("canopsis")
        return StoreSettings(hosts=hosts, database=database, connect_timeout=1.0, timeout=10.0)

    def is_responding(self) -> bool:
        with pymongo.MongoClient(HOST, self.port, directConnection=True, serverSelectionTimeoutMS=1000) as client:
            try:
                hello = client.admin.command("hello")
                if not hello.get("setName"):
                    member = {"_id": 0, "host": f"{HOST}:{self.port}"}
                    client.admin.command("replSetInitiate", {"_id": self.replica_set, "members": [member]})
                return bool(hello.get("isWritablePrimary"))
            except PyMongoError:
                return False

    @contextmanager
    def database(self, name: str) -> Iterator[Store]:
        """Yield an empty database, and drop it afterwards."""
        with opened(with_long_timeout(self.settings())) as db:
            empty = db.client[self.full_name(name)]
            drop(empty)
            yield empty
            drop(empty)

    @contextmanager
    def migrated_database(self, name: str) -> Iterator[Store]:
        """Yield a database with the current schema and no documents. It is kept, so that its next use is quick."""
        with opened(with_long_timeout(self.settings())) as db:
            yield emptied(db.client[self.full_name(name)])


class Member(MongoDB):
    """A member of a replica set that ``replica_set`` initiates."""

    def is_responding(self) -> bool:
        return listening(self.port)

    def client(self) -> pymongo.MongoClient:
        """Return a client of this member alone."""
        return pymongo.MongoClient(HOST, self.port, directConnection=True)


@contextmanager
def replica_set(folder: Path, *, can_fail_over: bool = False) -> Iterator[list[Member]]:
    """Run a replica set of three voting members. The first is the primary, and by default the only possible one."""
    with ExitStack() as stack:
        members = [stack.enter_context(Member(folder / f"member{n}", cache_gb=0.25).running()) for n in range(3)]
        listed = [
            {"_id": n, "host": f"{HOST}:{member.port}", "priority": int(n == 0) + can_fail_over}
            for n, member in enumerate(members)
        ]
        admin = stack.enter_context(members[0].client()).admin
        admin.command("replSetInitiate", {"_id": "canopsis", "members": listed})

        def states() -> list[str]:
            return [member["stateStr"] for member in admin.command("replSetGetStatus")["members"]]

        eventually(lambda: states() == ["PRIMARY", "SECONDARY", "SECONDARY"], START_SECONDS)
        eventually(lambda: admin.command("hello")["isWritablePrimary"])
        yield members


def drop(db: Store):
    """Drop a database."""
    _end_orphans(db)
    db.client.drop_database(db.name)


def _end_orphans(db: Store):
    """End the transactions of killed processes: MongoDB would keep their locks for a minute or more.

    Other tests use the server at the same time, so only a transaction whose connection is gone counts.
    """
    admin = db.client.get_database("admin", read_concern=ReadConcern("local"))

    def current(**condition: object) -> list[dict]:
        stages = [{"$currentOp": {"allUsers": True, "idleConnections": True}}, {"$match": condition}]
        return list(admin.aggregate(stages))

    for session in current(type="idleSession", transaction={"$exists": True}):
        if not current(type="op", connectionId=session["connectionId"]):
            admin.command("killSessions", [session["lsid"]])


def emptied(db: Store) -> Store:
    """Return a database with the current schema and no documents. Only what a test has changed is restored."""
    _end_orphans(db)
    db[migrations.META].delete_many({"_id": {"$ne": "schema"}})
    hashes = db.command("dbHash")["collections"]
    for name, content in hashes.items():
        if name != migrations.META and content != _HASH_OF_NO_DOCUMENTS:
            db[name].delete_many({})
    if _schema_of(db, hashes) not in _MIGRATED_SCHEMAS:
        migrations.ensure(db)
        # A new database gets the default rules, and a reused one has lost them. Every test starts without.
        for name in (rules.COLLECTION, rules.VERSIONS):
            db[name].delete_many({})
        _MIGRATED_SCHEMAS.add(_schema_of(db, db.command("dbHash")["collections"]))
    return db


def _schema_of(db: Store, hashes: dict[str, str]) -> object:
    """Return a value that changes when a test adds or drops a collection or an index, or sets the schema version."""
    return frozenset(hashes), db.command("dbStats")["indexes"], hashes.get(migrations.META)


def add_database_user(db: Store, name: str, password: str):
    """Create a user, unless another test has. The test servers check passwords, but not roles."""
    try:
        db.client.admin.command("createUser", name, pwd=password, roles=["readWriteAnyDatabase"])
    except OperationFailure as error:
        if "already exists" not in str(error):
            raise


def with_long_timeout(settings: StoreSettings) -> StoreSettings:
    """Return ``settings`` with a long timeout, for the test's own queries."""
    return replace(settings, connect_timeout=10.0, timeout=60.0)


def session_pids(leader: int) -> list[int]:
    """Return the live processes in the session of ``leader``."""
    pids = []
    for entry in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = entry.read_text().rpartition(")")[2].split()
        except OSError:
            continue
        if int(fields[3]) == leader and fields[0] != "Z":
            pids.append(int(entry.parent.name))
    return pids
