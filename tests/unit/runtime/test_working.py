"""Write retries, the runner's order of operations and the engine context, with fake servers."""

import json
import logging
import subprocess
import sys
import threading
import time
from subprocess import PIPE
from typing import Any

import pytest

from canopsis.errors import Fenced, StoreError, TransportError, WriteConflict
from canopsis.runtime import process, runner
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch, Context, Effects, RejectedMessage, encode
from canopsis.runtime.messages.dead_letters import dead_letter_writes
from canopsis.runtime.messages.intake import BATCH_EVENTS
from canopsis.runtime.messages.outbox import Outbox
from canopsis.runtime.monitoring.counters import Counters
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.monitoring.source_counters import source_of
from canopsis.runtime.partitions.assignment import Instance, Lease
from canopsis.runtime.pipeline import Pipeline, Stage
from canopsis.runtime.runner import Runner, StoppingError
from canopsis.runtime.settings import ChainSettings, EngineSettings, ProcessSettings
from canopsis.runtime.write_retry import RetryingStore
from canopsis.store.mongo import fences
from canopsis.store.mongo.fences import Claim
from canopsis.store.mongo.operations import Delete, Guarded, Insert, Upsert, Writes
from canopsis.store.mongo.settings import StoreSettings
from canopsis.transport.settings import AmqpSettings
from tests.unit.runtime.runtime_fakes import (
    NOW,
    FakeEngine,
    FakePublisher,
    FakeWrite,
    as_stored,
    check,
    delivery,
    forward,
    message,
    registry_of,
)

DB: Any = object()
WRITES: Writes = {"things": [Insert({"_id": 1}), Insert({"_id": 2})]}
REGISTRY = registry_of(cleaner_events="raw", context="events", alarm="events")
CHAIN = ChainSettings(
    (
        EngineSettings("cleaner_events", "cleaner", ("context",)),
        EngineSettings("context", "worker", ("alarm",)),
        EngineSettings("alarm", "alarm"),
    ),
    partitions=2,
)
WHO = Instance("worker", "host1", 1)
STEPS = Insert({"_id": "steps"}, guarded=True)
ALARM = Guarded("alarm", {})


def nothing():
    """A callback that does nothing."""


def safe_store(stop: threading.Event | None = None) -> RetryingStore:
    return RetryingStore(DB, stop or threading.Event(), Health())


