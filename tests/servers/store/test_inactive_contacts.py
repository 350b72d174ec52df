"""The contact of a disabled or deleted user is not notified."""

import pytest

from canopsis.store import inactive_contacts
from canopsis.store.access import users
from canopsis.store.access.users import User
from tests.servers.store.paging_site import TO_SECOND, PagingSite, at


@pytest.fixture
def site(store):
    site = PagingSite(store)
    site.add_recipients()
    site.save("rota", "ops", members=["ann"], start="2020-01-06T09:00:00Z")
    users.save(store, User(name="ann"))
    return site


def disable(db, name):
    users.save(db, User(name=name, enabled=False))


def delete(db, name):
    users.change(db, name, lambda _old: None)


def recipients(messages):
    return [message.split()[0] for message in messages]


@pytest.mark.parametrize("remove", [disable, delete])
def test_an_open_alarm_escalates_at_once_when_the_user_on_call_is_removed(site, remove):
    site.rule(to=["rota:ops"], escalate=TO_SECOND)
    site.check(2)
    assert recipients(site.run(6)) == ["ann@example.org"]
    remove(site.db, "ann")
    assert recipients(site.run(2)) == ["second"]


@pytest.mark.parametrize("remove", [disable, delete])
def test_the_turn_of_a_removed_user_goes_to_the_next_member(site, remove):
    site.save("rota", "ops", members=["ann", "bob"], start=at(0))
    site.rule(to=["rota:ops"])
    remove(site.db, "ann")
    site.check(2)
    assert recipients(site.run(6)) == ["bob@example.org"]


def test_the_fallback_stands_in_for_a_disabled_user_until_the_user_is_enabled(site):
    site.rule(to=["rota:ops"])
    site.save("notification-settings", "default", fallback=["third"])
    disable(site.db, "ann")
    site.check(2)
    assert recipients(site.run(6)) == ["third"]
    users.save(site.db, User(name="ann"))
    assert recipients(site.run(2)) == ["ann@example.org"]


def test_a_deleted_user_is_notified_again_after_logging_in_through_a_provider(site):
    site.rule(to=["rota:ops"])
    delete(site.db, "ann")
    site.check(2)
    assert (site.run(6), site.alarm()["unnotified"]["reason"]) == ([], "inactive")
    users.admit(site.db, User(name="ann", source="ldap", subject="ann"))
    assert recipients(site.run(2)) == ["ann@example.org"]


def test_only_the_contacts_of_the_deleted_user_are_inactive_and_an_edit_does_not_change_that(site):
    site.save("contact", "ann", to=["first"], user="not-logged-in-yet")
    site.save("contact", "pager", to=["first"], user="ann")
    delete(site.db, "ann")
    site.save("contact", "pager", to=["second"], user="ann")
    assert inactive_contacts.find_ids(site.db) == ("pager",)
    site.save("contact", "pager", to=["second"])
    assert inactive_contacts.find_ids(site.db) == ()


def test_the_inactive_contact_warning_ends_when_nothing_references_the_contact(site):
    disable(site.db, "ann")
    assert [(document.id, document.state) for document in inactive_contacts.find_in_use(site.db, site.now)] == [
        ("ann", "disabled")
    ]
    site.save("rota", "ops", members=["bob"], start="2020-01-06T09:00:00Z")
    assert inactive_contacts.find_in_use(site.db, site.now) == []
