"""Prepares the alarms of a site for a dry run, as if nobody had been notified of them yet."""

from itertools import pairwise

from msgspec import structs, to_builtins

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import firing_alerts, source_tags
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.labels import SENT_LABELS, fingerprint_of, labels_by_name
from canopsis.core.alarms.paging_history import AlertHistory, AlertSpan, Route
from canopsis.core.alarms.worst_state import worst_of
from canopsis.core.event_types.check import Check
from canopsis.core.facts import KnownEntity
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.notifications.paging.recording import Recorder
from canopsis.core.subject import names_of

_STATE_STEPS = (TRANSITION_STEP_TYPES["state", True], TRANSITION_STEP_TYPES["state", False])


def problem_started_at(alarm: Alarm) -> float:
    """Return when an alarm last changed from OK to a problem, or its creation time if its steps show no such change."""
    changes = [step for step in alarm.steps if step.type in _STATE_STEPS]
    return max((step.t for before, step in pairwise(changes) if not before.value), default=alarm.created)


def read_facts(alarm: Alarm) -> KnownEntity:
    """Return the attributes of an alarm's entity, as the alarm has copied them."""
    return KnownEntity(
        infos=alarm.infos,
        tags=tuple(alarm.entity_tags),
        team=alarm.team or "",
        owner=alarm.owner or "",
        parents=tuple(alarm.parents),
        needs=tuple(alarm.needs),
        business_services=tuple(alarm.business_services or ()),
        business_impact=alarm.impact,
    )


def reset_history(alarm: Alarm, recorder: Recorder, moved_by: float) -> Alarm:
    """Return a copy of an open alarm whose history shows only its current state. Its alerts do not expire.

    ``moved_by`` is negative for a dry run in the past, so that the alarm then has the age that it has now.
    """
    since = problem_started_at(alarm) + moved_by
    # Mark every rule as started. A rule without ``opened`` would otherwise wait for a change of state.
    routes = (Route(tuple(rule.id for rule in recorder.rules.rules)),)
    starts = {alert.id: max(since, alert.since + moved_by) for alert in alarm.alerts}
    alerts = tuple(
        AlertHistory(alert.id, (AlertSpan(starts.get(alert.id, since), alert.state, routes),))
        for alert in firing_alerts(alarm)
    )
    empty = recorder.catch_up(structs.replace(alarm, paging=None, updated=since))
    history = recorder.catch_up(structs.replace(alarm, paging=structs.replace(empty, rules_hash="", alerts=alerts)))
    lasting = [structs.replace(alert, ends=None) for alert in alarm.alerts]
    return structs.replace(alarm, paging=history, alerts=lasting)


def build_failures(alarm: Alarm, now: float) -> list[Check]:
    """Return the checks that make an alarm which has ended fail again, in its worst state."""
    state, output = worst_of(to_builtins(alarm))
    return build_checks(alarm, state=state, output=output, now=now)


def build_checks(alarm: Alarm, *, state: int, output: str, now: float) -> list[Check]:
    """Return the checks that give an alarm a state, with the tags and labels that it has kept: one for each team."""
    labels = {name: value for name, value in labels_by_name(alarm.alert_labels or ()).items() if value}
    checks = []
    for team in alarm.alert_teams or [""]:
        check = internal_event(Check, names_of(alarm), now)
        check.entity_id, check.author = alarm.entity_id, ""
        check.state, check.output, check.tags = state, output, source_tags(alarm)
        check.alert_team, check.alert_group = team, alarm.alert_group or ""
        if labels or team:
            check.alert_fingerprint = fingerprint_of(labels | {"team": team})
            check.extra = {SENT_LABELS: labels | {"team": team} if "team" in labels else labels}
        checks.append(check)
    return checks
