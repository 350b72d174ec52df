"""With the rules of a new site, a group of alerts is one page, as it is in Alertmanager."""

from dataclasses import replace

import pytest

from tests.unit.core.grouping.test_similar import DEFAULTS
from tests.unit.core.notifications.paging.site import MINUTE, Site, rule

PODS = [f"cart-{number}/PodDown" for number in range(30)]


@pytest.fixture
def site():
    return Site(rule(), grouping=DEFAULTS)


def report(site: Site, name: str, state=2, *, group="", key="key"):
    fields = {"alert_fingerprint": key, "alert_group": group, "alert_labels": {"alertname": "PodDown"}}
    site.check(name, state, connector="alertmanager", **fields)


@pytest.mark.parametrize("group", ["shop", ""], ids=["through Alertmanager", "straight from Prometheus"])
def test_thirty_pods_are_one_page_and_their_recovery_is_none(site, group):
    for name in PODS:
        report(site, name, group=group)
    [(_, page)] = site.take_pages(MINUTE)
    assert page.alert["followers"]["alarms"] == 29
    for name in PODS:
        report(site, name, 0, group=group)
        site.wait(20)
    assert site.take_pages(10 * MINUTE) == []


def test_pods_that_fail_after_the_first_was_paged_share_one_summary(site):
    report(site, PODS[0])
    assert len(site.take_pages(MINUTE)) == 1
    for name in PODS[1:]:
        report(site, name)
        site.wait(5)
    [(_, summary)] = site.take_pages(5 * MINUTE)
    assert summary.alert["followers"]["alarms"] >= 28


def test_a_steady_trickle_of_pods_does_not_keep_back_the_first_page(site):
    for name in PODS[:8]:
        report(site, name)
        site.wait(2)
    assert len(site.take_pages(0)) == 1


def test_an_alert_that_two_routes_send_stays_in_its_first_group(site):
    for group in ("by-name", "by-team", "by-name", "by-team"):
        report(site, PODS[0], group=group)
        assert site.alarms[PODS[0]].alert_group == "by-name"


def test_an_alarm_moves_to_the_group_of_a_worse_alert(site):
    report(site, PODS[0], 1, group="warnings")
    report(site, PODS[0], 2, group="criticals", key="other")
    report(site, PODS[0], 1, group="warnings")
    assert site.alarms[PODS[0]].alert_group == "criticals"


def test_a_repeat_brings_the_group_that_an_alarm_lacked(site):
    report(site, PODS[0])
    report(site, PODS[0], group="shop")
    assert site.alarms[PODS[0]].alert_group == "shop"


def test_another_head_adds_nothing_to_the_history_of_the_members(site):
    for name in PODS[:4]:
        report(site, name)
    before = {name: site.alarms[name].steps for name in PODS[1:4]}
    report(site, PODS[0], 0)
    assert site.alarms[PODS[0]].cause is not None
    assert {name: site.alarms[name].steps for name in PODS[1:4]} == before


def report_all(site: Site, names, state=2, *, then_wait) -> list[str]:
    """Return what each message in that time reports."""
    first = len(site.messages)
    for name in names:
        report(site, name, state)
    site.wait(then_wait)
    return [entry.kind for entry, _ in site.messages[first:]]


def test_a_group_that_returns_soon_after_its_page_is_not_reported_as_resolved(site):
    assert report_all(site, PODS[:3], then_wait=MINUTE) == ["page"]
    assert report_all(site, PODS[:3], 0, then_wait=2 * MINUTE) == []
    assert report_all(site, PODS[:3], then_wait=4 * MINUTE) == []


@pytest.mark.parametrize(("tracking", "minutes"), [((), 5), (("pager",), 2)], ids=["a chat", "an incident"])
def test_a_resolution_follows_five_minutes_after_the_page_unless_it_closes_an_incident(site, tracking, minutes):
    site.edit_directory(tracking=tracking)
    report_all(site, PODS[:3], then_wait=MINUTE)
    assert report_all(site, PODS[:3], 0, then_wait=10 * MINUTE) == ["resolution"]
    [(page, _), (resolution, _)] = site.messages
    assert round((resolution.at - page.at) / MINUTE) == minutes


@pytest.mark.parametrize(("tracking", "count"), [((), 1), (("pager",), 2)], ids=["a chat", "an incident for each"])
def test_a_page_and_its_summary_share_one_resolution(site, tracking, count):
    site.edit_directory(tracking=tracking)
    pages = report_all(site, PODS[:2], then_wait=MINUTE) + report_all(site, PODS[2:4], then_wait=10 * MINUTE)
    assert pages == ["page"] * 2
    assert report_all(site, PODS[:4], 0, then_wait=60 * MINUTE) == ["resolution"] * count


def test_a_group_is_not_reported_as_resolved_while_a_member_waits_for_its_summary(site):
    site.edit_directory(tracking=("pager",))
    report_all(site, PODS[:2], then_wait=MINUTE)
    report_all(site, PODS[2:4], then_wait=10)
    assert report_all(site, PODS[:2], 0, then_wait=10 * MINUTE) == ["page", "resolution"]


def test_a_group_that_returns_waits_for_grouping_and_shares_one_page(site):
    report_all(site, PODS[:3], then_wait=10 * MINUTE)
    assert report_all(site, PODS[:3], 0, then_wait=2 * MINUTE) == ["resolution"]
    site.holds = replace(site.holds, grouped_until=site.now)
    assert report_all(site, PODS[:3], then_wait=10) == []
    site.holds = replace(site.holds, grouped_until=None)
    assert report_all(site, [], then_wait=MINUTE) == ["page"]


def resolve_after_a_summary(site: Site) -> None:
    """Page for one pod and then for a second. They share one resolution, which is about the second."""
    report(site, PODS[0])
    site.wait(MINUTE)
    report(site, PODS[1])
    site.wait(10 * MINUTE)
    report_all(site, PODS[:2], 0, then_wait=2 * MINUTE)
    assert site.last.subject.endswith("Its related alarm has cleared.")
    site.take_pages(0)


def test_an_alert_that_a_shared_resolution_called_cleared_pages_when_it_returns(site):
    resolve_after_a_summary(site)
    report(site, PODS[0])
    assert len(site.take_pages(MINUTE)) == 1


def test_the_page_for_a_returning_alert_is_not_followed_by_its_earlier_resolution(site):
    resolve_after_a_summary(site)
    site.wait(5 * MINUTE)
    report(site, PODS[0])
    site.wait(30 * MINUTE)
    assert site.last.subject.startswith("CRITICAL")
