"""Layers of a rota, and edits that leave the running turn alone. Generated rotas are in tests/servers/api."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.config_as_code.items import canonical_form
from canopsis.core.on_call.edits import continue_turns
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import between, list_turns, on_call
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError
from tests.unit.core.on_call.test_shifts import DAY, OPS, at, lengths, rota

WEEKEND = {"name": "Weekend", "members": ["x", "y"], "start": "2026-03-23T09:00", "hours": ["Sat,Sun"]}
NOW = at("2026-04-22T12:00Z")
"""In the fifth week, in which b is on call."""


def edit(stored, now=NOW, **fields):
    return continue_turns(rota(**fields), stored, now)


def test_a_later_layer_wins_during_its_hours_in_its_own_zone():
    layered = rota(layers=[WEEKEND | {"timezone": "Asia/Tokyo"}])
    assert lengths(layered, "2026-03-27T00:00Z", "2026-03-30T00:00Z") == [("abc", 15), ("xy", 48), ("abc", 9)]


def test_a_layer_that_has_ended_leaves_a_gap_in_its_hours():
    ended = parse(Rota, {"id": "ops", "layers": [WEEKEND | {"stop": "2026-03-29T00:00"}]})
    assert lengths(ended, "2026-03-27T00:00Z", "2026-03-30T00:00Z") == [("off-hours", 24), ("xy", 24), ("gap", 24)]


def test_a_shadow_accompanies_the_first_on_call_and_is_never_on_call_alone():
    shadowed = rota(hours=["Mon-Fri"], layers=[{"members": ["new"], "start": OPS["start"], "shadow": True}])
    shifts = between(shadowed, at("2026-03-27T12:00Z"), at("2026-03-28T12:00Z"))
    assert [(shift.contacts, shift.shadows) for shift in shifts] == [(["a", "b", "c"], ("new",)), ([], ())]


def test_the_turns_of_a_layer_are_listed_as_planned_even_where_a_later_layer_hides_them():
    own_layer, _ = rota(layers=[WEEKEND]).list_layers()
    since, handover, until = at("2026-03-27T00:00Z"), at("2026-03-30T09:00+02:00"), at("2026-04-01T00:00Z")
    turns = [(turn.contacts, turn.start, turn.stop) for turn in list_turns(own_layer, [], since, until)]
    assert turns == [(["a"], since, handover), (["b"], handover, until)]


def test_an_export_writes_the_times_of_a_layer_in_its_zone():
    layer = WEEKEND | {"timezone": "Asia/Tokyo"}
    assert canonical_form(rota(layers=[layer]))["layers"] == [layer]


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"layers": [WEEKEND | {"members": []}]}, "layers[0].members"),
        ({"layers": [WEEKEND, WEEKEND | {"timezone": "Paris"}]}, "layers[1].timezone"),
        ({"layers": [WEEKEND | {"hours": ["weekend"]}]}, "layers[0].hours[0]"),
        ({"layers": [WEEKEND | {"start": None}]}, "layers[0].start"),
        ({"layers": [WEEKEND | {"stop": "2020-01-01T00:00"}]}, "layers[0].stop"),
        ({"layers": [WEEKEND | {"every": "5m"}]}, "layers[0].every"),
        ({"layers": ["Weekend"]}, "layers[0]"),
        ({"layers": [WEEKEND | {"timezone": 9, "start": "2026-03-23T09:00Z"}]}, "layers[0].timezone"),
        ({"layers": [WEEKEND], "members": [], "hours": ["Mon-Fri"]}, "hours"),
    ],
)
def test_an_invalid_layer_is_rejected_with_its_field(fields, field):
    with pytest.raises(InputError) as raised:
        rota(**fields)
    assert raised.value.field == field


@pytest.mark.parametrize(
    ("members", "order"),
    [("abcd", "bcda"), ("dabc", "bcda"), ("bc", "bc"), ("cba", "bac"), ("ac", "ca"), ("adc", "dca"), ("acd", "cda")],
)
def test_the_running_turn_stays_with_its_member_or_goes_to_their_successor(members, order):
    assert "".join(on_call(edit(rota(), members=list(members)), NOW)) == order


def test_replacing_one_of_the_turns_of_a_member_moves_no_other_turn():
    assert edit(rota(members=list("abcabca")), members=list("abcadca")).offset == 0


def test_setting_the_start_begins_with_the_first_member():
    stored = edit(rota(), members=list("abcd"))
    restarted = edit(stored, members=list("abcd"), start="2026-04-20T09:00", offset=stored.offset)
    assert (on_call(stored, NOW)[0], on_call(restarted, NOW)[0]) == ("b", "a")


def test_a_rota_that_has_not_started_begins_with_its_new_first_member():
    assert on_call(edit(rota(), now=at("2026-03-01T00:00Z"), members=list("cab")), at("2026-03-24T00:00Z"))[0] == "c"


def test_a_layer_keeps_its_turn_when_it_is_moved_and_renamed():
    stored = edit(rota(layers=[WEEKEND]), members=list("abcd"), layers=[WEEKEND])
    own = {"name": "All week", "members": list("abcd"), "start": OPS["start"]}
    moved = edit(stored, members=[], layers=[WEEKEND | {"name": "Days off"}, own])
    assert on_call(moved, NOW) == on_call(stored, NOW)


def test_a_new_layer_with_the_same_members_does_not_take_over_the_turn_of_the_existing_one():
    stored = edit(rota(), members=list("abcd"))
    extended = edit(stored, members=list("abcd"), layers=[WEEKEND | {"members": list("abcd")}])
    assert on_call(extended, NOW) == on_call(stored, NOW)
    assert extended.layers[0].offset == 0


def test_a_rota_that_is_emptied_and_filled_again_begins_with_its_first_member():
    emptied = edit(edit(rota(), members=list("abcd")), members=[], start=None)
    assert on_call(emptied, NOW) == []
    refilled = edit(emptied, members=list("xyz"), start="2026-04-20T09:00", offset=emptied.offset)
    assert on_call(refilled, NOW) == ["x", "y", "z"]


@given(
    lists=st.lists(st.lists(st.sampled_from("abcdef"), min_size=1, max_size=6), min_size=2, max_size=4),
    every=st.sampled_from(["12h", "1d", "1w", "1mo"]),
    hours=st.sampled_from([[], ["Mon-Fri"]]),
    days=st.integers(0, 200),
)
def test_any_edit_of_members_keeps_who_is_on_call_and_can_be_repeated_and_exported(lists, every, hours, days):
    now, fields = NOW + days * 7 * DAY, {"every": every, "hours": hours}
    stored = edit(None, now, members=lists[0], **fields)
    for members in lists[1:]:
        first = on_call(stored, now)[0]
        keeps_turns = members.count(first) >= stored.members.count(first)
        stored = edit(stored, now, members=members, **fields)
        assert on_call(stored, now)[0] == first or not keeps_turns
        assert edit(stored, now + 40 * DAY, members=members, **fields) == stored
        assert on_call(continue_turns(parse(Rota, canonical_form(stored)), None, now), now) == on_call(stored, now)
