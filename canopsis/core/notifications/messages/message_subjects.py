"""The default subject of a message, such as ``CRITICAL db01 disk: 97% full``."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from canopsis.core.alarms.muting import ENTER, OPENED
from canopsis.core.notifications.happenings import ESCALATED, REPEATED, RESOLVED, TEST
from canopsis.core.notifications.messages.alert_wording import (
    MAX_BRIEF_PLACE,
    MAX_GROUP_PLACE,
    MAX_PLACE,
    describe_place,
    find_host,
    find_lead_alert,
)
from canopsis.core.notifications.messages.context import MessageContext, PastProblem
from canopsis.core.notifications.messages.message_alerts import summarize_counts
from canopsis.core.notifications.messages.message_reasons import find_actions, is_flapping
from canopsis.core.notifications.messages.message_status import count_active_followers, message_status
from canopsis.core.notifications.messages.wording import counted, format_duration, join_names, one_line, title_of
from canopsis.core.status import STATES

MAX_SUBJECT_OUTPUT = 120

_MAX_SHORT_SUMMARY = 32

_MIN_CUT_NAME_BYTES = 76
"""The formats of PagerDuty and Opsgenie name a service after the alert's text, which they cut to about this length."""

_SERVICE_STATES = ("is up", "is degraded", "is down", "is in an unknown state")

_RESUMPTION_NOTES = {
    "ok": "back",
    "unmatched": "back",
    "acknowledged": "acknowledgement ended",
    "snoozed": "snooze ended",
    "cancelled": "cancellation ended",
    "maintenance": "maintenance ended",
}


class AlarmNames(NamedTuple):
    """What a subject calls its alarm.

    Attributes:
        title: The alarm's name where it stands alone.
        place: What precedes the check's output. It repeats nothing of it, and can be empty.
        alert_name: The label ``alertname``, if the alarm has one.
    """

    title: str
    place: str
    alert_name: str = ""


def name_alarm(alert: Mapping[str, Any], context: MessageContext, *, is_brief: bool = False) -> AlarmNames:
    lead = find_lead_alert(alert, context)
    if lead.name:
        name = one_line(lead.name, MAX_SUBJECT_OUTPUT)
        place = describe_place(alert, lead.labels, _choose_place_limit(alert, is_brief=is_brief))
        return AlarmNames(f"{name} on {place}" if place else name, place, name)

    host, service = find_host(alert), alert.get("resource") or ""
    title = title_of(alert) if host or not service else service
    output = " ".join((alert.get("output") or "").split())
    is_cut_output = len(service.encode()) >= _MIN_CUT_NAME_BYTES and output.startswith(service)
    return AlarmNames(title, host if service and (service == output or is_cut_output) else title)


def _choose_place_limit(alert: Mapping[str, Any], *, is_brief: bool) -> int:
    if count_active_followers(alert) and len(summarize_output(alert)) > _MAX_SHORT_SUMMARY:
        return MAX_GROUP_PLACE
    return MAX_BRIEF_PLACE if is_brief else MAX_PLACE


def default_subject(
    alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext, *, is_brief: bool = False
) -> str:
    """Return the subject for a rule that has no template of its own."""
    if TEST in happened:
        return f"Test: {summarize_output(alert)}"

    names = name_alarm(alert, context, is_brief=is_brief)
    if context.past is not None:
        return _past_subject(alert, names.title, context.past)

    if context.occasion == "alerts_ended":
        return _ended_alerts_subject(alert, names, context)

    status = message_status(alert, happened)
    if status == "resolved":
        return _resolved_subject(alert, names.title)
    if status == "closed":
        return f"Closed while {STATES[alert['state']].upper()}: {names.title}"

    subject = f"{status.upper()} {_describe_problem(alert, names, happened, context)}"
    if names.alert_name not in subject and not is_brief:
        subject += f" [{names.alert_name}]"
    is_update = context.occasion == "update" and OPENED not in happened and context.request is None
    if is_update and (actions := find_actions(alert, happened, context)):
        return f"{actions[-1].summary}: {subject}"
    if context.occasion == "informed":
        return f"For information: {subject}"
    if is_update and ENTER in happened:
        return f"In maintenance: {subject}"
    return subject


def summarize_output(alert: Mapping[str, Any]) -> str:
    """Return the first line of the check's output, short enough for a subject."""
    first_line = (alert.get("output") or "").strip().partition("\n")[0]
    return one_line(first_line, MAX_SUBJECT_OUTPUT)


