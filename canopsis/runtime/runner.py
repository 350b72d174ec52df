"""The main loop of an engine process. It acknowledges messages only after writing and publishing their effects."""

import logging
import math
import random
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import chain
from uuid import uuid4

from canopsis.core.health import THROTTLE_BACKLOG, THROTTLE_LAG
from canopsis.core.source_health.observations import observe_dead_letter
from canopsis.errors import Fenced, StoreError, TransportError, WriteConflict, reason_of
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import RejectedMessage
from canopsis.runtime.manifest import Registry
from canopsis.runtime.messages.backlog import BacklogEstimate, size_of
from canopsis.runtime.messages.batcher import Batcher
from canopsis.runtime.messages.dead_letters import dead_letter_writes, minimal_insert
from canopsis.runtime.messages.intake import OVERLAPPING_BATCHES, READ_BYTES, STORM_READ_BYTES, Intake, ReceivedBatch
from canopsis.runtime.messages.outbox import Outbox
from canopsis.runtime.messages.pacing import BatchPacer
from canopsis.runtime.messages.poison_messages import (
    MAX_CRASHES,
    MAX_ISOLATION_SECONDS,
    as_plain_event,
    clear_markers,
    groups,
    halves,
    is_suspect,
    key_of,
)
from canopsis.runtime.messages.read_ahead import FindUrgent, ReadAhead, build_urgent_batches
from canopsis.runtime.monitoring.counters import Counters, Tally
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.partitions.assignment import Lease
from canopsis.runtime.partitions.fence import Fence
from canopsis.runtime.pipeline import BatchResult, Pipeline
from canopsis.runtime.settings import ProcessSettings
from canopsis.runtime.write_retry import Rejections, RetryingStore
from canopsis.store import dead_letters
from canopsis.store.coordination import marks, poison_messages
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.fences import Claim
from canopsis.store.mongo.operations import Writes
from canopsis.transport.connection import Connection, connect_with_retry
from canopsis.transport.consumer import Consumer, Delivery
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.timestamps import broker_adds_timestamps
from canopsis.transport.topology import bind, declare

_LOG = logging.getLogger(__name__)

_IDLE_SECONDS = 0.5
"""The longest wait for messages. A stop request or a partition change is noticed after at most this time."""

_RESTORE_SECONDS = 10.0
"""Seconds between redeclarations of bindings. The broker reports a deleted queue, but not a deleted binding."""

_MAX_FENCE_PAUSE = 2.0
_MAX_RECONNECT_PAUSE = 10.0
"""The maximum backoff before reconnecting to a broker that accepts the connection but then fails on the queues."""


@dataclass(frozen=True, slots=True)
class ProcessedBatch:
    """A batch of messages that the engines have processed, with its results and the database writes to apply."""

    messages: int
    taken: ReceivedBatch
    outcome: BatchResult
    writes: Writes
    claim: Claim


class StoppingError(Exception):
    """The process was asked to stop while it waited for the database."""


class LeaseLostError(TransportError):
    """Ends the broker connection of an instance that cannot reach the database, so that another one gets its queues."""


