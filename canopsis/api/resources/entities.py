"""List entities: the connectors, components and resources that events are about."""

from __future__ import annotations

from canopsis.api.http.endpoints import Resource
from canopsis.store import entities
from canopsis.store.entities import Entity, EntityQuery

resource = Resource("entities", service="entities")

resource.listing("/entities", "List entities, by id.", entities.listing, EntityQuery, answer=Entity)
