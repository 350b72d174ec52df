"""When the call of a heartbeat is late: with a cron schedule, and after closed hours."""

from datetime import datetime
from typing import Any

import pytest

from canopsis.core.entities.heartbeat import Heartbeat
from canopsis.core.entities.silence import silence_output
from canopsis.core.maintenance import maintenance_window
from canopsis.core.maintenance.closed_hours import end_of_closed_hours
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.errors import InputError


def at(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def heartbeat(**fields: Any) -> Heartbeat:
    return parse(Heartbeat, {"id": "job", "timezone": "Europe/Paris", "grace": "10m"} | fields)


@pytest.mark.parametrize(
    ("cron", "last_call", "deadline"),
    [
        pytest.param("0 9 * * mon-fri", "2027-01-08T09:02+01:00", "2027-01-11T09:10+01:00", id="weekend"),
        pytest.param("@monthly", "2027-02-01T00:01+01:00", "2027-03-01T00:10+01:00", id="month"),
        pytest.param("0 9 * * *", "2027-01-08T08:59:57+01:00", "2027-01-09T09:10+01:00", id="fast clock"),
        pytest.param("30 2 * * *", "2027-03-27T02:31+01:00", "2027-03-28T03:10+02:00", id="skipped hour"),
        pytest.param("30 2 * * *", "2027-10-31T02:05+01:00", "2027-11-01T02:40+01:00", id="repeated hour"),
    ],
)
def test_the_deadline_is_the_next_run_plus_the_grace_time(cron, last_call, deadline):
    watch = heartbeat(cron=cron).watch()
    assert watch.deadline(at(last_call)) == at(deadline)
    assert watch.due(at(last_call)) == at(deadline) - 600


@pytest.mark.parametrize(
    ("schedule", "next_deadline"),
    [({"cron": "0 9 * * mon-fri"}, "2027-01-11T09:10+01:00"), ({"every": "1h"}, "2027-01-08T10:10+01:00")],
)
def test_after_a_missed_run_the_grace_time_counts_from_the_next_run(schedule, next_deadline):
    watch = heartbeat(**schedule).watch()
    assert watch.next_deadline(at("2027-01-08T09:10+01:00")) == at(next_deadline)


def test_a_cron_run_scheduled_exactly_when_closed_hours_end_is_still_expected():
    watch = heartbeat(cron="0 * * * *").watch()
    assert watch.deadline_from(at("2027-01-08T08:00+01:00")) == at("2027-01-08T08:10+01:00")


def test_the_alarm_names_the_schedule():
    output = silence_output("resource:db1/job", heartbeat(cron="@daily").watch())
    assert output == "db1/job has not called within 10m of its scheduled time (@daily, Europe/Paris)"


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({}, "every: .* or else a schedule in cron"),
        ({"cron": "@daily", "every": "1d"}, "cannot be combined with every"),
        ({"cron": "0 3 * * * /usr/bin/backup"}, "five fields"),
        ({"cron": "0 24 * * *"}, "bad hour"),
        ({"cron": "0 0 */31 2 1#5"}, "a day that exists"),
        ({"cron": "@daily", "timezone": "Paris"}, "timezone"),
        ({"cron": "@daily", "grace": 0}, "grace"),
    ],
)
def test_a_wrong_schedule_is_rejected_with_its_cause(fields, message):
    with pytest.raises(InputError, match=message):
        heartbeat(**fields)


def test_adjacent_closed_hours_are_merged():
    nights = {"start": "2027-01-04T18:00:00Z", "stop": "2027-01-05T08:00:00Z", "rrule": "FREQ=DAILY"}
    weekend = {"start": "2027-01-09T00:00:00Z", "stop": "2027-01-11T00:00:00Z"}
    documents = [
        {"id": name, "type": "inactive", "hosts": ["shop"]} | times
        for name, times in (("nights", nights), ("weekend", weekend))
    ]
    windows, shop = build_rule_set(maintenance_window.KIND, documents, {}), {"component": "shop"}
    assert end_of_closed_hours(windows, shop, at("2027-01-08T19:00Z")) == at("2027-01-11T08:00Z")
    assert end_of_closed_hours(windows, shop, at("2027-01-08T12:00Z")) is None


def test_search_for_the_end_of_permanently_closed_hours_is_bounded():
    always = {"start": "2027-01-04T00:00:00Z", "stop": "2027-01-05T00:00:00Z", "rrule": "FREQ=DAILY"}
    windows = build_rule_set(maintenance_window.KIND, [{"id": "a", "type": "inactive", "hosts": ["shop"]} | always], {})
    assert end_of_closed_hours(windows, {"component": "shop"}, at("2027-01-04T00:00Z")) == at("2027-04-14T00:00Z")
