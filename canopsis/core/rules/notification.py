"""Notification rules: they choose the alarms, the changes, the notifier and the text."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import blake2b
from typing import Annotated, Any

import msgspec

from canopsis.core.alarms import status
from canopsis.core.alarms.change import MOVES
from canopsis.core.alarms.muting import ACTIVATE, ENTER, FLAPS, LEAVE, OPENED, RESUME
from canopsis.core.alarms.status import STATES
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.causes.regroup import Regroup
from canopsis.core.event_types.check import Check
from canopsis.core.notifying import wording
from canopsis.core.notifying.addresses import ADDRESSES, MOST_ADDRESSES, check_addresses
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import Kind
from canopsis.core.rules.table import Tables
from canopsis.core.rules.template import Template
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.errors import InputError

RESOLVED, NO_EVENTS = "resolve", "noevents"

HAPPENINGS = (
    OPENED,
    *MOVES.values(),
    *sorted(each.name for each in EVENT_TYPES.values() if each.act and each.struct not in (Check, Regroup)),
    *(FLAPS, ENTER, LEAVE),
)
"""What a rule may tell of: that an alarm opened, and the types of its steps."""

ESCALATED, REPEATED = "escalation", "reminder"
"""What a message tells of when nothing has happened but that nobody acknowledged."""

TEST = "test"
"""What a test message tells of."""

USUALLY_ON = (OPENED, MOVES["state", True], MOVES["state", False], RESOLVED)

GATHER = "5s"

Happening = Annotated[str, msgspec.Meta(extra_json_schema={"enum": [*HAPPENINGS]})]

SUBJECT = (
    "[{{ 'resolved' if 'resolve' in happened else state_name }}] "
    "{{ component }}{% if resource %}/{{ resource }}{% endif %}: {{ happened|join(', ') }}"
)
"""The subject of a rule that has no template of its own."""

MOST_SUBJECT = 500
"""Characters of a subject; it has one line."""


class Escalation(msgspec.Struct, forbid_unknown_fields=True):
    """Who is told next if nobody acknowledges."""

    after: Annotated[Duration, duration("The time since the message before.")]
    to: Annotated[list[str], msgspec.Meta(description=ADDRESSES, min_length=1, max_length=MOST_ADDRESSES)]


class NotificationRule(Rule, kw_only=True):
    """Sends a message when one of ``on`` happens to an alarm that matches the pattern.

    With ``to``, the alarms of one cause are one message, which can wait, repeat and escalate. With a ``notifier`` and
    its ``settings`` in place of ``to``, each change of each alarm is sent at once.
    """

    on: Annotated[
        list[Happening],
        msgspec.Meta(title="Notify when", description="Any of these happens to an alarm.", min_length=1, max_length=50),
        # A schema leaves out what a factory makes, and a form would show nothing chosen.
        msgspec.Meta(extra_json_schema={"default": [*USUALLY_ON]}),
    ] = msgspec.field(default_factory=lambda: [*USUALLY_ON])
    to: Annotated[list[str], msgspec.Meta(description=ADDRESSES, max_length=MOST_ADDRESSES)] = msgspec.field(
        default_factory=list
    )
    after: Annotated[
        Duration, duration("Tell only of a problem that lasts this long; meanwhile its cause is looked for.")
    ] = GATHER
    repeat: Annotated[Duration | None, duration("Tell again this often until somebody acknowledges.")] = None
    escalate: Annotated[
        list[Escalation], msgspec.Meta(description="Who is told next if nobody acknowledges.", max_length=20)
    ] = msgspec.field(default_factory=list)
    notifier: Annotated[str, msgspec.Meta(description="Without to: how each change is sent, at once.")] = ""
    settings: Annotated[dict[str, Any], msgspec.Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    subject: Annotated[str, msgspec.Meta(description="The subject, a template of one line.")] = SUBJECT
    body: Annotated[
        str | None, msgspec.Meta(description="The text, a template such as {{ output }}; empty: the usual text.")
    ] = None

    def check(self) -> None:
        """Raise InputError for what the types do not tell."""
        super().check()
        for place, word in enumerate(self.on):
            if word not in HAPPENINGS:
                raise InputError(f"on[{place}]", word, ", ".join(HAPPENINGS))
        check_addresses(self.to, "to")
        for place, step in enumerate(self.escalate):
            check_addresses(step.to, f"escalate[{place}].to")
        if not self.to:
            self._check_direct()
        elif self.notifier or self.settings:
            raise InputError("notifier", self.notifier, "either to, or notifier with settings; put those in a receiver")

    def _check_direct(self) -> None:
        if not self.notifier:
            raise InputError("to", self.to, f"who is told. {ADDRESSES}")
        for name, usual in (("after", GATHER), ("repeat", None), ("escalate", [])):
            if (given := getattr(self, name)) != usual:
                allowed = "only together with to: move notifier and settings to a receiver, and name it in to"
                raise InputError(name, msgspec.to_builtins(given), allowed)


class Folded(msgspec.Struct, frozen=True):
    """A message in a digest."""

    notification_id: str
    alarm_id: str
    subject: str
    happened: tuple[str, ...]


class Filed(msgspec.Struct, frozen=True):
    """A ticket that a notifier has made. ``handle`` is its id in the system's API, where that is not its number."""

    number: str
    url: str = ""
    handle: str = ""


