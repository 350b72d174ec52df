"""What happens to the pages when a check, its entity or the configuration changes in the middle of a problem."""

import pytest

from tests.unit.core.notifications.test_alert_paging import Site
from tests.unit.core.notifications.test_pipeline import MINUTE, TO_BOSS, rule

EITHER_CHECK = pytest.mark.parametrize("key", ["", "disk"], ids=["plain check", "keyed alert"])


@EITHER_CHECK
@pytest.mark.parametrize(("state", "escalates"), [(2, True), (3, True), (1, False)])
def test_another_output_ends_an_escalation_only_with_a_better_state(key, state, escalates):
    site = Site(rule(pattern={"state": 2, "output": {"$regex": "refused"}}, **TO_BOSS))
    site.fire(key, output="slow")
    assert site.pages() == []
    site.fire(key, output="refused")
    assert site.pages() == [("pager", "refused")]
    site.fire(key, state, output="no route")
    assert site.pages(16 * MINUTE) == ([("boss", "no route")] if escalates else [])
