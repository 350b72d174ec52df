"""Finds all updates that are owed about one alarm."""

from collections.abc import Iterator

from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.updates.actions import (
    deliver_late_notes,
    forward_happening,
    hand_over_acknowledged,
    notify_assignee,
    report_happening,
)
from canopsis.core.notifications.paging.updates.informing import inform_teams_of_followers
from canopsis.core.notifications.paging.updates.related import list_ended_alerts
from canopsis.core.notifications.paging.updates.resolutions import report_end, report_ended_alerts
from canopsis.core.notifications.paging.updates.states import report_state
from canopsis.core.notifications.paging.updates.subscribers import find_subscribers
from canopsis.core.notifications.paging.updates.updater import Updater


def find_updates(updater: Updater) -> Iterator[OutgoingMessage]:
    entries = updater.group.log.entries_about(updater.history.id)
    subscribers = find_subscribers(updater)
    for happening in updater.history.happenings:
        for subscriber in subscribers:
            if happening.rev > subscriber.last.rev:
                yield from report_happening(updater, happening, subscriber)
        if happening.at > updater.group.holds.settled_until:
            yield from forward_happening(updater, happening)
            yield from notify_assignee(updater, happening)
    yield from deliver_late_notes(updater, entries)
    if updater.member.is_open:
        yield from hand_over_acknowledged(updater, entries)
        yield from inform_teams_of_followers(updater)
    for subscriber in subscribers:
        if not updater.member.is_open:
            yield from report_end(updater, subscriber)
        elif ended := list_ended_alerts(updater, updater.member, subscriber):
            yield from report_ended_alerts(updater, subscriber, ended)
        else:
            yield from report_state(updater, subscriber)
