"""Notification rules: which changes of which alarms are reported, to whom, and with what text."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from typing import Annotated, Any, NamedTuple

import msgspec

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import FLAPS, OPENED
from canopsis.core.lifecycle.alert import PUBLISHED_PATHS
from canopsis.core.matching import pattern as patterns
from canopsis.core.notifications.happenings import HAPPENINGS, PROBLEM_WORDS, RESOLVED, TEST, happened
from canopsis.core.notifications.messages.context import CONTEXT_KEY
from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.messages.message_status import without_recovering_services
from canopsis.core.notifications.messages.rendering import SUBJECT, render_message
from canopsis.core.notifications.recipients.directory import alarm_roles
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.write_back import NOTIFIER_PREFIX, WRITE_BACK, wants_acknowledgement
from canopsis.core.on_call.addresses import ADDRESSES_DESCRIPTION, MAX_ADDRESSES, check_addresses
from canopsis.core.references.fields import NOTIFIER, PATTERN, Recipient, refers_to
from canopsis.core.rules.rule import Rule
from canopsis.core.rules.rule_set import LoadedRule, RuleKind, RuleSet
from canopsis.core.rules.table import Tables
from canopsis.core.rules.template import Template
from canopsis.core.schedules.durations import Duration, duration, seconds_of
from canopsis.core.schedules.limited_schedule import LimitedSchedule
from canopsis.core.schedules.schedule import Schedule
from canopsis.errors import InputError

DEFAULT_ON = (OPENED, TRANSITION_STEP_TYPES["state", True], TRANSITION_STEP_TYPES["state", False], RESOLVED)

DEFAULT_AFTER = "5s"

DEFAULT_GROUP_INTERVAL = "5m"

MAX_WAIT = 360.0
"""Seconds after a page fell due, or a cause recovered, at which all waits end."""

DEFAULT_REPEAT = 3600.0
"""The seconds between reminders of a critical alarm, if its rule sets no ``repeat``."""

NEVER = "never"
"""The value of ``repeat`` that turns reminders off."""

HAS_CRITICAL_TWIN = "has_critical_twin"
"""The pattern field that is true for a warning while a critical alert with otherwise equal labels fires."""

_TEXTS = frozenset({"output", "long_output"})

Happening = Annotated[str, msgspec.Meta(extra_json_schema={"enum": [*HAPPENINGS]})]


class Escalation(msgspec.Struct, forbid_unknown_fields=True):
    """Who is notified next if nobody acknowledges."""

    after: Annotated[Duration, duration("The delay after the previous message.")]
    to: Annotated[
        list[Recipient], msgspec.Meta(description=ADDRESSES_DESCRIPTION, min_length=1, max_length=MAX_ADDRESSES)
    ]


class NotificationRule(Rule, kw_only=True):
    """Sends a message when an alarm that matches the pattern has one of the changes listed in ``on``.

    A rule with ``to`` sends one message for all alarms with the same cause, and can wait, remind and escalate. A rule
    with ``notifier`` and ``settings`` instead sends each change of each alarm immediately. A rule with
    ``nobody`` sends nothing. Every rule that matches applies, unless ``final`` or ``otherwise`` prevents it.
    """

    pattern: Annotated[
        dict[str, Any],
        msgspec.Meta(title="Conditions", description="The rule applies when all conditions are true."),
        refers_to(PATTERN),
    ] = msgspec.field(default_factory=dict)
    on: Annotated[
        list[Happening],
        msgspec.Meta(title="Notify when", description="Any of these happens to an alarm.", min_length=1, max_length=50),
        # The JSON schema omits defaults from a factory, so the console's form would have nothing selected.
        msgspec.Meta(extra_json_schema={"default": [*DEFAULT_ON]}),
    ] = msgspec.field(default_factory=lambda: [*DEFAULT_ON])
    to: Annotated[list[Recipient], msgspec.Meta(description=ADDRESSES_DESCRIPTION, max_length=MAX_ADDRESSES)] = (
        msgspec.field(default_factory=list)
    )
    after: Annotated[
        Duration, duration("Notify only if the problem lasts this long. Grouping looks for its cause meanwhile.")
    ] = DEFAULT_AFTER
    repeat: Annotated[
        Duration | None,
        duration("Remind until somebody acknowledges. Empty: every hour, only if critical.", f"15m, 4h or {NEVER}"),
    ] = None
    group_interval: Annotated[
        Duration, duration("After a page, new alerts of the same group share the next one this much later.", "1m or 5m")
    ] = DEFAULT_GROUP_INTERVAL
    escalate: Annotated[
        list[Escalation], msgspec.Meta(description="Who is notified next if nobody acknowledges.", max_length=20)
    ] = msgspec.field(default_factory=list)
    notifier: Annotated[
        str, msgspec.Meta(description="Instead of to: sends each change immediately."), refers_to(NOTIFIER)
    ] = ""
    settings: Annotated[dict[str, Any], msgspec.Meta(description="The settings of the notifier.")] = msgspec.field(
        default_factory=dict
    )
    subject: Annotated[str, msgspec.Meta(description="The subject, a template of one line.")] = SUBJECT
    body: Annotated[
        str | None, msgspec.Meta(description="The text, a template such as {{ output }}; empty: the usual text.")
    ] = None
    ack_timeout: Annotated[
        Duration | None,
        duration("An acknowledgement ends after this time, and the escalation starts again."),
    ] = None

    nobody: Annotated[
        bool,
        msgspec.Meta(
            title="Page nobody, on purpose",
            description="These alarms are not reported to the fallback as unmatched. "
            "To drop them, also skip later rules.",
        ),
    ] = False
    final: Annotated[
        bool,
        msgspec.Meta(
            title="Skip later rules",
            description="Rules with a higher priority number do not get these alerts, even outside this rule's hours.",
        ),
    ] = False
    otherwise: Annotated[
        bool,
        msgspec.Meta(
            title="Only if no other rule matches",
            description="The rule gets the alerts that are left over, and needs no conditions.",
        ),
    ] = False

    hours: Annotated[
        list[str],
        msgspec.Meta(description="Notify only in these hours, such as Mon-Fri 18:00-09:00; empty: all.", max_length=20),
    ] = msgspec.field(default_factory=list)
    holidays: Annotated[
        list[str],
        msgspec.Meta(
            description="Days with the hours of a Sunday: 2026-12-24, or 12-25 for every year.", max_length=1000
        ),
    ] = msgspec.field(default_factory=list)

    def selector(self) -> dict[str, Any]:
        return {"state": {"$gte": 1}} if self.otherwise and not self.pattern else self.pattern

    def schedule(self) -> Schedule:
        if not self.hours:
            return super().schedule()
        return LimitedSchedule(
            self.start,
            self.stop,
            rrule=self.rrule,
            timezone=self.timezone,
            exceptions=self.exceptions,
            hours=self.hours,
            holidays=self.holidays,
        )

    @property
    def writes_back(self) -> bool:
        """Whether the rule sends acknowledgements back to a monitoring tool, whatever change types it subscribes to."""
        return self.notifier.startswith(NOTIFIER_PREFIX)

    @property
    def is_feed(self) -> bool:
        """Whether the rule sends each change to a program, which notifies nobody."""
        return self.notifier in ("webhook", "log")

    @property
    def sends_windows(self) -> bool:
        is_alertmanager = self.notifier == f"{NOTIFIER_PREFIX}alertmanager"
        return self.writes_back and not is_alertmanager and bool(self.settings.get("windows", True))

    def check(self) -> None:
        if not self.selector():
            allowed = 'at least one condition, or otherwise: true; {"connector": {"$exists": true}} matches everything'
            raise InputError.missing("pattern", self.pattern, allowed)
        super().check()
        if self.holidays and not self.hours:
            problem, advice = "they need hours", "Add hours such as Mon-Fri, or remove the holidays"
            raise InputError("holidays", self.holidays, "no holidays without hours", problem=problem, advice=advice)
        for index, word in enumerate(self.on):
            if word not in HAPPENINGS:
                raise InputError.unknown(f"on[{index}]", word, ", ".join(HAPPENINGS))
        check_addresses(self.to, "to")
        for index, step in enumerate(self.escalate):
            check_addresses(step.to, f"escalate[{index}].to")
        if self.nobody:
            self._check_nobody()
        elif not self.to:
            self._check_direct()
        elif self.notifier or self.settings:
            allowed = "either to, or notifier with settings; put those in a receiver"
            problem = "it cannot be combined with 'to'"
            advice = "Move notifier and settings to a receiver, and name it in 'to'"
            raise InputError("notifier", self.notifier, allowed, problem=problem, advice=advice)
        if self.final and (obstacle := self.explain_unhandled_problems()):
            problem = f"{obstacle}, so the alerts that it takes could reach nobody"
            advice = "Change that, or remove final"
            raise InputError("final", self.final, "false in this rule", problem=problem, advice=advice)
        if self.otherwise and (self.notifier or (self.to and PROBLEM_WORDS.isdisjoint(self.on))):
            problem = "the rule has a notifier or reports only actions, and such a rule always applies"
            advice = "Name a receiver in 'to' and keep opened in 'on', or remove otherwise"
            raise InputError("otherwise", self.otherwise, "false in this rule", problem=problem, advice=advice)

    def explain_unhandled_problems(self) -> str:
        """Return why a matching problem may be neither paged nor dropped on purpose, or "" if that cannot happen."""
        if self.notifier:
            return "the rule has a notifier in place of 'to'"
        if self.to and OPENED not in self.on:
            return "the rule lacks opened in 'on'"
        if self.start or self.stop or self.rrule or self.exceptions:
            return "start, stop, rrule or exceptions turn the rule off at times"
        if self.nobody and self.hours:
            return "the rule pages nobody only during its hours"
        return ""

    def _check_nobody(self) -> None:
        for name in ("to", "escalate", "notifier", "repeat", "ack_timeout"):
            if given := getattr(self, name):
                problem, advice = "it cannot be combined with 'nobody'", f"Remove {name}, or set nobody to false"
                allowed = "nothing in a rule that pages nobody"
                raise InputError(name, msgspec.to_builtins(given), allowed, problem=problem, advice=advice)
        if self.settings:
            raise InputError("settings", "********", "nothing in a rule that pages nobody")

    def _check_direct(self) -> None:
        if not self.notifier:
            raise InputError.missing("to", self.to, f"at least one recipient, or nobody: true. {ADDRESSES_DESCRIPTION}")
        defaults = {"after": DEFAULT_AFTER, "group_interval": DEFAULT_GROUP_INTERVAL, "escalate": []}
        for name, default in (*defaults.items(), ("repeat", None), ("ack_timeout", None)):
            if (given := getattr(self, name)) != default:
                allowed = "only together with to: move notifier and settings to a receiver, and name it in to"
                problem = "it works only with 'to'"
                advice = "Move notifier and settings to a receiver, and name it in 'to'"
                raise InputError(name, msgspec.to_builtins(given), allowed, problem=problem, advice=advice)


class Mode(Enum):
    """How a notification rule handles the alarms that match it."""

    PAGING = auto()
    """The rule has recipients (``to``) and reports problems. It waits, groups alarms, reminds and escalates."""

    FORWARDING = auto()
    """The rule has recipients (``to``) and reports only actions such as ``assign``: immediately, and once per group.

    A rule that pages nobody has this mode too, with nothing to report.
    """

    EVERY_CHANGE = auto()
    """The rule has its own ``notifier``, and sends each change of each alarm immediately."""


class Step(NamedTuple):
    """One step of an escalation: the addresses to notify, and the delay in seconds after the previous step."""

    to: Sequence[str]
    delay: float = 0.0


@dataclass(frozen=True)
class CompiledRule:
    """A notification rule in the form that the pipeline runs. Durations are in seconds.

    Attributes:
        on: The types of change that the rule reports.
        after: How long a problem must last before the first notification.
        repeat: The time between reminders, if the rule sets one.
        group_interval: The time between two pages about new alerts of one subject.
        escalate: The delay before each escalation step.
        ack_timeout: How long an acknowledgement lasts.
        reminds_by_default: Whether the rule leaves ``repeat`` empty, and so reminds of critical alarms.
    """

    rule: NotificationRule
    on: frozenset[str]
    subject: Template
    body: Template | None
    after: float = 0.0
    repeat: float | None = None
    group_interval: float = 0.0
    escalate: tuple[float, ...] = ()
    ack_timeout: float | None = None
    reminds_by_default: bool = False

    @cached_property
    def mode(self) -> Mode:
        if self.rule.notifier:
            return Mode.EVERY_CHANGE
        return Mode.FORWARDING if self.on.isdisjoint(PROBLEM_WORDS) else Mode.PAGING

    @cached_property
    def steps(self) -> tuple[Step, ...]:
        """All notification steps: first the rule's own recipients, then each escalation step."""
        later_steps = zip(self.rule.escalate, self.escalate, strict=False)
        return (Step(self.rule.to), *(Step(escalation.to, delay) for escalation, delay in later_steps))

    @cached_property
    def alarm_roles(self) -> frozenset[str]:
        """The alarm fields that the rule's recipients depend on, such as ``team`` for the address ``alarm:team``."""
        return alarm_roles(address for step in self.steps for address in step.to)

    @cached_property
    def private_receiver(self) -> Receiver | None:
        """A delivery target built from the rule's own ``notifier`` and ``settings``. None if it has no notifier."""
        rule = self.rule
        return Receiver(id=rule.id, notifier=rule.notifier, settings=rule.settings) if rule.notifier else None

    @cached_property
    def signature(self) -> str:
        """A digest of what the rule pages for, whom and when. It stays the same if the rule gets another id."""
        content = (self.rule.selector(), sorted(self.on), self.steps, self.after, self.repeat)
        return blake2b(msgspec.json.encode(content, enc_hook=repr, order="sorted"), digest_size=8).hexdigest()

    @cached_property
    def matches_any_text(self) -> patterns.Matcher | None:
        """The rule's pattern without its conditions on a check's text, or None if it has none."""
        selector = self.rule.selector()
        others = {name: test for name, test in selector.items() if _TEXTS.isdisjoint(patterns.fields_in({name: test}))}
        return None if len(others) == len(selector) else patterns.compile(others)

    @cached_property
    def handles_problems(self) -> bool:
        """Whether the rule pages for every problem that it matches, at least in its next hours, or drops them all."""
        return not self.rule.explain_unhandled_problems()

    @cached_property
    def can_be_skipped(self) -> bool:
        """Whether another rule can take an alert from it. Feeds, write-back and reports of actions always apply."""
        return self.mode is Mode.PAGING or self.rule.nobody

    @property
    def reports_worse(self) -> bool:
        """Whether the rule pages again when the state gets worse."""
        return TRANSITION_STEP_TYPES["state", True] in self.on

    @property
    def pages(self) -> bool:
        """Whether the rule reports problems to somebody, and not only actions, or only to a program."""
        return self.mode is not Mode.FORWARDING and not self.rule.writes_back and not self.rule.is_feed

    @property
    def pages_any_match(self) -> bool:
        """Whether the rule pages whenever an active alarm matches it, and not only after particular changes."""
        return self.mode is Mode.PAGING and OPENED in self.on

    def message(self, notification_id: str, alert: Mapping[str, Any]) -> Message:
        """Return the message for an alert from the outbox."""
        # A fallback message uses the default templates: the rule's own may be the reason why it reached nobody.
        is_fallback = alert.get(CONTEXT_KEY, {}).get("occasion") == "fallback"
        templates = DEFAULT_RULE if is_fallback else self
        return render_message(
            notification_id,
            without_recovering_services(alert),
            rule_id=self.rule.id,
            happened=self.tells(alert),
            subject=templates.subject,
            body=templates.body,
            has_default_subject=templates.rule.subject == SUBJECT,
            groups_alarms=not self.rule.notifier,
        )

    def tells(self, alert: Mapping[str, Any]) -> tuple[str, ...]:
        """Return the change types, such as ``ack``, that the rule's message about an alert reports.

        These are the alert's types that the rule subscribes to or, if there are none (as in a reminder), all of them.
        A rule that writes back to a monitoring tool reports only whether the alarm is acknowledged.
        """
        words = happened(alert)
        if self.rule.writes_back and TEST not in words:
            return ("ack" if wants_acknowledgement(alert) else "ackremove", WRITE_BACK)
        return tuple(word for word in words if word in self.on) or words