class Runner:
    """Consumes messages and runs the engines of one process until ``stop`` is set. Not thread-safe."""

    def __init__(
        self,
        settings: ProcessSettings,
        registry: Registry,
        *,
        pipeline: Pipeline,
        db: Store,
        counters: Counters,
        health: Health,
        stop: threading.Event,
    ) -> None:
        self._settings = settings
        self._registry = registry
        self._pipeline = pipeline
        self._db = db
        self._counters = counters
        self._health = health
        self._stop = stop
        self._store = RetryingStore(db, stop, health)
        self._fence = Fence(db, settings.process)
        self._process_id = uuid4().hex
        self._fences = 0
        self._losses = 0
        self.intake = Intake(settings.chain, settings.process, registry)
        self.overlaps_writes = pipeline.is_partitioned and self.intake.reads_only_partitions
        self.partitions: frozenset[int] = frozenset()
        """The partitions that this instance currently consumes."""
        self.backlog = BacklogEstimate()
        self.polled_at = time.monotonic()
        """When the main loop last asked the broker for messages. An idle process does that too."""
        self._oldest = math.inf

    def run(self, lease: Lease) -> None:
        """Process messages until ``stop`` is set, and reconnect whenever the broker connection is lost."""
        while not self._stop.is_set():
            self._pause()
            connection = connect_with_retry(
                self._settings.amqp, self._stop, self._settings.process, self._report_waiting_for_broker
            )
            if connection is None:
                break
            try:
                _Session(self, connection, lease).work()
            except LeaseLostError as error:
                self._health.set_state(f"waiting for the database: {error}")
            except TransportError as error:
                self._losses += 1
                self._health.set_state(f"waiting for the broker: {error}")
            finally:
                connection.close()
                # Another instance may take over these partitions now, so their cached state cannot be trusted.
                self.partitions = frozenset()
                self._fence.lose()
                self._pipeline.forget(None)
            while lease.is_lost() and not self._stop.is_set():
                self._stop.wait(_IDLE_SECONDS)

    def close(self) -> None:
        """Shut down the write threads. Call this after ``run`` has returned."""
        self._store.close()

    def _pause(self) -> None:
        """Back off before reconnecting. The delay doubles with each connection that completed no batch."""
        if self._losses:
            longest = min(_MAX_RECONNECT_PAUSE, 0.1 * 2 ** min(self._losses, 10))
            self._stop.wait(longest * random.uniform(0.5, 1.0))  # noqa: S311 - jitter, not security

    def _report_waiting_for_broker(self, error: TransportError, _pause: float) -> None:
        self._health.set_state(f"waiting for the broker: {error}")

    def max_messages(self) -> int:
        """Return how many broker messages to read at once."""
        return self.intake.pace.messages() * (OVERLAPPING_BATCHES if self.overlaps_writes else 1)

    def urgency_filter(self) -> FindUrgent | None:
        """Return the function that picks the events which may pass a storm, or None if there is no storm."""
        ctx = StoreContext(self._db)
        filters = (stage.engine.urgency_filter(ctx) for stage in self._pipeline.stages)
        return next(filter(None, filters), None) if self.overlaps_writes else None

    def handle(
        self, deliveries: Sequence[Delivery], outbox: Outbox, alive: Callable[[], object]
    ) -> list[ProcessedBatch]:
        """Run messages through the engines, then write and publish the results. The caller acknowledges them.

        Raises Fenced, TransportError, StoppingError.
        """
        try:
            return self._handle_batches(deliveries, outbox, alive)
        except WriteConflict as error:
            _LOG.warning("a batch cannot be written, trying again with the stored state: %s", error)
            self.forget()
            return self._set_conflicts_aside(deliveries, outbox, alive)

    def _set_conflicts_aside(
        self, deliveries: Sequence[Delivery], outbox: Outbox, alive: Callable[[], object]
    ) -> list[ProcessedBatch]:
        """Handle messages in ever smaller parts. An event that cannot be written on its own becomes a dead letter."""
        try:
            return self._handle_batches(deliveries, outbox, alive)
        except WriteConflict as error:
            reason = f"the event cannot be stored: {error}"
        self.forget()
        parts = halves(deliveries)
        if not parts and not self.store_dead_letter(as_plain_event(deliveries[0]), reason, alive):
            raise StoppingError
        return [batch for part in parts for batch in self._set_conflicts_aside(part, outbox, alive)]

    def _handle_batches(
        self, deliveries: Sequence[Delivery], outbox: Outbox, alive: Callable[[], object]
    ) -> list[ProcessedBatch]:
        """Split a backlog into batches that share no partition, and process each while the previous one is written."""
        parts = self.intake.split(deliveries) if self.overlaps_writes else [deliveries]
        batches: list[ProcessedBatch] = []
        unwritten: ProcessedBatch | None = None
        with self._store.writer(alive, in_background=len(parts) > 1) as writer:
            for part in parts:
                taken = self.take(part)
                if unwritten is not None and unwritten.taken.partitions & taken.partitions:
                    self._publish(unwritten, _rejected_documents(writer.finish()), outbox, alive)
                    unwritten = None
                batch = self._process(taken, len(part), alive)
                rejected = _rejected_documents(writer.finish()) if unwritten is not None else []
                writer.start(batch.writes, batch.claim)
                if unwritten is not None:
                    # The broker confirms these messages while the next batch is processed.
                    self._publish(unwritten, rejected, outbox, alive, wait=False)
                batches.append(unwritten := batch)
            self._publish(batches[-1], _rejected_documents(writer.finish()), outbox, alive)
        return batches

    def _process(self, taken: ReceivedBatch, messages: int, alive: Callable[[], object]) -> ProcessedBatch:
        """Run a batch through the engines, and retry while the database is unavailable."""
        while True:
            try:
                claim = self._fence.claim(taken.partitions)
                # Take the time after the fence, so that it is later than the previous owner's writes.
                ctx = StoreContext(self._db)
                outcome = self._pipeline.run(taken.batches, ctx)
                break
            except StoreError as error:
                if not self._store.wait(error, alive):
                    raise StoppingError from None
        taken.add_rejected(outcome)
        writes = outcome.write | dead_letter_writes(outcome.dead, ctx.now)
        return ProcessedBatch(messages=messages, taken=taken, outcome=outcome, writes=writes, claim=claim)

    def _publish(
        self,
        batch: ProcessedBatch,
        rejected: Rejections,
        outbox: Outbox,
        alive: Callable[[], object],
        *,
        wait: bool = True,
    ) -> None:
        """Publish the output of a written batch. Store what the database or the publisher rejected as dead letters."""
        rejected = rejected + outbox.publish(batch.outcome, wait=wait)
        if rejected:
            self._pipeline.forget(None)
            _rejected_documents(self._store.write(dead_letter_writes(rejected, time.time()), alive))
            self._observe_dead_letters(rejected)

    def take(self, deliveries: Sequence[Delivery]) -> ReceivedBatch:
        """Decode broker messages into a batch, and remember when the oldest was queued, to measure the lag."""
        taken = self.intake.take(deliveries)
        self._oldest = min(taken.oldest.values(), default=math.inf)
        return taken

    def reset_lag(self) -> None:
        """Reset the measured lag, because the queues are empty."""
        self._oldest = math.inf

    def waited(self) -> float:
        """Return the lag: the seconds since the oldest message of the current batch was queued."""
        return max(0.0, time.time() - self._oldest)

    def store_dead_letter(self, delivery: Delivery, reason: str, alive: Callable[[], object]) -> bool:
        """Store an unprocessable message as a dead letter. Returns False if the process is stopping."""
        engine = self.intake.engine_of(delivery.queue)
        _LOG.error("a message of %s becomes a dead letter: %s", delivery.queue, reason)
        self._pipeline.forget(None)
        dead_letter = minimal_insert(
            engine, delivery.body, reason, time.time(), (delivery.exchange, delivery.routing_key)
        )
        if self._store.write({dead_letters.COLLECTION: [dead_letter]}, alive) is None:
            return False
        self._counters.add({engine: Tally(1, 0, 0, 1)})
        self._observe_dead_letters([(engine, RejectedMessage.of(delivery, reason))])
        return True

    def mark_suspect(self, key: str, alive: Callable[[], object]) -> int | None:
        """Mark a suspected poison message as in progress. Return how many crashes it caused, or None if stopping."""
        while True:
            try:
                return poison_messages.begin(self._db, key, self._process_id)
            except StoreError as error:
                if not self._store.wait(error, alive):
                    return None

    def unmark_suspect(self, key: str) -> None:
        """Remove the marker of a suspected poison message, because the process survived it."""
        clear_markers(self._db, (key,))

    def forget(self) -> None:
        """Clear all engine caches, because their latest changes may not have been written."""
        self._pipeline.forget(None)

    def fenced(self, error: Fenced) -> None:
        """Clear all caches and back off, after another instance took over one of our partitions."""
        self._fences += 1
        self.intake.pace.halve()
        _LOG.warning("fenced, reading again from the queue: %s", error)
        self._fence.lose()
        self._pipeline.forget(None)
        self._stop.wait(min(0.05 * 2 ** min(self._fences, 10), _MAX_FENCE_PAUSE))

    def done(self, batch: ProcessedBatch) -> None:
        """Update the counters and the batch size after a batch has been acknowledged."""
        taken, outcome = batch.taken, batch.outcome
        self._fences = self._losses = 0
        seconds = sum(tally.seconds for tally in outcome.tallies.values())
        self.intake.pace.learn(batch.messages, taken.incoming(outcome), seconds)
        self.count(batch)

    def count(self, batch: ProcessedBatch) -> None:
        taken, outcome = batch.taken, batch.outcome
        taken.time_in(outcome, time.time())
        self._counters.add(outcome.tallies)
        self._counters.sources.add(outcome.counts)
        self._counters.observed.add(outcome.observed, time.time())
        self._observe_dead_letters(outcome.dead)
        self._counters.rules.add(outcome.rules)
        for engine, drop in outcome.drop:
            _LOG.debug("%s dropped %s by rule %s: %s", engine, drop.event_id, drop.rule, drop.reason)

    def _observe_dead_letters(self, rejections: Rejections) -> None:
        for _, dead in rejections:
            observations = observe_dead_letter(
                dead.body, dead.reason, routing_key=dead.origin.routing_key, is_invalid=bool(dead.field)
            )
            self._counters.observed.add(observations, time.time())

    def record_marks(self, passed: Sequence[tuple[str, str]], alive: Callable[[], object]) -> None:
        """Record that marker messages have been processed, and with them all earlier messages in their queues.

        ``passed`` has (marker id, queue) pairs. A backup sends the markers and waits for them, and resends any that is
        lost.
        """
        if passed:
            self._store.write(marks.drained_writes(passed), alive)

    def hold(self, consumer: Consumer, wanted: frozenset[int]) -> bool:
        """Switch to consuming the ``wanted`` partitions, between two batches. Return whether anything changed."""
        if wanted == self.partitions:
            return False
        lost, gained = self.partitions - wanted, wanted - self.partitions
        self.intake.unsubscribe(consumer, lost)
        self._fence.lose(lost | gained)
        self._pipeline.forget(lost | gained)
        self.partitions -= lost
        self.intake.subscribe(consumer, gained)
        self.partitions = wanted
        _LOG.info("partitions %s", sorted(wanted) or "none")
        return True

    def is_stopping(self) -> bool:
        return self._stop.is_set()

    def rest(self, seconds: float) -> None:
        if seconds > 0:
            self._stop.wait(seconds)

    def session_parts(self, connection: Connection) -> tuple[Outbox, Consumer]:
        """Declare the site's queues, and create the outbox and the consumer of a connection. Raises TransportError."""
        settings = self._settings.chain
        declare(connection, settings.topology(self._registry))
        # Only the first process buffers events. Later ones receive the batches that it formed.
        holds = not self.intake.shared_partitions
        outbox = Outbox(ConfirmingPublisher(connection), self._registry, settings.partitions, holds=holds)
        return outbox, Consumer(connection, stamped=broker_adds_timestamps(connection.version, self._settings.amqp))

    def restore(self, connection: Connection) -> None:
        """Redeclare the exchanges and bindings, in case they were deleted. Raises TransportError."""
        bind(connection, self._settings.chain.topology(self._registry))

    def running(self) -> bool:
        """Set the process state to "running", and return whether that is a change."""
        return self._health.set_state("running")


