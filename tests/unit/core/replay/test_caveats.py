"""A replay names the parts of a draft whose effect it cannot show."""

import pytest

from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.replay.caveats import find_draft_caveats
from tests.support.replay import build_stored
from tests.unit.core.replay.past import DAY, RULE, START, build_draft, format_time

FILTER = {"kind": "event-filter", "id": "lab", "type": "drop", "pattern": {"component": "lab"}}
TABLE = {"kind": "table", "id": "hosts", "rows": {}}
ROTA = {"kind": "rota", "id": "ops", "members": ["ann"]}
WINDOW = {"kind": "maintenance-window", "id": "work", "hosts": ["web"]}
LATER_WINDOW = WINDOW | {"start": format_time(7 * DAY), "stop": format_time(7 * DAY + 600)}


def list_caveats(draft, *stored_items):
    caveats = find_draft_caveats(draft, build_stored(*stored_items, since=START), START)
    return {caveat.reason: caveat.names for caveat in caveats}


@pytest.mark.parametrize(
    ("item", "stored_items", "expected"),
    [
        pytest.param(RULE, [], {}, id="rule"),
        pytest.param(FILTER, [], {}, id="new filter"),
        pytest.param(FILTER | {"enabled": False}, [FILTER], {"filtered": ["event-filter lab"]}, id="changed filter"),
        pytest.param(TABLE, [FILTER], {"filtered": ["table hosts"]}, id="table that a filter may have used"),
        pytest.param(TABLE, [], {}, id="table without filters"),
    ],
)
def test_a_replay_warns_if_stored_events_were_filtered_by_the_old_version_of_an_item(item, stored_items, expected):
    assert list_caveats(build_draft(item), *stored_items) == expected


def test_a_replay_warns_about_a_deleted_filter_but_not_about_a_deleted_rule():
    draft = ConfigDraft(items={("event-filter", "lab"): None, ("notification-rule", "critical"): None})
    assert list_caveats(draft, FILTER, RULE) == {"filtered": ["event-filter lab"]}


def test_the_items_that_are_not_replayed_share_one_caveat():
    draft = build_draft({"kind": "role", "id": "viewer"}, {"kind": "mapper", "id": "ups"})
    assert list_caveats(draft) == {"not_replayed": ["mapper ups", "role viewer"]}


@pytest.mark.parametrize(
    ("item", "starts_later"),
    [
        pytest.param(ROTA | {"start": format_time(DAY)}, True, id="later rota"),
        pytest.param(ROTA | {"start": format_time(-DAY)}, False, id="earlier rota"),
        pytest.param(RULE | {"start": format_time(DAY)}, True, id="later rule"),
        pytest.param(LATER_WINDOW, True, id="single window"),
        pytest.param(LATER_WINDOW | {"rrule": "FREQ=MONTHLY"}, True, id="monthly window"),
        pytest.param(LATER_WINDOW | {"rrule": "FREQ=WEEKLY"}, False, id="weekly window, which is backdated"),
    ],
)
def test_a_replay_warns_about_a_draft_item_that_starts_after_the_first_replayed_moment(item, starts_later):
    expected = {"starts_later": [f"{item['kind']} {item['id']}"]} if starts_later else {}
    assert list_caveats(build_draft(item)) == expected
