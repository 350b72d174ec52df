"""Alertmanager's labels and label matchers, applied to open alarms."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime

from msgspec import convert

from canopsis.api.http.call import Call
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.status import STATES
from canopsis.core.entities.subject import SOURCE_NAMES
from canopsis.core.matching import regex
from canopsis.errors import InputError
from canopsis.store import alarms
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.query import Paging

MOST = 10_000
"""Alarms of one answer: its readers know no pages."""

ALLOWED = 'name="text", name!="text", name=~"expression" or name!~"expression"'

_PAGE = 1000
_QUOTED = r'"((?:[^"\\]|\\.)*)"'
_MATCHER = re.compile(rf"\s*(?:{_QUOTED}|([a-zA-Z_][a-zA-Z0-9_]*))\s*(=~|!~|!=|=)\s*(?:{_QUOTED}|([^\"]*))\s*")

Labels = Mapping[str, str]
Matcher = Callable[[Labels], bool]


def burning(call: Call, wanted: Sequence[Matcher]) -> Iterator[Alarm]:
    """Yield the alarms that all matchers match, but for those that are back to OK. Raises StoreError."""
    count, after = 0, ""
    while count < MOST:
        page = call.ask(alarms.listing, AlarmQuery(paging=Paging(0, _PAGE, "created", call.weigh, after, call.scope)))
        found = (convert(document, Alarm) for document in page.data)
        yield from (alarm for alarm in found if alarm.state and all(matches(labels_of(alarm)) for matches in wanted))
        if page.next is None:
            return
        count, after = count + len(page.data), str(page.next)


def labels_of(alarm: Alarm) -> dict[str, str]:
    """Return the labels of an alarm: what it is about, and those of its tags that are ``name:value``."""
    found = {"alertname": alarm.resource or alarm.component, "instance": alarm.component}
    found["severity"] = STATES[alarm.state]
    found |= {name: getattr(alarm, name) for name in (*SOURCE_NAMES, "entity_id")}
    for tag in alarm.tags:
        name, colon, value = tag.partition(":")
        if colon and re.fullmatch(r"[a-zA-Z_][a-zA-Z0-9_]*", name):
            found.setdefault(name, value)
    return found


def read(given: str) -> Matcher:
    """Return what a matcher of an address says. Raises InputError."""
    found = _MATCHER.fullmatch(given)
    if found is None:
        raise InputError("filter", given, ALLOWED)
    quoted_name, name, operator, quoted, bare = found.groups()
    about, value = _text(quoted_name, name), _text(quoted, bare)
    return matcher(about, value, is_regex="~" in operator, is_equal=operator[0] == "=")


def _text(quoted: str | None, bare: str) -> str:
    return bare if quoted is None else re.sub(r"\\(.)", r"\1", quoted)


def matcher(name: str, value: str, *, is_regex: bool, is_equal: bool) -> Matcher:
    """Return what tells whether labels match. Raises InputError for a wrong expression."""
    if not is_regex:
        return lambda labels: (labels.get(name, "") == value) == is_equal
    expression = regex.compile(f"^(?:{value})$", "filter")
    return lambda labels: expression.found_in(labels.get(name, "")) == is_equal


def time_text(seconds: float) -> str:
    """Return a time as Alertmanager writes it."""
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
