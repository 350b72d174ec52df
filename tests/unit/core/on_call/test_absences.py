"""Choosing who stands in for an absent contact."""

from msgspec import structs

from canopsis.core.on_call.absences import plan_covers
from canopsis.core.on_call.rota import Rota
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.schedule import Period


def test_a_shift_is_not_handed_back_to_somebody_who_is_away():
    rota = parse(Rota, {"id": "ops", "members": ["ann", "bob", "cy"], "start": "2025-01-06T00:00:00Z", "every": "7d"})
    monday = Period(1736121600, 1736208000)
    away = [each.as_override() for each in plan_covers(rota, "ann", monday, stand_in="", inactive=())]
    covers = plan_covers(structs.replace(rota, overrides=away), "cy", monday, stand_in="", inactive=())
    assert [(each.place, each.contact) for each in covers] == [(2, "")]


def test_somebody_who_is_away_in_another_week_can_stand_in():
    bob_is_away = {"contact": "cy", "start": "2025-01-13T00:00:00Z", "stop": "2025-01-20T00:00:00Z"}
    ops = {"id": "ops", "members": ["ann", "bob", "cy"], "start": "2025-01-06T00:00:00Z", "overrides": [bob_is_away]}
    first_monday = Period(1736121600, 1736208000)
    covers = plan_covers(parse(Rota, ops), "ann", first_monday, stand_in="", inactive=())
    assert [(each.place, each.contact) for each in covers] == [(1, "bob")]
