"""Implements ``GET /alarms/ID/why``, which explains who was notified of an alarm. It uses only indexed queries."""

from typing import Literal, cast

import msgspec
from flask import Response

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import one
from canopsis.api.notifications.decisions import decide_with_relatives
from canopsis.api.notifications.problem_states import MAX_RELATIVES
from canopsis.core.alarms import delay_rule, flapping_rule
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.lifecycle.circumstances import TimingRules
from canopsis.core.notifications.messages.wording import name_of
from canopsis.core.notifications.rule import BY_HAND, KIND
from canopsis.core.notifications.why import applied_rules
from canopsis.core.notifications.why.explanation import AlarmExplanation, Delivery, EventTrail, UnmatchedRule
from canopsis.core.notifications.why.problem_state import (
    AlertState,
    EndedAlertState,
    ProblemState,
    select_alarm,
    withhold,
)
from canopsis.core.notifications.why.summary import (
    NotificationSummary,
    find_covering_ids,
    label_message,
    list_past_problems,
    select_first_and_last,
)
from canopsis.store import alarms, notifications
from canopsis.store.history import event_log
from canopsis.store.notifications import about_alarm
from canopsis.store.notifications.rule_targets import read_rule_targets

MAX_UNMATCHED_RULES = 50

_ALARM = ItemLookup("alarm", "alarm_id", alarms.get_with_steps, entity="entity_id")


def declare(resource: Resource) -> None:
    """Add ``GET /alarms/ID/why`` to the notification routes, so that it needs the permission to read notifications."""
    summary = "Show who was notified of an alarm, who was not and why, who is next, and which rules matched."
    facts = {"segments": _ALARM.segments, "bounded": True, "answer": AlarmExplanation, "answers": {404: _ALARM.none}}
    resource.get("/alarms/<alarm_id>/why", summary, **facts)(why)


def why(call: Call) -> Response:
    return one(_AlarmExplainer(call, msgspec.convert(_ALARM.find(call), Alarm)).answer())


