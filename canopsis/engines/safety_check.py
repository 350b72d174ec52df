"""Periodically finds critical alarms that nobody was notified of, and reports them to the fallback recipients."""

from collections.abc import Mapping, Sequence

from msgspec import structs

from canopsis.core.notifications.messages.wording import counted, name_of, one_line
from canopsis.core.notifications.paging.outgoing import notification_id
from canopsis.core.notifications.rule import KIND
from canopsis.core.notifications.why.diagnosis import diagnose, index_failing_problems
from canopsis.core.safety_check import (
    INTERVAL,
    LOOK_BACK,
    MIN_CRITICAL_TIME,
    RULE,
    UNMATCHED,
    Diagnosis,
    LastDeliveries,
    MissedAlarm,
    Patience,
    decide_summary,
    find_missed_alarms,
    last_named_at,
)
from canopsis.core.schedules.durations import text_of
from canopsis.core.status import STATES
from canopsis.core.subject import entity_label
from canopsis.runtime.contract import Context, Effects
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import alarms, fallback, notifications, rules, safety_check
from canopsis.store.coordination import leases
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.operations import Delete, Operation, Writes
from canopsis.store.paging import LiveRecorder
from canopsis.store.paging.groups import decide_about
from canopsis.store.safety_check import Candidate, CheckProgress, StoredAlarm

MAX_EXAMINED = 1000
"""How many alarms one check reads in full. If more are in doubt, they take turns."""

MAX_NAMED = 10
"""How many alarms a summary names. It counts the others."""

MAX_OUTPUT = 120

_EARLY = 5.0
"""A beat that comes this many seconds early still runs the check, or it would wait for a whole further interval."""


