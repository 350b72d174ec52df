"""Routes for flapping rules."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.timing.flapping import KIND

resource = Resource("flapping_rules", service="flapping_rules")

RULES = crud_of(KIND)
RULES.declare(resource)
