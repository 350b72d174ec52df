"""Moves one notice on: the first message, escalations and reminders, what else happens to the alarm, and its end.

It goes by how the alarm is now, so it may be asked late, or twice.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Any, NamedTuple

from canopsis.core.alarms.change import MOVES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.event_types.causes.regroup import JOIN, LEAVE
from canopsis.core.notifying import stages
from canopsis.core.notifying.notice import Heard, Notice, notice_id
from canopsis.core.notifying.stages import Trial, Verdict
from canopsis.core.notifying.who import Audience, Directory, names_of
from canopsis.core.rules.notification import (
    BY_HAND,
    ESCALATED,
    NO_EVENTS,
    REPEATED,
    RESOLVED,
    USUAL,
    NotificationRule,
    Telling,
)
from canopsis.core.rules.rule_set import Ready

STATE_WORDS = frozenset({OPENED, *MOVES.values()})
PROBLEM_WORDS = STATE_WORDS | {FLAPS, NO_EVENTS}
"""A rule that is on one of these tells of problems; any other passes on what it is on, at once."""

LOOK_AGAIN = 60.0
"""Seconds between two looks for somebody on call, while nobody is."""

MOST_HELD = 30.0
"""Seconds that a first message waits for grouping that is behind."""

_MOST_EVENTS = 50


class Letter(NamedTuple):
    """A message to be sent ``to`` destinations, of what ``happened`` by the event ``event_id``, if by any."""

    happened: tuple[str, ...]
    to: tuple[str, ...]
    people: tuple[str, ...] = ()
    event_id: str = ""


@dataclass(frozen=True, slots=True)
class Case:
    """All that a notice depends on. ``rule`` is None if it is gone, or the notice is ``BY_HAND``.

    ``members`` has the ``names`` of each notice that is folded into this one. Others have ``just_told`` some
    destinations of the same state. The stored groups are right up to ``grouped_until``, None for now.
    """

    rule: Ready[NotificationRule, Telling] | None
    alert: Mapping[str, Any]
    directory: Directory
    now: float
    heard: Sequence[Heard] = ()
    members: Sequence[Sequence[str]] = ()
    just_told: Collection[str] = ()
    grouped_until: float | None = None


def advance(notice: Notice, case: Case) -> list[Letter]:
    """Change ``notice``, and return the messages that are due."""
    turn = _Turn(notice, case)
    notice.wake_at, notice.under, notice.names = None, "", []
    if not notice.over:
        turn.run()
    return turn.letters


def due_times(notice: Notice, telling: Telling) -> list[float]:
    """Return when the next escalation and the next reminder are due, of those that are to come."""
    if notice.level_at is None:
        return []
    times = [notice.level_at + delay for delay in telling.escalate[notice.level : notice.level + 1]]
    return [*times, notice.urged_at + telling.repeat] if telling.repeat else times


@dataclass(slots=True)
class _Turn:
    notice: Notice
    case: Case
    letters: list[Letter] = field(default_factory=list)

    @property
    def on(self) -> frozenset[str]:
        return (USUAL if self.case.rule is None else self.case.rule.act).on

    def run(self) -> None:
        notice, case = self.notice, self.case
        for heard in case.heard:
            self._hear(heard)
        if not case.alert["open"]:
            self._end()
        elif case.rule is None and notice.rule != BY_HAND:
            notice.note(case.now, Verdict("no_rule"))
        elif case.rule is not None and (notice.armed or case.members):
            self._pass_stages(case.rule)

    def _hear(self, heard: Heard) -> None:
        notice = self.notice
        if heard.state == 0:
            notice.since = None
        if JOIN in heard.words or LEAVE in heard.words:
            notice.regrouped = heard.at
        if notice.rule == BY_HAND and (fresh := [each for each in heard.to if each not in notice.told]):
            self._tell((OPENED,), fresh, event_id=heard.event_id)
        words = tuple(word for word in heard.words if word in self.on)
        if not words or heard.event_id in notice.events:
            return
        notice.events = [*notice.events, heard.event_id][-_MOST_EVENTS:]
        is_met = notice.rule in heard.rules or notice.rule == BY_HAND
        if is_met and not PROBLEM_WORDS.isdisjoint(words):
            notice.armed = True
            notice.since = heard.at if notice.since is None and heard.state else notice.since
        if self.on.isdisjoint(PROBLEM_WORDS):
            self._pass_on(words, heard, is_met=is_met)
        elif notice.told:
            self._update(words, heard, is_met=is_met)

    def _pass_on(self, words: tuple[str, ...], heard: Heard, *, is_met: bool) -> None:
        """Tell of an action at once, as a rule on nothing but ``ack`` or ``assign`` wants; once for a whole group."""
        rule, case = self.case.rule, self.case
        if rule is None or not is_met:
            return
        held = stages.schedule(Trial(rule, case.alert, None, case.now))
        cause = None if heard.alone else case.alert.get("cause")
        if held is None and cause is not None and cause["since"] < heard.at:
            held = Verdict("folded", cause["name"])
        if held is not None:
            self.notice.note(case.now, held)
        else:
            self._address(words, self._audience(rule.rule.to), heard.event_id)

    def _update(self, words: tuple[str, ...], heard: Heard, *, is_met: bool) -> None:
        """Tell those who know of the alarm what has happened to it."""
        notice, alert = self.notice, self.case.alert
        is_news = is_met and alert["state"] == heard.state != notice.state
        words = tuple(word for word in words if word != RESOLVED and (is_news or word not in STATE_WORDS))
        if words and (alert.get("snooze") is None or "snooze" in words):
            self._tell(words, notice.told, event_id=heard.event_id)

    def _end(self) -> None:
        notice = self.notice
        notice.over = True
        if notice.told and RESOLVED in self.on and not any(RESOLVED in each.happened for each in self.letters):
            self._tell((RESOLVED,), notice.told)
        elif notice.armed and not notice.log:
            notice.note(self.case.now, Verdict("ok"))

    def _pass_stages(self, rule: Ready[NotificationRule, Telling]) -> None:
        notice, case, alert = self.notice, self.case, self.case.alert
        if not (notice.armed and alert["state"] and rule.matches(alert)):
            notice.since = None
        elif notice.since is None:
            notice.since = case.now
        cause = alert.get("cause")
        # Its members have lasted long enough. Behind a cause that is OK again they may only await their next checks.
        since = -inf if case.members and cause is None and alert["state"] else notice.since
        verdict = stages.held(Trial(rule, alert, since, case.now))
        if verdict is None and cause is not None:
            notice.under, notice.names = notice_id(notice.rule, cause["alarm_id"]), names_of(alert)
            verdict = Verdict("folded", cause["name"])
        verdict = verdict or self._ungrouped(rule.act.after)
        if verdict is None:
            self._escalate(rule)
            return
        if verdict.stage == "lasts" and notice.told:
            notice.level_at = None
        notice.wake_at = verdict.until if verdict.reason in ("young", "off_hours", "grouping") else None
        notice.note(case.now, *([] if verdict.reason == "grouping" else [verdict]))

    def _ungrouped(self, after: float) -> Verdict | None:
        """Hold a first message back while its alarm may be about to get a cause, or followers."""
        notice, case = self.notice, self.case
        due = max(notice.regrouped, 0.0 if notice.since is None else notice.since + after)
        if notice.told or case.grouped_until is None or not case.grouped_until <= due > case.now - MOST_HELD:
            return None
        return Verdict("grouping", until=case.now + 0.5)

    def _escalate(self, rule: Ready[NotificationRule, Telling]) -> None:
        notice, now, delays = self.notice, self.case.now, rule.act.escalate
        levels = [rule.rule.to, *(each.to for each in rule.rule.escalate)]
        notice.level = min(notice.level, len(delays))
        if notice.level_at is None:
            # A problem that came back starts its clocks anew.
            notice.level_at = notice.urged_at = now
        so_far = self._audience([each for level in levels[: notice.level + 1] for each in level])
        self._introduce(so_far)
        while notice.level < len(delays) and (not notice.told or now >= notice.level_at + delays[notice.level]):
            notice.level, notice.level_at, notice.urged_at = notice.level + 1, now, now
            self._address((ESCALATED,), self._audience(levels[notice.level]))
        if rule.act.repeat and now >= notice.urged_at + rule.act.repeat:
            self._address((REPEATED,), so_far)
            notice.urged_at = now
        times = due_times(notice, rule.act)
        is_gap = any(each.reason == "gap" for each in so_far.missing)
        notice.wake_at = min([*times, *([now + LOOK_AGAIN] if is_gap or not notice.told else [])], default=None)

    def _introduce(self, audience: Audience) -> None:
        """Send the first message to those who should know of the alarm and do not: also to the next on call."""
        notice = self.notice
        fresh = [each for each in audience.destinations if each not in notice.told]
        twice = [each for each in fresh if each in self.case.just_told]
        if audience.missing and (fresh or not notice.told):
            notice.note(self.case.now, *audience.missing)
        if twice:
            notice.told, notice.state = [*notice.told, *twice], self.case.alert["state"]
            notice.note(self.case.now, Verdict("twice", ", ".join(twice)))
        self._tell((OPENED,), [each for each in fresh if each not in twice], audience.people)

    def _audience(self, to: Sequence[str]) -> Audience:
        names = {*names_of(self.case.alert), *(name for member in self.case.members for name in member)}
        return self.case.directory.audience(to, names, self.case.now)

    def _address(self, happened: tuple[str, ...], audience: Audience, event_id: str = "") -> None:
        self.notice.note(self.case.now, *audience.missing)
        first = {each for letter in self.letters if letter.happened == (OPENED,) for each in letter.to}
        self._tell(happened, [each for each in audience.destinations if each not in first], audience.people, event_id)

    def _tell(
        self, happened: tuple[str, ...], to: Sequence[str], people: Collection[str] = (), event_id: str = ""
    ) -> None:
        notice = self.notice
        if to:
            self.letters.append(Letter(happened, (*to,), (*people,), event_id))
            notice.told, notice.told_at = [*dict.fromkeys((*notice.told, *to))], self.case.now
            notice.state = self.case.alert["state"]
            notice.note(self.case.now, Verdict("told", ", ".join(to)), happened=happened)
