"""Dry-runs past alerts with and without a configuration change, and compares who is paged."""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import NamedTuple

from msgspec import structs

from canopsis.core import budget
from canopsis.core.alarms import delay_rule
from canopsis.core.alarms.paging_history import NEVER, AlertSpan
from canopsis.core.dry_run.simulation import Simulation
from canopsis.core.dry_run.worker import SimulatedWorker
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.event_types.check import Check
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, LogEntry
from canopsis.core.notifications.recipients.receiver import KIND as RECEIVER_KIND
from canopsis.core.notifications.recipients.receiver import find_receiver
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.paging_effect.alert_inputs import AlertInput, TriedAlert
from canopsis.core.paging_effect.periods import coming_days, join_touching, list_hours, split_span, summarize
from canopsis.core.paging_effect.result import MAX_NAMES, AlertRoutingChange, PagedRecipient, UncoveredHours
from canopsis.core.paging_effect.seen_alerts import AlarmGroup
from canopsis.core.paging_effect.versions import ConfigVersion, VersionPair
from canopsis.core.references.fields import CONTACT, TEAM
from canopsis.core.schedules.schedule import Period

_MARGIN = 60.0
"""Seconds that a dry run goes on after the last step of the longest escalation is due."""

_STEPS_PER_ALERT = 200
_STEPS_PER_MOMENT = 500


class _Attention(IntEnum):
    """Ranks recipients by how likely they are to wake a responsible person. A lower rank counts as a loss."""

    NOBODY = 0
    FALLBACK = 1
    CHAT_OR_TICKET = 2
    UNKNOWN_KIND = 3
    PERSON = 4


class _Page(NamedTuple):
    """The first page to one recipient. ``key`` stays the same if that recipient is renamed."""

    key: str
    recipient: PagedRecipient
    attention: _Attention


class _Route(NamedTuple):
    """What the worker records about an alert. Alerts that agree in this page the same people."""

    state: int = 0
    rules: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """The id of each rule that applies, with the alarm's team and owner."""
    muted_for: float = 0.0


class _Outcome(NamedTuple):
    """The pages for an alert that begins in one of some periods."""

    before: list[_Page]
    after: list[_Page]
    periods: list[Period]


@dataclass(frozen=True)
class _Difference:
    is_loss: bool
    before: tuple[PagedRecipient, ...]
    after: tuple[PagedRecipient, ...]
    hours: UncoveredHours | None


@dataclass
class _AffectedAlerts:
    groups: dict[str, AlarmGroup] = field(default_factory=dict)
    states: set[int] = field(default_factory=set)
    teams: set[str] = field(default_factory=set)


