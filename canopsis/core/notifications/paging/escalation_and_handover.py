"""Advances one escalation: pages whoever is responsible, and escalates if they do not respond or are unreachable.

The module does not react to events. It compares who should know of the problem now with who has received a page, and
pages those who are missing. Handovers, overrides, edited rules and failed deliveries thus need no special handling,
and advancing an escalation twice does no harm.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum, auto

from msgspec import structs

from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.notifications.happenings import ESCALATED, REPEATED, STATE_WORDS
from canopsis.core.notifications.messages.context import CAME_BACK_AFTER, MessageContext, Occasion, PastProblem
from canopsis.core.notifications.messages.wording import MAX_NAMED
from canopsis.core.notifications.paging.alert_problems import name_alerts
from canopsis.core.notifications.paging.notice import (
    PRIVATE_RECEIVER,
    DeliveryResult,
    EscalationRun,
    Notice,
    Page,
    Problem,
    Recipient,
)
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.resumption import explain_resumption
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.recipients.directory import Audience, Destination, Standing
from canopsis.core.notifications.recipients.receiver import PAGER_NOTIFIERS
from canopsis.core.notifications.rule import DEFAULT_REPEAT, CompiledRule, Mode
from canopsis.core.notifications.verdicts import NAMES_NOBODY, Verdict
from canopsis.core.status import STATES, WEIGHTS

DELIVERY_TIMEOUT = 180.0
"""Seconds after which an undelivered page counts as reaching nobody. The outbox goes on retrying it."""

RETRY_FAILED_AFTER = 900.0
"""Seconds between new pages to a destination whose delivery failed, while nobody else has been reached."""

DUPLICATE_WINDOW = 60.0
"""Seconds within which a destination gets one first page about an alarm, however many rules name it."""

STAYED_DOWN_AFTER = 300.0
"""Seconds that a flapping alarm must stay down to be paged again."""

RECURRING_STAYED_DOWN_AFTER = 660.0
"""In a crash loop, a new alarm inherits the previous alarm's page. It gets its own after failing for this many seconds.

