"""Routes to manage teams."""

from __future__ import annotations

from dataclasses import replace

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.notifications.references import demand_no_cycle, demand_stored, demand_unused
from canopsis.api.rules.crud import crud_of
from canopsis.core.on_call.team import KIND, Team
from canopsis.store.mongo.operations import Document

resource = Resource("teams", service="teams")


def _allow(call: Call, sent: Team | None, stored: Document | None) -> None:
    if sent is not None:
        for field, (kind, name) in sent.references().items():
            demand_stored(call, (kind, name), field, name)
            demand_no_cycle(call, (KIND.name, sent.id), f"{kind}:{name}", field)
    elif stored is not None:
        demand_unused(call, KIND.name, stored["id"])


TEAMS = replace(crud_of(KIND), allow=_allow)
TEAMS.declare(resource)
