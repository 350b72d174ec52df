"""Reports the posts of a tool whose key no longer works, because most tools ignore the response.

Only a key that this site has issued counts, and it can raise only the alarms of the sources that have sent with it.
"""

from collections.abc import Mapping
from contextlib import suppress
from http import HTTPStatus

from flask import request

from canopsis.api.auth import Identity
from canopsis.api.auth.permissions import NOTHING
from canopsis.api.auth.providers.authkey import digest, given_key
from canopsis.api.http.body import Content, read_start
from canopsis.api.http.call import Call, Endpoint, Site
from canopsis.api.http.rejections import may_raise_alarm, source_of_account, source_of_route
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.scope import Scope
from canopsis.core.source_health.observations import MAX_READ, Observation, SourceName, source_in_body
from canopsis.core.structs import HIDDEN
from canopsis.errors import RequestError, StoreError
from canopsis.store.access import source_owners
from canopsis.store.access.key_sources import KnownKey


def record_source(call: Call) -> None:
    """Record which source has just sent with the caller's key. The request does not wait for the database."""
    if call.identity is None or call.identity.via != "authkey":
        return
    source = source_of_route(call.endpoint, call.path, call.sends_as) or source_in_body(call.content.data)
    if source is not None:
        own = source[0], call.own_source_name(*source)
        call.site.known_keys.record_later(digest(given_key(request) or ""), connector_id(*own))


def report(
    error: RequestError, *, site: Site, endpoint: Endpoint, path: Mapping[str, str], content: Content | None
) -> None:
    """Count a post that got 401 or 403 as a lost failure of its source. ``content`` is its body, if that was read."""
    secret = given_key(request)
    if not secret or error.status not in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
        return
    with suppress(StoreError):
        key = site.known_keys.get(digest(secret))
        if key is None:
            return
        scope = site.roles.reach(Identity(key.user, key.roles, "authkey", key.limit), endpoint.right)
        if scope == NOTHING and not key.sources:
            return  # A reader must not page anybody with a revoked key.
        body = read_start(request, MAX_READ) if content is None else content.data[:MAX_READ]
        named = source_of_route(endpoint, path, key.sends_as) or source_in_body(body)
        if named is not None and not key.sources:
            # It has not sent since sources were first recorded, so its first post says whose key it is.
            named = named if _is_free(named, key, site) else source_of_account(key.user)
            site.known_keys.record(digest(secret), connector_id(*named))
        observation = Observation(
            _choose_source(key, named, scope),
            "denied",
            body.replace(secret.encode(errors="replace"), HIDDEN.encode()),
            _explain(error, key),
            is_lost_failure=True,
            is_set_up=True,
        )
        site.counting.observe([observation], site.backend.now(), site.backend.database)


def _is_free(source: SourceName, key: KnownKey, site: Site) -> bool:
    """Return whether a source belongs to no other tool than that of the key."""
    owners = site.backend.database.ask(source_owners.find_owners, [connector_id(*source)])
    return all(key.user in tools for tools in owners.values())


def _choose_source(key: KnownKey, named: SourceName | None, scope: Scope | None) -> SourceName:
    """Return the source that a post names if it is one of the key's own. Otherwise the account stands for it."""
    if named is None or (key.sources and connector_id(*named) not in key.sources):
        return source_of_account(key.user)
    has_lost_the_right = scope == NOTHING
    return named if has_lost_the_right or may_raise_alarm(named, scope) else source_of_account(key.user)


def _explain(error: RequestError, key: KnownKey) -> str:
    """Return why a key was denied. The response does not tell these cases from a made-up key."""
    if key.is_revoked:
        return f"the key {key.name} of {key.user} was revoked"
    if not key.is_enabled:
        return f"the key {key.name} belongs to {key.user}, whose login is disabled"
    return error.detail