class TestSafeStore:
    def test_successful_write_is_applied_once(self, servers):
        assert safe_store().write(WRITES, nothing) == []
        assert servers.write.applied == [WRITES]

    def test_writes_are_retried_until_the_database_is_back(self, servers):
        servers.fail(FakeWrite(StoreError("away"), StoreError("away again")))
        servers.absent = 2
        alive: list[int] = []
        assert safe_store().write(WRITES, lambda: alive.append(1)) == []
        assert [operation for part in servers.write.applied for operation in part["things"]] == WRITES["things"]
        assert (servers.write.tries, servers.pings) == (4, 4)
        assert len(alive) == 4, "the broker is looked after while waiting"

    def test_timed_out_write_is_split_into_smaller_writes(self, servers):
        class Slow(FakeWrite):
            def apply(self, db, writes, claim=None):
                if sum(map(len, writes.values())) > 2:
                    self.tries += 1
                    raise StoreError("timed out")
                super().apply(db, writes, claim)

        servers.fail(Slow())
        health = Health()
        states: list[str] = []
        writes: Writes = {"a": [Insert({"_id": number}) for number in range(7)], "b": [Delete(1)]}
        store = RetryingStore(DB, threading.Event(), health)
        assert store.write(writes, lambda: states.append(health.state)) == []
        done = [operation.document["_id"] for part in servers.write.applied for operation in part.get("a", ())]
        assert sorted(done) == list(range(7))
        assert all("timed out" in state for state in states), "it says so until something is done"
        assert health.state == "running"

    def test_stop_ends_the_wait_for_the_database(self, servers):
        servers.fail(FakeWrite(*[StoreError("away")] * 9))
        stop = threading.Event()
        stop.set()
        assert safe_store(stop).write(WRITES, nothing) is None

    def test_broker_failure_ends_the_wait_for_the_database(self, servers):
        servers.fail(FakeWrite(StoreError("away")))

        def lost():
            raise TransportError("lost")

        with pytest.raises(TransportError):
            safe_store().write(WRITES, lost)

    def test_fencing_error_is_raised_without_a_retry(self, servers):
        servers.fail(FakeWrite(Fenced("missed")))
        with pytest.raises(Fenced):
            safe_store().write({"alarms": [ALARM]}, nothing)
        assert servers.pings == 0

    def test_alarm_writes_run_first_in_order_and_other_writes_run_in_parallel(self, servers):
        together = threading.Barrier(3, timeout=60)
        first: list[Any] = []

        def refuse(operation: Any):
            first.append(operation.document["_id"] if operation is STEPS else operation.id)
            if operation not in (STEPS, ALARM):
                together.wait()

        servers.write.refuse = refuse
        writes: Writes = {name: [Delete(name[:-1])] for name in ("entities", "metrics", "events")}
        guarded: Writes = {"steps": [STEPS], "alarms": [ALARM]}
        writes = {"entities": writes["entities"]} | guarded | writes
        assert safe_store().write(writes, nothing) == []
        assert first[:2] == ["steps", "alarm"]
        assert sorted(first[2:]) == ["entitie", "event", "metric"]

    def test_fencing_error_prevents_the_remaining_writes(self, servers):
        servers.write.refuse = lambda op: Fenced("missed") if op.id == "alarm" else None
        with pytest.raises(Fenced):
            safe_store().write({"events": [Delete("e")], "alarms": [ALARM]}, nothing)
        assert servers.write.tries == 1

    @pytest.mark.parametrize("lost", ["events", "metrics", "entities"])
    def test_a_failed_write_to_one_mongodb_collection_repeats_all_writes_of_the_batch(self, servers, lost):
        failures = {lost: [StoreError("away")]}
        servers.write.refuse = lambda op: failures.get(op.id, []).pop() if failures.get(op.id) else None
        writes: Writes = {name: [Delete(name)] for name in ("entities", "metrics", "events")}
        assert safe_store().write(writes, nothing) == []
        assert {name for applied in servers.write.applied for name in applied} == set(writes)
        assert servers.write.tries == 6

    def test_completed_alarm_writes_are_not_repeated_when_another_write_is_retried(self, servers):
        failures = [StoreError("away"), ValueError("code 121"), ValueError("code 121")]
        servers.write.refuse = lambda op: failures.pop(0) if op.id == "event" and failures else None
        writes: Writes = {"events": [Delete("event")], "alarms": [ALARM]}
        bad = safe_store().write(writes, nothing)
        assert bad is not None
        assert [where for where, _ in bad] == ["events"]
        assert servers.write.applied == [{"alarms": [ALARM]}]

    def test_guarded_write_with_an_unknown_outcome_is_not_blindly_retried(self, servers):
        """A retry could apply the write twice. Instead the batch is redelivered, and duplicates are detected."""
        servers.fail(FakeWrite(StoreError("away")))
        with pytest.raises(Fenced, match="stored state: away"):
            safe_store().write({"alarms": [ALARM]}, nothing)
        assert servers.pings == 1, "once the database is back"

    def test_unstorable_guarded_document_does_not_block_other_writes(self, servers):
        servers.write.refuse = lambda op: ValueError("code 121") if op is ALARM else None
        claim = Claim("me", ("worker:00",))
        bad = safe_store().write({"steps": [STEPS], "alarms": [ALARM]}, nothing, claim)
        assert bad is not None
        assert [where for where, _ in bad] == ["alarms"]
        assert servers.write.applied == [{"steps": [STEPS]}]
        assert servers.write.claims == [claim] * 3

    def test_a_rejected_document_in_a_storm_costs_few_transactions(self, servers):
        servers.write.refuse = lambda op: ValueError("code 121") if op.id == "777" else None
        bad = safe_store().write({"alarms": [Guarded(str(number), {}) for number in range(2000)]}, nothing)
        assert (len(bad), sum(len(part["alarms"]) for part in servers.write.applied)) == (1, 1999)
        assert servers.write.tries < 30

    def test_database_outage_and_recovery_are_logged(self, servers, caplog):
        caplog.set_level(logging.INFO)
        servers.fail(FakeWrite(StoreError("no route")))
        safe_store().write(WRITES, nothing)
        assert [record.message for record in caplog.records] == ["waiting for the database: no route", "running"]

    def test_unencodable_document_is_dead_lettered_and_others_are_written(self, servers):
        def refuse(operation: Any) -> Exception | None:
            return OverflowError("8-byte ints") if operation.document.get("n") else None

        servers.write.refuse = refuse
        writes: Writes = {"things": [Insert({"_id": 1}), Insert({"_id": 2, "n": 1 << 70}), Insert({"_id": 3})]}
        bad = safe_store().write(writes, nothing)
        assert bad is not None
        ((where, dead),) = bad
        assert where == "things"
        assert "cannot hold" in dead.reason
        assert b"1180591620717411303424" in dead.body
        assert [one["things"][0].document["_id"] for one in servers.write.applied] == [1, 3]

    def test_document_rejected_by_the_server_is_dead_lettered(self, servers):
        servers.write.refuse = lambda op: ValueError("code 121") if getattr(op, "id", None) == "bad" else None
        writes: Writes = {"things": [Upsert("bad", {"$set": {"a": 1}}), Delete("gone")]}
        bad = safe_store().write(writes, nothing)
        assert bad is not None
        assert [(b'"_id":"bad"' in dead.body, "code 121" in dead.reason) for _, dead in bad] == [(True, True)]

    def test_circular_document_still_produces_a_dead_letter(self, servers):
        servers.write.refuse = lambda _op: TypeError("no")
        loop: dict[str, Any] = {"_id": 1}
        loop["self"] = loop
        bad = safe_store().write({"things": [Insert(loop)]}, nothing)
        assert bad is not None
        assert bad[0][1].body

    def test_failed_dead_letter_write_is_retried(self, servers):
        refusals = [OSError("no space left")] * 6
        servers.write.refuse = lambda _op: refusals.pop() if refusals else None
        letter: Writes = {"dead_letters": [Insert({"_id": 1, "reason": "r"})]}
        assert safe_store().write(letter, nothing) == []
        assert servers.write.applied == [letter]
        assert servers.pings == 2

    def test_a_dead_letter_that_the_database_cannot_hold_is_kept_without_its_headers(self, servers):
        def refuse(operation: Any) -> Exception | None:
            document = getattr(operation, "document", None) or operation.change["$setOnInsert"]
            return ValueError("no such header") if document.get("headers") else None

        servers.write.refuse = refuse
        raw = message(b"body", headers={"a": 1})
        for dead in (RejectedMessage.of(raw, "bad", "state"), RejectedMessage.of(raw, "a bug")):
            assert safe_store().write(dead_letter_writes([("alarm", dead)], NOW), nothing) == []
            minimal = servers.write.applied[-1]["dead_letters"][0].document
            assert (minimal["body"], minimal["engine"], minimal["exchange"]) == (b"body", "alarm", "canopsis.events")
            assert dead.reason in minimal["reason"]
        assert servers.pings == 0

    def test_isolating_a_bad_document_resumes_after_a_database_outage(self, servers):
        failures = iter([StoreError("away")])

        def refuse(operation: Any) -> Exception | None:
            if operation.document["_id"] == "bad":
                return ValueError("bad")
            return next(failures, None) if servers.write.tries > 1 else None

        servers.write.refuse = refuse
        bad = safe_store().write({"things": [Insert({"_id": 1}), Insert({"_id": "bad"})]}, nothing)
        assert bad is not None
        assert len(bad) == 1
        assert servers.pings == 1


