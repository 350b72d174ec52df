"""An alarm whose evaluation raises an error does not stop the paging of others."""

import pytest
from msgspec import structs

from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.rounds import RETRY_AFTER
from canopsis.core.notifications.rule import DEFAULT_RULE
from canopsis.runtime.failed_items import FailedItems
from tests.unit.core.notifications.paging.site import Site, rule


def damage_history(alarm):
    """Store a state that does not exist."""
    [alert] = alarm.paging.alerts
    spans = tuple(structs.replace(span, state=9) for span in alert.spans)
    alarm.paging = structs.replace(alarm.paging, alerts=(structs.replace(alert, spans=spans),))


@pytest.mark.parametrize(("damaged", "pages"), [("a", ["sw"]), ("b", ["sw"]), ("c", ["sw"]), ("sw", ["a", "b", "c"])])
def test_a_damaged_alarm_does_not_change_the_pages_of_the_rest_of_its_group(damaged, pages):
    site = Site(rule(after=0))
    site.pager.attempt = FailedItems().attempt
    with site.sender_down():
        site.check("sw")
        for name in "abc":
            site.check(name, parent="sw")
        damage_history(site.alarms[damaged])
    assert sorted(site.wait(600)) == [f"{name} opened > pager" for name in pages]


def test_a_page_can_be_written_from_its_plain_snapshot():
    site = Site(rule(after=0))
    site.check(output="The disk is full")
    [(entry, _)] = site.messages
    message = DEFAULT_RULE.message(entry.id, OutgoingMessage(entry).build_plain_snapshot(site.alarm))
    assert (message.subject, message.needs_attention) == ("CRITICAL a: The disk is full", True)
    assert "The disk is full" in message.text


def test_an_evaluation_that_failed_is_repeated_within_seconds():
    site = Site(rule(after=0))
    site.pager.attempt = lambda _item, _work: None
    assert site.check() == []
    site.pager.attempt = FailedItems().attempt
    assert site.wait(RETRY_AFTER) == ["a opened > pager"]
