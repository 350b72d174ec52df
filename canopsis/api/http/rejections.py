"""Records the events that a request failed to deliver, because most tools ignore the response."""

from collections.abc import Mapping, Sequence
from http import HTTPStatus

from canopsis.api.auth import Identity
from canopsis.api.http.call import Endpoint, RejectedInput, Site
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.silence import loss_entity_of_source
from canopsis.core.source_health.observations import (
    UNKNOWN_SOURCE,
    SourceName,
    entity_of,
    observe_unprocessed,
    source_named,
)
from canopsis.errors import InputError, RequestError

_FINAL_STATUSES = (HTTPStatus.BAD_REQUEST, HTTPStatus.REQUEST_ENTITY_TOO_LARGE, HTTPStatus.UNSUPPORTED_MEDIA_TYPE)


def is_rejection(error: InputError | RequestError) -> bool:
    """Return whether an error rejects the content of a request, so that sending it again cannot help."""
    return isinstance(error, InputError) or error.status in _FINAL_STATUSES


def source_of_route(endpoint: Endpoint, path: Mapping[str, str], user: str) -> SourceName | None:
    """Return the source that a request names by its URL or its key, or None if only its events name one."""
    return endpoint.source and source_named(*(part.format(**path, user=user) for part in endpoint.source))


def source_of_account(user: str) -> SourceName:
    """Return the source for which a post counts if it has none of its own."""
    return source_named("api", user) or UNKNOWN_SOURCE


def may_raise_alarm(source: SourceName, scope: Scope | None) -> bool:
    """Return whether a source's alarm for lost failures, which quotes the sender, lies in the sender's scope."""
    return scope is None or scope.holds(loss_entity_of_source(connector_id(*source)))


def record(
    rejected: Sequence[RejectedInput],
    *,
    site: Site,
    endpoint: Endpoint,
    path: Mapping[str, str],
    identity: Identity,
    scope: Scope | None,
) -> None:
    """Count the rejected input of an authenticated request for its source."""
    user = identity.sends_as or identity.name
    of_route = source_of_route(endpoint, path, user)
    default_source = of_route or source_of_account(user)
    named = [observe_unprocessed(content, "rejected", why, default_source=default_source) for content, why in rejected]
    sources = {observation.source for observation in named}
    in_scope = {source for source in sources if may_raise_alarm(source, scope)}
    renames = site.find_renames(identity, in_scope, scope)
    observations = []
    for observation in named:
        content, source = observation.example, observation.source
        is_in_scope = scope is None or (isinstance(content, Mapping) and scope.holds(entity_of(content)))
        if source in in_scope and source not in renames:
            observations.append(observation._replace(is_set_up=bool(of_route), is_in_scope=is_in_scope))
        else:
            own = source_of_account(identity.name)
            observations.append(observation._replace(source=own, is_set_up=True, is_in_scope=is_in_scope))
    site.counting.observe(observations, site.backend.now(), site.backend.database)