class AlertComparison:
    """Collects the alerts that get other recipients."""

    def __init__(self, versions: VersionPair) -> None:
        self._versions = versions
        self._span = coming_days(versions.now)
        self._filter_hours = list(self._list_filter_hours())
        self._filter_times = [pieces[0].start for pieces in split_span(self._span, self._filter_hours).values()]
        self._differences: dict[Hashable, _Difference | None] = {}
        self._affected: dict[_Difference, _AffectedAlerts] = {}

    def _list_filter_hours(self) -> Iterator[list[Period]]:
        """Yield the hours of the event filters and delay rules that are edited."""
        for version in (self._versions.before, self._versions.after):
            site = version.configuration
            for kind, rules in ((filter_rule.KIND, site.filters), (delay_rule.KIND, site.timing.delays)):
                for rule in rules.rules:
                    if (kind.name, rule.id) in self._versions.changed:
                        yield list_hours(rule.schedule, self._span)

    def add(self, alert: TriedAlert) -> None:
        old = tuple(_find_route(self._versions.before, alert.before, at) for at in self._filter_times)
        new = tuple(_find_route(self._versions.after, alert.after, at) for at in self._filter_times)
        if (old, new) not in self._differences:
            self._differences[old, new] = self._compare(alert, old, new)
        if difference := self._differences[old, new]:
            affected = self._affected.setdefault(difference, _AffectedAlerts())
            affected.groups[alert.group.alarm_id] = alert.group
            affected.states.add(alert.state)
            affected.teams.add(alert.team)

    def list_changes(self) -> list[AlertRoutingChange]:
        """Return the changes, with those that lose a recipient first, and then by their number of alarms."""
        teams = self._versions.before.configuration.names.of(TEAM)
        changes = []
        for difference, affected in self._affected.items():
            names = sorted({name for group in affected.groups.values() for name in group.names})
            change = AlertRoutingChange(
                is_loss=difference.is_loss,
                names=names[:MAX_NAMES],
                has_more_names=len(names) > MAX_NAMES,
                states=sorted(affected.states),
                teams=sorted(map(teams.label, affected.teams - {""}))[:MAX_NAMES],
                alarms=sum(group.count for group in affected.groups.values()),
                before=list(difference.before),
                after=list(difference.after),
                hours=difference.hours,
            )
            changes.append(change)
        return sorted(changes, key=lambda change: (not change.is_loss, -change.alarms, change.names))

    def _compare(self, alert: TriedAlert, old: Sequence[_Route], new: Sequence[_Route]) -> _Difference | None:
        """Return how an alert's recipients change in the coming days. A loss of recipients takes precedence."""
        versions = self._versions
        applying = {pair for route in old for pair in route.rules}
        has_edited_rule = any((notification_rule.KIND.name, rule_id) in versions.changed for rule_id, _ in applying)
        has_same_rules = old == new and not has_edited_rule
        if has_same_rules and not versions.has_new_recipients:
            return None

        # A handover changes only the names, so one dry run stands for all times with the same hours and gaps.
        hours = [*self._list_rule_hours(versions.before, old), *self._list_rule_hours(versions.after, new)]
        outcomes = [
            _Outcome(
                before=_list_pages(versions.before, alert.before, old, periods[0].start),
                after=_list_pages(versions.after, alert.after, new, periods[0].start),
                periods=periods,
            )
            for periods in split_span(self._span, [*self._filter_hours, *hours]).values()
            if not has_same_rules or self._may_reach_others(applying, periods[0].start)
        ]
        losses = [outcome for outcome in outcomes if _find_attention(outcome.after) < _find_attention(outcome.before)]
        differing = losses or [outcome for outcome in outcomes if _identify(outcome.before) != _identify(outcome.after)]
        if not differing:
            return None
        periods = join_touching(period for outcome in differing for period in outcome.periods)
        return _Difference(
            is_loss=bool(losses),
            before=tuple(page.recipient for page in differing[0].before),
            after=tuple(page.recipient for page in differing[0].after),
            hours=None if periods == [self._span] else summarize(periods),
        )

    def _may_reach_others(self, applying: Iterable[tuple[str, tuple[str, ...]]], at: float) -> bool:
        """Whether the change can alter the recipients of these unedited rules. If not, the dry run is skipped."""
        versions = self._versions
        for rule_id, owners in applying:
            rule = versions.before.rules[rule_id]
            for step in rule.act.steps if rule.rule.to else ():
                old, new = (own.directory.audience(step.to, owners, at) for own in (versions.before, versions.after))
                # Without anybody, the fallback is paged, and that can depend on any rota.
                if old.destinations != new.destinations or old.missing or new.missing or not old.destinations:
                    return True
                if any((CONTACT, target.contact) in versions.changed for target in old.destinations.values()):
                    return True
        return versions.draft.changes_any(RECEIVER_KIND.name)

    def _list_rule_hours(self, version: ConfigVersion, routes: Iterable[_Route]) -> Iterator[list[Period]]:
        """Yield the hours of each rule that applies, its gaps, and those of its first step."""
        for rule_id, owners in sorted({pair for route in routes for pair in route.rules}):
            rule = version.rules[rule_id]
            yield list_hours(rule.schedule, self._span)
            yield [Period(gap.start, gap.stop) for gap in version.list_gaps(rule, owners)]
            if rule.rule.escalate:
                yield [Period(gap.start, gap.stop) for gap in version.list_gaps(rule, owners, first_step_only=True)]


def _send_again(check: Check, at: float) -> Check:
    # The worker changes an event in place.
    return structs.replace(
        check, timestamp=at, state_type=1, late=False, alert_starts=None, alert_ends=None, extra=dict(check.extra)
    )


