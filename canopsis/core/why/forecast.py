"""Who will be told when, if an alarm stays as it is: the dispatcher's own rounds, run ahead of the clock on copies."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifying.escalation import due_times
from canopsis.core.notifying.notice import Heard, Notice
from canopsis.core.notifying.rounds import Round
from canopsis.core.rules.notification import REPEATED
from canopsis.core.why.findings import Finding, finding

MOST_ROUNDS = 100


def as_at(alarm: Alarm, now: float) -> Alarm:
    """Return an alarm without the snooze, maintenance and delay that have ended by ``now``."""
    ends = {
        "snooze": alarm.snooze and alarm.snooze.until,
        "maintenance": alarm.maintenance and alarm.maintenance.until,
        "pending_until": alarm.pending_until,
    }
    return structs.replace(alarm, **{name: None for name, end in ends.items() if end and end <= now})


def forecast(start: Round, alarm: Alarm, heard: Sequence[Heard] = ()) -> list[Finding]:
    """Return what the notices of a round, about ``alarm`` and its cause, will log from the round's time on.

    The first findings say what holds each notice back now. Of the reminders of a rule, there is only the next one.
    """
    rules, now, found = dict(start.rules), start.now, list[Finding]()
    notices, members = start.notices, {name: dict(each) for name, each in start.members.items()}
    looks = {name: now for name, each in notices.items() if each.alarm_id == alarm.id}
    for _ in range(MOST_ROUNDS):
        notices = {name: structs.replace(each, log=[]) for name, each in notices.items()}
        alarms = {name: as_at(each, now) for name, each in start.alarms.items()}
        work = Round(rules, start.directory, now, None, alarms, notices, members)
        work.run(heard, [name for name, at in looks.items() if at == now])
        fresh = [each for name in work.moved for each in _logged(work, notices[name], alarm)]
        found += fresh
        for name in {each.rule for each in fresh if REPEATED in each.happened}:
            rules[name] = replace(rules[name], act=replace(rules[name].act, repeat=None))
        looks = {name: at for name, at in looks.items() if name not in work.moved}
        looks |= {name: at for name in work.moved for at in _next_look(work, notices[name])}
        if not looks:
            break
        now, heard = min(looks.values()), ()
    return found


def _logged(work: Round, notice: Notice, alarm: Alarm) -> Iterator[Finding]:
    through = alarm.cause.name if alarm.cause is not None and notice.alarm_id != alarm.id else ""
    people = {each.happened: each.people for each in work.moved[notice.id]}
    return (finding(notice.rule, each, people.get(each.happened, ()), through) for each in notice.log)


def _next_look(work: Round, notice: Notice) -> list[float]:
    """Return the next time at which a notice does something, if there is one; looking for a gap to end is nothing."""
    times = [each.verdict.until for each in notice.log if each.verdict.until is not None]
    if not times and notice.wake_at is not None:
        times = due_times(notice, work.rules[notice.rule].act)
    return sorted(each for each in times if each > work.now)[:1]
