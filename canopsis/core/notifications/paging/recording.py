"""Records each change of an alarm in its paging history, with the rules that apply to each of its alerts."""

from collections.abc import Collection, Iterable, Mapping, Sequence, Set

import msgspec
from msgspec import structs

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import OPERATOR_MARKS, SYSTEM, TEST_TAG, Alarm, Alert, Maintenance
from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.alerts import Subject, firing_alerts, rank_priority, subjects_by_team
from canopsis.core.alarms.change import WITH_CAUSE, Change, speaker
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.kept_acks import find_ack_time
from canopsis.core.alarms.labels import differ_only_in_severity
from canopsis.core.alarms.marks import is_ack_removal
from canopsis.core.alarms.paging_history import (
    NEVER,
    AlertHistory,
    AlertSpan,
    Happening,
    Mute,
    MuteScope,
    PageRequest,
    PagingHistory,
    Phase,
    Route,
)
from canopsis.core.event_types.alerts import OWN_ALERT_ONLY, AlertAction, AlertsEnd
from canopsis.core.event_types.assign import Assign
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.page import CHANGE_SCOPE, PAGE_SOURCE, Escalate, PageSomebody
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.events.event import Action, Event, event_type
from canopsis.core.events.slow_clocks import source_time
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.maintenance.maintenance_window import Windows, find_covering_window
from canopsis.core.matching.pattern import fields_in, paths_in, reader
from canopsis.core.notifications.happenings import (
    HAPPENINGS,
    PROBLEM_WORDS,
    RESOLVED,
    STATE_WORDS,
    happened,
)
from canopsis.core.notifications.messages.context import FROM_MESSAGE
from canopsis.core.notifications.paging.clock_changes import MAX_SKEW, find_last_change, move_to_present
from canopsis.core.notifications.paging.timelines import fold_old_spans
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.rule import HAS_CRITICAL_TWIN, Mode, Rules
from canopsis.core.notifications.rule_matching import (
    AlertSubjects,
    SubjectMatch,
    match_alarm,
    match_alert,
    with_state,
    with_twin_field,
)
from canopsis.core.rules.rule_set import RuleSet
from canopsis.core.status import FLAPPING, STATES

MIN_LAG = 5.0
"""Seconds between a check and its processing from which it counts as delayed."""

MAX_CACHED_ROUTES = 2000
MAX_TEXT = 200
MAX_PHASES = 8
MAX_HAPPENINGS = 10
MAX_REQUESTS = 20
"""The number of pages by hand that are followed up for one alarm. A further one replaces the oldest."""

MAX_ENDED_ALERTS = 500
ENDED_ALERTS_KEPT = 86_400.0

_WARNING, _CRITICAL, _UNKNOWN = map(STATES.index, ("warning", "critical", "unknown"))
_MILDER_STATES = {_CRITICAL: (_WARNING, _UNKNOWN), _UNKNOWN: (_WARNING, _CRITICAL)}
"""A problem that began in one of these states goes on in the state of the key, because that is no better."""

_UPDATE_WORDS = frozenset(HAPPENINGS) - STATE_WORDS - {RESOLVED}
_FIELDS_OF_ALERT = frozenset({"state", "connector", "connector_name", "tags", "alert_labels", "priority", "output"})
_FIELDS_OF_CHANGE = frozenset({"kind", "event_id", "event_type", "timestamp", "steps"})


