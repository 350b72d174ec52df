"""Consume → engines in memory → write → publish confirmed → acknowledge: the order that loses nothing."""

from __future__ import annotations

import logging
import math
import random
import threading
import time
from collections.abc import Callable, Sequence

from canopsis.core.health import BEHIND
from canopsis.errors import Fenced, StoreError, TransportError, reason_of
from canopsis.runtime.context import StoreContext
from canopsis.runtime.manifest import Registry
from canopsis.runtime.messages.batcher import Batcher
from canopsis.runtime.messages.dead_letters import letters, minimal
from canopsis.runtime.messages.intake import Intake, Taken
from canopsis.runtime.messages.outbox import Outbox
from canopsis.runtime.messages.pacing import Pacing
from canopsis.runtime.messages.poison_messages import MOST_DEATHS, end_all, groups, is_suspect, key_of
from canopsis.runtime.monitoring.counters import Counters, Tally
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.partitions.assignment import Lease
from canopsis.runtime.partitions.fence import Fence
from canopsis.runtime.pipeline import Outcome, Pipeline
from canopsis.runtime.settings import ProcessSettings
from canopsis.runtime.write_retry import SafeStore
from canopsis.store import dead_letters
from canopsis.store.coordination import marks, poison_messages
from canopsis.store.mongo.client import Store
from canopsis.transport.connection import Connection, connect_for_ever
from canopsis.transport.consumer import Consumer, Delivery
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.timestamps import stamps
from canopsis.transport.topology import bind, declare

_LOG = logging.getLogger(__name__)

_IDLE_SECONDS = 0.5
"""How long one look at the broker may wait: a stop or a change of partitions is seen after it."""

_RESTORE_SECONDS = 10.0
"""A queue that is deleted ends our subscription; of a binding that is, nobody tells us."""

_LONGEST_FENCE_PAUSE = 2.0
_LONGEST_PAUSE = 10.0
"""Before a broker that lets us in and then refuses the queues is tried again."""


