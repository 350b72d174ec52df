"""Interruptions and time on call."""

from datetime import datetime

import pytest

from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shift_record import build_version
from canopsis.core.reports.activity import Page, sum_events, sum_on_call, sum_pages, time_of_day
from canopsis.core.reports.report_settings import ReportSettings, default_settings
from canopsis.core.reports.subjects import EVERYTHING
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.schedule import Period

RECEIVERS = {name: Receiver(id=name, notifier=name) for name in ("sms", "pushover", "mail")}
ANN = Contact(id="ann", to=["sms", "pushover", "mail"], timezone="Asia/Tokyo")


def at(clock):
    return datetime.fromisoformat(f"2026-06-10T{clock}+09:00").timestamp()


def summed(*pages, since="00:00", contacts=(ANN,)):
    sent_pages = [Page(at(clock), destination, "", [{"entity_id": "component:db"}]) for clock, destination in pages]
    by_id = {contact.id: contact for contact in contacts}
    return sum_pages(sent_pages, at(since), contacts=by_id, receivers=RECEIVERS, settings=default_settings())[
        EVERYTHING
    ]


def test_sms_and_push_within_a_minute_are_one_interruption_and_mail_is_none():
    ann = summed(("02:00:00", "sms"), ("02:00:30", "pushover"), ("03:00", "mail"), ("04:00", "sms")).people["ann"]
    assert (ann.counts, ann.nights) == ({"pages": 4, "night": 2}, {"2026-06-09"})


def test_an_interruption_across_two_reporting_intervals_is_counted_once():
    assert summed(("01:59:50", "sms"), ("02:00:30", "sms"), since="02:00").people["ann"].counts == {"pages": 1}


def test_a_daytime_page_does_not_count_as_a_disturbed_night():
    ann = summed(("10:00", "sms")).people["ann"]
    assert (ann.counts, ann.nights) == ({"pages": 1, "business_hours": 1}, set())


def test_a_receiver_that_two_contacts_share_belongs_to_neither():
    sums = summed(("02:00", "sms"), contacts=(ANN, Contact(id="bob", to=["sms"])))
    assert (sums.counts, sums.people) == ({"pages": 1}, {})


@pytest.mark.parametrize(
    ("moment", "expected"),
    [
        ("2026-06-12 07:59", "night"),
        ("2026-06-12 08:00", "business_hours"),
        ("2026-06-12 18:00", "off_hours"),
        ("2026-06-12 22:00", "night"),
        ("2026-06-13 12:00", "off_hours"),
    ],
)
def test_time_of_day_is_classified_on_weekdays_and_weekends(moment, expected):
    assert time_of_day(datetime.fromisoformat(moment)) == expected


def test_time_on_call_follows_overrides_and_counts_two_rotas_once():
    rota = {"id": "ops", "members": ["ann"], "start": "2026-06-01T00:00:00Z"}
    override = {"contact": "bob", "start": "2026-06-10T02:00:00+09:00", "stop": "2026-06-10T05:00:00+09:00"}
    mornings = rota | {"hours": ["Mon-Fri 04:00-07:00"], "timezone": "Asia/Tokyo"}
    rotas = [parse(Rota, document) for document in (rota | {"overrides": [override]}, mornings)]
    versions = [build_version(rota, {}, [], since=0, until=at("23:00"), created=0) for rota in rotas]
    people = sum_on_call(versions, Period(at("00:00"), at("10:00"))).people
    assert {name: own.counts["on_call"] / 3600 for name, own in people.items()} == {"ann": 8, "bob": 3}


def test_events_count_for_each_site_and_business_service_of_their_entity():
    entities = {"a": {"infos": {"site": ["paris", "lyon"]}, "business_services": ["shop"]}}
    by_subject = sum_events({("a", ""): 2, ("gone", ""): 3}, entities, "site")
    event_counts = {key: sums.counts["events"] for key, sums in by_subject.items()}
    assert event_counts == {EVERYTHING: 5, "site:paris": 2, "site:lyon": 2, "business_service:shop": 2}


def test_a_digest_counts_as_one_page_for_each_alert_name_in_it():
    alerts = [{"entity_id": "a", "alert_names": ["Disk"]}, {"entity_id": "b", "alert_names": ["Disk", "Load"]}]
    sums = sum_pages([Page(0, "sms", "", alerts)], 0, contacts={}, receivers=RECEIVERS, settings=default_settings())
    assert sums[EVERYTHING].pages_by_name == {"Disk": 1, "Load": 1}


@pytest.mark.parametrize(
    ("report_zone", "rota_zones", "expected"),
    [
        pytest.param("Europe/Paris", {"bob": "Asia/Tokyo"}, "off_hours", id="report settings"),
        pytest.param("UTC", {"bob": "Asia/Tokyo", "cy": "Europe/Paris", "di": "Europe/Paris"}, "night", id="own rota"),
        pytest.param(
            "UTC",
            {"bob": "UTC", "cy": "Asia/Tokyo", "di": "Europe/Paris", "eve": "Europe/Paris"},
            "off_hours",
            id="most other rotas",
        ),
        pytest.param("UTC", {}, "business_hours", id="UTC"),
    ],
)
def test_the_time_zone_of_a_person_falls_back_to_the_report_settings_and_then_to_the_rotas(
    report_zone, rota_zones, expected
):
    # 02:00 in Tokyo is 19:00 in Paris, and 17:00 in UTC.
    page = Page(at("02:00"), "sms", "bob", [{"entity_id": "component:db"}])
    rotas = [Rota(id=member, members=[member], timezone=zone) for member, zone in rota_zones.items()]
    settings = ReportSettings(id="default", timezone=report_zone)
    sums = sum_pages([page], 0, contacts={}, receivers=RECEIVERS, settings=settings, rotas=rotas)
    assert sums[EVERYTHING].people["bob"].counts == {"pages": 1, expected: 1}