def find_shared_body(message: Message, receiver_id: str, rules: Mapping[str, CompiledRule]) -> str:
    """Return the ``body`` for a message to a webhook that no rule has written, such as a digest or a test.

    If all the rules behind it have a ``body``, the webhook may accept nothing else. Otherwise return "".
    """
    if message.rule in rules:
        return ""
    senders = [rules[item.rule] for item in message.folded if item.rule in rules]
    senders = senders or [rule for rule in rules.values() if any(receiver_id in step.to for step in rule.steps)]
    bodies = [sender.rule.body or "" for sender in senders]
    return bodies[0] if bodies and all(bodies) else ""


ActiveRule = LoadedRule[NotificationRule, CompiledRule]
"""An enabled rule with its compiled pattern and schedule."""

Rules = RuleSet[NotificationRule, CompiledRule]


def _compile(rule: NotificationRule, _tables: Tables) -> CompiledRule:
    on = frozenset(() if rule.writes_back or rule.nobody else rule.on)
    if not on.isdisjoint(TRANSITION_STEP_TYPES.values()):
        # Flapping mutes the changes that the rule asks for, so the rule reports the flapping instead.
        on |= {FLAPS}

    body = None if rule.body is None else Template(rule.body, "body")
    delays = tuple(seconds_of(step.after, f"escalate[{index}].after", 1) for index, step in enumerate(rule.escalate))
    return CompiledRule(
        rule=rule,
        on=on,
        subject=Template(rule.subject, "subject"),
        body=body,
        after=0.0 if rule.notifier else seconds_of(rule.after, "after"),
        repeat=_parse_repeat(rule.repeat),
        group_interval=_parse_group_interval(rule.group_interval),
        escalate=delays,
        ack_timeout=None if rule.ack_timeout is None else _parse_ack_timeout(rule.ack_timeout),
        reminds_by_default=bool(rule.to) and rule.repeat is None,
    )


