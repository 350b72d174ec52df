"""Finds when a person had muted each check and each problem."""

from dataclasses import replace
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import BY_HAND, Action, Message, PageAction
from tests.paging_simulator.oracle.checks import Check, Mute
from tests.paging_simulator.oracle.coverage import Coverage, messages_about
from tests.paging_simulator.oracle.facts import DEADLINE, MIN_GRACE, Facts, clears_with_cause, grace_periods
from tests.paging_simulator.oracle.floor import ON_TIME
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.problems import RECOVERY, Problem, saved_rules
from tests.paging_simulator.scenario import CHECK_INTERVAL, CRITICAL, HOUR, SEVERITY, UNKNOWN, DeleteRule, SaveRule

CANCELLATION = HOUR
"""A cancelled alarm is closed after this. If other alerts keep it open, the cancellation still ends."""


def add_mutes(facts: Facts, problems: list[Problem]) -> None:
    for check in all_checks(facts):
        for periods in (facts.windows_on(check, facts.windows), find_delays(facts, check)):
            check.add_mute(Mute(periods, periods, tuple(periods.ends)))
        for name in check.causes:
            covered = facts.windows_on(facts.checks[name], [window for window in facts.windows if not window.matchers])
            inherit(facts, check, name, Mute(covered, covered, tuple(covered.ends)))

    for action in facts.observations.actions:
        if action.action in ("ack", "snooze", "cancel"):
            checks = (facts.checks[action.entity], *facts.alerts[action.entity])
            covered = {check: True for check in checks if action.key in ("", check.key)}
            add_action(facts, problems, action, covered)
    for page_action in facts.observations.page_actions:
        add_page_action(facts, problems, page_action)
    for check in all_checks(facts):
        keep_through_short_recoveries(facts, check)
    if not facts.site.page_followers and facts.site.database in facts.checks:
        leave_followers_to_cause(facts, problems)

    for problem in problems:
        ended = [other for other in problems if other.check is problem.check and other.end <= problem.start]
        ended = [other for other in ended if other.rule == problem.rule]
        problem.mutes = [mute for mute in problem.check.mutes if not any(ends_with(mute, other) for other in ended)]


def all_checks(facts: Facts) -> list[Check]:
    return [check for entity, alerts in facts.alerts.items() for check in (facts.checks[entity], *alerts)]


def keep_through_short_recoveries(facts: Facts, check: Check) -> None:
    """An acknowledgement "that was given after the alert had already come back lasts through further short recoveries".

    It ends once, "after one of them, the alert has failed for five minutes without a break".
    """
    failures = check.failing.spans
    for (_, recovered_at), (start, end), (back_at, back_until) in zip(
        failures, failures[1:], failures[2:], strict=False
    ):
        if start - recovered_at >= RECOVERY or back_at - end >= RECOVERY:
            continue
        acks = (mute for mute in check.mutes if mute.action and mute.action.action == "ack")
        if ack := next((mute for mute in acks if mute.periods.overlaps(end - 0.01, back_at)), None):
            worse_at = back_at if SEVERITY[check.state_at(back_at)] > SEVERITY[check.state_at(end - 0.01)] else inf
            until = min(back_at + RECOVERY, back_until, worse_at, check.next_worsening(back_at))
            is_certain = end - 0.01 in ack.certain and not ack.is_inherited and until < find_expiry(facts, ack.action)
            removals = (other for other in facts.observations.actions if other.action in ("ackremove", "changestate"))
            is_certain &= not any(other.at > ack.action.at for other in removals) and not check.listed_under
            kept = Mute(between(back_at, until), between(back_at, until) if is_certain else NEVER, (until,), ack.action)
            check.add_mute(kept)
            for follower in all_checks(facts) if check is facts.checks[check.entity] else ():
                if ack.action.at in follower.listed_under.get(check.entity, ()):
                    until_closed = between(back_at, back_until + DEADLINE) & between(0, until + DEADLINE)
                    follower.add_mute(kept._replace(periods=until_closed, certain=NEVER, is_inherited=True))


def ends_with(mute: Mute, problem: Problem) -> bool:
    """An acknowledgement "also ends with its problem". One that lasts "until it is OK" may go on."""
    action = mute.action
    return bool(action) and action.action == "ack" and not action.until_ok and was_acted_on(problem, action)


def was_acted_on(problem: Problem, action: Action) -> bool:
    """Whether an action came during a problem. One that began with an edit has been failing since before that."""
    failure = problem.check.failing.span_at(problem.start) if problem.began_with_edit else None
    return (failure or (problem.start,))[0] <= action.at < problem.end


