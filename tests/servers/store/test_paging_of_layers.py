"""Pages to a shadow, and pages of a rule with hours. The clock starts on a Saturday at midnight in Paris."""

import pytest

from tests.servers.store.paging_site import MINUTE, PagingSite, at

HOUR = 60 * MINUTE


@pytest.fixture
def site(store):
    site = PagingSite(store)
    site.add_recipients()
    return site


def recipients(messages):
    return sorted(message.split()[0] for message in messages)


def test_a_shadow_is_paged_too_but_does_not_count_as_reached_or_as_the_second(site):
    site.save("contact", "new", to=["new@example.org"])
    shadow = {"members": ["new"], "start": at(0), "shadow": True}
    site.save("rota", "ops", members=["ann", "bob"], start=at(0), layers=[shadow])
    site.rule(to=["rota:ops"], escalate=[{"after": "10m", "to": ["rota:ops/2"]}])
    site.check(2, "db")
    assert recipients(site.run(10)) == ["ann@example.org", "new@example.org"]
    site.rejecting.add("ann@example.org")
    site.check(2, "web")
    assert recipients(site.run(10)) == ["bob@example.org", "new@example.org"]


def test_a_problem_waits_for_the_hours_of_its_rule(site):
    site.rule("night", hours=["22:00-06:00"], timezone="Europe/Paris", repeat="never")
    site.rule("day", to=["second"], hours=["Mon-Sat 08:00-18:00"], timezone="Europe/Paris", repeat="never")
    site.check(2)
    assert recipients(site.run(6)) == ["first"]
    assert site.run(7 * HOUR, step=HOUR) == []
    assert recipients(site.run(HOUR, step=HOUR)) == ["second"]
