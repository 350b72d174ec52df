"""The response types of ``canopsis why``: who was notified of an alarm, who was not, and who is next."""

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.alarms.alarm import Cause, Followers, UnnotifiedMark
from canopsis.core.decoding.envelope import Decision
from canopsis.core.notifications.why.findings import Finding
from canopsis.core.notifications.why.problem_state import AlertState, EndedAlertState, ProblemState


class Delivery(msgspec.Struct, kw_only=True, omit_defaults=True):
    """The delivery status of one notification. Times are seconds since the epoch.

    Attributes:
        t: When the message entered its current ``state``.
        receiver: Empty if the rule has its own notifier.
        answer: The receiver's response, or the error of the last attempt.
        digest: The digest that included the message. The status is then that of the digest.
        through: The name of the alarm's cause, if the message is about the cause.
        similar: The name of the similar alarm that the message is about, if it names or counts this one too.
        earlier: Whether that message about the cause was created before this alarm opened, and does not cover it.
        feed: Whether its rule feeds a program, so that the message is no page.
    """

    notification_id: str
    rule: str
    t: float
    created: float
    happened: list[str]
    state: str
    attempts: int
    receiver: str = ""
    subject: str = ""
    answer: str = ""
    next_attempt: float | None = None
    digest: str = ""
    through: str = ""
    similar: str = ""
    earlier: bool = False
    feed: bool = False


class EventTrail(msgspec.Struct):
    """An event that changed the alarm, with the types of the steps that it added.

    ``trail`` lists the decisions made while processing the event. It is null if the event is not in the log.
    """

    event_id: str
    t: float
    steps: list[str]
    trail: list[Decision] | None


class AppliedRule(msgspec.Struct, frozen=True, omit_defaults=True):
    """A maintenance window, or a delay, flapping or silence rule, that concerns the alarm.

    ``effect`` is ``marks`` if it affects the alarm now, ``ended`` if it did earlier, and ``matches`` if it only
    matches. ``until`` is when the effect ends, if that is known.
    """

    kind: str
    rule: str
    effect: Literal["marks", "ended", "matches"]
    until: float | None = None


class UnmatchedRule(msgspec.Struct, omit_defaults=True):
    """A notification rule that does not apply to the alarm.

    Attributes:
        fields: The fields whose conditions fail.
        taken_by: If no condition fails, the rule that applies instead, because of ``final`` or ``otherwise``.
    """

    rule: str
    fields: list[str]
    taken_by: str = ""


class AlarmExplanation(msgspec.Struct, kw_only=True):
    """Explains the notifications about an alarm: who was notified, who was not and why, and who is next."""

    alarm_id: str
    display_name: str
    name: str
    state: int
    open: bool
    created: float
    problem_state: Annotated[ProblemState | None, Meta(description="Null if the alarm is OK or resolved.")] = None
    alerts: Annotated[list[AlertState], Meta(description="The firing alerts. Empty if only plain checks fail.")] = []
    ended_alerts: Annotated[list[EndedAlertState], Meta(description="The alerts that have ended recently.")] = []
    told: Annotated[list[Delivery], Meta(description="The first and the latest message to each receiver.")]
    held: Annotated[list[Finding], Meta(description="Why a rule skipped a recipient, or stopped notifying.")]
    next: Annotated[list[Finding], Meta(description="Who will be notified when, if nobody acknowledges.")]
    matching: Annotated[list[str], Meta(description="The notification rules that match the alarm, or did.")]
    unmatched: Annotated[list[UnmatchedRule], Meta(description="The first enabled rules that do not apply.")]
    unmatched_total: int
    timing: list[AppliedRule]
    cause: Cause | None
    followers: Followers | None
    unnotified: Annotated[UnnotifiedMark | None, Meta(description="Set while no rule has reached anybody.")] = None
    events: Annotated[list[EventTrail], Meta(description="The first event that changed the alarm, and the newest.")]
    log: Annotated[list[Finding], Meta(description="What was sent, and the waits and mutes by today's rules.")]
    messages: list[Delivery]
    incomplete: Annotated[bool, Meta(description="Messages may have expired, or are too many to show.")]
    withheld: Annotated[
        list[Literal["cause", "events", "rules"]], Meta(description="The parts that your rights or scope hide.")
    ]
