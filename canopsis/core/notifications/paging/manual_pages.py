"""Carries out what operators ask for: page somebody, take the next escalation step now, or notify an assignee.

A page by hand is an escalation of its own under the pseudo rule ``BY_HAND``. It thus gets handovers, retries, the
fallback and the mark "nobody notified" like any other. No mute holds it back, and only a later one ends it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate, dropwhile, pairwise, takewhile

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.alarms.muting import OPENED
from canopsis.core.notifications.messages.context import NO_CONTEXT, MessageContext, Occasion, PageRequest
from canopsis.core.notifications.messages.message_status import worst_state
from canopsis.core.notifications.paging.alert_problems import name_alerts
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.notice import EscalationRun, Notice, Page, Phase, Problem, Recipient
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.paging.updates import MAX_REMEMBERED_EVENTS
from canopsis.core.notifications.recipients.directory import Directory, owners_of
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, ActiveRule, Escalation, Mode
from canopsis.core.people.links import find_contacts_of
from canopsis.core.status import WEIGHTS

SECOND_AFTER = 300.0
"""Seconds after which a page by hand to a team also goes to its second on call."""

MAX_RUNS = 20
"""The number of pages by hand that are followed up for one alarm. A further one replaces the oldest."""


class ManualEscalator(Escalator):
    """Pages the recipients of one request. No other page stands in for it, because it carries the operator's note."""

    def __init__(self, run: EscalationRun, request: PageRequest, notice: Notice, situation: Situation) -> None:
        steps = [Escalation(after=delay, to=list(to)) for to, delay in run.later_steps]
        delays = tuple(delay for _, delay in run.later_steps)
        recipients = structs.replace(DEFAULT_RULE.rule, to=list(request.to), escalate=steps)
        rule = replace(DEFAULT_RULE, rule=recipients, on=frozenset({OPENED}), escalate=delays)
        problem = Problem(alarm_id=notice.alarm_id, severity=WEIGHTS[situation.alarm.state])
        super().__init__(run, [problem], notice=notice, rule=rule, situation=situation)

    def advance(self) -> None:
        super().advance()
        # The fallback must follow a failure even if a rule has reached somebody else.
        self.names_people = True

    def _counting_page(self, name: str) -> Page | None:
        page = super()._counting_page(name)
        is_for_this_request = name in self.run.audience or (page is not None and self._was_paged_in_this_round(page))
        return page if is_for_this_request else None

    def _was_paged_in_this_round(self, page: Page) -> bool:
        return any(message.id == page.notification_id for message in self._messages)

    def _page_of_other_rule(self, name: str, occasion: Occasion, *, is_first: bool) -> None:  # noqa: ARG002
        return None

    def _flapping_occasion(self, page: Page) -> None:  # noqa: ARG002
        return None

    def _context_for(self, occasion: Occasion, recipient: Recipient) -> MessageContext:
        # Each request is a first page, so earlier deliveries do not count, and the person's ladder starts again.
        recipient.is_current = False
        context = MessageContext(occasion=occasion, request=self.run.request)
        # A rule may count this page as its own. The page must therefore also name any alert that ended before anybody
        # was notified of it.
        tracked_alerts = [tracked for notice in self._situation.notices for tracked in notice.alerts]
        if not any(tracked.needs_report for tracked in tracked_alerts):
            return context
        return name_alerts(context, self._situation, alert_ids={tracked.id for tracked in tracked_alerts}, paged_at=0.0)

    def _words_for(self, context: MessageContext, recipient: Recipient) -> tuple[tuple[str, ...], str]:  # noqa: ARG002
        return (OPENED,), ""


