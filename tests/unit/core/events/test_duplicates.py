"""Duplicate detection by event id and content."""

import msgspec
import pytest

from canopsis.core.event_types.check import Check
from canopsis.core.events.duplicates import REUSED, content_of, derived_id, id_prefix, reused_ids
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
    assert derived_id("e1", content_of(other)) != derived_id("e1", content_of(one))


def test_content_comparison_ignores_the_timestamp():
    assert content_of(check(2, 0, "e1")) == content_of(check(2, 60, "e1"))


def test_derived_id_is_a_valid_stable_event_id():
    content = content_of(check(2, 0, "e1"))
    for name in ("e1", "x" * 64):
        own = derived_id(name, content)
        assert event_id(own, Warnings()) == own
        assert own != name
        assert own == derived_id(name, content)
    assert derived_id("x" * 64, content) != derived_id("x" * 63 + "y", content)


@pytest.mark.parametrize("name", ["e1", "web.example.org", "x" * 64])
def test_a_derived_id_marks_its_original_as_reused_but_not_itself(name):
    first = check(2, 0, name)
    later = msgspec.structs.replace(first, event_id=derived_id(name, content_of(first)), warnings=[REUSED])
    assert reused_ids([first, later]) == [(id_prefix(name), later.timestamp)]
    assert id_prefix(later.event_id) != id_prefix(name)


def test_events_of_different_types_are_never_duplicates():
    assert len({content_of(each) for each in EVENTS}) == len(EVENTS)
    assert isinstance(EVENTS[0], Check)