def _find_route(version: ConfigVersion, alert: AlertInput, at: float) -> _Route:
    if alert.check is None:
        return _Route()
    budget.spend(_STEPS_PER_ALERT)
    worker = SimulatedWorker(version.configuration, alert.read_entity)
    histories = [update.alarm.paging for update in worker.receive(_send_again(alert.check, at), at)]
    spans: list[AlertSpan] = [own.spans[-1] for history in histories if history for own in history.alerts]
    if not spans:
        return _Route()
    rules = tuple((rule_id, route.owners) for route in spans[0].routes for rule_id in route.rules)
    muted_until = max((mute.until for mute in spans[0].mutes), default=at)
    return _Route(spans[0].state, rules, NEVER if muted_until >= NEVER else muted_until - at)


def _list_pages(version: ConfigVersion, alert: AlertInput, routes: Sequence[_Route], at: float) -> list[_Page]:
    """Return the first page of each recipient, for an alert that begins at a time and that nobody acknowledges."""
    # A rule outside its hours pages only when they begin. That does not count for this time.
    rules = {rule_id: version.rules[rule_id] for route in routes for rule_id, _ in route.rules}
    active = {rule_id: rule for rule_id, rule in rules.items() if rule.is_active(at)}
    if not active or alert.check is None:
        return []
    delay = max((route.muted_for for route in routes if route.muted_for < NEVER), default=0.0)
    stop = at + delay + max(rule.act.after + sum(rule.act.escalate) for rule in active.values()) + _MARGIN

    simulation = Simulation(version.configuration, alert.read_entity, at)
    simulation.receive(_send_again(alert.check, at))
    pages: dict[str, _Page] = {}
    while True:
        # The request's work limit bounds this loop. Exceeding it raises, and the preview is then marked as incomplete.
        budget.spend(_STEPS_PER_MOMENT)
        for entry, _snapshot in simulation.settle():
            is_first_page = entry.kind == "page" and entry.occasion not in ("reminder", "handover")
            if is_first_page and entry.rule in active and (page := _describe(version, entry, active[entry.rule], at)):
                pages[page.key] = max(pages.get(page.key, page), page, key=lambda known: known.attention)
        if simulation.next_due_at > stop:
            break
        simulation.advance(simulation.next_due_at)
    return sorted(pages.values(), key=lambda page: (page.recipient.delay, page.recipient.name))


def _describe(version: ConfigVersion, entry: LogEntry, rule: ActiveRule, start: float) -> _Page | None:
    """Return whom a message reaches, or None for a feed to a program."""
    contact = version.directory.contacts.get(entry.contact)
    if entry.destination == OWN_NOTIFIER:
        if rule.rule.is_feed or rule.rule.writes_back:
            return None
        receiver = rule.act.private_receiver
        addresses = rule.rule.settings.get("to") if rule.rule.notifier == "mail" else None
        key = name = ", ".join(addresses) if isinstance(addresses, list) else f"{rule.id} ({rule.rule.notifier})"
    else:
        receiver = find_receiver(entry.receiver, version.readiness.receivers, version.directory.contacts)
        key = entry.receiver if contact is None else f"contact:{contact.id}"
        name = entry.receiver if contact is None else contact.name or contact.id

    is_only_logged = receiver is not None and receiver.notifier == "log"
    if is_only_logged and contact is not None:
        key, name = f"{key} (log)", f"{name} (log)"

    is_fallback = entry.occasion == "fallback"
    if is_fallback:
        attention = _Attention.FALLBACK
    elif is_only_logged:
        attention = _Attention.CHAT_OR_TICKET
    elif contact is not None or receiver is None or receiver.is_pager:
        attention = _Attention.PERSON
    else:
        attention = _Attention.UNKNOWN_KIND if receiver.is_of_unknown_kind else _Attention.CHAT_OR_TICKET
    return _Page(key, PagedRecipient(name, round((entry.at - start) / 60) * 60, is_fallback), attention)


def _find_attention(pages: Iterable[_Page]) -> _Attention:
    return max((page.attention for page in pages), default=_Attention.NOBODY)


def _identify(pages: Iterable[_Page]) -> set[tuple[str, int, bool]]:
    return {(page.key, page.recipient.delay, page.recipient.is_fallback) for page in pages}
