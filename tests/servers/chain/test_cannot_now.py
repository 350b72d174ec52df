"""Transient database errors are retried instead of being blamed on the event."""

from __future__ import annotations

import threading

import pytest

from canopsis.errors import StoreError
from canopsis.runtime.monitoring.health import Health
from canopsis.runtime.write_retry import RetryingStore
from canopsis.store import alarms
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Delete, Insert, Upsert
from tests.support.servers import MongoDB

KEY_NOT_FOUND, INTERRUPTED = 211, 11601
"""The error codes of an authenticated mongod just after startup, and of an interrupted operation."""


@pytest.fixture(scope="module")
def failing(tmp_path_factory):
    """A database with fail points enabled."""
    server = MongoDB(tmp_path_factory.mktemp("failing"), parameters=("enableTestCommands=1",))
    with server.running(), server.database("failing") as db:
        yield db


def fail(db: Store, code: int, times: int, *commands: str):
    """Make the next ``times`` calls of ``commands`` fail with ``code``."""
    data = {"failCommands": list(commands), "errorCode": code}
    db.client.admin.command({"configureFailPoint": "failCommand", "mode": {"times": times}, "data": data})


@pytest.mark.parametrize("code", [KEY_NOT_FOUND, INTERRUPTED])
def test_a_write_is_retried_after_a_transient_database_error(failing, code):
    said, name = Health(), f"c{code}"
    store = RetryingStore(failing, threading.Event(), said)
    waits: list[str] = []
    fail(failing, code, 4, "insert", "update", "delete", "ping")
    writes = {name: [Insert({"_id": "i"}), Upsert("u", {"$set": {"a": 1}}), Delete("i")]}
    assert store.write(writes, lambda: waits.append(said.state)) == []
    store.close()
    assert [document["_id"] for document in failing[name].find()] == ["u"]
    assert waits
    assert f"'code': {code}" in waits[0]


def test_a_transient_read_error_is_reported_as_temporarily_unavailable(failing):
    fail(failing, KEY_NOT_FOUND, 1, "find")
    with pytest.raises(StoreError, match="temporarily unavailable"), store_errors("reading alarms"):
        list(failing[alarms.COLLECTION].find())
    with store_errors("reading alarms"):
        assert list(failing[alarms.COLLECTION].find()) == []
