"""A new name or mail address in a person's login reaches their contact, and the other way round."""

import pytest

from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.people.profile import Profile, choose_mail, follow_contact, follow_login

OLD, NEW, PAGER = "ann@example.org", "ann.lee@example.org", "1234@pager.example.org"
LOGIN = Profile("Ann Lee", OLD)


def contact(*addresses, name="Ann Lee", **fields):
    return Contact(id="ann", name=name, to=list(addresses), **fields)


@pytest.mark.parametrize(("addresses", "mail"), [([PAGER, OLD], OLD), (["sms"], OLD), (["sms", NEW, PAGER], NEW)])
def test_a_person_has_the_address_of_their_login_unless_their_contact_has_only_others(addresses, mail):
    assert choose_mail(contact(*addresses), OLD) == mail


@pytest.mark.parametrize(
    ("before", "is_main", "after"),
    [
        pytest.param([OLD.upper(), "sms"], True, [NEW, "sms"], id="replaced"),
        pytest.param([OLD, NEW], True, [NEW], id="not repeated"),
        pytest.param([PAGER], True, [NEW, PAGER], id="added beside a pager gateway"),
        pytest.param(["sms"], True, ["sms"], id="not paged by mail"),
        pytest.param([OLD], False, [NEW], id="further contact"),
        pytest.param([PAGER], False, [PAGER], id="further contact with its own address"),
    ],
)
def test_pages_follow_the_new_address_of_a_login(before, is_main, after):
    assert follow_login(contact(*before), LOGIN, Profile("Ann Lee", NEW), is_main=is_main).to == after


def test_a_ladder_follows_the_new_address_and_keeps_its_delays():
    before = contact("sms", channels=[Channel(to="sms"), Channel(to=OLD, after="2m")])
    after = follow_login(before, LOGIN, Profile("Ann Lee", NEW), is_main=True)
    assert after.channels == [Channel(to="sms"), Channel(to=NEW, after="2m")]


def test_the_first_address_of_a_login_replaces_that_of_its_contact():
    assert follow_login(contact(OLD), Profile("Ann Lee", ""), Profile("Ann Lee", NEW), is_main=True).to == [NEW]


@pytest.mark.parametrize("login", [Profile("", ""), Profile("Ann Lee", "not an address")])
def test_a_removed_or_invalid_value_of_a_login_leaves_the_contact_as_it_is(login):
    assert follow_login(contact(OLD), LOGIN, login, is_main=True) == contact(OLD)


@pytest.mark.parametrize(
    ("name", "is_main", "expected"), [("Ann", True, "Ann Roy"), ("Ann Lee", False, "Ann Roy"), ("Ann", False, "Ann")]
)
def test_renaming_a_login_renames_its_contacts_except_a_secondary_one_with_its_own_name(name, is_main, expected):
    assert follow_login(contact(OLD, name=name), LOGIN, Profile("Ann Roy", OLD), is_main=is_main).name == expected


@pytest.mark.parametrize(
    ("edited", "login"),
    [
        pytest.param(contact(NEW, PAGER, name="Ann Roy"), Profile("Ann Roy", NEW), id="name and address replaced"),
        pytest.param(contact(OLD, NEW), LOGIN, id="other address replaced"),
        pytest.param(contact(PAGER, name=""), LOGIN, id="name and address removed"),
    ],
)
def test_editing_a_contact_changes_the_login_only_where_a_shared_value_is_replaced(edited, login):
    assert follow_contact(LOGIN, contact(OLD, PAGER), edited) == login
