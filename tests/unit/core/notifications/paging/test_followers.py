"""What the followers of a cause keep from their past, although their history is limited."""

from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.notifications.paging.recording import MAX_HAPPENINGS
from tests.unit.core.notifications.paging.site import MINUTE, TO_BOSS, Site, rule


def test_a_follower_whose_acknowledgement_was_removed_still_escalates_after_many_comments():
    site = Site(rule(**TO_BOSS), grouping=[{"id": "parents", "by": "parent"}])
    site.check("sw")
    site.check("a", parent="sw")
    site.wait(MINUTE)
    site.act("ack", "sw")
    site.act("ack", "a", **{WITH_CAUSE: True})
    site.wait(MINUTE)
    assert site.alarm.cause_id == site.alarms["sw"].id

    site.act("ackremove", "a")
    for number in range(MAX_HAPPENINGS + 1):
        site.act("comment", "a", output=f"note {number}")
    assert [entry.receiver for entry, _ in site.take_pages(16 * MINUTE)] == ["pager", "pager", "boss"]
