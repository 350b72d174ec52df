"""Presents alarms as Alertmanager labels, and converts label matchers to Canopsis match patterns.

Silences and alert filters use the same conversion, so they always select the same alarms.
"""

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from typing import Any

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import worst
from canopsis.core.alarms.labels import SENT_LABELS, labels_by_name
from canopsis.core.facts import INFOS
from canopsis.core.matching import regex
from canopsis.core.status import STATES
from canopsis.core.subject import SOURCE_NAMES
from canopsis.errors import InputError

Pattern = dict[str, Any]

ALLOWED = 'name="text", name!="text", name=~"expression" or name!~"expression"'

_NAME = r"""[^\s{}!=~,\\"'`]+"""
_QUOTED = r'"((?:[^"\\]|\\.)*)"'
_MATCHER = re.compile(rf"\s*(?:{_QUOTED}|({_NAME}))\s*(=~|!~|!=|=)\s*(?:{_QUOTED}|([^\"]*))\s*", re.DOTALL)
_LITERAL = r"(?:[^\\.+*?()|\[\]{}^$]|\\[^A-Za-z0-9])+"
_LITERALS = re.compile(rf"{_LITERAL}(?:\|{_LITERAL})*")
_GROUPED = re.compile(r"\^?\((?:\?:)?(.*)\)\$?|\^(.*)\$")
_ANCHOR = re.compile(r"(^|(?<!\\)(?:\||\((?:\?[a-zA-Z]*[:)])?))\^")

_BUILTINS = {"alertname": ("resource", "component"), "instance": ("component",)} | {
    name: (name,) for name in (*SOURCE_NAMES, "entity_id")
}
"""The built-in labels, each with the alarm field that supplies it, and an optional fallback field."""

_OWNERSHIP_LABELS = ("team", "owner")
_SEVERITY = "severity"

_ENTITY_LABELS = ("instance", "alertname")
"""Labels for which an exact-value matcher also matches the alarm's host or service name, regardless of sent labels."""


class Matcher(msgspec.Struct, frozen=True, rename="camel"):
    """An Alertmanager label matcher."""

    name: str
    value: str
    is_regex: bool = False
    is_equal: bool = True

    def text(self) -> str:
        """Format the matcher in Alertmanager syntax, such as ``name=~"value"``."""
        operator = ("=~" if self.is_equal else "!~") if self.is_regex else "=" if self.is_equal else "!="
        return f"{self.name if _is_label_name(self.name) else _quote(self.name)}{operator}{_quote(self.value)}"

    def test(self) -> Callable[[str], bool]:
        """Return a predicate that tests a label value against this matcher. Raises InputError for an invalid regex."""
        if listed := set(self.listed() or ()):
            return lambda value: (value in listed) == self.is_equal
        # Compile it unwrapped first, because wrapping in parentheses would make a)|(b valid.
        regex.compile(self.value, self.name)
        expression = regex.compile(f"^(?:{self.value})$", self.name)
        return lambda value: expression.found_in(value) == self.is_equal

    def listed(self) -> list[str] | None:
        """Return the literal values of the matcher (``a|b`` gives both), or None if it needs a real regex.

        Literal values can use an index, and can be checked against a user's scope.
        """
        if not self.is_regex:
            return [self.value]
        grouped = _GROUPED.fullmatch(self.value)
        inner = self.value if grouped is None else grouped[1] or grouped[2] or ""
        return [_unescape(literal) for literal in re.findall(_LITERAL, inner)] if _LITERALS.fullmatch(inner) else None


def one_of(name: str, values: Sequence[str]) -> Matcher:
    """Return a matcher that accepts exactly the given values of a label."""
    if len(values) == 1:
        return Matcher(name, values[0])
    return Matcher(name, "|".join(re.sub(r"[\\.+*?()|\[\]{}^$]", r"\\\g<0>", value) for value in values), is_regex=True)


def read(given: str) -> Matcher:
    """Parse a matcher in Alertmanager syntax, such as ``name="value"``. Raises InputError."""
    match = _MATCHER.fullmatch(given)
    if match is None:
        raise InputError("filter", given, ALLOWED)
    quoted_name, name, operator, quoted, bare = match.groups()
    label = name if quoted_name is None else _unquote(quoted_name)
    return Matcher(label, bare if quoted is None else _unquote(quoted), "~" in operator, operator[0] == "=")


def _unquote(text: str) -> str:
    """Read a quoted text as Alertmanager does, which leaves the backslash before any other character."""
    return re.sub(r'\\(["\\n])', lambda escape: "\n" if escape[1] == "n" else escape[1], text)


def _is_label_name(name: str) -> bool:
    return name.isidentifier() and name.isascii()


def _quote(text: str) -> str:
    return '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"'


def _unescape(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text, flags=re.DOTALL)


def labels_of(alarm: Alarm) -> dict[str, str]:
    """Return an alarm's labels: those sent with its most severe alert, plus labels derived from its fields."""
    alert = worst(alarm.alerts)
    sent = labels_by_name(alert.labels if alert else ())
    ever_sent = labels_by_name(alarm.alert_labels or ()).keys() - set(_ENTITY_LABELS)
    derived = {name: value for name, value in _derived_labels(alarm).items() if name not in ever_sent}
    return derived | {name: value for name, value in sent.items() if value}


