"""Moves users, queues and messages from an old cluster of brokers to a new one on the same hosts.

RabbitMQ 4 cannot take over the data of 3.10, nor join its cluster. A broker that does not know a client's user turns
it away, and the client tries the next: so users are what opens the new cluster and closes the old, also across reboots.
Each step can be repeated.
"""

from __future__ import annotations

import fcntl
import json
import re
import secrets
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from canopsis.ops import rabbitmqctl
from canopsis.ops.backup import broker
from canopsis.ops.prefix import Prefix
from canopsis.ops.upgrade.spool import Batch, Spool
from canopsis.ops.wait import until
from canopsis.transport import topology, verbatim
from canopsis.transport.connection import connect
from canopsis.transport.settings import AmqpSettings
from canopsis.whole_files import write_whole

FOLDER = "var/lib/rabbitmq/moving"
_MOVER = "canopsis-moving"
_ENGINES = "engines"
_OF_ENGINES = "Engine_"
_DRAIN_SECONDS = 60.0
_LOGINS = ("users", "permissions", "topic_permissions")

Definitions = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Move:
    """The move as the broker of one host takes part in it; ``settings`` reach that broker alone, in any name."""

    prefix: Prefix
    settings: AmqpSettings

    @property
    def _folder(self) -> Path:
        return self.prefix.path / FOLDER

    @contextmanager
    def alone(self) -> Iterator[None]:
        """Wait for the step that a killed run left going on this host, and keep others out meanwhile."""
        with (self.prefix.run / "moving.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def note(self) -> list[str]:
        """Keep the old cluster's definitions on this host, once: later it lacks its users."""
        if (self._folder / "definitions.json").exists():
            return []
        self._folder.mkdir(mode=0o700, exist_ok=True)
        self._keep("definitions.json")
        return ["keep the definitions"]

    def open(self) -> list[str]:
        """Give the new cluster its queues, and only then the users who publish to them."""
        wanted = self._kept("definitions.json")
        self._furnish(wanted)
        broker.complete(self.prefix, wanted, remade=(_OF_ENGINES,))
        return ["open the new cluster"]

    def close(self) -> list[str]:
        """Send the old cluster's clients to the new one: the engines last, so that events keep their order."""
        users = [each["name"] for each in rabbitmqctl.export_definitions(self.prefix)["users"]]
        engines = [name for name in users if name.startswith(_ENGINES)]
        for name in sorted(set(users) - set(engines), reverse=True):
            rabbitmqctl.delete_user(self.prefix, name)
        if engines:
            self._drain()
        for name in engines:
            rabbitmqctl.delete_user(self.prefix, name)
        return [f"turn away {', '.join(users)}"] if users else []

    def pack(self) -> list[str]:
        """Take every message that is left in the closed cluster to this host's disk."""
        found, spool = self._keep("last.json"), Spool(self._folder)
        with self._logged_in(found) as settings:
            # A message that expires meanwhile may arrive in a queue that was emptied already.
            counts = iter(lambda: sum(_take(settings, queue, spool) for queue in found["queues"]), 0)
            return [f"take {sum(counts)} messages out of the old cluster"]

    def retire(self) -> list[str]:
        """Put the data of this host's old broker aside; it is stopped, and `pack` has taken its messages."""
        data = self.prefix.path / "var/lib/rabbitmq/mnesia"
        if not data.exists():
            return []
        kept = Path(tempfile.mkdtemp(prefix="rabbitmq-", dir=self.prefix.path / "var/backups"))
        shutil.move(data, kept)
        return [f"move the old broker's data to {self.prefix.shown(kept)}"]

    def unpack(self) -> list[str]:
        """Give the new cluster the messages on this host's disk, then whatever it lacks of the old one."""
        if not all((self._folder / name).exists() for name in ("definitions.json", "last.json")):
            return []
        wanted, count = self._kept("last.json"), 0
        self._furnish(wanted)
        with self._logged_in(wanted) as settings:
            for batch in Spool(self._folder).drain():
                verbatim.put(replace(settings, vhost=batch.vhost), batch.queue, batch.messages)
                count += len(batch.messages)
        broker.complete(self.prefix, self._kept("definitions.json"), remade=(_OF_ENGINES,))
        return [f"put {count} messages into the new cluster"]

    def _keep(self, name: str) -> Definitions:
        found = rabbitmqctl.export_definitions(self.prefix)
        write_whole(self._folder / name, json.dumps(found).encode())
        return found

    def _kept(self, name: str) -> Definitions:
        found: Definitions = json.loads((self._folder / name).read_bytes())
        return found

    def _drain(self) -> None:
        """Wait until the engines have emptied their queues, or have stopped getting anywhere."""
        waiting = self._waiting()
        while waiting and until(partial(self._fewer_than, waiting), _DRAIN_SECONDS):
            waiting = min(waiting - 1, self._waiting())

    def _fewer_than(self, count: int) -> bool:
        return self._waiting() < count

    def _waiting(self) -> int:
        queues = rabbitmqctl.list_queues(self.prefix, patient=True)
        return sum(each["messages"] or 0 for each in queues if each["name"].startswith(_OF_ENGINES))

    def _furnish(self, wanted: Definitions) -> None:
        """Make all but the users. The chain's queues get the arguments that the new brokers know."""
        rabbitmqctl.import_definitions(self.prefix, {"vhosts": wanted["vhosts"], "policies": unmirrored(wanted)})
        with self._logged_in(wanted) as settings, closing(connect(settings, _MOVER)) as connection:
            topology.declare(connection, chain_of(wanted, settings.vhost))
        rest = {kind: found for kind, found in wanted.items() if kind not in _LOGINS}
        broker.complete(self.prefix, rest, remade=(_OF_ENGINES,))

    @contextmanager
    def _logged_in(self, definitions: Definitions) -> Iterator[AmqpSettings]:
        """Yield the login of a user who may do anything, for as long as it is needed."""
        password = secrets.token_urlsafe()
        everything = {"user": _MOVER, "configure": ".*", "write": ".*", "read": ".*"}
        login = {
            # A message may name its sender, and the broker checks that.
            "users": [{"name": _MOVER, "password": password, "tags": "impersonator"}],
            "permissions": [everything | {"vhost": each["name"]} for each in definitions["vhosts"]],
        }
        rabbitmqctl.import_definitions(self.prefix, login)
        try:
            yield replace(self.settings, user=_MOVER, password=password)
        finally:
            rabbitmqctl.delete_user(self.prefix, _MOVER)


def _take(settings: AmqpSettings, queue: Definitions, spool: Spool) -> int:
    vhost, name = queue["vhost"], queue["name"]
    return verbatim.take(replace(settings, vhost=vhost), name, lambda taken: spool.add(Batch(vhost, name, taken)))


def unmirrored(definitions: Definitions) -> list[Definitions]:
    """Return the policies without the keys for mirrored queues, which RabbitMQ 4 refuses."""
    kept = (
        {**policy, "definition": {k: v for k, v in policy["definition"].items() if not k.startswith("ha-")}}
        for policy in definitions["policies"]
    )
    return [policy for policy in kept if policy["definition"]]


def chain_of(definitions: Definitions, vhost: str) -> topology.Topology:
    """Return the queues of the engines among ``definitions``."""
    bound = {
        each["destination"]: (each["source"], each["routing_key"])
        for each in definitions["bindings"]
        if each["vhost"] == vhost and each["destination_type"] == "queue"
    }
    names = (each["name"] for each in definitions["queues"] if each["vhost"] == vhost)
    return topology.Topology(
        tuple(
            topology.Queue(name, bool(re.search(r"\.\d+$", name)), bound.get(name))
            for name in names
            if name.startswith(_OF_ENGINES)
        )
    )
