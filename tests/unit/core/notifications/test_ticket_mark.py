"""The mark by which a ticket is found again."""

from dataclasses import replace

from canopsis.core.rules.notification import Message

FIRST = Message("n1", "one", ("opened",), "sw1 is down", None, {"alarm_id": "a1"}, destination="receiver:desk")


def test_the_ticket_deduplication_key_depends_only_on_alarm_and_destination():
    assert replace(FIRST, id="n2", rule="two", happened=("resolve",), subject="over").mark == FIRST.mark
    others = (replace(FIRST, alert={"alarm_id": "a2"}), replace(FIRST, destination="receiver:other"))
    assert FIRST.mark not in {other.mark for other in others}


def test_the_ticket_deduplication_key_is_stable_across_releases():
    assert FIRST.mark == "canopsis-0f8461281f313258"
