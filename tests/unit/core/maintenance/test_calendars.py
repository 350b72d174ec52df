"""Importing and exporting maintenance windows as iCalendar files."""

from datetime import UTC, datetime
from itertools import islice
from zoneinfo import ZoneInfo

import pytest
from icalendar import Calendar

from canopsis.core.calendars import writing
from canopsis.core.calendars.events import Version
from canopsis.core.maintenance.calendar_export import calendar_of
from canopsis.core.maintenance.calendar_import import entries_of, window_of
from canopsis.core.maintenance.calendar_versions import ImportRecord, digest_of, is_unchanged, outdated_ids
from canopsis.core.maintenance.maintenance_window import KIND
from canopsis.core.maintenance.periods import schedule_of
from canopsis.core.rules.rule import document_of, parse
from canopsis.errors import InputError

NOW = datetime(2026, 3, 1, tzinfo=UTC)
WEEKLY = "DTSTART;TZID=Europe/Paris:20260322T220000 DTEND;TZID=Europe/Paris:20260322T230000 RRULE:FREQ=WEEKLY;COUNT=3"
CUSTOM = "BEGIN:VTIMEZONE TZID:Ours BEGIN:STANDARD TZOFFSETTO:+0100 END:STANDARD BEGIN:DAYLIGHT TZOFFSETTO:+0200"
CUSTOM += " END:DAYLIGHT END:VTIMEZONE"


def ics(*events, head=""):
    """Build a calendar. Spaces separate lines, and ``~`` stands for a space."""
    inner = " ".join(f"BEGIN:VEVENT UID:u {event} END:VEVENT" for event in events)
    return "\r\n".join(f"BEGIN:VCALENDAR {head} {inner} END:VCALENDAR".split()).replace("~", " ")


def stored(name, sent):
    return document_of(parse(KIND.struct, {"id": name} | sent))


def imported(content, timezone="", there=None):
    windows = dict(there or {})
    for name, entry in entries_of(content, timezone).items():
        assert entry.problem == ""
        if (window := window_of(entry, windows.get(name), {"hosts": ["web1"]})) is not None:
            windows[name] = stored(name, window)
    return windows


def periods(windows):
    sorted_periods = sorted(
        period for window in windows.values() for period in islice(schedule_of(window).periods(0), 60)
    )
    return [
        f"{datetime.fromtimestamp(start, UTC):%m-%d %H:%M} {(stop - start) / 3600:g}h" for start, stop in sorted_periods
    ]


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
def test_calendar_event_is_converted_to_maintenance_periods(event, expected):
    assert periods(imported(ics(event, head=CUSTOM), "Europe/Paris")) == expected


def test_floating_times_use_the_time_zone_of_the_calendar():
    content = ics("DTSTART;VALUE=DATE:20260701", head="X-WR-TIMEZONE:Asia/Tokyo")
    assert periods(imported(content, "Europe/Paris")) == ["06-30 15:00 24h"]


MOVED = "RECURRENCE-ID;TZID=Europe/Paris:20260329T220000 DTSTART:20260330T100000Z DURATION:PT2H"
DROPPED = "RECURRENCE-ID;VALUE=DATE:20260405 STATUS:CANCELLED"


def test_moved_and_cancelled_occurrences_apply_from_the_same_or_a_later_import():
    together = imported(ics(MOVED, DROPPED, WEEKLY), "UTC")
    later = imported(ics(MOVED, DROPPED), "UTC", imported(ics(WEEKLY)))
    assert periods(together) == periods(later) == ["03-22 21:00 1h", "03-30 10:00 2h"]
    assert imported(ics(MOVED, DROPPED, WEEKLY), "UTC", together) == together


def test_a_cancellation_turns_a_stored_window_off():
    assert periods(imported(ics("SUMMARY:x", MOVED, head="METHOD:CANCEL"), "", imported(ics(WEEKLY)))) == []


def test_the_newest_version_of_an_event_wins():
    versions = (f"SEQUENCE:{day} DTSTART:2026030{day}T100000Z DURATION:PT1H" for day in (2, 1))
    assert periods(imported(ics(*versions))) == ["03-02 10:00 1h"]


