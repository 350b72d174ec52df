"""When a failure began, if its previous alarm was closed without a recovery."""

import pytest
from msgspec.structs import replace

from canopsis.core.lifecycle.circumstances import AlarmContext
from canopsis.core.lifecycle.failure_start import with_failure_start
from tests.support.core_samples import NOW, alarm_after, apply, check


@pytest.mark.parametrize(("opened", "last_ok", "began"), [(400, -1, 0), (401, -1, 401), (400, 200, 400)])
def test_a_failure_continues_if_it_reopens_within_five_minutes_without_an_ok(opened, last_ok, began):
    closed = replace(alarm_after(check(2, 0, "e1")), resolved=NOW + 100)
    context = AlarmContext(unrecovered=closed, last_ok=NOW + last_ok)
    change = with_failure_start(apply(check(2, opened, "e2"), None), None, context, now=NOW + opened)
    assert change.alarm.failed_at == NOW + began
