"""On-call rotas: contacts who take turns on call, and the overrides that replace them temporarily."""

from collections.abc import Mapping, Sequence
from math import inf
from typing import Annotated, Any, ClassVar

import msgspec
from msgspec import Meta, structs

from canopsis.core.on_call.addresses import MAX_ADDRESSES, address_of
from canopsis.core.on_call.layer import (
    CONTACT_HINT,
    FirstTurn,
    Hours,
    Members,
    Offset,
    RotaLayer,
    TurnLength,
    Turns,
    check_year,
)
from canopsis.core.references.fields import RECIPIENT, ContactId, refers_to
from canopsis.core.rules.rule import ID, ConfigKind, ConfigObject, Time, with_zone_offsets
from canopsis.core.schedules.holidays import parse_holiday
from canopsis.core.schedules.zones import zone_of
from canopsis.core.text import MAX_NAME
from canopsis.errors import InputError

MAX_OVERRIDES = 5000
"""Enough for the longest calendar import: two years of three shifts a day, for the first and second on call."""

MAX_PLACE = 9

OnCallPosition = Annotated[int, Meta(description="1 for the first on call, 2 for the second.", ge=1, le=MAX_PLACE)]

_LAYERS_DESCRIPTION = "Further members with their own turns and hours. A later layer wins while it has somebody."


