"""Collects what the text of a page needs: why it is sent, who was paged before, and who is next."""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from msgspec import structs

from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.happenings import ESCALATED, REPEATED, RESOLVED
from canopsis.core.notifications.messages.context import CAME_BACK_AFTER, MessageContext, Occasion, PastProblem
from canopsis.core.notifications.paging.coverage import list_pages
from canopsis.core.notifications.paging.escalation import Escalation, Reach
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import Page
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import Destination
from canopsis.core.notifications.verdicts import NAMES_NOBODY
from canopsis.core.status import STATES, WEIGHTS
from canopsis.core.subject import entity_label


class PageWording:
    """``escalation`` gives the page its rule. It names ``problems``, of which the destination does not know ``new``."""

    def __init__(
        self,
        escalation: Escalation,
        destination: Destination,
        about: Member,
        *,
        problems: Sequence[Problem],
        new: Sequence[Problem],
        group: Group,
    ) -> None:
        self._escalation, self._destination, self._about = escalation, destination, about
        self._problems, self._new, self._group = problems, new, group
        self._is_report = escalation.need is Need.REPORT
        self._thread = group.log.find_thread(about.history.id, destination.name)

    def build_context(self, occasion: Occasion, *, is_somebody_elses: bool) -> MessageContext:
        problem, thread = self._escalation.problem, self._thread
        if is_somebody_elses and occasion != "escalation":
            occasion = "fallback"  # Somebody else's alarm comes before their own, so the page must say why.
        context = MessageContext(
            occasion=occasion,
            contact=self._destination.contact,
            previous_state=thread[-1].state if thread else None,
            incident=thread[0].alarm_id if thread and thread[0].alarm_id != self._about.alarm.id else "",
            request=problem.request.request if problem.request else None,
        )
        if self._is_report:
            context = structs.replace(context, occasion="problem", past=self._describe_past())
        elif occasion == "problem" and self._new and problem.request is None:
            context = self._explain_first_page(context)
        elif occasion == "new_alerts" and thread and (reason := self._find_ended_mark()):
            context = structs.replace(context, occasion="resumed", resumed_after=reason)
        elif occasion == "new_followers":
            count = sum(len(member.alarms) for member in {problem.member for problem in self._new})
            context = structs.replace(context, new_followers=count)
        if occasion in ("escalation", "fallback"):
            context = self._name_earlier_recipients(context)
        has_waited = problem.hours is not None and problem.due_at < problem.hours.start == problem.ready_at
        context = structs.replace(context, waited_for_hours=has_waited and occasion == "problem")
        return self._name_alerts(self._name_next_step(context))

    def choose_words(self, context: MessageContext) -> tuple[str, ...]:
        """Return the change types that the page reports, such as ``opened``."""
        thread = self._thread
        if self._is_report:
            return (OPENED,) if self._about.is_open else (OPENED, RESOLVED)
        if context.occasion == "escalation" and context.request is None:
            return (ESCALATED,)
        knows_alarm = any(entry.kind == "page" and entry.result != "failed" for entry in thread)
        if context.occasion == "reminder" and not knows_alarm and self._was_covered():
            return (REPEATED,)
        if not knows_alarm or context.request is not None or context.resumed_after in CAME_BACK_AFTER:
            return (OPENED, FLAPS) if self._about.phase.is_flapping else (OPENED,)
        if context.occasion == "fallback":
            return (ESCALATED,)
        last_state, state = thread[-1].state, self._about.state
        is_worse = any(WEIGHTS[problem.alert_state] > WEIGHTS[thread[-1].group_state] for problem in self._problems)
        if is_worse or (context.occasion == "worse" and state != last_state):
            return (TRANSITION_STEP_TYPES["state", state >= last_state],)
        return (REPEATED,)

    def _was_covered(self) -> bool:
        """Whether the destination knows of the page's alarm from a page about its cause, or about a similar one."""
        own = (problem for problem in self._problems if problem.member is self._about)
        pages = (sent for problem in own for sent in list_pages(problem, self._group))
        return any(sent.destination == self._destination.name and sent.page.is_delivered for sent in pages)

    def _describe_past(self) -> PastProblem:
        failures = (problem.past for problem in self._problems if problem.past)
        state, seconds = max(failures, key=lambda failure: (WEIGHTS[failure.state], failure.seconds))
        # The check may have a newer alarm by now.
        present = self._group.open_alarms.get(self._about.alarm.entity_id)
        return PastProblem(state, seconds, present_state=0 if present is None else present.state)

    def _find_ended_mark(self) -> str:
        """Return the acknowledgement or cancellation of the alarm that new evidence has ended, or an empty string.

        If the alarm was resolved meanwhile, return ``ok``: the news is that the problem is back.
        """
        since = self._thread[-1].at
        if since < self._about.history.reopened_at:
            return "ok"
        # The destination's own alerts can have been acknowledged without the whole alarm.
        since_last_page = takewhile(lambda entry: entry.kind == "update", reversed(self._thread))
        if any("ack" in entry.happened for entry in since_last_page):
            return "acknowledged"
        ended = (period.mute.reason for period in self._about.mute_periods if since <= period.end <= self._group.now)
        return next((reason for reason in ended if reason in ("acknowledged", "cancelled")), "")

    def _explain_first_page(self, context: MessageContext) -> MessageContext:
        """Say why a problem is paged again from the start, if it has been paged before."""
        about, log = self._about, self._group.log
        problem = next((new for new in self._new if about in (new.member, new.cause)), self._new[0])
        if problem.former_cause is not None:
            return structs.replace(context, occasion="left_group", former_cause=problem.former_cause.alarm.entity_id)
        # A new cause gets a first page, even if its followers have been paged.
        is_follower = problem.cause is about and problem.member is not about
        # In a group of similar alerts, the earlier page may have been about another member.
        naming = () if is_follower else log.pages_mentioning(problem.member.alarm.entity_id)
        earlier = [*log.pages_about(about.history.id), *naming]
        received = [page for page in earlier if page.is_delivered and page.entry.destination == self._destination.name]
        if not received or self._is_new_alert(problem, received):
            return context
        if about not in (problem.member, problem.cause):
            return structs.replace(context, occasion="new_alerts")
        reason = _find_why_resumed(problem, earlier)
        return structs.replace(context, occasion="resumed", resumed_after=reason) if reason else context

    def _is_new_alert(self, problem: Problem, received: Sequence[Page]) -> bool:
        """Whether the alerts that a destination knew of have ended, and a new one fires on the same alarm."""
        entity_id, (_, failing_since) = problem.member.alarm.entity_id, problem.member.find_change(NEVER)
        was_named = any(problem.alert_id in page.entry.mentions.get(entity_id, ()) for page in received)
        have_ended = all(page.is_outdated and failing_since <= page.entry.at for page in received)
        return have_ended and not was_named and problem.member is self._about

    def _name_earlier_recipients(self, context: MessageContext) -> MessageContext:
        recipients = self._escalation.recipients
        others = [recipient for name, recipient in recipients.items() if name != self._destination.name]
        unanswered = dict.fromkeys(other.destination.label for other in others if other.reach is Reach.REACHED)
        failed = (other.destination.label for other in others if other.reach is Reach.NOBODY)
        unreachable = dict.fromkeys(label for label in failed if label not in unanswered)
        gaps = tuple(dict.fromkeys(self._explain_gaps()))
        return structs.replace(context, unanswered=tuple(unanswered), unreachable=tuple(unreachable), gaps=gaps)

    def _explain_gaps(self) -> Iterator[str]:
        """Yield a sentence for each address that names nobody."""
        directory, owners = self._group.directory, self._escalation.problem.owners
        for obstacle in self._escalation.obstacles:
            if obstacle.reason in NAMES_NOBODY:
                yield directory.explain_missing(obstacle, owners)

    def _name_next_step(self, context: MessageContext) -> MessageContext:
        escalation, next_at = self._escalation, self._escalation.next_step_at
        if next_at is None:
            return context
        addresses = escalation.problem.rule.act.steps[escalation.next_step].to
        following = self._group.directory.audience(addresses, escalation.problem.owners, next_at)
        labels = tuple(dict.fromkeys(destination.label for destination in following.destinations.values()))
        return structs.replace(context, next_at=next_at if labels else None, next_to=labels)

    def _name_alerts(self, context: MessageContext) -> MessageContext:
        """Add the alerts that the page is about."""
        about, new = self._about, {(problem.member, problem.timeline.alert) for problem in self._new}
        own = [problem for problem in self._problems if problem.member is about and problem.request is None]
        if self._is_report:
            has_others = len(about.history.alerts) > 1
            ended = {problem.alert_id: about.history.alerts[problem.timeline.alert] for problem in own}.values()
            service = about.alarm.entity_id.partition(":")[2]
            texts = ((alert.text or service, alert.count) for alert in ended if has_others or alert.id)
            labels = tuple(text if count == 1 else f"{text} (+{count - 1})" for text, count in texts)
            return structs.replace(context, ended_alerts=labels)

        if not own and context.request is None:
            context = structs.replace(context, own_alert=_describe_alert(max(self._problems, key=_rank_by_severity)))
        if not any(alert.text or alert.id for alert in about.history.alerts):
            return structs.replace(context, new_alerts=len(new) if context.occasion == "new_alerts" else 0)
        own.sort(key=lambda p: (*_rank_by_severity(p), (about, p.timeline.alert) in new, p.timeline.renewed_at))
        counts = (member.history.alerts[index].count * len(member.alarms) for member, index in new if index >= 0)
        alert_ids = tuple(dict.fromkeys(problem.alert_id for problem in reversed(own)))
        return structs.replace(context, alerts=alert_ids, new_alerts=sum(counts))


