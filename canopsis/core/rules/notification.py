"""Notification rules: they choose the alarms, the changes, the notifier and the text."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Annotated, Any

import msgspec

from canopsis.core.alarms import status
from canopsis.core.alarms.change import MOVES
from canopsis.core.alarms.muting import ACTIVATE, ENTER, FLAPS, LEAVE, OPENED, RESUME
from canopsis.core.alarms.status import STATES
from canopsis.core.entities.subject import ALL as SUBJECT_FIELDS
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.check import Check
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import Kind
from canopsis.core.rules.table import Tables
from canopsis.core.rules.template import Template
from canopsis.errors import InputError

RESOLVED, NO_EVENTS = "resolve", "noevents"

HAPPENINGS = (
    OPENED,
    *MOVES.values(),
    *sorted(each.name for each in EVENT_TYPES.values() if each.act is not None and each.struct is not Check),
    *(FLAPS, ENTER, LEAVE),
)
"""What a rule may tell of: that an alarm opened, and the types of its steps."""

Happening = Annotated[str, msgspec.Meta(extra_json_schema={"enum": [*HAPPENINGS]})]

SUBJECT = (
    "[{{ 'resolved' if 'resolve' in happened else state_name }}] "
    "{{ component }}{% if resource %}/{{ resource }}{% endif %}: {{ happened|join(', ') }}"
)
"""The subject of a rule that has no template of its own."""

MOST_SUBJECT = 500
"""Characters of a subject; it has one line."""


class NotificationRule(Rule, kw_only=True):
    """Sends a message through ``notifier`` when one of ``on`` happens to an alarm that matches the pattern.

    The notifier defines the allowed ``settings``.
    """

    on: Annotated[
        list[Happening],
        msgspec.Meta(title="Notify when", description="Any of these happens to an alarm.", min_length=1, max_length=50),
    ]
    notifier: Annotated[str, msgspec.Meta(description="How the message is sent.")]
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


@dataclass(frozen=True, slots=True)
class Message:
    """A notification. ``id`` is the same when it is sent again.

    ``body`` is what the template of the rule made, None where the rule has none. ``alert`` is what happened: the alarm
    as it was then, and its new steps (``core.alert``), ``happened`` in words. ``reached`` are receivers
    who have it from an earlier attempt.
    """

    id: str
    rule: str
    happened: tuple[str, ...]
    subject: str
    body: str | None
    alert: Mapping[str, Any]
    reached: frozenset[str] = frozenset()

    @property
    def text(self) -> str:
        """The body, or what people want to know where the rule has no template of it."""
        return self.body if self.body is not None else "\n".join(_lines(self))


def _lines(message: Message) -> Iterator[str]:
    alert = message.alert
    yield from (message.subject, "")
    yield from (str(alert[name]) for name in ("output", "long_output") if alert.get(name))
    yield ""
    for name in dict.fromkeys(("display_name", *SUBJECT_FIELDS, "team", "owner")):
        found = alert.get(name)
        if found:
            yield f"{name}: {', '.join(found) if isinstance(found, list) else found}"
    yield f"happened: {', '.join(message.happened)}"


@dataclass(frozen=True, slots=True)
class Telling:
    """A rule made ready: what it tells of, and in which words."""

    rule: NotificationRule
    on: frozenset[str]
    subject: Template
    body: Template | None

    def message(self, notification_id: str, alert: Mapping[str, Any]) -> Message:
        """Return what is sent of ``alert``. Raises RuleFailure where a template cannot be filled in."""
        words = self.tells(alert)
        facts = {"rule": self.rule.id, "happened": list(words), "state_name": STATES[alert["state"]]}
        values = dict(alert) | facts
        subject = " ".join(self.subject.render(values).split())[:MOST_SUBJECT]
        body = self.body.render(values) if self.body is not None else None
        return Message(notification_id, self.rule.id, words, subject, body, alert)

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
    return Telling(rule, on, Template(rule.subject, "subject"), body)


KIND: Kind[NotificationRule, Telling] = Kind(
    "notification-rule",
    NotificationRule,
    _ready,
    noun="notification rule",
    columns=("on", "notifier"),
    secrets=("settings",),
)
