"""Describes who may call each operation, and what AMQP subscribers receive. It runs against releases from 1.0.0 on."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Any

from canopsis.api.app import RESOURCES
from canopsis.core.decoding.normalise import decode, normalise
from canopsis.engines.registry import registry
from canopsis.runtime.contract import Batch
from tests.support.memory_store import MemoryStore
from tests.unit.public_interface.interface_snapshot import Interface

ACTIONS = ("ack", "ackremove", "comment", "snooze", "unsnooze", "cancel", "uncancel")


def describe_access() -> Interface:
    """Describe the right and the built-in role that each operation needs, and whether a role with a scope has it."""
    return {
        f"access {endpoint.method} {endpoint.shown_path}": {
            f"right:{endpoint.right or 'none'}",
            f"role:{endpoint.role or 'none'}",
            "scope:allowed" if endpoint.bounded or not endpoint.right else "scope:denied",
        }
        for resource in RESOURCES
        for endpoint in resource.endpoints
    }


class Subscriber:
    """Runs the alarm engine, and collects the routing key and the body of each alert."""

    def __init__(self):
        self.alerts: list[tuple[str, dict[str, Any]]] = []
        self._store = MemoryStore(1_750_000_000.0)
        self._engine = registry()["alarm"].engine({}, 1)

    def send(self, *events: dict[str, Any]):
        store = self._store
        store.now += 1
        source = {"connector": "nagios", "connector_name": "central", "component": "web"}
        batch = [normalise(source | {"event_id": store.new_id()} | event, store.now) for event in events]
        effects = self._engine.process(Batch(batch), store)
        store.apply(effects.write)
        self.alerts += [(message.routing_key, json.loads(message.body)) for message in effects.publish]

    def finish(self, seconds: float):
        """Advance the clock, and apply the events of one run of the periodic task."""
        self._store.now += seconds
        effects = self._engine.beat(self._store.now, self._store)
        self.send(*(event for message in effects.publish for event in decode(message.body)))


def play_lifecycle() -> Subscriber:
    subscriber = Subscriber()
    subscriber.send({"state": 1}, {"state": 2})
    for action in ACTIONS:
        subscriber.send({"event_type": action, "author": "ann", "output": "Why", "duration": 600})
    subscriber.send({"state": 0})
    subscriber.finish(3600)
    return subscriber


def play_outage(followers: int) -> Subscriber:
    subscriber = Subscriber()
    subscriber.send({"state": 2})
    subscriber.send(*({"resource": f"check{number}", "state": 2} for number in range(followers)))
    subscriber.finish(1)
    return subscriber


def describe_alerts() -> Interface:
    """Describe the alerts of some scenarios by routing key and kind: their number, steps and typed fields."""
    scenarios = {"lifecycle": play_lifecycle(), "outage": play_outage(30), "storm": play_outage(300)}
    interface: Interface = defaultdict(set)
    counts: Counter[str] = Counter()
    for scenario, subscriber in scenarios.items():
        # The manual tells subscribers to deduplicate by this id.
        for routing_key, body in {body["event_id"]: (key, body) for key, body in subscriber.alerts}.values():
            subject = f"alert {scenario} {routing_key.rstrip('0123456789')} {body['event_type']} {body['kind']}"
            counts[subject] += 1
            interface[subject].update(_typed_fields(body, ""), (f"step:{step['type']}" for step in body["steps"]))
    return {subject: members | {f"count:{counts[subject]}"} for subject, members in interface.items()}


def _typed_fields(fields: dict[str, Any], prefix: str) -> Iterator[str]:
    for name, value in fields.items():
        yield prefix + name
        if value is not None:
            yield f"{prefix}{name}:{type(value).__name__}"
        for child in value if isinstance(value, list) else [value]:
            if isinstance(child, dict):
                yield from _typed_fields(child, f"{prefix}{name}.")
