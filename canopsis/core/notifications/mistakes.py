"""Finds what a site accepts in its paging, but what its author probably did not mean."""

from collections.abc import Iterator
from itertools import islice

from canopsis.core.matching import pattern as patterns
from canopsis.core.notifications.messages.wording import counted, format_time
from canopsis.core.notifications.readiness import ReadinessCheck
from canopsis.core.notifications.rule import ActiveRule, Mode, Rules
from canopsis.core.on_call.addresses import MANAGER, address_of
from canopsis.core.schedules.durations import text_of
from canopsis.core.status import STATES

MAX_MISTAKES = 200

_CRITICAL, _UNKNOWN = STATES.index("critical"), STATES.index("unknown")
_LONGEST_UNITLESS_MINUTES = 60
"""Up to this value, a number without a unit is more likely meant as minutes than as seconds."""


def find_mistakes(rules: Rules, check: ReadinessCheck, now: float) -> list[str]:
    """Return the first warnings about a whole configuration."""
    return list(islice(_find_all(rules, check, now), MAX_MISTAKES))


def _find_all(rules: Rules, check: ReadinessCheck, now: float) -> Iterator[str]:
    paged_teams: set[str] = set()
    for rule in rules.rules:
        if rule.act.mode is Mode.PAGING:
            mistakes = (*_find_missing_units(rule), *_find_held_alerts(rule, now), *_find_empty_steps(rule, check, now))
            yield from (f"rule {rule.id}: {mistake}" for mistake in mistakes)
            paged_teams.update(_list_teams_on_call(rule, check))
    for team in map(check.directory.teams.get, sorted(paged_teams)):
        if team is not None and not team.rota and len(team.members) > 1:
            yield f"team {team.name or team.id}: it has no rota, so all its members are paged at once. Give it a rota"
    deciding = [rule for rule in rules.rules if rule.act.pages or rule.rule.nobody]
    if deciding and not any(_can_match_state(rule, _UNKNOWN) for rule in deciding):
        yield (
            "no rule pages for the state unknown, so a check that cannot run reaches only the fallback, after 15m. "
            "Write state: {$gte: 2} for critical and unknown"
        )


def _find_missing_units(rule: ActiveRule) -> Iterator[str]:
    steps = {f"escalate[{index}].after": step.after for index, step in enumerate(rule.rule.escalate)}
    for field, value in {"after": rule.rule.after, **steps, "repeat": rule.rule.repeat}.items():
        number = str(value).removesuffix(".0")
        if number.isdecimal() and 0 < int(number) <= _LONGEST_UNITLESS_MINUTES:
            yield f"{field}: {number} means seconds. Write {number}m for minutes, or {number}s"


def _find_held_alerts(rule: ActiveRule, now: float) -> Iterator[str]:
    if not (rule.rule.final and rule.rule.hours) or not _can_match_critical(rule):
        return
    pauses, period = [], rule.schedule.next(now)
    while period is not None and period.stop < now + 7 * 86_400 and (following := rule.schedule.next(period.stop)):
        pauses.append(following.start - period.stop)
        period = following
    if pauses:
        yield (
            f"it is final and has hours, so it holds critical alerts for up to {text_of(max(pauses))}. "
            "Limit its pattern to warnings, or let an earlier rule page for critical ones"
        )


def _can_match_critical(rule: ActiveRule) -> bool:
    pattern = rule.rule.selector()
    # Labels and priorities carry a severity too, and their author has chosen which ones may wait.
    if "priority" in pattern or any(
        "severity" in str(pattern.get(name)) for name in ("tags", "alert_labels", "severity")
    ):
        return False
    return _can_match_state(rule, _CRITICAL)


def _can_match_state(rule: ActiveRule, state: int) -> bool:
    pattern = rule.rule.selector()
    return "state" not in pattern or patterns.compile({"state": pattern["state"]})({"state": state})


def _find_empty_steps(rule: ActiveRule, check: ReadinessCheck, now: float) -> Iterator[str]:
    for team_name, owners in check.list_teams(rule):
        if len(rule.act.steps) == 1 or check.list_gaps(rule, owners, now):
            continue  # A rule that reaches nobody at all is reported as a gap.
        for number, step in enumerate(rule.act.steps, 1):
            if gaps := check.list_gaps(rule, owners, now, addresses=step.to):
                team = f" for the team {team_name}" if team_name else ""
                period = f"from {format_time(gaps[0].start, None)} to {format_time(gaps[0].stop, None)}"
                later = f", and {counted(len(gaps) - 1, 'more time')}" if len(gaps) > 1 else ""
                yield f"step {number} reaches nobody{team} {period}{later}, and is skipped. {_remedy(step.to[0])}"


def _remedy(text: str) -> str:
    address = address_of(text)
    if address.role == MANAGER:
        return "Give the team a manager"
    return "Add a second person to the rota" if address.place > 1 else "Cover these hours in a rota"


def _list_teams_on_call(rule: ActiveRule, check: ReadinessCheck) -> Iterator[str]:
    """Yield the ids of the teams whose person on call a rule pages."""
    for address in (address_of(text) for step in rule.act.steps for text in step.to):
        if address.kind == "team" and not address.role:
            yield address.name
        elif (address.kind, address.name, address.role) == ("alarm", "team", ""):
            yield from (owners[0].removeprefix("team:") for _, owners in check.list_teams(rule))