class Runner:
    """Runs the engines of one process until ``stop`` is set. For one thread."""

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
        self._store = SafeStore(db, stop, health)
        self._fence = Fence(db, settings.process)
        self._fences = 0
        self._losses = 0
        self.intake = Intake(settings.chain, settings.process, registry)
        self.partitions: frozenset[int] = frozenset()
        """The partitions that are read now."""
        self._oldest = math.inf

    def run(self, lease: Lease) -> None:
        """Read and work until ``stop`` is set; connect again whenever the broker is lost."""
        while not self._stop.is_set():
            self._pause()
            connection = connect_for_ever(
                self._settings.amqp, self._stop, self._settings.process, self._say_waiting_for_broker
            )
            if connection is None:
                break
            try:
                _Session(self, connection, lease).work()
            except TransportError as error:
                self._losses += 1
                self._health.say(f"waiting for the broker: {error}")
            finally:
                connection.close()
                # Who reads these partitions now is not known: nothing remembered of them can be trusted.
                self.partitions = frozenset()
                self._fence.lose()
                self._pipeline.forget(None)

    def close(self) -> None:
        """Give the threads back; after ``run``."""
        self._store.close()

    def _pause(self) -> None:
        """Wait before the next connection: longer after each that did not bring a batch through."""
        if self._losses:
            longest = min(_LONGEST_PAUSE, 0.1 * 2**self._losses)
            self._stop.wait(longest * random.uniform(0.5, 1.0))  # noqa: S311 - spreads load, guards nothing

    def _say_waiting_for_broker(self, error: TransportError, _pause: float) -> None:
        self._health.say(f"waiting for the broker: {error}")

    def handle(self, taken: Taken, outbox: Outbox, alive: Callable[[], object]) -> Outcome | None:
        """Do all that follows from ``taken``, but the acknowledge; None when ``stop`` came first.

        Raises Fenced, TransportError.
        """
        while True:
            try:
                claim = self._fence.claim(taken.partitions)
                # After the fence: what its former holder did came before this batch.
                ctx = StoreContext(self._db)
                outcome = self._pipeline.run(taken.batches, ctx)
                break
            except StoreError as error:
                if not self._store.wait(error, alive):
                    return None
        taken.count_in(outcome)
        writes = outcome.write | letters(outcome.dead, ctx.now)
        bad = self._store.write(writes, alive, claim)
        if bad is None:
            return None
        bad += outbox.publish(outcome)
        if bad:
            self._pipeline.forget(None)
            if self._store.write(letters(bad, ctx.now), alive) is None:
                return None
        return outcome

    def take(self, deliveries: Sequence[Delivery]) -> Taken:
        """Return what is in ``deliveries``; see ``waited``."""
        taken = self.intake.take(deliveries)
        self._oldest = min(taken.oldest.values(), default=math.inf)
        return taken

    def rested(self) -> None:
        """Note that nothing waits."""
        self._oldest = math.inf

    def waited(self) -> float:
        """Return for how many seconds the events that are handled now have been on their way to here."""
        return max(0.0, time.time() - self._oldest)

    def put_aside(self, delivery: Delivery, reason: str, alive: Callable[[], object]) -> bool:
        """Make a dead letter of a message that cannot be handled at all; False when ``stop`` came first."""
        engine = self.intake.engine_of(delivery.queue)
        _LOG.error("a message of %s becomes a dead letter: %s", delivery.queue, reason)
        self._pipeline.forget(None)
        letter = minimal(engine, delivery.body, reason, time.time(), (delivery.exchange, delivery.routing_key))
        if self._store.write({dead_letters.COLLECTION: [letter]}, alive) is None:
            return False
        self._counters.add({engine: Tally(1, 0, 0, 1)})
        return True

    def begin_trial(self, key: str, alive: Callable[[], object]) -> int | None:
        """Mark a message that is handled alone; return how many processes died of it, None when ``stop`` came first."""
        while True:
            try:
                return poison_messages.begin(self._db, key)
            except StoreError as error:
                if not self._store.wait(error, alive):
                    return None

    def end_trial(self, key: str) -> None:
        """Take the mark away: whatever came of the message, nobody died."""
        end_all(self._db, (key,))

    def forget(self) -> None:
        """Have the engines forget everything: what they did last is not known to be written."""
        self._pipeline.forget(None)

    def fenced(self, error: Fenced) -> None:
        """Forget everything: another instance has a partition that this one took for its own."""
        self._fences += 1
        self.intake.pace.halve()
        _LOG.warning("fenced, reading again from the queue: %s", error)
        self._fence.lose()
        self._pipeline.forget(None)
        self._stop.wait(min(0.05 * 2**self._fences, _LONGEST_FENCE_PAUSE))

    def done(self, messages: int, taken: Taken, outcome: Outcome) -> None:
        """Count a batch that is acknowledged."""
        self._fences = self._losses = 0
        self.intake.pace.learn(messages, taken.incoming(outcome))
        taken.time_in(outcome, time.time())
        self._counters.add(outcome.tallies)
        self._counters.sources.add(outcome.counts)
        self._counters.rules.add(outcome.rules)
        for engine, drop in outcome.drop:
            _LOG.debug("%s dropped %s by rule %s: %s", engine, drop.event_id, drop.rule, drop.reason)

    def tell_marks(self, passed: Sequence[tuple[str, str]], alive: Callable[[], object]) -> None:
        """Tell who waits for marks that all before them is acknowledged. One that is lost here is sent again."""
        if passed:
            self._store.write(marks.passed(passed), alive)

    def hold(self, consumer: Consumer, wanted: frozenset[int]) -> bool:
        """Give up and take over partitions, between two batches; tell whether anything changed."""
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
        """Tell whether ``stop`` is set."""
        return self._stop.is_set()

    def rest(self, seconds: float) -> None:
        """Do nothing for so long, unless ``stop`` comes; nothing at all for none."""
        if seconds > 0:
            self._stop.wait(seconds)

    def session_parts(self, connection: Connection) -> tuple[Outbox, Consumer]:
        """Declare the queues of the site and return what publishes and what consumes. Raises TransportError."""
        chain = self._settings.chain
        declare(connection, chain.topology(self._registry))
        # Once, at the door: behind it the batches come as they were made there.
        holds = not self.intake.shared_partitions
        outbox = Outbox(ConfirmingPublisher(connection), self._registry, chain.partitions, holds=holds)
        return outbox, Consumer(connection, stamped=stamps(connection.version, self._settings.amqp))

    def restore(self, connection: Connection) -> None:
        """Make exchanges and bindings again that somebody deleted. Raises TransportError."""
        bind(connection, self._settings.chain.topology(self._registry))

    def running(self) -> bool:
        """Note that events flow; return whether that is new."""
        return self._health.say("running")


