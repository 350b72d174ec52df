"""When a team gets its resolution, while its alarm stays open for the alert of another team."""

import pytest

from tests.unit.core.notifications.paging.site import ANN, MINUTE, Site, rule


@pytest.fixture
def site():
    site = Site(rule(after=0, to=["alarm:team"]))
    site.fire("disk", team="ann")
    site.fire("http", team="web")
    return site


def test_the_resolution_waits_until_the_followers_of_the_alarm_have_recovered(site):
    site.check("db", team="ann", parent="a")
    site.wait(MINUTE)
    assert site.fire("disk", 0, team="ann") + site.wait(10 * MINUTE) == []
    assert site.end("db") == [f"a resolve > {ANN}"]


def test_the_resolution_is_sent_although_the_rule_has_been_deleted(site):
    site.fire("disk", 0, team="ann")
    assert site.use() + site.wait(10 * MINUTE) == [f"a resolve > {ANN}"]