class Recorder:
    """Builds paging histories under one version of the notification rules.

    ``saved_at`` has the time of each rule's last edit.
    """

    def __init__(self, rules: Rules, saved_at: Mapping[str, float]) -> None:
        self.rules = rules
        self._saved_at = saved_at
        self._forwarding = [rule for rule in rules.rules if rule.act.mode is Mode.FORWARDING and rule.rule.to]
        reporting = [rule for rule in rules.rules if not rule.act.on.isdisjoint(PROBLEM_WORDS)]
        self._reporting_ids = {rule.id for rule in reporting}
        self.has_notifiers = any(rule.rule.notifier for rule in reporting)
        self._reading_text = [rule for rule in reporting if rule.act.matches_any_text is not None]
        self._reads_change = not _FIELDS_OF_CHANGE.isdisjoint(rules.fields)
        paths = {"state"}.union(*(paths_in(rule.rule.selector()) for rule in rules.rules))
        self._readers = list(map(reader, sorted(paths)))
        self._routes: dict[str, tuple[Route, ...]] = {}
        patterns = [(rule.id, rule.rule.selector(), rule.act.pages_any_match) for rule in reporting]
        encoded = msgspec.json.encode([*patterns, *_describe_order(rules)], enc_hook=repr, order="sorted")
        self.rules_hash = blake2b(encoded, digest_size=4).hexdigest()

    def catch_up(self, alarm: Alarm) -> PagingHistory:
        """Return an alarm's history, with its firing alerts matched against the present rules.

        An edit of a rule writes no alarm. The sender and the worker each call this, and get the same result.
        """
        history = alarm.paging or _start_history(alarm, alarm.updated)
        if history.rules_hash == self.rules_hash or not alarm.open or TEST_TAG in alarm.tags:
            return history
        snapshot, late = snapshot_alert(alarm), dict(history.matched_late or {})
        alerts = {alert.id: alert for alert in history.alerts}
        for alert in firing_alerts(alarm):
            known = alerts.get(alert.id) or AlertHistory(alert.id, (AlertSpan(alert.state_since, alert.state),))
            last = known.spans[-1]
            span = self._build_span(alarm, alert, snapshot, at=last.at, previous=last, lag=last.lag)
            late |= {rule: self._saved_at.get(rule, 0.0) for rule in _list_rules(span) - _list_rules(last)}
            known = _replace_last_span(known, span)
            if excluded := _list_rules(last) - _list_rules(span):
                known = _forget_rules(known, excluded)
            alerts[alert.id] = _describe(known, alarm, alert)
        late = {rule: at for rule, at in late.items() if rule in self._reporting_ids}
        return structs.replace(
            history, rules_hash=self.rules_hash, alerts=tuple(alerts.values()), matched_late=late or None
        )

    def record(
        self,
        event: Event,
        change: Change,
        published: Subject,
        *,
        history: PagingHistory | None,
        windows: Windows,
        now: float,
    ) -> PagingHistory | None:
        """Return the history after a change, or None if the change does not matter for paging.

        ``published`` is the message about the change. ``history`` is the one before it, which for a new alarm is that
        of the entity's previous alarm.
        """
        alarm = change.alarm
        if TEST_TAG in alarm.tags:
            return None
        old = history
        if history is not None and find_last_change(history) > now + MAX_SKEW:
            history = move_to_present(history, now)
        if change.kind == "opened":
            history = _continue_history(history, alarm, now)
        assert history is not None  # noqa: S101 - ``catch_up`` gives one for every alarm that is open
        words = happened(published)
        snapshot = snapshot_alert(alarm) if self._reads_change else published
        alerts = self._record_alerts(history, event, change, snapshot, words=words, windows=windows, now=now)
        phases = _record_phase(history.phases, alarm, windows, now, event)
        happening = self._find_happening(event, alarm, published, words=words, rev=history.rev + 1, now=now)
        if history is old and alerts is old.alerts and phases is old.phases and happening is None and alarm.open:
            return None
        return structs.replace(
            history,
            rev=history.rev + 1,
            rules_hash=self.rules_hash,
            alerts=alerts,
            phases=phases,
            happenings=history.happenings if happening is None else _append_happening(history.happenings, happening),
            closed_at=0.0 if alarm.open else now,
        )

    def _record_alerts(
        self,
        history: PagingHistory,
        event: Event,
        change: Change,
        snapshot: Subject,
        *,
        words: Collection[str],
        windows: Windows,
        now: float,
    ) -> tuple[AlertHistory, ...]:
        alarm, is_check = change.alarm, type(event) is Check
        alerts = {alert.id: alert for alert in history.alerts}
        firing = firing_alerts(alarm) if alarm.open else []
        # A check changes only its own alert. Matching the others again would take quadratic time.
        changed = [alert for alert in change.alerts or () if alert.state] if is_check and alarm.alerts else firing
        if changed is not firing and HAS_CRITICAL_TWIN in self.rules.fields:
            changed += [alert for alert in firing if _may_be_twin(alert, change.alerts or ())]
        lag = now - source_time(event) if is_check else None
        has_changed = False

        def append(known: AlertHistory | None, alert_id: str, span: AlertSpan) -> AlertHistory:
            nonlocal has_changed
            if known is None or structs.replace(known.spans[-1], at=span.at, lag=span.lag) != span:
                has_changed = True
                if known is None:
                    return AlertHistory(alert_id, (span,))
                return fold_old_spans(structs.replace(known, spans=(*known.spans, span)))
            return known

        for alert in changed:
            known = alerts.get(alert.id)
            last = known.spans[-1] if known else None
            span = self._build_span(
                alarm, alert, snapshot, at=now, previous=last, lag=_round_lag(lag, last), words=words, windows=windows
            )
            alerts[alert.id] = _describe(append(known, alert.id, span), alarm, alert)

        firing_ids = {alert.id for alert in firing}
        is_final = isinstance(event, Resolve) and event.is_manual
        is_expired = isinstance(event, AlertsEnd)
        for known in history.alerts:
            if known.id not in firing_ids and (last := known.spans[-1]).state:
                # The rules that match an alarm that is OK report its recovery.
                routes = () if alarm.state or not alarm.open else self._find_routes([("", snapshot)], last, words)
                span = AlertSpan(now, 0, routes, lag=_round_lag(lag, last), is_final=is_final, is_expired=is_expired)
                alerts[known.id] = append(known, known.id, span)
        return _drop_old_alerts(alerts.values(), now) if has_changed else history.alerts

    def _build_span(
        self,
        alarm: Alarm,
        alert: Alert,
        snapshot: Subject,
        *,
        at: float,
        previous: AlertSpan | None,
        lag: int,
        words: Collection[str] = (),
        windows: Windows = RuleSet(),  # noqa: B008 - it is immutable
    ) -> AlertSpan:
        subjects = subjects_by_team(snapshot, alert) if alarm.alerts else [("", snapshot)]
        mutes = _list_holds(alert.maintenance, alert.pending_until, windows, previous.mutes if previous else (), at)
        if lag and alert.maintenance and find_covering_window(windows, subjects[0][1], at - lag):
            # An earlier window covered the check at its own time.
            mutes = (structs.replace(mutes[0], at=min(mutes[0].at, at - lag)), *mutes[1:])
        for mark in alert.marks:
            scope = _scope_of(alarm, mark.kind, "shared" if mark.is_shared else "own")
            mutes += (
                Mute(OPERATOR_MARKS[mark.kind], mark.author, find_ack_time(alarm, mark.t), mark.until or NEVER, scope),
            )
        return AlertSpan(
            at,
            subjects[0][1]["state"],
            self._find_routes(subjects, previous, words),
            mutes,
            lag,
            urgency=rank_priority(alert.priority) if alert.priority else 0,
            occurrence=alert.occurrence,
        )

    def _find_routes(
        self, subjects: AlertSubjects, previous: AlertSpan | None, words: Collection[str]
    ) -> tuple[Route, ...]:
        """Remember the result for alerts that no rule can tell apart. A storm has thousands of those."""
        subjects = with_twin_field(self.rules, subjects)
        started = _list_rules(previous) if previous and previous.state else ()
        values = [(team, owners_of(subject), [read(subject) for read in self._readers]) for team, subject in subjects]
        key = repr((values, sorted(started), sorted(words)))
        if (routes := self._routes.get(key)) is None:
            if len(self._routes) >= MAX_CACHED_ROUTES:
                self._routes.clear()
            routes = self._routes[key] = self._match_routes(subjects, started, words)
        return routes

    def _match_routes(
        self, subjects: AlertSubjects, started: Collection[str], words: Collection[str]
    ) -> tuple[Route, ...]:
        routes: dict[str, Route] = {}
        milder: list[list[SubjectMatch]] | None = None
        for index, match in enumerate(match_alert(self.rules, subjects)):
            team, subject = match.team, match.subject
            route = routes.get(team) or Route((), owners_of(subject), team=team)
            rules, continuing = list(route.rules), list(route.continuing)
            for rule in match.rules:
                if rule.id not in self._reporting_ids:
                    continue
                # A rule without ``opened`` begins to page only with one of the changes that it lists.
                is_triggered = any(word in rule.act.on for word in PROBLEM_WORDS.intersection(words))
                is_triggered |= NEW_ALERT in words and rule.act.reports_worse
                begins = rule.act.pages_any_match or is_triggered or rule.id in started or not subject["state"]
                (rules if begins or rule.rule.notifier else continuing).append(rule.id)
            if subject["state"] and len(rules) < len(self._reporting_ids):
                milder = self._match_milder(subjects) if milder is None else milder
                continuing += self._find_continuing(match, [variant[index] for variant in milder])
            routes[team] = Route(
                tuple(dict.fromkeys(rules)),
                route.owners,
                tuple(rule for rule in dict.fromkeys(continuing) if rule not in rules),
                team,
            )
        return tuple(routes.values())

    def _match_milder(self, subjects: AlertSubjects) -> list[list[SubjectMatch]]:
        states = _MILDER_STATES.get(subjects[0][1]["state"], ()) if "state" in self.rules.fields else ()
        return [match_alert(self.rules, with_state(subjects, state)) for state in states]

    def _find_continuing(self, match: SubjectMatch, milder: Sequence[SubjectMatch]) -> list[str]:
        """Return the rules that would match an alert in a state that is no worse, or with another text."""
        rule_ids = [rule.id for variant in milder for rule in variant.rules]
        for rule in self._reading_text:
            subjects = (variant.subject for variant in (match, *milder) if variant.find_taker(rule) is None)
            if rule.act.matches_any_text is not None and any(map(rule.act.matches_any_text, subjects)):
                rule_ids.append(rule.id)
        return [rule_id for rule_id in rule_ids if rule_id in self._reporting_ids]

    def _find_happening(
        self, event: Event, alarm: Alarm, published: Subject, *, words: Collection[str], rev: int, now: float
    ) -> Happening | None:
        is_action = isinstance(event, Action)
        if not is_action and not self._forwarding and _UPDATE_WORDS.isdisjoint(words):
            return None
        # Automatic actions, such as the end of a snooze, apply to a whole group at once.
        is_alone = is_action and event.author != SYSTEM and not event.extra.get(WITH_CAUSE)
        is_reported_with_group = alarm.cause is not None and not is_alone and alarm.cause.since < now
        subscribed = {
            rule.id for rule in self._forwarding if not rule.act.on.isdisjoint(words) and not is_reported_with_group
        }
        matching = match_alarm(self.rules, published).rules if subscribed else []
        rules = tuple(rule.id for rule in matching if rule.id in subscribed)
        request = find_request(event, published)
        # After a Resolve, the marks of the remaining alerts show on the alarm again, but nobody has set them now.
        marks = (step["type"] for step in published["steps"] if is_action and not isinstance(event, Resolve))
        mute = next((mark for mark in marks if mark in OPERATOR_MARKS), "")
        if not (rules or request or mute) and _UPDATE_WORDS.isdisjoint(words):
            return None
        return Happening(
            rev=rev,
            at=now,
            event_id=event.event_id,
            owners=owners_of(published) if rules or request else (),
            words=tuple(word for word in words if word in _UPDATE_WORDS or (rules and word == RESOLVED)),
            steps=tuple(published["steps"]),
            rules=rules,
            muted_by=speaker(event) if mute else "",
            mute=mute,
            from_message=str(event.extra.get(FROM_MESSAGE, "")) if is_alone else "",
            request=request,
        )


