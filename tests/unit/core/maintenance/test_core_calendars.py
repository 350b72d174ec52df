"""iCalendar files in and out."""

from datetime import UTC, datetime
from itertools import islice

import pytest
from icalendar import Calendar

from canopsis.core.maintenance.calendar_export import calendar_of
from canopsis.core.maintenance.calendar_import import entries_of, window_of
from canopsis.core.maintenance.periods import schedule_of
from canopsis.core.rules.rule import document_of, parse
from canopsis.core.rules.timing.maintenance_window import KIND
from canopsis.errors import InputError

NOW = datetime(2026, 3, 1, tzinfo=UTC)
WEEKLY = "DTSTART;TZID=Europe/Paris:20260322T220000 DTEND;TZID=Europe/Paris:20260322T230000 RRULE:FREQ=WEEKLY;COUNT=3"
CUSTOM = "BEGIN:VTIMEZONE TZID:Ours BEGIN:STANDARD TZOFFSETTO:+0100 END:STANDARD BEGIN:DAYLIGHT TZOFFSETTO:+0200"
CUSTOM += " END:DAYLIGHT END:VTIMEZONE"


def ics(*events, head=""):
    """Blanks part the lines; ``~`` is a blank."""
    inner = " ".join(f"BEGIN:VEVENT UID:u {each} END:VEVENT" for each in events)
    return "\r\n".join(f"BEGIN:VCALENDAR {head} {inner} END:VCALENDAR".split()).replace("~", " ")


def stored(name, sent):
    return document_of(parse(KIND.struct, {"id": name} | sent))


def imported(content, timezone="", there=None):
    found = dict(there or {})
    for name, entry in entries_of(content, timezone).items():
        assert entry.problem == ""
        if (window := window_of(entry, found.get(name), {"hosts": ["web1"]})) is not None:
            found[name] = stored(name, window)
    return found


def periods(windows):
    found = sorted(each for window in windows.values() for each in islice(schedule_of(window).periods(0), 60))
    return [f"{datetime.fromtimestamp(start, UTC):%m-%d %H:%M} {(stop - start) / 3600:g}h" for start, stop in found]


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        ("DTSTART:20260328T220000Z DTEND:20260328T230000Z", ["03-28 22:00 1h"]),
        ("DTSTART:20260328T220000 DURATION:PT8H", ["03-28 21:00 8h"]),
        ("DTSTART:20260328T220000 DURATION:P1D", ["03-28 21:00 23h"]),
        ("DTSTART;VALUE=DATE:20260329", ["03-28 23:00 23h"]),
        ("DTSTART;VALUE=DATE:20260101 DTEND;VALUE=DATE:20260103", ["12-31 23:00 48h"]),
        ('DTSTART;TZID="Eastern~Standard~Time":20260701T220000 DURATION:PT1H', ["07-02 02:00 1h"]),
        ("DTSTART;TZID=/mozilla.org/20050126_1/Asia/Tokyo:20260701T220000 DURATION:PT1H", ["07-01 13:00 1h"]),
        ("DTSTART;TZID=Ours:20260701T220000 DURATION:PT1H", ["07-01 20:00 1h"]),
        ("DTSTART:20260701T220000Z DURATION:PT1H BEGIN:VALARM DURATION:PT5M END:VALARM", ["07-01 22:00 1h"]),
        (WEEKLY, ["03-22 21:00 1h", "03-29 20:00 1h", "04-05 20:00 1h"]),
        (f"{WEEKLY} EXDATE:20260329T200000Z EXDATE;VALUE=DATE:20260405", ["03-22 21:00 1h"]),
        (f"{WEEKLY} EXDATE;TZID=Europe/Paris:20260322T220000,20260405T220000", ["03-29 20:00 1h"]),
        ("DTSTART:20260328T220000Z DURATION:PT2H RRULE:FREQ=DAILY;UNTIL=20260328T220000Z", ["03-28 22:00 2h"]),
        (
            "DTSTART:20260301T100000Z DURATION:PT1H RDATE:20260301T100000Z,20260302T110000Z,20260309T110000Z "
            "RDATE;VALUE=DATE:20260303 RDATE;VALUE=PERIOD:20260304T100000Z/PT3H,20260305T100000Z/20260305T140000Z "
            "EXDATE:20260309T110000Z",
            ["03-01 10:00 1h", "03-02 11:00 1h", "03-03 10:00 1h", "03-04 10:00 3h", "03-05 10:00 4h"],
        ),
        (f"{WEEKLY} STATUS:CANCELLED", []),
        (
            f"{WEEKLY};BYDAY=SU,~MO EXDATE: SEQUENCE:x DUE;TZID=Europe:20260101T000000 X-APPLE-RADIUS=49",
            ["03-22 21:00 1h", "03-23 21:00 1h", "03-29 20:00 1h"],
        ),
        ("DTSTART;VALUE=DATE:20260101 DTEND;VALUE=DATE:20260101", ["12-31 23:00 24h"]),
    ],
)
def test_an_event_becomes_its_periods(event, expected):
    assert periods(imported(ics(event, head=CUSTOM), "Europe/Paris")) == expected


