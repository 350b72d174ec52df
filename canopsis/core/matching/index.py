"""An index of many patterns: finds the few that an event may match, by hash or by a set of regular expressions."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import chain
from typing import NamedTuple

from canopsis.core.matching import pattern as patterns
from canopsis.core.matching import preconditions
from canopsis.core.matching.pattern import Matcher, Reader
from canopsis.core.matching.preconditions import Clause, Key, Pattern, RegexKey, ValueKey
from canopsis.core.matching.regex import RegexSet

Positions = tuple[int, ...]
Values = dict[tuple[bool, object], Positions]


class _IndexedPattern(NamedTuple):
    """A pattern with the keys that it could be indexed under, and with those that were chosen."""

    pattern: Pattern
    possible_keys: frozenset[Key]
    keys: frozenset[Key] | None


class Index:
    """Narrows many patterns down to the candidates that may match an event. It never omits a pattern that matches.

    ``before`` is the previous index. The keys of its unchanged patterns are reused, so a small edit is cheap.
    """

    def __init__(self, given: Sequence[Pattern], before: Index | None = None) -> None:
        known = list(given)
        self._patterns: list[_IndexedPattern] = _choose_keys(known, before._patterns if before else ())
        by_value: dict[ValueKey, list[int]] = defaultdict(list)
        by_regex: dict[str, dict[str, list[int]]] = defaultdict(dict)
        unindexed: list[int] = []
        for position, (_, _, keys) in enumerate(self._patterns):
            if keys is None:
                unindexed.append(position)
            for key in keys or ():
                if isinstance(key, RegexKey):
                    by_regex[key.field].setdefault(key.expression, []).append(position)
                else:
                    by_value[key].append(position)
        self._field_tables = _field_tables(by_value)
        self._searches = [
            (patterns.reader(field), RegexSet(list(by_expression)), list(by_expression.values()))
            for field, by_expression in by_regex.items()
        ]
        self._shared, self._always = _group_by_condition(known, unindexed)

    def places(self, subject: object) -> list[int]:
        """Return the sorted list indexes of the patterns that an event or alarm (``subject``) may match."""
        matched: set[int] = set(self._always)
        for read, texts, values in self._field_tables:
            value = read(subject)
            if type(value) is str:
                matched.update(texts.get(value, ()))
            else:
                _look_up(value, values, matched)
        for read, regexes, positions in self._searches:
            value = read(subject)
            for item in value if isinstance(value, list) else (value,):
                for regex_index in regexes.matching(item) if type(item) is str else ():
                    matched.update(positions[regex_index])
        for matches, places in self._shared:
            if matches(subject):
                matched.update(places)
        return sorted(matched) if matched else []


def _choose_keys(known: Sequence[Pattern], earlier: Sequence[_IndexedPattern]) -> list[_IndexedPattern]:
    by_identity = {id(indexed.pattern): indexed for indexed in earlier}
    reused = [by_identity.get(id(pattern)) for pattern in known]
    possible = [
        old.possible_keys if old else preconditions.possible_keys(pattern)
        for pattern, old in zip(known, reused, strict=True)
    ]
    key_counts = Counter(chain.from_iterable(possible))
    return [
        old or _IndexedPattern(pattern, keys, preconditions.keys_of(pattern, key_counts))
        for pattern, old, keys in zip(known, reused, possible, strict=True)
    ]


def _field_tables(keyed: dict[ValueKey, list[int]]) -> list[tuple[Reader, dict[str, Positions], Values]]:
    """Build lookup tables from a field's value to the positions of the patterns that require that value.

    Each field gives a tuple: a function that reads the field, a table for strings only, and a table for all values.
    """
    fields: dict[str, Values] = defaultdict(dict)
    for (field, is_bool, value), places in keyed.items():
        fields[field][is_bool, value] = tuple(places)
    return [
        (
            patterns.reader(field),
            {value: places for (_, value), places in values.items() if isinstance(value, str)},
            values,
        )
        for field, values in fields.items()
    ]


def _look_up(value: object, values: Values, matched: set[int]) -> None:
    for item in value if isinstance(value, list) else (value,):
        if isinstance(item, (str, int, float)):
            matched.update(values.get((type(item) is bool, item), ()))


def _group_by_condition(
    known: Sequence[Pattern], unindexed: Sequence[int]
) -> tuple[list[tuple[Matcher, Positions]], Positions]:
    """Group the unindexed patterns by their most common condition, so that each such condition is tested once.

    Return the groups, and the positions of the patterns that have no conditions.
    """
    parts = {position: preconditions.clauses(known[position]) for position in unindexed}
    count = Counter(clause.text for clauses in parts.values() for clause in clauses)
    groups: dict[bytes, tuple[Clause, list[int]]] = {}
    for position, clauses in parts.items():
        if clauses:
            chosen = max(clauses, key=lambda clause: count[clause.text])
            groups.setdefault(chosen.text, (chosen, []))[1].append(position)
    shared = [(patterns.compile(clause.pattern), tuple(places)) for clause, places in groups.values()]
    return shared, tuple(position for position, clauses in parts.items() if not clauses)
