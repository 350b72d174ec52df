"""The demo shows the same problems whenever it is installed, and waits for a busy site."""

from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from canopsis.client.apiclient import Api, ApiResponse
from canopsis.client.settings import ClientSettings
from canopsis.core.maintenance.maintenance_window import KIND
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.demo import company
from canopsis.demo.client import RetryingApi
from canopsis.demo.story import DAY, HOUR


def windows_within_a_day_of(now):
    documents = [item for item in map(dict, company.configuration(now)) if item.pop("kind") == KIND.name]
    windows = build_rule_set(KIND, documents, {}).rules
    assert len(windows) == len(documents)
    return [window.rule.id for window in windows if next(window.schedule.periods(now)).start < now + DAY]


def test_only_the_demos_disk_replacement_window_is_active_on_its_first_day():
    # Paris changes to summer time in this week.
    monday = int(datetime(2026, 3, 23, tzinfo=UTC).timestamp())
    for now in range(monday, monday + 7 * DAY, HOUR):
        assert windows_within_a_day_of(now) == ["demo-disks"], datetime.fromtimestamp(now, UTC)


@pytest.mark.parametrize(("status", "retry_after", "expected"), [(503, 0.01, 200), (503, HOUR, 503), (400, 0, 400)])
def test_the_demo_repeats_a_request_only_while_the_site_is_briefly_busy(monkeypatch, status, retry_after, expected):
    responses = [ApiResponse(status, "", b"", retry_after=retry_after), ApiResponse(200, "", b"")]
    monkeypatch.setattr(Api, "_ask", Mock(side_effect=responses))
    assert RetryingApi(ClientSettings()).call("GET", "/api/v1/alarms").status == expected