class _AlarmExplainer:
    """Loads the data that explains who was notified of an alarm, and why.

    The messages about its causes and about similar alarms are included if they cover it, and the caller may see them.
    """

    def __init__(self, call: Call, alarm: Alarm) -> None:
        self._call, self._alarm, self._now = call, alarm, call.now
        [self._decision] = decide_with_relatives(call, [alarm.id], max_relatives=MAX_RELATIVES)
        self._rules = call.rules(KIND)
        self._part = select_alarm(self._decision, alarm)
        self._has_hidden_relatives = any(not call.reaches(entity_id) for entity_id in self._list_relatives())

    def answer(self) -> AlarmExplanation:
        alarm, alerts = self._alarm, applied_rules.alerts_of(self._alarm)
        (messages, is_truncated), events = self._messages(), self._events()
        applying, taken_by = applied_rules.match_rules(self._rules, alarm)
        record = NotificationSummary(
            alarm=alarm,
            decision=self._decision,
            rules={loaded.id: loaded for loaded in applying},
            events=events,
            messages=messages,
            is_visible=self._call.reaches,
            skipped=taken_by,
        )
        state = self._part.find_state()
        matching, withheld = {*record.matching()} - {BY_HAND}, self._withheld()
        notifying = [] if "rules" in withheld else [rule for rule in self._rules.rules if not rule.rule.writes_back]
        others = [loaded for loaded in notifying if loaded.id not in matching]
        others.sort(key=lambda loaded: loaded.id not in taken_by)
        return AlarmExplanation(
            alarm_id=alarm.id,
            display_name=alarm.display_name,
            name=name_of(alerts[0]),
            state=alarm.state,
            open=alarm.open,
            created=alarm.created,
            problem_state=state and self._restrict(state),
            alerts=self._alerts(),
            ended_alerts=self._ended_alerts(),
            told=select_first_and_last(messages),
            held=record.held(),
            next=record.next(),
            matching=sorted(matching),
            unmatched=[
                UnmatchedRule(other.id, [], taken_by[other.id])
                if other.id in taken_by
                else applied_rules.explain_mismatch(other.rule, *(alerts if alarm.alerts else alerts[-1:]))
                for other in others[:MAX_UNMATCHED_RULES]
            ],
            unmatched_total=len(others),
            timing=applied_rules.timing_of(alarm, self._timing_rules(), self._now),
            cause=alarm.cause,
            followers=alarm.followers,
            unnotified=alarm.unnotified,
            events=[] if "events" in withheld else events,
            log=record.log(),
            messages=messages,
            incomplete=is_truncated or alarm.created < self._now - notifications.KEPT,
            withheld=withheld,
        )

    def _list_relatives(self) -> set[str]:
        """Return the ids of the entities whose alarms cause this one, head its line or have messages that cover it."""
        causes = (link.cause.alarm.entity_id for link in self._part.member.links)
        head_id = None if self._alarm.cause is None else self._alarm.cause.alarm_id
        tracked = (alarm for member in self._decision.group.members for alarm in member.alarms)
        escalations = (self._decision.escalations[problem] for problem in self._part.problems)
        paged = (sent.page.entry.entity_id for escalation in escalations for sent in escalation.pages)
        return {*causes, *paged, *(alarm.entity_id for alarm in tracked if alarm.id == head_id)}

    def _restrict(self, state: ProblemState) -> ProblemState:
        is_shared = state.through or (self._alarm.similar_key and state.rule)
        if not is_shared or not self._has_hidden_relatives:
            return state
        return withhold(state, through=self._alarm.cause.name if self._alarm.cause else "")

    def _alerts(self) -> list[AlertState]:
        alerts = list(self._part.list_alerts(self._alarm))
        for listed in alerts if self._has_hidden_relatives else ():
            listed.problem_state, listed.paged = self._restrict(listed.problem_state), ()
        return alerts

    def _ended_alerts(self) -> list[EndedAlertState]:
        alerts = self._part.list_ended_alerts(self._alarm)
        for listed in alerts if self._has_hidden_relatives else ():
            listed.paged = ()
        return alerts

    def _timing_rules(self) -> TimingRules:
        return TimingRules(flapping=self._call.rules(flapping_rule.KIND), delays=self._call.rules(delay_rule.KIND))

    def _events(self) -> list[EventTrail]:
        events = applied_rules.events_of(self._alarm)
        named = [(event.event_id, event.t) for event in events]
        return applied_rules.with_trails(events, self._call.ask(event_log.trails, self._alarm.entity_id, named))

    def _messages(self) -> tuple[list[Delivery], bool]:
        call, alarm, part = self._call, self._alarm, self._part
        own, is_truncated = call.ask(about_alarm.deliveries, alarm.id)
        others, is_cut = call.ask(about_alarm.find_covering, alarm, find_covering_ids(part))
        is_truncated |= is_cut
        rule_ids = {problem.rule_id for problem in list_past_problems(part) if problem.link is not None}
        for cause in {link.cause.alarm for link in part.member.links} if rule_ids else ():
            of_cause, is_cut = call.ask(about_alarm.deliveries, cause.id, rule_ids)
            others += [(cause.entity_id, message) for message in of_cause]
            is_truncated |= is_cut

        visible = [(entity_id, message) for entity_id, message in others if call.reaches(entity_id)]
        self._has_hidden_relatives |= len(visible) < len(others)
        labelled = (label_message(message, entity_id, alarm, part) for entity_id, message in visible)
        messages = {message.notification_id: message for message in (*labelled, *own)}.values()
        feeds = call.ask(read_rule_targets).feeds
        for message in messages:
            message.feed = not message.receiver and message.rule in feeds
        return sorted(messages, key=lambda message: message.created), is_truncated

    def _withheld(self) -> list[Literal["cause", "events", "rules"]]:
        roles, identity = self._call.site.roles, cast(Identity, self._call.identity)
        events = roles.reach(identity, "events:read")
        hidden: dict[Literal["cause", "events", "rules"], bool] = {
            "cause": self._has_hidden_relatives,
            "events": events is not None and not events.holds(self._alarm.entity_id),
            "rules": roles.reach(identity, "notification_rules:read") is not None,
        }
        return [name for name, is_hidden in hidden.items() if is_hidden]
