"""Which push services a browser may subscribe with."""

import json
from base64 import urlsafe_b64decode

import pytest

from canopsis.core.push import check_endpoint, push_address, push_contact_id
from canopsis.errors import InputError
from canopsis.outbound.push import build_authorization, generate_site_key

APPLE = "https://web.push.apple.com/t0ken"


def test_the_services_of_a_site_replace_the_default_ones():
    check_endpoint(APPLE, [])
    check_endpoint("https://push.example.org:8443/t0ken", ["*.example.org:8443"])
    with pytest.raises(InputError, match="push_services"):
        check_endpoint(APPLE, ["*.example.org:8443"])


@pytest.mark.parametrize(
    "origin", ["http://push.example.org", "https://push.example.org.test", "https://push.example.org@other.test"]
)
def test_another_endpoint_is_rejected_without_showing_its_secret(origin):
    with pytest.raises(InputError) as raised:
        check_endpoint(f"{origin}/t0ken", ["push.example.org"])
    assert "t0ken" not in str(raised.value)


def test_the_service_of_chromium_is_allowed_by_default():
    check_endpoint("https://jmt17.google.com/fcm/send/t0ken", [])


@pytest.mark.parametrize("host", ["ops.example.com", "ops.local", "ops.acme.internal", "ops", "192.0.2.1", "[::1]"])
def test_the_token_names_the_site_only_if_its_host_can_be_public(host):
    header = build_authorization(generate_site_key(), endpoint=APPLE, console_url=f"https://{host}:8443/console", now=0)
    claims = json.loads(urlsafe_b64decode(header.split(".")[1] + "=="))
    assert claims["sub"] == (f"https://{host}" if host.endswith(".com") else "https://example.org")


def test_the_push_address_of_a_contact_leads_back_to_that_contact():
    assert push_address("alice") == "push:alice"
    assert push_contact_id("push:alice") == "alice"
