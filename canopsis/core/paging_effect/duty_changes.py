"""Compares who is on call now, and the hours that have nobody, before and after a change."""

from collections.abc import Iterator, Sequence

from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.rule import Mode
from canopsis.core.on_call import shifts
from canopsis.core.on_call.rota import Rota
from canopsis.core.paging_effect.periods import coming_days, join_touching, split_span, summarize
from canopsis.core.paging_effect.result import DutyKind, OnCallChange, PagingGap, UncoveredHours
from canopsis.core.paging_effect.versions import ConfigVersion, VersionPair
from canopsis.core.references.fields import ROTA, TEAM
from canopsis.core.schedules.schedule import Period

_RULE = notification_rule.KIND.name


def list_on_call(versions: VersionPair) -> Iterator[OnCallChange]:
    """Yield the rotas, teams and rules that are edited, and the rotas in which somebody else is on call."""
    before, after, now = versions.before, versions.after, versions.now

    def compare(
        kind: DutyKind, item_id: str, *, name: str, old: Sequence[str] | None, new: Sequence[str]
    ) -> OnCallChange:
        old_names = None if old is None else _list_names(before, old, now)
        return OnCallChange(
            kind=kind, id=item_id, name=name or item_id, before=old_names, after=_list_names(after, new, now)
        )

    for rota in after.directory.rotas.values() if versions.has_new_recipients else ():
        old_rota = before.directory.rotas.get(rota.id)
        old = None if old_rota is None else _list_first_on_call(old_rota, now)
        new = _list_first_on_call(rota, now)
        if (ROTA, rota.id) in versions.changed or old != new:
            yield compare("rota", rota.id, name=rota.name, old=old, new=new)
    for team in after.directory.teams.values():
        if (TEAM, team.id) in versions.changed:
            addresses = [f"team:{team.id}"]
            old = addresses if team.id in before.directory.teams else None
            yield compare("team", team.id, name=team.name, old=old, new=addresses)
    for rule in after.rules.values():
        # Whom an address such as alarm:team reaches depends on the alert.
        if (_RULE, rule.id) in versions.changed and rule.act.mode is Mode.PAGING and not rule.act.alarm_roles:
            old = before.rules[rule.id].rule.to if rule.id in before.rules else None
            yield compare("notification-rule", rule.id, name="", old=old, new=rule.rule.to)


def _list_first_on_call(rota: Rota, now: float) -> list[str]:
    return [f"contact:{contact_id}" for contact_id in shifts.on_call(rota, now)[:1]]


def _list_names(version: ConfigVersion, addresses: Sequence[str], now: float) -> list[str]:
    destinations = version.directory.audience(addresses, (), now).responsible.values()
    return list(dict.fromkeys(destination.label for destination in destinations))


def list_gaps(versions: VersionPair) -> Iterator[PagingGap]:
    """Yield the gaps that the change causes. For the items that it edits, also yield those that remain."""
    if versions.has_new_recipients:
        yield from _list_rota_gaps(versions)
    yield from _list_rule_gaps(versions)


def _list_rota_gaps(versions: VersionPair) -> Iterator[PagingGap]:
    span = coming_days(versions.now)

    def find_gaps(rota: Rota) -> list[Period]:
        coming = shifts.between(rota, *span)
        return join_touching(Period(shift.start, shift.stop) for shift in coming if not shift.contacts)

    for rota in versions.after.directory.rotas.values():
        old_rota = versions.before.directory.rotas.get(rota.id)
        is_edited = (ROTA, rota.id) in versions.changed
        if not is_edited and rota == old_rota:
            continue
        gaps = find_gaps(rota)
        # A new rota takes no hours from anybody. If a rule relies on it, that rule reports them.
        old_gaps = gaps if old_rota is None else find_gaps(old_rota)
        for hours, is_new in _compare_gaps(span, old_gaps, gaps, lists_remaining=is_edited):
            yield PagingGap(
                kind="rota", id=rota.id, name=rota.name or rota.id, rota=rota.id, hours=hours, is_new=is_new
            )


def _list_rule_gaps(versions: VersionPair) -> Iterator[PagingGap]:
    before, after, span = versions.before, versions.after, coming_days(versions.now)
    for rule in after.rules.values():
        is_edited = (_RULE, rule.id) in versions.changed
        if not is_edited and not versions.has_new_recipients:
            continue
        old_rule = before.rules.get(rule.id)
        for team_name, owners in after.readiness.list_teams(rule):
            if not (findings := after.list_gaps(rule, owners)):
                continue
            old_findings = [] if old_rule is None else before.list_gaps(old_rule, owners)
            old_gaps, gaps = ([Period(gap.start, gap.stop) for gap in each] for each in (old_findings, findings))
            for hours, is_new in _compare_gaps(span, old_gaps, gaps, lists_remaining=is_edited):
                rota_id = next(gap.rota for gap in findings if gap.stop > hours.start)
                yield PagingGap(
                    kind="notification-rule",
                    id=rule.id,
                    name=rule.id,
                    team=team_name,
                    rota=rota_id,
                    hours=hours,
                    is_new=is_new,
                )


def _compare_gaps(
    span: Period, old: Sequence[Period], new: Sequence[Period], *, lists_remaining: bool
) -> Iterator[tuple[UncoveredHours, bool]]:
    """Yield the added gaps with True. With ``lists_remaining``, also yield the earlier gaps with False."""
    pieces = split_span(span, [old, new])
    if added := pieces.get((False, True)):
        yield summarize(added), True
    if lists_remaining and (remaining := pieces.get((True, True))):
        yield summarize(remaining), False
