"""What an alarm's alerts did, as far as it matters for paging. The worker stores it on the alarm.

The small structs are stored as arrays, so a new field goes at the end and needs a default. Times are those of the
worker's clock, in seconds since the epoch.
"""

from typing import Any, Literal

import msgspec

NEVER = 1e18
"""A time that does not come. JSON has no infinity."""

MuteScope = Literal["own", "shared", "with_cause", "silence"]


class Mute(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """A person's choice not to be paged.

    Attributes:
        reason: ``acknowledged``, ``snoozed``, ``cancelled``, ``maintenance`` or ``pending`` (a delay rule).
        at: When the person acted, or when the window began.
        scope: ``shared`` if it was set on several alerts at once, ``with_cause`` if on a cause and its followers, and
            ``silence`` for a window that mutes only what its matchers select.
        selects_alerts: Whether it is for some alerts, and covers their alarm only while no other fires. Examples are a
            window that selects by labels, and a source's acknowledgement of its own alert.
    """

    reason: str
    author: str = ""
    at: float = 0.0
    until: float = NEVER
    scope: MuteScope = "own"
    window: str = ""
    selects_alerts: bool = False


class Route(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """The rules that apply to an alert for one responsible team.

    Attributes:
        rules: The ids of the rules that match.
        owners: The team, owner and assignee, such as ``team:dba``.
        continuing: The rules under which a problem goes on, although none would begin, as in the state *unknown*.
        team: The alert's own team, or empty for that of its entity.
    """

    rules: tuple[str, ...]
    owners: tuple[str, ...] = ()
    continuing: tuple[str, ...] = ()
    team: str = ""


class AlertSpan(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """An alert from ``at`` until its next span.

    Attributes:
        state: 0 if the alert has ended.
        lag: The seconds by which its check was delayed on the way.
        urgency: The rank of its priority.
        occurrence: As in ``Alert``.
        is_final: Whether a person resolved the alert, so that its next failure is a new problem.
        is_expired: Whether the alert ended because its source did not send it again, which is no report of OK.
    """

    at: float
    state: int
    routes: tuple[Route, ...] = ()
    mutes: tuple[Mute, ...] = ()
    lag: int = 0
    urgency: int = 0
    occurrence: int = 0
    is_final: bool = False
    is_expired: bool = False


class FoldedProblem(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The sum of a problem's oldest spans, which were dropped so that a flapping alarm does not grow.

    Attributes:
        seconds: For how long the alert failed in them.
        ends_at: When the problem ends unless the alert fails again.
        state, owners: Its worst state and its last owners, for its report as a past problem.
    """

    rule: str
    team: str
    began_at: float
    seconds: float
    ends_at: float
    renewed_at: float
    unmuted_at: float
    state: int = 0
    owners: tuple[str, ...] = ()


class AlertHistory(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """The spans of one alert. Plain checks have an empty id and no text."""

    id: str
    spans: tuple[AlertSpan, ...]
    folded: tuple[FoldedProblem, ...] = ()
    text: str = ""
    count: int = 1


class Phase(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """The alarm as a whole, from ``at`` until its next phase.

    Attributes:
        cause: The id of its root cause's alarm.
        joined_at: When it got that cause.
        mutes: Those that cover all its alerts.
        similar: The key of its group of similar alerts.
        is_left_to_cause: Whether a cause rule leaves it to the team of its cause.
        is_dismissed: Whether it was closed although its check had not recovered, for example by a cancellation.
        informs_team: Whether its own team is informed while it is left to the team of its cause.
    """

    at: float
    is_failing: bool
    cause: str = ""
    joined_at: float = 0.0
    mutes: tuple[Mute, ...] = ()
    similar: str = ""
    is_flapping: bool = False
    is_left_to_cause: bool = False
    is_dismissed: bool = False
    informs_team: bool = False


class PageRequest(msgspec.Struct, frozen=True, kw_only=True):
    """An operator's request to notify somebody.

    Attributes:
        kind: The type of the event: ``page``, ``escalate`` or ``assign``.
        to: Addresses, or the name of the assignee.
        change_scope: The entities whose recent changes the page may show, or None for all.
    """

    kind: str
    to: tuple[str, ...]
    author: str
    note: str
    at: float
    change_scope: tuple[str, ...] | None = None


class Happening(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A change other than one of state, such as a comment, which the alarm's recipients may want to know of.

    Attributes:
        rev: The revision of the history that added it.
        words: Its types, as in a rule's ``on``.
        owners: The alarm's team, owner and assignee at the time, if somebody new is to be notified.
        steps: Its entries in the alarm's timeline, which the alarm itself soon archives.
        rules: The rules that report such changes to recipients who have not been paged.
        muted_by: Who acknowledged, snoozed or cancelled the whole alarm with it.
        mute: Which of those they did.
        from_message: If somebody acted on this one alarm from a message, the destination of that message.
    """

    rev: int
    at: float
    event_id: str
    words: tuple[str, ...]
    owners: tuple[str, ...] = ()
    steps: tuple[dict[str, Any], ...] = ()
    rules: tuple[str, ...] = ()
    muted_by: str = ""
    mute: str = ""
    from_message: str = ""
    request: PageRequest | None = None


class PagingHistory(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The recent history of an alarm. If a check fails again within minutes, its new alarm continues the history.

    Attributes:
        id: The id of the first alarm that had it.
        rev: Goes up with every change.
        rules_hash: Identifies the patterns with which its last spans were matched.
        matched_late: The time of the edit, for each rule that came to match an alert because it was edited.
        reopened_at: When the present alarm opened, if it is not the first.
        is_manual: Whether the alarm was opened only to page somebody.
    """

    id: str
    rev: int = 0
    rules_hash: str = ""
    alerts: tuple[AlertHistory, ...] = ()
    phases: tuple[Phase, ...] = ()
    happenings: tuple[Happening, ...] = ()
    matched_late: dict[str, float] | None = None
    reopened_at: float = 0.0
    closed_at: float = 0.0
    is_manual: bool = False