def find_request(event: Event, published: Subject) -> PageRequest | None:
    """Return whom an operator asks to notify with an event. For an action on a group, only its cause notifies."""
    if not isinstance(event, PageSomebody | Escalate | Assign) or not published["steps"] or event.extra.get(WITH_CAUSE):
        return None
    step, scope = published["steps"][0], event.extra.get(CHANGE_SCOPE)
    return PageRequest(
        kind=event_type(event),
        to=(event.assignee,) if isinstance(event, Assign) else tuple(event.recipients.split()),
        author=step["author"],
        note=event.output,
        at=step["t"],
        change_scope=tuple(map(str, scope)) if isinstance(scope, list) else None,
    )


def can_continue(history: PagingHistory, now: float) -> bool:
    """Whether a new alarm would continue the history of a resolved one, because its check failed a moment ago."""
    ended = (alert.spans[-1] for alert in history.alerts)
    return any(not span.is_final and now < span.at + RECOVERY_TIME for span in ended)


def _describe_order(rules: Rules) -> list[object]:
    """Return what decides which rules take alerts from others. It is empty if none does."""
    if not any(rule.rule.final or rule.rule.otherwise for rule in rules.rules):
        return []
    ordered = ((rule.rule, rule.act.handles_problems) for rule in rules.rules if rule.act.can_be_skipped)
    return [(rule.id, rule.selector(), rule.priority, rule.final, rule.otherwise, handles) for rule, handles in ordered]


