"""Routes for heartbeats."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.timing.heartbeat import KIND

resource = Resource("heartbeats", service="heartbeats")

RULES = crud_of(KIND)
RULES.declare(resource)
