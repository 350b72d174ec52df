"""The shifts of a rota that has been edited, or deleted and created again."""

from datetime import UTC, datetime, timedelta
from math import inf

import pytest
from icalendar import Calendar

from canopsis.core.on_call import calendar_export
from canopsis.core.on_call.duty import duty_of
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.on_call.shift_record import RotaRecord, build_version
from canopsis.core.on_call.shifts import Shift

START, DAY = datetime(2030, 1, 7, tzinfo=UTC), timedelta(days=1)


def at_day(number):
    return START.timestamp() + number * DAY.total_seconds()


def version(first_day, last_day=inf, **fields):
    rota = Rota(**{"id": "ops", "members": ["ann"], "start": START} | fields)
    return build_version(rota, {}, [], since=at_day(first_day), until=at_day(last_day), created=0)


RECREATED = RotaRecord([version(0, 2), version(4, 6)])


def test_an_edit_splits_a_shift_only_if_it_changes_who_is_on_call():
    record = RotaRecord([version(0, 1), version(1, 2, name="Operations"), version(2, members=["bob"])])
    assert list(record.between(at_day(0), at_day(3))) == [
        Shift(at_day(0), at_day(2), ["ann"], "turn"),
        Shift(at_day(2), at_day(3), ["bob"], "turn"),
    ]


@pytest.mark.parametrize(("contact", "is_included"), [("ann", True), ("bob", True), ("cy", False)])
def test_the_shift_record_of_a_rota_includes_present_and_former_members(contact, is_included):
    assert RotaRecord([version(0, 1), version(1, members=["bob"])]).includes(contact) is is_included


@pytest.mark.parametrize(
    ("edit", "day"),
    [
        ({"members": ["bob"]}, 2),
        ({"holidays": ["12-25"]}, 2),
        ({"overrides": [Override(contact="bob", start=START, stop=START + 9 * DAY)]}, 1),
    ],
)
def test_the_layers_change_with_members_and_holidays_but_not_with_overrides_or_names(edit, day):
    record = RotaRecord([version(1, 2), version(2, 3, **edit), version(3, name="Operations", **edit)])
    assert record.find_last_change_of_layers() == at_day(day)


def test_a_rota_has_no_shifts_and_no_status_while_it_is_deleted():
    assert list(RECREATED.between(at_day(2), at_day(4))) == []
    assert duty_of(RECREATED, at_day(3)) is None


def test_a_calendar_leaves_out_the_time_in_which_a_rota_was_deleted():
    events = Calendar.from_ical(calendar_export.of_contact("ann", [RECREATED], at_day(5))).events
    assert [(event.start, event.end) for event in events] == [
        (START, START + 2 * DAY),
        (START + 4 * DAY, START + 6 * DAY),
    ]