@dataclass(frozen=True, slots=True)
class Message:
    """A notification. ``id`` is the same when it is sent again.

    ``body`` is what the template of the rule made, None where the rule has none. ``alert`` is what happened: the alarm
    as it was then, and its new steps (``core.alert``), ``happened`` in words. ``reached`` are receivers
    who have it from an earlier attempt.

    The alert of a cause has ``followers`` and, as ``behind``, the first of them. ``people`` are the names of the
    contacts that it is for. A digest stands for the messages ``folded`` into it, and has the alert of the first.
    ``link`` is the alarm's page, where the site's address is known. ``ticket`` is what an earlier message of the alarm
    has made at the same ``destination``, a receiver or a rule with a notifier of its own.
    """

    id: str
    rule: str
    happened: tuple[str, ...]
    subject: str
    body: str | None
    alert: Mapping[str, Any]
    reached: frozenset[str] = frozenset()
    people: tuple[str, ...] = ()
    folded: tuple[Folded, ...] = ()
    link: str = ""
    destination: str = ""
    ticket: Filed | None = None

    @property
    def mark(self) -> str:
        """A word that the messages of one alarm to one destination share: a ticket that has it can be found again."""
        return "canopsis-" + blake2b(f"{self.alert['alarm_id']} {self.destination}".encode(), digest_size=8).hexdigest()

    @property
    def is_end(self) -> bool:
        """Whether it tells that its alarm is resolved."""
        return not self.folded and RESOLVED in self.happened

    @property
    def is_test(self) -> bool:
        """Whether it only tests a rule or a receiver: its alarm does not exist, and no end will follow."""
        return not self.folded and TEST in self.happened

    @property
    def text(self) -> str:
        """The body, or what people want to know where the rule has no template of it."""
        if self.body is not None:
            return self.body
        return "\n".join([self.subject, "", *self.details, *filter(None, [self.link])])

    @property
    def details(self) -> list[str]:
        """The lines of the usual text between the subject and the link."""
        if self.folded:
            return wording.listed([each.subject for each in self.folded], len(self.folded))
        return [*wording.lines(self.alert, self.happened, self.people)]


@dataclass(frozen=True, slots=True)
class Telling:
    """A rule made ready: what it tells of, and in which words."""

    rule: NotificationRule
    on: frozenset[str]
    subject: Template
    body: Template | None
    after: float = 0.0
    repeat: float | None = None
    escalate: tuple[float, ...] = ()
    """Seconds, as the rule has them."""

    def message(self, notification_id: str, alert: Mapping[str, Any]) -> Message:
        """Return what is sent of ``alert``. Raises RuleFailure where a template cannot be filled in."""
        words = self.tells(alert)
        facts = {"rule": self.rule.id, "happened": list(words), "state_name": STATES[alert["state"]]}
        values = dict(alert) | facts
        is_storm = not self.rule.notifier and self.rule.subject == SUBJECT and alert.get("followers")
        said = wording.storm(alert, words) if is_storm else self.subject.render(values)
        subject = " ".join(said.split())[:MOST_SUBJECT]
        body = self.body.render(values) if self.body is not None else None
        return Message(
            notification_id, self.rule.id, words, subject, body, alert, people=tuple(alert.get("people", ()))
        )

    def tells(self, alert: Mapping[str, Any]) -> tuple[str, ...]:
        """Return what of ``alert`` the rule tells, in the order in which it happened; all when it tells of nothing."""
        words = happened(alert)
        return tuple(word for word in words if word in self.on) or words


def happened(alert: Mapping[str, Any]) -> tuple[str, ...]:
    """Return what happened to an alarm, in words; nothing of what is muted."""
    steps = [step for step in alert["steps"] if not step.get("muted")]
    words = [OPENED] if alert["kind"] == OPENED and (steps or not alert["steps"]) else []
    for step in steps:
        words += step["counts"] if step["type"] in (ACTIVATE, RESUME) else [step["type"]]
    is_new = any(word in words for word in (OPENED, MOVES["status", True]))
    return tuple(dict.fromkeys([*words, NO_EVENTS] if is_new and alert.get("status") == status.NO_EVENTS else words))


def _ready(rule: NotificationRule, _tables: Tables) -> Telling:
    body = None if rule.body is None else Template(rule.body, "body")
    # Flapping mutes the changes that the rule is for, so it says that once.
    on = frozenset(rule.on) | ({FLAPS} if set(rule.on) & set(MOVES.values()) else set())
    repeat = None if rule.repeat is None else seconds_of(rule.repeat, "repeat", LEAST_PAUSE)
    steps = (seconds_of(each.after, f"escalate[{place}].after", 1) for place, each in enumerate(rule.escalate))
    return Telling(
        rule, on, Template(rule.subject, "subject"), body, seconds_of(rule.after, "after"), repeat, (*steps,)
    )


LEAST_PAUSE = 60.0

BY_HAND = "(by hand)"
"""Stands for the rule where an operator has sent an alarm to a receiver; no rule can have this id."""

USUAL = _ready(NotificationRule(id=BY_HAND, pattern={}, on=["ack", "comment", *USUALLY_ON]), {})
"""Words the messages to receivers that have no rule, or no longer."""


KIND: Kind[NotificationRule, Telling] = Kind(
    "notification-rule",
    NotificationRule,
    _ready,
    noun="notification rule",
    columns=("on", "to", "notifier"),
    secrets=("settings",),
)
