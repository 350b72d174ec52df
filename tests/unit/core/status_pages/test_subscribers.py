"""Who can subscribe to a status page, and who receives its mail."""

import pytest
from msgspec.structs import replace

from canopsis.core.status_pages.status_page import PublicService, StatusPage
from canopsis.core.status_pages.subscribers import (
    SignUp,
    Subscriber,
    audience_of,
    parse_address,
    parse_services,
    subscriber_id,
)

SERVICES = [PublicService(business_service=service_id, name="Website") for service_id in ("shop", "wiki")]
PAGE = StatusPage(id="p", title="P", services=SERVICES, access="link", subscriptions=True)
ANN = Subscriber(id="s", address="ann@example.org", token="t", confirmed=1, audience=audience_of(PAGE, "key"))


@pytest.mark.parametrize(
    ("settings", "link_key", "receives"),
    [
        ({}, "key", True),
        ({}, "renewed", False),
        ({"access": "public"}, "renewed", True),
        ({"access": "private"}, "key", False),
        ({"access": "off"}, "key", False),
        ({"subscriptions": False}, "key", False),
        ({"subscriber_domains": ["Example.org"]}, "key", True),
        ({"subscriber_domains": ["ample.org"]}, "key", False),
    ],
)
def test_a_visitor_receives_mail_only_while_they_could_sign_up(settings, link_key, receives):
    assert ANN.receives_updates(replace(PAGE, **settings), link_key) == receives


def test_an_address_added_by_an_administrator_receives_the_mail_of_a_private_page():
    assert replace(ANN, added_by="root").receives_updates(replace(PAGE, access="private"), "renewed")


def test_a_sign_up_must_be_confirmed_within_48_hours_and_before_the_link_is_renewed():
    sign_up = SignUp(at=0, services=[], language="en", audience=ANN.audience)
    visitor = replace(ANN, confirmed=None, sign_up=sign_up)
    assert not visitor.receives_updates(PAGE, "key")
    assert visitor.valid_sign_up(PAGE, "key", 48 * 3600 - 1) == sign_up
    assert visitor.valid_sign_up(PAGE, "key", 48 * 3600) is None
    assert visitor.valid_sign_up(PAGE, "renewed", 1) is None


def test_a_mailbox_is_listed_once_on_each_page():
    assert subscriber_id("p", parse_address(" Ann@Example.org ")) == subscriber_id("p", ANN.address)
    assert subscriber_id("p", ANN.address) != subscriber_id("other", ANN.address)


def test_choosing_all_services_also_follows_future_ones():
    assert parse_services(PAGE, ["wiki"]) == ["wiki"]
    assert parse_services(PAGE, ["wiki", "shop"]) == []


def test_the_form_distinguishes_services_without_showing_their_ids():
    shop, wiki = SERVICES
    assert shop.form_field != wiki.form_field
    assert "shop" not in shop.form_field
