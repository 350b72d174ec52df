"""Fixtures for CLI tests: an installation prefix and a fake API."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from canopsis.client import apiclient
from canopsis.client.apiclient import ApiResponse
from canopsis.store import inactive_contacts, rules
from canopsis.store.access import accounts, audit, users
from canopsis.store.access.audit import AuditEntry
from canopsis.store.access.users import User
from canopsis.store.mongo import client
from canopsis.store.references.names import BUILT_IN_ITEMS
from tests.support.ops_scratch import make_prefix
from tests.unit.cli.cli_fakes import Asked, FakeApi


@pytest.fixture
def prefix(tmp_path, monkeypatch):
    site_prefix = make_prefix(tmp_path / "site")
    monkeypatch.setenv("CANOPSIS_PREFIX", str(site_prefix.path))
    return site_prefix


@pytest.fixture
def api(prefix, monkeypatch):
    """The fake API that the commands call."""
    assert prefix.path.is_dir()
    fake = FakeApi()

    def call(
        _self: object,
        method: str,
        path: str,
        body: bytes | None = None,
        *,
        query: Mapping[str, object] | None = None,
        content_type: str = "application/json",
        headers: Mapping[str, str] | None = None,
        idempotent: bool = False,  # noqa: ARG001 - the fake has no second server
    ) -> ApiResponse:
        given = {name: value for name, value in (query or {}).items() if value is not None}
        asked = Asked(method, path, body, given, content_type, dict(headers or {}))
        fake.asked.append(asked)
        assert fake.respond is not None
        return fake.respond(asked)

    monkeypatch.setattr(apiclient.Api, "call", call)
    return fake


@pytest.fixture
def trail(monkeypatch):
    """An in-memory audit trail."""
    kept: list[AuditEntry] = []

    def conclude(_db: object, entry_id: str, status: int, reason: str, facts: Mapping[str, Any]):
        [entry] = [candidate for candidate in kept if candidate.id == entry_id]
        entry.status, entry.reason = status, reason
        entry.before, entry.after = facts.get("before"), facts.get("after")

    monkeypatch.setattr(audit, "add", lambda _db, entry: kept.append(entry))
    monkeypatch.setattr(audit, "conclude", conclude)
    monkeypatch.setattr("canopsis.cli.user.read_usable", lambda _db, _kind: {})
    return kept


@pytest.fixture
def database(prefix, trail, monkeypatch):
    """An in-memory user store."""
    assert prefix.path.is_dir()
    assert trail == []
    kept: dict[str, User] = {}

    @contextmanager
    def opened(settings: object) -> Iterator[dict[str, User]]:
        assert "engines" in repr(settings)
        yield kept

    def change(db: dict[str, User], name: str, wanted: Callable[[User | None], User | None]) -> users.UserUpdate:
        old = db.pop(name, None)
        new = wanted(old)
        db |= {name: new} if new else {}
        return users.UserUpdate(old, new)

    monkeypatch.setattr(client, "opened", opened)
    monkeypatch.setattr(users, "get", lambda db, name: db.get(name))
    monkeypatch.setattr(users, "listing", lambda db: list(db.values()))
    monkeypatch.setattr(users, "change", change)
    monkeypatch.setattr(accounts, "get", lambda _db, _name: None)
    monkeypatch.setattr(inactive_contacts, "find_in_use", lambda _db, _now: [])
    monkeypatch.setattr(rules, "read_if_changed", lambda *_kinds: None)
    monkeypatch.setattr("canopsis.cli.accounts.read_items", lambda _db, kind: BUILT_IN_ITEMS[kind])
    return kept
