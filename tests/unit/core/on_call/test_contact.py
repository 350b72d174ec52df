"""Contacts and their channels."""

import pytest

from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError
from tests.unit.core.on_call.test_shifts import at


def contact(**fields):
    return parse(Contact, {"id": "ann", "to": ["ann@example.org"]} | fields)


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"phone": "0612345678"}, "phone"),
        ({"remind": ["5m", "4m"]}, "remind[1]"),
        ({"remind": ["30d", "31d"]}, "remind[1]"),
        ({"own_fields": ["phone", "to"]}, "own_fields[1]"),
        ({"to": ["push:ann"]}, "to[0]"),
        ({"to": ["rota:ops"], "channels": [{"to": "sms"}]}, "to[0]"),
        ({"channels": [{"to": "push:ann"}, {"to": "push:bob"}]}, "channels[1].to"),
        ({"channels": [{"to": "my phone"}]}, "channels[0].to"),
        ({"channels": [{"to": "sms", "hours": ["Sat"]}]}, "timezone"),
        ({"channels": [{"to": "sms", "hours": ["Sat", "late"]}], "timezone": "UTC"}, "channels[0].hours[1]"),
    ],
)
def test_an_invalid_contact_is_rejected_with_its_field(fields, field):
    with pytest.raises(InputError) as raised:
        contact(**fields)
    assert raised.value.field == field


def test_a_contact_belongs_to_the_user_with_its_id_unless_it_names_another():
    assert (contact().user_name, contact(user="amartin").user_name) == ("ann", "amartin")


def test_the_addresses_of_a_contact_include_its_channels():
    assert contact(channels=[{"to": "sms"}]).addresses() == {"to[0]": "ann@example.org", "channels[0].to": "sms"}


@pytest.mark.parametrize(
    ("state", "time", "is_used"), [(2, "07:30Z", True), (1, "07:30Z", False), (2, "19:30Z", False)]
)
def test_a_channel_is_used_only_for_its_states_and_in_its_local_hours(state, time, is_used):
    channel = Channel(to="call", states=["critical"], hours=["08:00-20:00"])
    assert channel.matches(state, at(f"2026-01-05T{time}"), "Europe/Paris") is is_used


@pytest.mark.parametrize(
    "typed", ["+33 6 39 98 00 00", "+33 (0)6.39.98.00.00", "(+33) 639-980-000", "\u202a+33\u00a0639980000\u202c"]
)
def test_a_phone_number_may_have_spaces_and_punctuation(typed):
    assert contact(phone=typed).phone == "+33639980000"
