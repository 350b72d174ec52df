"""The objects that a handler works with: the request (``Call``), its ``Endpoint``, and the shared state (``Site``)."""

from collections import ChainMap
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Concatenate

import msgspec
from flask import Response, current_app

from canopsis.api import limits
from canopsis.api.auth import Identity, LoginContext, Provider
from canopsis.api.auth.login_methods import LoginMethods, build_login_methods
from canopsis.api.auth.permissions import NOTHING, Roles
from canopsis.api.auth.restore_watch import RestoreWatch
from canopsis.api.auth.server_health import LoginServers
from canopsis.api.backend.backpressure import Backpressure
from canopsis.api.backend.interfaces import Backend
from canopsis.api.backend.known_heartbeats import KnownHeartbeats
from canopsis.api.backend.known_keys import KnownKeys
from canopsis.api.backend.listed_silences import ListedSilences
from canopsis.api.backend.readiness import Readiness
from canopsis.api.backend.rendered_alarms import RenderedAlarms
from canopsis.api.backend.rule_counts import RuleCountBuffer
from canopsis.api.backend.source_mappings import SourceMappings
from canopsis.api.backend.source_names import SourceNames
from canopsis.api.backend.spool import IntakeSpool, open_spool
from canopsis.api.backend.status_page_cache import StatusPageCache
from canopsis.api.compression import StaticFile
from canopsis.api.http.arguments import parameters_of
from canopsis.api.http.body import Body, Content, object_in, read_struct
from canopsis.api.limits import Pool
from canopsis.api.settings import WebSettings
from canopsis.api.stream.streams import SPARE_THREADS, Streams
from canopsis.core import budget
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.entities.heartbeat import CONNECTOR as HEARTBEAT
from canopsis.core.entities.heartbeat import CONNECTOR_NAME as HEARTBEAT_NAME
from canopsis.core.entities.scope import Scope
from canopsis.core.paging_effect.preview import PreviewInterrupt
from canopsis.core.parameters import Parameter
from canopsis.core.references.check import ReferenceCheck
from canopsis.core.references.documents import has_references
from canopsis.core.references.fields import RIGHT
from canopsis.core.references.names import Items, Names, index_rights
from canopsis.core.role import BuiltInRole, Verb
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import RuleKind, RuleSet
from canopsis.core.schedules.site_zone import SiteZone, lacks_zone, with_site_zone
from canopsis.core.source_health.observations import SourceName
from canopsis.core.text import name_of
from canopsis.store import site_zone
from canopsis.store.live_rules import LiveKinds
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.query import SizeCheck, allow_any_size
from canopsis.store.references.names import BUILT_IN_ITEMS, read_items
from canopsis.store.rules import Counts

EXTENSION = "canopsis"

SHARED_REFERENCES = "references"
"""The key in ``Call.cache`` under which a request for many items keeps one ``ReferenceCheck`` for all of them."""

SITE_ZONE = "site_zone"
"""The key in ``Call.cache`` of the site's zone. A plan that changes the zone puts the new one there."""

RejectedInput = tuple[Mapping[str, Any] | bytes, str]
"""The fields of a rejected event, or a body that could not be converted, and the reason."""

_VERBS: Mapping[str, Verb] = {
    "GET": "read",
    "POST": "create",
    "PUT": "update",
    "PATCH": "update",
    "DELETE": "delete",
}


