"""Addresses and phone numbers are masked, and the rest of a receipt stays readable."""

import pytest

from canopsis.core.notifications.recipients.address_masking import mask_addresses


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        ("told: ann@example.org, chat, bob.b+oncall@mail.example.org.", "told: a***@***, chat, b***@***."),
        ("550 5.1.10 <émile@example.org>: no such user", "550 5.1.10 <é***@***>: no such user"),
        ("400 bad ann%40example.org", "400 bad a***@***"),
        ("not for +15555550100: HTTP 400; 0655550100: 200 OK", "not for ***: HTTP 400; ***: 200 OK"),
        ('{"to": "(555) 555-0100", "cc": "06.55.55.01.00"}', '{"to": "***", "cc": "***"}'),
        ("4711: 200 OK; not for 4712: HTTP 503: busy", "***: 200 OK; not for ***: HTTP 503: busy"),
        ("112", "***"),
        ("192.168.100.12:8025 took longer than 10 s", "192.168.100.12:8025 took longer than 10 s"),
    ],
)
def test_addresses_are_masked_in_any_usual_spelling(text, masked):
    assert mask_addresses(text) == masked
