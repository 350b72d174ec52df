"""A report, from its sums to its words and tables."""

import pytest

from canopsis.core.on_call.contact import Contact
from canopsis.core.reports.report import Coverage, ReportRequest, SlaResult, build_report, build_workloads
from canopsis.core.reports.report_schedule import ReportSchedule
from canopsis.core.reports.report_settings import ReportSettings, default_settings
from canopsis.core.reports.report_texts import ENGLISH
from canopsis.core.reports.subjects import EVERYTHING, Subject
from canopsis.core.reports.sums import PersonSums, Sums
from canopsis.core.reports.tables import UNKNOWN, document_of
from canopsis.core.reports.trends import find_trends
from canopsis.core.schedules.periods import CalendarPeriod
from tests.unit.core.business_services.test_sla import DAY, HOUR, JULY, JUNE, june_figures
from tests.unit.core.reports.test_sums import alarm, step, summed

CURRENT = summed(
    alarm(step("ack", JUNE + 90), step("statedec", JUNE + HOUR), created=JUNE, ticket={"number": "T-1"}),
    alarm(state=2, created=JULY - DAY, entity_id="component:web"),
    alarm(worst=1, updated=2 * HOUR, entity_id="component:web"),
)[EVERYTHING]
PREVIOUS = Sums(counts={"incidents": 1200}, alarms_by_check={"component:db": 7})
PARIS = ReportSettings(id="default", timezone="Europe/Paris")


def report(period="2026-06", *, team="", hidden="", sla=(), **coverage):
    request = ReportRequest(
        period=CalendarPeriod.named(period),
        subject=Subject.chosen(team=team, site="", business_service=""),
        settings=default_settings(),
        now=JULY,
        is_visible=lambda entity_id: entity_id != hidden,
    )
    known = Coverage(**{"counted_until": JULY, "history_since": 0} | coverage)
    return build_report(request, (CURRENT, PREVIOUS), known, sla)


def document(period="2026-06", *, people=None, **options):
    return document_of(report(period, **options), people, ENGLISH)


def rows(title, **options):
    return {table.title: table.rows for table in document(**options).tables}[title]


def test_the_summary_compares_the_main_figures_with_the_previous_period():
    assert document(team="net").summary().splitlines() == [
        "Operations report: team net",
        "June 2026",
        "",
        "Problems: 3 (before: 1,200)",
        f"Median time to acknowledge: 1 min 30 s (before: {UNKNOWN})",
        f"Median time to recover: 1 h (before: {UNKNOWN})",
        "Never acknowledged: 1 of 3 (before: 0 of 1,200)",
        f"Alarms healed untouched: 33% (before: {UNKNOWN})",
        f"Pages: {UNKNOWN} (before: {UNKNOWN})",
        "",
        "Compared with May 2026. Days follow the time zone UTC.",
    ]


def test_the_main_figures_are_marked_as_better_or_worse():
    june = report()
    june.trends = find_trends(june)
    assert june.trends == {"incidents": "better", "never_acknowledged": "worse"}
    assert "Problems: 3 (better, before: 1,200)" in document_of(june, None, ENGLISH).summary()


@pytest.mark.parametrize("coverage", [{"counted_until": JULY - DAY}, {"history_since": JUNE - DAY}])
def test_counts_are_not_judged_if_one_of_the_periods_is_incomplete(coverage):
    assert find_trends(report(**coverage)) == {"never_acknowledged": "worse"}


def test_a_day_and_a_week_are_named_by_their_dates():
    assert (document("2026-06-15").period, document("2026-W23").period) == (
        "15 June 2026",
        "1 June 2026 to 7 June 2026",
    )


def test_the_notes_say_which_figures_are_incomplete():
    assert "still being summed" in document(counted_until=None).notes[1]
    since = {"history_since": JUNE + DAY, "events_since": JUNE + DAY + HOUR, "pages_since": JUNE + 2 * DAY}
    assert document(counted_until=JULY - HOUR, **since).notes == [
        "No earlier period to compare with. Days follow the time zone UTC.",
        "This period has not ended. Counted until 2026-06-30 23:00.",
        "The history begins on 2 June 2026.",
        "Pages and hours on call are counted since 3 June 2026.",
    ]


def test_response_times_show_the_count_median_90th_percentile_and_mean():
    assert rows("Response times", history_since=JUNE)[1] == ["To recover", "2", "1 h", "2 h", "1 h 30 min"]


