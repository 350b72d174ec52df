"""Who the address of a rota resolves to. Ann is on call, and Bob is second."""

import pytest

from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.on_call.contact import Contact
from tests.unit.core.on_call.test_shifts import OPS, at, rota

NOW = at("2026-03-24T12:00Z")
CONTACTS = {
    "a": Contact(id="a", name="Ann", to=["ann@example.org", "desk"]),
    "b": Contact(id="b", name="Bob", to=["bob@example.org"]),
    "d": Contact(id="d", name="Di", to=["di@example.org", "desk"]),
}


def resolve(*addresses, inactive=(), **rota_fields):
    stored = {
        "receiver": {"desk": Receiver(id="desk", notifier="slack")},
        "contact": CONTACTS,
        "rota": {"ops": rota(members=["a", "b"], **rota_fields)},
        "notification-settings": {},
    }
    return Directory.of(stored, inactive=inactive).audience(addresses, (), NOW)


def test_a_shadow_is_paged_with_the_first_on_call_but_does_not_count_as_reaching_anybody():
    audience = resolve("rota:ops", layers=[{"members": ["d"], "start": OPS["start"], "shadow": True}])
    assert set(audience.destinations) == {"ann@example.org", "desk", "di@example.org"}
    assert set(audience.counting) == {"ann@example.org", "desk"}


@pytest.mark.parametrize(
    ("address", "reason"),
    [("rota:ops/2", Verdict("inactive", "contact:b")), ("rota:ops/3", Verdict("gap", "rota:ops/3"))],
)
def test_a_gap_in_a_rota_is_blamed_on_a_disabled_member_only_if_it_is_their_turn(address, reason):
    assert resolve(address, inactive={"b"}).missing == [reason]


def test_a_person_who_is_on_call_and_also_named_directly_is_listed_once_and_not_only_for_the_shift():
    audience = resolve("rota:ops", "contact:a")
    assert audience.people == ["Ann"]
    assert [destination.via_rota for destination in audience.destinations.values()] == [False, False]
