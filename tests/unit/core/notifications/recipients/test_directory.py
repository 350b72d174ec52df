"""How addresses lead to people's phones and browsers."""

from datetime import UTC, datetime

import pytest

from canopsis.core.notifications.recipients.directory import MAX_CACHED_AUDIENCES, Directory, PagingDefaults
from canopsis.core.notifications.recipients.receiver import Receiver, find_receiver
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.team import Team
from canopsis.core.role import Role
from canopsis.core.rules.rule import parse

ANN, BOB, DESK = "+33600000001", "+33600000002", "+33600000003"
CONTACTS = {
    "ann": Contact(id="ann", name="Ann", to=["phone"], phone=ANN),
    "bob": Contact(id="bob", to=["phone"], phone=BOB),
    "cy": Contact(id="cy", to=["phone"]),
}


@pytest.mark.parametrize(
    ("notifier", "settings", "numbers"),
    [("sms", {}, [[ANN], [BOB]]), ("twilio_voice", {}, [ANN, BOB]), ("sms", {"to": [DESK]}, [[DESK]])],
)
def test_a_receiver_uses_the_phone_of_each_contact_unless_it_has_a_number(notifier, settings, numbers):
    receivers = {"phone": Receiver(id="phone", notifier=notifier, settings=settings)}
    directory = Directory.of({"receiver": receivers, "contact": CONTACTS, "rota": {}, "notification-settings": {}})
    audience = directory.audience(["contact:ann", "contact:bob", "contact:cy"], (), 0)
    assert [find_receiver(name, receivers, CONTACTS).settings["to"] for name in audience.destinations] == numbers


def test_push_reaches_only_a_contact_who_exists_and_is_active():
    directory = Directory(receivers=(), contacts=CONTACTS, rotas={}, inactive={"bob"})
    audience = directory.audience(["push:ann", "push:bob", "push:nobody"], (), 0)
    assert [(destination.name, destination.label) for destination in audience.destinations.values()] == [
        ("push:ann", "Ann")
    ]
    assert [finding.detail for finding in audience.missing] == ["push:bob", "push:nobody"]


def test_alarms_with_many_different_owners_do_not_grow_the_cache_without_limit():
    directory = Directory(receivers=["room"], contacts={}, rotas={})
    first = directory.audience(["room"], (), 0)
    assert directory.audience(["room"], (), 0) is first
    for number in range(MAX_CACHED_AUDIENCES):
        directory.audience(["room"], [f"owner:{number}"], 0)
    assert directory.audience(["room"], (), 0) is not first


@pytest.mark.parametrize(
    ("to", "counting"), [(["apprise", "slack"], {"apprise"}), (["slack", "log"], {"slack"}), (["log"], {"log"})]
)
def test_a_chat_does_not_count_beside_a_declared_pager_nor_the_log_beside_a_chat(to, counting):
    receivers = {name: Receiver(id=name, notifier=name, pager=name == "apprise") for name in to}
    directory = Directory.of({"receiver": receivers, "contact": {}, "rota": {}, "notification-settings": {}})
    assert set(directory.audience(to, (), 0).counting) == counting


@pytest.mark.parametrize(
    ("notifier", "fields", "limit"), [("teams", {}, 4), ("teams", {"per_minute": 20}, 20), ("slack", {}, 10)]
)
def test_a_teams_receiver_gets_four_messages_a_minute_unless_it_sets_its_own_limit(notifier, fields, limit):
    assert Receiver(id="room", notifier=notifier, **fields).rate_limit == limit


@pytest.mark.parametrize("notifier", ["pagerduty", "jsm", "pushover"])
def test_a_pager_without_digests_gets_a_hundred_pages_within_a_minute_unless_it_sets_its_own_limit(notifier):
    assert Receiver(id="pager", notifier=notifier).rate_limit >= 100
    assert Receiver(id="pager", notifier=notifier, per_minute=10).rate_limit == 10


def rota_of(name):
    return Rota(id=name, members=[name], start=datetime(1970, 1, 1, tzinfo=UTC))


@pytest.mark.parametrize(("entity_id", "on_call"), [("component:db1", ["ann", "bob"]), ("component:web1", ["bob"])])
def test_the_default_fallback_leaves_out_people_whose_scope_excludes_the_alarm(entity_id, on_call):
    defaults = PagingDefaults(scopes={"ann": Role(id="db", rights=["alarms:read"], perimeter=["db*"]).scope()})
    contacts = {name: Contact(id=name, to=[f"{name}@example.org"]) for name in ("ann", "bob")}
    directory = Directory((), contacts, {name: rota_of(name) for name in contacts}, defaults=defaults)
    assert [list(tier) for tier in directory.fallback_tiers(0, [entity_id], ()) if tier] == [
        [f"rota:{name}"] for name in on_call
    ]


def test_a_contact_with_the_id_of_a_team_does_not_replace_its_rota():
    contacts = {name: Contact(id=name, to=[f"{name}@example.org"]) for name in ("ann", "db")}
    directory = Directory((), contacts, {"ann": rota_of("ann")}, teams={"db": Team(id="db", rota=["ann"])})
    assert directory.audience(["alarm:team"], ["team:db"], 0).destinations.keys() == {
        "ann@example.org",
        "db@example.org",
    }


def test_a_name_cannot_bring_line_breaks_or_escape_sequences_into_messages():
    person = parse(Contact, {"id": "ann", "name": "Ann\nBcc:\x1b[2J", "to": ["ann@example.org"]})
    assert Directory((), {"ann": person}, {}).audience(["contact:ann"], (), 0).people == ["Ann Bcc: [2J"]
