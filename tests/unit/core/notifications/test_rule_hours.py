"""The hours of a notification rule. Clocks in Paris skip an hour on Sunday 29 March 2026."""

from datetime import datetime
from itertools import islice
from zoneinfo import ZoneInfo

import pytest

from canopsis.core.notifications.rule import NotificationRule
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError

PARIS = ZoneInfo("Europe/Paris")


def schedule(**fields):
    rule = {"id": "r", "pattern": {"state": 2}, "to": ["room"], "timezone": "Europe/Paris"}
    return parse(NotificationRule, rule | fields).schedule()


def periods(since, **fields):
    coming = schedule(**fields).periods(datetime.fromisoformat(since).replace(tzinfo=PARIS).timestamp())
    return [
        " to ".join(f"{datetime.fromtimestamp(at, PARIS):%d %b %H:%M}" for at in span) for span in islice(coming, 2)
    ]


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"hours": ["18:00-09:00", "Sat,Sun"]}, ["27 Mar 18:00 to 30 Mar 09:00", "30 Mar 18:00 to 31 Mar 09:00"]),
        ({"hours": ["Mon-Fri"]}, ["23 Mar 00:00 to 28 Mar 00:00", "30 Mar 00:00 to 04 Apr 00:00"]),
        (
            {"hours": ["Mon-Fri 09:00-18:00"], "holidays": ["03-27", "2026-03-30/2026-06-01"]},
            ["02 Jun 09:00 to 02 Jun 18:00", "03 Jun 09:00 to 03 Jun 18:00"],
        ),
        (
            {"hours": ["22:00-06:00"], "start": "2026-05-01T00:00", "stop": "2026-05-01T23:00"},
            ["01 May 00:00 to 01 May 06:00", "01 May 22:00 to 01 May 23:00"],
        ),
        (
            {"hours": ["Sat,Sun"], "start": "2026-01-01T00:00", "stop": "2026-01-02T00:00", "rrule": "FREQ=MONTHLY"},
            ["01 Aug 00:00 to 02 Aug 00:00", "01 Nov 00:00 to 02 Nov 00:00"],
        ),
        ({"hours": ["Mon"], "start": "2026-01-04T08:00", "stop": "2026-01-04T09:00", "rrule": "FREQ=WEEKLY"}, []),
    ],
    ids=["nights and weekends", "working days", "holidays", "start and stop", "rrule", "never"],
)
def test_a_rule_is_active_where_its_hours_meet_the_rest_of_its_schedule(fields, expected):
    assert periods("2026-03-27T12:00", **fields) == expected


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"hours": ["at night"]}, "hours[0]"),
        ({"hours": ["Mon-Fri"], "holidays": ["Christmas"]}, "holidays[0]"),
        ({"holidays": ["12-25"]}, "holidays"),
    ],
)
def test_invalid_hours_are_rejected_with_their_field(fields, field):
    with pytest.raises(InputError) as raised:
        schedule(**fields)
    assert raised.value.field == field
