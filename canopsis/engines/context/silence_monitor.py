"""Decides how long an entity may go without events, whether it is overdue, and when to check it again.

The team of a heartbeat or a silence rule is stored as the entity's ``team``, so that alarms, scopes and searches treat
it like any other. ``rule_team`` records the value, to distinguish it from a team that was set on the entity itself.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from time import monotonic
from zlib import crc32

import msgspec

from canopsis.core.entities import heartbeat, silence_rule, watchdog_alert
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.heartbeat import Heartbeat
from canopsis.core.entities.polling import sends_only_changes
from canopsis.core.entities.silence import SHORTEST_TIMEOUT, SendingPattern, SilenceTimeout
from canopsis.core.entities.silence_rule import SilenceRule
from canopsis.core.facts import host_of, subject_of
from canopsis.core.maintenance import maintenance_window
from canopsis.core.maintenance.closed_hours import DeadlineExtension, end_of_closed_hours
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import RuleSet, build_rule_set
from canopsis.errors import InvalidRule
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import disk_reserve, entities, rules
from canopsis.store.entities import DUE_NOW
from canopsis.store.entities import timers as entity_timers
from canopsis.store.history import event_log
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.operations import Document

_RULES, _HEARTBEATS = silence_rule.KIND.name, heartbeat.KIND.name

RECHECK_CLOSED_HOURS = 300.0
"""Seconds between two checks of an entity during its closed hours, because a user may end them early."""

MAX_SEARCH_SECONDS = 1.0
"""How long one run may search the event log for overdue sources. Further ones stay due until the next run."""

_SAMPLED_ENTITIES, _SAMPLED_SEGMENTS = 50, 50

_NEEDED_HISTORY = 86_400.0
"""Seconds of complete event log in which even a slow poller has repeated its results."""

ClosedUntil = Callable[[float], float | None]
"""A function that returns the end of the entity's closed hours at a given time, or None outside closed hours."""


