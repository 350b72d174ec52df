"""Endpoints as data: one declaration routes, checks, and documents a call."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Concatenate, ParamSpec, TypeVar

import msgspec
from flask import Blueprint, Response, current_app, request

from canopsis.api import auth
from canopsis.api.auth import Identity, Parts, Provider
from canopsis.api.auth.csrf import demand_same_site
from canopsis.api.auth.login_methods import LoginMethods, made
from canopsis.api.auth.permissions import Roles, lowest_of
from canopsis.api.auth.proxies import client_address
from canopsis.api.auth.server_health import LoginServers
from canopsis.api.backend.backpressure import Backpressure
from canopsis.api.backend.interfaces import Backend
from canopsis.api.backend.readiness import Readiness
from canopsis.api.backend.rule_counts import RuleCounting
from canopsis.api.http import audit, error_responses, idempotency
from canopsis.api.http.arguments import check_encoding, parameters_of
from canopsis.api.http.arguments import read as read_query
from canopsis.api.http.body import Body, Content, object_in, read, read_struct
from canopsis.api.http.compression import File
from canopsis.api.http.etags import tagged
from canopsis.api.http.responses import page_of
from canopsis.api.server import limits
from canopsis.api.server.limits import Lease, Pool
from canopsis.api.settings import WebSettings
from canopsis.api.stream.streams import SPARE, Streams
from canopsis.core.entities.scope import Scope
from canopsis.core.parameters import Parameter
from canopsis.core.rules.kernel import Kind, RuleSet
from canopsis.core.rules.role import Shipped, Verb
from canopsis.core.rules.rule import Rule
from canopsis.errors import RequestError
from canopsis.store.live_rules import LiveKinds
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, Query, Weigh, free
from canopsis.store.rules import Counts

P = ParamSpec("P")
T = TypeVar("T")
R = TypeVar("R", bound=Rule)
A = TypeVar("A")

PREFIX = "/api/v1"
EXTENSION = "canopsis"

_VERBS: Mapping[str, Verb] = {
    "GET": "read",
    "POST": "create",
    "PUT": "update",
    "PATCH": "update",
    "DELETE": "delete",
}
_SMALL_ANSWER = 64 << 10
_DOCUMENT_COST = 8
"""Bytes of memory for a byte of a document that is read, decoded, and written as JSON."""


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
    slots: Pool = field(default_factory=limits.slots)
    memory: Pool = field(default_factory=limits.memory)
    rules: LiveKinds = field(default_factory=LiveKinds)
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

    ``query`` is of the struct that its endpoint declares. ``perimeter`` has the entities that it may be about, None for
    all.
    """

    site: Site
    endpoint: Endpoint
    identity: Identity | None
    query: Any
    path: Mapping[str, str]
    content: Content
    weigh: Weigh = free
    perimeter: Scope | None = None
    changes: dict[str, Any] = field(default_factory=dict)
    """What the audit trail shall tell: ``before`` and ``after``, of a call that changes something."""

    def ask(self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Return what ``function`` of ``store`` answers. Raises what it raises, StoreError."""
        return self.backend.database.ask(function, *args, **kwargs)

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

    def reaches(self, entity_id: str) -> bool:
        """Tell whether an entity is in the perimeter of who asks."""
        return self.perimeter is None or self.perimeter.holds(entity_id)

    @property
    def user(self) -> str:
        """The name of who asks."""
        return self.identity.name if self.identity else ""


Handler = Callable[[Call], Response]
Admitted = tuple[Identity | None, Scope | None]


@dataclass(frozen=True, slots=True)
class Endpoint:
    """One call. ``role`` is the lowest shipped role that may use it, None for anybody.

    ``service`` is its name in ``[webservices]``. Its right is ``subject`` (by default the service) and ``verb``, where
    its method does not tell. A call without a service takes no right: whoever is known may use it, as they may use one
    that is about what is their ``own``. One that is ``bounded`` shows and changes nothing beyond the perimeter of who
    asks; others are closed to those who have one. What writes is ``audited`` unless it says otherwise. An answer that
    is ``shown_once`` has a secret: nothing keeps it.

    ``light`` needs no slot of work: it is answered however busy we are. Small posts to one that ``takes_events`` wait
    in a queue of their own, large ones while the engines are behind.
    ``query`` is the struct of its parameters. ``answers`` are the statuses beside those that every call of its kind may
    have, ``answer`` the type of what stands in ``data`` when it went well, unless ``bare``: then of the whole answer.
    ``media`` is its media type where it is not JSON; then the answer is a text.
    ``plain_errors``: they are bare texts, as clients of another product want them.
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


@dataclass(frozen=True, slots=True)
class Thing:
    """What a resource has many of. ``segment`` is the name of its id in a path.

    ``get`` is the function of ``store`` that reads one by its id; ``weighed`` says that it is told who pays for it.
    ``entity`` is the field with the id of the entity that it is about: who may not see that finds nothing. ``personal``
    says that ``get`` is told who asks, for not everybody finds the same.
    """

    noun: str
    segment: str
    get: Callable[..., Document | None]
    weighed: bool = False
    entity: str = ""
    personal: bool = False

    @property
    def segments(self) -> Mapping[str, str]:
        """The segment of a path, and what it is."""
        return {self.segment: f"Id of the {self.noun}."}

    @property
    def none(self) -> str:
        """What 404 means."""
        return f"There is no such {self.noun}."

    def look(self, call: Call) -> Document | None:
        """Return the one that a path names, None where who asks finds none. Raises StoreError."""
        told = [*([call.user] if self.personal else []), *([call.weigh] if self.weighed else [])]
        found = call.ask(self.get, call.path[self.segment], *told)
        return None if found is None or (self.entity and not call.reaches(found[self.entity])) else found

    def find(self, call: Call) -> Document:
        """Return the one that a path names. Raises RequestError (404), StoreError."""
        found = self.look(call)
        if found is None:
            key = call.path[self.segment]
            raise RequestError(404, f"there is no {self.noun} {key}", {"field": self.segment, "value": key})
        return found


class Resource:
    """A blueprint that takes endpoints."""

    def __init__(
        self, name: str, service: str | None = None, prefix: str = PREFIX, *, plain_errors: bool = False
    ) -> None:
        self.blueprint = Blueprint(name, __name__, url_prefix=prefix)
        if plain_errors:
            self.blueprint.after_request(error_responses.plain)
        self._facts = {"service": service, "plain_errors": plain_errors}
        self.endpoints: list[Endpoint] = []
        self._prefix = prefix

    def get(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that reads; ``facts`` are fields of ``Endpoint``."""
        return self._declare("GET", path, summary, facts)

    def post(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that writes; ``facts`` are fields of ``Endpoint``."""
        return self._declare("POST", path, summary, facts)

    def listing(
        self,
        path: str,
        summary: str,
        function: Callable[..., Page],
        query: type[Query],
        **facts: Any,  # noqa: ANN401 - Endpoint's
    ) -> None:
        """Declare the list that ``function`` of ``store`` answers to a ``query``."""

        def listing(call: Call) -> Response:
            told = [call.user] if query.LIST.personal else []
            return page_of(call.ask(function, call.query, *told))

        self.get(path, summary, query=query, **{"bounded": bool(query.LIST.entity)} | facts)(listing)

    def item(
        self,
        path: str,
        summary: str,
        thing: Thing,
        shown: Callable[[Document], Document] = dict,
        **facts: Any,  # noqa: ANN401 - Endpoint's
    ) -> None:
        """Declare the call that shows one ``thing``: ``shown`` makes of what is stored what is answered."""

        def show(call: Call) -> Response:
            return tagged(request, shown(thing.find(call)))

        answers = {304: "The client has it, as `If-None-Match` says.", 404: thing.none}
        told = {"segments": thing.segments, "answers": answers, "bounded": bool(thing.entity)}
        self.get(path, summary, **told | facts)(show)

    def put(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that makes or replaces; ``facts`` are fields of ``Endpoint``."""
        return self._declare("PUT", path, summary, facts)

    def patch(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that changes a part; ``facts`` are fields of ``Endpoint``."""
        return self._declare("PATCH", path, summary, facts)

    def delete(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that deletes; ``facts`` are fields of ``Endpoint``."""
        return self._declare("DELETE", path, summary, facts)

    def _declare(self, method: str, path: str, summary: str, facts: dict[str, Any]) -> Callable[[Handler], Handler]:
        def declare(handler: Handler) -> Handler:
            endpoint = Endpoint(method, self._prefix + path, summary, handler, **self._facts | facts)
            parameters_of(endpoint.query)  # what is wrong with it shows at once, and not in a thread
            self.endpoints.append(endpoint)
            self.blueprint.add_url_rule(
                path,
                re.sub(r"\W+", "_", f"{method} {path}"),
                _view(endpoint),
                methods=[method],
                strict_slashes=False,
                provide_automatic_options=False,
            )
            return handler

        return declare


def attach(
    settings: WebSettings, backend: Backend, endpoints: Sequence[Endpoint], streams: Streams | None = None
) -> Site:
    """Return the site of an application, with the ways to log in that its settings name."""
    login_methods = made(Parts(settings, backend.database, backend.now))
    roles = Roles(backend.database, lowest_of(endpoints))
    readiness = Readiness(backend, settings.chain, logins=LoginServers(login_methods.logins).known)
    backpressure = Backpressure(backend.database)
    return Site(settings, backend, login_methods, roles, readiness, tuple(endpoints), backpressure, streams=streams)


def current_site() -> Site:
    """Return the site of the application that serves now."""
    site: Site = current_app.extensions[EXTENSION]
    return site


def _view(endpoint: Endpoint) -> Callable[..., Response]:
    def view(**path: str) -> Response:
        site = current_site()
        if endpoint.light:
            _demand_service(endpoint, site)
            return endpoint.handler(_call(endpoint, site, (None, None), path, None))
        address = client_address(request, site.settings.trusted_proxies)
        with site.slots.held(address):
            identity, perimeter = _admit(endpoint, site)
        if endpoint.takes_events:
            site.backpressure.wait(request.content_length or 0)
        holder = identity.name if identity else address
        lease = Lease(site.memory, holder)
        try:
            call = _call(endpoint, site, (identity, perimeter), path, lease)
            with site.slots.held(holder):
                is_keyed = endpoint.is_keyed and idempotency.HEADER in request.headers
                response = idempotency.once(call, _work) if is_keyed else _work(call)
        finally:
            lease.end()
        return _leased(response, Lease(site.memory, holder))

    return view


def _work(call: Call) -> Response:
    return audit.followed(call) if call.endpoint.leaves_entry else call.endpoint.handler(call)


def _admit(endpoint: Endpoint, site: Site) -> Admitted:
    """Return who asks, and with which entities they may do this. Raises RequestError (401, 403, 404), StoreError."""
    identity = perimeter = None
    if endpoint.role is not None:
        identity = auth.identify(site.providers, request)
        if endpoint.right:
            perimeter = site.roles.perimeter(identity, endpoint.right)
        if perimeter is not None and not endpoint.bounded:
            detail = f"this is about every entity, and the roles of {identity.name} have a perimeter"
            raise RequestError(403, detail, {"field": "perimeter", "allowed": f"{endpoint.right} without a perimeter"})
        demand_same_site(request, identity, site.settings.trusted_proxies)
    _demand_service(endpoint, site)
    return identity, perimeter


def _demand_service(endpoint: Endpoint, site: Site) -> None:
    """Raise RequestError (404) when the web service of ``endpoint`` is off."""
    if endpoint.service is not None and endpoint.service not in site.settings.services:
        detail = f"the web service {endpoint.service} is turned off in etc/webserver.conf, section [webservices]"
        raise RequestError(404, detail, {"field": "path", "value": request.path})


def _call(endpoint: Endpoint, site: Site, admitted: Admitted, path: Mapping[str, str], lease: Lease | None) -> Call:
    check_encoding(request.query_string)
    weigh = _weigher(lease)
    if endpoint.own_query:
        query = None
    else:
        query = read_query(endpoint.query, request.args, site.backend.now(), weigh, admitted[1])
    content = read(request, endpoint.body, lease) if endpoint.body and lease else Content()
    return Call(site, endpoint, admitted[0], query, path, content, weigh, admitted[1])


def _weigher(lease: Lease | None) -> Weigh:
    """Return what takes the memory that bytes of documents of the database need. Raises RequestError (503)."""
    return free if lease is None else lambda size: lease.grow(size * _DOCUMENT_COST)


def _leased(response: Response, lease: Lease) -> Response:
    """Return ``response``; while it is on its way, its bytes are accounted for."""
    length = response.content_length or 0
    if length > _SMALL_ANSWER:
        lease.grow(length)
        response.call_on_close(lease.end)
    return response
