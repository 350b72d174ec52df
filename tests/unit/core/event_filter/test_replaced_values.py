"""A stored event can be given back the values that the event filter replaced."""

import pytest
from msgspec import structs

from canopsis.core.event_filter.replaced_values import record_replaced, restore_replaced
from tests.support.core_samples import good


@pytest.mark.parametrize(
    "changes",
    [
        {},
        {"state": 1, "alert_team": "web", "tags": []},
        {"component": "srv2", "entity_id": "resource:srv2/disk"},
        {"resource": None, "source_type": "component", "entity_id": "component:srv1"},
    ],
    ids=["unchanged", "routing", "other host", "moved to its host"],
)
def test_a_filtered_event_gets_back_its_entity_and_the_values_that_decide_who_is_paged(changes):
    original = good(alert_team="dba", tags=["prod"])
    stored = record_replaced(original, structs.replace(original, **changes))
    assert restore_replaced(stored, named_tags=["lab", "prod"]) == original


def test_what_a_rule_removed_from_the_output_cannot_be_restored():
    original = good(output="password=hunter2")
    restored = restore_replaced(
        record_replaced(original, structs.replace(original, state=1, output="password=***")), ()
    )
    assert (restored.state, restored.output) == (2, "password=***")
