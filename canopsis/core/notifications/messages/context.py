"""Details of a notification that are not part of its alarm: why it is sent, to whom, and who is notified next.

This context is stored inside the alarm snapshot of the queued message. It is removed before templates and webhooks see
the snapshot, so adding a field here does not change their input.
"""

from collections.abc import Collection, Mapping
from typing import Any, Literal

import msgspec

from canopsis.core.alarms.paging_history import PageRequest
from canopsis.core.on_call.contact import Contact
from canopsis.core.structs import prepare

CONTEXT_KEY = "context"

FROM_MESSAGE = "from_message"
"""The ``extra`` field of an action event that was triggered from a notification. It holds that message's destination.
"""

Occasion = Literal[
    "update",  # The alarm changed; `happened` says how. Also every message of a rule with a notifier.
    "problem",  # The first message about a problem.
    "worse",  # The problem is more severe than in the recipient's last message.
    "handover",  # The recipient became responsible for a problem that was already open.
    "escalation",  # The recipients of earlier steps did not acknowledge, or could not be reached.
    "reminder",  # The rule's `repeat` has passed.
    "resumed",  # An acknowledgement, a snooze or a window ended, or the problem came back.
    "new_followers",  # Alarms joined the group, or got worse, after the last message about it or its acknowledgement.
    "new_alerts",  # Alerts joined the alarm, or got worse, after the recipient's last page.
    "left_group",  # The alarm is still active, although its cause no longer explains it.
    "stayed_down",  # An alarm that flapped, or kept coming back, has failed for five minutes without a break.
    "informed",  # The recipient's alarms are left to the team of their cause. This is no page.
    "alerts_ended",  # The alerts that the recipient was paged for have ended, while others of the alarm fire on.
    "fallback",  # The rule reached nobody, so the message goes to the site's fallback recipients.
]


CAME_BACK_AFTER = ("ok", "unmatched")
"""The values of ``MessageContext.resumed_after`` that mean that the problem had gone, and has come back."""


class PastProblem(msgspec.Struct, frozen=True):
    """A problem that ended before its page arrived: its worst state, and for how many seconds the check failed.

    ``present_state`` is that of its host or service when the message was written.
    """

    state: int
    seconds: float
    present_state: int = 0


class MessageContext(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Why a notification is sent, and the state of its escalation. Names are display names.

    Attributes:
        contact: The id of the contact that the destination belongs to. Empty if the rule names the destination itself.
        previous_state: The alarm's state in the previous message about it, if there was one.
        unanswered: Who was notified before and has not acknowledged.
        unreachable: Who should have been notified before, but could not be reached.
        gaps: A sentence for each address of an earlier step that names nobody.
        own_alert: In a page about a cause that the recipient is not paged for, their own worst alert.
        waited_for_hours: Whether the problem has waited for the hours of its rule.
        next_at: When the next escalation step is due, in seconds since the epoch.
        next_to: Who is notified at ``next_at``.
        new_followers: How many alarms joined the group, or got worse, after its root cause was acknowledged.
        former_cause: The name of the root-cause alarm that this alarm is no longer grouped under.
        late_followers: The names of the first few alarms that joined the group long after the last message about it.
        alerts: The ids of the firing alerts that it pages for, the worst first.
        new_alerts: How many alerts are new or worse since the recipient's last page.
        ended_alerts: In a report of a past problem, or with the occasion ``alerts_ended``, the texts of those alerts.
        remaining_alerts: With that occasion, how many alerts of the alarm still fire.
        resumed_after: Why the rule had stopped paging, as a reason code such as ``snoozed`` or ``ok``.
        resumed_because: What ended an acknowledgement, a snooze or a cancellation, as the alarm's history has it.
        past: Set if the message reports a problem that is already over.
        incident: The id of an earlier alarm of the same problem, under which the destination knows it.
        request: Set if an operator asked for this page.
        runbooks: The names of the runbooks that match the alarm.
        repair: What an automatic run has tried.
        repair_output: The end of that run's output.
        person_names: People's names by login and contact id. They are added at delivery, and not stored.
        team_names: The names of teams by id, added in the same way.
    """

    occasion: Occasion = "update"
    contact: str = ""
    previous_state: int | None = None
    unanswered: tuple[str, ...] = ()
    unreachable: tuple[str, ...] = ()
    gaps: tuple[str, ...] = ()
    own_alert: str = ""
    waited_for_hours: bool = False
    next_at: float | None = None
    next_to: tuple[str, ...] = ()
    new_followers: int = 0
    former_cause: str = ""
    late_followers: tuple[str, ...] = ()
    alerts: tuple[str, ...] = ()
    new_alerts: int = 0
    ended_alerts: tuple[str, ...] = ()
    remaining_alerts: int = 0
    resumed_after: str = ""
    resumed_because: str = ""
    past: PastProblem | None = None
    incident: str = ""
    request: PageRequest | None = None
    runbooks: tuple[str, ...] = ()
    repair: str = ""
    repair_output: str = ""
    person_names: dict[str, str] = {}
    team_names: dict[str, str] = {}

    @property
    def comes_in_bulk(self) -> bool:
        """Whether several such messages fall due together, and so share a digest even below the rate limit."""
        return self.occasion == "handover" or self.past is not None or self.waited_for_hours

    def get_name(self, person: str) -> str:
        return self.person_names.get(person, person)


prepare(MessageContext)


NO_CONTEXT = MessageContext()


def with_context(alert: Mapping[str, Any], context: MessageContext) -> dict[str, Any]:
    """Return the alarm snapshot ``alert`` with a message's context added, to store with the queued message."""
    return {**alert, CONTEXT_KEY: msgspec.to_builtins(context)}


def index_person_names(contacts: Collection[Contact]) -> dict[str, str]:
    """Return the names of contacts by their ids and by their logins."""
    by_id = {contact.id: contact.name for contact in contacts if contact.name}
    return by_id | {contact.user: contact.name for contact in contacts if contact.user and contact.name}


def with_names(stored_alert: Mapping[str, Any], people: Mapping[str, str], teams: Mapping[str, str]) -> dict[str, Any]:
    """Return a queued message's snapshot with display names in its context. Templates and webhooks keep the ids."""
    context = stored_alert.get(CONTEXT_KEY, {})
    marks = [stored_alert.get(name) for name in ("ack", "snooze", "cancel")]
    mentioned = [
        record.get("author") for record in (*marks, *stored_alert.get("steps", ()), context.get("request")) if record
    ]
    assignee = (stored_alert.get("assignee") or {}).get("name", "")
    mentioned += [stored_alert.get("owner"), assignee]
    names = {
        "person_names": {name: people[name] for name in mentioned if name in people},
        "team_names": {name: teams[name] for name in (stored_alert.get("team", ""), assignee) if name in teams},
    }
    return {**stored_alert, CONTEXT_KEY: {**context, **names}}


def split_context(stored_alert: Mapping[str, Any]) -> tuple[dict[str, Any], MessageContext]:
    """Split the alarm snapshot of a queued message into the plain snapshot and the context of why it is sent."""
    alert = dict(stored_alert)
    return alert, msgspec.convert(alert.pop(CONTEXT_KEY, {}), MessageContext)