def _parse_repeat(value: Duration | None) -> float | None:
    if value is None or value == NEVER:
        return None
    try:
        return seconds_of(value, "repeat", MIN_REPEAT)
    except InputError as error:
        raise InputError("repeat", value, f"{NEVER}, or {error.allowed}") from None


def _parse_group_interval(value: Duration) -> float:
    seconds = seconds_of(value, "group_interval")
    if seconds > MAX_WAIT:
        problem = "{value} is longer than any page may wait"
        raise InputError("group_interval", value, "a duration of at most 6m", problem=problem)
    return seconds


def _parse_ack_timeout(value: Duration) -> float:
    seconds = seconds_of(value, "ack_timeout")
    if not MIN_ACK_TIMEOUT <= seconds <= MAX_ACK_TIMEOUT:
        raise InputError("ack_timeout", value, "a duration from 5m to 30d", problem="{value} is out of range")
    return seconds


MIN_ACK_TIMEOUT, MAX_ACK_TIMEOUT = 300.0, 30 * 86_400.0

MIN_REPEAT = 60.0
"""The minimum interval between reminders, in seconds."""

BY_HAND = "(by hand)"
"""The pseudo rule id for an alarm that an operator sent to a receiver manually. No real rule can have this id."""

DEFAULT_RULE = _compile(NotificationRule(id=BY_HAND, pattern={}, on=["ack", "comment", *DEFAULT_ON]), {})
"""The rule used to render messages that were sent manually, or whose rule has been deleted."""

KIND: RuleKind[NotificationRule, CompiledRule] = RuleKind(
    "notification-rule",
    NotificationRule,
    _compile,
    noun="notification rule",
    columns=("on", "to", "notifier", "nobody", "final", "otherwise"),
    secrets=("settings",),
    pattern_fields={"pattern": PUBLISHED_PATHS | {HAS_CRITICAL_TWIN}},
)