@dataclass(frozen=True, slots=True)
class Site:
    """The state that all requests to one Flask application share.

    ``streams`` is set only in the process that serves the live alarm stream, and ``spool`` only in the others.
    """

    settings: WebSettings
    backend: Backend
    login_methods: LoginMethods
    roles: Roles
    readiness: Readiness
    endpoints: tuple[Endpoint, ...]
    backpressure: Backpressure
    restore: RestoreWatch
    status_pages: StatusPageCache
    known_keys: KnownKeys
    source_mappings: SourceMappings
    source_names: SourceNames
    slots: Pool = field(default_factory=limits.slots)
    memory: Pool = field(default_factory=limits.memory)
    rules: LiveKinds = field(default_factory=LiveKinds)
    heartbeats: KnownHeartbeats = field(default_factory=KnownHeartbeats)
    counting: RuleCountBuffer = field(default_factory=RuleCountBuffer)
    rendered_alarms: RenderedAlarms = field(default_factory=RenderedAlarms)
    listed_silences: ListedSilences[Any] = field(default_factory=ListedSilences)
    files: dict[str, StaticFile] = field(default_factory=dict)
    """Responses that are generated once and then cached, such as the OpenAPI document."""
    streams: Streams | None = None
    spool: IntakeSpool | None = None

    def set_thread_count(self, threads: int) -> None:
        """Size the request and stream limits for the number of threads in this process."""
        self.slots.total = threads
        if self.streams is not None:
            self.streams.places.total = max(1, threads - SPARE_THREADS)

    def find_renames(
        self, identity: Identity | None, sources: Collection[SourceName], scope: Scope | None
    ) -> dict[SourceName, str]:
        """Return another connector name for each of the sources that a sender may not use. Raises StoreError."""
        # A person who may act on alarms can end them anyway.
        if identity is None or not (identity.is_tool or self.roles.reach(identity, "alarms:act") == NOTHING):
            return {}
        # All tools ping heartbeats, and the keys that an upgrade took from one person still share that person's name.
        shared = (HEARTBEAT, HEARTBEAT_NAME)
        private = [source for source in sources if source != shared and source[1] != identity.sends_as]
        return self.source_names.find_renames(identity.name, private, scope)

    @property
    def providers(self) -> tuple[Provider, ...]:
        return self.login_methods.providers