def _start_history(alarm: Alarm, at: float) -> PagingHistory:
    return PagingHistory(
        id=alarm.id,
        phases=_record_phase((), alarm, RuleSet(), at),
        closed_at=alarm.resolved or 0.0,
        is_manual=(alarm.connector, alarm.connector_name) == PAGE_SOURCE,
    )


def _continue_history(earlier: PagingHistory | None, alarm: Alarm, now: float) -> PagingHistory:
    if earlier is not None and can_continue(earlier, now):
        return structs.replace(earlier, reopened_at=now)
    return PagingHistory(id=alarm.id, is_manual=(alarm.connector, alarm.connector_name) == PAGE_SOURCE)


def _may_be_twin(alert: Alert, changed: Iterable[Alert]) -> bool:
    """Whether an alert is a warning whose rules can depend on one of the changed alerts."""
    others = (other for other in changed if other.id != alert.id)
    return alert.state == _WARNING and any(differ_only_in_severity(alert.labels, other.labels) for other in others)


def _list_rules(span: AlertSpan) -> set[str]:
    return {rule for route in span.routes for rule in route.rules}


def _replace_last_span(alert: AlertHistory, span: AlertSpan) -> AlertHistory:
    """Replace the last span after an edit of the rules.

    Newly matching rules are also added to the earlier spans of the same problem, so that its earlier pages still count.
    """
    spans = [*alert.spans[:-1], span]
    added = _list_rules(span) - _list_rules(alert.spans[-1])
    for index, other in reversed(list(enumerate(alert.spans[:-1]))):
        if other.is_final or (not other.state and other.at + RECOVERY_TIME <= spans[index + 1].at):
            break
        if other.state:
            spans[index] = structs.replace(other, routes=_add_rules(other.routes, added, span.routes))
    return structs.replace(alert, spans=tuple(spans))


