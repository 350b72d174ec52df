"""Who is notified when a rota changes. Until Monday 30 March at 09:00 in Paris, Ann is on call and Bob is second."""

from msgspec import convert

from canopsis.core.notifications.shift_changes import KnownRota, RotaChange, as_deleted, encode_rota
from canopsis.core.on_call.absences import Absence, Attendance
from canopsis.core.on_call.contact import Contact
from tests.unit.core.on_call.test_shifts import OPS, at, rota, stand_in

NOW = at("2026-03-24T12:00Z")
NAMES = {"a": "Ann", "b": "Bob", "c": "Cy", "d": "Di", "m": "Max"}
CONTACTS = {key: Contact(id=key, name=name, to=["log"]) for key, name in NAMES.items()}


def notices(before, after):
    known = before and KnownRota(1.0, encode_rota(before))
    change = RotaChange(known=known, rota=after, contacts=CONTACTS, managers=["m"], now=NOW)
    return dict(change.list_notices())


def subjects(before, after):
    return [notice.subject for notice in notices(before, after).values()]


def disable(stored, contact, absences=()):
    return Attendance.of(absences, NAMES.keys() - {contact}).apply(stored)


def test_removing_the_member_on_call_notifies_everybody_whose_place_changes():
    assert subjects(rota(), rota(members=["b", "c"], name="Operations")) == [
        "Ann is no longer on call for Operations",
        "Bob is now on call for Operations",
        "Cy is now second on call for Operations",
    ]


def test_a_coming_override_notifies_both_people_of_its_period():
    sent = notices(rota(), rota(overrides=[stand_in("d")]))
    period = "from Tue 24 Mar 18:00 CET until Wed 25 Mar 09:00 CET"
    assert {contact: (notice.subject, notice.text) for contact, notice in sent.items()} == {
        "a": ("The shifts of Ann for ops have changed", f"No longer on call {period}\nOn call now: Ann"),
        "d": ("The shifts of Di for ops have changed", f"On call {period}\nOn call now: Ann"),
    }


def test_an_edit_that_moves_no_shift_notifies_nobody():
    assert subjects(rota(), rota(name="Operations", announce=["room"])) == []


def test_a_new_shadow_is_notified():
    layer = {"members": ["d"], "start": OPS["start"], "shadow": True}
    assert subjects(rota(), rota(layers=[layer])) == ["Di is now a shadow for ops"]


def test_a_new_rota_notifies_only_who_is_on_call_and_a_deleted_one_everybody():
    assert subjects(None, rota()) == ["Ann is now on call for ops"]
    assert list(notices(rota(), as_deleted(KnownRota(1.0, encode_rota(rota()))))) == ["a", "b", "c"]


def test_disabling_a_member_notifies_the_stand_in_and_the_manager():
    sent = notices(rota(), disable(rota(), "a"))
    assert sent["b"].subject == "Bob is now on call for ops"
    assert sent["b"].text.startswith("The login of Ann is disabled or deleted.\nOn call from now until Mon 30 Mar 09")
    assert sent["m"].subject == "Ann can no longer be on call for ops"
    assert "\nBob is on call from now until Mon 30 Mar 09:00 CEST\n" in sent["m"].text


def test_the_manager_learns_that_nobody_is_left():
    alone = rota(members=["a"])
    assert "NOBODY is on call from now until further notice" in notices(alone, disable(alone, "a"))["m"].text


def test_disabling_the_holder_of_an_override_or_a_stand_in_notifies_the_next_member_and_the_manager():
    period = {"start": "2026-03-24T17:00:00Z", "stop": "2026-03-25T08:00:00Z"}
    absence = convert({"id": "leave", "contact": "a", "replacement": "d"} | period, Absence)
    for stored, absences in ((rota(overrides=[stand_in("d")]), []), (rota(), [absence])):
        sent = notices(disable(stored, "nobody", absences), disable(stored, "d", absences))
        assert "On call from Tue 24 Mar 18:00 CET until Wed 25 Mar 09:00 CET" in sent["b"].text
        assert sent["m"].subject == "Di can no longer be on call for ops"


def test_an_override_that_spans_a_handover_is_reported_as_one_period():
    period = {"start": "2026-03-29T18:00", "stop": "2026-03-31T09:00"}
    sent = notices(rota(overrides=[stand_in("m", **period)]), rota(overrides=[stand_in("d", **period)]))
    assert sent["d"].text == "On call from Sun 29 Mar 18:00 CEST until Tue 31 Mar 09:00 CEST\nOn call now: Ann"
