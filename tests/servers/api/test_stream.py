"""The live alarm stream, served by its own process from a real database."""

import hashlib
import http.client
import json
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from typing import Any

import pytest

from canopsis.api.stream.streams import MAX_STREAMS_PER_USER, SPARE_THREADS
from canopsis.core.role import KIND
from canopsis.store import alarms, rules
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.client import Store
from canopsis.store.rules import RuleUpdate
from tests.support.servers import HOST, MongoDB, eventually
from tests.support.web import Web, key_of

THREADS = MAX_STREAMS_PER_USER + SPARE_THREADS + 10
"""The server's thread count, which allows ten streams more than the per-user limit."""


@dataclass(frozen=True)
class Message:
    """One server-sent event."""

    id: str
    event: str
    data: dict[str, Any]


class Stream:
    """A client of the event stream."""

    def __init__(self, server: Web, path: str = "", role: str = "reader", position: str = ""):
        self._connection = http.client.HTTPConnection(HOST, server.port, timeout=60)
        headers = {"X-Canopsis-Authkey": key_of(role)} | ({"Last-Event-ID": position} if position else {})
        self._connection.request("GET", f"/api/v1/stream{path}", headers=headers)
        self.answer = self._connection.getresponse()
        self.status = self.answer.status
        self.position = position

    def read(self) -> Message | None:
        """Return the next message, None when the stream has ended."""
        fields: dict[str, str] = {}
        while (line := self.answer.readline().decode()) != "\n":
            if not line:
                return None
            name, _, value = line.rstrip("\n").partition(": ")
            fields[name] = value
        self.position = fields["id"]
        return Message(fields["id"], fields["event"], json.loads(fields["data"]))

    def until(self, wanted: Callable[[Message], object]) -> list[Message]:
        """Read up to the message that is ``wanted``; a pulse every five seconds bounds the waiting."""
        messages: list[Message] = []
        while not messages or not wanted(messages[-1]):
            message = self.read()
            assert message is not None, messages
            messages.append(message)
            assert sum(message.event == "pulse" for message in messages) < 20, messages
        return messages

    def read_until_alarm(self, alarm_id: str) -> list[Message]:
        """Read up to the message about an alarm."""
        return self.until(lambda each: alarm_id in shown(each) or alarm_id in each.data.get("gone", ()))

    def close(self):
        """Close the connection abruptly."""
        self.answer.close()
        self._connection.close()


def shown(message: Message) -> dict[str, Any]:
    """Return the alarms that a message shows, by id."""
    return {alarm["_id"]: alarm for alarm in message.data.get("changed", ())}


@pytest.fixture(scope="module", name="mongodb")
def own_mongodb(tmp_path_factory):
    """A private MongoDB. A stream replays recent changes, which on the shared one include other tests' deletions."""
    with MongoDB(tmp_path_factory.mktemp("mongodb")).running() as server:
        yield server


@pytest.fixture(scope="module")
def server(tmp_path_factory, rabbitmq, mongodb, site_db):
    """The process ``webstream``."""
    assert site_db.name
    web_server = Web(
        tmp_path_factory.mktemp("stream"), serves="stream", options=("--workers", "1", "--threads", str(THREADS))
    )
    with web_server.running(rabbitmq, mongodb):
        yield web_server


def add(db: Store, alarm_id: str, **fields: Any):
    """Store an open alarm."""
    own = {"_id": alarm_id, "entity_id": f"resource:web1/{alarm_id}", "component": "web1", "state": 2} | fields
    alarm = {"rev": 1, "open": True, "connector": "nagios", "output": "it smokes", "created": 1000.0, "steps": []}
    db[alarms.COLLECTION].insert_one(alarm | own)


def change(db: Store, alarm_id: str, **fields: Any):
    """Change an alarm."""
    assert db[alarms.COLLECTION].update_one({"_id": alarm_id}, {"$set": fields}).modified_count == 1


def add_user(db: Store, name: str, *roles: str, enabled: bool = True):
    """Make or change a user, with a key of its own."""
    key = AuthKey("main", hashlib.sha256(key_of(name).encode()).hexdigest())
    users.save(db, User(name=name, roles=list(roles), authkeys=[key], enabled=enabled))


