"""The check of the next two weeks of a rota."""

from datetime import UTC, datetime, timedelta

import pytest

from canopsis.core.notifications.messages.wording import format_time
from canopsis.core.notifications.readiness import ReadinessCheck, ReadinessFinding
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.rule import KIND
from canopsis.core.on_call.absences import Absence
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.team import Team
from canopsis.core.rules.rule_set import build_rule_set

START = datetime(2026, 1, 5, tzinfo=UTC)
NOW, DAY = START.timestamp(), 86_400
MAIL, PHONE = "ann@example.org", "+33612345678"
RECEIVERS = {"sms": Receiver(id="sms", notifier="sms")}
PUSH_AND_SMS = [Channel(to="push:ann"), Channel(to="sms")]


def check(*, members=("ann",), now=NOW, broken=(), has_mail_server=True, to=MAIL, **ann):
    contacts = {"ann": Contact(id="ann", name="Ann", to=[to], **ann)}
    directory = Directory(receivers=RECEIVERS, contacts=contacts, rotas={}, phone_receivers={"sms"})
    readiness = ReadinessCheck(directory=directory, receivers=RECEIVERS, broken=broken, has_mail_server=has_mail_server)
    return list(readiness.check_rota(Rota(id="ops", members=list(members), start=START), now))


@pytest.mark.parametrize(
    ("site", "reasons"),
    [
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
    assert [problem.reason for problem in check(**site)] == reasons


def test_the_first_and_second_on_call_of_two_weeks_are_each_reported_once():
    findings = check(members=["ann", "bob", "cy", "dave"], broken=[MAIL])
    assert [(finding.name, finding.start) for finding in findings] == [
        ("Ann", NOW),
        ("bob", NOW),
        ("cy", NOW + 7 * DAY),
    ]


def test_a_gap_is_reported_with_its_period():
    [gap] = check(now=NOW - DAY)
    assert (gap.reason, gap.start, gap.stop) == ("gap", NOW - DAY, NOW)
    assert gap.as_problem().text().startswith("rota ops: nobody is on call from ")


def find_rule_gaps(*, absences=(), broken=(), **fields):
    """Return the team, the first and last hour from Monday 00:00, and the number of later gaps."""
    hours = {"days": ["Mon-Fri 09:00-18:00"], "nights": ["18:00-09:00", "Sat,Sun"], "always": []}
    directory = Directory(
        receivers={"chat"},
        contacts={"ann": Contact(id="ann", to=[MAIL])},
        rotas={name: Rota(id=name, members=["ann"], start=START, hours=hours[name]) for name in hours},
        teams={"dba": Team(id="dba", rota="days"), "net": Team(id="net", rota="always")},
    )
    readiness = ReadinessCheck(
        directory=directory, receivers={}, broken=broken, has_mail_server=True, absences=absences
    )
    [rule] = build_rule_set(KIND, [{"id": "r", "pattern": {"state": 2}} | fields], {}).rules
    gaps = readiness.check_rule(rule, NOW)
    return [(gap.team, (gap.start - NOW) / 3600, (gap.stop - NOW) / 3600, gap.later_gaps) for gap in gaps]


MONDAYS = {"start": "2026-01-05T09:00:00Z", "stop": "2026-01-05T19:00:00Z", "rrule": "FREQ=WEEKLY"}
TUESDAY_OFF = Absence(id="a", contact="ann", start=START + timedelta(days=1), stop=START + timedelta(days=2))


@pytest.mark.parametrize(
    ("rule", "gaps"),
    [
        ({"to": ["rota:days", "rota:nights"]}, []),
        ({"to": ["rota:days"], "escalate": [{"after": "5m", "to": ["rota:nights"]}]}, []),
        ({"to": ["rota:days", "chat"]}, [("", 0, 9, 10)]),
        ({"to": ["rota:days"]} | MONDAYS, [("", 18, 19, 1)]),
        ({"to": ["rota:days"], "on": ["comment"]}, []),
        ({"to": ["rota:always/2"]}, [("", 0, 336, 0)]),
        ({"to": ["rota:always"], "broken": [MAIL]}, [("", 0, 336, 0)]),
        ({"to": ["contact:ann"], "absences": [TUESDAY_OFF]}, [("", 24, 48, 0)]),
        ({"to": ["alarm:team", "alarm:team/manager"]}, [("dba", 0, 9, 10)]),
        ({"to": ["alarm:team"], "pattern": {"team": "net"}}, []),
        ({"to": ["alarm:owner"]}, []),
        ({"to": ["chat"]}, []),
    ],
)
def test_a_rule_is_reported_if_it_reaches_nobody_at_some_time_within_its_hours(rule, gaps):
    assert find_rule_gaps(**rule) == gaps


@pytest.mark.parametrize(
    ("fields", "for_team", "later"),
    [({}, "", ""), ({"team": "Databases", "later_gaps": 1}, " for the team Databases", ", and 1 more time")],
)
def test_the_gap_of_a_rule_names_the_rule_and_the_team_and_counts_later_gaps(fields, for_team, later):
    problem = ReadinessFinding("days", "gap", start=NOW, stop=NOW + DAY, rule="critical", **fields).as_problem()
    period = f"from {format_time(NOW, None)} to {format_time(NOW + DAY, None)}"
    assert problem.text().startswith(f"rule critical: reaches nobody{for_team} {period}{later}; ")
