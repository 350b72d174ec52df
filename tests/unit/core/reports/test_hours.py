"""How hours on call are classed. The expected hours are counted on a calendar."""

from datetime import datetime

import pytest

from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shift_record import build_version
from canopsis.core.reports.hours import DEFAULT_NIGHT, count_hours
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.periods import CalendarPeriod
from canopsis.errors import InputError

LATER = datetime.fromisoformat("2030-01-01T00:00Z").timestamp()
OPS = {"id": "ops", "members": ["ann"], "start": "2026-01-05T00:00", "timezone": "Europe/Paris"}


def count(period, *rotas, zones=(), night=DEFAULT_NIGHT, now=LATER):
    contacts = {name: Contact(id=name, to=[], timezone=zone) for name, zone in dict(zones).items()}
    versions = [
        build_version(parse(Rota, OPS | rota), contacts, [], since=0, until=LATER, created=0) for rota in rotas or [{}]
    ]
    return count_hours(versions, CalendarPeriod.named(period), night=night, now=now)


def hours(*arguments, **options):
    """Return the day, night, weekend, holiday and total hours, by person and position."""
    return {
        f"{row.contact} {row.position}": (row.day, row.night, row.weekend, row.holiday, row.total)
        for row in count(*arguments, **options).people
    }


def test_a_holiday_wins_over_the_weekend_and_the_weekend_over_the_night():
    # Friday and Saturday are holidays.
    assert hours("2026-W52", {"holidays": ["12-25", "2026-12-26"]}) == {"ann first": (56, 40, 24, 48, 168)}


@pytest.mark.parametrize(("day", "expected"), [("2026-03-29", 23), ("2026-10-25", 25)])
def test_a_day_on_which_the_clocks_change_has_its_real_hours(day, expected):
    assert hours(day) == {"ann first": (0, 0, expected, 0, expected)}


def test_the_second_on_call_and_a_shadow_have_rows_of_their_own_and_the_third_has_none():
    shadow = {"members": ["new"], "start": "2026-01-05T00:00", "shadow": True, "hours": ["09:00-17:00"]}
    assert hours("2026-01-06", {"members": ["ann", "bob", "cy"], "layers": [shadow]}) == {
        "ann first": (14, 10, 0, 0, 24),
        "bob second": (14, 10, 0, 0, 24),
        "new shadow": (8, 0, 0, 0, 8),
    }


def test_hours_follow_the_zone_of_the_person_or_else_of_their_layer():
    office = {"hours": ["09:00-17:00"]}
    assert hours("2026-01-07", office, zones={"ann": "Asia/Tokyo"}) == {"ann first": (5, 3, 0, 0, 8)}
    tokyo = office | {"members": ["ken"], "start": "2026-01-05T00:00", "timezone": "Asia/Tokyo"}
    assert hours("2026-01-07", office | {"layers": [tokyo]})["ken first"] == (8, 0, 0, 0, 8)


def test_time_in_two_rotas_counts_once_in_the_higher_position_and_class():
    backup = {"id": "backup", "members": ["bob", "ann"]}
    office = {"id": "office", "hours": ["09:00-17:00"]}
    mornings = {"id": "mornings", "hours": ["09:00-12:00"], "holidays": ["2026-01-06"]}
    counted = hours("2026-01-06", backup, office, mornings)
    assert (counted["ann first"], counted["ann second"]) == ((5, 0, 0, 3, 8), (6, 10, 0, 0, 16))


def test_rotas_in_two_zones_count_no_hour_in_two_months():
    rotas = {}, {"id": "west", "timezone": "America/New_York"}
    february, march, both = (
        hours(period, *rotas)["ann first"][-1] for period in ("2026-02", "2026-03", "2026-02-01/2026-03-31")
    )
    assert february + march == both


@pytest.mark.parametrize(("night", "expected"), [("21:00-06:30", 9.5), ("00:00-05:00", 5), ("20:00-24:00", 4)])
def test_the_night_can_be_chosen(night, expected):
    assert hours("2026-01-06", night=night) == {"ann first": (24 - expected, expected, 0, 0, 24)}


@pytest.mark.parametrize("night", ["22-06", "Mon 22:00-06:00", "25:00-06:00"])
def test_a_night_that_is_not_two_times_of_day_is_rejected(night):
    with pytest.raises(InputError, match=r"night: .*22:00-08:00"):
        count("2026-01", night=night)


def test_the_total_is_the_sum_of_the_rounded_columns():
    assert hours("2026-01-06", {"hours": ["07:40-08:20"]}) == {"ann first": (0.33, 0.33, 0, 0, 0.66)}


def test_a_running_period_counts_until_now_and_says_so():
    counted = count("2026-01-06", now=datetime.fromisoformat("2026-01-06T10:00+01:00").timestamp())
    assert (counted.is_complete, counted.people[0].total, count("2026-01-06").is_complete) == (False, 10, True)
