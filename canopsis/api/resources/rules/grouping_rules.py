"""Routes for grouping rules."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.grouping import KIND

resource = Resource("grouping_rules", service="grouping_rules")

RULES = crud_of(KIND)
RULES.declare(resource)
