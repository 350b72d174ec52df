"""The alarm list is truthful: its states, the causes that it claims, and the mark "nobody notified"."""

from __future__ import annotations

from math import inf

from tests.paging_simulator.oracle.duties import Duty
from tests.paging_simulator.oracle.guarantee import BEAT, FEW_SECONDS, GROUPING_WAIT, SHORT_BREAK
from tests.paging_simulator.oracle.model import AlarmModel, DayModel, spans_of
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, union
from tests.paging_simulator.oracle.report import Report
from tests.paging_simulator.oracle.topology import down_or_recovering, host_down, hosts_above, proven_reachable
from tests.paging_simulator.scenario import CRITICAL, OK, UNKNOWN


def first_lasting(periods: Periods) -> float | None:
    return next(iter(periods.longer_than(FEW_SECONDS).starts), None)


def check_reports_are_listed(model: DayModel, report: Report) -> None:
    by_entity: dict[str, list[AlarmModel]] = {}
    for alarm in model.alarms.values():
        by_entity.setdefault(alarm.entity, []).append(alarm)
        listed = spans_of([(at, row.state) for at, row in alarm.listed.rows], alarm.closed)
        report.check("wrong_state_listed", listed == alarm.states, at=alarm.opened, alarm=alarm)
    for entity, reports in model.reports.items():
        for each in reports:
            if each.state != OK:
                is_listed = any(alarm.opened <= each.at <= alarm.closed for alarm in by_entity.get(entity, ()))
                report.check_entity("problem_not_listed", is_listed, at=each.at, entity=entity)


def check_causes(model: DayModel, alarm: AlarmModel, report: Report) -> None:
    """An active alarm only follows a host above it that is down, or has just recovered."""
    for membership in alarm.memberships:
        cause = membership.cause
        plausible = NEVER
        if cause.entity in hosts_above(model, alarm):
            down = host_down(model, cause.entity)
            # The hosts in between pass an alarm on while they are down or have just recovered.
            chain = hosts_above(model, alarm)
            chain = chain[: chain.index(cause.entity) + 1]
            recovering = union(down_or_recovering(model, host) for host in chain)
            plausible = recovering & between(down.first_from(cause.opened), inf)
            if cause.entity == alarm.host.parent:
                # The host itself explains the alarm while it is down or has just recovered, and passes it on.
                host_failed = down_or_recovering(model, alarm.host.name)
                plausible -= proven_reachable(model, alarm.host.name, down) - host_failed
        implausible = (membership.periods & alarm.active) - plausible - alarm.cancelled - model.grouping_lag
        report.check_never("implausible_cause", first_lasting(implausible), alarm=alarm, detail=cause.entity)


def check_storm_is_one_page(model: DayModel, alarm: AlarmModel, duties: list[Duty], report: Report) -> None:
    """An alarm is not paged by itself if the host above it was already down when it became due."""
    above = hosts_above(model, alarm)[:1]
    causes = [each for each in model.alarms.values() if each.entity in above] if duties else []
    for cause in causes:
        if any(mark.action == "cancel" for mark in cause.marks):
            continue
        down = cause.in_states((CRITICAL, UNKNOWN))
        for duty in duties:
            due = duty.may_notify.first_from(-inf)
            outage = down.span_at(due - BEAT)
            if outage is None or alarm.opened < outage[0] - SHORT_BREAK + BEAT:
                continue
            if proven_reachable(model, alarm.host.name, down):
                continue
            # The wait for grouping counts from when the alarm had lasted, also if a mute held it back for longer.
            lasted_at = duty.may_be_due.first_from(-inf)
            if model.grouping_lag.overlaps(outage[0], due + BEAT) and lasted_at < outage[0]:
                continue
            until = min(outage[1], due + GROUPING_WAIT - BEAT)
            own = (page.created for page in alarm.pages if page.rule == duty.rule.id and due <= page.created < until)
            was_paged_before = any(page.created < due for page in alarm.pages)
            if not was_paged_before:
                first = next(own, None)
                report.check_never("follower_paged_alone", first, alarm=alarm, rule=duty.rule.id, detail=cause.entity)


def check_mark(model: DayModel, alarm: AlarmModel, duties: dict[str, list[Duty]], report: Report) -> None:
    """The mark goes once somebody is reached, or the alarm is muted or no longer due."""
    if not alarm.unnotified:
        return
    places = [
        (alarm, between(alarm.opened, alarm.closed)),
        *((each.follower, each.periods) for each in alarm.followers),
    ]
    justified = []
    for member, periods in places:
        own = duties[member.id]
        reached = union(duty.surely_reached(by_fallback=True) for duty in own)
        reached |= union(duty.surely_taken_over & duty.must_be_due for duty in own)
        needs_attention = union(duty.may_notify for duty in own) | direct_failures(model, member)
        justified.append((needs_attention & periods) - reached)
    needless = alarm.unnotified - union(justified) - model.downtime
    report.check_never("false_mark", first_lasting(needless), alarm=alarm)


def direct_failures(model: DayModel, alarm: AlarmModel) -> Periods:
    """Return when the latest message of a rule with a notifier has not arrived."""
    direct_rules = {version.rule.id for version in model.versions if version.rule.direct}
    messages = [message for message in alarm.messages if message.rule in direct_rules]
    failures = Periods(
        (message.created, min(later.delivered for later in messages[index:])) for index, message in enumerate(messages)
    )
    return (failures & alarm.active) - alarm.muted
