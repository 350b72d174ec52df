"""Answers "who would be paged?": runs a simulation, and lists its messages and what holds others back."""

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from canopsis.core import budget
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.dry_run import stored_alarms
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.scenario import SampleAction, TimedEvent
from canopsis.core.dry_run.sender import SentMessage
from canopsis.core.dry_run.simulation import Simulation
from canopsis.core.dry_run.worker import IgnoredEvent, ReadEntity, StoredEntity
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Kind
from canopsis.core.notifications.recipients.receiver import WEBHOOK_NOTIFIERS
from canopsis.core.notifications.recipients.zones import find_zone
from canopsis.core.notifications.rule import DEFAULT_REPEAT, DEFAULT_RULE, ActiveRule, Mode
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why import applied_rules
from canopsis.core.notifications.why.explanation import UnmatchedRule
from canopsis.core.notifications.why.findings import Finding, verdict_at
from canopsis.core.notifications.why.forecast import list_obstacles
from canopsis.core.notifications.why.problem_state import split_by_member
from canopsis.core.notifications.why.summary import list_holds
from canopsis.core.schedules.durations import seconds_of
from canopsis.core.subject import entity_label, names_of, source_type_of

MAX_OPEN_ENDED_MOMENTS = 300
"""A dry run without a duration stops this many moments after its last input, even if more steps would follow."""

OPERATOR = "An operator"

_STEPS_PER_MOMENT = 500
_STEPS_PER_CHANGE = 500
_ROUTINE: Sequence[Occasion] = ("reminder", "handover", "fallback")
"""Messages with these reasons recur while an alarm fails, so they do not extend a dry run without a duration."""


class DryRunMessage(msgspec.Struct, kw_only=True):
    """A message that would be sent. Times are seconds since the epoch."""

    t: float
    rule: str
    kind: Annotated[Kind, Meta(description="A `page` reports a problem. A `past` one has ended before its page.")]
    occasion: Annotated[Occasion, Meta(description="Why it is sent.")]
    happened: tuple[str, ...]
    about: Annotated[str, Meta(description="The host and service of its alarm.")]
    person: Annotated[str, Meta(description="The name of the person whom it reaches; empty for a shared receiver.")]
    receiver: Annotated[str, Meta(description="The receiver or mail address, or the notifier of the rule itself.")]
    destination: Annotated[str, Meta(description="The same, or `contact:ID` for a person with channels.")]
    subject: str
    body: str
    failure: Annotated[str, Meta(description="Why a template of the rule fails.")] = ""


class DryRunAlarm(msgspec.Struct, kw_only=True):
    """An alarm of a dry run, as it was when it last failed."""

    name: str
    state: int
    teams: list[str]
    tags: list[str]
    cause: Annotated[str, Meta(description="The alarm that it is grouped under.")] = ""
    matching: Annotated[list[str], Meta(description="The notification rules that apply to it.")]
    unmatched: Annotated[list[UnmatchedRule], Meta(description="The others, the closest first.")]


class DryRun(msgspec.Struct, kw_only=True):
    """Who would be notified between two times, if every delivery succeeds. Times are seconds since the epoch."""

    alarm_id: Annotated[str, Meta(description="The stored alarm that was tried; empty for invented alerts.")] = ""
    start: float
    stop: float
    alarms: list[DryRunAlarm]
    messages: list[DryRunMessage]
    held: Annotated[list[Finding], Meta(description="What delays or prevents a page, and who is missing.")]
    ignored: list[IgnoredEvent]


@dataclass(frozen=True, kw_only=True)
class DryRunInput:
    """What happens in a dry run.

    Attributes:
        duration: The seconds to simulate. With None, it ends when only reminders and handovers can follow.
        alarms: An alarm of the site, and then its cause if it has one.
        moved_by: As in ``stored_alarms.reset_history``.
    """

    start: float
    duration: float | None = None
    events: Sequence[TimedEvent] = ()
    actions: Sequence[SampleAction] = ()
    alarms: Sequence[Alarm] = ()
    moved_by: float = 0.0
    read_entity: ReadEntity = lambda _entity_id: StoredEntity()


def run_dry(configuration: SiteConfiguration, given: DryRunInput) -> DryRun:
    """Return the timeline of a dry run. Raises InputError for an invalid action."""
    return _TimelineBuilder(configuration, given).build()


