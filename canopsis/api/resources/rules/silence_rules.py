"""Routes for silence rules."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.timing.silence import KIND

resource = Resource("silence_rules", service="silence_rules")

RULES = crud_of(KIND)
RULES.declare(resource)
