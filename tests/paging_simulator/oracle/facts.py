"""What happened to each check in a day: its states, its causes, its groups and its messages."""

from collections import defaultdict
from dataclasses import replace
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import Message, Observations
from tests.paging_simulator.oracle.checks import Check, EntityHistory, differ_in_scope
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.staff import Staff
from tests.paging_simulator.scenario import (
    DAY,
    MINUTE,
    OK,
    Day,
    GroupingLag,
    Report,
    Restart,
    SaveRule,
    Window,
    host_of,
)

DEADLINE = 6 * MINUTE
"""All waits end "six minutes after it fell due or its cause recovered"."""

MIN_GRACE = 3 * MINUTE
"""A follower that recovers this soon after its cause must not page, unless its source has reported it as failing."""


def find_covered(window: Window, check: Check) -> Periods:
    """Return when the target of a window, or the matchers of a silence, selected a check."""
    host, _, service = check.entity.partition("/")
    if window.label:
        return check.labelled(window.label)
    if not window.matchers:
        return ALWAYS if window.host == (check.entity if window.host_only else host) else NEVER
    covered, names = ALWAYS, {"instance": host, "alertname": service or host}
    for name, value in window.matchers.items():
        if name not in names:
            covered &= check.labelled(f"{name}:{value}")
        elif names[name] != value:
            return NEVER
    return covered


class Facts:
    """`checks` has each entity as a whole, and `alerts` its alerts. Both are by the name of the entity."""

    def __init__(self, day: Day, observations: Observations) -> None:
        self.day, self.site, self.observations = day, day.site, observations
        self.staff = Staff(day)
        self.windows = day.operations_of(Window)
        self.downtime = Periods((restart.at, restart.until) for restart in day.operations_of(Restart))
        self.grouping_lag = Periods((lag.at, lag.until) for lag in day.operations_of(GroupingLag))

        reports: dict[str, list[Report]] = defaultdict(list)
        for report in day.operations_of(Report):
            reports[report.entity].append(report)
        self.checks: dict[str, Check] = {}
        self.alerts: dict[str, list[Check]] = {}
        for entity, of_entity in reports.items():
            actions = [action for action in observations.actions if action.entity == entity]
            alarms = (alarm for alarm in observations.alarms.values() if alarm.entity == entity)
            closed_at = [alarm.closed for alarm in alarms if alarm.closed < inf]
            history = EntityHistory(of_entity, actions, closed_at=closed_at, team=day.site.hosts[host_of(entity)].team)
            self.checks[entity], self.alerts[entity] = history.check, history.alerts

        self.rules = [*day.site.rules, *(edit.rule for edit in day.operations_of(SaveRule))]
        self.feeds = {rule.id for rule in day.site.rules if rule.direct}
        self.peers = {entity: {entity} for entity in self.checks}
        """For each entity, those that have shared a message or a group of similar alerts with it, and itself."""
        for message in observations.messages:
            if message.destination not in self.feeds:
                self._file_message(message)

        self._read_alarm_list()
        for check in self.checks.values():
            for name, periods in check.listed_under.items():
                cause = self.checks[name]
                check.causes[name] = periods & check.can_follow(cause) & self.may_be_cause(cause, check)
            self.peers[check.entity] |= {
                name for name, other in self.checks.items() if check.similar.keys() & other.similar.keys()
            }
            self._find_cause_recoveries(check)
            for alert in self.alerts[check.entity]:
                self._share_alarm(alert, check)
                self._find_cause_recoveries(alert)

    def _file_message(self, message: Message) -> None:
        self.checks[message.entity].messages.append(message)
        self.checks[message.entity].mentions.append(message)
        for entity in message.entities:
            self.peers[entity] |= message.entities
            alerts = {key: state for (name, key), state in message.others.items() if name == entity}
            # A resolution does not resolve the alarms that it lists as still failing.
            is_only_listed = message.is_resolution and any(alerts.values())
            if entity != message.entity and not is_only_listed:
                self.checks[entity].mentions.append(replace(message, entity=entity, alerts=alerts))

    def may_be_cause(self, cause: Check, check: Check) -> Periods:
        """Return when neither a silence nor a differing `cluster` or `env` ruled out a cause."""
        if differ_in_scope(self.alerts[cause.entity], self.alerts[check.entity]):
            return NEVER
        return ALWAYS - self.windows_on(cause, [window for window in self.windows if window.matchers])

    def _find_cause_recoveries(self, check: Check) -> None:
        for name, periods in check.causes.items():
            failing = self.checks[name].failing
            for at in failing.ends:
                # The alarm list can move a follower under a nearer cause only after that has recovered.
                until = min(at + DEADLINE, next_after(failing.starts, at))
                if check.state_at(at) and periods.overlaps(at - 0.01, until):
                    check.cause_recoveries.append((name, at))

    def alerts_in(self, message: Message) -> set[Check]:
        """Return the firing alerts that a message names or counts, including those that its alarms are the cause of."""
        now, named = message.created, {*message.others, *((message.entity, key) for key in message.alerts)}
        entities = message.entities
        return {
            alert
            for alerts in self.alerts.values()
            for alert in alerts
            if (alert.entity, alert.key) in named or any(now in alert.causes.get(name, ()) for name in entities)
            if alert.state_at(now)
        }

    def _share_alarm(self, alert: Check, check: Check) -> None:
        """Give an alert the groups and marks of its alarm, and those of its messages that name the alert."""
        since = between(alert.reports[0].at, DAY)
        alert.listed_under.update({name: periods & since for name, periods in check.listed_under.items()})
        alert.causes = {
            name: periods & since & alert.can_follow(self.checks[name]) for name, periods in check.causes.items()
        }
        alert.marked, alert.flapping, alert.similar = check.marked, check.flapping, check.similar
        has_keys = any(other.key for other in self.alerts[check.entity])
        for message in check.mentions:
            if message.is_past or not (has_keys or message.others):
                alert.messages.append(message)
            elif alert.key in message.alerts:
                alert.messages.append(replace(message, state=message.alerts[alert.key]))

    def _read_alarm_list(self) -> None:
        alarms = self.observations.alarms
        for alarm in alarms.values():
            check = self.checks[alarm.entity]
            for (start, row), (end, _) in pairwise([*alarm.rows, (min(alarm.closed, DAY), None)]):
                if row.cause:
                    check.listed_under[alarms[row.cause].entity] |= between(start, end)
                if row.similar:
                    check.similar[row.similar] |= between(start, end)
                if row.unnotified:
                    check.marked |= between(start, end)
                if row.flapping:
                    check.flapping |= between(start, end)

    def windows_on(self, check: Check, windows: list[Window]) -> Periods:
        """Return when one of some windows covered an alert, or all the firing alerts of an entity."""
        covered = union(between(window.at, window.until) & find_covered(window, check) for window in windows)
        if windows and check is self.checks[check.entity]:
            alerts = self.alerts[check.entity]
            covered |= check.failing - union(alert.failing - self.windows_on(alert, windows) for alert in alerts)
        return covered


def grace_periods(check: Check) -> Periods:
    """Return when a follower may wait for its source's report, because its cause has recovered."""
    return Periods((at, at + DEADLINE) for _, at in check.cause_recoveries)


def clears_with_cause(check: Check, recovered_at: float) -> bool:
    """Whether the next report about a follower, after the recovery of its cause, was a prompt recovery too."""
    ok_at = next_after((at for at, state in check.changes if state == OK), recovered_at)
    return ok_at <= recovered_at + MIN_GRACE and not any(recovered_at < report.at < ok_at for report in check.reports)
