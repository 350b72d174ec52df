"""A sharded MongoDB: one configuration server, two shards and a router."""

import os
import subprocess
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial

import pymongo
from pymongo.errors import PyMongoError

from tests.support.checkout import ROOT
from tests.support.servers import HOST, MongoDB, Server, locate, servers_prefix

SHARD_KEYS = {
    "event_log": "_id",
    "metrics_hourly": "_id",
    "alarm_steps": "_id",
    "entities": "_id",
    "alarms": "entity_id",
}
"""The collections that docs/deployment.md says to shard, each with the field to hash."""


@dataclass
class Router(Server):
    config_server: MongoDB = field(kw_only=True)
    shards: list[MongoDB] = field(kw_only=True)

    def command(self):
        prefix = servers_prefix() / "router"
        subprocess.run([ROOT / "build-install.sh", "install", "--prefix", prefix, "mongos"], check=True)
        options = {
            "port": self.port,
            "bind_ip": HOST,
            "configdb": _address(self.config_server),
            "unixSocketPrefix": self.folder,
        }
        return [prefix / "opt/mongos/current/bin/mongos", *(f"--{name}={value}" for name, value in options.items())]

    def environment(self):
        return os.environ | {"LD_LIBRARY_PATH": str(locate("mongodb", "lib"))}

    def is_responding(self):
        with pymongo.MongoClient(HOST, self.port, serverSelectionTimeoutMS=1000) as client:
            try:
                return all(client.admin.command("addShard", _address(shard))["ok"] for shard in self.shards)
            except PyMongoError:
                return False

    def settings(self):
        return replace(self.config_server.settings(), hosts=((HOST, self.port),), sharded=True)


def _address(server):
    return f"{server.replica_set}/{HOST}:{server.port}"


@contextmanager
def sharded_cluster(folder):
    """Run the servers, and yield the router."""
    with ExitStack() as stack:
        # A snapshot of several shards needs their history, which MongoDB keeps for 300 s by default.
        server = partial(MongoDB, cache_gb=0.25, snapshot_seconds=300)
        config_server, *shards = (
            stack.enter_context(server(folder / name, replica_set=name, flags=(role,)).running())
            for name, role in (("settings", "--configsvr"), ("first", "--shardsvr"), ("second", "--shardsvr"))
        )
        yield stack.enter_context(Router(folder / "router", config_server=config_server, shards=shards).running())


def shard(db):
    for name, key in SHARD_KEYS.items():
        db[name].create_index([(key, "hashed")])
        db.client.admin.command("shardCollection", f"{db.name}.{name}", key={key: "hashed"})
