"""What a rule with a notifier of its own sends, and who stands in if the delivery fails."""

import pytest

from canopsis.core.notifications.paging.log import OWN_NOTIFIER
from canopsis.core.notifications.recipients.directory import PagingDefaults
from tests.unit.core.notifications.paging.site import DAY, MINUTE, MONDAY, Site, rule

WEB_ALERTS = {"tags": "team:web"}


@pytest.mark.parametrize(
    ("notifier", "upgraded_at", "marks"),
    [
        pytest.param("apprise", MONDAY - DAY, {"a": "failed"}, id="unknown kind"),
        pytest.param("slack", MONDAY - DAY, {}, id="another chat"),
        pytest.param("apprise", MONDAY + DAY, {}, id="problem from before the upgrade"),
    ],
)
def test_a_chat_room_as_the_fallback_does_not_stand_in_for_a_notifier_of_unknown_kind(notifier, upgraded_at, marks):
    site = Site(rule(to=[], notifier=notifier), fallback=["room"], defaults=PagingDefaults(since=upgraded_at))
    site.fail(OWN_NOTIFIER)
    assert site.check() + site.wait(5 * MINUTE) == ["a opened > room"]
    assert site.marks == marks


@pytest.mark.parametrize(
    ("mutes", "senders"),
    [
        pytest.param({}, ["r"], id="not muted"),
        pytest.param(
            {"windows": [{"id": "w", "pattern": WEB_ALERTS, "stop": "2030-01-08T09:00:00Z"}]}, [], id="window"
        ),
        pytest.param({"delays": [{"id": "d", "pattern": WEB_ALERTS, "problem_delay": "5m"}]}, [], id="delay"),
    ],
)
def test_the_first_matching_alert_of_an_open_alarm_is_sent_unless_it_is_muted(mutes, senders):
    site = Site(rule(pattern=WEB_ALERTS, to=[], notifier="slack"), **mutes)
    site.fire("disk", team="ann")
    site.fire("http", team="web")
    assert site.direct == senders