def test_updated_event_keeps_window_fields_that_the_calendar_lacks():
    [(name, before)] = imported(ics(f"{WEEKLY} SUMMARY:old")).items()
    entry = entries_of(ics("DTSTART:20260701T100000Z DURATION:PT1H SUMMARY:a\\,~b"), "")[name]
    after = stored(name, window_of(entry, before | {"type": "inactive"}, {}))
    assert (after["hosts"], after["type"], after["reason"]) == (["web1"], "inactive", "a, b")
    assert periods({name: after}) == ["07-01 10:00 1h"]


@pytest.mark.parametrize(
    ("event", "expected_text"),
    [
        ("SUMMARY:patches", "patches: DTSTART"),
        ("DTSTART:20260301T100000Z DTEND:20260301T090000Z", "an end after start"),
        ("DTSTART:20260301T100000Z DURATION:20260301T110000Z", "a length"),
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
        (f"{WEEKLY} RECURRENCE-ID;RANGE=THISANDPRIOR:20260329T200000Z", "RANGE"),
        (f"{WEEKLY} nonsense", "content, line 22: 'nonsense'"),
        (f"{WEEKLY} SUMMARY:patches EXDATE~20260329T200000Z", "content, line 23"),
    ],
)
def test_invalid_event_is_reported_without_affecting_others(event, expected_text):
    content = ics(event, head=f"{CUSTOM} BEGIN:VEVENT UID:good {WEEKLY} END:VEVENT")
    good, bad = sorted(entry.problem for entry in entries_of(content, "").values())
    assert (good, expected_text in bad) == ("", True), bad


@pytest.mark.parametrize(
    "content",
    [
        "host,start\nweb1,22:00",
        "",
        ics(),
        ics(WEEKLY)[:-20],
        ics(WEEKLY)[:-13],
        ics(f"{WEEKLY} BEGIN:VALARM"),
        ics(f"{WEEKLY} END~VEVENT"),
    ],
)
def test_invalid_or_truncated_calendar_is_rejected(content):
    with pytest.raises(InputError, match="content"):
        entries_of(content, "")


def test_line_ends_folds_and_text_around_the_calendar_change_nothing():
    content = ics(f"{WEEKLY} SUMMARY:patches")
    typed = "\ufeffFrom: somebody\n" + content.replace("patches", "pat\r\n ches").replace("\r\n", "\r") + "\r\rbye"
    assert imported(typed) == imported(content)


def starts(*events, timezone="UTC", head="", there=None):
    return [period[:11] for period in periods(imported(ics(*events, head=head), timezone, there))]


MONDAYS = "DTSTART;VALUE=DATE:20260302 RRULE:FREQ=WEEKLY;BYDAY=MO;UNTIL="
OUTLOOK_MOVED = "RECURRENCE-ID;TZID=Romance~Standard~Time:20260309T000000 DTSTART;VALUE=DATE:20260311"


def days(windows, zone):
    starts = sorted(period.start for window in windows.values() for period in schedule_of(window).periods(0))
    return [datetime.fromtimestamp(start, ZoneInfo(zone)).day for start in starts]


@pytest.mark.parametrize("zone", ["UTC", "America/New_York", "Asia/Tokyo"])
@pytest.mark.parametrize(
    "until", ["20260322T230000Z", "20260322T110000Z", "20260323T080000Z", "20260323T235959Z", "20260330T035959Z"]
)
def test_an_all_day_series_has_the_same_days_in_every_zone(zone, until):
    series = f"{MONDAYS}{until} EXDATE:20260315T230000Z"
    assert days(imported(ics(series, OUTLOOK_MOVED), zone), zone) == [2, 11, 23]
    assert days(imported(ics(OUTLOOK_MOVED), zone, imported(ics(series), zone)), zone) == [2, 11, 23]


def test_recurrence_id_at_midnight_moves_that_days_period():
    moved = "RECURRENCE-ID;TZID=Europe/Paris:20260329T000000 DTSTART:20260330T100000Z DURATION:PT2H"
    assert starts(WEEKLY, moved) == ["03-22 21:00", "03-30 10:00", "04-05 20:00"]


