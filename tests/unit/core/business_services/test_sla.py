"""How time counts under an SLA, and the error budget. June 2026 begins on a Monday and has 22 working days."""

from datetime import UTC, datetime

import pytest
from msgspec import structs

from canopsis.core.availability import Totals
from canopsis.core.business_services.budget_alarm import budget_state
from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.figures import deletable_spans, figures_of, frame_of
from canopsis.core.business_services.health import Status
from canopsis.core.business_services.history import History, SlaCorrection, Transition, Version, outages
from canopsis.core.business_services.members import SILENT
from canopsis.core.business_services.sla import Sla
from canopsis.core.schedules.schedule import Period

HOUR, DAY = 3600, 86_400
JUNE, JULY = (int(datetime(2026, month, 1, tzinfo=UTC).timestamp()) for month in (6, 7))
OK, WARNING, CRITICAL, UNKNOWN = map(Status, range(4))
OFFICE = Sla(target=99.9, hours=["Mon-Fri 08:00-18:00"])


def correction(start, stop, counts_as="excused", created=0):
    return SlaCorrection(start=start, stop=stop, counts_as=counts_as, reason="", author="", created=created)


def june_figures(down, *, sla=OFFICE, now=JULY):
    """Return the figures of a shop that was down for ``down`` seconds on the first morning."""
    changes = [Transition(0, OK), Transition(JUNE + 9 * HOUR, CRITICAL), Transition(JUNE + 9 * HOUR + down, OK)]
    history = History([Version(since=0, sla=sla)], changes)
    frame = frame_of(history.versions, "2026-06", now)
    return figures_of("shop", frame, history.totals(frame.measured), revision=1, now=now)


@pytest.mark.parametrize(
    ("unknown", "status", "category"),
    [("no_data", UNKNOWN, "no_data"), ("down", UNKNOWN, "down"), ("up", UNKNOWN, "up"), ("down", SILENT, "no_data")],
)
def test_an_sla_setting_decides_how_unknown_counts_but_a_silent_source_is_always_no_data(unknown, status, category):
    assert Sla(unknown=unknown).category(status) == category


@pytest.mark.parametrize(
    ("sla", "hours"),
    [
        (Sla(hours=["Mon 08:00-18:00", "Mon 09:00-10:00"], timezone="Europe/Paris"), [(6, 16)]),
        (Sla(hours=["Sun 22:00-06:00"]), [(0, 6), (166, 168)]),
        (Sla(holidays=["06-02", "2026-06-04/2026-06-05"]), [(0, 24), (48, 72), (120, 168)]),
    ],
)
def test_service_hours_follow_the_zone_cross_midnight_and_skip_holidays(sla, hours):
    week = sla.service_hours(Period(JUNE, JUNE + 6 * DAY))
    assert week == [(JUNE + start * HOUR, JUNE + stop * HOUR) for start, stop in hours]


def test_a_day_begins_at_midnight_in_the_zone_of_the_sla():
    assert Sla(timezone="Europe/Paris").midnight(JUNE + 23 * HOUR) == JUNE + 22 * HOUR


def test_totals_use_the_sla_version_in_effect_at_each_time():
    history = History([Version(since=0), Version(since=30, sla=Sla(down="warning"))], [Transition(10, WARNING)])
    totals = history.totals(Period(0, 100))
    assert (totals, totals.coverage * 100) == (Totals(no_data=10, up=20, down=70), 90)


def test_a_correction_removes_time_from_an_outage_unless_it_was_withdrawn():
    history = History([Version(since=0)], [Transition(0, CRITICAL)], [correction(2, 6), correction(4, 6, "measured")])
    assert [(outage[0].start, outage[-1].stop) for outage in outages(history.pieces(Period(0, 9)))] == [(0, 2), (4, 9)]


def test_only_a_correction_made_after_the_period_ended_adds_a_report_revision():
    early, late = (correction(JUNE, JUNE + 1, created=created) for created in (JULY - 1, JULY))
    of_may = correction(JUNE - 1, JUNE, created=JULY)
    assert frame_of([Version(since=0)], "2026-06", JULY).revisions([early, late, of_may]) == [[early], [early, late]]


def test_a_business_service_is_measured_from_its_creation_to_its_deletion():
    versions = [Version(since=JUNE + DAY), Version(since=JUNE + 2 * DAY, deleted=True)]
    may, june, july = (frame_of(versions, f"2026-0{month}", JULY + DAY) for month in (5, 6, 7))
    assert (may, june.measured, july) == (None, (JUNE + DAY, JUNE + 2 * DAY), None)


@pytest.mark.parametrize("now", [JUNE + DAY, JULY])
@pytest.mark.parametrize(("down", "left", "met"), [(792, 0, True), (793, -1, False)])
def test_the_budget_of_220_office_hours_is_792_seconds_throughout_the_month(now, down, left, met):
    figures = june_figures(down, now=now)
    assert (figures.budget, figures.budget_left, figures.met) == (792, left, met)


def test_a_period_that_has_just_begun_has_no_result():
    figures = june_figures(0, now=JUNE)
    assert (figures.availability, figures.met, figures.closed) == (None, None, False)


@pytest.mark.parametrize(
    ("sla", "down", "state", "text"),
    [
        (OFFICE, 197, 0, "is not using up"),
        (OFFICE, 198, 1, "has 9m54s left"),
        (OFFICE, 793, 1, "is exceeded by 1s"),
        (structs.replace(OFFICE, budget_exceeded="critical"), 793, 2, "is exceeded by 1s"),
        (Sla(), DAY, 0, "is not using up"),
    ],
)
def test_the_budget_alarm_warns_at_a_quarter_of_the_budget_and_is_critical_only_on_request(sla, down, state, text):
    actual_state, output = budget_state(
        BusinessService(id="shop", members=[], sla=sla), down, june_figures(down, sla=sla)
    )
    assert actual_state == state
    assert text in output


def test_retention_spares_partial_days_corrected_months_and_the_time_after_a_deletion():
    day, february, march = 86_400, 31 * 86_400, 59 * 86_400
    versions = [Version(since=day + 60), Version(since=5 * day), Version(since=march + 3 * day + 60, deleted=True)]
    correction = SlaCorrection(start=february, stop=february + 60, counts_as="up", reason="", author="", created=march)
    spans = deletable_spans(versions, [correction], Period(day + 60, 200 * day))
    assert list(spans) == [(2 * day, february), (march, march + 3 * day)]


def test_a_budget_that_is_exceeded_slowly_opens_the_alarm():
    sla = structs.replace(OFFICE, budget_exceeded="critical")
    service = BusinessService(id="shop", members=[], sla=sla)
    assert [budget_state(service, last_day, june_figures(900, sla=sla))[0] for last_day in (30, 0)] == [2, 2]
