"""Routes to manage on-call rotas."""

from __future__ import annotations

from canopsis.api.handlers.on_call.rotas import ROTAS
from canopsis.api.http.endpoints import Resource

resource = Resource("rotas", service="rotas")

ROTAS.declare(resource)
