"""Extracts necessary conditions from patterns, so that the index can skip the patterns that cannot match.

A *key* is something that a pattern requires of a field: a value, or a match of a regular expression.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

import msgspec

from canopsis.core.matching import regex, wildcards

MAX_SHARED_VALUE = 8
"""Prefer an exact value as the key, unless this many more patterns use it than use the regular expression."""


class RegexKey(NamedTuple):
    field: str
    expression: str


ValueKey = tuple[str, bool, object]
"""A field, whether the value is a boolean, and the value. The flag keeps true distinct from 1."""

Key = ValueKey | RegexKey
Pattern = Mapping[str, Any]
"""A pattern that ``pattern.compile`` accepts."""


@dataclass(frozen=True, slots=True)
class Clause:
    """One top-level condition of a pattern. ``text`` is its JSON, used to detect equal conditions."""

    pattern: Pattern
    text: bytes


def count_keys(patterns: list[Pattern]) -> Counter[Key]:
    """Count, for each index key, how many of the patterns use it."""
    return Counter(key for pattern in patterns for key in possible_keys(pattern))


def possible_keys(pattern: Pattern) -> frozenset[Key]:
    """Return every key that a pattern could be indexed under."""
    return frozenset().union(*_key_sets(pattern))


def keys_of(pattern: Pattern, key_counts: Counter[Key]) -> frozenset[Key] | None:
    """Choose the keys to index a pattern under, preferring those that few patterns use.

    Whatever matches the pattern has at least one of them. Return None if the pattern requires none.
    """
    key_sets = list(_key_sets(pattern, key_counts))
    return min(key_sets, key=lambda keys: _weight(keys, key_counts)) if key_sets else None


def _weight(keys: frozenset[Key], key_counts: Counter[Key]) -> tuple[int, int]:
    uses = (key_counts[key] + (MAX_SHARED_VALUE if type(key) is RegexKey else 0) for key in keys)
    return max(uses, default=0), len(keys)


def _key_sets(pattern: Pattern, key_counts: Counter[Key] | None = None) -> Iterator[frozenset[Key]]:
    """Yield sets of index keys. Whatever matches the pattern has a key from each set."""
    for field, value in pattern.items():
        if field == "$and":
            for part in value:
                yield from _key_sets(part, key_counts)
        elif field == "$or":
            yield from _keys_of_or([list(_key_sets(part, key_counts)) for part in value], key_counts)
        elif field[0] != "$":
            yield from _keys_of_condition(field, value)


def _keys_of_or(parts: list[list[frozenset[Key]]], key_counts: Counter[Key] | None) -> Iterator[frozenset[Key]]:
    """Yield one set of index keys for an ``$or``, or nothing if a branch has no keys.

    ``parts`` holds each branch's candidate sets. The result is the union of each branch's least used set.
    """
    if not all(parts):
        return
    if key_counts is None:
        # While keys are being counted, include every key that a branch could be indexed under.
        yield frozenset(key for part in parts for keys in part for key in keys)
        return
    yield frozenset().union(*(min(part, key=lambda keys: _weight(keys, key_counts)) for part in parts))


def _keys_of_condition(field: str, condition: object) -> Iterator[frozenset[Key]]:
    if type(condition) is not dict:
        if condition is not None:
            yield frozenset((_key(field, condition),))
        return
    if condition.get("$eq") is not None:
        yield frozenset((_key(field, condition["$eq"]),))
    if None not in condition.get("$in", (None,)):
        yield frozenset(_key(field, value) for value in condition["$in"])
    for value in condition.get("$all", ()):
        if value is not None:
            yield frozenset((_key(field, value),))
    if "$regex" in condition:
        yield frozenset((RegexKey(field, regex.with_flags(condition["$regex"], condition.get("$options", ""))),))
    for operator, translate in wildcards.OPERATORS.items():
        if operator in condition:
            yield frozenset((RegexKey(field, translate(condition[operator], field)),))


def _key(field: str, value: object) -> ValueKey:
    return field, type(value) is bool, value


def clauses(pattern: Pattern) -> list[Clause]:
    """Split a pattern into its top-level conditions, one for each field or operator."""
    parts: list[Pattern] = [{field: value} for field, value in pattern.items()]
    return [Clause(part, msgspec.json.encode(part)) for part in parts]
