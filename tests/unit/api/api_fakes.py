"""A test application with an in-memory database and broker."""

import functools
import hashlib
import itertools
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import msgspec
from flask import Flask, Response, request
from jsonschema import Draft202012Validator
from werkzeug.test import TestResponse

from canopsis.api.app import RESOURCES, build_app
from canopsis.api.auth.permissions import custom_roles
from canopsis.api.backend.interfaces import Backend, BrokerSnapshot, Publication, QueueDepth
from canopsis.api.http.call import EXTENSION, create_site
from canopsis.api.http.endpoints import Resource
from canopsis.api.reference import openapi
from canopsis.api.services import SERVICES
from canopsis.api.settings import WebSettings
from canopsis.core.health import Server
from canopsis.core.role import BUILT_IN_ROLES, RESERVED_ROLES, Role
from canopsis.core.schedules.site_zone import SiteZone
from canopsis.errors import StoreError, TransportError
from canopsis.store import (
    alarms,
    dead_letters,
    disk_reserve,
    entities,
    fallback,
    forecasts,
    inactive_contacts,
    metrics,
    migrations,
    notifications,
    people,
    rules,
    site_zone,
    source_health,
    source_mappings,
    views,
)
from canopsis.store.access import accounts, audit, key_sources, login_attempts, sessions, tools, users
from canopsis.store.access.login_attempts import BackoffPolicy, ThrottleState
from canopsis.store.access.users import AuthKey, User
from canopsis.store.alarms import OpenAlarmCount
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.coordination import leases
from canopsis.store.entities import exports
from canopsis.store.history import events
from canopsis.store.metrics import Series
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, SizeCheck
from canopsis.store.notifications import failures
from canopsis.store.references import read_items
from canopsis.store.references.dangling import find_dangling

NOW = 1_750_000_000.0
ROLES = BUILT_IN_ROLES


def sha256(text: str) -> str:
    """Return the hex SHA-256 of a text."""
    return hashlib.sha256(text.encode()).hexdigest()


@dataclass
class FakeBroker:
    """Records published messages. Set ``away`` to simulate an outage."""

    away: str = ""
    published: list[Publication] = field(default_factory=list)
    waiting: dict[str, int] = field(default_factory=dict)
    readers: dict[str, int] = field(default_factory=dict)
    blocked: str = ""
    missing: tuple[str, ...] = ()
    silent: dict[str, str] = field(default_factory=dict)

    def publish(self, messages: Sequence[Publication]):
        if self.away:
            raise TransportError(self.away)
        self.published += messages

    def look(self, queues: Sequence[str]) -> BrokerSnapshot:
        return BrokerSnapshot({queue: self.depth(queue) for queue in queues}, self.missing, self.silent)

    def depth(self, queue: str) -> QueueDepth | None:
        if self.away:
            raise TransportError(self.away)
        return QueueDepth(self.waiting[queue], self.readers.get(queue, 1)) if queue in self.waiting else None

    def server(self) -> Server:
        return Server("rabbitmq-server", ("127.0.0.1:1",), "3.10.8", self.away, self.blocked)

    @property
    def events(self) -> list[dict[str, Any]]:
        """The events of all messages, in order."""
        published_events: list[dict[str, Any]] = []
        for message in self.published:
            decoded = msgspec.json.decode(message.body)
            published_events += decoded if isinstance(decoded, list) else [decoded]
        return published_events


