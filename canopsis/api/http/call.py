"""The context of a handler: the call, its endpoint and the site."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Concatenate, ParamSpec, TypeVar

import msgspec
from flask import Response, current_app

from canopsis.api.auth import Identity, Parts, Provider
from canopsis.api.auth.login_methods import LoginMethods, made
from canopsis.api.auth.permissions import Roles
from canopsis.api.auth.restore_watch import RestoreWatch
from canopsis.api.auth.server_health import LoginServers
from canopsis.api.backend.backpressure import Backpressure
from canopsis.api.backend.interfaces import Backend
from canopsis.api.backend.known_heartbeats import KnownHeartbeats
from canopsis.api.backend.readiness import Readiness
from canopsis.api.backend.rule_counts import RuleCounting
from canopsis.api.http.arguments import parameters_of
from canopsis.api.http.body import Body, Content, object_in, read_struct
from canopsis.api.http.compression import File
from canopsis.api.server import limits
from canopsis.api.server.limits import Pool
from canopsis.api.settings import WebSettings
from canopsis.api.stream.streams import SPARE, Streams
from canopsis.core import budget
from canopsis.core.entities.scope import Scope
from canopsis.core.parameters import Parameter
from canopsis.core.rules.role import Shipped, Verb
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import Kind, RuleSet
from canopsis.store.live_rules import LiveKinds
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.query import Weigh, free
from canopsis.store.rules import Counts

P = ParamSpec("P")
T = TypeVar("T")
R = TypeVar("R", bound=Rule)
A = TypeVar("A")

EXTENSION = "canopsis"

_VERBS: Mapping[str, Verb] = {
    "GET": "read",
    "POST": "create",
    "PUT": "update",
    "PATCH": "update",
    "DELETE": "delete",
}


@dataclass(frozen=True, slots=True)
class Site:
    """What an application is made of. ``streams`` has the process that serves them, and no other."""

    settings: WebSettings
    backend: Backend
    login_methods: LoginMethods
    roles: Roles
    readiness: Readiness
    endpoints: tuple[Endpoint, ...]
    backpressure: Backpressure
    restore: RestoreWatch
    slots: Pool = field(default_factory=limits.slots)
    memory: Pool = field(default_factory=limits.memory)
    rules: LiveKinds = field(default_factory=LiveKinds)
    heartbeats: KnownHeartbeats = field(default_factory=KnownHeartbeats)
    counting: RuleCounting = field(default_factory=RuleCounting)
    files: dict[str, File] = field(default_factory=dict)
    """What is made once."""
    streams: Streams | None = None

    def work_with(self, threads: int) -> None:
        """Say how many threads work in this process."""
        self.slots.total = threads
        if self.streams is not None:
            self.streams.places.total = max(1, threads - SPARE)

    @property
    def providers(self) -> tuple[Provider, ...]:
        """What tells by a request who asks."""
        return self.login_methods.providers


@dataclass(frozen=True, slots=True)
class Call:
    """A request that may go ahead: who asks, and what they ask, read and checked.

    ``query`` is of the struct that its endpoint declares. ``scope`` has the entities that it may be about, None for
    all.
    """

    site: Site
    endpoint: Endpoint
    identity: Identity | None
    query: Any
    path: Mapping[str, str]
    content: Content
    weigh: Weigh = free
    scope: Scope | None = None
    changes: dict[str, Any] = field(default_factory=dict)
    """What the audit trail shall tell: ``before`` and ``after``, of a call that changes something."""
    foreseen: Callable[[str], Mapping[str, dict[str, Any]]] | None = None
    """Within a plan: returns the rules of a kind by id, as they will be when this call's change is written."""

    def ask(self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Return what ``function`` of ``store`` answers. Raises what it raises, StoreError."""
        return self.backend.database.ask(function, *args, **kwargs)

    def handle(self) -> Response:
        """Run the handler of the endpoint within the budget of a request. Raises what it raises, InputError."""
        with budget.limited():
            return self.endpoint.handler(self)

    def rules(self, kind: Kind[R, A]) -> RuleSet[R, A]:
        """Return the rules of ``kind`` that are in force. Raises StoreError."""
        return self.site.rules.current(kind, self)

    def count(self, counts: Counts) -> None:
        """Count what rules did. It is written later, and lost with a process that ends before."""
        self.site.counting.add(counts, self.backend.database)

    @property
    def body(self) -> Any:  # noqa: ANN401 - of the struct that the endpoint declares
        """What was sent, of the struct that its endpoint declares. Raises InputError naming the field."""
        if self.endpoint.body is None or self.endpoint.body.kind is None:
            return None
        return read_struct(object_in(self.content), self.endpoint.body.kind)

    @property
    def backend(self) -> Backend:
        """The database and the broker."""
        return self.site.backend

    @property
    def now(self) -> float:
        """Seconds since the epoch."""
        return self.backend.now()

    @property
    def perimeter(self) -> Scope | None:
        """The former name of ``scope``, which extensions may use."""
        return self.scope

    def reaches(self, entity_id: str) -> bool:
        """Tell whether an entity is in the scope of who asks."""
        return self.scope is None or self.scope.holds(entity_id)

    @property
    def user(self) -> str:
        """The name of who asks."""
        return self.identity.name if self.identity else ""


Handler = Callable[[Call], Response]


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One call. ``role`` is the lowest shipped role that may use it, None for anybody.

    ``service`` is its name in ``[webservices]``. Its right is ``subject`` (by default the service) and ``verb``, where
    its method does not tell. A call without a service takes no right: whoever is known may use it, as they may use one
    that is about what is their ``own``. One that is ``bounded`` shows and changes nothing beyond the scope of who
    asks; others are closed to those who have one. What writes is ``audited`` unless it says otherwise. An answer that
    is ``shown_once`` has a secret: nothing keeps it.

    ``light`` needs no slot of work: it is answered however busy we are. Small posts to one that ``takes_events`` wait
    in a queue of their own, large ones while the engines are behind.
    ``query`` is the struct of its parameters. ``answers`` are the statuses beside those that every call of its kind may
    have, ``answer`` the type of what stands in ``data`` when it went well, unless ``bare``: then of the whole answer.
    ``media`` is its media type where it is not JSON; then the answer is a text.
    ``plain_errors``: they are bare texts, as clients of another product want them.
    ``own_errors``: the handler words its errors for people, in ``media``.
    ``shown`` is the path as it is documented, where it differs from the route. ``own_query`` says that the query is for
    the page that it answers with: any is taken.
    """

    method: str
    path: str
    summary: str
    handler: Handler
    role: Shipped | None = "reader"
    service: str | None = None
    subject: str = ""
    verb: Verb | None = None
    own: bool = False
    bounded: bool = False
    audited: bool = True
    shown_once: bool = False
    light: bool = False
    takes_events: bool = False
    query: type[msgspec.Struct] | None = None
    segments: Mapping[str, str] = field(default_factory=dict)
    body: Body | None = None
    answers: Mapping[int, str] = field(default_factory=dict)
    answer: Any = Any
    bare: bool = False
    media: str = ""
    shown: str = ""
    own_query: bool = False
    plain_errors: bool = False
    own_errors: bool = False

    @property
    def parameters(self) -> tuple[Parameter, ...]:
        """The parameters of its query."""
        return tuple(parameters_of(self.query).values())

    @property
    def deed(self) -> str:
        """What is done to what, as in ``alarms:act``; empty where that is no web service."""
        subject = self.subject or self.service
        return f"{subject}:{self.verb or _VERBS[self.method]}" if subject and self.role else ""

    @property
    def right(self) -> str:
        """What who uses it must have; empty for nothing."""
        return "" if self.own else self.deed

    @property
    def leaves_entry(self) -> bool:
        """Whether the audit trail tells of its use."""
        return self.audited and self.method != "GET" and bool(self.deed)

    @property
    def is_keyed(self) -> bool:
        """Whether it makes something anew each time, unless the request has an ``Idempotency-Key``."""
        return self.method == "POST" and bool(self.right) and self.verb != "read" and not self.shown_once

    @property
    def shown_path(self) -> str:
        """The path as OpenAPI writes it."""
        return self.shown or self.path.replace("<", "{").replace(">", "}")


def lowest_of(endpoints: Sequence[Endpoint]) -> dict[str, Shipped]:
    """Return the lowest shipped role that has each right. Raises ValueError where two calls of one right differ."""
    found: dict[str, Shipped] = {}
    for each in endpoints:
        if each.right and each.role and found.setdefault(each.right, each.role) != each.role:
            raise ValueError(f"{each.method} {each.path}: {each.right} belongs to {found[each.right]} elsewhere")
    return found


def attach(
    settings: WebSettings, backend: Backend, endpoints: Sequence[Endpoint], streams: Streams | None = None
) -> Site:
    """Return the site of an application, with the ways to log in that its settings name."""
    login_methods = made(Parts(settings, backend.database, backend.now))
    roles = Roles(backend.database, lowest_of(endpoints))
    readiness = Readiness(backend, settings.chain, logins=LoginServers(login_methods.logins).known)
    backpressure = Backpressure(backend.database)
    restore = RestoreWatch(backend.database)
    return Site(
        settings, backend, login_methods, roles, readiness, tuple(endpoints), backpressure, restore, streams=streams
    )


def current_site() -> Site:
    """Return the site of the application that serves now."""
    site: Site = current_app.extensions[EXTENSION]
    return site