def _rank_by_severity(problem: Problem) -> tuple[int, int]:
    return WEIGHTS[problem.alert_state], problem.timeline.latest.urgency


def _describe_alert(problem: Problem) -> str:
    name = f"{STATES[problem.alert_state].upper()} {entity_label(problem.member.alarm.entity_id)}"
    text = problem.member.history.alerts[problem.timeline.alert].text
    return f"{name}: {text}" if text else name


def _find_why_resumed(problem: Problem, earlier: Sequence[Page]) -> str:
    """Return why a problem had stopped paging, as in ``MessageContext.resumed_after``, or an empty string."""
    timeline = problem.timeline
    if problem.hours is not None and timeline.began_at < problem.hours.start == problem.restarted_at:
        return "off_hours"
    last = max(problem.mutes, key=lambda period: period.end, default=None)
    if last is not None and last.mute.reason != "pending":
        has_come_back = any(failure.start >= last.end for failure in timeline.failures[-1:])
        return "ok" if has_come_back else last.mute.reason
    if not any(page.is_outdated or page.entry.at < timeline.began_at for page in earlier):
        return ""
    spans = problem.member.history.alerts[timeline.alert].spans
    before = next((span for span in reversed(spans) if span.at < timeline.began_at), None)
    return "unmatched" if before is not None and before.state else "ok"
