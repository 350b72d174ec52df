"""Dispatch a request to its handler after checking login, rights, limits, query and body."""

from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import replace
from typing import cast

from flask import Response, request
from werkzeug.datastructures import MultiDict

from canopsis.api import auth
from canopsis.api.auth import Identity
from canopsis.api.auth.csrf import require_same_site
from canopsis.api.auth.providers.authkey import given_key
from canopsis.api.auth.proxies import client_address
from canopsis.api.backend.background_call import short_waits
from canopsis.api.backend.read_only import deny_writes
from canopsis.api.http import audit, denied_posts, idempotency, paging, rejections, visibility
from canopsis.api.http.arguments import check_encoding, read_object
from canopsis.api.http.arguments import read as read_query
from canopsis.api.http.body import JSON, Content, read
from canopsis.api.http.call import Call, Endpoint, RejectedInput, Site, current_site
from canopsis.api.json_encoding import encode
from canopsis.api.limits import Lease
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.entities.scope import Scope
from canopsis.core.paging_effect.preview import PreviewInterrupt
from canopsis.core.references.names import Names
from canopsis.errors import InputError, RequestError
from canopsis.store.mongo.query import SizeCheck, allow_any_size
from canopsis.store.references import read_items

RETRIES_HEADER = "X-Canopsis-Retries"
"""With the value ``true``, the client prefers a 503 to the web server's spool."""

Admitted = tuple[Identity | None, Scope | None]

_SMALL_RESPONSE = 64 << 10
_DOCUMENT_COST = 8
"""Estimated bytes of memory needed to read, decode and serialise one byte of a database document."""


def view_of(endpoint: Endpoint) -> Callable[..., Response]:

    def view(**path: str) -> Response:
        site = current_site()
        if endpoint.light:
            require_service(endpoint, site)
            return endpoint.handler(_call(endpoint, site, (None, None), path, None))
        address = client_address(request, site.settings.trusted_proxies)
        with site.slots.held(address):
            _find_third_party_key(endpoint)
            content = _read_body_with_key(endpoint, site, address)
            try:
                identity, scope = _admit(endpoint, site)
            except RequestError as error:
                if endpoint.is_for_sources:
                    denied_posts.report(error, site=site, endpoint=endpoint, path=path, content=content)
                raise
        if endpoint.takes_events:
            site.backpressure.wait(request.content_length or 0)
        holder = identity.name if identity else address
        lease = Lease(site.memory, holder)
        rejected: list[RejectedInput] = []
        body = b""
        try:
            call = _call(endpoint, site, (identity, scope), path, lease, content)
            rejected, body = call.rejected, call.content.data
            with site.slots.held(holder):
                is_keyed = endpoint.is_keyed and idempotency.HEADER in request.headers
                response = idempotency.once(call, _run_handler) if is_keyed else _run_handler(call)
                _trim_response(call, response)
            if endpoint.is_for_sources:
                denied_posts.record_source(call)
        except (InputError, RequestError) as error:
            if endpoint.is_for_sources and rejections.is_rejection(error) and not rejected:
                rejected.append((body, str(error)))
            raise
        finally:
            lease.end()
            if rejected and identity is not None:
                rejections.record(rejected, site=site, endpoint=endpoint, path=path, identity=identity, scope=scope)
        return _with_memory_lease(response, Lease(site.memory, holder))

    def view_with_short_timeout(**path: str) -> Response:
        is_short = endpoint.has_short_timeout is not None and endpoint.has_short_timeout(path)
        with short_waits() if is_short else nullcontext():
            return view(**path)

    return view if endpoint.has_short_timeout is None else view_with_short_timeout


def call_operation(
    outer: Call,
    method: str,
    route: str,
    *,
    path: Mapping[str, str],
    query: Mapping[str, object],
    body: object = None,
    via: str,
) -> Response:
    """Run another operation for the caller of ``outer``, with its own checks of rights and scope, and its audit entry.

    It uses the request slot and the memory budget of ``outer``. Raises InputError, RequestError, StoreError.
    """
    endpoint = next(known for known in outer.site.endpoints if (known.method, known.path) == (method, route))
    call = _build_inner_call(outer, endpoint, path=path, query=query, body=body, via=via)
    response = _run_handler(call)
    _trim_response(call, response)
    return response


def preview_operation(outer: Call, endpoint: Endpoint, *, path: Mapping[str, str], body: object) -> ConfigDraft:
    """Run another operation up to its first write, and return what it would write. It raises the same errors.

    A handler that writes without having called ``stop_if_preview`` fails with ReadOnlyError.
    """
    call = _build_inner_call(outer, endpoint, path=path, query={}, body=body, via="")
    site = replace(call.site, backend=deny_writes(call.backend))
    try:
        replace(call, site=site, is_preview=True).handle()
    except PreviewInterrupt as interrupt:
        return interrupt.draft
    # The handler found nothing to write.
    return ConfigDraft()


