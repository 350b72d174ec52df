"""Decides for an entity how long it may be silent, whether it is, and when to look at it again."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from zlib import crc32

import msgspec

from canopsis.core.entities.facts import subject_of
from canopsis.core.entities.silence import QUICKEST, Habit, Watch
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import RuleSet, make
from canopsis.core.rules.timing import heartbeat, silence
from canopsis.core.rules.timing.heartbeat import Heartbeat
from canopsis.core.rules.timing.silence import SilenceRule
from canopsis.errors import InvalidRule
from canopsis.runtime.contract import Context
from canopsis.store import entities, rules
from canopsis.store.entities import AT_ONCE
from canopsis.store.mongo.operations import Document

_RULES, _HEARTBEATS = silence.KIND.name, heartbeat.KIND.name


class Watching:
    """The silence rules and heartbeats, as of the last ``refresh``."""

    def __init__(self) -> None:
        self._versions: Mapping[str, int] = {}
        self._rules: RuleSet[SilenceRule, Watch | None] = RuleSet()
        self._heartbeats: dict[str, Heartbeat] = {}

    @property
    def heartbeats(self) -> list[Heartbeat]:
        """All heartbeats."""
        return [*self._heartbeats.values()]

    @property
    def heartbeats_version(self) -> int:
        """A number that changes with the heartbeats."""
        return self._versions[_HEARTBEATS]

    @property
    def has_rules(self) -> bool:
        """Whether any host or service can be watched."""
        return bool(self._rules.rules or self._heartbeats)

    def refresh(self, ctx: Context) -> None:
        """Read rules and heartbeats if they have changed. Raises StoreError."""
        found = ctx.ask(rules.changed, (_RULES, _HEARTBEATS), self._versions)
        if found is None:
            return
        self._versions, self._heartbeats = found.versions, {}
        self._rules = make(silence.KIND, found.of_kind[_RULES], {}, self._rules)
        for document in found.of_kind[_HEARTBEATS]:
            with suppress(InvalidRule):  # Its list and the status name it.
                each = parse(Heartbeat, document)
                self._heartbeats[each.entity_id] = each

    def mark(self, now: float) -> str:
        """Return a text that changes whenever other rules are in force; empty if there never was any."""
        resting = " ".join(each.rule.id for each in self._rules.rules if not each.is_active(now))
        return f"{self._versions[_RULES]}/{crc32(resting.encode())}" if self._versions[_RULES] else ""

    def look(self, document: Document, stored: Mapping[str, Document], now: float, awake_since: float) -> Document:
        """Return the fields of an entity that change, None for those that go. ``stored`` has its host too."""
        habit = _habit(document, awake_since)
        watch = self._watch(document, stored, habit, now)
        old = msgspec.convert(document.get("watch"), Watch | None)
        fields: Document = {"habit": habit, "watch": watch} | _silence(document, old, watch, now, awake_since)
        is_source = document.get("type") == "connector"
        # Workers write down only what they know to be watched; sources they read again by themselves.
        fields["changed"] = (not is_source and (old and old.slack) != (watch and watch.slack)) or None
        fields["announce"] = (fields["silent_since"] is None) != (document.get("silent_since") is None) or None
        if fields["changed"] or fields["announce"]:
            fields["wake_at"] = AT_ONCE
        plain: Document = msgspec.json.decode(msgspec.json.encode(fields))
        return {name: value for name, value in plain.items() if value != document.get(name)}

    def _watch(
        self, document: Document, stored: Mapping[str, Document], habit: Habit | None, now: float
    ) -> Watch | None:
        name = document["_id"]
        if not self.has_rules:
            return habit.watch() if habit is not None and document.get("enabled", True) else None
        known = entities.facts_of(name, stored)
        if not known.enabled:
            return None
        if (beat := self._heartbeats.get(name)) is not None:
            return beat.watch() if beat.enabled else None
        rule = next(self._rules.matching(subject_of(name, known, document.get("connectors", ())), now), None)
        return rule.act if rule is not None else habit.watch() if habit is not None else None


def _habit(document: Document, awake_since: float) -> Habit | None:
    if not document.get("polled"):
        return None
    heard = document["heard"]
    return (msgspec.convert(document.get("habit"), Habit | None) or Habit(heard, heard)).after(heard, awake_since)


def _silence(document: Document, old: Watch | None, watch: Watch | None, now: float, awake_since: float) -> Document:
    if watch is None:
        gone = ("watched_since", "silent_since", "wake_at")
        # Nobody keeps it up to date from now on.
        return dict.fromkeys(gone if document.get("type") == "connector" else (*gone, "heard"))
    was_silent, since = document.get("silent_since") is not None, document.get("watched_since", 0.0)
    if watch.rule and not was_silent and (old is None or watch.slack < old.slack):
        # Until the workers know the watch, ``heard`` may be older than it allows.
        since = now + (QUICKEST.slack if document.get("type") == "connector" else 0.0)
    last = document.get("heard", since)
    deadline = watch.deadline(max(last, since))
    if not was_silent:
        # While the site was down nobody could send.
        deadline = max(deadline, awake_since + min(watch.after, QUICKEST.after))
    is_silent = deadline <= now
    return {
        "watched_since": since,
        "silent_since": last if is_silent else None,
        "wake_at": None if is_silent else deadline,
    }
