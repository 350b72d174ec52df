"""The record of an alarm's change, which the worker stores for the notification sender to process."""

from __future__ import annotations

import msgspec

from canopsis.core.notifications.messages.context import PageRequest
from canopsis.core.notifications.verdicts import Verdict


class AlertMatch(msgspec.Struct, frozen=True, array_like=True):
    """One alert after a change, with the rules that match it. State 0 means that it has ended.

    Attributes:
        rules: The rules that match it with the team of its entity.
        team_rules: Those that match it with its own ``team``.
        since, occurrence, count: As in ``Alert``.
        urgency: The rank of its priority.
        is_resolved: Whether a person ended it.
    """

    id: str
    state: int
    rules: tuple[str, ...] = ()
    team: str = ""
    team_rules: tuple[str, ...] = ()
    since: float = 0.0
    occurrence: int = 0
    urgency: int = 0
    text: str = ""
    mute: Verdict | None = None
    count: int = 1
    is_resolved: bool = False


class NewFollower(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """What the sender needs to know about an alarm that opened as a follower, so that it need not read the alarm.

    Attributes:
        name, owners: As in ``Problem``.
        failed_at: The time of its check.
        signatures: The signature of each paging rule that it matches, by rule id.
    """

    cause_id: str
    cause_name: str
    name: str
    owners: tuple[str, ...]
    failed_at: float
    signatures: dict[str, str]


class AlarmChange(msgspec.Struct, frozen=True, array_like=True):
    """One event's effect on an alarm. It is stored as an array, so new fields go at the end and need a default.

    Attributes:
        words: The change types, such as ``opened`` or ``ack``. Those that must not notify are omitted.
        triggered: The rules with recipients (``to``) that match the alarm and subscribe to one of these types.
        to: The receivers that an operator sends the alarm to manually.
        state: The alarm's state after the change, or 0 if it closed. None if the record does not come from an event.
        at: When the worker applied the change, in seconds since the epoch.
        alone: Whether a person acted on this one alarm, and not on its whole group.
        matching: The rules that page people and whose pattern matches the alarm. None in records of earlier releases.
        queued: The ids of the messages about the problem that are already queued, such as webhook calls, by rule id.
        from_message: If a person acted from within a notification, the destination that it had been sent to.
        is_muted: Whether a person, a window or a delay rule muted the alarm after this change.
        opened_on: The id of the alarm's entity, if this change opened the alarm.
        request: Whom an operator asked to notify with this change.
        alerts: The alerts that began, changed or ended.
        checked_at: For a check, its time by the clock of its source. Otherwise 0.
        pending_until: If only a delay rule mutes the alarm, when that ends. Otherwise 0.
        author: Who acted, if the change is an action other than *Resolve*.
        marks: The acknowledgement, snooze or cancellation that it put on the whole alarm, even during maintenance.
        follower: Set if a plain check opened the alarm as a follower. See ``covered_followers``.
        predates_window: Whether a delayed check is from before the maintenance window that now covers it. That window
            is then ignored in ``pending_until``.
    """

    alarm_id: str
    event_id: str
    words: tuple[str, ...] = ()
    triggered: tuple[str, ...] = ()
    to: tuple[str, ...] = ()
    state: int | None = None
    at: float = 0.0
    alone: bool = False
    matching: tuple[str, ...] | None = None
    queued: dict[str, str] = {}
    from_message: str = ""
    is_muted: bool = False
    opened_on: str = ""
    request: PageRequest | None = None
    alerts: tuple[AlertMatch, ...] = ()
    checked_at: float = 0.0
    pending_until: float = 0.0
    author: str = ""
    marks: tuple[str, ...] = ()
    follower: NewFollower | None = None
    predates_window: bool = False

    def matches(self, rule_id: str) -> bool:
        """Whether the alarm matched a rule's pattern after this change."""
        return rule_id in self.triggered or rule_id in self.queued or rule_id in (self.matching or ())
