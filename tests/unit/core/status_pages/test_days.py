"""What a status page shows for the present and for each day."""

from datetime import date, datetime

import pytest

from canopsis.core.business_services.health import Status
from canopsis.core.business_services.history import History, Transition, Version
from canopsis.core.business_services.sla import Sla
from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.days import condition_of, day_spans, summarise


@pytest.mark.parametrize(
    ("status", "condition"),
    [
        (Status(0), "operational"),
        (Status(1), "degraded"),
        (Status(2), "outage"),
        (Status(3), "no_data"),
        (Status(2, maintenance=True, excused=True), "maintenance"),
        (Status(2, maintenance=True, excused=True, unexcused_state=1), "degraded"),
    ],
)
def test_a_day_shows_its_worst_state_even_outside_the_service_hours(status, condition):
    history = History([Version(since=0, sla=Sla(holidays=["01-01"]))], [Transition(0, status), Transition(6, Status())])
    assert summarise(history, date(1970, 1, 1), Period(0, 10)).condition == condition_of(status) == condition


def test_the_status_page_history_covers_the_last_90_days_in_local_time():
    noon_after_clock_change = datetime.fromisoformat("2026-03-30T12:00+02:00").timestamp()
    spans = day_spans("Europe/Paris", noon_after_clock_change).values()
    assert [(stop - start) / 3600 for start, stop in spans] == [24] * 88 + [23, 12]


def test_a_day_lists_its_outages_and_the_time_without_data():
    changes = {0: Status(), 100: Status(2), 160: Status(1), 200: Status(2), 230: Status(3, no_data="silent")}
    history = History([Version(since=0)], [Transition(*change) for change in changes.items()])
    day = summarise(history, date(1970, 1, 1), Period(0, 1000))
    assert day.outages == ((100, 160), (200, 230))
    assert day.seconds == (("outage", 90), ("degraded", 40), ("no_data", 770))
