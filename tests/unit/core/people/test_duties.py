"""The rotas, overrides and absences that rely on a person who is no longer paged."""

from datetime import UTC, datetime

import pytest

from canopsis.core.on_call.absences import Absence
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.layer import RotaLayer
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.people.duties import describe_duties, list_duties


def day(number):
    return datetime(2030, 1, number, 9, tzinfo=UTC)


def override(contact, first_day):
    return Override(contact=contact, start=day(first_day), stop=day(first_day + 1))


def absence(contact, replacement, first_day):
    return Absence(id="away", contact=contact, replacement=replacement, start=day(first_day), stop=day(first_day + 1))


def duties_of_ann(rotas=(), absences=()):
    contacts = {"bob": Contact(id="bob", name="Bob Durand", to=[])}
    return list_duties(["ann"], rotas=rotas, absences=absences, contacts=contacts, now=day(7).timestamp())


def test_the_warning_lists_the_turns_and_then_the_coming_duties_by_their_start():
    rotas = [
        Rota(id="db", members=["bob"], overrides=[override("ann", 9)]),
        Rota(id="ops", name="Operations", layers=[RotaLayer(members=["ann"])]),
    ]
    assert describe_duties("Ann Lee", duties_of_ann(rotas, [absence("bob", "ann", 7)])) == [
        (
            "Ann Lee is no longer paged, but takes turns in the rota Operations; "
            "stands in for Bob Durand from Mon 07 Jan 09:00 UTC to Tue 08 Jan 09:00 UTC; "
            "has an override in the rota db from Wed 09 Jan 09:00 UTC to Thu 10 Jan 09:00 UTC. "
            "Choose who takes over under People, or with canopsis people leave."
        )
    ]


@pytest.mark.parametrize(("contact", "first_day"), [("ann", 6), ("cy", 8)], ids=["ended", "somebody else's"])
def test_there_is_no_warning_without_a_running_or_coming_duty(contact, first_day):
    rota = Rota(id="db", members=["bob"], overrides=[override(contact, first_day)])
    assert describe_duties("Ann Lee", duties_of_ann([rota], [absence("bob", contact, first_day)])) == []


def test_an_absent_person_without_a_contact_is_shown_by_their_id():
    assert [duty.name for duty in duties_of_ann(absences=[absence("cy", "ann", 8)])] == ["cy"]
