"""One round of the dispatcher: moves on the notices that have news or are due, followers before their causes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from msgspec import to_builtins

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Step
from canopsis.core.alarms.alert import standing_alert
from canopsis.core.alarms.muting import OPENED
from canopsis.core.notifying.escalation import Case, Letter, advance
from canopsis.core.notifying.notice import Heard, Notice, new_notice, notice_id
from canopsis.core.notifying.who import Directory
from canopsis.core.rules.notification import BY_HAND, RESOLVED, NotificationRule, Telling
from canopsis.core.rules.rule_set import Ready

JUST_NOW = 60.0
"""Seconds within which a destination gets one first message about an alarm, however many rules name it."""


@dataclass(slots=True)
class Round:
    """``alarms`` has those of the notices and their causes; ``notices`` all that are stored about these, by id.

    ``members`` has the stored notices that are folded into each of them: their ``names``, by id.
    """

    rules: Mapping[str, Ready[NotificationRule, Telling]]
    directory: Directory
    now: float
    grouped_until: float | None
    alarms: Mapping[str, Alarm]
    notices: dict[str, Notice]
    members: dict[str, dict[str, list[str]]]
    moved: dict[str, list[Letter]] = field(default_factory=dict)
    """The notices that were looked at, with their messages."""
    _heard: dict[str, list[Heard]] = field(default_factory=dict)
    _about: dict[str, list[Notice]] = field(default_factory=dict)
    _sent: set[tuple[str, tuple[str, ...], str, str]] = field(default_factory=set)

    def run(self, heard: Sequence[Heard], due: Sequence[str]) -> None:
        """Move on the notices of the alarms that were ``heard`` of, and those with the ids ``due``."""
        for notice in self.notices.values():
            self._about.setdefault(notice.alarm_id, []).append(notice)
        for each in heard:
            self._heard.setdefault(each.alarm_id, []).append(each)
            for rule in (*each.rules, *([BY_HAND] if each.to else [])):
                self._notice(rule, each.alarm_id)
        named = {*due, *(notice.id for name in self._heard for notice in self._about.get(name, ()))}
        chosen = [self.notices[name] for name in sorted(named)]
        heads = {notice.id: notice for notice in chosen if self._cause_of(notice) is None}
        for notice in chosen:
            if (cause := self._cause_of(notice)) is not None and self._move(notice):
                heads[notice.under] = self._notice(notice.rule, cause)
        # Whoever has left a group is out of it before its cause is looked at.
        for notice in sorted(heads.values(), key=lambda each: not each.under):
            self._move(notice)

    def _cause_of(self, notice: Notice) -> str | None:
        alarm = self.alarms.get(notice.alarm_id)
        return None if alarm is None or alarm.cause is None else alarm.cause.alarm_id

    def _notice(self, rule: str, alarm_id: str) -> Notice:
        if (name := notice_id(rule, alarm_id)) not in self.notices:
            self.notices[name] = new_notice(rule, alarm_id)
            self._about.setdefault(alarm_id, []).append(self.notices[name])
        return self.notices[name]

    def _move(self, notice: Notice) -> bool:
        """Move one notice on; tell whether it is folded now."""
        alarm, letters = self.alarms.get(notice.alarm_id), self.moved.setdefault(notice.id, [])
        self.members.get(notice.under, {}).pop(notice.id, None)
        if alarm is None:
            notice.over, notice.wake_at, notice.under = True, None, ""
            return False
        letters += self._once(notice, advance(notice, self._case(notice, alarm)))
        if notice.under:
            self.members.setdefault(notice.under, {})[notice.id] = notice.names
        return bool(notice.under)

    def _case(self, notice: Notice, alarm: Alarm) -> Case:
        others = (each for each in self._about[alarm.id] if each.state == alarm.state and each is not notice)
        just_told = {name for each in others if (each.told_at or 0.0) > self.now - JUST_NOW for name in each.told}
        heard, members = self._heard.get(alarm.id, ()), [*self.members.get(notice.id, {}).values()]
        rule, alert = self.rules.get(notice.rule), standing_alert(alarm)
        return Case(rule, alert, self.directory, self.now, heard, members, just_told, self.grouped_until)

    def _once(self, notice: Notice, letters: Sequence[Letter]) -> Iterator[Letter]:
        """Yield ``letters`` without the destinations to which another rule says the same in this round."""
        for letter in letters:
            keys = {to: (notice.alarm_id, letter.happened, letter.event_id, to) for to in letter.to}
            fresh = tuple(to for to, key in keys.items() if key not in self._sent)
            self._sent.update(keys.values())
            if fresh:
                yield letter._replace(to=fresh)


def alert_of(alarm: Alarm, letter: Letter, now: float) -> dict[str, Any]:
    """Return the alert that a message is made of: the alarm as it is, with a step for each thing that it tells of."""
    known = {step.type: step for step in alarm.steps if not step.muted and letter.event_id in ("", step.e)}
    words = [word for word in letter.happened if word != OPENED]
    steps = [known.get(word) or Step(word, now, SYSTEM, "", alarm.state, letter.event_id) for word in words]
    kind = OPENED if OPENED in letter.happened else "resolved" if RESOLVED in words else "changed"
    told = {"kind": kind, "event_id": letter.event_id, "timestamp": now, "steps": to_builtins(steps)}
    return standing_alert(alarm) | told | {"people": [*letter.people]}
