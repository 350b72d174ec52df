"""Runs the API in the test process, with a real database and a fake clock."""

import hashlib
import itertools
from datetime import datetime
from typing import Any

from flask import Flask

from canopsis.api.app import build_app
from canopsis.api.backend.interfaces import Backend
from canopsis.api.http.call import EXTENSION, create_site
from canopsis.api.services import SERVICES
from canopsis.api.settings import WebSettings
from canopsis.store import rules
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.mongo.client import Store
from tests.support.web import ROLES, WebResponse, key_of, violations

_SETTINGS = WebSettings(secret="a secret", services=frozenset(SERVICES))

_ID_NUMBERS = itertools.count()
"""Tests share a database, and a replay's thread can outlive its test, so no two tests may get the same id."""

_APPLICATIONS: list[Flask] = []
"""Building one takes long, so later tests only attach their own site to the first."""


def at(text: str) -> float:
    """Convert an RFC 3339 time to Unix time."""
    return datetime.fromisoformat(text).timestamp()


class Clocked:
    """An API client whose clock is ``now``. It has a user for each built-in role, and by default no broker."""

    def __init__(self, database: Any, db: Store, now: float, broker: Any = None):
        self.db, self.now = db, now
        # All collections and indexes would take most of a test's time.
        db[rules.COLLECTION].create_indexes(list(rules.INDEXES))
        backend = Backend(database, broker, lambda: self.now, lambda: f"id{next(_ID_NUMBERS):08}")
        if not _APPLICATIONS:
            _APPLICATIONS.append(build_app(_SETTINGS, backend))
        [app] = _APPLICATIONS
        app.extensions[EXTENSION] = create_site(_SETTINGS, backend, app.extensions[EXTENSION].endpoints)
        self.client = app.test_client()
        for role in ROLES:
            self._add_user(role)

    def add_role(self, name: str, rights: list[str], scope: list[str]):
        """Make a role and a user who has it; do so before the first call. Without a scope, it covers everything."""
        limit = {"perimeter": scope} if scope else {}
        rules.put(self.db, rules.RuleUpdate("role", {"id": name, "rights": rights} | limit))
        self._add_user(name)

    def _add_user(self, role: str):
        key = AuthKey("main", hashlib.sha256(key_of(role).encode()).hexdigest())
        users.save(self.db, User(name=f"some-{role}", roles=[role], authkeys=[key]))

    def call(
        self, method: str, path: str, body: object = None, role: str = "operator", headers: Any = None
    ) -> WebResponse:
        """Send a request to a path below ``/api/v1``, unless it begins with ``/api/``; bytes are sent as they are."""
        headers = {"X-Canopsis-Authkey": key_of(role)} | (headers or {})
        path = path if path.startswith("/api/") else f"/api/v1{path}"
        sent = {"data": body, "content_type": "application/json"} if isinstance(body, bytes) else {"json": body}
        got = self.client.open(path, method=method, headers=headers, **sent)
        answer = WebResponse(got.status_code, dict(got.headers), got.data)
        assert violations(method, path, answer) == []
        return answer

    def data(self, method: str, path: str, body: object = None, role: str = "operator") -> list[Any]:
        """Return the ``data`` of a request that must succeed."""
        response = self.call(method, path, body, role)
        assert response.status < 300, response.data
        documents: list[Any] = response.json["data"]
        return documents