def _build_inner_call(
    outer: Call, endpoint: Endpoint, *, path: Mapping[str, str], query: Mapping[str, object], body: object, via: str
) -> Call:
    site = outer.site
    scope = scope_for(endpoint, site, cast(Identity, outer.identity))
    require_service(endpoint, site)
    return Call(
        site=site,
        endpoint=endpoint,
        identity=outer.identity,
        query=read_object(endpoint.query, query, outer.now, outer.weigh, scope, outer.references.names),
        path=path,
        content=Content() if body is None else Content(JSON, encode(body)),
        weigh=outer.weigh,
        reserve=outer.reserve,
        scope=scope,
        via=via,
    )


def _find_third_party_key(endpoint: Endpoint) -> None:
    """Extract the API key from the query or from Basic authentication, for endpoints that accept it there."""
    if endpoint.key_parameter and endpoint.key_parameter in request.args:
        request.environ[auth.THIRD_PARTY_KEY] = request.args[endpoint.key_parameter]
    login = request.authorization if endpoint.key_in_basic else None
    if login is not None and login.type == "basic" and not (login.username and login.password):
        request.environ[auth.THIRD_PARTY_KEY] = login.username or login.password
        # The provider for passwords would count the key as a failed login.
        del request.environ["HTTP_AUTHORIZATION"]


def _read_body_with_key(endpoint: Endpoint, site: Site, address: str) -> Content | None:
    """Read the body before authentication, for an endpoint that accepts the API key in the body.

    Returns None if the endpoint does not, or if the request has a key elsewhere. These endpoints have a small size
    limit.
    """
    if endpoint.key_in_body is None or endpoint.body is None or given_key(request) is not None:
        return None
    lease = Lease(site.memory, address)
    try:
        content = read(request, endpoint.body, lease) if request.content_length or request.mimetype else Content()
        key = endpoint.key_in_body(content.data) if content.data else None
    finally:
        lease.end()
    if isinstance(key, str):
        request.environ[auth.THIRD_PARTY_KEY] = key
    return content


def _run_handler(call: Call) -> Response:
    return audit.handle_audited(call) if call.endpoint.leaves_entry else call.handle()


def _trim_response(call: Call, response: Response) -> None:
    # The scope comes first, so that neither the total nor a page counts what the caller may not see.
    visibility.restrict(call, response)
    if call.endpoint.paged:
        paging.cut_to_page(response, after=call.query.after, limit=call.query.limit)


def _admit(endpoint: Endpoint, site: Site) -> Admitted:
    """Authenticate and authorise a request; return its identity and scope. Raises RequestError, StoreError."""
    identity = scope = None
    if endpoint.role is not None:
        identity = auth.identify(site.providers, request)
        scope = scope_for(endpoint, site, identity)
        require_same_site(request, identity, site.settings.trusted_proxies)
    require_service(endpoint, site)
    return identity, scope


def scope_for(endpoint: Endpoint, site: Site, identity: Identity) -> Scope | None:
    """Return the entities that a caller may access at an endpoint; None for all. Raises RequestError, StoreError."""
    scope = site.roles.scope(identity, endpoint.right) if endpoint.right else None
    if scope is not None and not endpoint.bounded:
        detail = f"this call covers all entities, but the roles of {identity.name} have a scope; use a role without one"
        raise RequestError(403, detail, {"field": "perimeter", "allowed": f"{endpoint.right} without a scope"})
    return scope


def require_service(endpoint: Endpoint, site: Site) -> None:
    """Raise RequestError (404) if the endpoint's web service is disabled in the configuration."""
    if endpoint.service is not None and endpoint.service not in site.settings.services:
        detail = f"the web service {endpoint.service} is turned off in etc/webserver.conf, section [webservices]"
        raise RequestError(404, detail, {"field": "path", "value": request.path})


def _call(
    endpoint: Endpoint,
    site: Site,
    admitted: Admitted,
    path: Mapping[str, str],
    lease: Lease | None,
    content: Content | None = None,
) -> Call:
    check_encoding(request.query_string)
    weigh = _memory_reserver(lease)
    if endpoint.own_query:
        query = None
    else:
        arguments: MultiDict[str, str] = request.args
        if endpoint.key_parameter:
            arguments = arguments.copy()
            arguments.poplist(endpoint.key_parameter)
        names = Names(lambda kind: site.backend.database.ask(read_items, kind))
        query = read_query(endpoint.query, arguments, site.backend.now(), weigh, admitted[1], names)
    if content is None:
        content = read(request, endpoint.body, lease) if endpoint.body and lease else Content()
    retries = request.headers.get(RETRIES_HEADER, "").lower() == "true"
    reserve = allow_any_size if lease is None else lease.grow
    return Call(site, endpoint, admitted[0], query, path, content, weigh, admitted[1], retries=retries, reserve=reserve)


def _memory_reserver(lease: Lease | None) -> SizeCheck:
    """Return a callback that reserves memory for documents read from the database. It raises RequestError (503)."""
    return allow_any_size if lease is None else lambda size: lease.grow(size * _DOCUMENT_COST)


def _with_memory_lease(response: Response, lease: Lease) -> Response:
    """Count a large response against the memory limit until it has been sent."""
    length = response.content_length or 0
    if length > _SMALL_RESPONSE:
        lease.grow(length)
        response.call_on_close(lease.end)
    return response
