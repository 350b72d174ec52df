"""Finds the other alerts and alarms that a destination's messages about an alarm stand for."""

from canopsis.core.alarms.paging_history import AlertHistory
from canopsis.core.notifications.paging.group import Member
from canopsis.core.notifications.paging.outgoing import RelatedAlarm
from canopsis.core.notifications.paging.updates.subscribers import Subscriber, is_responsible
from canopsis.core.notifications.paging.updates.updater import Updater


def list_ended_alerts(updater: Updater, member: Member, subscriber: Subscriber) -> list[AlertHistory]:
    """Return the alerts that a destination was paged for, if they have all ended but the alarm still has others."""
    if len(member.history.alerts) < 2 or not member.state or not member.is_open:
        return []
    mentions = (entry.mentions.get(member.alarm.entity_id, {}) for entry in subscriber.thread)
    paged_ids = {alert_id for alerts in mentions for alert_id, mention in alerts.items() if mention.claims}
    alerts = [alert for alert in member.history.alerts if alert.id in paged_ids]
    if not alerts or any(alert.spans[-1].state for alert in alerts):
        return []
    own = (timeline for timeline in member.alarm.timelines if is_responsible(updater, subscriber, timeline))
    return alerts if updater.group.has_passed(max((timeline.ends_at for timeline in own), default=0.0)) else []


def stands_for_failing_alarm(updater: Updater, member: Member, subscriber: Subscriber) -> bool:
    """Whether a page about this alarm also named another alarm, which still fails and has had no later page.

    A resolution must wait then, or the destination would think that both alarms have ended.
    """
    group, name = updater.group, subscriber.destination.name
    for entry in group.log.find_thread(member.history.id, name):
        for entity_id in entry.mentions.keys() - {member.alarm.entity_id}:
            pages = [page for page in group.log.pages_mentioning(entity_id) if page.entry.destination == name]
            is_last = not pages or pages[-1].entry.history == member.history.id
            is_failing = is_last and entity_id in group.failing_entities
            if is_failing and not list_ended_alerts(updater, group.open_alarms[entity_id], subscriber):
                return True
    return False


def list_related(updater: Updater, subscriber: Subscriber) -> list[RelatedAlarm]:
    """Return the other alarms that a resolution is also about, or that fail on without their cause."""
    named = {entity_id for entry in subscriber.thread for entity_id in entry.mentions}
    others = (member for member in updater.group.members if member.alarm.entity_id != updater.member.alarm.entity_id)
    if updater.member.is_open:
        failing = (member for member in others if member.phase.cause == updater.member.alarm.id and member.state)
        return [RelatedAlarm(member.alarms, member.state) for member in failing]
    return [
        RelatedAlarm(member.alarms, member.state)
        for member in others
        if _has_outlasted(updater, member)
        or (member.alarm.entity_id in named and _has_ended(updater, member, subscriber))
    ]


def _has_ended(updater: Updater, other: Member, subscriber: Subscriber) -> bool:
    # The group can also hold an older alarm of the same check, which says nothing about the present.
    newest = updater.group.open_alarms.get(other.alarm.entity_id, other)
    return not other.state and not newest.state and not stands_for_failing_alarm(updater, other, subscriber)


def _has_outlasted(updater: Updater, other: Member) -> bool:
    """Whether an alarm was a follower and still fails, even if it pages nobody or has another cause by now."""
    return other.phase.is_failing and any(link.cause is updater.member for link in other.links)
