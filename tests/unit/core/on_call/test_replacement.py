"""Giving the places of somebody who leaves to another contact."""

import pytest

from canopsis.core.on_call.replacement import replace_contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.rules.rule import parse
from tests.unit.core.on_call.test_shifts import OPS, at, stand_in


def replace_ann_with_bob(kind, item):
    return replace_contact(kind, item, old="ann", new="bob", now=at("2026-04-10T12:00Z"))


@pytest.mark.parametrize(
    ("kind", "before", "after"),
    [
        ("team", {"members": ["ann", "bob"], "manager": "ann"}, {"members": ["bob"], "manager": "bob"}),
        ("notification-settings", {"fallback": ["contact:ann", "contact:bob"]}, {"fallback": ["contact:bob"]}),
        (
            "notification-rule",
            {"to": ["contact:ann", "contact:anna"], "escalate": [{"after": "5m", "to": ["push:ann"]}]},
            {"to": ["contact:bob", "contact:anna"], "escalate": [{"after": "5m", "to": ["contact:bob"]}]},
        ),
    ],
)
def test_the_replacement_takes_every_place_and_is_listed_once(kind, before, after):
    assert replace_ann_with_bob(kind, before) == after


def test_the_turns_of_other_members_do_not_move():
    assert replace_ann_with_bob("rota", OPS | {"members": ["ann", "bob", "cy"]})["members"] == ["bob", "bob", "cy"]


def test_overrides_change_hands_only_from_now_on():
    days = [("ann", 1, 2), ("ann", 9, 11), ("ann", 20, 21), ("cy", 22, 23)]
    overrides = [stand_in(who, f"2026-04-{start:02}T12:00Z", f"2026-04-{stop:02}T12:00Z") for who, start, stop in days]
    rota = parse(Rota, replace_ann_with_bob("rota", OPS | {"overrides": overrides}))
    override_days = [(override.contact, override.start.day, override.stop.day) for override in rota.overrides]
    assert override_days == [("ann", 1, 2), ("ann", 9, 10), ("bob", 10, 11), ("bob", 20, 21), ("cy", 22, 23)]