class Work:
    """A runner with one engine and a fake publisher."""

    def __init__(self, engine: FakeEngine, publisher: FakePublisher | None = None):
        self.stop = threading.Event()
        self.engine = engine
        self.publisher = publisher or FakePublisher()
        self.outbox = Outbox(self.publisher, REGISTRY, 2)
        self.counters = Counters(("context",))
        self.runner = Runner(
            ProcessSettings("worker", CHAIN, AmqpSettings(), StoreSettings()),
            REGISTRY,
            pipeline=Pipeline([Stage(engine, "events", (), ("alarm",))]),
            db=DB,
            counters=self.counters,
            health=Health(),
            stop=self.stop,
        )

    def handle(self, *components: str) -> Any:
        body = b"[" + b",".join(encode(check(name)) for name in components) + b"]"
        batches = self.runner.handle([delivery("Engine_context.00", body)], self.outbox, nothing)
        return batches and batches[0].outcome

    def handle_backlog(self, *partitions: int) -> Any:
        """Handle one large message from each of these partitions; the hosts are named after their place."""
        self.runner.intake.pace.events_per_message = BATCH_EVENTS
        bodies = (b"[" + encode(check(f"host{place}")) + b"]" for place in range(len(partitions)))
        came = [delivery(f"Engine_context.{at:02}", body) for at, body in zip(partitions, bodies, strict=True)]
        return self.runner.handle(came, self.outbox, nothing)


