"""What happened to each check in a day: its states, its causes, and when a person had muted it."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import Action, Observations
from tests.paging_simulator.oracle.checks import Check, EntityHistory
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.staff import Staff
from tests.paging_simulator.scenario import (
    CHECK_INTERVAL,
    CRITICAL,
    DAY,
    HOUR,
    MINUTE,
    UNKNOWN,
    Day,
    DeleteRule,
    GroupingLag,
    Report,
    Restart,
    SaveRule,
    Window,
    host_of,
)

CANCELLATION = HOUR
"""A cancelled alarm is closed after this. If other alerts keep it open, the cancellation still ends."""


def failed_before(failing: Periods) -> dict[float, float]:
    """Return, for the start of each failure, the seconds of failure since the last recovery of five minutes."""
    seconds = dict.fromkeys(failing.starts, 0.0)
    for (earlier_start, earlier_end), (start, _) in pairwise(failing):
        if start - earlier_end < 5 * MINUTE:
            seconds[start] = seconds[earlier_start] + earlier_end - earlier_start
    return seconds


class Facts:
    """`checks` has each entity as a whole, and `alerts` its alerts. Both are by the name of the entity."""

    def __init__(self, day: Day, observations: Observations) -> None:
        self.day, self.site, self.observations = day, day.site, observations
        self.staff = Staff(day)
        self._windows = day.operations_of(Window)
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

        self.feeds = {rule.id for rule in day.site.rules if rule.direct}
        for message in observations.messages:
            if message.destination not in self.feeds:
                self.checks[message.entity].messages.append(message)

        self._read_alarm_list()
        for check in self.checks.values():
            listed = check.listed_under.items()
            check.causes = {name: periods & check.can_follow(self.checks[name]) for name, periods in listed}
            self._find_mutes(check)
            for alert in self.alerts[check.entity]:
                self._share_alarm(alert, check)
                self._find_mutes(alert)

    def _share_alarm(self, alert: Check, check: Check) -> None:
        """Give an alert the groups and marks of its alarm, and those of its messages that name the alert."""
        since = between(alert.reports[0].at, DAY)
        alert.listed_under.update({name: periods & since for name, periods in check.listed_under.items()})
        alert.causes = {name: periods & since for name, periods in check.causes.items()}
        alert.marked, alert.flapping = check.marked, check.flapping
        has_keys = any(other.key for other in self.alerts[check.entity])
        for message in check.messages:
            if not has_keys or message.is_past:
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
                if row.unnotified:
                    check.marked |= between(start, end)
                if row.flapping:
                    check.flapping |= between(start, end)

    def _delayed(self, check: Check) -> Periods:
        """Return when a delay rule held a check back: "A delay adds failures up, as `after` does"."""
        delay = self.site.delays.get(check.entity.partition("/")[2], 0)
        if not delay:
            return NEVER
        own, of_entity = failed_before(check.failing), failed_before(self.checks[check.entity].failing)
        waits = ((at, at + delay - max(seconds, of_entity.get(at, 0.0))) for at, seconds in own.items())
        return Periods(waits) & check.failing

    def _find_mutes(self, check: Check) -> None:
        alone = [self.windows_on(check), self._delayed(check)]
        with_group = [self.windows_on(self.checks[name]) & periods for name, periods in check.causes.items()]
        check.muted_for_all = union([*alone, *with_group])

        for action in self.observations.actions:
            is_own = action.entity == check.entity
            is_covered = is_own or action.at in check.listed_under.get(action.entity, ())
            if action.action not in ("ack", "snooze", "cancel") or not is_covered or action.key not in ("", check.key):
                continue
            muted = between(action.at, self._end_of(action, check))
            if action.action != "cancel" and (action.with_cause or not is_own):
                # The acknowledgement or snooze of a group does not go with a check that leaves it while failing.
                left_at = (at for at in union(check.listed_under.values()).ends if check.state_at(at))
                muted &= between(0, next_after(left_at, action.at))
            (alone if is_own and not action.with_cause else with_group).append(muted)
            if action.action != "ack" or action.key or action.with_cause or not is_own:
                check.muted_for_all |= muted

        check.muted_alone = union(alone)
        check.muted = union([*alone, *with_group])

    def _end_of(self, action: Action, check: Check) -> float:
        """Return when an acknowledgement, a snooze or a cancellation stops muting a check."""
        observations = self.observations
        if action.action == "snooze" and check.key and action.entity == check.entity:
            # New evidence does not end a snooze, so it also covers a later start of the same key.
            same_key = (alert for alert in self.alerts[check.entity] if alert.key == check.key)
            check = next((alert for alert in same_key if alert.state_at(action.at)), check)
        ends = [inf if action.until_ok else check.next_worsening(action.at)]
        ends.append(action.at + action.duration if action.action == "snooze" else check.next_new_problem(action.at))
        if action.action == "ack":
            ends.append(self.expiry_of(action))
        if action.action == "cancel" and check.key and action.entity == check.entity:
            # A source that gives no start says with each report that the alert has been triggered again.
            ends += [report.at for report in check.reports if report.started is None]
        # An action is replaced by the next of its kind, and ends with its alarm.
        undoing = {action.action, f"{action.action}remove"}
        on_alarm = (other for other in observations.actions if other.entity == action.entity)
        ends += [other.at for other in on_alarm if other.action in undoing and other.key in ("", check.key)]
        alarms = [alarm for alarm in observations.alarms.values() if alarm.entity == action.entity]
        closed = next_after((alarm.closed for alarm in alarms), action.at)
        if action.action == "cancel" and action.entity == check.entity:
            # Closing the cancelled alarm is no evidence that its check still fails. The next report is.
            ends += [closed + CHECK_INTERVAL, *(alarm.opened for alarm in alarms)]
            if closed > action.at + CANCELLATION + CHECK_INTERVAL:
                ends.append(action.at + CANCELLATION)
        else:
            ends.append(closed)
        return next_after(ends, action.at)

    def expiry_of(self, ack: Action) -> float:
        """Return when an acknowledgement expires: after its duration or a rule's timeout, whichever is shortest."""
        rules = {rule.id: rule for rule in self.site.rules}
        for edit in (operation for operation in self.day.operations if operation.at <= ack.at):
            if isinstance(edit, SaveRule):
                rules[edit.rule.id] = edit.rule
            elif isinstance(edit, DeleteRule):
                rules.pop(edit.rule_id, None)
        followers = (name for name, check in self.checks.items() if ack.at in check.listed_under.get(ack.entity, ()))
        alerts = (alert for name in (ack.entity, *followers) for alert in self.alerts[name])
        muted = {(alert, state) for alert in alerts if ack.key in ("", alert.key) and (state := alert.state_at(ack.at))}
        muted |= {(self.checks[ack.entity], state) for state in ack.states}
        muted |= {(check, CRITICAL) for check, state in muted if state == UNKNOWN}
        timeouts = [
            rule.ack_timeout
            for rule in rules.values()
            for check, state in muted
            if rule.team in ("", check.team) and (not rule.states or state in rule.states)
            if ack.at in check.labelled(rule.label)
        ]
        return ack.at + min(filter(None, [ack.duration, *([] if ack.until_ok else timeouts)]), default=inf)

    def windows_on(self, check: Check) -> Periods:
        """Return when a window covered an alert, or all the firing alerts of an entity."""
        covered, entity = NEVER, check.entity
        for window in self._windows:
            if window.label or window.host == (entity if window.host_only else host_of(entity)):
                covered |= between(window.at, window.until) & check.labelled(window.label)
        if self._windows and check is self.checks[entity]:
            covered |= check.failing - union(alert.failing - self.windows_on(alert) for alert in self.alerts[entity])
        return covered
