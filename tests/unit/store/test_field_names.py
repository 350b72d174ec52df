"""Keys that sources choose: stored without dots and dollars, read back as they were sent."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.store.mongo.field_names import escape, escape_keys, unescape, unescape_keys

KEYS = st.text(alphabet=".%$245Ea", max_size=8) | st.text(max_size=8)
JSON = st.recursive(
    st.none() | st.integers() | st.text(max_size=3),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(KEYS, inner, max_size=3),
    max_leaves=8,
)


@pytest.mark.parametrize(
    ("key", "stored"),
    [
        ("app.kubernetes.io/name", "app%2Ekubernetes%2Eio/name"),
        ("$where", "%24where"),
        ("a$", "a$"),
        ("100%", "100%25"),
        ("a%2Eb", "a%252Eb"),
        ("", "%"),
        ("plain", "plain"),
    ],
)
def test_dots_and_leading_dollar_signs_are_escaped(key, stored):
    assert escape(key) == stored
    assert unescape(stored) == key


@given(KEYS)
def test_escaped_key_round_trips(key):
    stored = escape(key)
    assert stored
    assert "." not in stored
    assert stored[0] != "$"
    assert unescape(stored) == key


@given(JSON)
def test_escaped_nested_value_round_trips(value):
    assert unescape_keys(escape_keys(value)) == value