def writing(batch: Batch, ctx: Context) -> Effects:
    effects = forward(batch, ctx)
    effects.write = dict(WRITES)
    return effects


class Backlog:
    """An engine that writes one document for each batch. ``log`` has what was processed, written and sent, in order."""

    def __init__(self, servers, *, partitioned=True):
        self.log: list[str] = []
        self.has_processed = {f"host{place}": threading.Event() for place in range(3)}
        self.during_write = nothing
        engine = FakeEngine("context", self._process)
        engine.partitioned = partitioned
        self.work = Work(engine)
        servers.write.refuse = self._write
        self.work.publisher.send = lambda _exchange, _key, body, **_: self.log.append(f"send {host_in(body)}")

    def _process(self, batch: Batch, ctx: Context) -> Effects:
        host = batch.events[0].component
        self.log.append(f"process {host}")
        self.has_processed[host].set()
        effects = forward(batch, ctx)
        effects.write = {"things": [Insert({"_id": host}, guarded=True)]}
        return effects

    def _write(self, operation: Any) -> Exception | None:
        error = self.during_write()
        self.log.append(f"write {operation.document['_id']}")
        return error if isinstance(error, Exception) else None


def host_in(body: bytes) -> str:
    return json.loads(body)[0]["component"]


class TestBacklog:
    def test_a_batch_is_processed_while_the_previous_one_is_written_and_sent_only_after_its_own_write(self, servers):
        backlog = Backlog(servers)
        backlog.during_write = lambda: backlog.has_processed["host1"].wait(10)
        assert len(backlog.work.handle_backlog(0, 1)) == 2
        at = backlog.log.index
        assert at("process host1") < at("write host0") < at("send host0") < at("send host1")
        assert at("write host0") < at("write host1") < at("send host1")

    @pytest.mark.parametrize(("partitions", "partitioned"), [((0, 0), True), ((0, 1), False)])
    def test_a_batch_of_the_same_partition_waits_for_the_previous_write(self, servers, partitions, partitioned):
        backlog = Backlog(servers, partitioned=partitioned)
        backlog.during_write = lambda: backlog.has_processed["host1"].wait(0.1)
        backlog.work.handle_backlog(*partitions)
        assert "process host1" not in backlog.log[: backlog.log.index("write host0")]

    @pytest.mark.parametrize(("partitions", "waits"), [((0, 1), False), ((0, 0), True)])
    def test_a_batch_waits_for_earlier_confirms_only_if_they_are_of_its_partition(self, servers, partitions, waits):
        backlog = Backlog(servers)
        backlog.work.publisher.flush = lambda: backlog.log.append("confirm")
        backlog.work.handle_backlog(*partitions)
        assert ("confirm" in backlog.log[: backlog.log.index("send host1")]) is waits
        assert backlog.log[-1] == "confirm"

    @pytest.mark.parametrize(("events", "seconds", "batches"), [(100, 0.0001, 1), (100, 1.0, 2), (10, 1.0, 1)])
    def test_a_batch_is_split_only_when_it_is_slow_and_has_many_events(self, events, seconds, batches):
        intake = Work(FakeEngine("context")).runner.intake
        for _ in range(20):
            intake.pace.learn(1, events, seconds)
        assert len(intake.split([delivery(f"Engine_context.0{at % 2}", b"[]") for at in range(10)])) == batches

    def test_nothing_is_written_or_published_after_partition_ownership_is_lost(self, servers):
        backlog = Backlog(servers)
        backlog.during_write = lambda: Fenced("missed")
        with pytest.raises(Fenced):
            backlog.work.handle_backlog(0, 1, 1)
        assert [entry for entry in backlog.log if not entry.startswith("process")] == ["write host0"]

    def test_a_lost_broker_is_reported_only_when_the_running_write_has_ended(self, servers):
        backlog, lost = Backlog(servers), threading.Event()

        def fail(*_arguments, **_options):
            lost.set()
            raise TransportError("lost")

        backlog.work.publisher.send = fail

        def write_slowly():
            if "write host0" in backlog.log and lost.wait(10):
                time.sleep(0.1)  # noqa: TID251 - the write outlasts the lost connection

        backlog.during_write = write_slowly
        with pytest.raises(TransportError):
            backlog.work.handle_backlog(0, 1)
        assert backlog.log[-1] == "write host1"


