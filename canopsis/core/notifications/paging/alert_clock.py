"""Tracks each alert that matches a paging rule: how long it has fired, and whether a delivered page has named it.

The clocks run like that of a whole alarm in ``problem_clock.py``. For the rule, the alarm fails while one of its
tracked alerts does. An alarm with only plain checks has no tracked alerts.
"""

from __future__ import annotations

from collections.abc import Collection
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import Alert
from canopsis.core.alarms.alerts import Subject, firing_alerts, subjects_by_team
from canopsis.core.notifications.messages.wording import title_of
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.alert_matching import MAX_TEXT, match_alert
from canopsis.core.notifications.paging.changes import AlarmChange, AlertMatch
from canopsis.core.notifications.paging.notice import RECOVERY_TIME, EscalationRun, Notice, Progress, TrackedAlert
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.status import STATES, WEIGHTS

MAX_ENDED_ALERTS = 500
"""A notice keeps this many alerts that have ended. Older ones that still need a report are only counted."""

_UNKNOWN = STATES.index("unknown")


def is_no_better(state: int, matched_state: int) -> bool:
    """Whether a problem goes on in a state that its rule does not match, because that is worse or unknown."""
    return matched_state not in (0, state) and (state == _UNKNOWN or WEIGHTS[state] > WEIGHTS[matched_state])


def differs_only_in_text(notice: Notice, rule: ActiveRule, subject: Subject, *, earlier_output: str) -> bool:
    """Whether a subject would match with the text that matched before. Another text does not end a problem."""
    if not rule.act.text_fields or not subject["state"]:
        return False
    state = (
        notice.clock.matched_state if is_no_better(subject["state"], notice.clock.matched_state) else subject["state"]
    )
    # If the sender was down, it has not seen the text that matched.
    return rule.matches({**subject, **(notice.clock.matched_texts or {"output": earlier_output}), "state": state})


