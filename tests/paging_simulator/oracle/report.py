"""What the oracle found, and how much it had to look at."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from tests.paging_simulator.oracle.model import AlarmModel

VIOLATION_KINDS = {
    "missed_page": "An alarm was due, but nobody responsible was reached and it was not marked.",
    "first_step_missed": "A destination of the rule's `to` was not paged in time.",
    "escalation_late": "A destination of an escalation step was not paged in time.",
    "handover_missed": "Somebody became responsible for an open problem and was not paged.",
    "reminder_missed": "The rule's `repeat` passed without a page.",
    "stayed_down_unreported": "A flapping alarm stayed down and was not paged again.",
    "fallback_missed": "Nobody was reached, and the fallback was not tried.",
    "gave_up": "Nobody was reached, and a destination that worked again was not tried.",
    "direct_message_missed": "A rule with a notifier did not send a new alarm at once.",
    "direct_failure_hidden": "The message of a rule with a notifier failed, and nothing showed it.",
    "resolution_missed": "A pager, or the person on call, got a page but not its resolution.",
    "page_without_reason": "A page was sent although nothing was due and unmuted.",
    "page_to_wrong_person": "A page went to a destination that was not responsible.",
    "cause_paged_early": "A cause was paged before its own `after`.",
    "follower_paged_alone": "An alarm was paged by itself although the host above it was down.",
    "escalation_early": "An escalation step was paged before its time.",
    "needless_fallback": "The fallback was paged although somebody had been reached.",
    "duplicate_page": "A destination got the same page twice.",
    "flood": "A destination got more pages than the upper bound allows.",
    "update_flood": "A destination got more updates than the alarm had changes.",
    "update_to_off_call": "An update went to a destination that was not responsible.",
    "resolved_while_active": "A message about an open alarm was labelled resolved.",
    "wrong_state_label": "A subject named a state that the alarm did not have.",
    "problem_not_listed": "A reported problem had no alarm.",
    "wrong_state_listed": "The alarm list did not show the reported state.",
    "implausible_cause": "An alarm followed a cause that cannot explain it.",
    "false_mark": "An alarm kept the mark `nobody notified` without reason.",
    "why_wrong_outcome": "`why` was wrong about whether a message had been delivered.",
    "why_cites_unrelated_message": "`why` cited a message as being about an alarm that it was not about.",
    "why_omits_message": "`why` left out a destination that had been sent a message.",
    "why_next_untrue": "`why` announced a message that did not come, although nothing changed.",
}


@dataclass(frozen=True)
class Violation:
    kind: str
    at: float
    alarm_id: str
    entity: str
    rule: str
    detail: str


@dataclass
class Report:
    """`checked` counts, for each kind of violation, the occasions on which it could have been found."""

    violations: list[Violation] = field(default_factory=list)
    checked: Counter[str] = field(default_factory=Counter)

    def check(
        self, kind: str, holds: object, *, at: float, alarm: AlarmModel, rule: str = "", detail: str = ""
    ) -> None:
        self.checked[kind] += 1
        if not holds:
            self.violations.append(Violation(kind, at, alarm.id, alarm.entity, rule, detail))

    def check_entity(self, kind: str, holds: object, *, at: float, entity: str) -> None:
        """Check something about an entity that may have no alarm."""
        self.checked[kind] += 1
        if not holds:
            self.violations.append(Violation(kind, at, "", entity, "", ""))

    def check_never(self, kind: str, at: float | None, *, alarm: AlarmModel, rule: str = "", detail: str = "") -> None:
        """Record a violation at the time `at`, unless that is None."""
        self.check(kind, at is None, at=at or 0.0, alarm=alarm, rule=rule, detail=detail)
