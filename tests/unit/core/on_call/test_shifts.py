"""Rotas: turns, hours, overrides and gaps, over both clock changes."""

from datetime import UTC, datetime
from itertools import groupby, pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.config_as_code.items import canonical_form
from canopsis.core.on_call import overrides, turns
from canopsis.core.on_call.duty import Person, duty_of
from canopsis.core.on_call.rota import MAX_OVERRIDES, Override, Rota
from canopsis.core.on_call.shifts import between, on_call
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError
from tests.support.shift_record import record_of

OPS = {"id": "ops", "members": ["a", "b", "c"], "start": "2026-03-23T09:00", "timezone": "Europe/Paris"}
HOUR, DAY = 3600, 86_400


def at(text):
    return datetime.fromisoformat(text).timestamp()


def rota(**more):
    return parse(Rota, OPS | more)


def stand_in(contact, start="2026-03-24T18:00", stop="2026-03-25T09:00", **more):
    return {"contact": contact, "start": start, "stop": stop} | more


def lengths(found, since, until):
    """Return who is on call, or why nobody is, and for how many hours."""
    listed = between(found, at(since), at(until))
    return [("".join(shift.contacts) or shift.reason, (shift.stop - shift.start) / HOUR) for shift in listed]


def test_members_rotate_and_the_next_member_is_second_on_call():
    assert lengths(rota(), "2026-03-23T07:00Z", "2026-04-13T08:00Z") == [
        ("gap", 1),
        ("abc", 167),
        ("bca", 168),
        ("cab", 168),
        ("abc", 1),
    ]


def test_a_handover_keeps_its_local_time_in_autumn():
    assert lengths(rota(), "2026-10-19T09:00+02:00", "2026-10-26T10:00+01:00") == [("abc", 169), ("bca", 1)]


def test_handover_in_a_dst_gap_happens_at_the_clock_change():
    daily = rota(start="2026-03-28T02:30", every="1d")
    assert lengths(daily, "2026-03-28T02:30+01:00", "2026-03-30T02:30+02:00") == [("abc", 23.5), ("bca", 23.5)]


def test_handover_in_a_repeated_dst_hour_happens_once():
    daily = rota(start="2026-10-24T02:30", every="1d")
    times = ("02:29+02:00", "02:30+02:00", "02:00+01:00", "02:30+01:00")
    assert [on_call(daily, at(f"2026-10-25T{clock_time}"))[0] for clock_time in times] == ["a", "b", "b", "b"]


def test_on_call_lookup_does_not_iterate_over_past_turns(monkeypatch):
    asked, real = [], turns.earliest
    monkeypatch.setattr(turns, "earliest", lambda *given: asked.append(given) or real(*given))
    assert on_call(rota(start="1976-01-01T00:00", every="1h"), at("2026-01-01T01:30+01:00"))[0] == "b"
    assert len(asked) == 1


def test_a_member_listed_twice_is_never_both_first_and_second_on_call():
    assert on_call(rota(members=["a", "a", "b"]), at("2026-03-24T00:00Z")) == ["a", "b"]


@pytest.mark.parametrize(
    ("hours", "since", "until", "found"),
    [
        (["Fri-Mon 22:00-06:00"], "03-28T12", "03-29T12", [("off-hours", 9), ("abc", 7), ("off-hours", 8)]),
        (["22:00 - 6:00"], "10-24T12", "10-25T12", [("off-hours", 8), ("abc", 9), ("off-hours", 7)]),
        (["Mon-Fri 18:00-09:00", "sat, sun"], "03-27T17", "03-30T00", [("abc", 53), ("off-hours", 2)]),
    ],
)
def test_rota_hours_respect_dst_changes(hours, since, until, found):
    assert lengths(rota(hours=hours), f"2026-{since}:00Z", f"2026-{until}:00Z") == found


@pytest.mark.parametrize(
    ("standing_in", "line"),
    [
        ([("x", 1)], "xbca"),
        ([("b", 1)], "bca"),
        ([("a", 1)], "abc"),
        ([("x", 2)], "axcb"),
        ([("a", 2)], "abc"),
        ([("x", 9)], "abcx"),
        ([("x", 1), ("y", 1)], "ybca"),
        ([("y", 2), ("x", 1)], "xycab"),
        ([("b", 1), ("a", 2)], "bac"),
    ],
)
def test_overridden_member_moves_to_the_last_position(standing_in, line):
    team_rota = rota(overrides=[stand_in(contact, place=place) for contact, place in standing_in])
    assert "".join(on_call(team_rota, at("2026-03-24T18:00+01:00"))) == line
    assert "".join(on_call(team_rota, at("2026-03-25T09:00+01:00"))) == "abc"


SPANS = st.tuples(st.sampled_from("abx"), st.integers(0, 60), st.integers(1, 30), st.integers(1, 3))


