"""The stages that an alarm passes before somebody is told: each lets it through, or says why not.

maintenance → handled → lasts → schedule are here. who is ``who.py``, folding ``notice.py``; then comes the outbox.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Literal, get_args

import msgspec

from canopsis.core.rules.notification import NotificationRule, Telling
from canopsis.core.rules.rule_set import Ready

Stage = Literal["maintenance", "handled", "lasts", "schedule", "who", "folding", "outbox"]

STAGES: tuple[Stage, ...] = get_args(Stage)

REASONS: dict[str, tuple[Stage, str]] = {
    "maintenance": ("maintenance", "the maintenance window {detail} covers the alarm"),
    "acknowledged": ("handled", "{detail} has acknowledged the alarm"),
    "snoozed": ("handled", "{detail} has snoozed the alarm"),
    "cancelled": ("handled", "{detail} has cancelled the alarm"),
    "ok": ("lasts", "the problem is over"),
    "unmatched": ("lasts", "the alarm no longer meets the conditions of the rule"),
    "pending": ("lasts", "a delay rule holds the alarm back"),
    "unstable": ("lasts", "the alarm changes too often"),
    "young": ("lasts", "the problem has not lasted long enough yet"),
    "off_hours": ("schedule", "the rule is not in force at this time"),
    "no_rule": ("schedule", "the rule is turned off or deleted"),
    "gap": ("who", "nobody is on call for {detail}"),
    "unknown": ("who", "{detail} names nobody"),
    "grouping": ("folding", "the cause of the alarm is being looked for"),
    "folded": ("folding", "the alarm is part of the message about {detail}"),
    "twice": ("folding", "another rule has just told {detail}"),
    "told": ("outbox", "told: {detail}"),
}
"""Why an alarm stays at a stage, by a word that programs and translations can rely on."""


class Verdict(msgspec.Struct, frozen=True, omit_defaults=True):
    """One of ``REASONS``. It holds ``until`` a time in seconds since the epoch; if that is null, until a change."""

    reason: str
    detail: str = ""
    until: float | None = None

    @property
    def stage(self) -> Stage:
        """The stage that says so."""
        return REASONS[self.reason][0]

    @property
    def text(self) -> str:
        """The reason in words."""
        return REASONS[self.reason][1].format(detail=self.detail)


@dataclass(frozen=True, slots=True)
class Trial:
    """An ``alert`` meets a ``rule``. Its problem has lasted ``since`` a time; None if it does not match, or is OK."""

    rule: Ready[NotificationRule, Telling]
    alert: Mapping[str, Any]
    since: float | None
    now: float


def maintenance(trial: Trial) -> Verdict | None:
    """Hold back planned work."""
    mark = trial.alert.get("maintenance")
    return None if mark is None else Verdict("maintenance", mark["window"], mark["until"])


def handled(trial: Trial) -> Verdict | None:
    """Hold back what somebody has dealt with. A rule without ``to`` tells of every change but during a snooze."""
    marks = {"cancel": "cancelled", "ack": "acknowledged"} if trial.rule.rule.to else {}
    for field, reason in (marks | {"snooze": "snoozed"}).items():
        if (mark := trial.alert.get(field)) is not None:
            return Verdict(reason, mark["author"], mark.get("until"))
    return None


def lasts(trial: Trial) -> Verdict | None:
    """Hold back a problem until it has lasted."""
    if (pending := trial.alert.get("pending_until")) is not None:
        return Verdict("pending", until=pending)
    if not trial.rule.rule.to:
        return None
    if trial.since is None:
        return Verdict("unmatched" if trial.alert["state"] else "ok")
    due = trial.since + trial.rule.act.after
    return Verdict("young", until=due) if trial.now < due else None


def schedule(trial: Trial) -> Verdict | None:
    """Hold back a message until the next hours of its rule."""
    period = trial.rule.schedule.next(trial.now)
    if period is not None and period.start <= trial.now:
        return None
    return Verdict("off_hours", until=None if period is None else period.start)


HOLDING: tuple[Callable[[Trial], Verdict | None], ...] = (maintenance, handled, lasts, schedule)
"""The stages that look at one alarm alone, in order. Each has the name of its stage."""


def held(trial: Trial) -> Verdict | None:
    """Return why the first of these stages holds an alarm back, if one does."""
    return next(filter(None, (stage(trial) for stage in HOLDING)), None)
