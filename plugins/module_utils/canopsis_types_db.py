"""Validates custom types.db files for collectd. No I/O."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

_NAME = r"[A-Za-z0-9][A-Za-z0-9_.-]*"
_NUMBER = r"[-+]?[0-9]+(?:\.[0-9]*)?(?:[eE][-+]?[0-9]+)?"
_SOURCE = re.compile(rf"[^:\s]+:(?:GAUGE|COUNTER|DERIVE|ABSOLUTE):(?:U|{_NUMBER}):(?:U|{_NUMBER})")
_NEEDED = "a type and its values, as in: my_type value:GAUGE:0:U"
Problem = tuple[str, str]
"""A validation error, as (what was found, what is needed)."""


def validate_types_db(given: Iterable[object]) -> list[Problem]:
    """Validate ``collectd_types_db``, a list of entries with a name and a content, and return the errors."""
    entries = list(given)
    names = [str(entry.get("name")) for entry in entries if isinstance(entry, Mapping)]
    faults = [(f"{name} stands {count} times", "each name once") for name, count in Counter(names).items() if count > 1]
    for entry in entries:
        faults += _wrong_entry(entry)
    return faults


def _wrong_entry(entry: object) -> Iterator[Problem]:
    if not isinstance(entry, Mapping) or set(entry) != {"name", "content"}:
        yield repr(entry)[:80], "a name and a content each"
        return
    if re.fullmatch(_NAME, str(entry["name"])) is None:
        yield f"name {str(entry['name'])[:80]!r}", "letters, digits, _ . and -"
    yield from _wrong_lines(str(entry["name"]), entry["content"])


def _wrong_lines(name: str, content: Any) -> Iterator[Problem]:  # noqa: ANN401 - any inventory value
    for number, line in enumerate(str(content).splitlines(), 1):
        words = line.split("#", 1)[0].replace(",", " ").split()
        if words and not (words[1:] and all(map(_SOURCE.fullmatch, words[1:]))):
            yield f"{name} line {number}: {line.strip()[:80]}", _NEEDED
