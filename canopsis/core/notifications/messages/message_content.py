"""The default body of a message, in parts that each notifier lays out in its own format."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import tzinfo
from typing import Any, NamedTuple

from canopsis.core.alarms.alarm import Alert
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.messages.alert_wording import LeadAlert, find_lead_alert
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.messages.message_alerts import (
    MAX_ALERT_TEXT,
    MAX_NAMED_ALERTS,
    count_alerts,
    describe_alert,
    find_common_labels,
    rank_alerts,
)
from canopsis.core.notifications.messages.message_reasons import explain
from canopsis.core.notifications.messages.message_status import ACTIVE_STATUSES, count_active_followers, message_status
from canopsis.core.notifications.messages.message_subjects import name_alarm
from canopsis.core.notifications.messages.wording import (
    MAX_LISTED,
    counted,
    format_duration,
    format_time,
    join_names,
    one_line,
    title_of,
)
from canopsis.core.recent_changes import RecentChange
from canopsis.core.status import STATES, WEIGHTS
from canopsis.core.text import escape_controls

RUNBOOK_INFO = "runbook_url"
VALUE = "Value"
"""The label of the fact with the measured value."""

_RUNBOOK_NAMES = (RUNBOOK_INFO, "runbook")
_DASHBOARD_NAMES = ("dashboard_url", "dashboard", "dashboard_link", "grafana_url", "grafana_dashboard")

_UNLISTED_LABELS = ("alertname=", "endpoint=", "metrics_path=", "prometheus=", "uid=")
"""The alert's name is in the subject. The others help no reader, and would take the room of labels that do."""

MAX_URL = 1000
MAX_FACT = 200
MAX_REPAIR = 500
MAX_CHANGES = 3

MAX_VISIBLE_SUBJECT = 80
"""Phones and mail programs cut a longer subject off, so the body repeats the output."""

_WEB_URL = re.compile(r"https?://[^\s/?#<>\"]+[^\s<>\"]*", re.IGNORECASE)
_MINUTE = 60


class Fact(NamedTuple):
    """One labelled line, such as ``Team: dba``."""

    label: str
    value: str


@dataclass(frozen=True, slots=True, kw_only=True)
class MessageContent:
    """The body of a message. Every part is plain text, and can be empty.

    Attributes:
        reason: Why the message was sent.
        output: What the check reported.
        facts: Since when, the team, the site and so on.
        next_step: Who is notified next, and when.
        runbook: An http or https URL.
        list_title: What ``items`` lists.
        items: The alerts of an alarm and its related alarms, or the summary of a digest.
        list_footer: How much ``items`` leaves out.
        dashboard: The http or https URL of the first alert's dashboard.
        source: The http or https URL of the first alert in its source.
    """

    reason: str = ""
    output: str = ""
    facts: tuple[Fact, ...] = ()
    next_step: str = ""
    runbook: str = ""
    list_title: str = ""
    items: tuple[str, ...] = ()
    list_footer: str = ""
    source: str = ""
    dashboard: str = ""

    @property
    def list_lines(self) -> list[str]:
        """The related alarms or the digest summary as plain-text bullet points, with title and footer."""
        lines = [self.list_title, *(f"- {item}" for item in self.items), self.list_footer]
        return [line for line in lines if line]

    def as_lines(self) -> list[str]:
        """Return the body as plain text, with an empty line between its paragraphs."""
        facts = [f"{label}: {value}" for label, value in self.facts]
        if self.runbook:
            facts.append(f"Runbook: {self.runbook}")
        if self.dashboard:
            facts.append(f"Dashboard: {self.dashboard}")
        if self.source:
            facts.append(f"Source: {self.source}")

        lines: list[str] = []
        for paragraph in ([self.reason], [self.output], facts, [self.next_step], self.list_lines):
            if any(paragraph):
                lines += ["", *paragraph]
        return lines[1:]


