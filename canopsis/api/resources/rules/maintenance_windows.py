"""Routes for maintenance windows."""

from __future__ import annotations

from canopsis.api.handlers.rules import crud_of
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.timing.maintenance_window import KIND

resource = Resource("maintenance_windows", service="maintenance_windows")

RULES = crud_of(KIND)
RULES.declare(resource)