@given(st.sampled_from(["2026-03-28", "2026-10-24"]), st.sampled_from(["1h", "90m", "1d"]), st.lists(SPANS, max_size=4))
def test_listed_shifts_agree_with_the_on_call_lookup(day, every, spans):
    since = at(f"{day}T00:00Z")

    def text(hours):
        return datetime.fromtimestamp(since + hours * HOUR).astimezone().isoformat()

    standing_in = [stand_in(who, text(start), text(start + long), place=place) for who, start, long, place in spans]
    team_rota = rota(every=every, hours=["01:00-23:00"], overrides=standing_in)
    listed = list(between(team_rota, since + HOUR, since + 2 * DAY))
    assert (listed[0].start, listed[-1].stop) == (since + HOUR, since + 2 * DAY)
    assert all(one.start < one.stop == other.start for one, other in pairwise(listed))
    assert all(
        on_call(team_rota, shift.start) == shift.contacts == on_call(team_rota, shift.stop - 1) for shift in listed
    )


WEEKDAYS = {"start": "2026-03-23T09:00", "every": "1d", "hours": ["Mon-Fri 09:00-18:00"]}


def firsts(found, since="2026-03-23T00:00Z", until="2026-04-04T00:00Z"):
    return "".join(shift.contacts[0] for shift in between(found, at(since), at(until)) if shift.contacts)


def test_a_rota_can_skip_days_outside_its_hours_when_rotating_members():
    assert firsts(rota(**WEEKDAYS, turns="covered")) == "abcabcabca"
    assert firsts(rota(**WEEKDAYS, turns="all")) == "abcabbcabc"


def test_an_upgraded_rota_keeps_its_order_unless_a_member_would_never_be_on_call():
    assert firsts(rota(**WEEKDAYS)) == "abcabbcabc"
    assert firsts(rota(**WEEKDAYS, members=list("abcdefg"))) == "abcdefgabc"


@given(
    st.sampled_from(["1h", "5h", "12h", "1d", "2d", "3601"]),
    st.sampled_from([["Mon-Fri 09:00-18:00"], ["Sun 22:00-06:00", "Wed"], ["Sat,Sun", "Fri 18:00-09:00"]]),
    st.integers(0, 167),
)
def test_members_rotate_in_order_for_any_rota_hours(every, hours, start_hour):
    start = at("2026-03-23T00:00Z") + start_hour * HOUR
    typed = {"every": every, "hours": hours, "start": datetime.fromtimestamp(start, UTC), "timezone": "UTC"}
    team_rota = rota(**typed, members=[f"m{number}" for number in range(11)], turns="covered")
    shifts = [shift for shift in between(team_rota, start, start + 22 * DAY) if shift.contacts]
    order = [name for name, _ in groupby(shift.contacts[0] for shift in shifts)]
    assert order == [f"m{number % 11}" for number in range(len(order))]
    assert all(
        on_call(team_rota, shift.start) == shift.contacts == on_call(team_rota, shift.stop - 1) for shift in shifts
    )


def test_a_monthly_turn_changes_on_the_same_day_or_on_the_last():
    monthly_rota = rota(start="2026-01-31T09:00", every="1mo")
    shifts = between(monthly_rota, at("2026-02-01T00:00Z"), at("2026-05-01T00:00Z"))
    assert [f"{shift.contacts[0]} {datetime.fromtimestamp(shift.start, UTC):%m-%d %H}" for shift in shifts] == [
        *("a 02-01 00", "b 02-28 08", "c 03-31 07", "a 04-30 07")
    ]
    quarterly = rota(start="2026-01-01T09:00", every="3 months")
    assert [on_call(quarterly, at(f"2036-01-01T{hour}:00Z"))[0] for hour in ("07", "08")] == ["a", "b"]


def test_the_current_shift_ends_only_when_the_first_person_on_call_changes():
    duty = duty_of(record_of(rota(overrides=[stand_in("x", place=2)]), {"a": "Alice"}), at("2026-03-24T00:00Z"))
    assert (duty.first, duty.second, duty.next) == (Person("a", "Alice"), Person("b", "b"), Person("b", "b"))
    assert (duty.until, duty.gap) == (at("2026-03-30T09:00+02:00"), None)
    assert duty_of(record_of(rota(members=["a"])), at("2026-03-24T00:00Z")).until is None


def test_a_rota_without_members_has_nobody_on_call_outside_its_overrides():
    team_rota = parse(Rota, {"id": "x", "timezone": "Europe/Paris", "overrides": [stand_in("x")]})
    before, during = (duty_of(record_of(team_rota), at(f"2026-03-24T{hour}:00Z")) for hour in (12, 20))
    assert (before.first, before.next.id, before.gap.stop) == (None, "x", at("2026-03-24T18:00+01:00"))
    assert (during.second, during.next, during.gap.start) == (None, None, at("2026-03-25T09:00+01:00"))