def test_events_are_unknown_for_a_period_before_they_were_counted():
    assert rows("From events to pages", events_since=JUNE)[0] == ["Events", "0", UNKNOWN]


def test_an_ongoing_outage_is_ranked_by_its_length_so_far():
    assert rows("Longest outages") == [
        ["web", "2026-06-30 00:00", "1 d, ongoing", "", "", ""],
        ["db", "2026-06-01 00:00", "1 h", "", "ann", "T-1"],
    ]


def test_the_check_with_the_most_alarms_comes_first():
    assert rows("Noisiest checks") == [["web", "2 (0)", "50%", UNKNOWN], ["db", "1 (7)", "0%", UNKNOWN]]


@pytest.mark.parametrize("title", ["Longest outages", "Noisiest checks"])
def test_entities_outside_the_scope_of_the_reader_are_left_out(title):
    assert [row[0] for row in rows(title, hidden="component:web")] == ["db"]


def test_an_sla_is_reported_as_on_track_rather_than_met_until_its_period_ends():
    figures = june_figures(792), june_figures(793), june_figures(0, now=JUNE + DAY), june_figures(0, now=JUNE)
    met, *others = rows("SLA", sla=[SlaResult(figure, june_figures(793)) for figure in figures])
    assert met == ["shop", "99.900% (99.899%)", "99.9%", "13 min 12 s (13 min 13 s)", "Met", "Missed"]
    assert [row[-2] for row in others] == ["Missed", "On track", UNKNOWN]


def test_the_sla_table_marks_a_target_at_risk_a_deletion_and_a_period_without_service_hours():
    at_risk, deleted, early = june_figures(700, now=JUNE + 3 * DAY), june_figures(0), june_figures(0, now=JUNE + HOUR)
    deleted.deleted = JULY
    sla_rows = rows("SLA", sla=[SlaResult(figures, None) for figures in (at_risk, deleted, early)])
    assert (sla_rows[0][4], sla_rows[1][0], sla_rows[2][1]) == ("At risk", "shop (deleted)", "Outside service hours")


def test_whoever_was_woken_most_often_comes_first():
    bob = PersonSums({"pages": 3, "night": 2, "on_call": DAY}, {"2026-06-01"})
    sums = Sums(people={"ann": PersonSums({"pages": 9}), "bob": bob})
    people = build_workloads(["ann", "bob"], sums, None, {"bob": Contact(id="bob", name="Bob", to=[])})
    assert [" ".join(row) for row in rows("People", people=people)] == ["Bob 3 0 0 2 1 24", "ann 9 0 0 0 0 0"]


@pytest.mark.parametrize(("every", "name"), [("week", "2026-W22"), ("month", "2026-05")])
def test_a_schedule_mails_the_last_period_that_has_ended_in_its_zone(every, name):
    assert ReportSchedule(id="s", to=[], every=every).last_period(JUNE - HOUR, PARIS.zone).name == name


def test_changing_report_settings_invalidates_stored_summaries():
    by_city = ReportSettings(id="default", site_info="city")
    assert len({settings.fingerprint for settings in (default_settings(), PARIS, by_city)}) == 3


def test_a_report_has_no_trends_before_anything_is_counted():
    assert find_trends(report(counted_until=None)) == {}


def test_the_notes_say_that_events_are_missing_because_disk_space_was_short():
    june = report()
    june.events_incomplete = True
    assert document_of(june, None, ENGLISH).notes[-1].startswith("Disk space was short")


@pytest.mark.parametrize(
    ("previous", "cells"),
    [(None, ["2", "10 s", "30 s", "20 s"]), (5, ["2 (1)", "10 s (5 s)", "30 s (5 s)", "20 s (5 s)"])],
)
def test_the_time_to_acknowledge_of_a_person_includes_that_of_their_login(previous, cells):
    current = summed(alarm(step("ack", 10)), alarm(step("ack", 30) | {"author": "alee"}))[EVERYTHING]
    earlier = summed(alarm(step("ack", previous)))[EVERYTHING] if previous else None
    contacts = {"ann": Contact(id="ann", name="Ann Lee", user="alee", to=[])}
    people = build_workloads(["ann", "bob"], current, earlier, contacts)
    assert rows("Time to acknowledge by person", people=people) == [["Ann Lee", *cells]]