class SilenceMonitor:
    """Evaluates silence rules and heartbeats for entities, using the rules loaded by the last ``refresh``."""

    def __init__(self) -> None:
        self._versions: Mapping[str, int] = {}
        self._rules: RuleSet[SilenceRule, SilenceTimeout | None] = RuleSet()
        self._heartbeats: dict[str, Heartbeat] = {}
        self._windows = LiveRules(maintenance_window.KIND)
        self._search_seconds = 0.0

    @property
    def heartbeats(self) -> list[Heartbeat]:
        return [*self._heartbeats.values()]

    @property
    def heartbeats_version(self) -> int:
        """A counter that changes whenever a heartbeat is added, edited or deleted."""
        return self._versions[_HEARTBEATS]

    @property
    def has_rules(self) -> bool:
        """Whether at least one silence rule or heartbeat exists."""
        return bool(self._rules.rules or self._heartbeats)

    def select_watchable(self, entity_ids: Sequence[str]) -> list[str]:
        """Return those of the services and sources that may be expected to send regular events."""
        has_rule = any(rule.rule.watch == "service" for rule in self._rules.rules)
        return [name for name in entity_ids if has_rule or name in self._heartbeats or name.startswith("connector:")]

    def refresh(self, ctx: Context) -> None:
        """Begin a run: reload the silence rules and heartbeats if they have changed. Raises StoreError."""
        self._search_seconds = 0.0
        changed = ctx.ask(rules.read_if_changed, (_RULES, _HEARTBEATS), self._versions)
        if changed is None:
            return
        self._versions, self._heartbeats = changed.versions, {}
        self._rules = build_rule_set(silence_rule.KIND, changed.of_kind[_RULES], {}, self._rules)
        for document in changed.of_kind[_HEARTBEATS]:
            with suppress(InvalidRule):  # The rule list and the status report it as invalid.
                heartbeat = parse(Heartbeat, document)
                self._heartbeats[heartbeat.entity_id] = heartbeat

    def fingerprint(self, now: float) -> str:
        """Return a string that changes whenever the active silence rules (which detect missing events) do.

        It is empty if no such rule has ever existed.
        """
        inactive = " ".join(rule.id for rule in self._rules.rules if not rule.is_active(now))
        return f"{self._versions[_RULES]}/{crc32(inactive.encode())}" if self._versions[_RULES] else ""

    def check_entity(
        self, document: Document, stored: Mapping[str, Document], *, now: float, awake_since: float, ctx: Context
    ) -> Document:
        """Check whether an entity's expected events are overdue, and return the fields to update. Raises StoreError.

        A returned value of None removes the field. ``stored`` has entity documents by id, including this entity's host.
        ``awake_since`` is the Unix time since which Canopsis has been running without an outage.
        """

        def closed_until(moment: float) -> float | None:
            # Windows are only read once an event is overdue.
            name = document["_id"]
            known = entities.facts_of(name, {**_host_in(stored, name), name: document})
            subject = subject_of(name, known, document.get("connectors", ()))
            return end_of_closed_hours(self._windows.current(ctx), subject, moment)

        habit = _habit(document, awake_since)
        watch, team = self._watch_and_team(document, stored, habit, now)
        old = msgspec.convert(document.get("watch"), SilenceTimeout | None)
        fields: Document = {"habit": habit, "watch": watch}
        fields |= _silence(document, watch=watch, now=now, awake_since=awake_since, closed_until=closed_until)
        is_learnt = watch is not None and not watch.rule
        if is_learnt and fields["silent_since"] is not None:
            if self._search_seconds > MAX_SEARCH_SECONDS:
                return {}
            if self._sends_only_changes(document, ctx):
                # Learning starts again with its next event.
                fields = dict.fromkeys([*fields, "polled"])
        is_source = document.get("type") == "connector"
        # Workers record activity only for entities that they know are watched. They reload sources periodically.
        workers_must_reload = not is_source and (old and old.slack) != (watch and watch.slack)
        fields["changed"] = workers_must_reload or None
        if team_changes := self._team_changes(document, team):
            fields |= team_changes | {"changed": True, "rev": document.get("rev", 0) + 1}
        is_silent, was_silent = fields["silent_since"] is not None, document.get("silent_since") is not None
        has_missed_again = fields["missed_at"] not in (None, document.get("missed_at"))
        fields["announce"] = is_silent != was_silent or has_missed_again or None
        if fields["changed"] or fields["announce"]:
            fields["wake_at"] = DUE_NOW
        plain: Document = msgspec.json.decode(msgspec.json.encode(fields))
        return {name: value for name, value in plain.items() if value != document.get(name)}

    def _sends_only_changes(self, source: Document, ctx: Context) -> bool:
        """Judge an overdue source by its logged events, so that nothing has to be tracked for each event."""
        if ctx.ask(disk_reserve.overlaps, source["heard"] - _NEEDED_HISTORY, source["heard"]):
            return False  # The log lacks unchanged results, so a poller would seem to send only changes.
        began, source_id = monotonic(), source["_id"]
        entity_ids = ctx.ask(entity_timers.sample_entities_of_source, source_id, _SAMPLED_ENTITIES)
        logs = (ctx.ask(event_log.latest_events, name, source["heard"], _SAMPLED_SEGMENTS) for name in entity_ids)
        histories = (
            [event for event in log if connector_id(event.connector, event.connector_name) == source_id] for log in logs
        )
        # A damaged part of the log must not hide a dead poller.
        verdict = FailedItems().attempt(f"the logged events of {source_id}", sends_only_changes, histories)
        self._search_seconds += monotonic() - began
        return bool(verdict)

    def _watch_and_team(
        self, document: Document, stored: Mapping[str, Document], habit: SendingPattern | None, now: float
    ) -> tuple[SilenceTimeout | None, str]:
        """Return how often the entity must send events (None if it need not), and the team to assign to it, or "".

        Both come from its heartbeat or the first matching silence rule (which detects missing events). Otherwise the
        frequency comes from a source's Watchdog alert, or else from ``habit``, its observed rate of events.
        """
        name = document["_id"]
        learnt = habit.watch() if habit is not None else None
        if watchdog_timeout := document.get("watchdog_timeout"):
            learnt = SilenceTimeout(watchdog_timeout, rule=watchdog_alert.EXPECTED_BY)
        if not self.has_rules:
            return (learnt if document.get("enabled", True) else None), ""

        # Patterns do not see the team that a rule gave, or a rule could undo its own match.
        own = document | {"team": None} if entity_timers.has_rule_team(document) else document
        known = entities.facts_of(name, {name: own} | _host_in(stored, name))
        if not known.enabled:
            return None, ""
        if (beat := self._heartbeats.get(name)) is not None:
            return (beat.watch() if beat.enabled else None), beat.team
        match = next(self._rules.matching(subject_of(name, known, document.get("connectors", ())), now), None)
        if match is None:
            return learnt, ""
        # The team applies to all alarms of the entity, so it must not replace one that a service has from its host.
        return match.act, "" if known.team else match.rule.team

    def _team_changes(self, document: Document, team: str) -> Document:
        """Return the field updates that assign a rule's team to the entity, or remove the team of an earlier rule."""
        current = document.get("team") or ""
        came_with_a_call = document["_id"] in self._heartbeats and current == team
        is_pinned = "team" in document.get("pinned", ())
        has_own_team = is_pinned or (current and not entity_timers.has_rule_team(document) and not came_with_a_call)
        wanted = {"rule_team": None} if has_own_team else {"team": team or None, "rule_team": team or None}
        return {name: value for name, value in wanted.items() if value != (document.get(name) or None)}


