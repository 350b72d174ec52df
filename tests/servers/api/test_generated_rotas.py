"""For generated rotas, the screen, the calendar feeds and the pages agree with an oracle on who is on call."""

import os
from collections import Counter

import pytest
from icalendar import Calendar

from canopsis.store import fallback, rules
from canopsis.store.access import users
from tests.support.clocked import Clocked
from tests.support.rota_generator import DAY, HOUR, RotaGenerator, enter_case
from tests.support.rota_oracle import find_on_call

pytestmark = pytest.mark.long

PEOPLE = ["ann", "bob", "cy", "di", "eve", "fay", "gus"]
DAYS = 14
ROTAS = 200
FIRST_SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "0"))


def read_feed(site, query):
    events = Calendar.from_ical(site.call("GET", f"/on-call-calendar?{query}", role="reader").data).walk("VEVENT")
    return [(event["DTSTART"].dt.timestamp(), event["DTEND"].dt.timestamp(), str(event["SUMMARY"])) for event in events]


def titles_at(feed, moment):
    return [title for start, stop, title in feed if start <= moment < stop and title != "Nobody on call - ops"]


def list_paged(directory, address, moment):
    """Return the people whose delivery counts, and the others who get the page."""
    audience = directory.audience([address], (), moment)
    contacts = {name: destination.contact for name, destination in audience.destinations.items()}
    return [contacts.pop(name) for name in audience.counting], sorted(contacts.values())


def compare(site, seed):
    """Compare every hour and both sides of every change, and return what kinds of moment there were."""
    case = RotaGenerator(seed, PEOPLE, days=DAYS).make_layered("ops")
    site.now, until = case.now, case.now + DAYS * DAY
    steps = enter_case(site, case)
    for name in case.disabled:
        users.save(site.db, users.User(name=name, enabled=False))

    shifts = site.data("GET", f"/rotas/ops/shifts?from={case.now:.0f}&to={until:.0f}", role="reader")
    person = PEOPLE[seed % len(PEOPLE)]
    rota_feed, own_feed = read_feed(site, "rota=ops"), read_feed(site, f"contact={person}")
    directory = fallback.read_directory(site.db)
    edges = [edge for shift in shifts for edge in (shift["start"], shift["stop"] - 1)]
    moments = sorted({*range(int(case.now), int(until), HOUR), *edges})

    seen = Counter()
    for number, moment in enumerate(moments):
        order, shadows = find_on_call(case.rota, steps, case.disabled, moment)
        where = f"seed {seed} at {moment}: {case}"
        [shift] = (shift for shift in shifts if shift["start"] <= moment < shift["stop"])
        assert (shift["contacts"][:2], shift["shadows"]) == (order, shadows), where
        assert list_paged(directory, "rota:ops", moment) == (order[:1], shadows), where
        assert list_paged(directory, "rota:ops/2", moment) == (order[1:], []), where
        assert titles_at(rota_feed, moment) == [f"On call - {first.title()} - ops" for first in order[:1]], where
        titles = dict.fromkeys(shadows, "Shadow") | dict(zip(order, ("On call", "Second on call"), strict=False))
        assert titles_at(own_feed, moment) == ([f"{titles[person]} - ops"] if person in titles else []), where
        if number % 100 == 0:
            [duty] = site.data("GET", f"/on-call?at={moment:.0f}", role="reader")
            assert [duty[place]["id"] for place in ("first", "second") if duty[place]] == order, where
            assert [shadow["id"] for shadow in duty["shadows"]] == shadows, where
        seen.update([shift["reason"], *(["shadow"] if shadows else [])])

    for name in case.disabled:
        users.save(site.db, users.User(name=name))
    site.db[rules.COLLECTION].delete_many({"kind": {"$in": ["rota", "absence"]}})
    return seen


def test_the_screen_the_calendar_and_the_pages_agree_on_who_is_on_call(database, db):
    site = Clocked(database, db, 0)
    for name in PEOPLE:
        rules.put(db, rules.RuleUpdate("contact", {"id": name, "name": name.title(), "to": [f"{name}@example.org"]}))
    seen = sum((compare(site, seed) for seed in range(FIRST_SEED, FIRST_SEED + ROTAS)), Counter())
    print(f"{ROTAS} rotas; moments compared: {dict(seen)}")  # noqa: T201 - the result of the run
    assert seen.keys() == {"turn", "override", "off-hours", "gap", "shadow"}
