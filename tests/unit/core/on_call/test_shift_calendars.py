"""Shifts in iCalendar files, as calendars and on-call tools write them."""

from datetime import UTC, datetime

import pytest
from icalendar import Calendar

from canopsis.core.on_call import calendar_export
from canopsis.core.on_call.calendar_import import EventImportResult, ImportOptions, read
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.names import ContactMatcher
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import between, on_call
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError
from tests.support.shift_record import record_of

NOW = datetime(2026, 3, 20, tzinfo=UTC).timestamp()
DAY = 86_400
CONTACTS = [
    Contact(id="alice", name="Alice Martin", to=["am@example.org", "room"]),
    Contact(id="ajones", name="Alice Jones", to=["aj@example.org"]),
    Contact(id="zoe", name="Zoé; de la Tour, jr", to=["zoe@example.org"]),
    Contact(id="ops", to=["rota:ops"]),
    Contact(id="network", to=["network@example.org"]),
]
TIMES = "DTSTART:20260323T080000Z\nDTEND:20260330T070000Z"
BY_ZOE = "ORGANIZER:mailto:zoe@example.org\nATTENDEE:mailto:zoe@example.org"
OPS = {"id": "ops", "members": ["alice", "zoe", "ajones"], "start": "2026-03-23T09:00", "timezone": "Europe/Paris"}


def file_of(*events):
    return "\n".join(["BEGIN:VCALENDAR", *(f"BEGIN:VEVENT\n{event}\nEND:VEVENT" for event in events), "END:VCALENDAR"])


def import_shifts(content, days=366, **aliases):
    return read(
        content,
        ImportOptions(Period(NOW, NOW + days * DAY), "Europe/Paris", ContactMatcher(CONTACTS, aliases), 1, "me"),
    )


def spans(overrides):
    return [(override.contact, f"{override.start:%m-%d %H}", f"{override.stop:%m-%d %H}") for override in overrides]


