"""When failed checks become an outage, and when it ends."""

import pytest

from canopsis.core.watchdog.findings import API_KEY, SITE
from canopsis.core.watchdog.outages import Outage, update_outages

FAILURES = {".": {}, "X": {SITE: ["down"]}, "h": {"host:h2": ["lost"]}, "B": {SITE: ["down"], "host:h2": ["lost"]}}
FAILURES["k"] = {API_KEY: ["rejected"]}


def play(checks, elapsed=10.0):
    """Return the beginnings and ends to report. Each character is one check."""
    outages, reports = [], []
    for number, character in enumerate(checks):
        outages = update_outages(outages, FAILURES[character], elapsed=elapsed, now=number * elapsed)
        for outage in outages:
            if outage.is_due and not outage.is_reported:
                outage.is_reported = True
                reports.append(outage.key)
        reports += [f"end of {outage.key}" for outage in outages if outage.has_ended]
        outages = [outage for outage in outages if not outage.has_ended]
    return reports


@pytest.mark.parametrize(
    ("checks", "expected"),
    [
        pytest.param("X" * 12 + "." * 9, [], id="less than two minutes"),
        pytest.param("X" * 13 + "." * 9, [SITE, "end of site"], id="two minutes"),
        pytest.param("X" * 500, [SITE], id="an hour"),
        pytest.param("XXXX.." * 9, [SITE], id="a crash loop"),
        pytest.param("XXXX....." * 9, [], id="restarts with long breaks"),
        pytest.param("X" * 13 + ".." + "X" * 13, [SITE], id="a short recovery"),
        pytest.param("B" * 20 + "." * 9, [SITE, "end of site"], id="a failed host that stops the site"),
        pytest.param("h" * 13 + "X" * 20 + "h" * 9, ["host:h2", SITE, "end of site"], id="a second host fails"),
        pytest.param("h" * 13 + "k" * 13, ["host:h2", API_KEY], id="a rejected key does not end the loss of a host"),
    ],
)
def test_outage_start_and_end_are_each_reported_once(checks, expected):
    assert play(checks) == expected


def test_host_suspension_does_not_trigger_an_outage():
    assert play("XX", elapsed=3600) == []


@pytest.mark.parametrize(
    ("key", "seconds", "expected"), [(SITE, 120, True), ("host:h2", 170, False), ("host:h2", 180, True)]
)
def test_without_the_database_an_outage_is_reported_at_once_and_a_host_warning_a_minute_later(key, seconds, expected):
    assert Outage(key=key, began_at=0, details=[], failing_seconds=seconds).may_report_without_claim is expected