ONCE = "DTSTART:20260310T220000Z DURATION:PT4H"


@pytest.mark.parametrize(
    "mark",
    [
        *("X-MAINTNOTE-STATUS:CANCELLED", "status:canceled", "STATUS:CONFIRMED SUMMARY:Canceled:~patches"),
        "SUMMARY;LANGUAGE=fr:Annulé~:~correctifs",
    ],
)
def test_a_cancelled_event_has_no_periods_however_it_is_marked(mark):
    assert starts(f"{ONCE} {mark}") == starts(f"{ONCE} {mark}", there=imported(ics(ONCE))) == []


def test_a_title_that_mentions_a_cancellation_cancels_nothing():
    assert starts(f"{ONCE} SUMMARY:Cancelled~orders:~database~repair") == ["03-10 22:00"]


def test_a_cancel_method_applies_only_to_its_own_calendar_in_a_combined_file():
    content = ics(ONCE) + "\n" + ics(WEEKLY, head="METHOD:CANCEL").replace("UID:u", "UID:other")
    assert periods(imported(content)) == ["03-10 22:00 4h"]


def test_a_notice_of_completed_work_ends_the_window():
    completed = f"{ONCE} X-MAINTNOTE-STATUS:COMPLETED DTSTAMP:20260310T230000Z"
    assert periods(imported(ics(completed))) == ["03-10 22:00 1h"]


@pytest.mark.parametrize("change", [" EXDATE:20260329T200000Z", ";INTERVAL=2"])
def test_moved_period_is_removed_when_a_newer_series_deletes_it(change):
    assert "03-30 10:00" not in starts(f"SEQUENCE:1 {MOVED}", f"SEQUENCE:2 {WEEKLY}{change}")
    assert "03-30 10:00" in starts(f"SEQUENCE:1 {MOVED}", f"SEQUENCE:2 {WEEKLY}")


def test_a_recurrence_id_override_replaces_a_non_recurring_event():
    assert starts(ONCE, "RECURRENCE-ID:20260310T220000Z DTSTART:20260312T220000Z DURATION:PT1H") == ["03-12 22:00"]


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ("BYDAY=TH;UNTIL=20260320T000000Z", [10, 12, 19]),
        ("BYDAY=TH;COUNT=2", [10, 12]),
        ("BYDAY=TH;COUNT=1", [10]),
        ("BYDAY=TH;UNTIL=20260311", [10]),
        ("COUNT=2;UNTIL=20260331", [10, 17]),
        ("COUNT=9;UNTIL=20260318", [10, 17]),
    ],
)
def test_a_series_includes_dtstart_and_ends_at_the_earlier_of_count_and_until(rule, expected):
    assert days(imported(ics(f"{ONCE} RRULE:FREQ=WEEKLY;{rule}")), "UTC") == expected


def test_events_with_the_same_uid_and_version_are_all_imported():
    later = "DTSTART:20260317T220000Z DURATION:PT4H"
    assert starts(later, ONCE) == ["03-10 22:00", "03-17 22:00"]
    assert starts(later, ONCE, f"{ONCE} STATUS:CANCELLED") == ["03-17 22:00"]


def test_the_later_dtstamp_wins_between_events_with_the_same_sequence_number():
    content = ics(f"{ONCE} DTSTAMP:20260302T080000Z", f"{WEEKLY} DTSTAMP:20260301T080000Z")
    assert periods(imported(content)) == ["03-10 22:00 4h"]
    assert ["other versions" in entry.note for entry in entries_of(content, "").values()] == [True]


def test_unfolded_description_lines_stay_in_the_description():
    text = "DESCRIPTION:New~card. Expect~cuts. Duration:~two~hours End:~04:00 https://example.org Status:~cancelled"
    [window] = imported(ics(f"{text} {ONCE} X-NOTE:a b Summary:work")).values()
    assert (
        window["description"].splitlines()
        == text.removeprefix("DESCRIPTION:").replace(" ", "\n").replace("~", " ").splitlines()
    )
    assert (window["reason"], periods({"w": window})) == ("work", ["03-10 22:00 4h"])