def _add_rules(routes: Iterable[Route], rule_ids: Set[str], newer: Iterable[Route]) -> tuple[Route, ...]:
    """Add some rules to the routes of the teams for which a newer route has them."""
    by_team = {route.team: route for route in routes}
    for new in newer:
        route = by_team.get(new.team) or Route((), new.owners, team=new.team)
        rules = dict.fromkeys([*route.rules, *(rule for rule in new.rules if rule in rule_ids)])
        by_team[new.team] = structs.replace(route, rules=tuple(rules))
    return tuple(by_team.values())


def _forget_rules(alert: AlertHistory, rule_ids: Set[str]) -> AlertHistory:
    """End an alert's problems under the rules that an edit has taken it out of. *Unknown* must not continue them."""

    def remove_from(route: Route) -> Route:
        rules = tuple(rule for rule in route.rules if rule not in rule_ids)
        continuing = tuple(rule for rule in route.continuing if rule not in rule_ids)
        return structs.replace(route, rules=rules, continuing=continuing)

    return structs.replace(
        alert,
        spans=tuple(structs.replace(span, routes=tuple(map(remove_from, span.routes))) for span in alert.spans),
        folded=tuple(problem for problem in alert.folded if problem.rule not in rule_ids),
    )


def _describe(known: AlertHistory, alarm: Alarm, alert: Alert) -> AlertHistory:
    return structs.replace(known, text=alert.output[:MAX_TEXT], count=alert.count) if alarm.alerts else known


def _round_lag(lag: float | None, previous: AlertSpan | None) -> int:
    """Only a check has a time at its source. Any other event goes on with the lag of the last check."""
    if lag is None:
        return previous.lag if previous else 0
    return round(lag) if lag >= MIN_LAG else 0


def _drop_old_alerts(alerts: Collection[AlertHistory], now: float) -> tuple[AlertHistory, ...]:
    if len(alerts) == 1:
        return tuple(alerts)
    ended = sorted((alert.spans[-1].at, alert.id) for alert in alerts if not alert.spans[-1].state)
    dropped = {alert_id for at, alert_id in ended if at < now - ENDED_ALERTS_KEPT}
    dropped.update(alert_id for _, alert_id in ended[:-MAX_ENDED_ALERTS])
    return tuple(alert for alert in alerts if alert.id not in dropped)


def _scope_of(alarm: Alarm, kind: str, otherwise: MuteScope) -> MuteScope:
    return "with_cause" if kind in alarm.with_cause and alarm.cause_id else otherwise


def _list_holds(
    window: Maintenance | None, pending_until: float | None, windows: Windows, earlier: Iterable[Mute], now: float
) -> tuple[Mute, ...]:
    """Return the mutes of a maintenance window and of a delay rule. ``earlier`` are those of the last span or phase."""
    mutes = () if pending_until is None else (Mute("pending", until=pending_until),)
    if window is None:
        return mutes
    known = next((mute for mute in earlier if mute.window == window.window), None) or _start_mute(window, windows, now)
    scope: MuteScope = "silence" if window.is_silence else "own"
    return (structs.replace(known, author=window.author, until=window.until or NEVER, scope=scope), *mutes)