def is_web_url(value: object) -> bool:
    """Return whether a value from a monitored source is safe to offer as a link."""
    if not isinstance(value, str) or len(value) > MAX_URL:
        return False
    return value.isprintable() and _WEB_URL.fullmatch(value) is not None


def find_runbook(alert: Mapping[str, Any], sent: Mapping[str, str]) -> str:
    """Return the runbook in an alert's annotations, or else that of its host or service."""
    of_entity = (value for name in _RUNBOOK_NAMES for value in _lookup(alert, name))
    return next(filter(is_web_url, (*(sent.get(name, "") for name in _RUNBOOK_NAMES), *of_entity)), "")


def find_dashboard(sent: Mapping[str, str]) -> str:
    return next(filter(is_web_url, (sent.get(name, "") for name in _DASHBOARD_NAMES)), "")


def describe_alarm(
    alert: Mapping[str, Any],
    *,
    subject: str,
    happened: Sequence[str],
    context: MessageContext,
    people: Sequence[str],
    zone: tzinfo | None,
    changes: Sequence[RecentChange] = (),
) -> MessageContent:
    """Return the body of a notification about one alarm, or about a root cause and the alarms grouped under it."""
    if context.occasion == "alerts_ended":
        # The alarm's times and owners belong to the alerts that still fire.
        content = MessageContent(reason=explain(alert, happened, context))
        return _add_alert_list(content, [], ended=context.ended_alerts, zone=zone)

    lead = find_lead_alert(alert, context)
    facts = [
        *([Fact(VALUE, lead.annotations["value"])] if "value" in lead.annotations else []),
        *_identity_facts(alert, subject, context),
        *_time_facts(alert, happened, zone),
        *_owner_facts(alert, happened, context),
    ]
    if context.runbooks:
        facts.append(Fact("What to do", ", ".join(context.runbooks)))
    if people:
        facts.append(Fact("For", ", ".join(people)))
    if snooze := alert.get("snooze"):
        facts.append(Fact("Snoozed until", format_time(snooze["until"], zone)))
    facts += _change_facts(alert, changes)

    is_active = message_status(alert, happened) in ACTIVE_STATUSES
    followers = sorted(alert.get("behind", ()), key=lambda follower: -WEIGHTS[follower["state"]])[:MAX_LISTED]
    unlisted = alert["followers"]["alarms"] - len(followers) if followers else 0
    job_output = context.repair_output and f"Output of the job:\n{escape_controls(context.repair_output)}"
    content = MessageContent(
        reason=" ".join(filter(None, (explain(alert, happened, context), one_line(context.repair, MAX_REPAIR)))),
        output="\n\n".join(filter(None, (_output(alert, lead, subject), job_output))),
        facts=tuple(Fact(label, one_line(value, MAX_FACT)) for label, value in facts),
        next_step=_next_step(alert, context, zone) if is_active else "",
        runbook=find_runbook(alert, lead.annotations) if is_active else "",
        dashboard=find_dashboard(lead.annotations),
        list_title=_followers_title(alert) if followers else "",
        items=tuple(
            f"{STATES[follower['state']].upper()} {name_follower(follower, alert, lead)}" for follower in followers
        ),
        list_footer=f"and {unlisted} more" if unlisted > 0 else "",
    )
    firing = rank_alerts(alert, context) if is_active else []
    if firing:
        content = _add_alert_facts(content, firing, created=alert["created"], zone=zone)
    if count_alerts(firing) > 1 or context.ended_alerts:
        content = _add_alert_list(content, firing, ended=context.ended_alerts, zone=zone)
    return content


def name_follower(follower: Mapping[str, Any], alert: Mapping[str, Any], lead: LeadAlert) -> str:
    """Name a related alarm. If it has the same alert as the message's own, name only what sets it apart."""
    host, resource = follower["component"], follower.get("resource") or ""
    parts = resource.split("/")
    if not lead.name or parts[0] != lead.name:
        return title_of(follower)
    own_parts = "" if resource == alert.get("resource") else "/".join(p for p in parts if p not in lead.labels.values())
    own_host = "" if own_parts and host == alert["component"] else host
    return " ".join(filter(None, (own_host, own_parts)))


