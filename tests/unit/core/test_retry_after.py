"""Parsing the Retry-After header."""

import pytest

from canopsis.core.retry_after import seconds_to_wait


@pytest.mark.parametrize(
    ("given", "seconds"),
    [(" 7", 7), ("Thu, 01 Jan 1970 00:02:00 GMT", 60), ("Thu, 01 Jan 1970 00:00:01 GMT", 0), ("soon", None)],
)
def test_retry_after_accepts_seconds_or_an_http_date(given, seconds):
    assert seconds_to_wait(given, 60.0) == seconds