def _rejected_documents(rejected: Rejections | None) -> Rejections:
    """Return the documents that a finished write rejected. Raises StoppingError if the write was abandoned (None)."""
    if rejected is None:
        raise StoppingError
    return rejected


class _Session:
    """Consumes messages over one broker connection, until it is lost or the process stops."""

    def __init__(self, runner: Runner, connection: Connection, lease: Lease) -> None:
        self._runner = runner
        self._connection = connection
        self._lease = lease
        self._outbox, self._consumer = runner.session_parts(connection)
        self._restored = time.monotonic()
        self._batcher = Batcher()
        self._read_ahead = ReadAhead()
        self._unacknowledged: list[Delivery] = []
        self._uncounted: list[ProcessedBatch] = []
        self._bytes_in_progress = 0
        self._is_behind = False
        self._isolation_seconds = 0.0

    def work(self) -> None:
        runner, intake = self._runner, self._runner.intake
        intake.subscribe(self._consumer, frozenset())
        pacing = BatchPacer()
        while not runner.is_stopping():
            has_changed = runner.hold(self._consumer, self._lease.wanted)
            if runner.running() or has_changed:
                self._lease.hurry()
            limit = max(1, runner.max_messages() - len(self._unacknowledged))
            # Read more only step by step. A sudden backlog may be a storm, which the first batch has yet to show.
            enough_bytes = min(READ_BYTES, max(STORM_READ_BYTES // 4, 2 * self._bytes_in_progress))
            if not runner.overlaps_writes:
                enough_bytes = 0
            if find_urgent := runner.urgency_filter():
                self._pass_storm(find_urgent)
                # Use a smaller batch, because an urgent event that arrives meanwhile must wait for it.
                enough_bytes = STORM_READ_BYTES
            wait = self._batcher.seconds_left() if self._unacknowledged else _IDLE_SECONDS
            runner.polled_at = time.monotonic()
            deliveries = self._consumer.gather(limit, wait, enough_bytes=enough_bytes)
            is_full = len(deliveries) == limit or bool(self._consumer.buffered)
            self._restore()
            begun = time.monotonic()
            self._bytes_in_progress = size_of(deliveries)
            if not deliveries:
                runner.reset_lag()
            self._report_backlog()
            self._batch(deliveries)
            self._send_due(is_full=is_full)
            runner.backlog.learn(self._bytes_in_progress, time.monotonic() - begun)
            if deliveries:
                pause = pacing.seconds()
                if not is_full:
                    runner.rest(begun + pause - time.monotonic())
        self._flush_and_ack()
        self._consumer.close()

    def _pass_storm(self, find_urgent: FindUrgent) -> None:
        """Read ahead, unless a waiting message may have crashed this instance before."""
        self._consumer.receive()
        waiting = list(self._consumer.buffered)
        if any(map(is_suspect, waiting)):
            self._try_suspects_together(lambda: self._handle_urgent(waiting, find_urgent))
        else:
            self._handle_urgent(waiting, find_urgent)

    def _handle_urgent(self, waiting: Sequence[Delivery], find_urgent: FindUrgent) -> None:
        """Process the urgent events among the waiting messages. If that fails, they keep their place."""
        runner, consumer = self._runner, self._consumer
        try:
            splits = self._read_ahead.split(waiting, find_urgent)
            batches = []
            for urgent in build_urgent_batches(splits):
                batches += runner.handle(urgent, self._outbox, self._alive)
        except Fenced as error:
            runner.fenced(error)
            consumer.give_back()
        except TransportError:
            raise
        except Exception as error:  # noqa: BLE001 - the normal path waits for the database, and isolates bad events
            _LOG.warning("events cannot pass the storm, and wait for their turn: %s", reason_of(error))
            runner.forget()
        else:
            self._outbox.release()
            consumer.ack_buffered(self._read_ahead.remove(splits))
            for batch in batches:
                runner.count(batch)

    def _report_backlog(self) -> None:
        """Update the backlog estimate. Announce falling behind or catching up at once, as the API throttles on it."""
        runner = self._runner
        runner.backlog.update(self._bytes_in_progress + size_of(self._consumer.buffered))
        is_behind = runner.waited() > THROTTLE_LAG or runner.backlog.seconds > THROTTLE_BACKLOG
        if is_behind != self._is_behind:
            self._is_behind = is_behind
            self._lease.hurry()

    def _send_due(self, *, is_full: bool) -> None:
        if is_full or self._batcher.is_all_due():
            self._flush_and_ack()
        elif urgent := self._batcher.take_urgent():
            self._outbox.hurry(urgent)

    def _flush_and_ack(self) -> None:
        """Publish buffered events and wait for the confirms, then acknowledge all messages processed so far."""
        if not self._unacknowledged:
            return
        self._outbox.release()
        self._consumer.ack(self._unacknowledged)
        for batch in self._uncounted:
            self._runner.done(batch)
        passed = [mark for batch in self._uncounted for mark in batch.taken.marks]
        self._unacknowledged, self._uncounted = [], []
        self._batcher.all_sent()
        self._runner.record_marks(passed, self._alive)

    def _restore(self) -> None:
        # RabbitMQ does not read from a blocked connection.
        if time.monotonic() - self._restored > _RESTORE_SECONDS and not self._connection.blocked:
            self._runner.restore(self._connection)
            self._restored = time.monotonic()

    def _batch(self, deliveries: Sequence[Delivery]) -> None:
        suspects = sum(map(is_suspect, deliveries))
        # A failover makes all waiting messages suspect, and isolating each would delay them by minutes.
        if suspects > 1 and self._try_suspects_together(lambda: self._handle(deliveries)):
            return
        begun = time.monotonic()
        for group in groups(deliveries):
            if not (self._handle_suspect(group[0]) if is_suspect(group[0]) else self._handle(group)):
                return
        if suspects:
            self._limit_isolation(time.monotonic() - begun)

    def _limit_isolation(self, seconds: float) -> None:
        """Forget this instance's crash if isolating suspects finds no cause. It may just have been killed."""
        self._isolation_seconds += seconds
        if self._isolation_seconds > MAX_ISOLATION_SECONDS:
            self._isolation_seconds = 0.0
            self._runner.unmark_suspect(self._lease.instance.id)

    def _try_suspects_together(self, handle: Callable[[], object]) -> bool:
        """Call ``handle``, unless this instance crashed in an earlier such call. In that case, return False."""
        crashes = self._runner.mark_suspect(self._lease.instance.id, self._alive)
        if crashes == 0:
            try:
                handle()
            finally:
                self._runner.unmark_suspect(self._lease.instance.id)
        return not crashes

    def _handle_suspect(self, delivery: Delivery) -> bool:
        """Process a suspected poison message alone, or dead-letter it if it has crashed too many processes."""
        key = key_of(delivery)
        crashes = self._runner.mark_suspect(key, self._alive)
        if crashes is None:
            return False
        try:
            if crashes < MAX_CRASHES:
                return self._handle([delivery])
            reason = f"poison message: {crashes} processes died while handling only this message"
            self._runner.unmark_suspect(self._lease.instance.id)
            return self._dead_letter(delivery, reason)
        finally:
            # A crash skips this, and the marker that remains counts the crash.
            self._runner.unmark_suspect(key)

    def _handle(self, deliveries: Sequence[Delivery]) -> bool:
        """Process a group of messages. Returns False to skip the rest: the process is stopping or lost a partition."""
        try:
            batches = self._runner.handle(deliveries, self._outbox, self._alive)
        except StoppingError:
            return False
        except Fenced as error:
            self._flush_and_ack()
            self._runner.fenced(error)
            self._consumer.give_back()
            return False
        except TransportError, StoreError:
            raise
        except Exception as error:  # noqa: BLE001 - no message may stop the process
            return self._find_poison(deliveries, error)
        self._unacknowledged += deliveries
        self._uncounted += batches
        # Acknowledge redelivered messages at once, or another restart would make them look like poison messages.
        if self._outbox.holds and not deliveries[0].redelivered:
            hops = (events for batch in batches for events in batch.outcome.hops.values())
            self._batcher.see(list(chain.from_iterable(hops)))
        else:
            self._flush_and_ack()
        return True

    def _find_poison(self, deliveries: Sequence[Delivery], error: Exception) -> bool:
        """Bisect a failed group of messages. A message that fails on its own becomes a dead letter."""
        self._runner.forget()
        if len(deliveries) == 1:
            return self._dead_letter(deliveries[0], f"it cannot be handled: {reason_of(error)}")
        middle = len(deliveries) // 2
        return self._handle(deliveries[:middle]) and self._handle(deliveries[middle:])

    def _dead_letter(self, delivery: Delivery, reason: str) -> bool:
        # Acknowledgements are cumulative, so finish the earlier messages first.
        self._flush_and_ack()
        done = self._runner.store_dead_letter(delivery, reason, self._alive)
        if done:
            self._consumer.ack([delivery])
        return done

    def _alive(self) -> None:
        """Keep the broker connection open while waiting for the database. Raises LeaseLostError, TransportError."""
        if self._lease.is_lost():
            raise LeaseLostError("the lease has expired, so the queues are left to the other instances")
        self._connection.serve()
        self._report_backlog()