class TestRunner:
    def test_batch_is_written_before_it_is_published(self, servers):
        work = Work(FakeEngine("context", writing))
        order: list[str] = []
        servers.write.refuse = lambda _op: order.append("write")
        send = work.publisher.send
        work.publisher.send = lambda *a, **k: (order.append("send"), send(*a, **k))[0]
        outcome = work.handle("a")
        assert order == ["write", "write", "send"]
        assert outcome.tallies["context"].incoming == 1

    def test_nothing_is_published_if_the_write_finds_that_the_partition_was_lost(self, servers):
        servers.fail(FakeWrite(Fenced("missed")))
        work = Work(
            FakeEngine("context", lambda batch, _ctx: Effects(forward=list(batch.events), write={"alarms": [ALARM]}))
        )
        with pytest.raises(Fenced):
            work.handle("a")
        assert work.publisher.sent == []

    def test_a_conflict_from_an_outdated_cache_makes_no_dead_letter(self, servers):
        servers.fail(FakeWrite(WriteConflict("the alarm was deleted")))
        work = Work(
            FakeEngine("context", lambda batch, _ctx: Effects(forward=list(batch.events), write={"alarms": [ALARM]}))
        )
        work.handle("a")
        assert (work.engine.forgotten, servers.write.applied) == ([None], [{"alarms": [ALARM]}])

    def test_stop_during_a_database_outage_abandons_the_batch_unpublished(self, servers):
        servers.fail(FakeWrite(StoreError("away")))
        work = Work(FakeEngine("context", writing))
        work.stop.set()
        with pytest.raises(StoppingError):
            work.handle("a")
        assert work.publisher.sent == []

    def test_engine_is_retried_with_a_cleared_cache_after_a_failed_read(self, servers):
        failures = iter([StoreError("away"), StoreError("away")])

        def act(batch: Batch, ctx: Context) -> Effects:
            for failure in failures:
                raise failure
            return forward(batch, ctx)

        work = Work(FakeEngine("context", act))
        assert work.handle("a") is not None
        assert len(work.engine.batches) == 3
        assert work.engine.forgotten == [None, None]
        assert servers.pings == 2

    def test_dead_letters_are_stored_in_the_write_of_their_batch(self, servers):
        def act(batch: Batch, _ctx: Context) -> Effects:
            return Effects(dead=[RejectedMessage(b"x", "bad") for _ in batch.events])

        Work(FakeEngine("context", act)).handle("a")
        (written,) = servers.write.applied
        assert [operation.document["reason"] for operation in written["dead_letters"]] == ["bad"]

    @pytest.mark.usefixtures("servers")
    def test_source_counts_are_added_only_after_acknowledgement(self):
        def act(batch: Batch, ctx: Context) -> Effects:
            effects = forward(batch, ctx)
            for event in batch.events:
                effects.count(source_of(event), "late")
            return effects

        work = Work(FakeEngine("context", act))
        [batch] = work.handle_backlog(0)
        assert work.counters.sources.documents() == []
        work.runner.done(batch)
        assert work.counters.sources.documents() == [{"source": "c/n", "late": 1}]

    def test_unwritable_document_clears_the_engine_cache(self, servers):
        servers.write.refuse = lambda op: ValueError("no") if op.document["_id"] == 2 else None
        work = Work(FakeEngine("context", writing))
        assert work.handle("a") is not None
        assert work.engine.forgotten == [None]
        assert "dead_letters" in servers.write.applied[-1]

    def test_poison_message_is_stored_as_a_dead_letter(self, servers):
        work = Work(FakeEngine("context"))
        assert work.runner.store_dead_letter(delivery("Engine_context.00", b"poison"), "processes die of it", nothing)
        (written,) = servers.write.applied
        (letter,) = written["dead_letters"]
        assert (as_stored(letter)["body"], as_stored(letter)["reason"]) == (b"poison", "processes die of it")
        servers.fail(FakeWrite(StoreError("away")))
        work.stop.set()
        assert not work.runner.store_dead_letter(delivery("Engine_context.00", b"poison"), "x", nothing), (
            "it comes again"
        )

    def test_broker_error_propagates(self, servers):
        work = Work(FakeEngine("context"), FakePublisher(TransportError("lost")))
        with pytest.raises(TransportError):
            work.handle("a")
        assert servers.write.tries == 0, "nothing to write, nothing is asked of the database"

    def test_a_partition_is_claimed_once_and_again_only_after_ownership_was_lost(self, servers):
        work = Work(FakeEngine("context"))
        for _ in range(2):
            work.handle("a")
        work.runner.fenced(Fenced("missed"))
        work.handle("a")
        assert [claim.names for claim in servers.taken] == [("worker:00",)] * 2
        assert len({claim.holder for claim in servers.taken}) == 1

    @pytest.mark.usefixtures("servers")
    def test_the_batch_timestamp_is_taken_after_the_partition_is_claimed(self, monkeypatch):
        times: list[float] = []

        def act(batch: Batch, ctx: Context) -> Effects:
            times.append(ctx.now)
            return forward(batch, ctx)

        monkeypatch.setattr(fences, "take", lambda _db, _claim: times.append(time.time()))
        Work(FakeEngine("context", act)).handle("a")
        assert len(times) == 2
        assert times == sorted(times)

    def test_runner_reports_how_long_events_waited(self, monkeypatch):
        work = Work(FakeEngine("context"))
        assert work.runner.waited() == 0.0
        came = delivery("Engine_context.00", b"[" + encode(check("a")) + b"]")
        monkeypatch.setattr(type(came), "sent", property(lambda _self: time.time() - 150.0))
        work.runner.take([came])
        assert work.runner.waited() == pytest.approx(150, abs=5)
        work.runner.reset_lag()
        assert work.runner.waited() == 0.0

    def test_losing_partition_ownership_clears_the_cache_and_backs_off(self):
        work = Work(FakeEngine("context"))
        began = time.monotonic()
        for _ in range(2):
            work.runner.fenced(Fenced("missed"))
        assert work.engine.forgotten == [None, None]
        assert time.monotonic() - began >= 0.3

    @pytest.mark.usefixtures("servers")
    def test_events_are_counted_only_when_the_batch_is_done(self):
        work = Work(FakeEngine("context"))
        came = [delivery("Engine_context.00", b"[" + encode(check("a")) + b"]")]
        [batch] = work.runner.handle(came, work.outbox, nothing)
        assert work.counters.documents()["context"]["in"] == 0
        work.runner.done(batch)
        assert work.counters.documents()["context"]["in"] == 1

    def test_partitions_are_reassigned_between_batches(self):
        work, consumer = Work(FakeEngine("context")), FakeConsumer()
        assert work.runner.hold(consumer, frozenset({0, 1})) is True
        assert work.runner.hold(consumer, frozenset({0, 1})) is False
        assert work.runner.hold(consumer, frozenset({1})) is True
        assert consumer.calls == ["+Engine_context.00", "+Engine_context.01", "-Engine_context.00"]
        assert work.engine.forgotten == [frozenset({0, 1}), frozenset({0})]
        assert work.runner.partitions == frozenset({1})

    def test_partition_cache_is_cleared_on_every_ownership_change(self):
        work, consumer = Work(FakeEngine("context")), FakeConsumer()
        for wanted in ({0}, set(), {0}):
            work.runner.hold(consumer, frozenset(wanted))
        assert work.engine.forgotten == [frozenset({0})] * 3

    def test_runner_waits_for_the_broker_until_stopped(self, monkeypatch):
        work = Work(FakeEngine("context"))
        monkeypatch.setattr(runner, "connect_with_retry", lambda *_: work.stop.set())
        work.runner.run(Lease(DB, WHO, 2, dict))
        assert work.runner.partitions == frozenset()


