"""The daily sums of alarms, and how they add up."""

from datetime import date

import pytest

from canopsis.core.alarms.alarm import SYSTEM, TEST_TAG
from canopsis.core.reports.alarm_sums import needs_older_steps, sum_alarms
from canopsis.core.reports.subjects import EVERYTHING, Subject
from canopsis.core.reports.sums import Durations, PersonSums, Sums, added_up


def step(kind, t, value=0, **counts):
    return {"type": kind, "t": t, "value": value, "author": "ann", "counts": counts}


def alarm(*steps, state=0, worst=2, **fields):
    stored = {"_id": "a", "entity_id": "component:db", "state": state, "created": 0, "updated": 900}
    return stored | {"steps": [step("stateinc", 0, worst), *steps]} | fields


def summed(*alarms, followers=()):
    return sum_alarms(date(2026, 6, 1), alarms, {"a": followers}, "site")


@pytest.mark.parametrize(
    ("stored", "figures"),
    [
        (alarm(), "alarms incidents healed_untouched never_acknowledged"),
        (alarm(step("ack", 5)), "alarms incidents"),
        (alarm(state=2), "alarms incidents ongoing"),
        (alarm(state=2, resolved=60), "alarms incidents never_acknowledged"),
        (alarm(state=2, muted={"state": None}), "alarms"),
        (alarm(state=2, cause={"alarm_id": "sw"}), "alarms"),
        (alarm(tags=[TEST_TAG]), ""),
    ],
)
def test_an_alarm_adds_one_to_each_report_counter_that_applies_to_it(stored, figures):
    assert summed(stored)[EVERYTHING].counts == dict.fromkeys(figures.split(), 1)


def test_response_times_end_at_the_first_acknowledgement_and_the_last_return_to_ok():
    steps = step("ack", 10), step("statedec", 20), step("stateinc", 30, 2), step("ack", 40), step("statedec", 50)
    sums = summed(alarm(*steps))[EVERYTHING]
    assert (sums.to_acknowledge.total, sums.to_recover.total) == (10, 50)


def test_an_alarm_group_counts_as_one_incident_for_each_team_involved():
    sums = summed(alarm(team="net"), followers=[{"team": "web"}, {"team": "web"}])
    incidents = {Subject.of_key(key): subject_sums.counts["incidents"] for key, subject_sums in sums.items()}
    assert incidents == {Subject(): 1, Subject("team", "net"): 1, Subject("team", "web"): 1}


def test_outages_are_the_ten_longest_critical_incidents_and_those_that_still_last():
    sums = summed(alarm(worst=1), alarm(state=2), *(alarm(step("statedec", t)) for t in range(1, 13)))
    assert [outage.stop for outage in sums[EVERYTHING].outages] == [*range(12, 2, -1), None]


@pytest.mark.parametrize(
    ("acks", "status_changes", "needed"), [(1, 2, False), (2, 2, True), (1, 4, True)], ids=["plain", "acks", "flapped"]
)
def test_archived_steps_are_read_only_for_alarms_that_flapped_or_had_several_acks(acks, status_changes, needed):
    counter = step("statecounter", 0, ack=acks, statusinc=1, statusdec=status_changes - 1)
    assert needs_older_steps(alarm(steps=[counter], ack={"t": 5})) is needed


def test_percentiles_have_three_significant_digits_and_the_total_is_exact():
    durations = Durations()
    for seconds in (12_345, 30, 20, 10):
        durations.record(seconds)
    assert (durations.percentile(50), durations.percentile(90), durations.total) == (20, 12_300, 12_405)


def test_adding_up_parts_equals_summing_all_alarms_at_once():
    first, second = alarm(step("ack", 5), step("statedec", 9), team="net"), alarm()
    assert added_up([*summed(first).items(), *summed(second).items()]) == summed(first, second)


def test_a_night_that_was_disturbed_before_and_after_midnight_counts_once():
    day = EVERYTHING, Sums(people={"ann": PersonSums({"night": 1}, {"2026-06-01"})})
    assert added_up([day, day])[EVERYTHING].people == {"ann": PersonSums({"night": 2}, {"2026-06-01"})}


def test_trimming_the_per_check_counts_keeps_the_totals():
    sums = Sums(counts={"alarms": 6}, alarms_by_check={"noisy": 5, "quiet": 1}, pages_by_check={"quiet": 1})
    sums.drop_quieter_checks()
    assert sums == Sums(counts={"alarms": 6}, alarms_by_check={"noisy": 5})


@pytest.mark.parametrize(
    ("stored", "run", "expected"),
    [
        (alarm(), {"state": "succeeded", "saved_page": True}, [1, 1, 1]),
        (alarm(), {"state": "succeeded"}, [1, 1, 0]),
        (alarm(), {"state": "failed"}, [1, 0, 0]),
        (alarm(state=2), {"state": "succeeded"}, [1, 0, 0]),
        (alarm(step("ack", 5)), {"state": "succeeded"}, [1, 0, 0]),
    ],
)
def test_a_repair_is_a_successful_automatic_run_whose_alarm_cleared_unacknowledged(stored, run, expected):
    counts = summed(stored | {"automatic_run": run})[EVERYTHING].counts
    assert [counts.get(name, 0) for name in ("automatic_runs", "repairs", "pages_saved")] == expected


def test_all_alarms_and_self_resolved_alarms_are_counted_by_alert_name():
    sums = summed(alarm(alert_names=["Disk"]), alarm(state=2, alert_names=["Disk", "Load"]))[EVERYTHING]
    assert (sums.alarms_by_name, sums.healed_by_name) == ({"Disk": 2, "Load": 1}, {"Disk": 1})


@pytest.mark.parametrize("author", ["", SYSTEM])
def test_an_acknowledgement_that_no_person_made_counts_only_in_the_total(author):
    sums = summed(alarm(step("ack", 5) | {"author": author}))[EVERYTHING]
    assert (sums.to_acknowledge.total, sums.to_acknowledge_by_author) == (5, {})
