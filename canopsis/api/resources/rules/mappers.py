"""Routes to manage the mappers of the source `generic` and to try them on payloads."""

from __future__ import annotations

from typing import Annotated, Any, Literal

import msgspec

from canopsis.api.handlers.rule_trials import MOST_TRIED, TrialBody, TrialRoute
from canopsis.api.handlers.rules import LARGEST, crud_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.core.rules.mapper import KIND, Mappers, explain

resource = Resource("mappers", service="mappers")


class MapperTrial(TrialBody, kw_only=True):
    """Mappers, and the payloads to try them on."""

    payloads: Annotated[
        list[Any], msgspec.Meta(max_length=MOST_TRIED, description="Payloads as the tool sends them, one per request.")
    ] = msgspec.field(default_factory=list)
    source: Annotated[str, msgspec.Meta(description="Only mappers for this name; empty: all.")] = ""


class Mapping(msgspec.Struct, omit_defaults=True):
    """The fields that a mapper set in an event."""

    rule: str
    type: Literal["mapper"]
    outcome: Literal["accepted", "refused"]
    changes: dict[str, dict[str, Any]] = {}


class Mapped(msgspec.Struct, omit_defaults=True):
    """The result for one item of a payload: the mapper, and the event or the reason for a refusal."""

    outcome: Literal["accepted", "refused"]
    event: dict[str, Any]
    trail: list[Mapping]
    reason: str = ""


MAPPERS = crud_of(KIND)
MAPPERS.declare(resource)


def _try(call: Call, mappers: Mappers) -> list[dict[str, Any]]:
    trial: MapperTrial = call.body
    return [result for each in trial.payloads for result in explain(mappers, each, trial.source, call.now)]


TrialRoute(KIND, MapperTrial, Mapped, _try).declare(
    resource, "Show how mappers would convert payloads; their tests are not run and nothing is changed.", LARGEST
)
