"""Turns the tracked alerts of a notice into problems, which are then paged like the followers of a cause."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.notice import Notice, Problem, TrackedAlert
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.rule import CompiledRule
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import WEIGHTS


class AlertProblems:
    """Sorts the alerts that one rule tracks by what they need now. ``after`` is the rule's delay, in seconds."""

    def __init__(self, notice: Notice, rule: CompiledRule, situation: Situation, *, after: float) -> None:
        self._notice, self._rule, self._situation, self._after = notice, rule, situation, after
        self._firing = [tracked for tracked in notice.alerts if tracked.is_firing]
        # A mark that came with the cause is weighed by the cause's notice.
        alarm = situation.alarm
        of_group = {OPERATOR_MARKS[name] for name in alarm.with_cause} if alarm.cause is not None else ()
        self._unmuted = [tracked for tracked in self._firing if not tracked.mute or tracked.mute.reason in of_group]

    @property
    def due_at(self) -> float | None:
        return min((tracked.since + self._after for tracked in self._unmuted or self._firing), default=None)

    @property
    def mute(self) -> Verdict | None:
        """Why the rule's alerts are muted, if all of them are."""
        return self._firing[0].mute if self._firing and not self._unmuted else None

    @property
    def awaits_return(self) -> bool:
        """Whether muted alerts fire while one that nobody muted is in a short break. Its escalation only pauses."""
        alarm, now = self._situation.alarm, self._situation.now
        muted_at = holds.last_mute_time(alarm) or 0.0
        unmuted = (tracked for tracked in self._notice.alerts if tracked.mute is None and now < tracked.ends_at)
        # The muted alerts may be ones that this rule does not match.
        is_alarm_muted = bool(alarm.state and (muted_at or alarm.maintenance))
        are_others_muted = self.mute is not None or (is_alarm_muted and not self._firing)
        return are_others_muted and any(muted_at < (tracked.break_at or 0.0) for tracked in unmuted)

    def set_timers(self) -> None:
        for tracked in self._firing:
            if not self._is_due(tracked):
                self._notice.wake_by(tracked.since + self._after)

    def find_due(self) -> list[TrackedAlert]:
        return [tracked for tracked in self._unmuted if self._is_due(tracked)]

    def find_ended(self) -> list[TrackedAlert]:
        """Return the alerts that ended before a page named them. Once none fires, ``past_problems`` reports them."""
        return [tracked for tracked in self._notice.alerts if tracked.needs_report] if self._firing else []

    def find_acknowledged_by_others(self) -> list[TrackedAlert]:
        """Return the alerts whose recipients still need one page, although the alarm was acknowledged.

        Whoever acknowledged may have been paged for another alert. That is ruled out for the recipients of all alerts.
        """
        handled = [tracked for tracked in self._firing if tracked.mute and tracked.mute.stage == "handled"]
        if not handled:
            return []
        situation = self._situation
        marked = [alert for alert in firing_alerts(situation.alarm) if alert.marks]
        marked_at = {alert.id: min(mark.t for mark in alert.marks) for alert in marked}
        shared_ids = {alert.id for alert in marked if all(mark.is_shared for mark in alert.marks)}
        unannounced = []
        for owners, alerts in self.group_by_owners(handled).items():
            # A window may have muted an alert before the acknowledgement did.
            muted_at = min(max(tracked.muted_at, marked_at.get(tracked.id, 0.0)) for tracked in alerts)
            own_ids = {tracked.id for tracked in self._notice.alerts if self.owners_of(tracked) == owners}
            had_other_alerts = any(
                other.id not in own_ids and other.joined_at <= muted_at <= (other.break_at or muted_at)
                for notice in situation.notices
                for other in notice.alerts
            )
            was_paged = any(tracked.is_reported or tracked.paged for tracked in alerts)
            if had_other_alerts and not was_paged and not self._was_paged_by_other_rule(alerts, owners):
                for tracked in alerts:
                    # If another rule has paged for this alert since it began, do not page again.
                    tracked.is_owed_page, tracked.news_at = True, tracked.joined_at
            unannounced += [
                tracked
                for tracked in alerts
                if (tracked.is_owed_page and not tracked.is_reported)
                or (had_other_alerts and self._was_sent_only_to_fallback(tracked, owners))
            ]
        return [tracked for tracked in unannounced if tracked.id in shared_ids and self._is_due(tracked)]

    def owners_of(self, tracked: TrackedAlert) -> tuple[str, ...]:
        return self._situation.filter_owners(self._situation.owners_of_alert(tracked), self._rule)

    def group_by_owners(self, alerts: Iterable[TrackedAlert]) -> dict[tuple[str, ...], list[TrackedAlert]]:
        groups: dict[tuple[str, ...], list[TrackedAlert]] = {}
        for tracked in alerts:
            groups.setdefault(self.owners_of(tracked), []).append(tracked)
        return groups

    def build_problem(self, tracked: TrackedAlert, of_alarm: Problem) -> Problem:
        return structs.replace(
            of_alarm,
            owners=self._situation.owners_of_alert(tracked),
            severity=WEIGHTS[tracked.state],
            due_at=tracked.since + self._after,
            alert_id=tracked.id,
            news_at=tracked.news_at,
        )

    def summarise_for_cause(self, of_alarm: Problem, alerts: Iterable[TrackedAlert]) -> Problem:
        """Return a follower's problem with one part for each set of recipients of these alerts."""
        parts = [
            structs.replace(
                of_alarm,
                owners=self._situation.owners_of_alert(group[0]),
                severity=max(WEIGHTS[tracked.state] for tracked in group),
                due_at=min(tracked.since for tracked in group) + self._after,
                joined_at=max(of_alarm.joined_at, *(tracked.joined_at for tracked in group)),
                changed_at=max(of_alarm.changed_at, *(tracked.changed_at for tracked in group)),
            )
            for group in self.group_by_owners(alerts).values()
        ]
        return structs.replace(parts[0], other_teams=tuple(parts[1:])) if parts else of_alarm

    def _was_paged_by_other_rule(self, alerts: Collection[TrackedAlert], owners: tuple[str, ...]) -> bool:
        """Whether all first recipients of these alerts have received a page about each, perhaps through a cause."""
        situation = self._situation
        paged: dict[str, set[str]] = {tracked.id: set() for tracked in alerts}
        for other in (other for notice in situation.notices for other in notice.alerts if other.id in paged):
            paged[other.id].update(other.paged)
        names = situation.directory.audience(self._rule.rule.to, owners, situation.now).responsible
        return bool(names) and all(received.issuperset(names) for received in paged.values())

    def _was_sent_only_to_fallback(self, tracked: TrackedAlert, owners: tuple[str, ...]) -> bool:
        """Whether the fallback got an alert while it was waiting for the next summary to its own recipients."""
        directory, now = self._situation.directory, self._situation.now
        tiers = directory.for_problem(tracked.joined_at).fallback_tiers(now)
        fallback = directory.audience([address for tier in tiers for address in tier], owners, now).destinations
        if not tracked.paged or any(name not in fallback for name in tracked.paged):
            return False
        names = directory.audience(self._rule.rule.to, owners, now).destinations
        pages = [recipient.page for recipient in self._notice.recipients if recipient.name in names and recipient.page]
        return bool(pages) and all(page.at < tracked.joined_at for page in pages)

    def _is_due(self, tracked: TrackedAlert) -> bool:
        return tracked.since + self._after <= self._situation.now


def name_alerts(
    context: MessageContext, situation: Situation, *, alert_ids: Collection[str | None], paged_at: float
) -> MessageContext:
    """Add to a page's context the alerts that it pages for. ``paged_at`` is the time of the recipient's last page."""
    tracked_alerts = [tracked for notice in situation.notices for tracked in notice.alerts]
    firing = {tracked.id: tracked for tracked in tracked_alerts if tracked.is_firing and tracked.id in alert_ids}
    ranked = sorted(
        firing.values(), key=lambda alert: (alert.news_at > paged_at, WEIGHTS[alert.state], alert.changed_at)
    )
    # Rules share pages, so each page names the ended alerts of all of them.
    ended = {tracked.id: tracked for tracked in tracked_alerts if tracked.needs_report and tracked.news_at > paged_at}
    return structs.replace(
        context,
        alerts=tuple(tracked.id for tracked in reversed(ranked)),
        new_alerts=sum(tracked.count for tracked in (firing | ended).values() if tracked.news_at > paged_at),
        ended_alerts=tuple(
            tracked.text if tracked.count == 1 else f"{tracked.text} (+{tracked.count - 1})"
            for tracked in ended.values()
        ),
    )