def _derived_labels(alarm: Alarm) -> dict[str, str]:
    """Derive labels from an alarm's own fields, custom attributes (infos) and tags, in that order of precedence."""
    labels = {name: getattr(alarm, own[0]) or getattr(alarm, own[-1]) or "" for name, own in _BUILTINS.items()}
    labels[_SEVERITY] = STATES[alarm.state]
    more = [
        *[(name, getattr(alarm, name)) for name in _OWNERSHIP_LABELS if getattr(alarm, name)],
        *[(name, _label_of(value)) for name, value in alarm.infos.items()],
        *[tag.split(":", 1) for tag in alarm.tags if ":" in tag],
    ]
    for name, value in more:
        if _is_label_name(name):
            labels.setdefault(name, value)
    return labels


def _label_of(info: object) -> str:
    if isinstance(info, list):
        return next(iter(info), "")
    return str(info).lower() if isinstance(info, bool) else str(info)


def pattern_of(matchers: Sequence[Matcher]) -> Pattern:
    """Convert label matchers to a pattern that selects the alarms matching all of them. Raises InputError."""
    return _all_of([_clause(matcher) for matcher in matchers])


def derived_pattern_of(matchers: Sequence[Matcher]) -> Pattern:
    """Convert matchers to a pattern on an alarm's own fields, ignoring the labels that its alerts were sent with.

    Earlier releases stored silences in this form. Raises InputError.
    """
    return _all_of([_derived_clause(matcher) for matcher in matchers])


def _all_of(clauses: list[Pattern]) -> Pattern:
    return {"$and": clauses} if len(clauses) > 1 else next(iter(clauses), {})


def _clause(matcher: Matcher) -> Pattern:
    """Convert a label matcher to a condition on alarms.

    It tests the label that the alarm's alerts were sent with or, if there is none, the equivalent field of the alarm.
    """
    derived = _derived_clause(matcher)
    prefix = f"{matcher.name}="
    has_label = {"$regex": f"^{re.escape(prefix)}"}
    not_sent = {SENT_LABELS: {"$not": has_label}}
    an_alert_has_the_value = {SENT_LABELS: _condition(matcher, SENT_LABELS, prefix)}
    names_the_entity = matcher.name in _ENTITY_LABELS and matcher.listed() is not None

    if not matcher.is_equal:
        sent_or_derived = derived if names_the_entity else {"$or": [{SENT_LABELS: has_label}, derived]}
        return {"$and": [{"$not": an_alert_has_the_value}, sent_or_derived]}
    alerts_agree = {SENT_LABELS: {"$ne": matcher.name}}
    as_sent = {"$and": [an_alert_has_the_value, alerts_agree]}
    return {"$or": [as_sent, derived if names_the_entity else {"$and": [not_sent, derived]}]}


def _derived_clause(matcher: Matcher) -> Pattern:
    passes = matcher.test()
    if matcher.name == _SEVERITY:
        return {"state": {"$in": [state for state, name in enumerate(STATES) if passes(name)]}}
    choices: list[Pattern] = []
    unset: Pattern = {}
    for field, prefix in _sources(matcher.name):
        by_field = {field: _condition(matcher, field, prefix)}
        choices.append(unset | by_field)
        unset[field] = {"$not": {"$regex": f"^{re.escape(prefix)}"}} if prefix else {"$exists": False}
    # As in Alertmanager, a missing label counts as an empty string.
    if matcher.name not in _BUILTINS and passes("") == matcher.is_equal:
        choices.append(unset)
    clause = {"$or": choices} if len(choices) > 1 else choices[0]
    return clause if matcher.is_equal else {"$not": clause}


def _sources(label: str) -> list[tuple[str, str]]:
    """Return the alarm fields that can supply a label's value, in order of precedence, as (field, prefix) pairs.

    The prefix precedes the value in that field: the label ``env="prod"`` can come from the tag ``env:prod``.
    """
    if label in _BUILTINS:
        return [(field, "") for field in _BUILTINS[label]]
    return [*([(label, "")] if label in _OWNERSHIP_LABELS else []), (f"{INFOS}.{label}", ""), ("tags", f"{label}:")]


def _condition(matcher: Matcher, field: str, prefix: str) -> object:
    listed = matcher.listed()
    if listed is None:
        # A ^ anchor would never match after the prefix, so remove it.
        expression = _ANCHOR.sub(r"\1", matcher.value) if prefix else matcher.value
        return {"$regex": f"^{re.escape(prefix)}(?:{expression})$"}
    values: list[object] = [prefix + text for text in listed]
    if field.startswith(INFOS):
        values += [
            msgspec.json.decode(text) for text in listed if re.fullmatch("true|false|0|-?[1-9][0-9]{0,17}", text)
        ]
    return values[0] if len(values) == 1 else {"$in": values}


def time_text(seconds: float) -> str:
    """Format a Unix timestamp as Alertmanager does: RFC 3339 in UTC, with milliseconds."""
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds").removesuffix("+00:00") + "Z"
