"""A comparison that exceeds its work limit."""

from canopsis.core import budget
from canopsis.core.paging_effect.comparison import compare_versions, needs_confirmation
from tests.unit.core.paging_effect.sample_site import WEB_ROTA, build_versions


def test_exceeding_the_work_limit_keeps_the_partial_result_and_needs_confirmation():
    def expensive_alerts():
        budget.spend(budget.MAX_STEPS + 1)
        yield

    effect = compare_versions(build_versions(saved=[WEB_ROTA | {"members": ["eve"]}]), expensive_alerts())

    assert [duty.after for duty in effect.on_call] == [["Eve"]]
    assert not effect.is_complete
    assert needs_confirmation(effect)