@pytest.mark.parametrize(
    ("lines", "contact"),
    [
        ("SUMMARY:On Call - Alice Jones - ops", "ajones"),
        ("SUMMARY:On Call - A. M. - ops\nATTENDEE:am@example.org", "alice"),
        ("SUMMARY:Alice Martin (user) is on call for schedule: ops.", "alice"),
        ("SUMMARY:[L1] AJ@example.org", "ajones"),
        ("SUMMARY;LANGUAGE=fr-FR:Astreinte : ZOÉ", "zoe"),
        ("SUMMARY:Alice Jones on call", "ajones"),
        ("SUMMARY:Alice (ops)\nATTENDEE;ROLE=REQ-PARTICIPANT:MAILTO:am@example.org", "alice"),
        ('SUMMARY:Duty\nATTENDEE;CN="Alice Jones":mailto:private@example.net', "ajones"),
        ("ORGANIZER:mailto:am@example.org\nATTENDEE:mailto:am@example.org\nATTENDEE:mailto:zoe@example.org", "zoe"),
        ("ORGANIZER:mailto:am@example.org\nATTENDEE:mailto:am@example.org", "alice"),
        ("SUMMARY:Al (ops)", "alice"),
        ("SUMMARY:On Call - Al - ops", "alice"),
        ("SUMMARY:Network on call: Alice", "alice"),
        ("SUMMARY:On call: Network", "network"),
        ("SUMMARY:Alice: night 18:00", "alice"),
        ("SUMMARY:Alice de garde", "alice"),
        ("SUMMARY:Alice M. (Paris)", "alice"),
        ("SUMMARY:Jones\\, Alice", "ajones"),
        ("SUMMARY:Alice Okafor\nATTENDEE:mailto:am@example.org", "alice"),
        ("ATTENDEE;PARTSTAT=DECLINED:mailto:am@example.org\nATTENDEE:mailto:zoe@example.org", "zoe"),
        ("ATTENDEE;ROLE=OPT-PARTICIPANT:mailto:am@example.org\nATTENDEE:mailto:zoe@example.org", "zoe"),
    ],
)
def test_calendar_event_is_matched_to_a_contact(lines, contact):
    overrides, [result] = import_shifts(file_of(f"UID:1\n{TIMES}\n{lines}"), Al="alice")
    assert (spans(overrides), result.contact) == ([(contact, "03-23 08", "03-30 07")], contact)


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        (f"{TIMES}\nSUMMARY:On Call - Alice Smith - ops", "a contact's id"),
        (f"{TIMES}\nSUMMARY:On call: Alice Okafor", "may not be alice"),
        (f"{TIMES}\nSUMMARY:alice okafor on call", "may not be alice"),
        (f"{TIMES}\nSUMMARY:Okafor\\, Alice", "may not be alice"),
        (f"{TIMES}\nSUMMARY:Alice de Souza", "may not be alice"),
        (f"{TIMES}\nATTENDEE;CN=Alice:mailto:okafor@example.net", "a contact's id"),
        (f"{TIMES}\nSUMMARY:Network on call: Yann", "a contact's id"),
        (f"{TIMES}\nSUMMARY:Yann (network)", "may not be network"),
        (f"{TIMES}\nSUMMARY:Alice on call: network", "several contacts: alice and network"),
        (f"{TIMES}\nSUMMARY:Alice\nATTENDEE;PARTSTAT=DECLINED:mailto:am@example.org", "was declined by alice"),
        (f"{TIMES}\n{BY_ZOE}\nATTENDEE;PARTSTAT=DECLINED:mailto:am@example.org", "was declined by alice"),
        (f"{TIMES}\n{BY_ZOE}\nSUMMARY:On call: Yann", "a contact's id"),
        (f"{TIMES}\nSUMMARY:Alice / Zoe", "several contacts: alice and zoe"),
        (f"{TIMES}\nSUMMARY:Alice\nATTENDEE:mailto:zoe@example.org", "several contacts: alice and zoe"),
        (f"{TIMES}\nSUMMARY:Zoe\nRRULE:FREQ=SECONDLY", "rrule"),
        ("SUMMARY:Zoe", "DTSTART"),
        ("SUMMARY:Zoe\nDTSTART:19000101T000000Z\nDURATION:PT1H\nRRULE:FREQ=DAILY", "from 1970"),
        ("SUMMARY:Zoe\nDTSTART:20260401T000000Z\nDTEND:20260331T000000Z", "after start"),
    ],
)
def test_invalid_event_is_rejected_without_affecting_others(lines, reason):
    overrides, results = import_shifts(file_of(f"UID:1\n{lines}", f"UID:2\n{TIMES}\nSUMMARY:ajones"))
    assert [override.contact for override in overrides] == ["ajones"]
    assert [reason in result.reason for result in results if result.outcome == "refused"] == [True]


def test_recurring_shifts_respect_dst_moves_and_exceptions():
    zone = "TZID=Romance Standard Time"
    series = f"UID:1\nSUMMARY:Alice\nDTSTART;{zone}:20260314T180000\nDTEND;{zone}:20260315T090000\nRRULE:FREQ=WEEKLY"
    moved = f"UID:1\nRECURRENCE-ID;{zone}:20260404T180000\nSUMMARY:Zoe\nDTSTART;VALUE=DATE:20260404"
    overrides, results = import_shifts(file_of(moved, f"{series}\nEXDATE;{zone}:20260321T180000"), days=23)
    assert spans(overrides) == [
        ("alice", "03-28 17", "03-29 07"),
        ("zoe", "04-03 22", "04-04 22"),
        ("alice", "04-11 16", "04-12 07"),
    ]
    assert results == [EventImportResult("Alice", "matched", "alice", 2), EventImportResult("Zoe", "matched", "zoe", 1)]


