"""Decides which notification rules apply to an alert. Paging, ``why``, dry runs and the safety check all ask here.

Every rule whose pattern matches applies, unless another rule takes the alert from it:

- A ``final`` rule takes it from the rules with a higher ``priority`` number.
- Any rule that handles the problem takes it from the ``otherwise`` rules.

The result does not depend on the time, because it is stored with the alarm until its next change.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from canopsis.core.alarms.alerts import Subject, read_alerts, subjects_by_team
from canopsis.core.alarms.labels import differ_only_in_severity
from canopsis.core.notifications.rule import HAS_CRITICAL_TWIN, ActiveRule, Rules
from canopsis.core.status import STATES

_WARNING, _CRITICAL = STATES.index("warning"), STATES.index("critical")

AlertSubjects = Sequence[tuple[str, Subject]]
"""The fields of one alert for each responsible team, as ``subjects_by_team`` returns them."""


class SubjectMatch(NamedTuple):
    """The rules for one subject of an alert.

    Attributes:
        team: The alert's own team, or empty for that of its entity.
        rules: The rules that apply.
        skipped: The rules whose pattern matches, but from which another rule takes the alert.
        handlers: The matching rules that can take the alert from others, in order.
    """

    team: str
    subject: Subject
    rules: Sequence[ActiveRule]
    skipped: Sequence[ActiveRule] = ()
    handlers: Sequence[ActiveRule] = ()

    def find_taker(self, rule: ActiveRule) -> ActiveRule | None:
        """Return the rule that takes the alert from ``rule``, or None if ``rule`` keeps it."""
        return _find_taker(rule, self.handlers)


class AlarmMatch(NamedTuple):
    """The rules for all alerts of an alarm.

    Attributes:
        rules: The rules that apply to at least one alert, in order.
        taken_by: For the id of each other rule whose pattern matches, the id of the rule that applies in its place.
    """

    rules: list[ActiveRule]
    taken_by: dict[str, str]


def match_alert(rules: Rules, subjects: AlertSubjects) -> list[SubjectMatch]:
    """Return the rules for each subject of one alert, even those that are outside their hours."""
    subjects = with_twin_field(rules, subjects)
    matches = [SubjectMatch(team, subject, list(rules.matching_ever(subject))) for team, subject in subjects]
    if not any(rule.rule.final or rule.rule.otherwise for match in matches for rule in match.rules):
        return matches
    return [_apply_order(match, _list_handlers(match, matches)) for match in matches]


def match_alerts(rules: Rules, alerts: Iterable[AlertSubjects]) -> AlarmMatch:
    """Match each alert by itself, and combine the results."""
    matches = [match for subjects in alerts for match in match_alert(rules, subjects)]
    places = {rule.place for match in matches for rule in match.rules}
    taken_by: dict[str, str] = {}
    for match in matches:
        for rule in match.skipped:
            if rule.place not in places and (taker := match.find_taker(rule)):
                taken_by.setdefault(rule.id, taker.id)
    return AlarmMatch([rules.rules[place] for place in sorted(places)], taken_by)


def match_alarm(rules: Rules, alarm: Subject) -> AlarmMatch:
    """Return the rules for the alerts of a published alarm."""
    return match_alerts(rules, split_alerts(alarm))


def split_alerts(alarm: Subject) -> list[AlertSubjects]:
    """Return the subjects of each alert of a published alarm."""
    if not alarm.get("alerts"):
        return [[("", alarm)]]
    return [subjects_by_team(alarm, alert) for alert in read_alerts(alarm)]


def with_state(subjects: AlertSubjects, state: int) -> AlertSubjects:
    return [(team, {**subject, "state": state}) for team, subject in subjects]


def with_twin_field(rules: Rules, subjects: AlertSubjects) -> AlertSubjects:
    """Add ``has_critical_twin`` only if a rule reads it, because computing it scans all the alarm's alerts."""
    if HAS_CRITICAL_TWIN not in rules.fields:
        return subjects
    # The last subject of merged alerts has only the labels that all of them share.
    has_twin = bool(subjects) and _has_critical_twin(subjects[-1][1])
    return [(team, {**subject, HAS_CRITICAL_TWIN: has_twin}) for team, subject in subjects]


def _has_critical_twin(subject: Subject) -> bool:
    labels = subject.get("alert_labels")
    if subject.get("state") != _WARNING or not labels:
        return False
    # A silenced alert pages nobody, so it must not stand in for the warning.
    critical = (
        alert for alert in subject.get("alerts") or () if alert["state"] == _CRITICAL and not alert.get("maintenance")
    )
    return any(differ_only_in_severity(labels, alert.get("labels", ())) for alert in critical)


def _list_handlers(match: SubjectMatch, matches: Sequence[SubjectMatch]) -> list[ActiveRule]:
    # Each responsible team is routed by itself. If the entity has none, the alert's own team is the only one.
    team = match.team if match.subject.get("team") else matches[-1].team
    first, *others = (other.rules for other in matches if other.team == team)
    # Merged alerts have two subjects. A rule that matches only some of these alerts must not take the rest.
    in_all = (rule for rule in first if all(rule in rules for rules in others))
    return sorted((rule for rule in in_all if rule.act.handles_problems), key=_rank)


def _apply_order(match: SubjectMatch, handlers: Sequence[ActiveRule]) -> SubjectMatch:
    applying: list[ActiveRule] = []
    skipped: list[ActiveRule] = []
    for rule in match.rules:
        (applying if _find_taker(rule, handlers) is None else skipped).append(rule)
    return SubjectMatch(match.team, match.subject, applying, skipped, handlers)


def _find_taker(rule: ActiveRule, handlers: Sequence[ActiveRule]) -> ActiveRule | None:
    if not rule.act.can_be_skipped:
        return None
    for handler in handlers:
        is_final_before = handler.rule.final and _rank(handler) < _rank(rule)
        replaces_otherwise = rule.rule.otherwise and not handler.rule.otherwise
        if is_final_before or replaces_otherwise:
            return handler
    return None


def _rank(rule: ActiveRule) -> tuple[bool, int]:
    """Rules of equal rank do not take alerts from each other, so that no page depends on the spelling of an id."""
    return rule.rule.otherwise, rule.rule.priority
