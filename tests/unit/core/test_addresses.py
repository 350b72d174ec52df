"""Which URLs are safe to send secrets to."""

import pytest

from canopsis.core.addresses import is_safe_for_secrets


@pytest.mark.parametrize(
    ("url", "kept"),
    [
        ("https://a.example", True),
        ("ldaps://a.example", True),
        ("http://localhost:80", True),
        ("http://127.0.0.2/x", True),
        ("ldap://[::1]", True),
        ("http://a.example", False),
        ("ldap://192.0.2.1", False),
        ("http://localhost.evil.example", False),
        ("http://", False),
    ],
)
def test_url_is_safe_for_secrets_only_with_tls_or_on_localhost(url, kept):
    assert is_safe_for_secrets(url) is kept