def test_the_zone_of_the_calendar_wins_for_times_without_one():
    content = ics("DTSTART;VALUE=DATE:20260701", head="X-WR-TIMEZONE:Asia/Tokyo")
    assert periods(imported(content, "Europe/Paris")) == ["06-30 15:00 24h"]


MOVED = "RECURRENCE-ID;TZID=Europe/Paris:20260329T220000 DTSTART:20260330T100000Z DURATION:PT2H"
DROPPED = "RECURRENCE-ID;VALUE=DATE:20260405 STATUS:CANCELLED"


def test_periods_are_moved_and_cancelled_in_one_file_or_in_a_later_one():
    together = imported(ics(MOVED, DROPPED, WEEKLY), "UTC")
    later = imported(ics(MOVED, DROPPED), "UTC", imported(ics(WEEKLY)))
    assert periods(together) == periods(later) == ["03-22 21:00 1h", "03-30 10:00 2h"]
    assert imported(ics(MOVED, DROPPED, WEEKLY), "UTC", together) == together


def test_a_cancellation_turns_a_stored_window_off():
    assert periods(imported(ics("SUMMARY:x", MOVED, head="METHOD:CANCEL"), "", imported(ics(WEEKLY)))) == []


def test_the_newest_version_of_an_event_wins():
    versions = (f"SEQUENCE:{day} DTSTART:2026030{day}T100000Z DURATION:PT1H" for day in (2, 1))
    assert periods(imported(ics(*versions))) == ["03-02 10:00 1h"]


def test_a_changed_event_keeps_what_the_calendar_does_not_say():
    [(name, before)] = imported(ics(f"{WEEKLY} SUMMARY:old")).items()
    entry = entries_of(ics("DTSTART:20260701T100000Z DURATION:PT1H SUMMARY:a\\,~b"), "")[name]
    after = stored(name, window_of(entry, before | {"type": "inactive"}, {}))
    assert (after["hosts"], after["type"], after["reason"]) == (["web1"], "inactive", "a, b")
    assert periods({name: after}) == ["07-01 10:00 1h"]