@pytest.mark.parametrize("end", ["", "DTEND:20260310T220000Z", "DURATION:PT0S RRULE:FREQ=DAILY"])
def test_an_event_of_no_length_is_left_out_with_a_note(end):
    content = ics(f"DTSTART:20260310T220000Z {end}")
    assert imported(content) == {}
    assert ["no length" in entry.note for entry in entries_of(content, "").values()] == [True]


def defined_zone(name, winter, summer, begins="BYDAY=-1SU;BYMONTH=3", ends="BYDAY=-1SU;BYMONTH=10"):
    observance = "BEGIN:{0} DTSTART:16010101T020000 TZOFFSETFROM:{1} TZOFFSETTO:{2} RRULE:FREQ=YEARLY;{3} END:{0}"
    standard, daylight = ("STANDARD", summer, winter, ends), ("DAYLIGHT", winter, summer, begins)
    return f"BEGIN:VTIMEZONE TZID:{name} {observance.format(*standard)} {observance.format(*daylight)} END:VTIMEZONE"


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("europe/PARIS", ["03-22 21:00", "03-29 20:00"]),
        ("romance~standard~time", ["03-22 21:00", "03-29 20:00"]),
        ("Custom", ["03-22 21:00", "03-29 20:00"]),
        ("Custom~1", ["03-22 22:00", "03-29 21:00"]),
        ("East", ["03-23 02:00", "03-30 02:00"]),
        ("Fixed", ["03-22 16:30", "03-29 16:30"]),
    ],
)
def test_a_zone_is_found_by_its_name_in_any_case_or_by_its_definition(name, expected):
    zones = (
        defined_zone("Custom", "+0100", "+0200"),
        defined_zone("Custom~1", "+0000", "+0100"),
        defined_zone("East", "-0500", "-0400", "BYDAY=2SU;BYMONTH=3", "BYDAY=1SU;BYMONTH=11"),
        "BEGIN:VTIMEZONE TZID:Fixed BEGIN:STANDARD DTSTART:16010101T000000 TZOFFSETFROM:+0530 TZOFFSETTO:+0530",
        "END:STANDARD END:VTIMEZONE",
    )
    event = f'DTSTART;TZID="{name}":20260322T220000 DTEND;TZID="{name}":20260322T230000 RRULE:FREQ=WEEKLY;COUNT=2'
    # Tunis has the winter offset of Paris, but no summer time.
    assert starts(event, head=" ".join(zones), timezone="Africa/Tunis") == expected


def test_invalid_time_zone_definition_is_reported():
    content = ics("DTSTART;TZID=Odd:20260322T220000 DURATION:PT1H", head=defined_zone("Odd", "one", "two"))
    assert ["TZID: 'Odd'" in entry.problem for entry in entries_of(content, "UTC").values()] == [True]


def from_17th(change):
    return f"RECURRENCE-ID;RANGE=THISANDFUTURE:20260317T220000Z {change}"


A_DAY_LATER = from_17th("DTSTART:20260318T200000Z DURATION:PT1H")


@pytest.mark.parametrize(
    ("series", "changes", "expected"),
    [
        ("RRULE:FREQ=WEEKLY;COUNT=3", [A_DAY_LATER], ["10 22:00 4h", "18 20:00 1h", "25 20:00 1h"]),
        (
            "RRULE:FREQ=WEEKLY;BYDAY=TU,SU;UNTIL=20260324T220000Z EXDATE:20260315T220000Z,20260322T220000Z",
            [A_DAY_LATER],
            ["10 22:00 4h", "18 20:00 1h", "25 20:00 1h"],
        ),
        ("RDATE:20260317T220000Z,20260320T220000Z", [A_DAY_LATER], ["10 22:00 4h", "18 20:00 1h", "21 20:00 1h"]),
        ("RRULE:FREQ=DAILY;COUNT=1 RDATE:20260317T220000Z", [A_DAY_LATER], ["10 22:00 4h", "18 20:00 1h"]),
        ("RRULE:FREQ=WEEKLY", [from_17th("STATUS:CANCELLED")], ["10 22:00 4h"]),
        (
            "RRULE:FREQ=WEEKLY;COUNT=4",
            [A_DAY_LATER, "RECURRENCE-ID;VALUE=DATE:20260324 STATUS:CANCELLED"],
            ["10 22:00 4h", "18 20:00 1h", "01 20:00 1h"],
        ),
        (
            "RRULE:FREQ=WEEKLY;COUNT=3",
            ["RECURRENCE-ID;RANGE=THISANDFUTURE:20260310T220000Z STATUS:CANCELLED", A_DAY_LATER],
            ["18 20:00 1h", "25 20:00 1h"],
        ),
        (
            "RRULE:FREQ=WEEKLY",
            [f"{A_DAY_LATER} RRULE:FREQ=DAILY;COUNT=2"],
            ["10 22:00 4h", "18 20:00 1h", "19 20:00 1h"],
        ),
    ],
)
def test_a_change_to_all_later_periods_splits_the_series(series, changes, expected):
    assert [period[3:] for period in periods(imported(ics(f"{ONCE} {series}", *changes), "UTC"))] == expected