def add_role(db: Store, name: str, *perimeter: str):
    """Make or change a role that may list the alarms of a perimeter."""
    rules.put(db, RuleUpdate(KIND.name, {"id": name, "rights": ["alarms:read"], "perimeter": list(perimeter)}))


def opened_now(server: Web, role: str) -> int:
    """Open a stream, close it immediately, and return the response status."""
    with closing(Stream(server, role=role)) as stream:
        return stream.status


def test_a_grouped_stream_hides_alarms_only_while_their_root_cause_is_in_the_list(server, site_db):
    own, asked = {"component": "folded", "cause": {"alarm_id": "switch"}}, "?component=folded&acked=false&fold=true"
    add(site_db, "switch", component="folded")
    with closing(Stream(server, asked)) as stream:
        stream.until(lambda each: each.event == "reset")
        add(site_db, "early", **own)
        assert "early" in shown(stream.read_until_alarm("early")[-1])
        change(site_db, "switch", followers={"alarms": 1})
        assert stream.until(lambda each: each.event == "reset")[-1].data == {"reason": "causes"}
        add(site_db, "late", **own)
        assert "late" in stream.read_until_alarm("late")[-1].data["gone"]
        change(site_db, "switch", ack={"author": "ann"})
        assert stream.until(lambda each: each.event == "reset")[-1].data == {"reason": "causes"}
        change(site_db, "late", state=1)
        stream.until(lambda each: "late" in shown(each))
    with closing(Stream(server, asked, position=stream.position)) as again:
        assert again.until(lambda each: each.event == "reset")[-1].data == {"reason": "causes"}


def test_a_client_receives_alarm_changes_in_the_same_form_as_the_list(server, site_db):
    with closing(Stream(server, "?component=web1&state=2")) as stream:
        first = stream.read()
        assert first is not None
        assert (first.event, first.data) == ("reset", {"reason": "begin"})
        add(site_db, "elsewhere", component="web2")
        add(site_db, "slight", state=1)
        add(site_db, "new")
        messages = stream.until(lambda each: "new" in shown(each))
        assert {name for message in messages for name in shown(message)} == {"new"}
        assert {name for message in messages for name in message.data.get("gone", ())} <= {"slight"}
        [listed] = [alarm for alarm in alarms.listing(site_db, AlarmQuery()).data if alarm["_id"] == "new"]
        assert shown(messages[-1])["new"] == listed | {"id": "new"}
        change(site_db, "slight", state=2)
        assert shown(stream.read_until_alarm("slight")[-1])["slight"]["state"] == 2
        change(site_db, "new", open=False)
        assert stream.read_until_alarm("new")[-1].data == {"changed": [], "gone": ["new"]}


def test_a_client_resumes_its_stream_on_another_process(server, rabbitmq, mongodb, site_db):
    with closing(Stream(server)) as stream:
        add(site_db, "known")
        stream.read_until_alarm("known")
    server.stop()
    add(site_db, "missed")
    server.start(rabbitmq, mongodb)
    with closing(Stream(server, position=stream.position)) as again:
        messages = again.until(lambda each: "missed" in shown(each))
        assert "reset" not in {message.event for message in messages}
    with closing(Stream(server, f"?last_event_id=82{'0' * 16}")) as late:
        assert late.until(lambda each: each.event == "reset")[0].data == {"reason": "too old"}


@pytest.mark.long
def test_a_database_outage_loses_no_streamed_change(server, mongodb, site_db):
    with closing(Stream(server)) as stream:
        add(site_db, "before")
        stream.read_until_alarm("before")
        mongodb.kill()
        try:
            stream.until(lambda each: each.event == "pulse" and each.data["behind"] > 0)
        finally:
            mongodb.start()
        add(site_db, "after")
        messages = stream.until(lambda each: "after" in shown(each))
        assert "reset" not in {message.event for message in messages}
        assert stream.until(lambda each: each.event == "pulse")[-1].data["behind"] == 0.0