def failed_before(failing: Periods) -> dict[float, float]:
    """Return, for the start of each failure, the seconds of failure since the last recovery of five minutes."""
    seconds = dict.fromkeys(failing.starts, 0.0)
    for (earlier_start, earlier_end), (start, _) in pairwise(failing):
        if start - earlier_end < RECOVERY:
            seconds[start] = seconds[earlier_start] + earlier_end - earlier_start
    return seconds


def find_delays(facts: Facts, check: Check) -> Periods:
    """Return when a delay rule held a check back: "A delay adds failures up, as `after` does"."""
    delay = facts.site.delays.get(check.entity.partition("/")[2], 0)
    if not delay:
        return NEVER
    own, of_entity = failed_before(check.failing), failed_before(facts.checks[check.entity].failing)
    waits = ((at, at + delay - max(seconds, of_entity.get(at, 0.0))) for at, seconds in own.items())
    return Periods(waits) & check.failing


def inherit(facts: Facts, check: Check, cause: str, mute: Mute) -> None:
    """Give a follower what mutes its cause while it has that cause, and until its source has had time to report."""
    if not mute.periods:
        return
    periods = mute.periods & check.causes[cause]
    certain = mute.certain & check.causes[cause] & facts.checks[cause].failing
    periods |= Periods(span for span in grace_periods(check) if periods.overlaps(span[0] - 0.01, span[1]))
    certain |= find_quiet_time(check, certain) & mute.certain
    check.add_mute(mute._replace(periods=periods, certain=certain, is_inherited=True))


def find_quiet_time(check: Check, muted: Periods) -> Periods:
    """Return when a muted follower was about to recover after its cause. "A recovery pages nobody"."""
    recoveries = (at for _, at in check.cause_recoveries if at - 0.01 in muted and clears_with_cause(check, at))
    return Periods((at, min(at + MIN_GRACE, next_after(check.failing.ends, at))) for at in recoveries)


def add_action(facts: Facts, problems: list[Problem], action: Action, covered: dict[Check, bool]) -> None:
    """Mute some checks of one entity. `covered` says for each whether the action certainly covers it."""
    cause = facts.checks[action.entity]
    for check, is_certain in covered.items():
        mute = find_mute(facts, problems, action, check)
        if action.with_cause:
            mute = end_with_group(mute, check)._replace(certain=NEVER, is_inherited=True)
        check.add_mute(mute if is_certain else mute._replace(certain=NEVER))
    if cause not in covered:
        return

    of_cause = find_mute(facts, problems, action, cause)
    for check in all_checks(facts):
        is_listed = action.at in check.listed_under.get(cause.entity, ())
        if not is_listed or action.at not in facts.may_be_cause(cause, check):
            continue
        mute = end_with_removal(facts, find_mute(facts, problems, action, check), check)
        certain = mute.certain & of_cause.certain & check.causes[cause.entity] & cause.failing
        certain &= between(*check.causes[cause.entity].span_at(action.at) or (0, 0))
        certain |= find_quiet_time(check, certain) & between(action.at, min(mute.ends, default=inf))
        if not covered[cause]:
            certain = NEVER
        mute = end_with_group(mute, check)
        check.add_mute(mute._replace(certain=certain, ends=mute.ends + of_cause.ends, is_inherited=True))


def end_with_removal(facts: Facts, mute: Mute, follower: Check) -> Mute:
    """Whoever removes a follower's acknowledgement wants it to page again."""
    action = mute.action
    own = [other for other in facts.observations.actions if other.entity == follower.entity]
    at = next_after((other.at for other in own if other.action == f"{action.action}remove"), action.at)
    until = between(0, at)
    # If it had an acknowledgement of its own, that of its cause may go on.
    has_own = any(other.action == "ack" and not other.with_cause for other in own) or facts.observations.page_actions
    periods = mute.periods if has_own else mute.periods & until
    return mute._replace(periods=periods, certain=mute.certain & until, ends=(*mute.ends, at)) if at < inf else mute


def list_departures(check: Check) -> list[float]:
    """Return when a check left the group of a cause, also for that of another."""
    return [at for periods in check.listed_under.values() for at in periods.ends]


def end_with_group(mute: Mute, check: Check) -> Mute:
    """End the mute of a group for a check that leaves it while failing. After a recovery, that can wait."""
    action = mute.action
    if not mute.periods:
        return mute
    end = mute.periods.ends[0]
    if action.action != "cancel":
        left_at = (at for at in list_departures(check) if check.state_at(at))
        end = min(end, next_after(left_at, action.at))
    if end not in mute.ends and (grace := grace_periods(check).span_at(end - 0.01)):
        end = min(grace[1], max(mute.ends, default=inf))
    return mute._replace(periods=between(action.at, end))


