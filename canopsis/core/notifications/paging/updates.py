"""Sends updates about an alarm, such as an acknowledgement or its resolution. Unlike pages, updates never escalate."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.notifications.happenings import RESOLVED, STATE_WORDS
from canopsis.core.notifications.messages.context import NO_CONTEXT, MessageContext
from canopsis.core.notifications.paging import holds, past_problems
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.notice import PRIVATE_RECEIVER, Notice, Page, Phase
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.recipients.directory import Destination, owners_of
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, ActiveRule, Mode
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import WEIGHTS

MAX_REMEMBERED_EVENTS = 50

_TAKING_OVER = ("ack", "snooze")
"""The actions that show that somebody is handling an alarm."""


class Updater:
    """Notifies a rule's earlier recipients of changes to an alarm, such as an acknowledgement.

    Create it before new pages are queued, so that first-time recipients do not get these updates.
    """

    def __init__(self, notice: Notice, rule: ActiveRule | None, situation: Situation) -> None:
        self._notice = notice
        self._rule = rule
        self._situation = situation
        # Those who were notified by a rule that has since been deleted still learn how the alarm ends.
        self._on = (DEFAULT_RULE if rule is None else rule.act).on
        # Somebody who is paged for the first time in this round does not need the changes that came before.
        self._subscribers = self._find_subscribers() if situation.changes else {}

    def send_updates(self) -> None:
        """Report each new change, and hand an acknowledged alarm over to whoever has come on call."""
        is_forwarding = self._rule is not None and self._rule.act.mode is Mode.FORWARDING
        for change in self._situation.changes:
            if self._notice.rule == BY_HAND and change.to:
                self._send_by_hand(change)
            elif self._rule is not None and is_forwarding:
                self._forward(change, self._rule)
            else:
                self._report_change(change)

        if self._rule is not None and self._pages:
            self._hand_over_if_acknowledged(self._rule)

    def send_resolution(self) -> None:
        """Send "resolved" to the recipients. Those who never got the page get a summary of the problem instead."""
        notice, situation = self._notice, self._situation
        unaware = {recipient.name: recipient for recipient in notice.recipients if self._is_unaware(recipient.name)}
        for recipient in unaware.values():
            past_problems.withdraw_pages(recipient, situation)

        for name, destination in self._find_subscribers().items():
            wants_resolution = RESOLVED in self._on or self._uses_any(name, situation.directory.repeating)
            if self._has_resolution(name):
                continue
            if name in unaware:
                past_problems.send_report(notice, destination, past_problems.past_problem_of(notice), situation)
            elif wants_resolution:
                self._send((RESOLVED,), [destination])
                self._forget_pages_of_other_rules(name)

    def _forget_pages_of_other_rules(self, name: str) -> None:
        """Clear the record of pages to a destination that was sent "resolved", so that a new failure pages it again."""
        for other in self._situation.notices:
            recipient = other.find_recipient(name)
            if recipient is not None and recipient.has_received and not other.updates.has_ended:
                recipient.page, recipient.delivered, recipient.is_current = None, None, False

    @property
    def _pages(self) -> bool:
        return self._rule is not None and self._rule.act.mode is Mode.PAGING

    def _is_unaware(self, name: str) -> bool:
        """Whether a destination was paged about an alarm that has since recovered, and never received a page."""
        recipients = self._situation.recipients_named(name)
        was_paged = any(recipient.page is not None and not recipient.page.is_past for recipient in recipients)
        has_received = any(recipient.has_received or recipient.delivered for recipient in recipients)
        return self._pages and not self._situation.alarm.state and was_paged and not has_received

    def _hand_over_if_acknowledged(self, rule: ActiveRule) -> None:
        """Notify whoever comes on call of an acknowledged alarm. It no longer escalates, so they would miss it."""
        notice, situation, alarm = self._notice, self._situation, self._situation.alarm
        is_own_line = alarm.open and alarm.cause is None and alarm.maintenance is None
        if alarm.ack is None or not is_own_line or not notice.clock.is_failing:
            notice.updates.on_call = None
            return

        owners = situation.find_owners([tracked for tracked in notice.alerts if tracked.is_firing])
        audience = situation.directory.audience(rule.rule.to, owners, situation.now)
        # A message would open an incident in a pager.
        on_call = {
            name: destination
            for name, destination in audience.destinations.items()
            if destination.via_rota and name not in situation.directory.tracking
        }
        just_notified = {message.destination for message in situation.messages}
        if notice.updates.on_call is not None and rule.is_active(situation.now):
            for name in sorted(on_call.keys() - {*notice.updates.on_call} - just_notified):
                situation.queue(notice, on_call[name], ("ack",), context=MessageContext(occasion="handover"))
        notice.updates.on_call = tuple(on_call)
        notice.wake_by(audience.valid_until)

    def _find_subscribers(self) -> dict[str, Destination]:
        """Return who gets updates: the earlier recipients, with the current on-call person replacing earlier ones."""
        notice, directory = self._notice, self._situation.directory
        subscribers = {}
        for recipient in notice.recipients:
            is_still_named = not recipient.via_rota and recipient.contact not in directory.inactive
            if recipient.name != PRIVATE_RECEIVER and (
                is_still_named or self._uses_any(recipient.name, directory.tracking)
            ):
                subscribers[recipient.name] = Destination(
                    recipient.name, recipient.name, recipient.contact, recipient.via_rota
                )
        if notice.escalation.addresses:
            audience = directory.audience(notice.escalation.addresses, notice.escalation.owners, self._situation.now)
            for name, destination in audience.destinations.items():
                # An update would open an incident in a pager that has not been paged.
                is_new_on_call = destination.via_rota and name not in directory.tracking
                if is_new_on_call or notice.find_recipient(name) is not None:
                    subscribers.setdefault(name, destination)
        return subscribers

    def _report_change(self, change: AlarmChange) -> None:
        notice, alarm = self._notice, self._situation.alarm
        if not self._subscribers or (alarm.snooze is not None and "snooze" not in change.words):
            return

        # A problem goes on when it turns unknown, although the rule's pattern may no longer match.
        has_other_state = alarm.state != notice.clock.matched_state or bool(notice.alerts)
        goes_on = self._pages and notice.clock.is_failing and has_other_state
        matches = notice.rule == BY_HAND or notice.rule in change.triggered or goes_on
        has_new_state = matches and alarm.state == change.state and alarm.state != notice.updates.last_state
        if notice.alerts and not self._is_state_of_own_alert():
            has_new_state = False
        if alarm.ack is not None and 0 < WEIGHTS[alarm.state] <= WEIGHTS[notice.updates.last_state or 0]:
            has_new_state = False  # Somebody is working on it, and a check can swing between two states for hours.
        words = [word for word in change.words if word in self._on and word != RESOLVED]
        if self._pages or notice.rule == BY_HAND:
            # An update that says "opened" would look like a second page.
            words = [word for word in words if word != OPENED]
        words = [word for word in words if has_new_state or word not in STATE_WORDS]
        takeover = [word for word in change.words if word in _TAKING_OVER and word not in words]
        if not (words or takeover) or not self._remember_event(change):
            return

        paged = {message.destination for message in self._situation.messages if message.is_page}
        paged |= self._find_paged_when_due(change)
        for name, destination in self._subscribers.items():
            # A page already shows the new state, so its recipients need no separate update about that.
            own_words = [word for word in words if name not in paged or word not in (*STATE_WORDS, FLAPS)]
            if self._must_learn_of_takeover(destination, change):
                own_words += takeover
            if own_words and (alarm.open or not self._is_unaware(name)):
                self._send(tuple(own_words), [destination], event_id=change.event_id)

    def _find_paged_when_due(self, change: AlarmChange) -> set[str]:
        """Return the recipients who will soon be paged for this failure of a root cause, and so need no update."""
        notice, situation = self._notice, self._situation
        begins_problem = notice.clock.is_failing and change.at <= notice.clock.began_at
        if self._rule is None or notice.alerts or not begins_problem or notice.phase is not Phase.NOTIFYING:
            return set()
        owners = situation.filter_owners(owners_of(situation.alert), self._rule.act)
        return {name for run in notice.runs if run.owners == owners for name in run.audience}

    def _is_state_of_own_alert(self) -> bool:
        """Whether the alarm has the state of an alert that the rule matches, and whose page is not still to come."""
        notice, state = self._notice, self._situation.alarm.state
        if notice.seen.severity != WEIGHTS[state]:
            return False
        if WEIGHTS[state] < WEIGHTS[notice.updates.last_state or 0] or self._rule is None:
            return True
        unmuted = (tracked for tracked in notice.alerts if tracked.is_firing and tracked.mute is None)
        due_times = [tracked.since + self._rule.act.after for tracked in unmuted if tracked.state == state]
        is_held = notice.phase is Phase.HELD and not notice.group.under
        waits_for_grouping = is_held and self._situation.grouped_until is not None
        return not due_times or (min(due_times) <= self._situation.now and not waits_for_grouping)

    def _must_learn_of_takeover(self, destination: Destination, change: AlarmChange) -> bool:
        """Whether a destination must be notified of an acknowledgement or a snooze even if the rule omits those."""
        if self._uses_any(destination.name, self._situation.directory.repeating):
            return True
        # In an alarm storm, only the message about the cause reports who is handling it.
        if not change.from_message or not change.alone:
            return False
        is_personal = bool(destination.contact) or "@" in destination.name
        return not (is_personal and self._uses_any(destination.name, [change.from_message]))

    def _uses_any(self, name: str, receivers: Collection[str]) -> bool:
        """Whether a destination is one of these receivers, or is a person who was notified through one."""
        channels = (channel for recipient in self._situation.recipients_named(name) for channel in recipient.channels)
        return name in receivers or any(channel in receivers for channel in channels)

    def _forward(self, change: AlarmChange, rule: ActiveRule) -> None:
        """Notify at once of an operator's action, for a rule that reports only actions such as ``ack``."""
        notice, situation = self._notice, self._situation
        words = tuple(word for word in change.words if word in self._on)
        if notice.rule not in change.triggered or not words or not self._remember_event(change):
            return

        verdict = holds.check_schedule(rule, situation.now)
        cause = situation.alarm.cause
        is_action_on_group = cause is not None and not change.alone and cause.since < change.at
        if verdict is None and cause is not None and is_action_on_group:
            verdict = Verdict("folded", cause.name)
        if verdict is not None:
            notice.record(situation.now, verdict)
            return

        audience = situation.directory.audience(rule.rule.to, owners_of(situation.alert), situation.now)
        notice.record(situation.now, *audience.missing)
        notice.escalation.include(addresses=rule.rule.to)
        self._send(words, audience.destinations.values(), event_id=change.event_id, people=audience.people)

    def _send_by_hand(self, change: AlarmChange) -> None:
        notice, situation = self._notice, self._situation
        for name in change.to:
            if notice.was_sent_to(name):
                continue
            context = MessageContext(occasion="problem")
            destination = Destination(name, name)
            message = situation.queue(notice, destination, (OPENED,), context=context, event_id=change.event_id)
            # Record it as a page, so that a rule with the same receiver does not repeat the message straight away.
            recipient = notice.ensure_recipient(name)
            recipient.page = Page(notification_id=message.id, at=situation.now, severity=WEIGHTS[situation.alarm.state])
            recipient.is_current = message.is_page = True
            recipient.is_only_assignee = False
            self._subscribers[name] = destination

    def _send(
        self,
        happened: tuple[str, ...],
        destinations: Iterable[Destination],
        *,
        event_id: str = "",
        people: Sequence[str] = (),
    ) -> None:
        for destination in destinations:
            sent_by_other_rule = any(
                (message.destination, message.happened, message.event_id) == (destination.name, happened, event_id)
                for message in self._situation.messages
            )
            if not sent_by_other_rule:
                self._situation.queue(
                    self._notice, destination, happened, context=NO_CONTEXT, event_id=event_id, people=people
                )

    def _has_resolution(self, name: str) -> bool:
        return any(message.destination == name and RESOLVED in message.happened for message in self._situation.messages)

    def _remember_event(self, change: AlarmChange) -> bool:
        """Record a change as reported. Return False if it already was, since a crash can deliver a change twice."""
        if change.event_id in self._notice.updates.events:
            return False
        self._notice.updates.events = (*self._notice.updates.events, change.event_id)[-MAX_REMEMBERED_EVENTS:]
        return True
