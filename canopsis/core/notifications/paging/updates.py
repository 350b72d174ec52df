"""Sends updates about an alarm, such as an acknowledgement or its resolution. Unlike pages, updates never escalate."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.alarms.paging_history import NEVER, AlertHistory, Happening
from canopsis.core.alarms.steps import ALERT_MARK_STEPS
from canopsis.core.notifications.happenings import INFORMED, RESOLVED
from canopsis.core.notifications.messages.context import NO_CONTEXT, MessageContext, PastProblem
from canopsis.core.notifications.paging import ladders
from canopsis.core.notifications.paging.escalation import SUMMARY_INTERVAL
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import NO_DESTINATION, Claim, Kind, LogEntry, Mention
from canopsis.core.notifications.paging.manual_pages import claim_name, list_requests
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, RelatedAlarm
from canopsis.core.notifications.paging.problems import Problem, filter_owners
from canopsis.core.notifications.paging.timelines import Timeline
from canopsis.core.notifications.recipients.directory import Destination, Directory, is_ladder
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, CompiledRule, Mode
from canopsis.core.people.links import find_contacts_of
from canopsis.core.status import WEIGHTS

RESOLUTION_WAIT = 90.0
"""A rule that reports resolutions reports an OK only if its alarm is still open after this many seconds.

