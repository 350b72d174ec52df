"""What a change does to paging, as the API reports it. Times are seconds since the epoch."""

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

HISTORY_DAYS = 30
"""Alerts count as seen if their alarm is open, or was resolved in this many days."""

MAX_NAMES = 5

DutyKind = Literal["rota", "team", "notification-rule"]


class UncoveredHours(msgspec.Struct, frozen=True):
    """The first affected period in the coming days, and how many more follow."""

    start: float
    stop: float
    later: Annotated[int, Meta(description="How many more periods follow.")] = 0


class OnCallChange(msgspec.Struct, kw_only=True):
    """Whom a rota, a team or the first step of a rule reaches now, without and with the change."""

    kind: DutyKind
    id: str
    name: str
    before: Annotated[list[str] | None, Meta(description="Null for a new item.")]
    after: list[str]


class PagingGap(msgspec.Struct, kw_only=True):
    """Hours in which a rota has nobody, or a rule reaches nobody, after the change."""

    kind: DutyKind
    id: str
    name: str
    team: Annotated[str, Meta(description="The name of the team for whose alerts a rule reaches nobody.")] = ""
    rota: Annotated[str, Meta(description="The id of the rota that has nobody then, if there is one.")] = ""
    hours: UncoveredHours
    is_new: Annotated[bool, Meta(description="Whether the change causes them.")]


class PagedRecipient(msgspec.Struct, frozen=True):
    """A person or a receiver that is paged for an alert if nobody acknowledges it."""

    name: str
    delay: Annotated[int, Meta(description="The seconds until their first page, rounded to minutes.")] = 0
    is_fallback: Annotated[bool, Meta(description="They are paged only because a rule reaches nobody.")] = False


class AlertRoutingChange(msgspec.Struct, kw_only=True):
    """Some kinds of alert that the site has seen, and that get other recipients."""

    is_loss: Annotated[bool, Meta(description="They lose their last person, or their last recipient.")]
    names: Annotated[list[str], Meta(description="The first few of their services or alert names.")]
    has_more_names: bool
    states: list[int]
    teams: Annotated[list[str], Meta(description="The names of the first few of their teams.")]
    alarms: Annotated[int, Meta(description="The number of stored alarms of these kinds.")]
    before: list[PagedRecipient]
    after: list[PagedRecipient]
    hours: Annotated[UncoveredHours | None, Meta(description="When this applies; null: at all times.")] = None


class PagingEffect(msgspec.Struct, kw_only=True):
    """What a change does to paging. In each list, what needs a confirmation comes first."""

    needs_confirmation: Annotated[
        bool, Meta(description="The change leaves alerts or hours without a person, or the check is not complete.")
    ] = False
    on_call: list[OnCallChange] = []
    gaps: list[PagingGap] = []
    alerts: list[AlertRoutingChange] = []
    alarms_checked: Annotated[int, Meta(description="The number of stored alarms that were considered.")] = 0
    is_complete: Annotated[bool, Meta(description="False if there was too much to check.")] = True
