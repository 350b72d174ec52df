"""Summarises the messages of a digest, so that a hundred similar alarms do not hide the one that differs."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.notifications.messages.ack_links import ListedAlarm
from canopsis.core.notifications.messages.alert_wording import find_lead_alert
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.messages.message_alerts import (
    MAX_ALERT_TEXT,
    MAX_NAMED_ALERTS,
    count_alerts,
    rank_alerts,
)
from canopsis.core.notifications.messages.message_content import MessageContent, name_follower
from canopsis.core.notifications.messages.message_status import (
    ACTIVE_STATUSES,
    STATUSES,
    message_status,
    needs_attention,
    webhook_status,
)
from canopsis.core.notifications.messages.message_subjects import summarize_output
from canopsis.core.notifications.messages.wording import MAX_LISTED, MAX_NAMED, counted, join_names, one_line, title_of

MIN_GROUP_SIZE = 4
"""Fewer similar alarms than this are listed one by one."""

MAX_HEADLINE = 140
MAX_LINE = 200
MAX_RELATED_NAME = 60

_NUMBER = re.compile(r"\d+(?:[.,]\d+)*")


class DigestAlarm(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The details of one alarm in a digest, which is a batch of notifications sent as one message.

    Attributes:
        status: One of ``STATUSES``.
        webhook_status: The status to use in the subject sent to webhooks, if it differs from ``status``.
        host: The alarm's component.
        service: The alarm's resource.
        output: The beginning of the check's output.
        parents: The hosts that the alarm's host depends on.
        is_cause: Whether other alarms are grouped under this one.
        is_urgent: Whether somebody still has to act on the alarm.
        is_handover: Whether the message was sent because its recipient came on call.
        is_past: Whether it reports a problem that ended before anybody was notified.
        alert_count: How many alerts the message reports. 0 for plain checks.
        alert_texts: The texts of the first few.
        related: For a past problem, the names of the first alarms that its message is also about.
        unnamed_related: How many further alarms it is about.
        contact: The contact that the message is for, if any.
        listed: What the acknowledgement link needs. Older releases did not store it.
    """

    status: str
    webhook_status: str = ""
    host: str
    service: str = ""
    output: str = ""
    parents: tuple[str, ...] = ()
    is_cause: bool = False
    is_urgent: bool = False
    is_handover: bool = False
    is_past: bool = False
    alert_count: int = 0
    alert_texts: tuple[str, ...] = ()
    related: tuple[str, ...] = ()
    unnamed_related: int = 0
    contact: str = ""
    listed: ListedAlarm | None = None


class DigestItem(msgspec.Struct, frozen=True, omit_defaults=True):
    """One of the messages that a digest combines. Older releases stored only the first four fields."""

    notification_id: str
    alarm_id: str
    subject: str
    happened: tuple[str, ...]
    webhook_subject: str | None = None
    alarm: DigestAlarm | None = None
    rule: str = ""