def find_mute(facts: Facts, problems: list[Problem], action: Action, check: Check) -> Mute:
    """Return how an acknowledgement, a snooze or a cancellation mutes a check."""
    end = find_end(facts, action, check)
    alarms = [alarm for alarm in facts.observations.alarms.values() if alarm.entity == action.entity]
    closed = next_after((alarm.closed for alarm in alarms), action.at)
    is_own = action.entity == check.entity
    if action.action == "cancel" and is_own:
        # Closing the cancelled alarm is no evidence that its check still fails. The next report is.
        closed = min(closed + CHECK_INTERVAL, next_after((alarm.opened for alarm in alarms), action.at))
        if closed > action.at + CANCELLATION + 2 * CHECK_INTERVAL:
            closed = action.at + CANCELLATION
    # A closure after a recovery is no reason to page.
    if closed < end and facts.checks[action.entity].state_at(closed):
        end = closed

    may_end = []
    if action.action == "ack":
        # Each rule has its own problem. When one ends, the others may keep the acknowledgement or lose it.
        own = (problem for problem in problems if check in (problem.check, facts.checks[problem.check.entity]))
        may_end += [problem.end for problem in own if was_acted_on(problem, action)]
        if facts.observations.requests:
            # Whoever is paged by hand can acknowledge again, which replaces this acknowledgement.
            may_end += [other.at for other in facts.observations.page_actions if other.action == "ack"]
        if check.similar or not action.states:
            # The timeout of a rule for other alerts of the same group or alarm may apply.
            may_end += [action.at + rule.ack_timeout for rule, _ in saved_rules(facts) if rule.ack_timeout]
    if not action.states and not action.with_cause and is_own:
        # What a follower's team does from a page about the cause may end with that cause, or go on.
        may_end += list_departures(check)
    may_end = [at for at in may_end if action.at < at < min(end, closed) and check.state_at(at)]
    # A snooze ends with its alarm, so a check that returns while it would still run is no longer muted.
    may_end += [at for at in [check.next_new_problem(closed)] if at < end]
    periods = between(action.at, min(end, closed))
    return Mute(periods, periods & between(0, min(may_end, default=inf)), (end, *may_end), action)


def find_end(facts: Facts, action: Action, check: Check) -> float:
    """Return when new evidence, its expiry or another action ends an action for a check."""
    if action.action == "snooze" and check.key and action.entity == check.entity:
        # New evidence does not end a snooze, so it also covers a later start of the same key.
        same_key = (alert for alert in facts.alerts[check.entity] if alert.key == check.key)
        check = next((alert for alert in same_key if alert.state_at(action.at)), check)
    ends = [inf if action.until_ok else check.next_worsening(action.at)]
    ends.append(action.at + action.duration if action.action == "snooze" else check.next_new_problem(action.at))
    if action.action == "ack":
        ends.append(find_expiry(facts, action))
    if action.action == "cancel" and check.key and action.entity == check.entity:
        # A source that gives no start says with each report that the alert has been triggered again.
        ends += [report.at for report in check.reports if report.started is None]
    # An action is replaced by the next of its kind.
    undoing = {action.action, f"{action.action}remove"}
    on_alarm = (other for other in facts.observations.actions if other.entity == action.entity)
    ends += [other.at for other in on_alarm if other.action in undoing and other.key in ("", check.key)]
    return next_after(ends, action.at)


def find_expiry(facts: Facts, ack: Action) -> float:
    """Return when an acknowledgement expires: after its duration or a rule's timeout, whichever is shortest."""
    rules = {rule.id: rule for rule in facts.site.rules}
    for edit in (operation for operation in facts.day.operations if operation.at <= ack.at):
        if isinstance(edit, SaveRule):
            rules[edit.rule.id] = edit.rule
        elif isinstance(edit, DeleteRule):
            rules.pop(edit.rule_id, None)
    followers = (name for name, check in facts.checks.items() if ack.at in check.listed_under.get(ack.entity, ()))
    alerts = (alert for name in (ack.entity, *followers) for alert in facts.alerts[name])
    muted = {(alert, state) for alert in alerts if ack.key in ("", alert.key) and (state := alert.state_at(ack.at))}
    muted |= {(facts.checks[ack.entity], state) for state in ack.states}
    muted |= {(check, CRITICAL) for check, state in muted if state == UNKNOWN}
    timeouts = [
        rule.ack_timeout
        for rule in rules.values()
        for check, state in muted
        if rule.team in ("", check.team) and (not rule.states or state in rule.states)
        if ack.at in check.labelled(rule.label)
    ]
    return ack.at + min(filter(None, [ack.duration, *([] if ack.until_ok else timeouts)]), default=inf)


