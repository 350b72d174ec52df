"""Runs one pass (round) of the notification pipeline over the alarms with a change, due timer or delivery result."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, UnnotifiedMark
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.paging import holds, ladders, manual_pages, past_problems
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.covered_followers import CoverageCheck, CoveredFollowers
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.fallback import find_unnotified, page_fallback
from canopsis.core.notifications.paging.notice import (
    RECOVERY_TIME,
    DeliveryResult,
    FollowersByCause,
    Notice,
    Phase,
    alarm_id_of,
    new_notice,
    notice_id,
)
from canopsis.core.notifications.paging.observation import observe_alarm
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.problem_clock import track_queued_message
from canopsis.core.notifications.paging.recurrence import continue_problem, resolution_waits
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.paging.state_machine import (
    advance_notice,
    keeps_own_escalation,
)
from canopsis.core.notifications.paging.updates import Updater
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import BY_HAND, ActiveRule, Mode
from canopsis.core.runbooks.hold import RepairHold

REPAIR_POLL_INTERVAL = 4.0
"""Seconds between checks of a repair that delays a page. A runner that has died cannot report that itself."""

RepairFinder = Callable[[Collection[Alarm], float], Mapping[str, RepairHold]]
"""Returns the holds that automatic repairs have on some alarms at a given time, by alarm id."""


class Records(Protocol):
    """The stored data that the notification pipeline reads. Return new objects on each call: the caller edits them."""

    def alarms(self, alarm_ids: Collection[str]) -> Iterable[Alarm]:
        """Return the open or resolved alarms with these ids. Unknown ids are ignored."""

    def notices(self, alarm_ids: Collection[str]) -> Iterable[Notice]:
        """Return the stored notification state (who was notified, what is due) of these alarms, for each rule."""

    def followers(self, notice_ids: Collection[str]) -> FollowersByCause:
        """Return the alarms grouped under some root causes. Each id names one root cause and one rule."""

    def recently_resolved(self, entity_ids: Collection[str], since: float) -> Iterable[str]:
        """Return the ids of these entities' resolved alarms that were still failing at ``since`` or later."""

    def open_alarm_ids(self, entity_ids: Collection[str]) -> Iterable[str]:
        """Return the ids of these entities' open alarms."""

    def delivery_results(self, notification_ids: Collection[str]) -> Mapping[str, DeliveryResult]:
        """Return the delivery result of each message, by id. Messages batched into a digest share its result."""


@dataclass(slots=True)
class RoundResult:
    """The output of one pass of the notification pipeline, for the caller to store.

    Attributes:
        alarms: The alarms that were read, by id.
        notices: The changed ``Notice`` records, by id. Each is the notification state of one rule for one alarm.
        new_notice_ids: The records that were not stored before.
        cause_notice_ids: The records that must be stored before the others: those of alarms that have or had followers,
            and those that continue the problem of an earlier alarm.
        covered: The records of the new followers that got no notices of their own.
        messages: The messages to queue, in order.
        withdrawn: The ids of the queued messages that should not be sent any more.
        marks: The current "nobody notified" markers, as ``{id of the escalating alarm: {id of the marked alarm: …}}``.
    """

    alarms: dict[str, Alarm] = field(default_factory=dict)
    notices: dict[str, Notice] = field(default_factory=dict)
    new_notice_ids: set[str] = field(default_factory=set)
    cause_notice_ids: set[str] = field(default_factory=set)
    covered: list[CoveredFollowers] = field(default_factory=list)
    messages: list[OutgoingMessage] = field(default_factory=list)
    withdrawn: set[str] = field(default_factory=set)
    marks: dict[str, dict[str, UnnotifiedMark]] = field(default_factory=dict)


