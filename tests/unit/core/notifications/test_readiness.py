"""The check of the next two weeks of a rota."""

from datetime import UTC, datetime

import pytest

from canopsis.core.notifications.directory import Directory
from canopsis.core.notifications.readiness import ReadinessCheck
from canopsis.core.notifications.receiver import Receiver
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota

START = datetime(2026, 1, 5, tzinfo=UTC)
NOW, DAY = START.timestamp(), 86_400
MAIL, PHONE = "ann@example.org", "+33612345678"
RECEIVERS = {"sms": Receiver(id="sms", notifier="sms")}
PUSH_AND_SMS = [Channel(to="push:ann"), Channel(to="sms")]


def check(*, members=("ann",), now=NOW, inactive=(), broken=(), has_mail_server=True, to=MAIL, **ann):
    contacts = {"ann": Contact(id="ann", name="Ann", to=[to], **ann)}
    directory = Directory(receivers=RECEIVERS, contacts=contacts, rotas={}, inactive=inactive, phone_receivers={"sms"})
    readiness = ReadinessCheck(directory=directory, receivers=RECEIVERS, broken=broken, has_mail_server=has_mail_server)
    return list(readiness.check_rota(Rota(id="ops", members=list(members), start=START), now))


@pytest.mark.parametrize(
    ("site", "reasons"),
    [
        ({"inactive": ["ann"]}, ["inactive"]),
        ({"broken": [MAIL]}, ["no-channel"]),
        ({"has_mail_server": False}, ["no-channel"]),
        ({"to": "sms"}, ["no-channel"]),
        ({"to": "alarm:owner"}, []),
        ({"channels": PUSH_AND_SMS}, ["push-only"]),
        ({"channels": PUSH_AND_SMS, "phone": PHONE}, []),
        ({"channels": PUSH_AND_SMS, "broken": ["push:ann"]}, []),
        ({"remind": ["1h"], "to": "sms", "phone": PHONE}, ["no-reminders"]),
        ({"remind": ["1h"]}, []),
    ],
)
def test_a_person_is_reported_only_if_a_page_or_reminder_may_not_reach_them(site, reasons):
    assert [each.reason for each in check(**site)] == reasons


def test_the_first_and_second_on_call_of_two_weeks_are_each_reported_once():
    findings = check(members=["ann", "bob", "cy", "dave"], broken=[MAIL])
    assert [(each.name, each.start) for each in findings] == [("Ann", NOW), ("bob", NOW), ("cy", NOW + 7 * DAY)]


def test_a_gap_is_reported_with_its_period():
    [gap] = check(now=NOW - DAY)
    assert (gap.reason, gap.start, gap.stop) == ("gap", NOW - DAY, NOW)
    assert gap.as_problem().text().startswith("rota ops: nobody is on call from ")