def summarize_alarm(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> DigestAlarm:
    """Extract the details of a message's alarm that a digest needs for its summary."""
    status = message_status(alert, happened)
    is_unhandled = status in ACTIVE_STATUSES and not any(alert.get(mark) for mark in ("ack", "snooze", "cancel"))
    label_for_programs = webhook_status(alert, happened)
    is_business_service = bool(alert.get("business_service"))
    firing = rank_alerts(alert, context)
    texts = [*(named.output for named in firing[:MAX_NAMED_ALERTS]), *context.ended_alerts[:MAX_NAMED_ALERTS]]
    followers = alert.get("behind", ())[:MAX_LISTED] if context.past is not None else ()
    related = (name_follower(follower, alert, find_lead_alert(alert, context)) for follower in followers)
    return DigestAlarm(
        status=status,
        webhook_status="" if label_for_programs == status else label_for_programs,
        host=title_of(alert) if is_business_service else alert["component"],
        service="" if is_business_service else alert.get("resource") or "",
        output=summarize_output(alert),
        parents=tuple(sorted(alert.get("parents", ()))),
        is_cause=bool(alert.get("followers")),
        is_urgent=is_unhandled or needs_attention(alert, happened, context),
        is_handover=context.occasion == "handover",
        is_past=context.past is not None,
        alert_count=count_alerts(firing) + len(context.ended_alerts),
        alert_texts=tuple(one_line(text, MAX_ALERT_TEXT) for text in texts),
        related=tuple(one_line(name, MAX_RELATED_NAME) for name in related),
        unnamed_related=max(alert["followers"]["alarms"] - len(followers), 0) if followers else 0,
        contact=context.contact,
        listed=ListedAlarm(alert["alarm_id"], hash_problem(alert), float(alert.get("timestamp", 0))),
    )


def hash_problem(snapshot: Mapping[str, Any]) -> str:
    """Hash what acknowledging an alarm would mute. A repeated check or a new output does not change the result."""
    alerts = sorted(
        (alert.id, alert.state, alert.priority, float(alert.since), alert.occurrence, alert.count)
        for alert in read_alerts(snapshot)
    )
    followers = (snapshot.get("followers") or {}).get("alarms")
    problem = [snapshot["state"], float(snapshot.get("updated", 0)), alerts, followers]
    return blake2b(msgspec.json.encode(problem), digest_size=8).hexdigest()


def find_acknowledgeable(folded: Sequence[DigestItem]) -> list[DigestAlarm]:
    """Return the unhandled alarms on the lines that a digest shows."""
    listed, _ = _split_lines(_summarize(folded))
    return [alarm for line in listed for alarm in line.alarms if alarm.is_urgent]


def digest_subject(folded: Sequence[DigestItem]) -> str:
    """Return the subject of a batch of messages: its most unusual problem, and a count of the others.

    An example is ``CRITICAL pay01 api: down (+120 critical)``. A batch of handovers gets "You are now on call: …".
    """
    lines = _summarize(folded)
    handed_over = {message.alarm_id for message in folded if message.alarm and message.alarm.is_handover}
    if all(message.alarm_id in handed_over for message in folded):
        active = [line for line in lines if line.status in ACTIVE_STATUSES]
        if active:
            total = sum(len(line.alarms) for line in active)
            return f"You are now on call: {counted(total, 'open alarm')} ({_count_statuses(active)})"

    if len(lines) > 1 and all(line.alarms[0].is_past for line in lines):
        return f"{len(lines)} problems ended before anybody was notified"

    first, *others = lines
    headline = one_line(first.text, MAX_HEADLINE)
    return f"{headline} (+{_count_statuses(others)})" if others else headline


def describe_digest(folded: Sequence[DigestItem]) -> MessageContent:
    if any(message.alarm is None for message in folded):
        unlisted = len(folded) - MAX_LISTED
        subjects = tuple(message.subject for message in folded[:MAX_LISTED])
        return MessageContent(items=subjects, list_footer=f"and {unlisted} more" if unlisted > 0 else "")

    lines = _summarize(folded)
    listed, omitted = _split_lines(lines)
    has_handover = any(message.alarm and message.alarm.is_handover for message in folded)
    total = sum(len(line.alarms) for line in lines)
    alert_count = sum(alarm.alert_count or 1 for line in lines for alarm in line.alarms)
    with_alerts = f" with {alert_count} alerts" if alert_count > total else ""
    return MessageContent(
        reason="You are now on call. Acknowledge the alarms that you take." if has_handover else "",
        list_title=f"{counted(total, 'alarm')}{with_alerts}:",
        items=tuple(map(_describe_line, listed)),
        list_footer=f"Not listed: {_count_statuses(omitted)}" if omitted else "",
    )


def _describe_line(line: _Line) -> str:
    alarm = line.alarms[0]
    related = f". Related: {', '.join(alarm.related)}" if alarm.related else ""
    related += f" and {alarm.unnamed_related} more" if alarm.unnamed_related else ""
    return one_line(line.text, MAX_LINE) + _name_past_alerts(alarm) + related


def _name_past_alerts(alarm: DigestAlarm) -> str:
    """Return a suffix such as `` (disk full and load high)`` that lists the alerts of a problem that has ended."""
    if not alarm.is_past or not alarm.alert_texts:
        return ""
    texts = [one_line(text, MAX_LINE // min(len(alarm.alert_texts), MAX_NAMED)) for text in alarm.alert_texts]
    return f" ({join_names(texts, total=alarm.alert_count)})"


def urgent_statuses(folded: Sequence[DigestItem]) -> set[str]:
    """Return the statuses of the alarms in a digest that somebody still has to act on."""
    return {line.status for line in _latest_lines(folded) if line.is_urgent}


@dataclass(frozen=True, slots=True)
class _Line:
    """One line of a digest's summary. It covers one or more alarms with the same status and urgency."""

    text: str
    alarms: tuple[DigestAlarm, ...]

    @property
    def status(self) -> str:
        return self.alarms[0].status

    @property
    def is_urgent(self) -> bool:
        return self.alarms[0].is_urgent

    @property
    def is_unusual(self) -> bool:
        return self.is_urgent and len(self.alarms) == 1


def _split_lines(lines: Sequence[_Line]) -> tuple[list[_Line], list[_Line]]:
    """Return the lines that a digest shows, and those that it only counts."""
    unusual = [line for line in lines if line.is_unusual]
    common = [line for line in lines if not line.is_unusual]
    # If not everything fits, neither kind of line may push the other out.
    room_for_unusual = MAX_LISTED - min(len(common), MAX_LISTED // 4)
    room_for_common = MAX_LISTED - min(len(unusual), room_for_unusual)
    listed = unusual[:room_for_unusual] + common[:room_for_common]
    omitted = unusual[room_for_unusual:] + common[room_for_common:]
    return listed, omitted


def _latest_lines(folded: Sequence[DigestItem]) -> list[_Line]:
    """Return one summary line for each alarm in a batch of notifications, built from the alarm's latest message."""
    latest = {message.alarm_id: _Line(message.subject, (message.alarm,)) for message in folded if message.alarm}
    return list(latest.values())


def _summarize(folded: Sequence[DigestItem]) -> list[_Line]:
    """Return the lines of a digest, most important first."""
    lines = _latest_lines(folded)
    lines = _merge(lines, lambda alarm: alarm.status not in ACTIVE_STATUSES, _describe_ended)
    # By parent first: the same output in another part of the network is another problem.
    lines = _merge(lines, lambda alarm: not alarm.is_cause and (_symptom(alarm), alarm.parents), _describe_symptom)

    # These merges hide more, so they apply only while the list is too long.
    if len(lines) > MAX_LISTED:
        lines = _merge(lines, _symptom, _describe_symptom)
    if len(lines) > MAX_LISTED:
        lines = _merge(lines, lambda alarm: alarm.host, _describe_mixed)
    if len(lines) > MAX_LISTED:
        lines = _merge(lines, lambda alarm: alarm.parents, _describe_mixed)

    def importance(line: _Line) -> tuple[bool, bool, int, int]:
        return not line.is_unusual, not line.is_urgent, STATUSES.index(line.status), len(line.alarms)

    return sorted(lines, key=importance)


def _merge(
    lines: Iterable[_Line],
    key_of: Callable[[DigestAlarm], Hashable],
    describe: Callable[[Sequence[DigestAlarm]], str],
) -> list[_Line]:
    """Merge the single-alarm lines of a digest that have the same ``key_of(alarm)``, if there are enough of them.

    ``describe`` returns the text of a merged line. Alarms with a falsy key are never merged.
    """
    result: list[_Line] = []
    groups: dict[Hashable, list[_Line]] = defaultdict(list)
    for line in lines:
        # A past problem keeps its line, which is all that its recipient learns of it.
        key = len(line.alarms) == 1 and not line.alarms[0].is_past and key_of(line.alarms[0])
        if key:
            groups[line.status, line.is_urgent, key].append(line)
        else:
            result.append(line)

    for group in groups.values():
        if len(group) < MIN_GROUP_SIZE:
            result += group
        else:
            alarms = tuple(line.alarms[0] for line in group)
            result.append(_Line(describe(alarms), alarms))
    return result


def _symptom(alarm: DigestAlarm) -> str:
    """Return an alarm's output with the host name and numbers masked, so that similar alarms compare equal."""
    without_host = re.sub(rf"(?<!\w){re.escape(alarm.host)}(?!\w)", "HOST", alarm.output)
    return _NUMBER.sub("N", without_host) or alarm.service or "alarm"


def _describe_symptom(alarms: Sequence[DigestAlarm]) -> str:
    first = alarms[0]
    is_identical = all(alarm.output == first.output for alarm in alarms)
    symptom = first.output if is_identical and first.output else _symptom(first)
    return f"{first.status.upper()} {len(alarms)} x {symptom} {_describe_hosts(alarms)}"


def _describe_mixed(alarms: Sequence[DigestAlarm]) -> str:
    text = f"{alarms[0].status.upper()} {len(alarms)} alarms {_describe_hosts(alarms)}"
    services = sorted({alarm.service for alarm in alarms if alarm.service})
    return f"{text}: {join_names(services)}" if services else text


def _describe_ended(alarms: Sequence[DigestAlarm]) -> str:
    label = {"resolved": "Resolved", "closed": "Closed without recovering", "ok": "OK again"}[alarms[0].status]
    return f"{label}: {len(alarms)} alarms {_describe_hosts(alarms)}"


def _describe_hosts(alarms: Sequence[DigestAlarm]) -> str:
    hosts = sorted({alarm.host for alarm in alarms})
    parents = alarms[0].parents
    has_common_parents = parents and all(alarm.parents == parents for alarm in alarms)
    if has_common_parents and len(hosts) > MAX_NAMED:
        return f"on {len(hosts)} hosts behind {join_names(parents)}"
    return f"on {join_names(hosts)}"


def _count_statuses(lines: Iterable[_Line]) -> str:
    counts = Counter(alarm.status for line in lines for alarm in line.alarms)
    return ", ".join(f"{counts[status]} {status}" for status in STATUSES if counts[status])