def run_round(
    records: Records,
    *,
    rules: Mapping[str, ActiveRule],
    directory: Directory,
    changes: Sequence[AlarmChange] = (),
    woken: Collection[str] = (),
    now: float,
    grouped_until: float | None = None,
    joining: Collection[str] = (),
    regroups_since: Mapping[str, float] | None = None,
    find_repairs: RepairFinder | None = None,
    ungroups_orphans: bool = False,
    has_backlog: Callable[[], bool] = lambda: False,
) -> RoundResult:
    """Run the notification pipeline once, for the changed alarms and those ``woken`` by a timer or a delivery result.

    ``grouped_until`` is the time of the oldest change that the stored groups do not reflect yet, if there is one.
    ``joining`` has the ids of the alarms whose cause is known, but is not stored yet because of a worker's backlog.
    ``regroups_since`` replaces ``grouped_until`` for the alarms whose group is about to change, by alarm id.
    Without ``find_repairs``, as in a forecast, the known repairs hold their pages for as long as they may.
    With ``ungroups_orphans``, an alarm whose cause is not in ``records`` pages for itself. A forecast may omit causes.
    """
    one_round = _Round(
        records,
        rules=rules,
        directory=directory,
        now=now,
        grouped_until=grouped_until,
        joining=joining,
        regroups_since=regroups_since or {},
        has_backlog=has_backlog,
    )
    return one_round.run(changes, woken, find_repairs, ungroups_orphans=ungroups_orphans)


def _is_cause_ruled_out(alarm: Alarm, cause: Alarm) -> bool:
    """Whether the alarm's check was OK after ``cause`` began to fail, which shows that the two are unrelated."""
    is_manual = alarm.cause is not None and alarm.cause.by == "hand"
    return not is_manual and alarm.last_ok > (cause.failed_at or cause.updated)


def _was_ended_by_hand(alarm: Alarm) -> bool:
    """Whether a person resolved the alarm while it was failing."""
    by_person = any(step.type == "resolve" and step.author != SYSTEM for step in alarm.steps)
    return by_person and alarm.updated == alarm.resolved


def _last_cause_ids(notices: Iterable[Notice]) -> set[str]:
    return {notice.group.last_cause_id for notice in notices if notice.group.last_cause_id}