class _TimelineBuilder:
    def __init__(self, configuration: SiteConfiguration, given: DryRunInput) -> None:
        self._configuration = configuration
        self._given = given
        self._rules = {rule.id: rule for rule in configuration.rules.rules}
        self._simulation = Simulation(configuration, self._read_entity, given.start)
        self._messages: list[DryRunMessage] = []
        self._held: dict[tuple[str, str, str, str], Finding] = {}
        self._failing: dict[str, Alarm] = {}
        self._last_news_at = given.start

    def build(self) -> DryRun:
        given, simulation = self._given, self._simulation
        steps: list[tuple[float, Event | SampleAction]] = [*given.events, *_schedule_actions(given)]
        inputs = deque(sorted(steps, key=lambda step: step[0]))
        stop = inf if given.duration is None else given.start + given.duration
        self._add_stored_alarms()
        now, moments = given.start, 0
        while True:
            budget.spend(_STEPS_PER_MOMENT)
            simulation.advance(now)
            while inputs and inputs[0][0] <= now:
                self._perform(inputs.popleft()[1])
            self._messages += map(self._describe_message, simulation.settle())
            self._note_state()

            moments += not inputs
            next_at = min(simulation.next_due_at, inputs[0][0] if inputs else inf)
            if given.duration is None:
                if moments >= MAX_OPEN_ENDED_MOMENTS:
                    stop = now
                elif not inputs and (stop == inf or next_at > stop):
                    stop = self._find_horizon(simulation.sender.decide_all(now))
            if next_at > stop:
                break
            now = next_at
        return DryRun(
            alarm_id=given.alarms[0].id if given.alarms else "",
            start=given.start,
            stop=stop,
            alarms=list(map(self._describe_alarm, self._failing.values())),
            messages=self._messages,
            held=list(self._held.values()),
            ignored=simulation.worker.ignored,
        )

    def _read_entity(self, entity_id: str) -> StoredEntity:
        for alarm in self._given.alarms:
            if alarm.entity_id == entity_id:
                return StoredEntity(stored_alarms.read_facts(alarm))
        # A stored alarm already includes its host's attributes, so the host is not read again.
        return StoredEntity() if self._given.alarms else self._given.read_entity(entity_id)

    def _add_stored_alarms(self) -> None:
        given, recorder = self._given, self._configuration.recorder
        if not given.alarms:
            return
        if given.alarms[0].open and given.alarms[0].state:
            self._simulation.adopt(
                stored_alarms.reset_history(alarm, recorder, given.moved_by) for alarm in given.alarms
            )
        else:
            for check in stored_alarms.build_failures(given.alarms[0], given.start):
                self._simulation.apply(check)

    def _perform(self, step: Event | SampleAction) -> None:
        simulation = self._simulation
        self._last_news_at = simulation.now
        if isinstance(step, Event):
            simulation.receive(step)
        elif not sum(simulation.apply(event) for event in self._list_action_events(step)):
            text = f"the action {step.action} finds no open alarm that it would change"
            simulation.worker.ignored.append(IgnoredEvent(simulation.now, step.alarm, "no_effect", text, step.action))

    def _list_action_events(self, action: SampleAction) -> Iterator[Event]:
        worker, event_type = self._simulation.worker, EVENT_TYPES[action.action]
        named = [alarm for alarm in worker.list_open() if action.alarm in ("", entity_label(alarm.entity_id))]
        followers = [
            follower for alarm in named for follower in worker.list_followers(alarm.id) if follower not in named
        ]
        fields: dict[str, Any] = {"duration": seconds_of(action.duration, "duration")} if action.duration else {}
        for alarm in (*named, *followers):
            if event_type.objection is None or not event_type.objection(alarm):
                on_alarm: dict[str, Any] = names_of(alarm) | fields | {"alarm_id": alarm.id}
                event = event_type.struct(**on_alarm, source_type=source_type_of(alarm.resource))
                event.entity_id, event.author, event.timestamp = alarm.entity_id, OPERATOR, self._simulation.now
                event.extra = {WITH_CAUSE: True} if alarm in followers else {}
                yield event

    def _note_state(self) -> None:
        simulation = self._simulation
        changed = [simulation.worker.alarms[alarm_id] for alarm_id in simulation.updated_ids]
        simulation.updated_ids.clear()
        budget.spend(_STEPS_PER_CHANGE * len(changed))
        failing = [alarm for alarm in changed if alarm.open and alarm.state]
        self._failing |= {alarm.entity_id: alarm for alarm in failing}
        findings = [finding for alarm in failing for finding in self._list_direct_holds(alarm)]
        for decision in simulation.sender.decisions:
            for part in split_by_member(decision).values():
                findings += [*list_holds(part), *list_obstacles(decision, part)]
        for finding in findings:
            self._held.setdefault((finding.rule, finding.reason, finding.detail, finding.through), finding)

    def _list_direct_holds(self, alarm: Alarm) -> Iterator[Finding]:
        """Yield why the rules that ``decide`` does not handle are silent: those with a notifier, or with nobody."""
        now, snapshot = self._simulation.now, snapshot_alert(alarm)
        for rule in applied_rules.match_rules(self._configuration.rules, alarm).rules:
            if rule.rule.nobody:
                yield verdict_at(rule.id, now, Verdict("nobody"))
            elif rule.act.mode is Mode.EVERY_CHANGE and (verdict := holds.explain_silence(rule, snapshot, now)):
                yield verdict_at(rule.id, now, verdict)

    def _find_horizon(self, decision: Decision) -> float:
        """Return the time after which only reminders and handovers can follow."""
        problems = [problem for problem in decision.problems if problem.timeline.is_failing]
        # The default interval also leaves time for summaries, reports and a person's further channels.
        interval = max([DEFAULT_REPEAT, *(problem.rule.act.repeat or 0.0 for problem in problems)])
        times = [self._last_news_at + interval, self._simulation.next_timer_at]
        times += [decision.outcomes[problem].verdict.until or 0.0 for problem in problems]
        times += [problem.mute.until for problem in problems if problem.mute]
        times += [escalation.next_step_at or 0.0 for escalation in decision.escalations.values()]
        times += [decision.wake_at for problem in problems if decision.outcomes[problem].state == "not_notified"]
        return max(at for at in times if at < NEVER)

    def _describe_message(self, sent: SentMessage) -> DryRunMessage:
        entry, rule = sent.entry, self._rules.get(sent.entry.rule)
        is_first_page = entry.kind == "page" and not self._messages
        if entry.occasion not in _ROUTINE or is_first_page:
            self._last_news_at = entry.at
        message = (DEFAULT_RULE if rule is None else rule.act).message(entry.id, sent.snapshot)
        directory, rotas = self._configuration.directory, self._configuration.directory.rotas.values()
        zone = find_zone(entry.receiver, message.context.contact, contacts=directory.contacts, rotas=rotas)
        notifier = rule.rule.notifier if rule is not None and entry.destination == OWN_NOTIFIER else ""
        is_webhook = notifier in WEBHOOK_NOTIFIERS or entry.receiver in directory.webhooks
        contact = directory.contacts.get(entry.contact)
        return DryRunMessage(
            t=entry.at,
            rule=entry.rule,
            kind=entry.kind,
            occasion=entry.occasion,
            happened=entry.happened,
            about=entity_label(entry.entity_id),
            person="" if contact is None else contact.name or contact.id,
            receiver=notifier or entry.receiver,
            destination=entry.destination,
            subject=(is_webhook and message.webhook_subject) or message.subject,
            body=replace(message, zone=zone).text,
            failure="; ".join(message.failures.values()),
        )

    def _describe_alarm(self, alarm: Alarm) -> DryRunAlarm:
        rules, subjects = self._configuration.rules, applied_rules.alerts_of(alarm)
        matching, taken_by = applied_rules.match_rules(rules, alarm)

        def explain(rule: ActiveRule) -> UnmatchedRule:
            if rule.id in taken_by:
                return UnmatchedRule(rule.id, [], taken_by[rule.id])
            return applied_rules.explain_mismatch(rule.rule, *subjects)

        matching_ids = [rule.id for rule in matching]
        unmatched = [explain(rule) for rule in rules.rules if rule.id not in matching_ids]
        return DryRunAlarm(
            name=entity_label(alarm.entity_id),
            state=alarm.state,
            teams=sorted({subject["team"] for subject in subjects if subject["team"]}),
            tags=alarm.tags,
            cause=alarm.cause.name if alarm.cause else "",
            matching=matching_ids,
            unmatched=sorted(unmatched, key=lambda rule: len(rule.fields)),
        )


def _schedule_actions(given: DryRunInput) -> Iterator[tuple[float, SampleAction]]:
    for index, action in enumerate(given.actions):
        action.check(f"actions[{index}]")
        yield given.start + seconds_of(action.after, f"actions[{index}].after"), action