Most alarms are resolved a minute after their recovery, and that one message is enough.
"""

_TAKING_OVER = ("ack", "snooze")
"""The actions that show that somebody is handling an alarm."""


@dataclass(slots=True)
class _Subscriber:
    """A destination that gets an alarm's updates.

    Attributes:
        thread: What it was sent about the alarm.
        last: The last of that or, if it has only just come on call, the last message to anybody.
        claims: The escalations that it is part of.
    """

    destination: Destination
    thread: Sequence[LogEntry]
    last: LogEntry
    claims: tuple[Claim, ...] = ()
    people: Sequence[str] = ()


class Updater:
    """Finds the updates about one alarm.

    Args:
        problems: Those of the alarm and of its followers.
        pages: The pages that this decision sends, which show the present state by themselves.
    """

    def __init__(
        self, member: Member, problems: Sequence[Problem], pages: Sequence[OutgoingMessage], group: Group
    ) -> None:
        self._member, self._problems, self._group = member, problems, group
        self._history, self._directory = member.history, group.directory
        self._similar_keys = {phase.similar for phase in member.history.phases if phase.similar}
        self._pages = [page.entry for page in pages if page.entry.history == member.history.id]
        self._paged = {entry.destination for entry in self._pages}
        self._sent: set[tuple[str, str]] = set()
        """The destination and the event id of each update so far."""
        self.withdrawn: set[str] = set()
        self.is_unfinished = False
        """Whether a resolution is still to come."""

    def find_updates(self) -> Iterator[OutgoingMessage]:
        entries = self._group.log.entries_about(self._history.id)
        self._sent = {(entry.destination, entry.event_id) for entry in entries}
        subscribers = self._find_subscribers(entries)
        for happening in self._history.happenings:
            for subscriber in subscribers:
                if happening.rev > subscriber.last.rev:
                    yield from self._report_happening(happening, subscriber)
            if happening.at > self._group.holds.settled_until:
                yield from self._forward(happening)
                yield from self._notify_assignee(happening)
        yield from self._deliver_late_notes(entries)
        if self._member.is_open:
            yield from self._hand_over_acknowledged(entries)
            yield from self._inform_teams_of_followers()
        for subscriber in subscribers:
            if not self._member.is_open:
                yield from self._report_end(subscriber)
            elif ended := self._list_ended_alerts(self._member, subscriber):
                yield from self._report_ended_alerts(subscriber, ended)
            else:
                yield from self._report_state(subscriber)

    # Who gets them

    def _find_subscribers(self, entries: Sequence[LogEntry]) -> list[_Subscriber]:
        """Return the earlier recipients. Whoever is on call now replaces those who have gone off call."""
        threads = self._group.log.threads_about(self._history.id)
        if not threads:
            return []
        directory, subscribers = self._directory, {}
        ends = [entry for entry in entries if RESOLVED in entry.happened and entry.occasion != "alerts_ended"]
        closed_at = self._history.closed_at or NEVER
        resolved_at = max((entry.at for entry in ends if entry.at < closed_at), default=0.0)
        on_call = self._find_on_call(claim for entry in entries if entry.at > resolved_at for claim in entry.claims)
        # Whoever comes on call after the resolution has been sent needs none.
        was_resolved = any(entry.at >= closed_at for entry in ends)
        for name, thread in threads:
            last, claims = thread[-1], _newest_claims(thread)
            has_known_rule = any(claim.rule in self._group.rules for claim in claims)
            is_off_call = last.via_rota and has_known_rule and name not in on_call
            if thread[0].occasion == "informed" and not claims:
                is_on_call = not was_resolved and name in self._find_teams_of_followers(self._problems)
                is_off_call = last.via_rota and not is_on_call
            has_left = is_off_call or last.contact in directory.inactive
            without_rule = tuple(claim for claim in claims if claim.rule not in self._group.rules)
            claims = (*(on_call[name][1].values() if name in on_call else ()), *without_rule) or last.claims or claims
            if not has_left or _uses_any(thread, directory.tracking):
                destination = Destination(name, name, last.contact, last.via_rota)
                subscribers[name] = _Subscriber(destination, thread, last, claims)
        last_entries = {(claim.rule, claim.owners): entry for entry in entries for claim in entry.claims}
        finished = {escalation for escalation, entry in last_entries.items() if entry.occasion == "alerts_ended"}
        last_sent = {entry.destination: entry for entry in entries}
        told_of_end = {name for name, entry in last_sent.items() if entry.occasion == "alerts_ended"}
        for name, (destination, by_rule) in on_call.items():
            # An update would open an incident in a pager that has not been paged.
            is_informed = was_resolved or name in self._paged or name in told_of_end
            running = (claim for claim in by_rule.values() if (claim.rule, claim.owners) not in finished)
            is_concerned = destination.via_rota and any(map(self._is_own, running))
            if is_concerned and name not in directory.tracking and not is_informed:
                subscribers.setdefault(name, _Subscriber(destination, (), entries[-1], tuple(by_rule.values())))
        return list(subscribers.values())

    def _is_own(self, claim: Claim) -> bool:
        """Whether a claim was for this alarm or a follower. A page about it can also be for a similar alert's team."""
        if not self._similar_keys:
            return True
        return any((problem.rule_id, problem.owners) == (claim.rule, claim.owners) for problem in self._problems)

    def _find_on_call(self, claims: Iterable[Claim]) -> dict[str, tuple[Destination, dict[str, Claim]]]:
        """Return the present recipients of some escalations, each with the claims that name it, by rule."""
        at = self._group.now
        on_call: dict[str, tuple[Destination, dict[str, Claim]]] = {}
        for claim in {(claim.rule, claim.owners, claim.step): claim for claim in claims}.values():
            if rule := self._group.rules.get(claim.rule):
                addresses = [address for step in rule.act.steps[: claim.step + 1] for address in step.to]
                for name, destination in self._directory.audience(addresses, claim.owners, at).destinations.items():
                    on_call.setdefault(name, (destination, {}))[1][claim.rule] = claim
        for _, thread in self._group.log.threads_about(self._history.id):
            if thread[0].occasion == "fallback" and thread[0].via_rota and thread[0].claims:
                fallback = self._directory.audience(self._directory.fallback_addresses(at), (), at)
                for name, destination in fallback.destinations.items():
                    on_call.setdefault(name, (destination, {claim.rule: claim for claim in thread[0].claims}))
        return on_call

    def _list_rules(self, subscriber: _Subscriber) -> list[CompiledRule]:
        """Those who were notified by a rule that has since been deleted still learn how the alarm ends."""
        rule_ids = dict.fromkeys([claim.rule for claim in subscriber.claims] or [subscriber.last.rule])
        return [rule.act if (rule := self._group.rules.get(rule_id)) else DEFAULT_RULE for rule_id in rule_ids]

    # Actions

    def _report_happening(self, happening: Happening, subscriber: _Subscriber) -> Iterator[OutgoingMessage]:
        if marks := self._find_marks_of_own_alerts(happening, subscriber):
            steps = tuple(mark | {"type": kind} for kind, mark in marks.items())
            happening = structs.replace(happening, words=tuple(marks), steps=steps)
        mutes = next((phase.mutes for phase in reversed(self._history.phases) if phase.at <= happening.at), ())
        if "snooze" not in happening.words and any(mute.reason == "snoozed" for mute in mutes):
            return
        rules = [rule for rule in self._list_rules(subscriber) if rule.mode is not Mode.FORWARDING]
        words = [word for word in happening.words if word != RESOLVED and any(word in rule.on for rule in rules)]
        if subscriber.destination.name in self._paged:
            words = [word for word in words if word != FLAPS]
        if self._must_learn_of_takeover(subscriber, happening):
            words += [word for word in happening.words if word in _TAKING_OVER and word not in words]
        if words and (self._member.is_open or not self._is_unaware(subscriber)):
            rule = next((rule for rule in rules if not rule.on.isdisjoint(words)), None)
            rule_id = rule.rule.id if rule else None
            for message in self._send(subscriber, tuple(words), happening=happening, rule_id=rule_id):
                yield replace(message, marks=marks)

    def _find_marks_of_own_alerts(self, happening: Happening, subscriber: _Subscriber) -> dict[str, dict[str, Any]]:
        """Return the ``ack`` or ``snooze`` of a single alert, if it was the last that a destination is paged for.

        For that destination it counts like one of the whole alarm. Its pager would otherwise go on ringing.
        """
        steps = {
            kind: step for kind, name in ALERT_MARK_STEPS.items() for step in happening.steps if step["type"] == name
        }
        is_last_of_batch = all(
            other.at != happening.at or other.rev <= happening.rev for other in self._history.happenings
        )
        if len(steps) != 1 or happening.mute or not is_last_of_batch:
            return {}
        [(kind, step)] = steps.items()
        periods = []
        for timeline in self._member.alarm.timelines:
            if timeline.is_failing and self._is_responsible(subscriber, timeline):
                running = [p for p in timeline.mutes if p.end == NEVER and p.mute.reason == OPERATOR_MARKS[kind]]
                if not running:
                    return {}
                periods += running
        last = max(periods, key=lambda period: period.start, default=None)
        if last is None or last.start != happening.at:
            return {}
        return {kind: step | ({"until": last.mute.until} if kind == "snooze" else {})}

    def _must_learn_of_takeover(self, subscriber: _Subscriber, happening: Happening) -> bool:
        """Whether a destination must be notified of an acknowledgement or a snooze even if its rule omits those."""
        if _uses_any(subscriber.thread, self._directory.repeating):
            return True
        destination = subscriber.destination
        is_personal = bool(destination.contact) or "@" in destination.name
        has_acted = is_personal and _uses_any(subscriber.thread, [happening.from_message])
        return bool(happening.from_message) and not has_acted

    def _forward(self, happening: Happening) -> Iterator[OutgoingMessage]:
        """Notify at once of an operator's action, for the rules that report only actions such as ``ack``."""
        for rule in filter(None, map(self._group.rules.get, happening.rules)):
            words = tuple(word for word in happening.words if word in rule.act.on)
            if words and rule.act.mode is Mode.FORWARDING and rule.is_active(happening.at):
                claim = Claim(rule.id, owners=filter_owners(happening.owners, rule.act, self._directory))
                audience = self._directory.audience(rule.rule.to, happening.owners, happening.at)
                for destination in audience.destinations.values():
                    subscriber = self._subscribe(destination, claim, people=audience.people)
                    yield from self._send(subscriber, words, happening=happening, rule_id=rule.id)

    def _notify_assignee(self, happening: Happening) -> Iterator[OutgoingMessage]:
        """Notify whoever the alarm was assigned to, unless they did it themselves or a rule has paged them."""
        request, directory = happening.request, self._directory
        if request is None or request.kind != "assign":
            return
        entries = (*self._group.log.entries_about(self._history.id), *self._pages)
        paged = {entry.destination for entry in entries if entry.kind == "page" and entry.rev >= happening.rev}
        audience = directory.audience(_list_addresses(request.to[0], directory), (), happening.at)
        for name, destination in audience.destinations.items():
            person = directory.contacts.get(destination.contact)
            is_author = person is not None and person.user_name == request.author
            # A message would open an incident in a pager.
            if not is_author and name not in paged and name not in directory.tracking:
                yield from self._send(self._subscribe(destination, Claim(BY_HAND)), ("assign",), happening=happening)

    def _deliver_late_notes(self, entries: Sequence[LogEntry]) -> Iterator[OutgoingMessage]:
        """Deliver the note of a page by hand whose alarm had recovered before the page could be sent."""
        directory, now = self._directory, self._group.now
        claimed = {claim.rule for entry in (*entries, *self._pages) for claim in entry.claims}
        for happening, request in list_requests(self._member):
            if claim_name(happening) in claimed or not self._group.holds.settled_until < happening.at <= now:
                continue
            audience = directory.audience(request.to, happening.owners, now)
            if not audience.destinations:
                audience = directory.audience(directory.fallback_addresses(now), (), now)
            for destination in audience.destinations.values():
                subscriber = self._subscribe(destination, Claim(claim_name(happening)))
                yield from self._send(subscriber, ("page",), context=MessageContext(request=request), rule_id=BY_HAND)

    def _hand_over_acknowledged(self, entries: Sequence[LogEntry]) -> Iterator[OutgoingMessage]:
        """Notify whoever comes on call of an acknowledged alarm. It no longer escalates, so they would miss it."""
        phase, directory, now = self._member.phase, self._directory, self._group.now
        reasons = {mute.reason: mute for mute in phase.mutes}
        if "acknowledged" not in reasons or "maintenance" in reasons or phase.cause:
            return
        handovers = (entry.at for entry in entries if entry.occasion == "handover")
        known_at = max([reasons["acknowledged"].at, *handovers])
        own = (problem for problem in self._problems if problem.member is self._member and problem.timeline.is_failing)
        for problem in {(problem.rule_id, problem.owners): problem for problem in own}.values():
            rule = problem.rule
            audience = directory.audience(rule.rule.to, problem.owners, now)
            self._group.wake_by(audience.valid_until)
            for name, destination in audience.destinations.items() if rule.is_active(now) else ():
                thread = self._group.log.find_thread(self._history.id, name)
                has_been_told = name in self._paged or any(entry.at >= known_at for entry in thread)
                # A message would open an incident in a pager.
                if not destination.via_rota or name in directory.tracking or has_been_told:
                    continue
                is_new = name not in directory.audience(rule.rule.to, problem.owners, known_at).destinations
                if is_new or (not thread and any(entry.via_rota and entry.rule == rule.id for entry in entries)):
                    self._paged.add(name)
                    subscriber = self._subscribe(destination, Claim(rule.id, owners=problem.owners))
                    context = MessageContext(occasion="handover")
                    yield from self._send(subscriber, ("ack",), context=context, rule_id=rule.id)

    # Followers that are left to their cause

    def _inform_teams_of_followers(self) -> Iterator[OutgoingMessage]:
        """Send one message about a cause to those who are not paged for its followers, where it wakes nobody."""
        spared = [
            problem
            for problem in self._problems
            if problem.state == "muted" and problem.verdict.reason == "left_to_cause"
            if problem.cause is self._member and problem.member.phase.informs_team
        ]
        if not spared or not self._member.state:
            return
        for name, (destination, problems) in self._find_teams_of_followers(spared).items():
            if name in self._paged or self._group.log.find_thread(self._history.id, name):
                continue
            followers = dict.fromkeys(problem.member for problem in problems)
            count = sum(len(follower.alarms) for follower in followers)
            entry = self._build_entry(destination, problems[0].rule_id, "update")
            entry.happened, entry.occasion = (INFORMED,), "informed"
            context = MessageContext(occasion="informed", contact=destination.contact, new_followers=count)
            related = [RelatedAlarm(follower.alarms, follower.state) for follower in followers]
            message = OutgoingMessage(entry, context, related=related)
            if is_ladder(name):
                yield from message.copy_to(self._list_quiet_channels(destination.contact)[:1])
            elif self._directory.is_quiet(name):
                yield message

    def _find_teams_of_followers(self, problems: Iterable[Problem]) -> dict[str, tuple[Destination, list[Problem]]]:
        """Return whom the first step of their rules names for some problems, each with their own problems."""
        recipients: dict[str, tuple[Destination, list[Problem]]] = {}
        for problem in problems:
            audience = self._directory.audience(problem.rule.rule.to, problem.owners, self._group.now)
            for name, destination in audience.responsible.items():
                recipients.setdefault(name, (destination, []))[1].append(problem)
        return recipients

    def _list_quiet_channels(self, contact_id: str) -> list[str]:
        directory, person = self._directory, self._directory.contacts[contact_id]
        addresses = (*(channel.to for channel in person.channels), *person.to)
        names = (directory.destination_name(address, person) for address in addresses)
        return [name for name in names if name is not None and directory.is_quiet(name)]

    # States

    def _report_state(self, subscriber: _Subscriber) -> Iterator[OutgoingMessage]:
        member, last_state = self._member, subscriber.last.state
        state, reasons = member.state, {mute.reason for mute in member.phase.mutes}
        is_quiet = member.phase.is_flapping or not reasons <= {"acknowledged", "cancelled"}
        if state == last_state or is_quiet or subscriber.destination.name in self._paged:
            return
        is_follower = any(problem.stay for problem in self._problems if problem.member is member)
        if is_follower and WEIGHTS[state] > WEIGHTS[last_state]:
            return  # If that is news, a page about its cause says so.
        if "acknowledged" in reasons and 0 < WEIGHTS[state] < WEIGHTS[last_state]:
            return  # Somebody is working on it, and a check can swing between two states for hours.
        words = [TRANSITION_STEP_TYPES["state", state > last_state]]
        if not state or not last_state:
            words.append(TRANSITION_STEP_TYPES["status", bool(state)])
        was_paged_by_hand = any(entry.rule == BY_HAND for entry in subscriber.thread)
        for rule in self._list_rules(subscriber):
            if rule is DEFAULT_RULE and not was_paged_by_hand:
                continue  # A deleted rule sends only the resolution.
            subscribed = tuple(word for word in words if word in rule.on)
            if subscribed and rule.mode is Mode.PAGING and self._concerns_state(rule, subscriber):
                yield from self._send(subscriber, subscribed, rule_id=rule.rule.id)
                return

    def _concerns_state(self, rule: CompiledRule, subscriber: _Subscriber) -> bool:
        """Whether the alarm's present state is news to a rule's recipient, and no page is going to bring it."""
        member, name, rule_id = self._member, subscriber.destination.name, rule.rule.id
        if not member.state:
            if any(problem.timeline.is_failing for problem in self._problems):
                return False  # Its followers get time to recover too.
            if RESOLVED in rule.on and self._is_resolution_enough():
                return False
            routes = (route for alert in member.history.alerts for route in alert.spans[-1].routes)
            return rule_id == BY_HAND or any(rule_id in route.rules for route in routes)
        if rule_id == BY_HAND:
            return True
        own = [problem for problem in self._problems if problem.member is member and problem.rule_id == rule_id]
        known = [problem for problem in own if any(cover.page.entry.destination == name for cover in problem.covers)]
        for problem in (problem for problem in known if problem.timeline.is_failing):
            is_current = any(cover.is_current and cover.page.entry.destination == name for cover in problem.covers)
            if problem.alert_state == member.state and (is_current or problem.mute is not None):
                return True
        # What the recipient was paged for is over, and something milder is left.
        has_improved = WEIGHTS[member.state] < WEIGHTS[subscriber.last.state]
        if not has_improved or not known or any(problem.timeline.is_failing for problem in known):
            return False
        return self._group.has_passed(max(problem.timeline.ends_at for problem in known))

    def _is_resolution_enough(self) -> bool:
        """Whether an OK needs no message, because its resolution comes soon, or is that of its similar alerts too."""
        recovered_at = max((alert.spans[-1].at for alert in self._history.alerts), default=0.0)
        return bool(self._member.phase.similar) or not self._group.has_passed(recovered_at + RESOLUTION_WAIT)

    # The end

    def _report_end(self, subscriber: _Subscriber) -> Iterator[OutgoingMessage]:
        """Send "resolved". Somebody who never got the page gets a report of the past problem instead."""
        name = subscriber.destination.name
        if any(entry.destination == name and RESOLVED in entry.happened for entry in self._pages):
            return
        if self._is_end_postponed(subscriber):
            self.is_unfinished = True
        elif self._is_unaware(subscriber):
            self.withdrawn.update(entry.id for entry in subscriber.thread if entry.result == "pending")
            timelines = self._member.alarm.timelines
            state = max((timeline.worst_state for timeline in timelines), key=WEIGHTS.__getitem__, default=0)
            seconds = max((timeline.count_seconds(self._history.closed_at) for timeline in timelines), default=0.0)
            context = MessageContext(occasion="problem", past=PastProblem(state, seconds))
            rule_id = self._list_rules(subscriber)[0].rule.id
            yield from self._send(subscriber, (OPENED, RESOLVED), context=context, rule_id=rule_id, kind="past")
        elif rule := self._find_resolving_rule(subscriber):
            yield from self._send(subscriber, (RESOLVED,), rule_id=rule.rule.id, kind="resolution")
            yield from self._log_shared_resolutions(subscriber, rule.rule.id)

    def _log_shared_resolutions(self, subscriber: _Subscriber, rule_id: str) -> Iterator[OutgoingMessage]:
        """Log a resolution for each similar alarm that it reports as cleared, so that a return is paged again."""
        name = subscriber.destination.name
        if self._tracks_each_alarm(subscriber):
            return
        for alarms, state in self._list_related(subscriber):
            alarm = alarms[0]
            if not state and self._group.log.find_thread(alarm.history.id, name):
                names = {"history": alarm.history.id, "alarm_id": alarm.id, "entity_id": alarm.entity_id}
                entry = self._build_entry(Destination(NO_DESTINATION, ""), rule_id, "resolution")
                yield OutgoingMessage(structs.replace(entry, **names, rev=alarm.history.rev, shared_with=name))

    def _tracks_each_alarm(self, subscriber: _Subscriber) -> bool:
        """Whether a destination is a pager or a program, which needs a resolution for each alarm that it was sent."""
        thread, directory = subscriber.thread, self._directory
        return _uses_any(thread, directory.tracking) or _uses_any(thread, directory.webhooks)

    def _find_resolving_rule(self, subscriber: _Subscriber) -> CompiledRule | None:
        """Return the rule that sends a destination its resolution. One that repeats pages always needs it."""
        if self._shares_resolution(subscriber):
            return None
        rules = self._list_rules(subscriber)
        default = rules[0] if _uses_any(subscriber.thread, self._directory.repeating) else None
        return next((rule for rule in rules if RESOLVED in rule.on), default)

    def _shares_resolution(self, subscriber: _Subscriber) -> bool:
        """Whether a later page about a similar alarm has named this one, so that one resolution can follow for both."""
        name = subscriber.destination.name
        if self._tracks_each_alarm(subscriber):
            return False
        pages = self._group.log.pages_mentioning(self._member.alarm.entity_id)
        last = next((page for page in reversed(pages) if page.entry.destination == name), None)
        if last is None or not last.is_delivered or last.entry.kind != "page" or last.entry.history == self._history.id:
            return False
        return last.entry.subject in self._similar_keys

    def _list_ended_alerts(self, member: Member, subscriber: _Subscriber) -> list[AlertHistory]:
        """Return the alerts that a destination was paged for, if all have ended while the alarm's others still fire."""
        if len(member.history.alerts) < 2 or not member.state or not member.is_open:
            return []
        mentions = (entry.mentions.get(member.alarm.entity_id, {}) for entry in subscriber.thread)
        paged_ids = {alert_id for alerts in mentions for alert_id, mention in alerts.items() if mention.claims}
        alerts = [alert for alert in member.history.alerts if alert.id in paged_ids]
        if not alerts or any(alert.spans[-1].state for alert in alerts):
            return []
        own = (timeline for timeline in member.alarm.timelines if self._is_responsible(subscriber, timeline))
        return alerts if self._group.has_passed(max((timeline.ends_at for timeline in own), default=0.0)) else []

    def _is_responsible(self, subscriber: _Subscriber, timeline: Timeline) -> bool:
        """Whether a destination has been paged for a problem's rule and team, or is one of their recipients."""
        rule = self._group.rules.get(timeline.rule)
        if rule is None:
            return False
        owners = filter_owners(timeline.owners[-1], rule.act, self._directory)
        if any((claim.rule, claim.owners) == (rule.id, owners) for claim in subscriber.claims):
            return True
        addresses = [address for step in rule.act.steps for address in step.to]
        return subscriber.destination.name in self._directory.audience(addresses, owners, self._group.now).destinations

    def _report_ended_alerts(self, subscriber: _Subscriber, ended: Sequence[AlertHistory]) -> Iterator[OutgoingMessage]:
        """Send a destination its resolution, which also closes its incident, although the alarm stays open."""
        thread, rule = subscriber.thread, self._find_resolving_rule(subscriber)
        was_paged_by_hand = any(entry.rule == BY_HAND for entry in thread)
        has_received = any(entry.kind == "page" and entry.result == "delivered" for entry in thread)
        if rule is None or was_paged_by_hand or not has_received:
            yield from self._report_state(subscriber)
        elif subscriber.destination.name not in self._paged and not self._is_end_postponed(subscriber):
            service = self._member.alarm.entity_id.partition(":")[2]
            context = MessageContext(
                occasion="alerts_ended",
                ended_alerts=tuple(alert.text or service for alert in ended),
                remaining_alerts=sum(alert.count for alert in self._history.alerts if alert.spans[-1].state),
            )
            yield from self._send(subscriber, (RESOLVED,), context=context, rule_id=rule.rule.id, kind="resolution")

    def _is_end_postponed(self, subscriber: _Subscriber) -> bool:
        member, group = self._member, self._group
        timelines = () if member.is_open else member.alarm.timelines
        # A check that keeps failing again is resolved only once it stays OK.
        recurring = (timeline for timeline in timelines if timeline.began_at < self._history.reopened_at)
        if not group.has_passed(max((timeline.ends_at for timeline in recurring), default=0.0)):
            return True
        followers = (problem for problem in self._problems if problem.member is not member)
        if any(problem.timeline.is_failing and problem.stay for problem in followers):
            return True
        if self._stands_for_failing_alarm(member, subscriber):
            return True
        return not group.has_passed(self._find_next_summary_time(subscriber)) or self._awaits_summary(subscriber)

    def _stands_for_failing_alarm(self, member: Member, subscriber: _Subscriber) -> bool:
        """Whether a page about this alarm is a destination's latest news of another alarm that still fails."""
        group, name = self._group, subscriber.destination.name
        for entry in group.log.find_thread(member.history.id, name):
            for entity_id in entry.mentions.keys() - {member.alarm.entity_id}:
                pages = [page for page in group.log.pages_mentioning(entity_id) if page.entry.destination == name]
                is_last = not pages or pages[-1].entry.history == member.history.id
                is_failing = is_last and entity_id in group.failing_entities
                if is_failing and not self._list_ended_alerts(group.open_alarms[entity_id], subscriber):
                    return True
        return False

    def _awaits_summary(self, subscriber: _Subscriber) -> bool:
        """Whether a similar alert fires that the destination has yet to learn of. Its group is not resolved then."""
        group, name = self._group, subscriber.destination.name
        for other in group.members if self._similar_keys else ():
            if other is self._member or not other.state or self._similar_keys.isdisjoint(other.alarm.group_keys):
                continue
            pages = (page.entry for page in group.log.pages_mentioning(other.alarm.entity_id))
            named_at = max((entry.at for entry in pages if entry.destination == name), default=0.0)
            for timeline in other.alarm.timelines:
                is_new = timeline.is_failing and named_at < timeline.began_at
                if is_new and self._is_responsible(subscriber, timeline):
                    # One that is muted gets no summary.
                    due_at = timeline.find_due_time(group.rules[timeline.rule].act.after)
                    if not group.has_passed(due_at + SUMMARY_INTERVAL):
                        return True
        return False

    def _find_next_summary_time(self, subscriber: _Subscriber) -> float:
        """Return when a resolution of similar alerts may follow their last page. They often return before that."""
        thread = subscriber.thread
        was_ended_by_hand = any(alert.spans[-1].is_final for alert in self._history.alerts)
        # An open incident would go on escalating in the pager's own service.
        if not self._similar_keys or was_ended_by_hand or _uses_any(thread, self._directory.tracking):
            return 0.0
        pages = (entry for entry in thread if entry.kind == "page" and entry.result == "delivered")
        return max((entry.at + SUMMARY_INTERVAL for entry in pages), default=0.0)

    def _is_unaware(self, subscriber: _Subscriber) -> bool:
        """Whether a destination was paged about an alarm that has since recovered, and has received nothing."""
        thread = subscriber.thread
        was_paged = any(entry.kind == "page" and entry.rule != BY_HAND for entry in thread)
        has_report = any(entry.kind == "past" and entry.result != "failed" for entry in thread)
        was_cancelled = any(mute.reason == "cancelled" for mute in self._member.phase.mutes)
        has_received = any(entry.result == "delivered" and entry.kind != "update" for entry in thread)
        return was_paged and not (has_received or has_report or was_cancelled)

    # Sending

    def _subscribe(self, destination: Destination, claim: Claim, *, people: Sequence[str] = ()) -> _Subscriber:
        thread = self._group.log.find_thread(self._history.id, destination.name)
        last = thread[-1] if thread else self._build_entry(destination, BY_HAND, "update")
        return _Subscriber(destination, thread, last, (claim,), people)

    def _build_entry(self, destination: Destination, rule_id: str, kind: Kind) -> LogEntry:
        member = self._member
        return LogEntry(
            at=self._group.now,
            kind=kind,
            rule=rule_id,
            history=self._history.id,
            rev=self._history.rev,
            alarm_id=member.alarm.id,
            entity_id=member.alarm.entity_id,
            destination=destination.name,
            contact=destination.contact,
            via_rota=destination.via_rota,
            state=member.state,
            group_state=member.state,
        )

    def _send(
        self,
        subscriber: _Subscriber,
        words: tuple[str, ...],
        *,
        happening: Happening | None = None,
        context: MessageContext = NO_CONTEXT,
        rule_id: str | None = None,
        kind: Kind = "update",
    ) -> Iterator[OutgoingMessage]:
        destination, thread = subscriber.destination, subscriber.thread
        entry = self._build_entry(destination, rule_id or subscriber.last.rule, kind)
        entry.happened, entry.claims, entry.occasion = words, subscriber.claims, context.occasion
        if happening is not None:
            if (destination.name, happening.event_id) in self._sent:
                return
            self._sent.add((destination.name, happening.event_id))
            # Later happenings, and a change of state, still need their own message.
            entry.event_id, entry.rev = happening.event_id, happening.rev
            if FLAPS not in words:
                entry.state, entry.group_state = subscriber.last.state, subscriber.last.group_state
        context = structs.replace(
            context,
            contact=destination.contact,
            previous_state=subscriber.last.state if thread else None,
            incident=thread[0].alarm_id if thread and thread[0].alarm_id != entry.alarm_id else "",
        )
        message = OutgoingMessage(
            entry, context, people=tuple(subscriber.people), steps=happening.steps if happening else ()
        )
        if kind == "past":
            entry.mentions = {entry.entity_id: {alert.id: Mention(0) for alert in self._history.alerts}}
        if kind == "resolution":
            # Its group of similar alerts may have dissolved since, but the destination must learn of all of them.
            subjects = [earlier.subject for earlier in thread if earlier.subject in self._similar_keys]
            entry.subject = subjects[-1] if subjects else ""
        if kind != "update" or not entry.state:
            message.related = self._list_related(subscriber)
        if not is_ladder(destination.name):
            yield message
        else:
            yield from message.copy_to(ladders.choose_update_channels(entry, thread, self._group))

    def _list_related(self, subscriber: _Subscriber) -> list[RelatedAlarm]:
        """Return the other alarms that a resolution is also about, or that fail on without their cause."""
        named = {entity_id for entry in subscriber.thread for entity_id in entry.mentions}
        others = (member for member in self._group.members if member.alarm.entity_id != self._member.alarm.entity_id)
        if self._member.is_open:
            failing = (member for member in others if member.phase.cause == self._member.alarm.id and member.state)
            return [RelatedAlarm(member.alarms, member.state) for member in failing]
        return [
            RelatedAlarm(member.alarms, member.state)
            for member in others
            if self._has_outlasted(member) or (member.alarm.entity_id in named and self._has_ended(member, subscriber))
        ]

    def _has_ended(self, other: Member, subscriber: _Subscriber) -> bool:
        return not other.state and not self._stands_for_failing_alarm(other, subscriber)

    def _has_outlasted(self, other: Member) -> bool:
        """Whether an alarm was a follower and still fails, even if it pages nobody or has another cause by now."""
        return other.phase.is_failing and any(stay.cause is self._member for stay in other.stays)


def _newest_claims(thread: Sequence[LogEntry]) -> tuple[Claim, ...]:
    return tuple({(claim.rule, claim.owners): claim for entry in thread for claim in entry.claims}.values())


def _uses_any(thread: Sequence[LogEntry], receivers: Collection[str]) -> bool:
    """Whether a destination is one of these receivers, or is a person who was notified through one."""
    return any(entry.receiver in receivers for entry in thread)


def _list_addresses(assignee: str, directory: Directory) -> list[str]:
    """Return the addresses for an assignee, which is free text: a contact, a team, a user or none of them."""
    if assignee in directory.contacts:
        return [f"contact:{assignee}"]
    if assignee in directory.teams:
        return [f"team:{assignee}"]
    return [f"contact:{contact.id}" for contact in find_contacts_of(assignee, directory.contacts.values())]
