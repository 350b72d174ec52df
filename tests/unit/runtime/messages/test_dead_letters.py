"""Any message can become a dead letter, and identical dead letters are counted."""

import bson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.runtime.contract import InternalMessage, RejectedMessage
from canopsis.runtime.messages import dead_letters
from tests.unit.runtime.runtime_fakes import NOW, as_stored

anything = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.binary() | st.decimals() | st.datetimes(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=3), inner, max_size=3),
    max_leaves=8,
)
raw_messages = st.builds(
    InternalMessage,
    body=st.binary(max_size=60) | st.just(b"[" * 5000) | st.just(b'{"component": "a", "x": 1e999}'),
    exchange=st.text(max_size=9),
    routing_key=st.text(st.characters(), max_size=9),
    content_type=st.text(max_size=9),
    message_id=st.text(max_size=9),
    headers=st.dictionaries(st.text(max_size=9), anything, max_size=4),
    received=st.none() | st.floats(),
    stamp=st.none() | st.integers(),
)


class TestDeadLetterWrites:
    @given(raw=raw_messages, reason=st.text(st.characters(codec=None)), at=st.text(max_size=9), now=st.floats())
    def test_any_message_can_be_stored_as_a_dead_letter(self, raw, reason, at, now):
        (operation,) = dead_letters.dead_letter_writes([("cleaner_events", RejectedMessage.of(raw, reason, at))], now)[
            "dead_letters"
        ]
        document = as_stored(operation)
        assert bson.decode(bson.encode(document))["body"] == raw.body
        for minimal in (
            dead_letters.reduce_to_minimal(operation, "why", now),
            dead_letters.minimal_insert("e", raw.body, reason, now, (raw.exchange, raw.routing_key)),
        ):
            assert bson.decode(bson.encode(minimal.document))["body"] == raw.body

    @given(raw=raw_messages, reason=st.text(), now=st.floats(NOW, NOW + 9))
    def test_repeated_dead_letter_increments_its_count(self, raw, reason, now):
        dead = RejectedMessage.of(raw, reason, "state")
        (one,) = dead_letters.dead_letter_writes([("a", dead)], NOW)["dead_letters"]
        (two,) = dead_letters.dead_letter_writes([("a", dead), ("a", dead)], now)["dead_letters"]
        assert as_stored(one)["_id"] == as_stored(two)["_id"]
        assert (as_stored(one)["count"], as_stored(two)["count"]) == (1, 2)

    @pytest.mark.parametrize(
        ("one", "other", "equal"),
        [
            (b"PUTVAL h1/cpu-0/cpu interval=10 1700000000:x", b"PUTVAL h1/cpu-0/cpu interval=10 1700000010.5:x", True),
            (b"PUTVAL h1/cpu-0/cpu interval=10 1700000000:x", b"PUTVAL h2/cpu-0/cpu interval=10 1700000000:x", False),
            (b"PUTVAL h1/cpu-0/cpu interval=10 1700000000:x", b"PUTVAL h1/cpu-1/cpu interval=10 1700000000:x", False),
            (b'{"component": "a", "state": 7, "output": "3 of 5"}', b'{"component": "a", "state": 9}', True),
            (b'{"component": "a1", "state": 7}', b'{"component": "a2", "state": 7}', False),
            (b'{"component": "a", "resource": "x"}', b'{"component": "a", "resource": "y"}', False),
            (b'{"half": 1', b'{"half": 2', True),
        ],
    )
    def test_dead_letters_that_differ_only_in_numbers_are_merged(self, one, other, equal):
        ids = {
            as_stored(
                dead_letters.dead_letter_writes(
                    [("e", RejectedMessage(body, f"state: {len(body)} is refused", "state"))], NOW
                )["dead_letters"][0]
            )["_id"]
            for body in (one, other)
        }
        assert (len(ids) == 1) is equal

    def test_different_reason_engine_or_field_gives_a_separate_dead_letter(self):
        made = [
            ("a", RejectedMessage(b"x", "r", "f")),
            ("b", RejectedMessage(b"x", "r", "f")),
            ("a", RejectedMessage(b"x", "s", "f")),
            ("a", RejectedMessage(b"x", "r", "g")),
        ]
        assert len(dead_letters.dead_letter_writes(made, NOW)["dead_letters"]) == 4

    def test_internal_failures_are_stored_as_separate_dead_letters(self):
        made = [("alarm", RejectedMessage(b'{"component": "a"}', "a bug", key=key)) for key in ("1", "2")]
        assert len(dead_letters.dead_letter_writes(made, NOW)["dead_letters"]) == 2
