"""Who is on call while people are away."""

from datetime import UTC, datetime, timedelta

import pytest

from canopsis.core.on_call import shifts
from canopsis.core.on_call.absences import Absence, Attendance, CoveredShift, override_key
from canopsis.core.on_call.covers import AbsenceCover, list_covers
from canopsis.core.on_call.layer import RotaLayer
from canopsis.core.on_call.rota import Override, Rota

START, DAY = datetime(2025, 1, 6, tzinfo=UTC), timedelta(days=1)
ACTIVE = {"ann", "bob", "cy", "di", "eve"}


def at_day(number):
    return (START + number * DAY).timestamp()


def away(contact, replacement="", **fields):
    period = {"start": START, "stop": START + DAY}
    return Absence(id=contact, contact=contact, replacement=replacement, **period | fields)


def rota_with(absences, members="ann bob cy", **fields):
    return Attendance.of(absences, ACTIVE).apply(Rota(id="ops", members=members.split(), start=START, **fields))


@pytest.mark.parametrize(
    ("absences", "order"),
    [
        ([away("ann")], "bob cy"),
        ([away("bob"), away("ann")], "cy"),
        ([away("ann"), away("bob", start=START + DAY, stop=START + 2 * DAY)], "bob cy"),
        ([away("ann", "cy")], "cy bob"),
        ([away("bob", "ann")], "ann cy"),
        ([away("ann", "di"), away("di")], "bob cy"),
        ([away("ann", "di"), away("di", "eve")], "eve bob cy"),
        ([away("ann", "bob"), away("bob", "ann")], "cy"),
        ([away("ann", "disabled")], "bob cy"),
        ([away("ann", "eve", added=2), away("ann", "di", added=1)], "eve bob cy"),
        ([away("ann", rotas=["other"])], "ann bob cy"),
    ],
)
def test_somebody_who_is_away_has_no_place_in_the_order(absences, order):
    assert shifts.on_call(rota_with(absences), START.timestamp()) == order.split()


def test_a_disabled_member_does_not_move_up():
    assert shifts.on_call(rota_with([away("ann")], "ann disabled cy"), START.timestamp()) == ["cy"]


def test_an_absence_interrupts_an_override_and_leaves_a_gap_if_nobody_is_left():
    override = Override(contact="di", start=START - DAY, stop=START + 2 * DAY)
    rota = rota_with([away("di")], "", overrides=[override])
    before, gap, after = shifts.between(rota, override.start.timestamp(), override.stop.timestamp())
    assert before.contacts == after.contacts == ["di"]
    assert gap == shifts.Shift(START.timestamp(), (START + DAY).timestamp(), [], "gap")


@pytest.mark.parametrize(("members", "order"), [("ann", "di"), ("ann bob", "bob")])
def test_a_stand_in_who_is_away_too_is_on_call_only_if_nobody_else_is_left(members, order):
    rota = rota_with([away("di"), away("ann", "di", is_replacement_last_resort=True)], members)
    assert shifts.on_call(rota, START.timestamp()) == order.split()


def test_the_last_resort_is_on_call_if_the_contact_of_a_later_override_is_away_too():
    override = Override(contact="eve", start=START, stop=START + DAY, place=2)
    known = {"later_overrides": (override_key("ops", override),)}
    absences = [away("di", **known), away("ann", "di", is_replacement_last_resort=True, **known), away("eve")]
    assert shifts.on_call(rota_with(absences, "ann", overrides=[override]), at_day(0)) == ["di"]


@pytest.mark.parametrize(
    ("stand_in", "while_away", "afterwards"),
    [("di", "bob di cy", "ann di cy bob"), ("bob", "bob cy", "ann bob cy")],
)
def test_the_place_of_an_override_does_not_count_those_already_known_to_be_away(stand_in, while_away, afterwards):
    override = Override(contact=stand_in, start=START, stop=START + 2 * DAY, place=2)
    rota = rota_with([away("ann", later_overrides=(override_key("ops", override),))], overrides=[override])
    assert shifts.on_call(rota, at_day(0)) == while_away.split()
    assert shifts.on_call(rota, at_day(1)) == afterwards.split()