@pytest.mark.parametrize(
    ("event", "told"),
    [
        ("SUMMARY:patches", "patches: DTSTART"),
        ("DTSTART:20260301T100000Z", "DTEND"),
        ("DTSTART:20260301T100000Z DTEND:20260301T100000Z", "an end after the start"),
        ("DTSTART:20260301T100000 DURATION:PT1H", "timezone"),
        ("DTSTART;TZID=Ours:20260301T100000 DURATION:PT1H", "offsets are +0100 and +0200"),
        ("DTSTART;TZID=Paris,~Madrid:20260301T100000 DURATION:PT1H", "TZID"),
        ("DTSTART:tomorrow DURATION:PT1H", "DTSTART"),
        ("DTSTART:PT1H DURATION:PT1H", "a day or a time"),
        ("DTSTART:99991231T230000Z DURATION:P2D", "years"),
        (f"{WEEKLY} EXDATE:never", "EXDATE"),
        (f"{WEEKLY} RDATE;VALUE=a,b:20260101", "RFC 5545"),
        (f"{WEEKLY} RRULE:FREQ=DAILY", "one line"),
        (f"{WEEKLY} EXRULE:FREQ=DAILY", "EXRULE"),
        (f"{WEEKLY} RECURRENCE-ID;RANGE=THISANDFUTURE:20260329T200000Z", "RANGE"),
        (f"{WEEKLY} X-CANOPSIS-WINDOW:[", "JSON"),
        (f"{WEEKLY} nonsense", "content"),
    ],
)
def test_a_bad_event_is_named_and_spoils_no_other(event, told):
    content = ics(event, head=f"{CUSTOM} BEGIN:VEVENT UID:good {WEEKLY} END:VEVENT")
    good, bad = sorted(each.problem for each in entries_of(content, "").values())
    assert (good, told in bad) == ("", True), bad


@pytest.mark.parametrize("content", ["host,start\nweb1,22:00", ics(), ics(WEEKLY)[:-20], ics(f"{WEEKLY} BEGIN:VALARM")])
def test_what_is_no_whole_calendar_is_refused(content):
    with pytest.raises(InputError, match="content"):
        entries_of(content, "")


def test_line_ends_folds_and_text_around_the_calendar_change_nothing():
    content = ics(f"{WEEKLY} SUMMARY:patches")
    typed = "\ufeffFrom: somebody\n" + content.replace("patches", "pat\r\n ches").replace("\r\n", "\r") + "\r\rbye"
    assert imported(typed) == imported(content)


NIGHT = {"hosts": ["web1"], "timezone": "Europe/Paris", "start": "2026-03-02T22:00", "stop": "2026-03-03T06:00"}
EXPORTED = [
    NIGHT | {"reason": 'a, b; "c"\nd \\n é', "description": "more", "type": "inactive", "requested_by": "ann"},
    NIGHT | {"pattern": {"output": {"$regex": "a\\.b,c;\\n"}}, "entities": ["resource:db1/a%2Fb"], "enabled": False},
    NIGHT | {"start": "2026-10-25T02:30:00+01:00", "stop": None, "type": "pause"},
    NIGHT | {"rrule": "rrule:freq=weekly;byday=sa;until=20260502"},
    NIGHT | {"rrule": "FREQ=DAILY", "exceptions": ["2026-03-04/2026-03-06", "2026-03-10T22:00", "2026-03-29"]},
    NIGHT | {"rrule": "FREQ=MONTHLY;BYDAY=2TU;INTERVAL=2;COUNT=4", "timezone": "UTC"},
]


def export(window):
    return calendar_of([window | {"rev": 1, "updated": NOW}], NOW.timestamp())


@pytest.mark.parametrize("sent", EXPORTED)
def test_the_export_imports_as_unchanged_and_elsewhere_as_the_same_periods(sent):
    there = {"w": stored("w", sent)}
    content = export(there["w"])
    assert imported(content, "", there) == there
    elsewhere = imported(content)
    assert periods(elsewhere) == periods(there)
    times = dict.fromkeys(("start", "stop", "rrule", "exceptions"))
    assert elsewhere["w"] | times == there["w"] | times


def test_blanks_that_a_calendar_loses_are_no_change():
    there = {"w": stored("w", NIGHT | {"reason": "two\r\nlines "})}
    assert imported(export(there["w"]), "", there) == there


def test_the_export_is_what_other_calendars_expect():
    content = export(stored("w", EXPORTED[3]))
    assert "DTSTART;TZID=Europe/Paris:20260307T220000\r\n" in content
    assert "UNTIL=20260502T215959Z" in content
    [zone] = Calendar.from_ical(content).timezones
    changes = {start.dt for part in zone.subcomponents if "RDATE" in part for start in part["RDATE"].dts}
    assert {datetime(2026, 3, 29, 2), datetime(2026, 10, 25, 3)} <= changes
