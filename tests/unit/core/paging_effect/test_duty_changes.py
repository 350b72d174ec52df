"""Who is on call now, and which hours have nobody, before and after a change."""

import pytest

from canopsis.core.paging_effect.comparison import needs_confirmation
from canopsis.core.paging_effect.result import PagingGap, UncoveredHours
from tests.unit.core.paging_effect.sample_site import (
    ANN,
    DBA_ROTA,
    TEAM,
    TEAM_RULE,
    WEB_ROTA,
    WEB_RULE,
    WEEKENDS,
    build_versions,
    find_effect,
    january,
)

WEEKDAY_ROTA = WEB_ROTA | {"hours": ["Mon-Fri"]}


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        pytest.param(WEB_ROTA | {"members": ["eve"]}, [("rota", "Web", ["Ann"], ["Eve"])], id="rota"),
        pytest.param(WEB_ROTA | {"members": []}, [("rota", "Web", ["Ann"], [])], id="empty rota"),
        pytest.param(WEB_ROTA | {"id": "shop", "name": ""}, [("rota", "shop", None, ["Ann"])], id="new rota"),
        pytest.param(TEAM | {"rota": "web"}, [("team", "Databases", ["Bob"], ["Ann"])], id="team"),
        pytest.param(TEAM | {"id": "shop", "name": "Shop"}, [("team", "Shop", None, ["Bob"])], id="new team"),
        pytest.param(WEB_RULE | {"to": ["team:dba"]}, [("notification-rule", "web", ["Ann"], ["Bob"])], id="rule"),
        pytest.param(WEB_RULE | {"id": "shop"}, [("notification-rule", "shop", None, ["Ann"])], id="new rule"),
        pytest.param(TEAM_RULE | {"after": "1m"}, [], id="rule whose recipients depend on the alert"),
        pytest.param(ANN | {"name": "Anna"}, [], id="renamed person"),
    ],
)
def test_edited_item_shows_who_is_on_call_before_and_after(item, expected):
    effect = find_effect(build_versions(saved=[item]))

    assert [(duty.kind, duty.name, duty.before, duty.after) for duty in effect.on_call] == expected


def test_shorter_hours_of_a_rota_are_a_new_gap_of_that_rota_and_of_the_rule_for_its_team():
    effect = find_effect(build_versions(saved=[DBA_ROTA | {"hours": ["Mon-Fri"]}]))

    gap = {"rota": "dba", "hours": WEEKENDS, "is_new": True}
    assert effect.gaps == [
        PagingGap(kind="rota", id="dba", name="DBA", **gap),
        PagingGap(kind="notification-rule", id="teams", name="teams", team="Databases", **gap),
    ]
    assert needs_confirmation(effect)


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        pytest.param(WEEKDAY_ROTA | {"members": ["bob"]}, [("rota", "web", False)], id="edited rota"),
        pytest.param(WEEKDAY_ROTA | {"id": "shop", "name": "Shop"}, [("rota", "shop", False)], id="new rota"),
        pytest.param(WEB_RULE | {"after": "1m"}, [("notification-rule", "web", False)], id="edited rule"),
        pytest.param(WEB_RULE | {"id": "shop"}, [("notification-rule", "shop", True)], id="new rule"),
        pytest.param(DBA_ROTA | {"members": ["eve"]}, [], id="other rota"),
        pytest.param(WEB_ROTA, [], id="closed gap"),
    ],
)
def test_existing_gap_is_shown_for_the_edited_item_and_is_new_only_for_a_new_rule(item, expected):
    effect = find_effect(build_versions(stored=[WEEKDAY_ROTA], saved=[item]))

    assert [(gap.kind, gap.id, gap.is_new) for gap in effect.gaps] == expected
    assert needs_confirmation(effect) == any(is_new for _, _, is_new in expected)


def test_only_the_added_hours_of_a_longer_gap_are_new_and_they_come_first():
    effect = find_effect(build_versions(stored=[WEEKDAY_ROTA], saved=[WEB_ROTA | {"hours": ["Mon-Thu"]}]))

    fridays = UncoveredHours(january(11), january(12), later=1)
    assert [(gap.kind, gap.hours, gap.is_new) for gap in effect.gaps] == [
        ("rota", fridays, True),
        ("notification-rule", fridays, True),
        ("rota", WEEKENDS, False),
    ]