def add_page_action(facts: Facts, problems: list[Problem], pressed: PageAction) -> None:
    """An action from a page "covers only the alerts whose escalation sent that page"."""
    page = next(
        replace(message, created=copy.created)
        for message in facts.observations.messages
        for copy in message.copies or [message]
        if copy.id == pressed.message_id
    )
    covered = find_escalated_alerts(facts, problems, page, pressed)
    firing = {
        entity: [alert for alert in alerts if alert.state_at(pressed.at)] for entity, alerts in facts.alerts.items()
    }
    covered_entities = {
        entity for entity, alerts in firing.items() if alerts and all(map(covered.__contains__, alerts))
    }
    for entity, alerts in firing.items():
        causes = (name for name, periods in facts.checks[entity].listed_under.items() if pressed.at in periods)
        # Unless the action must cover the cause, it can be the follower's own acknowledgement.
        with_cause = any(name in covered_entities and all(map(covered.get, firing[name])) for name in causes)
        action = Action(pressed.at, entity, pressed.action, with_cause, pressed.duration)
        own = [alert for alert in facts.alerts[entity] if alert in covered]
        for alert in own:
            add_action(facts, problems, replace(action, key=alert.key), {alert: covered[alert]})
        if entity in covered_entities or (own and not alerts):
            is_certain = bool(alerts) and all(map(covered.get, alerts))
            add_action(facts, problems, action, {facts.checks[entity]: is_certain})


def find_escalated_alerts(
    facts: Facts, problems: list[Problem], page: Message, pressed: PageAction
) -> dict[Check, bool]:
    """Return the alerts that an action from a page may cover, each with whether it must."""
    staff, named = facts.staff, facts.alerts_in(page)
    is_for_whole_alarm = page.rule == BY_HAND or page.rule in facts.feeds
    covered = dict.fromkeys(facts.alerts[page.entity], False) if is_for_whole_alarm else {}
    for problem in problems:
        alert = problem.check
        # Alerts that have joined the page's alarm or cause since share its escalation. Similar ones do not.
        has_joined = alert.entity in page.entities or any(
            pressed.at in alert.listed_under.get(name, ()) for name in page.entities
        )
        may_be_for_fallback = page.is_step or page.rule == problem.rule.id
        addresses = (*problem.addresses, *(staff.fallback if may_be_for_fallback else ()))
        on_call = staff.roster(addresses, alert.team).get(page.destination, NEVER)
        is_current = problem.start <= pressed.at and page.created < problem.end
        if not ((alert in named or has_joined) and is_current and on_call.overlaps(page.created - ON_TIME, pressed.at)):
            continue
        since_page = between(page.created, pressed.at)
        is_first_step = page.created in staff.roster(problem.rule.to, alert.team).get(page.destination, ())
        is_unchanged = (
            not since_page - (problem.lasted - alert.muted) and alert.next_worsening(page.created) > pressed.at
        )
        is_certain = alert in named and problem.rule.id == page.rule and is_first_step and is_unchanged
        covered[alert] = covered.get(alert, False) or is_certain
        # An alert with two teams is still one alert.
        for twin in facts.alerts[alert.entity]:
            if twin.key == alert.key:
                covered.setdefault(twin, False)
    return covered


def leave_followers_to_cause(facts: Facts, problems: list[Problem]) -> None:
    """A cause rule may leave its followers to the cause's own team, "but only while that team has been reached"."""
    database, staff = facts.site.database, facts.staff
    reached = certain = NEVER
    for problem in (problem for problem in problems if problem.check.entity == database):
        coverage, team = Coverage(facts, problem, messages_about(facts, problem)), problem.check.team
        lasting = between(problem.start, problem.end)
        reached |= coverage.reached(staff.roster(staff.people_in(problem.rule.to) or problem.rule.to, team)) & lasting
        for step in problem.steps[1:]:
            reached |= coverage.reached(staff.roster(staff.people_in(step) or step, team)) & lasting
        on_call = staff.roster(staff.people_in(problem.rule.to), team)
        certain |= (coverage.reached(on_call) & problem.lasted & problem.hours) - problem.check.muted
    # Somebody who has acted on the cause has evidently been reached.
    reached |= union(mute.periods for mute in facts.checks[database].mutes if mute.action)
    ends = (reached | certain) & facts.checks[database].failing
    ends = tuple(at for at in (*ends.ends, *certain.ends) if facts.checks[database].state_at(at))
    for check in all_checks(facts):
        if database in check.causes:
            is_named_by_rule = check.entity.endswith("/http")
            inherit(facts, check, database, Mute(reached, certain if is_named_by_rule else NEVER, ends))
