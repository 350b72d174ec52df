"""Invalid settings of a status page, and invalid subscriptions, are rejected with the name of the field."""

from base64 import b64encode

import pytest

from canopsis.core.status_pages.status_page import PublicService, StatusPage, check_logo_content
from canopsis.core.status_pages.subscribers import parse_address, parse_services
from canopsis.errors import InputError

PAGE = {"id": "p", "title": "P", "services": [PublicService(business_service="shop", name="Shop")]}


def data_url(media_type, content):
    return f"data:image/{media_type};base64,{b64encode(content).decode()}"


@pytest.mark.parametrize(
    "setting",
    [
        {"logo": "https://example.org/logo.png"},
        {"logo": "data:image/png;base64," + "A" * 80_000},
        {"color": "#123456; color: red"},
        {"embed_in": ["https://example.org/help"]},
        {"subscriber_domains": ["@example.org"]},
        {"public_url": "status.example.org"},
        {"public_url": "https://example.org/status-page/p"},
        {"mail_server": ""},
    ],
)
def test_an_invalid_setting_is_rejected(setting):
    with pytest.raises(InputError, match=f"^{next(iter(setting))}"):
        StatusPage(**PAGE, **setting).check()


@pytest.mark.parametrize(
    "address",
    ["a@localhost", "a@example..org", ".a@example.org", "a@example.org\nb@example.org", "=?utf-8?q?a?=@example.org"],
)
def test_an_invalid_address_is_rejected(address):
    with pytest.raises(InputError, match=r"^address"):
        parse_address(address)


def test_a_subscriber_can_follow_only_the_services_of_the_page():
    with pytest.raises(InputError, match="Use one of: shop"):
        parse_services(StatusPage(**PAGE), ["wiki"])


@pytest.mark.parametrize(
    ("field", "valid"), [("embed_in", "https://example.org"), ("subscriber_domains", "example.org")]
)
def test_an_error_in_a_list_names_the_invalid_item(field, valid):
    with pytest.raises(InputError, match=rf"^{field}\[1\]"):
        StatusPage(**PAGE, **{field: [valid, "example"]}).check()


@pytest.mark.parametrize(
    ("media_type", "content"),
    [
        pytest.param("png", b"\x89PNG\r\n\x1a\n", id="PNG"),
        pytest.param("png", b"\xff\xd8\xff\xe0", id="JPEG named logo.png"),
        pytest.param("svg+xml", b'<?xml version="1.0"?>\n<svg width="1"/>', id="SVG"),
        pytest.param("svg+xml", '<svg width="1"/>'.encode("utf-16"), id="SVG in UTF-16"),
    ],
)
def test_a_logo_is_accepted_only_if_its_content_is_an_image(media_type, content):
    check_logo_content(data_url(media_type, content))
    with pytest.raises(InputError, match=r"^logo.*not such an image"):
        check_logo_content(data_url(media_type, b"<html>404 Not Found</html>"))


def test_a_logo_that_cannot_be_decoded_is_rejected():
    with pytest.raises(InputError, match=r"^logo"):
        check_logo_content("data:image/png;base64,iVBOR")
