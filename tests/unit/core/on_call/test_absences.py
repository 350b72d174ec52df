"""Who is on call while people are away."""

from datetime import UTC, datetime, timedelta

import pytest

from canopsis.core.on_call import shifts
from canopsis.core.on_call.absences import Absence, Attendance
from canopsis.core.on_call.rota import Override, Rota

START, DAY = datetime(2025, 1, 6, tzinfo=UTC), timedelta(days=1)
ACTIVE = {"ann", "bob", "cy", "di", "eve"}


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