def advance_requests(
    of_rules: Sequence[Escalator], rules: Mapping[str, ActiveRule], situation: Situation
) -> list[Escalator]:
    """Apply the new requests to page or escalate, and return an escalator for each page by hand that goes on."""
    notice = next((notice for notice in situation.notices if notice.rule == BY_HAND), None)
    if notice is None:
        return []

    is_failing = situation.alarm.open and bool(worst_state(situation.alert))
    notice.runs = [run for run in notice.runs if is_failing and _goes_on(run, situation)]
    for _, request in _take_new_requests(notice, situation, kinds=("page", "escalate")):
        if request.kind == "escalate":
            _take_next_steps(request, of_rules, situation.now)
            for earlier in notice.runs:
                if earlier.request is not None and earlier.request.kind == "escalate":
                    earlier.later_steps = earlier.later_steps[: earlier.step]  # The new request takes them over.
        if is_failing:
            now, owners = situation.now, owners_of(situation.alert)
            run = EscalationRun(owners=owners, request=request, started_at=now, step_at=now, reminded_at=now)
            run.escalates = not _is_muted_since(request, situation)
            if request.kind == "escalate":
                run.later_steps = _find_remaining_steps(request, rules, situation)
            elif seconds_on_call := _find_seconds_on_call(request, situation):
                run.later_steps = ((seconds_on_call, SECOND_AFTER),)
            notice.runs.append(run)
            notice.waits.waited = 0.0
        else:
            _send_once(notice, request, situation)

    escalators: list[Escalator] = [
        ManualEscalator(run, run.request, notice, situation) for run in notice.runs if run.request
    ]
    del notice.runs[:-MAX_RUNS]
    notice.phase = Phase.NOTIFYING if escalators else Phase.WAITING
    return escalators


def _take_next_steps(request: PageRequest, escalators: Sequence[Escalator], now: float) -> None:
    """Move on each escalation whose next step is being paged by hand. It shares that page, and counts on from it."""
    for escalator in escalators:
        run = escalator.run
        later_steps = escalator.rule.steps[run.step + 1 :]
        if run.escalates and later_steps and set(later_steps[0].to).issubset(request.to):
            run.step, run.step_at = run.step + 1, now


def _find_remaining_steps(
    request: PageRequest, rules: Mapping[str, ActiveRule], situation: Situation
) -> tuple[tuple[tuple[str, ...], float], ...]:
    """Return the steps after the requested one, of the rules that do not take them because somebody has the alarm."""
    by_time: dict[float, list[str]] = {}
    for notice in situation.notices:
        if notice.phase is not Phase.HANDLED or notice.rule not in rules:
            continue
        steps = [*dropwhile(lambda step: not set(step.to) <= set(request.to), rules[notice.rule].act.steps[1:])][1:]
        for step, seconds in zip(steps, accumulate(step.delay for step in steps), strict=True):
            by_time.setdefault(seconds, []).extend(step.to)
    return tuple((tuple(by_time[seconds]), seconds - before) for before, seconds in pairwise([0.0, *sorted(by_time)]))


def _find_seconds_on_call(request: PageRequest, situation: Situation) -> tuple[str, ...]:
    """Return the address of the second on call of each team that is paged, if it has one."""
    teams = (to for to in request.to if to.startswith(("team:", "alarm:team")) and "/" not in to)
    directory, owners = situation.directory, owners_of(situation.alert)
    return tuple(f"{team}/2" for team in teams if directory.audience([f"{team}/2"], owners, situation.now).destinations)


def _is_for_others(request: PageRequest, situation: Situation) -> bool:
    """Whether an operator has paged somebody else, so that their own acknowledgement is no response."""
    directory = situation.directory
    audience = directory.audience(request.to, owners_of(situation.alert), situation.now)
    people = (directory.contacts.get(destination.contact) for destination in audience.responsible.values())
    return request.kind == "page" and all(person.user_name != request.author for person in people if person)


def _is_muted_since(request: PageRequest, situation: Situation) -> bool:
    # The changes also have the mutes that began and ended while the sender was down.
    later = takewhile(lambda change: change.request != request, reversed(situation.changes))
    # Count only people's actions: an old acknowledgement also reappears when the last unacknowledged alert ends.
    actions = (change for change in later if change.author and change.at > request.at)
    mutes = {(kind, change.author) for change in actions for kind in change.marks}
    for kind in OPERATOR_MARKS:
        # The sender can read the alarm before its change.
        if (mark := getattr(situation.alarm, kind)) is not None and mark.t > request.at:
            is_for_whole_alarm = any((step.type, step.t) == (kind, mark.t) for step in situation.alarm.steps)
            if is_for_whole_alarm or not situation.alarm.alerts:
                mutes.add((kind, mark.author))
    if _is_for_others(request, situation):
        mutes.discard(("ack", request.author))
    return bool(mutes)


