"""Which push services a browser may subscribe with."""

import pytest

from canopsis.core.push import check_endpoint
from canopsis.errors import InputError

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