class _Session:
    """One connection, from declaring to losing it or stopping."""

    def __init__(self, runner: Runner, connection: Connection, lease: Lease) -> None:
        self._runner = runner
        self._connection = connection
        self._lease = lease
        self._outbox, self._consumer = runner.session_parts(connection)
        self._restored = time.monotonic()
        self._batcher = Batcher()
        self._unsettled: list[Delivery] = []
        self._uncounted: list[tuple[int, Taken, Outcome]] = []

    def work(self) -> None:
        """Handle batch after batch. Raises TransportError."""
        runner, intake = self._runner, self._runner.intake
        intake.subscribe(self._consumer, frozenset())
        pacing, is_behind = Pacing(), False
        while not runner.is_stopping():
            has_changed = runner.hold(self._consumer, self._lease.wanted)
            was_behind, is_behind = is_behind, runner.waited() > BEHIND
            if runner.running() or has_changed or is_behind != was_behind:
                self._lease.hurry()
            most = max(1, intake.pace.messages() - len(self._unsettled))
            wait = self._batcher.seconds_left() if self._unsettled else _IDLE_SECONDS
            deliveries = self._consumer.gather(most, wait)
            self._restore()
            begun = time.monotonic()
            self._batch(deliveries)
            self._send_due(is_full=len(deliveries) == most)
            if not deliveries:
                runner.rested()
            else:
                pause = pacing.seconds()
                if len(deliveries) < most:
                    runner.rest(begun + pause - time.monotonic())
        self._settle()
        self._consumer.close()

    def _send_due(self, *, is_full: bool) -> None:
        if is_full or self._batcher.is_all_due():
            self._settle()
        elif urgent := self._batcher.take_urgent():
            self._outbox.hurry(urgent)

    def _settle(self) -> None:
        """Have the broker confirm all that follows from the messages handled so far; then acknowledge them."""
        if not self._unsettled:
            return
        self._outbox.release()
        self._consumer.ack(self._unsettled)
        for batch in self._uncounted:
            self._runner.done(*batch)
        passed = [mark for _, taken, _ in self._uncounted for mark in taken.marks]
        self._unsettled, self._uncounted = [], []
        self._batcher.all_sent()
        self._runner.tell_marks(passed, self._alive)

    def _restore(self) -> None:
        # A broker that blocks us reads nothing of what we ask.
        if time.monotonic() - self._restored > _RESTORE_SECONDS and not self._connection.blocked:
            self._runner.restore(self._connection)
            self._restored = time.monotonic()

    def _batch(self, deliveries: Sequence[Delivery]) -> None:
        for group in groups(deliveries):
            if not (self._trial(group[0]) if is_suspect(group[0]) else self._handle(group)):
                return

    def _trial(self, delivery: Delivery) -> bool:
        """Handle a message that did not come through before, alone and marked; see ``_handle``."""
        key = key_of(delivery)
        deaths = self._runner.begin_trial(key, self._alive)
        if deaths is None:
            return False
        try:
            if deaths < MOST_DEATHS:
                return self._handle([delivery])
            return self._put_aside(
                delivery, f"poison message: {deaths} processes died while handling only this message"
            )
        finally:
            # Not reached by a process that dies.
            self._runner.end_trial(key)

    def _handle(self, deliveries: Sequence[Delivery]) -> bool:
        """Do all that follows from ``deliveries``; False when those after them are not to be handled now."""
        try:
            taken = self._runner.take(deliveries)
            outcome = self._runner.handle(taken, self._outbox, self._alive)
        except Fenced as error:
            self._settle()
            self._runner.fenced(error)
            self._consumer.give_back()
            return False
        except (TransportError, StoreError):
            raise
        except Exception as error:  # noqa: BLE001 - whatever a message holds, it must not stop the chain
            return self._find_poison(deliveries, error)
        if outcome is None:
            return False
        self._unsettled += deliveries
        self._uncounted.append((len(deliveries), taken, outcome))
        # What came back is not held: the next end of a process would count against it.
        if self._outbox.holds and not deliveries[0].redelivered:
            self._batcher.see(len(deliveries), (event for events in outcome.hops.values() for event in events))
        else:
            self._settle()
        return True

    def _find_poison(self, deliveries: Sequence[Delivery], error: Exception) -> bool:
        """Handle the halves of what failed one after the other; a message that fails alone is put aside."""
        self._runner.forget()
        if len(deliveries) == 1:
            return self._put_aside(deliveries[0], f"it cannot be handled: {reason_of(error)}")
        middle = len(deliveries) // 2
        return self._handle(deliveries[:middle]) and self._handle(deliveries[middle:])

    def _put_aside(self, delivery: Delivery, reason: str) -> bool:
        # Its acknowledge covers all messages before it.
        self._settle()
        done = self._runner.put_aside(delivery, reason, self._alive)
        if done:
            self._consumer.ack([delivery])
        return done

    def _alive(self) -> None:
        self._connection.serve()