def _add_alert_facts(
    content: MessageContent, firing: Sequence[Alert], *, created: float, zone: tzinfo | None
) -> MessageContent:
    first, is_alone = firing[0], count_alerts(firing) == 1
    has_own_start = is_alone and abs(first.started - created) >= _MINUTE
    values = {
        "Alert started": format_time(first.started, zone) if has_own_start else "",
        "Priority": first.priority if is_alone else "",
        "Labels": ", ".join(label for label in find_common_labels(firing) if not label.startswith(_UNLISTED_LABELS)),
    }
    facts = [Fact(label, one_line(value, MAX_FACT)) for label, value in values.items() if value]
    return replace(content, facts=(*content.facts, *facts), source=first.url if is_web_url(first.url) else "")


def _add_alert_list(
    content: MessageContent, firing: Sequence[Alert], *, ended: Sequence[str], zone: tzinfo | None
) -> MessageContent:
    """List the first few alerts before the related alarms, and count the others."""
    common_labels = find_common_labels(firing) if firing else []
    items, room_for_urls = [], MAX_URL
    for alert in firing[:MAX_NAMED_ALERTS]:
        line = describe_alert(alert, common_labels, zone)
        # Prometheus puts a whole query into its links, which must not push other alerts out of a chat message.
        if is_web_url(alert.url) and alert.url != content.source and len(alert.url) <= room_for_urls:
            line += f" {alert.url}"
            room_for_urls -= len(alert.url)
        items.append(line)
    items += [f"Ended: {one_line(text, MAX_ALERT_TEXT)}" for text in ended[:MAX_NAMED_ALERTS]]

    counts = {"firing alert": count_alerts(firing), "ended alert": len(ended)}
    title = ", ".join(counted(count, noun) for noun, count in counts.items() if count)
    unlisted = count_alerts(firing[MAX_NAMED_ALERTS:]) + len(ended[MAX_NAMED_ALERTS:])
    footer = f"and {counted(unlisted, 'more alert')}" if unlisted else ""
    return replace(
        content,
        list_title=f"{title}, then {content.list_title}" if content.list_title else f"{title}:",
        items=(*items, *content.items),
        list_footer=", ".join(filter(None, (content.list_footer, footer))),
    )


def _output(alert: Mapping[str, Any], lead: LeadAlert, subject: str) -> str:
    output, long_output = ((alert.get(name) or "").strip() for name in ("output", "long_output"))
    if lead.annotations.get("summary", "").strip() == output:
        # An alarm has the long output of only one of its alerts.
        long_output = long_output or lead.annotations.get("description", "").strip()
    if long_output == output:
        long_output = ""
    visible = subject[:MAX_VISIBLE_SUBJECT]
    is_in_subject = subject == visible and subject.endswith(f": {output}")
    is_in_subject |= f" {output}" in visible and bool(lead.name or output == alert.get("resource"))
    lines = ["" if is_in_subject else output, long_output, *_list_other_annotations(alert, lead, (output, long_output))]
    return escape_controls("\n".join(filter(None, lines)))


def _list_other_annotations(alert: Mapping[str, Any], lead: LeadAlert, shown_texts: Sequence[str]) -> Iterator[str]:
    """Yield a line for each annotation that has no place of its own in a message, such as ``impact``."""
    shown = {*shown_texts, find_runbook(alert, lead.annotations), find_dashboard(lead.annotations)}
    for name, text in lead.annotations.items():
        is_start_of_shown = text.endswith("…") and any(other.startswith(text[:-1]) for other in shown_texts)
        if name not in ("summary", "description", "value") and text.strip() not in shown and not is_start_of_shown:
            yield f"{name}: {text}"