@dataclass(frozen=True, slots=True)
class Call:
    """An authorised API request with its parsed parameters, as passed to a handler.

    Attributes:
        query: The query parameters, as the struct that the endpoint declares.
        scope: The entities that the caller may access; None for all.
    """

    site: Site
    endpoint: Endpoint
    identity: Identity | None
    query: Any
    path: Mapping[str, str]
    content: Content
    weigh: SizeCheck = allow_any_size
    scope: Scope | None = None
    changes: dict[str, Any] = field(default_factory=dict)
    """The ``before`` and ``after`` values for the audit trail. Handlers that write fill them in."""
    cache: dict[str, Any] = field(default_factory=dict)
    """What a handler has computed and needs again for the next item of this request."""
    foreseen: Callable[[str], dict[str, Any]] | None = None
    """Set during a configuration plan. Returns the rules of a kind by id, as they will be after this change."""
    via: str = ""
    """Set if another route, such as ``mcp``, calls this operation for its caller."""
    rejected: list[RejectedInput] = field(default_factory=list)
    """The events of this request that were rejected. They are counted for their source when the request ends."""
    retries: bool = False
    """Whether the client has declared that it sends the request again after a 503."""
    reserve: SizeCheck = allow_any_size
    """Counts bytes against the request's memory limit. Use ``weigh`` for documents that have not been read yet."""
    is_preview: bool = False
    """Whether the caller only wants to know what the request would do to paging."""

    def stop_if_preview(self, build_draft: Callable[[], ConfigDraft]) -> None:
        """End a previewed request. A handler that ``affects_paging`` calls this after its checks, before it writes."""
        if self.is_preview:
            raise PreviewInterrupt(build_draft())

    def ask[**P, T](self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call ``function`` with the database handle as first argument, and return its result. Raises StoreError."""
        return self.backend.database.ask(function, *args, **kwargs)

    def handle(self) -> Response:
        """Run the endpoint's handler with a limit on the work spent calculating the dates of recurring schedules.

        Raises InputError if the limit is exceeded.
        """
        with budget.limited():
            return self.endpoint.handler(self)

    def rules[R: Rule, A](self, kind: RuleKind[R, A]) -> RuleSet[R, A]:
        """Return the rules of ``kind`` that are in force. Raises StoreError."""
        return self.site.rules.current(kind, self)

    def count(self, counts: Counts) -> None:
        """Record how often each rule matched. The counts are stored later, and lost if the process exits first."""
        self.site.counting.add(counts, self.backend.database)

    @property
    def body(self) -> Any:  # noqa: ANN401 - of the struct that the endpoint declares
        """The request body, parsed into the struct that the endpoint declares. Raises InputError naming the field."""
        if self.endpoint.body is None or self.endpoint.body.kind is None:
            return None
        return self.read(object_in(self.content), self.endpoint.body.kind)

    def read[S: msgspec.Struct](
        self, sent: Mapping[str, Any], kind: type[S], stored: Mapping[str, Any] | None = None
    ) -> S:
        """Parse fields into a struct, with ids for the names in them. ``stored`` is what they replace."""
        if not has_references(kind):
            return read_struct(sent, kind)
        references = self.references
        resolved = references.resolve(kind, sent, stored)
        parsed = read_struct(resolved, kind)
        references.check(kind, resolved, stored)
        return parsed

    @property
    def site_zone(self) -> SiteZone:
        """The time zone of the site. Raises StoreError."""
        if SITE_ZONE not in self.cache:
            self.cache[SITE_ZONE] = self.ask(site_zone.read)
        zone: SiteZone = self.cache[SITE_ZONE]
        return zone

    def with_zone(self, kind: type, sent: Mapping[str, Any], stored: Mapping[str, Any] | None) -> Mapping[str, Any]:
        """Fill in the time zone of an item that needs one. Raises InputError, StoreError."""
        return with_site_zone(kind, sent, stored, self.site_zone) if lacks_zone(kind, sent) else sent

    @property
    def references(self) -> ReferenceCheck:
        """Return a check that resolves names. It caches what it reads, so get a new one after each write."""
        shared: ReferenceCheck | None = self.cache.get(SHARED_REFERENCES)
        return shared or ReferenceCheck(Names(self._read_names), self.now, lists_names=self.scope is None)

    def _read_names(self, kind: str) -> Items:
        if kind == RIGHT:
            return index_rights(self.site.roles.lowest)
        if self.foreseen is not None and kind in kinds():
            return ChainMap(self.foreseen(kind), dict(BUILT_IN_ITEMS.get(kind, {})))
        if kind in kinds():
            return self.ask(read_items, kind)
        if kind not in self.cache:
            self.cache[kind] = self.ask(read_items, kind)
        items: Items = self.cache[kind]
        return items

    @property
    def backend(self) -> Backend:
        return self.site.backend

    @property
    def now(self) -> float:
        """Seconds since the epoch."""
        return self.backend.now()

    def reaches(self, entity_id: str) -> bool:
        """Return whether an entity is in the caller's scope."""
        return self.scope is None or self.scope.holds(entity_id)

    @property
    def user(self) -> str:
        """The caller's user name; empty for an anonymous request."""
        return self.identity.name if self.identity else ""

    @property
    def sends_as(self) -> str:
        """The name of the caller's source in the formats that have none, such as PagerDuty's."""
        return self.identity.sends_as or self.identity.name if self.identity else ""

    def own_source_name(self, connector: str, name: str) -> str:
        """Return the connector name under which the caller sends, if it asks for ``name``. Raises StoreError."""
        source = connector, name_of(name)
        return self.site.find_renames(self.identity, [source], self.scope).get(source, name) if source[1] else name


Handler = Callable[[Call], Response]


@dataclass(frozen=True, slots=True)
class Endpoint:
    """The declaration of one API operation, used for routing, access checks and the OpenAPI document.

    Attributes:
        role: The least privileged built-in role that may call it; None makes it public.
        service: The name under which the ``[webservices]`` configuration section enables it.
        subject: The first half of the required right, such as ``alarms`` in ``alarms:act``. Defaults to ``service``.
            If both are empty, any authenticated user may call it.
        verb: The second half of the right. Defaults to the verb for the HTTP method.
        own: It concerns only the caller's own data, so it needs no right, or ``alarms:act`` if its role is operator.
        bounded: It supports callers who are limited to certain entities. If false, such callers are denied.
        audited: Writes are recorded in the audit trail.
        shown_once: The response contains a secret and must not be stored.
        light: It skips authentication and the limit on concurrent requests, so it responds even under overload.
        takes_events: It receives events. Small POSTs are queued; large ones are delayed during a backlog.
        query: The struct of its query parameters.
        answers: Descriptions of its status codes, in addition to the common ones.
        answer: The type of the items in ``data``, or of the entire response if ``bare`` is set.
        media: The media type of a text response that is not JSON.
        shown: The documented path, if it differs from the route.
        own_query: The query string is read by the returned HTML page, so the server does not validate it.
        plain_errors: Errors are plain strings, as the clients of another product expect.
        bad_request: The JSON schema of a 400 response, if the clients of another product expect their own.
        own_errors: The handler renders its own errors, in ``media``.
        key_in_body: Extracts the API key from a request body, for clients that send it there.
        key_parameter: A query parameter that can hold the API key, as in the API of another product.
        key_in_basic: Basic authentication with only a name or only a password holds the API key.
        source: The connector and the connector name of its events, as templates over its path and ``{user}``.
        has_short_timeout: Returns, from the path parameters, whether the client waits only one second.
        affects_paging: It can change who is paged, and ``POST /paging-effect`` can preview it.
        paged: The handler returns a complete list, which is then cut to the page that ``limit`` and ``after`` select.
    """

    method: str
    path: str
    summary: str
    handler: Handler
    role: BuiltInRole | None = "reader"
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
    key_in_body: Callable[[bytes], object] | None = None
    key_parameter: str = ""
    key_in_basic: bool = False
    bad_request: Mapping[str, Any] | None = None
    source: tuple[str, str] | None = None
    affects_paging: bool = False
    paged: bool = False
    has_short_timeout: Callable[[Mapping[str, str]], bool] | None = None

    @property
    def parameters(self) -> tuple[Parameter, ...]:
        return tuple(parameters_of(self.query).values())

    @property
    def deed(self) -> str:
        """The name of the operation in permissions and audit entries, such as ``alarms:act``.

        It is empty if the endpoint is public, or declares neither ``subject`` nor ``service``.
        """
        subject = self.subject or self.service
        return f"{subject}:{self.verb or _VERBS[self.method]}" if subject and self.role else ""

    @property
    def right(self) -> str:
        """The right that a caller needs; empty if none is needed."""
        if self.own:
            return "alarms:act" if self.role == "operator" else ""
        return self.deed

    @property
    def is_for_sources(self) -> bool:
        """Whether sources send their events to it."""
        return self.takes_events or self.source is not None

    @property
    def leaves_entry(self) -> bool:
        """Whether requests to this endpoint are recorded in the audit trail."""
        return self.audited and self.method != "GET" and bool(self.deed)

    @property
    def is_keyed(self) -> bool:
        """Whether the endpoint supports the ``Idempotency-Key`` header."""
        return self.method == "POST" and bool(self.right) and self.verb != "read" and not self.shown_once

    @property
    def shown_path(self) -> str:
        """The path in OpenAPI notation, with parameters in braces."""
        return self.shown or self.path.replace("<path:", "<").replace("<", "{").replace(">", "}")


def lowest_roles(endpoints: Sequence[Endpoint]) -> dict[str, BuiltInRole]:
    """Return the lowest built-in role for each right. Raises ValueError if two endpoints disagree about a right."""
    roles: dict[str, BuiltInRole] = {}
    for endpoint in endpoints:
        if endpoint.right and endpoint.role and roles.setdefault(endpoint.right, endpoint.role) != endpoint.role:
            raise ValueError(
                f"{endpoint.method} {endpoint.path}: {endpoint.right} belongs to {roles[endpoint.right]} elsewhere"
            )
    return roles


def create_site(
    settings: WebSettings, backend: Backend, endpoints: Sequence[Endpoint], streams: Streams | None = None
) -> Site:
    """Create the shared state of an application, including its login methods and roles."""
    login_methods = build_login_methods(LoginContext(settings, backend.database, backend.now))
    roles = Roles(backend.database, lowest_roles(endpoints))
    spool, spool_backlog = open_spool(settings.spool if streams is None else None, backend.broker)
    logins = LoginServers(login_methods.logins).known
    readiness = Readiness(backend, settings.chain, logins=logins, spool=spool_backlog, rights=roles.lowest)
    backpressure = Backpressure(backend.database)
    restore = RestoreWatch(backend.database)
    return Site(
        settings,
        backend,
        login_methods,
        roles,
        readiness,
        tuple(endpoints),
        backpressure,
        restore,
        StatusPageCache(backend),
        KnownKeys(backend.database),
        SourceMappings(backend.database),
        SourceNames(backend.database),
        streams=streams,
        spool=spool,
    )


def current_site() -> Site:
    site: Site = current_app.extensions[EXTENSION]
    return site
