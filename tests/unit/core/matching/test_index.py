"""The rule index agrees with naive matching and evaluates few other rules."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.decoding.normalise import normalise
from canopsis.core.matching import pattern as patterns
from canopsis.core.matching import regex
from canopsis.core.matching.index import Index

NOW = 1_700_000_000.0

WORDS = ("web", "db", "disk full", "a", "", "0")
SCALARS = st.one_of(st.sampled_from(WORDS), st.integers(0, 3), st.booleans(), st.none(), st.just(1.0))
FIELDS = st.sampled_from(("component", "output", "state", "tags", "labels.team", "nothing", "event_type"))
REGEXES = st.sampled_from(("^we", "disk", "a|b", "(?P<x>b)", "full$", "\\Qd", "x{1000}y{1000}"))
LISTS = st.lists(SCALARS, max_size=3)
OPERATORS = st.one_of(
    st.builds(lambda value: {"$eq": value}, SCALARS),
    st.builds(lambda value: {"$ne": value}, SCALARS),
    st.builds(lambda values: {"$in": values}, LISTS),
    st.builds(lambda values: {"$nin": values}, LISTS),
    st.builds(lambda values: {"$all": values}, st.lists(SCALARS, min_size=1, max_size=2)),
    st.builds(lambda text: {"$regex": text}, REGEXES),
    st.builds(lambda text: {"$regex": text, "$options": "i"}, REGEXES),
    st.dictionaries(st.sampled_from(("$like", "$word")), st.sampled_from(("w*", "*B", "d*l", "a")), min_size=1),
    st.builds(lambda number: {"$gte": number}, st.integers(0, 3)),
    st.builds(lambda wanted: {"$exists": wanted}, st.booleans()),
    st.builds(lambda value: {"$not": {"$eq": value}}, SCALARS),
)
CONDITIONS = st.dictionaries(FIELDS, st.one_of(SCALARS, OPERATORS), max_size=3)
PATTERNS = st.recursive(
    CONDITIONS,
    lambda inner: st.one_of(
        st.builds(lambda parts: {"$and": parts}, st.lists(inner, min_size=1, max_size=3)),
        st.builds(lambda parts: {"$or": parts}, st.lists(inner, min_size=1, max_size=3)),
        st.builds(lambda parts: {"$nor": parts}, st.lists(inner, min_size=1, max_size=2)),
        st.builds(lambda part, other: {"$not": part} | other, inner, CONDITIONS),
    ),
    max_leaves=5,
)
EVENTS = st.fixed_dictionaries(
    {"component": st.sampled_from(("web", "db", "a")), "state": st.integers(0, 3)},
    optional={
        "output": st.sampled_from(WORDS),
        "tags": st.lists(st.sampled_from(("web", "a", "disk full")), max_size=2),
        "labels": st.fixed_dictionaries({"team": st.one_of(SCALARS, st.lists(SCALARS, max_size=2))}),
        "nothing": st.one_of(st.none(), st.dictionaries(st.just("a"), st.none())),
    },
)


def event(**fields: Any) -> Any:
    return normalise({"connector": "c", "connector_name": "n", "component": "web", "state": 0} | fields, NOW)


def naive(known: list[dict[str, Any]], subject: object) -> list[int]:
    return [place for place, pattern in enumerate(known) if patterns.compile(pattern)(subject)]


def found(known: list[dict[str, Any]], subject: object) -> list[int]:
    """Return the positions of the index's candidates that match."""
    return [place for place in Index(known).places(subject) if patterns.compile(known[place])(subject)]


@given(st.lists(PATTERNS, max_size=8), EVENTS)
def test_the_index_finds_exactly_what_naive_matching_finds(known, fields):
    assert found(known, event(**fields)) == naive(known, event(**fields))


def test_wildcard_rules_are_not_tested_one_by_one():
    known = [{"state": {"$gte": 0}, "component": {"$like": f"site{number}-*"}} for number in range(500)]
    assert found(known, event(component="site7-db")) == [7]
    assert len(Index(known).places(event(component="site7-db"))) <= 16


@pytest.mark.parametrize(
    ("make", "other"),
    [
        (lambda n: {"component": f"host{n}"}, "host7"),
        (lambda n: {"event_type": "check", "component": f"host{n}"}, "host7"),
        (lambda n: {"component": {"$in": [f"host{n}", f"spare{n}"]}, "state": {"$gte": 0}}, "spare7"),
        (lambda n: {"$and": [{"state": 0}, {"component": {"$eq": f"host{n}"}}]}, "host7"),
        (lambda n: {"$or": [{"event_type": "check", "component": f"host{n}"}, {"component": f"h{n}"}]}, "h7"),
    ],
)
def test_index_returns_only_the_candidate_rules_for_the_entity(make, other):
    known = [make(number) for number in range(1000)]
    assert Index(known).places(event(component=other)) == [7]
    assert Index(known).places(event(component="elsewhere")) == []


def test_index_selects_the_matching_regex_among_a_thousand():
    known = [{"output": {"$regex": f"error {number} of (disk|fan)"}} for number in range(1000)]
    assert Index(known).places(event(output="all is well")) == []
    assert Index(known).places(event(output="error 500 of fan")) == [500]


def test_conditions_that_rules_share_are_tested_once():
    made = Index([{"state": {"$gte": 2}, "value": {"$gt": number}} for number in range(1000)])
    assert len(made._shared) == 1
    assert made.places(event(state=1, value=5)) == []
    assert len(made.places(event(state=2, value=5))) == 1000


def test_unsatisfiable_pattern_is_never_a_candidate():
    assert Index([{"component": {"$in": []}}]).places(event()) == []


def test_oversized_regex_set_is_split():
    known = [{"output": {"$regex": f"x{number}|[^a-z]{{900}}[0-9]{{900}}"}} for number in range(100)]
    made = Index(known)
    assert len(made._searches[0][1]._sets) > 1
    assert made.places(event(output="x55")) == [5, 55]


@pytest.mark.parametrize("text", ["", "a", "a.b", "A\nb", "b a", "é", "ab\n", "\0"])
def test_regex_set_agrees_with_individual_regexes(text):
    sources = [
        "",
        "^$",
        "^a",
        "b$",
        "(?m)^b",
        "(?s)a.b",
        "(?i)É|^a$",
        r"\ba\b",
        r"\Qa.b",
        "(?P<x>a)",
        "(?P<x>b)",
        "^.$",
    ]
    regexes = [regex.compile(source, "x") for source in sources]
    expected = [position for position, expression in enumerate(regexes) if expression.found_in(text)]
    assert sorted(regex.RegexSet(sources).matching(text)) == expected


def test_regexes_are_matched_individually_if_the_set_does_not_compile(monkeypatch):
    def too_large(_set):
        raise regex.re2.error

    monkeypatch.setattr(regex.re2.Set, "Compile", too_large)
    assert Index([{"a": {"$regex": letter}} for letter in "xyz"]).places(event(a="zx")) == [0, 2]


def test_regexes_match_only_string_values():
    known = [{"a": {"$regex": "x"}}]
    assert [Index(known).places(event(a=value)) for value in (5, [5], [5, "x"], "x")] == [[], [], [0], [0]]


def test_index_works_on_plain_documents():
    assert Index([{"state": 2}, {"state": True}, {"tags": "a"}]).places({"state": 2.0, "tags": ["b", "a"]}) == [0, 2]