def _identity_facts(alert: Mapping[str, Any], subject: str, context: MessageContext) -> Iterator[Fact]:
    """Yield body lines that give the alarm's name and state (unless already in the subject) and its root cause."""
    names = name_alarm(alert, context)
    parts = (names.place, names.alert_name or alert.get("resource") or "") if names.place != names.title else ()
    subject_has_name = all(part in subject for part in parts or [names.title])
    state = STATES[alert.get("state", 0)].upper()
    subject_has_state = state in subject or subject.startswith("Resolved")
    if not subject_has_name or not subject_has_state:
        yield Fact("Alarm", f"{state} {names.title}")
    if cause := alert.get("cause"):
        yield Fact("Grouped under", cause["name"])


def _time_facts(alert: Mapping[str, Any], happened: Sequence[str], zone: tzinfo | None) -> Iterator[Fact]:
    created = alert.get("created")
    if created is None:
        return
    updated, now = alert.get("updated", created), alert.get("timestamp", created)

    if message_status(alert, happened) not in ACTIVE_STATUSES:
        yield Fact("Began", format_time(created, zone))
        # An alarm is resolved some time after it turned OK. The problem ended at that last change.
        ended = now if RESOLVED in happened and alert.get("state") else updated
        if ended > created:
            yield Fact("Lasted", format_duration(ended - created))
        return

    age = f" ({format_duration(now - created)})" if now - created >= _MINUTE else ""
    yield Fact("Since", format_time(created, zone) + age)
    if updated - created >= _MINUTE:
        yield Fact("Last change", format_time(updated, zone))


def _owner_facts(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> Iterator[Fact]:
    team, assignee = alert.get("team") or "", (alert.get("assignee") or {}).get("name", "")
    facts = {
        "Team": context.team_names.get(team, team) or ", ".join(_lookup(alert, "team")),
        "Site": ", ".join(_lookup(alert, "site")),
        "Owner": context.get_name(alert.get("owner") or ""),
        "Assigned to": context.person_names.get(assignee) or context.team_names.get(assignee, assignee),
        "Ticket": (alert.get("ticket") or {}).get("number"),
    }
    if alert.get("ack") and "ack" not in happened:
        facts["Acknowledged by"] = context.get_name(alert["ack"]["author"])
    for label, value in facts.items():
        if value:
            yield Fact(label, value)


def _change_facts(alert: Mapping[str, Any], changes: Sequence[RecentChange]) -> Iterator[Fact]:
    for change in changes[:MAX_CHANGES]:
        lead = alert["created"] - change.t
        when = f"{format_duration(abs(lead))} {'before' if lead >= 0 else 'into'} the alarm"
        yield Fact("Changed", f"{change.name}, {when}: {change.summary} ({change.author})")
    if len(changes) > MAX_CHANGES:
        yield Fact("More changes", str(len(changes) - MAX_CHANGES))


def _lookup(alert: Mapping[str, Any], name: str) -> list[str]:
    """Return the values of a custom attribute such as ``site``, or else those of the alert's ``site:…`` tags."""
    info = (alert.get("infos") or {}).get(name)
    if info:
        return [str(value) for value in info] if isinstance(info, list) else [str(info)]
    prefix = f"{name}:"
    return [tag.removeprefix(prefix) for tag in alert.get("tags", ()) if tag.startswith(prefix)]


def _next_step(alert: Mapping[str, Any], context: MessageContext, zone: tzinfo | None) -> str:
    if context.next_at is None:
        return ""
    when = format_time(context.next_at, zone)
    wait = context.next_at - alert.get("timestamp", context.next_at)
    if wait > 0:
        when += f" (in {format_duration(wait)})"
    if not context.next_to:
        return f"If nobody acknowledges, this escalates on {when}."
    verb = "is" if len(context.next_to) == 1 else "are"
    return f"If nobody acknowledges, {join_names(context.next_to)} {verb} notified on {when}."


def _followers_title(alert: Mapping[str, Any]) -> str:
    total, active = alert["followers"]["alarms"], count_active_followers(alert)
    alarms = counted(total, "related alarm")
    return f"{alarms}:" if active == total else f"{alarms}, {active} still active:"