@dataclass
class FakeDatabase:
    """Stubs the store functions and records their calls. Set ``away`` to simulate an outage."""

    away: str = ""
    page: Page = field(default_factory=lambda: Page(0, []))
    documents: dict[str, Document] = field(default_factory=dict)
    segments: dict[str, Document] = field(default_factory=dict)
    points: Series | None = None
    living: list[Document] = field(default_factory=list)
    asked: list[Any] = field(default_factory=list)
    facts: dict[str, Any] = field(default_factory=dict)
    users: dict[str, User] = field(default_factory=dict)
    roles: dict[str, Role] = field(default_factory=dict)
    trail: list[audit.AuditEntry] = field(default_factory=list)
    sessions: dict[str, Document] = field(default_factory=dict)
    failures: dict[str, tuple[int, float]] = field(default_factory=dict)
    clock: float = 0.0
    version: int = migrations.VERSION
    restoring: bool = False
    noted: Document = field(default_factory=dict)
    letters: tuple[int, str] = (0, "")
    size: int = 0
    standing: list[OpenAlarmCount] = field(default_factory=list)
    unsent: int = 0
    mappings: dict[str, int] = field(default_factory=dict)

    def __post_init__(self):
        page = lambda *_query: self.page  # noqa: E731 - every list answers the same
        self.answers: dict[Callable[..., Any], Callable[..., Any]] = {
            alarms.listing: page,
            alarms.list_open_revisions: lambda _scope: {},
            alarms.find_candidates: lambda *_query, **_options: [],
            events.listing: page,
            entities.listing: page,
            entities.show: lambda _id: None,
            entities.scoped_filter: lambda *_query: {},
            exports.info_names: lambda _condition: [],
            exports.pages: lambda _condition: iter(()),
            entities.by_ids: lambda _ids: {},
            entities.silent_sources: list,
            disk_reserve.ongoing: lambda: None,
            source_health.find_lost_failures: lambda _now: [],
            source_mappings.read_all: lambda: dict(self.mappings),
            source_mappings.put: self.mappings.__setitem__,
            source_health.save: lambda _counts: None,
            alarms.count_unnotified: list,
            inactive_contacts.find_in_use: lambda _now: [],
            find_dangling: lambda _now, _rights: [],
            read_items: self._names,
            people.find_pairs: list,
            fallback.is_lacking: lambda _now: False,
            failures.find_failing: lambda _now: [],
            dead_letters.listing: page,
            metrics.names: page,
            metrics.window: lambda *_series, **_window: self.points,
            alarms.count_open_by_state: lambda: self.standing,
            notifications.count_waiting: lambda: self.unsent,
            alarms.get: self.documents.get,
            alarms.get_with_steps: self.documents.get,
            alarm_steps.read_older_steps: self._steps_before,
            dead_letters.get: self._letter,
            dead_letters.mark_replayed: lambda *_letter: True,
            dead_letters.mark_discarded: lambda *_letter: True,
            dead_letters.recent: lambda _seconds: self.letters,
            rules.kinds_in_use: lambda _kinds: [],
            rules.find_unusable: list,
            forecasts.current: list,
            forecasts.put: lambda _host, _limits: None,
            leases.all_instances: lambda: self.living,
            leases.instances: lambda _age: self.living,
            leases.is_behind: lambda: False,
            leases.chain: lambda: self.noted,
            migrations.version: lambda: self.version,
            migrations.has_unfinished_restore: lambda: self.restoring,
            users.get: self.users.get,
            users.by_key: self._holder,
            users.admit: lambda user: self.users.setdefault(user.name, user),
            users.note_login: lambda _name: None,
            users.note_key: lambda *_use: None,
            key_sources.add: lambda _sha256, _source_id: None,
            tools.claim_sources: lambda _tool, source_ids, _scope: set(source_ids),
            site_zone.read: lambda: SiteZone(has_used_utc=True),
            key_sources.find: lambda _sha256: None,
            accounts.listing: page,
            accounts.keys: page,
            accounts.get: self.documents.get,
            views.listing: page,
            views.get: lambda key, _user: self.documents.get(key),
            sessions.listing: page,
            custom_roles: lambda: self.roles,
            audit.add: self.trail.append,
            audit.conclude: lambda *_outcome: None,
            sessions.create: self._begin,
            sessions.find: self.sessions.get,
            sessions.delete: lambda token: self.sessions.pop(token, None),
            sessions.end: self._end_all,
            login_attempts.find: self._attempts,
            login_attempts.count_failure: self._failed,
            login_attempts.forget: lambda key: self.failures.pop(key, None),
            login_attempts.remember: lambda key: self.failures.update({key: (0, 0.0)}),
        }

    def ask(self, function: Callable[..., Any], *args: Any, **facts: Any) -> Any:
        if self.away:
            raise StoreError(self.away)
        self.asked.append((function, *args))
        self.facts = facts
        return self.answers[function](*args, **facts)

    @property
    def query(self) -> Any:
        """The query object of the last database call."""
        return self.asked[-1][1]

    def server(self) -> Server:
        return Server("mongodb", ("127.0.0.1:2",), "6.0.5", self.away)

    def calls_of(self, function: Callable[..., Any]) -> list[tuple[Any, ...]]:
        """Return the arguments of each call of a function of the store."""
        return [args for asked, *args in self.asked if asked is function]

    def _names(self, kind: str) -> Document:
        return {name: {} for name in (*RESERVED_ROLES, *self.roles)} if kind == "role" else {}

    def _letter(self, letter_id: str, weigh: SizeCheck) -> Document | None:
        weigh(self.size)
        return self.documents.get(letter_id)

    def _steps_before(self, alarm_id: str, newest: str, most: int) -> tuple[list[Document], str] | None:
        steps: list[Document] = []
        while newest and len(steps) < most:
            segment = self.segments.get(newest)
            if segment is None or segment["alarm_id"] != alarm_id:
                return None
            steps, newest = segment["steps"] + steps, segment["older"]
        return steps, newest

    def _holder(self, sha256: str) -> User | None:
        holders = (user for user in self.users.values() if any(key.sha256 == sha256 for key in user.authkeys))
        return next(holders, None)

    def _begin(self, token_sha256: str, user: str, _lifetime: float, **facts: object):
        self.sessions[token_sha256] = {"user": user, **facts}

    def _end_all(self, user: str | None, but: str = "") -> int:
        ended = [
            session_id
            for session_id, session in self.sessions.items()
            if user in (None, session["user"]) and session_id != but
        ]
        for token in ended:
            del self.sessions[token]
        return len(ended)

    def _attempts(self, keys: Sequence[str]) -> dict[str, ThrottleState]:
        known = {key: self.failures[key] for key in keys if key in self.failures}
        return {key: ThrottleState(count, max(0.0, until - self.clock)) for key, (count, until) in known.items()}

    def _failed(self, key: str, rule: BackoffPolicy) -> bool:
        count, until = self.failures.get(key, (0, 0.0))
        if until > self.clock:
            return False
        over = count + 1 - rule.free
        self.failures[key] = (count + 1, self.clock + (min(2.0**over, rule.longest) if over >= 0 else 0.0))
        return True