def test_a_series_change_that_the_rrule_cannot_express_is_rejected():
    [entry] = entries_of(ics(f"{ONCE} RRULE:FREQ=MONTHLY;BYDAY=2TU,3TU", A_DAY_LATER), "").values()
    assert "begin a new one" in entry.problem


def test_moved_occurrences_from_an_older_version_of_a_series_are_outdated():
    [series_id] = entries_of(ics(WEEKLY), "")
    records = {series_id: ImportRecord(Version(2), "")}
    for events in ([WEEKLY, MOVED], [MOVED]):
        entries = entries_of(ics(*events), "")
        assert outdated_ids(entries, records) == set(entries)
    assert outdated_ids(entries_of(ics(f"SEQUENCE:2 {WEEKLY}", MOVED), ""), records) == set()


def test_a_reimported_event_counts_as_changed_if_its_times_differ_but_not_its_title():
    [(name, window)] = imported(ics(ONCE)).items()
    record = ImportRecord(Version(), digest_of(entries_of(ics(ONCE), "")[name]))
    events = (f"{ONCE} SUMMARY:new", ONCE.replace("4H", "5H"), f"{ONCE} RDATE:20260401T220000Z")
    assert [is_unchanged(entries_of(ics(event), "")[name], record, window) for event in events] == [True, False, False]
    assert not is_unchanged(entries_of(ics(ONCE), "")[name], record, None)


def test_reimport_keeps_a_window_ended_even_without_a_record_of_its_first_import():
    [(name, window)] = imported(ics(ONCE)).items()
    entry, stop = entries_of(ics(ONCE), "")[name], datetime(2026, 3, 10, 23, tzinfo=UTC)
    assert is_unchanged(entry, None, window | {"stop": stop, "updated": stop})
    assert not is_unchanged(entry, None, window | {"stop": stop, "updated": NOW}), "the event was extended"
    assert not is_unchanged(entry, None, window | {"start": NOW, "stop": stop, "updated": stop}), "it was moved"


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
def test_exported_window_round_trips_through_import(sent):
    there = {"w": stored("w", sent)}
    content = export(there["w"])
    assert imported(content, "", there) == there
    elsewhere = imported(content)
    assert periods(elsewhere) == periods(there)
    times = dict.fromkeys(("start", "stop", "rrule", "exceptions"))
    assert elsewhere["w"] | times == there["w"] | times


def test_whitespace_lost_in_export_does_not_count_as_a_change():
    there = {"w": stored("w", NIGHT | {"reason": "two\r\nlines "})}
    assert imported(export(there["w"]), "", there) == there


def test_export_includes_time_zone_ids_and_transitions():
    content = export(stored("w", EXPORTED[3]))
    assert "DTSTART;TZID=Europe/Paris:20260307T220000\r\n" in content
    assert "UNTIL=20260502T215959Z" in content
    [zone] = Calendar.from_ical(content).timezones
    changes = {start.dt for part in zone.subcomponents if "RDATE" in part for start in part["RDATE"].dts}
    assert {datetime(2026, 3, 29, 2), datetime(2026, 10, 25, 3)} <= changes


def test_an_exported_event_has_no_terminal_escapes():
    assert "\x1b" not in writing.event_of({"summary": "a\x1b[2J"})
