"""The facts and the reason in the body of a message."""

from dataclasses import replace
from datetime import UTC, datetime

from tests.support.messages import message


def test_a_snoozed_alarm_shows_when_its_snooze_ends():
    snooze = {"author": "ann", "until": datetime(2027, 1, 15, 9, 30, tzinfo=UTC).timestamp()}
    facts = dict(replace(message("snooze", snooze=snooze), zone=UTC).content.facts)
    assert "15 Jan 09:30 UTC" in facts["Snoozed until"]


def test_a_message_about_a_follower_names_its_cause():
    assert "Grouped under: core-router" in message("comment", cause={"name": "core-router"}).details


def test_an_alarm_that_was_closed_while_it_failed_is_not_reported_as_recovered():
    assert message("resolve", state=2).content.reason == "This alarm was closed. Its check did not recover."
