"""Duplicate detection by event id and content."""

import msgspec
import pytest

from canopsis.core.event_types.check import Check
from canopsis.core.events.duplicates import REUSED, content_of, ids_of, with_derived_id
from canopsis.core.events.fields import event_id
from canopsis.core.events.warnings import Warnings
from tests.support.core_samples import TYPES, act, check

EVENTS = [check(2, 0, "e1", "x", long_output="y"), check(0, 0, "e1"), *(act(kind, 0, "e1") for kind in TYPES[1:])]


@pytest.mark.parametrize(
    "changes",
    [
        {"state": 1},
        {"state_type": 0},
        {"output": "z"},
        {"long_output": "z"},
        {"author": "z"},
        {"entity_id": "component:z"},
    ],
)
def test_different_content_gives_a_different_derived_id(changes):
    one = check(2, 0, "e1", "x")
    other = msgspec.structs.replace(one, **changes)
    assert content_of(other) != content_of(one)
    assert with_derived_id(other).event_id != with_derived_id(one).event_id


def test_content_comparison_ignores_the_timestamp():
    assert content_of(check(2, 0, "e1")) == content_of(check(2, 60, "e1"))


@pytest.mark.parametrize("name", ["e1", "web.example.org", "x" * 64])
def test_a_derived_id_is_valid_and_stable_and_keeps_the_original(name):
    own, sent = ids_of(with_derived_id(check(2, 0, name)))
    assert event_id(own, Warnings()) == own != sent == name
    assert own == with_derived_id(check(2, 0, name)).event_id
    assert own != with_derived_id(check(2, 0, name[:-1] + "y")).event_id


def test_the_original_is_read_from_an_id_that_an_earlier_release_derived():
    assert ids_of(check(2, 0, "a.b.89abcdef", warnings=[REUSED])) == ("a.b.89abcdef", "a.b")


def test_events_of_different_types_are_never_duplicates():
    assert len({content_of(event) for event in EVENTS}) == len(EVENTS)
    assert isinstance(EVENTS[0], Check)
