"""Routes and inhibition as people write them for Alertmanager, with the engines and a real database."""

import pytest

from tests.servers.store.test_storms import Site


@pytest.fixture
def site(store):
    site = Site(store)
    site.save("receiver", "web-pager", notifier="webhook", settings={"url": "http://127.0.0.1/"}, pager=True)
    return site


def list_receivers(site):
    site.run(20)
    return [message.partition(":")[0] for message in site.messages()]


def test_the_first_rule_that_matches_takes_the_alarm(site):
    site.save("notification-rule", "web", pattern={"component": "cart"}, to=["web-pager"], priority=1, final=True)
    site.checks(2, ["cart"])
    assert list_receivers(site) == ["web-pager"]


def test_the_outage_of_a_cluster_wakes_only_its_own_team_and_informs_the_others(site):
    site.save("receiver", "web-chat", notifier="mattermost", settings={"url": "http://127.0.0.1/"})
    site.save("notification-rule", "page", pattern={"component": "cluster"}, to=["pager"])
    site.save("notification-rule", "web", pattern={"component": "cart"}, to=["web-pager", "web-chat"])
    conditions = {"cause": {"component": "cluster"}, "pattern": {"component": "cart"}}
    site.save("grouping-rule", "cluster", by="cause", page_followers=False, **conditions)
    site.checks(2, ["cluster", "cart"])
    assert list_receivers(site) == ["pager"]
    assert list_receivers(site) == ["web-chat"]
    assert [message.needs_attention for message in site.last] == [False]