def test_overlapping_shifts_are_resolved_by_higher_layer_and_then_by_later_start():
    night = "DTSTART:20260324T180000Z\nDURATION:PT12H"
    for events, first in (
        ([f"{night}\nSUMMARY:zoe", f"{TIMES}\nSUMMARY:alice"], "zoe"),
        ([f"{TIMES}\nSUMMARY:[L2] alice", f"{night}\nSUMMARY:[L1] zoe"], "alice"),
    ):
        overrides, _ = import_shifts(file_of(*(f"UID:shared\n{event}" for event in events)))
        assert (len(overrides), on_call(Rota(id="x", overrides=overrides), NOW + 5 * DAY)) == (2, [first])


def test_past_and_cancelled_events_need_no_matching_contact():
    past = "SUMMARY:Somebody who left\nDTSTART;VALUE=DATE:20200101"
    assert import_shifts(file_of(past, f"{TIMES}\nSTATUS:CANCELLED")) == (
        [],
        [EventImportResult("Somebody who left", "skipped")],
    )


def test_two_years_of_three_shifts_a_day_are_imported():
    shifts = (
        f"UID:{name}\nSUMMARY:{name}\nDTSTART:20260101T{hour}0000Z\nDURATION:PT8H\nRRULE:FREQ=DAILY"
        for name, hour in (("alice", "00"), ("zoe", "08"), ("ajones", "16"))
    )
    assert len(import_shifts(file_of(*shifts), days=731)[0]) == 3 * 731


def test_import_with_too_many_shifts_is_rejected():
    with pytest.raises(InputError, match="fewer days"):
        import_shifts(file_of("SUMMARY:zoe\nDTSTART:20260101T000000Z\nDURATION:PT1H\nRRULE:FREQ=HOURLY"))


def events(content):
    calendar_events = Calendar.from_ical(content).events
    return [(str(event["SUMMARY"]), f"{event.start:%m-%d %H}", f"{event.end:%m-%d %H}") for event in calendar_events]


def test_an_export_shows_gaps_and_imports_as_the_same_shifts():
    rota = parse(Rota, OPS | {"hours": ["Mon-Fri 18:00-09:00"]})
    record = record_of(rota, {contact.id: contact.name for contact in CONTACTS})
    content = calendar_export.of_rota(record, NOW)
    assert events(content)[1] == ("Nobody on call - ops", "03-13 17", "03-14 08")
    assert content == calendar_export.of_rota(record, NOW + DAY - 1)
    overrides, results = import_shifts(content)
    assert [result.outcome for result in results] == ["skipped", "matched", "matched", "matched"]
    firsts = [
        [(shift.start, shift.stop, shift.contacts[0]) for shift in between(one, NOW, NOW + 100 * DAY) if shift.contacts]
        for one in (rota, Rota(id="copy", overrides=overrides))
    ]
    assert firsts[0] == firsts[1]


def test_a_contacts_calendar_has_their_turns_as_first_and_second_in_every_rota():
    rotas = [parse(Rota, OPS), parse(Rota, OPS | {"id": "db", "members": ["zoe"], "start": "2026-03-25T00:00"})]
    assert events(calendar_export.of_contact("zoe", list(map(record_of, rotas)), NOW))[:4] == [
        ("Second on call - ops", "03-23 08", "03-30 07"),
        ("On call - db", "03-24 23", "09-16 00"),
        ("On call - ops", "03-30 07", "04-06 07"),
        ("Second on call - ops", "04-13 07", "04-20 07"),
    ]


def test_of_two_people_with_the_same_shift_one_takes_the_second_place():
    overrides, _ = import_shifts(file_of(f"UID:1\n{TIMES}\nSUMMARY:Alice Jones", f"UID:2\n{TIMES}\nSUMMARY:Zoé"))
    assert sorted(on_call(Rota(id="ops", overrides=overrides), NOW + 5 * DAY)) == ["ajones", "zoe"]
