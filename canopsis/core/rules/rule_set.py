"""Compiles rules of any kind, indexes them, and yields the active ones that match, in order.

A kind of rule is a ``Kind``: its struct and what makes one ready to act. Everything else is here and in the store.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Generic, TypeVar

from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.index import Index
from canopsis.core.matching.pattern import Matcher
from canopsis.core.rules.rule import DeclaredKind, Rule, parse
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.schedule import Schedule
from canopsis.errors import InputError, InvalidRule

R = TypeVar("R", bound=Rule)
A = TypeVar("A")


@dataclass(frozen=True, slots=True)
class Kind(DeclaredKind[R], Generic[R, A]):
    """A kind of rule. ``ready`` returns what a match does, given the tables; it raises InputError.

    ``prove`` raises InputError where a rule does not do what it says of itself: asked before the rule is saved, and
    not when it is read, so that one that worked stays in force.
    """

    ready: Callable[[R, Tables], A]
    prove: Callable[[R, A], None] | None = field(default=None, kw_only=True)
    uses_tables: bool = field(default=True, kw_only=True)

    def demand_good(self, rule: R, *, proven: bool = True) -> None:
        """Raise InvalidRule for what cannot be made ready; if ``proven``, for what does not prove itself too."""
        act = ready(self, rule, {})
        if proven and self.prove is not None:
            try:
                self.prove(rule, act)
            except InputError as error:
                raise InvalidRule.of(rule.id, error) from None


@dataclass(frozen=True, slots=True)
class Ready(Generic[R, A]):
    """A rule made ready: ``act`` is what its kind does on a match."""

    rule: R
    act: A
    matches: Matcher
    place: int
    schedule: Schedule
    document: object

    def is_active(self, now: float) -> bool:
        """Tell whether the rule is in force at ``now``."""
        return self.schedule.at(now) is not None


@dataclass(frozen=True, slots=True)
class RuleSet(Generic[R, A]):
    """The rules of one kind that are enabled, ready, in order. ``refused`` are those that cannot be used."""

    rules: tuple[Ready[R, A], ...] = ()
    refused: tuple[InvalidRule, ...] = ()
    _index: Index = field(default_factory=lambda: Index(()))
    fields: frozenset[str] = frozenset()
    """The fields that their patterns name, each up to its first dot."""

    def matching(self, subject: object, now: float, after: int = -1) -> Iterator[Ready[R, A]]:
        """Yield the rules in force at ``now`` that ``subject`` matches, in order, behind the place ``after``."""
        for place in self._index.places(subject) if self.rules else ():
            rule = self.rules[place]
            if place > after and rule.is_active(now) and rule.matches(subject):
                yield rule

    def matching_ever(self, subject: object) -> Iterator[Ready[R, A]]:
        """Yield the rules that ``subject`` matches, in order, whether they are in force now or not."""
        for place in self._index.places(subject) if self.rules else ():
            if self.rules[place].matches(subject):
                yield self.rules[place]


def make(
    kind: Kind[R, A], documents: Sequence[object], tables: Tables, before: RuleSet[R, A] | None = None
) -> RuleSet[R, A]:
    """Return the rules of ``documents``: those enabled, ready; one that cannot be used is among ``refused``.

    Rules that are the same as ``before``, which had the same tables, are not compiled again.
    """
    known = {each.rule.id: each for each in before.rules} if before is not None else {}
    good: list[Ready[R, A]] = []
    refused: list[InvalidRule] = []
    for place, document in enumerate(documents):
        old = known.get(document.get("id", "")) if known and isinstance(document, dict) else None
        try:
            good += [old] if old is not None and old.document == document else _compiled(kind, document, tables, place)
        except InvalidRule as error:
            refused.append(error)
    good.sort(key=lambda each: (each.rule.priority, each.rule.id))
    rules = tuple(each if each.place == place else replace(each, place=place) for place, each in enumerate(good))
    selectors = [each.rule.selector() for each in rules]
    return RuleSet(rules, tuple(refused), Index(selectors), frozenset().union(*map(patterns.fields_in, selectors)))


def _compiled(kind: Kind[R, A], document: object, tables: Tables, place: int) -> list[Ready[R, A]]:
    rule = parse(kind.struct, document, f"[{place}]")
    if not rule.enabled:
        return []
    return [Ready(rule, ready(kind, rule, tables), patterns.compile(rule.selector()), place, rule.schedule(), document)]


def ready(kind: Kind[R, A], rule: R, tables: Tables) -> A:
    """Return what a match of ``rule`` does. Raises InvalidRule."""
    try:
        return kind.ready(rule, tables)
    except InputError as error:
        raise InvalidRule.of(rule.id, error) from None
