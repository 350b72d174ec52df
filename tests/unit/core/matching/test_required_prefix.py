"""The literal prefix of a regular expression, by which the database narrows a search."""

from contextlib import suppress
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.matching import regex
from canopsis.errors import InvalidPattern

PARTS = (
    "a",
    "ab",
    "b",
    "é",
    "è",
    "|",
    "(?:a|b)",
    "(",
    ")",
    "[(]",
    r"\(",
    "[]|]",
    "*",
    "?",
    "$",
    "(?i)",
    r"\B",
    r"\Q",
    ".",
)
VALUES = ["".join(letters) for length in range(4) for letters in product("abAé(|\n", repeat=length)]


@pytest.mark.parametrize(
    ("expression", "prefix"),
    [
        ("^instance=(?:node7[.].*)$", "instance=node7."),
        ("^(?:web1|web2)", "web"),
        ("^ab?", "a"),
        ("^(?:é|è)", ""),
        ("^web|db", ""),
        ("^web[(]|db", ""),
        ("^*web", ""),
        ("^(?i)*7", ""),
        ("web", ""),
        pytest.param(r"^\C*web", "", id="RE2 finds no range for any bytes"),
    ],
)
def test_the_prefix_is_the_text_that_every_match_begins_with(expression, prefix):
    assert regex.compile(expression, "x").required_prefix() == prefix


@given(st.lists(st.sampled_from(PARTS), max_size=6))
def test_no_matching_value_lacks_the_prefix(parts):
    with suppress(InvalidPattern):
        expression = regex.compile("^" + "".join(parts), "x")
        prefix = expression.required_prefix()
        assert [value for value in VALUES if not value.startswith(prefix) and expression.found_in(value)] == []
