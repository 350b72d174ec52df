"""Who the addresses of a team reach."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.on_call.addresses import address_of
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.team import Team
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError, InvalidRule

START = datetime(2030, 1, 7, tzinfo=UTC)
DIRECTORY = Directory(
    receivers=(),
    contacts={name: Contact(id=name, to=[f"{name}@example.org"]) for name in ("ann", "bob", "boss", "db")},
    rotas={"net": Rota(id="net", members=["ann", "bob"], start=START)},
    teams={
        "net": Team(id="net", members=["ann", "bob"], rota="net", manager="boss"),
        "web": Team(id="web", members=["ann", "bob"]),
        "db": Team(id="db", rota="net"),
    },
)


@pytest.mark.parametrize(
    ("address", "team", "reached"),
    [
        ("alarm:team", "net", "ann"),
        ("alarm:team/2", "net", "bob"),
        ("alarm:team/manager", "net", "boss"),
        ("alarm:team/members", "net", "ann bob"),
        ("team:net/2", "web", "bob"),
        ("alarm:team", "web", "ann bob"),
        ("alarm:team/2", "web", ""),
        ("alarm:team/manager", "web", ""),
        ("alarm:team", "db", "db ann"),
        ("alarm:team/1", "db", "ann"),
        ("alarm:team/2", "unknown", ""),
        ("team:unknown", "net", ""),
    ],
)
def test_a_team_recipient_resolves_to_people_or_is_reported_as_missing(address, team, reached):
    audience = DIRECTORY.audience([address], [f"team:{team}"], START.timestamp() + 60)
    assert (audience.people, bool(audience.missing)) == (reached.split(), not reached)


def test_resolved_team_recipients_expire_at_the_next_rota_handover():
    audience = DIRECTORY.audience(["alarm:team"], ["team:net"], START.timestamp() + 60)
    assert audience.destinations["ann@example.org"].via_rota
    assert audience.valid_until == START.timestamp() + 7 * 86_400


@pytest.mark.parametrize(("hour", "reached", "until"), [(9, "ann", 20), (21, "bob", 32)])
def test_a_team_with_two_rotas_reaches_the_one_that_has_somebody_and_has_no_gap(hour, reached, until):
    rotas = {
        "day": Rota(id="day", members=["ann"], start=START, hours=["08:00-20:00"]),
        "night": Rota(id="night", members=["bob"], start=START, hours=["20:00-08:00"]),
    }
    directory = replace(DIRECTORY, rotas=rotas, teams={"net": Team(id="net", members=["boss"], rota=list(rotas))})
    audience = directory.audience(["alarm:team"], ["team:net"], START.timestamp() + hour * 3600)
    assert (audience.people, audience.missing) == ([reached], [])
    assert audience.valid_until == START.timestamp() + until * 3600


@pytest.mark.parametrize("text", ["team:", "team:net/0", "team:net/boss", "alarm:owner/2", "alarm:team/"])
def test_an_invalid_address_is_rejected(text):
    with pytest.raises(InputError):
        address_of(text)


@pytest.mark.parametrize(("fields", "field"), [({}, "members"), ({"rota": "a b"}, "rota")])
def test_an_invalid_team_is_rejected_with_its_field(fields, field):
    with pytest.raises(InvalidRule, match=field):
        parse(Team, {"id": "t"} | fields)


@pytest.mark.parametrize(("field", "entries"), [("members", ["ann", ""]), ("rota", ["net", ""])])
def test_an_empty_entry_in_a_team_is_rejected(field, entries):
    with pytest.raises(InvalidRule, match="without empty entries") as raised:
        parse(Team, {"id": "t", field: entries})
    assert raised.value.field == field