def test_alarms_outside_the_users_scope_are_never_streamed(server, site_db):
    add_role(site_db, "web-team", "web*")
    add_user(site_db, "ann", "web-team")
    eventually(lambda: opened_now(server, "ann") == 200)  # new roles are known after three seconds
    with closing(Stream(server, role="ann")) as stream:
        add(site_db, "theirs", component="db1", entity_id="resource:db1/disk")
        change(site_db, "theirs", open=False)
        add(site_db, "ours")
        site_db[alarms.COLLECTION].delete_one({"_id": "theirs"})
        messages = stream.read_until_alarm("ours")
        change(site_db, "ours", open=False)
        messages += stream.read_until_alarm("ours")
        assert "theirs" not in str(messages)


@pytest.mark.long
def test_a_stream_scoped_by_entity_fields_follows_entity_changes(server, site_db):
    rules.put(site_db, RuleUpdate(KIND.name, {"id": "net", "rights": ["alarms:read"], "facts": ["team:net"]}))
    host = {"_id": "component:sw1", "type": "component", "name": "sw1", "component": "sw1", "team": "net"}
    site_db.entities.insert_one(host)
    add_user(site_db, "nina", "net")
    eventually(lambda: opened_now(server, "nina") == 200)
    with closing(Stream(server, role="nina")) as stream:
        add(site_db, "of-nobody", component="sw2", entity_id="resource:sw2/port")
        add(site_db, "of-net", component="sw1", entity_id="resource:sw1/port")
        assert "of-nobody" not in str(stream.read_until_alarm("of-net"))
        site_db.entities.update_one({"_id": host["_id"]}, {"$set": {"team": "db"}})
        stream.until(lambda each: each.data == {"reason": "access"})


def test_one_stream_carries_changes_for_several_views(server, site_db):
    views = "?view=component%3Dtabs%26state%3D2&view=component%3Dnone&view=component%3Dtabs%26state%3D1"
    with closing(Stream(server, views, "operator")) as stream:
        assert stream.read().event == "reset"
        add(site_db, "tabs", component="tabs")
        told = stream.until(lambda each: each.event == "views" and each.data["views"][0]["changed"])[-1].data["views"]
    assert [[alarm["_id"] for alarm in (view or {}).get("changed", ())] for view in told] == [["tabs"], [], []]
    assert "tabs" in told[2]["gone"]


@pytest.mark.parametrize(
    ("query", "field"), [("view=state%3D9", "state"), ("view=&acked=1", "acked"), ("view=&" * 31, "view")]
)
def test_invalid_stream_view_parameters_return_400_with_the_field_name(server, query, field):
    with closing(Stream(server, f"?{query}")) as stream:
        assert (stream.status, json.loads(stream.answer.read())["field"]) == (400, field)


def test_one_user_cannot_exhaust_the_stream_slots(server, rabbitmq, mongodb, site_db):
    add_user(site_db, "greedy", "reader")
    with ExitStack() as stack:

        def opened(role: str) -> int:
            return stack.enter_context(closing(Stream(server, role=role))).status

        assert [opened("greedy") for _ in range(MAX_STREAMS_PER_USER)] == [200] * MAX_STREAMS_PER_USER
        refused = stack.enter_context(closing(Stream(server, role="greedy")))
        assert (refused.status, refused.answer.headers["Retry-After"]) == (503, "2")
        eventually(lambda: opened("operator") == 503)
        assert server.get("/api/v1/healthz", None).status == 200
    eventually(lambda: opened_now(server, "reader") == 200)
    # The other closed streams keep their slots for up to a second, and the next test needs them.
    server.stop()
    server.start(rabbitmq, mongodb)


@pytest.mark.long
def test_a_stream_closes_when_the_users_rights_change(server, site_db):
    add_role(site_db, "some-team", "web*")
    add_user(site_db, "mover", "some-team")
    add_user(site_db, "leaver", "reader")
    eventually(lambda: opened_now(server, "mover") == 200)
    with closing(Stream(server, role="mover")) as moved, closing(Stream(server, role="leaver")) as left:
        assert [moved.status, left.status] == [200, 200]
        add_role(site_db, "some-team", "db*")
        add_user(site_db, "leaver", "reader", enabled=False)
        for stream in (moved, left):
            assert stream.until(lambda each: each.data.get("reason") == "access")
            assert stream.read() is None
    assert Stream(server, role="leaver").status == 401
