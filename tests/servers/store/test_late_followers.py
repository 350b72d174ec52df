"""Followers that open after their cause was paged need no page, and still count like any other."""

import pytest

from canopsis.core.notifications.rule import MAX_WAIT
from canopsis.runtime.context import StoreContext
from canopsis.store import change_feed
from tests.servers.store.test_storms import SWITCH, Site, on_each_host

FOLLOWERS = on_each_host("http")
RULE = {
    "pattern": {"connector": "icinga", "state": {"$gt": 0}},
    "to": ["alarm:team", "pager"],
    "escalate": [{"after": "40s", "to": ["boss@example.org"]}],
}


def deliver(site):
    """Deliver the new messages, let the sender see the result, and return them."""
    messages = site.messages()
    site.run(1)
    return messages


@pytest.fixture
def paged(store):
    """A site whose switch has failed, and has been paged."""
    site = Site(store)
    for team in ("net", "web"):
        site.save("contact", team, to=[f"{team}@example.org"])
    site.save("notification-rule", "page", **RULE)
    site.checks(0, [SWITCH, *FOLLOWERS, *on_each_host("disk")], team="net")
    site.know_the_network([SWITCH])
    site.wait(60)
    site.checks(2, [SWITCH])
    site.run(6)
    assert len(deliver(site)) == 2
    return site


@pytest.fixture
def covered(paged):
    paged.checks(2, FOLLOWERS)
    paged.now += 0.5
    paged.run(6)
    assert paged.messages() == []
    return paged


def was_escalated(site):
    """Whether the next step comes once the followers have had their time to recover."""
    site.run(1)
    site.wait(MAX_WAIT)
    site.run(2)
    return any(message.startswith("boss") for message in site.messages())


def test_the_sender_stores_nothing_about_covered_followers(paged):
    paged.checks(2, FOLLOWERS)
    paged.now += 6
    effects = paged.beats["dispatcher"](paged.now, StoreContext(paged.db, paged.now))
    assert (effects.write, list(effects.afterwards)) == ({}, [change_feed.COLLECTION])


def test_followers_of_a_team_that_has_no_page_yet_are_paged(paged):
    paged.checks(2, FOLLOWERS, team="web")
    paged.now += 0.5
    paged.run(6)
    assert [message.partition(":")[0] for message in paged.messages()] == ["web@example.org"]


@pytest.mark.parametrize("restarts", [False, True])
def test_one_covered_follower_keeps_the_escalation_going(covered, restarts):
    covered.checks(0, [SWITCH, *FOLLOWERS[1:]])
    if restarts:
        covered.restart()
    assert was_escalated(covered)


def test_a_second_wave_of_followers_keeps_the_escalation_going(covered):
    covered.act("comment", SWITCH, output="looking")
    covered.run(1)
    covered.checks(2, on_each_host("disk"))
    covered.now += 0.5
    covered.run(6)
    covered.checks(0, [SWITCH, *FOLLOWERS])
    assert was_escalated(covered)


def test_covered_followers_that_have_recovered_are_not_escalated(covered):
    covered.checks(0, [SWITCH, *FOLLOWERS])
    covered.run(1)
    covered.restart()
    covered.act("comment", SWITCH, output="looking")
    assert not was_escalated(covered)


def test_a_covered_follower_that_outlives_its_cause_is_paged_by_itself(covered):
    covered.checks(0, [SWITCH, *FOLLOWERS[1:]])
    covered.run(1)
    covered.wait(MAX_WAIT)
    covered.run(2)
    covered.messages()
    occasions = {message.context.occasion for message in covered.last if FOLLOWERS[0] in message.webhook_subject}
    assert "left_group" in occasions


def test_covered_followers_stop_counting_when_their_rule_no_longer_matches_them(covered):
    covered.save("notification-rule", "page", **RULE | {"pattern": {"component": SWITCH, "state": 2}})
    covered.checks(0, [SWITCH])
    assert not was_escalated(covered)
