"""The sentences that explain why a message was sent."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from canopsis.core.alarms.alarm import OPERATOR_MARKS, SYSTEM
from canopsis.core.alarms.muting import ENTER, FLAPS, LEAVE, OPENED
from canopsis.core.alarms.paging_history import PageRequest
from canopsis.core.notifications.happenings import ESCALATED, NO_EVENTS, REPEATED, RESOLVED, word_of_step
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.messages.message_status import message_status, worst_state
from canopsis.core.notifications.messages.wording import counted, join_names, one_line, title_of
from canopsis.core.status import FLAPPING, STATES, WEIGHTS

MAX_COMMENT = 500

_ACTION_VERBS = {
    "ack": "acknowledged",
    "ackremove": "removed the acknowledgement",
    "snooze": "snoozed",
    "unsnooze": "ended the snooze",
    "cancel": "cancelled",
    "uncancel": "restored the alarm",
    "comment": "commented",
    "alertack": "acknowledged one alert",
    "alertsnooze": "snoozed one alert",
    "assign": "assigned the alarm",
    "unassign": "removed the assignment",
    "page": "paged",
    "escalate": "escalated",
    "declareticket": "declared a ticket",
    "assocticket": "linked a ticket",
    "changestate": "set the state",
    "group": "grouped the alarm",
    "ungroup": "ungrouped the alarm",
    RESOLVED: "resolved the alarm",
}

_STEP_SENTENCES = {
    ENTER: "A maintenance window began.",
    LEAVE: "The maintenance window ended.",
    NO_EVENTS: "Its source has stopped sending events.",
    "alertsend": "An alert expired because its source stopped repeating it.",
}

_RESUMPTIONS = {
    "ok": "The problem is back after a recovery.",
    "unmatched": "The problem is back after it had improved.",
    "acknowledged": "Its acknowledgement has ended.",
    "snoozed": "Its snooze has ended.",
    "cancelled": "Its cancellation has ended.",
    "maintenance": "Its maintenance window has ended, and it is still active.",
    "off_hours": "The hours of the notification rule have begun, and it is still active.",
}

_WARNING, _CRITICAL = STATES.index("warning"), STATES.index("critical")


@dataclass(frozen=True, slots=True)
class OperatorAction:
    """Something that a person did to an alarm.

    Attributes:
        summary: Who did what, such as ``Ann acknowledged``.
        comment: What they wrote with it.
    """

    summary: str
    comment: str


def find_actions(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> list[OperatorAction]:
    """Return the operator actions that a message reports, such as acknowledgements and comments."""
    steps = {word_of_step(step["type"]): step for step in alert.get("steps", ())}
    actions = []
    for word in happened:
        if word not in _ACTION_VERBS or (word == RESOLVED and not _is_resolved_by_hand(alert)):
            continue
        # The alarm fields `ack`, `snooze` and `cancel` are named like their steps, and are kept for longer.
        record = alert.get(word) or steps.get(word, {})
        author = record.get("author") or "Somebody"
        verb = _ACTION_VERBS[record.get("type", word)]
        summary = f"{'Canopsis' if author == SYSTEM else context.get_name(author)} {verb}"
        actions.append(OperatorAction(summary, one_line(record.get("message", ""), MAX_COMMENT)))
    return actions


def _is_resolved_by_hand(alert: Mapping[str, Any]) -> bool:
    steps = alert.get("steps", ())
    return not alert.get("state") and any(
        step["type"] == RESOLVED and step.get("author", SYSTEM) != SYSTEM for step in steps
    )


def is_flapping(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> bool:
    """Return whether a message should call its alarm flapping."""
    # The status outlasts the flapping itself by the length of the rule's window.
    has_settled = context.occasion == "stayed_down"
    return not has_settled and (FLAPS in happened or alert.get("status") == FLAPPING)


def explain(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> str:
    """Return why the message was sent. The first message about a problem needs no explanation."""
    if context.past is not None:
        return "This problem ended before a message about it could reach you."
    if context.occasion == "alerts_ended":
        return "The alerts that you were paged for have ended. The alarm stays open for other alerts."
    if context.request is not None:
        return _explain_request(context.request, context)
    sentences = [_explain_occasion(alert, happened, context), *_name_earlier_recipients(context)]
    if context.own_alert:
        sentences.insert(0, f"Your worst alert is {one_line(context.own_alert, MAX_COMMENT).rstrip('.')}.")

    if message_status(alert, happened) == "closed":
        how = "This alarm was closed"
        if cancel := alert.get("cancel"):
            how = f"{context.get_name(cancel['author'])} cancelled this alarm, and it is now closed"
        sentences.append(f"{how}. Its check did not recover.")
    elif not _is_resolved_by_hand(alert):
        sentences.append(_explain_state_change(alert, happened, context))

    if is_flapping(alert, happened, context) and alert.get("state"):
        sentences.append("It is flapping: its state keeps changing, and not every change is reported.")
    sentences += [_STEP_SENTENCES[word] for word in happened if word in _STEP_SENTENCES]
    for action in find_actions(alert, happened, context):
        sentences.append(f'{action.summary}: "{action.comment}"' if action.comment else f"{action.summary}.")
    return " ".join(filter(None, sentences))


def _explain_request(request: PageRequest, context: MessageContext) -> str:
    author = context.get_name(request.author)
    action = "escalated to" if request.kind == "escalate" else "paged"
    if context.occasion == "fallback":
        unreachable = join_names(context.unreachable or request.to)
        sentence = f"You are the fallback recipient. {author} could not reach {unreachable}"
    elif context.occasion == "handover":
        sentence = f"You are now on call. {author} {action} the person before you"
    else:
        sentence = f"{author} {action} you"
    return f'{sentence}: "{one_line(request.note, MAX_COMMENT)}"' if request.note else f"{sentence}."


def _explain_occasion(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> str:
    # Rules with a notifier, and messages that an older release queued, have no context.
    is_escalation = ESCALATED in happened
    is_reminder = REPEATED in happened
    names_people = bool(context.unanswered or context.unreachable or context.gaps)

    match "resumed" if context.resumed_after else context.occasion:
        case "handover":
            sentence = "You are now on call, and this alarm is still open."
        case "fallback":
            sentence = "You are the fallback recipient: the notification rule reached nobody."
        case "resumed":
            sentence = _RESUMPTIONS.get(context.resumed_after, "This alarm is still active, and needs attention again.")
            sentence = f"{sentence} {context.resumed_because}".rstrip()
        case "new_followers" if context.late_followers:
            names = join_names(context.late_followers, total=context.new_followers)
            sentence = f"Since the last message about {title_of(alert)}, {names} failed too."
        case "new_followers":
            alarms = counted(context.new_followers, "related alarm")
            action = next((word for name, word in OPERATOR_MARKS.items() if alert.get(name)), "acknowledged")
            sentence = f"{title_of(alert)} was {action}, but that does not cover {alarms}."
        case "informed":
            names = join_names(context.late_followers, total=context.new_followers) if context.late_followers else ""
            affected = names or counted(context.new_followers, "related alarm")
            sentence = f"You are not paged for {affected}, because the team of {title_of(alert)} has been reached."
        case "new_alerts":
            sentence = f"Since the last message, {counted(context.new_alerts or 1, 'alert')} fired or got worse."
        case "left_group":
            cause = context.former_cause or "another alarm"
            sentence = f"This alarm is still active. It was grouped under {cause}, which no longer explains it."
        case "stayed_down":
            sentence = f"The problem is back, and has now stayed {STATES[alert['state']].upper()} for five minutes."
        case occasion if occasion == "escalation" or is_escalation:
            sentence = "Escalated to you." if names_people else "Escalated to you: nobody has acknowledged."
        case occasion if occasion == "reminder" or is_reminder:
            sentence = "Reminder: nobody has acknowledged."
        case _:
            sentence = ""
    return sentence


def _name_earlier_recipients(context: MessageContext) -> Iterator[str]:
    if context.unanswered:
        yield f"{join_names(context.unanswered)} did not respond."
    if context.unreachable:
        yield f"{join_names(context.unreachable)} could not be reached."
    yield from context.gaps


def _explain_state_change(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> str:
    is_worse = context.occasion == "worse"
    has_moved = OPENED not in happened and ("stateinc" in happened or "statedec" in happened)
    if not (is_worse or has_moved):
        return ""

    state = worst_state(alert) if is_worse else alert.get("state", 0)
    if not state:
        return "It has recovered."

    name, previous = STATES[state].upper(), context.previous_state
    if previous is not None and previous != state:
        direction = "got worse" if WEIGHTS[state] > WEIGHTS[previous] else "improved"
        return f"It {direction}, from {STATES[previous].upper()} to {name}."

    # The steps are named after the state's number, which is not its severity: unknown (3) to critical (2) is
    # `statedec`. Without the previous state, only these two directions are certain.
    if is_worse or state == _CRITICAL:
        return f"It got worse, and is now {name}."
    if state == _WARNING and "stateinc" not in happened:
        return f"It improved, and is now {name}."
    return f"It is now {name}."
