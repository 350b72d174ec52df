"""Matches one alert against the notification rules. The worker does so for each change, the sender in each round."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from canopsis.core.alarms.alarm import Alert
from canopsis.core.alarms.alerts import Subject, rank_priority, subjects_by_team
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.changes import AlertMatch

MAX_TEXT = 200


def match_alert(alarm: Mapping[str, Any], alert: Alert, find_rules: Callable[[Subject], Iterable[str]]) -> AlertMatch:
    """Describe an alert of a published alarm. ``find_rules`` returns the ids of the rules that match a subject."""
    subjects = subjects_by_team(alarm, alert)
    fields = subjects[0][1]
    matches = [(team, rule_id) for team, subject in subjects if subject["state"] for rule_id in find_rules(subject)]
    return AlertMatch(
        id=alert.id,
        state=fields["state"],
        rules=tuple(rule_id for team, rule_id in matches if not team),
        team=alert.team,
        team_rules=tuple(rule_id for team, rule_id in matches if team),
        since=alert.since,
        occurrence=alert.occurrence,
        urgency=rank_priority(alert.priority),
        text=alert.output[:MAX_TEXT] if matches else "",
        mute=holds.find_mute(fields),
        count=alert.count,
    )
