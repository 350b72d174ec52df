"""Which reported changes an alarm shows."""

import pytest

from canopsis.core.entities.entity import business_service_entity
from canopsis.core.recent_changes import build_changes, related_entities, related_periods

HOUR = 3600


def test_a_repeated_report_is_stored_once_for_each_host_and_time():
    hosts = {"component:web": "web", "component:db": "db"}
    ids = {change.id for t in (1, 1, 2) for change in build_changes(hosts, t=t, summary="Deployed", author="ann")}
    assert len(ids) == 4


def test_an_alarm_shows_the_changes_of_its_host_its_parents_and_its_business_services():
    alarm = {"entity_id": "resource:web/http", "component": "web", "parents": ["sw"], "business_services": ["shop"]}
    expected = {"resource:web/http", "component:web", "component:sw", business_service_entity("shop")}
    assert set(related_entities(alarm)) == expected


@pytest.mark.parametrize("times", [{"failed_at": 10 * HOUR, "updated": 20 * HOUR}, {"updated": 10 * HOUR}])
def test_changes_count_from_two_hours_before_to_15_minutes_after_an_alarm_opened_or_got_worse(times):
    periods = related_periods({"created": 3 * HOUR} | times)
    assert sorted(periods) == [(1 * HOUR, 3.25 * HOUR), (8 * HOUR, 10.25 * HOUR)]
