"""With `page_followers: false`, the outage of a cluster wakes only the team of the cluster."""

from dataclasses import replace

import pytest

from canopsis.core.on_call.contact import Contact
from canopsis.core.rules.rule import parse
from tests.unit.core.notifications.paging.site import ANN, BOB, DIRECTORY, HOUR, MINUTE, MONDAY, WEB, WEEK, Site, rule

CLUSTER_DOWN = {
    "id": "cluster-down",
    "by": "cause",
    "cause": {"resource": "ClusterDown"},
    "pattern": {"tags": "kubernetes"},
    "same": ["tags.cluster"],
    "page_followers": False,
}
IN_CLUSTER = ["kubernetes", "cluster:eu"]


@pytest.fixture
def site():
    return Site(rule(to=["alarm:team"]), grouping=[CLUSTER_DOWN])


def paged(site, seconds=15 * MINUTE):
    return {entry.receiver for entry, _ in site.take_pages(seconds)}


def test_the_teams_of_the_followers_are_not_paged(site):
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.check("cart/PodDown", team="web", tags=IN_CLUSTER)
    site.check("db/PodDown", team="bob", tags=["kubernetes", "cluster:us"])
    assert paged(site) == {ANN, BOB}


@pytest.mark.parametrize(("tags", "expected"), [(IN_CLUSTER, {ANN}), (["cluster:eu"], {ANN, WEB})])
def test_a_service_on_a_node_that_is_down_is_left_to_the_cluster_if_the_rule_matches_it(site, tags, expected):
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.check("node1", team="ann", tags=IN_CLUSTER)
    site.check("node1/cart", team="web", tags=tags)
    assert paged(site) == expected


def test_a_follower_that_outlasts_its_cause_is_paged(site):
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.check("cart/PodDown", team="web", tags=IN_CLUSTER)
    assert paged(site) == {ANN}
    site.check("eu/ClusterDown", 0)
    assert paged(site, 10 * MINUTE) == {WEB}


def test_a_cause_that_a_rule_drops_does_not_spare_its_followers():
    drop = {"id": "drop", "priority": 1, "final": True, "nobody": True, "pattern": {"resource": "ClusterDown"}}
    site = Site(drop, rule(to=["alarm:team"]), grouping=[CLUSTER_DOWN])
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.check("cart/PodDown", team="web", tags=IN_CLUSTER)
    assert paged(site, MINUTE) == {WEB}


def break_cluster(site):
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.check("cart/PodDown", team="web", tags=IN_CLUSTER)


def test_the_team_of_a_follower_is_informed_once_and_learns_of_the_end(site):
    break_cluster(site)
    assert site.wait(MINUTE) == [f"eu/ClusterDown opened > {ANN}", f"eu/ClusterDown informed > {WEB}"]
    assert site.last.subject.startswith("For information: CRITICAL eu ClusterDown")
    assert "You are not paged for cart/PodDown" in site.last.text
    assert not site.last.needs_attention
    assert site.check("shop/PodDown", team="web", tags=IN_CLUSTER) + site.wait(HOUR) == []
    for name in ("cart/PodDown", "shop/PodDown", "eu/ClusterDown"):
        site.check(name, 0)
    assert site.wait(HOUR) == [f"eu/ClusterDown resolve > {ANN} {WEB}"]


@pytest.mark.parametrize(
    "addresses",
    [{"to": ["pager", "boss", "room"]}, {"to": ["room"], "channels": [{"to": "pager"}, {"to": "boss"}]}],
    ids=["addresses", "a ladder"],
)
def test_informing_a_team_rings_no_phone_and_opens_no_ticket(site, addresses):
    contacts = {**DIRECTORY.contacts, "web": parse(Contact, {"id": "web"} | addresses)}
    site.edit_directory(contacts=contacts, pagers={"pager"}, tracking={"boss"})
    break_cluster(site)
    assert site.wait(HOUR)[1:] == ["eu/ClusterDown informed > room"]


def test_a_rule_can_leave_the_teams_of_the_followers_uninformed():
    site = Site(rule(to=["alarm:team"]), grouping=[CLUSTER_DOWN | {"inform_followers": False}])
    break_cluster(site)
    assert site.wait(HOUR) == [f"eu/ClusterDown opened > {ANN}"]


def test_a_follower_is_not_paged_while_the_page_about_its_cause_waits_for_grouping(site):
    site.check("cart/PodDown", team="web", tags=IN_CLUSTER)
    site.wait(3)
    site.check("eu/ClusterDown", team="ann", tags=IN_CLUSTER)
    site.holds = replace(site.holds, grouped_until=site.now + 4)
    assert paged(site, MINUTE) == {ANN}


def test_followers_wait_at_most_six_minutes_for_a_handover_that_hangs_in_every_step():
    others = [f"{name}@example.org" for name in ("cy", "di", "ed")]
    steps = [{"after": "1d", "to": [address]} for address in others]
    of_cause = rule("cause", pattern={"resource": "ClusterDown"}, to=["rota:ops"], escalate=steps)
    of_followers = rule("pods", pattern={"resource": "PodDown"}, to=["contact:web"])
    site = Site(of_cause, of_followers, grouping=[CLUSTER_DOWN], now=MONDAY + WEEK - HOUR)
    site.check("eu/ClusterDown", tags=IN_CLUSTER)
    site.check("cart/PodDown", tags=IN_CLUSTER)
    assert paged(site) == {ANN}

    site.fail(BOB, *others, result="pending")
    until_handover = MONDAY + WEEK - site.now
    assert WEB not in paged(site, until_handover + 2 * MINUTE)
    assert WEB in paged(site, 4 * MINUTE)