class AlertClocks:
    """Updates the tracked alerts of one notice, first from the alarm's changes and then from its present state."""

    def __init__(self, notice: Notice, rule: ActiveRule, situation: Situation) -> None:
        self._notice, self._rule, self._situation = notice, rule, situation
        self._by_id: dict[str, dict[str, TrackedAlert]] = {}
        for tracked in notice.alerts:
            self._by_id.setdefault(tracked.id, {})[tracked.team] = tracked
        self._note_deliveries()

    def apply_change(self, change: AlarmChange) -> AlarmChange:
        """Record a change. Return it with the state and the mute of those alerts that the rule matches."""
        if change.state is None or not (change.alerts or self._notice.alerts):
            return change
        self._observe_all(change.alerts or self._find_plain_check(change), at=change.at, is_complete=not change.state)
        state, is_muted = self._summarise()
        matching = (self._notice.rule,) if state else ()
        return structs.replace(change, state=state, matching=matching, is_muted=change.is_muted or is_muted)

    def _find_plain_check(self, change: AlarmChange) -> list[AlertMatch]:
        """Return a match for a plain check that fails after the alerts have ended. Its changes list no alerts."""
        have_ended = all((tracked.break_at or inf) <= change.at for tracked in self._notice.alerts)
        if not change.state or not have_ended or change.is_muted or not change.matches(self._notice.rule):
            return []
        text = self._situation.alarm.output[:MAX_TEXT]
        return [AlertMatch("", change.state, rules=(self._notice.rule,), since=change.at, text=text)]

    def apply_present(self) -> tuple[int, bool]:
        """Record the alarm as it is now. Return the worst state of its matching alerts, and whether all are muted."""
        alarm, notice, now = self._situation.alarm, self._notice, self._situation.now
        alerts = firing_alerts(alarm) if alarm.open else []
        self._observe_all([self._match(alert) for alert in alerts], at=now, is_complete=True)
        for tracked in notice.alerts if alarm.maintenance is not None else ():
            if tracked.mute is None and (tracked.break_at or now) < alarm.maintenance_since:
                # Maintenance began while the alert was briefly OK. Count it as muted, so a new failure pages again.
                tracked.mute, tracked.muted_at = holds.check_maintenance(self._situation.alert), now
        # The entity's next alarm takes over the alerts that had only just ended when it opened. Compare with that time,
        # because it can be long ago if the sender was down.
        needed_at = self._situation.next_alarm_at or now
        kept = [tracked for tracked in notice.alerts if needed_at < tracked.kept_until or tracked.needs_report]
        notice.alerts = _limit_ended_alerts(kept)
        return self._summarise()

    def _match(self, alert: Alert) -> AlertMatch:
        def find_rules(subject: Subject) -> list[str]:
            return [self._notice.rule] if self._rule.matches(subject) else []

        return match_alert(self._situation.alert, alert, find_rules)

    def _summarise(self) -> tuple[int, bool]:
        firing = [tracked for tracked in self._notice.alerts if tracked.is_firing]
        state = max((tracked.state for tracked in firing), key=WEIGHTS.__getitem__, default=0)
        return state, bool(firing) and all(tracked.mute for tracked in firing)

    def _note_deliveries(self) -> None:
        notice, situation = self._notice, self._situation
        pages = {recipient.name: recipient.delivered for recipient in notice.recipients if recipient.delivered}
        of_any_rule = (recipient.delivered for other in situation.notices for recipient in other.recipients)
        last_page_at = max((page.at for page in of_any_rule if page), default=0.0)
        for tracked in notice.alerts if last_page_at else ():
            named_by = {name for name, page in pages.items() if page.at >= tracked.news_at}
            for run in self._find_runs(tracked):
                named = [name for name in run.audience if name in named_by]
                if tracked.is_firing or not tracked.is_reported:
                    tracked.paged = tuple(dict.fromkeys((*tracked.paged, *named)))
                relies_on_other_rules = not run.audience and not run.unnotified and last_page_at >= tracked.news_at
                if relies_on_other_rules or any(name not in run.bystanders for name in named):
                    tracked.waited += 0.0 if tracked.is_reported else self._seconds_due(tracked)
                    tracked.is_reported, tracked.is_owed_page = True, False

    def _seconds_due(self, tracked: TrackedAlert) -> float:
        """Return for how long the alert has needed a new page, beyond the rule's delay and the start of its hours."""
        due_at = max(tracked.news_at, tracked.since + self._rule.act.after)
        period = self._rule.schedule.next(due_at)
        return 0.0 if period is None else max(0.0, self._situation.now - max(due_at, period.start))

    def _find_runs(self, tracked: TrackedAlert) -> list[EscalationRun]:
        owners = self._situation.filter_owners(self._situation.owners_of_alert(tracked), self._rule.act)
        return [run for run in self._notice.runs if run.serves(owners)]

    def _observe_all(self, matches: Collection[AlertMatch], *, at: float, is_complete: bool) -> None:
        """Apply some matches. With ``is_complete``, all other alerts have ended."""
        notice = self._notice
        takes_over_clock = notice.clock.is_failing and not notice.alerts
        if not notice.alerts and any(self._responsible_teams(match) for match in matches):
            self._adopt_paused_check(at)
        for match in matches:
            by_team, teams = self._by_id.setdefault(match.id, {}), self._responsible_teams(match)
            for team in dict.fromkeys((*teams, *by_team)):
                tracked = by_team.get(team)
                if tracked is None:
                    is_known = takes_over_clock and match.since <= notice.clock.began_at
                    tracked = by_team[team] = self._adopt(match, team) if is_known else self._begin(match, team, at)
                    notice.alerts.append(tracked)
                # The last round may have read the alarm before this change reached the feed.
                if at >= tracked.observed_at or at == self._situation.now:
                    self._observe(tracked, match, matches_rule=team in teams, at=at)
        for alert_id in self._by_id.keys() - {match.id for match in matches} if is_complete else ():
            for tracked in self._by_id[alert_id].values():
                if at >= tracked.observed_at or at == self._situation.now:
                    self._observe(tracked, AlertMatch(alert_id, 0), matches_rule=False, at=at)

    def _responsible_teams(self, match: AlertMatch) -> list[str]:
        """Return the teams for which the rule pages an alert. The team of its entity has an empty name here."""
        rule_id, situation = self._notice.rule, self._situation
        if rule_id not in match.team_rules:
            return [""] if rule_id in match.rules else []
        if rule_id not in match.rules:
            return [match.team]
        if not situation.filter_owners((f"team:{match.team}",), self._rule.act):
            return [""]
        if not situation.alarm.team:
            # Even an undeclared team is responsible, or a chat room in the same step would stand in for it.
            return [match.team]
        exists = match.team in situation.directory.teams or match.team in situation.directory.contacts
        return ["", match.team] if exists else [""]

    def _begin(self, match: AlertMatch, team: str, at: float) -> TrackedAlert:
        since = at - self._inherited_seconds(match, team, at)
        tracked = TrackedAlert(id=match.id, team=team, since=since, joined_at=at, occurrence=match.occurrence)
        self._note_news(tracked, at)
        return tracked

    def _adopt(self, match: AlertMatch, team: str) -> TrackedAlert:
        """Track an alert for which the notice was already paging: a plain check, or one from before an upgrade."""
        notice = self._notice
        return TrackedAlert(
            id=match.id,
            team=team,
            since=notice.clock.since or 0.0,
            news_at=notice.clock.began_at,
            occurrence=match.occurrence,
            worst_state=match.state,
            urgency=match.urgency,
            is_reported=notice.updates.is_reported and not team,
        )

    def _adopt_paused_check(self, at: float) -> None:
        """Keep the clock of a plain check that has just recovered, so that its failures add up if it returns."""
        notice = self._notice
        if notice.clock.break_at is not None and at < notice.clock.break_at + RECOVERY_TIME:
            tracked = self._adopt(AlertMatch("", notice.clock.worst_state), "")
            tracked.break_at, tracked.was_due = notice.clock.break_at, notice.waits.was_due
            # If nobody was notified of the check, the next page lists it as ended and needs a text for it. The
            # check's output is no longer available if it belonged to an earlier alarm.
            is_same_alarm = self._situation.alarm.created <= notice.clock.break_at
            text = self._situation.alarm.initial_output if is_same_alarm else title_of(self._situation.alert)
            tracked.text, tracked.observed_at = text[:MAX_TEXT], notice.clock.break_at
            self._by_id[""] = {"": tracked}
            notice.alerts.append(tracked)

    def _inherited_seconds(self, match: AlertMatch, team: str, at: float) -> float:
        """Return how much of the rule's delay a new alert has already waited.

        Some sources give each failure of a crash loop a new key, and these failures must still add up. A warning
        that turns critical often gets a new key too, and does not wait again.
        """
        after, notice = self._rule.act.after, self._notice
        seconds = [0.0]
        for other in notice.alerts:
            if other.team == team and at < other.ends_at:
                fired_for = (other.break_at or at) - other.since
                adds_up = other.mute is None and (fired_for < after or not other.is_firing)
                if adds_up or WEIGHTS[match.state] > WEIGHTS[other.state]:
                    seconds.append(fired_for)
        return min(max(seconds), after)

    def _observe(self, tracked: TrackedAlert, match: AlertMatch, *, matches_rule: bool, at: float) -> None:
        tracked.was_due = tracked.was_due or self._was_due_before(tracked, at)
        if not matches_rule and not self._goes_on(tracked, match, at):
            if match.is_resolved:
                # A person resolved the alert. Backdate its recovery, so that the next report starts a new problem.
                tracked.break_at, tracked.observed_at = at - RECOVERY_TIME, at
            elif tracked.is_firing:
                tracked.break_at = tracked.observed_at = at
                steps = [self._notice.escalation.progress, *(run.progress for run in self._find_runs(tracked))]
                tracked.progress = Progress.furthest(steps)
                tracked.is_reported = tracked.is_reported or self._was_named_at_same_severity(tracked)
            if match.mute is not None and match.mute.reason == "maintenance" and tracked.mute is None:
                tracked.mute, tracked.muted_at = match.mute, at
            return

        if tracked.break_at is not None:
            self._resume(tracked, match, at, paused_for=at - tracked.break_at)
        if match.occurrence > tracked.occurrence:
            tracked.joined_at, tracked.waited = at, 0.0
            self._note_news(tracked, at)
        is_worse = WEIGHTS[match.state] > WEIGHTS[tracked.worst_state] or 0 < tracked.urgency < match.urgency
        if is_worse:
            tracked.changed_at = at  # Under any rule, an earlier acknowledgement of its group no longer covers it.
        if is_worse and self._rule.act.reports_worse:
            self._note_news(tracked, at)
        elif tracked.mute is not None and match.mute is None and not self._stays_muted_with_group(tracked, match):
            changed_at = tracked.changed_at
            self._note_news(tracked, at)
            has_ack_expired = tracked.mute.reason == "acknowledged" and at >= (tracked.mute.until or inf)
            has_run_out = has_ack_expired or tracked.mute.reason in ("snoozed", "maintenance")
            if has_run_out and match.state == tracked.state and not is_worse:
                # The alert itself has not changed, so an acknowledgement of its group still covers it.
                tracked.changed_at = changed_at
        if match.mute is not None and tracked.mute is None:
            tracked.muted_at = tracked.observed_at = at
            tracked.was_due = tracked.is_owed_page = False

        tracked.state, tracked.mute, tracked.count = match.state, match.mute, match.count
        tracked.occurrence, tracked.urgency = match.occurrence, max(tracked.urgency, match.urgency)
        tracked.worst_state = max(tracked.worst_state, match.state, key=WEIGHTS.__getitem__)
        if matches_rule:
            tracked.matched_state, tracked.text = match.state, match.text

    def _stays_muted_with_group(self, tracked: TrackedAlert, match: AlertMatch) -> bool:
        """Whether a mute of its group still covers an unchanged alert that was paged apart from that group."""
        situation, cause = self._situation, self._situation.cause
        if cause is None:
            return False
        muted_at = situation.now if cause.maintenance is not None else holds.last_mute_time(cause)
        was_paged_as_it_is = situation.is_independent and tracked.is_reported and match.state == tracked.state
        return was_paged_as_it_is and max(tracked.changed_at, situation.joined_at(self._notice)) <= (muted_at or 0.0)

    def _was_named_at_same_severity(self, tracked: TrackedAlert) -> bool:
        """Whether its recipients got a page that named the alert, and was as severe as the alert has since become."""
        names = {name for run in self._find_runs(tracked) for name in run.audience if name not in run.bystanders}
        named_to = names.intersection(tracked.paged)
        pages = (recipient.delivered for recipient in self._notice.recipients if recipient.name in named_to)
        since, severity = tracked.joined_at, WEIGHTS[tracked.worst_state]
        return not tracked.muted_at and any(page and page.at >= since and page.severity >= severity for page in pages)

    def _goes_on(self, tracked: TrackedAlert, match: AlertMatch, at: float) -> bool:
        """Whether an alert that no longer matches is still the same problem."""
        if not match.state or at >= tracked.ends_at:
            return False
        if is_no_better(match.state, tracked.matched_state):
            return True
        alerts = firing_alerts(self._situation.alarm) if self._rule.act.text_fields else ()
        alert = next((alert for alert in alerts if alert.id == tracked.id), None)
        subjects = () if alert is None else subjects_by_team(self._situation.alert, alert)
        return any(
            differs_only_in_text(self._notice, self._rule, subject, earlier_output=tracked.text)
            for team, subject in subjects
            if team == tracked.team
        )

    def _resume(self, tracked: TrackedAlert, match: AlertMatch, at: float, *, paused_for: float) -> None:
        is_new_problem = at >= tracked.ends_at
        if is_new_problem:
            tracked.was_due, tracked.waited = tracked.needs_report, 0.0
            tracked.since, tracked.joined_at = at - self._inherited_seconds(match, tracked.team, at), at
            tracked.worst_state, tracked.urgency, tracked.paged, tracked.progress = 0, 0, (), None
        else:
            tracked.since += max(0.0, paused_for)
            if tracked.was_due:
                self._restore_progress(tracked)
        pages = (recipient.page for notice in self._situation.notices for recipient in notice.recipients)
        if is_new_problem or not tracked.was_due:
            self._note_news(tracked, at)
        elif any(page and page.at >= at - paused_for for page in pages):
            # A page that went out while this alert was briefly OK did not list it, so announce it again.
            tracked.news_at = self._situation.now
        tracked.break_at, tracked.observed_at, tracked.changed_at = None, at, at

    def _restore_progress(self, tracked: TrackedAlert) -> None:
        """Continue at the alert's last step, if its escalation ended with its alarm or its group during its break."""
        runs = self._find_runs(tracked)
        if not runs:
            self._notice.escalation.progress = Progress.furthest([self._notice.escalation.progress, tracked.progress])
        for run in runs:
            if run.escalates and run.started_at > (tracked.break_at or 0.0):
                run.catch_up([tracked.progress])

    def _note_news(self, tracked: TrackedAlert, at: float) -> None:
        # A page from between ``at`` and this round can have been built before the change was stored.
        tracked.news_at, tracked.is_reported = self._situation.now, False
        tracked.changed_at = tracked.observed_at = at

    def _was_due_before(self, tracked: TrackedAlert, at: float) -> bool:
        if not tracked.is_firing or tracked.mute is not None or not self._notice.clock.armed:
            return False
        due_at = tracked.since + self._rule.act.after
        start = max(due_at, self._notice.waits.held_for_repair_until(due_at), tracked.observed_at)
        period = self._rule.schedule.next(start)
        return period is not None and max(start, period.start) < at


def _limit_ended_alerts(alerts: list[TrackedAlert]) -> list[TrackedAlert]:
    ended = [tracked for tracked in alerts if not tracked.is_firing]
    if len(ended) <= MAX_ENDED_ALERTS:
        return alerts
    counters: dict[str, TrackedAlert] = {}
    for tracked in (tracked for tracked in ended[:-MAX_ENDED_ALERTS] if tracked.needs_report):
        # The counter needs an id of its own. Otherwise it would be taken for its first alert if that fires again.
        counter = counters.setdefault(tracked.team, structs.replace(tracked, id=f"counter:{tracked.team}", count=0))
        counter.count += tracked.count
        counter.news_at = max(counter.news_at, tracked.news_at)
    return [*counters.values(), *ended[-MAX_ENDED_ALERTS:], *(tracked for tracked in alerts if tracked.is_firing)]