class _Round:
    def __init__(
        self,
        records: Records,
        *,
        rules: Mapping[str, ActiveRule],
        directory: Directory,
        now: float,
        grouped_until: float | None,
        joining: Collection[str],
        regroups_since: Mapping[str, float],
        has_backlog: Callable[[], bool],
    ) -> None:
        self._records = records
        self._rules = rules
        self._directory = directory.with_ladders
        self._now = now
        self._grouped_until = grouped_until
        self._joining = joining
        self._regroups_since = regroups_since
        self._has_backlog = has_backlog
        self._result = RoundResult()
        self._repairs: Mapping[str, RepairHold] | None = None
        self._changes: dict[str, list[AlarmChange]] = {}
        self._notices: dict[str, dict[str, Notice]] = {}
        """The notices of this round, by alarm id and then by rule id."""
        self._stored: dict[str, Notice] = {}
        """Copies of the notices as they were read, by id."""
        self._followers: FollowersByCause = {}
        self._messages: dict[str, list[OutgoingMessage]] = {}
        """The messages of this round, by alarm id."""
        self._resolved: dict[str, list[Alarm]] = {}
        """The resolved alarms of this round, by entity id."""
        self._openings: dict[str, list[AlarmChange]] = {}
        """The changes of this round that opened an alarm, by entity id."""

    def run(
        self,
        changes: Sequence[AlarmChange],
        woken: Collection[str],
        find_repairs: RepairFinder | None,
        *,
        ungroups_orphans: bool,
    ) -> RoundResult:
        for change in changes:
            self._changes.setdefault(change.alarm_id, []).append(change)
            if change.opened_on:
                self._openings.setdefault(change.opened_on, []).append(change)
        self._load_notices({*self._changes, *woken, *self._earlier_alarm_ids()})
        new_followers = self._find_new_followers()
        coverage = self._load_coverage(new_followers, find_repairs)
        covered = {opening.alarm_id: opening for opening in new_followers if coverage.is_covered(opening)}
        for change in changes:
            if change.alarm_id not in covered:
                self._create_notices(change)

        alarm_ids = {alarm_id for alarm_id, notices in self._notices.items() if notices}
        self._load_groups(alarm_ids)
        for alarm in self._result.alarms.values():
            if not alarm.open:
                self._resolved.setdefault(alarm.entity_id, []).append(alarm)
        # A new alarm can continue a problem although it matches no rule, for example as unknown.
        successors = {change.alarm_id for entity_id in self._resolved for change in self._openings.get(entity_id, ())}
        # A new follower needs the stages after all if it may continue a problem, or has become a cause itself.
        for alarm_id in covered.keys() & successors.union(self._result.alarms):
            self._create_notices(covered.pop(alarm_id))
            successors.add(alarm_id)
        self._result.covered += coverage.build_records(covered.values())
        self._load_groups(successors - alarm_ids)
        if ungroups_orphans:
            self._ungroup_orphans()
        self._load_followers()
        self._apply_delivery_results()
        if find_repairs is not None:
            self._repairs = find_repairs(self._result.alarms.values(), self._now)

        queue = deque(sorted(alarm_ids | successors, key=self._processing_order))
        queued, visited = set(queue), set[str]()
        while queue:
            alarm_id = queue.popleft()
            queued.remove(alarm_id)
            # A cause that could not be read keeps its notices, in case it is repaired.
            causes = {cause_id for cause_id in self._advance_alarm(alarm_id) if cause_id in self._result.alarms}
            # While groups are being rearranged, two alarms can briefly be each other's cause.
            if alarm_id not in visited:
                visited.add(alarm_id)
                queue.extend(sorted(causes - queued))
                queued |= causes

        self._repeat_pages_after_reports()
        self._collect_changed_notices()
        return self._result

    # Reading

    def _earlier_alarm_ids(self) -> Iterable[str]:
        """Return the ids of recently resolved alarms whose entities have just opened a new alarm."""
        if not self._openings:
            return ()
        first_opening = min(changes[0].at for changes in self._openings.values())
        return self._records.recently_resolved(self._openings.keys(), first_opening - RECOVERY_TIME)

    def _load_notices(self, alarm_ids: Collection[str]) -> None:
        self._notices |= {alarm_id: {} for alarm_id in alarm_ids}
        for notice in self._records.notices(alarm_ids):
            self._notices[notice.alarm_id][notice.rule] = notice
            self._stored[notice.id] = notice.copy()

    def _find_new_followers(self) -> list[AlarmChange]:
        """Return the changes that open an alarm as a follower, if this round has nothing else to decide about it."""
        openings = []
        for opening, *later_openings in self._openings.values():
            follower, alarm_id = opening.follower, opening.alarm_id
            has_other_input = later_openings or len(self._changes[alarm_id]) > 1 or self._notices[alarm_id]
            # The stored notices of a cause do not show the changes of this round yet.
            if follower is not None and not has_other_input and follower.cause_id not in self._changes:
                openings.append(opening)
        return openings

    def _load_coverage(self, new_followers: Iterable[AlarmChange], find_repairs: RepairFinder | None) -> CoverageCheck:
        """Load the notices of these followers' causes, except for causes that a runbook is repairing."""
        cause_ids = {opening.follower.cause_id for opening in new_followers if opening.follower}
        causes = list(self._records.alarms(cause_ids)) if cause_ids else []
        repairs = find_repairs(causes, self._now) if find_repairs is not None else {}
        cause_ids = {cause.id for cause in causes if cause.id not in repairs}
        cause_notices = self._records.notices(cause_ids) if cause_ids else ()
        return CoverageCheck(cause_notices, rules=self._rules, directory=self._directory, now=self._now)

    def _create_notices(self, change: AlarmChange) -> None:
        rule_ids = [*change.triggered, *change.queued]
        if change.state != 0:
            matching = (self._rules.get(rule_id) for rule_id in change.matching or ())
            rule_ids += [rule.id for rule in matching if rule is not None and rule.act.pages_any_match]
        if change.to or change.request:
            rule_ids.append(BY_HAND)
        for rule_id in rule_ids:
            notice = self._ensure_notice(rule_id, change.alarm_id)
            if rule_id in change.queued:
                track_queued_message(notice, change, self._now)

    def _ensure_notice(self, rule_id: str, alarm_id: str) -> Notice:
        notices = self._notices[alarm_id]
        if rule_id not in notices:
            notices[rule_id] = self._copy_from_former_id(rule_id, alarm_id) or new_notice(rule_id, alarm_id)
        return notices[rule_id]

    def _copy_from_former_id(self, rule_id: str, alarm_id: str) -> Notice | None:
        """Continue the escalation of an equal rule, so that renaming a rule pages nobody again."""
        rule = self._rules.get(rule_id)
        for other in self._notices[alarm_id].values():
            is_escalating = other.id in self._stored and bool(other.group.under or other.phase is Phase.NOTIFYING)
            if rule is not None and is_escalating and other.signature == rule.act.signature:
                notice = structs.replace(other.copy(), id=notice_id(rule_id, alarm_id), rule=rule_id)
                notice.group.under = other.group.under and notice_id(rule_id, alarm_id_of(other.group.under))
                notice.outbox.sending = ()
                return notice
        return None

    def _load_groups(self, alarm_ids: Collection[str]) -> None:
        """Load these alarms, and the root-cause alarms that they are or were grouped under."""
        loaded: set[str] = set()
        wanted = set(alarm_ids)
        while wanted:
            loaded |= wanted
            alarms = list(self._records.alarms(wanted))
            self._result.alarms |= {alarm.id: alarm for alarm in alarms}
            causes = {alarm.cause.alarm_id for alarm in alarms if alarm.cause is not None}
            notices = [notice for alarm_id in wanted for notice in self._notices[alarm_id].values()]
            former = {notice.group.under for notice in notices if notice.group.under}
            causes |= _last_cause_ids(notices)
            wanted = (causes | {alarm_id_of(name) for name in former}) - loaded
            if unread := wanted - self._notices.keys():
                self._load_notices(unread)

    def _ungroup_orphans(self) -> None:
        """Let alarms page for themselves if their cause is damaged or deleted."""
        for alarm in list(self._result.alarms.values()):
            if alarm.cause is not None and alarm.cause.alarm_id not in self._result.alarms:
                self._result.alarms[alarm.id] = structs.replace(alarm, cause=None)

    def _load_followers(self) -> None:
        # Query for all notices, because a cause's count of followers is updated slightly later and may be stale.
        self._followers = self._records.followers(self._stored.keys()) if self._stored else {}
        for record in self._result.covered:
            if record.under in self._stored:
                problems = {follower.alarm_id: record.build_problem(follower) for follower in record.followers}
                self._followers.setdefault(record.under, {}).update(problems)

    def _apply_delivery_results(self) -> None:
        # Include failed messages, because an operator can retry them.
        undelivered = [
            (notice, recipient, recipient.page)
            for notices in self._notices.values()
            for notice in notices.values()
            for recipient in notice.recipients
            if recipient.page is not None
            and (recipient.page.result is not DeliveryResult.DELIVERED or recipient.ladder)
        ]
        outbox_ids = {name for _, recipient, _ in undelivered for name in recipient.undelivered()}
        # A ladder without a usable channel has failed, although it has nothing in the outbox.
        results = self._records.delivery_results(outbox_ids) if outbox_ids else {}
        for notice, recipient, page in undelivered:
            if recipient.ladder is None:
                result = results.get(page.notification_id, page.result)
            else:
                result = ladders.apply_results(notice, recipient, ladder=recipient.ladder, results=results)
            recipient.page = structs.replace(page, result=result)
            if recipient.page.result is DeliveryResult.DELIVERED:
                recipient.delivered, recipient.has_received, recipient.unconfirmed = recipient.page, True, ()

    # Deciding

    def _processing_order(self, alarm_id: str) -> tuple[bool, float, tuple[bool, bool], str]:
        """Sort key that puts resolved alarms before open ones, and grouped alarms before their root causes."""
        alarm = self._result.alarms.get(alarm_id)
        notices = self._notices[alarm_id].values()
        if alarm is not None and alarm.cause is not None:
            # A cause that has joined a group comes after its former followers, which take over its escalation's step.
            place = False, any(self._followers.get(notice.id) for notice in notices)
        else:
            # An alarm that has left its group comes after its own new followers, and before its former cause.
            place = True, not any(notice.group.under for notice in notices)
        if alarm is None or alarm.open:
            return True, 0.0, place, alarm_id
        return False, alarm.resolved or 0.0, place, alarm_id

    def _continue_problems(self, alarm_id: str) -> None:
        """If an alarm opened soon after its entity's last one, let it inherit that alarm's timers and escalations."""
        opening = next((change for change in self._changes.get(alarm_id, ()) if change.opened_on), None)
        if opening is None:
            return
        earlier_alarms = [alarm for alarm in self._resolved.get(opening.opened_on, ()) if alarm.id != alarm_id]
        # The changes of a later alarm have not been processed yet.
        earlier_alarms = [
            alarm for alarm in earlier_alarms if alarm.id not in self._changes and alarm.created <= opening.at
        ]
        previous = max(earlier_alarms, key=lambda alarm: alarm.created, default=None)
        for earlier in () if previous is None else self._notices[previous.id].values():
            rule = self._rules.get(earlier.rule)
            if rule is not None and rule.act.mode is Mode.PAGING and opening.at < earlier.clock.ends_at:
                notice = self._ensure_notice(earlier.rule, alarm_id)
                continue_problem(earlier, notice)
                self._result.withdrawn.update(past_problems.cancel_report(earlier, successor=notice))
                self._result.cause_notice_ids.add(notice.id)

    def _advance_alarm(self, alarm_id: str) -> set[str]:
        """Run each rule's state machine for one alarm. Return the ids of its root-cause alarms to re-evaluate next."""
        self._continue_problems(alarm_id)
        notices = [notice for _, notice in sorted(self._notices[alarm_id].items()) if notice.phase is not Phase.CLOSED]
        former = {notice.group.under for notice in notices if notice.group.under}
        for under in former:
            self._followers.get(under, {}).pop(alarm_id, None)

        had_marks = any(notice.escalation.has_marks for notice in notices)
        for notice in notices:
            notice.escalation.has_marks = False

        alarm = self._result.alarms.get(alarm_id)
        if alarm is None:
            marks = {}
            for notice in notices:
                notice.close()
        else:
            situation = self._build_situation(alarm, notices, former_cause_ids={alarm_id_of(name) for name in former})
            marks = self._run_stages(situation)
        if marks or had_marks:
            self._result.marks[alarm_id] = marks

        for notice in notices:
            if notice.group.problem is not None:
                self._followers.setdefault(notice.group.under, {})[alarm_id] = notice.group.problem
                self._ensure_notice(notice.rule, alarm_id_of(notice.group.under))
        cause_notice_ids = former | {notice.group.under for notice in notices if notice.group.under}
        if alarm is not None and alarm.cause is not None:
            # The alarm may have left the report of its past problem to its cause.
            cause_notice_ids |= {
                notice.id for notice in self._notices[alarm.cause.alarm_id].values() if notice.updates.past
            }
        self._result.cause_notice_ids |= cause_notice_ids
        return {alarm_id_of(name) for name in cause_notice_ids} | self._flapping_causes(alarm)

    def _flapping_causes(self, alarm: Alarm | None) -> set[str]:
        """Return the id of the alarm's root cause if the cause is flapping, as a set of at most one id.

        Such a cause must be re-evaluated, because it is paged again when many more alarms are grouped under it.
        """
        cause = None if alarm is None or alarm.cause is None else self._result.alarms.get(alarm.cause.alarm_id)
        return {cause.id} if cause is not None and cause.unstable is not None else set()

    def _build_situation(
        self, alarm: Alarm, notices: Sequence[Notice], *, former_cause_ids: Collection[str]
    ) -> Situation:
        cause = None if alarm.cause is None else self._result.alarms.get(alarm.cause.alarm_id)
        is_independent = keeps_own_escalation(alarm, cause, notices, rules=self._rules, now=self._now)
        if cause is not None and _is_cause_ruled_out(alarm, cause):
            cause = None
        cause_ids = [*([] if cause is None else [cause.id]), *sorted(former_cause_ids)]
        last_cause_ids = _last_cause_ids(notices).difference(cause_ids)
        later_openings = (
            change.at for change in self._openings.get(alarm.entity_id, ()) if change.alarm_id in self._changes
        )
        return Situation(
            alarm=alarm,
            alert=snapshot_alert(alarm),
            changes=self._changes.pop(alarm.id, ()),
            cause=cause,
            former_causes=[self._result.alarms[name] for name in former_cause_ids if name in self._result.alarms],
            cause_notices=[notice for name in dict.fromkeys(cause_ids) for notice in self._notices[name].values()],
            last_cause_notices=[notice for name in last_cause_ids for notice in self._notices[name].values()],
            is_independent=is_independent,
            next_alarm_at=None if alarm.open else min(later_openings, default=None),
            notices=notices,
            directory=self._directory,
            now=self._now,
            grouped_until=self._regroups_since.get(alarm.id, self._grouped_until),
            is_joining=alarm.id in self._joining,
            has_backlog=self._has_backlog,
            messages=self._messages.setdefault(alarm.id, []),
            withdrawn=self._result.withdrawn,
        )

    def _run_stages(self, situation: Situation) -> dict[str, UnnotifiedMark]:
        """Pass one alarm through the stages. Each runs for all rules before the next, because rules share pages."""
        alarm, notices, messages = situation.alarm, situation.notices, situation.messages
        earlier_messages = len(messages)
        updaters = [Updater(notice, self._rules.get(notice.rule), situation) for notice in notices]

        # 1. How long has each problem lasted?
        for notice in notices:
            self._update_repair(notice, situation)
            observe_alarm(notice, self._rules.get(notice.rule), situation)

        # 2 and 3. Which problems are due, and who is responsible for them?
        escalators = self._find_escalations(situation)

        # 4. Who lacks a page?
        for escalator in escalators:
            escalator.advance()

        # 5. Was nobody reached?
        page_fallback(escalators, situation)
        marks = find_unnotified(escalators, situation)
        for escalator in escalators:
            escalator.finish()

        # 6. Who needs an update?
        for updater in updaters:
            updater.send_updates()
        manual_pages.notify_assignees(situation)
        for notice, updater in zip(notices, updaters, strict=True):
            self._report_end(notice, updater, situation)

        senders = {message.notice_id for message in messages[earlier_messages:]}
        for notice in notices:
            notice.release_recipients()
            if notice.id in senders or (notice.updates.last_state is None and notice.recipients):
                notice.updates.last_state = alarm.state

        # 7. By which channel?
        self._result.messages += ladders.send_over_channels(messages[earlier_messages:], escalators, situation)
        return marks

    def _find_escalations(self, situation: Situation) -> list[Escalator]:
        escalators = []
        for notice in situation.notices:
            followers = list(self._followers.get(notice.id, {}).values())
            followers += [part for problem in followers if problem.other_teams for part in problem.other_teams]
            escalators += advance_notice(notice, self._rules.get(notice.rule), followers, situation)
            repair = notice.waits.repair
            if self._repairs and repair and notice.clock.is_failing and self._now < repair.until:
                notice.wake_by(self._now + REPAIR_POLL_INTERVAL)
        # Pages by hand come first, so that a rule shares one of them instead of sending a second message.
        return [*manual_pages.advance_requests(escalators, self._rules, situation), *escalators]

    def _update_repair(self, notice: Notice, situation: Situation) -> None:
        """Let the repair of an alarm or its cause delay only a new problem, so that it adds to no earlier wait."""
        if notice.waits.repair is None and not self._repairs:
            return
        alarm, repaired = situation.alarm, situation.cause or situation.alarm
        rule = self._rules.get(notice.rule)
        has_been_due = (
            notice.waits.was_due
            or notice.updates.is_reported
            or notice.runs
            or notice.recipients
            or repaired.unnotified
        )
        joined_at = max((change.at for change in situation.changes if JOIN in change.words), default=0.0)
        if rule is None or rule.act.mode is not Mode.PAGING or has_been_due or notice.is_recurring:
            notice.waits.repair = None
            return
        due_at = (alarm.failed_at or alarm.updated) + rule.act.after
        if alarm is not repaired and due_at < joined_at:
            notice.waits.repair = None  # It fell due before it joined this cause.
        elif self._repairs is not None:
            notice.waits.repair = repair = self._repairs.get(repaired.id)
            if repair is not None:
                # The hours in which the page fell due may have ended while the sender was down.
                until = min(holds.limit_wait_to_hours(rule, repair.until, at) for at in (due_at, self._now))
                notice.waits.repair = repair._replace(until=until)

    def _report_end(self, notice: Notice, updater: Updater, situation: Situation) -> None:
        """Report a problem that is past and an alarm that is resolved, and close the notice once that is done."""
        alarm, rule = situation.alarm, self._rules.get(notice.rule)
        pages = rule is not None and rule.act.mode is Mode.PAGING
        has_recovered = not alarm.open and not alarm.state and not _was_ended_by_hand(alarm)
        if pages and has_recovered and resolution_waits(notice, next_alarm_at=situation.next_alarm_at, now=self._now):
            notice.wake_by(notice.clock.ends_at)
            return

        if rule is not None and pages:
            if notice.waits.was_due and situation.cause is not None and not notice.clock.is_failing:
                self._ensure_notice(notice.rule, situation.cause.id)
                situation.cause_notices = [*self._notices[situation.cause.id].values()]
            past_problems.begin_report(notice, situation)
            past_problems.continue_report(notice, rule.act, situation)
        if not alarm.open:
            if not notice.updates.has_ended:
                notice.updates.has_ended = True
                updater.send_resolution()
            if notice.updates.past is None or not pages:
                notice.close()

    def _repeat_pages_after_reports(self) -> None:
        """Repeat an open alarm's page to anyone who is now sent "Was CRITICAL" about an earlier alarm of its entity.

        Otherwise their newest message would suggest that the problem is over.
        """
        reported_to: dict[str, set[str]] = {}
        for alarm_id, messages in self._messages.items():
            alarm = self._result.alarms[alarm_id]
            for message in (message for message in messages if message.context.past and not alarm.open):
                reported_to.setdefault(alarm.entity_id, set()).add(message.destination)
        if not reported_to:
            return

        alarm_ids = set(self._records.open_alarm_ids(reported_to))
        self._load_notices(alarm_ids - self._notices.keys())
        unread = alarm_ids - self._result.alarms.keys()
        self._result.alarms |= {alarm.id: alarm for alarm in self._records.alarms(unread)}
        for alarm_id in alarm_ids & self._result.alarms.keys():
            names = reported_to[self._result.alarms[alarm_id].entity_id]
            for notice in self._notices[alarm_id].values():
                past_problems.outdate_pages(notice, names, self._now)

    def _collect_changed_notices(self) -> None:
        for notices in self._notices.values():
            for notice in notices.values():
                if notice.phase is Phase.CLOSED:
                    notice.wake_at = None
                stored = self._stored.get(notice.id)
                if stored is None:
                    self._result.new_notice_ids.add(notice.id)
                if notice != stored or notice.outbox.sending or notice.outbox.withdrawing:
                    self._result.notices[notice.id] = notice
