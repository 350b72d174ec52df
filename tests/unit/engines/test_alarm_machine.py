"""Each event is applied once and in order, despite resends, redeliveries, crashes and restarts.

The alarm engine and the event log write to a fake database in the runner's order, and can be interrupted after
any write. A reference model computes the expected result by reading each event once, in the order it was sent.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from canopsis.core.alarms import steps as core_steps
from canopsis.core.alarms.change import alarm_id
from canopsis.core.decoding.normalise import normalise
from canopsis.core.events.duplicates import Content, content_of, with_derived_id
from canopsis.core.events.event import Event
from canopsis.engines.alarm.engine import AlarmEngine, AlarmOptions
from canopsis.engines.eventstore import EventStore
from canopsis.runtime.contract import Batch, Effects
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.history import segments
from canopsis.store.mongo.operations import Insert, Operation
from tests.support.memory_store import MemoryStore
from tests.unit.engines.engines_fakes import NOW

HOURS = 3 * 3600.0

PublishedStep = tuple[str, int, str]
"""Type, value and event id of a step."""


class Database(MemoryStore):
    @property
    def alarms(self) -> dict[str, dict[str, Any]]:
        return self["alarms"].documents

    def logged_ids(self) -> list[str]:
        return [head.event_id for segment in self["event_log"].find() for head in segments.heads(segment)]

    def steps(self, alarm: dict[str, Any]) -> list[dict[str, Any]]:
        """Return all steps of an alarm but counters, older ones too."""
        steps = [step for step in alarm["steps"] if step["type"] != "statecounter"]
        older = alarm["older"]
        while older:
            segment = alarm_steps.get_many(self, [older])[older]
            assert segment["alarm_id"] == alarm["_id"]
            steps, older = segment["steps"] + steps, segment["older"]
        return steps


@dataclass
class Expected:
    """An alarm as the model has it."""

    id: str
    state: int
    output: str
    cancelled: bool = False
    acked: tuple[str, str] | None = None
    cancelled_at_state: int = 0
    acked_at_state: int = 0
    open: bool = True
    steps: list[PublishedStep] = field(default_factory=list)

    @property
    def status(self) -> int:
        if self.cancelled:
            return 4
        return 1 if self.state else 0


class Model:
    """Reads each event once, in order."""

    def __init__(self):
        self.seen: dict[str, Content] = {}
        self.checks: dict[str, list[float]] = {}
        self.alarms: dict[str, list[Expected]] = {}
        self.late: set[str] = set()

    def read(self, event: Event, now: float):
        """Apply an event to the model."""
        content = content_of(event)
        is_first = event.event_id not in self.seen or self.seen[event.event_id] == content
        name = event.event_id if is_first else with_derived_id(event).event_id
        if name not in self.seen:
            self.seen[name] = content
            self._act(event, name, now)

    def current(self, entity: str) -> Expected | None:
        """Return the open alarm of an entity."""
        alarms = self.alarms.get(entity, [])
        return alarms[-1] if alarms and alarms[-1].open else None

    def _act(self, event: Event, name: str, now: float):
        alarm, kind = self.current(event.entity_id), str(event.__struct_config__.tag)
        if kind == "check":
            self._check(event, name, alarm, now)
        elif alarm is not None:
            getattr(self, f"_{kind}")(event, name, alarm)

    def _check(self, event: Any, name: str, alarm: Expected | None, now: float):
        others = self.checks.setdefault(event.entity_id, [])
        is_late = any(event.timestamp < other <= now for other in others)
        others.append(event.timestamp)
        if is_late:
            self.late.add(name)
        if is_late or event.state_type == 0:
            return
        if alarm is None and event.state:
            opened = Expected(alarm_id(event.entity_id, name), event.state, event.output)
            opened.steps += [("stateinc", event.state, name), ("statusinc", 1, name)]
            self.alarms.setdefault(event.entity_id, []).append(opened)
        elif alarm is not None:
            before, status = alarm.state, alarm.status
            alarm.state, alarm.output = event.state, event.output
            self._moved("state", before, alarm.state, name, alarm)
            has_returned = bool(alarm.state) and not before
            ends_cancellation = alarm.cancelled and (has_returned or alarm.state > alarm.cancelled_at_state)
            alarm.cancelled = alarm.cancelled and not ends_cancellation
            self._moved("status", status, alarm.status, name, alarm)
            if has_returned or alarm.state > alarm.acked_at_state:
                self._ackremove(event, name, alarm)
            if ends_cancellation:
                alarm.steps.append(("uncancel", alarm.state, name))

    @staticmethod
    def _moved(what: str, before: int, after: int, name: str, alarm: Expected):
        if before != after:
            alarm.steps.append((f"{what}{'inc' if after > before else 'dec'}", after, name))

    def _ack(self, event: Event, name: str, alarm: Expected):
        mark = (event.author, event.output)
        if alarm.acked != mark:
            alarm.acked, alarm.acked_at_state = mark, alarm.state
            alarm.steps.append(("ack", alarm.state, name))

    def _ackremove(self, _event: Event, name: str, alarm: Expected):
        if alarm.acked is not None:
            alarm.acked = None
            alarm.steps.append(("ackremove", alarm.state, name))

    def _comment(self, _event: Event, name: str, alarm: Expected):
        alarm.steps.append(("comment", alarm.state, name))

    def _cancel(self, _event: Event, name: str, alarm: Expected):
        self._set_cancelled(True, "cancel", name, alarm)

    def _uncancel(self, _event: Event, name: str, alarm: Expected):
        self._set_cancelled(False, "uncancel", name, alarm)

    def _set_cancelled(self, cancelled: bool, kind: str, name: str, alarm: Expected):
        if alarm.cancelled != cancelled:
            status, alarm.cancelled = alarm.status, cancelled
            alarm.cancelled_at_state = alarm.state
            alarm.steps.append((kind, alarm.state, name))
            self._moved("status", status, alarm.status, name, alarm)

    @staticmethod
    def _resolve(_event: Event, name: str, alarm: Expected):
        if alarm.cancelled or alarm.state == 0:
            alarm.open = False
            alarm.steps.append(("resolve", alarm.state, name))


ENTITIES = st.sampled_from(["web", "web", "web", "db"])
ACTIONS = st.sampled_from(["ack", "ackremove", "cancel", "uncancel", "comment", "comment"])


class Worker(RuleBasedStateMachine):
    """A queue, one worker at a time and its database. Clocks move when the queue is empty."""

    def __init__(self):
        super().__init__()
        self.database, self.model = Database(NOW), Model()
        self.queue: list[Event] = []
        self.sent: list[list[dict[str, Any]]] = []
        self.published: set[tuple[str, PublishedStep]] = set()
        self.latest = NOW
        self.number = 0
        self.crashed = 0
        """Events of the batch that was cut off: they come again together."""

    @initialize()
    def begin(self):
        self.restart()

    @rule()
    def restart(self):
        """Another worker takes over."""
        self.engine = AlarmEngine(AlarmOptions(resolve_delay=0.0, cancel_resolve_delay=0.0), 8)

    @rule(
        entity=ENTITIES,
        state=st.sampled_from([0, 2, 2, 1]),
        output=st.sampled_from(["", "x"]),
        late=st.sampled_from([0.0, 0.0, 0.0, 5.0, 40.0]),
        soft=st.sampled_from([False, False, False, True]),
    )
    def a_source_checks(self, entity, state, output, late, soft):
        self._send([self._check(entity, state, output, late) | ({"state_type": 0} if soft else {})])

    @rule(entity=ENTITIES, states=st.lists(st.sampled_from([0, 1, 2]), min_size=2, max_size=8))
    def a_source_sends_a_list(self, entity, states):
        self._send([self._check(entity, state, "", 0.0) for state in states])

    @rule(entity=ENTITIES, kind=ACTIONS, late=st.sampled_from([0.0, 0.0, 7.0]))
    def an_operator_acts(self, entity, kind, late):
        self._send([self._action(entity, kind, late)])

    @precondition(lambda self: self.sent)
    @rule(data=st.data(), stamped_anew=st.booleans())
    def a_request_is_sent_again(self, data, stamped_anew):
        """A client retries after getting no response. Events other than checks may get a new timestamp."""
        request = data.draw(st.sampled_from(self.sent[-6:]))
        stamped_anew = stamped_anew and request[0]["event_type"] != "check" and self._is_of_this_hour(request[0])
        self._send([raw | ({"timestamp": self.database.now} if stamped_anew else {}) for raw in request], again=True)

    @precondition(lambda self: self.sent)
    @rule(data=st.data(), entity=ENTITIES, state=st.sampled_from([0, 1, 2]))
    def a_known_id_is_given_to_another_check(self, data, entity, state):
        request = data.draw(st.sampled_from(self.sent[-6:]))
        if self._is_of_this_hour(request[0]):
            check = self._check(entity, state, f"another {self.number}", 0.0)
            self._send([check | {"event_id": request[0]["event_id"]}])

    @precondition(lambda self: self.database.now == self.latest)
    @rule(entity=ENTITIES)
    def the_delay_is_over(self, entity):
        self._send([self._action(entity, "resolve", 0.0)])

    @precondition(lambda self: not self.queue)
    @rule(seconds=st.sampled_from([1.0, 10.0, 100.0]))
    def time_goes_on(self, seconds):
        self.database.now += seconds
        self.latest = max(self.latest, self.database.now)

    @precondition(lambda self: not self.queue and self.database.now == self.latest)
    @rule()
    def the_clock_is_ahead(self):
        self.database.now += HOURS
        self.latest = self.database.now

    @precondition(lambda self: not self.queue and self.database.now >= NOW + HOURS)
    @rule()
    def the_clock_is_put_right(self):
        self.database.now -= HOURS

    @precondition(lambda self: self.queue)
    @rule(count=st.integers(1, 12), data=st.data())
    def a_batch_is_cut_off(self, count, data):
        """The worker dies somewhere between two writes; the events stay in the queue."""
        count = max(count, self.crashed)
        writes = list(self._writes(self._process(count)))
        self._write(writes[: data.draw(st.integers(0, len(writes)))])
        self.restart()
        self.crashed = count

    @precondition(lambda self: self.queue)
    @rule(count=st.integers(1, 12))
    def a_batch_is_done(self, count):
        self._finish(max(count, self.crashed))

    @precondition(lambda self: self.queue)
    @rule()
    def the_queue_is_emptied(self):
        self._finish(len(self.queue))

    def _is_of_this_hour(self, raw: dict[str, Any]) -> bool:
        """Return whether the log still finds the event's id. ``test_reused_ids.py`` covers later hours."""
        return raw["timestamp"] // 3600 == self.database.now // 3600

    def _finish(self, count: int):
        effects = self._process(count)
        self._write(self._writes(effects))
        for message in effects.publish:
            alert = json.loads(message.body)
            assert alert["kind"] in {"opened", "changed", "resolved"}
            published = [(step["type"], step["value"], step["e"]) for step in alert["steps"]]
            self.published |= {(alert["alarm_id"], step) for step in published}
        del self.queue[:count]
        self.crashed = 0

    def _process(self, count: int) -> Effects:
        batch = Batch(list(self.queue[:count]))
        effects = self.engine.process(batch, self.database)
        assert len(effects.forward) == len(batch.events)
        effects.write |= EventStore().process(Batch(effects.forward), self.database).write
        return effects

    def _writes(self, effects: Effects) -> Iterator[tuple[str, Operation]]:
        """Yield single writes in the order of the runner: alarms wait for their steps, all else for alarms."""
        order = sorted(effects.write.keys() - {"news"}, key=["alarm_steps", "alarms", "event_log"].index)
        for collection in order:
            for operation in sorted(effects.write[collection], key=lambda each: isinstance(each, Insert)):
                yield collection, operation

    def _write(self, writes: Any):
        for collection, operation in writes:
            self.database.apply({collection: [operation]})

    def _check(self, entity: str, state: int, output: str, late: float) -> dict[str, Any]:
        return self._raw(entity, "check", late) | {"state": state, "output": output}

    def _action(self, entity: str, kind: str, late: float) -> dict[str, Any]:
        return self._raw(entity, kind, late) | {"author": "ann", "output": "mine"}

    def _raw(self, entity: str, kind: str, late: float) -> dict[str, Any]:
        self.number += 1
        raw: dict[str, Any] = {"connector": "c", "connector_name": "n", "component": entity, "event_type": kind}
        return raw | {"timestamp": self.database.now - late, "event_id": f"e{self.number}"}

    def _send(self, request: list[dict[str, Any]], again: bool = False):
        for raw in request:
            event = normalise(raw, self.database.now)
            self.queue.append(event)
            self.model.read(event, self.database.now)
        if not again:
            self.sent.append(request)

    @invariant()
    def every_event_counted_once_in_its_place(self):
        if self.queue:
            return
        expected = {alarm.id: alarm for alarms in self.model.alarms.values() for alarm in alarms}
        assert set(self.database.alarms) == set(expected)
        for name, alarm in expected.items():
            stored = self.database.alarms[name]
            steps = [(step["type"], step["value"], step["e"]) for step in self.database.steps(stored)]
            assert steps == alarm.steps
            assert (stored["state"], stored["status"], stored["output"]) == (alarm.state, alarm.status, alarm.output)
            assert (stored["open"], bool(stored["ack"])) == (alarm.open, alarm.acked is not None)
            assert {(name, step) for step in alarm.steps} <= self.published, "told at least once"

    @invariant()
    def the_event_log_has_every_event_once_and_knows_the_late_ones(self):
        if not self.queue:
            assert sorted(self.database.logged_ids()) == sorted(self.model.seen)

    @invariant()
    def an_alarm_is_small_and_its_counter_right(self):
        for alarm in self.database.alarms.values():
            own = [step for step in alarm["steps"] if step["type"] != "statecounter"]
            assert len(own) <= core_steps.MAX_INLINE_STEPS
            older = len(self.database.steps(alarm)) - len(own)
            counters = [step for step in alarm["steps"] if step["type"] == "statecounter"]
            assert [step["value"] for step in counters] == ([older] if older else [])
            assert alarm["steps"][: len(counters)] == counters

    @invariant()
    def no_step_is_ahead_of_the_latest_clock(self):
        for alarm in self.database.alarms.values():
            times = [step["t"] for step in self.database.steps(alarm)]
            assert max(times) <= self.latest
            if self.latest < NOW + HOURS:
                assert all(one <= other for one, other in pairwise(times))


@pytest.mark.full
@pytest.mark.parametrize("profile", ["short", pytest.param("release", marks=pytest.mark.long)])
def test_every_event_is_applied_exactly_once_and_in_order(monkeypatch, profile):
    monkeypatch.setattr(core_steps, "MAX_INLINE_STEPS", 4)
    monkeypatch.setattr(core_steps, "MAX_SEGMENT_STEPS", 7)
    run_state_machine_as_test(Worker, settings=settings.get_profile(profile))
