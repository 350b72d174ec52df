"""Reads one section of a page of the manual, for tests that run its recipes."""

import re

from tests.support.checkout import ROOT

SITE_URL = "https://canopsis.example.org"
"""The address of the site in the manual's examples."""


def read_section(page: str, heading: str) -> str:
    """Return the text below a heading of ``docs/PAGE``, with its subsections."""
    text = (ROOT / "docs" / page).read_text()
    start = re.search(rf"^(##+) {re.escape(heading)}$", text, re.MULTILINE)
    assert start, f"{page} has no heading {heading!r}"
    next_heading = rf"(?m)^#{{2,{len(start[1])}}} "
    return re.split(next_heading, text[start.end() :], maxsplit=1)[0]
