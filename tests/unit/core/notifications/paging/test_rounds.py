"""An alarm whose evaluation raises an error does not stop the paging of others."""

from contextlib import suppress

from msgspec import structs

from canopsis.core.notifications.paging.rounds import RETRY_AFTER
from tests.unit.core.notifications.paging.site import Site, rule


def skip_on_error(_item, work):
    with suppress(LookupError):
        return work()
    return None


def damage_history(alarm):
    """Store a state that does not exist."""
    [alert] = alarm.paging.alerts
    spans = tuple(structs.replace(span, state=9) for span in alert.spans)
    alarm.paging = structs.replace(alarm.paging, alerts=(structs.replace(alert, spans=spans),))


def test_a_damaged_follower_does_not_keep_its_cause_from_being_paged():
    site = Site(rule(after=0))
    site.pager.attempt = skip_on_error
    with site.sender_down():
        site.check("sw")
        site.check(parent="sw")
        damage_history(site.alarm)
    assert site.wait(0) == ["sw opened > pager"]


def test_an_evaluation_that_failed_is_repeated_within_seconds():
    site = Site(rule(after=0))
    site.pager.attempt = lambda _item, _work: None
    assert site.check() == []
    site.pager.attempt = skip_on_error
    assert site.wait(RETRY_AFTER) == ["a opened > pager"]