@pytest.mark.parametrize(
    ("more", "field", "allowed"),
    [
        ({"start": None}, "start", "first handover"),
        ({"start": "2026-03-29T02:30"}, "start", "exists in Europe/Paris"),
        ({"start": "1970-01-01T00:00:00+05:00"}, "start", "from 1970"),
        ({"every": "monthly"}, "every", "1mo"),
        ({"every": "10m"}, "every", "1h to"),
        ({"hours": ["nights"]}, "hours[0]", "Mon-Fri"),
        ({"hours": [" "]}, "hours[0]", "Mon-Fri"),
        ({"members": ["a", "b@example.org"]}, "members[1]", "id of a contact"),
        ({"overrides": "x"}, "overrides", "array"),
        ({"overrides": ["x"]}, "overrides[0]", "object"),
        ({"overrides": [stand_in("a b")]}, "overrides[0].contact", "id of a contact"),
        ({"overrides": [stand_in("a", stop="tonight")]}, "overrides[0].stop", "local time"),
        ({"overrides": [stand_in("a", stop="2026-03-24T18:00:00.0001")]}, "overrides[0].stop", "after start"),
    ],
)
def test_invalid_rota_is_rejected_naming_the_field(more, field, allowed):
    with pytest.raises(InputError) as raised:
        rota(**more)
    assert (raised.value.field, allowed in raised.value.allowed) == (field, True)


def test_a_rota_is_exported_as_it_was_typed():
    assert canonical_form(rota(overrides=[stand_in("x")])) == OPS | {"overrides": [stand_in("x")]}


def test_a_past_override_no_longer_counts_as_a_reference_to_its_contact():
    team_rota = rota(members=["a"], overrides=[stand_in("x")])
    assert team_rota.contacts() == {"a": "members[0]", "x": "overrides[0].contact"}
    assert list(team_rota.contacts(at("2026-04-01T00:00Z"))) == ["a"]


def make_override(contact, start, stop, by="me", **more):
    times = [datetime.fromtimestamp(day * DAY).astimezone() for day in (start, stop)]
    return Override(contact=contact, start=times[0], stop=times[1], by=by, **more)


def test_repeated_override_is_deduplicated_and_takes_precedence():
    assert overrides.append_override(
        [make_override("a", 1, 2), make_override("b", 1, 2)], make_override("a", 1, 2)
    ) == [
        make_override("b", 1, 2),
        make_override("a", 1, 2),
    ]


def test_removing_an_override_keeps_its_elapsed_part():
    there = [
        make_override("past", 1, 2),
        make_override("running", 2, 4),
        make_override("declared", 2, 4, by=""),
        make_override("later", 5, 6),
    ]
    gone = [override for one in there for override in overrides.find_overrides(there, overrides.id_of(one), 3 * DAY)]
    assert overrides.remove_overrides(there, gone, 3 * DAY) == [
        make_override("past", 1, 2),
        make_override("running", 2, 3),
    ]


def test_import_replaces_imported_overrides_and_yields_to_manual_ones():
    same, second = make_override("same", 2, 4, imported=True), make_override("second", 5, 6, place=2, imported=True)
    there = [
        make_override("declared", 5, 6, by=""),
        same,
        second,
        make_override("old", 5, 6, imported=True),
        make_override("person", 5, 6),
    ]
    new = [same, make_override("new", 5, 6, imported=True)]
    merged_overrides = overrides.replace_imported(there, new, 3 * DAY)
    assert [override.contact for override in merged_overrides] == ["declared", "second", "same", "new", "person"]
    assert overrides.replace_imported(merged_overrides, new, 3 * DAY) == merged_overrides
    assert overrides.replace_imported(there, [], 3 * DAY) == there


def test_old_overrides_do_not_pile_up():
    there = [make_override("old", 1, 2), make_override("declared", 1, 2, by=""), make_override("recent", 30, 31)]
    assert overrides.prune_overrides(there, 40 * DAY) == there[1:]
    full = [make_override("later", 50, 51)] * MAX_OVERRIDES
    assert overrides.prune_overrides([there[2], *full], 40 * DAY) == full
    with pytest.raises(InputError, match="at most 5000"):
        overrides.prune_overrides([*full, make_override("more", 50, 51)], 40 * DAY)


def test_local_times_of_a_rota_without_a_zone_are_in_utc():
    ops = parse(Rota, {"id": "ops", "members": ["a"], "start": "2026-03-23T09:00", "overrides": [stand_in("b")]})
    assert (ops.start.timestamp(), ops.overrides[0].stop.timestamp()) == (at("2026-03-23T09Z"), at("2026-03-25T09Z"))


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"timezone": 2}, "timezone"),
        ({"layers": [{"members": ["b"], "start": "2026-03-23T09:00", "timezone": 2}]}, "layers[0].timezone"),
    ],
)
def test_the_error_for_a_time_zone_that_is_not_text_names_the_timezone_field(fields, field):
    with pytest.raises(InputError) as caught:
        parse(Rota, {"id": "ops", "members": ["a"], "start": "2026-03-23T09:00"} | fields)
    assert caught.value.field == field