class FakeConsumer:
    """Records subscriptions."""

    def __init__(self):
        self.calls: list[str] = []

    def add(self, queue: str, _prefetch: int | None = None):
        self.calls.append(f"+{queue}")

    def remove(self, queue: str):
        self.calls.append(f"-{queue}")


class TestContext:
    def test_context_provides_unique_ids_and_the_current_time(self):
        ctx = StoreContext(DB)
        assert ctx.new_id() != ctx.new_id()
        assert abs(ctx.now - time.time()) < 5

    def test_context_passes_the_database_to_store_functions(self):
        assert StoreContext(DB, NOW).ask(lambda db, *args, **more: (db, args, more), 1, two=2) == (DB, (1,), {"two": 2})


class TestProcess:
    def test_engines_are_built_from_the_process_settings(self):
        settings = ProcessSettings("worker", CHAIN, AmqpSettings(), StoreSettings())
        engines = process.make_engines(settings, REGISTRY)
        assert {name: takes for name, (_, takes) in engines.items()} == {"context": "events"}

    def test_process_exits_after_the_shutdown_timeout(self):
        """Shutdown does not wait for an unresponsive server. Unacknowledged messages are redelivered."""
        code = """
import logging, signal, threading
from canopsis.runtime import process
logging.basicConfig()
process.DRAIN_SECONDS = 0.1
signal.pthread_sigmask(signal.SIG_BLOCK, process._STOPPING)
threading.Thread(target=process._await_signal, args=(threading.Event(),), daemon=True).start()
print("up", flush=True)
threading.Event().wait()
"""
        with subprocess.Popen([sys.executable, "-c", code], stdout=PIPE, stderr=PIPE, text=True) as running:
            assert running.stdout is not None
            assert running.stdout.readline() == "up\n"
            running.terminate()
            _, stderr = running.communicate(timeout=60)
        assert running.returncode == 0
        assert "not finished within 0.1 s: unacknowledged messages return to the queues" in stderr

    def test_process_can_stop_while_waiting_for_the_database(self, monkeypatch):
        stop = threading.Event()

        def away(_db: object) -> int:
            stop.set()
            raise StoreError("away")

        monkeypatch.setattr(process.schema, "version", away)
        settings = ProcessSettings("worker", CHAIN, AmqpSettings(), StoreSettings())
        process.Process(settings, REGISTRY, DB, stop, "host1").run()
        assert stop.is_set()