def _host_in(stored: Mapping[str, Document], entity_id: str) -> dict[str, Document]:
    host = host_of(entity_id) or ""
    return {host: stored[host]} if host in stored else {}


def _habit(document: Document, awake_since: float) -> SendingPattern | None:
    if not document.get("polled"):
        return None
    heard = document["heard"]
    return (msgspec.convert(document.get("habit"), SendingPattern | None) or SendingPattern(heard, heard)).after(
        heard, awake_since
    )


def _silence(
    document: Document,
    *,
    watch: SilenceTimeout | None,
    now: float,
    awake_since: float,
    closed_until: ClosedUntil,
) -> Document:
    """Compute the entity fields that record whether its expected events are overdue, and when to check that again.

    ``watch`` says how often events are expected; None means that they are not. ``awake_since`` is the Unix time since
    which Canopsis has been running without an outage.
    """
    is_source = document.get("type") == "connector"
    if watch is None:
        removed = ("watched_since", "silent_since", "wake_at", "excuse", "missed_at")
        # ``heard`` is no longer updated for an unwatched entity, so remove it too.
        return dict.fromkeys(removed if is_source else (*removed, "heard"))

    was_silent = document.get("silent_since") is not None
    since: float = document.get("watched_since", 0.0)
    old = msgspec.convert(document.get("watch"), SilenceTimeout | None)
    is_new_watch = old is None or watch.slack < old.slack or watch.cron != old.cron
    if watch.rule and not was_silent and is_new_watch:
        # ``heard`` may be stale until the workers have loaded the new watch.
        since = now + (SHORTEST_TIMEOUT.slack if is_source else 0.0)
    last = document.get("heard", since)
    start = max(last, since)
    due, deadline = watch.due(start), watch.deadline(start)

    excuse = msgspec.convert(document.get("excuse"), DeadlineExtension | None)
    if excuse is not None and excuse.last != start:
        excuse = None
    if watch.rule and not was_silent and due <= now:
        if excuse is not None:
            # The window may have been ended or extended since the last check.
            known_until = min(excuse.until, now)
            excuse = DeadlineExtension(start, closed_until(known_until) or known_until)
        elif until := closed_until(due):
            excuse = DeadlineExtension(start, until)
    if excuse is not None:
        deadline = max(deadline, watch.deadline_from(excuse.until))
    if not was_silent:
        # Sources could not send while Canopsis was down, so allow them time after a restart.
        deadline = max(deadline, awake_since + min(watch.after, SHORTEST_TIMEOUT.after))

    if now < due:
        wake_at = due
    elif excuse is not None and now < excuse.until:
        wake_at = min(excuse.until, now + RECHECK_CLOSED_HOURS)
    else:
        wake_at = deadline
    is_silent = deadline <= now
    fields: Document = {
        "watched_since": since,
        "silent_since": last if is_silent else None,
        "wake_at": None if is_silent else wake_at,
        "excuse": excuse,
        "missed_at": None,
    }
    if is_silent and watch.timetable:
        # Each missed run is a new alert, so the job is checked again at its next deadline.
        missed_at = document.get("missed_at") if was_silent else now
        next_deadline = watch.next_deadline(missed_at or deadline)
        if next_deadline <= now:
            is_excused = closed_until(now - watch.timetable.grace) is not None
            missed_at, next_deadline = missed_at if is_excused else now, watch.next_deadline(now)
        fields |= {"missed_at": missed_at, "wake_at": next_deadline}
    return fields