def _goes_on(run: EscalationRun, situation: Situation) -> bool:
    """Whether a page by hand is still followed up. After a mute it only tries to deliver one message."""
    if run.request is not None and _is_muted_since(run.request, situation):
        run.escalates = False
    return run.escalates or (run.unreached_since is not None and not run.unnotified)


def _send_once(notice: Notice, request: PageRequest, situation: Situation) -> None:
    """Deliver the operator's note about an alarm that has recovered meanwhile."""
    directory, now = situation.directory, situation.now
    audience = directory.audience(request.to, owners_of(situation.alert), now)
    notice.record(now, *audience.missing)
    if not audience.destinations:
        audience = directory.audience(directory.fallback_addresses(now), (), now)
    for destination in audience.destinations.values():
        situation.queue(notice, destination, ("page",), context=MessageContext(request=request))


def _take_new_requests(
    notice: Notice, situation: Situation, *, kinds: Sequence[str]
) -> Iterator[tuple[str, PageRequest]]:
    """Yield each request with the id of its event, and only once, although a crash can deliver a change twice."""
    for change in situation.changes:
        if change.request is not None and change.request.kind in kinds and change.event_id not in notice.updates.events:
            notice.updates.events = (*notice.updates.events, change.event_id)[-MAX_REMEMBERED_EVENTS:]
            yield change.event_id, change.request


def notify_assignees(situation: Situation) -> None:
    """Notify whoever the alarm was just assigned to, unless they did it themselves or a rule has notified them."""
    directory = situation.directory
    for notice in (notice for notice in situation.notices if notice.rule == BY_HAND):
        for event_id, request in _take_new_requests(notice, situation, kinds=("assign",)):
            audience = directory.audience(_addresses_of(request.to[0], directory), (), situation.now)
            notice.record(situation.now, *audience.missing)
            notified = {
                message.destination for message in situation.messages if message.is_page or "assign" in message.happened
            }
            for name, destination in audience.destinations.items():
                person = directory.contacts.get(destination.contact)
                is_author = person is not None and person.user_name == request.author
                # A message would open an incident in a pager.
                if not is_author and name not in notified and name not in directory.tracking:
                    if notice.find_recipient(name) is None:
                        notice.ensure_recipient(name).is_only_assignee = True
                    situation.queue(notice, destination, ("assign",), context=NO_CONTEXT, event_id=event_id)


def _addresses_of(assignee: str, directory: Directory) -> list[str]:
    """Return the addresses for an assignee, which is free text: a contact, a team, a user or none of them."""
    if assignee in directory.contacts:
        return [f"contact:{assignee}"]
    if assignee in directory.teams:
        return [f"team:{assignee}"]
    return [f"contact:{contact.id}" for contact in find_contacts_of(assignee, directory.contacts.values())]


def find_next_step(alarm_id: str, notices: Sequence[Notice], rules: Mapping[str, ActiveRule]) -> list[str]:
    """Return the addresses of each rule's next escalation step. ``notices`` are those of the alarm and of its cause."""
    paged = {address for notice in notices for address in notice.escalation.addresses}
    of_running: list[str] = []
    of_stopped: list[str] = []
    for notice in notices:
        rule = rules.get(notice.rule)
        if notice.alarm_id != alarm_id or rule is None or rule.act.mode is not Mode.PAGING:
            continue
        steps = rule.act.steps
        for run in notice.runs:
            if run.escalates and run.paused_at is None and run.step + 1 < len(steps):
                of_running += steps[run.step + 1].to
        of_stopped += next((step.to for step in steps[1:] if not paged.issuperset(step.to)), ())
    return list(dict.fromkeys(of_running or of_stopped))
