"""Compiles and indexes rules of any kind, and finds the active rules that match an event or an alarm.

A new kind of rule only has to declare a ``RuleKind``, with its struct and a function that compiles it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.index import Index
from canopsis.core.matching.pattern import Matcher
from canopsis.core.matching.preconditions import Pattern
from canopsis.core.rules.rule import ConfigKind, Rule, parse
from canopsis.core.rules.table import Tables
from canopsis.core.schedules.schedule import Schedule
from canopsis.errors import InputError, InvalidRule


@dataclass(frozen=True, slots=True)
class RuleKind[R: Rule, A](ConfigKind[R]):
    """Describes one kind of rule, such as event filters, and how to compile it.

    Attributes:
        ready: Compiles a rule and the lookup tables into the action to run on a match. Raises InputError.
        prove: Runs the test cases that the user wrote in the rule. Raises InputError. It is not called when rules are
            loaded, so a failing test never disables a stored rule.
    """

    ready: Callable[[R, Tables], A]
    prove: Callable[[R, A], None] | None = field(default=None, kw_only=True)
    uses_tables: bool = field(default=True, kw_only=True)

    def demand_good(self, rule: R, *, proven: bool = True) -> None:
        """Raise InvalidRule if the rule does not compile or, with ``proven``, if its own tests fail."""
        act = compile_action(self, rule, {})
        if proven and self.prove is not None:
            try:
                self.prove(rule, act)
            except InputError as error:
                raise InvalidRule.of(rule.id, error) from None


@dataclass(frozen=True, slots=True)
class LoadedRule[R: Rule, A]:
    """A rule with its compiled action (``act``), pattern and schedule, and its index in the rule set (``place``).

    ``selector`` is the pattern before it was compiled, and ``fields`` are the top-level fields that it refers to.
    """

    rule: R
    act: A
    matches: Matcher
    place: int
    schedule: Schedule
    document: object
    selector: Pattern = field(default_factory=dict)
    fields: frozenset[str] = frozenset()
    id: str = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "id", self.rule.id)  # A field is faster to read than a property.

    def is_active(self, now: float) -> bool:
        return self.schedule.at(now) is not None


@dataclass(frozen=True, slots=True)
class RuleSet[R: Rule, A]:
    """The enabled rules of one kind, compiled and sorted by priority. ``refused`` has the errors of invalid rules."""

    rules: tuple[LoadedRule[R, A], ...] = ()
    refused: tuple[InvalidRule, ...] = ()
    _index: Index = field(default_factory=lambda: Index(()))
    fields: frozenset[str] = frozenset()
    """The top-level fields that the patterns of the rules refer to."""

    def matching(self, subject: object, now: float, after: int = -1) -> Iterator[LoadedRule[R, A]]:
        """Yield the active rules that match ``subject``, in order. Rules up to the index ``after`` are skipped."""
        for place in self._index.places(subject) if self.rules else ():
            rule = self.rules[place]
            if place > after and rule.is_active(now) and rule.matches(subject):
                yield rule

    def matching_ever(self, subject: object) -> Iterator[LoadedRule[R, A]]:
        """Yield the rules that match an event or alarm, in order, even those whose schedule is not active now."""
        for place in self._index.places(subject) if self.rules else ():
            if self.rules[place].matches(subject):
                yield self.rules[place]

    def matching_any(self, subjects: Iterable[object], now: float | None = None) -> list[LoadedRule[R, A]]:
        """Return the rules that match one of ``subjects``, in order. With ``now``, only those that are active then."""
        places = {rule.place for subject in subjects for rule in self.matching_ever(subject)}
        return [self.rules[place] for place in sorted(places) if now is None or self.rules[place].is_active(now)]


def build_rule_set[R: Rule, A](
    kind: RuleKind[R, A], documents: Sequence[object], tables: Tables, before: RuleSet[R, A] | None = None
) -> RuleSet[R, A]:
    """Compile the enabled rules among ``documents``. Errors of invalid rules are collected, not raised.

    Unchanged rules are reused from ``before``, which must have been built with the same lookup tables.
    """
    previous_by_id = {rule.id: rule for rule in before.rules} if before is not None else {}
    compiled: list[LoadedRule[R, A]] = []
    refused: list[InvalidRule] = []
    for place, document in enumerate(documents):
        old = previous_by_id.get(document.get("id", "")) if previous_by_id and isinstance(document, dict) else None
        try:
            compiled += (
                [old]
                if old is not None and old.document == document
                else _compile_if_enabled(kind, document, tables, place)
            )
        except InvalidRule as error:
            refused.append(error)
    compiled.sort(key=lambda loaded: (loaded.rule.priority, loaded.id))
    rules = tuple(
        loaded if loaded.place == place else replace(loaded, place=place) for place, loaded in enumerate(compiled)
    )
    index = Index([rule.selector for rule in rules], None if before is None else before._index)
    return RuleSet(rules, tuple(refused), index, frozenset().union(*(rule.fields for rule in rules)))


def _compile_if_enabled[R: Rule, A](
    kind: RuleKind[R, A], document: object, tables: Tables, place: int
) -> list[LoadedRule[R, A]]:
    rule = parse(kind.struct, document, f"[{place}]")
    if not rule.enabled:
        return []
    selector = rule.selector()
    loaded = LoadedRule(
        rule=rule,
        act=compile_action(kind, rule, tables),
        matches=patterns.compile(selector),
        place=place,
        schedule=rule.schedule(),
        document=document,
        selector=selector,
        fields=frozenset(patterns.fields_in(selector)),
    )
    return [loaded]


def compile_action[R: Rule, A](kind: RuleKind[R, A], rule: R, tables: Tables) -> A:
    """Compile the action that a rule runs when it matches. Raises InvalidRule."""
    try:
        return kind.ready(rule, tables)
    except InputError as error:
        raise InvalidRule.of(rule.id, error) from None
