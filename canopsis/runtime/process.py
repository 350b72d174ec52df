"""Starts an engine process, and shuts it down on SIGTERM."""

import logging
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Mapping

from canopsis.base import gc_tuning, log_format, malloc_tuning
from canopsis.base.clock_steps import watch_clock_steps
from canopsis.core.health import MAX_LISTED_ITEMS
from canopsis.errors import StoreError, bounded
from canopsis.runtime.beat import BeatPublisher, BeatScheduler, BeatTask
from canopsis.runtime.contract import Engine
from canopsis.runtime.manifest import Input, Registry
from canopsis.runtime.monitoring.counters import Counters
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.partitions.assignment import Instance, Lease
from canopsis.runtime.pipeline import Pipeline, stages_of
from canopsis.runtime.runner import Runner
from canopsis.runtime.settings import ProcessSettings
from canopsis.store import schema
from canopsis.store.coordination import leases
from canopsis.store.mongo import client
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

_LOG = logging.getLogger(__name__)

DRAIN_SECONDS = 8.0
"""Seconds that a stopping process has to finish its batch. Unacknowledged messages then return to the queues."""

_START_PAUSE = 1.0

_FAILURE_LENGTH = 300

_SWITCH_INTERVAL = 0.0005
"""The thread that writes a batch needs the GIL after each reply from MongoDB. By default it would wait 5 ms."""

_STOPPING = (signal.SIGTERM, signal.SIGINT)


def main(settings: ProcessSettings, registry: Registry, broken: Mapping[str, str] | None = None) -> int:
    """Run the engines of one process until SIGTERM or SIGINT, and return 0.

    Waits indefinitely for the database and the broker. Raises ConfigError if the engine chain is invalid. ``broken``
    has the load errors of extension engines, by name.
    """
    settings.chain.check(registry, broken)
    malloc_tuning.tune_malloc()
    log_format.write_to(sys.stdout, logging.INFO)
    stop = threading.Event()
    # Block the signals in all threads, and wait for them in a dedicated one. A signal handler could interrupt code that
    # holds the lock inside ``stop``, and deadlock.
    signal.pthread_sigmask(signal.SIG_BLOCK, _STOPPING)
    threading.Thread(target=_await_signal, args=(stop,), name="signals", daemon=True).start()
    watch_clock_steps()
    with client.opened(settings.store) as db:
        process = Process(settings, registry, db, stop)
        # Creating the engines has imported their code.
        gc_tuning.tune_garbage_collector()
        malloc_tuning.trim_heap()
        if process.overlaps_writes:
            sys.setswitchinterval(_SWITCH_INTERVAL)
        process.run()
    return 0


class Process:
    """Assembles the components of an engine process. ``host`` is the host name used in leases and metrics."""

    def __init__(
        self, settings: ProcessSettings, registry: Registry, db: Store, stop: threading.Event, host: str = ""
    ) -> None:
        self._settings = settings
        self._registry = registry
        self._db = db
        self._stop = stop
        self._instance = Instance(
            settings.process, host or socket.gethostname(), settings.instance, settings.store.lease_time
        )
        self._engines = make_engines(settings, registry)
        self._health = Health()
        self.counters = Counters(tuple(self._engines))
        entries = settings.chain.entries(settings.process, registry)
        pipeline = Pipeline(stages_of(settings.chain, settings.process, self._engines, entries))
        self._runner = Runner(
            settings, registry, pipeline=pipeline, db=db, counters=self.counters, health=self._health, stop=stop
        )
        self.overlaps_writes = self._runner.overlaps_writes
        shared = self._runner.intake.shared_partitions
        self._lease = Lease(db, self._instance, shared, self._facts)
        self._beats = self._make_beats()

    def run(self) -> None:
        """Process messages until ``stop`` is set, then release the leases."""
        self._health.set_state(f"starting {', '.join(self._engines)}")
        if not self._await_database():
            return
        self._lease.start()
        for beats in self._beats:
            beats.start()
        try:
            self._runner.run(self._lease)
        finally:
            self._runner.close()
            for beats in self._beats:
                beats.end()
            for engine, _ in self._engines.values():
                engine.close()
            self._lease.end(_failure(sys.exception()))
            self._health.set_state("stopped")

    def _await_database(self) -> bool:
        """Wait until the database is reachable and migrated. Returns False if the process is stopped first."""
        while not self._stop.is_set():
            try:
                if schema.version(self._db) == schema.VERSION:
                    leases.note_chain(self._db, self._settings.chain.documents(self._registry))
                    self._lease.announce()
                    return True
                self._health.set_state("waiting for the database's migration: run canopsis migrate")
            except StoreError as error:
                self._health.set_state(f"waiting for the database: {error}")
            self._stop.wait(_START_PAUSE)
        return False

    def _make_beats(self) -> list[BeatScheduler]:
        chain, manifests = self._settings.chain, self._registry
        intake, runner = self._runner.intake, self._runner
        periodic = [
            BeatTask(
                engine,
                chain.engine(engine.name).beat_interval,
                lambda engine=engine: intake.queues(engine.name, runner.partitions),  # type: ignore[misc]
                beats=manifests[engine.name].beats and not manifests[engine.name].timers,
                measured=chain.is_fed(engine.name, self._registry),
            )
            for engine, _ in self._engines.values()
        ]
        timed = (engine for engine, _ in self._engines.values() if manifests[engine.name].timers)
        timers = [BeatTask(engine, manifests[engine.name].timer_interval, measured=False) for engine in timed]
        threads = {f"{self._settings.process} beat": periodic, f"{self._settings.process} timers": timers}
        return [
            BeatScheduler(self._db, BeatPublisher(self._settings.amqp, name), self._instance, self.counters, thread)
            for name, thread in threads.items()
            if thread
        ]

    def _facts(self) -> Document:
        return {
            "pid": os.getpid(),
            "schema": schema.VERSION,
            "engines": list(self._engines),
            "partitions": sorted(self._runner.partitions),
            "counters": self.counters.documents(),
            "sources": self.counters.sources.documents(),
            "state": self._health.state,
            "waited": round(self._runner.waited(), 1),
            "poll_age": round(time.monotonic() - self._runner.polled_at, 1),
            "backlog": round(self._runner.backlog.seconds, 1),
            "beats": {name: why for beats in self._beats for name, why in beats.failures().items()},
            "stuck_beats": [name for beats in self._beats for name in beats.stuck_engines()],
            "skipped": {
                name: {"count": len(items), "items": items[:MAX_LISTED_ITEMS]}
                for name, (engine, _) in self._engines.items()
                if (items := engine.failed_items.names())
            },
        }


def make_engines(settings: ProcessSettings, registry: Registry) -> dict[str, tuple[Engine, Input]]:
    """Create the engines of this process. Maps each name to the engine and its input type."""
    chain = settings.chain
    engines = {}
    for own in chain.of_process(settings.process):
        manifest = registry[own.name]
        engines[own.name] = (manifest.engine(own.options, chain.partitions), manifest.input)
    return engines


def _failure(error: BaseException | None) -> str:
    """Describe the exception that ends the process. Returns an empty string for a clean shutdown."""
    return bounded(f"{type(error).__name__}: {error}", _FAILURE_LENGTH) if error is not None else ""


def _await_signal(stop: threading.Event) -> None:
    signal.sigwait(_STOPPING)
    stop.set()
    time.sleep(DRAIN_SECONDS)  # noqa: TID251 - a grace period; a normal exit ends this daemon thread first
    _LOG.warning("not finished within %s s: unacknowledged messages return to the queues", DRAIN_SECONDS)
    logging.shutdown()
    os._exit(0)
