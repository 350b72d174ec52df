"""Routes for delay rules."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.timing.delay import KIND

resource = Resource("delay_rules", service="delay_rules")

RULES = crud_of(KIND)
RULES.declare(resource)
