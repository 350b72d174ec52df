"""Which hosts stand above an alarm, and when they were down."""

from __future__ import annotations

from tests.paging_simulator.oracle.guarantee import BEAT, RECOVERY_WAIT
from tests.paging_simulator.oracle.model import AlarmModel, DayModel, spans_of
from tests.paging_simulator.oracle.periods import Periods, between, next_after
from tests.paging_simulator.scenario import CRITICAL, DAY, OK, UNKNOWN


def host_down(model: DayModel, host: str) -> Periods:
    changes = [(each.at, each.state) for each in model.reports.get(host, ())]
    return Periods((start, end) for start, end, state in spans_of(changes, DAY) if state in (CRITICAL, UNKNOWN))


def down_or_recovering(model: DayModel, host: str) -> Periods:
    """If a host stops flapping or is cancelled during its recovery, the time counts again from then."""
    periods = host_down(model, host).shifted(ends_by=RECOVERY_WAIT)
    changes = sorted(at for alarm in model.alarms.values() if alarm.entity == host for at in alarm.status_changes)
    for at in changes:
        if periods.overlaps(at - BEAT, at):
            periods |= between(at, at + RECOVERY_WAIT)
    return periods


def hosts_above(model: DayModel, alarm: AlarmModel) -> list[str]:
    """Return the hosts whose failure can explain an alarm, the nearest first."""
    hosts, name = [], alarm.host.name if "/" in alarm.entity else alarm.host.parent
    while name:
        hosts.append(name)
        name = model.site.hosts[name].parent
    return hosts


def proven_reachable(model: DayModel, host: str, parent_down: Periods) -> Periods:
    """Return when a host's last report is OK, and newer than the failure of its parent."""
    reports = model.reports.get(host, ())
    failures = [each.at for each in reports if each.state != OK]
    return Periods(
        (each.at, min(end, next_after(failures, each.at)))
        for start, end in parent_down
        for each in reports
        if each.state == OK and start < each.at < end
    )