def _past_subject(alert: Mapping[str, Any], title: str, past: PastProblem) -> str:
    # A cause that never matched the rule has no problem of its own to describe.
    what = f"{STATES[past.state].upper()} for {format_duration(past.seconds)}" if past.state else "a problem"
    group = alert.get("followers")
    related = f" ({counted(group['alarms'], 'related alarm')})" if group else ""
    now = f", now {STATES[past.present_state].upper()}" if past.present_state else ""
    return f"Was {what}{now}: {title}{related}"


def _ended_alerts_subject(alert: Mapping[str, Any], names: AlarmNames, context: MessageContext) -> str:
    count = len(context.ended_alerts)
    what = summarize_output(alert) if count == 1 else counted(count, "alert")
    return f"Ended: {names.title}: {what} ({counted(context.remaining_alerts, 'other alert')} still firing)"


def _resolved_subject(alert: Mapping[str, Any], title: str) -> str:
    subject = f"Resolved: {title}"
    group = alert.get("followers")
    if not group or not group["alarms"]:
        return subject
    if group["alarms"] == 1:
        return f"{subject}. Its related alarm has cleared."
    return f"{subject}. All {group['alarms']} related alarms have cleared."


def _describe_problem(
    alert: Mapping[str, Any], names: AlarmNames, happened: Sequence[str], context: MessageContext
) -> str:
    title, group = names.title, alert.get("followers")
    note = ", ".join(filter(None, (_choose_note(alert, happened, context), summarize_counts(alert, context))))
    suffix = f" ({note})" if note else ""
    output = summarize_output(alert)
    headline = names.place
    service = alert.get("business_service")
    if service and not service.get("is_budget"):
        headline = f"{title} {_SERVICE_STATES[alert['state']]}"
        output = one_line(join_names([cause["name"] for cause in service.get("causes", ())]), MAX_SUBJECT_OUTPUT)
    affected = _describe_affected(group) if group else ""
    is_similar = bool(names.alert_name and group and group["by"] == "field" and group["alarms"])
    if group and is_similar:
        headline = f"{headline} (+{group['alarms']} related)".lstrip()
    if names.alert_name or not headline:
        # The place and the sender's words are long, and must not be pushed out of a phone's preview.
        problem = ": ".join(filter(None, (headline, output))) + suffix + affected
    else:
        problem = f"{headline}{suffix}{affected}: {output}" if output else f"{headline}{suffix}{affected}"
    if not group:
        return problem

    active = count_active_followers(alert)
    cause_has_ended = RESOLVED in happened or not alert["state"]
    if active and cause_has_ended:
        ending = "was closed" if alert["state"] else "recovered"
        return f"{counted(active, 'related alarm')} still active after {title} {ending}{suffix}{affected}"
    if context.occasion == "new_followers" and context.new_followers:
        return f"{counted(context.new_followers, 'new alarm')} related to {title}{affected}"
    if is_similar or group["alarms"] == group.get("affected_count"):
        return problem

    related = counted(group["alarms"], "related alarm")
    if group["hosts"]:
        related += f" on {counted(group['hosts'], 'host')}"
    is_down = STATES[alert["state"]] == "critical" and group["by"] in ("parent", "host") and not names.alert_name
    return f"{title} is down{suffix}{affected}: {related}" if is_down else f"{problem} ({related})"


def _describe_affected(group: Mapping[str, Any]) -> str:
    count = group.get("affected_count", 0)
    if not count:
        return ""
    names = one_line(join_names(group["affected"], total=count), MAX_SUBJECT_OUTPUT)
    return f"; {names} {'is' if count == 1 else 'are'} affected"


def _choose_note(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> str:
    """Return a note for the subject, such as ``reminder`` or ``escalated``. A first message usually has none."""
    if context.request is not None and context.occasion != "fallback":
        author = context.get_name(context.request.author)
        return f"{'escalated' if context.request.kind == 'escalate' else 'paged'} by {author}"
    if context.occasion == "handover" and alert.get("ack"):
        return "handover, acknowledged"
    if context.occasion in ("handover", "fallback"):
        return context.occasion
    if context.occasion == "escalation" or ESCALATED in happened:
        return "escalated"
    if context.occasion == "resumed" or context.resumed_after:
        return _RESUMPTION_NOTES.get(context.resumed_after, "still active")
    if context.occasion == "reminder" or (REPEATED in happened and context.occasion != "new_alerts"):
        return "reminder"
    if is_flapping(alert, happened, context):
        return "flapping"
    return ""
