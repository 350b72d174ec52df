"""Which alarms an acknowledgement or a snooze from a page acts on."""

from canopsis.core.notifications.paging.action_scope import Target, find_targets
from tests.unit.core.notifications.paging.site import MINUTE, Site, rule


def test_the_page_about_a_resolved_cause_still_acts_on_the_followers_that_it_counted():
    site = Site(rule())
    site.check("sw")
    site.check(parent="sw")
    [(page, _)] = site.take_pages()
    site.end("sw")
    site.wait(5 * MINUTE)

    targets = find_targets(page, site.decide(), lambda alarm_id: site.records.alarms[alarm_id].alerts)

    assert targets == [Target(site.alarm.id, alert_ids=None, with_cause=False, is_paged_for_all=True)]
