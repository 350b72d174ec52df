"""Which contacts and logins are one person."""

from dataclasses import replace

import pytest

from canopsis.core.on_call.contact import Contact
from canopsis.core.people.links import Login, find_pairs
from canopsis.core.people.names import make_id, make_id_of_login

LOGIN = Login(id="alee", name="Ann Lee", mail="ann@example.org")


def contact(**fields):
    return Contact(**{"id": "ann-lee", "name": "Ann Lee", "to": ["ann@example.org"]} | fields)


def doubts(contacts, logins, orphaned=()):
    return [pair.doubt for pair in find_pairs(contacts, logins, orphaned)]


@pytest.mark.parametrize("changes", [{}, {"mail": "Ann@Example.ORG"}, {"name": ""}, {"name": "LEE, A."}])
def test_one_verified_address_with_fitting_names_is_certain(changes):
    assert doubts([contact()], [replace(LOGIN, **changes)]) == [None]


@pytest.mark.parametrize(
    ("changes", "doubt"),
    [
        ({"is_mail_verified": False}, "unverified"),
        ({"name": "Bob Lee"}, "other-name"),
        ({"name": "Anna Lee"}, "other-name"),
        ({"mail": "other@example.org"}, "other-address"),
        ({"enabled": False}, "disabled"),
    ],
)
def test_a_login_that_differs_is_doubtful(changes, doubt):
    assert doubts([contact()], [replace(LOGIN, **changes)]) == [doubt]


def test_an_address_that_two_logins_or_two_contacts_share_is_doubtful():
    assert doubts([contact()], [LOGIN, Login(id="root", mail=LOGIN.mail)]) == ["shared-address"] * 2
    assert doubts([contact(), contact(id="ann-lee-2")], [LOGIN]) == ["shared-address"] * 2


def test_a_link_that_would_take_rights_from_the_links_in_a_page_is_doubtful():
    reader = replace(LOGIN, acts_everywhere=False)
    assert doubts([contact(to=["ann@example.org", "sms"])], [reader]) == ["rights"]
    # A link that is sent to the login's own address already has its rights.
    assert doubts([contact()], [reader]) == [None]


def test_the_contact_of_a_deleted_or_an_expected_login_is_not_taken_over():
    assert doubts([contact()], [LOGIN], orphaned=["ann-lee"]) == ["other-login"]
    assert doubts([contact(user="ann")], [LOGIN]) == ["other-login"]


def test_a_forwarding_contact_and_a_linked_one_are_in_no_pair():
    assert doubts([contact(to=["ann@example.org", "rota:ops"])], [LOGIN]) == []
    assert doubts([contact(user="alee")], [LOGIN]) == []


@pytest.mark.parametrize(
    ("name", "mail", "expected"),
    [
        ("Chloé Petit", "c@example.org", "chloe-petit"),
        ("王伟", "wei.wang@example.org", "wei-wang"),
        ("Søren 2", "soren@example.org", "soren"),
        ("", "ops+night@example.org", "ops-night"),
        ("王伟", "", "person"),
        ("Bob", "", "bob-3"),
        ("x" * 200, "", "x" * 64),
    ],
)
def test_an_id_is_made_from_the_name_or_else_the_address(name, mail, expected):
    assert make_id(name, mail, taken=["BOB", "bob-2"]) == expected


def test_a_login_in_another_script_gets_a_contact_named_after_its_address():
    assert make_id_of_login("王伟", "wei@example.org", taken=[]) == "wei"


@pytest.mark.parametrize(("login", "expected"), [("A.Lee", "A.Lee"), ("ann@corp", "ann_corp"), ("bob", "bob-2")])
def test_the_contact_of_a_login_is_named_after_it_as_far_as_an_id_allows(login, expected):
    assert make_id_of_login(login, "other@example.org", taken=["Bob"]) == expected


def test_a_pair_that_was_declared_to_be_two_people_is_no_longer_listed():
    assert doubts([contact()], [replace(LOGIN, distinct_from=["ann-lee"])]) == []