This must be less than the 15 minutes after which the safety check reports a critical alarm without a recent page.
"""

ALERT_SUMMARY_INTERVAL = 300.0
"""Seconds between two pages to one destination about alerts that have joined an alarm."""

MAX_ALERT_WAIT = 540.0
"""A summary comes early once the waits of an alert add up to this. That leaves a minute of the guaranteed ten."""

MIN_GROUP_GROWTH = 5
MIN_GROWTH_INTERVAL = 60.0
"""A flapping cause is paged again when its group has doubled and grown by this many alarms, this often at most."""

_GOT_WORSE = TRANSITION_STEP_TYPES["state", True]
CRITICAL_SEVERITY = WEIGHTS[STATES.index("critical")]


class Reach(Enum):
    """Whether a page to some destinations was delivered, is still being sent, or has failed."""

    REACHED = auto()
    IN_FLIGHT = auto()
    NOBODY = auto()


def _deadline_of(page: Page) -> float:
    """Return the time at which a page that is still undelivered times out, so that the escalation moves on."""
    return (page.waiting_since or page.at) + DELIVERY_TIMEOUT


def _knows_nothing(recipient: Recipient) -> bool:
    """Whether a recipient has neither received a page about the present problem, nor has one pending."""
    page = recipient.page
    return page is None or page.is_past or (page.result is DeliveryResult.FAILED and not recipient.delivered)


class Escalator:
    """Sends the pages that one escalation needs now.

    Attributes:
        reach: Whether any responsible destination has received a page, or is about to.
        obstacles: Why responsible people have not been reached.
        names_people: Whether one of the steps so far names people or pagers.
    """

    def __init__(
        self,
        run: EscalationRun,
        problems: Sequence[Problem],
        *,
        notice: Notice,
        rule: CompiledRule,
        situation: Situation,
    ) -> None:
        self.run = run
        self.problems = problems
        self.notice = notice
        self.rule = rule
        self.reach = Reach.NOBODY
        self.obstacles: list[Verdict] = []
        self.names_people = False
        self._situation = situation
        self._now = situation.now
        self._owners = run.owners or ()
        self._severity = max(problem.severity for problem in problems)
        self._last_joined_at = max(problem.joined_at for problem in problems)
        self._news_times = {problem.news_at for problem in problems} if notice.alerts else {0.0}
        self._news_at = max(self._news_times)
        """When the newest alert joined or got worse."""
        self._directory = situation.directory.for_problem(self._newest_problem_at)
        self._standing = Standing.CHAT_OR_TICKET
        """The highest standing among the steps so far."""
        is_alarm_due = any(problem.alarm_id == notice.alarm_id for problem in problems)
        self._began_at = notice.clock.began_at if is_alarm_due else 0.0
        """When the alarm's own problem began. Followers can keep an escalation going from one problem to the next."""
        if is_alarm_due and (notice.seen.unmuted_at or 0.0) > situation.alarm.failed_at:
            # They can also keep it going through a delay rule, whose end needs a page about the present failure.
            self._began_at = max(self._began_at, situation.alarm.failed_at)
        stayed_down_at = situation.alarm.updated + RECURRING_STAYED_DOWN_AFTER
        self._is_back_for_good = notice.is_recurring and self._now >= stayed_down_at
        needs_own_page = is_alarm_due and self._is_back_for_good
        self._valid_from = max(self._began_at, situation.alarm.created if needs_own_page else 0.0)
        """Pages from before this time no longer count as having reached anybody."""
        self._previous_step = run.step if run.started_at < self._now else -1
        self._responsible: dict[str, Destination] = {}
        self._counting: set[str] = set()
        """The responsible destinations whose deliveries count."""
        self._messages: list[OutgoingMessage] = []

    @property
    def follower_count(self) -> int:
        return len({problem.alarm_id for problem in self.problems} - {self.notice.alarm_id})

    @property
    def must_reach_person(self) -> bool:
        """Whether only a delivery to a person or a pager counts, because the rule names one or is a pager itself."""
        return self.names_people or self.rule.rule.notifier in PAGER_NOTIFIERS

    def advance(self) -> None:
        """Send the pages and reminders that are due. The site's fallback recipients are paged separately."""
        if self.rule.mode is Mode.EVERY_CHANGE:
            audiences = []
            self._follow_private_receiver()
        else:
            audiences = self._notify_steps()
            self.reach = self._reach_of(self._counting)

        if self.run.used_fallback and self.reach is not Reach.REACHED:
            tiers = map(self._resolve, self._fallback_tiers)
            if fallback := next((tier for tier in tiers if self._reach_of(tier.counting) is Reach.REACHED), None):
                self.notice.wake_by(fallback.valid_until)
                audiences.append(fallback)
                for destination in fallback.destinations.values():
                    occasion = self._occasion_for(destination, step=0)
                    if occasion is not None and occasion in ("stayed_down", "new_alerts", "worse"):
                        self._page(destination, fallback, occasion=occasion)
                if self._can_stand_in(fallback):
                    self.reach = self._reach_of(fallback.counting)

        if self.run.escalates:
            self._send_reminders(audiences)
            self._set_timers()

    def notify_fallback(self) -> None:
        """Page the site's fallback recipients, and retry the destinations whose delivery failed."""
        is_first_use = not any(run.used_fallback for run in self.notice.runs)
        for addresses in self._fallback_tiers:
            audience = self._notify_fallback_tier(addresses, is_first_use=is_first_use)
            if self._reach_of(audience.counting) is not Reach.NOBODY:
                break
        self._retry_failed()
        self.reach = self._reach_of(self._counting)

    def _notify_fallback_tier(self, addresses: Sequence[str], *, is_first_use: bool) -> Audience:
        audience = self._resolve(addresses)
        if addresses == self._situation.directory.fallback:
            # A gap in some other team's rota is not why this alarm reached nobody.
            self._note_obstacles(*audience.missing)
        for name, destination in audience.destinations.items():
            # A chat room that got the page beside a person must still learn that the person did not.
            was_bystander = name in self._responsible and name not in self._counting and is_first_use
            occasion = "fallback" if was_bystander else self._occasion_for(destination, step=0)
            page = self._counting_page(name)
            if occasion == "new_alerts" and page is not None and page.result is not DeliveryResult.FAILED:
                self._page(destination, audience, occasion="new_alerts")
            elif occasion is not None:
                self._page(destination, audience, occasion="fallback")
        self.run.used_fallback = self.run.used_fallback or bool(audience.destinations)
        self._note_audience(addresses, audience)
        if self._can_stand_in(audience):
            self._counting.update(audience.counting)
        return audience

    def finish(self) -> None:
        """Save the escalation's current recipients, and add details such as who is paged next to its new messages."""
        run = self.run
        run.audience = list(self._responsible)
        run.bystanders = tuple(name for name in run.audience if name not in self._counting)
        if run.used_fallback:
            # They keep their pages, so that the next gap in the rota does not wake them again.
            names = (name for tier in self._fallback_tiers for name in self._resolve(tier).destinations)
            others = (name for name in dict.fromkeys(names) if name not in self._responsible)
            run.audience += [name for name in others if self._situation.recipients_named(name)]
        if self.reach is Reach.REACHED and self._owners not in self.notice.escalation.announced:
            self.notice.escalation.announced += (self._owners,)

        run.obstacles = tuple(self.obstacles)
        for message in self._messages:
            message.context = self._complete_context(message)

    def unreported_problems(self, problems: Iterable[Problem], *, since: float = 0.0) -> list[Problem]:
        """Return the problems that no delivered page covers, for example because they got worse after it was sent.

        Pages from before ``since`` do not count.
        """
        recipients = (self.notice.find_recipient(name) for name in self._counting)
        delivered = [
            recipient.delivered
            for recipient in recipients
            if recipient and recipient.is_current and recipient.delivered
        ]
        delivered = [page for page in delivered if page.at >= since]
        return [problem for problem in problems if not any(self._covers(page, problem) for page in delivered)]

    def _covers(self, page: Page, problem: Problem) -> bool:
        if problem.alarm_id == self.notice.alarm_id and page.at < self._valid_from:
            return False
        return (
            problem.severity <= page.severity and problem.news_at <= page.at and page.covers_joining(problem.joined_at)
        )

    # Who needs a page

    def _notify_steps(self) -> list[Audience]:
        """Page the recipients of every escalation step up to the one now due. Return each step's recipients."""
        run = self.run
        last_step = len(self.rule.steps) - 1
        run.step = min(run.step, last_step)  # The rule may have lost steps.
        run.flapping = run.flapping or self._situation.is_flapping

        audiences = [self._notify_step(step) for step in range(run.step + 1)]
        while run.step < last_step and self._should_escalate(audiences[-1]):
            run.step += 1
            run.step_at = self._now
            audiences.append(self._notify_step(run.step))
            # Only a new page postpones the reminder. A step may name nobody, or only those who were paged before.
            pages = (self._counting_page(name) for name in audiences[-1].destinations)
            run.reminded_at = max([run.reminded_at, *(page.at for page in pages if page is not None)])

        # Only the steps of the highest standing count. Before the upgrade, a later step of a lower one counted too.
        if self._directory.applies_defaults:
            self._standing = max(audience.standing for audience in audiences)
        for audience in reversed(audiences):
            if self._can_stand_in(audience):
                self._counting.update(audience.counting)
            self.names_people = self.names_people or (audience.names_people and not audience.lacks_team)
            self._standing = max(self._standing, audience.standing)
        return audiences

    def _can_stand_in(self, audience: Audience) -> bool:
        """Whether a page to this audience counts. A chat room does not replace the people of another step."""
        return audience.standing >= (Standing.PERSON if self.must_reach_person else self._standing)

    def _notify_step(self, step: int) -> Audience:
        addresses = self.rule.steps[step].to
        audience = self._resolve(addresses)
        self._note_obstacles(*audience.missing)
        for destination in audience.destinations.values():
            occasion = self._occasion_for(destination, step)
            if occasion == "worse" and (page := self._counting_page(destination.name)) and page.at < self._began_at:
                # This is the first page about the cause's own problem, so reminders count from it.
                self.run.reminded_at = self._now
            if occasion is not None:
                self._page(destination, audience, occasion=occasion, step=step)
        self._note_audience(addresses, audience)
        return audience

    def _occasion_for(self, destination: Destination, step: int) -> Occasion | None:
        """Return the reason to page a destination now, such as a handover, or None if its last page is sufficient."""
        page = self._counting_page(destination.name) or self._reuse_page(destination.name, step)
        if page is None:
            if step <= self._previous_step:
                is_handover = destination.via_rota and not self._was_on_call(destination.contact)
                return "handover" if is_handover else "problem"
            return "escalation" if step else self.run.occasion
        if not self.run.escalates:
            needs_report = page.result is DeliveryResult.FAILED and self._has_alert_ended(page)
            return "new_alerts" if needs_report or self._is_summary_due(destination.name, page) else None
        if page.step < step:
            return "escalation"
        if page.at < self._began_at or (self._is_worse_than(page) and self.rule.reports_worse):
            return "worse"
        if not page.covers_joining(self._last_joined_at):
            return "new_followers"
        if self._is_summary_due(destination.name, page):
            return "new_alerts"
        if self._is_back_for_good and page.at < self._situation.alarm.created:
            return "stayed_down"
        return self._flapping_occasion(page) if self.run.flapping else None

    def _was_on_call(self, contact_id: str) -> bool:
        """Whether a person was already responsible under another destination, as before their first channel."""
        earlier = filter(None, map(self.notice.find_recipient, self.run.audience))
        return any(recipient.contact == contact_id and recipient.via_rota for recipient in earlier)

    def _is_worse_than(self, page: Page) -> bool:
        if page.severity < self._severity:
            return True
        # The page may have been about another alert, which has ended or improved since.
        was_milder = (
            0 < WEIGHTS[self.notice.updates.last_state or 0] < self._severity or page.at < self.notice.seen.worsened_at
        )
        if not was_milder or page.at >= self._news_at:
            return False
        # The alerts that have joined since the page are left to the summary.
        known_ids = {tracked.id for tracked in self.notice.alerts if tracked.joined_at <= page.at}
        return any(page.at < problem.news_at for problem in self.problems if problem.alert_id in known_ids)

    def _has_alert_joined(self, page: Page) -> bool:
        return any(page.at < tracked.joined_at for tracked in self.notice.alerts)

    def _has_alert_ended(self, page: Page) -> bool:
        """Whether one of this escalation's alerts ended after ``page`` was queued, and nobody was notified of it."""
        ended_ids = {
            tracked.id for tracked in self.notice.alerts if tracked.needs_report and page.at < tracked.observed_at
        }
        return any(problem.alert_id in ended_ids for problem in self.problems)

    def _is_summary_due(self, name: str, page: Page) -> bool:
        """Whether to name the alerts that joined after a page. The first is named at once, and later ones together."""
        if page.at >= self._news_at:
            return False
        named_at = max(recipient.alerts_named_at for recipient in self._situation.recipients_named(name))
        due_at = self._next_summary_at(named_at, page)
        # If another rule has named them, this one shares that page.
        if named_at >= self._news_at or self._now >= due_at:
            return True
        self.notice.wake_by(due_at)
        return False

    def _next_summary_at(self, last_summary_at: float, page: Page) -> float:
        unnamed_ids = {problem.alert_id for problem in self.problems if page.at < problem.news_at}
        deadlines = [
            # Many alerts can have used up their time, and must not get a page each.
            max(tracked.news_at + MAX_ALERT_WAIT - tracked.waited, last_summary_at + DUPLICATE_WINDOW)
            for tracked in self.notice.alerts
            if tracked.waited and tracked.id in unnamed_ids and tracked.is_firing and not tracked.is_reported
        ]
        return min([last_summary_at + ALERT_SUMMARY_INTERVAL, *deadlines])

    def _reuse_page(self, name: str, step: int) -> Page | None:
        """Return a destination's earlier page, and mark it as current, if no new first page is needed."""
        recipient = self.notice.find_recipient(name)
        page = None if recipient is None else recipient.page
        if recipient is None or page is None or page.is_past or page.result is DeliveryResult.FAILED:
            return None
        if page.step == step == 0 and (self._has_just_listed_alerts(page) or self._joins_next_summary(recipient, page)):
            recipient.is_current = True
            return page
        if page.step != step or any(problem.alarm_id == self.notice.alarm_id for problem in self.problems):
            return None
        due_at = max(problem.due_at for problem in self.problems)
        has_just_come_due = page.at < due_at <= self.run.started_at and self._now < due_at + DUPLICATE_WINDOW
        has_mute_ended = page.at < (self.notice.seen.unmuted_at or 0.0)
        were_counted = all(problem.changed_at <= page.at for problem in self.problems)
        # Those that join a muted cause need a page, because its recipients believe that they have seen everything.
        joined_soon_after = self.run.muted_at is None and all(
            problem.joined_at > page.at and page.covers_joining(problem.changed_at) for problem in self.problems
        )
        covers_new_followers = has_just_come_due and not has_mute_ended and (were_counted or joined_soon_after)
        # Joining a group stops an alarm's own ladder, so a person with channels needs a new one.
        covers_paged_followers = not recipient.channels and all(
            self._joins_after_own_page(problem, page) for problem in self.problems
        )
        if not covers_new_followers and not covers_paged_followers:
            return None
        recipient.is_current = True
        return page

    def _has_just_listed_alerts(self, page: Page) -> bool:
        """Whether a page about ended or acknowledged alerts has listed those that fall due a moment later."""
        are_listed = all(0 < problem.news_at <= page.at for problem in self.problems)
        return are_listed and self._severity <= page.severity and self._now < page.at + DUPLICATE_WINDOW

    def _joins_next_summary(self, recipient: Recipient, page: Page) -> bool:
        """Whether only new alerts have ended an acknowledgement, soon after a summary of other new alerts."""
        if self._now >= recipient.alerts_named_at + ALERT_SUMMARY_INTERVAL or self._severity > page.severity:
            return False
        new_ids = {tracked.id for tracked in self.notice.alerts if tracked.is_firing and page.at < tracked.joined_at}
        return self._has_acknowledged_alert and all(problem.alert_id in new_ids for problem in self.problems)

    def _joins_after_own_page(self, problem: Problem, cause_page: Page) -> bool:
        """Whether an alarm was paged by itself after ``cause_page``, and joins in time for that page to cover it."""
        was_paged_since = problem.progress is not None and cause_page.at < problem.progress.step_at < problem.joined_at
        has_just_joined = problem.changed_at == problem.joined_at and self._now < problem.joined_at + DUPLICATE_WINDOW
        return was_paged_since and has_just_joined and cause_page.covers_joining(problem.joined_at)

    def _flapping_occasion(self, page: Page) -> Occasion | None:
        """Return why a flapping alarm needs another page (it stayed down, or its group grew a lot), or None."""
        if page.at < self._stayed_down_at <= self._now:
            return "stayed_down"

        has_multiplied = self._group_size >= max(2 * page.group_size, page.group_size + MIN_GROUP_GROWTH)
        if has_multiplied and self._situation.is_flapping:
            if self._now >= page.at + MIN_GROWTH_INTERVAL:
                return "group_grew"
            self.notice.wake_by(page.at + MIN_GROWTH_INTERVAL)
        return None

    def _should_escalate(self, current: Audience) -> bool:
        if self._reach_of(current.counting, step=self.run.step) is Reach.NOBODY:
            return True
        return self.run.escalates and self._now >= self._next_step_at

    def _send_reminders(self, audiences: Sequence[Audience]) -> None:
        repeat = self._repeat
        if repeat is None or self._now < self.run.reminded_at + repeat:
            return
        self.run.reminded_at = self._now
        if not any(audience.destinations for audience in audiences):
            # The rule names nobody, so it reminds those of the fallback who already know of the alarm.
            audiences = [self._resolve(tier) for tier in self._fallback_tiers]
        directory = self._directory
        for audience in audiences:
            for destination in audience.destinations.values():
                # Its ticket is still open, and should not get a comment every hour unless the rule asks for that.
                is_ticket = destination.name in directory.tracking and destination.name not in directory.pagers
                if not self._situation.recipients_named(destination.name) or (is_ticket and self.rule.repeat is None):
                    continue
                recipient = self.notice.ensure_recipient(destination.name)
                # A reminder would only queue up behind a page that is still being retried.
                is_waiting = recipient.page is not None and recipient.page.result is DeliveryResult.PENDING
                reminded_by_other_run = self._now < recipient.reminded_at + repeat
                if not is_waiting and not reminded_by_other_run:
                    recipient.reminded_at = self._now
                    self._page(destination, audience, occasion="reminder")

    def _retry_failed(self) -> None:
        """Page again the destinations whose delivery failed a while ago. The fault may have been fixed since."""
        for destination in self._responsible.values():
            page = self._counting_page(destination.name)
            if page is None or page.result is not DeliveryResult.FAILED:
                continue
            if self._now >= page.at + RETRY_FAILED_AFTER:
                delivered = self.notice.ensure_recipient(destination.name).delivered
                has_missed_alert = delivered is not None and self._has_alert_joined(delivered)
                self._page(destination, Audience(), occasion="new_alerts" if has_missed_alert else "problem")
                self.notice.wake_by(self._now + DELIVERY_TIMEOUT)
            else:
                self.notice.wake_by(page.at + RETRY_FAILED_AFTER)

    # Sending

    def _page(self, destination: Destination, audience: Audience, *, occasion: Occasion, step: int = 0) -> None:
        recipient = self.notice.ensure_recipient(destination.name)
        if recipient.is_current and recipient.page is not None:
            step = max(step, recipient.page.step)

        if recipient.page is not None and self._was_paged_in_this_round(recipient.page):
            # One message serves all the steps and runs that come due together.
            page = structs.replace(recipient.page, step=step)
            self._mark_as_fallback(page, occasion)
        elif (
            other := self._page_of_other_rule(destination.name, occasion, is_first=not recipient.is_current)
        ) is not None:
            page = structs.replace(other, step=step, shared=True)
            if self.run.started_at == self._now:
                self.run.reminded_at = min(self.run.reminded_at, page.at)
            recipient.contact, recipient.via_rota = destination.contact, destination.via_rota
            self.notice.record(self._now, Verdict("twice", destination.name))
        else:
            context = self._context_for(occasion, recipient)
            if self.notice.alerts:
                context = self._name_alerts(context, recipient)
            happened, event_id = self._words_for(context, recipient)
            message = self._situation.queue(
                self.notice,
                destination,
                happened,
                context=context,
                is_page=True,
                event_id=event_id,
                people=audience.people,
            )
            message.follower_state = self._follower_state
            message.follower_count = self.follower_count
            self._messages.append(message)
            page = Page(
                notification_id=message.id,
                at=self._now,
                severity=self._reported_severity,
                step=step,
                group_size=self._group_size,
                waiting_since=self._waiting_since(recipient),
                is_past=context.past is not None,
            )

        if self.notice.alerts:
            self._forget_unreported_states(page, previous=recipient.page)
        if page.result is DeliveryResult.DELIVERED:
            recipient.delivered = page
        elif not recipient.is_current:
            recipient.delivered = None
        recipient.page, recipient.is_current = page, True

    def _name_alerts(self, context: MessageContext, recipient: Recipient) -> MessageContext:
        page = recipient.page
        has_keys = any(alert.fingerprint for alert in self._situation.alarm.alerts)
        has_joined = has_keys and page is not None and self._has_alert_joined(page)
        # If the first page was still on its way at the acknowledgement, the escalation does not count as resumed.
        follows_early_ack = context.occasion == "problem" and self._has_acknowledged_alert
        follows_ack = context.resumed_after == "acknowledged" or follows_early_ack
        if has_joined and follows_ack and len(self._situation.alarm.alerts) > 1:
            # The alert that ended the acknowledgement is the first to join, so further ones share a summary.
            context = structs.replace(context, occasion="new_alerts")
        knows_nothing = _knows_nothing(recipient)
        if context.occasion == "new_alerts" or (has_joined and context.occasion == "worse" and not knows_nothing):
            recipient.alerts_named_at = self._now
        alert_ids = {problem.alert_id for problem in self.problems}
        paged_at = 0.0 if recipient.delivered is None or context.occasion == "fallback" else recipient.delivered.at
        context = name_alerts(context, self._situation, alert_ids=alert_ids, paged_at=paged_at)
        if self._situation.is_paged_through_cause and not context.alerts and not recipient.has_received:
            # Firing alerts of a grouped alarm are paged through its cause. This page is therefore only about alerts
            # that have ended, and must say "Was CRITICAL" instead of showing the present state.
            ended = [tracked for tracked in self.notice.alerts if tracked.id in alert_ids]
            worst = max(ended, key=lambda tracked: WEIGHTS[tracked.worst_state])
            context = structs.replace(context, past=PastProblem(worst.worst_state, worst.observed_at - worst.since))
        return context

    def _forget_unreported_states(self, page: Page, *, previous: Page | None) -> None:
        """Reset the worst state of the alerts that a page names. ``previous`` is its recipient's previous page."""
        alert_ids = {problem.alert_id for problem in self.problems}
        # A page that another rule sent a moment ago does not show the states that have changed since.
        changed_ids = {alert.id for alert in self._situation.alarm.alerts if alert.state_since > page.at}
        for tracked in self.notice.alerts if len(self._situation.alarm.alerts) > 1 else ():
            is_waiting = not tracked.was_due and tracked.mute is None
            is_named = tracked.is_firing and (tracked.id in alert_ids or is_waiting) and tracked.id not in changed_ids
            if is_named and (previous is None or previous.at < tracked.news_at):
                # This recipient never learns of an earlier, worse state, so a return to it needs a page.
                tracked.worst_state = tracked.state

    def _mark_as_fallback(self, page: Page, occasion: Occasion) -> None:
        """If a newly queued page also goes to a fallback recipient, make it say that nobody else was reached."""
        for message in self._messages if occasion == "fallback" else ():
            if message.id == page.notification_id:
                message.context = structs.replace(message.context, occasion=occasion)

    def _context_for(self, occasion: Occasion, recipient: Recipient) -> MessageContext:
        if occasion == "resumed":
            return explain_resumption(self.notice, self._situation.alarm)
        if occasion != "new_followers":
            return MessageContext(occasion=occasion)
        page = recipient.page if recipient.is_current else None
        late = [problem for problem in self.problems if page is not None and not page.covers_joining(problem.joined_at)]
        names = tuple(problem.name for problem in late[:MAX_NAMED])
        return MessageContext(occasion=occasion, new_followers=len(late or self.problems), late_followers=names)

    def _waiting_since(self, recipient: Recipient) -> float | None:
        """Return when the recipient's oldest pending page was queued, or None. The delivery timeout starts then."""
        earlier = recipient.page
        if earlier is None or earlier.result is not DeliveryResult.PENDING:
            return None
        return earlier.waiting_since or earlier.at

    def _was_paged_in_this_round(self, page: Page) -> bool:
        is_new = any(message.id == page.notification_id for message in self._situation.messages)
        return is_new and page.severity >= self._severity

    def _page_of_other_rule(self, name: str, occasion: Occasion, *, is_first: bool) -> Page | None:
        """Return a page that another rule sent to the destination ``name``, if a new page would duplicate it."""
        for other in self._situation.notices:
            recipient = None if other is self.notice else other.find_recipient(name)
            page = None if recipient is None else recipient.page
            if recipient is None or page is None:
                continue
            if page.shared or page.result is DeliveryResult.FAILED or page.at < self._news_at:
                continue
            if page.is_past and not self._was_paged_in_this_round(page):
                continue
            if not self.run.escalates or self._was_paged_in_this_round(page):
                return page
            if occasion == "new_alerts" and page.severity >= self._severity:
                return page
            is_recent = page.at >= self._valid_from and self._now < page.at + DUPLICATE_WINDOW
            if is_first and is_recent and recipient.is_current and page.severity >= self._severity:
                return page
        return None

    def _words_for(self, context: MessageContext, recipient: Recipient) -> tuple[tuple[str, ...], str]:
        """Return the change types that a page reports, such as ``opened``, and the triggering event's id, if any."""
        if context.occasion == "escalation":
            return (ESCALATED,), ""
        page = recipient.page
        if page is None or _knows_nothing(recipient) or context.resumed_after in CAME_BACK_AFTER:
            return ((OPENED, FLAPS) if self._situation.is_flapping else (OPENED,)), ""
        if context.occasion == "fallback":
            return (ESCALATED,), ""
        if page.severity < self._severity or context.occasion == "worse":
            for change in reversed(self._situation.changes):
                if words := tuple(word for word in change.words if word in STATE_WORDS and word in self.rule.on):
                    return words, change.event_id
            if WEIGHTS[recipient.updated_state] < self._severity:
                return (_GOT_WORSE,), ""
        return (REPEATED,), ""

    def _complete_context(self, message: OutgoingMessage) -> MessageContext:
        run, occasion = self.run, message.context.occasion
        unanswered: dict[str, None] = {}
        unreachable: dict[str, None] = {}
        if occasion in ("escalation", "fallback"):
            unreachable = dict.fromkeys(
                obstacle.detail for obstacle in self.obstacles if obstacle.reason in NAMES_NOBODY
            )
            for name, destination in self._responsible.items():
                reach = self._reach_of([name])
                if name != message.destination and reach is Reach.REACHED:
                    unanswered[destination.label] = None
                elif name != message.destination and reach is Reach.NOBODY:
                    unreachable[destination.label] = None

        next_at, next_to = None, tuple[str, ...]()
        if run.escalates and run.step + 1 < len(self.rule.steps):
            next_at = self._next_step_at
            following = self._situation.directory.audience(self.rule.steps[run.step + 1].to, self._owners, next_at)
            next_to = tuple(dict.fromkeys(destination.label for destination in following.destinations.values()))

        return structs.replace(
            message.context,
            unanswered=tuple(unanswered),
            unreachable=tuple(label for label in unreachable if label not in unanswered),
            next_at=next_at if next_to else None,
            next_to=next_to,
            former_cause=self.notice.group.cause_name if occasion == "left_group" else "",
        )

    # Who has been reached

    def _counting_page(self, name: str) -> Page | None:
        """Return the last message that paged a destination, unless it belongs to an escalation that has ended."""
        recipient = self.notice.find_recipient(name)
        if recipient is None or recipient.page is None:
            return None
        is_valid = recipient.is_current and not recipient.page.is_past
        # For acknowledged problems, any earlier message about the cause will do.
        return recipient.page if is_valid or not self.run.escalates else None

    def _reach_of(self, names: Iterable[str], step: int = 0) -> Reach:
        """Return whether a page has reached any of these destinations, is still being sent, or neither.

        A delivered page counts only if it was for the escalation step ``step`` or a later one.
        """
        reach = Reach.NOBODY
        for name in names:
            page = self._counting_page(name)
            if page is None:
                continue
            delivered = self.notice.ensure_recipient(name).delivered
            # Alerts that joined after the last page only wait for the next summary.
            named_until = max((at for at in self._news_times if at <= page.at), default=0.0)
            if delivered is not None and delivered.at >= named_until and self._is_sufficient(delivered, step):
                return Reach.REACHED
            if self._is_in_flight(page):
                reach = Reach.IN_FLIGHT
        return reach

    def _is_sufficient(self, delivered: Page, step: int) -> bool:
        if not self.run.escalates:
            return True
        if delivered.at < self._valid_from:
            return False
        reports_severity = delivered.severity >= self._severity or not self.rule.reports_worse
        return reports_severity and delivered.step >= step and delivered.covers_joining(self._last_joined_at)

    def _is_in_flight(self, page: Page) -> bool:
        return page.result is DeliveryResult.PENDING and self._now < _deadline_of(page)

    def _follow_private_receiver(self) -> None:
        """Track the delivery of a message that a rule sent with its own notifier settings, such as a webhook call."""
        page = self.notice.ensure_recipient(PRIVATE_RECEIVER).page
        if page is None or page.result is DeliveryResult.DELIVERED:
            self.reach = Reach.REACHED
        elif self._is_in_flight(page):
            self.reach = Reach.IN_FLIGHT
        self._watch_page(page, f"the notifier {self.rule.rule.notifier}")
        target = self.rule.private_receiver
        may_be_pager = target is not None and target.is_of_unknown_kind and not self.rule.rule.is_feed
        if may_be_pager and self._directory.applies_defaults:
            self._standing = Standing.UNKNOWN_KIND

    def _note_audience(self, addresses: Sequence[str], audience: Audience) -> None:
        """Record an escalation's recipients and delivery problems. Set timers for handovers and delivery timeouts."""
        notice = self.notice
        notice.escalation.include(addresses=addresses, owners=self._owners)
        notice.wake_by(audience.valid_until)
        for name, destination in audience.destinations.items():
            if name not in self._responsible:
                self._watch_page(self._counting_page(name), name)
            # A destination that any step names directly stays subscribed after its shift.
            if name not in self._responsible or not destination.via_rota:
                self._responsible[name] = destination
            notice.ensure_recipient(name).via_rota = self._responsible[name].via_rota

    def _watch_page(self, page: Page | None, name: str) -> None:
        if page is None or page.result is DeliveryResult.DELIVERED:
            return
        if self._is_in_flight(page):
            self.notice.wake_by(_deadline_of(page))
        else:
            self._note_obstacles(Verdict("failed" if page.result is DeliveryResult.FAILED else "delayed", name))

    def _note_obstacles(self, *verdicts: Verdict) -> None:
        for verdict in verdicts:
            if verdict not in self.obstacles:
                self.obstacles.append(verdict)
                if verdict not in self.run.obstacles:
                    self.notice.record(self._now, verdict)

    def _set_timers(self) -> None:
        run, notice = self.run, self.notice
        if run.step + 1 < len(self.rule.steps):
            notice.wake_by(self._next_step_at)
        if self._repeat is not None:
            notice.wake_by(run.reminded_at + self._repeat)
        if notice.is_recurring and not self._is_back_for_good:
            notice.wake_by(self._situation.alarm.updated + RECURRING_STAYED_DOWN_AFTER)

        run.flapping = run.flapping and self._now < self._stayed_down_at
        if run.flapping:
            notice.wake_by(self._stayed_down_at)

    def _resolve(self, addresses: Sequence[str]) -> Audience:
        return self._directory.audience(addresses, self._owners, self._now)

    @property
    def _fallback_tiers(self) -> list[Sequence[str]]:
        return self._directory.fallback_tiers(self._now)

    @property
    def _repeat(self) -> float | None:
        """The time between reminders: the rule's own, or the default while a problem is critical."""
        is_critical = self._severity == CRITICAL_SEVERITY
        if is_critical and self.rule.reminds_by_default and self._directory.applies_defaults:
            return DEFAULT_REPEAT
        return self.rule.repeat

    @property
    def _newest_problem_at(self) -> float:
        """When the latest of this escalation's problems began or got worse, or an operator asked for it."""
        if self.run.request is not None:
            return self.run.started_at
        alarm = self._situation.alarm
        return max(alarm.created, alarm.failed_at, self.notice.seen.worsened_at, self._last_joined_at, self._news_at)

    @property
    def _has_acknowledged_alert(self) -> bool:
        mutes = (tracked.mute for tracked in self.notice.alerts if tracked.is_firing)
        return any(mute and mute.reason == "acknowledged" for mute in mutes)

    @property
    def _next_step_at(self) -> float:
        return self.run.step_at + self.rule.steps[self.run.step + 1].delay

    @property
    def _stayed_down_at(self) -> float:
        return self._situation.alarm.updated + STAYED_DOWN_AFTER

    @property
    def _group_size(self) -> int:
        followers = self._situation.alarm.followers
        return 0 if followers is None else followers.alarms

    @property
    def _follower_state(self) -> int:
        followers = (problem for problem in self.problems if problem.alarm_id != self._situation.alarm.id)
        return WEIGHTS.index(max((follower.severity for follower in followers), default=0))

    @property
    def _reported_severity(self) -> int:
        """The severity that a message reports: the worst among the alarm and the alarms grouped under it."""
        alarm = self._situation.alarm
        follower_state = 0 if alarm.followers is None else alarm.followers.state
        # The alarm's state can be that of another team's alert.
        own_state = 0 if len(alarm.alerts) > 1 and self.notice.alerts else alarm.state
        return max(self._severity, WEIGHTS[own_state], WEIGHTS[follower_state])