def _start_mute(window: Maintenance, windows: Windows, now: float) -> Mute:
    loaded = next((loaded for loaded in windows.rules if loaded.id == window.window), None)
    # A check from before the window can arrive during it. Its problem is then not the window's to mute.
    period = loaded and loaded.schedule.at(now)
    selects_alerts = loaded is not None and not _FIELDS_OF_ALERT.isdisjoint(fields_in(loaded.rule.selector()))
    at = max(period.start, 0.0) if period else now
    return Mute("maintenance", at=at, window=window.window, selects_alerts=selects_alerts)


def _record_phase(
    phases: tuple[Phase, ...], alarm: Alarm, windows: Windows, now: float, event: Event | None = None
) -> tuple[Phase, ...]:
    last = phases[-1] if phases else None
    mutes = _list_holds(alarm.maintenance, alarm.pending_until, windows, last.mutes if last else (), now)
    if alarm.ack or alarm.snooze or alarm.cancel:
        ends = {"ack": alarm.ack_expires, "snooze": alarm.snooze.until if alarm.snooze else None}
        for kind, reason in OPERATOR_MARKS.items():
            if (mark := getattr(alarm, kind)) is not None:
                at = find_ack_time(alarm, mark.t)
                mute = Mute(reason, mark.author, at, ends.get(kind) or NEVER, _scope_of(alarm, kind, "own"))
                same = (other for other in (last.mutes if last else ()) if (other.reason, other.at) == (reason, at))
                selects_alerts = next(
                    (other.selects_alerts for other in same), at == mark.t and not _is_on_whole_alarm(event)
                )
                mutes += (structs.replace(mute, selects_alerts=selects_alerts),)
    cause_id = alarm.cause_id
    phase = Phase(
        now,
        is_failing=alarm.open and bool(alarm.state),
        cause=cause_id,
        joined_at=(last.joined_at if last and last.cause == cause_id else now) if cause_id else 0.0,
        mutes=mutes,
        similar=alarm.similar_key,
        is_flapping=alarm.unstable is not None and alarm.unstable.status == FLAPPING,
        is_left_to_cause=alarm.cause is not None and alarm.cause.is_left_to_cause,
        is_dismissed=not alarm.open and bool(alarm.state),
        informs_team=alarm.cause is not None and alarm.cause.informs_team,
    )
    if last is not None and structs.replace(last, at=now) == phase:
        return phases
    return _drop_oldest_phase((*phases, phase)) if len(phases) >= MAX_PHASES else (*phases, phase)


def _drop_oldest_phase(phases: tuple[Phase, ...]) -> tuple[Phase, ...]:
    """Drop one phase, but keep those in which the alarm joined and left its latest cause.

    The alarm's escalation steps count from the page about that cause.
    """
    is_latest_cause = phases[0].cause and not phases[1].mutes and not any(phase.cause for phase in phases[1:])
    return (*phases[:2], *phases[3:]) if is_latest_cause else phases[1:]


def _is_on_whole_alarm(event: Event | None) -> bool:
    """Whether an event is an action on the whole alarm, as opposed to a check or an action on one alert."""
    if isinstance(event, AlertAction) and (event.alert_fingerprint or event.extra.get(OWN_ALERT_ONLY)):
        return False
    return isinstance(event, Action) and not isinstance(event, Resolve | AlertsEnd)


def _append_happening(happenings: tuple[Happening, ...], new: Happening) -> tuple[Happening, ...]:
    """Keep the newest happenings, and the older ones that still decide who is paged.

    Those are the pages by hand, the mutes that have ended such pages, and the last removal of an acknowledgement.
    """
    happenings = (*happenings, new)
    older = happenings[:-MAX_HAPPENINGS]
    lasting = [happening for happening in older if happening.request or happening.mute]
    while lasting and not lasting[0].request:
        del lasting[0]
    last_removal = [happening for happening in older if is_ack_removal(happening)][-1:]
    kept = {happening.rev for happening in (*lasting[-MAX_REQUESTS:], *last_removal)}
    return (*(happening for happening in older if happening.rev in kept), *happenings[-MAX_HAPPENINGS:])