@pytest.mark.parametrize(
    ("rota_id", "removed_at", "first_on_call"),
    [
        pytest.param("ops", START, "di ann ann di", id="removed in advance"),
        pytest.param("ops", START + 2 * DAY, "di di ann di", id="removed during the shift"),
        pytest.param("ops", None, "di di di di", id="not removed"),
        pytest.param("other", START, "di di di di", id="removed in another rota"),
    ],
)
def test_removing_a_covered_shift_gives_back_only_the_rest_of_that_shift(rota_id, removed_at, first_on_call):
    shift = CoveredShift(rota_id, Override(contact="di", start=START + DAY, stop=START + 3 * DAY), removed_at)
    rota = rota_with([away("ann", "di", stop=START + 4 * DAY, shifts=(shift,))])
    assert [shifts.on_call(rota, at_day(day))[0] for day in range(4)] == first_on_call.split()


@pytest.mark.parametrize(
    ("members", "replacement", "others", "expected"),
    [
        pytest.param("ann bob cy", "di", [], [(0, 1, 1, "di"), (2, 3, 2, "di")], id="third place is not listed"),
        pytest.param("ann bob cy", "", [], [(0, 1, 1, "bob"), (2, 3, 2, "bob")], id="the others move up"),
        pytest.param("ann bob", "", [], [(0, 1, 1, "bob"), (1, 2, 2, ""), (2, 3, 1, "bob")], id="no second is left"),
        pytest.param("ann", "di", [away("di", "eve")], [(0, 1, 1, "eve"), (1, 3, 1, "di")], id="stand-in is away"),
        pytest.param(
            "ann bob", "di", [away("bob", start=START + DAY, stop=START + 2 * DAY)], [(0, 3, 1, "di")], id="one shift"
        ),
    ],
)
def test_a_new_absence_lists_who_takes_each_shift_as_first_or_second(members, replacement, others, expected):
    rota = Rota(id="ops", members=members.split(), start=START, every="1d")
    covers = list_covers(rota, away("ann", replacement, stop=START + 3 * DAY), Attendance.of(others, ACTIVE))
    assert covers == [
        AbsenceCover(rota="ops", place=place, start=at_day(start), stop=at_day(stop), contact=contact)
        for start, stop, place, contact in expected
    ]


def test_a_covered_shift_is_listed_as_an_override_by_the_user_who_added_the_absence():
    cover = AbsenceCover(rota="ops", place=2, start=at_day(0), stop=at_day(1), contact="di")
    override = Override(contact="di", start=START, stop=START + DAY, place=2, by="ann")
    assert cover.as_shift("ann") == CoveredShift("ops", override)


def test_a_stand_in_counts_among_the_contacts_of_a_rota_until_the_absence_ends():
    rota = rota_with([away("ann", "di"), away("bob")])
    assert set(rota.contacts(since=at_day(0))) == {"ann", "bob", "cy", "di"}
    assert set(rota.contacts(since=at_day(1))) == {"ann", "bob", "cy"}


@pytest.mark.parametrize(
    ("absences", "order"),
    [
        pytest.param([away("cy")], ["di"], id="next in the layer"),
        pytest.param([away("cy"), away("di")], ["ann"], id="lower layer"),
        pytest.param(
            [away("cy", "eve", is_replacement_last_resort=True), away("di"), away("eve")],
            ["ann"],
            id="lower layer before a last resort",
        ),
        pytest.param(
            [away("ann", "eve", is_replacement_last_resort=True), away("cy"), away("di"), away("eve")],
            ["eve"],
            id="last resort of the lower layer",
        ),
        pytest.param([away("ann"), away("cy"), away("di")], [], id="nobody"),
    ],
)
def test_the_layer_below_applies_if_all_members_of_a_layer_are_away(absences, order):
    rota = rota_with(absences, "ann", layers=[RotaLayer(members=["cy", "di"], start=START)])
    assert shifts.on_call(rota, START.timestamp()) == order