class SafetyCheck:
    """The periodic search for critical alarms that nobody was notified of. Its in-memory state is only a cache."""

    def __init__(self, failed: FailedItems | None = None) -> None:
        self._failed = failed or FailedItems()
        self._rules = LiveRules(KIND)
        self._recorder = LiveRecorder(self._rules)
        self._delivered_at: LastDeliveries = {}
        self._examined_at: dict[str, float] = {}
        """When each alarm that is still in doubt was last read in full."""

    def run(self, now: float, ctx: Context) -> Effects:
        """Look for unnotified critical alarms, at most once a minute, and return the writes. Raises StoreError."""
        progress = ctx.ask(safety_check.read_progress)
        if 0 <= now - progress.checked_at < INTERVAL - _EARLY:
            return Effects()
        progress = structs.replace(progress, checked_at=now)

        stored = ctx.ask(safety_check.read_stored_alarms, self._failed.attempt)
        candidates = ctx.ask(safety_check.find_candidates, now)
        in_doubt = self._find_alarms_in_doubt(candidates, ctx)
        upgraded_at = ctx.ask(fallback.read_upgrade_time)
        examined = self._choose_examined(in_doubt, stored, now)
        missed = self._examine(examined, in_doubt, now, ctx) if examined else []

        missed = _spare_old_problems(missed, upgraded_at, ctx)

        listed: dict[str, StoredAlarm] = {}
        outbox: list[Operation] = []
        if missed:
            started_at = _sender_started_at(now, ctx)
            if started_at is None:
                progress = structs.replace(progress, sender_down_at=now)
            listed, overdue_ids = _update_entries(
                missed, stored=stored, progress=progress, sender_started_at=started_at
            )
            outbox = _queue_summary([listed[overdue_id] for overdue_id in overdue_ids], now, ctx) if overdue_ids else []
            # Without a fallback the alarms stay unreported, so that one which is added later gets them.
            if outbox:
                progress = structs.replace(progress, last_summary_at=now)
                listed |= {
                    overdue_id: structs.replace(listed[overdue_id], reported_at=now) for overdue_id in overdue_ids
                }

        # By then, events that were held up during the upgrade have arrived, and every old alarm is a candidate.
        if not progress.has_reported_upgrade and 0 < upgraded_at <= now - MIN_CRITICAL_TIME:
            old = [candidate for candidate in candidates if candidate.created < upgraded_at]
            is_needed = bool(old) and any(rule.act.pages for rule in self._rules.current(ctx).rules)
            summary = _queue_upgrade_summary(old, in_doubt, upgraded_at, now=now, ctx=ctx) if is_needed else []
            progress = structs.replace(progress, has_reported_upgrade=bool(summary) or not is_needed)
            outbox += summary

        awaiting_turn = {entry.alarm_id for entry in in_doubt}.difference(examined)
        gone = [entry for entry in stored.values() if entry.id not in listed and entry.alarm_id not in awaiting_turn]
        entries: list[Operation] = [
            safety_check.save_alarm(entry) for entry in listed.values() if entry != stored.get(entry.id)
        ]
        entries += _remove_entries(gone, ctx)

        # The outbox comes first. After a crash, the same summary has the same id and is not queued twice.
        writes: Writes = {
            notifications.COLLECTION: [*outbox, *ctx.ask(fallback.build_follow_ups, now)],
            safety_check.COLLECTION: entries,
            safety_check.PROGRESS: [safety_check.save_progress(progress)],
        }
        return Effects(write={collection: operations for collection, operations in writes.items() if operations})

    def _find_alarms_in_doubt(self, candidates: Sequence[Candidate], ctx: Context) -> list[Candidate]:
        """Return the critical alarms that may have gone unnotified, because the cache has no delivery for them."""
        cause_ids = {candidate.cause_id for candidate in candidates if candidate.cause_id}
        causes = ctx.ask(alarms.open_with_fields, cause_ids, ["entity_id"]) if cause_ids else []
        cause_entities = {cause["_id"]: str(cause.get("entity_id")) for cause in causes}

        entity_ids = {*cause_entities.values(), *(candidate.entity_id for candidate in candidates)}
        self._delivered_at = {key: at for key, at in self._delivered_at.items() if key[0] in entity_ids}
        return [
            candidate
            for candidate in candidates
            if not _was_named(candidate, self._delivered_at, cause_entities.get(candidate.cause_id))
        ]

    def _choose_examined(
        self, in_doubt: Sequence[Candidate], stored: Mapping[str, StoredAlarm], now: float
    ) -> list[str]:
        """Pick up to ``MAX_EXAMINED`` alarm ids to examine: those about to be reported, then the others in rotation."""
        examined_at = {entry.alarm_id: self._examined_at.get(entry.alarm_id, 0.0) for entry in in_doubt}
        in_turn = sorted(
            in_doubt, key=lambda entry: (examined_at[entry.alarm_id], bool(entry.cause_id), -entry.created)
        )
        alarm_ids = [entry.alarm_id for entry in in_turn]

        faults = (entry for entry in stored.values() if not entry.diagnosis.only_listed)
        unreported = {entry.alarm_id for entry in faults if entry.reported_at is None}
        awaiting_summary = [alarm_id for alarm_id in reversed(alarm_ids) if alarm_id in unreported]
        chosen = list(dict.fromkeys([*awaiting_summary[: MAX_EXAMINED // 2], *alarm_ids]))[:MAX_EXAMINED]
        self._examined_at = examined_at | dict.fromkeys(chosen, now)
        return chosen

    def _examine(
        self, alarm_ids: Sequence[str], in_doubt: Sequence[Candidate], now: float, ctx: Context
    ) -> list[StoredAlarm]:
        """Return a record for each of these alarms that nobody was notified of, including unreadable alarms."""
        unexamined = set(alarm_ids)

        def examine(some_ids: Sequence[str]) -> list[StoredAlarm]:
            missed = self._find_missed(some_ids, now, ctx)
            diagnoses = self._diagnose(missed, now, ctx) if missed else {}
            entries = [_describe_missed(entry, diagnoses[entry.id]) for entry in missed]
            unexamined.difference_update(some_ids)
            return entries

        entries = [entry for part in self._failed.attempt_batch("alarm", alarm_ids, examine) for entry in part]
        for alarm in (entry for entry in in_doubt if entry.alarm_id in unexamined):
            item = f"notifications of {alarm.entity_id}"
            delivered_at = self._failed.attempt(item, ctx.ask, safety_check.read_last_deliveries, [alarm.entity_id])
            if not _was_named(alarm, delivered_at or {}):
                entries.append(_describe_damaged(alarm))
        return entries

    def _find_missed(self, alarm_ids: Sequence[str], now: float, ctx: Context) -> list[MissedAlarm]:
        examined = ctx.ask(alarms.by_ids, alarm_ids)
        causes = ctx.ask(alarms.by_ids, sorted({alarm.cause_id for alarm in examined if alarm.cause_id}))
        entity_ids = {alarm.entity_id for alarm in (*examined, *causes)}
        self._delivered_at |= ctx.ask(safety_check.read_last_deliveries, entity_ids)
        causes_by_id = {cause.id: cause for cause in causes}
        return find_missed_alarms(examined, causes=causes_by_id, delivered_at=self._delivered_at, now=now)

    def _diagnose(self, missed: Sequence[MissedAlarm], now: float, ctx: Context) -> dict[str, Diagnosis]:
        recorder, directory = self._recorder.current(ctx, fresh=True), ctx.ask(fallback.read_directory)
        saved_at = ctx.ask(rules.saved_times, KIND.name)
        alarm_ids = {entry.alarm.id for entry in missed}
        problems = index_failing_problems(
            ctx.ask(decide_about, alarm_ids, recorder=recorder, directory=directory, now=now)
        )
        return {
            entry.id: diagnose(
                entry,
                rules=recorder.rules,
                escalations=problems.get(entry.key, ()),
                now=now,
                rules_saved_at=saved_at,
                messages_kept_since=now - notifications.KEPT,
            )
            for entry in missed
        }


def _was_named(alarm: Candidate, delivered_at: LastDeliveries, cause_entity_id: str | None = None) -> bool:
    """Whether delivered messages have named an alarm and each of its critical alerts, or else its cause."""
    starts = [(None, alarm.created), *((alert, alert.since) for alert in alarm.alerts)]
    return all(
        last_named_at(delivered_at, alarm.entity_id, alert=alert, cause_entity_id=cause_entity_id) >= began - LOOK_BACK
        for alert, began in starts
    )


def _spare_old_problems(missed: list[StoredAlarm], upgraded_at: float, ctx: Context) -> list[StoredAlarm]:
    """Only list the problems from before the upgrade that would not have been reported then. They share one summary."""
    old_ids = {entry.id for entry in missed if entry.critical_since < upgraded_at and not entry.diagnosis.only_listed}
    names_fallback = bool(old_ids) and bool(ctx.ask(fallback.read_directory).fallback)
    return [
        structs.replace(entry, diagnosis=structs.replace(entry.diagnosis, deadline=None))
        if entry.id in old_ids and (entry.diagnosis.reason in UNMATCHED or not names_fallback)
        else entry
        for entry in missed
    ]


def _sender_started_at(now: float, ctx: Context) -> float | None:
    """Return when the longest-running notification sender started, or None if none is running."""
    running = ctx.ask(leases.instances, leases.ALIVE_SECONDS)
    uptimes = [
        min(instance["starts"], default=now)
        for instance in running
        if "notification_sender" in instance.get("engines", ())
    ]
    return now - max(uptimes) if uptimes else None


def _describe_missed(missed: MissedAlarm, diagnosis: Diagnosis) -> StoredAlarm:
    return StoredAlarm(
        id=missed.id,
        alert_id="" if missed.alert is None else missed.alert.id,
        output="" if missed.alert is None else one_line(missed.alert.output, MAX_OUTPUT),
        entity_id=missed.alarm.entity_id,
        name=name_of({"component": missed.alarm.component, "resource": missed.alarm.resource}),
        state=(missed.alert or missed.alarm).state,
        critical_since=missed.critical_since,
        diagnosis=diagnosis,
        patience=Patience(),
    )


def _describe_damaged(alarm: Candidate) -> StoredAlarm:
    return StoredAlarm(
        id=alarm.alarm_id,
        entity_id=alarm.entity_id,
        name=entity_label(alarm.entity_id),
        critical_since=alarm.created,
        diagnosis=Diagnosis("damaged", deadline=alarm.created),
        patience=Patience(),
    )


def _update_entries(
    missed: Sequence[StoredAlarm],
    *,
    stored: Mapping[str, StoredAlarm],
    progress: CheckProgress,
    sender_started_at: float | None,
) -> tuple[dict[str, StoredAlarm], list[str]]:
    """Return the updated records of the unnotified alerts by their ids, and the ids to report now."""
    diagnoses = {entry.id: entry.diagnosis for entry in missed}
    known = [stored[diagnosis] for diagnosis in diagnoses if diagnosis in stored]
    reported_at = {entry.id: entry.reported_at for entry in known if entry.reported_at is not None}
    decision = decide_summary(
        diagnoses,
        patience={entry.id: entry.patience for entry in known},
        reported=reported_at,
        last_summary_at=progress.last_summary_at,
        sender_up_since=None if sender_started_at is None else max(sender_started_at, progress.sender_down_at),
        now=progress.checked_at,
    )
    entries = {
        entry.id: structs.replace(entry, patience=decision.patience[entry.id], reported_at=reported_at.get(entry.id))
        for entry in missed
    }
    return entries, decision.alarm_ids


def _remove_entries(gone: Sequence[StoredAlarm], ctx: Context) -> list[Operation]:
    """Return the writes that take alarms off the "unnotified" list, remembering open ones that were reported."""
    reported_ids = [entry.alarm_id for entry in gone if entry.reported_at is not None]
    still_open = (
        {alarm["_id"] for alarm in ctx.ask(alarms.open_with_fields, reported_ids, [])} if reported_ids else set()
    )
    writes: list[Operation] = []
    for entry in gone:
        if entry.reported_at is None or entry.alarm_id not in still_open:
            writes.append(Delete(entry.id))
        elif entry.is_listed:
            writes.append(safety_check.save_alarm(structs.replace(entry, is_listed=False)))
    return writes


def _queue_summary(overdue: Sequence[StoredAlarm], now: float, ctx: Context) -> list[Operation]:
    """Return the outbox inserts of the message about unnotified alarms."""
    oldest_first = sorted(overdue, key=lambda entry: (entry.critical_since, entry.name))
    noun = "alerts" if any(entry.alert_id for entry in overdue) else "alarms"
    states = [STATES[state] for state in sorted({entry.state for entry in overdue})]
    what = oldest_first[0].name if len(overdue) == 1 else f"{len(overdue)} {' or '.join(states)} {noun}"
    headline = f"Nobody was notified of {what}"
    unmatched = [entry for entry in overdue if entry.diagnosis.reason in UNMATCHED]
    lines = [f"{headline}." if unmatched else f"{headline}, although a page was due."]
    for missed in oldest_first[:MAX_NAMED]:
        name = f"{missed.name} ({missed.output})" if missed.output else missed.name
        minutes = (now - missed.critical_since) // 60
        lines.append(f"- {name}, {STATES[missed.state]} for {minutes:.0f} min. {missed.diagnosis.text}")
    if len(overdue) > MAX_NAMED:
        lines.append(f"- and {len(overdue) - MAX_NAMED} more")
    lines.append("Find somebody to handle this.")
    if unmatched:
        lines.append('Then add a notification rule for such alarms. If they need no page, choose "Page nobody" in it.')
    if len(unmatched) < len(overdue):
        lines.append("Then run canopsis safety-check and canopsis doctor.")

    summary_id = notification_id(RULE, *sorted(entry.id for entry in overdue))
    return ctx.ask(fallback.build_messages, summary_id, f"{states[0].upper()} {headline}", "\n".join(lines), now)


def _queue_upgrade_summary(
    old: Sequence[Candidate], in_doubt: Sequence[Candidate], upgraded_at: float, *, now: float, ctx: Context
) -> list[Operation]:
    """Return the outbox inserts of the one message about the critical alarms that were open at the upgrade."""
    unnotified_ids = {alarm.alarm_id for alarm in in_doubt}
    headline = f"{counted(len(old), 'critical alarm')} from before the upgrade"
    lines = [
        f"Nobody has acknowledged {headline}. The default reminders and the default fallback apply only to newer "
        "problems, so this is the only message about them that the upgrade causes."
    ]
    for alarm in sorted(old, key=lambda alarm: (alarm.alarm_id not in unnotified_ids, -alarm.created))[:MAX_NAMED]:
        lines.append(f"- {entity_label(alarm.entity_id)}, open for {text_of(now - alarm.created)}")
    if len(old) > MAX_NAMED:
        lines.append(f"- and {len(old) - MAX_NAMED} more")
    lines.append("Acknowledge or fix them. To see those that nobody was notified of, run: canopsis safety-check")
    summary_id = notification_id(RULE, "upgrade", str(upgraded_at))
    return ctx.ask(fallback.build_messages, summary_id, f"Still open: {headline}", "\n".join(lines), now)
