"""The result of a replay. Times are seconds since the epoch."""

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.replay.caveats import ReplayCaveat

MAX_PROBLEMS = 5000
MAX_PAGES_OF_PROBLEM = 20

Difference = Literal["nobody_paged", "newly_paged", "other_people", "fewer_pages", "more_pages", "other_times"]
"""How the pages of a problem differ with the draft, the most important first."""

_RECIPIENT = Meta(description="`contact:ID`, a receiver, a mail address, or `rule:ID` for a rule with a notifier.")


class ReplayLoad(msgspec.Struct, frozen=True):
    pages: int = 0
    nights: Annotated[int, Meta(description="The nights in which a page rang, as in reports.")] = 0


class ReplayRecipient(msgspec.Struct, kw_only=True):
    """The pages of a person, or of a receiver that belongs to nobody."""

    id: Annotated[str, _RECIPIENT]
    name: str
    is_person: Annotated[bool, Meta(description="A contact, a mailbox or a pager. Others have no nights.")]
    sent: Annotated[ReplayLoad, Meta(description="What was really delivered.")]
    before: Annotated[ReplayLoad, Meta(description="With today's configuration.")]
    after: Annotated[ReplayLoad, Meta(description="With the draft.")]
    problems: Annotated[int, Meta(description="The problems for which this recipient's pages differ.")]


class ReplayPage(msgspec.Struct):
    t: float
    recipient: Annotated[str, _RECIPIENT]
    name: str
    rule: str
    occasion: Occasion


class ReplayProblem(msgspec.Struct, kw_only=True):
    """An alarm whose pages differ with the draft."""

    alarm_id: Annotated[str, Meta(description="Empty if only the replay has opened this alarm.")]
    entity_id: str
    name: str
    opened: float
    difference: Difference
    recipients: Annotated[list[str], Meta(description="Those whose pages differ.")]
    held_by: Annotated[str, Meta(description="What holds it back only with the draft: maintenance, delay or group.")]
    held_detail: Annotated[str, Meta(description="That window, or the name of the cause.")]
    pages_before: int
    pages_after: int
    before: Annotated[list[ReplayPage], Meta(description=f"The first {MAX_PAGES_OF_PROBLEM}.")]
    after: list[ReplayPage]


class ReplayResult(msgspec.Struct, kw_only=True):
    """Who was paged between two times, and who would have been with a draft."""

    since: float
    until: float
    alarms: int
    recipients: Annotated[list[ReplayRecipient], Meta(description="People first, the largest change first.")]
    differences: Annotated[dict[Difference, int], Meta(description="The number of problems that differ in each way.")]
    caveats: Annotated[list[ReplayCaveat], Meta(description="What the stored history cannot tell.")]
    has_nights: Annotated[bool, Meta(description="False without the right `workload:read`: all nights are 0.")] = True

    def hide_nights(self) -> None:
        self.has_nights = False
        for row in self.recipients:
            row.sent, row.before, row.after = (ReplayLoad(load.pages) for load in (row.sent, row.before, row.after))
