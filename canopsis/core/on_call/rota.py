"""On-call rotas: contacts who take turns on call, and the overrides that replace them temporarily."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from math import inf
from typing import Annotated, Any, ClassVar, Literal

import msgspec
from msgspec import Meta

from canopsis.core.on_call.addresses import MAX_ADDRESSES, address_of
from canopsis.core.references.fields import RECIPIENT, ContactId, refers_to
from canopsis.core.rules.rule import ID, ConfigKind, ConfigObject, Time, with_zone_offsets
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.core.schedules.holidays import parse_holiday
from canopsis.core.schedules.hours import weekly
from canopsis.core.schedules.schedule import YEARS, Schedule
from canopsis.core.schedules.zones import zone_of
from canopsis.core.text import MAX_NAME
from canopsis.errors import InputError

MAX_OVERRIDES = 5000
"""Enough for the longest calendar import: two years of three shifts a day, for the first and second on call."""

MAX_PLACE = 9

OnCallPosition = Annotated[int, Meta(description="1 for the first on call, 2 for the second.", ge=1, le=MAX_PLACE)]

TurnCounting = Literal["covered", "all"]

_MONTHS = re.compile(r"([1-9]|1[0-2]) ?(?:mo|months?)")
_TURNS_DESCRIPTION = (
    "Whether a turn that lies wholly outside the hours uses up a member's turn. In a new rota, it does not."
)
_MIN_TURN_SECONDS = 3600
_CONTACT_HINT = "the id of a contact, such as alice"


class Override(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Puts a contact on call for a period, in place of the member whose turn it is."""

    contact: Annotated[ContactId, Meta(description="Who stands in.")]
    start: Annotated[Time, Meta(description="The override begins at this time.")]
    stop: Annotated[Time, Meta(description="The override ends at this time.")]
    place: OnCallPosition = 1
    by: Annotated[str, Meta(description="The user who added it; saving the rota keeps it.", max_length=MAX_NAME)] = ""
    imported: Annotated[bool, Meta(description="It comes from a calendar; the next import replaces it.")] = False

    def check(self, path: str = "") -> None:
        """Validate the override, or raise InputError. ``path`` is the prefix for field names in the error."""
        if not ID.fullmatch(self.contact):
            raise InputError(f"{path}contact", self.contact, _CONTACT_HINT)
        _check_year(self.start, f"{path}start")
        _check_year(self.stop, f"{path}stop")
        # Compare in whole seconds, because the database truncates times and could make them equal.
        if int(self.stop.timestamp()) <= int(self.start.timestamp()):
            raise InputError(f"{path}stop", self.stop.isoformat(), "a time after start")


class Rota(ConfigObject, kw_only=True):
    """An on-call rotation of contacts. The member whose turn comes next is the second on call."""

    name: Annotated[str, Meta(description="The name on screens; empty: the id.", max_length=255)] = ""
    members: Annotated[
        list[ContactId], Meta(description="The people, in the order of their turns.", max_length=100)
    ] = msgspec.field(default_factory=list)
    start: Annotated[Time | None, Meta(description="The first member's first turn begins at this time.")] = None
    timezone: Annotated[
        str, Meta(description="Handovers and hours follow the clocks of this zone, such as Europe/Paris.")
    ] = "UTC"
    every: Annotated[Duration, duration("The length of a turn.", "12h, 1d, 2w or 1mo")] = "1w"
    hours: Annotated[
        list[str],
        Meta(description="Covers only these hours, such as Mon-Fri 18:00-09:00; empty: all.", max_length=20),
    ] = msgspec.field(default_factory=list)
    turns: Annotated[
        TurnCounting | None,
        Meta(title="Turns that count", description=_TURNS_DESCRIPTION, extra_json_schema={"x-with": "hours"}),
    ] = None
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
        """Return a rota document with the zone's UTC offset added to its local times, also in its overrides."""
        converted = with_zone_offsets(document, zone, recurs=True)
        if isinstance(given := document.get("overrides"), list):
            converted["overrides"] = [
                with_zone_offsets(override, zone, recurs=False) if isinstance(override, dict) else override
                for override in given
            ]
        return converted

    def contacts(self, since: float = -inf) -> dict[str, str]:
        """Map each contact who may be on call after ``since`` to a rota field that lists them, like ``members[0]``."""
        substitutes = {
            override.contact: f"overrides[{index}].contact"
            for index, override in enumerate(self.overrides)
            if override.stop.timestamp() > since
        }
        return substitutes | {member: f"members[{index}]" for index, member in enumerate(self.members)}

    def turn_months(self) -> int:
        """Return how many calendar months each member stays on call, or 0 if the rota uses a fixed duration."""
        match = _MONTHS.fullmatch(self.every.strip().lower()) if isinstance(self.every, str) else None
        return int(match[1]) if match else 0

    def turn(self) -> timedelta:
        """Return how long each member stays on call, in wall-clock time. Not for monthly rotas. Raises InputError."""
        try:
            return timedelta(seconds=round(seconds_of(self.every, "every", _MIN_TURN_SECONDS)))
        except InputError as error:
            raise InputError("every", self.every, f"{error.allowed}; or calendar months, from 1mo to 12mo") from None

    def schedules(self) -> list[Schedule]:
        """Return a weekly schedule for each entry of ``hours``. Raises InputError."""
        return [weekly(text, self.timezone, f"hours[{index}]") for index, text in enumerate(self.hours)]

    def check(self) -> None:
        super().check()
        zone_of(self.timezone)
        if not self.turn_months():
            self.turn()
        self.schedules()
        for index, text in enumerate(self.holidays):
            parse_holiday(text, f"holidays[{index}]")
        self._check_announce()
        if self.start is not None:
            _check_year(self.start, "start")
        elif self.members:
            raise InputError.missing("start", None, "the first handover, such as 2026-01-05T09:00")
        for index, member in enumerate(self.members):
            if not ID.fullmatch(member):
                raise InputError(f"members[{index}]", member, _CONTACT_HINT)
        for index, override in enumerate(self.overrides):
            override.check(f"overrides[{index}].")

    def _check_announce(self) -> None:
        for index, text in enumerate(self.announce):
            if address_of(text, f"announce[{index}]").kind not in ("receiver", "mail", "contact", "rota", "team"):
                raise InputError(
                    f"announce[{index}]", text, "a receiver's id, a mail address, contact:ID, rota:ID or team:ID"
                )


def _check_year(moment: Time, field: str) -> None:
    # Check the year in UTC, because the database returns times in UTC.
    if not 0 <= moment.timestamp() < datetime(YEARS.stop, 1, 1, tzinfo=UTC).timestamp():
        raise InputError(field, moment.isoformat(), f"a time from {YEARS[0]} to {YEARS[-1]}")


KIND: ConfigKind[Rota] = ConfigKind("rota", Rota, columns=("members", "every"), filled=("overrides", "turns"))
