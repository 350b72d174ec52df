"""The watchdog ends a flood of heartbeats in a real replica set."""

import json
import threading
import time
from contextlib import ExitStack

import pytest
from pymongo import MongoClient

from canopsis.ops.prefix import Prefix
from canopsis.ops.watchdog import program
from tests.support.ops_scratch import write
from tests.support.servers import HOST, START_SECONDS, Member, eventually

pytestmark = pytest.mark.long

KEY = "c2l4dHktZm91ciBjaGFyYWN0ZXJz"
NORMAL_RATE = 10


@pytest.fixture
def members(tmp_path):
    """A client of each of three members with a key file. The first is the primary."""
    key_file = tmp_path / "key"
    key_file.write_text(KEY)
    key_file.chmod(0o400)
    facts = {"cache_gb": 0.25, "flags": ("--keyFile", str(key_file))}
    login = {"username": "__system", "password": KEY, "authSource": "local", "directConnection": True}
    with ExitStack() as stack:
        servers = [stack.enter_context(Member(tmp_path / f"member{n}", **facts).running()) for n in range(3)]
        clients = [stack.enter_context(MongoClient(HOST, server.port, **login)) for server in servers]
        listed = [{"_id": n, "host": f"{HOST}:{servers[n].port}", "priority": int(n == 0)} for n in range(3)]
        config = {"_id": "canopsis", "members": listed, "settings": {"heartbeatIntervalMillis": 200}}
        clients[0].admin.command("replSetInitiate", config)
        eventually(lambda: states(clients[0]) == ["PRIMARY", "SECONDARY", "SECONDARY"], START_SECONDS)
        eventually(lambda: clients[0].admin.command("hello")["isWritablePrimary"])
        eventually(lambda: all(read_config(client) == read_config(clients[0]) for client in clients))
        yield clients


def states(client):
    return [member["stateStr"] for member in client.admin.command("replSetGetStatus")["members"]]


def read_config(client):
    return client.admin.command("replSetGetConfig")["config"]


def heartbeats_per_second(client):
    def total():
        return client.admin.command("serverStatus")["metrics"]["commands"]["replSetHeartbeat"]["total"]

    before, began = total(), time.monotonic()
    time.sleep(2)  # noqa: TID251 - the time of the measurement
    return (total() - before) / (time.monotonic() - began)


def start_flood(member, target):
    """Make ``member`` believe 50 times that ``target`` has a newer configuration. Each starts a heartbeat loop."""
    config, term = read_config(member), member.admin.command("replSetGetStatus")["term"]
    [sender] = [other for other in config["members"] if other["host"] == f"{HOST}:{target.address[1]}"]
    heartbeat = {"configVersion": config["version"] + 1, "configTerm": term, "term": term, "hbv": 1}
    for _ in range(50):
        member.admin.command(
            "replSetHeartbeat", "canopsis", **heartbeat, **{"from": sender["host"], "fromId": sender["_id"]}
        )


def test_the_watchdog_ends_a_heartbeat_flood_without_changing_the_replica_set(members, tmp_path, record_property):
    primary, secondary, other = members
    start_flood(other, secondary)
    before, flood = read_config(primary), heartbeats_per_second(secondary)
    assert flood > 10 * NORMAL_RATE

    prefix = Prefix(tmp_path / "site")
    (prefix.path / "var/run").mkdir(parents=True)
    write(prefix, "mongodb.conf", f"net:\n  bindIp: 0.0.0.0\n  port: {secondary.address[1]}\n")
    write(prefix, "mongodb.key", json.dumps([KEY, "dGhlIG5leHQga2V5"]))
    stop = threading.Event()
    watchdog = threading.Thread(target=program.run, args=(prefix, stop))
    watchdog.start()
    try:
        eventually(lambda: heartbeats_per_second(secondary) < 5 * NORMAL_RATE, 90)
    finally:
        stop.set()
        watchdog.join()

    record_property("heartbeats a second", f"{flood:.0f}, then {heartbeats_per_second(secondary):.0f}")
    assert read_config(primary) == before | {"version": before["version"] + 1}
    assert states(primary) == ["PRIMARY", "SECONDARY", "SECONDARY"]
