"""Errors name the field, the value and what is allowed, and no value can break them."""

from __future__ import annotations

import pytest
from hypothesis import given

from canopsis.errors import CanopsisError, InputError, InvalidEvent, InvalidPattern, shorten
from tests.support.core_samples import anything


def nested(depth: int) -> list[object]:
    outer: list[object] = []
    inner = outer
    for _ in range(depth):
        deeper: list[object] = []
        inner.append(deeper)
        inner = deeper
    return outer


def test_an_input_error_names_field_value_and_what_is_allowed():
    error = InvalidEvent("state", 7, "0, 1, 2 or 3")
    assert (error.field, error.value, error.allowed) == ("state", "7", "0, 1, 2 or 3")
    assert str(error) == "state: 7 is not valid. Use 0, 1, 2 or 3."


@pytest.mark.parametrize("kind", [InvalidEvent, InvalidPattern])
def test_input_errors_inherit_from_canopsis_error(kind):
    assert issubclass(kind, InputError)
    assert issubclass(kind, CanopsisError)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (None, "None"),
        (True, "True"),
        (1.5, "1.5"),
        ("abc", "'abc'"),
        ("\ud800", "'\\ud800'"),
        ("a\0b", "'a\\x00b'"),
        ({"a": 1}, "{'a': 1}"),
        ([10**5000], "[an integer of 16610 bits]"),
    ],
)
def test_value_is_shown_as_its_repr(value, text):
    assert shorten(value) == text


@pytest.mark.parametrize(
    "value",
    ["x" * 10_000, b"x" * 10_000, list(range(1000)), nested(900), 10**300],
    ids=["text", "bytes", "list", "nested", "integer"],
)
def test_long_or_deeply_nested_value_is_truncated(value):
    assert len(shorten(value)) <= 80
    assert len(shorten(value, 20)) <= 20


def test_truncated_value_ends_with_an_ellipsis():
    assert shorten({"first": "x" * 60, "second": "y" * 60}, 30).endswith("…")


@given(anything)
def test_any_value_can_be_shown(value):
    assert len(shorten(value)) <= 80
    shorten(value).encode()


def test_huge_integer_is_described_by_its_bit_length():
    assert shorten(10**5000) == "an integer of 16610 bits"