@functools.cache
def document_of(resources: tuple[Resource, ...]) -> Mapping[str, Any]:
    """Return the OpenAPI document of ``resources``."""
    return openapi.document([endpoint for resource in resources for endpoint in resource.endpoints], {})


DOCUMENT = document_of(RESOURCES)


@functools.cache
def application(settings: WebSettings, resources: tuple[Resource, ...]) -> Flask:
    """Return an application that tests share, because building one is slow. Each test gets its own site."""
    app = build_app(settings, Backend(FakeDatabase(), FakeBroker(), time.time, str), resources)

    def check(answer: Response) -> Response:
        checked: Response = app.extensions[CHECK](answer)
        return checked

    app.after_request(check)
    return app


CHECK = "check of the test"


def validator(schema: dict[str, Any], document: Mapping[str, Any] = DOCUMENT) -> Draft202012Validator:
    """Return the validator of a schema of the OpenAPI document."""
    return Draft202012Validator({**schema, "components": document["components"]})


class Api:
    """An application with fake servers. ``call`` sends a request as a user of ``role``, or anonymously for None."""

    def __init__(self, resources: Sequence[Resource] = RESOURCES, **settings: Any):
        self.broker = FakeBroker()
        self.database = FakeDatabase()
        for role in ROLES:
            key = AuthKey("main", sha256(f"key of {role}"))
            self.database.users[f"some-{role}"] = User(name=f"some-{role}", roles=[role], authkeys=[key])
        self.now = NOW
        numbers = itertools.count()
        backend = Backend(self.database, self.broker, lambda: self.now, lambda: f"id{next(numbers)}")
        facts: dict[str, Any] = {"secret": "a secret", "services": frozenset(SERVICES)} | settings
        self.endpoints = [endpoint for resource in resources for endpoint in resource.endpoints]
        self.document = document_of(tuple(resources))
        self.violations: list[str] = []
        settings_of = WebSettings(**facts)
        self.app = application(settings_of, tuple(resources))
        self.app.extensions |= {EXTENSION: create_site(settings_of, backend, self.endpoints), CHECK: self._check}
        self.client = self.app.test_client()

    def call(self, method: str, path: str, role: str | None = "admin", **options: Any) -> TestResponse:
        headers = dict(options.pop("headers", {}))
        if role is not None:
            headers["X-Canopsis-Authkey"] = f"key of {role}"
        answer = self.client.open(path, method=method, headers=headers, **options)
        assert self.violations == [], self.violations
        return answer

    def _check(self, answer: Response) -> Response:
        """Record where a response differs from the OpenAPI document."""
        if request.url_rule is not None:
            self.violations += self._schema_violations(request.url_rule.rule, request.method, answer)
        return answer

    def _schema_violations(self, rule: str, method: str, answer: Response) -> list[str]:
        [path] = {endpoint.shown_path for endpoint in self.endpoints if endpoint.path == rule}
        documented = self.document["paths"][path].get(method.lower(), {"responses": {}})["responses"]
        response_spec = documented.get(str(answer.status_code))
        if response_spec is None or ("content" in response_spec) is not bool(answer.data):
            return [f"{method} {rule} answers {answer.status_code}: not documented"]
        if not answer.data or answer.content_encoding:
            return []
        content = {answer.mimetype: response_spec["content"].get("*/*", {"schema": {"not": {}}})} | response_spec[
            "content"
        ]
        schema = content[answer.mimetype]["schema"]
        encoding = "latin-1" if answer.mimetype == "image/png" else "utf-8"
        body = answer.json if answer.is_json else answer.data.decode(encoding)
        errors = validator(schema, self.document).iter_errors(body)
        return [f"{method} {rule}: {error.json_path}: {error.message}" for error in errors]

    def get(self, path: str, role: str | None = "admin", **options: Any) -> TestResponse:
        return self.call("GET", path, role, **options)

    def post(self, path: str, json: object = None, role: str | None = "admin", **options: Any) -> TestResponse:
        return self.call("POST", path, role, json=json, **options)


def alarm(**facts: Any) -> Document:
    """Return an open critical alarm of ``resource:web1/disk``."""
    return {
        "_id": "a1",
        "open": True,
        "entity_id": "resource:web1/disk",
        "source_type": "resource",
        "connector": "shell",
        "connector_name": "test",
        "component": "web1",
        "resource": "disk",
        "state": 2,
        "status": 1,
        "created": 0.0,
        "updated": 0.0,
        "last_event": 0.0,
        "ack": None,
        "cancel": None,
        "steps": [],
    } | facts


def event(**facts: Any) -> dict[str, Any]:
    """Return a valid check of ``resource:web1/disk``. A value of None removes the key."""
    fields = {
        "connector": "shell",
        "connector_name": "test",
        "event_type": "check",
        "source_type": "resource",
        "component": "web1",
        "resource": "disk",
        "state": 2,
        "output": "full",
    } | facts
    return {name: value for name, value in fields.items() if value is not None}
