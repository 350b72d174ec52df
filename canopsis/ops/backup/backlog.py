"""Waits until the database has every event that the broker has confirmed so far.

A queue keeps its order. So once a mark has passed it, all that was in it is stored, or is in a later queue, which gets
its mark next. New events do not make the wait longer.
"""

from __future__ import annotations

import socket
import time
from collections.abc import Sequence
from contextlib import closing

from canopsis.errors import StoreError, TransportError
from canopsis.ids import new_id
from canopsis.ops.wait import until
from canopsis.runtime.manifest import Registry
from canopsis.runtime.settings import ChainSettings
from canopsis.store.coordination import leases, marks
from canopsis.store.mongo.client import Store
from canopsis.transport.connection import connect
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.settings import AmqpSettings
from canopsis.transport.topology import queue_name

_AGAIN_SECONDS = 10.0


def obstacle(db: Store) -> str:
    """Return why no mark can pass; nothing when one can. Raises StoreError."""
    running = leases.instances(db, leases.ALIVE_SECONDS)
    if not running:
        return "no engine runs"
    # One that is starting has told nothing of itself yet.
    if any("pid" in each and "marks" not in each for each in running):
        return "the engines are of an older release, which cannot tell what still waits in their queues"
    return ""


def stages(chain: ChainSettings, registry: Registry) -> list[list[str]]:
    """Return the queues of each engine, in the order in which an event can meet them."""
    queues = [queue.name for queue in chain.topology(registry).queues if queue.ordered]
    found = []
    for engine in chain.ordered():
        if own := [name for name in queues if name.partition(".")[0] == queue_name(engine.name)]:
            # An event that is moved comes back once, in another partition.
            found += [own] * (2 if registry[engine.name].moves else 1)
    return found


def await_stored(db: Store, amqp: AmqpSettings, queues: Sequence[Sequence[str]], seconds: float) -> str:
    """Send a mark through the stages ``queues``; return why it did not pass in time, nothing when it did."""
    end = time.monotonic() + seconds
    for stage in queues:
        if why := _await_stage(db, amqp, stage, end):
            return f"after {seconds:g} s, {why}"
    return ""


def _await_stage(db: Store, amqp: AmqpSettings, queues: Sequence[str], end: float) -> str:
    host, mark, left = socket.gethostname(), new_id(), list(queues)
    while True:
        try:
            marks.expect(db, host, mark, left)
            _send(amqp, mark, left)
            until(lambda: not marks.waiting(db, host), min(_AGAIN_SECONDS, end - time.monotonic()))
            if not (left := marks.waiting(db, host)):
                return ""
            why = f"the engines had not worked off {', '.join(left)}"
        except (StoreError, TransportError) as error:
            why = str(error)
            until(lambda: False, min(1.0, end - time.monotonic()))  # another server may take over
        if time.monotonic() >= end:
            return why


def _send(amqp: AmqpSettings, mark: str, queues: Sequence[str]) -> None:
    with closing(connect(amqp, "backup")) as connection:
        publisher = ConfirmingPublisher(connection)
        for queue in queues:
            publisher.send("", queue, marks.BODY, message_id=mark)
        publisher.flush(_AGAIN_SECONDS)