class Override(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Puts a contact on call for a period, in place of the member whose turn it is."""

    contact: Annotated[ContactId, Meta(description="Who stands in.")]
    start: Annotated[Time, Meta(description="The override begins at this time.")]
    stop: Annotated[Time, Meta(description="The override ends at this time.")]
    place: OnCallPosition = 1
    by: Annotated[str, Meta(description="The user who added it; saving the rota keeps it.", max_length=MAX_NAME)] = ""
    imported: Annotated[bool, Meta(description="It comes from a calendar; the next import replaces it.")] = False
    imported_for: Annotated[
        int, Meta(description="The place for which its calendar was imported, if that is another.", ge=0, le=MAX_PLACE)
    ] = 0

    def check(self, path: str = "") -> None:
        """Validate the override, or raise InputError. ``path`` is the prefix for field names in the error."""
        if not ID.fullmatch(self.contact):
            raise InputError(f"{path}contact", self.contact, CONTACT_HINT)
        check_year(self.start, f"{path}start")
        check_year(self.stop, f"{path}stop")
        # Compare in whole seconds, because the database truncates times and could make them equal.
        if int(self.stop.timestamp()) <= int(self.start.timestamp()):
            raise InputError(f"{path}stop", self.stop.isoformat(), "a time after start")


class Rota(ConfigObject, kw_only=True):
    """An on-call schedule, made of layers. The rota's own `members`, `start`, `every` and `hours` are the first one."""

    name: Annotated[str, Meta(description="The name on screens; empty: the id.", max_length=255)] = ""
    members: Members = msgspec.field(default_factory=list)
    start: FirstTurn = None
    timezone: Annotated[
        str, Meta(description="Handovers and hours follow the clocks of this zone, such as Europe/Paris.")
    ] = "UTC"
    every: TurnLength = "1w"
    hours: Hours = msgspec.field(default_factory=list)
    turns: Turns = None
    offset: Offset = 0
    layers: Annotated[list[RotaLayer], Meta(description=_LAYERS_DESCRIPTION, max_length=20)] = msgspec.field(
        default_factory=list
    )
    overrides: Annotated[
        list[Override],
        Meta(description="Temporary replacements. If two overlap, the later entry wins.", max_length=MAX_OVERRIDES),
    ] = msgspec.field(default_factory=list)
    holidays: Annotated[
        list[str],
        Meta(description="Days with the hours of a Sunday: 2026-12-24, or 12-25 for every year.", max_length=1000),
    ] = msgspec.field(default_factory=list)
    announce: Annotated[
        list[Annotated[str, refers_to(RECIPIENT, forwards_pages=False)]],
        Meta(description="Who is notified of each handover, by chat or mail.", max_length=MAX_ADDRESSES),
    ] = msgspec.field(default_factory=list)

    default_zone: ClassVar[str | None] = "UTC"

    @classmethod
    def in_zone(cls, document: Mapping[str, Any], zone: str) -> dict[str, Any]:
        """Return a rota document with the zone's UTC offset added to its local times, also the nested ones."""
        converted = with_zone_offsets(document, zone, recurs=True)
        if isinstance(given := document.get("overrides"), list):
            converted["overrides"] = [
                with_zone_offsets(override, zone, recurs=False) if isinstance(override, dict) else override
                for override in given
            ]
        if isinstance(layers := document.get("layers"), list):
            converted["layers"] = [_layer_in_zone(layer, index, zone) for index, layer in enumerate(layers)]
        return converted

    def contacts(self, since: float = -inf) -> dict[str, str]:
        """Map each contact who may be on call after ``since`` to a rota field that lists them, like ``members[0]``."""
        substitutes = {
            override.contact: f"overrides[{index}].contact"
            for index, override in enumerate(self.overrides)
            if override.stop.timestamp() > since
        }
        in_layers = {
            member: f"layers[{layer_index}].members[{index}]"
            for layer_index, layer in enumerate(self.layers)
            for index, member in enumerate(layer.members)
        }
        return substitutes | in_layers | {member: f"members[{index}]" for index, member in enumerate(self.members)}

    def list_layers(self) -> list[RotaLayer]:
        """Return all layers, the lowest first, each with its zone. The rota's own members are the lowest."""
        layers = [structs.replace(layer, timezone=layer.timezone or self.timezone) for layer in self.layers]
        return [self._own_layer(), *layers] if self.members or not layers else layers

    def with_turns_of(self, layers: Sequence[RotaLayer]) -> Rota:
        """Return the rota with the ``turns`` and ``offset`` of ``layers``, a changed copy of ``list_layers()``."""
        has_own_layer = len(layers) > len(self.layers)
        own = layers[0] if has_own_layer else RotaLayer()
        further = [
            structs.replace(written, turns=layer.turns, offset=layer.offset)
            for written, layer in zip(self.layers, layers[1:] if has_own_layer else layers, strict=True)
        ]
        return structs.replace(self, turns=own.turns, offset=own.offset, layers=further)

    def _own_layer(self) -> RotaLayer:
        return RotaLayer(
            members=self.members,
            start=self.start,
            timezone=self.timezone,
            every=self.every,
            hours=self.hours,
            turns=self.turns,
            offset=self.offset,
        )

    def check(self) -> None:
        super().check()
        zone_of(self.timezone)
        self._own_layer().check()
        self._check_layers()
        for index, text in enumerate(self.holidays):
            parse_holiday(text, f"holidays[{index}]")
        self._check_announce()
        for index, override in enumerate(self.overrides):
            override.check(f"overrides[{index}].")

    def _check_layers(self) -> None:
        for index, layer in enumerate(self.layers):
            try:
                if not layer.members:
                    raise InputError.missing("members", [], "at least one contact, or remove the layer")
                structs.replace(layer, timezone=layer.timezone or self.timezone).check()
            except InputError as error:
                raise error.at(f"layers[{index}].{error.field}") from None
        if self.members or not self.layers:
            return
        for field, value, default in (("hours", self.hours, []), ("every", self.every, "1w")):
            if value != default:
                problem, advice = "it applies only to the rota's own members", "Move it into the layers"
                raise InputError(field, value, f"{field} in each layer", problem=problem, advice=advice)

    def _check_announce(self) -> None:
        for index, text in enumerate(self.announce):
            if address_of(text, f"announce[{index}]").kind not in ("receiver", "mail", "contact", "rota", "team"):
                raise InputError(
                    f"announce[{index}]", text, "a receiver's id, a mail address, contact:ID, rota:ID or team:ID"
                )


def _layer_in_zone(layer: object, index: int, rota_zone: str) -> object:
    if not isinstance(layer, dict):
        return layer
    try:
        return with_zone_offsets(layer, str(layer.get("timezone") or rota_zone), recurs=True)
    except InputError as error:
        raise error.at(f"layers[{index}].{error.field}") from None


KIND: ConfigKind[Rota] = ConfigKind("rota", Rota, columns=("members", "every"), filled=("overrides", "turns", "offset"))
